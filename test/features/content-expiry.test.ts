// CONTENT_RETENTION removes old contents only, and duplicates are still recognised.
import { randomUUID } from 'node:crypto';
import fc from 'fast-check';
import { expect, inject, test, vi } from 'vitest';
import { ItemsClient } from '../../client/index.ts';
import { expiredItemAt } from '../../src/model/item.ts';
import { formatItemId } from '../../src/model/log-id.ts';
import type { ListCursor } from '../../src/model/ports.ts';
import { countsKey, itemsKey } from '../../src/redis/data/keys.ts';
import { ContentExpiry } from '../../src/features/erasure/redis/content-expiry.ts';
import { loginSettings } from '../../stack/secrets.ts';
import { waitFor } from '../../stack/wait.ts';
import { read, saveAll, textsOf, withReader } from '../support/feed-reading.ts';
import { command, expire, onlyShard, openTestStore, redisAtMaster, saveAged } from '../support/open-store.ts';
import { ServiceProcess } from '../support/service-process.ts';
import { addBeforeErased, entriesAndNodes } from '../support/stream-nodes.ts';

const DAY_MS = 86_400_000;

const redis = await redisAtMaster();

test('removes older contents from any log, and marks the newest removed one', async () => {
  const entry = fc.record({ day: fc.nat(9), bytes: fc.constantFrom(0, 10, 100, 5_000), isErased: fc.boolean() });
  await fc.assert(
    fc.asyncProperty(fc.array(entry, { maxLength: 700 }), fc.array(fc.nat(10), { maxLength: 3 }), async (log, ages) => {
      const keyspace = { prefix: `test-${randomUUID()}:`, partitions: 1, buckets: 1 };
      const key = itemsKey(keyspace, 0);
      const now = Date.now();
      const ids: string[] = [];
      const writes = redis.pipeline();
      for (const [n, { day, bytes, isErased }] of log.toSorted((a, b) => b.day - a.day).entries()) {
        // Half a day apart, so that the duration of the test does not matter.
        const id = `${now - (day + 0.5) * DAY_MS}-${n}`;
        writes.xadd(key, id, 'c', 'x'.repeat(bytes), 'm', 's anonymous token');
        if (isErased) writes.xdel(key, id);
        else ids.push(id);
      }
      await writes.exec();
      let mark: string | null = null;
      for (const [n, age] of ages.entries()) {
        const isOld = (id: string): boolean => Number.parseInt(id, 10) < now - age * DAY_MS;
        const before = await redis.xlen(key);
        await expire(redis, keyspace, age * DAY_MS);
        const left = (await redis.xrange(key, '-', '+')).map(([id]) => id);
        const shortest = Math.min(...ages.slice(0, n + 1));
        expect(left).toEqual(ids.filter((id) => Number.parseInt(id, 10) >= now - shortest * DAY_MS));
        if (left.length < before) mark = ids.findLast(isOld) ?? null;
        expect(await redis.hget(countsKey(keyspace, 0), 'expired')).toBe(mark);
      }
      await redis.del(key, countsKey(keyspace, 0));
    }),
    { numRuns: 12 },
  );
});

test.each([0, 1])('leaves no empty node before an erased item, with %i later entries', async (later) => {
  const keyspace = { prefix: `test-${randomUUID()}:`, partitions: 1, buckets: 1 };
  const key = itemsKey(keyspace, 0);
  await addBeforeErased(redis, key, later);
  await expire(redis, keyspace, DAY_MS);
  expect(await entriesAndNodes(redis, key)).toEqual([later, later]);
});

test('each round removes contents of every partition, even if one has more than a round can remove', async () => {
  const keyspace = { prefix: `test-${randomUUID()}:`, partitions: 3, buckets: 1 };
  const logs = Array.from({ length: keyspace.partitions }, (_, partition) => itemsKey(keyspace, partition));
  const writes = redis.pipeline();
  for (const key of logs)
    for (let n = 0; n < 500; n++) writes.xadd(key, `${n + 1}-0`, 'c', 'old', 'm', 's anonymous token');
  await writes.exec();
  await new ContentExpiry(onlyShard(redis, keyspace), DAY_MS).expireSome();
  const left = await Promise.all(logs.map((key) => redis.xlen(key)));
  expect(left.filter((count) => count === 500)).toEqual([]);
});

test('an instance whose clock is ahead removes nothing too soon', async () => {
  await using own = await openTestStore();
  await saveAll(own, 'kept');
  const ours = Date.now;
  try {
    Date.now = () => ours() + 100 * DAY_MS;
    await new ContentExpiry(onlyShard(redis, own.keyspace), DAY_MS).expireSome();
  } finally {
    Date.now = ours;
  }
  expect(await own.items.counts()).toMatchObject({ stored: 1, expired: 0 });
});

test('a Redis whose clock is ahead removes nothing too soon', async () => {
  const keyspace = { prefix: `test-${randomUUID()}:`, partitions: 1, buckets: 1 };
  await saveAged(redis, keyspace, 'kept', 2 * DAY_MS);
  const nowMs = Date.now();
  using _ = vi.spyOn(Date, 'now').mockReturnValue(nowMs - 100 * DAY_MS);
  await new ContentExpiry(onlyShard(redis, keyspace), DAY_MS).expireSome();
  expect(await redis.xlen(itemsKey(keyspace, 0))).toBe(1);
});

test('archived contents expire once although two instances report them, and only when they are due', async () => {
  const keyspace = { prefix: `test-${randomUUID()}:`, partitions: 1, buckets: 8 };
  const counts = countsKey(keyspace, 0);
  await redis.hset(counts, 'archived', 5);
  const report = async (...ids: string[]) => {
    const keys = async () => ids.map((id) => ({ id, digest: '' }));
    await new ContentExpiry(onlyShard(redis, keyspace), 60_000, undefined, keys as never).expireSome();
    return redis.hmget(counts, 'archived', 'expired');
  };
  for (let n = 0; n < 2; n++) expect(await report('1000-0', '2000-0')).toEqual(['3', '2000-0']);
  expect(await report('3000-0', `${Date.now() + 600_000}-0`)).toEqual(['3', '2000-0']);
  for (let n = 0; n < 2; n++) expect(await report('3000-0')).toEqual(['2', '3000-0']);
  expect(await report('3000-0', '4000-0')).toEqual(['2', '3000-0']);
});

test('after archived contents have expired, more may be left, also if another instance was faster', async () => {
  const keyspace = { prefix: `test-${randomUUID()}:`, partitions: 1, buckets: 8 };
  const keys = vi.fn<() => Promise<object[]>>(async () => [{ id: '1000-0' }]);
  const expiry = new ContentExpiry(onlyShard(redis, keyspace), 60_000, undefined, keys as never);
  expect([await expiry.expireSome(), await expiry.expireSome()]).toEqual([true, true]);
  keys.mockResolvedValue([]);
  expect(await expiry.expireSome()).toBe(false);
});

test('details that Redis cannot decode do not keep a content from expiring', async () => {
  const keyspace = { prefix: `test-${randomUUID()}:`, partitions: 1, buckets: 1 };
  const details = JSON.stringify({ dedupKey: 'half of \ud83d' });
  await redis.xadd(itemsKey(keyspace, 0), '1-0', 'c', 'old', 'm', 's shop token', 'd', details);
  await expire(redis, keyspace, DAY_MS);
  expect(await redis.xlen(itemsKey(keyspace, 0))).toBe(0);
});

test('an instance removes contents by itself, and reads by id, by content and in listings report it', async () => {
  await using own = await openTestStore();
  const [old, older] = [
    await saveAged(redis, own.keyspace, 'older', 60 * DAY_MS),
    await saveAged(redis, own.keyspace, 'old', 50 * DAY_MS),
  ].toSorted((a, b) => b.ms - a.ms);
  await saveAll(own, 'new');
  expect((await own.items.list('asc', 10)).expiredUntilMs).toBeUndefined();
  await using instance = await openTestStore({ keyspace: own.keyspace, contentRetentionMs: 30 * DAY_MS });
  await waitFor(async () => (await instance.items.counts()).stored === 1, { what: 'nothing was removed' });
  expect(await own.items.counts()).toMatchObject({ saved: 3, stored: 1, expired: 2 });
  await expect.poll(() => instance.reports.storage()).toMatchObject({ expired: 2, retentionMs: 30 * DAY_MS });
  for (const position of [old!, older!]) expect(await own.items.find(position)).toEqual(expiredItemAt(position));
  expect(await own.items.lookup(command('old').identity)).toMatchObject({ id: formatItemId(old!) });
  for (const order of ['asc', 'desc'] as const) {
    const page = await own.items.list(order, 10);
    expect(page.items).toMatchObject([{ content: { text: 'new' } }]);
    expect(page).toMatchObject({ next: null, expiredUntilMs: old!.ms });
  }
  const unknown = { ...old!, ms: Date.now() - DAY_MS };
  expect(await own.items.find(unknown)).toBeNull();
});

test('a feed that returns too late gets an error, and one that has everything does not', async () => {
  await using own = await openTestStore({ keyspace: { prefix: `test-${randomUUID()}:`, partitions: 2, buckets: 1 } });
  for (let n = 0; n < 20; n++) await saveAged(redis, own.keyspace, `old ${n}`, (60 - n) * DAY_MS);
  const events = await withReader(own, 'beginning', (reader) => read(reader, 20));
  const [behind, last] = [events.find(({ cursor }) => !cursor.positions.includes(null))!.cursor, events.at(-1)!.cursor];
  const reader = await own.feed.open(behind);
  await expire(redis, own.keyspace, 30 * DAY_MS);
  // It had not read them, so it ends, and its consumer reconnects.
  expect(await reader.next(60_000)).toBeNull();
  const skipping = (await own.feed.skipExpired(behind)) as ListCursor;
  expect(skipping.positions).toEqual(last.positions);
  expect(await own.feed.skipExpired(last)).toBeNull();
  expect(await own.feed.skipExpired(skipping)).toBeNull();
  await saveAll(own, 'new');
  for (const from of [last, 'beginning'] as const) {
    const [event] = await withReader(own, from, (other) => read(other, 1));
    expect(textsOf([event!])).toEqual(['new']);
    // Also with the position of a partition without items.
    expect(await own.feed.skipExpired(event!.cursor)).toBeNull();
  }
});

test('after an expired item is erased, its duplicates are no longer recognised', async () => {
  await using own = await openTestStore();
  const position = await saveAged(redis, own.keyspace, 'to be forgotten', 60 * DAY_MS);
  const other = await saveAged(redis, own.keyspace, 'another', 50 * DAY_MS);
  await expire(redis, own.keyspace, 30 * DAY_MS);
  expect(await own.erasure.erase(position)).toBe('erased');
  expect(await own.erasure.erase(position)).toBe('absent');
  expect(await own.items.lookup(command('to be forgotten').identity)).toBeNull();
  expect(await own.items.lookup(command('another').identity)).toMatchObject({ id: formatItemId(other) });
  expect(await own.items.counts()).toMatchObject({ saved: 2, deleted: 1, stored: 0, expired: 1 });
});

test('over HTTP: duplicates are recognised for ever, and get id and time of their item', async () => {
  const keyspace = { prefix: `test-${randomUUID()}:`, partitions: 4, buckets: 8 };
  const position = await saveAged(redis, keyspace, 'old', 2 * DAY_MS);
  await using service = new ServiceProcess({
    REDIS_SENTINELS: inject('sentinels'),
    ...loginSettings(inject('secrets'), 'service'),
    REDIS_KEY_PREFIX: keyspace.prefix,
    PARTITIONS: `${keyspace.partitions}`,
    INDEX_BUCKETS: `${keyspace.buckets}`,
    CONTENT_RETENTION: '1d',
  });
  const url = await service.ready();
  const item = expiredItemAt(position);
  const gone = await service.until(async () => {
    const answer = await fetch(`${url}/v1/items/${item.id}`);
    return answer.status !== 200 && answer;
  }, 'its content did not expire');
  expect(gone.status).toBe(410);
  expect(await gone.json()).toMatchObject({ code: 'content-expired', item });

  const post = async (path: string, body: unknown, headers: Record<string, string> = {}) => {
    const options = { method: 'POST', headers: { 'content-type': 'application/json', ...headers } };
    const answer = await fetch(url + path, { ...options, body: JSON.stringify(body) });
    return { status: answer.status, body: await answer.json() };
  };
  const [old, fresh] = [{ content: 'old' }, { content: 'new' }];
  expect(await post('/v1/items', old)).toMatchObject({ status: 409, body: { code: 'duplicate-item', item } });
  expect(await post('/v1/items', old, { prefer: 'handling=lenient' })).toEqual({ status: 200, body: item });
  expect(await post('/v1/items/batch', { items: [old, fresh] })).toMatchObject({
    body: { results: [{ status: 409, item }, { status: 201 }], saved: 1, duplicates: 1 },
  });
  const client = new ItemsClient({ baseUrl: url });
  expect(await client.save('old')).toEqual({ kind: 'duplicate', item });
  expect(await client.get(item.id)).toEqual(item);
  expect(await client.lookup('old')).toMatchObject({ item, canonical: 'old' });
  for await (const page of client.list()) {
    expect(page).toMatchObject({ items: [fresh], expiredUntil: item.createdAt });
  }
  expect(await client.delete(item.id)).toBe(true);
  expect(await client.save('old')).toMatchObject({ kind: 'saved', item: old });
});
