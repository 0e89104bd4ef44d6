// The calls of subscriptions for one master: how they become batches, and what a caller gets if a batch goes wrong.
import { setImmediate } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import type { Shard } from '../../../../src/redis/data/shards.ts';
import { DeliveryQueue, TryAgain } from '../../../../src/features/delivery/redis/delivery-queue.ts';
import type { DeliveryScript } from '../../../../src/features/delivery/redis/delivery-script.ts';
import { useFakeTime } from '../../../support/fake-time.ts';

type Call = { readonly kind: string; readonly name?: string; readonly since?: number };
type Result = Awaited<ReturnType<DeliveryScript['run']>>;

const confirm = (replies: readonly unknown[]): Result => ({ kind: 'confirmed', nowMs: 1, replies, news: [] });
const lose = (mayHaveRun: number | null): Result => ({ kind: 'unknown', reason: 'connection', mayHaveRun });

/** The first batches get these results. After them, the reply to a call is its name. */
function queueWith(...results: (Result | Promise<Result>)[]) {
  const batches: Call[][] = [];
  const run = async (_: Shard, texts: readonly string[]): Promise<Result> => {
    const calls = texts.map((text) => JSON.parse(text) as Call);
    batches.push(calls);
    return results.shift() ?? confirm(calls.map(({ name }) => name));
  };
  const queue = new DeliveryQueue({} as Shard, { run } as DeliveryScript, () => {});
  const call = async (name: string, deadlineMs = Infinity): Promise<unknown> =>
    (await queue.run('settle', { name, holdsKey: true, settlements: [] }, deadlineMs)).reply;
  return { queue, batches, call };
}

test('calls that the script had no budget for run next, before later ones', async () => {
  const { batches, call } = queueWith(confirm(['0']));
  const names = Array.from({ length: 202 }, (_, n) => `${n}`);
  expect(await Promise.all(names.map((name) => call(name)))).toEqual(names);
  expect(batches.map((batch) => [batch[0]?.name, batch.length])).toEqual([
    ['0', 200],
    ['1', 200],
    ['201', 1],
  ]);
});

test.each([
  [65_535, [3, 1]],
  [65_536, [2, 2]],
])('a batch ends at 128 KiB: calls of %i characters go in batches of %j', async (length, sizes) => {
  const { queue, batches } = queueWith();
  const name = 'x'.repeat(length - '{"kind":"remove","name":""}'.length);
  await Promise.all(Array.from({ length: 4 }, () => queue.run('remove', { name }, Infinity)));
  expect(batches.map((batch) => batch.length)).toEqual(sizes);
});

const passTurns = async (): Promise<void> => {
  for (let turn = 0; turn < 5; turn++) await setImmediate();
};

test('one batch runs at a time, and the calls that arrive meanwhile are the next one', async () => {
  const slow = Promise.withResolvers<Result>();
  const { batches, call } = queueWith(slow.promise);
  const replies = [];
  for (const name of ['a', 'b', 'c']) {
    replies.push(call(name));
    await passTurns();
  }
  slow.resolve(confirm(['a']));
  expect(await Promise.all(replies)).toEqual(['a', 'b', 'c']);
  expect(batches).toMatchObject([[{ name: 'a' }], [{ name: 'b' }, { name: 'c' }]]);
});

test('a batch waits for work that leads to a call', async () => {
  useFakeTime();
  const { queue, batches, call } = queueWith();
  await Promise.all([call('a'), queue.holdFor(passTurns()).then(() => call('b'))]);
  expect(batches).toMatchObject([[{ name: 'a' }, { name: 'b' }]]);
});

test('a batch waits only 5 ms for work that hangs', async () => {
  useFakeTime();
  const { queue, batches, call } = queueWith();
  void queue.holdFor(new Promise(() => {}));
  void call('a');
  await passTurns();
  vi.advanceTimersByTime(5);
  await passTurns();
  expect(batches).toHaveLength(1);
});

test('a lost batch is sent again only after a pause', async () => {
  useFakeTime();
  const { batches, call } = queueWith(lose(null));
  const reply = call('a');
  await passTurns();
  expect(batches).toHaveLength(1);
  vi.advanceTimersByTime(100);
  expect(await reply).toBe('a');
});

test('after lost batches, all that was handed out since the first of them is given back', async () => {
  const { batches, call } = queueWith(lose(null), lose(7), lose(8));
  expect(await call('a')).toBe('a');
  await call('b');
  expect(batches.map(([first]) => first?.since)).toEqual([undefined, undefined, 7, 7, undefined]);
});

test('a call fails after its deadline, is not sent again, and its items are still given back', async () => {
  const { batches, call } = queueWith(lose(3));
  await expect(call('a', 0)).rejects.toMatchObject({ code: 'store-unavailable' });
  await expect.poll(() => batches.slice(1)).toEqual([[{ kind: 'undo', since: 3 }]]);
});

test.each([
  ['after the queue is closed, so that the process can end', true, 100],
  ['after a minute, when leases end by themselves', false, 60_000],
])('nothing is given back %s', async (_, isClosed, ms) => {
  useFakeTime();
  const { queue, batches, call } = queueWith(lose(3));
  await expect(call('a', 0)).rejects.toMatchObject({ code: 'store-unavailable' });
  if (isClosed) queue.close();
  vi.advanceTimersByTime(ms);
  await passTurns();
  expect(batches).toHaveLength(1);
});

test('a batch that is sent again stays before the calls that did not fit into it', async () => {
  const { batches, call } = queueWith(lose(null));
  await Promise.all(Array.from({ length: 201 }, (_, n) => call(`${n}`)));
  expect(batches.map(([first]) => first?.name)).toEqual(['0', '0', '200']);
});

test('an error ends only its own call, and says what is wrong', async () => {
  const errors = ['TRYAGAIN the partition is being moved', 'ERR other'];
  const { call } = queueWith(confirm([...errors.map((text) => ['!error', text]), 'c']));
  expect(await Promise.all(['a', 'b', 'c'].map((name) => call(name).catch((error: unknown) => error)))).toEqual([
    expect.any(TryAgain),
    new Error('the delivery script failed: ERR other'),
    'c',
  ]);
});

test('a full queue and a closed one refuse at once, and finish the calls that they have', async () => {
  const { queue, call } = queueWith();
  const waiting = Array.from({ length: 50_000 }, () => call('a'));
  await expect(call('b')).rejects.toMatchObject({ code: 'overloaded' });
  queue.close();
  await expect(call('b')).rejects.toMatchObject({ code: 'draining' });
  expect(new Set(await Promise.all(waiting))).toEqual(new Set(['a']));
});

test('a late call fails with the reason of its batch, and the others are sent again', async () => {
  const { call } = queueWith({ kind: 'unknown', reason: 'short_wait', mayHaveRun: null });
  expect(await Promise.allSettled([call('a', 0), call('b')])).toMatchObject([
    { reason: { code: 'not-replicated' } },
    { value: 'b' },
  ]);
});

test('a call that is repeated has the arguments of that moment', async () => {
  const { queue, batches } = queueWith(lose(null));
  const { reply } = await queue.run('remove', () => ({ name: `after ${batches.length}` }), Infinity);
  expect(reply).toBe('after 1');
});

test('a call that may wait runs before the next one in the same script, or alone after a moment', async () => {
  useFakeTime();
  const { queue, batches, call } = queueWith();
  const late = (name: string) => queue.run('settle', { name, holdsKey: true, settlements: [] }, Infinity, 'later');
  const first = late('first');
  await vi.advanceTimersByTimeAsync(200);
  await Promise.all([first, call('next'), vi.advanceTimersByTimeAsync(10)]);
  await Promise.all([late('alone'), vi.advanceTimersByTimeAsync(300)]);
  expect(batches.map((batch) => batch.map(({ name }) => name))).toEqual([['first', 'next'], ['alone']]);
});
