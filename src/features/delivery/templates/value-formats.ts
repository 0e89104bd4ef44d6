// The two formats of a placeholder: `|cents` for an amount (`amounts.ts`), and `|time` for a point in time.
import { pathOf } from '../../../model/json/json-pointer.ts';
import { microsecondsOf } from '../../../model/sender-version.ts';

export type Format =
  /** `currency` is its code, or the path of the field that has it. */
  | { readonly kind: 'cents'; readonly currency?: string | readonly string[] }
  | { readonly kind: 'time'; readonly zone?: string };

/** `doubt` is the rest of a sentence about the placeholder, for the preview. */
export type Formatted = { readonly text: string; readonly doubt?: string };

export const CURRENCY = /^[a-z]{3}$/i;
export const KNOWN_FORMATS =
  '|cents, |cents:JPY, |cents:/POINTER, |time, and |time:ZONE with a zone like Europe/Berlin';

/** Null if the format does not take this argument. */
export function formatIn(kind: string, argument: string | undefined): Format | null {
  if (kind === 'time') return argument === undefined ? { kind } : clockIn(argument) && { kind, zone: argument };
  if (argument === undefined) return { kind: 'cents' };
  const currency = CURRENCY.test(argument) ? argument : pathOf(argument.replace(/^body:/, ''));
  return currency === null || currency.length === 0 ? null : { kind: 'cents', currency };
}

/** Making one takes far longer than using it. */
const clocks = new Map<string, Intl.DateTimeFormat>();
const MAX_CLOCKS = 200;

function clockIn(timeZone: string): Intl.DateTimeFormat | null {
  try {
    const two = { month: '2-digit', day: '2-digit', hour: '2-digit', minute: '2-digit' } as const;
    const clock =
      clocks.get(timeZone) ?? new Intl.DateTimeFormat('en', { timeZone, hourCycle: 'h23', year: 'numeric', ...two });
    if (clocks.size < MAX_CLOCKS) clocks.set(timeZone, clock);
    return clock;
  } catch {
    return null;
  }
}

/** Like `20270701100000`, as from WeChat Pay. As a Unix time, it would be in the 1970s or centuries ahead. */
const DATE_IN_DIGITS = /^(?:19|20)\d\d(?:0[1-9]|1[0-2])[0-3]\d(?:\d{4}|\d{6}|\d{9})?(?:\.\d+)?$/;

/** Seconds reach 12 digits in the year 5138, and milliseconds had them in 1973. So the length tells the unit. */
function millisecondsIn(text: string): number | null {
  if (DATE_IN_DIGITS.test(text)) return null;
  const [, digits] = /^(\d{1,20})(?:\.\d{1,12})?$/.exec(text) ?? [];
  if (digits !== undefined) return Number(digits) * 1_000 ** (1 - Math.max(0, Math.floor(digits.length / 3) - 3));
  const micros = microsecondsOf(text);
  return micros === null ? null : Number(micros / 1_000n);
}

/** What senders write for "not set" or "never". The long number is the last day of the year 9999. */
const NO_TIME = /^(?:-1|253402[23]\d{5}|0000-00-00.*)$/;
/** Before 1973, a number is rather a duration or a count. With 15 or 18 digits, it is rather in ticks of 100 ns. */
const NO_UNIX_TIME = /^(?:\d{1,8}|\d{15}|\d{18})(?:\.\d+)?$/;
/** Beyond these are the first and last days of calendars, such as Go's year 1. */
const MEANT_MS = { from: Date.UTC(1901, 0), until: Date.UTC(2200, 0) };
const WITHOUT_OFFSET = /^\d{4}-\d\d-\d\d[T ][\d:.,]+$/i;
/** Such as WooCommerce's `date_created_gmt` and Xero's `eventDateUtc`. */
const NAMES_UTC = /(?:gmt|utc)$/i;

const DOUBTS = {
  meaning: 'is left as it came, because it does not look like a real time',
  offset:
    'is left as it came, because it has no offset, so its time zone is unknown. Use a field with an offset, or one in UTC',
};

/**
 * Like `2027-07-01 10:00`. Without a zone it says UTC, because readers would take it for their own time. Null if it is no time.
 * `field` is the name that the value has in the event.
 */
export function timeText(value: string, zone: string | undefined, field: string): Formatted | null {
  const text = value.trim();
  const ms = NO_TIME.test(text) ? 0 : millisecondsIn(text);
  if (ms === null) return null;
  if (ms === 0 || ms < MEANT_MS.from || ms >= MEANT_MS.until || NO_UNIX_TIME.test(text))
    return { text, doubt: DOUBTS.meaning };
  if (WITHOUT_OFFSET.test(text) && !NAMES_UTC.test(field)) return { text, doubt: DOUBTS.offset };
  const parts = clockIn(zone ?? 'UTC')?.formatToParts(Math.round(ms)) ?? [];
  const { year, month, day, hour, minute } = Object.fromEntries(parts.map((part) => [part.type, part.value]));
  return { text: `${year}-${month}-${day} ${hour}:${minute}${zone === undefined ? ' UTC' : ''}` };
}
