// The number format of a cell: what kind of value it shows, and how.
import { format, getFormatFromId, getFormatInfo, isValidFormat, tokenize } from 'numfmt';

/** The formats up to this number are the same in all countries, or differ only in the order of a date. */
const LAST_COMMON_ID = 62;
const THAI_DATE_IDS = [71, 72, 73, 74, 77, 81];
const THAI_TIME_IDS = [75, 76, 78, 79, 80];

/** The pattern of a format that workbooks name only by its number. */
export function builtInPattern(id: number): string {
  if (THAI_DATE_IDS.includes(id)) return 'd/m/yyyy';
  if (THAI_TIME_IDS.includes(id)) return 'h:mm:ss';
  return id <= LAST_COMMON_ID ? getFormatFromId(id) : 'General';
}

/** Such as `[$€-407]`. */
const CURRENCY_TAG = /\[\$([^\]-]+)(?:-[^\]]*)?\]/g;
const CURRENCY_CODES = new Set(Intl.supportedValuesOf('currency'));
const CURRENCY_SIGN = /^([A-Z]{0,3}\p{Sc}|(S?Fr|kr|Kr|Rs|Rp|р|руб|лв|грн)\.?|zł|Kč|Ft|lei|TL|RM|R|円|元|원)$/u;

/** Without quoted texts, escaped characters and brackets. */
const withoutTexts = (pattern: string): string => pattern.replaceAll(/"[^"]*"|\\.|\[[^\]]*\]/g, ' ');

/** The pattern as numfmt reads it rightly. For one that it does not know, the nearest usual one. */
function usable(given: string): string {
  // The country in a currency's tag does not change the decimal point. Spreadsheets count milliseconds at most.
  const pattern = given.replaceAll(CURRENCY_TAG, '"$1"').replace(/(s\.000)0+/i, '$1');
  if (pattern !== '' && isValidFormat(pattern)) return pattern;
  const letters = withoutTexts(pattern);
  if (/yy|dd/i.test(letters)) return /h/i.test(letters) ? 'yyyy-mm-dd hh:mm:ss' : 'yyyy-mm-dd';
  return /h:m|m:s/i.test(letters) ? 'hh:mm:ss' : 'General';
}

const isPlace = (type: string): boolean => type === 'ZERO' || type === 'HASH';

export class NumberFormat {
  readonly #pattern: string;
  readonly #ownCurrencies: readonly string[];
  /** `time`: a time of day or a duration. */
  readonly kind: 'general' | 'number' | 'scientific' | 'date' | 'time';
  /** Such as `[h]:mm`, which does not begin again after 24 hours. */
  readonly isDuration: boolean;
  readonly hasMilliseconds: boolean;
  /** It shows thousands or millions, such as 1.2M. */
  readonly isScaled: boolean;
  /** Such as the phone number `\+0` or the tax number `000 000 000`, which could be taken for an amount. */
  readonly isCode: boolean;
  /** It can add something to a text, as `"No. "@` does. */
  readonly changesTexts: boolean;

  constructor(given: string) {
    const pattern = usable(given);
    const { type, scale, isDate } = getFormatInfo(pattern);
    const letters = withoutTexts(pattern);
    this.#pattern = pattern;
    this.#ownCurrencies = Array.from(given.matchAll(CURRENCY_TAG), ([, sign = '']) => sign.trim());
    this.isDuration = tokenize(pattern).some((token) => token.type === 'DURATION');
    this.hasMilliseconds = /s\]?\.0/i.test(pattern);
    this.isScaled = scale < 1;
    this.changesTexts = pattern.includes('@') && format(pattern, 'x').trim() !== 'x';
    this.isCode = /^[\\"]?\+[^;]*$|0[\\"]? "?0/.test(pattern);
    // numfmt takes the minutes of `mm:ss` for a month. The system's formats have a tag instead of their letters.
    const isClock = /[hs]/i.test(letters) && !/[ydeb]/i.test(letters) && !/F800|sysdate/i.test(pattern);
    if (isDate) this.kind = this.isDuration || isClock ? 'time' : 'date';
    else if (/^(general|@)$/i.test(pattern)) this.kind = 'general';
    else this.kind = type === 'scientific' ? type : 'number';
  }

  /** As an English Excel shows it, without the spaces that align it. */
  show(value: number | string): string {
    return format(this.#pattern, value, { nbsp: false }).trim();
  }

  /** Shows a whole number that has more digits than a spreadsheet counts, in a pattern like `0000-0000`. */
  showDigits(digits: string): string {
    const tokens = tokenize(this.#pattern);
    if (!tokens.every(({ type }) => isPlace(type) || /^(MINUS|SPACE|ESCAPED|STRING)$/.test(type))) return digits;
    const first = tokens.findIndex(({ type }) => isPlace(type));
    if (first === -1) return digits;
    const left = digits.split('');
    const shown = tokens.map(({ value }) => value);
    for (let at = tokens.length - 1; at >= first; at--) {
      const type = tokens[at]?.type ?? '';
      // The first place takes all digits that are left.
      if (isPlace(type)) shown[at] = left.splice(at === first ? 0 : -1).join('') || (type === 'ZERO' ? '0' : '');
    }
    return shown.join('').trim();
  }

  isCurrency(text: string): boolean {
    return this.#ownCurrencies.includes(text) || CURRENCY_CODES.has(text) || CURRENCY_SIGN.test(text);
  }
}
