// The bytes of an import as UTF-8 text: decompressed, decoded, without a byte order mark.
import { bytesOf, byteTextOf } from './byte-text.ts';
import { UsageError } from './command.ts';
import type { CsvRow } from './csv-rows.ts';
import { decode, encodingOf, type TextSample } from './text-encoding.ts';
import { packingOf, unpack } from './unpack.ts';
import type { SheetTable, WorkbookOptions } from './workbook/workbook.ts';

export type Bytes = AsyncIterable<Uint8Array>;

export type TextSource = TextSample & {
  /** Such as `gzip, UTF-16LE`; empty for plain UTF-8. */
  readonly encodedAs: string;
  /** Of a workbook. The text is then its CSV. */
  readonly table?: SheetTable;
  /** The text as valid UTF-8. It ends with a `UsageError` at a line that is not in the encoding of the file. */
  readonly chunks: Bytes;
};

const SAMPLE_BYTES = 65_536;
/** The first bytes of a ZIP archive, which a workbook is. */
const WORKBOOK = '504b0304';
/** A pipe that is silent for this time after a complete line gets no larger sample. */
const PAUSE_MS = 300;

/** The first bytes of files that cannot be imported as they are. */
const UNREADABLE: readonly (readonly [string, string])[] = [
  ['d0cf11e0', 'an old or encrypted Excel workbook. Save it as .xlsx without a password, or as "CSV UTF-8"'],
  ['25504446', 'a PDF. Ask for the data as CSV or JSON'],
  ['fd377a58', 'compressed with xz. Use: xz -dc FILE | items import -'],
  ['425a68', 'compressed with bzip2. Use: bzip2 -dc FILE | items import -'],
  ['50415231', 'a Parquet file. Export it as CSV or JSON'],
  ['fffe0000', 'UTF-32. Convert it to UTF-8'],
  ['0000feff', 'UTF-32. Convert it to UTF-8'],
];

export type SourceOptions = WorkbookOptions & {
  /** Such as `windows-1252`. A byte order mark overrides it. By default the text is UTF-8. */
  readonly encoding?: string | undefined;
  /** The bytes come from a pipe that may pause. */
  readonly isLive?: boolean;
};

/** Opens the text. Throws a `UsageError` for what is not text. */
export async function openText(
  bytes: Bytes,
  { encoding, sheet, asShown, table: shape, isLive = false }: SourceOptions = {},
): Promise<TextSource> {
  const packed = await peek(bytes, 4, isLive);
  if (packed.head.toString('hex').startsWith(WORKBOOK)) {
    const { readWorkbook } = await import('./workbook/workbook.ts');
    const table = await readWorkbook(packed.all, { sheet, asShown, table: shape });
    const { rows } = table.form;
    return { encodedAs: table.name, table, sample: csvOf(rows.slice(0, 100)), isWhole: true, chunks: csvChunks(rows) };
  }
  if (sheet !== undefined) throw new UsageError('--sheet is for Excel workbooks (.xlsx).');
  if (asShown === true) throw new UsageError('--as-shown is for Excel workbooks (.xlsx).');
  const packing = packingOf(packed.head);
  const { head, isWhole, all } = await peek(unpack(packed.all, packing), SAMPLE_BYTES, isLive);
  const unreadable = UNREADABLE.find(([magic]) => head.toString('hex', 0, 4).startsWith(magic));
  if (unreadable !== undefined) throw new UsageError(`This is ${unreadable[1]}.`);
  const name = await encodingOf(head, encoding);
  if (name === 'utf-8' && encoding === undefined && head.includes(0)) {
    throw new UsageError(
      'This is not text, because it has zero bytes. If it is, name its encoding, such as --encoding utf-16le.',
    );
  }
  let sample = '';
  for await (const chunk of withoutMarks(decode([head], name, isWhole))) sample += chunk.toString();
  const utf8 = withoutMarks(decode(all, name));
  // Lines can end with a carriage return only, as on old Macs. Line feeds are then within cells.
  const hasReturns = isMostly('\r', sample.match(/\r+\n?|\n/g) ?? []);
  return {
    encodedAs: [packing, name === 'utf-8' ? '' : name.toUpperCase()].filter((part) => part !== '').join(', '),
    sample: hasReturns ? sample.replaceAll('\r', '\n') : sample,
    isWhole,
    chunks: hasReturns ? withLineFeeds(utf8) : utf8,
  };
}

const isMostly = (wanted: string, found: readonly string[]): boolean =>
  found.filter((one) => one === wanted).length * 2 > found.length;

const csvOf = (rows: readonly CsvRow[]): string =>
  rows.map(({ cells }) => `${cells.map((cell) => `"${cell.replaceAll('"', '""')}"`).join()}\n`).join('');

/** For `--format text`, which saves the lines of a sheet. */
async function* csvChunks(rows: readonly CsvRow[]): AsyncGenerator<Uint8Array, void, undefined> {
  const width = rows.reduce((widest, { cells }) => Math.max(widest, cells.length), 0);
  for (const { cells } of rows) {
    yield Buffer.from(csvOf([{ cells: Array.from({ length: width }, (_, at) => cells[at] ?? '') }]));
  }
}

/** Joined CSV files can each have a byte order mark, which is invalid before a quote. No quoted cell contains such a quote. */
async function* withoutMarks(chunks: Bytes): AsyncGenerator<Buffer, void, undefined> {
  let [before, held] = ['', ''];
  for await (const chunk of chunks) {
    const text = `${before}${held}${byteTextOf(chunk)}`.replaceAll(/\n\xEF\xBB\xBF(?="[^",;\t|\r\n])/g, '\n');
    held = /\xEF\xBB\xBF"?$/.exec(text.slice(-4))?.[0] ?? '';
    const ready = text.slice(0, text.length - held.length);
    if (ready.length > before.length) yield bytesOf(ready.slice(before.length));
    before = ready.slice(-1);
  }
  yield bytesOf(held);
}

async function* withLineFeeds(chunks: Bytes): AsyncGenerator<Uint8Array, void, undefined> {
  for await (const chunk of chunks) yield chunk.map((byte) => (byte === 13 ? 10 : byte));
}

type Peeked = { readonly head: Buffer; readonly isWhole: boolean; readonly all: Bytes };

/** Reads the first `wanted` bytes ahead. `all` yields the whole input. */
async function peek(chunks: Bytes, wanted: number, isLive: boolean): Promise<Peeked> {
  const source = chunks[Symbol.asyncIterator]();
  const read: Uint8Array[] = [];
  let sizeBytes = 0;
  let hasLine = false;
  let isWhole = false;
  const ask = (): ReturnType<typeof source.next> => {
    const asked = source.next();
    // The reader of `all` gets the error; until then it must not count as unhandled.
    asked.catch(() => {});
    return asked;
  };
  let next = ask();
  while (sizeBytes < wanted) {
    const result: IteratorResult<Uint8Array> | null = await (isLive && hasLine ? Promise.race([next, pause()]) : next);
    isWhole = result?.done === true;
    if (result === null || result.done === true) break;
    read.push(result.value);
    sizeBytes += result.value.length;
    hasLine ||= result.value.includes(10);
    next = ask();
  }
  async function* all(): AsyncGenerator<Uint8Array, void, undefined> {
    yield* read;
    for (; ; next = source.next()) {
      const result: IteratorResult<Uint8Array> = await next;
      if (result.done === true) return;
      yield result.value;
    }
  }
  return { head: Buffer.concat(read), isWhole, all: all() };
}

async function pause(): Promise<null> {
  return await new Promise((resolve) => setTimeout(resolve, PAUSE_MS, null).unref());
}
