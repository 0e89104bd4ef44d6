// The body of a webhook, or the content of an item, with its JSON or form fields. Each step runs once, and only if somebody needs it.
import { isUtf8 } from 'node:buffer';
import { atOnce, type Steps } from '../../lib/slices.ts';
import type { NewItem } from '../content.ts';
import { type Decoded, decodeByLabels, decodeByType } from './charsets.ts';
import { asObject, charsetOfForm, textAround, valuesByName } from './form.ts';
import { type JsonLine, jsonLinesIn } from './json-lines.ts';
import { JsonValue } from './json-value.ts';
import { type BodyKind, boundaryOf, charsetOf, kindOf } from './media-type.ts';
import { type Part, partsOf } from './multipart.ts';

/** The values of each name in a form. */
export type Fields = ReadonlyMap<string, readonly Part['value'][]>;

const OPEN_OBJECT = '{'.charCodeAt(0);

export const FORM_TYPE = 'application/x-www-form-urlencoded';

/** Nothing here throws, whatever the bytes and the type are. */
export class Body {
  /** The Content-Type; empty if there is none. */
  readonly type: string;
  readonly kind: BodyKind;
  /** The text in UTF-8. For most bodies, these are the very bytes that came. */
  readonly utf8: Buffer;
  /** See `Decoded`. */
  readonly hasRawBytes: boolean;
  /** How much longer the text is in UTF-8 than it came. */
  readonly growthBytes: number;
  /** What the Content-Type alone makes of the bytes, if that differs. */
  readonly #whole: Decoded | null;
  #text: string | undefined;
  #json: JsonValue | null | undefined;
  #fields: Fields | null | undefined;
  #parts: readonly Part[] | string | null = null;
  /** The fields as JSON: all together, and each by itself. */
  #tree: JsonValue | null | undefined;
  #singleTrees: Map<string, JsonValue> | undefined;
  #around: { readonly name: string; readonly texts: readonly string[] } | undefined;
  #lines: readonly JsonLine[] | undefined;

  private constructor(
    type: string,
    { utf8, hasRawBytes }: Decoded,
    whole: Decoded | null = null,
    sentBytes = utf8.length,
  ) {
    this.type = type;
    this.kind = kindOf(type);
    this.utf8 = utf8;
    this.hasRawBytes = hasRawBytes;
    this.growthBytes = utf8.length - sentBytes;
    this.#whole = whole;
  }

  /** `bytes` are not compressed. */
  static ofRequest(bytes: Buffer, type: string): Body {
    // Nearly all webhooks are a JSON object in UTF-8, and need no steps.
    const isPlain = bytes[0] === OPEN_OBJECT && kindOf(type) === 'json' && charsetOf(type) === null && isUtf8(bytes);
    return isPlain ? Body.ofText(bytes, type) : atOnce(Body.decode(bytes, type));
  }

  /** The same as `ofRequest`. */
  static *decode(bytes: Buffer, type: string): Steps<Body> {
    const whole = yield* decodeByType(bytes, type);
    const labelled = yield* decodeByLabels(bytes, type, whole);
    return new Body(type, labelled ?? whole, labelled && whole, bytes.length);
  }

  /** For a text that is decoded already. */
  static ofText(utf8: Buffer, type: string): Body {
    return new Body(type, { utf8, hasRawBytes: false });
  }

  /** Items of clients and of earlier releases have no type, so their forms are recognised by their text. */
  static ofItem({ content, original }: NewItem): Body {
    const declared = original?.headers['content-type'] ?? '';
    const isForm = kindOf(declared) === 'form' || kindOf(declared) === 'multipart';
    const type = content.kind === 'json' ? '' : isForm ? declared : typeOfText(content.text);
    const labelled = kindOf(type) === 'form' ? `${FORM_TYPE}; charset=${charsetOfForm(content.text, type)}` : type;
    return Body.ofText(content.bytes ?? Buffer.from(content.text), labelled);
  }

  get text(): string {
    return (this.#text ??= this.utf8.toString());
  }

  /** Null unless it is a multipart form. */
  get boundary(): string | null {
    return boundaryOf(this.type);
  }

  /** Null unless the text is JSON. The type does not matter: many senders declare JSON as a form or as text/plain. */
  get json(): JsonValue | null {
    if (this.#json === undefined) this.#json = JsonValue.in(this.utf8);
    return this.#json;
  }

  /** The same as `json`. */
  *readJson(): Steps<JsonValue | null> {
    if (this.#json === undefined) this.#json = yield* JsonValue.read(this.utf8);
    return this.#json;
  }

  /** See `jsonLinesIn`. One JSON value counts only if it has one line, and is not declared as a document. */
  get lines(): readonly JsonLine[] {
    return this.#lines ?? atOnce(this.readLines());
  }

  /** The same as `lines`. */
  *readLines(): Steps<readonly JsonLine[]> {
    if (this.#lines !== undefined) return this.#lines;
    const isOther = this.kind === 'multipart' || (this.kind === 'json' && this.json !== null);
    const lines = isOther ? [] : yield* jsonLinesIn(this, this.type);
    return (this.#lines = lines.length > 1 && this.json !== null ? [] : lines);
  }

  /** Null unless the body is a form or a multipart form that can be read, and no JSON object or list. */
  get fields(): Fields | null {
    return this.#fields === undefined ? atOnce(this.readFields()) : this.#fields;
  }

  /** The same as `fields`. Afterwards, `json` costs nothing either. */
  *readFields(): Steps<Fields | null> {
    if (this.#fields !== undefined) return this.#fields;
    if ((yield* this.readJson())?.isContainer === true) return (this.#fields = null);
    if (this.kind === 'form') return (this.#fields = yield* valuesByName(this.text, charsetOf(this.type)));
    const { boundary } = this;
    this.#parts = boundary === null ? null : yield* partsOf(this.text, boundary);
    if (this.#parts === null || typeof this.#parts === 'string') return (this.#fields = null);
    const fields = new Map<string, Part['value'][]>();
    for (const { name, value } of this.#parts)
      if (fields.get(name)?.push(value) === undefined) fields.set(name, [value]);
    return (this.#fields = fields);
  }

  /** The limit because of which a multipart form has no fields; otherwise null. */
  get exceededLimit(): string | null {
    return this.kind === 'multipart' && this.fields === null && typeof this.#parts === 'string' ? this.#parts : null;
  }

  /** What paths are applied to: a JSON object or list, or the fields of a form. Null for other bodies. */
  get tree(): JsonValue | null {
    if (this.json?.isContainer === true) return this.json;
    if (this.#tree === undefined) this.#tree = this.fields && JsonValue.of(asObject(this.fields));
    return this.#tree;
  }

  /** The same for one path. The other fields of a form are left out, because they can be many or large. */
  treeFor([name]: readonly string[]): JsonValue | null {
    if (name === undefined || this.json?.isContainer === true || this.fields === null) return this.tree;
    const values = this.fields.get(name);
    const tree = this.#singleTrees?.get(name) ?? JsonValue.of(asObject(values ? [[name, values]] : []));
    (this.#singleTrees ??= new Map()).set(name, tree);
    return tree;
  }

  /**
   * The body as releases up to 0.3.0 read it, which knew only the charset of the request and did not apply it to the escapes
   * of a form. Null if that is the same, as for nearly all bodies.
   */
  get asReadEarlier(): Body | null {
    if (this.#whole !== null) return new Body(this.type, this.#whole);
    return this.kind === 'form' && charsetOf(this.type) !== null ? new Body(FORM_TYPE, this) : null;
  }

  /** The same text, read as a form whatever its type is. */
  asForm(): Body {
    if (this.kind === 'form') return this;
    const form = Body.ofText(this.utf8, FORM_TYPE);
    [form.#text, form.#json] = [this.text, this.json];
    return form;
  }

  /** The text of this form with another value in one field. */
  withField(name: string, value: string): string {
    if (this.#around?.name !== name) this.#around = { name, texts: this.#textAround(name) };
    return this.#around.texts.join(this.kind === 'multipart' ? value : encodeURIComponent(value));
  }

  #textAround(name: string): string[] {
    const { text } = this;
    if (this.kind !== 'multipart') return textAround(text, name);
    const parts = this.fields === null || typeof this.#parts === 'string' ? null : this.#parts;
    const part = parts?.find((one) => one.name === name);
    return part === undefined ? [text] : [text.slice(0, part.start), text.slice(part.end)];
  }
}

const FORM = /^[^\s=&]+=\S*$/;
const MULTIPART = /^--([\w'()+,./:=?-]{1,70})\r\ncontent-/i;

/** The Content-Type that a text seems to have. */
export function typeOfText(text: string): string {
  const boundary = MULTIPART.exec(text)?.[1];
  if (boundary !== undefined) return `multipart/form-data; boundary="${boundary}"`;
  return FORM.test(text) && !/^[<[{]/.test(text) ? FORM_TYPE : 'text/plain; charset=utf-8';
}
