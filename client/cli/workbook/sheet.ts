// The cells of a sheet, and their places.
import type { CsvRow } from '../csv-rows.ts';
import { type Cell, textOf, type Value } from './cell-value.ts';

/** From 0. */
export type CellAddress = { readonly row: number; readonly column: number };
export type Range = { readonly first: CellAddress; readonly last: CellAddress };

/** Empty rows and cells are holes. */
export type Rows = ((Cell | undefined)[] | undefined)[];

export type Sheet = {
  readonly rows: Rows;
  readonly merged: readonly Range[];
  readonly hiddenRows: readonly number[];
  readonly hiddenColumns: readonly (readonly [first: number, last: number])[];
};

/** Such as `B2`. */
export const nameOf = ({ row, column }: CellAddress): string => `${columnName(column)}${row + 1}`;

export const columnName = (column: number): string =>
  (column < 26 ? '' : columnName(Math.floor(column / 26) - 1)) + String.fromCharCode(65 + (column % 26));

export const textsOf = (cells: Rows[number] = []): string[] => Array.from(cells, textOf);

/** With the reason if one of its cells cannot be read. */
export function rowOf(cells: readonly (Cell | undefined)[], row: number): CsvRow {
  const column = cells.findIndex((cell) => typeof cell === 'object' && cell.fault !== undefined);
  if (column === -1) return { cells: Array.from(cells, textOf) };
  const fault = `the cell ${nameOf({ row, column })} ${(cells[column] as Value).fault}`;
  return { cells: Array.from(cells, textOf), fault, code: 'unreadable-cell' };
}

/** The cells from the row `start` on that are more than their text. */
export function* valuesIn(rows: Rows, start: number): Generator<readonly [Value, CellAddress]> {
  for (let row = start; row < rows.length; row++) {
    const cells = rows[row] ?? [];
    for (let column = 0; column < cells.length; column++) {
      const cell = cells[column];
      if (typeof cell === 'object') yield [cell, { row, column }];
    }
  }
}
