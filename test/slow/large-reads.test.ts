// Many parallel reads of the largest items keep the connection, and other requests are served.
import { randomBytes, randomUUID } from 'node:crypto';
import { expect, test } from 'vitest';
import type { FeedEvent } from '../../src/model/ports.ts';
import { numbered, read, saveAll, withReader } from '../support/feed-reading.ts';
import { accessTo, command, confirmed, openTestStore, redisAtMaster } from '../support/open-store.ts';
import { ownSentinelDeployment } from '../support/own-redis.ts';

const COUNT = 160;
const redis = await ownSentinelDeployment({ downAfterMs: 60_000 });
const keyspace = { prefix: `test-${randomUUID()}:`, partitions: 16, buckets: 8 };
const store = await openTestStore({ access: accessTo(redis.sentinels), keyspace });
// Random, so that they stay large in Redis.
const texts = numbered('large', COUNT).map((text) => text.padEnd(65_536, randomBytes(49_152).toString('base64')));
for (let n = 0; n < texts.length; n += 20) await saveAll(store, ...texts.slice(n, n + 20));

test('many concurrent listings keep the connection, and delay no save', async () => {
  const listings = Promise.all(Array.from({ length: 60 }, () => store.items.list('desc', 1_000)));
  expect(await confirmed(store, [command('saved meanwhile')])).toMatchObject([{ kind: 'saved' }]);
  // 8 MiB of large items, and the small one if it was there in time.
  for (const page of await listings) expect([128, 129]).toContain(page.items.length);
  // Other connections can time out on a busy machine.
  expect(store.seen.filter((line) => /^(down|failed) read/.test(line))).toEqual([]);
});

test('twenty concurrent readers of large items keep the connection', async () => {
  const master = await redisAtMaster(redis.sentinels);
  // Without a limit, 50 MB of replies would wait in Redis.
  await master.config('SET', 'client-output-buffer-limit', `normal ${24 * 1024 * 1024} 0 0`);
  master.disconnect();
  const all = await withReader(store, 'beginning', (reader) => read(reader, COUNT));
  const readers = Array.from({ length: 20 }, (_, n) =>
    withReader(store, (all[n] as FeedEvent).cursor, (reader) => read(reader, COUNT - 1 - n)),
  );
  const missing = (await Promise.all(readers)).map(({ length }, n) => Math.max(0, COUNT - 1 - n - length));
  expect(missing).toEqual(readers.map(() => 0));
  // Other connections can time out on a busy machine.
  expect(store.seen.filter((line) => /^(down|failed) feed/.test(line))).toEqual([]);
});
