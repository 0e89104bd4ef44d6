// All Redis keys. `{p}` is the hash tag that keeps a partition in one slot of a Redis Cluster.
import type { Identity } from '../../model/content.ts';
import { ServiceFailure } from '../../model/errors.ts';

/** How the data is divided. Stored with the data, see `data-version.ts`. */
export type Layout = {
  readonly partitions: number;
  readonly buckets: number;
  /** Data that began in format 2 has all records of idempotency keys in the slot of `{k}`, except in a Redis Cluster. */
  readonly records?: 'k' | undefined;
};
export type Keyspace = Layout & {
  readonly prefix: string;
  /** The partitions whose counts had the id of an archive when they were last checked, see kept-counts.ts. */
  readonly archived?: ReadonlySet<number>;
};

/** The partitions are numbered from 0, and there are at most so many. */
export const MAX_PARTITIONS = 256;

/**
 * Gets its layout from the data, see `StoredData`. Until then, each use of the layout throws a `ServiceFailure`: with another
 * one, existing items would not be found, and would be saved again.
 */
export class StoredKeyspace implements Keyspace {
  readonly prefix: string;
  layout: Layout | null = null;
  readonly archived = new Set<number>();

  constructor(prefix: string) {
    this.prefix = prefix;
  }

  get partitions(): number {
    return this.#known().partitions;
  }

  get buckets(): number {
    return this.#known().buckets;
  }

  get records(): Layout['records'] {
    return this.#known().records;
  }

  /** The partitions that exist; while that is unknown, those that could exist. */
  get possiblePartitions(): number {
    return this.layout?.partitions ?? MAX_PARTITIONS;
  }

  /** After the index has got another number of buckets. */
  resize(buckets: number): void {
    if (buckets !== this.buckets) this.layout = { ...this.#known(), buckets };
  }

  #known(): Layout {
    if (this.layout !== null) return this.layout;
    // The first word is that of Redis while it loads its data, so that reads are repeated.
    throw new ServiceFailure('store-unavailable', 'LOADING this instance has not read the layout of the data yet');
  }
}

/** The partition and bucket of an item, calculated from the first 12 digits of its digest, see `PLACEMENT_HEX_DIGITS`. */
export const placementOf = (keyspace: Keyspace, identity: Identity): { partition: number; bucket: number } => ({
  partition: partitionOf(keyspace, identity),
  bucket: Number.parseInt(identity.hex.slice(4, 12), 16) % keyspace.buckets,
});

export const partitionOf = ({ partitions }: Keyspace, { hex }: Pick<Identity, 'hex'>): number =>
  Number.parseInt(hex.slice(0, 4), 16) % partitions;

/** Stream: the items of a partition. */
export const itemsKey = (keyspace: Keyspace, partition: number): string => `${keyspace.prefix}items:{${partition}}`;

/** Hash: digest → stream id, for the contents of one bucket. */
export const indexKey = (keyspace: Keyspace, partition: number, bucket: number): string =>
  `${indexKeyPrefix(keyspace, partition)}${bucket}`;
const indexKeyPrefix = (keyspace: Keyspace, partition: number): string => `${keyspace.prefix}index:{${partition}}:`;

/** The hashes of the heads of one source in a partition. */
export const HEAD_BUCKETS = 256;

/** The start of the keys of all heads in a partition, see objects.lua. Their rights are those of the index. */
export const headsKeyStart = (keyspace: Keyspace, partition: number): string =>
  `${indexKeyPrefix(keyspace, partition)}objects.`;

/** The hash with the head of the object that has this digest, and the field in it. */
export const headsKey = (keyspace: Keyspace, object: string): { key: string; field: Buffer } => ({
  key: `${headsKeyStart(keyspace, partitionOf(keyspace, { hex: object }))}${object.slice(24)}.${Number.parseInt(object.slice(4, 6), 16)}`,
  field: Buffer.from(object.slice(0, 24), 'hex'),
});

/**
 * A hash with the counts `saved`, `duplicates`, `replayed`, `deleted` and `commits`. Scripts explain their own fields:
 * - `expire-contents.lua`: `expired` and `sourced`
 * - `forget-items.lua`: `forgotten`, and the other marks of FORGET_AFTER
 * - `erase-items.lua`: `moving` and `erasedMs`
 * - `migrations/progress.ts`: `migrated` and `archiveMigrated`
 * - `notices.lua`: `own`
 * - `resize.lua`: `buckets`, and the progress of a resize
 * - `retention-store.ts`: `retentionProgress`, and in partition 0 `retentionSchedule`
 * - `save-items.lua`: `clock`, only in partition 0, and `versions`
 */
export const countsKey = (keyspace: Keyspace, partition: number): string => `${keyspace.prefix}counts:{${partition}}`;

/** String with TTL: the Redlock lock of one content, while an instance saves it. */
export const contentLockKey = (keyspace: Keyspace, identity: Identity): string =>
  `${keyspace.prefix}lock:{${partitionOf(keyspace, identity)}}:${identity.hex}`;

/**
 * String. While it exists, the partition moves to another master of a Redis Cluster, and every script that would
 * change it fails with TRYAGAIN. Unlike the locks of contents, it is confirmed by all replicas.
 */
export const partitionLockKey = ({ prefix }: Pick<Keyspace, 'prefix'>, partition: number): string =>
  `${prefix}lock:{${partition}}:partition`;
/** Value of this lock in a Sentinel deployment after the partition has moved to a Redis Cluster. */
export const IN_CLUSTER = 'in-cluster';
/** Value of this lock in the cluster until the partition has been imported. */
export const IMPORTING = 'importing';

/**
 * String. Exists from the start of an import into a Redis Cluster. Blocks saves by instances without REDIS_CLUSTER, which check
 * no partition locks.
 */
export const sentinelLockKey = ({ prefix }: Pick<Keyspace, 'prefix'>): string => `${prefix}lock:{set}`;

/**
 * List: records of idempotency keys that are created while the partition is copied to another master, and the objects
 * whose heads change without a new item. Scripts append only if the list exists.
 */
export const newRecordsKey = (keyspace: Keyspace, partition: number): string =>
  `${keyspace.prefix}new-keys:{${partition}}`;

/** Several keys in one argument of a script. Prefixes contain no space. */
export const keyLine = (keys: readonly string[]): string => keys.join(' ');

/** Several digests in one argument of a script, each after its length in one byte. */
export const packedDigests = (digests: readonly string[]): Buffer =>
  Buffer.from(digests.map((hex) => (hex.length / 2).toString(16) + hex).join(''), 'hex');

/** String with TTL: the digest of the item for which an idempotency key was used. Its partition depends on the request token. */
export const recordKey = (keyspace: Keyspace, token: string): string =>
  recordKeyPrefix(keyspace, partitionOfToken(keyspace, token)) + token;
export const recordKeyPrefix = (keyspace: Keyspace, partition: number | 'k'): string =>
  `${keyspace.prefix}key:{${partition}}:`;
/** The same record where all keys are on one master. */
export const sentinelRecordKey = (keyspace: Keyspace, token: string): string =>
  recordKeyPrefix(keyspace, keyspace.records ?? partitionOfToken(keyspace, token)) + token;

/**
 * String with TTL: when a request with versions was first seen, see save-version.lua. A Redis Cluster has one in each partition
 * with such a version.
 */
export const firstSeenKey = (keyspace: Keyspace, partition: number, token: string): string =>
  `${recordKeyPrefix(keyspace, partition)}seen.${token}`;

/** Tokens of idempotency keys are the beginning of a SHA-256 in base64url. */
export const partitionOfToken = ({ partitions }: Keyspace, token: string): number =>
  Buffer.from(token.slice(0, 4), 'base64url').readUInt16BE() % partitions;

/** The keys of a partition for save-items.lua: log, counts and the prefix of the index. */
export const partitionKeys = (keyspace: Keyspace, partition: number): string[] => [
  itemsKey(keyspace, partition),
  countsKey(keyspace, partition),
  indexKeyPrefix(keyspace, partition),
];

/** Whether the service has such a key in this partition. Others can use the same slot with another prefix. */
export const isKeyOf = (keyspace: Keyspace, partition: number, name: string): boolean =>
  name.startsWith(keyspace.prefix) &&
  new RegExp(`^(items|index|counts|lock|key|new-keys|feed-mark|meta|sub|archive):\\{${partition}\\}`).test(
    name.slice(keyspace.prefix.length),
  );

/** String: written by feeds and by reads that find nothing, because WAIT needs a write. */
export const feedMarkKey = (keyspace: Keyspace, partition: number): string =>
  `${keyspace.prefix}feed-mark:{${partition}}`;

/** Channel: figures of instances for the status page. Not stored. */
export const statusChannel = (keyspace: Pick<Keyspace, 'prefix'>): string => `${keyspace.prefix}status`;

/** Hash: version of the data format, and the layout. */
export const metaKey = ({ prefix }: Pick<Keyspace, 'prefix'>, partition: number): string =>
  `${prefix}meta:{${partition}}`;

/**
 * Set: the names of all subscriptions. Also the beginning of their keys, see `features/delivery/redis/parts.lua`. Does
 * not exist without subscriptions.
 */
export const subscriptionsKey = (keyspace: Keyspace, partition: number): string =>
  `${keyspace.prefix}sub:{${partition}}:`;

/** Stream: which items were sent again, see `add-answers.lua`. Its rights are those of subscriptions. */
export const repeatsKey = (keyspace: Keyspace, partition: number): string =>
  `${subscriptionsKey(keyspace, partition)}repeats`;

/** Stream: the sources of expired items, see `expire-contents.lua`. Its rights are those of subscriptions. */
export const expiredSourcesKey = (keyspace: Keyspace, partition: number): string =>
  `${subscriptionsKey(keyspace, partition)}expired.sources`;

/** The beginning of the keys of the history, which they call `evidence`, see notes.lua. Their rights are those of subscriptions. */
export const historyKeyStart = (keyspace: Keyspace, partition: number): string =>
  `${subscriptionsKey(keyspace, partition)}evidence.`;

/**
 * The stored sources and subscriptions, all in partition 0. `entries` is a hash of records, `history` a stream of changes, and
 * `stamp` a hash whose one field is new after each change; the archiver may use no strings. Their rights are those of
 * subscriptions, whose names have no dot.
 */
export const setupKeys = (keyspace: Keyspace) => {
  const start = `${subscriptionsKey(keyspace, 0)}setup.`;
  return { stamp: `${start}stamp`, entries: `${start}entries`, history: `${start}history` };
};

/**
 * Sorted set: the service's own items, see `features/notices/redis/notices.lua`. `features/delivery/redis/report.lua`
 * knows its name, too.
 */
export const ownItemsKey = (keyspace: Keyspace, partition: number): string =>
  `${subscriptionsKey(keyspace, partition)}own.items`;

/** The keys of rejected webhooks, which they call `kept`, see rejected.lua. All are in partition 0. */
export const rejectedKeys = (keyspace: Keyspace) => {
  const start = `${historyKeyStart(keyspace, 0)}kept.`;
  return { sources: `${start}sources`, indexStart: `${start}index.`, recordStart: `${start}webhook.` };
};

/**
 * The keys of a subscription in a partition that the archive keeps, and that move with it. Only in partition 0 of a Sentinel
 * deployment, `orderQueues` has items of other partitions. Those of `features/delivery/redis/versions.lua` are left out, because each journal file
 * would have all of them.
 */
export const keysOfSubscription = (keyspace: Keyspace, partition: number, name: string) => {
  const keyOf = (kind: string): string => `${subscriptionsKey(keyspace, partition)}${name}:${kind}`;
  return {
    state: keyOf('state'),
    open: keyOf('open'),
    tried: keyOf('tried'),
    parked: keyOf('parked'),
    failures: keyOf('failures'),
    orderQueues: keyOf('lanes'),
    keys: keyOf('keys'),
    marks: keyOf('marks'),
    endings: keyOf('endings'),
  };
};

/** String with TTL: what this instance was handed out last, see `features/delivery/redis/run.lua`. */
export const givenKey = (keyspace: Keyspace, partition: number, instance: string): string =>
  `${subscriptionsKey(keyspace, partition)}given:${instance}`;

/** String with TTL: an encrypted OAuth 2 token of the push workers. Its rights are those of subscriptions. */
export const tokenKey = (keyspace: Keyspace, id: string): string => `${subscriptionsKey(keyspace, 0)}token.${id}`;

/** The keys of the archive in a partition, see `features/archive/redis/store/common.lua`. */
export const archiveKeys = ({ prefix }: Keyspace, partition: number) => ({
  catalog: `${prefix}archive:{${partition}}:catalog`,
  erased: `${prefix}archive:{${partition}}:erased`,
  sweep: `${prefix}archive:{${partition}}:sweep`,
  digests: `${prefix}archive:{${partition}}:digests`,
});
