// Reads the version or time that a sender gives its data.

/** A receipt must hold it. A time in nanoseconds has 19. */
export const MAX_VERSION_DIGITS = 32;
/** Of the text of a version. */
export const MAX_VERSION_LENGTH = 64;
/** One wrong clock must not make all later events of an object look old. */
const MAX_AHEAD_MS = 3_600_000;

/**
 * A letter for its kind (n: number, t: time), and digits that sort as text within that kind, so that Redis compares them without
 * rounding. Null if the text is no version, or a time far after `nowMs`.
 */
export function sortableVersion(text: string, nowMs: number): string | null {
  const digits = wholeNumberIn(text);
  if (digits !== null) return `n${sortable(digits)}`;
  const [, whole, fraction = ''] = UNIX_TIME.exec(text) ?? [];
  // Without its last zeros, so that it equals the whole number which the same sender writes once in a while.
  if (whole !== undefined) return `n${sortable(whole)}${fraction.slice(0, 6).replace(/0+$/, '')}`;
  const micros = microsecondsOf(text);
  const isPlausible = micros !== null && micros >= 0n && micros / 1_000n <= nowMs + MAX_AHEAD_MS;
  return isPlausible ? sortableTime(micros) : null;
}

export const sortableTime = (microseconds: bigint | number): string => `t${sortable(String(microseconds))}`;

export const twoDigits = (number: number): string => String(number).padStart(2, '0');

/** Seconds or milliseconds with a fraction, as from Slack and Mailgun. No smaller number, because 1.10 can come after 1.9. */
const UNIX_TIME = /^([1-9]\d{8,12})\.(\d{1,12})$/;

const sortable = (digits: string): string => twoDigits(digits.length) + digits;

/** Without leading zeros. From 10^21 on, the canonical form of a JSON number can have an exponent. */
function wholeNumberIn(text: string): string | null {
  const [, first, rest = '', exponent] = /^([1-9])(?:\.(\d{1,16}))?e\+([2-9]\d)$/.exec(text) ?? [];
  const written = first === undefined ? text : (first + rest).padEnd(Number(exponent) + 1, '0');
  return written.length <= MAX_VERSION_DIGITS && /^\d+$/.test(written) ? String(BigInt(written)) : null;
}

const TIME =
  /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d)(?::([0-5]\d|60)(?:[.,](\d{1,12}))?)? ?(?:Z|UTC|([-+])([01]\d|2[0-3])(?::?([0-5]\d))?)?$/i;

const MONTHS = 'jan feb mar apr may jun jul aug sep oct nov dec'.split(' ');
const CLOCK = String.raw`(?<clock>\d\d:\d\d(?::\d\d)?) (?<zone>[-+]\d{4}|[a-z]{1,3})`;
const TIMES_WITH_NAMES = [
  // RFC 2822, as from Twilio, in e-mails and in HTTP: `Sun, 31 Jan 2027 10:00:00 +0000`.
  String.raw`^(?:[a-z]{3}, ?)?(?<day>\d\d?) (?<month>[a-z]{3}) (?<year>\d{4}) ${CLOCK}(?: \([a-z]{1,5}\))?$`,
  // X: `Sun Jan 31 10:00:00 +0000 2027`.
  String.raw`^[a-z]{3} (?<month>[a-z]{3}) (?<day>\d\d?) ${CLOCK} (?<year>\d{4})$`,
].map((pattern) => new RegExp(pattern, 'i'));
/** Xero: `/Date(1801389600000+0000)/`. The number is in UTC, whatever follows it. */
const DOT_NET_TIME = /^\/Date\((\d{1,14})(?:[-+]\d{4})?\)\/$/;

/** Since 1970, of a time that is written with its date. Null for other texts. */
export const microsecondsOf = (text: string): bigint | null => microsecondsIn(inIsoForm(text));

/** Other texts stay as they are. So do names of zones other than UTC, because many are ambiguous. */
function inIsoForm(text: string): string {
  const ms = DOT_NET_TIME.exec(text)?.[1];
  if (ms !== undefined) return new Date(Number(ms)).toISOString();
  const parts = TIMES_WITH_NAMES.map((pattern) => pattern.exec(text)?.groups).find(Boolean);
  if (parts === undefined) return text;
  const { year, month = '', day, clock, zone = '' } = parts;
  const date = `${year}-${twoDigits(MONTHS.indexOf(month.toLowerCase()) + 1)}-${twoDigits(Number(day))}`;
  return `${date}T${clock}${zone.replace(/^(?:GMT|UT)$/i, 'Z')}`;
}

/** Since 1970. `Date.parse` alone would drop microseconds, use the local zone, and accept 30 February. */
function microsecondsIn(text: string): bigint | null {
  const [, day, minute, seconds = '0', fraction = '', sign, hours = '0', minutes = '0'] = TIME.exec(text) ?? [];
  const written = `${day}T${minute}:00.000Z`;
  const minuteMs = Date.parse(written);
  if (Number.isNaN(minuteMs) || new Date(minuteMs).toISOString() !== written) return null;
  const offsetMs = (sign === '-' ? -1 : 1) * (Number(hours) * 60 + Number(minutes)) * 60_000;
  return BigInt(minuteMs - offsetMs + Number(seconds) * 1_000) * 1_000n + BigInt(fraction.padEnd(6, '0').slice(0, 6));
}
