// Reads a form whose escapes are not UTF-8, in steps.
import { isUtf8 } from 'node:buffer';
import { USUAL_CHARSET } from '../../model/body/charsets.ts';
import { charsetFieldIn, MAX_CHARSET_FIELD_LENGTH } from '../../model/body/form.ts';
import { charsetOf } from '../../model/body/media-type.ts';
import { NATIVE_STEP_LENGTH, type Work } from './work.ts';

const ESCAPED_BYTE = /%([\da-f]{2})/gi;
/** Shorter than others, because each escape costs a call. */
const STEP_LENGTH = 8_192;

/**
 * Null if it is UTF-8. `type` is the Content-Type of the request. `hasRawBytes`: each character of the form is a byte.
 * Otherwise those outside of ASCII are decoded already, and are found in the form as it was sent.
 */
export function* inOtherCharset(form: string, type: string, hasRawBytes: boolean): Work<string | null> {
  if (!hasRawBytes && !form.includes('%')) return null;
  const pieces: Buffer[] = [];
  let charset = charsetOf(type);
  for (let at = 0; at < form.length; yield) {
    // An escape stays together.
    const cut = form.slice(at + STEP_LENGTH - 2, at + STEP_LENGTH).indexOf('%');
    const end = at + STEP_LENGTH - (cut === -1 ? 0 : 2 - cut);
    charset ??= charsetFieldIn(form.slice(at, end + MAX_CHARSET_FIELD_LENGTH));
    const piece = form.slice(at, end).replaceAll(hasRawBytes ? /\+/g : /[+\u0080-\uffff]/g, ' ');
    const bytes = piece.replaceAll(ESCAPED_BYTE, (_, code: string) => String.fromCharCode(parseInt(code, 16)));
    pieces.push(Buffer.from(bytes, 'latin1'));
    at = end;
  }
  const bytes = Buffer.concat(pieces);
  if (isUtf8(bytes)) return null;
  const decoder = new TextDecoder(charset ?? USUAL_CHARSET);
  const texts: string[] = [];
  for (let at = 0; at < bytes.length; at += NATIVE_STEP_LENGTH) {
    texts.push(decoder.decode(bytes.subarray(at, at + NATIVE_STEP_LENGTH), { stream: true }));
    yield;
  }
  return texts.join('');
}
