// Reads a large subscription in steps while consumers work, and makes one state of what it finds.
// "The journal's state of subscriptions" in src/archiver/README.md says why the order of the reads skips no item.
import {
  addPairs,
  type Entries,
  keyOfParked,
  noEntries,
  queuedIn,
  splitMember,
} from '../../format/subscription-entries.ts';
import { fromSortable, isAfter, NO_ID, sortable } from '../../../../model/log-id.ts';
import { type Keyspace, keysOfSubscription } from '../../../../redis/data/keys.ts';
import { checkConnection } from './archiver-store.ts';
import type { PartitionState } from './partition-state.ts';

/** Scores in `open`, see features/delivery/redis/states.lua. */
const [READY, DUE] = ['0', '-1'];
/** The endings that an unfinished item can have. Any other was written after the item was read. */
const WHILE_UNFINISHED = new Set(['done', 'unknown']);

/** An item in an order queue. */
type Queued = { readonly key: string; readonly isFirst: boolean };
export type Queues = {
  readonly members: Entries['orderQueues'];
  /** By partition and id. */
  readonly items: ReadonlyMap<number, ReadonlyMap<string, Queued>>;
};

export const NO_QUEUES: Queues = { members: new Map(), items: new Map() };

/** All methods throw the errors of ioredis, or `Interrupted`. */
export class SubscriptionScan {
  readonly #state: PartitionState;
  readonly #keys: ReturnType<typeof keysOfSubscription>;
  readonly #step: number;

  constructor(keyspace: Keyspace, state: PartitionState, name: string, entriesPerStep: number) {
    this.#state = state;
    this.#keys = keysOfSubscription(keyspace, state.partition, name);
    this.#step = entriesPerStep;
  }

  /** Before `entries` of each partition that they can have items of. `positions` must be from one moment before. */
  async queues(positions: ReadonlyMap<number, string>): Promise<Queues> {
    const members = new Map<string, string>();
    const items = new Map<number, Map<string, Queued>>();
    let lastKey = '';
    for (const member of await this.#members(this.#keys.orderQueues)) {
      const { key, id, partition } = queuedIn(member);
      if (isAfter(id, positions.get(partition) ?? id)) continue;
      members.set(member, '0');
      items.set(partition, (items.get(partition) ?? new Map()).set(id, { key, isFirst: key !== lastKey }));
      lastKey = key;
    }
    return { members, items };
  }

  /** `state` has the position that `queues` got. `home` are the queues of partition 0, and `own` those of this one. */
  async entries(state: Entries['state'], home: Queues, own: Queues): Promise<Entries> {
    const { partition } = this.#state;
    const entries = { ...noEntries(), state, orderQueues: new Map(own.members) };
    await this.#scan('zscan', this.#keys.open, entries.open);
    for (const record of await this.#members(this.#keys.parked)) entries.parked.set(...splitMember(record));
    await this.#scan('hscan', this.#keys.tried, entries.tried);
    for (const kind of ['endings', 'marks'] as const)
      for (const member of await this.#members(this.#keys[kind])) entries[kind].set(member, '0');
    giveEachItemOneState(entries, new Map([home, own].flatMap(({ items }) => [...(items.get(partition) ?? [])])));
    return entries;
  }

  /** Finds each entry that is there all the time, whatever happens to its score. */
  async #scan(command: 'zscan' | 'hscan', key: string, found: Map<string, string>): Promise<void> {
    let cursor = '0';
    do {
      const [next, values] = await this.#state.connection.redis[command](key, cursor, 'COUNT', this.#step);
      checkConnection(this.#state);
      addPairs(found, values);
      cursor = next;
    } while (cursor !== '0');
  }

  /** In their order, but read from the end: with an item of an order queue, it then finds all later ones. */
  async #members(key: string): Promise<string[]> {
    const found: string[] = [];
    for (let from = '+'; ; from = `(${found.at(-1)}`) {
      const some = await this.#state.connection.redis.zrange(key, from, '-', 'BYLEX', 'REV', 'LIMIT', 0, this.#step);
      checkConnection(this.#state);
      found.push(...some);
      if (some.length < this.#step) return found.toReversed();
    }
  }
}

/** An item that has moved during the reads was found in several states, or only with its attempts. */
function giveEachItemOneState(entries: Entries, queued: ReadonlyMap<string, Queued>): void {
  const { open, parked, tried, endings, state } = entries;
  const pos = state.get('pos') ?? NO_ID;
  const placed = new Set<string>();
  /** In an order queue, only the first item has the turn. One that has left its queue since would block it for ever. */
  const mayPlace = (id: string, key: string): boolean => {
    const inQueue = queued.get(id);
    return !isAfter(id, pos) && !placed.has(id) && (inQueue === undefined || (inQueue.isFirst && inQueue.key === key));
  };
  for (const [sortableId, rest] of parked) {
    const id = fromSortable(sortableId);
    if (mayPlace(id, keyOfParked(rest))) placed.add(id);
    else parked.delete(sortableId);
  }
  for (const member of open.keys()) {
    const [id, key] = splitMember(member);
    if (mayPlace(id, key)) placed.add(id);
    else open.delete(member);
  }
  for (const [id, { key, isFirst }] of queued) {
    if (isFirst && !placed.has(id)) open.set(`${id} ${key}`, READY);
    placed.add(id);
  }
  for (const id of tried.keys()) {
    if (isAfter(id, pos)) tried.delete(id);
    else if (!placed.has(id)) open.set(id, DUE);
  }
  for (const member of endings.keys()) {
    const [sortableId, outcome] = splitMember(member);
    const id = fromSortable(sortableId);
    const isUnread = isAfter(id, pos);
    if (isUnread ? outcome !== 'withdrawn' : placed.has(id) && !WHILE_UNFINISHED.has(outcome)) endings.delete(member);
    // A pull has passed an item that an operator had dropped.
    if (isUnread && outcome === 'dropped') endings.set(`${sortable(id)} withdrawn`, '0');
  }
}
