// Copies a partition to a master of a Redis Cluster, while another one still saves.
import { isDeepStrictEqual } from 'node:util';
import type { Redis } from 'ioredis';
import { Identity, possibleDigests } from '../../model/content.ts';
import { isVersionDigest, versionIn } from '../../model/object-digest.ts';
import {
  archiveKeys,
  countsKey,
  expiredSourcesKey,
  feedMarkKey,
  headsKey,
  headsKeyStart,
  indexKey,
  isKeyOf,
  itemsKey,
  rejectedKeys,
  keysOfSubscription,
  type Keyspace,
  metaKey,
  newRecordsKey,
  partitionKeys,
  partitionLockKey,
  placementOf,
  recordKeyPrefix,
  repeatsKey,
  setupKeys,
  subscriptionsKey,
} from '../../redis/data/keys.ts';
import { slotOf } from '../../redis/masters/cluster-nodes.ts';
import { savedItem, sourceIn, type StoredEntry, textFields } from '../../redis/data/stream-entry.ts';
import { readStored } from '../../features/items/redis/read/read-log.ts';
import { type Command, keysLike, sendAll, sendImported } from './node-connection.ts';

const ENTRIES_PER_READ = 500;
const BYTES_PER_READ = 4_194_304;
const KEYS_PER_DUMP = 64;
const RECORDS_PER_READ = 1_000;
/** Each can have a megabyte. */
const REJECTED_PER_READ = 64;
const NAMES_PER_DELETE = 1_000;
const BUCKETS_PER_COUNT = 2_048;
/** A command for each bucket would keep the partition of a large index locked for seconds. */
const BUCKET_SIZES = `
  local sizes = {}
  for bucket = ARGV[1], ARGV[2] do sizes[#sizes + 1] = redis.call('HLEN', KEYS[1] .. bucket) end
  return table.concat(sizes, ' ')`;
/** Fields of the counts, see erase-items.lua. */
export const MOVING = 'moving';
export const ERASED = 'erased ';
/** In the list of new records, before the digest of an object, see save-version.lua. */
const CHANGED_HEAD = 'head ';

type Field = readonly [key: string, field: Buffer];

export class PartitionCopy {
  readonly #keyspace: Keyspace;
  readonly #partition: number;
  readonly #source: Redis;
  readonly #target: Redis;
  readonly #items: string;
  readonly #counts: string;
  #next = '-';
  /** How far the list of new records of idempotency keys has been copied. */
  #newRecords = 0;
  /** The keys of rejected webhooks that have been copied. */
  #rejected = new Set<string>();
  /** The hashes with heads of objects that the source has had during the copy. */
  readonly headKeys = new Set<string>();
  copied = 0;

  /** `target` must have the slot or be importing it. */
  constructor(keyspace: Keyspace, partition: number, source: Redis, target: Redis) {
    this.#keyspace = keyspace;
    this.#partition = partition;
    this.#source = source;
    this.#target = target;
    this.#items = itemsKey(keyspace, partition);
    this.#counts = countsKey(keyspace, partition);
  }

  /** Copies all but the items of the last moment. */
  async copyMost(): Promise<void> {
    // Creates an empty log: XSETID needs one, even if the partition has no items.
    await sendImported(this.#target, [
      ['XADD', this.#items, '0-1', 'c', ''],
      ['XDEL', this.#items, '0-1'],
    ]);
    const [[last], hasVersions] = (await sendAll(this.#source, [
      ['XREVRANGE', this.#items, '+', '-', 'COUNT', 1],
      ['HGET', this.#counts, 'versions'],
    ])) as [[string, string[]][], string | null];
    await this.#copyWhole(indexKeys(this.#keyspace, this.#partition));
    if (hasVersions !== null) await this.#copyHeads();
    // Redis 7.4 and later search only the slot of this pattern, others all keys.
    const records = `${recordKeyPrefix(this.#keyspace, this.#partition)}*`;
    for await (const names of keysLike(this.#source, records)) await copyRecords(this.#source, this.#target, names);
    await this.#copyRejected();
    // The items that the copied index has; then newer ones, until few are left.
    while ((await this.#copyItems(last?.[0] ?? '0-0')) > 0);
    while ((await this.#copyItems()) >= ENTRIES_PER_READ / 10);
    await this.#copyNewRecords();
    await this.#copyItems();
  }

  /** Copies the rest while the partition is locked. Throws if the copy then differs. */
  async copyRest(): Promise<void> {
    await this.#copyNewRecords();
    while ((await this.#copyItems()) > 0);
    const counts = await this.#source.hgetallBuffer(this.#counts);
    if (Number(counts['buckets'] ?? this.#keyspace.buckets) !== this.#keyspace.buckets)
      throw new Error('the index was resized meanwhile: run the command again when that has ended');
    const erased = Object.entries(counts).filter(([field]) => field.startsWith(ERASED));
    const deletions = erased.map(([field]): Command => ['XDEL', this.#items, field.slice(ERASED.length)]);
    await sendImported(this.#target, deletions);
    if (erased.length > 0) await noteLateErasure(this.#source, this.#counts);
    await this.#copyIndexEntries(erased.map(([, digest]) => new Identity(digest.toString('hex'))));
    // Whole, because takes change subscriptions all the time until the partition is locked.
    const names = subscriptionsKey(this.#keyspace, this.#partition);
    const subscriptions = await this.#source.smembers(names);
    await this.#copyWhole([
      ...smallKeys(this.#keyspace, this.#partition),
      this.#counts,
      names,
      ...subscriptions.flatMap((name) => Object.values(keysOfSubscription(this.#keyspace, this.#partition, name))),
    ]);
    await sendImported(this.#target, [['HDEL', this.#counts, MOVING, ...erased.map(([field]) => field)]]);
    await this.#copyWhole(await this.#copyRejected());
    await this.#finishLog();
    const sizes: Command[] = [['XLEN', this.#items], ...indexSizes(this.#keyspace, this.#partition)];
    const [here, there] = await Promise.all([sendAll(this.#source, sizes), sendImported(this.#target, sizes)]);
    if (!isDeepStrictEqual(here, there)) throw new Error('the copy differs');
  }

  async #copyWhole(keys: readonly string[]): Promise<void> {
    for (const names of chunksOf(keys, KEYS_PER_DUMP)) {
      const dump = names.map((name): Command => ['DUMP', name]);
      const dumps = (await sendAll(this.#source, dump, 'callBuffer')) as (Buffer | null)[];
      const restore = dumps.flatMap((value, i): Command[] =>
        value ? [['RESTORE', names[i]!, 0, value, 'REPLACE']] : [],
      );
      await sendImported(this.#target, restore);
    }
  }

  /** Copies the next items, and returns how many. With `indexed`: only up to this id, and without their index entries. */
  async #copyItems(indexed?: string): Promise<number> {
    const { entries } = await readStored(this.#source, this.#keyspace, {
      partition: this.#partition,
      order: 'asc',
      first: this.#next,
      last: indexed ?? '+',
      count: ENTRIES_PER_READ,
      maxBytes: BYTES_PER_READ,
    });
    // A large entry comes as an id. It may have been erased meanwhile.
    const whole = entries.map(async (read) =>
      read.length === 2 ? [read] : this.#source.xrangeBuffer(this.#items, read[0], read[0]),
    );
    const items: StoredEntry[] = (await Promise.all(whole)).flat();
    const additions = items.map(([id, fields]): Command => ['XADD', this.#items, id, ...fields]);
    await sendImported(this.#target, additions);
    if (indexed === undefined) await this.#copyIndexEntries(items.flatMap(possibleIdentities));
    const last = entries.at(-1);
    if (last !== undefined) this.#next = `(${last[0].toString()}`;
    this.copied += entries.length;
    return entries.length;
  }

  async #copyHeads(): Promise<void> {
    for await (const names of keysLike(this.#source, `${headsKeyStart(this.#keyspace, this.#partition)}*`)) {
      for (const name of names) this.headKeys.add(name);
      await this.#copyWhole(names);
    }
  }

  /** Makes the index of the target equal to that of the source for these identities, whether they were saved or erased. */
  async #copyIndexEntries(identities: readonly Identity[]): Promise<void> {
    const entries = identities.map((identity): Field => {
      const { bucket } = placementOf(this.#keyspace, identity);
      return [indexKey(this.#keyspace, this.#partition, bucket), identity.digest];
    });
    const versions = identities.filter(({ hex }) => isVersionDigest(hex));
    await this.#copyFields([...entries, ...versions.map(({ hex }) => this.#headOf(versionIn(hex).object))]);
  }

  #headOf(object: string): Field {
    const { key, field } = headsKey(this.#keyspace, object);
    this.headKeys.add(key);
    return [key, field];
  }

  async #copyFields(fields: readonly Field[]): Promise<void> {
    const reads = fields.map((field): Command => ['HGET', ...field]);
    const values = (await sendAll(this.#source, reads, 'callBuffer')) as (Buffer | null)[];
    const writes = values.map((value, i): Command =>
      value ? ['HSET', ...fields[i]!, value] : ['HDEL', ...fields[i]!],
    );
    await sendImported(this.#target, writes);
  }

  /** Copies the records that were added since the copy began, and the heads that have changed without a new item. */
  async #copyNewRecords(): Promise<void> {
    for (;;) {
      const first = this.#newRecords;
      const last = first + RECORDS_PER_READ - 1;
      const names = await this.#source.lrange(newRecordsKey(this.#keyspace, this.#partition), first, last);
      if (names.length === 0) return;
      this.#newRecords += names.length;
      const { heads = [], records = [] } = Object.groupBy(names.filter(Boolean), (name) =>
        name.startsWith(CHANGED_HEAD) ? 'heads' : 'records',
      );
      await copyRecords(this.#source, this.#target, records);
      if (heads.length > 0) await this.#copyFields(heads.map((name) => this.#headOf(name.slice(CHANGED_HEAD.length))));
    }
  }

  /** Makes the rejected webhooks of the target equal to those of the source. Returns the keys that list them, see rejected.lua. */
  async #copyRejected(): Promise<string[]> {
    if (this.#partition !== 0) return [];
    const { sources, indexStart, recordStart } = rejectedKeys(this.#keyspace);
    const indexes = (await this.#source.hkeys(sources)).map((source) => indexStart + source);
    const reads = indexes.map((index): Command => ['ZRANGE', index, 0, -1]);
    const members = ((await sendAll(this.#source, reads)) as string[][]).flat();
    const names = new Set(members.map((member) => recordStart + member.split(' ', 1)[0]));
    const added = [...names].filter((name) => !this.#rejected.has(name));
    for (const some of chunksOf(added, REJECTED_PER_READ)) await copyRecords(this.#source, this.#target, some);
    const removals = [...this.#rejected].filter((name) => !names.has(name)).map((name): Command => ['DEL', name]);
    await sendImported(this.#target, removals);
    this.#rejected = names;
    return [sources, ...indexes];
  }

  /** Removes expired and trimmed items, and makes new ids begin after all that were ever used. */
  async #finishLog(): Promise<void> {
    if ((await this.#source.exists(this.#items)) === 0) return;
    const stream = (await this.#source.call('XINFO', 'STREAM', this.#items)) as unknown[];
    const valueOf = (name: string): unknown => stream[stream.indexOf(name) + 1];
    const first = valueOf('first-entry') as [string] | null;
    await sendImported(this.#target, [
      first === null ? ['XTRIM', this.#items, 'MAXLEN', 0] : ['XTRIM', this.#items, 'MINID', first[0]],
      ['XSETID', this.#items, valueOf('last-generated-id') as string],
    ]);
  }
}

/** Copies strings with the times when they expire. */
export async function copyRecords(
  source: Redis,
  target: Redis,
  names: readonly string[],
  newName = (name: string): string => name,
): Promise<void> {
  const read = names.flatMap((name): Command[] => [
    ['GET', name],
    ['PEXPIRETIME', name],
  ]);
  const replies = await sendAll(source, read, 'callBuffer');
  const commands = names.flatMap((name, n): Command[] => {
    const [value, expiresAtMs] = [replies[2 * n] as Buffer | null, Number(replies[2 * n + 1])];
    return value === null || expiresAtMs <= 0 ? [] : [['SET', newName(name), value, 'PXAT', expiresAtMs]];
  });
  await sendImported(target, commands);
}

/** The copy had erased items until now, so a node that has rewritten its files meanwhile is not clean. See erasure-facts.ts. */
export async function noteLateErasure(source: Redis, counts: string): Promise<void> {
  const [seconds] = await source.time();
  await source.hset(counts, 'erasedAgainMs', 1_000 * (Number(seconds) + 1));
}

/**
 * Removes the partition from a master that does not serve it, and from its replicas. `kept` stays. `headKeys` are those that
 * it may have had. Throws if the slot has keys of another service.
 */
export async function clearPartition(
  master: Redis,
  keyspace: Keyspace,
  partition: number,
  kept?: string,
  headKeys: Iterable<string> = [],
): Promise<void> {
  const remove = async (names: readonly string[]): Promise<void> => {
    const commands = names.flatMap((name): Command[] => [
      ['SET', name, ''],
      ['DEL', name],
    ]);
    await sendImported(master, commands);
  };
  const known = [
    // This key comes first, because it marks a copy as complete.
    feedMarkKey(keyspace, partition),
    itemsKey(keyspace, partition),
    countsKey(keyspace, partition),
    partitionLockKey(keyspace, partition),
    newRecordsKey(keyspace, partition),
    ...smallKeys(keyspace, partition),
    ...indexKeys(keyspace, partition),
    ...headKeys,
  ];
  // Replicas can have keys that their master lacks (redis#11084). The SET in `remove` makes the DEL reach them.
  const names = known.filter((name) => name !== kept);
  for (const some of chunksOf(names, NAMES_PER_DELETE)) await remove(some);
  for (;;) {
    const found = (await master.call('CLUSTER', 'GETKEYSINSLOT', slotOf(partition), NAMES_PER_DELETE)) as string[];
    const left = found.filter((name) => name !== kept);
    if (left.length === 0) return;
    const other = left.find((name) => !isKeyOf(keyspace, partition, name));
    if (other !== undefined) throw new Error(`another service has data in this slot: ${other}`);
    await remove(left);
  }
}

function possibleIdentities([, stored]: StoredEntry): Identity[] {
  const fields = textFields(stored);
  return possibleDigests(savedItem(fields), sourceIn(fields)).map((hex) => new Identity(hex));
}

const smallKeys = (keyspace: Keyspace, partition: number): string[] => [
  metaKey(keyspace, partition),
  feedMarkKey(keyspace, partition),
  repeatsKey(keyspace, partition),
  expiredSourcesKey(keyspace, partition),
  ...Object.values(archiveKeys(keyspace, partition)),
  ...(partition === 0 ? Object.values(setupKeys(keyspace)) : []),
];

const indexKeys = (keyspace: Keyspace, partition: number): string[] =>
  Array.from({ length: keyspace.buckets }, (_, bucket) => indexKey(keyspace, partition, bucket));

function indexSizes(keyspace: Keyspace, partition: number): Command[] {
  const [, , index = ''] = partitionKeys(keyspace, partition);
  const commands: Command[] = [];
  for (let first = 0; first < keyspace.buckets; first += BUCKETS_PER_COUNT)
    commands.push(['EVAL', BUCKET_SIZES, 1, index, first, Math.min(first + BUCKETS_PER_COUNT, keyspace.buckets) - 1]);
  return commands;
}

const chunksOf = <T>(list: readonly T[], size: number): T[][] =>
  Array.from({ length: Math.ceil(list.length / size) }, (_, i) => list.slice(i * size, (i + 1) * size));
