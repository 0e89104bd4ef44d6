// Finds the elements of one list in a document, such as those of "orders" in the response of a shop.
import type { Line } from '../line-splitter.ts';
import { endOfString } from '../whole-numbers.ts';
import { UsageError } from './command.ts';
import { nameIn, stepsOf } from '../json-parts.ts';
import { optionFor } from './json-readings.ts';
import type { JsonPart } from './json-splitter.ts';

/**
 * `name`: it is the value of this field of an object. `lackedBy`: it is no element, but stands for the document with this
 * number, which does not have the list.
 */
export type Listed = Line & { readonly name?: string; readonly lackedBy?: number };

export class ListInDocument {
  readonly #pointer: string;
  readonly #steps: readonly string[];
  readonly #mayBeObject: boolean;
  /** The names of the open objects and arrays. */
  readonly #path: (string | null)[] = [];
  #isInObject = false;
  #documents = 0;
  /** The number of the last document that has the list, from 1. */
  #foundIn = 0;

  /** `pointer`: a JSON pointer (RFC 6901). With `mayBeObject`, the fields of an object count as the elements of a list. */
  constructor(pointer: string, mayBeObject: boolean) {
    this.#pointer = pointer;
    this.#steps = stepsOf(pointer);
    this.#mayBeObject = mayBeObject;
  }

  get hasFound(): boolean {
    return this.#foundIn > 0;
  }

  /** How many brackets are around each element. */
  get depth(): number {
    return this.#steps.length + 1;
  }

  /**
   * The part if it is an element. At the beginning of a list, the documents before it that had none. Throws a `UsageError`
   * if there is something else at this place.
   */
  elementsIn(part: JsonPart): Iterable<Listed> {
    const { depth, opens } = part;
    if (opens === undefined)
      return depth === this.depth && this.#isOnPath() ? [this.#isInObject ? fieldIn(part) : part] : [];
    if (depth < 0)
      throw new UsageError('The JSON document has a closing bracket too many, so the rest cannot be read.');
    // Text before a document stands for another one, such as "Too many requests".
    if (depth === 0) this.#documents += hasText(part) ? 2 : 1;
    this.#path.length = depth;
    this.#path.push(lastNameIn(textOf(part)));
    if (this.#path.length !== this.depth || !this.#isOnPath()) return [];
    this.#isInObject = opens === '{';
    if (this.#isInObject && !this.#mayBeObject) {
      throw new UsageError(
        `There is an object at ${this.#fieldPath}, not a list. ${optionFor(`${this.#pointer}/*`)} imports each of its members, ` +
          `and ${optionFor(`body:${this.#pointer}`)} the object as one item.`,
      );
    }
    const lacking = lackingBetween(this.#foundIn, this.#documents);
    this.#foundIn = this.#documents;
    return lacking;
  }

  /** The last documents that had no such list. `rest`: what follows them. Throws a `UsageError` if none had it. */
  end(rest: Line | undefined): Iterable<Listed> {
    if (!this.hasFound) throw new UsageError(`There is no list at ${this.#fieldPath}.`);
    return lackingBetween(this.#foundIn, this.#documents + (rest !== undefined && hasText(rest) ? 2 : 1));
  }

  get #fieldPath(): string {
    return this.#pointer || 'the top of the document';
  }

  #isOnPath(): boolean {
    return this.#path.length === this.depth && this.#steps.every((step, at) => step === this.#path[at + 1]);
  }
}

function* lackingBetween(before: number, after: number): Generator<Listed> {
  for (let lackedBy = before + 1; lackedBy < after; lackedBy++)
    yield { bytes: Buffer.from(`document ${lackedBy}`), isTooLong: false, lackedBy };
}

const textOf = ({ bytes }: Line): string => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString();

const hasText = (part: Line): boolean => /[^\s,]/.test(textOf(part));

/** The name that the text ends with, such as that of `"count": 2, "orders":`. */
function lastNameIn(text: string): string | null {
  for (let start = text.indexOf('"'), end = 0; start !== -1; start = text.indexOf('"', end)) {
    end = endOfString(text, start);
    if (!text.includes('"', end)) return text.slice(end).trim() === ':' ? nameIn(text.slice(start, end)) : null;
  }
  return null;
}

/** The value of `"name": value`. Throws a `UsageError` for another text, unless it is blank. */
function fieldIn(part: Line): Listed {
  const text = textOf(part);
  const end = endOfString(text, text.indexOf('"'));
  const [colon] = /^\s*:(?=\s*\S)/.exec(text.slice(end)) ?? [];
  const name = nameIn(text.slice(0, end));
  if (name !== null && colon !== undefined)
    return { ...part, name, bytes: part.bytes.subarray(Buffer.byteLength(text.slice(0, end) + colon)) };
  if (text.trim() === '') return part;
  throw new UsageError(
    `This member of an object is not valid JSON, so the rest cannot be read: ${text.trim().slice(0, 60)}…`,
  );
}
