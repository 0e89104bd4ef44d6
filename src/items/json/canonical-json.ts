// Creates the canonical form of a JSON text, to compare values.
import {
  CLOSE_ARRAY,
  CLOSE_OBJECT,
  endOfValue,
  nextToken,
  OPEN_ARRAY,
  OPEN_OBJECT,
  QUOTE,
  stringAt,
} from './json-scan.ts';

/** A member of an object: its decoded name, and its canonical text, which begins with the name. */
type Member = { readonly name: string; text: string };

/** An open object or array during the scan. */
type Open = {
  readonly outer: Open | null;
  /** Null for an array. */
  readonly members: Member[] | null;
  /** The member whose value is next. */
  member: Member | null;
  /** Of an array, in canonical form. Joined with `+`, because `join` would copy the inner text again at each level. */
  elements: string;
};

/**
 * Returns the RFC 8785 form of a valid JSON text; null for repeated names and lone surrogates. Numbers that a double
 * cannot represent keep their digits, see `canonicalNumber`. Iterative, so nesting has no limit.
 */
export function canonicalJson(text: string): string | null {
  let inside: Open = { outer: null, members: null, member: null, elements: '' };
  for (let at = nextToken(text, 0), end = 0; at < text.length; at = nextToken(text, end)) {
    const code = text.charCodeAt(at);
    let value: string | null;
    end = at + 1;
    if (code === OPEN_OBJECT || code === OPEN_ARRAY) {
      inside = { outer: inside, members: code === OPEN_OBJECT ? [] : null, member: null, elements: '' };
      continue;
    } else if (code === CLOSE_OBJECT || code === CLOSE_ARRAY) {
      value = inside.members === null ? `[${inside.elements}]` : canonicalObject(inside.members);
      inside = inside.outer ?? inside;
    } else {
      end = endOfValue(text, at);
      value = code === QUOTE ? canonicalString(text.slice(at, end)) : canonicalWord(text.slice(at, end));
    }
    if (value === null) return null;
    if (inside.members === null) {
      inside.elements += inside.elements === '' ? value : `,${value}`;
    } else if (inside.member === null) {
      inside.member = { name: stringAt(text, at, end), text: value };
      inside.members.push(inside.member);
    } else {
      inside.member.text += `:${value}`;
      inside.member = null;
    }
  }
  return inside.elements;
}

function canonicalString(written: string): string | null {
  if (!written.includes('\\')) return written;
  const decoded = JSON.parse(written) as string;
  return decoded.isWellFormed() ? JSON.stringify(decoded) : null;
}

const canonicalWord = (written: string): string | null =>
  written === 'true' || written === 'false' || written === 'null' ? written : canonicalNumber(written);

/** Sorts members by UTF-16 code units (RFC 8785, section 3.2.3). Returns null if a name is repeated. */
function canonicalObject(members: Member[]): string | null {
  const isSorted = members.every(({ name }, i) => i === 0 || (members[i - 1] as Member).name < name);
  if (!isSorted) members.sort((a, b) => (a.name < b.name ? -1 : 1));
  let text = '{';
  let previous: string | null = null;
  for (const member of members) {
    if (member.name === previous) return null;
    text += previous === null ? member.text : `,${member.text}`;
    previous = member.name;
  }
  return `${text}}`;
}

/** The digits needed to represent any double exactly. */
const DOUBLE_DIGITS = 17;
/** The most digits that `toPrecision` accepts. */
const MAX_PRECISION = 100;

/**
 * Formats a number as in RFC 8785, section 3.2.2.3. Numbers that would change as a double keep their own digits: large
 * integers such as 64-bit ids, fractions such as 1.0000000000000001, and values out of range. Returns null if the number cannot be compared.
 */
function canonicalNumber(source: string): string | null {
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
