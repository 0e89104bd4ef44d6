// Reads all data of a Redis node, without code of the service.
import { zstdDecompressSync } from 'node:zlib';
import { Redis } from 'ioredis';
import { clientOptions, type RedisAddress } from '../../stack/ask-redis.ts';
import { StringPool } from '../journal/string-pool.ts';
import { type Copy, type Entry, entryOf } from './copy.ts';
import { findKeys, type StoreKey } from './store-keys.ts';

export type NodeToRead = {
  readonly node: RedisAddress;
  /** REDIS_KEY_PREFIX of the service. */
  readonly prefix: string;
  /** Share it between the copies and the listing of a run, to store each string once. */
  readonly pool?: StringPool;
};

const ENTRIES_PER_READ = 1_000;
const HASHES_PER_READ = 500;
const COMMAND_TIMEOUT_MS = 30_000;

/** All items, the whole index and the counts of one node. Throws if the node does not respond or has an unknown key. */
export async function readCopy({ node, prefix, pool = new StringPool() }: NodeToRead): Promise<Copy> {
  const redis = new Redis({
    ...clientOptions(node),
    lazyConnect: true,
    // The replicas of a cluster answer only then.
    readOnly: true,
    retryStrategy: () => null,
    maxRetriesPerRequest: 0,
    commandTimeout: COMMAND_TIMEOUT_MS,
  });
  // The command that fails because of it throws the same error.
  redis.on('error', () => {});
  try {
    await redis.connect();
    const { logs, indexes, heads: headKeys, counts } = await findKeys(redis, prefix);
    const entries: Entry[] = [];
    for (const key of logs) await readLog(redis, key, entries, pool);
    const index = new Map<string, string>();
    const indexedTwice: string[] = [];
    for (let at = 0; at < indexes.length; at += HASHES_PER_READ) {
      for (const [digest, id] of await readIndexes(redis, indexes.slice(at, at + HASHES_PER_READ), pool)) {
        if (index.has(digest)) indexedTwice.push(digest);
        index.set(digest, id);
      }
    }
    const heads = new Map(
      (await readIndexes(redis, headKeys, pool)).map(([field, head]) => [field, head.slice(0, head.indexOf(' '))]),
    );
    return {
      node: `${node.host}:${node.port}`,
      entries,
      index,
      heads,
      indexedTwice,
      ...(await readCounts(redis, counts)),
    };
  } finally {
    redis.disconnect();
  }
}

async function readLog(redis: Redis, { name, partition }: StoreKey, entries: Entry[], pool: StringPool): Promise<void> {
  for (let from = '-'; ;) {
    const page = await redis.xrangeBuffer(name, from, '+', 'COUNT', ENTRIES_PER_READ);
    for (const [id, stored] of page) {
      const fields = stored.map(textOf);
      const valueOf = (field: string): string | null =>
        fields.find((_, i) => i % 2 === 1 && fields[i - 1] === field) ?? null;
      const entry = entryOf({
        id: `${id.toString()}-${partition}`,
        isJson: valueOf('m')?.startsWith('j') === true,
        content: valueOf('c') ?? '',
        details: valueOf('d'),
        original: valueOf('o'),
        rest: fields.join(' '),
      });
      entries.push({ ...entry, id: pool.of(entry.id), content: pool.of(entry.content) });
    }
    const last = page.at(-1);
    if (last === undefined || page.length < ENTRIES_PER_READ) return;
    from = `(${last[0].toString()}`;
  }
}

/** A compressed content begins with this byte and its size. */
const textOf = (field: Buffer): string =>
  (field[0] === 0xff ? zstdDecompressSync(field.subarray(5)) : field).toString();

/** HSCAN, because the client library would convert the binary digests of HGETALL to text. */
async function readIndexes(redis: Redis, keys: readonly StoreKey[], pool: StringPool): Promise<[string, string][]> {
  const pairs: [string, string][] = [];
  let open = keys.map((key) => ({ key, cursor: '0' }));
  while (open.length > 0) {
    const reads = redis.pipeline();
    for (const { key, cursor } of open) reads.hscanBuffer(key.name, cursor, 'COUNT', ENTRIES_PER_READ);
    const replies = (await reads.exec()) ?? [];
    const rest: typeof open = [];
    open.forEach(({ key }, i) => {
      const [error, reply] = replies[i] ?? [new Error('no reply')];
      if (error !== null) throw error;
      const [cursor, fields] = reply as [Buffer, Buffer[]];
      for (let f = 0; f + 1 < fields.length; f += 2) {
        const [digest, id] = [fields[f], fields[f + 1]];
        pairs.push([pool.of(`${digest?.toString('hex')}`), pool.of(`${id?.toString()}-${key.partition}`)]);
      }
      if (cursor.toString() !== '0') rest.push({ key, cursor: cursor.toString() });
    });
    open = rest;
  }
  return pairs;
}

async function readCounts(redis: Redis, keys: readonly StoreKey[]): Promise<Pick<Copy, 'counts' | 'expired'>> {
  const counts = new Map<string, number>();
  const expired = new Map<string, string>();
  for (const { name, partition } of keys) {
    for (const [field, value] of Object.entries(await redis.hgetall(name))) {
      if (field === 'expired') expired.set(partition, value);
      else counts.set(`${partition}.${field}`, Number(value));
    }
  }
  return { counts, expired };
}
