// What wakes the pulls of several subscriptions that wait at one master.
import { setTimeout as sleep } from 'node:timers/promises';
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { type LogPosition, positionOf } from '../../../../src/model/log-id.ts';
import type { Shard, Shards } from '../../../../src/redis/data/shards.ts';
import type { LogState } from '../../../../src/features/delivery/redis/delivery-calls.ts';
import type { Entry, LogCache, Page } from '../../../../src/features/delivery/redis/log-cache.ts';
import { type Awaited, Passed, WorkWatch } from '../../../../src/features/delivery/redis/work-watch.ts';
import { useFakeTime } from '../../../support/fake-time.ts';

beforeEach(() => useFakeTime());
const LOG: LogState = { partition: 0, id: '0-0', saved: 0, deleted: 0, expired: '0-0', replay: 0, isBlocked: false };
const pass = () => vi.advanceTimersByTimeAsync(1_000);
const after = (ms: number, partition = 0) => ({ newAfter: [{ partition, id: `${ms}-0` }] });
const pageTo = (ms: number) =>
  ({
    partition: 0,
    from: positionOf('0-0', 0),
    entries: [{ item: {}, position: positionOf(`${ms}-0`, 0) }],
  }) as unknown as Page;

/** `counts` has what Redis counts for each subscription, and `woken` why each was woken. */
function watching() {
  const counts: Record<string, number> = {};
  const count = vi.fn<(script: string, keys: number, lines: string) => Promise<unknown>>(
    async (_script, _keys, lines) =>
      lines.split('\n').map((line) => [Object.entries(counts).find(([name]) => line.includes(name))?.[1] ?? 0, 0]),
  );
  const read = vi.fn<(positions: readonly LogPosition[]) => Page[]>(() => []);
  const pageAfter = vi.fn<LogCache['pageAfter']>();
  const readWaiting: LogCache['readWaiting'] = (positions, _count, ms) => sleep(ms).then(() => read(positions));
  const watch = new WorkWatch(
    { keyspace: { prefix: '', partitions: 2, buckets: 8 } } as Shards,
    { commands: { eval: count } } as unknown as Shard,
    { pageAfter, readWaiting } as unknown as LogCache,
  );
  const woken: [name: string, hasEntry: boolean][] = [];
  const add = (name: string, more: Partial<Awaited> = {}): void => {
    const awaited = { name, logs: [LOG], newAfter: [], open: 'due', ...more } as const;
    const stop = watch.add(awaited, (hasEntry) => woken.push([name, hasEntry]));
    onTestFinished(stop);
  };
  return { counts, count, read, pageAfter, woken, add };
}

test('the read begins at the earliest position of each log, and an entry wakes only those who are before it', async () => {
  const { read, woken, add } = watching();
  add('ahead', after(9));
  add('behind', after(5));
  add('elsewhere', after(1, 1));
  await pass();
  expect(read).toHaveBeenLastCalledWith([...after(5).newAfter, ...after(1, 1).newAfter]);
  read.mockReturnValue([pageTo(9)]);
  await pass();
  expect(woken).toEqual([['behind', true]]);
});

test('a later wait continues after the unwanted entries, and ends when the first of them has waited long enough', async () => {
  const { read, woken, add } = watching();
  const awaited = { ...after(5), passed: new Passed(), wants: ({ position }: Entry) => position.ms === 12 };
  read.mockReturnValueOnce([pageTo(9)]);
  read.mockReturnValueOnce([{ ...pageTo(12), partition: 1 }, pageTo(12)]);
  add('billing', awaited);
  for (let i = 0; i < 15; i++) await vi.advanceTimersByTimeAsync(100);
  expect([woken, awaited.passed.wantedIn]).toEqual([[['billing', true]], undefined]);
  add('billing', awaited);
  await vi.advanceTimersByTimeAsync(6_000);
  expect(woken.at(-1)).toEqual(['billing', false]);
  expect(read).toHaveBeenLastCalledWith(after(9).newAfter);
});

test('an entry that was read for another subscription wakes at once', () => {
  const { pageAfter, woken, add } = watching();
  pageAfter.mockReturnValue(pageTo(9));
  add('ahead', after(9));
  add('behind', after(5));
  expect(woken).toEqual([['behind', true]]);
});

test.each([
  ['Connection is closed.', true],
  ['MOVED 1 elsewhere', false],
])('after the error "%s", it is %s that the wait goes on until an entry comes', async (message, hasEntry) => {
  const { read, woken, add } = watching();
  read.mockReturnValue([pageTo(9)]).mockImplementationOnce(() => {
    throw new Error(message);
  });
  add('billing', after(5));
  await vi.advanceTimersByTimeAsync(2_000);
  expect(woken).toEqual([['billing', hasEntry]]);
});

test('each subscription is woken by its own count, also after a count has failed', async () => {
  const { counts, count, woken, add } = watching();
  count.mockRejectedValueOnce(new Error('Connection is closed.'));
  Object.assign(counts, { idle: 0, failing: 1, full: 2, freed: 1 });
  for (const name of ['idle', 'failing']) add(name);
  for (const name of ['full', 'freed']) add(name, { open: { leasedBelow: 2 } });
  await pass();
  expect(woken).toEqual([
    ['failing', false],
    ['freed', false],
  ]);
});

test('subscriptions that need several scripts are all counted', async () => {
  const { counts, woken, add } = watching();
  const logs = Array.from({ length: 128 }, (_, partition) => ({ ...LOG, partition }));
  Object.assign(counts, { second: 1, third: 1 });
  for (const name of ['first', 'second', 'third', 'fourth']) add(name, { logs });
  await vi.advanceTimersByTimeAsync(200);
  expect(woken).toEqual([
    ['second', false],
    ['third', false],
  ]);
});

test('a master without partitions wakes nobody', async () => {
  const { woken, add } = watching();
  add('billing', { logs: [] });
  await pass();
  expect(woken).toEqual([]);
});

test('reading and counting begin again after nobody has waited', async () => {
  const { counts, read, woken, add } = watching();
  read.mockReturnValue([pageTo(9)]);
  counts['failing'] = 1;
  for (let n = 0; n < 2; n++) {
    add('behind', after(5));
    add('failing');
    await pass();
  }
  expect(woken).toHaveLength(4);
});

test('subscriptions share one read and one count, and none runs when nobody waits', async () => {
  const { counts, count, read, add } = watching();
  const names = ['billing', 'audit', 'reports'];
  for (const name of names) add(name, after(5));
  await pass();
  expect([read.mock.calls.length, count.mock.calls.length]).toEqual([2, 2]);
  for (const name of names) counts[name] = 1;
  await pass();
  expect(vi.getTimerCount()).toBe(0);
});

test('a new pull ends the longer pause between two counts', async () => {
  const { counts, woken, add } = watching();
  add('billing');
  await vi.advanceTimersByTimeAsync(5_100);
  counts['audit'] = 1;
  add('audit');
  await vi.advanceTimersByTimeAsync(200);
  expect(woken).toEqual([['audit', false]]);
});

test.each([
  ['without open items', 0, 10],
  ['with an item that will be due', 1, 50],
])('a long wait %s is counted so often in ten seconds', async (_what, open, expected) => {
  const { count, read, add } = watching();
  count.mockResolvedValue([[0, 0, open]]);
  add('billing', after(5));
  await vi.advanceTimersByTimeAsync(5_000);
  for (const mock of [count, read]) mock.mockClear();
  await vi.advanceTimersByTimeAsync(10_000);
  expect([count.mock.calls.length, read.mock.calls.length]).toEqual([expected, 12]);
});

test('the count is of the kind of items that each subscription waits for', async () => {
  const { count, add } = watching();
  for (const open of ['due', 'ready', { leasedBelow: 0 }] as const) add('billing', { open });
  await pass();
  expect(count.mock.lastCall?.[2].match(/^[a-z]+/gm)).toEqual(['due', 'ready', 'leased']);
});

test('a read that has failed is repeated only after a pause', async () => {
  const { read, add } = watching();
  read.mockImplementationOnce(() => {
    throw new Error('Connection is closed.');
  });
  add('billing', after(5));
  await vi.advanceTimersByTimeAsync(400);
  expect(read).toHaveBeenCalledOnce();
});

/** The entries after `from`, up to `to`. */
const pageOf = (from: number, to: number, size = 1) =>
  ({
    partition: 0,
    from: positionOf(`${from}-0`, 0),
    entries: Array.from({ length: to - from }, (_, n) => ({
      item: {},
      position: positionOf(`${from + n + 1}-0`, 0),
      size,
    })),
  }) as unknown as Page;
const wanting = (ms: number) => ({ ...after(5), wants: ({ position }: Entry) => position.ms === ms });

test('an entry wakes only those who want it, and the others within five seconds', async () => {
  const { read, woken, add } = watching();
  read.mockReturnValueOnce([pageOf(5, 7)]);
  add('billing', wanting(7));
  add('audit', wanting(0));
  add('ahead', { ...wanting(0), ...after(7) });
  await vi.advanceTimersByTimeAsync(3_000);
  expect(woken).toEqual([['billing', true]]);
  expect(read).toHaveBeenLastCalledWith(after(7).newAfter);
  await vi.advanceTimersByTimeAsync(2_200);
  expect(woken.slice(1)).toEqual([['audit', false]]);
});

test.each([
  ['after a gap', pageOf(6, 7)],
  ['in large numbers', pageOf(5, 101)],
  ['of a large size', pageOf(5, 6, 3_000_000)],
])('unwanted entries %s end the wait', async (_, page) => {
  const { read, woken, add } = watching();
  read.mockReturnValueOnce([page]);
  add('audit', wanting(0));
  await pass();
  expect(woken).toHaveLength(1);
});

test('a wanted entry in the cache wakes at once, also behind unwanted ones', () => {
  const { pageAfter, woken, add } = watching();
  pageAfter.mockImplementation(({ ms }) => (ms < 8 ? pageOf(ms, ms + 1) : undefined));
  add('audit', wanting(0));
  add('billing', wanting(8));
  expect(woken).toEqual([['billing', true]]);
});
