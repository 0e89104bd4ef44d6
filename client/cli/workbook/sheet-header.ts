// Finds the names of the columns of a sheet.
import { UsageError } from '../command.ts';
import type { CsvForm } from '../csv-form.ts';
import { filledIn, isEmptyRow, isValue, type Row, trimmed } from '../table/cells.ts';
import { SAMPLE_ROWS } from '../table/header.ts';
import { tableIn, type TableOptions } from '../table/table.ts';
import { type Range, rowOf, type Rows, type Sheet, textsOf } from './sheet.ts';

/** Finds the header, which can have several rows. `headerRow` is the last of them. Throws a `UsageError`. */
export function headerOf({ rows, merged }: Sheet, options: TableOptions): CsvForm {
  const given = typeof options.header === 'number' ? options.header - 1 : undefined;
  const first = firstRows(rows, 0);
  const widest = Math.max(...first.map(({ cells }) => filledIn(cells)));
  let top = (first.find(({ cells }) => filledIn(cells) * 2 > widest)?.number ?? 1) - 1;
  if (given !== undefined && (given < top || given > lastHeaderRow(rows, merged, top))) top = given;
  const bottom = options.header === 'none' ? top : lastHeaderRow(rows, merged, top);
  const above = given === undefined ? first.filter(({ number }) => number <= top) : [];
  const names = bottom === top ? trimmed(textsOf(rows[top])) : joinedNames(rows, merged, top, bottom);
  const joined = isEmptyRow(names) ? [] : [{ number: bottom + 1, cells: names }];
  const header = given === undefined ? options.header : bottom + 1;
  const table = tableIn([...above, ...joined, ...firstRows(rows, bottom + 1)], { ...options, header });
  for (let row = table.headerRow === bottom + 1 ? top : table.headerRow - 1; row < table.headerRow; row++) {
    const { fault } = rowOf(rows[row] ?? [], row);
    if (fault !== undefined) throw new UsageError(`The header cannot be read: ${fault}.`);
  }
  return { format: 'csv', separator: null, hasSpaces: false, ...table };
}

/** The first rows from `start` on that are not empty. */
function firstRows(rows: Rows, start: number): Row[] {
  const found: Row[] = [];
  for (let row = start; row < rows.length && found.length < SAMPLE_ROWS; row++) {
    const cells = rows[row] === undefined ? [] : trimmed(textsOf(rows[row]));
    if (!isEmptyRow(cells)) found.push({ number: row + 1, cells });
  }
  return found;
}

/** A header goes on while its names are merged downwards, or stand above names of their own columns. */
function lastHeaderRow(rows: Rows, merged: readonly Range[], top: number): number {
  const inHeader = merged.filter(({ first, last }) => first.row <= top && last.row >= top);
  const bottom = inHeader.reduce((lowest, { last }) => Math.max(lowest, last.row), top);
  if (bottom > top) return Math.min(bottom, top + SAMPLE_ROWS);
  const below = textsOf(rows[top + 1]);
  const grouped = new Set(inHeader.flatMap(columnsOf));
  const hasOnlyNames = below.every((text, column) =>
    text === '' ? !grouped.has(column) : grouped.has(column) && !isValue(text),
  );
  return inHeader.length > 0 && below.filter(Boolean).length > 1 && hasOnlyNames ? top + 1 : top;
}

const columnsOf = ({ first, last }: Range): number[] =>
  Array.from({ length: last.column - first.column + 1 }, (_, n) => first.column + n);

/** Such as `Amount Net` and `Amount Gross`. */
function joinedNames(rows: Rows, merged: readonly Range[], top: number, bottom: number): string[] {
  const names: string[] = [];
  const levels = Array.from({ length: bottom - top + 1 }, (_, level) => textsOf(rows[top + level]));
  const width = Math.max(...levels.map(({ length }) => length));
  // For each level, the first column of the merged cell that covers a column.
  const starts = levels.map(() => new Map<number, number>());
  for (const range of merged) {
    const level = starts[range.first.row - top];
    if (level !== undefined) for (const column of columnsOf(range)) level.set(column, range.first.column);
  }
  for (let column = 0; column < width; column++) {
    const own = levels.map((texts) => texts[column] ?? '');
    const path = levels.map((texts, level) => (texts[starts[level]?.get(column) ?? column] ?? '').trim());
    names.push(own.some(Boolean) ? path.filter(Boolean).join(' ') : '');
  }
  return names;
}
