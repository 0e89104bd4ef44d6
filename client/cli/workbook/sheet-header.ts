// Finds the names of the columns of a sheet.
import { UsageError } from '../command.ts';
import { type CsvForm, isData, SAMPLE_ROWS, sheetForm } from '../csv-form.ts';
import { type Range, rowOf, type Rows, type Sheet, textsOf } from './sheet.ts';

/** Finds the header, which can have several rows. `headerRow` is the last of them. */
export function headerOf({ rows, merged }: Sheet): CsvForm {
  const empty = rows.findIndex((cells) => cells !== undefined);
  const sample = Array.from(rows.slice(empty, empty + SAMPLE_ROWS), textsOf);
  const { headerRow } = sheetForm(sample);
  const top = empty + headerRow - 1;
  const bottom = lastHeaderRow(rows, merged, top);
  for (let row = top; row <= bottom; row++) {
    const { fault } = rowOf(rows[row] ?? [], row);
    if (fault !== undefined) throw new UsageError(`The header cannot be read: ${fault}.`);
  }
  if (bottom === top) return { ...sheetForm(sample), headerRow: top + 1 };
  const joined = [joinedNames(rows, merged, top, bottom), ...sample.slice(bottom - empty + 1)];
  return { ...sheetForm(joined, 1), headerRow: bottom + 1 };
}

/** A header goes on while its names are merged downwards, or stand above names of their own columns. */
function lastHeaderRow(rows: Rows, merged: readonly Range[], top: number): number {
  const inHeader = merged.filter(({ first, last }) => first.row <= top && last.row >= top);
  const bottom = inHeader.reduce((lowest, { last }) => Math.max(lowest, last.row), top);
  if (bottom > top) return Math.min(bottom, top + SAMPLE_ROWS);
  const below = textsOf(rows[top + 1]);
  const isInGroup = (column: number): boolean =>
    inHeader.some(({ first, last }) => column >= first.column && column <= last.column);
  const hasOnlyNames = below.every((text, column) =>
    text === '' ? !isInGroup(column) : isInGroup(column) && !isData(text),
  );
  return inHeader.length > 0 && below.filter(Boolean).length > 1 && hasOnlyNames ? top + 1 : top;
}

/** Such as `Amount Net` and `Amount Gross`. */
function joinedNames(rows: Rows, merged: readonly Range[], top: number, bottom: number): string[] {
  const names: string[] = [];
  const levels = Array.from({ length: bottom - top + 1 }, (_, level) => textsOf(rows[top + level]));
  const width = Math.max(...levels.map(({ length }) => length));
  const inHeader = merged.filter(({ first }) => first.row >= top && first.row <= bottom);
  for (let column = 0; column < width; column++) {
    const own = levels.map((texts) => texts[column] ?? '');
    const path = levels.map((texts, level) => {
      const group = inHeader.find(
        ({ first, last }) => first.row === top + level && first.column < column && column <= last.column,
      );
      return (texts[group?.first.column ?? column] ?? '').trim();
    });
    names.push(own.some(Boolean) ? path.filter(Boolean).join(' ') : '');
  }
  return names;
}
