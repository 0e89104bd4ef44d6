// The ids of items, as text and as numbers, and all conversions and comparisons. Lua scripts have theirs in redis/data/ids.lua.

/** An id within one partition: `<ms>-<seq>`, as Redis gives it to a log entry. */
export type LogId = string;
/** The same as numbers. */
export type StreamPosition = { readonly ms: number; readonly seq: number };
/** A `LogId` with its partition. */
export type LogPosition = { readonly partition: number; readonly id: LogId };

/** The position of an item in the log: its partition and stream id. Ordered by ms, then seq, then partition. */
export type ItemPosition = StreamPosition & { readonly partition: number };

/** Comes before all items. */
export const NO_ID = '0-0';
const DIGITS = 15;
const MAX_NUMBER = 10 ** DIGITS - 1;
/** Comes after all items. */
export const MAX_ID = `${MAX_NUMBER}-${MAX_NUMBER}`;

/** The ids after `after`, up to and including `last`. */
export type IdRange = { readonly after: LogId; readonly last: LogId };

export const msOf = (id: LogId): number => Number.parseInt(id, 10);
const seqOf = (id: LogId): number => Number.parseInt(id.slice(id.indexOf('-') + 1), 10);

export const compareIds = (a: LogId, b: LogId): number => msOf(a) - msOf(b) || seqOf(a) - seqOf(b);
export const isAfter = (a: LogId, b: LogId): boolean => compareIds(a, b) > 0;
export const latest = (...ids: readonly LogId[]): LogId => ids.reduce((a, b) => (isAfter(b, a) ? b : a), NO_ID);
export const earliest = (...ids: readonly LogId[]): LogId => ids.reduce((a, b) => (isAfter(a, b) ? b : a), MAX_ID);

export const isIn = (id: LogId, { after, last }: IdRange): boolean => isAfter(id, after) && !isAfter(id, last);
export const only = (id: LogId): IdRange => ({ after: idBefore(id), last: id });
export const overlaps = (a: IdRange, b: IdRange): boolean => isAfter(a.last, b.after) && isAfter(b.last, a.after);
export const isEmpty = ({ after, last }: IdRange): boolean => !isAfter(last, after);

/** The greatest id before this one. */
export function idBefore(id: LogId): LogId {
  if (seqOf(id) > 0) return `${msOf(id)}-${seqOf(id) - 1}`;
  return msOf(id) > 0 ? `${msOf(id) - 1}-${MAX_NUMBER}` : NO_ID;
}

const padded = (number: number): string => String(number).padStart(DIGITS, '0');

/** The id with leading zeros, so that texts sort like ids. */
export const sortable = (id: LogId): string => `${padded(msOf(id))}-${padded(seqOf(id))}`;
export const fromSortable = (text: string): LogId => `${msOf(text)}-${seqOf(text)}`;

export const idOf = ({ ms, seq }: StreamPosition): LogId => `${ms}-${seq}`;

export function positionOf(id: LogId, partition: number): ItemPosition {
  const dash = id.indexOf('-');
  return { ms: Number(id.slice(0, dash)), seq: Number(id.slice(dash + 1)), partition };
}

/** Whether `a` comes before `b` in their partition. Null comes before all items. */
export function isBefore(a: StreamPosition | null, b: StreamPosition | null): boolean {
  return b !== null && (a === null || a.ms < b.ms || (a.ms === b.ms && a.seq < b.seq));
}

// No leading zeros, so that one item has exactly one id; 15 digits stay exact in a double.
const ITEM_ID = /^(0|[1-9]\d{0,14})-(0|[1-9]\d{0,14})-(0|[1-9]\d{0,3})$/;

/** The id `<milliseconds>-<sequence>-<partition>` of a position. */
export function formatItemId(position: ItemPosition): string {
  return `${position.ms}-${position.seq}-${position.partition}`;
}

/** Parses an id. Returns null if it is invalid. */
export function parseItemId(id: string): ItemPosition | null {
  const match = ITEM_ID.exec(id);
  return match && { ms: Number(match[1]), seq: Number(match[2]), partition: Number(match[3]) };
}

/** Compares two positions in the order of ids, for `sort`. */
export function comparePositions(a: ItemPosition, b: ItemPosition): number {
  return a.ms - b.ms || a.seq - b.seq || a.partition - b.partition;
}

/** The parts of an id of the API, which ends with the partition. */
export function splitItemId(itemId: string): LogPosition {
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
