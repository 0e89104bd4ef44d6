// Reads all data of a Redis node or the API, without code of the service.
import { Redis } from 'ioredis';
import { hash } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { clientOptions, type RedisAddress } from '../../stack/ask-redis.ts';
import { asKeyed, writtenDown } from '../journal/content-form.ts';
import { StringPool } from '../journal/string-pool.ts';
import { digestOfBody, isWebhook } from '../journal/webhooks.ts';
import { type ChaosStack, shardsOf } from '../system/servers.ts';
import { type Copy, type Entry, joinShards, type Listing } from './copy.ts';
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
/** Of the newest webhooks, through the API. On the nodes, all are compared. */
const ORIGINALS_READ = 200;
const LISTING_TRIES = 5;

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
    const { logs, indexes, counts } = await findKeys(redis, prefix);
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
    return { node: `${node.host}:${node.port}`, entries, index, indexedTwice, ...(await readCounts(redis, counts)) };
  } finally {
    redis.disconnect();
  }
}

async function readLog(redis: Redis, { name, partition }: StoreKey, entries: Entry[], pool: StringPool): Promise<void> {
  for (let from = '-'; ;) {
    const page = await redis.xrange(name, from, '+', 'COUNT', ENTRIES_PER_READ);
    for (const [id, fields] of page) {
      let content = '';
      let isJsonValue = false;
      let dedupKey: string | undefined;
      let original: Original = {};
      const rest: string[] = [];
      for (let i = 0; i + 1 < fields.length; i += 2) {
        const [field, value = ''] = [fields[i], fields[i + 1]];
        if (field === 'c') content = value;
        else rest.push(`${field}=${value}`);
        if (field === 'm') isJsonValue = value.startsWith('j');
        if (field === 'd') ({ dedupKey } = JSON.parse(value) as Details);
        if (field === 'o') original = JSON.parse(value) as Original;
      }
      // The content can be one of two, but must be the same on every node.
      if (dedupKey !== undefined) rest.push(`c=${content}`);
      const written = pool.of(itemWrittenDown(isJsonValue ? JSON.parse(content) : content, dedupKey));
      entries.push({
        id: pool.of(`${id}-${partition}`),
        content: written,
        // A digest, because those of webhooks are long.
        rest: pool.of(hash('sha256', rest.join(' '), 'base64')),
        ...(isWebhook(written) && { body: digestOfBody(bodyIn(original, content)) }),
      });
    }
    const last = page.at(-1);
    if (last === undefined || page.length < ENTRIES_PER_READ) return;
    from = `(${last[0]}`;
  }
}

/** The field `o`: the body in base64, or what it has before and after the content. */
type Original = { readonly body?: string; readonly around?: readonly [string, string] };

const bodyIn = ({ body, around: [before, after] = ['', ''] }: Original, content: string): Buffer =>
  body === undefined ? Buffer.from(before + content + after) : Buffer.from(body, 'base64');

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

/** All data of a stack: of every node, and as the service lists it. */
export async function readStack({ redis, url }: ChaosStack): Promise<{ copies: Copy[]; listing: Listing }> {
  const shards: Copy[][] = [];
  for (const nodes of shardsOf(redis)) {
    const copies: Copy[] = [];
    for (const node of nodes) copies.push(await readCopy({ node, prefix: '' }));
    shards.push(copies);
  }
  return { copies: joinShards(shards), listing: await readListing(url) };
}

/** All items that the service lists. Throws if a page fails several times. */
export async function readListing(url: string, pool = new StringPool()): Promise<Listing> {
  const items: { id: string; content: string; body?: string }[] = [];
  let cursor: string | null = null;
  do {
    const json = await readBody(`${url}/v1/items?limit=1000${cursor === null ? '' : `&cursor=${cursor}`}`);
    const page = JSON.parse(json.toString()) as Page;
    for (const { id, content, dedupKey } of page.items) {
      items.push({ id: pool.of(id), content: pool.of(itemWrittenDown(content, dedupKey)) });
    }
    cursor = page.nextCursor;
  } while (cursor !== null);
  for (const item of items.filter(({ content }) => isWebhook(content)).slice(-ORIGINALS_READ))
    item.body = digestOfBody(await readBody(`${url}/v1/items/${item.id}/original`));
  return { items };
}

type Details = { readonly dedupKey?: string };
type Page = {
  readonly items: readonly (Details & { readonly id: string; readonly content: unknown })[];
  readonly nextCursor: string | null;
};

const itemWrittenDown = (content: unknown, dedupKey: string | undefined): string =>
  dedupKey === undefined ? writtenDown(content) : asKeyed(dedupKey);

async function readBody(url: string): Promise<Buffer> {
  for (let tries = 1; ; tries++) {
    try {
      const answer = await fetch(url, { signal: AbortSignal.timeout(COMMAND_TIMEOUT_MS) });
      if (answer.status !== 200) throw new Error(`GET ${url} answered ${answer.status}: ${await answer.text()}`);
      return Buffer.from(await answer.arrayBuffer());
    } catch (error) {
      if (tries === LISTING_TRIES) throw error;
      await sleep(500);
    }
  }
}
