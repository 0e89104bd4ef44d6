// Finds the fields of a form (application/x-www-form-urlencoded).
import { isUtf8 } from 'node:buffer';
import { atOnce, type Steps } from '../../lib/slices.ts';
import { STEP_BYTES, USUAL_CHARSET, utf8From } from './charsets.ts';
import { charsetNamed, charsetOf } from './media-type.ts';

const FIELDS_PER_STEP = 256;
const [PERCENT, PLUS, SPACE] = [0x25, 0x2b, 0x20];
/** -1 for a byte that is no hexadecimal digit. */
const HEX_VALUES = Int8Array.from({ length: 256 }, (_, code) =>
  '0123456789abcdef'.indexOf(String.fromCharCode(code).toLowerCase()),
);

/** Whether the text has more fields than this, with the empty ones. It reads no further. */
export const hasMoreFields = (text: string, maxFields: number): boolean =>
  text.split('&', maxFields + 1).length > maxFields;

/** Calls `take` with each field in its order. `decode` gets each name and value that has an escape or a `+`. */
export function* readFields<Decoded>(
  text: string,
  decode: (written: string) => Steps<Decoded>,
  take: (name: Decoded | string, value: Decoded | string) => void,
): Steps<void> {
  for (let start = 0, count = 1; start < text.length; count++) {
    const next = text.indexOf('&', start);
    const field = text.slice(start, next === -1 ? text.length : next);
    start += field.length + 1;
    if (count % FIELDS_PER_STEP === 0 || field.length > STEP_BYTES) yield;
    if (field === '') continue;
    const equals = field.indexOf('=');
    const [name, value] = equals === -1 ? [field, ''] : [field.slice(0, equals), field.slice(equals + 1)];
    take(isEscaped(name) ? yield* decode(name) : name, isEscaped(value) ? yield* decode(value) : value);
  }
}

const isEscaped = (text: string): boolean => text.includes('%') || text.includes('+');

/** The values of each name. `charset` is for escapes that are not UTF-8; by default they are Latin-1. */
export function* valuesByName(text: string, charset: string | null): Steps<Map<string, string[]>> {
  const values = new Map<string, string[]>();
  yield* readFields(
    text,
    (written) => unescaped(written, charset),
    (name, value) => values.get(name)?.push(value) ?? values.set(name, [value]),
  );
  return values;
}

/** A name that comes several times has a list. */
export const asObject = <Value>(fields: Iterable<readonly [string, readonly Value[]]>) =>
  Object.fromEntries(Array.from(fields, ([name, values]) => [name, values.length === 1 ? values[0] : values]));

export const fieldsOf = (text: string, charset: string | null): object => asObject(atOnce(valuesByName(text, charset)));

/** Browsers send `_charset_`, and PayPal `charset`. */
const CHARSET_FIELD = /(?:^|&)(?:charset|_charset_)=([\w-]{1,40})/;
export const MAX_CHARSET_FIELD_LENGTH = 50;

export const charsetFieldIn = (text: string): string | null => charsetNamed(CHARSET_FIELD.exec(text)?.[1]);

/** For the escapes that are not UTF-8. Keys and signatures use only the charset of the type, so that no identity changes. */
export const charsetOfForm = (text: string, type: string): string =>
  charsetOf(type) ?? charsetFieldIn(text) ?? USUAL_CHARSET;

/** The text of the form before, between and after the values of this field. */
export function textAround(text: string, name: string): string[] {
  const around: string[] = [];
  let [start, from] = [0, 0];
  for (const field of text.split('&')) {
    const [written = ''] = field.split('=', 1);
    if (field !== '' && (isEscaped(written) ? atOnce(unescaped(written, null)) : written) === name) {
      around.push(`${text.slice(from, start + written.length)}=`);
      from = start + field.length;
    }
    start += field.length + 1;
  }
  return [...around, text.slice(from)];
}

/** Stored keys were made by these rules: with one wrong escape, all escapes of a value are read as `charset` or Latin-1. */
function* unescaped(text: string, charset: string | null): Steps<string> {
  const { bytes, hasStrayPercent } = yield* percentDecoded(text);
  if (!hasStrayPercent && isUtf8(bytes)) return bytes.toString();
  const inCharset = charset === null || /[^ -~]/.test(text) ? null : yield* utf8From(bytes, charset);
  return (inCharset ?? (yield* percentDecoded(text, { asLatin1: true })).bytes).toString();
}

type Decoding = { readonly bytes: Buffer; from: number; to: number; hasStrayPercent: boolean };

/** With `asLatin1`, each escape is a character, and the result is UTF-8. A `%` that begins no escape stays. */
export function* percentDecoded(
  text: string,
  { asLatin1 = false } = {},
): Steps<Pick<Decoding, 'bytes' | 'hasStrayPercent'>> {
  const decoding = { bytes: Buffer.from(text), from: 0, to: 0, hasStrayPercent: false };
  while (decodeSome(decoding, asLatin1)) yield;
  return { bytes: decoding.bytes.subarray(0, decoding.to), hasStrayPercent: decoding.hasStrayPercent };
}

/** In place, because nothing gets longer. Returns whether bytes are left. */
function decodeSome(decoding: Decoding, asLatin1: boolean): boolean {
  const { bytes } = decoding;
  let { from, to } = decoding;
  for (const end = Math.min(bytes.length, from + STEP_BYTES); from < end; from++) {
    let byte = bytes[from] as number;
    if (byte === PLUS) byte = SPACE;
    else if (byte === PERCENT) {
      const escaped = from + 2 < bytes.length ? (hexAt(bytes, from + 1) << 4) | hexAt(bytes, from + 2) : -1;
      if (escaped < 0) decoding.hasStrayPercent = true;
      else {
        from += 2;
        const needsTwo = asLatin1 && escaped >= 0x80;
        if (needsTwo) bytes[to++] = 0xc0 | (escaped >> 6);
        byte = needsTwo ? escaped & 0xbf : escaped;
      }
    }
    bytes[to++] = byte;
  }
  decoding.from = from;
  decoding.to = to;
  return from < bytes.length;
}

const hexAt = (bytes: Buffer, at: number): number => HEX_VALUES[bytes[at] as number] as number;
