// The data of the status page: rates, instances, and no work without viewers.
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { type AggregatorDeps, StatusAggregator } from '../../../src/features/status/aggregator.ts';
import type { ShardReport } from '../../../src/redis/masters/shard-report.ts';
import { PAST_SECONDS, readReport, type Snapshot } from '../../../src/features/status/report.ts';
import { ProcessRegistry } from '../../../src/features/status/process-registry.ts';
import { latestSnapshots } from '../../../src/features/status/snapshots.ts';
import { sourceRejected } from '../../../src/features/status/source-problems.ts';
import { aggregatorDeps } from '../../support/aggregator-deps.ts';
import { useFakeTime } from '../../support/fake-time.ts';

type Figures = Partial<Awaited<ReturnType<AggregatorDeps['measure']>>>;

const NO_SAVES = { saved: 0, duplicate: 0, replayed: 0, invalid: 0, failed: 0 };
const findingsOf = (texts: readonly string[]) => texts.map((text) => ({ kind: 'setup' as const, name: null, text }));
const SHOP = { name: 'shop', saved: 2, duplicate: 0, invalid: 1, failed: 0 };
const SET: ShardReport = {
  name: 'all',
  master: 'a:1',
  isFailingOver: false,
  voters: { kind: 'Sentinels', answering: 3, all: 3 },
  nodes: [],
  failover: null,
};
const failoverAt = (at: number) => ({ from: 'a:1', to: 'b:1', at, withoutMasterMs: 2_000 });
/** A second of the history, with so many waiting saves. */
const step = (waiting: number): number[] => [0, 0, 0, 0, 0, waiting];

const listeners = new Set<(text: string) => void>();
let published: string[];
const channel: AggregatorDeps['channel'] = {
  publish(text) {
    published.push(text);
    for (const listener of listeners) listener(text);
  },
  listen(listener) {
    listeners.add(listener);
    return () => listeners.delete(listener);
  },
};

beforeEach(() => {
  useFakeTime();
  published = [];
});

function open(name: string, figures: () => Figures = () => ({}), more: Partial<AggregatorDeps> = {}): StatusAggregator {
  const deps = aggregatorDeps(name);
  const measure = async () => ({ ...(await deps.measure()), ...figures() });
  const aggregator = new StatusAggregator({ ...deps, measure, channel, intervalMs: 1_000, ...more });
  onTestFinished(() => aggregator.stop());
  return aggregator;
}

/** Adds a viewer. Returns a function that lets so many seconds pass, and returns the last snapshot. */
function view(aggregator: StatusAggregator): (seconds: number) => Promise<Snapshot> {
  const watch = aggregator.watch();
  return async (seconds) => {
    await vi.advanceTimersByTimeAsync((seconds - 1) * 1_000);
    const next = watch?.next();
    await vi.advanceTimersByTimeAsync(1_000);
    return (await next) as Snapshot;
  };
}

const reportOf = (name: string, more: object = {}): string =>
  JSON.stringify({
    id: name,
    name,
    version: '1',
    startedAt: 1,
    state: 'ready',
    rates: NO_SAVES,
    waiting: 0,
    sources: [],
    problems: [],
    failover: null,
    past: [],
    ...more,
  });
const namesIn = ({ instances }: Snapshot): string[] => instances.map(({ name }) => name);

test('shows every instance by name, with its rates, and their sums', async () => {
  let saved = 500;
  open('b', () => ({ waiting: 2, totals: { ...NO_SAVES, saved: (saved += 5) }, sources: [SHOP] }));
  const after = view(open('a', () => ({ waiting: 3, sources: [SHOP] }), { shards: () => [SET] }));
  const snapshot = await after(3);
  expect(snapshot.instances.map(({ name, rates }) => [name, rates.saved])).toEqual([
    ['a', 0],
    ['b', 5],
  ]);
  expect(snapshot).toMatchObject({ reporterId: 'a', sets: [SET], sources: [{ name: 'shop', saved: 4, invalid: 2 }] });
  // What was saved before the first reading is no rate.
  expect([snapshot.past[0], snapshot.past.at(-1)]).toEqual([step(5), [5, 0, 0, 0, 0, 5]]);
});

test('a rate is per second, also if the readings are further apart', async () => {
  let failed = 0;
  open('a', () => ({ totals: { ...NO_SAVES, failed: (failed += 10) } }), { intervalMs: 4_000 });
  await vi.advanceTimersByTimeAsync(8_000);
  expect(published.map((text) => readReport(text)?.rates.failed)).toEqual([0, 2.5, 2.5]);
});

test('the forecast takes the average rate of saves at all instances', async () => {
  const storage = { items: 1_000, expired: 0, usedBytes: 1e6, dataBytes: 1e6, limitBytes: 2e6, retentionMs: null };
  const after = view(open('a', undefined, { storage: async () => storage }));
  await after(2);
  const past = [
    [30, 7, 0, 0, 0, 0],
    [10, 7, 0, 0, 0, 0],
  ];
  channel.publish(reportOf('other', { past }));
  // The history has 40 saves in four seconds, and there is room for 1,000 items.
  expect((await after(1)).fullInSeconds).toBe(100);
});

const problemsOfSources = async () => [sourceRejected('shop', 'signature-wrong')];

test('the problems are those of all instances, sources and subscriptions', async () => {
  const crm = { name: 'crm', behindSeconds: 0, problem: null, unread: 0, leased: 0, waiting: 0, parked: 1, missed: 0 };
  open('b', () => ({ findings: findingsOf(['Redis evicts keys.']) }));
  const { openProblems, subscriptions } = await view(
    open('a', undefined, { subscriptions: () => [crm], problemsOfSources }),
  )(2);
  expect([openProblems.map(({ kind }) => kind), subscriptions]).toEqual([
    ['setup', 'source-rejected', 'items-parked'],
    [crm],
  ]);
});

test.each([
  ['ready', 4_000, 'source-rejected'],
  ['ready', 60_000, 'sources-unchecked'],
  ['store-unreachable', 4_000, 'redis-away'],
] as const)(
  'a single request to an instance that is %s, and reads its sources in %i ms, gets %s',
  async (state, readMs, kind) => {
    const slowly = () => new Promise((resolve) => void setTimeout(resolve, readMs)).then(problemsOfSources);
    const asked = latestSnapshots(open('a', () => ({ state }), { problemsOfSources: slowly }))();
    await vi.advanceTimersByTimeAsync(9_000);
    expect((await asked)?.openProblems).toMatchObject([{ kind }]);
  },
);

test('the sources are read once at a time, and who asks meanwhile gets a later read', async () => {
  const reads: PromiseWithResolvers<[]>[] = [];
  const read = () => (reads[reads.length] = Promise.withResolvers<[]>()).promise;
  const aggregator = open('a', undefined, { problemsOfSources: read });
  const answered: number[] = [];
  for (const n of [0, 1, 2]) void aggregator.current().then(() => answered.push(n));
  await vi.advanceTimersByTimeAsync(12_000);
  expect(reads).toHaveLength(1);
  reads[0]?.resolve([]);
  await vi.advanceTimersByTimeAsync(2_000);
  expect([reads.length, answered]).toEqual([2, [0]]);
  reads[1]?.resolve([]);
  await vi.advanceTimersByTimeAsync(1_000);
  expect(answered).toEqual([0, 1, 2]);
});

test('a new viewer does not see an instance that has stopped while nobody watched', async () => {
  const aggregator = open('a');
  const watch = aggregator.watch();
  channel.publish(reportOf('other'));
  watch?.close();
  expect(namesIn(await view(aggregator)(1))).toEqual(['a']);
});

test('the last failover is the latest that any instance saw', async () => {
  open('a', undefined, { shards: () => [{ ...SET, failover: failoverAt(200) }] });
  const after = view(open('b', undefined, { shards: () => [{ ...SET, failover: failoverAt(100) }] }));
  expect((await after(2)).failover).toEqual(failoverAt(200));
});

test('an instance reports the latest failover of any shard', async () => {
  open('a', undefined, { shards: () => [100, 300, 200].map((at) => ({ ...SET, failover: failoverAt(at) })) });
  await vi.advanceTimersByTimeAsync(0);
  expect(readReport(published[0] ?? '')?.failover).toEqual(failoverAt(300));
});

test('a aggregator that is stopped during a reading sends nothing, because its connections may be closed', async () => {
  open('a').stop();
  await vi.advanceTimersByTimeAsync(0);
  expect(published).toEqual([]);
});

test('the history stays two minutes long beside an instance that has fallen silent', async () => {
  const after = view(open('a'));
  channel.publish(reportOf('other', { past: Array.from({ length: PAST_SECONDS }, () => step(7)) }));
  const { past, instances } = await after(10);
  expect([past.length, past.at(-11), past.at(-10)]).toEqual([PAST_SECONDS, step(7), step(0)]);
  expect(JSON.stringify(instances)).not.toContain('past');
});

test('a new viewer gets the last two minutes of all instances', async () => {
  open('a', () => ({ waiting: 2 }));
  const aggregator = open('b', () => ({ waiting: 3 }));
  await vi.advanceTimersByTimeAsync(2 * PAST_SECONDS * 1_000);
  expect((await view(aggregator)(1)).past).toEqual(Array.from({ length: PAST_SECONDS }, () => step(5)));
});

test('asks Redis for its memory every five seconds while there are viewers, and shows none if that fails', async () => {
  const storage = vi.fn<AggregatorDeps['storage']>(aggregatorDeps('a').storage);
  const aggregator = open('a', undefined, { storage });
  await vi.advanceTimersByTimeAsync(10_000);
  expect(storage).not.toHaveBeenCalled();
  const after = view(aggregator);
  expect((await after(10)).storage).toMatchObject({ items: 7 });
  expect(storage).toHaveBeenCalledTimes(2);
  storage.mockRejectedValue(new Error('Redis is down'));
  expect((await after(5)).storage).toBeNull();
});

test('shows its own instance while Redis is down', async () => {
  const after = view(open('a', undefined, { channel: { publish() {}, listen: () => () => {} } }));
  expect(namesIn(await after(1))).toEqual(['a']);
});

test('without viewers it receives no reports, but still sends its own', async () => {
  const aggregator = open('a');
  await vi.advanceTimersByTimeAsync(1_000);
  expect([published.length, listeners.size]).toEqual([2, 0]);
  const [first, second] = [aggregator.watch(), aggregator.watch()];
  expect([listeners.size, aggregator.viewers]).toEqual([1, 2]);
  first?.close();
  expect([listeners.size, aggregator.viewers]).toEqual([1, 1]);
  second?.close();
  expect([listeners.size, aggregator.viewers]).toEqual([0, 0]);
});

test('a silent instance is not in the sums, but what it did stays in the history', async () => {
  const after = view(open('a'));
  channel.publish(reportOf('other', { past: [step(7)], sources: [SHOP] }));
  expect((await after(3)).sources).toEqual([SHOP]);
  const { sources, past } = await after(1);
  expect([sources, past]).toEqual([[], [step(7), step(0), step(0), step(0), step(0)]]);
});

test('a silent instance is shown for another minute, unless it was draining', async () => {
  const after = view(open('a'));
  channel.publish(reportOf('other'));
  channel.publish(reportOf('leaving', { state: 'draining' }));
  expect(namesIn(await after(3))).toEqual(['a', 'leaving', 'other']);
  expect(namesIn(await after(1))).toEqual(['a', 'other']);
  expect((await after(56)).instances).toMatchObject([{ silentMs: 0 }, { name: 'other', silentMs: 60_000 }]);
  expect(namesIn(await after(1))).toEqual(['a']);
});

test('keeps at most 500 instances, and makes room when they have been silent for long', async () => {
  const after = view(open('a'));
  await after(1);
  for (let i = 0; i < 600; i++) channel.publish(reportOf(`other ${i}`));
  const { instances } = await after(1);
  expect([instances.length, instances[0]]).toMatchObject([500, { name: 'a', silentMs: 0 }]);
  await after(PAST_SECONDS);
  channel.publish(reportOf('new'));
  expect(namesIn(await after(1))).toEqual(['a', 'new']);
});

test('accepts a report with further fields at any level, and does not show them', async () => {
  const after = view(open('a'));
  const further = { further: 1 };
  const failover = { from: 'a:1', to: 'b:1', at: 1, withoutMasterMs: 1, ...further };
  const nested = { rates: { ...NO_SAVES, ...further }, sources: [{ ...SHOP, ...further }], failover };
  channel.publish(reportOf('newer', { ...nested, ...further }));
  const snapshot = await after(1);
  expect(namesIn(snapshot)).toEqual(['a', 'newer']);
  expect(JSON.stringify(snapshot)).not.toContain('further');
});

test('shortens its problems, so that the others accept its report', async () => {
  open('a', () => ({ findings: findingsOf(Array.from({ length: 20 }, () => 'x'.repeat(1_000))) }));
  await vi.advanceTimersByTimeAsync(0);
  expect(readReport(published.at(-1) ?? '')?.problems).toHaveLength(6);
});

test('the others accept the report of a busy instance with the most sources and problems', async () => {
  const counts = {
    saved: 1e6,
    duplicate: 1e6,
    invalid: 1e6,
    failed: 1e6,
    lastAt: Date.now(),
    expectEveryMs: 86_400_000,
  };
  const sources = Array.from({ length: 200 }, (_, n) => ({ name: `${n}`.padEnd(64, 'x'), ...counts }));
  const problems = Array.from({ length: 6 }, () => 'x'.repeat(512));
  open('a', () => ({ sources, findings: findingsOf(problems), waiting: 10_000 }));
  await vi.advanceTimersByTimeAsync(PAST_SECONDS * 1_000);
  expect(readReport(published.at(-1) ?? '')).toMatchObject({ sources, problems });
});

test('it shows held webhooks, but keeps them out of its message', async () => {
  expect((await view(open('a'))(1)).holding).toBeNull();
  const after = view(open('b', undefined, { holding: () => ({ webhooks: 3, sinceMs: 1_000 }) }));
  expect((await after(1)).holding).toEqual({ webhooks: 3, since: '1970-01-01T00:00:01.000Z' });
  expect(published.join()).not.toContain('holding');
});

test('the problems of another instance keep their kind and name, and count as setup if their findings were missed', async () => {
  const finding = { kind: 'source-loses-events', name: 'shop', text: 'It loses events.' } as const;
  open('b', () => ({ findings: [finding] }));
  const aggregator = open('a');
  await vi.advanceTimersByTimeAsync(0);
  const current = aggregator.current();
  channel.publish(reportOf('c', { problems: ['Redis evicts keys.'] }));
  await vi.advanceTimersByTimeAsync(2_000);
  expect((await current)?.openProblems).toMatchObject([
    finding,
    { kind: 'setup', name: null, text: 'Redis evicts keys.' },
  ]);
  expect(aggregator.viewers).toBe(0);
});

test('without Redis there is no list for notices, because its problems would seem to be over', async () => {
  const aggregator = open('a', undefined, { problemsOfSources: () => Promise.reject(new Error('away')) });
  await expect(aggregator.current()).rejects.toThrow('away');
  expect(aggregator.viewers).toBe(0);
});

test('while draining it accepts no viewers, but still reports to the others', async () => {
  const aggregator = open('a', () => ({ state: 'draining' }));
  await vi.advanceTimersByTimeAsync(0);
  const watch = aggregator.watch();
  const waiting = watch?.next();
  aggregator.drain();
  expect([await waiting, await watch?.next(), aggregator.watch()]).toEqual([null, null, null]);
  await vi.advanceTimersByTimeAsync(1_000);
  expect(published.map((text) => readReport(text)?.state)).toEqual(['draining', 'draining', 'draining']);
  aggregator.stop();
  await vi.advanceTimersByTimeAsync(5_000);
  expect([published.length, listeners.size]).toEqual([3, 0]);
});

test('an instance that stops between two reports is not taken for a killed one', async () => {
  const registry = new ProcessRegistry('a');
  const stopListening = channel.listen((text) => registry.hear(text));
  onTestFinished(stopListening);
  open('a');
  const leaving = open('b');
  await vi.advanceTimersByTimeAsync(2_100);
  leaving.drain();
  await vi.advanceTimersByTimeAsync(200);
  leaving.stop();
  await vi.advanceTimersByTimeAsync(120_000);
  expect(registry.problems()).toEqual([]);
  expect(registry.roles()).toEqual([{ role: 'instance', running: 1, wanted: 1, missing: [] }]);
});

test.each([
  ['no JSON', '{'],
  ['something else', '{"id":"b"}'],
  ['a rate below zero', reportOf('b', { rates: { ...NO_SAVES, saved: -1 } })],
  ['a name that is too long', reportOf('b', { name: 'x'.repeat(257) })],
  ['a text that is too long', `${reportOf('b')}${' '.repeat(50_000)}`],
])('%s on the channel is ignored', async (_name, text) => {
  const after = view(open('a'));
  channel.publish(text);
  expect(namesIn(await after(1))).toEqual(['a']);
});

test.each([
  ['1.2.3+0a1b2c3', '0a1b2c3'],
  ['1.2.3', null],
])('it names the version and commit of %s', async (version, commit) => {
  const next = open('a', () => ({ version }))
    .watch()
    ?.next();
  await vi.advanceTimersByTimeAsync(1_000);
  expect(await next).toMatchObject({ version: '1.2.3', commit, instances: [{ version }] });
});
