// "The customer says that order 4711 was never booked": timelines, groups of errors and actions, from outside.
import { fileURLToPath } from 'node:url';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { Delivery, EventFilter, Timeline } from '../../client/index.ts';
import { event } from '../../stack/events.ts';
import { COMPILE_CACHE } from '../support/compile-cache.ts';
import { spawnForTest } from '../support/ending.ts';
import { follow } from '../support/event-service.ts';
import { historyService, historyTextIn } from '../support/history-service.ts';
import { endpointOf, startEndpoint, startWorker } from '../support/push.ts';

const only = (source: string, more: object = {}) => ({ sources: [source], from: 'beginning', ...more });
const OPEN = { verify: 'none', dedupKey: 'body:/id' };
const NAMES = ['payments', 'orders', 'down', 'manual', 'repeats', 'erased', 'laptop', 'listed'];
const { url, client, redis, service, send, timelineWhen, audited } = await historyService({
  sources: Object.fromEntries(NAMES.map((name) => [name, OPEN])),
  subscriptions: {
    billing: only('payments', { parkAfter: 2, retryAfter: ['1s'] }),
    orders: only('orders', { retryAfter: ['1d'] }),
    down: only('down', { retryAfter: ['1d'] }),
    manual: only('manual', { retryAfter: ['1d'], orderKey: 'body:/customer' }),
    listed: only('listed', { retryAfter: ['1d'] }),
    laptop: only('laptop', { retryAfter: ['1d'] }),
    erased: only('erased', { leaseSeconds: 600 }),
  },
  settings: () => ({ CORS_ORIGINS: '*' }),
});

const payment = (n: number, source = 'payments') => ({ ...event(n, 'payments'), source });
const small = (source: string, content: object) => send({ source, headers: {}, body: JSON.stringify(content) });
const attemptsIn = ({ entries }: Timeline) => entries.filter((entry) => entry.kind === 'attempt');
const stateIn = ({ deliveries }: Timeline, name: string) =>
  deliveries.find(({ subscription }) => subscription === name);

/** Handles so many items as a pull consumer. */
async function work(name: string, count: number, handler: (delivery: Delivery) => unknown): Promise<void> {
  const end = new AbortController();
  let left = count;
  const counting = (delivery: Delivery): unknown => {
    if (--left === 0) end.abort();
    return handler(delivery);
  };
  await client.subscription(name).work(counting, { signal: end.signal });
}

const post = (path: string, body: object, headers: object = {}) =>
  fetch(`${url}/v1/subscriptions/${path}`, {
    method: 'POST',
    headers: { 'content-type': 'application/json', ...headers },
    body: JSON.stringify(body),
  });

test('a pushed item shows each answer, is sent again, and no answer reaches the log', async () => {
  let isMended = false;
  using endpoint = await startEndpoint((response, { headers }) => {
    response.writeHead(isMended ? 201 : 422);
    response.end(
      isMended ? 'booked as 17' : `<b>currency is missing</b> ${String(headers['x-token'])} ${'x'.repeat(9_000)}`,
    );
  });
  const push = endpointOf({ url: endpoint.url, headerFiles: { 'x-token': 'token' } }, { token: 'our-own-token' });
  await using worker = startWorker(url, 'billing', push);
  const id = await send(payment(1));

  const parked = await timelineWhen(
    id,
    (one) => stateIn(one, 'billing')?.state === 'parked' && attemptsIn(one).every(({ status }) => status !== null),
  );
  const answer = expect.stringMatching(/^<b>currency is missing<\/b> \(withheld\) x+…$/);
  const failure = { subscription: 'billing', error: 'status 422', status: 422, answer, durationMs: expect.any(Number) };
  expect(parked.entries).toMatchObject([
    { kind: 'received' },
    { ...failure, attempt: 1, result: 'failed' },
    { ...failure, attempt: 2, result: 'parked' },
  ]);
  expect(attemptsIn(parked)[0]?.answer).toHaveLength(1_000);
  expect(stateIn(parked, 'billing')?.actions).toEqual(['resend', 'drop']);
  expect(stateIn(parked, 'orders')).toMatchObject({ outcome: 'filtered', actions: [] });
  expect((await client.subscription('billing').parked().next()).value?.parked).toMatchObject([{ id, answer }]);
  const [history] = await client.search(id);
  expect(history?.deliveries.flatMap(({ attempts }) => attempts)).toMatchObject([{ answer }, { answer }]);

  isMended = true;
  const success = { kind: 'attempt', attempt: 1, result: 'delivered', status: 201, answer: 'booked as 17' };
  const action = { kind: 'action', action: 'resend', subscription: 'billing', by: null };
  for (const successes of [1, 2, 3]) {
    expect(await client.subscription('billing').resend(id)).toEqual([{ id, outcome: 'resent' }]);
    const isDone = (one: Timeline): boolean =>
      stateIn(one, 'billing')?.outcome === 'done' &&
      attemptsIn(one).filter(({ status }) => status === 201).length === successes;
    const done = await timelineWhen(id, isDone);
    expect(done.entries.slice(1 + 2 * successes)).toMatchObject([action, success]);
    expect(done.gap).toBeNull();
  }

  for (const range of ['hour', 'day', 'week'] as const) {
    const totals = async (): Promise<number[]> => {
      const { points } = await client.subscription('billing').traffic(range);
      return (['delivered', 'failed'] as const).map((name) => points.reduce((sum, point) => sum + point[name], 0));
    };
    await expect.poll(totals).toEqual([3, 2]);
  }
  const figures = {
    failureRate: 0.4,
    medianMs: expect.any(Number),
    failures: [{ cause: 'status', status: 422, count: 2, lastId: id }],
  };
  const state = await client.subscription('billing').state();
  expect(state).toMatchObject({ lastHour: figures, lastDay: figures, lastWeek: figures });
  const day = await client.traffic('day');
  expect(day.subscriptions).toContainEqual({ name: 'billing', ...state.lastDay });
  expect(day.points.reduce((sum, { failed }) => sum + failed, 0)).toBe(2);
  expect(await worker.attempts()).toEqual({ delivered: 3, failed: 2 });
  expect(service.stdout + JSON.stringify(audited())).not.toMatch(/currency is missing|booked as/);
});

const auditedOrders = () =>
  audited()
    .filter(({ subscription }) => subscription === 'orders')
    .map(({ itemId }) => itemId ?? '');

test('33 items with the same error are one group, and only they are sent again', async () => {
  const ids: string[] = [];
  for (let n = 0; n < 36; n++) ids.push(await send(payment(100 + n, 'orders')));
  await work('orders', 36, (delivery) => {
    const n = ids.indexOf(delivery.item.id);
    if (n >= 33) throw new Error('the database is down');
    const error = `order ${4_700 + 37 * n} (${delivery.item.dedupKey}) has no currency at ${delivery.item.createdAt}`;
    if (n < 30) delivery.park(error);
    else delivery.retry({ error });
  });
  const orders = client.subscription('orders');
  const { groups, isComplete } = await orders.errors();
  expect(isComplete).toBe(true);
  expect(groups).toMatchObject([
    { parked: 30, failing: 3, error: expect.stringContaining('has no currency') },
    { parked: 0, failing: 3, error: 'the database is down' },
  ]);
  expect(groups[0]?.items.map(({ id }) => id).toSorted()).toEqual(ids.slice(0, 33).toSorted());
  const problem = { kind: 'items-parked', name: 'orders', summary: 'Subscription orders: 30 events are parked.' };
  await expect.poll(async () => (await client.status()).openProblems).toContainEqual(expect.objectContaining(problem));

  expect(await orders.resendGroup(groups[0]?.id ?? '')).toBe(33);
  const again: string[] = [];
  await work('orders', 33, ({ item }) => again.push(item.id));
  expect(again.toSorted()).toEqual(ids.slice(0, 33).toSorted());
  expect((await orders.errors()).groups).toMatchObject([{ failing: 3, error: 'the database is down' }]);
  const done = await timelineWhen(
    ids[0] ?? '',
    (one) => attemptsIn(one).filter(({ durationMs }) => durationMs !== null).length === 2,
  );
  expect(done.entries).toMatchObject([{}, { result: 'parked' }, { action: 'resend' }, { result: 'delivered' }]);
  await expect.poll(() => auditedOrders().toSorted()).toEqual(ids.slice(0, 33).toSorted());
});

test('attempts that do not count while an endpoint is down are shown and grouped', async () => {
  using endpoint = await startEndpoint((response, _request, count) =>
    response.writeHead(503).end(`upstream ${count} is away`),
  );
  await using worker = startWorker(url, 'down', endpointOf({ url: endpoint.url, concurrency: 1 }));
  let last = '';
  for (let n = 0; n < 25; n++) last = await small('down', { id: n });
  const timeline = await timelineWhen(last, (one) => attemptsIn(one).length > 0);
  expect((await worker.attempts())['failed']).toBeGreaterThanOrEqual(25);
  expect(attemptsIn(timeline)[0]).toMatchObject({ result: 'postponed', status: 503, error: 'status 503' });
  await expect
    .poll(async () => (await client.subscription('down').errors()).groups)
    .toMatchObject([{ failing: 25, status: 503, answer: expect.stringContaining('is away') }]);
});

const pullManual = async () =>
  (
    (await (await post('manual/pull', { max: 9, leaseSeconds: 600 })).json()) as {
      deliveries: { receipt: string; item: { id: string } }[];
    }
  ).deliveries;

test('items listen reports the answer of its handler', async () => {
  using handler = await startEndpoint((response) => response.writeHead(500).end('TypeError: order is undefined'));
  const main = fileURLToPath(new URL('../../client/cli/main.ts', import.meta.url));
  const args = [main, 'listen', 'laptop', '--url', url, '--forward-to', handler.url];
  const child = spawnForTest(process.execPath, args, { env: COMPILE_CACHE, stdio: 'ignore' });
  onTestFinished(() => void child.kill('SIGKILL'));
  const timeline = await timelineWhen(await send(payment(3, 'laptop')), (one) => attemptsIn(one)[0]?.status === 500);
  expect(attemptsIn(timeline)).toMatchObject([{ result: 'failed', answer: 'TypeError: order is undefined' }]);
});

test('park and drop change only items that no worker has, and say what they did', async () => {
  const manual = client.subscription('manual');
  const outcomes = async (id: string) => [(await manual.park(id))[0]?.outcome, (await manual.drop(id))[0]?.outcome];
  const [first, second] = [
    await small('manual', { id: 1, customer: 7 }),
    await small('manual', { id: 2, customer: 7 }),
  ];
  expect(await manual.park(first)).toMatchObject([{ outcome: 'unread' }]);
  expect(await outcomes('1-0-0')).toEqual(['not-found', 'not-found']);
  const [{ receipt } = { receipt: '' }] = await service.until(async () => {
    const taken = await pullManual();
    return taken.length > 0 && taken;
  }, 'nothing was handed out');
  expect(await outcomes(first)).toEqual(['leased', 'leased']);
  await service.until(
    async () => (await pullManual()).length === 0 && (await manual.state()).waiting === 1,
    'none was queued',
  );
  expect(await manual.park(second)).toMatchObject([{ outcome: 'queued' }]);

  // The second report is that of a worker whose response was lost.
  for (const _ of [1, 2]) await post('manual/settle', { retry: [{ receipt, error: 'no such customer' }] });
  expect(stateIn((await client.timeline(first))!, 'manual')).toMatchObject({
    isFailing: true,
    actions: ['resend', 'park', 'drop'],
  });
  expect(await manual.park(first)).toMatchObject([{ outcome: 'parked' }]);
  expect((await manual.errors()).groups).toMatchObject([{ parked: 1, error: 'no such customer' }]);
  expect(await pullManual()).toEqual([]);
  expect(await manual.drop(first)).toMatchObject([{ outcome: 'dropped' }]);
  expect((await pullManual()).map(({ item }) => item.id)).toEqual([second]);

  const timeline = await timelineWhen(first, ({ entries }) => entries.length >= 4);
  expect(timeline.entries).toMatchObject([{}, { error: 'no such customer' }, { action: 'park' }, { action: 'drop' }]);
  expect(stateIn(timeline, 'manual')).toMatchObject({ outcome: 'dropped', actions: ['resend'] });
  await expect.poll(audited).toContainEqual(expect.objectContaining({ outcome: 'park', itemId: first }));
});

test('a repeat by the sender shows what differed in body and query', async () => {
  const first = payment(2, 'repeats');
  const id = await send(first, '?try=1');
  await send(first, '?try=1');
  const changed = JSON.stringify({ ...(JSON.parse(first.body) as object), type: 'cancelled' });
  await send({ ...first, body: changed }, '?try=2&token=a-secret-of-the-sender');
  const { entries, gap } = await timelineWhen(id, (one) => one.entries.length >= 3 && one.gap === null);
  expect(
    entries.filter((entry) => entry.kind === 'repeated').toSorted((a, b) => +a.differs - +b.differs),
  ).toMatchObject([
    { count: 1, differs: false, changes: [] },
    {
      count: 1,
      differs: true,
      changes: [
        { in: 'query', path: 'try', saved: '1', repeated: '2' },
        { in: 'body', path: '/type', repeated: '"cancelled"' },
      ],
    },
  ]);
  expect(gap).toBeNull();
});

test('the history is erased with its item, and a late report does not bring it back', async () => {
  const [id, other] = [await small('erased', { id: 1 }), await small('erased', { id: 2 })];
  await small('erased', { id: 1, name: 'Erika Mustermann' });
  const receipts = new Map<string, string>();
  await service.until(async () => {
    const { deliveries } = (await (await post('erased/pull', { max: 9 })).json()) as {
      deliveries: { receipt: string; item: { id: string } }[];
    };
    for (const { item, receipt } of deliveries) receipts.set(item.id, receipt);
    return receipts.size === 2;
  }, 'not both were handed out');
  await expect.poll(() => historyTextIn(redis)).toContain('Mustermann');
  await client.delete(id);
  expect(await historyTextIn(redis)).not.toContain('Mustermann');
  const park = [id, other].map((one) => ({
    receipt: receipts.get(one),
    answer: one === id ? 'Mustermann' : 'of the other',
  }));
  await post('erased/settle', { park });
  await client.subscription('erased').drop(other);
  await expect.poll(() => historyTextIn(redis)).toContain('of the other');
  expect(await historyTextIn(redis)).not.toContain('Mustermann');
  expect(await client.timeline(id)).toBeNull();
});

describe('without API keys, and although CORS_ORIGINS is *', () => {
  const ids = { ids: ['1-0-0'] };
  const ACTIONS = { resend: ids, park: ids, drop: ids, 'parked/retry': ids, seek: { to: 'now' } };

  test.each(Object.entries(ACTIONS))('another website cannot %s', async (action, body) => {
    const statusWith = async (headers: object) => (await post(`erased/${action}`, body, headers)).status;
    const origin = 'https://elsewhere.example';
    expect(await statusWith({ origin, 'sec-fetch-site': 'cross-site' })).toBe(400);
    expect(await statusWith({ origin: 'http://127.0.0.1:1', 'sec-fetch-site': 'same-site' })).toBe(400);
    expect(await statusWith({ origin })).toBe(400);
    expect(await statusWith({ origin: 'null' })).toBe(400);
    expect(await statusWith({ 'content-type': 'text/plain' })).toBe(415);
    expect(await statusWith({ origin: url, 'sec-fetch-site': 'same-origin' })).toBe(200);
    expect(await statusWith({ origin: url })).toBe(200);
  });

  test('everybody may do everything', async () => {
    expect(await client.access()).toMatchObject({ needsKey: false, client: null, may: { manage: true, watch: true } });
  });
});

test('a list has the last status, the attempts and the next retry, and is filtered by the status', async () => {
  const ids: string[] = [];
  for (let n = 0; n < 5; n++) ids.push(await small('listed', { id: n, type: n === 1 ? 'order.lost' : 'order.paid' }));
  const [failing = '', parked, timedOut, done = '', dropped = ''] = ids;
  const receipts = new Map<string | undefined, string>();
  async function take(count: number): Promise<void> {
    for (receipts.clear(); receipts.size < count;) {
      const response = await post('listed/pull', { max: 10, waitSeconds: 1, leaseSeconds: 600 });
      const { deliveries } = (await response.json()) as { deliveries: { receipt: string; item: { id: string } }[] };
      for (const { item, receipt } of deliveries) receipts.set(item.id, receipt);
    }
  }
  const got = (id: string | undefined, status?: number) => ({ receipt: receipts.get(id), status, error: 'refused' });
  await take(5);
  await post('listed/settle', {
    retry: [got(failing, 500), got(timedOut), got(done, 503), got(dropped, 503)],
    park: [got(parked, 422)],
  });
  const listed = client.subscription('listed');
  await listed.drop(dropped);
  await listed.resend([failing, done]);
  await take(2);
  await post('listed/settle', { retry: [got(failing, 503)], done: [{ receipt: receipts.get(done), status: 201 }] });
  const counts = [2, 1, 1, 2, 1];
  for (const [i, id] of ids.entries()) {
    const isNoted = (one: Timeline): boolean => attemptsIn(one).filter(({ status }) => status).length === counts[i];
    if (id !== timedOut) await timelineWhen(id, isNoted);
  }

  const failureOf = async (id = '') =>
    (await client.event(id))?.deliveries.find(({ subscription }) => subscription === 'listed')?.failure;
  const nextAttemptAt = stateIn((await client.timeline(failing)) as Timeline, 'listed')?.dueAt;
  const common = { error: 'refused', at: expect.any(String) };
  expect(await failureOf(failing)).toEqual({ ...common, status: 503, attempts: 2, nextAttemptAt });
  expect(await failureOf(parked)).toEqual({ ...common, status: 422, attempts: 1, nextAttemptAt: null });
  expect(await failureOf(done)).toBeUndefined();

  const filters: [EventFilter, (string | undefined)[]][] = [
    [{ status: '5xx' }, [failing]],
    [{ status: '500' }, []],
    [{ status: '422', type: 'order.lost' }, [parked]],
    [{ status: '422', type: 'order.paid' }, []],
    [{ status: '422', state: 'failing' }, []],
    [{ status: 'none' }, [timedOut]],
    [{ status: '2xx' }, [done]],
    [{ status: '503', state: 'dropped' }, [dropped]],
  ];
  for (const [filter, wanted] of filters) {
    const read = (cursor: string | undefined) => client.events({ ...filter, subscription: 'listed', cursor });
    expect((await follow(read)).ids, JSON.stringify(filter)).toEqual(wanted);
  }
});
