// Detects the encoding of text, and rejects binary files.
import { isAscii, isUtf8 } from 'node:buffer';
import iconv from 'iconv-lite';
import { UsageError } from './command.ts';

export type TextSample = {
  /** The beginning of the text. */
  readonly sample: string;
  /** Whether the sample is the whole text. */
  readonly isWhole: boolean;
};

/** The first bytes of files that cannot be imported as they are. */
const UNREADABLE: readonly (readonly [string, string])[] = [
  ['d0cf11e0', 'an old or encrypted Excel workbook. Save it as .xlsx without a password, or as "CSV UTF-8"'],
  ['25504446', 'a PDF. Ask for the data as CSV or JSON'],
  ['fd377a58', 'compressed with xz. Use: xz -dc FILE | items import -'],
  ['425a68', 'compressed with bzip2. Use: bzip2 -dc FILE | items import -'],
  ['50415231', 'a Parquet file. Export it as CSV or JSON'],
];

/** The longer marks first: that of UTF-32 begins like that of UTF-16. */
const MARKS = [
  ['fffe0000', 'utf-32'],
  ['0000feff', 'utf-32'],
  ['efbbbf', 'utf-8'],
  ['fffe', 'utf-16le'],
  ['feff', 'utf-16be'],
] as const;

/** Throws a `UsageError` that says how to convert the file. */
export function refuseUnreadable(head: Buffer): void {
  const found = UNREADABLE.find(([magic]) => head.toString('hex', 0, 4).startsWith(magic));
  if (found !== undefined) throw new UsageError(`This is ${found[1]}.`);
}

/** The encoding of a text that begins with these bytes, and the size of its byte order mark. */
export function encodingOf(head: Buffer, given: string | undefined): { name: string; markBytes: number } {
  const [mark = '', marked] = MARKS.find(([start]) => head.toString('hex', 0, 4).startsWith(start)) ?? [];
  if (marked === 'utf-32') throw new UsageError('The text is UTF-32. Convert it to UTF-8.');
  const name = given === undefined ? (marked ?? unmarkedEncoding(head)) : knownEncoding(given);
  if (!name.startsWith('utf-') && (marked !== undefined || isPlainlyUtf8(head, name))) {
    throw new UsageError(`The text is ${(marked ?? 'utf-8').toUpperCase()} and not ${given}. Leave out --encoding.`);
  }
  return { name, markBytes: name === marked ? mark.length / 2 : 0 };
}

/** In these, a few characters can be valid UTF-8 by chance. */
const EAST_ASIAN = /^(gb|big5|euc|shift)/;

/** Whether the text has other letters than those of ASCII, and all are valid UTF-8. The last one may be cut. */
function isPlainlyUtf8(head: Buffer, given: string): boolean {
  const whole = head.subarray(0, head.findLastIndex((byte) => byte < 0x80) + 1);
  return !EAST_ASIAN.test(given) && !isAscii(whole) && isUtf8(whole);
}

/** The code pages of Excel's "CSV (MS-DOS)", which TextDecoder does not have. Each character is one byte. */
const DOS_CODE_PAGE = /^(?:cp|ibm|dos)?-?(437|737|775|85[02578]|86[0-359])$/i;

/** Returns the text of each chunk. A call without one ends the text. If `isStrict`, it throws for invalid bytes. */
export function decoderFor(name: string, isStrict: boolean): (chunk?: Uint8Array) => string {
  if (DOS_CODE_PAGE.test(name)) return (chunk = new Uint8Array()) => iconv.decode(Buffer.from(chunk), name);
  const decoder = new TextDecoder(name, { fatal: isStrict, ignoreBOM: true });
  return (chunk) => decoder.decode(chunk, { stream: chunk !== undefined });
}

/** Throws a `UsageError` for control characters that only a wrong encoding leaves. `firstLine`: where the text begins. */
export function refuseControls(text: string, name: string, firstLine = 1): void {
  if (name.startsWith('utf-')) return;
  // oxlint-disable-next-line no-control-regex
  const at = text.search(/[\0\u0080-\u009f]/);
  if (at === -1) return;
  const line = firstLine + text.slice(0, at).split('\n').length - 1;
  const code = text.charCodeAt(at).toString(16).toUpperCase().padStart(4, '0');
  throw new UsageError(
    `The text is not ${name.toUpperCase()}: line ${line} would have the control character U+${code}. Name another encoding. ` +
      'Excel writes windows-1252, cp850 or cp437 for "CSV (MS-DOS)", and macintosh for "CSV (Macintosh)".',
  );
}

/** The text of the sample. Throws a `UsageError` if it is not in this detected encoding. */
export function sampleOf(head: Buffer, name: string, isGiven: boolean): string {
  let sample: string;
  try {
    sample = decoderFor(name, !isGiven)(head);
  } catch {
    const line = invalidLineOf(head);
    throw new UsageError(
      `Line ${line} is not ${name.toUpperCase()}. Name the encoding of the text, such as --encoding windows-1252. ` +
        'With --encoding utf-8 only the invalid lines fail.',
    );
  }
  refuseControls(sample, name);
  return sample;
}

/** In UTF-16, each Latin letter has a zero byte beside it. Other text has no zero bytes. */
function unmarkedEncoding(head: Buffer): string {
  if (!head.includes(0)) return 'utf-8';
  const zeros = [0, 0];
  head.forEach((byte, at) => {
    if (byte === 0) zeros[at % 2]!++;
  });
  const [even = 0, odd = 0] = zeros;
  if (odd > head.length / 5 && even < odd / 10) return 'utf-16le';
  if (even > head.length / 5 && odd < even / 10) return 'utf-16be';
  throw new UsageError(
    'This is not text, because it has zero bytes. If it is, name its encoding, such as --encoding utf-8.',
  );
}

function knownEncoding(label: string): string {
  const [, codePage] = DOS_CODE_PAGE.exec(label) ?? [];
  if (codePage !== undefined) return `cp${codePage}`;
  try {
    return new TextDecoder(label).encoding;
  } catch {
    throw new UsageError(
      `--encoding does not know "${label}". Examples: utf-8, utf-16le, windows-1252, cp850, shift_jis.`,
    );
  }
}

function invalidLineOf(head: Buffer): number {
  let line = 1;
  for (let start = 0; ; line++) {
    const end = head.indexOf(10, start);
    if (end === -1 || !isUtf8(head.subarray(start, end))) return line;
    start = end + 1;
  }
}
