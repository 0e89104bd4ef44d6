// Decodes the text of an import. Bytes that are not valid in its encoding are an error, and are never replaced.
import { isAscii, isUtf8 } from 'node:buffer';
import { getBOMEncoding, normalizeEncoding } from '@exodus/bytes/encoding-lite.js';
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

/** It has large tables, and most files are UTF-8. */
const loadIconv = async () => (await import('iconv-lite')).default;

/** That of the byte order mark, or else the given one, or else UTF-8. Throws a `UsageError` if it cannot be right. */
export async function encodingOf(head: Buffer, given = 'utf-8'): Promise<string> {
  // As in browsers, and in the programs that write such files, latin1 means windows-1252.
  const name = getBOMEncoding(head) ?? normalizeEncoding(given) ?? given.toLowerCase();
  if (name === 'utf-8') return name;
  if (NOT_FOR_TEXT.includes(name) || !(await loadIconv()).encodingExists(name)) {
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

async function decoderFor(name: string): Promise<{ write(bytes: Uint8Array): string; end(): string | undefined }> {
  if (name !== 'utf-8') return (await loadIconv()).getDecoder(name, { fatal: true });
  const decoder = new TextDecoder(name, { fatal: true });
  return { write: (bytes) => decoder.decode(bytes, { stream: true }), end: () => decoder.decode() };
}

/**
 * Yields the text as UTF-8, in whole characters and without its byte order mark. At a line that is not in this encoding, it
 * yields the text before that line, and then throws a `UsageError`.
 */
export async function* decode(
  chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  name: string,
  isWhole = true,
): AsyncGenerator<Uint8Array, void, undefined> {
  const decoder = await decoderFor(name);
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
  function* decoded(bytes: Uint8Array): Generator<Uint8Array> {
    let text = '';
    try {
      // The decoder does not say where it has failed, so it gets one line at a time.
      for (let start = 0, end = 0; start < bytes.length; start = end) {
        end = bytes.indexOf(10, start) + 1 || bytes.length;
        text += textOf(bytes.subarray(start, end));
      }
    } finally {
      yield Buffer.from(text);
    }
  }
  for await (const chunk of chunks) {
    // Whole lines of UTF-8 need no decoder. The first and the last one can have a part of a character.
    const [start, end] = [chunk.indexOf(10) + 1, chunk.lastIndexOf(10) + 1];
    const lines = chunk.subarray(start, end);
    if (name !== 'utf-8' || !isUtf8(lines)) yield* decoded(chunk);
    else {
      yield* decoded(chunk.subarray(0, start));
      yield lines;
      for (let at = lines.indexOf(10); at !== -1; at = lines.indexOf(10, at + 1)) line++;
      yield* decoded(chunk.subarray(end));
    }
  }
  if (isWhole) yield Buffer.from(textOf(null));
}
