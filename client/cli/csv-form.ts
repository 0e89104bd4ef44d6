// Finds the separator and the header of a CSV file in its first rows, or says which readings are likely.
import { UsageError } from './command.ts';
import { type CsvRow, type CsvSyntax, firstRows } from './csv-rows.ts';
import { areMost, extentOf, isEmptyRow, isValue, type Row, trimmed } from './table/cells.ts';
import { findHeader, type Found, quoted, SAMPLE_ROWS } from './table/header.ts';
import { type Table, tableIn, type TableOptions } from './table/table.ts';
import type { TextSample } from './text-encoding.ts';

export type CsvForm = CsvSyntax &
  Table & {
    readonly format: 'csv';
    /** All rows of a sheet. Those of a CSV file are read from its text. */
    readonly rows?: readonly CsvRow[];
  };

export type CsvOptions = TableOptions & Pick<CsvSyntax, 'quotes'> & { readonly separator?: string | null | undefined };

/** The separators that are found without an option, with their names in `--separator` and in a sentence. */
export const SEPARATORS = [
  [',', 'comma', 'commas'],
  [';', 'semicolon', 'semicolons'],
  ['\t', 'tab', 'tabs'],
  ['|', 'bar', 'vertical bars'],
] as const;

/** The first rows with one separator. `divided`: how many of them have several cells. */
type Reading = {
  readonly separator: string | null;
  readonly rows: readonly Row[];
  readonly error: UsageError | null;
  readonly divided: number;
  readonly found: Found | null;
};

/**
 * `possible`: without clear columns, the file is text. `likely`: its name says that it is CSV. `certain`: the user does.
 * Throws a `UsageError` if there are several readings.
 */
export function csvForm(
  text: TextSample,
  chance: 'certain' | 'likely' | 'possible',
  options: CsvOptions = {},
): CsvForm | { readonly format: 'text' } {
  const readings = separatorsFor(text, options).map((separator) => readingOf(text, separator, options));
  const isBroken = readings.every(({ error }) => error !== null);
  if (chance === 'possible') {
    const plain = isBroken ? readings.map(({ separator }) => readingOf(text, separator, { quotes: 'none' })) : readings;
    if (!plain.some(isTable)) return { format: 'text' };
    try {
      return csvForm(text, 'likely', options);
    } catch (error) {
      if (error instanceof UsageError) error.message += ' If the lines are no table, use --format text.';
      throw error;
    }
  }
  if (isBroken) throw readings.reduce((one, other) => (other.rows.length > one.rows.length ? other : one)).error!;
  const { separator, rows } = chosen(readings, options);
  if (chance !== 'certain') refuseErrorText(text, rows);
  if (options.separator === undefined && options.header === undefined) refuseOtherSyntax(rows);
  const table = tableIn(rows, options);
  const header = rows.find(({ number }) => number === table.headerRow);
  if (header !== undefined) refuseShortHeader(header, rows);
  const hasSpaces =
    header === undefined ? rows.length > 0 && rows.every((row) => row.hasSpaces) : header.hasSpaces === true;
  return { format: 'csv', separator, hasSpaces, quotes: options.quotes, ...table };
}

/** One column of numbers with decimal commas. */
const DECIMALS = /^[^\n,;\t|]+(\n-?[\d.]*\d(,\d+)?\r?)+\s*$/;

function separatorsFor({ sample, isWhole }: TextSample, { separator }: CsvOptions): (string | null)[] {
  if (separator !== undefined) return [separator];
  const [, named] = /^"?sep=([^"\r\n])"?\r?\n/i.exec(sample) ?? [];
  if (named !== undefined) return [named];
  const lines = isWhole ? sample : sample.slice(0, sample.lastIndexOf('\n'));
  return lines.includes(',') && DECIMALS.test(lines) ? [null] : SEPARATORS.map(([one]) => one);
}

function readingOf({ sample, isWhole }: TextSample, separator: string | null, { quotes, header }: CsvOptions): Reading {
  const count = SAMPLE_ROWS + (typeof header === 'number' ? header : 0);
  const first = firstRows(sample, isWhole, { separator, quotes, hasSpaces: true }, count);
  const rows = first.rows
    .map(({ record, raw }, at) => ({
      number: at + 1,
      cells: trimmed(record),
      hasSpaces: hasSpacesIn(record, raw, separator),
      isQuoted: raw.includes(`"${separator} "`),
    }))
    .filter(({ number, cells }) => !isEmptyRow(cells) && (typeof header !== 'number' || number >= header));
  const given = header === 'none' || rows[0] === undefined ? null : { row: rows[0], isNames: true, doubt: null };
  const divided = rows.filter(isDivided).length;
  return { separator, rows, error: first.error, divided, found: header === undefined ? findHeader(rows) : given };
}

const hasSpacesIn = (cells: readonly string[], raw: string, separator: string | null): boolean =>
  cells.length > 1 && raw.replaceAll('"', '').includes(cells.join(`${separator} `).replaceAll('"', '').trim());

const isDivided = ({ cells }: Row): boolean => cells.length > 1;

const headerRowOf = ({ found }: Reading): number => found?.row.number ?? 0;

const below = (reading: Reading): Row[] => reading.rows.filter(({ number }) => number > headerRowOf(reading));

const cellsAt = ({ rows }: Reading, row: number): number =>
  rows.find(({ number }) => number === row)?.cells.length ?? 0;

/** Whether the separator divides a row of names, and the row below it. */
function hasHeader(reading: Reading): boolean {
  const [next] = below(reading);
  return reading.found?.isNames === true && isDivided(reading.found.row) && (next === undefined || isDivided(next));
}

const MAY_BE_NAME = /%$|^(true|false|(19|20)\d\d)$/i;

/** The lines of a log begin with a date. Prose has commas, too, with spaces and long parts. Databases write bars with spaces. */
function isTable(reading: Reading): boolean {
  const { found, separator, rows } = reading;
  if (found === null || !isDivided(found.row) || below(reading).length === 0) return false;
  if (!found.isNames && found.row.cells.some((cell) => isValue(cell) && !MAY_BE_NAME.test(cell))) return false;
  const isProse = found.row.hasSpaces === true && found.row.isQuoted !== true && separator !== '|';
  return !isProse && found.row.cells.every(({ length }) => length <= 64) && rows.length <= reading.divided * 2;
}

/** Other separators can be within cells, as commas are in amounts. They are then missing in the header. */
function chosen(all: readonly Reading[], { header }: CsvOptions): Reading {
  const readings = all.filter(({ error }) => error === null);
  const most = Math.max(...readings.map(({ divided }) => divided));
  const frequent = readings.filter(({ divided }) => divided * 2 > most);
  const named = frequent.filter(hasHeader);
  // A separator that does not divide a later header is only in the titles above that one.
  const headed = named.filter((one) =>
    named.every((other) => headerRowOf(other) <= headerRowOf(one) || cellsAt(one, headerRowOf(other)) > 1),
  );
  const top = Math.min(...headed.map(headerRowOf));
  const atTop = headed.filter((one) => headerRowOf(one) === top);
  const left = frequent.filter(
    (one) => atTop.includes(one) || atTop.every((other) => cellsAt(one, top) >= cellsAt(other, top)),
  );
  const [first = readings[0]!, second] = left;
  if (second === undefined) return first;
  if (atTop.length === 2 && left.length === 2 && isWithinCells(first, second)) return second;
  const options = left.map(({ separator, found, rows }) => {
    const name = SEPARATORS.find(([one]) => one === separator)?.[1];
    const cells = (found?.row ?? rows[0])?.cells.slice(0, 3).map((cell) => JSON.stringify(cell.slice(0, 30)));
    return `--separator ${name} gives the cells ${cells?.join(', ')}`;
  });
  const noHeader = headed.length === 0 && header === undefined ? ' If the table has no header, add --header none.' : '';
  throw new UsageError(`The rows can be divided in several ways. Choose one: ${options.join('; ')}.${noHeader}`);
}

/** Whether the commas are in names such as `Price, net`: the other separator gives more columns, and as evenly. */
function isWithinCells(comma: Reading, other: Reading): boolean {
  const widthOf = ({ found }: Reading): number => (found?.row.cells.length ?? 0) - (found?.row.hasSpaces ? 0.5 : 0);
  const even = (one: Reading): number =>
    below(one).filter(({ cells }) => cells.length === one.found?.row.cells.length).length;
  return comma.separator === ',' && widthOf(other) > widthOf(comma) && even(other) >= even(comma);
}

/** What a service answers instead of a file. */
const ERROR =
  /^\s*((http\/[\d.]+ )?\d{3} )?(error:|bad request|unauthorized|forbidden|access denied|not found|too many requests|internal server error|bad gateway|service unavailable|gateway time-?out)/i;

function refuseErrorText({ sample, isWhole }: TextSample, rows: readonly Row[]): void {
  if (!ERROR.test(sample) && !(isWhole && rows.length === 1 && !rows.some(isDivided))) return;
  throw new UsageError(
    `The CSV file has no table, but the text "${sample.trim().slice(0, 60)}". If it is right, use --format csv.`,
  );
}

const parts = ({ cells: [cell = ''] }: Row, mark: string): number => cell.split(mark).length;

/** Throws a `UsageError` for names that show that the cells are divided or quoted in another way. */
function refuseOtherSyntax([first, ...rows]: readonly Row[]): void {
  if (first === undefined) return;
  const advice = `If the row is right as it is, use --header ${first.number}.`;
  if (first.cells.every((cell) => /^'.*'$/.test(cell))) {
    throw new UsageError(`The cells of the CSV file are in single quotes. Use double ones. ${advice}`);
  }
  if (isDivided(first) || areMost(rows, isDivided)) return;
  const mark = [',', ';', '\t', '|', '^', '~', '\u0001', ':'].find(
    (one) => parts(first, one) > 1 && rows.every((row) => parts(row, one) >= parts(first, one)),
  );
  if (mark === undefined) return;
  const way = SEPARATORS.some(([one]) => one === mark)
    ? 'Save it without quotes around whole rows.'
    : `If ${JSON.stringify(mark)} separates them, name it with --separator.`;
  throw new UsageError(
    `The CSV file has one column, "${first.cells[0]?.slice(0, 60)}", that seems to be several. ${way} ${advice}`,
  );
}

function refuseShortHeader(header: Row, rows: readonly Row[]): void {
  const records = rows.filter(({ number }) => number > header.number);
  if (!areMost(records, ({ cells }) => extentOf(cells) > header.cells.length)) return;
  throw new UsageError(
    `Most rows have more cells than row ${quoted(header)} has names. If it is the header, add the missing names, or put ` +
      'cells that contain the separator in quotes, or use --separator none for a single column. Otherwise name the row of ' +
      'the header with --header, or use --header none.',
  );
}
