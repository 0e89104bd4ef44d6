// What a source rejects while the store is away is counted when it is back.
import { beforeEach, expect, test, vi } from 'vitest';
import { Recorder } from '../../../src/features/history/recorder.ts';
import type { Rejection, CounterBatch } from '../../../src/features/history/store.ts';
import { useFakeTime } from '../../support/fake-time.ts';
import { NO_HISTORY } from '../../support/no-history.ts';

beforeEach(() => useFakeTime());

/** Rejects a webhook every ten seconds of an outage. A write that fails was added all the same, if it is the first one. */
async function writtenAfterOutage(minutes: number): Promise<CounterBatch[]> {
  const added = new Set<CounterBatch>();
  let isAway = true;
  let nowMs = 0;
  const addCounters = async (counters: CounterBatch): Promise<void> => {
    if (!isAway || added.size === 0) added.add(counters);
    if (isAway) throw new Error('Command timed out');
  };
  const recorder = new Recorder({ ...NO_HISTORY, addCounters }, () => nowMs);
  for (; nowMs < minutes * 60_000; nowMs += 10_000) {
    recorder.count({ kind: 'source', name: 'code' }, [0, 0, 1]);
    recorder.rejected('code', 'store-unavailable', () => ({}) as Rejection);
    await vi.advanceTimersByTimeAsync(1_000);
  }
  isAway = false;
  await vi.advanceTimersByTimeAsync(1_000);
  expect(vi.getTimerCount()).toBe(0);
  return [...added];
}

const countsOf = (all: CounterBatch[]) => all.map(({ counts }) => counts[0]?.counts[2] ?? 0);

test('each is counted once and in its minute, without a further webhook', async () => {
  const written = await writtenAfterOutage(3);
  expect(written.map(({ atMs }) => Math.floor(atMs / 60_000))).toEqual([0, 0, 1, 2]);
  expect(countsOf(written)).toEqual([1, 5, 6, 6]);
  expect(written.map(({ rejections }) => rejections.map(({ rejection }) => rejection.count))).toEqual([
    [1],
    [5],
    [6],
    [6],
  ]);
});

test('a long outage needs bounded memory, and loses no count', async () => {
  const counts = countsOf(await writtenAfterOutage(200));
  expect(counts).toEqual([1, 141 * 6 - 1, ...Array<number>(59).fill(6)]);
});
