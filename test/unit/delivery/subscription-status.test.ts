// The limit that the state of a subscription names, and whether its backlog is a problem.
import { expect, test } from 'vitest';
import { problemsOfSubscription } from '../../../src/features/status/problems.ts';
import type { SubscriptionState } from '../../../src/features/delivery/deliveries.ts';
import type { PushTarget } from '../../../src/features/delivery/push-target.ts';
import { readSubscriptions } from '../../../src/features/delivery/subscription-file.ts';
import { countsOf, limitOf, statusOf } from '../../../src/features/delivery/subscription-status.ts';
import { EXAMPLES } from '../../../stack/up-files.ts';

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
])('the limit is %s with %j and the endpoint %j', (limit, state, target) => {
  expect(limitOf({ push: target }, { ...BEHIND, ...state } as SubscriptionState)).toBe(limit);
});

test('a subscription with an endpoint is blocked like any other, and names the item that holds it up', () => {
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
  expect(statusOf({ push }, { ...BEHIND, endpoint: { ageMs, problem: '' } } as SubscriptionState).state).toBe(state);
});

test.each([
  ['demo', EXAMPLES.subscriptions, []],
  ['billing', EXAMPLES.subscriptions, ['subscription-behind']],
  ['demo', { ...EXAMPLES.subscriptions, sources: ['stripe'] }, ['subscription-behind']],
  ['demo', {}, ['subscription-behind']],
])('only the example of npm run up may be behind: %s with %j has the problems %j', (name, entry, kinds) => {
  const subscription = readSubscriptions(JSON.stringify({ subscriptions: { [name]: entry } })).get(name);
  const state = { ...BEHIND, name, oldestUnfinishedMs: 0, halt: null, lastFailure: null, parked: 0, missed: 0 };
  expect(problemsOfSubscription(countsOf(state as SubscriptionState, subscription)).map(({ kind }) => kind)).toEqual(
    kinds,
  );
});

const BURSTS = { orderKey: '/id', outdated: JSON.parse('{"version":"/v","then":"skip"}') as object };
const HOUR_MS = 3_600_000;

test.each([
  [{ delay: '2h' }, 1.9, 0, 'delay'],
  [{ delay: '2h' }, 5, 3, null],
  [{ delay: '2h', ...BURSTS }, 3.9, 0, 'delay'],
  [{ delay: '2h', ...BURSTS }, 5, 1, null],
])('with %j, an item of %d hours is %d behind, and the limit is %s', (entry, hours, behindHours, limit) => {
  const subscription = readSubscriptions(JSON.stringify({ subscriptions: { shop: entry } })).get('shop');
  const oldestUnfinishedMs = Date.now() - hours * HOUR_MS;
  const state = { ...BEHIND, oldestUnfinishedMs, halt: null, lastFailure: null } as SubscriptionState;
  expect(countsOf(state, subscription).behindSeconds / 3_600).toBeCloseTo(behindHours, 1);
  expect(limitOf(subscription, state)).toBe(limit);
});

test.each([
  [3, []],
  [0, ['items-failing']],
])('items that wait for the end of a burst have, %i hours after a failure, the problems %j', (hours, kinds) => {
  const subscription = readSubscriptions(JSON.stringify({ subscriptions: { shop: { delay: '2h', ...BURSTS } } }));
  const nowMs = Date.now();
  const times = { oldestUnfinishedMs: nowMs - 3 * HOUR_MS, lastFailure: { atMs: nowMs - hours * HOUR_MS } };
  const state = { ...BEHIND, ...times, waiting: 1, halt: null } as SubscriptionState;
  expect(problemsOfSubscription(countsOf(state, subscription.get('shop'))).map(({ kind }) => kind)).toEqual(kinds);
});

test.each([
  [{}, ['subscription-paused']],
  [{ untilMs: Date.now() + HOUR_MS }, []],
])('only a pause without an end can be forgotten: %#', (end, kinds) => {
  const state = { ...BEHIND, halt: { atMs: 0, by: '', ...end }, lastFailure: null } as SubscriptionState;
  expect(problemsOfSubscription(countsOf(state, undefined)).map(({ kind }) => kind)).toEqual([
    'subscription-stopped',
    ...kinds,
  ]);
});

const FAILED = { waiting: 1, lastFailure: { atMs: 0 } };
const TIMED_OUT = { ...FAILED, timeouts: { own: 2, ofProxy: 0 } };

test.each([
  [{ ...TIMED_OUT, timedOutSeconds: 30 }, /^its handler needs longer/],
  [{ ...TIMED_OUT, timedOutSeconds: 15 }, /^1 event waits for a retry\. The time limit is now 30 s/],
  [{ ...FAILED, waiting: 40, behindOrderKey: 39 }, /^1 event waits for a retry, and 39 wait behind it/],
  [{ ...FAILED, waiting: 39, behindOrderKey: 39 }, /^39 events wait for an earlier one/],
  [{ oldestUnfinishedMs: 0, isAtRate: true }, /old\. Its rate limit holds events back/],
  [{ oldestUnfinishedMs: 0 }, /old\. Check that its handler runs/],
])('the first problem of a push with %j is %s', (facts, text) => {
  const shop = { push: { url: 'https://a.example', as: 'original', timeoutSeconds: 30, perMinute: 6 } };
  const subscription = readSubscriptions(JSON.stringify({ subscriptions: { shop } })).get('shop');
  const calm = {
    name: 'shop',
    halt: null,
    lastFailure: null,
    oldestUnfinishedMs: null,
    timeouts: { own: 0, ofProxy: 0 },
  };
  const state = { ...BEHIND, ...calm, endpoint: { ageMs: 0, problem: '' }, ...facts } as SubscriptionState;
  expect(problemsOfSubscription(countsOf(state, subscription))[0]?.text.replace('Subscription shop: ', '')).toMatch(
    text,
  );
});
