// Ids within one partition: `<ms>-<seq>`, as Redis gives them to log entries.

/** Comes before all items. */
export const NO_ID = '0-0';
const DIGITS = 15;
const MAX_NUMBER = 10 ** DIGITS - 1;
/** Comes after all items. */
export const MAX_ID = `${MAX_NUMBER}-${MAX_NUMBER}`;

/** The ids after `after`, up to and including `last`. */
export type IdRange = { readonly after: string; readonly last: string };

export const msOf = (id: string): number => Number.parseInt(id, 10);
const seqOf = (id: string): number => Number.parseInt(id.slice(id.indexOf('-') + 1), 10);

export const compareIds = (a: string, b: string): number => msOf(a) - msOf(b) || seqOf(a) - seqOf(b);
export const isAfter = (a: string, b: string): boolean => compareIds(a, b) > 0;
export const latest = (...ids: readonly string[]): string => ids.reduce((a, b) => (isAfter(b, a) ? b : a), NO_ID);
export const earliest = (...ids: readonly string[]): string => ids.reduce((a, b) => (isAfter(a, b) ? b : a), MAX_ID);

export const isIn = (id: string, { after, last }: IdRange): boolean => isAfter(id, after) && !isAfter(id, last);
export const isEmpty = ({ after, last }: IdRange): boolean => !isAfter(last, after);

/** The greatest id before this one. */
export function idBefore(id: string): string {
  if (seqOf(id) > 0) return `${msOf(id)}-${seqOf(id) - 1}`;
  return msOf(id) > 0 ? `${msOf(id) - 1}-${MAX_NUMBER}` : NO_ID;
}

const padded = (number: number): string => String(number).padStart(DIGITS, '0');

/** The id with leading zeros, so that texts sort like ids. */
export const sortable = (id: string): string => `${padded(msOf(id))}-${padded(seqOf(id))}`;
export const fromSortable = (text: string): string => `${msOf(text)}-${seqOf(text)}`;

/** The parts of an id of the API, which ends with the partition. */
export function splitItemId(itemId: string): { readonly id: string; readonly partition: number } {
  const dash = itemId.lastIndexOf('-');
  return { id: itemId.slice(0, dash), partition: Number(itemId.slice(dash + 1)) };
}

/** The parts of a range that none of the others covers. */
export function gapsIn(range: IdRange, others: readonly IdRange[]): IdRange[] {
  const gaps: IdRange[] = [];
  let covered = range.after;
  for (const { after, last } of others.toSorted((a, b) => compareIds(a.after, b.after))) {
    if (isEmpty({ after, last })) continue;
    gaps.push({ after: covered, last: earliest(after, range.last) });
    covered = latest(covered, last);
  }
  gaps.push({ after: covered, last: range.last });
  return gaps.filter((gap) => !isEmpty(gap));
}
