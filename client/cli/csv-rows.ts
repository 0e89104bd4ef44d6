// Divides CSV into rows with csv-parse, and says what to do about its errors.
import { pipeline, Readable } from 'node:stream';
import { CsvError, type Options, parse } from 'csv-parse';
import { parse as parseText } from 'csv-parse/sync';
import { MAX_MESSAGE_BYTES } from '../limits.ts';
import { UsageError } from './command.ts';

/** How a quote is written inside a quoted cell. With `none`, a quote is a character like any other. */
export const QUOTES = ['double', 'backslash', 'none'] as const;

export type CsvSyntax = {
  /** Null for a single column. */
  readonly separator: string | null;
  /** Spaces at the beginning of a cell are not a part of it. */
  readonly hasSpaces: boolean;
  /** By default `double`. */
  readonly quotes?: (typeof QUOTES)[number] | undefined;
};

export type CsvRow = {
  readonly cells: readonly string[];
  /** Why the row cannot be read. */
  readonly fault?: string | undefined;
  /** The kind of the fault, if it is not `malformed-csv`. */
  readonly code?: 'unreadable-cell' | undefined;
  /** The text ends without a line break after this row. */
  readonly isUnterminated?: boolean;
};

/** A row with its text in the file. */
type Parsed = { readonly record: string[]; readonly raw: string };

/** As many as a sheet of Excel has. */
export const MAX_CSV_COLUMNS = 16_384;

/** To wait for each row would take longer than to check it. */
export const ROWS_AT_A_TIME = 100;

const optionsFor = ({ separator, hasSpaces, quotes }: CsvSyntax): Options => ({
  // No text has a zero byte.
  delimiter: separator ?? '\0',
  // Python on Windows writes the first of these.
  record_delimiter: ['\r\r\n', '\r\n', '\n'],
  quote: quotes === 'none' ? null : '"',
  escape: quotes === 'backslash' ? '\\' : '"',
  ltrim: hasSpaces,
  relax_column_count: true,
  max_record_size: MAX_MESSAGE_BYTES,
  // Empty cells do not count towards the size. After this many, the rest of the row is one cell, which does.
  ignore_last_delimiters: MAX_CSV_COLUMNS + 1,
});

/**
 * All rows, also empty ones, several at a time. `width`: how many cells most of them have. Throws a `UsageError` for a text
 * that is not CSV.
 */
export async function* csvRows(
  chunks: AsyncIterable<Uint8Array>,
  syntax: CsvSyntax,
  width: number,
): AsyncGenerator<CsvRow[]> {
  let isTerminated = true;
  async function* terminated(): AsyncGenerator<Uint8Array> {
    // The library is slow for each row whose width is not that of the first, which may be a title. So it skips this one first.
    yield Buffer.from(`${Array.from({ length: width }).join(syntax.separator ?? '')}\n`);
    for await (const chunk of chunks) {
      if (chunk.length > 0) isTerminated = chunk.at(-1) === 10;
      yield chunk;
    }
    if (!isTerminated) yield Buffer.from('\n');
  }
  const parser = parse({ ...optionsFor(syntax), from: 2, raw: syntax.quotes === 'backslash' });
  // The loop below gets every error of the pipeline.
  pipeline(Readable.from(terminated(), { objectMode: false }), parser, () => {});
  let cells: string[] | undefined;
  let number = 0;
  try {
    for await (const first of parser) {
      const rows: CsvRow[] = [];
      for (let parsed = first as string[] | Parsed | null; parsed !== null; parsed = parser.read() as typeof parsed) {
        if (cells !== undefined) rows.push({ cells });
        number++;
        cells = Array.isArray(parsed) ? parsed : withBackslashes(parsed, number);
        if (cells.length > MAX_CSV_COLUMNS)
          throw new UsageError(`Row ${number} has more than ${MAX_CSV_COLUMNS} cells.`);
        if (rows.length === ROWS_AT_A_TIME) break;
      }
      yield rows;
    }
  } catch (error) {
    throw error instanceof CsvError ? explained(error, Number(error['records'])) : error;
  }
  if (cells !== undefined) yield [{ cells, isUnterminated: !isTerminated }];
}

/** The library removes every backslash in a quoted cell, also those of `"C:\temp"`. */
function withBackslashes({ record, raw }: Parsed, number: number): string[] {
  const parts = raw.replaceAll(/\\["\\]/g, '').split('"');
  if (!parts.some((part, at) => at % 2 === 1 && part.includes('\\'))) return record;
  throw new UsageError(
    `Row ${number} has a backslash that escapes no quote, and --quotes backslash would remove it. ` +
      `Write the file with doubled quotes; in PHP, give fputcsv the argument escape: ''.`,
  );
}

export type FirstRows = { readonly rows: readonly Parsed[]; readonly error: UsageError | null };

/** Up to `count` rows of the beginning of a file. `error`: why there are fewer, unless the beginning just ends there. */
export function firstRows(text: string, isWhole: boolean, syntax: CsvSyntax, count: number): FirstRows {
  const rows: Parsed[] = [];
  const keep = (row: unknown): null => (rows.push(row as Parsed), null);
  try {
    const lines = isWhole ? `${text}\n` : text.slice(0, text.lastIndexOf('\n') + 1);
    parseText(lines, { ...optionsFor(syntax), raw: true, to: count, on_record: keep });
  } catch (error) {
    if (!(error instanceof CsvError)) throw error;
    if (isWhole || error.code !== 'CSV_QUOTE_NOT_CLOSED') return { rows, error: explained(error, rows.length + 1) };
  }
  return { rows, error: null };
}

function explained({ code }: CsvError, number: number): UsageError {
  const row = `Row ${number}`;
  if (code === 'CSV_MAX_RECORD_SIZE') {
    return new UsageError(`${row} has more than ${MAX_MESSAGE_BYTES} bytes, or a quote that is not closed.`);
  }
  const fault =
    code === 'CSV_QUOTE_NOT_CLOSED'
      ? 'a quote that is not closed; the file may be incomplete'
      : 'a quote in the middle of a cell';
  return new UsageError(
    `${row} has ${fault}. If the quotes of this file are ordinary characters, use --quotes none. If it writes \\" for a quote, ` +
      'use --quotes backslash. Otherwise correct the cell: put it in quotes, and double each quote in it.',
  );
}
