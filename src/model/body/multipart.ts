// Finds the fields of a multipart form (RFC 7578). They are those of `Response.formData` in Node, because stored keys were made
// with that. It cannot be used here, because it waits and filters do not.
import type { Steps } from '../../lib/slices.ts';

/** Of the pieces between boundaries, with those before the first and after the last part. A form with more has no fields. */
export const MAX_PARTS = 1_000;
/** Of the headers of all parts together, which cost much more to read than values. A part with a file has about 150. */
export const MAX_HEADS_LENGTH = 262_144;
/** Of their lines and attributes, which cost much more than other characters. A part with a file has four. */
export const MAX_HEAD_ENTRIES = 8_000;

/** It counts no further than the limit. */
export const entriesIn = (head: string): number => head.split(/[\n=]/, MAX_HEAD_ENTRIES + 2).length - 1;

type Head = { name: string; filename?: string; type?: string; encoding?: string };
type Upload = { readonly filename: string; readonly type: string; readonly text: string };
/** `start` and `end` are those of the value in the text. */
export type Part = {
  readonly name: string;
  readonly value: string | Upload;
  readonly start: number;
  readonly end: number;
};

const HEADER = /^[ \t]*([\w!#$%&'*+.^`|~-]+)[ \t]*:(.*)$/s;
const ATTRIBUTE = /;?[ \t]*([\w!#$%&'+.^`{|}~-]+)(?:\*=[ \t]*([^ ;]*)|=[ \t]*(?:"([^"]*)"|([\w!#$%&'*+.^`{|}~-]*)))/y;
const NO_FURTHER_ATTRIBUTE = /;?[ \t]*(?:[\w!#$%&'+.^`{|}~-]+\*?)?$/y;

const TOO_MANY_PARTS = `a multipart form must have at most ${MAX_PARTS - 2} parts`;
const TOO_LONG_HEADS = `the headers of all parts of a multipart form must have at most ${MAX_HEADS_LENGTH} characters`;
const TOO_MANY_ENTRIES = `the headers of all parts of a multipart form must have at most ${MAX_HEAD_ENTRIES} lines and equals signs`;

/** Null if the form is invalid, and a sentence if it is over a limit. */
export function* partsOf(text: string, boundary: string): Steps<Part[] | string | null> {
  const delimiters = text.split(`\n--${boundary}`, MAX_PARTS + 1).length - (text.startsWith(`--${boundary}`) ? 0 : 1);
  if (delimiters >= MAX_PARTS) return TOO_MANY_PARTS;
  const first = text.indexOf(`--${boundary}`);
  if (first === -1) return null;
  const parts: Part[] = [];
  const delimiter = `\r\n--${boundary}`;
  let [headsLength, entries] = [0, 0];
  for (let at = first + `--${boundary}`.length; !text.startsWith('--', at);) {
    const emptyLine = text.indexOf('\r\n\r\n', at);
    if (!text.startsWith('\r\n', at) || emptyLine === -1) return null;
    if ((headsLength += emptyLine - at) > MAX_HEADS_LENGTH) return TOO_LONG_HEADS;
    if ((entries += entriesIn(text.slice(at, emptyLine))) > MAX_HEAD_ENTRIES) return TOO_MANY_ENTRIES;
    if (text.length > MAX_HEADS_LENGTH) yield;
    const head = headOf(text.slice(at + 2, emptyLine).split('\r\n'));
    const start = emptyLine + 4;
    const end = text.indexOf(boundary, start) - '\r\n--'.length;
    if (head === null || end < start || !text.startsWith(delimiter, end)) return null;
    parts.push({ name: head.name, value: valueOf(text.slice(start, end), head), start, end });
    at = end + delimiter.length;
  }
  return parts;
}

function valueOf(written: string, { filename, type = 'text/plain', encoding }: Head): string | Upload {
  const text = encoding === 'base64' ? Buffer.from(written, 'base64').toString() : written;
  if (filename === undefined) return text;
  return { filename, type: /^[ -~]*$/.test(type) ? type.toLowerCase() : '', text: text.replace(/^\ufeff/, '') };
}

/** The headers of a part. Null if one is invalid, or if the part has no name. */
export function headOf(lines: readonly string[]): Head | null {
  const head: Omit<Head, 'name'> = {};
  let names: Pick<Head, 'name' | 'filename'> | null = null;
  for (const line of lines) {
    const [, header, written = ''] = HEADER.exec(line) ?? [];
    if (header === undefined || /[\r\n]/.test(line)) return null;
    const value = written.trim();
    switch (header.toLowerCase()) {
      case 'content-disposition':
        names = namesIn(value);
        if (names === null) return null;
        break;
      case 'content-type':
        head.type = value;
        break;
      case 'content-transfer-encoding':
        head.encoding = value;
        break;
    }
  }
  return names && { ...head, ...names };
}

/** Reads `form-data; name="scan"; filename="a.pdf"`. */
function namesIn(disposition: string): Pick<Head, 'name' | 'filename'> | null {
  if (!/^form-data[; \t]/i.test(disposition)) return null;
  const attributes = new Map<string, string>();
  for (let at = 'form-data'.length; ; at = ATTRIBUTE.lastIndex) {
    NO_FURTHER_ATTRIBUTE.lastIndex = at;
    if (NO_FURTHER_ATTRIBUTE.test(disposition)) break;
    ATTRIBUTE.lastIndex = at;
    const [, name, extended, quoted, token] = ATTRIBUTE.exec(disposition) ?? [];
    const value = extended === undefined ? (token ?? unquoted(quoted ?? '')) : extendedValue(extended);
    if (name === undefined || value === null) return null;
    attributes.set(name.toLowerCase(), value);
  }
  const [name, filename] = [attributes.get('name'), attributes.get('filename')];
  if (name === undefined) return null;
  return filename === undefined ? { name } : { name, filename };
}

/** Browsers escape only line breaks and quotes. */
const unquoted = (text: string): string => text.replaceAll(/%0a|%0d|%22/gi, decodeURIComponent);

/** Reads `utf-8''M%C3%A4rz` (RFC 8187). */
function extendedValue(text: string): string | null {
  try {
    return /^utf-8/i.test(text) ? decodeURIComponent(text.slice("utf-8''".length)) : null;
  } catch {
    return null;
  }
}
