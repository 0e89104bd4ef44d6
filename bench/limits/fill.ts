// Fills an installation to the documented limits. Segments and unfinished items are written directly, which takes seconds.
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { FileWriter, storeSegment } from '../../src/features/archive/format/file-writer.ts';
import type { FileStore } from '../../src/lib/object-store/file-store.ts';
import { NO_ID, sortable } from '../../src/model/log-id.ts';
import { archiveKeys, countsKey, itemsKey, keysOfSubscription, subscriptionsKey } from '../../src/redis/data/keys.ts';
import { allPartitions } from '../../src/redis/data/shards.ts';
import { memberOf } from '../../src/features/archive/redis/catalog.ts';
import { MAX_SOURCES } from '../../src/features/sources/source-schema.ts';
import { MAX_WAITING } from '../../src/features/delivery/deliveries.ts';
import { MAX_SUBSCRIPTIONS } from '../../src/features/delivery/subscription-file.ts';
import { waitFor } from '../../stack/wait.ts';
import type { Installation } from './installation.ts';

export const KEYSPACE = { prefix: '', partitions: 12, buckets: 0 };
export const PARTITIONS = allPartitions(KEYSPACE);
/** They hold 110 million real events. */
export const SEGMENTS = 48_000;
/** Each has as many such items as it may. All at that limit would need gigabytes, and no script reads more than one. */
export const FULL = ['waiting', 'parked', 'queued'] as const;
/** The others have as many parked items as the archiver reads without a scan. Each takes two entries. */
const FEW_PARKED = 49;
const ERROR = 'TypeError: order is undefined'.padEnd(500, ' at handle (handler.js:41:17)');
/** A few more than all partitions need, because items spread unevenly. */
const ITEMS = 12.5 * MAX_WAITING;

export async function fill(installation: Installation, segments: number): Promise<void> {
  const { redis, ask, start, stop } = installation;
  await Promise.all([start('src/main.ts'), start('src/archiver/main.ts')]);
  const isPaired = async () => (await redis.hexists(countsKey(KEYSPACE, 11), 'archive')) === 1;
  await waitFor(isPaired, { what: 'the archiver did not begin' });
  await stop('src/archiver/main.ts');
  for (const partition of PARTITIONS) await addSegments(installation, partition, segments / PARTITIONS.length);

  for (let first = 0; first < ITEMS; first += 1_000) {
    const items = Array.from({ length: 1_000 }, (_, i) => ({ content: { order: first + i } }));
    await ask('POST', '/v1/items/batch', { items });
  }
  for (let n = 0; n < MAX_SOURCES; n++)
    await ask('PUT', `/v1/setup/sources/source-${n}`, { verify: 'none', expectEvery: '1s' });
  const names = [...FULL, ...Array.from({ length: MAX_SUBSCRIPTIONS - FULL.length }, (_, n) => `few-${n}`)];
  for (const name of names)
    await ask('PUT', `/v1/setup/subscriptions/${name}`, name === 'queued' ? { orderKey: '/order' } : {});
  const areCreated = async () => (await redis.scard(subscriptionsKey(KEYSPACE, 11))) === names.length;
  await waitFor(areCreated, { what: 'the subscriptions were not created' });
  for (const partition of PARTITIONS) {
    const ids = (await redis.xrange(itemsKey(KEYSPACE, partition), '-', '+', 'COUNT', MAX_WAITING)).map(([id]) => id);
    for (const name of names) await addUnfinished(installation, partition, name, ids);
  }
}

/** They are whole files, like those whose items were all erased. */
async function addSegments({ redis, archive }: Installation, partition: number, count: number): Promise<void> {
  let written: Buffer;
  // Without the sync of a real store.
  const files = {
    async write(name: string, bytes: Buffer) {
      mkdirSync(dirname(join(archive, name)), { recursive: true });
      writeFileSync(join(archive, name), (written = bytes));
    },
    read: async () => written,
  } as unknown as FileStore;
  const members: string[] = [];
  let last = NO_ID;
  for (let n = count; n > 0; n--) {
    const about = { partition, after: last, last: `${Date.now() - n * 60_000}-0`, expired: NO_ID };
    members.push('0', memberOf(await storeSegment(files, new FileWriter(), about, 0)));
    ({ last } = about);
  }
  await redis.zadd(archiveKeys(KEYSPACE, partition).catalog, ...members);
  await redis.hset(countsKey(KEYSPACE, partition), { sealed: last, trimmed: last, journaled: last });
  await redis.xadd(itemsKey(KEYSPACE, partition), last, 'c', '');
  await redis.xdel(itemsKey(KEYSPACE, partition), last);
}

/** As src/features/delivery/redis/parts.lua describes them. */
async function addUnfinished({ redis }: Installation, partition: number, name: string, all: readonly string[]) {
  const keys = keysOfSubscription(KEYSPACE, partition, name);
  const ids = name.startsWith('few') ? all.slice(0, FEW_PARKED) : all;
  const nowMs = Date.now();
  const later = `${-nowMs - 86_400_000}`;
  const writes = redis.pipeline();
  const add = (key: string, score: string, members: readonly string[]) =>
    writes.zadd(key, ...members.flatMap((member) => [score, member]));
  const tried = name === 'queued' ? ids.slice(0, 1) : ids;
  writes.hset(keys.tried, new Map(tried.map((id) => [id, `1 ${nowMs} 0 0 ws`])));
  if (name === 'waiting') add(keys.open, later, ids);
  else if (name === 'queued') {
    const key = String(partition).padStart(16, 'k');
    add(keys.open, later, [`${ids[0]} ${key}`]);
    const { orderQueues } = keysOfSubscription(KEYSPACE, 0, name);
    add(
      orderQueues,
      '0',
      ids.map((id) => `${key} ${sortable(id)} ${partition}`),
    );
    writes.hset(keys.keys, new Map(ids.map((id) => [id, key])));
  } else
    add(
      keys.parked,
      '0',
      ids.map((id) => `${sortable(id)} ${nowMs}  ${ERROR}`),
    );
  for (const id of tried.slice(-1_000)) writes.xadd(keys.failures, '*', 'i', id, 'n', 1, 'o', ERROR, 't', nowMs);
  if (!name.startsWith('few')) writes.hset(keys.state, { pos: ids.at(-1), own: `0 ${ids.at(-1)}`, passed: ids.length });
  for (const [error] of (await writes.exec()) ?? []) if (error !== null) throw error;
}
