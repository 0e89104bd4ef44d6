// The history stays within its budget, leaves with its item, and never fails a save or a delivery.
import { describe, expect, test } from 'vitest';
import { type AttemptNote, type ItemNote, MAX_AGE_MS } from '../../src/features/history/store.ts';
import { type ItemPosition, parseItemId } from '../../src/model/log-id.ts';
import { countsKey, historyKeyStart, itemsKey } from '../../src/redis/data/keys.ts';
import { newArchiveStorage, openArchiver, openStoreAt, webhooks } from '../support/archive.ts';
import { historyKeysIn, historyService, historyTextIn } from '../support/history-service.ts';
import { expire, openTestStore, redisAtMaster, saveAged, saved, type TestStore } from '../support/open-store.ts';

const MIB = 1_048_576;

function noteFor(position: ItemPosition, answer: string, result: AttemptNote['result'] = 'failed'): ItemNote {
  const attempt = { subscription: 'billing', atMs: Date.now(), tag: 'abcdef', attempt: 1, durationMs: 9, status: 500 };
  return { position, note: { kind: 'attempt', ...attempt, result, error: null, answer } };
}

describe('in a Sentinel deployment', async () => {
  const redis = await redisAtMaster();
  const textOf = ({ keyspace }: TestStore): Promise<string> => historyTextIn(redis, keyspace.prefix);

  test('notes leave with the content of their item, and late ones are not written', async () => {
    await using store = await openTestStore({
      keyspace: { prefix: `test-${crypto.randomUUID()}:`, partitions: 1, buckets: 8 },
      contentRetentionMs: 86_400_000,
    });
    const old = await saveAged(redis, store.keyspace, 'old', 7_200_000);
    const recent = await saveAged(redis, store.keyspace, 'recent', 0);
    await store.history.addNotes([noteFor(old, 'about the old'), noteFor(recent, 'about the recent')]);
    expect(await textOf(store)).toContain('about the old');
    await expire(redis, store.keyspace, 3_600_000);
    expect(await store.history.lastFailures('billing', [old, recent])).toMatchObject([null, { status: 500 }]);
    expect((await store.history.notesOf(old)).notes).toEqual([]);
    await expect.poll(() => textOf(store)).not.toContain('about the old');
    await store.history.addNotes([noteFor(old, 'about the old')]);
    expect(await textOf(store)).not.toContain('about the old');
    expect(await store.history.notesOf(recent)).toMatchObject({
      notes: [{ answer: 'about the recent' }],
      mayLackSome: false,
    });
  });

  test('an item that is only in the archive gets notes, unless it was erased', async () => {
    const storage = newArchiveStorage();
    await using store = await openStoreAt(storage);
    const positions = await saved(store, ...webhooks(0, 12));
    const [erased, kept] = [...Map.groupBy(positions, ({ partition }) => partition).values()].find(
      ({ length }) => length > 1,
    ) as [ItemPosition, ItemPosition];
    await (await openArchiver(storage)).trimAll();
    await store.erasure.erase(erased);
    await store.history.addNotes([noteFor(erased, 'about the erased'), noteFor(kept, 'about the kept')]);
    expect(await textOf(store)).not.toContain('about the erased');
    expect((await store.history.notesOf(kept)).notes).toMatchObject([{ answer: 'about the kept' }]);
  });

  test('after version 0.3.0 has erased an item, the notes of its partition are removed', async () => {
    await using store = await openTestStore();
    const [position] = (await saved(store, ...webhooks(0, 1))) as [ItemPosition];
    await store.history.addNotes([noteFor(position, 'about the erased')]);
    await redis.xdel(itemsKey(store.keyspace, position.partition), `${position.ms}-${position.seq}`);
    await redis.hincrby(countsKey(store.keyspace, position.partition), 'deleted', 1);
    expect(await store.history.notesOf(position)).toEqual({ notes: [], mayLackSome: true });
    await store.history.addNotes([noteFor(position, 'about the erased')]);
    expect(await textOf(store)).not.toContain('about the erased');
  });

  test('old notes are removed, and all keys expire even if no instance runs', async () => {
    await using store = await openTestStore();
    const [position] = (await saved(store, ...webhooks(0, 1))) as [ItemPosition];
    await store.history.addNotes([noteFor(position, 'long ago')]);
    const counts = [{ series: { kind: 'source', name: 'shop' } as const, counts: [1, 0, 0], isEvent: true }];
    await store.history.addCounters({ atMs: Date.now(), counts, rejections: [] });
    const keys = await historyKeysIn(redis, store.keyspace.prefix);
    expect(keys).toHaveLength(6);
    for (const key of keys) expect((await redis.pttl(key)) / MAX_AGE_MS).toBeCloseTo(1);

    const state = `${historyKeyStart(store.keyspace, position.partition)}state`;
    const pools = (await redis.hget(state, 'pools')) ?? '';
    await redis.hset(state, 'pools', pools.replace(/"startMs":\d+/, `"startMs":${Date.now() - MAX_AGE_MS - 60_000}`));
    await store.history.addNotes([noteFor(position, 'today')]);
    expect(await store.history.notesOf(position)).toMatchObject({ notes: [{ answer: 'today' }], mayLackSome: true });
    expect(await textOf(store)).not.toContain('long ago');
  });

  test('a note that was dropped is known to all instances, and only older items may lack one', async () => {
    await using store = await openTestStore({
      keyspace: { prefix: `test-${crypto.randomUUID()}:`, partitions: 1, buckets: 8 },
    });
    const old = await saveAged(redis, store.keyspace, 'old', 60_000);
    const recent = await saveAged(redis, store.keyspace, 'recent', 0);
    store.history.markLost(old);
    expect(await store.history.notesOf(old)).toMatchObject({ mayLackSome: true });
    await store.history.addNotes([noteFor(recent, 'about the recent')]);
    const { history } = await openTestStore({ keyspace: store.keyspace });
    expect(await history.notesOf(old)).toMatchObject({ mayLackSome: true });
    expect(await history.notesOf(recent)).toMatchObject({ mayLackSome: false });
  });

  test('an erasure removes the notes of its item from each pool, and no others', async () => {
    await using store = await openTestStore({
      keyspace: { prefix: `test-${crypto.randomUUID()}:`, partitions: 1, buckets: 8 },
    });
    const [erased, kept] = (await saved(store, ...webhooks(0, 2))) as [ItemPosition, ItemPosition];
    const late = [noteFor(erased, 'about the erased'), noteFor(erased, 'about the erased', 'delivered')];
    await store.history.addNotes([...late, noteFor(kept, 'first')]);
    await store.erasure.erase(erased);
    await store.history.addNotes([...late, noteFor(kept, 'second')]);
    expect(await textOf(store)).not.toContain('about the erased');
    expect(await store.history.notesOf(kept)).toMatchObject({
      notes: [{ answer: 'first' }, { answer: 'second' }],
      mayLackSome: false,
    });
  });

  test('an erased item gets no late note if its id is ahead of the clock, and its partition had no notes', async () => {
    await using store = await openTestStore({
      keyspace: { prefix: `test-${crypto.randomUUID()}:`, partitions: 1, buckets: 8 },
    });
    const kept = await saveAged(redis, store.keyspace, 'kept', 0);
    const earlier = await saveAged(redis, store.keyspace, 'earlier', -3_600_000);
    const later = await saveAged(redis, store.keyspace, 'later', -7_200_000);
    for (const position of [later, earlier]) await store.erasure.erase(position);
    await store.history.addNotes([noteFor(kept, 'about the kept')]);
    await store.history.addNotes([noteFor(earlier, 'about the erased'), noteFor(later, 'about the erased')]);
    expect(await textOf(store)).toContain('about the kept');
    expect(await textOf(store)).not.toContain('about the erased');
  });

  test('an item that fails for ever keeps its last notes, and says that others are missing', async () => {
    await using store = await openTestStore();
    const [position] = (await saved(store, ...webhooks(0, 1))) as [ItemPosition];
    await store.history.addNotes(Array.from({ length: 100 }, (_, n) => noteFor(position, `${n} `.padEnd(900, 'x'))));
    const { notes, mayLackSome } = await store.history.notesOf(position);
    expect([notes.length < 20, mayLackSome]).toEqual([true, true]);
    expect(await store.history.lastFailures('billing', [position])).toMatchObject([
      { answer: expect.stringMatching(/^99 /) },
    ]);
    expect(await store.history.lastFailures('bill', [position])).toEqual([null]);
  });
});

describe('in a small Redis', async () => {
  const { url, client, redis, service, timelineWhen } = await historyService({
    subscriptions: { billing: { from: 'beginning' } },
  });
  const post = async <T>(action: string, body: object): Promise<T> => {
    const init = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) };
    const response = await fetch(`${url}/v1/subscriptions/billing/${action}`, init);
    expect(response.status).toBe(200);
    return (await response.json()) as T;
  };
  /** Reports so many items with this answer. */
  async function report(count: number, result: 'done' | 'park', answer: string): Promise<void> {
    for (let left = count; left > 0;) {
      const { deliveries } = await post<{ deliveries: { receipt: string }[] }>('pull', {
        max: Math.min(100, left),
        waitSeconds: 5,
        leaseSeconds: 600,
      });
      await post('settle', { [result]: deliveries.map(({ receipt }) => ({ receipt, answer })) });
      left -= deliveries.length;
    }
  }
  let saves = 0;
  async function handled(count: number, saveResult: 'done' | 'park', answer: string): Promise<string[]> {
    const contents = Array.from({ length: count }, () => ({ n: saves++ }));
    const results = await Array.fromAsync(client.saveStream(contents));
    await report(count, saveResult, answer);
    const ids = results.map((result) => ('id' in result ? result.id : ''));
    return ids.toSorted((a, b) => (parseItemId(a)?.ms ?? 0) - (parseItemId(b)?.ms ?? 0));
  }
  /** The instance asks for the memory only now and then. */
  async function isNoteKept(): Promise<boolean> {
    const [id = ''] = await handled(1, 'park', 'a probe');
    const timeline = await timelineWhen(id, (one) => one.gap !== null || JSON.stringify(one).includes('a probe'));
    return JSON.stringify(timeline).includes('a probe');
  }
  const usedBytes = async (): Promise<number> => Number(/used_memory:(\d+)/.exec(await redis.info('memory'))?.[1]);
  const noteBytes = async (): Promise<number> => {
    const keys = (await historyKeysIn(redis)).filter((key) => /\.\d$/.test(key));
    const sizes = await Promise.all(keys.map((key) => redis.call('MEMORY', 'USAGE', key, 'SAMPLES', 0)));
    return sizes.reduce<number>((sum, size) => sum + Number(size), 0);
  };
  await redis.config('SET', 'maxmemory', 40 * MIB);

  test('notes take at most 2 % of it, successes push out no failure, and a timeline says what is gone', async () => {
    const [failed = ''] = await handled(1, 'park', 'the first failure');
    const successes = await handled(3_000, 'done', 'x'.repeat(200));
    // An action writes the notes that wait. A batch that exceeds the room loses its last ones.
    await client.subscription('billing').drop('1-0-0');
    const [last = ''] = await handled(1, 'done', 'the last success');
    await timelineWhen(last, ({ gap }) => gap === null);
    expect(await client.timeline(failed)).toMatchObject({ gap: null, entries: [{}, { answer: 'the first failure' }] });
    expect(await client.timeline(successes[0] ?? '')).toMatchObject({
      deliveries: [{ outcome: 'done' }],
      gap: expect.stringContaining('no longer kept'),
    });

    // In small batches: the notes of a batch are deleted together, so a large one can leave its pool nearly empty.
    for (let batch = 0; batch < 30; batch++) {
      await handled(50, 'park', 'x'.repeat(1_000));
      await client.subscription('billing').drop('1-0-0');
    }
    const gone = await timelineWhen(failed, (one) => !JSON.stringify(one).includes('the first failure'));
    expect(gone).toMatchObject({
      deliveries: [{ state: 'parked' }],
      gap: expect.stringContaining('no longer be kept'),
    });
    expect(await noteBytes()).toBeLessThan(0.02 * 40 * MIB);
    expect(await noteBytes()).toBeGreaterThan(0.005 * 40 * MIB);
  });

  test('nothing is written when memory is short, and notes make room when it is nearly full', async () => {
    await redis.setrange('ballast', Math.round(0.7 * 40 * MIB) - (await usedBytes()), 'x');
    await redis.config('SET', 'maxmemory', Math.round((await usedBytes()) / 0.85));
    await service.until(async () => !(await isNoteKept()), 'notes were still written');
    expect(await noteBytes()).toBeGreaterThan(0);
    await redis.config('SET', 'maxmemory', Math.round((await usedBytes()) / 0.97));
    await expect.poll(noteBytes).toBe(0);
    await redis.del('ballast');
    await redis.config('SET', 'maxmemory', 0);
    await service.until(isNoteKept, 'notes were not written again');
  });
});
