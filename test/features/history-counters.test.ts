// Counts over time and rejected webhooks in Redis, which have a fixed size.
import { describe, expect, test } from 'vitest';
import { type AttemptCounter, sumOfAttempts } from '../../src/features/history/attempt-counter.ts';
import { MAX_AGE_MS, type Range, type Rejection } from '../../src/features/history/store.ts';
import { openTestStore } from '../support/open-store.ts';

const MINUTE_MS = 60_000;
const SHOP = { kind: 'source', name: 'shop' } as const;
/** The beginning of a step of each range. */
const START_MS = Math.floor(Date.now() / 7_200_000) * 7_200_000;

async function opened() {
  const { history } = await openTestStore();
  return {
    history,
    count: (minute: number, counts: number[], isEvent = true) =>
      history.addCounters({
        atMs: START_MS + minute * MINUTE_MS,
        counts: [{ series: SHOP, counts, isEvent }],
        rejections: [],
      }),
    /** The steps that have counts, by their minute. */
    countsAt: async (minute: number, range: 'hour' | 'day') => {
      const { points } = await history.read(SHOP, range, START_MS + minute * MINUTE_MS);
      const counted = points.filter(({ counts }) => counts.length > 0);
      return Object.fromEntries(counted.map(({ atMs, counts }) => [(atMs - START_MS) / MINUTE_MS, counts]));
    },
    reject: (atMs: number, reason: string) =>
      history.addCounters({
        atMs,
        counts: [],
        rejections: [{ source: 'shop', rejection: { atMs, reason } as Rejection }],
      }),
  };
}

test('counts add up in the step of each range, and only an event is the last one', async () => {
  const { history, count, countsAt } = await opened();
  await count(0, [1, 2, 0]);
  await count(0.5, [10, 0, 0]);
  await count(1, [0, 0, 5], false);
  expect(await countsAt(1, 'hour')).toEqual({ 0: [11, 2, 0], 1: [0, 0, 5] });
  expect(await countsAt(1, 'day')).toEqual({ 0: [11, 2, 5] });
  expect(await history.read(SHOP, 'hour', START_MS)).toMatchObject({ lastEventMs: START_MS + MINUTE_MS / 2 });
  expect(await history.read({ ...SHOP, kind: 'subscription' }, 'hour', START_MS)).toMatchObject({ lastEventMs: null });
});

test('the counts of an hour ago are neither shown nor added to those of now', async () => {
  const { count, countsAt } = await opened();
  await count(0, [7, 0, 0]);
  expect(await countsAt(59, 'hour')).toEqual({ 0: [7, 0, 0] });
  expect(await countsAt(60, 'hour')).toEqual({});
  await count(60, [1, 0, 0]);
  expect(await countsAt(60, 'hour')).toEqual({ 60: [1, 0, 0] });
});

test('a flood of rejections pushes out its own oldest ones, and not those with another reason', async () => {
  const { history, reject } = await opened();
  await reject(START_MS, 'too-large');
  for (let n = 1; n <= 25; n++) await reject(START_MS + n, 'signature');
  const kept = (await history.rejectionsOf('shop')).map(({ atMs }) => atMs - START_MS);
  expect(kept).toEqual([...Array.from({ length: 19 }, (_, i) => 25 - i), 0]);
  expect(await history.rejectionsOf('other')).toEqual([]);
});

test('a rejection leaves when it is 30 days older than a new one', async () => {
  const { history, reject } = await opened();
  await reject(START_MS, 'old');
  await reject(START_MS + MAX_AGE_MS, 'new');
  expect(await history.rejectionsOf('shop')).toMatchObject([{ reason: 'new' }]);
});

test('counters that are sent again count once, also if later ones came between', async () => {
  const { history, count, countsAt } = await opened();
  const counters = {
    atMs: START_MS,
    counts: [{ series: SHOP, counts: [0, 0, 5], isEvent: false }],
    rejections: [{ source: 'shop', rejection: { atMs: START_MS, reason: 'store-unavailable' } as Rejection }],
  };
  await history.addCounters(counters);
  await history.addCounters(counters);
  await count(0, [0, 0, 5]);
  await history.addCounters(counters);
  expect(await countsAt(0, 'hour')).toEqual({ 0: [0, 0, 10] });
  expect(await history.rejectionsOf('shop')).toHaveLength(1);
});

test('counts that have waited for an hour replace neither newer counts nor the last event', async () => {
  const { history, count, countsAt } = await opened();
  await count(-10, [1, 0, 0]);
  await count(-11, [2, 0, 0]);
  await count(-70, [7, 0, 0]);
  expect(await countsAt(-10, 'hour')).toEqual({ '-11': [2, 0, 0], '-10': [1, 0, 0] });
  expect(await countsAt(-10, 'day')).toEqual({ '-75': [7, 0, 0], '-15': [3, 0, 0] });
  expect(await history.read(SHOP, 'hour', START_MS)).toMatchObject({ lastEventMs: START_MS - 10 * MINUTE_MS });
});

const failure = (n: number) => ({ count: 1, firstMs: START_MS + n, lastMs: START_MS + n, itemId: `${n}-0-0` });

describe('the attempts of a subscription', () => {
  const CRM = { kind: 'subscription', name: 'crm' } as const;

  async function openedCrm() {
    const { history } = await openTestStore();
    return {
      add: (minute: number, attempts?: AttemptCounter) =>
        history.addCounters({
          atMs: START_MS + minute * MINUTE_MS,
          counts: [{ series: CRM, counts: [1], isEvent: true, ...(attempts && { attempts }) }],
          rejections: [],
        }),
      lastAt: async (minute: number, range: Range) =>
        (await history.read(CRM, range, START_MS + minute * MINUTE_MS)).points.at(-1),
    };
  }

  test('add up in Redis as they do in an instance, in each range', async () => {
    const { add, lastAt } = await openedCrm();
    // The others are as version 1.1.0 wrote them.
    const news = { postponed: 2, errors: { abc: [3, START_MS + 3, '3-0-0'] } } as const;
    const counters = [
      { durations: { 50: 2 }, causes: {}, streak: 2 },
      { durations: { 50: 1, 15_000: 1 }, causes: { 500: failure(1), timeout: failure(2) }, streak: 0 },
      { durations: {}, causes: { 500: { ...failure(3), ...news } }, streak: 1 },
      { durations: { 11_000: 4 }, causes: {}, streak: 4 },
    ];
    for (const counter of counters) await add(0, counter);
    const sum = {
      durations: { 50: 3, 11_000: 4, 15_000: 1 },
      causes: { 500: { ...failure(3), ...news, count: 2, firstMs: START_MS + 1 }, timeout: failure(2) },
      streak: 5,
    };
    expect(sumOfAttempts(counters)).toEqual(sum);
    for (const range of ['hour', 'day', 'week'] as const) expect((await lastAt(0, range))?.attempts).toEqual(sum);
  });

  test('keep few kinds of errors, and among them a frequent one that comes late', async () => {
    const { add, lastAt } = await openedCrm();
    for (const [n, kind] of 'aabbccddeeefg'.split('').entries()) {
      const errors = { [kind]: [1, START_MS + n, `${n}-0-0`] as const };
      await add(0, { durations: {}, causes: { 500: { ...failure(n), errors } }, streak: 0 });
    }
    const { errors = {} } = (await lastAt(0, 'hour'))?.attempts?.causes['500'] ?? {};
    expect([Object.keys(errors).length, errors['e']]).toEqual([4, [3, START_MS + 10, '10-0-0']]);
  });

  test('have at most nine causes in a step, and none is left uncounted', async () => {
    const { add, lastAt } = await openedCrm();
    const causes = Object.fromEntries(Array.from({ length: 500 }, (_, n) => [n, failure(n)]));
    for (let n = 0; n < 2; n++) await add(0, { durations: {}, causes, streak: 0 });
    const kept = Object.values((await lastAt(0, 'hour'))?.attempts?.causes ?? {});
    expect([kept.length, kept.reduce((sum, { count }) => sum + count, 0)]).toEqual([9, 1_000]);
  });

  test('of an hour ago are not those of now, also if version 1.0.0 has begun the step', async () => {
    const { add, lastAt } = await openedCrm();
    await add(0, { durations: { 50: 1 }, causes: { 500: failure(1) }, streak: 0 });
    await add(60);
    expect(await lastAt(60, 'hour')).toEqual({ atMs: START_MS + 60 * MINUTE_MS, counts: [1] });
    const now = { durations: { 70: 1 }, causes: {}, streak: 1 };
    await add(60, now);
    expect(await lastAt(60, 'hour')).toMatchObject({ counts: [2] });
    expect((await lastAt(60, 'hour'))?.attempts).toEqual(now);
  });
});
