// Finds the header among the first rows of a table, or says which rows it could be.
import {
  areMost,
  columnOf,
  extentOf,
  filledIn,
  firstRecords,
  isData,
  isId,
  isMissing,
  isUsualName,
  isValue,
  kindOf,
  patternOf,
  type Row,
} from './cells.ts';

/** The header is looked for in this many rows. */
export const SAMPLE_ROWS = 100;

/** `isNames`: the row looks like names. `doubt`: the message for the user, if another reading is likely, too. */
export type Found = { readonly row: Row; readonly isNames: boolean; readonly doubt: string | null };

/** The header is the first row, or a later row of names that is wider than all above it. Null without rows. */
export function findHeader(sample: readonly Row[]): Found | null {
  const rows = withoutComments(sample);
  const at = rows.findLastIndex((_, index) => index === 0 || isBelowTitles(rows, index));
  const row = rows[at];
  if (row === undefined) return null;
  const [above, below] = [rows.slice(0, at), rows.slice(at + 1)];
  const isNames = !isRecord(row, below) && namesMostColumns(row, below);
  if (!isNames) return { row, isNames, doubt: noHeader(row, below) };
  const rival = recordAmong(above, row) ?? rivalAbove(above.at(-1), row, below) ?? rivalBelow(row, below);
  return { row, isNames, doubt: rival === undefined ? null : twoHeaders(row, rival) };
}

/** Such as `Row 2 (id, name, …)`. */
export function quoted({ number, cells }: Row): string {
  const text = cells.filter(Boolean).join(', ').replaceAll(/\s+/g, ' ');
  return `${number} (${text.length > 50 ? `${text.slice(0, 50)}…` : text})`;
}

const noHeader = (row: Row, below: readonly Row[]): string =>
  `Row ${quoted(row)} ${isRecord(row, below) ? 'looks like a record' : 'has too few names for a header'}. If the table has no header, use --header none. ` +
  `If this row has the names of the columns, use --header ${row.number}, or else the number of the row that has them.`;

function twoHeaders(...both: [Row, Row]): string {
  const [upper, lower] = both[0].number < both[1].number ? both : [both[1], both[0]];
  return (
    `The header can be row ${quoted(upper)} or row ${quoted(lower)}. Use --header ${upper.number} for the first. ` +
    `--header ${lower.number} takes the second, and leaves out all rows above it.`
  );
}

/** Without Excel's `sep=`, PowerShell's `#TYPE` and comments at the top. NumPy writes its header as the last comment. */
function withoutComments(sample: readonly Row[]): readonly Row[] {
  const rows = sample.filter(({ cells: [first = ''] }, at) => at > 0 || !/^(sep=.?$|#TYPE )/i.test(first));
  const at = rows.findIndex(({ cells: [first = ''] }) => !/^#+(\s|[-=#]+$)/.test(first));
  return at <= 0 ? rows : rows.slice(isRecord(rows[at]!, rows.slice(at + 1)) ? at - 1 : at);
}

/** A sentence with commas counts as one cell, unless the header has such spaces, too. */
const cellsIn = (row: Row, header: Row): number =>
  row.hasSpaces === true && header.hasSpaces !== true ? 1 : filledIn(row.cells);

const isApart = (upper: Row | undefined, lower: Row | undefined): boolean =>
  upper !== undefined && lower !== undefined && lower.number > upper.number + 1;

function isBelowTitles(rows: readonly Row[], at: number): boolean {
  const row = rows[at]!;
  const widest = Math.max(...rows.slice(0, at).map((title) => cellsIn(title, row)));
  const filled = filledIn(row.cells);
  const isList = filled === 1 && widest === 1 && isApart(rows[at - 1], row) && !isApart(row, rows[at + 1]);
  if (filled <= widest && !isList) return false;
  const below = rows.slice(at + 1);
  if (isRecord(row, below)) return false;
  if (standsOut(row, below)) return true;
  // pandas and R leave the first name empty.
  const { cells: upper } = rows[at - 1]!;
  if (upper[0] === '' && filledIn(upper) === filled - 1 && extentOf(upper) === extentOf(row.cells)) return false;
  if (below.length === 0) return at === 1 && widest === 1 && !isList;
  return !isList && areMost(below, ({ cells }) => filledIn(cells) > widest);
}

/** Whether a cell is a name above a column of numbers, dates or ids. Only that shows a header for certain. */
function standsOut({ cells }: Row, below: readonly Row[]): boolean {
  const records = firstRecords(below);
  return cells.some((cell, at) => {
    if (isMissing(cell) || isValue(cell)) return false;
    return areMost(columnOf(records, at), isData(cell) ? isValue : isData);
  });
}

const YEAR = /^(19|20)\d\d$/;
const isPeriod = (cell: string): boolean => YEAR.test(cell) || kindOf(cell) === 'date';

/** Whether the row is like those below it. Years and dates can be names, such as above the sales of each year. */
function isRecord(row: Row, below: readonly Row[]): boolean {
  const records = firstRecords(below);
  const isCertain = standsOut(row, below);
  const first = row.cells.findIndex(Boolean);
  const mayHavePeriods = isCertain || row.cells.filter(isPeriod).length > 1;
  return row.cells.some((cell, at) => {
    const column = columnOf(records, at);
    if (cell === '') return !isCertain && at > first && at < extentOf(row.cells) && areMost(column, isData);
    if (isValue(cell))
      return !(
        mayHavePeriods &&
        at > 0 &&
        isPeriod(cell) &&
        (column.length > 0 || YEAR.test(cell)) &&
        !areMost(column, isPeriod)
      );
    if (/\d/.test(cell) && column.some((other) => other !== cell && patternOf(other) === patternOf(cell))) return true;
    return !isCertain && ((isId(cell) && areMost(column, (other) => /\d/.test(other))) || isRepeated(row, at, records));
  });
}

/** Whether a cell comes again in its column, and not as a part of the same header. */
const isRepeated = ({ cells }: Row, at: number, records: readonly Row[]): boolean =>
  records.some((other) => other.cells[at] === cells[at] && other.cells.join() !== cells.join());

/** The column before the first name needs none. */
function namesMostColumns({ cells: names }: Row, below: readonly Row[]): boolean {
  const before = names.findIndex(Boolean) - 1;
  const unnamedIn = ({ cells }: Row): number =>
    cells.filter((cell, at) => cell !== '' && !names[at] && at !== before).length;
  return !areMost(below, (row) => unnamedIn(row) >= filledIn(names));
}

export const MAX_TITLE_ROWS = 30;
const MAX_SHORT_TITLES = 5;

/** The first of the rows above the header, if they may be a table. Titles are short, and unlike each other. */
function recordAmong(above: readonly Row[], header: Row): Row | undefined {
  if (above.length > MAX_TITLE_ROWS) return above[0];
  const unlabelled = above.filter(({ cells }) => cells.find(Boolean)?.endsWith(':') !== true);
  const having = (is: (count: number) => boolean): Row[] => unlabelled.filter((row) => is(cellsIn(row, header)));
  const wide = having((count) => count > 2);
  const pairs = having((count) => count === 2);
  // One fact among others can have a third cell, such as the currency of a balance.
  const maxCells = filledIn(header.cells) / (pairs.length > 1 ? 2 : 4);
  if (wide.length > 1 || wide.some(({ cells }) => filledIn(cells) > maxCells)) return wide[0];
  if (pairs.length > 0 && !areFacts(pairs.map(({ cells }) => cells.filter(Boolean)))) return pairs[0];
  const single = having((count) => count === 1);
  const texts = single.map(({ cells }) => cells.filter(Boolean).join());
  const data = texts.filter(isData);
  const isList =
    texts.filter(({ length }) => length < 25).length > MAX_SHORT_TITLES || (texts.length > 1 && isUsualName(texts[0]!));
  const hasValues = filledIn(header.cells) === 1 && data.some((text) => kindOf(text) === 'number' && !YEAR.test(text));
  return isList || hasValues || new Set(data.map(kindOf)).size < data.length ? single[0] : undefined;
}

/** Banks write a label and a value in each row, such as the account and the balance. A table has values of one kind. */
function areFacts(pairs: readonly (readonly string[])[]): boolean {
  if (pairs.some(([label = '']) => isData(label))) return false;
  if (pairs.length === 1) return true;
  const [first = 'words', ...others] = pairs
    .map(([, value = '']) => value)
    .filter((value) => !isMissing(value))
    .map(kindOf);
  // A first pair of words may be a header.
  const kinds = first === 'words' ? others : [first, ...others];
  return new Set(kinds).size > 1 && !areMost(kinds, (kind) => kind === 'number');
}

/** In a table of texts, the row right above the header may be a header that lacks a name, or that of a single column. */
function rivalAbove(title: Row | undefined, header: Row, below: readonly Row[]): Row | undefined {
  if (title === undefined || standsOut(header, below) || hasUsualNames(header, title)) return undefined;
  const isPadded = title.cells.length > 1 && cellsIn(title, header) === 1;
  return header.hasSpaces === true || !(isApart(title, header) || isPadded) ? title : undefined;
}

const hasUsualNames = (row: Row, other: Row): boolean => row.cells.some(isUsualName) && !other.cells.some(isUsualName);

/** The header may be a title as wide as the table, or be followed by a second header or a row of units. */
function rivalBelow(header: Row, rows: readonly Row[]): Row | undefined {
  return rows.find((row, at) => (at === 0 || isApart(rows[at - 1], row)) && isRival(header, rows.slice(at), at === 0));
}

function isRival(header: Row, [next, ...below]: readonly Row[], isFirst: boolean): boolean {
  if (next === undefined || below.length === 0 || next.cells.join() === header.cells.join()) return false;
  if (areMost(below, ({ cells }) => filledIn(next.cells) * 2 <= filledIn(cells)) || isRecord(next, below)) return false;
  if (standsOut(next, below)) return true;
  const isSetOff = isApart(header, next) && !isApart(next, below[0]);
  return (
    isFirst && !standsOut(header, below) && (isSetOff ? !hasUsualNames(header, next) : hasUsualNames(next, header))
  );
}
