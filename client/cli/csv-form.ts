// Detects the delimiter and header of a CSV file from its first rows.
import { UsageError } from './command.ts';
import { type CsvRow, CsvRows, type CsvSyntax, isEmptyCell } from './csv-rows.ts';
import type { TextSample } from './text-encoding.ts';

export type CsvForm = CsvSyntax & {
  readonly format: 'csv';
  /** From 1. Rows above it are not imported. */
  readonly headerRow: number;
  readonly header: readonly string[];
  /** What the first column has if it has no name: one for each row, or headings of groups. Numbers of rows do not count. */
  readonly rowNames?: 'each' | 'groups' | undefined;
  /** All rows of a sheet. Those of a CSV file are read from its text. */
  readonly rows?: readonly CsvRow[];
};

export const SAMPLE_ROWS = 100;
export const DELIMITERS = [
  [',', 'commas'],
  [';', 'semicolons'],
  ['\t', 'tabs'],
  ['|', 'vertical bars'],
] as const;

/** Quotes inside a quoted cell. Spark and some databases write a backslash before them, others double them. */
const BACKSLASHED_QUOTE = /\\"[^",;\t|\r\n]/;
const DOUBLED_QUOTE = /""[^",;\t|\r\n]/;

/** A missing value or a line break within a cell, as databases write them. */
const DUMP = /\t\\N[\t\r\n]|\\\r?\n/;

/**
 * `possible`: without clear columns, the file is text. `certain`: the header may consist of numbers and dates. Throws a
 * `UsageError` for an unusable header.
 */
export function csvForm(
  { sample, isWhole }: TextSample,
  chance: 'certain' | 'likely' | 'possible',
): CsvForm | { readonly format: 'text' } {
  const escape = BACKSLASHED_QUOTE.test(sample) && !DOUBLED_QUOTE.test(sample) ? '\\' : '"';
  const delimiters = DELIMITERS.filter(([delimiter]) => delimiter !== ',' || !DECIMALS.test(sample));
  const syntaxes = [
    ...(DUMP.test(sample) ? [{ delimiter: '\t', isDump: true }] : []),
    ...delimiters.map(([delimiter]) => ({ delimiter, isDump: false })),
  ];
  const candidates = syntaxes.map((syntax) => {
    const all = sampleRows(sample, isWhole, { ...syntax, hasSpaces: true, escape });
    const above = rowsAbove(all, (cells) => sample.includes(cells.join(`${syntax.delimiter} `)));
    const rows = all.slice(above);
    return { ...syntax, above, rows, ...mostCommon(rows.filter(isUsed).map(({ length }) => length)) };
  });
  const best = candidates.reduce((one, other) => (isClearer(other, one) ? other : one));
  const { delimiter, isDump, above, rows, value: width } = best;
  const headerRow = headerRowOf(rows, width, chance);
  const names = rows[headerRow - 1] ?? [];
  const header = namesOf(names);
  const hasSpaces = width > 1 && sample.includes(names.join(`${delimiter} `).trim());
  const hasNames = header.every(
    (name, at) => !isData(name) || (at > 0 && isYearAbove(rows.slice(headerRow), name, at)),
  );
  // Prose has commas, too, with spaces. Databases write bars with spaces.
  const isProse = hasSpaces && delimiter !== '|';
  const isTable = width > 1 && rows.length > headerRow && hasNames && header.every(isShort) && !isProse;
  if (chance === 'possible' && !isTable) return { format: 'text' };
  if (headerRow === 0) throw new UsageError('The CSV file has no header.');
  if (chance !== 'certain') refuseNoTable(sample, header, rows.slice(headerRow).filter(isUsed));
  if (chance !== 'certain' && !hasNames) {
    throw new UsageError(
      `Row ${above + headerRow} of the CSV file has data where the names of the columns should be. Add a row with the names. ` +
        'If these are the names, use --format csv.',
    );
  }
  const rowNames = rowNamesOf(header, rows.slice(headerRow));
  return { format: 'csv', delimiter, hasSpaces, escape, isDump, headerRow: above + headerRow, header, rowNames };
}

/** The form of the first rows of a sheet. `knownHeaderRow`: from 1. Throws a `UsageError` for an unusable header. */
export function sheetForm(sample: readonly (readonly string[])[], knownHeaderRow?: number): CsvForm {
  const width = Math.max(...sample.map(({ length }) => length));
  const rows = sample.map((cells) => Array.from({ length: width }, (_, at) => cells[at] ?? ''));
  const above = rowsAbove(rows, () => false);
  const found = sheetHeaderRowOf(rows.slice(above), width);
  const headerRow = knownHeaderRow ?? above + found;
  if (knownHeaderRow === undefined && found === 0) {
    throw new UsageError('The sheet has no header: a row with a name for most of its columns.');
  }
  const header = namesOf(rows[headerRow - 1] ?? []);
  const rowNames = rowNamesOf(header, rows.slice(headerRow));
  return { format: 'csv', delimiter: ',', hasSpaces: false, escape: '"', headerRow, header, rowNames };
}

/** A narrow table can stand so far to the right that most cells of its header are empty. */
function sheetHeaderRowOf(rows: readonly (readonly string[])[], width: number): number {
  const found = headerRowOf(rows, width, 'certain');
  if (found !== 0) return found;
  const margin = Math.min(width, ...rows.map((cells) => cells.findIndex(Boolean)).filter((at) => at !== -1));
  const table = rows.map((cells) => cells.slice(margin));
  return headerRowOf(table, width - margin, 'certain');
}

/** Whether the header of a sheet is a row like the next one. Years, months or days can also be the names of columns. */
export function isFirstRecord(header: readonly string[], next: readonly string[]): boolean {
  const data = header.flatMap((name, at) => (isData(name) && !isYearAbove([next], name, at) ? [{ name, at }] : []));
  const isCount = data.length > 2 && data.every(({ name }, n) => Number(name) === Number(data[0]?.name) + n);
  return !isCount && data.some(({ name, at }) => shapeOf(name) === shapeOf(next[at]));
}

/** The same for all numbers, all dates and all mail addresses. */
const shapeOf = (cell = ''): string =>
  isData(cell) ? cell.replaceAll(/^-?[\d.]+$|\d+/g, '0').replace(/.+@.+/, '@') : '';

function rowNamesOf(header: readonly string[], below: readonly (readonly string[])[]): CsvForm['rowNames'] {
  if (header[0] !== '' || hasRowNumbers(below)) return undefined;
  if (below.some(([cell = '']) => /^\d+$/.test(cell))) {
    throw new UsageError(
      'The first column of the table has no name. Add one to the header, or write the file without this column ' +
        '(index=False in pandas, row.names=FALSE in R).',
    );
  }
  return below.some(([cell, ...others]) => cell === '' && others.some(Boolean)) ? 'groups' : 'each';
}

/** The first rows, without one that the end of the sample has cut. */
function sampleRows(sample: string, isWhole: boolean, syntax: CsvSyntax): (readonly string[])[] {
  const lines = sample.split('\n');
  if (lines.at(-1) === '' || !isWhole) lines.pop();
  const reader = new CsvRows(syntax);
  const rows: (readonly string[])[] = [];
  for (const line of lines) {
    rows.push(...reader.push(line).map(({ cells }) => cells));
    if (rows.length >= SAMPLE_ROWS) return rows.slice(0, SAMPLE_ROWS);
  }
  return isWhole || rows.length === 0 ? [...rows, ...reader.end().map(({ cells }) => cells)] : rows;
}

/** One column of numbers with decimal commas. */
const DECIMALS = /^[^\n,]+(\n-?[\d.]*\d,\d+\r?)+\s*$/;

const isUsed = (cells: readonly string[]): boolean => !cells.every(isEmptyCell);

/** How many rows are certainly above the header: remarks, or facts in columns of their own, as banks write them. */
function rowsAbove(rows: readonly (readonly string[])[], isProse: (cells: readonly string[]) => boolean): number {
  const table = rows.findIndex((cells, at) => {
    const width = lastUsed(cells);
    const before = rows.slice(0, at).filter(isUsed).map(lastUsed);
    const after = rows.slice(at + 1).filter(isUsed);
    const isApart = at > 0 && !isUsed(rows[at - 1] ?? []);
    return (
      before.length > 0 &&
      after[0]?.length === cells.length &&
      before.every((used) => (isApart ? used < width : used * 4 <= width)) &&
      after.every(({ length }) => length <= cells.length) &&
      !cells.some(isData) &&
      !isProse(cells)
    );
  });
  if (table !== -1) return table;
  const remarks = rows.findIndex(([first = '']) => !/^#\s/.test(first));
  // NumPy writes the header as a remark.
  return Math.max(0, rows[remarks]?.some(isData) === true ? remarks - 1 : remarks);
}

/** What a service answers instead of a file. */
const ERROR =
  /^\s*((http\/[\d.]+ )?\d{3} )?(error:|bad request|unauthorized|forbidden|access denied|not found|too many requests|internal server error|bad gateway|service unavailable|gateway time-?out)/i;

const columns = (cell: string, mark: string): number => cell.split(mark).length;

/** Throws a `UsageError` for an error message, and for names that show that the cells are divided in another way. */
function refuseNoTable(sample: string, header: readonly string[], rows: readonly (readonly string[])[]): void {
  const [name = ''] = header;
  const advice = 'If it is right, use --format csv.';
  if (ERROR.test(sample) || (header.length === 1 && rows.length === 0)) {
    throw new UsageError(`The CSV file has no table, but the text "${sample.trim().slice(0, 60)}". ${advice}`);
  }
  if (header.every((one) => /^'.*'$/.test(one))) {
    throw new UsageError(`The cells of the CSV file are in single quotes. Use double ones. ${advice}`);
  }
  if (header.length > 1) return;
  const mark = [',', ';', '|', '^', '~', '\u0001', ':', '" "'].find(
    (one) =>
      columns(name, one) > 1 &&
      (one === '" "' || rows.every(([cell = '']) => columns(cell, one) >= columns(name, one))),
  );
  if (mark === undefined) return;
  throw new UsageError(
    `The CSV file has one column, "${name.slice(0, 60)}", that seems to be several. Separate them by commas, without quotes ` +
      `around whole rows. ${advice}`,
  );
}

/** The number of the header, from 1; 0 without one. `width`: the cells of most rows. */
function headerRowOf(rows: readonly (readonly string[])[], width: number, chance: 'certain' | 'likely' | 'possible') {
  // Many spreadsheets end each row with empty cells.
  const used = Math.max(...rows.filter(({ length }) => length === width).map(lastUsed));
  // Titles and remarks above the header have fewer cells, or empty ones.
  const isHeader = (cells: readonly string[]): boolean =>
    cells.filter(Boolean).length * 2 > used ||
    (chance !== 'possible' && width === 2 && cells[0] === '' && Boolean(cells[1]));
  const first = rows.findIndex(isHeader);
  // Facts about the file, as in those of DATEV, have cells with data, and another number of them.
  const isAbove = (cells: readonly string[]): boolean => cells.length !== width && cells.some(isData);
  const next = rows.findIndex((cells, at) => at > first && isHeader(cells) && !cells.some(isData));
  return (first !== -1 && next === first + 1 && isAbove(rows[first] ?? []) ? next : first) + 1;
}

const lastUsed = (cells: readonly string[]): number => cells.findLastIndex(Boolean) + 1;

/** Without spaces around them. A second column with a name gets its number. */
function namesOf(cells: readonly string[]): string[] {
  const used = new Set<string>();
  const times = new Map<string, number>();
  return cells.map((cell) => {
    const name = cell.trim();
    if (name === '') return name;
    let unique = name;
    let n = times.get(name) ?? 1;
    while (used.has(unique)) unique = `${name} (${++n})`;
    times.set(name, n);
    used.add(unique);
    return unique;
  });
}

type Common = { readonly value: number; readonly share: number };

/** The most common of these numbers, and its share. Of equally common ones the last, because the first rows can be titles. */
function mostCommon(numbers: readonly number[]): Common {
  const times = (value: number): number => numbers.filter((other) => other === value).length;
  const value = numbers.reduce((best, other) => (times(other) >= times(best) ? other : best), numbers[0] ?? 0);
  return { value, share: times(value) / numbers.length };
}

/** Whether a delimiter gives clearer columns. A comma may also be in names and numbers, but rarely in each row. */
function isClearer(a: Common, b: Common): boolean {
  if (a.value > 1 !== b.value > 1) return a.value > 1;
  return a.share === b.share ? a.value > 1 && a.value >= b.value : a.share > b.share;
}

/** Long cells are prose. */
const isShort = (cell: string): boolean => cell.length <= 64;

/** A number, something with a date or time, a UUID, a mail or web address, or a missing value of a database. */
export const isData = (cell: string): boolean =>
  (cell !== '' && !Number.isNaN(Number(cell))) ||
  /^[-+]?\d[\d.,]*$|^\d+[-/.]\d{1,2}[-/.]\d+\b|^\d{1,2}:\d\d\b|^[\da-f]{8}-[\da-f]{4}-|\S@\S|^https?:|^(\\N|NULL)$/i.test(
    cell,
  );

const YEAR = /^(19|20)\d\d$/;

/** Whether a year is the name of its column, such as that of the sales in 2026. A column of years has others below. */
const isYearAbove = (rows: readonly (readonly string[])[], name: string, at: number): boolean =>
  YEAR.test(name) && rows.filter((cells) => YEAR.test(cells[at] ?? '')).length * 2 <= rows.length;

/** Whether the first column is empty, or has the numbers that pandas (from 0) and R (from 1) write without a name. */
const hasRowNumbers = (rows: readonly (readonly string[])[]): boolean =>
  [0, 1].some((first) => rows.every(([cell = ''], n) => cell === '' || cell === `${first + n}`));
