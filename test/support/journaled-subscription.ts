// A subscription in three partitions, with an archiver whose reads and steps a test can interrupt. Both wait for no replica.
import { randomUUID } from 'node:crypto';
import type { Redis } from 'ioredis';
import { inject } from 'vitest';
import { openFile } from '../../src/features/archive/format/file-reader.ts';
import { readLabel } from '../../src/features/archive/format/label.ts';
import { JOURNAL, listOurs } from '../../src/features/archive/format/names.ts';
import { Archiver } from '../../src/archiver/archiver.ts';
import { LIMITS, type Limits } from '../../src/archiver/context.ts';
import { ArchiverStore } from '../../src/features/archive/redis/store/archiver-store.ts';
import { countsKey, indexKey, itemsKey, keysOfSubscription, metaKey } from '../../src/redis/data/keys.ts';
import { RedisDeliveries } from '../../src/features/delivery/redis/deliveries.ts';
import { RedisItemStore } from '../../src/features/items/redis/read/item-store.ts';
import { entryOf } from '../../src/features/archive/redis/archived-entry.ts';
import { openArchive } from '../../src/features/archive/redis/open-archive.ts';
import type { Subscription } from '../../src/features/delivery/deliveries.ts';
import { possibleDigests } from '../../src/model/content.ts';
import { loginAs, type Role } from '../../stack/secrets.ts';
import { DONE, idsOf, subscribe } from './delivery-examples.ts';
import { atEnd } from './ending.ts';
import { MemoryFiles } from './memory-files.ts';
import { itemOf } from './numbered-partition.ts';
import { onlyShard, recordingObservers } from './open-store.ts';

const PARTITIONS = [0, 1, 2];
const NAME = 'example';
const QUIET = new Proxy({}, { get: () => () => {} }) as never;

/** Gets the name of a command, or of a step, before it is sent. */
export type Before = (call: string, args: readonly unknown[]) => unknown;

export async function connectionsOf(redis: Redis) {
  const connectAs = async (role: Role): Promise<Redis> => {
    const connection = redis.duplicate(loginAs(inject('secrets'), role));
    atEnd(() => connection.disconnect());
    await connection.connect();
    return connection;
  };
  return { redis, asArchiver: await connectAs('archiver'), asService: await connectAs('service') };
}

function interruptible(redis: Redis, hook: { before: Before }): Redis {
  const get = (target: Redis, name: string): unknown => {
    const value = Reflect.get(target, name) as unknown;
    if (typeof value !== 'function') return value;
    if (!['zscan', 'hscan', 'zrange', 'evalsha'].includes(name)) return value.bind(target);
    return async (...args: unknown[]) => {
      await hook.before(name === 'evalsha' ? String(args[2]) : name, args);
      return value.apply(target, args) as unknown;
    };
  };
  return new Proxy(redis, { get });
}

type Options = {
  readonly files?: MemoryFiles;
  readonly limits?: Partial<Limits>;
  readonly subscription?: Partial<Subscription>;
  /** The field `order` of a content is the key of its object. */
  readonly hasVersions?: boolean;
};

/** With the files of another one, it is a Redis that waits for `open` to be rebuilt. */
export function journaledSubscription(connections: Awaited<ReturnType<typeof connectionsOf>>, options: Options = {}) {
  const { redis, asArchiver, asService } = connections;
  const { files = new MemoryFiles(), limits, subscription } = options;
  const keyspace = { prefix: `test-${randomUUID()}:`, partitions: PARTITIONS.length, buckets: 1 };
  const notices: string[] = [];
  const noticed = (_: string, text: string): void => void notices.push(text);

  function newArchiver() {
    const hook = { before: (() => {}) as Before };
    const store = new ArchiverStore(onlyShard(interruptible(asArchiver, hook), keyspace), recordingObservers([]));
    const observer = new Proxy({}, { get: (_, name) => (name === 'noticed' ? noticed : QUIET[name]) }) as never;
    const context = { files, store, observer, limits: { ...LIMITS, entriesPerStep: 5, ...limits } };
    return Object.assign(new Archiver(context, { rebuilds: true }), { hook });
  }
  const archiver = newArchiver();

  const shards = onlyShard(asService, keyspace);
  const { logs, logReader: log } = openArchive(shards, files, QUIET);
  const items = new RedisItemStore(shards, logs, 0);
  const deliveries = new RedisDeliveries({ shards, observer: QUIET, items, log, deadlineMs: 60_000 });
  atEnd(() => deliveries.close());
  const keysIn = (partition: number) => keysOfSubscription(keyspace, partition, NAME);

  let [saved, lastMs] = [0, Date.now() - 3_600_000];
  /** Returns the ids. The partitions take turns. */
  async function save(contents: readonly object[]): Promise<string[]> {
    const writes = redis.multi();
    const ids = contents.map((content) => {
      const object = options.hasVersions && 'order' in content ? Number(content.order) : undefined;
      const [partition, id] = [(object ?? saved) % PARTITIONS.length, `${++lastMs}-0`];
      const details = object === undefined ? {} : { versionOf: String(object), versionNumber: saved + 1 };
      const version = object !== undefined && { details: JSON.stringify(details) };
      const item = { ...itemOf(++saved, partition, JSON.stringify(content)), kind: 'json', ...version } as const;
      writes.xadd(itemsKey(keyspace, partition), id, ...entryOf(item)[1]);
      const [digest] = possibleDigests({ content: { kind: 'json', text: item.content }, details }, item.source);
      writes.hset(indexKey(keyspace, partition, 0), Buffer.from(digest, 'hex'), id);
      writes.hset(countsKey(keyspace, 0), 'clock', id).hincrby(countsKey(keyspace, partition), 'saved', 1);
      return `${id}-${partition}`;
    });
    await writes.exec();
    return ids;
  }

  /** All keys but the history of attempts, in a form that can be compared. */
  const dump = () =>
    Promise.all(
      PARTITIONS.map(async (partition) => {
        const { state, tried, keys, failures: _, ...sorted } = keysIn(partition);
        const hashes = [state, tried, keys].map((key) => redis.hgetall(key));
        return Promise.all([
          ...hashes,
          ...Object.values(sorted).map((key) => redis.zrange(key, '0', '-1', 'WITHSCORES')),
        ]);
      }),
    );

  async function open() {
    if ((await readLabel(files)) === null)
      for (const partition of PARTITIONS)
        await redis.hset(metaKey(keyspace, partition), { version: 5, partitions: PARTITIONS.length, buckets: 1 });
    await archiver.reconciler.allStates();
    const consumer = await subscribe({ deliveries }, subscription);
    /** Ends all leases and pauses, retries what is parked, and confirms all that comes. Returns the ids of each pull. */
    async function drain(): Promise<string[][]> {
      await deliveries.retryParked(NAME, 'all');
      for (const { open: key } of PARTITIONS.map(keysIn))
        for (const member of await redis.zrange(key, '0', '-1')) await redis.zadd(key, -1, member);
      const pulls: string[][] = [];
      for (let taken = await consumer.take(); taken.length > 0; taken = await consumer.take()) {
        pulls.push(idsOf(taken));
        await consumer.settle(taken, DONE);
      }
      return pulls;
    }
    return { ...consumer, drain };
  }

  return { files, archiver, newArchiver, notices, deliveries, save, dump, open };
}

/** The tables and sections of the journal files. */
export async function textsOfJournal(files: MemoryFiles): Promise<string[]> {
  const texts = (await listOurs(files, JOURNAL)).map(async (file) => {
    const reader = await openFile(files, file, 'whole');
    const sections = await Promise.all(Object.keys(reader.table.sections).map((name) => reader.section(name)));
    return JSON.stringify(reader.table.about) + sections.join('');
  });
  return Promise.all(texts);
}
