// A full Redis, over HTTP: duplicates are still recognized, and new items are rejected.
import { randomBytes, randomUUID } from 'node:crypto';
import { afterEach, expect, inject, test, vi } from 'vitest';
import { compareIds, idOf, parseItemId } from '../../src/model/log-id.ts';
import { systemClock, type SaveResult } from '../../src/model/ports.ts';
import { saveConfirmed } from '../../src/model/save.ts';
import { SaveQueue } from '../../src/features/items/save-queue.ts';
import { MemoryWait } from '../../src/features/archive/redis/memory-wait.ts';
import { readMemory } from '../../src/redis/connection/node-info.ts';
import { askRedis } from '../../stack/ask-redis.ts';
import { loginSettings } from '../../stack/secrets.ts';
import { LONGEST_MS, waitFor } from '../../stack/wait.ts';
import { read, saveAll, withReader } from '../support/feed-reading.ts';
import {
  accessTo,
  command,
  confirmed,
  DECIDES_AT_ONCE,
  expire,
  onlyShard,
  openTestStore,
  redisAtMaster,
  saved,
} from '../support/open-store.ts';
import { ownSentinelDeployment } from '../support/own-redis.ts';
import { post as postTo } from '../support/http-load.ts';
import { ServiceProcess } from '../support/service-process.ts';

const own = await ownSentinelDeployment({ downAfterMs: 20_000 });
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

test('a full Redis confirms that an item does not exist, and that a list has ended', async () => {
  await using store = await openTestStore({ access: accessTo(own.sentinels) });
  await setMaxMemory('1');
  expect(await store.items.lookup(command('absent').identity)).toBeNull();
  expect(await store.items.list('asc', 1)).toMatchObject({ items: [], next: null });
});

test('duplicates are still counted', async () => {
  await using store = await openTestStore({ access: accessTo(own.sentinels) });
  await setMaxMemory('1');
  store.answerCounter.add(command('hot').identity, 'duplicates');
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

test('while an archiver frees memory, the small items of a sender stay behind one that is larger than the free memory', async () => {
  await using store = await openTestStore({ access: accessTo(own.sentinels), ...DECIDES_AT_ONCE });
  const redis = await redisAtMaster(own.sentinels);
  // An archiver that always has just worked, however slow this machine is.
  const commands = Object.assign(Object.create(redis) as typeof redis, { hget: async () => `${Date.now()}` });
  const saves = new MemoryWait(store.saves, onlyShard(commands, store.keyspace));
  const commit = vi.spyOn(saves, 'commit');
  const observer = { joined() {}, committed() {} };
  const queue = new SaveQueue(
    { store: { ...store, saves }, clock: systemClock, random: Math.random, observer },
    { maxPendingSaves: 100, maxBusyMs: LONGEST_MS },
  );
  await saved(store, command('loads the script'));
  async function savedIds(): Promise<string[] | false> {
    commit.mockClear();
    await setMaxMemory(`${(await readMemory(redis)).usedBytes + 500_000}`);
    // The first takes a commit of its own, and the others are enough for the next to leave before its reply.
    const texts = [randomBytes(1_200_000).toString('base64'), ...Array.from({ length: 20 }, () => randomUUID())];
    const outcomes = texts.map((text) => {
      const request = { ...command(text), source: 'anonymous', tokenKind: 'random', deadlineMs: Infinity } as const;
      return saveConfirmed(queue.submit.bind(queue), request);
    });
    await waitFor(() => commit.mock.calls.length > 2 || queue.pending === 0, { what: 'nothing was sent again' });
    await setMaxMemory('0');
    const ids = (await Promise.all(outcomes)).map(({ item }) => idOf(parseItemId(item.id)!));
    const kinds = commit.mock.settledResults.flatMap(({ value }) => value as SaveResult[]).map(({ kind }) => kind);
    // On a busy machine, a lock can expire. Its retry keeps no order.
    return kinds.includes('freeing_memory') && !kinds.includes('unknown') && ids;
  }
  const ids = await waitFor(savedIds, { what: 'no attempt met a full Redis and no other fault' });
  expect(ids).toEqual(ids.toSorted(compareIds));
});

test('a commit leaves out the items that would overtake one that waits for memory', async () => {
  await using store = await openTestStore({ access: accessTo(own.sentinels), ...DECIDES_AT_ONCE });
  const [behind, other] = [command('behind'), command('of another sender')];
  const waiting: SaveResult = { kind: 'freeing_memory', nextFreeMemory: async () => null };
  const overtaking = Promise.resolve(new Map([[behind.identity.hex, waiting]]));
  const saves = { shardOf: () => '', commit: () => store.saves.commit([behind, other], overtaking) };
  expect(await confirmed({ saves }, [behind, other])).toMatchObject([waiting, { token: other.token }]);
  expect(await store.items.lookup(behind.identity)).toBeNull();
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

test('notes free memory, and the rejections of a source can still be read', async () => {
  await using store = await openTestStore({ access: accessTo(own.sentinels) });
  const position = { ms: 1, seq: 0, partition: 0 };
  const note = { kind: 'action', subscription: 'billing', atMs: 1, action: 'resend', by: null } as const;
  const afterAdding = async () => {
    await store.history.addNotes([{ position, note }]);
    return (await store.history.notesOf(position)).notes;
  };
  await expect.poll(afterAdding).toContainEqual(note);
  await setMaxMemory('1');
  await expect.poll(afterAdding).toEqual([]);
  await expect.poll(() => store.history.rejectionsOf('shop')).toEqual([]);
});
