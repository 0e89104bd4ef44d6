// The real store with the shared Redis deployment and a new key prefix, and its data. It closes with the test or the file.
import { randomUUID } from 'node:crypto';
import { inject } from 'vitest';
import { Redis } from 'ioredis';
import Redlock, { type Lock } from 'redlock';
import { type Content, type Identity, identityOf, type ItemDetails, NO_DETAILS } from '../../src/model/content.ts';
import { type ItemPosition, positionOf } from '../../src/model/log-id.ts';
import type { Requester } from '../../src/model/ports.ts';
import type { OpenStore, SaveCommand, SaveResult } from '../../src/model/ports.ts';
import { findLayoutOfFormat2 } from '../../src/migrations/1-format.ts';
import type { StoreAccess } from '../../src/redis/connection/connection-options.ts';
import { OLD_DIGESTS } from '../../src/redis/data/data-version.ts';
import {
  contentLockKey,
  countsKey,
  indexKey,
  itemsKey,
  type Keyspace,
  metaKey,
  placementOf,
} from '../../src/redis/data/keys.ts';
import { allPartitions, type Shard, type Shards } from '../../src/redis/data/shards.ts';
import { ContentExpiry } from '../../src/features/erasure/redis/content-expiry.ts';
import { openStore, type StoreObservers, type StoreSettings } from '../../src/app/store.ts';
import { MASTER_NAME } from '../../stack/redis-node.ts';
import { loginAs, type Role } from '../../stack/secrets.ts';
import { Hopeless, waitFor } from '../../stack/wait.ts';
import { atEnd } from './ending.ts';

/** The prefix of all test keys. The user of the service has no access to others. */
export const TEST_PREFIXES = 'test-*';

/** Access as the service, or in another role, through the Sentinels, as `host:port,…`. */
export function accessTo(sentinels: string, role: Role = 'service'): StoreAccess {
  const { username, password } = loginAs(inject('secrets'), role);
  const addresses = sentinels.split(',').map((text) => {
    const [host = '', port = ''] = text.split(':');
    return { host, port: Number(port) };
  });
  return {
    target: { kind: 'sentinel', sentinels: addresses, masterName: MASTER_NAME },
    username,
    password,
    sentinelUsername: username,
    sentinelPassword: password,
  };
}

export type TestStore = ReturnType<typeof openStore> & {
  readonly seen: string[];
  readonly keyspace: Keyspace;
} & AsyncDisposable;

/**
 * Opens the store and waits until it confirms. `seen` collects the calls to its observers. Timeouts are long enough for
 * a busy machine; tests about timeouts use shorter ones.
 */
export async function openTestStore(settings: Partial<StoreSettings> = {}): Promise<TestStore> {
  const store = openUncheckedStore(settings);
  await untilConfirming(store);
  store.seen.length = 0;
  return store;
}

/** The same at once: the store has not compared its settings with the data, and saves nothing. */
export function openUncheckedStore(settings: Partial<StoreSettings> = {}): TestStore {
  const seen: string[] = [];
  const keyspace = settings.keyspace ?? { prefix: `test-${randomUUID()}:`, partitions: 4, buckets: 8 };
  const store = openStore(
    {
      access: accessTo(inject('sentinels')),
      acks: 'all',
      ackTimeoutMs: 10_000,
      deadlineMs: 20_000,
      findOldLayout: findLayoutOfFormat2,
      ...settings,
      keyspace,
    },
    recordingObservers(seen),
  );
  return { ...store, seen, keyspace, [Symbol.asyncDispose]: atEnd(() => store.close(1_000)) };
}

/** An erasure is confirmed like a save, and this one changes nothing. */
async function untilConfirming(store: OpenStore): Promise<void> {
  // Ping first: a check of the data makes 512 commands, which all fail until the store is connected.
  await waitFor(() => store.ping(), { everyMs: 10, what: 'the store did not connect' });
  const fits = async (): Promise<boolean> => (await store.checkDataVersion()) === null;
  await waitFor(fits, { what: 'the store did not respond' });
  const erased = async (): Promise<boolean> =>
    (await store.erasure.erase({ ms: 0, seq: 1, partition: 0 })) === 'absent';
  await waitFor(erased, { what: 'the store did not confirm' });
}

/**
 * Repeats the commands until they are confirmed, like the queue, because the view can expire on a busy machine. An item
 * of an unconfirmed attempt is then a duplicate with its own token.
 */
export async function confirmed(
  { saves }: Pick<OpenStore, 'saves'>,
  commands: readonly SaveCommand[],
): Promise<readonly SaveResult[]> {
  return waitFor(
    async () => {
      const results = await saves.commit(commands);
      return results.every(({ kind }) => kind !== 'unknown') && results;
    },
    { what: 'the commit was not confirmed' },
  );
}

/** Repeats the commands until they fail for this reason. Throws if they are confirmed. */
export async function unconfirmed(
  { saves }: Pick<OpenStore, 'saves'>,
  commands: readonly SaveCommand[],
  failure: string,
): Promise<void> {
  const isSo = async (): Promise<boolean> => {
    const [result] = await saves.commit(commands);
    if (result?.kind !== 'unknown') throw new Hopeless('the commit was confirmed');
    return result.failure === failure;
  };
  await waitFor(isSo, { what: `the commit was not ${failure}` });
}

/**
 * For tests with a single commit. Requires a number of replicas, because named ones need a view, which can expire on a
 * busy machine.
 */
export const DECIDES_AT_ONCE = { acks: 2, ackTimeoutMs: 60_000 } as const;

/** Sends the commands once, to a store with `DECIDES_AT_ONCE`. Throws unless they are confirmed. */
export async function decided(
  { saves }: Pick<OpenStore, 'saves'>,
  commands: readonly SaveCommand[],
): Promise<readonly SaveResult[]> {
  const results = await saves.commit(commands);
  const unknown = results.find(({ kind }) => kind === 'unknown');
  if (unknown?.kind === 'unknown') throw new Error(unknown.detail);
  return results;
}

/** Saves the commands like `confirmed`, and returns where the items are. */
export async function saved(store: Pick<OpenStore, 'saves'>, ...commands: SaveCommand[]): Promise<ItemPosition[]> {
  return (await confirmed(store, commands)).map((result) => {
    if (!('position' in result)) throw new Error(`not saved: ${result.kind}`);
    return result.position;
  });
}

type CommandOptions = Partial<Requester & Pick<SaveCommand, 'requesters'> & ItemDetails>;

/** A command to save a content or text. By default with one requester. */
export function command(
  what: string | Content,
  options: CommandOptions = {},
): SaveCommand & { readonly token: string } {
  const { token = randomUUID(), isIdempotencyKey = false, source = 'anonymous' } = options;
  const content: Content = typeof what === 'string' ? { kind: 'string', text: what } : what;
  const requesters = options.requesters ?? [{ token, isIdempotencyKey, source }];
  const item = { content, details: options.dedupKey === undefined ? NO_DETAILS : { dedupKey: options.dedupKey } };
  return { identity: identityOf(item, source), item, requesters, token };
}

/** Records the calls to the observers of the store. */
export function recordingObservers(seen: string[]): StoreObservers {
  return {
    up: (connection) => seen.push(`up ${connection}`),
    down: (connection) => seen.push(`down ${connection}`),
    reconnecting: () => {},
    failed: (connection, error) => seen.push(`failed ${connection}: ${error.message}`),
    masterChanged: (master) => seen.push(`master ${master}`),
    acknowledged: () => seen.push('acknowledged'),
    unconfirmed: (reason) => seen.push(`unconfirmed ${reason}`),
    lockAttempted: (outcome) => seen.push(`lock ${outcome}`),
    lockLost: () => seen.push('lock lost'),
    expiryFailed: (error) => seen.push(`expiry failed: ${error.message}`),
    archiveFailed: (error) => seen.push(`archive failed: ${error.message}`),
    dataNoticed: (level, text) => seen.push(`data ${level}: ${text}`),
  };
}

/** A connection to the master, to read and change the stored data. */
export async function redisAtMaster(sentinels: string = inject('sentinels')): Promise<Redis> {
  const { username, password } = loginAs(inject('secrets'), 'operator');
  const redis = new Redis({
    sentinels: sentinels.split(',').map((text) => ({ host: text.split(':')[0]!, port: Number(text.split(':')[1]) })),
    name: MASTER_NAME,
    username,
    password,
    sentinelUsername: username,
    sentinelPassword: password,
    protocol: 2,
    replyMapping: 'legacy',
    lazyConnect: true,
  });
  await redis.connect();
  atEnd(() => redis.disconnect());
  return redis;
}

/** Everything on one connection, without a proof of replication. */
export function onlyShard(redis: Redis, keyspace: Keyspace): Shards {
  const confirming = { redis, ackRule: () => ({ commands: [], judge: () => null }) };
  const both = { commits: confirming, feeds: confirming, deliveries: confirming };
  return singleShard({ name: 'all', ...both, locks: redis, commands: redis, pages: redis, waits: redis }, keyspace);
}

export const singleShard = (shard: Shard, keyspace: Keyspace): Shards => ({
  keyspace,
  all: [shard],
  shardOf: () => shard,
  partitionsOf: () => allPartitions(keyspace),
  isCluster: false,
});

/** Gives new data these fields in its meta hashes. */
async function withMeta(redis: Redis, store: TestStore, fields: object): Promise<TestStore> {
  for (const partition of allPartitions(store.keyspace)) await redis.hset(metaKey(store.keyspace, partition), fields);
  await store.checkDataVersion();
  return store;
}

/** As if the data had begun before 2.0. */
export const useOldDigests = (redis: Redis, store: TestStore) => withMeta(redis, store, OLD_DIGESTS);
/** As if the data were from release 0.3.0, and not migrated yet. */
export const useFormat5 = (redis: Redis, store: TestStore) => withMeta(redis, store, { ...OLD_DIGESTS, version: 5 });

/** For a save store whose data is never replaced. */
export const sameData = { isCheckedAt: () => true, problemAt: async () => null };

/** Writes an item as the save script does, at a time in the past. In a partition, the oldest must be written first. */
export async function saveAged(
  redis: Redis,
  keyspace: Keyspace,
  text: string,
  ageMs: number,
  source = 'anonymous',
): Promise<ItemPosition> {
  const { identity, token } = command(text, { source });
  const { partition, bucket } = placementOf(keyspace, identity);
  const meta = `s ${source} ${token}`;
  const id = await redis.xadd(itemsKey(keyspace, partition), `${Date.now() - ageMs}-*`, 'c', text, 'm', meta);
  if (id === null) throw new Error('the log does not exist');
  await redis.hset(indexKey(keyspace, partition, bucket), identity.digest, id);
  await redis.hincrby(countsKey(keyspace, partition), 'saved', 1);
  return positionOf(id, partition);
}

/** Removes contents that are older than this. */
export async function expire(redis: Redis, keyspace: Keyspace, ageMs: number): Promise<void> {
  const expiry = new ContentExpiry(onlyShard(redis, keyspace), ageMs);
  while (await expiry.expireSome());
}

/** Holds the lock of an item, as any user of the library could. */
export const lockItem = (redis: Redis, keyspace: Keyspace, item: Identity): Promise<Lock> =>
  new Redlock([redis], { retryCount: 10 }).acquire([contentLockKey(keyspace, item)], 600_000);
