// Makes a table of the cells of a sheet: its header, its rows as texts, and what the user should know about them.
import type { CsvForm } from '../csv-form.ts';
import type { CsvRow } from '../csv-rows.ts';
import type { TableOptions } from '../table/table.ts';
import { type Cell, textOf, type Value, valueOf } from './cell-value.ts';
import { checkLimit } from './limits.ts';
import {
  columnName,
  nameOf,
  type CellAddress,
  type Range,
  rowOf,
  type Rows,
  type Sheet,
  textsOf,
  valuesIn,
} from './sheet.ts';
import { headerOf } from './sheet-header.ts';
import { notesAbout } from './sheet-notes.ts';

export type Table = {
  readonly form: CsvForm & { readonly rows: readonly CsvRow[] };
  /** Sentences for the user. */
  readonly notes: readonly string[];
};

const EMPTY_ROW: CsvRow = { cells: [] };

/** Changes `sheet`. With `asShown`, amounts and dates are the texts that the sheet shows. Throws a `UsageError`. */
export function tableOf(sheet: Sheet, asShown: boolean, options: TableOptions = {}): Table {
  const { rows, merged } = sheet;
  for (const range of merged) clearCovered(rows, range);
  if (asShown) replaceCells(rows, 0, shownCell);
  const form = headerOf(sheet, options);
  // Each item has a field for each name, also for cells that its row lacks.
  checkLimit('span', form.header.length * rows.filter(Boolean).length);
  const start = form.headerRow;
  const notes = [
    fillMerged(rows, merged, start),
    ...keepCurrencies(rows, start),
    keepDifferences(rows, start),
    ...notesAbout(sheet, form),
  ];
  return {
    form: { ...form, rows: Array.from(rows, (cells, row) => (cells === undefined ? EMPTY_ROW : rowOf(cells, row))) },
    notes: notes.filter((note) => note !== null),
  };
}

function replaceCells(rows: Rows, start: number, replace: (value: Value, place: CellAddress) => Value): void {
  for (const [value, place] of valuesIn(rows, start)) (rows[place.row] ?? [])[place.column] = replace(value, place);
}

const shownCell = (value: Value): Value =>
  value.shown === undefined ? value : { text: value.shown, exact: value.exact ?? value.text };

/** A merged range shows only its first cell. The others can still have what was in them before. */
function clearCovered(rows: Rows, { first, last }: Range): void {
  for (let row = first.row; row <= Math.min(last.row, rows.length - 1); row++) {
    rows[row]?.fill(undefined, row === first.row ? first.column + 1 : first.column, last.column + 1);
  }
}

/** A cell that is merged downwards belongs to each row beside it, such as the number of an order to its lines. */
function fillMerged(rows: Rows, merged: readonly Range[], start: number): string | null {
  const used = rows.map((cells) => cells?.some((cell) => textOf(cell) !== '') === true);
  let example: Range | null = null;
  for (const range of merged) {
    const { first, last } = range;
    const cell = rows[first.row]?.[first.column];
    if (cell === undefined || first.row < start) continue;
    for (let row = first.row + 1; row <= Math.min(last.row, rows.length - 1); row++) {
      // Reports merge all cells of a row with the next row, only to make it higher.
      if (used[row] !== true) continue;
      (rows[row] ?? [])[first.column] = cell;
      example ??= range;
    }
  }
  if (example === null) return null;
  return `Each row beside a merged cell, such as ${nameOf(example.first)}:${nameOf(example.last)}, gets its value.`;
}

/** $5 and €5 are not the same, so a column with several currencies keeps them. */
function keepCurrencies(rows: Rows, start: number): string[] {
  const currencies = new Map<number, Set<string>>();
  for (const [{ currency }, { column }] of valuesIn(rows, start)) {
    if (currency !== undefined) currencies.set(column, (currencies.get(column) ?? new Set<string>()).add(currency));
  }
  const mixed = new Map([...currencies].filter(([, { size }]) => size > 1));
  if (mixed.size === 0) return [];
  replaceCells(rows, start, (value, { column }) =>
    mixed.has(column) && value.currency !== undefined ? shownCell(value) : value,
  );
  return Array.from(
    mixed,
    ([column, signs]) =>
      `Column ${columnName(column)} keeps its currencies, because it has several: ${[...signs].join(', ')}.`,
  );
}

const exactOf = (cell: Cell | undefined): string =>
  typeof cell === 'object' ? (cell.exact ?? cell.text) : (cell ?? '');

/** Rows that look equal, but store different values, get these values. Otherwise they would be duplicates. */
function keepDifferences(rows: Rows, start: number): string | null {
  let note: string | null = null;
  for (const group of rowsThatLookEqual(rows, start)) {
    const alike = group.map((row) => rows[row] ?? []);
    const [first = []] = alike;
    for (let column = 0; column < first.length; column++) {
      if (alike.every((cells) => exactOf(cells[column]) === exactOf(first[column]))) continue;
      for (const cells of alike) cells[column] = { ...valueOf(cells[column]), text: exactOf(cells[column]) };
      const [one = 0, other = 0] = group;
      note ??= `Rows that only look equal, such as ${one + 1} and ${other + 1}, get all that their cells store, such as ${textOf(first[column])}.`;
    }
  }
  return note;
}

function rowsThatLookEqual(rows: Rows, start: number): number[][] {
  if (!rows.some((cells) => cells?.some((cell) => exactOf(cell) !== textOf(cell)))) return [];
  const groups = new Map<string, number[]>();
  for (let row = start; row < rows.length; row++) {
    if (rows[row] === undefined) continue;
    const look = textsOf(rows[row]).join('\0');
    const group = groups.get(look) ?? [];
    group.push(row);
    groups.set(look, group);
  }
  return [...groups.values()].filter(({ length }) => length > 1);
}
