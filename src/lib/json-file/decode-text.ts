// Decodes a small file that a person has written. The command line uses it, too.
import { getBOMEncoding } from '@exodus/bytes/encoding-lite.js';

/** The message is such as `line 4: is not UTF-8; …`. */
export class EncodingError extends Error {
  override readonly name = 'EncodingError';
}

/** The text in UTF-8, or in the encoding of its byte order mark. Throws `EncodingError` rather than replace a byte. */
export function decodeText(bytes: Uint8Array): string {
  const encoding = getBOMEncoding(bytes) ?? 'utf-8';
  try {
    const text = new TextDecoder(encoding, { fatal: true }).decode(bytes);
    // UTF-16 without a byte order mark can be valid UTF-8, with a zero byte beside each letter.
    if (!text.includes('\0')) return text;
  } catch {
    // The decoder does not say where it has failed.
  }
  // oxlint-disable-next-line no-control-regex
  const [valid = ''] = new TextDecoder(encoding).decode(bytes).split(/[\0\uFFFD]/, 1);
  throw new EncodingError(`line ${valid.split('\n').length}: is not ${encoding.toUpperCase()}; save the file as UTF-8`);
}
