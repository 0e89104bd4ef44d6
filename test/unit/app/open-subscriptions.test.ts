// The subscriptions of an instance: which of the file it uses, and the gauges of their backlog.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import type { HistoryStore } from '../../../src/features/history/store.ts';
import { createLogger } from '../../../src/lib/observability/logger.ts';
import { createMetrics } from '../../../src/lib/observability/metrics.ts';
import type { Config } from '../../../src/app/config.ts';
import { openSubscriptions } from '../../../src/app/open-subscriptions.ts';
import { atEnd } from '../../support/ending.ts';
import { MemoryDeliveries } from '../../support/memory-deliveries.ts';
import { useFakeTime } from '../../support/fake-time.ts';
import { readSeries } from '../../support/metrics-text.ts';
import { NO_HISTORY } from '../../support/no-history.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';
import { METRIC_LABELS } from '../../support/test-app.ts';

function open(subscriptions: object, deliveries: MemoryDeliveries, history = NO_HISTORY) {
  const SUBSCRIPTIONS_FILE = join(temporaryFolder('subscriptions'), 'subscriptions.json');
  const write = (next: object) => writeFileSync(SUBSCRIPTIONS_FILE, JSON.stringify({ subscriptions: next }));
  write(subscriptions);
  const lines: string[] = [];
  const logger = createLogger('info', { write: (line: string) => void lines.push(line) });
  const metrics = createMetrics({ ...METRIC_LABELS, pendingSaves: () => 0 });
  const changed = vi.fn<() => void>();
  const opened = openSubscriptions(
    { SUBSCRIPTIONS_FILE } as Config,
    { deliveries, history },
    { metrics, logger, changed },
  );
  atEnd(() => opened.stop());
  async function gauges(): Promise<Record<string, number>> {
    const series = readSeries(await metrics.registry.metrics());
    return Object.fromEntries([...series].filter(([name]) => name.includes('subscription="')));
  }
  return { opened, lines, write, gauges, changed };
}

test('a subscription whose space was changed is left out, and the log says why', async () => {
  const deliveries = new MemoryDeliveries();
  await deliveries.create({ name: 'moved', from: 'now' });
  const { opened, lines } = open({ moved: { space: 'acme' }, other: {} }, deliveries);
  await expect.poll(() => [...opened.entries().keys()]).toEqual(['other']);
  expect(lines.join('')).toMatch(/"subscription":"moved".*belong to another space/);
});

test('a subscription that was left out is logged once, and used as soon as its name is free', async () => {
  useFakeTime();
  const deliveries = new MemoryDeliveries();
  const create = vi.spyOn(deliveries, 'create').mockResolvedValue(false);
  const { opened, lines } = open({ moved: { space: 'acme' } }, deliveries);
  await vi.advanceTimersByTimeAsync(25_000);
  expect([opened.entries().size, lines.length]).toEqual([0, 1]);
  create.mockRestore();
  await vi.advanceTimersByTimeAsync(10_000);
  expect([...opened.entries().keys()]).toEqual(['moved']);
});

test('a subscription that is added to the file is created as soon as the file is read', async () => {
  const deliveries = new MemoryDeliveries();
  const create = vi.spyOn(deliveries, 'create');
  const { write, changed } = open({}, deliveries);
  const created = new Promise((resolve) => changed.mockImplementation(() => resolve(create.mock.calls.length)));
  write({ added: {} });
  expect(await created).toBe(1);
});

test('a subscription is created once, and measured every ten seconds until the stop', async () => {
  useFakeTime();
  const deliveries = new MemoryDeliveries();
  const spies = [vi.spyOn(deliveries, 'create'), vi.spyOn(deliveries, 'state')];
  const { opened } = open({ work: {} }, deliveries);
  await vi.advanceTimersByTimeAsync(25_000);
  opened.stop();
  await vi.advanceTimersByTimeAsync(25_000);
  expect(spies.map(({ mock }) => mock.calls.length)).toEqual([1, 3]);
});

test('a subscription that the store no longer has does not hide the counts of the others', async () => {
  useFakeTime();
  const deliveries = new MemoryDeliveries();
  const { opened } = open({ deleted: {}, work: {} }, deliveries);
  await vi.advanceTimersByTimeAsync(1);
  deliveries.known.delete('deleted');
  await vi.advanceTimersByTimeAsync(10_000);
  expect(opened.counts()).toMatchObject([{ name: 'work' }]);
});

test('the last counts stay while the store is away', async () => {
  useFakeTime();
  const deliveries = new MemoryDeliveries();
  deliveries.save('1');
  const { opened, gauges } = open({ work: { from: 'beginning' } }, deliveries);
  await vi.advanceTimersByTimeAsync(1);
  vi.spyOn(deliveries, 'state').mockRejectedValue(new Error('Command timed out'));
  await vi.advanceTimersByTimeAsync(25_000);
  expect(opened.counts()).toMatchObject([{ unread: 1 }]);
  expect(await gauges()).toMatchObject({ 'subscription_items{subscription="work",state="unread"}': 1 });
});

test('the attempts are read once a minute, and the counts do not depend on them', async () => {
  useFakeTime();
  const deliveries = new MemoryDeliveries();
  await deliveries.create({ name: 'work', from: 'now' });
  vi.spyOn(deliveries, 'state').mockResolvedValue({ ...(await deliveries.state('work'))!, done: 90 });
  const read = vi.fn<HistoryStore['read']>(async () => ({ points: [{ atMs: 0, counts: [90, 10] }], lastEventMs: 0 }));
  const { opened } = open({ work: {} }, deliveries, { ...NO_HISTORY, read });
  await vi.advanceTimersByTimeAsync(55_000);
  expect(opened.counts()).toMatchObject([{ highFailureRate: { failed: 10, attempts: 100 } }]);
  expect(read).toHaveBeenCalledOnce();
  read.mockRejectedValue(new Error('Command timed out'));
  await vi.advanceTimersByTimeAsync(20_000);
  expect(opened.counts().map(({ name, highFailureRate }) => [name, highFailureRate])).toEqual([['work', undefined]]);
});

test('an order key is refused by a store that cannot keep the order', () => {
  const deliveries = new MemoryDeliveries();
  deliveries.supportsOrderKeys = false;
  expect(() => open({ ordered: { orderKey: 'body:/id' } }, deliveries)).toThrow('ordered.orderKey: needs Redis with');
});

test('a subscription is created as soon as the store responds, without a worker', async () => {
  useFakeTime();
  const deliveries = new MemoryDeliveries();
  deliveries.isDown = true;
  open({ early: {} }, deliveries);
  await vi.advanceTimersByTimeAsync(1);
  deliveries.isDown = false;
  await vi.advanceTimersByTimeAsync(1_000);
  expect([...deliveries.known.keys()]).toEqual(['early']);
});

test('the gauges show the backlog of each subscription, until it leaves the file', async () => {
  useFakeTime();
  const deliveries = new MemoryDeliveries();
  const [first] = ['1', '2', '3'].map((text) => deliveries.save(text));
  await deliveries.take({ name: 'work', from: 'beginning' }, { max: 1, leaseMs: 60_000, waitMs: 0 });
  vi.setSystemTime(Date.parse(first!.createdAt) + 90_000);
  const push = { url: 'https://receiver.example', secretFile: 'secret' };
  const { opened, write, gauges } = open({ work: { from: 'beginning' }, pushed: { push } }, deliveries);
  await vi.advanceTimersByTimeAsync(1);
  expect(await gauges()).toMatchObject({
    'subscription_items{subscription="work",state="unread"}': 2,
    'subscription_items{subscription="work",state="leased"}': 1,
    'subscription_behind_seconds{subscription="work"}': 90,
    'subscription_behind_seconds{subscription="pushed"}': 0,
    'subscription_stopped{subscription="work"}': 0,
    'subscription_stopped{subscription="pushed"}': 1,
  });
  expect(opened.counts()).toMatchObject([{ name: 'work', unread: 2 }, { name: 'pushed' }]);
  write({});
  // Checking the file is real I/O, and advancing fake timers does not wait for it.
  await expect.poll(() => vi.advanceTimersByTimeAsync(1_000).then(gauges)).toEqual({});
});

test('only a push that nothing holds back can be at the limit of the service', async () => {
  const deliveries = new MemoryDeliveries();
  const state = deliveries.state.bind(deliveries);
  const behind = { unread: 500, isAtRate: true, endpoint: { ageMs: 0, problem: '' } };
  deliveries.state = (name) => state(name).then((known) => known && { ...known, ...(name !== 'stopped' && behind) });
  const push = { url: 'https://receiver.example', secretFile: 'secret' };
  const all = { pulled: {}, free: { push }, stopped: { push }, slowed: { push: { ...push, perSecond: 1 } } };
  await expect
    .poll(open(all, deliveries).opened.pushes)
    .toMatchObject([{ name: 'free', concurrency: 10, unread: 500 }]);
});

test('the gauges count outdated items only for a subscription that compares versions', async () => {
  const deliveries = new MemoryDeliveries();
  const state = deliveries.state.bind(deliveries);
  const versions = { skipped: 2, marked: 3, tied: 7, unversioned: 1, objects: 9, forgottenEarly: 0 };
  deliveries.state = (name) => state(name).then((known) => known && { ...known, versions });
  const { gauges } = open({ plain: {}, copy: { orderKey: '/id', outdated: { version: '/v' } } }, deliveries);
  await expect.poll(gauges).toMatchObject({
    'subscription_items{subscription="copy",state="outdated"}': 5,
    'subscription_items{subscription="copy",state="unversioned"}': 1,
  });
  expect(Object.keys(await gauges())).not.toContain('subscription_items{subscription="plain",state="outdated"}');
});

test('push workers do not count as missing while Redis is down, or before they could report', async () => {
  useFakeTime();
  const deliveries = new MemoryDeliveries();
  const { opened } = open({ pushed: { push: { url: 'https://a.example', as: 'original' } } }, deliveries);
  const problemAfter = async (ms: number) => {
    await vi.advanceTimersByTimeAsync(ms);
    return opened.counts()[0]?.problem;
  };
  expect([await problemAfter(15_000), await problemAfter(10_000)]).toEqual([null, 'No push workers run.']);
  const state = vi.spyOn(deliveries, 'state').mockRejectedValue(new Error('frozen'));
  expect(await problemAfter(20_000)).toBeNull();
  state.mockRestore();
  expect([await problemAfter(10_000), await problemAfter(10_000)]).toEqual([null, 'No push workers run.']);
});
