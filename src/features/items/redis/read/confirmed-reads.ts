// Confirms a "not found" like a save, and so the end of a list: a master that has been replaced lacks the newest items.
import type { Identity } from '../../../../model/content.ts';
import { ServiceFailure } from '../../../../model/errors.ts';
import type { ExpiredItem, Item } from '../../../../model/item.ts';
import { type ItemPosition, parseItemId, type StreamPosition } from '../../../../model/log-id.ts';
import type { ItemCounts, ItemPage, ItemStore, ListCursor, ListOptions, ListOrder } from '../../../../model/ports.ts';
import { retryUntil } from '../../../../model/retry.ts';
import { type Keyspace, partitionOf } from '../../../../redis/data/keys.ts';
import { allPartitions } from '../../../../redis/data/shards.ts';
import type { MasterProofs } from './master-proofs.ts';

export type ProofDeps = { readonly proofs: MasterProofs; readonly keyspace: Keyspace; readonly deadlineMs: number };

/** The last items of an ascending list wait only for this part of the deadline, because they can be returned without a proof. */
const SHARE_FOR_LAST_PAGE = 1 / 4;

export const unconfirmed = (): ServiceFailure =>
  new ServiceFailure('store-unavailable', 'the replicas do not confirm that the master has all items');

/** Reads after a proof, and again if the connection has changed meanwhile. Undefined if there is no proof in time. */
async function tryProven<T>(
  { proofs, deadlineMs }: ProofDeps,
  partitions: readonly number[],
  sinceMs: number,
  read: () => Promise<T>,
): Promise<T | undefined> {
  while (await proofs.obtain(partitions, sinceMs, sinceMs + deadlineMs)) {
    const result = await read();
    if (proofs.hold(partitions, sinceMs)) return result;
  }
  return undefined;
}

export async function proven<T>(...args: Parameters<typeof tryProven<T>>): Promise<T> {
  const result = await tryProven(...args);
  if (result === undefined) throw unconfirmed();
  return result;
}

/** An item that is found needs no proof, so it can be read without replicas. */
export class ConfirmedItems implements ItemStore {
  readonly unconfirmed: ItemStore;
  readonly #deps: ProofDeps;

  constructor(items: ItemStore, deps: ProofDeps) {
    this.unconfirmed = items;
    this.#deps = deps;
  }

  hasOldDigests(): boolean {
    return this.unconfirmed.hasOldDigests();
  }

  async find(position: ItemPosition, space?: string): Promise<Item | ExpiredItem | null> {
    if (position.partition >= this.#deps.keyspace.partitions) return null;
    return this.#one(position.partition, () => this.unconfirmed.find(position, space));
  }

  async lookup(identity: Identity): Promise<Item | ExpiredItem | null> {
    return this.#one(partitionOf(this.#deps.keyspace, identity), () => this.unconfirmed.lookup(identity));
  }

  async list(from: ListCursor | ListOrder, limit: number, options: ListOptions = {}): Promise<ItemPage> {
    const sinceMs = performance.now();
    const { keyspace, deadlineMs } = this.#deps;
    // It throws until the instance knows the layout of the data.
    const all = await retryUntil(
      sinceMs + deadlineMs,
      async () => allPartitions(keyspace),
      () => true,
    );
    const read = () => this.unconfirmed.list(from, limit, options);
    const { order, positions } = typeof from === 'string' ? { order: from, positions: [] } : from;
    // Downwards, no later page would have what this one skips.
    if (order === 'desc') return proven(this.#deps, all, sinceMs, read);
    // The page is read again after the proof, because all waiting pages together would take too much memory.
    let page: ItemPage | undefined = await read();
    const { untilMs = Infinity, isWanted } = options;
    const isCut = untilMs < Infinity && page.items.some(({ createdAt }) => Date.parse(createdAt) >= untilMs);
    if ((page.next !== null && !isCut) || isWanted?.() === false) return page;
    const needsProof = isCut || page.items.length === 0;
    page = undefined;
    if (needsProof) return proven(this.#deps, all, sinceMs, read);
    const soon = { ...this.#deps, deadlineMs: SHARE_FOR_LAST_PAGE * deadlineMs };
    return (await tryProven(soon, all, sinceMs, read)) ?? withoutEnd(await read(), all, positions);
  }

  counts(): Promise<ItemCounts> {
    return this.unconfirmed.counts();
  }

  async #one<T>(partition: number, read: () => Promise<T | null>): Promise<T | null> {
    const sinceMs = performance.now();
    return (await read()) ?? proven(this.#deps, [partition], sinceMs, read);
  }
}

/** Gives an ascending page a cursor, so that only the next request can say that the list has ended. */
function withoutEnd(page: ItemPage, partitions: readonly number[], from: ListCursor['positions']): ItemPage {
  const positions: (StreamPosition | null)[] = partitions.map((partition) => from[partition] ?? null);
  for (const { id } of page.items) {
    const { partition, ms, seq } = parseItemId(id) as ItemPosition;
    positions[partition] = { ms, seq };
  }
  return { ...page, next: page.next ?? { order: 'asc', positions } };
}
