// Turns the bytes of a body into UTF-8, by the charset that the request, a part or the XML names.
import { isUtf8 } from 'node:buffer';
import { atOnce, type Steps } from '../../lib/slices.ts';
import { JsonValue } from './json-value.ts';
import { boundaryOf, charsetNamed, charsetOf, kindOf } from './media-type.ts';
import { entriesIn, headOf, MAX_HEAD_ENTRIES, MAX_HEADS_LENGTH, MAX_PARTS } from './multipart.ts';

export type Decoded = {
  /** The same buffer if it needed no change. */
  readonly utf8: Buffer;
  /** Whether some bytes were not text, and became one character each as in Latin-1. */
  readonly hasRawBytes: boolean;
};

const BYTE_ORDER_MARK = Buffer.from('\ufeff');

const asText = (utf8: Buffer): Decoded => ({ utf8, hasRawBytes: false });
/** Decoding would replace wrong bytes by U+FFFD, and make different bodies equal. */
const asRaw = (bytes: Buffer): Decoded => ({ utf8: Buffer.from(bytes.toString('latin1')), hasRawBytes: true });

/** So many bytes of a body are decoded without a pause. The slowest charset takes about 2 ms for them. */
export const STEP_BYTES = 131_072;

/** Null if the bytes are not valid in this charset, unless `options` let U+FFFD stand for the wrong ones. */
export function* utf8From(
  bytes: Buffer,
  charset: string,
  options: { readonly fatal?: boolean; readonly ignoreBOM?: boolean } = { fatal: true },
): Steps<Buffer | null> {
  const pieces: Buffer[] = [];
  try {
    const decoder = new TextDecoder(charset, options);
    let at = 0;
    for (; at + 2 * STEP_BYTES <= bytes.length; at += STEP_BYTES) {
      pieces.push(Buffer.from(decoder.decode(bytes.subarray(at, at + STEP_BYTES), { stream: true })));
      yield;
    }
    const rest = Buffer.from(decoder.decode(bytes.subarray(at)));
    return pieces.length === 0 ? rest : Buffer.concat([...pieces, rest]);
  } catch {
    return null;
  }
}

/** Of a form or header that is not UTF-8 and names no charset. Browsers assume the same. */
export const USUAL_CHARSET = 'windows-1252';

/** Node gives each byte of a header as one character. `type` is the Content-Type of the request. */
export function textOfHeader(value: string, type: string): string {
  if (!/[\x80-\xff]/.test(value) || /[\u0100-\uffff]/.test(value)) return value;
  const bytes = Buffer.from(value, 'latin1');
  return (isUtf8(bytes) ? bytes : atOnce(utf8From(bytes, charsetOf(type) ?? USUAL_CHARSET)))?.toString() ?? value;
}

function* decodeAs(bytes: Buffer, charset: string | null): Steps<Decoded> {
  if (charset === null) return isUtf8(bytes) ? asText(bytes) : asRaw(bytes);
  const utf8 = yield* utf8From(bytes, charset);
  return utf8 === null ? asRaw(bytes) : asText(utf8);
}

/** By the Content-Type alone. */
export function* decodeByType(bytes: Buffer, type: string): Steps<Decoded> {
  const decoded = yield* decodeAs(bytes, charsetOf(type));
  const hasMark = decoded.utf8 === bytes && BYTE_ORDER_MARK.every((byte, at) => bytes[at] === byte);
  return hasMark ? asText(bytes.subarray(BYTE_ORDER_MARK.length)) : decoded;
}

/** By the charsets that the body names itself. Null if they change nothing of `whole`, the result of `decodeByType`. */
export function* decodeByLabels(bytes: Buffer, type: string, whole: Decoded): Steps<Decoded | null> {
  const decoded = yield* (kindOf(type) === 'multipart' ? decodeParts : decodeXml)(bytes, type, whole);
  const isSame = decoded?.hasRawBytes === whole.hasRawBytes && decoded.utf8.equals(whole.utf8);
  return isSame ? null : decoded;
}

/** Valid UTF-8 stays, because labels in a body are often wrong. Not with charsets whose texts always look like it. */
function decodeLabelled(bytes: Buffer, charset: string | null): Steps<Decoded> {
  const looksLikeUtf8 = charset === 'iso-2022-jp' || (charset?.startsWith('utf-16') === true && bytes.includes(0));
  return decodeAs(bytes, !looksLikeUtf8 && isUtf8(bytes) ? null : charset);
}

const XML_IN_UTF16: Readonly<Record<string, string>> = { fffe3c00: 'utf-16le', feff003c: 'utf-16be' };
const DECLARATION = /^\s*<\?xml\s[^>]*?encoding\s*=\s*["']([\w.:-]+)["']/;
const MAX_DECLARATION_BYTES = 200;

/** The charset of the request has priority (RFC 7303, section 3.2), if the body is valid in it. */
function* decodeXml(bytes: Buffer, type: string, whole: Decoded): Steps<Decoded | null> {
  if (!whole.hasRawBytes && (bytes[0] !== '<'.charCodeAt(0) || charsetOf(type) !== null)) return null;
  const marked = XML_IN_UTF16[bytes.toString('hex', 0, 4)];
  if (marked !== undefined) return yield* decodeAs(bytes, marked);
  const declared = charsetNamed(DECLARATION.exec(bytes.toString('latin1', 0, MAX_DECLARATION_BYTES))?.[1]);
  // A declaration that can be read here is not in UTF-16, whatever it says.
  return declared === null || declared.startsWith('utf-16') ? null : yield* decodeLabelled(bytes, declared);
}

/** A part with its boundary and headers, which are in `head`. */
type Piece = { readonly head: Buffer; readonly value: Buffer; readonly name: string | null; readonly type: string };

/** Each part by itself, so that an attachment does not spoil the text beside it. */
function* decodeParts(bytes: Buffer, type: string, whole: Decoded): Steps<Decoded | null> {
  const boundary = boundaryOf(type);
  const pieces = boundary === null ? null : yield* piecesOf(bytes, boundary);
  if (pieces === null) return null;
  const valueOf = (name: string): Buffer | undefined => pieces.find((piece) => piece.name === name)?.value;
  // RFC 7578, section 4.6.
  const ofForm = charsetNamed(valueOf('_charset_')?.toString('utf8', 0, MAX_CHARSETS_BYTES)) ?? charsetOf(type);
  // The inbound e-mail of SendGrid lists the charset of each field.
  const listed = valueOf('charsets');
  const byName = listed !== undefined && listed.length <= MAX_CHARSETS_BYTES ? JsonValue.in(listed) : null;
  const charsets = pieces.map((piece) => charsetOf(piece.type) ?? charsetNamed(byName?.scalarAt([piece.name ?? ''])));
  if (!whole.hasRawBytes && charsets.every((charset) => charset === null)) return null;
  const decoded: Decoded[] = [];
  for (const [index, { head, value }] of pieces.entries()) {
    if (bytes.length > STEP_BYTES) yield;
    decoded.push(yield* decodeLabelled(head, ofForm), yield* decodeLabelled(value, charsets[index] ?? ofForm));
  }
  return { utf8: Buffer.concat(decoded.map(({ utf8 }) => utf8)), hasRawBytes: decoded.some((one) => one.hasRawBytes) };
}

const MAX_CHARSETS_BYTES = 1_000;

/** All bytes of the body, in order. Null if it has too many parts. */
function* piecesOf(bytes: Buffer, boundary: string): Steps<Piece[] | null> {
  const delimiter = `\r\n--${boundary}`;
  const pieces: Piece[] = [];
  let [leftBytes, leftEntries] = [MAX_HEADS_LENGTH, MAX_HEAD_ENTRIES];
  for (let start = 0; start < bytes.length;) {
    if (bytes.length > STEP_BYTES) yield;
    if (pieces.length === MAX_PARTS) return null;
    const next = bytes.indexOf(delimiter, start + 1);
    const piece = bytes.subarray(start, next === -1 ? bytes.length : next);
    const emptyLine = piece.indexOf('\r\n\r\n');
    const head = piece.subarray(0, emptyLine === -1 ? piece.length : emptyLine + 4);
    // A long text before the first part or after the last one has no headers, and takes nothing from those of the parts.
    const text = head.length <= leftBytes ? head.toString().trim() : null;
    const entries = entriesIn(text ?? '');
    const isRead = text !== null && entries <= leftEntries;
    if (isRead) [leftBytes, leftEntries] = [leftBytes - head.length, leftEntries - entries];
    const lines = isRead ? text.split('\r\n').slice(1) : [];
    const { name = null, type = '' } = headOf(lines) ?? {};
    pieces.push({ head, value: piece.subarray(head.length), name, type });
    start += piece.length;
  }
  return pieces;
}
