// The limit that the state of a subscription names.
import { expect, test } from 'vitest';
import type { SubscriptionState } from '../../../src/subscriptions/deliveries.ts';
import type { PushTarget } from '../../../src/subscriptions/push-target.ts';
import { limitOf, statusOf } from '../../../src/subscriptions/subscription-status.ts';

const BEHIND = { blockedBy: null, pausedUntilMs: null, unread: 1, waiting: 0, leased: 0, isAtRate: false };
const push = { concurrency: 2, perSecond: 5 } as PushTarget;

test.each<[string | null, Partial<SubscriptionState>, PushTarget | undefined]>([
  ['pause', { pausedUntilMs: 1 }, undefined],
  ['waiting-items', { pausedUntilMs: 1, blockedBy: { limit: 'waiting-items' } }, push],
  ['concurrency', { leased: 2, unread: 0, waiting: 1 }, push],
  [null, { leased: 2, unread: 0 }, push],
  ['rate', { isAtRate: true }, push],
  [null, { isAtRate: true }, { ...push, perSecond: undefined }],
  [null, { leased: 1 }, push],
])('the limit is %s with %j and the receiver %j', (limit, state, target) => {
  expect(limitOf({ push: target }, { ...BEHIND, ...state } as SubscriptionState)).toBe(limit);
});

test('a subscription with a receiver is blocked like any other, and names the item that holds it up', () => {
  const blockedBy = { limit: 'order-queue', heldBy: '1000-0-3' };
  expect(statusOf({ push }, { ...BEHIND, blockedBy } as SubscriptionState)).toEqual({
    state: 'blocked',
    problem: expect.stringContaining('1000-0-3') as string,
  });
});

test.each([
  [60_000, 'active'],
  [60_001, 'stopped'],
])('%i ms after the last report of the push workers, a subscription is %s', (ageMs, state) => {
  expect(statusOf({ push }, { ...BEHIND, receiver: { ageMs, problem: '' } } as SubscriptionState).state).toBe(state);
});
