// When an instance says that acknowledged items have vanished, and for how long.
import type { Redis } from 'ioredis';
import { beforeEach, expect, test, vi } from 'vitest';
import type { SaveResult } from '../../../../src/model/ports.ts';
import { DataLoss } from '../../../../src/redis/data/data-loss.ts';
import { useFakeTime } from '../../../support/fake-time.ts';

const HOUR_MS = 3_600_000;

beforeEach(() => {
  useFakeTime();
  vi.setSystemTime('2026-03-01T08:00:00Z');
});

/** An instance that has seen the data once. The test changes `data`. */
async function watched() {
  const data = { meta: {} as Record<string, string>, clock: null as string | null, isReplica: false };
  const redis = {
    hgetall: async () => data.meta,
    hget: async () => data.clock,
    async eval(_script: string, _keys: number, _key: string, ...fields: string[]) {
      if (data.isReplica) throw new Error("READONLY You can't write against a read only replica.");
      for (let i = 0; i < fields.length; i += 2) data.meta = { [fields[i]!]: fields[i + 1]!, ...data.meta };
      return Object.entries(data.meta).flat();
    },
  } as unknown as Redis;
  const noticed: string[] = [];
  const reports: (string | null)[] = [];
  const loss = new DataLoss(
    { prefix: '', partitions: 4, buckets: 1 },
    { noticed: (text) => noticed.push(text), reported: (report) => reports.push(report) },
  );
  /** Returns the report. */
  const check = () => loss.check(redis).then(() => reports.at(-1));
  await check();
  return { data, loss, noticed, check };
}

const result = (ms: number, seq: number, kind: 'saved' | 'duplicate' = 'saved'): SaveResult => ({
  kind,
  position: { ms, seq, partition: 0 },
  item: null,
  source: 'shop',
  token: 'token',
  reused: [],
  unrecorded: [],
});

test.each([
  ['has the newest item', [result(5, 1), result(5, 2)], '5-2', 0],
  ['lacks the last item of a millisecond', [result(5, 1), result(5, 2)], '5-1', 1],
  ['lacks an item that was confirmed before an older one', [result(6, 0), result(5, 2)], '5-2', 1],
  ['lacks an item that followed a duplicate in its commit', [result(1, 0, 'duplicate'), result(5, 0)], '4-0', 1],
  ['lacks its only item', [result(5, 0)], null, 1],
  ['has a duplicate that an earlier release saved without the clock', [result(5, 0, 'duplicate')], null, 0],
])('a Redis that %s', async (_name, results, clock, losses) => {
  const { data, loss, noticed, check } = await watched();
  loss.acknowledged(results);
  data.clock = clock;
  await check();
  expect(noticed).toHaveLength(losses);
});

test('an item that is saved during a check counts from the next one', async () => {
  const { loss, noticed, check } = await watched();
  const checking = check();
  loss.acknowledged([result(5, 0)]);
  await checking;
  expect(noticed).toEqual([]);
  await check();
  expect(noticed).toHaveLength(1);
});

test('an item that is saved while a loss is found can be lost, too', async () => {
  const { data, loss, noticed, check } = await watched();
  data.meta = {};
  const checking = check();
  loss.acknowledged([result(5, 0)]);
  await checking;
  await check();
  expect(noticed).toEqual([expect.stringContaining('came back empty'), expect.stringContaining('newest items')]);
});

test('a replica that is behind is no loss, until it is master', async () => {
  const { data, loss, noticed, check } = await watched();
  loss.acknowledged([result(5, 0)]);
  data.isReplica = true;
  expect([await check(), noticed]).toEqual([null, []]);
  data.isReplica = false;
  expect(await check()).toContain('the newest items are missing');
});

test('other data is a loss, and data that is brought back is none', async () => {
  const { data, noticed, check } = await watched();
  const ours = data.meta;
  data.meta = { id: 'of another service' };
  expect(await check()).toContain('with other data');
  data.meta = ours;
  expect([await check(), noticed.length]).toEqual([null, 1]);
});

test('the last loss is reported for a day, with a command that ends all reports', async () => {
  const { data, loss, check } = await watched();
  data.meta = {};
  await check();
  vi.advanceTimersByTime(HOUR_MS);
  loss.acknowledged([result(5, 0)]);
  const report = await check();
  expect(report).toContain('data vanished at 2026-03-01T09:00Z: the newest items are missing');
  expect(report?.split('HDEL ')[1]?.split(' ').toSorted()).toEqual([
    'lost:2026-03-01T08:00Z',
    'lost:2026-03-01T09:00Z',
    'meta:{0}',
  ]);
  vi.advanceTimersByTime(24 * HOUR_MS - 1);
  expect(await check()).toContain('data vanished at 2026-03-01T09:00Z');
  vi.advanceTimersByTime(1);
  expect(await check()).toBeNull();
});
