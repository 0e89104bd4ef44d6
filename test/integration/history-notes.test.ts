// Notes in Redis as time passes: which are shown, which leave, and what a reader learns of those that are missing.
import { expect, test } from 'vitest';
import { type ItemNote, MAX_AGE_MS, type Rejection } from '../../src/features/history/store.ts';
import type { ItemPosition } from '../../src/model/log-id.ts';
import { countsKey, historyKeyStart, partitionLockKey } from '../../src/redis/data/keys.ts';
import { historyKeysIn, historyTextIn } from '../support/history-service.ts';
import { openTestStore, redisAtMaster } from '../support/open-store.ts';

const DAY_MS = 86_400_000;
const redis = await redisAtMaster();

/** Nothing is looked up while a partition has had no erasure, so the items need not exist. */
const at = (ms: number, seq = 0, partition = 0): ItemPosition => ({ ms, seq, partition });

function noteFor(position: ItemPosition, answer: string, result: 'failed' | 'delivered' = 'failed'): ItemNote {
  const attempt = { subscription: 'billing', atMs: 1, tag: 'abcdef', attempt: 1, durationMs: 9, status: 500 };
  return { position, note: { kind: 'attempt', ...attempt, result, error: null, answer } };
}

async function opened() {
  const { history, keyspace } = await openTestStore();
  const state = `${historyKeyStart(keyspace, 0)}state`;
  return {
    history,
    keyspace,
    text: () => historyTextIn(redis, keyspace.prefix),
    mark: (name: string, value: string) => redis.hset(countsKey(keyspace, 0), name, value),
    /** Makes the notes of partition 0 older. */
    pass: async (ms: number): Promise<void> => {
      const pools = (await redis.hget(state, 'pools')) ?? '';
      await redis.hset(
        state,
        'pools',
        pools.replaceAll(/(?<="startMs":)\d+/g, (startMs) => `${Number(startMs) - ms}`),
      );
    },
    answersOf: async (position: ItemPosition) => {
      const { notes, mayLackSome } = await history.notesOf(position);
      return { answers: notes.map((note) => ('answer' in note ? note.answer : null)), mayLackSome };
    },
    lastAnswersOf: async (...positions: ItemPosition[]) =>
      (await history.lastFailures('billing', positions)).map((note) => note?.answer ?? null),
  };
}

test('notes of different weeks are all shown, and only the oldest leave after 30 days', async () => {
  const { history, pass, answersOf, lastAnswersOf } = await opened();
  await history.addNotes([noteFor(at(1), 'first'), noteFor(at(2), 'only')]);
  await pass(20 * DAY_MS);
  await history.addNotes([noteFor(at(1), 'second')]);
  expect(await answersOf(at(1))).toEqual({ answers: ['first', 'second'], mayLackSome: false });
  expect(await lastAnswersOf(at(1), at(2))).toEqual(['second', 'only']);

  await pass(11 * DAY_MS);
  expect((await answersOf(at(1))).answers).toEqual(['second']);
  expect(await lastAnswersOf(at(1), at(2))).toEqual(['second', null]);
});

test('the last failure of an item is neither its success, nor an action, nor that of another partition', async () => {
  const { history, lastAnswersOf } = await opened();
  const action = { kind: 'action', subscription: 'billing', atMs: 2, action: 'resend', by: null } as const;
  await history.addNotes([
    noteFor(at(1), 'no currency'),
    noteFor(at(1, 0, 1), 'no customer'),
    { position: at(1), note: action },
    noteFor(at(1), 'booked', 'delivered'),
  ]);
  expect(await lastAnswersOf(at(1, 0, 1), at(2), at(1))).toEqual(['no customer', null, 'no currency']);
});

test('notes leave with each content that expires, also within one millisecond', async () => {
  const { history, text, mark } = await opened();
  const positions = [at(5, 9), at(5, 10), at(6)];
  await history.addNotes(positions.map((position, n) => noteFor(position, `about item ${n}`)));
  const left = [];
  for (const { ms, seq } of positions) {
    await mark('expired', `${ms}-${seq}`);
    await history.addNotes([noteFor(at(7), 'another')]);
    left.push(
      (await text())
        .match(/(?<=about item )\d/g)
        ?.toSorted()
        .join() ?? '',
    );
  }
  expect(left).toEqual(['1,2', '2', '']);
});

test('a note that finds no room is known to be missing', async () => {
  const { history, answersOf } = await opened();
  await history.addNotes(Array.from({ length: 200 }, (_, n) => noteFor(at(n + 1), 'x'.repeat(15_000))));
  expect(await answersOf(at(200))).toEqual({ answers: [], mayLackSome: true });
});

test('a flood of repeats pushes out no failure', async () => {
  const { history, lastAnswersOf } = await opened();
  await history.addNotes([noteFor(at(1), 'no currency')]);
  const changes = [{ in: 'body', path: '', saved: 'x'.repeat(15_000), repeated: null }] as const;
  const note = { kind: 'repeat', atMs: 1, changes, hasMoreChanges: false } as const;
  for (let round = 0; round < 8; round++)
    await history.addNotes(Array.from({ length: 20 }, (_, n) => ({ position: at(2 + round, n), note })));
  expect(await lastAnswersOf(at(1))).toEqual(['no currency']);
});

test('after an erasure of version 0.3.0, no last failure is shown', async () => {
  const { history, mark, lastAnswersOf } = await opened();
  const erased = at(1);
  await history.addNotes([noteFor(erased, 'about the erased')]);
  await mark('deleted', '1');
  expect(await lastAnswersOf(erased)).toEqual([null]);
});

const rejected = (atMs: number) => ({
  atMs,
  counts: [],
  rejections: [{ source: 'shop', rejection: { atMs, reason: 'signature-wrong' } as Rejection }],
});

test('nothing is written or read in a partition while it is moved', async () => {
  const { history, keyspace } = await opened();
  await redis.set(partitionLockKey(keyspace, 0), 'moving');
  await history.addNotes([noteFor(at(1), 'no currency')]);
  await expect(history.addCounters(rejected(Date.now()))).rejects.toMatchObject({ code: 'store-unavailable' });

  expect(await historyKeysIn(redis, keyspace.prefix)).toEqual([]);
  await expect(history.notesOf(at(1))).rejects.toMatchObject({ code: 'store-unavailable' });
});

test('rejections, which have addresses, expire even if no instance runs', async () => {
  const { history, keyspace } = await opened();
  await history.addCounters(rejected(Date.now()));
  const key = (await historyKeysIn(redis, keyspace.prefix)).find((one) => one.includes('rejections')) ?? '';
  expect((await redis.pttl(key)) / MAX_AGE_MS).toBeCloseTo(1);
});
