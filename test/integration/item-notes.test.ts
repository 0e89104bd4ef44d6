// The script that keeps notes, with a small quota, and as items are erased, contents expire and days pass.
import { randomUUID } from 'node:crypto';
import { describe, expect, test } from 'vitest';
import type { AttemptNote, ItemNote } from '../../src/features/history/store.ts';
import type { Item } from '../../src/model/item.ts';
import type { ItemPosition } from '../../src/model/log-id.ts';
import type { ItemStore } from '../../src/model/ports.ts';
import { countsKey, historyKeyStart, partitionLockKey } from '../../src/redis/data/keys.ts';
import { RedisItemErasure } from '../../src/features/erasure/redis/item-erasure.ts';
import type { Budget } from '../../src/features/history/redis/budget.ts';
import { RedisNotes } from '../../src/features/history/redis/notes.ts';
import { onlyShard, recordingObservers, redisAtMaster, saveAged } from '../support/open-store.ts';

const DAY_MS = 86_400_000;
/** Half of it is for failures, in six generations. */
const SMALL_QUOTA = 24_000;
/** Its note fills one of these generations. */
const LONG = 'x'.repeat(1_500);

const redis = await redisAtMaster();

const at = (ms: number, seq = 0): ItemPosition => ({ ms, seq, partition: 0 });

function noteFor(position: ItemPosition, answer: string, result: AttemptNote['result'] = 'failed'): ItemNote {
  const attempt = { subscription: 'billing', atMs: 1, tag: 'abcdef', attempt: 1, durationMs: 9, status: 500 };
  return { position, note: { kind: 'attempt', ...attempt, result, error: null, answer } };
}

/** One partition with this quota. `instance` opens its notes as a further instance does. */
function partition(bytes = 4_000_000) {
  const keyspace = { prefix: `test-${randomUUID()}:`, partitions: 1, buckets: 1 };
  const shards = onlyShard(redis, keyspace);
  const budget = { quotaIn: async () => ({ bytes, mayWrite: true }) } as unknown as Budget;
  const instance = (find: ItemStore['find'] = async () => null) => new RedisNotes({ shards, budget, items: { find } });
  const observer = recordingObservers([]);
  const erasure = new RedisItemErasure({ shards, observer, deadlineMs: 600_000, trimmedKeysAt: async () => [] });
  const start = historyKeyStart(keyspace, 0);
  const notes = instance();
  return {
    keyspace,
    notes,
    instance,
    save: (ageMs: number) => saveAged(redis, keyspace, randomUUID(), ageMs),
    erase: (position: ItemPosition) => erasure.erase(position),
    mark: (name: 'expired' | 'trimmed', { ms, seq }: ItemPosition) =>
      redis.hset(countsKey(keyspace, 0), name, `${ms}-${seq}`),
    storedIds: async () => (await redis.hkeys(`${start}failures.0`)).toSorted(),
    answersOf: async (position: ItemPosition) =>
      (await notes.notesOf(position)).notes.map((note) => (note as AttemptNote).answer),
    lastAnswerOf: async (position: ItemPosition) => (await notes.lastFailures('billing', [position]))[0]?.answer,
    mayLackSome: (...positions: ItemPosition[]) =>
      Promise.all(positions.map(async (position) => (await instance().notesOf(position)).mayLackSome)),
    pass: async (days: number): Promise<void> => {
      const pools = (await redis.hget(`${start}state`, 'pools')) ?? '';
      const aged = pools.replaceAll(/(?<="startMs":)\d+/g, (ms) => `${Number(ms) - days * DAY_MS}`);
      await redis.hset(`${start}state`, 'pools', aged);
    },
  };
}

test('each note of a write is in one pool, and only a failure is the last failure', async () => {
  const { notes, answersOf, lastAnswerOf } = partition();
  await notes.add([noteFor(at(1), 'a'), noteFor(at(2), 'b'), noteFor(at(3), 'c', 'delivered')]);
  expect(await Promise.all([at(1), at(2), at(3)].map(answersOf))).toEqual([['a'], ['b'], ['c']]);
  expect(await lastAnswerOf(at(3))).toBeUndefined();
});

test('no note is written while the partition moves, and the loss is known afterwards', async () => {
  const { keyspace, notes, storedIds, mayLackSome } = partition();
  await redis.set(partitionLockKey(keyspace, 0), 'the mover');
  await notes.add([noteFor(at(1), 'during the move')]);
  expect(await storedIds()).toEqual([]);
  await redis.del(partitionLockKey(keyspace, 0));
  await notes.tidy();
  expect(await mayLackSome(at(1), at(2))).toEqual([true, false]);
});

test('the loss of a note is not forgotten when that of an older item follows', async () => {
  const { notes, mayLackSome } = partition();
  for (const ms of [5, 2]) {
    notes.markLost(at(ms));
    await notes.add([noteFor(at(9), 'kept')]);
  }
  expect(await mayLackSome(at(5), at(6))).toEqual([true, false]);
});

describe('as days pass', () => {
  test('an item has all its notes in order, and its last failure is the newest', async () => {
    const { notes, pass, answersOf, lastAnswerOf } = partition();
    await notes.add([noteFor(at(1), 'first'), noteFor(at(2), 'only')]);
    await pass(6);
    await notes.add([noteFor(at(1), 'second')]);
    expect(await answersOf(at(1))).toEqual(['first', 'second']);
    expect([await lastAnswerOf(at(1)), await lastAnswerOf(at(2))]).toEqual(['second', 'only']);
  });

  test('a note is not shown after 30 days, also if nothing is written, and takes no recent one with it', async () => {
    const { notes, pass, answersOf, lastAnswerOf } = partition();
    await notes.add([noteFor(at(1), 'old')]);
    await pass(29);
    await notes.add([noteFor(at(2), 'recent')]);
    await pass(2);
    expect([await answersOf(at(1)), await answersOf(at(2))]).toEqual([[], ['recent']]);
    expect(await lastAnswerOf(at(1))).toBeUndefined();
  });

  test('each item whose note is removed may lack some, in whatever order they had failed', async () => {
    const { notes, pass, mayLackSome } = partition();
    await notes.add([noteFor(at(5), 'newer'), noteFor(at(2), 'older'), noteFor(at(9), 'success', 'delivered')]);
    await pass(31);
    await notes.tidy();
    expect(await mayLackSome(at(5), at(9))).toEqual([true, false]);
  });
});

describe('with a small quota', () => {
  test.each([
    ['failed', true],
    ['delivered', false],
  ] as const)('the last %s attempts of a large write are left out, which leaves a gap: %s', async (result, isGap) => {
    const { notes, answersOf, mayLackSome } = partition(SMALL_QUOTA);
    await notes.add(Array.from({ length: 10 }, (_, n) => noteFor(at(n + 1), LONG, result)));
    expect([await answersOf(at(1)), await answersOf(at(10))]).toEqual([[LONG], []]);
    expect(await mayLackSome(at(10))).toEqual([isGap]);
  });

  test('an item with more notes than fit keeps its last ones', async () => {
    const { notes, lastAnswerOf } = partition(SMALL_QUOTA);
    await notes.add([...Array.from({ length: 10 }, () => noteFor(at(1), LONG)), noteFor(at(1), 'the last')]);
    expect(await lastAnswerOf(at(1))).toBe('the last');
  });

  test('a seventh generation replaces the first, although the quota would be enough', async () => {
    const { notes, pass, answersOf, mayLackSome } = partition(SMALL_QUOTA);
    await notes.add([noteFor(at(1), 'first')]);
    await pass(6);
    for (const ms of [2, 3, 4, 5, 6]) await notes.add([noteFor(at(ms), LONG)]);
    expect(await answersOf(at(1))).toEqual(['first']);
    await notes.add([noteFor(at(7), 'seventh')]);
    expect(await Promise.all([at(1), at(2), at(7)].map(answersOf))).toEqual([[], [LONG], ['seventh']]);
    expect(await mayLackSome(at(1), at(2))).toEqual([true, false]);
  });
});

describe('when contents expire', () => {
  test('their notes leave step by step, also within one millisecond', async () => {
    const { notes, mark, storedIds } = partition();
    await notes.add([at(1, 9), at(1, 10), at(2), at(3)].map((position) => noteFor(position, 'an answer')));
    const left = [];
    for (const position of [at(1, 9), at(2)]) {
      await mark('expired', position);
      await notes.tidy();
      left.push(await storedIds());
    }
    expect(left).toEqual([['1-10', '2-0', '3-0'], ['3-0']]);
  });

  test('no note of many is left', async () => {
    const { notes, mark, storedIds } = partition();
    await notes.add(Array.from({ length: 1_101 }, (_, n) => noteFor(at(n + 1), 'an answer')));
    expect(await storedIds()).toHaveLength(1_101);
    await mark('expired', at(1_100));
    await notes.tidy();
    expect(await storedIds()).toEqual(['1101-0']);
  });
});

describe('an erased item', () => {
  test('loses the notes of all days', async () => {
    const { notes, save, erase, pass, answersOf } = partition();
    const position = await save(0);
    await notes.add([noteFor(position, 'first')]);
    await pass(6);
    await notes.add([noteFor(position, 'second')]);
    await erase(position);
    expect(await answersOf(position)).toEqual([]);
  });

  test('takes no notes of other items with it', async () => {
    const { notes, save, erase, answersOf, mayLackSome } = partition();
    const [kept, erased] = [await save(120_000), await save(60_000)];
    await notes.add([noteFor(kept, 'stays'), noteFor(erased, 'goes')]);
    await erase(erased);
    await notes.tidy();
    expect([await answersOf(kept), await mayLackSome(kept)]).toEqual([['stays'], [false]]);
  });

  test('gets no late note after an older one was erased, too', async () => {
    const { notes, save, erase, storedIds } = partition();
    const [older, newer] = [await save(120_000), await save(60_000)];
    await notes.add([noteFor(newer, 'in time')]);
    for (const position of [newer, older]) await erase(position);
    await notes.add([noteFor(newer, 'late')]);
    expect(await storedIds()).toEqual([]);
  });

  test('leaves no gap in a partition without notes, and gets none after the first one', async () => {
    const { notes, save, erase, answersOf, mayLackSome } = partition();
    const [kept, erased] = [await save(120_000), await save(60_000)];
    await erase(erased);
    expect(await mayLackSome(kept)).toEqual([false]);
    for (const position of [kept, erased]) await notes.add([noteFor(position, 'late')]);
    expect([await answersOf(kept), await answersOf(erased)]).toEqual([['late'], []]);
  });

  test('gets no first note of its partition, although its id is ahead of the clock', async () => {
    const { notes, save, erase, storedIds } = partition();
    const erased = await save(-DAY_MS);
    await erase(erased);
    await notes.add([noteFor(erased, 'late')]);
    expect(await storedIds()).toEqual([]);
  });

  test('gets no note if it was still there when the archive was asked', async () => {
    const { instance, save, erase, mark, storedIds } = partition();
    const [archived, other] = [await save(120_000), await save(60_000)];
    await erase(other);
    await mark('trimmed', other);
    await instance(() => erase(archived).then(() => ({}) as Item)).add([noteFor(archived, 'late')]);
    expect(await storedIds()).toEqual([]);
  });
});
