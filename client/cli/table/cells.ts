// What the cells of a table look like. This only tells headers, titles and sums from records, and never changes a value.

/** A row that is not empty. Its cells are trimmed, and `number` counts from 1. */
export type Row = {
  readonly number: number;
  readonly cells: readonly string[];
  /** Each separator is followed by a space, as in a sentence. */
  readonly hasSpaces?: boolean;
  /** Such a space stands between two cells in quotes, which no sentence has. */
  readonly isQuoted?: boolean;
};

/** `other`: a UUID, a mail address, a URL or a truth value. `code`: any other text with a digit. */
export type Kind = 'number' | 'date' | 'other' | 'code' | 'words';

const KINDS: readonly (readonly [Kind, RegExp])[] = [
  ['date', /^\d+[-/.]\d\d?[-/.]\d{1,4}(?![\d,]|\.\d)|^\d\d?:\d\d|^\d{4}[-/]\d\d$|^\d{4}年/u],
  ['date', /^\d\d?[-/. ]+\p{L}{3,9}[-/., ]+\d\d|^\p{L}{3,9}\.? \d\d?,? \d{4}/u],
  ['number', /^[-+−(]*(\p{Lu}{0,2}\p{Sc}\s?)?-?[.,]?\d[\d.,'’\s]*([eE][-+]?\d+)?(\p{Sc}|%|\s[A-Z]{3})?[-)]?$/u],
  ['other', /^[\da-f]{8}-[\da-f]{4}-|\S@\S|^https?:|^(true|false|null|\\N)$/i],
  ['code', /\d/],
];

/** The beginning of a cell shows its kind, and a long cell costs no more than a short one. */
const startOf = (cell: string): string => cell.slice(0, 80);

export const kindOf = (cell: string): Kind => KINDS.find(([, form]) => form.test(startOf(cell)))?.[0] ?? 'words';

/** Whether the cell is a number, a date or the like, which is rarely the name of a column. */
export const isValue = (cell: string): boolean => !['code', 'words'].includes(kindOf(cell));

/** Whether the cell is a value or an id, and not a text in which a number occurs. */
export function isData(cell: string): boolean {
  const kind = kindOf(cell);
  if (kind !== 'code') return kind !== 'words';
  const start = startOf(cell);
  return !/\s/.test(start) || start.replaceAll(/\D/g, '').length >= start.replaceAll(/\P{L}/gu, '').length;
}

/** Whether the cell is an id, and not a name with a number, such as `Q1` or `address2`. */
export const isId = (cell: string): boolean => /\d/.test(cell) && !/^\p{L}[\p{L} _]*\d\d?$/u.test(startOf(cell));

/** Whether the cell is a usual name of a column. It decides where all cells around it are words, too. */
export const isUsualName = (cell: string): boolean =>
  /(^|[ _])(id|name|date|amount|price)$|^(e?-?mail|city|country|total|quantity|qty|sku|status|description|datum|betrag|preis)$/i.test(
    startOf(cell),
  );

/** Whether the cell stands for a missing value, or is an error of a spreadsheet. */
export const isMissing = (cell: string): boolean =>
  /^(|[-–?.=]+|#[a-z/0]+[!?]|#?n[/.]?a\.?|nan|nat|null|none|nil|unknown|tbd|\\N)$/i.test(cell);

/** The same for `A-17` and `A-180`. */
export const patternOf = (cell: string): string => startOf(cell).replaceAll(/\d+/g, '0');

/** Also the lines that chats and databases draw around a table, and the mark at the end of a file of DOS. */
export const isEmptyRow = (cells: readonly string[]): boolean =>
  cells.every(
    (cell) => cell === '' || cell === '\u001a' || /^(```\w*|[:+]?--[-+]*:?|\(\d+ rows?( affected)?\))$/.test(cell),
  );

export const trimmed = (cells: readonly string[]): string[] => cells.map((cell) => cell.trim());

export const filledIn = (cells: readonly string[]): number => cells.reduce((n, cell) => n + Number(cell !== ''), 0);

/** The number of cells up to the last one that is filled. */
export const extentOf = (cells: readonly string[]): number => cells.findLastIndex(Boolean) + 1;

export const areMost = <T>(all: readonly T[], is: (one: T) => boolean): boolean =>
  all.filter((one) => is(one)).length * 2 > all.length;

/** The values of a column, without the missing ones. */
export const columnOf = (rows: readonly Row[], at: number): string[] =>
  rows.map(({ cells }) => cells[at] ?? '').filter((cell) => !isMissing(cell));

/** The rows that show what the columns have: the first ones up to an empty row, without those that are mostly empty. */
export function firstRecords(below: readonly Row[]): readonly Row[] {
  const widest = Math.max(...below.slice(0, 20).map(({ cells }) => filledIn(cells)));
  const isFull = ({ cells }: Row): boolean => filledIn(cells) * 2 > widest;
  const rows = below.slice(Math.max(0, below.findIndex(isFull))).slice(0, 20);
  const gap = rows.findIndex(({ number }, at) => number !== (rows[0]?.number ?? 0) + at);
  return rows.slice(0, gap === -1 ? undefined : gap).filter(isFull);
}
