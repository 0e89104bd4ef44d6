// The limits of a workbook. A small file can unpack to any size, and its sheet is read into memory.
import { UsageError } from '../command.ts';

/** Each with the words that follow its number in a message. */
export const WORKBOOK_LIMITS = {
  fileBytes: [250_000_000, 'bytes'],
  /** Each picture is a part, too. */
  parts: [20_000, 'parts'],
  sheets: [1_000, 'sheets'],
  unpackedBytes: [1_000_000_000, 'bytes when it is unpacked'],
  listBytes: [20_000_000, 'bytes in its list of sheets, links or styles'],
  numberFormats: [10_000, 'number formats'],
  formatLength: [1_000, 'characters in a number format'],
  depth: [100, 'levels of XML'],
  /** Excel allows 32,767 in a cell. */
  cellLength: [4_000_000, 'characters in one cell, or between two XML tags'],
  sharedTextBytes: [300_000_000, 'bytes in its list of texts'],
  sharedTexts: [10_000_000, 'different texts'],
  characters: [200_000_000, 'characters in its cells'],
  /** As in Excel. */
  rows: [1_048_576, 'rows in one sheet'],
  /** As in Google Sheets. */
  cells: [10_000_000, 'cells with a value in one sheet'],
  span: [25_000_000, 'cells in one sheet, with the empty ones between them'],
  ranges: [1_048_576, 'merged or hidden ranges in one sheet'],
  mergedCells: [25_000_000, 'merged cells in one sheet'],
} as const;

export type LimitName = keyof typeof WORKBOOK_LIMITS;

/** Throws a `UsageError` if the amount is above the limit. */
export function checkLimit(name: LimitName, amount: number): void {
  const [max, what] = WORKBOOK_LIMITS[name];
  if (amount <= max) return;
  throw new UsageError(
    `The workbook has more than ${max.toLocaleString('en')} ${what}. Save the sheet as "CSV UTF-8", which can have any size.`,
  );
}

/** Returns a function that adds to a sum, and throws a `UsageError` when that is above the limit. */
export function limited(name: LimitName): (amount?: number) => void {
  let sum = 0;
  return (amount = 1) => checkLimit(name, (sum += amount));
}
