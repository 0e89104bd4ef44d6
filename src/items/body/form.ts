// Finds the fields of a form (application/x-www-form-urlencoded).
import { isUtf8 } from 'node:buffer';
import { parse } from 'node:querystring';
import { textIn, USUAL_CHARSET } from './charsets.ts';
import { charsetNamed, charsetOf } from './media-type.ts';

/** A name that comes several times has a list. `charset` is for escapes that are not UTF-8; by default they are Latin-1. */
export const fieldsOf = (text: string, charset: string | null): Record<string, string | string[] | undefined> =>
  parse(text, '&', '=', { maxKeys: 0, decodeURIComponent: (escaped) => unescaped(escaped, charset) });

/** Browsers send `_charset_`, and PayPal `charset`. */
const CHARSET_FIELD = /(?:^|&)(?:charset|_charset_)=([\w-]{1,40})/;
export const MAX_CHARSET_FIELD_LENGTH = 50;

export const charsetFieldIn = (text: string): string | null => charsetNamed(CHARSET_FIELD.exec(text)?.[1]);

/** For the escapes that are not UTF-8. Keys and signatures use only the charset of the type, so that no identity changes. */
export const charsetOfForm = (text: string, type: string): string =>
  charsetOf(type) ?? charsetFieldIn(text) ?? USUAL_CHARSET;

/** The form with another value in this field. The other fields stay as they were written. */
export const withField = (text: string, name: string, value: string): string =>
  text
    .split('&')
    .map((field) => (name in fieldsOf(field, null) ? `${field.split('=', 1)[0]}=${encodeURIComponent(value)}` : field))
    .join('&');

function unescaped(text: string, charset: string | null): string {
  if (isEscapedUtf8(text)) return decodeURIComponent(text);
  const latin1 = text.replaceAll(/%([\da-f]{2})/gi, (_, code: string) => String.fromCharCode(parseInt(code, 16)));
  const isOnlyEscaped = /^[ -~]*$/.test(text);
  return (charset !== null && isOnlyEscaped ? textIn(Buffer.from(latin1, 'latin1'), charset) : null) ?? latin1;
}

/** Whether `decodeURIComponent` accepts this. It takes much longer to throw. */
const isEscapedUtf8 = (text: string): boolean =>
  !/%(?![\da-f]{2})/i.test(text) &&
  (text.match(/(?:%[89a-f][\da-f])+/gi) ?? []).every((run) => isUtf8(Buffer.from(run.replaceAll('%', ''), 'hex')));
