// A value in a JSON text, which is read only as far as somebody asks.
import { atOnce, type Steps } from '../../lib/slices.ts';
import { canonicalNumber } from '../json/canonical-number.ts';
import { checkJson, checkJsonSteps, type Outline, skipSpace, type Span } from './json-check.ts';
import { spansIn } from './json-parts.ts';

/** Those of a larger object or array are found again if they are needed. Most bodies are only checked. */
const MAX_REMEMBERED_PARTS = 1_000;
/** A value takes up to a hundred times the memory of its text. So the elements that a `*` passes in a larger text are not kept. */
export const SMALL_JSON_BYTES = 65_536;
/** After so many searches, a large object remembers all its names. */
const MAX_SEARCHES = 4;
const ELEMENT_NUMBER = /^(?:0|[1-9]\d*)$/;

export class JsonValue {
  /** Where `bytes` begin and end in the outermost value. */
  readonly offset: number;
  readonly end: number;
  readonly #outermost: Buffer;
  readonly #first: string;
  /** Whether this is in a small text, and not in a string of a large one. */
  #isSmall: boolean;
  #bytes: Buffer | undefined;
  #outline: Outline | undefined;
  #scalar: string | undefined;
  #inner: JsonValue | null | undefined;
  /** Null if there are too many. */
  #spans: readonly Span[] | null | undefined;
  #names: readonly string[] | undefined;
  /** By where they begin. */
  #parts: Map<number, JsonValue> | undefined;
  /** What a search among many parts has found. */
  #searched: Map<string, Span | undefined> | undefined;
  #knowsAllNames = false;

  private constructor(outermost: Buffer, offset: number, end: number, isSmall: boolean) {
    this.#outermost = outermost;
    this.offset = offset;
    this.end = end;
    this.#isSmall = isSmall;
    this.#first = String.fromCharCode(outermost[skipSpace(outermost, offset)] ?? 0);
  }

  static #whole(bytes: Buffer, outline?: Outline): JsonValue {
    const value = new JsonValue(bytes, 0, bytes.length, bytes.length <= SMALL_JSON_BYTES);
    value.#bytes = bytes;
    value.#outline = outline;
    return value;
  }

  /** Null if the bytes are not JSON. They must be valid UTF-8. */
  static in(bytes: Buffer): JsonValue | null {
    const outline = checkJson(bytes, MAX_REMEMBERED_PARTS);
    return outline && JsonValue.#whole(bytes, outline);
  }

  /** The same as `in`. */
  static *read(bytes: Buffer): Steps<JsonValue | null> {
    const outline = yield* checkJsonSteps(bytes, MAX_REMEMBERED_PARTS);
    return typeof outline === 'number' ? null : JsonValue.#whole(bytes, outline);
  }

  static of(value: object): JsonValue {
    return JsonValue.#whole(Buffer.from(JSON.stringify(value)));
  }

  /** The value as it was written, in UTF-8. */
  get bytes(): Buffer {
    return (this.#bytes ??= this.#outermost.subarray(this.offset, this.end));
  }

  get isList(): boolean {
    return this.#first === '[';
  }

  get isContainer(): boolean {
    return this.#first === '[' || this.#first === '{';
  }

  get isString(): boolean {
    return this.#first === '"';
  }

  get isNull(): boolean {
    return this.#first === 'n';
  }

  get text(): string {
    return this.#outermost.toString('utf8', this.offset, this.end);
  }

  get outline(): Outline {
    return (this.#outline ??= checkJson(this.bytes, MAX_REMEMBERED_PARTS) as Outline);
  }

  /** A string, `true`, `false`, or a number with all its digits, such as a 64-bit id. Undefined for other values. */
  get scalar(): string | undefined {
    if (this.isContainer || this.isNull) return undefined;
    return (this.#scalar ??= this.isString ? stringIn(this.text.trim()) : wordIn(this.text));
  }

  /** The JSON in a string; null for other strings and values. */
  get inner(): JsonValue | null {
    if (this.#inner !== undefined) return this.#inner;
    const inner = this.isString ? JsonValue.in(Buffer.from(this.scalar ?? '')) : null;
    if (inner !== null) inner.#isSmall = this.#isSmall;
    return (this.#inner = inner);
  }

  /** The elements of a list; none for other values. */
  get elements(): JsonValue[] {
    return [...this.eachElement()];
  }

  *eachElement(): Generator<JsonValue, void, void> {
    if (!this.isList) return;
    if (this.#isSmall) for (const span of this.#eachSpan()) yield this.#partAt(span);
    else for (const span of spansIn(this.bytes)) yield this.#newPart(span);
  }

  firstElements(count: number): JsonValue[] {
    return this.isList ? this.#firstSpans(count).map((span) => this.#partAt(span)) : [];
  }

  /** The fields of an object in their order, also those whose name is repeated; none for other values. */
  get fields(): (readonly [name: string, value: JsonValue])[] {
    return this.firstFields(Infinity);
  }

  firstFields(count: number): (readonly [name: string, value: JsonValue])[] {
    return this.#first === '{' ? this.#firstSpans(count).map((span) => [this.#nameOf(span), this.#partAt(span)]) : [];
  }

  /** What one step of a path finds: a field, the element with this number, or for `*` every element. */
  step(name: string): JsonValue[] {
    if (this.isList && name === '*') return this.elements;
    const part = this.#isSearched(name) ? atOnce(this.#search(name)) : this.#amongFew(name);
    return part === null ? [] : [part];
  }

  /** A field, or the element with this number. */
  *part(name: string): Steps<JsonValue | null> {
    if (this.end - this.offset > SMALL_JSON_BYTES) yield;
    return this.#isSearched(name) ? yield* this.#search(name) : this.#amongFew(name);
  }

  /** All values at this path. */
  at(path: readonly string[]): JsonValue[] {
    return path.reduce<JsonValue[]>((found, name) => found.flatMap((value) => value.step(name)), [this]);
  }

  /** See `scalar`. Undefined unless the path finds exactly one value. */
  scalarAt(path: readonly string[]): string | undefined {
    const found = path.includes('*') ? this.#firstTwoAt(path) : this.at(path);
    return found.length === 1 ? found[0]?.scalar : undefined;
  }

  #firstTwoAt(path: readonly string[], index = 0, found: JsonValue[] = []): JsonValue[] {
    const name = path[index];
    if (name === undefined) found.push(this);
    else
      for (const part of this.isList && name === '*' ? this.eachElement() : this.step(name))
        if (part.#firstTwoAt(path, index + 1, found).length === 2) break;
    return found;
  }

  #canHave(name: string): boolean {
    return this.isList ? ELEMENT_NUMBER.test(name) : this.isContainer;
  }

  #isSearched(name: string): boolean {
    return this.#canHave(name) && this.#fewSpans() === null;
  }

  /** The last of two fields with the same name counts, as in JSON.parse. */
  #amongFew(name: string): JsonValue | null {
    const spans = this.#canHave(name) ? this.#fewSpans() : null;
    if (spans === null) return null;
    const index = this.isList
      ? Number(name)
      : (this.#names ??= spans.map((one) => this.#nameOf(one))).lastIndexOf(name);
    const span = spans[index];
    return span === undefined ? null : this.#partAt(span);
  }

  *#search(name: string): Steps<JsonValue | null> {
    const searched = (this.#searched ??= new Map<string, Span | undefined>());
    if (!this.#knowsAllNames && !searched.has(name)) {
      const number = this.isList ? Number(name) : -1;
      const takesAll = !this.isList && searched.size >= MAX_SEARCHES;
      // Apart until the end, because others can ask during a pause.
      const found = new Map<string, Span | undefined>([[name, undefined]]);
      const written = Buffer.from(`"${name}"`);
      let index = 0;
      for (const span of spansIn(this.bytes)) {
        const mayBeIt = this.isList ? index === number : takesAll || mayBeWritten(written, this.bytes, span.nameStart);
        const own = !mayBeIt ? null : this.isList ? name : this.#nameOf(span);
        if (own !== null && (takesAll || own === name)) found.set(own, span);
        if (index++ === number) break;
        if (index % MAX_REMEMBERED_PARTS === 0) yield;
      }
      if (takesAll) [this.#searched, this.#knowsAllNames] = [found, true];
      else this.#searched.set(name, found.get(name));
    }
    const span = this.#searched.get(name);
    return span === undefined ? null : this.#partAt(span);
  }

  #fewSpans(): readonly Span[] | null {
    if (this.#spans !== undefined) return this.#spans;
    const spans = this.#outline?.parts ?? firstOf(spansIn(this.bytes), MAX_REMEMBERED_PARTS + 1);
    return (this.#spans = (this.#outline?.partCount ?? spans.length) > MAX_REMEMBERED_PARTS ? null : spans);
  }

  #eachSpan(): Iterable<Span> {
    return this.#fewSpans() ?? spansIn(this.bytes);
  }

  #firstSpans(count: number): Span[] {
    return firstOf(this.#eachSpan(), count);
  }

  #partAt(span: Span): JsonValue {
    const known = this.#parts?.get(span.start);
    if (known !== undefined) return known;
    const part = this.#newPart(span);
    (this.#parts ??= new Map()).set(span.start, part);
    return part;
  }

  #newPart({ start, end }: Span): JsonValue {
    return new JsonValue(this.#outermost, this.offset + start, this.offset + end, this.#isSmall);
  }

  #nameOf({ nameStart, nameEnd }: Span): string {
    return stringIn(this.bytes.toString('utf8', nameStart, nameEnd));
  }
}

const BACKSLASH = 0x5c;

/** False if the bytes differ from the name before any escape. That is much quicker than decoding them. */
function mayBeWritten(name: Buffer, bytes: Buffer, start: number): boolean {
  for (let at = 0; at < name.length && bytes[start + at] !== BACKSLASH; at++)
    if (bytes[start + at] !== name[at]) return false;
  return true;
}

function firstOf(spans: Iterable<Span>, count: number): Span[] {
  const first: Span[] = [];
  if (count > 0) for (const span of spans) if (first.push(span) >= count) break;
  return first;
}

const stringIn = (written: string): string =>
  written.includes('\\') ? (JSON.parse(written) as string) : written.slice(1, -1);

function wordIn(text: string): string {
  const word = text.trim();
  if (word === 'true' || word === 'false') return word;
  const number = canonicalNumber(word) ?? text;
  const [, digits, zeros] = (number.includes('e') && /^(-?\d+)e(\d{1,2})$/.exec(number)) || [];
  return digits === undefined ? number : digits + '0'.repeat(Number(zeros));
}
