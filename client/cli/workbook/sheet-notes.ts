// What the user should know about the cells of a sheet.
import type { CsvForm } from '../csv-form.ts';
import { nameOf, type CellAddress, type Rows, type Sheet, valuesIn } from './sheet.ts';

/** Sentences about the rows below the header; null for one that does not apply. */
export const notesAbout = (sheet: Sheet, { headerRow, header }: CsvForm): (string | null)[] => [
  plainValuesNote(sheet.rows, headerRow),
  roundedIdsNote(sheet.rows, headerRow),
  hiddenNote(sheet, headerRow, header),
];

const MAX_EXAMPLES = 3;

function plainValuesNote(rows: Rows, start: number): string | null {
  const examples = new Map<number, string>();
  for (const [{ text, shown = text }, { column }] of valuesIn(rows, start)) {
    if (shown !== text && !examples.has(column)) examples.set(column, `${text} for "${shown}"`);
    if (examples.size === MAX_EXAMPLES) break;
  }
  if (examples.size === 0) return null;
  return `Amounts and dates are saved as plain values: ${[...examples.values()].join(', ')}. --as-shown saves the texts instead.`;
}

/** A spreadsheet replaces all digits after the 15th by zeros when they are typed. */
function roundedIdsNote(rows: Rows, start: number): string | null {
  const suspects = new Map<number, CellAddress | null>();
  for (const [{ text, isLong }, place] of valuesIn(rows, start)) {
    if (isLong !== true || suspects.get(place.column) === null) continue;
    const isRounded = /^0*\d{15}0+$/.test(text.replaceAll(/\D/g, ''));
    suspects.set(place.column, isRounded ? (suspects.get(place.column) ?? place) : null);
  }
  const place = [...suspects.values()].find((one) => one !== null);
  if (place === undefined) return null;
  return `The long numbers from ${nameOf(place)} on all end in 0, because spreadsheets round to 15 digits. If they are ids, get them again as text.`;
}

function hiddenNote(
  { rows, hiddenRows, hiddenColumns }: Sheet,
  start: number,
  header: readonly string[],
): string | null {
  const rowCount = hiddenRows.filter((row) => row >= start && rows[row] !== undefined).length;
  const isHidden = (column: number): boolean =>
    hiddenColumns.some(([first, last]) => column >= first && column <= last);
  const names = header.filter((name, column) => name !== '' && isHidden(column));
  const hidden = [
    ...(rowCount === 0 ? [] : [`${rowCount} ${rowCount === 1 ? 'row' : 'rows'}`]),
    ...names.map((name) => `the column "${name}"`),
  ];
  return hidden.length === 0 ? null : `What is hidden or filtered out is imported, too: ${hidden.join(', ')}.`;
}
