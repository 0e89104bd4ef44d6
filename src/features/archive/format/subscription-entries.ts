// What a subscription has in one partition, as single entries that can be compared. features/delivery/redis/parts.lua
// describes the keys.
import { fromSortable, idBefore, isAfter, MAX_ID } from '../../../model/log-id.ts';
import type { SavedKey, SavedKeys } from './journal-file.ts';

/** The hash `keys` is left out, because the others have all that it has. */
export const KINDS = ['state', 'orderQueues', 'open', 'parked', 'endings', 'marks', 'tried'] as const;
export type Kind = (typeof KINDS)[number];

/** Fields with their values, or members with their scores. In `parked`, the sortable id of an item with the rest of its record. */
export type Entries = Record<Kind, Map<string, string>>;

/** Names and values in turns. A removal has only the name, so that it repeats no error that was erased. */
export type Changes = {
  readonly set: Partial<Record<Kind, readonly string[]>>;
  readonly removed: Partial<Record<Kind, readonly string[]>>;
};

export const noEntries = (): Entries => Object.fromEntries(KINDS.map((kind) => [kind, new Map()])) as Entries;

export function addPairs(map: Map<string, string>, values: readonly string[]): Map<string, string> {
  for (let i = 0; i < values.length; i += 2) map.set(values[i] as string, values[i + 1] as string);
  return map;
}

function pairsOf(map: ReadonlyMap<string, string>): string[] {
  const values: string[] = [];
  for (const [name, value] of map) values.push(name, value);
  return values;
}

export const fieldsOf = (hash: SavedKey | undefined): Map<string, string> => addPairs(new Map(), hash?.values ?? []);

/** The first word of a member, and the rest. */
export function splitMember(member: string): [first: string, rest: string] {
  const at = member.indexOf(' ');
  return at < 0 ? [member, ''] : [member.slice(0, at), member.slice(at + 1)];
}

/** The order key that a parked item holds, or an empty text. */
export const keyOfParked = (rest: string): string => rest.split(' ', 2)[1] ?? '';

export function queuedIn(member: string): { readonly key: string; readonly id: string; readonly partition: number } {
  const [key = '', sortableId = '', partition] = member.split(' ');
  return { key, id: fromSortable(sortableId), partition: Number(partition) };
}

export function applyChanges(entries: Entries, { set, removed }: Changes): Entries {
  for (const kind of KINDS) {
    for (const name of removed[kind] ?? []) entries[kind].delete(name);
    addPairs(entries[kind], set[kind] ?? []);
  }
  return entries;
}

/** `before` is the result of an earlier call without it. */
export function changesTo(entries: Entries, before?: Changes): Changes {
  const changes: Record<keyof Changes, Partial<Record<Kind, string[]>>> = { set: {}, removed: {} };
  for (const kind of KINDS) {
    const former = before?.set[kind] ?? [];
    const fresh = former.length === 0 ? entries[kind] : new Map(entries[kind]);
    for (let i = 0; i < former.length; i += 2) {
      const name = former[i] as string;
      const value = fresh.get(name);
      if (value === undefined) (changes.removed[kind] ??= []).push(name);
      else if (value === former[i + 1]) fresh.delete(name);
    }
    if (fresh.size > 0) changes.set[kind] = pairsOf(fresh);
  }
  return changes;
}

const typeOf = (kind: string): SavedKey['type'] => (['state', 'tried', 'keys'].includes(kind) ? 'hash' : 'zset');

/** The keys as Redis has them. `queued` has the order key of each item of this partition that is in an order queue. */
export function savedKeysOf(entries: Entries, queued: ReadonlyMap<string, string>): SavedKeys {
  const keys = new Map(queued);
  const parked = new Map<string, string>();
  for (const [id, key] of entries.open.keys().map(splitMember)) if (key !== '') keys.set(id, key);
  for (const [sortableId, rest] of entries.parked) {
    parked.set(`${sortableId} ${rest}`, '0');
    if (keyOfParked(rest) !== '') keys.set(fromSortable(sortableId), keyOfParked(rest));
  }
  const filled = Object.entries({ ...entries, parked, keys }).filter(([, { size }]) => size > 0);
  return Object.fromEntries(filled.map(([kind, map]) => [kind, { type: typeOf(kind), values: pairsOf(map) }]));
}

/** `oldest` is `MAX_ID` if there is none. */
export type Unfinished = { readonly oldest: string; readonly count: number };

/** Each text begins with the id or the sortable id of an item, which can be in several lists. */
export function unfinishedIn(...lists: readonly Iterable<string>[]): Unfinished {
  const ids = new Set<string>();
  for (const list of lists) for (const member of list) ids.add(fromSortable(splitMember(member)[0]));
  return { oldest: ids.values().reduce((a, b) => (isAfter(a, b) ? b : a), MAX_ID), count: ids.size };
}

/** They describe keys that a rewound subscription lacks. */
const FIELDS_OF_OTHER_KEYS = ['filter', 'seeking', 'sweep', 'trial', 'withdrawn'];

/** A state that skips nothing without any other key: its position is before the oldest unfinished item, as after a `seek`. */
export function rewound(saved: SavedKey | undefined, { oldest, count }: Unfinished): SavedKeys {
  const state = fieldsOf(saved);
  const [pos, replay = '0'] = [state.get('pos'), state.get('replay')];
  for (const field of FIELDS_OF_OTHER_KEYS) state.delete(field);
  if (pos !== undefined && !isAfter(oldest, pos)) {
    state.set('pos', idBefore(oldest)).set('guessed', '1');
    state.set('passed', String(Math.max(0, Number(state.get('passed') ?? 0) - count)));
    if (state.get('own') === `${replay} ${pos}`) state.set('own', `${replay} ${idBefore(oldest)}`);
  }
  return state.size === 0 ? {} : { state: { type: 'hash', values: pairsOf(state) } };
}
