// Polls the tail of each partition, which is its last confirmed entry. All readers of the feed share the tails and the reads.
import { readFileSync } from 'node:fs';
import pLimit from 'p-limit';
import { idOf, positionOf, type StreamPosition } from '../../../../model/log-id.ts';
import { PollLoop } from '../../../../lib/poll-loop.ts';
import { reasonOf } from '../../../../redis/connection/faults.ts';
import { ConfirmedScript } from '../../../../redis/confirm/confirmed-script.ts';
import { withIds } from '../../../../redis/data/ids-in-lua.ts';
import { countsKey, feedMarkKey, itemsKey } from '../../../../redis/data/keys.ts';
import { allPartitions, type Shard, type Shards } from '../../../../redis/data/shards.ts';
import { readExpired, readExpiredOf, type StreamEntry } from '../../../../redis/data/stream-entry.ts';
import { type Logs, MAX_ENTRIES_PER_READ, redisLogs, wholeEntry } from './read-log.ts';

const TAIL_SCRIPT = withIds(readFileSync(new URL('feed-tail.lua', import.meta.url), 'utf8'));
// Without metrics: this runs 20 times a second and would hide failed commits.
const UNOBSERVED = { acknowledged: () => {}, unconfirmed: () => {} };
const POLL_INTERVAL_MS = 50;
const MIN_ENTRIES_PER_READ = 16;
/** Small entries are read in greater numbers, up to about this size. A slow consumer keeps them in memory. */
const USUAL_LENGTH_PER_READ = 65_536;
/** Bytes of content per read; a single item may exceed it. */
const BYTES_PER_READ = 1_048_576;
/** Keeps the output buffer in Redis far below its limit of 256 MB. */
const READS_AT_ONCE = 8;

/** Entries of a partition. `isLast`: no entries are left before its tail. `expired`: see `readExpiredOf`. */
type FeedPart = {
  readonly entries: readonly StreamEntry[];
  readonly isLast: boolean;
  readonly tail: StreamPosition;
  readonly expired: StreamPosition | null;
};

/**
 * The tail of a partition, and its count of saved items at that time. Valid for one connection only, because a new one may
 * lead to another master.
 */
type Known = { readonly saved: string; readonly tail: StreamPosition; readonly connection: object };

function entriesPerReadAfter(entries: readonly StreamEntry[]): number {
  let length = 0;
  for (const [, fields] of entries) for (const field of fields) length += field.length;
  const fitting = Math.floor((USUAL_LENGTH_PER_READ * entries.length) / length);
  return Math.max(MIN_ENTRIES_PER_READ, Math.min(fitting, MAX_ENTRIES_PER_READ));
}

/** Confirms new items like a save, and reads them on the same connection. */
export class FeedTails {
  readonly #shards: Shards;
  readonly #logs: Logs;
  readonly #script = new ConfirmedScript(TAIL_SCRIPT, UNOBSERVED);
  readonly #limited = pLimit(READS_AT_ONCE);
  readonly #reading = new Map<string, Promise<FeedPart | null>>();
  readonly #known = new Map<number, Known>();
  /** When the last successful poll of a shard began (monotonic). */
  readonly #polledAtMs = new WeakMap<Shard, number>();
  readonly #polling = new Set<Shard>();
  readonly #waiting = new Set<() => void>();
  #entriesPerRead = MIN_ENTRIES_PER_READ;
  #users = 0;
  #polls: PollLoop | undefined;
  #isClosed = false;

  constructor(shards: Shards, logs = redisLogs(shards.keyspace)) {
    this.#logs = logs;
    this.#shards = shards;
  }

  /** Null for partitions whose last entry is not confirmed. */
  get all(): readonly (StreamPosition | null)[] {
    return allPartitions(this.#shards.keyspace).map((partition) => this.#knownOf(partition)?.tail ?? null);
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Ends all readers, and accepts no new ones. */
  close(): void {
    this.#isClosed = true;
    this.#polls?.close();
    this.wake();
  }

  /** Polls for new items until every caller has called `release`. */
  use(): void {
    // No shard waits for another one.
    const pollAll = async (): Promise<void> => this.#shards.all.forEach((shard) => void this.poll(shard));
    if (this.#users++ === 0) this.#polls = new PollLoop(pollAll, POLL_INTERVAL_MS);
  }

  release(): void {
    if (--this.#users === 0) this.#polls?.close();
    this.wake();
  }

  /** Whether every shard was polled since then, and the last entry of each partition is known. */
  areCheckedSince(sinceMs: number): boolean {
    return this.#shards.all.every((shard) => (this.#polledAtMs.get(shard) ?? 0) > sinceMs) && !this.all.includes(null);
  }

  /** The result of a poll that starts after this call; null after the timeout. */
  async fresh(timeoutMs: number): Promise<readonly (StreamPosition | null)[] | null> {
    const calledMs = performance.now();
    for (;;) {
      if (this.areCheckedSince(calledMs)) return this.all;
      if (performance.now() >= calledMs + timeoutMs || this.#isClosed) return null;
      await this.change(POLL_INTERVAL_MS);
    }
  }

  /** Resolves when there are new items, on `wake`, or after `ms`. */
  change(ms: number): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    const done = (): void => {
      clearTimeout(timer);
      this.#waiting.delete(done);
      resolve();
    };
    const timer = setTimeout(done, ms);
    this.#waiting.add(done);
    return promise;
  }

  wake(): void {
    for (const done of this.#waiting) done();
  }

  /** Looks for new items, unless a poll of this shard is already running. Never throws if Redis fails. */
  async poll(shard: Shard): Promise<void> {
    if (this.#polling.has(shard)) return;
    this.#polling.add(shard);
    const startedMs = performance.now();
    try {
      const behind = await this.#behind(shard);
      if (behind.length === 0 || (await this.#confirm(shard, behind))) this.#polledAtMs.set(shard, startedMs);
      if (behind.length > 0) this.wake();
    } catch {
      // The next poll tries again.
    } finally {
      this.#polling.delete(shard);
    }
  }

  /** The newest expired item of each partition; empty if the store does not respond. */
  expired(): Promise<readonly (StreamPosition | null)[]> {
    return readExpired(this.#shards).catch(() => []);
  }

  /**
   * The next entries of a partition up to its tail, a few at a time. Null if the read failed or the connection changed.
   * Concurrent equal reads share one reply.
   */
  async read(partition: number, after: StreamPosition | null): Promise<FeedPart | null> {
    const known = this.#knownOf(partition);
    if (known === null) return null;
    const first = after === null ? '-' : `(${idOf(after)}`;
    const name = `${partition} ${first} ${known.saved}`;
    const shared = this.#reading.get(name);
    if (shared !== undefined) return shared;
    const reading = this.#limited(() => this.#range(partition, first, known)).finally(() => this.#reading.delete(name));
    this.#reading.set(name, reading);
    return reading;
  }

  async #range(partition: number, first: string, known: Known): Promise<FeedPart | null> {
    const { tail } = known;
    const last = idOf(tail);
    const count = this.#entriesPerRead;
    const range = { partition, order: 'asc', first, last, count, maxBytes: BYTES_PER_READ } as const;
    try {
      const { keyspace } = this.#shards;
      const { redis } = this.#shards.shardOf(partition).feeds;
      if (redis.stream !== known.connection) return null;
      // The log first: if entries are missing there, the mark that is read afterwards shows that they have expired.
      const part = await this.#logs.part(redis, range);
      const expired = await readExpiredOf(redis, keyspace, partition);
      const entries: StreamEntry[] = [];
      for (const read of part.entries) {
        const entry = read.length === 2 ? read : await wholeEntry(this.#logs, redis, partition, read);
        if (entry !== null) entries.push(entry);
      }
      if (entries.length > 0) this.#entriesPerRead = entriesPerReadAfter(entries);
      return redis.stream === known.connection ? { entries, isLast: part.isLast, tail, expired } : null;
    } catch {
      return null;
    }
  }

  #knownOf(partition: number): Known | null {
    const known = this.#known.get(partition) ?? null;
    try {
      const { redis } = this.#shards.shardOf(partition).feeds;
      return known?.connection === redis.stream ? known : null;
    } catch {
      return null;
    }
  }

  /** The partitions with new items since the last poll. */
  async #behind(shard: Shard): Promise<number[]> {
    const partitions = this.#shards.partitionsOf(shard);
    const reads = shard.feeds.redis.pipeline();
    for (const partition of partitions) reads.hget(countsKey(this.#shards.keyspace, partition), 'saved');
    const replies = (await reads.exec()) as [error: Error | null, saved: string | null][];
    return partitions.filter((partition, i) => {
      const [error, saved] = replies[i] as (typeof replies)[number];
      // A moved partition must not fail the poll: the script skips it, and confirms the others.
      if (error !== null && reasonOf(error) !== 'moved') throw error;
      return error !== null || (saved ?? '0') !== this.#knownOf(partition)?.saved;
    });
  }

  async #confirm({ feeds }: Shard, behind: readonly number[]): Promise<boolean> {
    const args = behind.flatMap((one) =>
      [feedMarkKey, itemsKey, countsKey].map((key) => key(this.#shards.keyspace, one)),
    );
    const connection = feeds.redis.stream;
    const result = await this.#script.run(feeds, { keys: [], args });
    if (result.kind !== 'confirmed' || feeds.redis.stream !== connection) return false;
    const tails = result.reply as ([saved: string, id: string] | [])[];
    tails.forEach((tail, i) => {
      if (tail.length === 0) return;
      const [saved, id] = tail;
      const partition = behind[i] as number;
      this.#known.set(partition, { saved, tail: positionOf(id, partition), connection });
    });
    return tails.every(({ length }) => length > 0);
  }
}
