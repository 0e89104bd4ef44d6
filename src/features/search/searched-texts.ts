// The texts of an item that a search looks at. The filters in the archive are made of them: see `TERMS_VERSION` before you add one.
import { isUtf8 } from 'node:buffer';
import { textOfHeader } from '../../model/body/charsets.ts';
import { kindOf } from '../../model/body/media-type.ts';
import type { Content, ItemDetails, Original } from '../../model/content.ts';
import { inOtherCharset } from './other-charset.ts';
import { STEP_LENGTH, textOf, type Work } from './work.ts';

export type Searchable = {
  readonly content: Content;
  readonly details: ItemDetails;
  readonly original?: Pick<Original, 'path' | 'query' | 'headers' | 'around'> | undefined;
};

export type SearchedText = {
  readonly place: 'content' | 'key' | 'request' | 'history';
  readonly text: string;
  /** Whether the text before it is the same, but for its escapes. */
  readonly isEscaped?: boolean;
};

const BEYOND_ASCII = /[\x80-\xff]/;

/** Each text without its escapes, and as it was sent: what looks like an escape may be none, as in `100%4711`. */
export function* searchedTexts({ content, details, original }: Searchable): Work<SearchedText[]> {
  const { path = '', query = '', around = [] } = original ?? {};
  const type = original?.headers['content-type'] ?? '';
  const headers = Object.entries({ ...details.headers, ...original?.headers });
  const lines = headers.map(([name, value]) => `${name}: ${value}`);
  const head = [...lines, ...around].join('\n');
  const texts: SearchedText[] = [];
  // First, because they make the better snippet.
  const addDecoded = (place: SearchedText['place'], text: string | null): unknown =>
    text && texts.push({ place, text });
  if (content.kind === 'string' && (type === '' || kindOf(type) === 'form'))
    addDecoded('content', yield* inOtherCharset(content.text, type, details.hasRawBytes === true));
  if (query !== '') addDecoded('request', yield* inOtherCharset(query, type, false));
  if (BEYOND_ASCII.test(head)) {
    const decoded = headers.map(([name, value]) => `${name}: ${textOfHeader(value, type)}`);
    addDecoded('request', decoded.filter((line, i) => line !== lines[i]).join('\n'));
  }
  if (content.text !== '') texts.push(...(yield* bothWays('content', content.text, content.kind === 'string')));
  for (const key of [details.dedupKey, details.versionOf])
    if (key !== undefined) texts.push(...(yield* bothWays('key', key, false)));
  if (path !== '') texts.push(...(yield* allWays('request', path)));
  if (query !== '') texts.push(...(yield* bothWays('request', query, true)));
  texts.push(...(yield* bothWays('request', head, false)));
  return texts;
}

/** For a text in which a plus can be a space or itself, as in `jo+shop%40example.com`. */
export function* allWays(place: SearchedText['place'], sent: string): Work<SearchedText[]> {
  const asForm = sent.includes('+') ? yield* bothWays(place, sent, true) : [];
  return [...(yield* bothWays(place, sent, false)), ...asForm];
}

function* bothWays(place: SearchedText['place'], sent: string, mayBeForm: boolean): Work<SearchedText[]> {
  if (sent === '') return [];
  const plain = yield* unescaped(mayBeForm ? yield* withSpacesForPlus(sent) : sent);
  return [{ place, text: plain }, ...(plain === sent ? [] : [{ place, text: sent, isEscaped: true }])];
}

/** One reading of each text. In the others, `Ann\u00e9` has the word `Ann`, and `jo+ann@shop.test` the address of Ann. */
export function* asMeant(texts: readonly SearchedText[]): Work<SearchedText[]> {
  const meant: SearchedText[] = [];
  for (const { place, text, isEscaped } of texts) {
    if (isEscaped !== true) meant.push({ place, text });
    // A form has neither a space nor an @, so the plus in this text is a plus.
    else if (text.includes('+') && (text.includes(' ') || text.includes('@')))
      meant[meant.length - 1] = { place, text: yield* unescaped(text) };
  }
  return meant;
}

const QUOTE = 0x22;
const MARKS = [...Buffer.from(String.raw`\%&+`)];

/** Leaves out what stands between two double quotes and has no escape. No term reaches beyond such a quote. */
export function partsWithEscapes(text: Buffer): string {
  const parts: string[] = [];
  const nextMarks = MARKS.map(() => -1);
  for (let end = 0; end < text.length;) {
    let mark = text.length;
    for (let i = 0; i < MARKS.length; i++) {
      if ((nextMarks[i] as number) < end) nextMarks[i] = offsetOf(MARKS[i] as number, text, end);
      mark = Math.min(mark, nextMarks[i] as number);
    }
    if (mark === text.length) break;
    end = offsetOf(QUOTE, text, mark);
    parts.push(text.toString('utf8', text.lastIndexOf(QUOTE, mark) + 1, end));
  }
  return parts.join('"');
}

function offsetOf(byte: number, text: Buffer, from: number): number {
  const at = text.indexOf(byte, from);
  return at === -1 ? text.length : at;
}

function* withSpacesForPlus(text: string): Work<string> {
  const pieces: string[] = [];
  for (let at = 0; at < text.length; at += STEP_LENGTH) {
    pieces.push(text.slice(at, at + STEP_LENGTH).replaceAll('+', ' '));
    yield;
  }
  return pieces.join('');
}

/** Those of JSON, of forms and addresses, and of XML. */
const ESCAPE =
  /\\(?:u[\da-fA-F]{4}|["\\/bfnrt])|(?:%[\da-fA-F]{2})+|&(?:#\d{1,6}|#x[\da-fA-F]{1,5}|amp|lt|gt|quot|apos);/g;
const MAX_ESCAPE_LENGTH = '&#123456;'.length;
const ESCAPED_BYTES = /^(?:%[\da-fA-F]{2})+/;
const ENTITIES: Readonly<Record<string, string>> = { amp: '&', lt: '<', gt: '>', quot: '"', apos: "'" };
/** Such as an address in JSON in a form. */
const MAX_LEVELS = 3;

export function* unescaped(text: string): Work<string> {
  if (text.length <= STEP_LENGTH && text.search(ESCAPE) === -1) return text;
  let plain = text;
  for (let level = 0; level < MAX_LEVELS; level++) {
    const next = yield* unescapedOnce(plain);
    if (next.length === plain.length) break;
    plain = next;
  }
  return plain;
}

function* unescapedOnce(text: string): Work<string> {
  const pieces: string[] = [];
  /** The pieces have the text up to here. */
  let done = 0;
  for (let at = 0; at < text.length; at = Math.max(done, at + STEP_LENGTH)) {
    yield;
    const parts: string[] = [];
    for (const { 0: escape, index } of text.slice(at, at + STEP_LENGTH + MAX_ESCAPE_LENGTH).matchAll(ESCAPE)) {
      if (index >= STEP_LENGTH) break;
      const mayGoOn = escape.startsWith('%') && index + escape.length > STEP_LENGTH;
      const [meaning, length] = mayGoOn ? yield* bytesAt(text, at + index) : [meaningOf(escape), escape.length];
      const before = text.slice(done, at + index);
      // Joining copies, and a long stretch without escapes is copied at the end anyway.
      (parts.length === 0 ? pieces : parts).push(before);
      parts.push(meaning);
      done = at + index + length;
    }
    if (parts.length > 0) pieces.push(parts.join(''));
  }
  return done === 0 ? text : [...pieces, text.slice(done)].join('');
}

/** The meaning and length of a run of escaped bytes. All of them together decide whether they are UTF-8. */
function* bytesAt(text: string, start: number): Work<[meaning: string, length: number]> {
  const pieces: Buffer[] = [];
  let at = start;
  for (let run; (run = ESCAPED_BYTES.exec(text.slice(at, at + STEP_LENGTH))?.[0]) !== undefined; yield) {
    pieces.push(bytesOf(run));
    at += run.length;
  }
  const bytes = Buffer.concat(pieces);
  return [isUtf8(bytes) ? yield* textOf(bytes) : bytes.toString('latin1'), at - start];
}

const bytesOf = (escaped: string): Buffer => Buffer.from(escaped.replaceAll('%', ''), 'hex');

function meaningOf(escape: string): string {
  if (escape.startsWith('\\')) return JSON.parse(`"${escape}"`) as string;
  if (escape.startsWith('%')) {
    const bytes = bytesOf(escape);
    return bytes.toString(isUtf8(bytes) ? 'utf8' : 'latin1');
  }
  const name = escape.slice(1, -1);
  return ENTITIES[name] ?? String.fromCodePoint(Number(name.replace('#', '0')));
}
