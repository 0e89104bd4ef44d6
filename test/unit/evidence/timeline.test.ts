// A timeline says when something may be missing, and shows counted attempts also without their notes.
import { expect, test } from 'vitest';
import { MAX_AGE_MS } from '../../../src/evidence/store.ts';
import { timelineOf } from '../../../src/evidence/timeline.ts';
import type { ItemDelivery } from '../../../src/subscriptions/deliveries.ts';

const kept = { notes: [], mayLackSome: false };
const KNOWN = { createdMs: 1_000, nowMs: 9_000, hasExpired: false, deliveries: [], repeats: [], kept };
const DONE: ItemDelivery = { subscription: 'billing', state: 'finished', outcome: 'done', dueMs: null, attempts: [] };

test.each([
  ['cannot be read', { kept: null }],
  ['the content expired', { hasExpired: true }],
  ['at most 30 days', { nowMs: KNOWN.createdMs + MAX_AGE_MS + 1 }],
  ['the room for them is limited', { kept: { ...kept, mayLackSome: true } }],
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
