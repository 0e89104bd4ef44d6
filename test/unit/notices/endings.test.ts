// Which ends of a problem count as resolved. `open`: it is too early to say.
import { expect, test } from 'vitest';
import { lostFileText } from '../../../src/features/archive/format/errors.ts';
import { endingOf, type Seen, type SourceSeen, type SubscriptionSeen } from '../../../src/features/notices/endings.ts';
import { problem, sourcePath, subscriptionPath } from '../../../src/features/status/problems.ts';
import type { ProblemKind, SubscriptionCounts } from '../../../src/features/status/report.ts';
import { statusOf } from '../../../src/features/delivery/subscription-status.ts';

const minute = (n: number): number => 1_800_000_000_000 + 60_000 * n;
/** The problem was found from minute 10 to minute 20. */
const GONE = { name: 'x', summary: 'It is wrong.', path: '/console/overview', sinceMs: minute(10), goneMs: minute(20) };
const SEEN = {
  at: minute(23),
  instances: [{ name: 'a', startedAt: minute(0) }],
  sets: [],
  storage: { usedBytes: 40, limitBytes: 100 },
  holding: { webhooks: 0 },
  problems: [],
  site: { standbyLagSeconds: 9 },
  hasArchive: true,
  watchesDisk: true,
};
const also = (kind: ProblemKind) => ({ problems: [problem(kind, 'x', '', '')] });
const running = (role: string, count: number) => ({ processes: [{ role, running: count, wanted: 2 }] });
const stateOf = async (kind: ProblemKind, gone: object, seen: object) =>
  (await endingOf({ ...GONE, kind, ...gone }, { ...SEEN, ...seen } as unknown as Seen))?.state ?? 'open';

const SOURCE: SourceSeen = {
  name: 'x',
  lastEventMs: minute(5),
  expected: null,
  rejections: [{ atMs: minute(15), reason: 'signature-wrong', count: 1, isOfSender: true }],
  recoveredMs: null,
  rejectedLastHour: 0,
  savedLateLastHour: 0,
  differingLastDay: 0,
  kept: { count: 0, valid: 0 },
  hasEventId: false,
};
const ofSource = (kind: ProblemKind, facts: Partial<SourceSeen> | null, seen = {}) =>
  stateOf(kind, { path: sourcePath('x') }, { ...seen, source: async () => facts && { ...SOURCE, ...facts } });

test.each<[ProblemKind, string, string, Partial<SourceSeen> | null]>([
  ['source-rejected', 'resolved', 'a webhook was accepted', { lastEventMs: minute(20) }],
  ['source-rejected', 'resolved', 'the rejected ones verify', { kept: { count: 1, valid: 1 } }],
  ['source-rejected', 'resolved', 'the rejected ones were recovered', { recoveredMs: minute(20) }],
  ['source-rejected', 'closed', 'only time has passed', {}],
  ['source-rejected', 'closed', 'Redis was rebuilt', { rejections: [], lastEventMs: null }],
  ['source-rejected', 'closed', 'the source was deleted', null],
  ['source-partly-rejected', 'resolved', 'the rejected ones verify', { kept: { count: 3, valid: 3 } }],
  ['source-partly-rejected', 'closed', 'only the others still come', { lastEventMs: minute(22) }],
  ['webhooks-kept', 'resolved', 'they were accepted', { recoveredMs: minute(20) }],
  ['webhooks-kept', 'closed', 'they were discarded', { recoveredMs: minute(1) }],
  ['webhooks-kept', 'open', 'they are being verified', { kept: { count: 1, valid: null } }],
  ['source-quiet', 'resolved', 'a webhook came', { lastEventMs: minute(20) }],
  ['source-quiet', 'closed', 'expectEvery was removed', {}],
  ['source-loses-events', 'resolved', 'events have a key', { hasEventId: true }],
  ['source-loses-events', 'closed', 'the instance restarted', { lastEventMs: minute(22) }],
])('%s is %s if %s', async (kind, state, _why, facts) => {
  expect(await ofSource(kind, facts)).toBe(state);
});

test('an accepted webhook resolves nothing while the source rejects others', async () => {
  expect(await ofSource('source-rejected', { lastEventMs: minute(20) }, also('source-partly-rejected'))).toBe('closed');
});

const IDLE = { name: 'x', problem: null, behindSeconds: 0, unread: 0, leased: 0, waiting: 0, parked: 0, missed: 0 };
const DELIVERS = { deliveredMs: minute(20) };
const RETRIED = { retriedMs: minute(19), ...DELIVERS };
type Facts = Partial<SubscriptionSeen & SubscriptionCounts>;
function ofSubscription(kind: ProblemKind, facts: Facts | null, gone = {}) {
  const counts = { ...IDLE, ...facts };
  const all = { counts, isPushed: true, deliveredMs: minute(5), retriedMs: null, skippedMs: null, ...facts };
  return stateOf(kind, { path: subscriptionPath('x'), ...gone }, { subscription: async () => facts && all });
}

test.each<[ProblemKind, string, string, Facts | null]>([
  ['subscription-stopped', 'resolved', 'it delivers', DELIVERS],
  ['subscription-stopped', 'closed', 'it was paused', { isPaused: true, waiting: 3 }],
  ['subscription-stopped', 'closed', 'it was deleted', null],
  ['subscription-stopped', 'closed', 'its items were dropped', { skippedMs: minute(20) }],
  ['subscription-stopped', 'open', 'the push workers restarted', { waiting: 3, deliveredMs: minute(12) }],
  ['subscription-stopped', 'open', 'it was not measured yet', { counts: undefined, ...DELIVERS }],
  ['subscription-behind', 'resolved', 'it has caught up', DELIVERS],
  ['subscription-behind', 'open', 'it is only a little less behind', { behindSeconds: 3_000, ...DELIVERS }],
  ['subscription-behind', 'closed', 'it was paused', { isPaused: true, ...DELIVERS }],
  ['subscription-behind', 'closed', 'it was moved', { skippedMs: minute(20), ...DELIVERS }],
  ['subscription-behind', 'closed', 'the items were parked', { parked: 2, ...DELIVERS }],
  ['subscription-behind', 'closed', 'the items have expired', {}],
  ['subscription-slow', 'resolved', 'it delivers', DELIVERS],
  ['subscription-slow', 'open', 'the slow items wait for their retry', { waiting: 2, ...DELIVERS }],
  ['items-parked', 'resolved', 'they were retried and delivered', RETRIED],
  ['items-parked', 'closed', 'some have expired', { ...RETRIED, missed: 3 }],
  ['items-parked', 'resolved', 'a loss was dismissed before', { ...RETRIED, missed: 3, missedDismissed: 3 }],
  ['items-expiring', 'resolved', 'nothing has expired', {}],
  ['items-expiring', 'closed', 'they have expired', { missed: 3, ...DELIVERS }],
  ['items-missed', 'closed', 'it was dismissed', { missed: 3, missedDismissed: 3, ...DELIVERS }],
  ['items-parked', 'open', 'their retry fails', { ...RETRIED, waiting: 1 }],
  ['items-parked', 'open', 'their retry is under way', { retriedMs: minute(19), leased: 1 }],
  ['items-parked', 'closed', 'some were dropped', { ...RETRIED, skippedMs: minute(15) }],
  ['items-parked', 'closed', 'they were erased while others are delivered', DELIVERS],
  ['subscription-paused', 'resolved', 'it was resumed', {}],
  ['subscription-paused', 'closed', 'it was deleted', null],
])('%s is %s if %s', async (kind, state, _why, facts) => {
  expect(await ofSubscription(kind, facts)).toBe(state);
});

test('push workers that run again need not deliver anything, but a change to pull resolves nothing', async () => {
  const { problem: summary } = statusOf({ push: {} as never }, null);
  const states = [true, false].map((isPushed) => ofSubscription('subscription-stopped', { isPushed }, { summary }));
  expect(await Promise.all(states)).toEqual(['resolved', 'closed']);
});

const setWith = (nodes: object[], master: string | null = 'a') => ({
  sets: [{ master, nodes, voters: { kind: 'Sentinels', answering: 3, all: 3 } }],
});

test.each<[ProblemKind, string, string, object, object?]>([
  ['redis-node', 'resolved', 'it is in sync', setWith([{ address: 'x', state: 'in-sync' }])],
  ['redis-node', 'open', 'the master is down, too', setWith([{ address: 'x', state: 'unknown' }], null)],
  ['redis-node', 'closed', 'the Sentinels have forgotten it', setWith([])],
  ['process-missing', 'resolved', 'all run', running('keeper', 2), { name: 'keeper' }],
  ['process-missing', 'open', 'one is still missing', running('keeper', 1), { name: 'keeper' }],
  ['process-missing', 'closed', 'the role was turned off', running('keeper', 2), { name: 'push' }],
  ['process-missing', 'closed', 'its machine is forgotten', running('keeper', 2), { name: 'keeper@10.0.0.1' }],
  ['instance-silent', 'resolved', 'it is back', running('instance', 2), { name: 'a' }],
  ['instance-silent', 'closed', 'it is forgotten', running('instance', 2)],
  ['redis-disk', 'resolved', 'there is room', {}],
  ['redis-disk', 'open', 'its machine is down', also('redis-node')],
  ['redis-disk', 'closed', 'it is no longer watched', { watchesDisk: false }],
  ['memory', 'resolved', 'there is room', {}],
  ['memory', 'open', 'it cannot be read', { storage: null }],
  ['memory', 'closed', 'the limit was removed', { storage: { usedBytes: 90, limitBytes: null } }],
  ['webhooks-held', 'closed', 'nobody has saved them', {}],
  ['webhooks-held', 'open', 'the place cannot be read', also('holding')],
  ['backup', 'resolved', 'there is a new one', { backup: { at: '2027-01-15T08:00:00Z' } }],
  ['backup', 'closed', 'a rebuild has lost its time', { backup: { at: null } }],
  ['holding', 'resolved', 'it works', {}],
  ['holding', 'closed', 'it was turned off', { holding: null }],
  ['archive', 'resolved', 'it works', {}],
  ['archive', 'open', 'the archiver may just have restarted', { at: minute(21) }],
  ['archive', 'closed', 'it was turned off', { hasArchive: false }],
  ['archive', 'closed', 'a damaged file is forgotten', {}, { summary: lostFileText('a') }],
  ['site', 'closed', 'it was turned off', { site: null }],
  ['standby-lag', 'resolved', 'it copies', {}],
  ['standby-lag', 'closed', 'its report was deleted', { site: { standbyLagSeconds: null } }],
  ['setup', 'resolved', 'the instances no longer find it', {}],
  ['setup', 'open', 'all instances have just restarted', { instances: [{ startedAt: minute(22) }] }],
  ['setup', 'open', 'a node cannot be asked', also('redis-node')],
  ['setup', 'open', 'Redis is down', also('redis-away')],
  ['setup', 'closed', 'a loss of data is a day old', {}, { name: 'data_lost' }],
])('%s is %s if %s', async (kind, state, _why, seen, gone = {}) => {
  expect(await stateOf(kind, gone, seen)).toBe(state);
});

test('a burst ends with its total, and is not resolved, because its events may be lost', async () => {
  const spans = [10, 16].map((n) => ({ fromMs: minute(n), toMs: minute(n + 1), overloaded: 21, limited: 0 }));
  const source = async () => ({ ...SOURCE, refusals: { senderRetries: false, spans, tooLarge: [] } });
  const ending = await endingOf({ ...GONE, kind: 'source-overloaded', path: sourcePath('x') }, {
    ...SEEN,
    source,
  } as unknown as Seen);
  expect([ending?.state, ending?.text]).toEqual(['closed', expect.stringContaining('refused 42 webhooks')]);
});
