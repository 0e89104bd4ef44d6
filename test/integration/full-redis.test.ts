// A full Redis, over HTTP: duplicates are still recognized, and new items are rejected.
import { randomUUID } from 'node:crypto';
import { afterEach, expect, inject, test } from 'vitest';
import { parseItemId } from '../../src/items/log-id.ts';
import { askRedis } from '../../stack/ask-redis.ts';
import { loginSettings } from '../../stack/secrets.ts';
import { LONGEST_MS, waitFor } from '../../stack/wait.ts';
import { read, saveAll, withReader } from '../support/feed-reading.ts';
import { accessTo, command, confirmed, expire, openTestStore, redisAtMaster, saved } from '../support/open-store.ts';
import { ownRedisSet } from '../support/own-redis-set.ts';
import { post as postTo } from '../support/http-load.ts';
import { ServiceProcess } from '../support/service-process.ts';

const own = await ownRedisSet({ downAfterMs: 20_000 });
const settings = {
  REDIS_SENTINELS: own.sentinels,
  ...loginSettings(inject('secrets'), 'service'),
  REDIS_KEY_PREFIX: `test-${randomUUID()}:`,
};
const service = new ServiceProcess(settings);
const url = await service.ready();

const setMaxMemory = async (limit: string) =>
  askRedis(await own.masterNode(), ['CONFIG', 'SET', 'maxmemory', limit], LONGEST_MS);

// The next test needs free memory.
afterEach(() => setMaxMemory('0'));

/** On a busy machine, Redis can respond too late. Then the request gets a 503 and is repeated. */
const BUSY = { what: 'every response was a 503' };

async function post(content: string, key?: string, at = url) {
  const answer = await waitFor(async () => {
    const response = await postTo(at, content, key === undefined ? {} : { 'idempotency-key': key });
    return response.status !== 503 && response;
  }, BUSY);
  const { id, code, item } = (await answer.json()) as { id?: string; code?: string; item?: { id: string } };
  return { status: answer.status, id: id ?? item?.id, code };
}

const postBatch = (...contents: string[]) =>
  waitFor(async () => {
    const answer = await fetch(`${url}/v1/items/batch`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ items: contents.map((content) => ({ content })) }),
    });
    const { results } = (await answer.json()) as { results: { status: number }[] };
    return !results.some(({ status }) => status === 503) && results;
  }, BUSY);

test('duplicates and replays get responses; new items are rejected until there is memory', async () => {
  const first = await post('there before', 'used');
  expect(first).toMatchObject({ status: 201 });
  await setMaxMemory('1');
  expect(await post('there before')).toMatchObject({ status: 409, id: first.id });
  expect(await post('there before', 'used')).toMatchObject({ status: 201, id: first.id });
  const full = { status: 507, code: 'storage-full' };
  expect(await post('new')).toMatchObject(full);
  // A new key must be stored, or it could be used for another item later.
  expect(await post('there before', 'not-used-yet')).toMatchObject(full);
  expect(await post('something else', 'used')).toMatchObject(full);
  expect(await postBatch('there before', 'new as well')).toMatchObject([{ status: 409 }, { status: 507 }]);
  await setMaxMemory('0');
  expect(await post('new')).toMatchObject({ status: 201 });
  expect(await post('there before', 'not-used-yet')).toMatchObject({ status: 409, id: first.id });
  expect(await post('something else', 'not-used-yet')).toMatchObject({ status: 422 });
});

test('an instance that starts meanwhile accepts requests', async () => {
  const first = await post('for whoever comes later');
  await setMaxMemory('1');
  await using late = new ServiceProcess(settings);
  expect(await post('for whoever comes later', undefined, await late.ready())).toMatchObject({
    status: 409,
    id: first.id,
  });
});

test('duplicates are still counted', async () => {
  await using store = await openTestStore({ access: accessTo(own.sentinels) });
  await setMaxMemory('1');
  store.tally.add(command('hot').identity, 'duplicates');
  await expect.poll(() => store.items.counts()).toMatchObject({ duplicates: 1, replayed: 0 });
});

test('a full Redis still delivers its items, and erasing frees memory', async () => {
  await using store = await openTestStore({ access: accessTo(own.sentinels) });
  await saveAll(store, 'the last that went in');
  await setMaxMemory('1');
  expect(await confirmed(store, [command('too much')])).toMatchObject([{ kind: 'full' }]);
  const [last] = await withReader(store, 'beginning', (reader) => read(reader, 1));
  expect(last?.item.content.text).toBe('the last that went in');
  expect(await store.erasure.erase(parseItemId(last!.item.id)!)).toBe('erased');
  expect(await store.items.counts()).toMatchObject({ saved: 1, deleted: 1, stored: 0 });
});

test('contents still expire, and such an item can be erased', async () => {
  await using store = await openTestStore({ access: accessTo(own.sentinels) });
  const redis = await redisAtMaster(own.sentinels);
  const [position] = await saved(store, command('old'));
  await setMaxMemory('1');
  await expire(redis, store.keyspace, -60_000);
  expect(await store.items.counts()).toMatchObject({ stored: 0, expired: 1 });
  expect(await store.erasure.erase(position!)).toBe('erased');
});

test('notes make room, and the rejections of a source can still be read', async () => {
  await using store = await openTestStore({ access: accessTo(own.sentinels) });
  const position = { ms: 1, seq: 0, partition: 0 };
  const note = { kind: 'action', subscription: 'billing', atMs: 1, action: 'resend', by: null } as const;
  const afterAdding = async () => {
    await store.evidence.addNotes([{ position, note }]);
    return (await store.evidence.notesOf(position)).notes;
  };
  await expect.poll(afterAdding).toContainEqual(note);
  await setMaxMemory('1');
  await expect.poll(afterAdding).toEqual([]);
  await expect.poll(() => store.evidence.rejectionsOf('shop')).toEqual([]);
});
