// The canonical form of a JSON number.

/** The digits needed to represent any double exactly. */
const DOUBLE_DIGITS = 17;
/** The most digits that `toPrecision` accepts. */
const MAX_PRECISION = 100;

/**
 * Formats a number as in RFC 8785, section 3.2.2.3. Numbers that would change as a double keep their own digits: large
 * integers such as 64-bit ids, fractions such as 1.0000000000000001, and values out of range. Returns null if the number cannot be compared.
 */
export function canonicalNumber(source: string): string | null {
  const double = Number(source);
  const written = String(double);
  if (written === source) return source;
  const own = decimalOf(source);
  if (own === null) return null;
  if (own.digits === '') return '0';
  const forms = [written];
  // Some clients write 19.99 with 17 digits, as 19.989999999999998.
  // Others write all digits of the double, up to 50 for usual amounts.
  const isShort = own.digits.length <= DOUBLE_DIGITS;
  // A double with k decimals has at least 0.69 k digits. `toPrecision` is slow for numbers near 0.
  if (own.exponent < 0 && (isShort || own.digits.length * 2 > -own.exponent))
    forms.push(double.toPrecision(isShort ? own.digits.length : MAX_PRECISION));
  if (forms.map(decimalOf).some((kept) => kept?.digits === own.digits && kept.exponent === own.exponent))
    return written;
  return `${source.startsWith('-') ? '-' : ''}${own.digits}e${own.exponent}`;
}

const signOf = (number: string, { digits }: Decimal): number => (digits === '' ? 0 : number.startsWith('-') ? -1 : 1);

/** Negative, 0 or positive, like `a - b`, but with all digits. Both must be decimal numbers. */
export function compareNumbers(a: string, b: string): number {
  const [first, second] = [Number(a), Number(b)];
  if (first !== second) return first - second;
  const [x, y] = [decimalOf(a), decimalOf(b)];
  if (x === null || y === null) return Number.NaN;
  const sign = signOf(a, x);
  if (sign !== signOf(b, y)) return sign - signOf(b, y);
  const longer = x.digits.length + x.exponent - (y.digits.length + y.exponent);
  return sign * (longer || (x.digits < y.digits ? -1 : Number(x.digits > y.digits)));
}

/** An unsigned decimal value: its significant digits, times ten to `exponent`. */
type Decimal = { readonly digits: string; readonly exponent: number };

const NUMBER = /^-?(\d+)(?:\.(\d+))?(?:e([-+]?\d+))?$/i;

/** Longer exponents are not exact as a double. */
const MAX_EXPONENT_LENGTH = 15;

function decimalOf(number: string): Decimal | null {
  const [, whole = '', fraction = '', exponent = '0'] = NUMBER.exec(number) ?? [];
  const digits = whole + fraction;
  // The regular expression /0+$/ would take quadratic time.
  let [start, end] = [0, digits.length];
  while (digits[start] === '0') start++;
  while (end > start && digits[end - 1] === '0') end--;
  if (start === digits.length) return { digits: '', exponent: 0 };
  if (exponent.length > MAX_EXPONENT_LENGTH) return null;
  return { digits: digits.slice(start, end), exponent: Number(exponent) - fraction.length + digits.length - end };
}
