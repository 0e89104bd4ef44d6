// When a subscription warns of events that expire, and what it says of those that it has missed.
import { expect, test } from 'vitest';
import { problemsOfSubscription } from '../../../src/features/status/problems.ts';
import type { SubscriptionState } from '../../../src/features/delivery/deliveries.ts';
import { readSubscriptions } from '../../../src/features/delivery/subscription-file.ts';
import { countsOf } from '../../../src/features/delivery/subscription-status.ts';
import { MemoryDeliveries } from '../../support/memory-deliveries.ts';

const DAY_MS = 86_400_000;

async function problemsWith(figures: Partial<SubscriptionState>, entry = {}, retentionDays = 30) {
  const subscription = readSubscriptions(JSON.stringify({ subscriptions: { crm: entry } })).get('crm')!;
  const deliveries = new MemoryDeliveries();
  await deliveries.halt(subscription, '');
  const state = { ...(await deliveries.state('crm'))!, ...figures };
  return problemsOfSubscription(countsOf(state, subscription, retentionDays * DAY_MS));
}

test.each([
  [30, 26.9, {}, false],
  [30, 27.1, {}, true],
  [1, 0.4, {}, false],
  [1, 0.6, {}, true],
  [8, 7.1, { delay: '7d' }, false],
  [8, 7.6, { delay: '7d' }, true],
  [8, 5.1, { delay: '14d' }, true],
])('kept for %d days, an event of %d days in %j causes a warning: %s', async (days, age, entry, warns) => {
  const ms = Math.round(Date.now() - age * DAY_MS);
  for (const figures of [{ oldestParkedMs: ms }, { oldestUnfinishedMs: ms }])
    expect((await problemsWith(figures, entry, days)).some(({ kind }) => kind === 'items-expiring')).toBe(warns);
});

test.each([
  [{ missed: 5, missedWanted: 5 }, 'Subscription crm: it has missed 5 events.'],
  [{ missed: 5, missedWanted: 2 }, 'Subscription crm: it has missed up to 5 events.'],
  [{ missed: 5, missedDismissed: 4, missedWanted: 1 }, 'Subscription crm: it has missed 1 event.'],
  [{ missed: 5, missedDismissed: 5 }, undefined],
])('with %j, the problem is: %s', async (figures, summary) => {
  expect((await problemsWith(figures)).find(({ kind }) => kind === 'items-missed')?.summary).toBe(summary);
});
