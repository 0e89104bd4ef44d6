// What a stored number means. Amounts and dates become plain values, which do not depend on country or formatting.
// Everything else becomes the text that the sheet shows.
import type { Book, DateSystem } from './book.ts';
import type { NumberFormat } from './number-format.ts';

export type Value = {
  /** What the item gets. */
  readonly text: string;
  /** What the sheet shows, if that is another text. */
  readonly shown?: string | undefined;
  /** With all that the cell stores, if that is more than `text` has. */
  readonly exact?: string | undefined;
  readonly currency?: string | undefined;
  /** Why the value cannot be known. It continues "the cell B2 …". */
  readonly fault?: string | undefined;
  /** A whole number with more digits than spreadsheets count. */
  readonly isLong?: boolean | undefined;
};

/** Most cells are only their text. */
export type Cell = string | Value;

export const textOf = (cell: Cell | undefined): string => (typeof cell === 'object' ? cell.text : (cell ?? ''));

export const valueOf = (cell: Cell | undefined): Value => (typeof cell === 'object' ? cell : { text: cell ?? '' });

/** Spreadsheets count this many digits. A workbook may have 19.989999999999998 where they show 19.99. */
const DIGITS = 15;
const DAY_MS = 86_400_000;
/** The numbers of days: 1 January 1970, 1 March 1900, 1 January 1904, and the first and last with a year of four digits. */
const DAY = { unixEpoch: 25_569, march1900: 61, epoch1904: 1_462, first: -693_593, last: 2_958_465 } as const;
/** A time of day with a larger number has a date, which its format hides. A smaller one is a sum of hours. */
const MAX_DAYS_OF_TIME = 10_000;

const plainNumber = (value: number): string => String(Number(value.toPrecision(DIGITS)));

/** `stored`: the number as the file has it. */
export function numberCell(stored: string, format: NumberFormat, book: Book): Cell {
  const value = Number(stored);
  if (!Number.isFinite(value)) return { text: stored, fault: `has "${stored}" where a number should be` };
  if (format.kind === 'time' && (format.isDuration || value < MAX_DAYS_OF_TIME)) return timeCell(value, format);
  if (format.kind === 'date' || format.kind === 'time') return dateCell(value, format, book);
  if (Math.abs(value) >= 10 ** DIGITS && format.kind !== 'scientific') return longCell(stored, format);
  const text = plainNumber(value);
  const exact = String(value) === text ? undefined : String(value);
  if (format.kind === 'general') return exact === undefined ? text : { text, exact };
  const shown = format.show(value);
  if (shown === text && exact === undefined) return text;
  const currency = format.isScaled ? '' : currencyOfAmount(shown, format);
  if (currency === null) return { text: shown, exact: `${shown} (${text})` };
  return { text, shown, exact, currency: currency || undefined };
}

/** Digits in groups, with decimals, an exponent or a fraction. Zeros in front belong to a code. */
const AMOUNT =
  /^(\D*?)(?:(?:0|[1-9]\d*(?:[, '’\u00a0]\d{2,3}(?![\d/]))*)?(?:\.\d*)?(?:E[+-]\d+)?|(?:\d+ +)?\d+\/\d+)(\D*)$/;
/** Its spaces do not separate thousands. */
const GROUPED_CODE = /\d \d{1,2}(?!\d|\/)/;

/** The currency of a shown amount; empty if it has none. Null if the text is more than an amount, such as `02134` or `3 kg`. */
function currencyOfAmount(shown: string, format: NumberFormat): string | null {
  const [, before, after] = format.isCode || GROUPED_CODE.test(shown) ? [] : (AMOUNT.exec(shown) ?? []);
  if (before === undefined) return null;
  const rest = `${before}${after}`.replaceAll(/[\s()%+\-–—−]/g, '');
  return rest === '' || format.isCurrency(rest) ? rest : null;
}

/** Programs write ids with all their digits. A number in scientific notation may have lost the last ones. */
function longCell(stored: string, format: NumberFormat): Cell {
  const value = Number(stored);
  const [, written] = /^(-?\d+)(?:\.0*)?$/.exec(stored) ?? [];
  const digits = written ?? (Number.isSafeInteger(value) ? String(value) : undefined);
  if (digits !== undefined) {
    const shown = format.kind === 'general' ? digits : format.showDigits(digits);
    return { text: shown, isLong: true };
  }
  // A round number such as 6.02E+23 has lost nothing.
  if (Number(value.toPrecision(DIGITS - 3)) === value) return plainNumber(value);
  return {
    text: stored,
    fault: `has the number ${stored}, whose last digits are lost. Store an id as text, or give a quantity the format "Scientific"`,
  };
}

/** Such as `11:30` or `36:15:00`. */
function timeCell(days: number, format: NumberFormat): Cell {
  const sign = days < 0 ? '-' : '';
  const ms = Math.round(Math.abs(days) * DAY_MS);
  const clock = new Date(ms % DAY_MS).toISOString().slice('1970-01-01T00'.length, -1).replace('.000', '');
  const shown = format.show(Math.abs(days)).replace(/^-/, '');
  return { text: `${sign}${shown}`, exact: `${sign}${Math.floor(ms / 3_600_000)}${clock}` };
}

function dateCell(stored: number, format: NumberFormat, { dateSystem }: Book): Cell {
  const days = dateSystem === '1904' ? stored + DAY.epoch1904 : stored;
  if (days < DAY.first || days > DAY.last + 1) {
    return {
      text: String(stored),
      fault: `has the format of a date, but ${stored} is no date. Give it another format`,
    };
  }
  const ms = (days - DAY.unixEpoch) * DAY_MS;
  // A time is a fraction of a day, which is mostly a little too small or too large.
  const exact = isoDate(Math.round(ms), dateSystem);
  const text = format.hasMilliseconds ? exact : isoDate(Math.round(ms / 1_000) * 1_000, dateSystem);
  return {
    text,
    // numfmt counts the days before March 1900 as Excel does.
    shown: format.show(dateSystem === '1899' && days >= 2 && days < DAY.march1900 ? days - 1 : days),
    exact: exact === text ? undefined : exact,
  };
}

/** Such as `2026-12-25` or `2026-12-25T11:30:00`. */
function isoDate(ms: number, dateSystem: DateSystem): string {
  const day = Math.floor(ms / DAY_MS) + DAY.unixEpoch;
  const isEarly = dateSystem === '1900' && day >= 0 && day < DAY.march1900;
  const text = new Date(isEarly ? ms + DAY_MS : ms).toISOString().replace(/((T00:00:00)?\.000)?Z$/, '');
  // Excel shows two days that never were.
  return isEarly ? text.replace('1899-12-31', '1900-01-00').replace('1900-03-01', '1900-02-29') : text;
}

/** A date that the file has as ISO 8601 text, as strict workbooks do. Spreadsheets know no time zones. */
export function isoCell(stored: string, format: NumberFormat, book: Book): Cell {
  const [, date, time] = /^(\d{4}-\d\d-\d\d)?T?(\d\d:\d\d(?::\d\d(?:\.\d+)?)?)?Z?$/.exec(stored) ?? [];
  const ms =
    date === undefined && time === undefined ? Number.NaN : Date.parse(`${date ?? '1899-12-30'}T${time ?? '00:00'}Z`);
  if (Number.isNaN(ms)) return stored;
  const days = ms / DAY_MS + DAY.unixEpoch;
  if (date === undefined || (format.kind === 'time' && days < MAX_DAYS_OF_TIME)) {
    return format.kind === 'time' ? timeCell(days, format) : stored;
  }
  const hasDate = format.kind === 'date' || format.kind === 'time';
  return hasDate ? dateCell(days, format, { ...book, dateSystem: '1899' }) : isoDate(ms, '1899');
}

export const textCell = (text: string, format: NumberFormat): string =>
  format.changesTexts && text !== '' ? format.show(text) : text;
