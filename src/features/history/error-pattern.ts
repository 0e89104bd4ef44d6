// What errors of the same kind have in common: their text without ids, numbers and times.
import { hash } from 'node:crypto';

/** Answers are cut, and where depends on the ids in them. So only the beginning counts. */
const COMPARED_LENGTH = 160;

/** An id, a number, an address or a time, with the signs inside it. */
const WORD = /[\p{L}\p{N}]+(?:[-_.:/+@=,]+[\p{L}\p{N}]+)*/gu;
const MARKUP = /<(style|script)\b[^]*?(?:<\/\1>|$)|<[^<>]*(?:>|$)/gi;
const PART_OF_DATE =
  /^(?:Mon|Tue|Wed|Thu|Fri|Sat|Sun|(?:Mon|Tues|Wednes|Thurs|Fri|Satur|Sun)day|Jan|Feb|Mar|Apr|May|Jun|Jul|Aug|Sep|Oct|Nov|Dec|January|February|March|April|June|July|August|September|October|November|December|AM|PM)$/;
/** Like `cus_` in `cus_NffrFeUfNV2Hib`. */
const PREFIXED_ID = /^[a-z]{2,8}_(?:test_|live_)?(?=[a-z]*[A-Z])[A-Za-z]{8,}$/;
/** Random letters have far more capitals than a name like `NullPointerException`. */
const hasManyCapitals = (word: string): boolean =>
  word.length >= 12 &&
  /^[A-Za-z]+$/.test(word) &&
  /[a-z]/.test(word) &&
  word.replaceAll(/[a-z]/g, '').length > word.length / 3;

const varies = (word: string): boolean =>
  /[\p{N}@]/u.test(word) ||
  /^[a-f]{6,}$/.test(word) ||
  PART_OF_DATE.test(word) ||
  PREFIXED_ID.test(word) ||
  hasManyCapitals(word);

/** A path keeps its fixed parts, so that `/orders/1` and `/refunds/1` stay apart. */
const generalized = (word: string): string =>
  word
    .split(/([/=:,])/)
    .map((part) => (varies(part) ? '#' : part))
    .join('');

function patternOf(text: string): string {
  const plain = text.trimStart().startsWith('<') ? text.replaceAll(MARKUP, ' ') : text;
  return plain
    .replace(/…$/, '')
    .replaceAll(WORD, generalized)
    .replaceAll(/[-+_]?#(?:[\s,:+/#-]*#)?[-_=]*/g, '#')
    .replaceAll(/"#"(?:,\s*"#")+/g, '"#"')
    .replaceAll(/\s+/g, ' ')
    .trim()
    .slice(0, COMPARED_LENGTH);
}

type Failure = { readonly error: string; readonly status: number | null; readonly answer: string | null };

/** The status of the endpoint, also where only the error of a push names it. */
export function statusIn({ error, status }: Failure): number | null {
  const named = status ?? /^status (\d{3})\b/.exec(error)?.[1];
  return named === undefined ? null : Number(named);
}

/** The same for failures of the same kind. Statuses stay apart. */
export function groupIdOf(failure: Failure): string {
  const { error, answer } = failure;
  const named = statusIn(failure) ?? '';
  return hash('sha256', `${named}\n${patternOf(error)}\n${patternOf(answer ?? '')}`).slice(0, 16);
}
