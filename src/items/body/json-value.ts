// A value in a JSON text, which is read only as far as somebody asks.
import { canonicalJson } from '../json/canonical-json.ts';
import { checkJson, type Outline, skipSpace, type Span } from './json-check.ts';

/** Those of a larger object or array are found again if they are needed. Most bodies are only checked. */
const MAX_REMEMBERED_PARTS = 1_000;
const ELEMENT_NUMBER = /^(?:0|[1-9]\d*)$/;

export class JsonValue {
  /** The value as it was written, in UTF-8. */
  readonly bytes: Buffer;
  /** Where `bytes` begin in the outermost value. */
  readonly offset: number;
  readonly #first: string;
  #outline: Outline | undefined;
  #spans: readonly Span[] | undefined;
  #names: readonly string[] | undefined;
  readonly #parts: JsonValue[] = [];

  private constructor(bytes: Buffer, offset: number, outline?: Outline) {
    this.bytes = bytes;
    this.offset = offset;
    this.#outline = outline;
    this.#first = String.fromCharCode(bytes[skipSpace(bytes, 0)] ?? 0);
  }

  /** Null if the bytes are not JSON. They must be valid UTF-8. */
  static in(bytes: Buffer): JsonValue | null {
    const outline = checkJson(bytes, MAX_REMEMBERED_PARTS);
    return outline && new JsonValue(bytes, 0, outline);
  }

  static of(value: object): JsonValue {
    return new JsonValue(Buffer.from(JSON.stringify(value)), 0);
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
    return this.bytes.toString();
  }

  /** Where `bytes` end in the outermost value. */
  get end(): number {
    return this.offset + this.bytes.length;
  }

  get outline(): Outline {
    return (this.#outline ??= checkJson(this.bytes, Infinity) as Outline);
  }

  /** A string, `true`, `false`, or a number with all its digits, such as a 64-bit id. Undefined for other values. */
  get scalar(): string | undefined {
    if (this.isContainer || this.isNull) return undefined;
    const { text } = this;
    if (this.isString) return JSON.parse(text) as string;
    return (canonicalJson(text) ?? text).replace(/^(-?\d+)e(\d{1,2})$/, (_, digits: string, zeros: string) =>
      digits.padEnd(digits.length + Number(zeros), '0'),
    );
  }

  /** The elements of a list; none for other values. */
  get elements(): JsonValue[] {
    return this.firstElements(Infinity);
  }

  firstElements(count: number): JsonValue[] {
    const length = this.isList ? Math.min(count, this.#allSpans().length) : 0;
    return Array.from({ length }, (_, index) => this.#partAt(index));
  }

  /** The members of an object in their order, also those whose name is repeated; none for other values. */
  get members(): (readonly [name: string, value: JsonValue])[] {
    return this.firstMembers(Infinity);
  }

  firstMembers(count: number): (readonly [name: string, value: JsonValue])[] {
    const spans = this.#first === '{' ? this.#allSpans().slice(0, count) : [];
    return spans.map((span, index) => [this.#nameOf(span), this.#partAt(index)]);
  }

  /** What one step of a path finds: a member, the element with this number, or for `*` every element. */
  step(name: string): JsonValue[] {
    if (!this.isContainer) return [];
    if (this.isList && name === '*') return this.elements;
    const index = this.isList ? this.#indexOfElement(name) : this.#indexOfMember(name);
    return index === -1 ? [] : [this.#partAt(index)];
  }

  /** All values at this path. */
  at(path: readonly string[]): JsonValue[] {
    return path.reduce<JsonValue[]>((found, name) => found.flatMap((value) => value.step(name)), [this]);
  }

  /** See `scalar`. Undefined unless the path finds exactly one value. */
  scalarAt(path: readonly string[]): string | undefined {
    const found = this.at(path);
    return found.length === 1 ? found[0]?.scalar : undefined;
  }

  #indexOfElement(name: string): number {
    return ELEMENT_NUMBER.test(name) && Number(name) < this.#allSpans().length ? Number(name) : -1;
  }

  /** The last of two members with the same name counts, as in JSON.parse. */
  #indexOfMember(name: string): number {
    this.#names ??= this.#allSpans().map((span) => this.#nameOf(span));
    return this.#names.lastIndexOf(name);
  }

  #allSpans(): readonly Span[] {
    const { parts, partCount } = this.outline;
    return (this.#spans ??= parts.length === partCount ? parts : (checkJson(this.bytes, Infinity)?.parts ?? []));
  }

  #partAt(index: number): JsonValue {
    const { start, end } = this.#allSpans()[index] as Span;
    return (this.#parts[index] ??= new JsonValue(this.bytes.subarray(start, end), this.offset + start));
  }

  #nameOf({ nameStart, nameEnd }: Span): string {
    const written = this.bytes.toString('utf8', nameStart, nameEnd);
    return written.includes('\\') ? (JSON.parse(written) as string) : written.slice(1, -1);
  }
}
