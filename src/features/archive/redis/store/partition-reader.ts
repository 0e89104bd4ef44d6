// Reads a partition for the archiver, on the connection that confirmed its state. So nothing is archived that a failover removes.
import type { Redis } from 'ioredis';
import { compareIds, type IdRange, isAfter, isIn, latest } from '../../../../model/log-id.ts';
import type { ItemKey, ItemToWrite } from '../../format/line.ts';
import { possibleDigests } from '../../../../model/content.ts';
import { digestHintIn, plainBytes, withDecompressed } from '../../../../redis/data/compression.ts';
import { archiveKeys, countsKey, itemsKey, type Keyspace } from '../../../../redis/data/keys.ts';
import { rawEntry, savedItem, sourceIn, type StoredEntry } from '../../../../redis/data/stream-entry.ts';
import { archivedItemOf } from '../archived-entry.ts';
import { Catalog } from '../catalog.ts';
import { existing, indexedIds, indexEntries, isIndexed } from '../index-entries.ts';
import { readWatermarks } from '../watermarks.ts';
import { checkConnection } from './archiver-store.ts';
import type { PartitionState } from './partition-state.ts';

/** Replies count as memory of Redis, so they stay small. */
const BYTES_PER_READ = 512 * 1024;
/** Small items come in batches, and each read waits for Redis twice. */
const MAX_ENTRIES_PER_READ = 128;
const FIRST_ENTRIES_PER_READ = 8;
/** A file can end only after a read, so large items that follow small ones would make it huge. The rest is read again. */
const MAX_UNPACKED_BYTES = 4 * 1024 * 1024;

/** An item of the log. Its content is unpacked only for a call of `use`, which must not keep it. */
export type LogItem = ItemKey & { readonly unpack: <T>(use: (item: ItemToWrite) => T) => T };

const bytesOf = ([, fields]: StoredEntry): number => fields.reduce((sum, { length }) => sum + length, 0);
const NO_CONTENT = Buffer.alloc(0);
const contentOf = ([, fields]: StoredEntry): Buffer => fields[1] ?? NO_CONTENT;
const unpackedBytesOf = (entry: StoredEntry): number =>
  bytesOf(entry) - contentOf(entry).length + plainBytes(contentOf(entry));

/** How many such entries the next read takes. A small file must not be exceeded by much. */
function countLike(entries: readonly StoredEntry[], fileBytes: number): number {
  const unpackedBytes = Math.min(MAX_UNPACKED_BYTES, Math.max(BYTES_PER_READ, fileBytes / 4));
  const counts = entries.map((entry) =>
    Math.min(BYTES_PER_READ / bytesOf(entry), unpackedBytes / unpackedBytesOf(entry)),
  );
  return Math.ceil(Math.min(MAX_ENTRIES_PER_READ, ...counts));
}

function firstOnesOf(stored: readonly StoredEntry[]): readonly StoredEntry[] {
  let bytes = 0;
  const lastOne = stored.findIndex((entry) => (bytes += unpackedBytesOf(entry)) >= MAX_UNPACKED_BYTES);
  return lastOne === -1 ? stored : stored.slice(0, lastOne + 1);
}

/** All methods throw the errors of ioredis, or `Interrupted`. */
export class PartitionReader {
  readonly catalog: Catalog;
  readonly #state: PartitionState;
  readonly #keyspace: Keyspace;
  readonly #redis: Redis;

  constructor(keyspace: Keyspace, state: PartitionState) {
    this.#state = state;
    this.#keyspace = keyspace;
    this.#redis = state.connection.redis;
    this.catalog = new Catalog(this.#redis, keyspace, state.partition);
  }

  /** The items that the log has in a range, a few at a time. `last` is the id up to which it has been read. */
  async *items(
    { after, last }: IdRange,
    fileBytes = Infinity,
  ): AsyncGenerator<{ readonly items: LogItem[]; readonly last: string }> {
    let count = FIRST_ENTRIES_PER_READ;
    for (let read = after; isAfter(last, read);) {
      const stored = await this.#redis.xrangeBuffer(this.#log, `(${read}`, last, 'COUNT', count);
      const entries = firstOnesOf(stored);
      const items = await this.#itemsOf(entries);
      checkConnection(this.#state);
      const isAll = entries.length === stored.length && stored.length < count;
      read = isAll ? last : (entries.at(-1) as StoredEntry)[0].toString();
      yield { items: items.filter((item) => item !== null), last: read };
      count = countLike(stored, fileBytes);
    }
  }

  /** The id up to which entries have left the log by now. Read it after the items, to know whether some were missing. */
  async left(): Promise<string> {
    const { expired, trimmed } = await readWatermarks(this.#redis, this.#keyspace, this.#state.partition);
    checkConnection(this.#state);
    return latest(expired, trimmed);
  }

  /** The same without expired entries. */
  async trimmed(): Promise<string> {
    const { trimmed } = await readWatermarks(this.#redis, this.#keyspace, this.#state.partition);
    checkConnection(this.#state);
    return trimmed;
  }

  /** The first keys that the index has in a range. It reads the whole index of the partition. */
  async indexedKeys(range: IdRange, maxKeys = Number.POSITIVE_INFINITY): Promise<ItemKey[]> {
    const firstOf = (keys: ItemKey[]): ItemKey[] => keys.toSorted((a, b) => compareIds(a.id, b.id)).slice(0, maxKeys);
    let found: ItemKey[] = [];
    for await (const keys of this.index()) {
      found.push(...keys.filter(({ id }) => isIn(id, range)));
      if (found.length > 2 * maxKeys) found = firstOf(found);
    }
    return firstOf(found);
  }

  async *index(): AsyncGenerator<ItemKey[]> {
    yield* indexEntries(this.#redis, this.#keyspace, this.#state.partition);
    checkConnection(this.#state);
  }

  /** Those that are not erased. */
  async existing(keys: readonly ItemKey[]): Promise<ItemKey[]> {
    const found = await existing(this.#redis, this.#keyspace, keys);
    checkConnection(this.#state);
    return found;
  }

  /** The number of erasures by now. */
  async deleted(): Promise<number> {
    return Number(await this.#redis.hget(countsKey(this.#keyspace, this.#state.partition), 'deleted'));
  }

  /** Ids of erased items that the archive lists, and whose bytes may still be in a file. */
  async erasuresToSweep(maxIds: number): Promise<string[]> {
    return this.#redis.srandmember(archiveKeys(this.#keyspace, this.#state.partition).sweep, maxIds);
  }

  get #log(): string {
    return itemsKey(this.#keyspace, this.#state.partition);
  }

  /** One call checks the likeliest digest of each entry. Null stands for an item that was erased meanwhile. */
  async #itemsOf(entries: readonly StoredEntry[]): Promise<(LogItem | null)[]> {
    if (entries.length === 0) return [];
    const { partition } = this.#state;
    const likely = entries.map((entry) =>
      itemWith(entry, partition, digestHintIn(contentOf(entry)) ?? digestsOf(entry)[0]),
    );
    const digests = likely.map(({ digest }) => digest);
    const ids = await indexedIds(this.#redis, this.#keyspace, partition, digests);
    if (likely.every(({ id }, i) => id === ids[i])) return likely;
    return Promise.all(
      likely.map(async (item, i) => (item.id === ids[i] ? item : this.#find(entries[i] as StoredEntry))),
    );
  }

  async #find(entry: StoredEntry): Promise<LogItem | null> {
    const [id, { partition }] = [entry[0].toString(), this.#state];
    for (const digest of digestsOf(entry)) {
      if (await isIndexed(this.#redis, this.#keyspace, { partition, id, digest }))
        return itemWith(entry, partition, digest);
    }
    if ((await this.#redis.xrange(this.#log, id, id)).length === 0) return null;
    throw new Error(`the index does not name the item ${id}-${partition} that the log has`);
  }
}

function digestsOf(entry: StoredEntry): [string, ...string[]] {
  const [, fields] = entry;
  // With a deduplication key, neither the content nor the request counts.
  const brief = savedItem(fields.slice(0, 6).with(1, NO_CONTENT));
  const item = brief.details.dedupKey === undefined ? savedItem(rawEntry(entry)[1]) : brief;
  return possibleDigests(item, sourceIn(fields));
}

function itemWith(entry: StoredEntry, partition: number, digest: string): LogItem {
  const fields = entry[1].map((field, i) => (i === 1 ? '' : field.toString()));
  const item = archivedItemOf([entry[0].toString(), fields], partition, digest);
  const unpack: LogItem['unpack'] = (use) => withDecompressed(contentOf(entry), (content) => use({ ...item, content }));
  return { partition, id: item.id, digest, source: item.source, unpack };
}
