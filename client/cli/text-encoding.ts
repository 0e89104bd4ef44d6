// Decodes the text of an import. Bytes that are not valid in its encoding are an error, and are never replaced.
import { isAscii, isUtf8 } from 'node:buffer';
import { getBOMEncoding, normalizeEncoding } from '@exodus/bytes/encoding-lite.js';
import iconv from 'iconv-lite';
import { UsageError } from './command.ts';

export type TextSample = {
  /** The beginning of the text. */
  readonly sample: string;
  /** Whether the sample is the whole text. */
  readonly isWhole: boolean;
};

/** iconv-lite has these too, but they are no encodings of a text. */
const NOT_FOR_TEXT = ['base64', 'hex'];
/** In these, a few characters can be valid UTF-8 by chance. */
const EAST_ASIAN = /^(gb|big5|euc|shift)/;

/** That of the byte order mark, or else the given one, or else UTF-8. Throws a `UsageError` if it cannot be right. */
export function encodingOf(head: Buffer, given = 'utf-8'): string {
  // As in browsers, and in the programs that write such files, latin1 means windows-1252.
  const name = getBOMEncoding(head) ?? normalizeEncoding(given) ?? given.toLowerCase();
  if (NOT_FOR_TEXT.includes(name) || !iconv.encodingExists(name)) {
    throw new UsageError(
      `--encoding does not know "${given}". Examples: utf-8, utf-16le, windows-1252, cp850, shift_jis.`,
    );
  }
  // Any bytes are valid in a code page, so the decoder would turn each ü into Ã¼. The last letter may be cut.
  const whole = head.subarray(0, head.findLastIndex((byte) => byte < 0x80) + 1);
  if (!name.startsWith('utf') && !EAST_ASIAN.test(name) && !isAscii(whole) && isUtf8(whole))
    throw new UsageError(`The text is UTF-8 and not ${given}. Leave out --encoding.`);
  return name;
}

const EXCEL_ENCODINGS =
  'Excel writes windows-1252, cp850 or cp437 for "CSV (MS-DOS)", and macintosh for "CSV (Macintosh)".';

/**
 * Yields the text without its byte order mark. At a line that is not in this encoding, it yields the text before that line,
 * and then throws a `UsageError`.
 */
export async function* decode(
  chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  name: string,
  isWhole = true,
): AsyncGenerator<string, void, undefined> {
  const decoder = iconv.getDecoder(name, { fatal: true });
  // In a code page, only a wrong choice leaves these.
  // oxlint-disable-next-line no-control-regex
  const controls = name.startsWith('utf') ? null : /[\0\u0080-\u009f]/;
  let line = 1;
  /** Null ends the text. */
  const textOf = (bytes: Uint8Array | null): string => {
    let text: string;
    try {
      text = (bytes === null ? decoder.end() : decoder.write(bytes)) ?? '';
    } catch {
      throw new UsageError(
        `Line ${line} is not ${name.toUpperCase()}. Correct it, or name the encoding of the text, such as --encoding windows-1252.`,
      );
    }
    line += Number(text.includes('\n'));
    const [control] = controls?.exec(text) ?? [];
    if (control === undefined) return text;
    const code = control.charCodeAt(0).toString(16).toUpperCase().padStart(4, '0');
    throw new UsageError(
      `The text is not ${name.toUpperCase()}: line ${line - Number(text.endsWith('\n'))} would have the control character U+${code}. Name another encoding. ${EXCEL_ENCODINGS}`,
    );
  };
  for await (const chunk of chunks) {
    let text = '';
    try {
      // The decoder does not say where it has failed, so it gets one line at a time.
      for (let start = 0, end = 0; start < chunk.length; start = end) {
        end = chunk.indexOf(10, start) + 1 || chunk.length;
        text += textOf(chunk.subarray(start, end));
      }
    } finally {
      yield text;
    }
  }
  if (isWhole) yield textOf(null);
}
