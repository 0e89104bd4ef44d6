// A timeline says when something may be missing, and shows counted attempts also without their notes.
import { expect, test } from 'vitest';
import { type ActionNote, type AttemptNote, MAX_AGE_MS, type Note } from '../../../src/features/history/store.ts';
import { timelineOf } from '../../../src/features/history/timeline.ts';
import type { ItemDelivery } from '../../../src/features/delivery/item-delivery.ts';

const kept = { notes: [], mayLackSome: false };
const KNOWN = { createdMs: 1_000, nowMs: 9_000, hasExpired: false, deliveries: [], repeats: [], kept };
const DONE: ItemDelivery = { subscription: 'billing', state: 'finished', outcome: 'done', dueMs: null, attempts: [] };

test.each([
  ['cannot be read', { kept: null }],
  ['the content expired', { hasExpired: true }],
  ['at most 30 days', { nowMs: KNOWN.createdMs + MAX_AGE_MS + 1 }],
  ['the delivery history has a quota', { kept: { ...kept, mayLackSome: true } }],
  ['a successful attempt', { deliveries: [DONE] }],
])('the gap says "%s"', (text, changes) => {
  expect(timelineOf({ ...KNOWN, ...changes }).gap).toEqual(expect.stringContaining(text));
});

test('counted attempts are shown without their notes', () => {
  const attempts = [
    { atMs: 2_000, attemptNumber: 1, outcome: 'status 500' },
    { atMs: 3_000, attemptNumber: 2, outcome: 'done' },
  ];
  expect(timelineOf({ ...KNOWN, deliveries: [{ ...DONE, attempts }] })).toMatchObject({
    entries: [
      { kind: 'received' },
      { attempt: 1, result: 'failed', error: 'status 500' },
      { attempt: 2, result: 'delivered', error: null },
    ],
    gap: null,
  });
});

const failed = (atMs: number): AttemptNote => ({
  kind: 'attempt',
  subscription: 'billing',
  atMs,
  tag: 'same',
  attempt: 1,
  result: 'failed',
  error: 'status 500',
  durationMs: null,
  status: 500,
  answer: null,
});
const delivered = (atMs: number): AttemptNote => ({ ...failed(atMs), result: 'delivered', error: null });
const resent = (atMs: number): ActionNote => ({
  kind: 'action',
  subscription: 'billing',
  atMs,
  action: 'resend',
  by: null,
});
const timelineWith = (...notes: Note[]) => timelineOf({ ...KNOWN, deliveries: [DONE], kept: { ...kept, notes } });

test('a repeated report is shown once, but each action, and each attempt after one', () => {
  const { entries } = timelineWith(failed(2_000), failed(2_500), resent(3_000), failed(4_000), resent(5_000));
  expect(entries.map(({ atMs }) => atMs)).toEqual([1_000, 2_000, 3_000, 4_000, 5_000]);
});

test('a success before the last resend does not close the gap', () => {
  expect(timelineWith(delivered(2_000), resent(3_000)).gap).toContain('a successful attempt');
  expect(timelineWith(delivered(2_000), resent(3_000), delivered(4_000)).gap).toBeNull();
});

test('a parked item without any attempt says that they are gone, whatever other subscriptions have', () => {
  const parked = { ...DONE, subscription: 'shop', state: 'parked', outcome: null } as const;
  const gapWith = (note: Note) =>
    timelineOf({ ...KNOWN, deliveries: [DONE, parked], kept: { ...kept, notes: [note] } }).gap;
  expect(gapWith(delivered(2_000))).toContain('before it was parked');
  expect(gapWith({ ...failed(2_000), subscription: 'shop' })).toContain('a successful attempt');
});

test('a note stands for one counted attempt with its number and its error', () => {
  const attempts = ['status 503', 'status 500', 'status 500'].map((outcome, n) => ({
    atMs: 2_000 + n,
    attemptNumber: n === 2 ? 2 : 1,
    outcome,
  }));
  const { entries } = timelineOf({
    ...KNOWN,
    deliveries: [{ ...DONE, attempts }],
    kept: { ...kept, notes: [failed(2_001)] },
  });
  expect(entries.slice(1)).toMatchObject([{ status: null }, { status: 500 }, { attempt: 2, status: null }]);
});

test('each repeat is shown once: with its note of the same minute, or only counted', () => {
  const repeats = [
    { atMs: 2_000, count: 1, differing: 1 },
    { atMs: 100_000, count: 5, differing: 2 },
    { atMs: 101_000, count: 1, differing: 1 },
  ];
  const note: Note = { kind: 'repeat', atMs: 99_000, changes: [], hasMoreChanges: false };
  const { entries, gap } = timelineOf({ ...KNOWN, repeats, kept: { ...kept, notes: [note] } });
  expect(entries.slice(1)).toMatchObject([
    { atMs: 2_000, count: 1, changes: null },
    { atMs: 99_000, count: 1, differs: true },
    { atMs: 100_000, count: 3, differs: false },
    { atMs: 100_000, count: 1, changes: null },
    { atMs: 101_000, count: 1, changes: null },
  ]);
  expect(gap).toContain('the delivery history has a quota');
});

test('a success is shown beside a failure with the same receipt, and a correction replaces its attempt', () => {
  const { entries } = timelineWith(delivered(3_000), failed(2_500), { ...failed(2_000), result: 'parked' });
  expect(entries.slice(1)).toMatchObject([
    { atMs: 2_000, result: 'failed' },
    { atMs: 3_000, result: 'delivered' },
  ]);
});

test('an attempt that was put off does not stand for a counted one', () => {
  const attempts = [{ atMs: 3_000, attemptNumber: 1, outcome: 'status 500' }];
  const notes = [{ ...failed(2_000), result: 'postponed' } as const];
  const { entries } = timelineOf({ ...KNOWN, deliveries: [{ ...DONE, attempts }], kept: { ...kept, notes } });
  expect(entries.slice(1)).toMatchObject([{ result: 'postponed' }, { result: 'failed' }]);
});

test('of two equal attempts, the only note stands for the later one', () => {
  const attempts = [2_000, 4_000].map((atMs) => ({ atMs, attemptNumber: 1, outcome: 'status 500' }));
  const notes = [failed(4_000)];
  const { entries } = timelineOf({ ...KNOWN, deliveries: [{ ...DONE, attempts }], kept: { ...kept, notes } });
  expect(entries.slice(1)).toMatchObject([
    { atMs: 2_000, status: null },
    { atMs: 4_000, status: 500 },
  ]);
});

test('the success of another subscription does not close the gap', () => {
  const deliveries = [DONE, { ...DONE, subscription: 'shop' }];
  const { gap } = timelineOf({ ...KNOWN, deliveries, kept: { ...kept, notes: [delivered(2_000)] } });
  expect(gap).toEqual(expect.stringContaining('a successful attempt'));
});

test('the notes of a subscription that the reader may not see are left out, and no attempt shows its tag', () => {
  const { entries } = timelineWith({ ...failed(2_000), subscription: 'shop', tag: 'other' }, delivered(3_000));
  expect(entries.slice(1)).toMatchObject([{ subscription: 'billing', atMs: 3_000 }]);
  expect(entries[1]).not.toHaveProperty('tag');
});

test('a failure does not close the gap of a success', () => {
  expect(timelineWith(failed(2_000)).gap).toEqual(expect.stringContaining('a successful attempt'));
});

test('nothing is missing for an item that still waits, or for repeats whose changes are known', () => {
  const deliveries = [{ ...DONE, state: 'waiting', outcome: null } as ItemDelivery];
  const repeats = [{ atMs: 2_000, count: 1, differing: 0 }];
  expect(timelineOf({ ...KNOWN, deliveries, repeats }).gap).toBeNull();
});

test('a note does not stand for a later attempt with its number and another error', () => {
  const attempts = ['status 500', 'status 503'].map((outcome, n) => ({ atMs: 2_000 + n, attemptNumber: 1, outcome }));
  const notes = [failed(2_000)];
  const { entries } = timelineOf({ ...KNOWN, deliveries: [{ ...DONE, attempts }], kept: { ...kept, notes } });
  expect(entries.slice(1)).toMatchObject([{ error: 'status 500' }, { error: 'status 503' }]);
});
