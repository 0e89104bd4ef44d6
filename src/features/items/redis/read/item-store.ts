// Reads items from Redis.
import type { Redis } from 'ioredis';
import pLimit from 'p-limit';
import type { Identity } from '../../../../model/content.ts';
import { ServiceFailure } from '../../../../model/errors.ts';
import { type ExpiredItem, expiredItemAt, type Item } from '../../../../model/item.ts';
import { idOf, isBefore, type ItemPosition, positionOf } from '../../../../model/log-id.ts';
import type { ItemCounts, ItemPage, ItemStore, ListCursor, ListOptions, ListOrder } from '../../../../model/ports.ts';
import { retryUntil } from '../../../../model/retry.ts';
import type { StorageReport } from '../../../status/report.ts';
import { reasonOf } from '../../../../redis/connection/faults.ts';
import { parseInfo } from '../../../../redis/connection/node-info.ts';
import { readExpiredOf, itemOf, sourceIn } from '../../../../redis/data/stream-entry.ts';
import { checkBuckets } from '../../../../redis/data/kept-counts.ts';
import { countsKey, indexKey, itemsKey, ownItemsKey, partitionOf, placementOf } from '../../../../redis/data/keys.ts';
import { spaceOf } from '../../../../model/space.ts';
import { allPartitions, readEach, type Shards } from '../../../../redis/data/shards.ts';
import { listItems } from './item-list.ts';
import { type Logs, readSome } from './read-log.ts';

/** A page takes up to 16 MiB while it is read. */
const MAX_LISTINGS = 4;
export const MAX_WAITING_LISTINGS = 200;
/** Each can have the size of the largest content. */
const SINGLE_READS_AT_ONCE = 16;

export class RedisItemStore implements ItemStore {
  readonly hasOldDigests: () => boolean;
  readonly #shards: Shards;
  readonly #logs: Logs;
  readonly #retryForMs: number;
  readonly #listings = pLimit(MAX_LISTINGS);

  /** `retryForMs`: how long to retry, such as during a failover. */
  constructor(shards: Shards, logs: Logs, retryForMs: number, hasOldDigests = () => true) {
    this.hasOldDigests = hasOldDigests;
    this.#logs = logs;
    this.#shards = shards;
    this.#retryForMs = retryForMs;
  }

  async find(position: ItemPosition, space?: string): Promise<Item | ExpiredItem | null> {
    const { partition } = position;
    if (partition >= this.#shards.keyspace.partitions) return null;
    const entry = await this.#readIn(partition, (redis) => this.#logs.at(redis, { partition, id: idOf(position) }));
    const isVisible = entry !== null && (space === undefined || spaceOf(sourceIn(entry[1])) === space);
    if (isVisible) return itemOf(entry, partition);
    // Also for items of other spaces, so that both take the same time.
    const expired = await this.#readIn(partition, (redis) => readExpiredOf(redis, this.#shards.keyspace, partition));
    return isBefore(expired, position) ? null : expiredItemAt(position);
  }

  /** Like `find` for the first of these positions of a partition: for at least one, and for as many as take little memory. */
  async findSome(partition: number, positions: readonly ItemPosition[]): Promise<(Item | ExpiredItem | null)[]> {
    const log = itemsKey(this.#shards.keyspace, partition);
    const entries = await this.#readIn(partition, (redis) =>
      readSome(redis, log, positions.map(idOf), SINGLE_READS_AT_ONCE),
    );
    return Promise.all(
      entries.map(async (entry, i) => (entry ? itemOf(entry, partition) : this.find(positions[i] as ItemPosition))),
    );
  }

  async lookup(identity: Identity): Promise<Item | ExpiredItem | null> {
    const { keyspace } = this.#shards;
    const partition = partitionOf(keyspace, identity);
    let missing: string | null = null;
    for (;;) {
      const [id] = await this.#readIn(partition, (redis) =>
        Promise.all([
          redis.hget(indexKey(keyspace, partition, placementOf(keyspace, identity).bucket), identity.digest),
          keyspace.archived?.has(partition) === true && checkBuckets(redis, keyspace, partition, keyspace.buckets),
        ]),
      );
      if (id === null) return null;
      const item = await this.find(positionOf(id, partition));
      if (item !== null) return item;
      // The item was erased meanwhile and may have been saved again. Read the index once more.
      if (id === missing) throw new Error(`the index names item ${id}-${partition}, which the log does not have`);
      missing = id;
    }
  }

  async list(from: ListCursor | ListOrder, limit: number, options: ListOptions = {}): Promise<ItemPage> {
    // The wait for a turn counts.
    const deadlineMs = performance.now() + this.#retryForMs;
    return this.inTurn(async () => {
      if (options.isWanted?.() === false) return { items: [], next: null };
      return this.retried(() => listItems(this.#shards, this.#logs, from, limit, options), deadlineMs);
    });
  }

  /** Runs the reading of a page when few others are being read. */
  async inTurn<T>(readPage: () => Promise<T>): Promise<T> {
    if (this.#listings.pendingCount >= MAX_WAITING_LISTINGS) {
      throw new ServiceFailure('overloaded', 'too many listings wait');
    }
    return this.#listings(readPage);
  }

  async counts(): Promise<ItemCounts> {
    const { archived: _, forgotten: __, ...counts } = await this.retried(() => readCounts(this.#shards));
    return counts;
  }

  #readIn<T>(partition: number, read: (redis: Redis) => Promise<T>): Promise<T> {
    return this.retried(() => read(this.#shards.shardOf(partition).pages));
  }

  /** Repeats a read through a failover. Throws `ServiceFailure`. */
  async retried<T>(attempt: () => Promise<T>, deadlineMs = performance.now() + this.#retryForMs): Promise<T> {
    try {
      return await retryUntil(deadlineMs, attempt, (error) => reasonOf(error) !== 'other');
    } catch (error) {
      if (error instanceof ServiceFailure) throw error;
      throw new ServiceFailure('store-unavailable', `cannot read: ${reasonOf(error as Error)}`, { cause: error });
    }
  }
}

const COUNTED = ['saved', 'duplicates', 'replayed', 'deleted', 'archived', 'expired', 'own', 'forgottenItems'];

/** Adds up the counts of all partitions, without the service's own items. `archived` are stored, but not in Redis. Throws the errors of ioredis. */
async function readCounts(shards: Shards): Promise<ItemCounts & Record<'archived' | 'forgotten', number>> {
  const { keyspace } = shards;
  const replies = await readEach(shards, 'commands', allPartitions(keyspace), async (redis, partition) => {
    const [counts, inRedis] = await Promise.all([
      redis.hmget(countsKey(keyspace, partition), ...COUNTED),
      redis.xlen(itemsKey(keyspace, partition)),
    ]);
    const [expiredUpTo, own] = [counts[5] ?? null, Number(counts[6] ?? 0)];
    const afterMs = expiredUpTo !== null && own > 0 ? `(${positionOf(expiredUpTo, partition).ms}` : null;
    const ownStored = afterMs === null ? own : await redis.zcount(ownItemsKey(keyspace, partition), afterMs, '+inf');
    return { counts, inRedis, own, ownStored, hasExpired: expiredUpTo !== null };
  });
  const total = { saved: 0, duplicates: 0, replayed: 0, deleted: 0, stored: 0, archived: 0, expired: 0, forgotten: 0 };
  for (const { counts, inRedis, own, ownStored, hasExpired } of replies) {
    const [saved = 0, duplicates = 0, replayed = 0, deleted = 0, archived = 0] = counts.map(Number);
    const stored = Math.max(0, inRedis + archived - ownStored);
    total.archived += Math.min(archived, stored);
    total.saved += saved - own;
    total.duplicates += duplicates;
    total.replayed += replayed;
    total.deleted += deleted;
    total.stored += stored;
    // Items may be saved or erased between the two reads.
    const expired = hasExpired ? Math.max(0, saved - own - deleted - stored) : 0;
    total.expired += expired;
    // The number of forgotten items includes the service's own.
    total.forgotten += Math.min(expired, Number(counts[7] ?? 0));
  }
  return total;
}

/** The memory use of all masters. Throws the errors of ioredis. */
export async function readStorage(
  shards: Shards,
  retentionMs: number | null,
  forgetAfterMs?: number,
): Promise<StorageReport> {
  const [{ stored, archived, expired, forgotten }, archive, ...infos] = await Promise.all([
    readCounts(shards),
    shards.shardOf(0).commands.hget(countsKey(shards.keyspace, 0), 'archive'),
    ...shards.all.map(({ commands }) => Promise.all([commands.info('memory'), commands.info('keyspace')])),
  ]);
  const fields = infos.map(([memory]) => parseInfo(memory));
  const expiring = infos.flatMap(([, databases]) => [...databases.matchAll(/,expires=(\d+)/g)]);
  const sum = (name: string): number => fields.reduce((bytes, each) => bytes + Number(each.get(name) ?? 0), 0);
  return {
    items: stored,
    archived,
    hasArchive: archive !== null,
    expired,
    usedBytes: sum('used_memory'),
    dataBytes: sum('used_memory_dataset'),
    limitBytes: sum('maxmemory') || null,
    retentionMs,
    layout: { partitions: shards.keyspace.partitions, buckets: shards.keyspace.buckets },
    expiringKeys: expiring.reduce((keys, [, count]) => keys + Number(count), 0),
    ...(forgetAfterMs !== undefined && { forgetAfterMs }),
    ...(forgotten > 0 && { forgotten }),
  };
}
