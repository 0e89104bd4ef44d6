// Reads a Content-Type.
import { MIMEType } from 'node:util';

export type BodyKind = 'json' | 'form' | 'multipart' | 'text';

/** Many senders of JSON name no type. */
export function kindOf(type: string): BodyKind {
  const end = type.indexOf(';');
  const essence = (end === -1 ? type : type.slice(0, end)).trim().toLowerCase();
  if (essence === '' || essence === 'application/json' || essence === 'text/json') return 'json';
  if (essence.endsWith('+json')) return 'json';
  if (essence === 'application/x-www-form-urlencoded') return 'form';
  return essence === 'multipart/form-data' ? 'multipart' : 'text';
}

/** There is no registered type, so senders use `application/x-ndjson`, `application/jsonl` and others. */
export const isJsonLinesType = (type: string): boolean =>
  /^\s*(?:application|text)\/(?:x-)?(?:ndjson|ldjson|jsonl|json-?lines)\s*(?:;|$)/i.test(type);

/** A body asks for its type again for each line, and a type can have kilobytes. */
let last: { readonly type: string; readonly parsed: MIMEType | null } | undefined;

/** Null if the parameter is missing or the type is invalid. */
export function parameterOf(type: string, name: string): string | null {
  if (!type.includes(';')) return null;
  if (last?.type !== type) last = { type, parsed: parsedType(type) };
  return last.parsed?.params.get(name) ?? null;
}

function parsedType(type: string): MIMEType | null {
  try {
    return new MIMEType(type);
  } catch {
    return null;
  }
}

/** RFC 2046 allows 70. Above 250, V8 can need the product of both lengths to search a text for it. */
export const MAX_BOUNDARY_LENGTH = 200;

/** Null unless the type is that of a multipart form with a usable boundary. */
export function boundaryOf(type: string): string | null {
  const boundary = kindOf(type) === 'multipart' ? parameterOf(type, 'boundary') : null;
  return boundary !== null && boundary.length <= MAX_BOUNDARY_LENGTH ? boundary : null;
}

/** A part of a form can name its charset in megabytes. No name of one has 50 characters. */
const MAX_LABEL_LENGTH = 100;
/** In a Content-Encoding. Each unknown one costs an exception. */
const MAX_LABELS = 8;

/** ASCII counts as UTF-8, because senders that name it often send that. */
const UTF8_NAMES = new Set(['utf8', 'unicode11utf8', 'ascii', 'usascii', 'ansix341968']);

/** The standard name of a charset. Null for UTF-8, and for a missing or unknown one. */
export function charsetNamed(label: string | null | undefined): string | null {
  if (label == null || label.length > MAX_LABEL_LENGTH) return null;
  if (UTF8_NAMES.has(label.toLowerCase().replaceAll(/[^a-z0-9]/g, ''))) return null;
  try {
    const { encoding } = new TextDecoder(label);
    return encoding === 'utf-8' ? null : encoding;
  } catch {
    return null;
  }
}

/** See `charsetNamed`. */
export const charsetOf = (type: string): string | null => charsetNamed(parameterOf(type, 'charset'));

/** Also charsets that cannot be decoded here, and words for "not encoded". */
const OTHER_LABELS = /^(?:charset=|utf|ucs|iso|(?:us-?)?ascii|ansi|cp-?\d|ibm|win|(?:none|binary|[78]bit)$)/i;

/** Whether this part of a Content-Encoding names a charset, which some senders put there. */
export const isCharsetLabel = (label: string): boolean => OTHER_LABELS.test(label) || charsetNamed(label) !== null;

/** The Content-Type with the charset that a Content-Encoding names, unless it has its own. */
export function withCharsetOfCoding(type: string, coding: string): string {
  const labels = coding.split(',', MAX_LABELS).map((label) => label.trim().replace(/^charset=/i, ''));
  const charset = labels.map(charsetNamed).find((name) => name !== null);
  if (charset === undefined || parameterOf(type, 'charset') !== null) return type;
  return `${type || 'application/json'}; charset=${charset}`;
}
