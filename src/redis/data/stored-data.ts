// Reads the layout of the data, and writes it where it is missing.
import type { Redis } from 'ioredis';
import { bucketsForMemory } from '../../model/index-size.ts';
import { allPartitions, type Shards } from './shards.ts';
import { holdWrites } from '../connection/connect.ts';
import type { StoreTarget } from '../connection/connection-options.ts';
import { reasonOf, type UnconfirmedReason } from '../connection/faults.ts';
import { readMemory } from '../connection/node-info.ts';
import type { DataLoss } from './data-loss.ts';
import {
  DATA_VERSION,
  decideLayout,
  describe,
  isMetaOf,
  isResizing,
  mayHaveOldDigests,
  type Meta,
  metaOf,
  NEW_DIGESTS,
  versionIn,
  wasResized,
} from './data-version.ts';
import { IMPORTING, type Layout, metaKey, partitionLockKey, sentinelLockKey, type StoredKeyspace } from './keys.ts';
import { addToMeta } from './meta-hash.ts';

/** `layout` is that in `metas`, the hashes of the partitions. Returns the layout that counts, or why the data cannot be used. */
export type FindOldLayout = (
  redis: Redis,
  prefix: string,
  metas: readonly Meta[],
  layout: Layout | null,
) => Promise<Layout | string | null>;

type StoredDataOptions = {
  readonly shards: Shards;
  readonly keyspace: StoredKeyspace;
  /** The layout for an empty Redis. */
  readonly whenEmpty: Layout;
  /** Whether an empty Redis gets more buckets than that if its memory can hold a larger index. */
  readonly fitsBuckets?: boolean | undefined;
  /** For data from before the Redis Cluster, which describes itself in another place. */
  readonly findOldLayout?: FindOldLayout | undefined;
  /** Where the data is or will be. */
  readonly kind: StoreTarget['kind'];
  /** Null in a Redis Cluster. */
  readonly loss: DataLoss | null;
  /** Gets what an operator should know. `warn`: items may be missing. */
  readonly notice: (level: 'info' | 'warn', text: string) => void;
};

type Found = { readonly partition: number; readonly meta: Meta; readonly lock: string | null };

export class StoredData {
  readonly #options: StoredDataOptions;
  /** The connections that `problemAt` has checked. After a reconnect, the same address could have other data. */
  readonly #checked = new WeakSet<object>();
  /** These two are remembered if the data vanishes. */
  #version = DATA_VERSION;
  #hasOldDigests = true;
  /** What `ops/redis/note.sh` has written, in seconds since 1970; 0 for never. Null until Redis has answered. */
  noted: { readonly backup: number; readonly drill: number } | null = null;

  constructor(options: StoredDataOptions) {
    this.#options = options;
  }

  /**
   * Gives the keyspace its layout. Returns null, or a sentence that says why this process cannot use the data. Call it again
   * from time to time, because the data can be replaced. Throws the errors of ioredis.
   */
  async check(): Promise<string | null> {
    const { shards, loss } = this.#options;
    const mismatch = await this.#checkLayout();
    if (mismatch === null) await loss?.check(shards.shardOf(0).commands);
    return mismatch;
  }

  async #checkLayout(): Promise<string | null> {
    const { keyspace } = this.#options;
    const found = await this.#readAll();
    const metas = found.map(({ meta }) => meta);
    this.#followResize(metas);
    const { layout } = keyspace;
    const newest = (field: string): number => Math.max(0, ...found.map(({ meta }) => Number(meta[field]) || 0));
    // The first partition has the notes. Without it, an old backup would look like none.
    if (found.some(({ partition }) => partition === 0))
      this.noted = { backup: newest('backup'), drill: newest('drill') };
    this.#noteFormat(metas);
    if (layout !== null && found.every(({ meta }) => isMetaOf(layout, meta))) return null;
    const decided = await this.#layoutOf(metas);
    if (typeof decided === 'string') return decided;
    const problem = layout === null ? await this.#importProblem(found) : null;
    if (problem !== null) return problem;
    if (layout !== null && decided !== null && !isMetaOf(layout, metaOf(decided))) {
      return `the data in Redis was replaced, and now has ${describe(decided)} instead of ${describe(layout)}: start again`;
    }
    const current = decided ?? layout ?? (await this.#createLayout(found));
    const missing = found.filter(({ partition, meta }) => partition < current.partitions && !isMetaOf(current, meta));
    const written = await Promise.all(missing.map(({ partition }) => this.#write(partition, current)));
    if (!written.every((meta) => isMetaOf(current, meta))) throw new Error('TRYAGAIN another layout was written');
    if (layout === null) this.#noticeDifference(current);
    keyspace.layout = current;
    return null;
  }

  /** Takes the new number of buckets once all partitions have it. An instance that ended instead could hold no webhooks. */
  #followResize(metas: readonly Meta[]): void {
    const { keyspace, notice } = this.#options;
    const sizes = new Set(metas.flatMap(({ buckets }) => buckets ?? []));
    const isResized = metas.some(wasResized);
    if (metas.some(isResizing) || (isResized && sizes.size > 1)) throw new Error('TRYAGAIN the index is being resized');
    const [buckets = 0] = [...sizes].map(Number);
    if (!isResized || keyspace.layout === null || buckets === keyspace.buckets) return;
    keyspace.resize(buckets);
    notice('info', `the index now has ${buckets} buckets`);
  }

  /** Returns why this connection cannot be used for saves, or null. In data with another layout, items would be misplaced. */
  async problemAt(redis: Redis, partition: number): Promise<UnconfirmedReason | null> {
    const { keyspace } = this.#options;
    const { stream } = redis;
    try {
      const meta = await redis.hgetall(metaKey(keyspace, partition));
      if (!isMetaOf(keyspace, meta)) return 'setup';
      if (mayHaveOldDigests(meta) && !this.#hasOldDigests) {
        // Other data was restored, and the waiting saves were prepared without its old digests.
        this.#hasOldDigests = true;
        return 'setup';
      }
    } catch (error) {
      return reasonOf(error as Error);
    }
    await this.#options.loss?.check(redis);
    this.#checked.add(stream);
    return null;
  }

  /** Whether `problemAt` has found no problem since this client was connected. */
  isCheckedAt = ({ stream }: Redis): boolean => this.#checked.has(stream);

  /** See `ItemStore.hasOldDigests`. */
  hasOldDigests = (): boolean => this.#hasOldDigests;

  /** Whether an optional file was in use, so that a lost one is noticed: without its API keys, the service would be open. */
  async wasUsed(file: string): Promise<boolean> {
    const { shards, keyspace } = this.#options;
    // HGETALL, because users.acl allows no other read of this key.
    return `used ${file}` in (await shards.shardOf(0).commands.hgetall(metaKey(keyspace, 0)));
  }

  async remember(file: string): Promise<void> {
    const { shards, keyspace } = this.#options;
    await shards.shardOf(0).commands.hsetnx(metaKey(keyspace, 0), `used ${file}`, '1');
  }

  async #importProblem(found: readonly Found[]): Promise<string | null> {
    const { shards, keyspace, kind } = this.#options;
    if (!shards.isCluster && (await shards.all[0]?.commands.exists(sentinelLockKey(keyspace))) === 1) {
      return 'the items are being moved to a Redis Cluster, or have been: set REDIS_CLUSTER';
    }
    if (kind !== 'migrating' && found.some(({ lock }) => lock === IMPORTING)) {
      return 'items are still being imported from a Sentinel set: set REDIS_SENTINELS until the import has ended';
    }
    return null;
  }

  /** Skips shards that do not respond, because a shard without a master must not keep instances from starting. */
  async #readAll(): Promise<Found[]> {
    const { shards, keyspace } = this.#options;
    const reads = await Promise.allSettled(
      allPartitions({ partitions: keyspace.possiblePartitions }).map(async (partition) => {
        const { commands } = shards.shardOf(partition);
        holdWrites(commands);
        const [meta, lock] = await Promise.all([
          commands.hgetall(metaKey(keyspace, partition)),
          // Only the start depends on it.
          keyspace.layout === null ? commands.get(partitionLockKey(keyspace, partition)) : null,
        ]);
        return { partition, meta, lock };
      }),
    );
    const found = reads.flatMap((read) => (read.status === 'fulfilled' ? [read.value] : []));
    const [first] = reads;
    if (found.length === 0 && first?.status === 'rejected') throw first.reason;
    return found;
  }

  async #layoutOf(metas: readonly Meta[]): Promise<Layout | string | null> {
    const { shards, keyspace, kind, findOldLayout } = this.#options;
    const layout = decideLayout(metas);
    const [shard] = shards.all;
    if (typeof layout === 'string' || kind === 'cluster' || shard === undefined || !findOldLayout) return layout;
    return findOldLayout(shard.commands, keyspace.prefix, metas, layout);
  }

  /** Every partition must respond first, because a silent one could have data with another layout. */
  async #createLayout(found: readonly Found[]): Promise<Layout> {
    const { whenEmpty } = this.#options;
    const responding = new Set(found.map(({ partition }) => partition));
    if (!allPartitions(whenEmpty).every((partition) => responding.has(partition))) {
      throw new Error('CLUSTERDOWN some partitions do not respond');
    }
    await this.#noticeOthers();
    // All instances use what the first one writes here.
    const meta = await this.#write(0, await this.#fitted(), true);
    this.#noteFormat([meta]);
    return { partitions: Number(meta['partitions']), buckets: Number(meta['buckets']) };
  }

  async #fitted(): Promise<Layout> {
    const { shards, whenEmpty, fitsBuckets } = this.#options;
    if (fitsBuckets !== true) return whenEmpty;
    const memories = await Promise.all(shards.all.map(({ commands }) => readMemory(commands)));
    const limitBytes = memories.reduce((sum, memory) => sum + memory.limitBytes, 0);
    return { ...whenEmpty, buckets: bucketsForMemory(limitBytes, whenEmpty.partitions, whenEmpty.buckets) };
  }

  #write(partition: number, layout: Layout, hasNewDigests = !this.#hasOldDigests): Promise<Meta> {
    const { shards, keyspace } = this.#options;
    const fields = { ...metaOf(layout, this.#version), ...(hasNewDigests && NEW_DIGESTS) };
    return addToMeta(shards.shardOf(partition).commands, metaKey(keyspace, partition), fields);
  }

  #noteFormat(metas: readonly Meta[]): void {
    const present = metas.filter((meta) => versionIn(meta) > 0);
    if (present.length === 0) return;
    this.#version = Math.max(DATA_VERSION, ...present.map(versionIn));
    this.#hasOldDigests = present.some(mayHaveOldDigests);
  }

  #noticeDifference(layout: Layout): void {
    const { whenEmpty, fitsBuckets, notice } = this.#options;
    if (layout.partitions === whenEmpty.partitions && (fitsBuckets === true || layout.buckets === whenEmpty.buckets))
      return;
    notice('info', `the data has ${describe(layout)}; PARTITIONS and INDEX_BUCKETS are for an empty Redis only`);
  }

  /** A wrong prefix or database looks like a first start, and every duplicate would be saved again. */
  async #noticeOthers(): Promise<void> {
    const { shards, keyspace, notice } = this.#options;
    // A provider can refuse INFO.
    const infos = await Promise.all(shards.all.map(({ commands }) => commands.info('keyspace').catch(() => '')));
    const keys = infos
      .join()
      .matchAll(/^db\d+:keys=(\d+)/gm)
      .reduce((sum, [, count]) => sum + Number(count), 0);
    if (keys === 0) return;
    notice(
      'warn',
      `no items yet with REDIS_KEY_PREFIX="${keyspace.prefix}", but Redis has ${keys} other keys: if items are missing, correct the prefix, or the database in REDIS_URL`,
    );
  }
}
