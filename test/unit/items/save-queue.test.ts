// The save path over a store in memory: batching and joining.
import { describe, expect, test, vi } from 'vitest';
import type { ItemDetails } from '../../../src/model/content.ts';
import { ServiceFailure } from '../../../src/model/errors.ts';
import type { OpenStore, SaveResult } from '../../../src/model/ports.ts';
import type { SaveOutcome } from '../../../src/model/save.ts';
import { holdCommits, saveIn, setUp } from '../../support/save-queue.ts';
import { settle, VirtualClock } from '../../support/virtual-clock.ts';

type ReserveKey = NonNullable<OpenStore['reserveKey']>;

describe('group commit', () => {
  test('saves that arrive during a commit leave together after it', async () => {
    const { save, store, seen } = setUp();
    const open = holdCommits(store);
    const saves = [save('a')];
    await settle();
    saves.push(...['b', 'c', 'd'].map((text) => save(text)));
    await settle();
    expect(store.commits).toHaveLength(1);
    open();
    expect(await Promise.all(saves)).toEqual(['saved', 'saved', 'saved', 'saved']);
    expect(seen.batches).toEqual([1, 3]);
  });

  test.each([
    ['until a turn adds none', 20, 0, 20],
    ['until it has a hundred', 150, 0, 100],
    ['for 5 ms at most', 20, 2, 4],
  ])('a commit waits for saves that arrive in each turn of the event loop, %s', async (_, arrivals, turnMs, size) => {
    const turns: (() => void)[] = [];
    let nowMs = 0;
    const clock = Object.assign(new VirtualClock(), {
      nowMs: () => nowMs,
      afterArrivals: (work: () => void) => void turns.push(work),
    });
    const { save, store } = setUp({ clock, maxPendingSaves: 1_000 });
    void save('0');
    for (let i = 1; turns.length > 0; i++) {
      if (i < arrivals) void save(`${i}`);
      nowMs += turnMs;
      turns.shift()?.();
    }
    await settle();
    expect(store.commits[0]).toHaveLength(size);
  });

  test('a batch is limited in items and bytes, also when short contents are decided and longer ones remain', async () => {
    const { save, store, seen } = setUp({ maxPendingSaves: 2_000 });
    const open = holdCommits(store);
    const saves = Array.from({ length: 700 }, (_, i) => save(`small ${i}`));
    const big = 'x'.repeat(60_000);
    for (let i = 0; i < 40; i++) {
      saves.push(save(`${i} ${big}`));
      saves.push(save('short', { dedupKey: `d${i}`, key: `first ${i}` }));
      saves.push(save(big, { dedupKey: `d${i}`, key: `second ${i}` }));
    }
    open();
    const outcomes = await Promise.all(saves);
    expect(outcomes.filter((outcome) => outcome === 'saved')).toHaveLength(780);
    expect(Math.max(...seen.batches)).toBe(500);
    for (const commands of store.commits) {
      const bytes = commands.reduce((sum, { item }) => sum + item.content.text.length, 0);
      expect(bytes).toBeLessThanOrEqual(1_048_576);
    }
  });

  test('one waiting save too many is rejected as overloaded, until another one ends', async () => {
    const { queue, save, store } = setUp({ maxPendingSaves: 2 });
    const open = holdCommits(store);
    const accepted = [save('a'), save('b')];
    expect([await save('c'), queue.pending]).toEqual(['overloaded', 2]);
    // Also one that would join another.
    const joining = save('a');
    expect(queue.pending).toBe(2);
    expect(await joining).toBe('overloaded');
    open();
    await Promise.all(accepted);
    expect([queue.pending, await save('c')]).toEqual([0, 'saved']);
  });
});

test('a waiter is called once, after the commit, and can save the same content again during the call', async () => {
  const { queue, request, seen } = setUp();
  const told: string[] = [];
  const tell = (result: SaveOutcome | Error): void => void told.push('kind' in result ? result.kind : result.message);
  queue.submit(request('a'), (result) => {
    tell(result);
    queue.submit(request('a'), tell);
  });
  expect(told).toEqual([]);
  await vi.waitFor(() => expect(told).toEqual(['saved', 'duplicate']), { timeout: 20_000 });
  expect([queue.pending, seen.batches]).toEqual([0, [1, 1]]);
});

describe('the same content', () => {
  test('joins the running save: one request saves it, the others are duplicates', async () => {
    const { queue, request, store, seen } = setUp();
    const outcomes = await Promise.all(Array.from({ length: 5 }, () => saveIn(queue, request('same'))));
    expect(outcomes.map(({ kind }) => kind)).toEqual(['saved', 'duplicate', 'duplicate', 'duplicate', 'duplicate']);
    expect(new Set(outcomes.map((outcome) => ('item' in outcome ? outcome.item.id : null))).size).toBe(1);
    expect([store.commits.length, seen.joined]).toEqual([1, 4]);
  });

  test('with the same request token is a replay', async () => {
    const { save } = setUp();
    const token = 'attempt';
    expect(await Promise.all([save('same', { token }), save('same', { token })])).toEqual(['saved', 'replayed']);
    expect([await save('same', { token }), await save('same')]).toEqual(['replayed', 'duplicate']);
  });

  test('with the token of a batch is a replay, and stores no idempotency key', async () => {
    const { save, redis } = setUp();
    const item = { token: 'batch-1', kind: 'batch' } as const;
    const outcomes = [await save('same', item), await save('same', item), await save('other', item)];
    expect(outcomes).toEqual(['saved', 'replayed', 'saved']);
    expect(redis.keyUses.size).toBe(0);
  });

  test('with many idempotency keys at once takes one commit, and the store remembers every key', async () => {
    const { save, store } = setUp();
    const keys = ['k0', 'k1', 'k2'];
    const saves = [...keys.map((key) => save('same', { key })), save('same')];
    expect(await Promise.all(saves)).toEqual(['saved', 'duplicate', 'duplicate', 'duplicate']);
    expect(store.commits).toHaveLength(1);
    for (const key of keys) expect(await save('other', { key })).toBe('key_reused');
  });

  test('with a reused key is rejected for that key only: the others save it', async () => {
    const { save, store } = setUp();
    await save('before', { key: 'used' });
    const open = holdCommits(store);
    const saves = [save('first'), save('same', { key: 'used' }), save('same'), save('same', { key: 'fresh' })];
    open();
    expect(await Promise.all(saves)).toEqual(['saved', 'key_reused', 'saved', 'duplicate']);
  });

  test.each([
    ['headers', { headers: { 'x-topic': 'paid' } }],
    ['a detail that this version does not know', { later: 'paid' } as ItemDetails],
  ])('is saved with the details of the request that saves it: %s', async (_name, details) => {
    const { queue, request, save, redis } = setUp();
    await save('before', { key: 'used' });
    const delivered = request('same');
    const item = { ...delivered.item, details };
    const saves = await Promise.all([save('same', { key: 'used' }), saveIn(queue, { ...delivered, item })]);
    expect(saves).toMatchObject(['key_reused', { kind: 'saved', item: { details } }]);
    expect(redis.saved.get(delivered.identity.hex)?.item).toEqual(item);
  });

  test('with more keys than one commit takes is decided in several', async () => {
    const { save, store } = setUp({ maxPendingSaves: 1_000 });
    const outcomes = await Promise.all(Array.from({ length: 150 }, (_, i) => save('same', { key: `k${i}` })));
    expect(outcomes.toSorted()).toEqual([...Array<string>(149).fill('duplicate'), 'saved']);
    expect(store.commits).toHaveLength(3);
  });
});

test('closing rejects new saves and waits for the accepted ones', async () => {
  const { queue, save, store } = setUp();
  const open = holdCommits(store);
  const accepted = save('a');
  let closed = false;
  const closing = queue.close().then(() => (closed = true));
  expect([await save('b'), closed]).toEqual(['draining', false]);
  open();
  expect(await accepted).toBe('saved');
  await closing;
});

test('closing an empty queue ends at once', async () => {
  const { queue, save } = setUp();
  await queue.close();
  expect(await save('a')).toBe('draining');
});

test('closing also waits for the saves of a later commit', async () => {
  const { save, store, queue } = setUp();
  const open = holdCommits(store);
  const saves = [save('a')];
  await settle();
  saves.push(save('b'));
  const pendingAtEnd = queue.close().then(() => queue.pending);
  open();
  expect([await pendingAtEnd, await Promise.all(saves)]).toEqual([0, ['saved', 'saved']]);
});

describe('a store', () => {
  test('that checks idempotency keys beforehand decides which saves are committed', async () => {
    const { save, store } = setUp({ parts: { reserveKey: async ({ token }) => token !== 'used' } });
    expect(await save('a', { key: 'used' })).toBe('key_reused');
    expect(store.commits).toEqual([]);
    expect(await save('a', { key: 'new' })).toBe('saved');
    // Only idempotency keys are checked.
    expect(await save('b', { token: 'used', kind: 'batch' })).toBe('saved');
  });

  test('that cannot check an idempotency key fails its request, and gets no item', async () => {
    const failure = new ServiceFailure('not-replicated', 'the idempotency key is not confirmed');
    const { queue, request, store } = setUp({ parts: { reserveKey: () => Promise.reject(failure) } });
    const told: unknown[] = [];
    queue.submit(request('a', { key: 'new' }), (result) => void told.push(result));
    await settle();
    expect([told, store.commits]).toEqual([[failure], []]);
  });

  test('that checks an idempotency key while the queue closes gets no item afterwards', async () => {
    const reservation = Promise.withResolvers<boolean>();
    const { queue, save, store } = setUp({ parts: { reserveKey: () => reservation.promise } });
    const saving = save('a', { key: 'new' });
    await queue.close();
    reservation.resolve(true);
    expect([await saving, store.commits]).toEqual(['draining', []]);
  });

  test('that needs more time for one item delays no other, and its later result counts', async () => {
    const { save, store } = setUp();
    const later = Promise.withResolvers<SaveResult>();
    const position = { ms: 1, seq: 0, partition: 0 };
    const archived = { position, item: null, source: '', token: '', reused: [], unrecorded: [], later: later.promise };
    store.faults.push({ when: 'before', result: [{ kind: 'duplicate', ...archived }, { kind: 'full' }] });
    const [slow, other] = [save('a'), save('b')];
    expect(await other).toBe('storage-full');
    later.resolve({ kind: 'key_reused' });
    expect(await slow).toBe('key_reused');
  });

  test('with an unsafe setup gets neither keys nor items', async () => {
    const savesForbiddenBy = { kind: 'memory', effect: 'forbids', text: 'Redis may evict items' } as const;
    const reserveKey = vi.fn<ReserveKey>(async () => true);
    const { queue, request, store } = setUp({ parts: { reserveKey, checks: { savesForbiddenBy } } });
    const failure = { code: 'store-unavailable', message: 'nothing is saved: Redis may evict items' };
    await expect(saveIn(queue, request('a', { key: 'new' }))).rejects.toMatchObject(failure);
    await expect(saveIn(queue, request('a'))).rejects.toMatchObject(failure);
    expect([reserveKey.mock.calls, store.commits]).toEqual([[], []]);
  });
});
