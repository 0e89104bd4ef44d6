// Subscriptions over HTTP: workers take and settle items, operators look after what failed.
import { EventEmitter, once } from 'node:events';
import { request as httpRequest, type ServerResponse } from 'node:http';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { describe, expect, test, vi } from 'vitest';
import { WaitingPulls } from '../../../../src/http/routes/subscriptions/waiting-pulls.ts';
import { ServiceFailure } from '../../../../src/model/errors.ts';
import { itemAt } from '../../../../src/model/item.ts';
import type { SubscriptionState } from '../../../../src/features/delivery/deliveries.ts';
import { Dispatcher } from '../../../../src/features/delivery/dispatcher.ts';
import { PUSH_KEY, sharedSubscriptionApp } from '../../../support/subscription-app.ts';

const { service, deliveries, post, pull, take, settle, read, remove, keyWith, changeFile } =
  await sharedSubscriptionApp();

const paid = (n: number) => ({ attempt: 1, item: { content: { type: 'paid', n } } });

describe('a worker', () => {
  test('gets an item as it was sent, and acknowledges it with the next pull', async () => {
    deliveries.save('{"n":1.0}');
    const { body, headers } = await post('shop/pull');
    expect(body).toContain('"content":{"n":1.0}');
    expect(headers['cache-control']).toBe('no-store');
    const [receipt] = /(?<="receipt":")[^"]+/.exec(body) ?? [];
    const last = await post('shop/pull', { done: [receipt] });
    expect(last.json()).toEqual({ deliveries: [], leaseSeconds: 30, results: [{ receipt, outcome: 'settled' }] });
    const finished = { state: 'active', done: 1, unread: 0, oldestUnfinishedAt: null };
    expect(await read('subscriptions/shop')).toMatchObject(finished);
  });

  test('gives the items of a pull back at once if its acknowledgements fail', async () => {
    deliveries.save('1');
    const { receipt } = await take('shop');
    const { id } = deliveries.save('2');
    const failing = vi.spyOn(deliveries, 'settle').mockImplementationOnce(async () => {
      await expect.poll(() => deliveries.takes).toBe(2);
      throw new ServiceFailure('not-replicated', 'the store is down');
    });
    expect((await post('shop/pull', { done: [receipt] })).statusCode).toBe(503);
    failing.mockRestore();
    expect(await pull('shop')).toMatchObject([{ item: { id } }]);
  });

  test('gets only items that meet the filter, however many others there are', async () => {
    for (let n = 0; n < 200; n++) deliveries.save(`{"type":"draft","n":${n}}`);
    for (let n = 1; n <= 3; n++) deliveries.save(`{"type":"paid","n":${n}}`);
    expect(await pull('billing', { max: 2 })).toMatchObject([paid(1), paid(2)]);
    expect(await pull('billing', { max: 10 })).toMatchObject([paid(3)]);
    expect(deliveries.takes).toBeLessThan(12);
  });

  test('waits for an item without asking the store again', async () => {
    const waiting = pull('shop', { waitSeconds: 20 });
    await expect.poll(() => deliveries.takes).toBe(1);
    deliveries.save('"late"');
    expect(await waiting).toMatchObject([{ item: { content: 'late' } }]);
    expect(deliveries.takes).toBe(1);
  });

  test('gets an item again after the pause of the subscription or its own', async () => {
    // The route compares the first failure with the real time, and would park an item that failed long ago.
    deliveries.nowMs = Date.now();
    const { id } = deliveries.save('{"type":"paid"}');
    const { receipt } = await take('billing');
    await settle('billing', { retry: [{ receipt, error: 'no database' }] });
    deliveries.nowMs += 9_999;
    expect(await pull('billing')).toEqual([]);
    deliveries.nowMs += 1_002;
    const second = await take('billing');
    expect(await read('subscriptions/billing')).toMatchObject({ lastFailure: { id, error: 'no database' } });
    await settle('billing', { retry: [{ receipt: second.receipt, afterSeconds: 5 }] });
    deliveries.nowMs += 4_999;
    expect(await pull('billing')).toEqual([]);
    deliveries.nowMs += 1;
    const third = await take('billing');
    await settle('billing', { retry: [{ receipt: third.receipt, afterSeconds: 0 }] });
    expect(await pull('billing')).toMatchObject([{ attempt: 4 }]);
  });

  test('that waits gets an item that a changed filter wants, and none of another space', async () => {
    using takes = vi.spyOn(deliveries, 'take');
    const waiting = [pull('billing', { waitSeconds: 20 }), pull('shop', { waitSeconds: 20 })];
    await expect.poll(() => deliveries.takes).toBe(2);
    changeFile({ billing: { where: { '/type': 'refunded' } }, shop: { space: 'acme' } });
    deliveries.save('{"type":"refunded"}');
    expect(await Promise.all(waiting)).toMatchObject([[{ item: { content: { type: 'refunded' } } }], []]);
    // The store refuses a changed space, too, but not after the subscription was deleted and created again.
    const known = takes.mock.calls.flatMap(([, { current }]) => current?.()?.name ?? []);
    expect(known).toEqual(['billing']);
  });

  test('gets nothing while a person has paused the subscription, which is no problem', async () => {
    deliveries.save('1');
    const { headers } = keyWith(['subscriptions:manage', 'items:deliver']);
    const paused = { state: 'paused', problem: null, pausedAt: '2027-01-01T00:00:00.000Z', pausedBy: 'acme' };
    for (const name of ['shop', 'pushed'])
      expect((await post(`${name}/pause`, {}, headers)).json()).toMatchObject(paused);
    expect(await pull('shop', {}, headers)).toEqual([]);
    expect((await post('shop/resume', {}, headers)).json()).toMatchObject({ state: 'active', pausedAt: null });
    expect(await pull('shop', {}, headers)).toMatchObject([{ attempt: 1, item: { content: 1 } }]);
  });

  test('gets items again when a pause with an end is over', async () => {
    deliveries.save('1');
    const pausedUntil = '2027-01-01T00:30:00.000Z';
    expect((await post('shop/pause', { for: '30m' })).json()).toMatchObject({ state: 'paused', pausedUntil });
    expect(await pull('shop')).toEqual([]);
    deliveries.nowMs = Date.parse(pausedUntil);
    expect(await read('subscriptions/shop')).toMatchObject({ state: 'active', pausedAt: null, pausedUntil: null });
    expect(await pull('shop')).toHaveLength(1);

    deliveries.nowMs = Date.now();
    const until = new Date(Date.now() + 86_400_000).toISOString();
    expect((await post('shop/pause', { until })).json()).toMatchObject({ state: 'paused', pausedUntil: until });
    const withoutBody = await service.app.inject({ method: 'POST', url: '/v1/subscriptions/shop/pause' });
    expect(withoutBody.json()).toMatchObject({ state: 'paused', pausedUntil: null });
  });

  test.each([
    [{ duration: '1h' }, '/duration'],
    [{ for: 60 }, '/for'],
    [{ for: '31d' }, '/for'],
    [{ until: 'tomorrow' }, '/until'],
    [{ until: '2020-01-01T00:00:00Z' }, '/until'],
    [{ until: '2999-01-01T00:00:00Z' }, '/until'],
    [{ for: '1h', until: new Date(Date.now() + 86_400_000).toISOString().replace(/T.*/, 'T23:59:59Z') }, '/until'],
  ])('is not paused by the invalid request %#', async (body, pointer) => {
    expect((await post('shop/pause', body)).json()).toMatchObject({ status: 422, errors: [{ pointer }] });
    expect(await read('subscriptions/shop')).toMatchObject({ state: 'active' });
  });

  test('can give an item back for later, pause the subscription, and ask for fresh items only', async () => {
    for (const text of ['1', '2']) deliveries.save(text);
    const { receipt } = await take('shop');
    await settle('shop', { release: [{ receipt, afterSeconds: 0.5 }], pauseSeconds: 1.37 });
    deliveries.nowMs += 1_369;
    expect(await pull('shop')).toEqual([]);
    expect(await read('subscriptions/shop')).toMatchObject({ limit: 'pause', pausedUntil: '2027-01-01T00:00:01.370Z' });
    deliveries.nowMs += 1;
    expect(await pull('shop', { max: 2, maxRetries: 0 })).toMatchObject([{ item: { content: 2 } }]);
    expect(await pull('shop')).toMatchObject([{ attempt: 1, redelivered: true }]);
  });

  test.each([
    [{ leaseSeconds: 300 }, 300_000],
    [{}, 30_000],
  ])('that extends a lease with %j keeps the item for %i ms', async (asked, leaseMs) => {
    deliveries.save('1');
    const { receipt } = await take('shop', { leaseSeconds: 5 });
    expect(await settle('shop', { extend: [{ receipt, ...asked }] })).toEqual(['settled']);
    deliveries.nowMs += leaseMs - 1;
    expect(await pull('shop')).toEqual([]);
    deliveries.nowMs += 1;
    expect(await pull('shop')).toMatchObject([{ attempt: 2 }]);
  });

  test('that waits gets a 401 when its key is revoked', async () => {
    const { headers, revoke } = keyWith(['items:deliver']);
    const waiting = post('shop/pull', { waitSeconds: 20 }, headers);
    await expect.poll(() => deliveries.takes).toBe(1);
    revoke();
    expect((await waiting).statusCode).toBe(401);
  });

  test('whose key is revoked while an item comes leaves it to others at once', async () => {
    const { headers, revoke } = keyWith(['items:deliver']);
    const waiting = post('shop/pull', { waitSeconds: 20 }, headers);
    await expect.poll(() => deliveries.takes).toBe(1);
    revoke();
    deliveries.save('1');
    expect((await waiting).statusCode).toBe(401);
    const other = keyWith(['items:deliver']).headers;
    expect(await pull('shop', { waitSeconds: 20 }, other)).toMatchObject([{ item: { content: 1 } }]);
  });
});

test('a client cannot fill all places for pulls, and gets each back when its connection closes', async () => {
  const pulls = new WaitingPulls({ keys: null, readiness: service.readiness });
  const connections = new EventEmitter().setMaxListeners(0);
  const wait = (ip: string) =>
    pulls.run({ caller: null, ip } as FastifyRequest, { raw: connections } as FastifyReply, async (signal) => {
      await once(signal, 'abort');
    });
  for (let round = 0; round < 2; round++) {
    const waiting = [...Array.from({ length: 1_501 }, () => wait('192.0.2.1')), wait('192.0.2.2')];
    connections.emit('close');
    const ends = await Promise.allSettled(waiting);
    expect(ends.flatMap(({ status }, n) => (status === 'rejected' ? [n] : []))).toEqual([1_500]);
  }
});

test.each([
  ['of another subscription', 'audit', (receipt: string) => receipt],
  ['with another attempt', 'shop', (receipt: string) => receipt.replace(/\.1_/, '.2_')],
  ['without its signature', 'shop', (receipt: string) => receipt.replace(/_[^_]*$/, '')],
])('a receipt %s is invalid', async (_, name, change) => {
  deliveries.save('1', 'payments');
  const { receipt } = await take(name);
  expect(await settle('shop', { done: [change(receipt)] })).toEqual(['invalid']);
});

test('each receipt of a report has its own outcome', async () => {
  for (const text of ['1', '2']) deliveries.save(text);
  const [held, finished] = (await pull('shop', { max: 2 })).map(({ receipt }) => receipt);
  await settle('shop', { done: [finished] });
  const extend = [held, 'unknown', finished].map((receipt) => ({ receipt }));
  expect(await settle('shop', { extend })).toEqual(['settled', 'invalid', 'taken-over']);
});

describe('an item that fails', () => {
  test('because its workers crash each time is parked, too', async () => {
    deliveries.save('1');
    for (let attempt = 1; attempt <= 3; attempt++) {
      expect(await pull('shop')).toMatchObject([{ attempt }]);
      deliveries.nowMs += 30_000;
    }
    expect(await pull('shop')).toEqual([]);
    const lastFailure = { error: 'no response from a worker in 3 attempts' };
    expect(await read('subscriptions/shop')).toMatchObject({ parked: 1, lastFailure });
  });

  test.each([1, 3])('by killing its workers is parked alone, with parkAfter %i', async (parkAfter) => {
    changeFile({ shop: { from: 'beginning', parkAfter } });
    for (let n = 0; n < 10; n++) deliveries.save(`${n}`);
    for (let round = 0; round < 20; round++) {
      const taken = await pull('shop', { max: 10 });
      if (taken.some(({ item }) => item.content === 4)) deliveries.nowMs += 30_000;
      else await settle('shop', { done: taken.map(({ receipt }) => receipt) });
    }
    expect(await read('subscriptions/shop')).toMatchObject({ done: 9, parked: 1 });
  });

  test('is not parked because nobody pulled for a long time', async () => {
    deliveries.save('{"type":"paid"}');
    await pull('billing');
    deliveries.nowMs += 10 * 86_400_000;
    expect(await pull('billing')).toMatchObject([{ attempt: 2 }]);
  });
});

const outcomeOf = async (id?: string) => (await read(`items/${id}/deliveries`))['deliveries'];

test('an operator sees the outcome of an item, and sends it again, or all that wait', async () => {
  const [draft, done, failed] = ['draft', 'paid', 'paid'].map((type) => deliveries.save(`{"type":"${type}"}`).id);
  const [first, second] = await pull('billing', { max: 2 });
  await settle('billing', { done: [first!.receipt], retry: [{ receipt: second!.receipt }] });
  expect(await outcomeOf(draft)).toMatchObject([{ state: 'finished', outcome: 'filtered' }]);
  expect(await outcomeOf(done)).toMatchObject([{ state: 'finished', outcome: 'done' }]);
  const results = [
    { id: done, outcome: 'resent' },
    { id: draft, outcome: 'not-wanted' },
  ];
  expect((await post('billing/resend', { ids: [done, draft, done] })).json()).toEqual({ resent: 1, results });
  expect((await post('billing/resend', { all: true })).json()).toEqual({ resent: 1 });
  expect((await pull('billing', { max: 3 })).map(({ item }) => item.id)).toEqual([done, failed]);
  expect((await post('billing/resend', { ids: [] })).statusCode).toBe(422);
  expect((await post('billing/resend', { all: true }, keyWith(['items:deliver']).headers)).statusCode).toBe(403);
});

test('the state names estimates, warnings and limits', async () => {
  await Promise.all([pull('billing'), pull('shop'), pull('pushed')]);
  for (let n = 0; n < 11; n++) deliveries.save(`${n}`);
  expect(await read('subscriptions/shop')).toMatchObject({ unread: 11, warnings: [], limit: null });
  expect(await read('subscriptions/billing')).toMatchObject({ unread: 11, estimates: ['unread'] });
  await pull('billing');
  expect(await read('subscriptions/billing')).toMatchObject({ unread: 0, done: 0, filtered: 11, estimates: [] });
  expect(await read('subscriptions/audit')).toMatchObject({ warnings: [expect.stringContaining('"payments"')] });
  expect(await pull('pushed', { max: 100 })).toHaveLength(10);
  expect(await read('subscriptions/pushed')).toMatchObject({ limit: 'concurrency' });
  deliveries.maxWaiting = 1;
  await settle('shop', { park: [{ receipt: (await take('shop')).receipt }] });
  const blocked = { state: 'blocked', limit: 'parked-items', problem: expect.stringContaining('Retry or drop') };
  expect(await read('subscriptions/shop')).toMatchObject(blocked);
});

test('the state says why events are not marked as the newest after a loss', async () => {
  await pull('shop');
  const state = { ...(await deliveries.state('shop'))!, versionsLostMs: Date.parse('2027-01-31T10:00:00Z') };
  using _ = vi.spyOn(deliveries, 'state').mockResolvedValue(state);
  const warning = expect.stringMatching(/"unknown" in place of "newest".* before 2027-01-31T10:00:00/);
  expect(await read('subscriptions/shop')).toMatchObject({ warnings: [warning] });
});

test('one that is not in the file is paused, and only then can be deleted', async () => {
  await deliveries.create({ name: 'former', from: 'now' });
  expect(await read('subscriptions/former')).toMatchObject({ state: 'paused' });
  expect((await post('former/pull')).statusCode).toBe(404);
  const all = ['audit', 'billing', 'former', 'pushed', 'shop'].map((name) => ({ name }));
  expect(await read('subscriptions')).toMatchObject({ subscriptions: all });
  expect([await remove('shop'), await remove('former'), await remove('former')]).toEqual([409, 204, 404]);
});

const expectState = async (state: string, problem: string | null) =>
  expect(await read('subscriptions/pushed')).toMatchObject({ state, problem });

test('one with an endpoint is stopped while no push workers run, or while they report a problem', async () => {
  const url = '/v1/subscriptions/pushed/receiver';
  const report = (problem: string) => service.app.inject({ method: 'PUT', url, payload: { problem } });
  await expectState('stopped', 'No push workers run.');
  await deliveries.create({ name: 'pushed', from: 'now' });
  expect((await report('')).statusCode).toBe(204);
  await expectState('active', null);
  await report('The receiver is down.');
  await expectState('stopped', 'The receiver is down.');
  deliveries.nowMs += 61_000;
  await expectState('stopped', 'No push workers run.');
});

test('past items that meet the filter are counted', async () => {
  for (const content of [{ type: 'paid' }, { type: 'draft' }, { type: 'paid', n: 2 }]) await service.save(content);
  const matches = 'subscriptions/billing/matches';
  expect(await read(matches)).toEqual({ matching: 2, countedUntil: null });
  expect(await read(`${matches}?since=2025-11-21T08:00:00Z`)).toEqual({ matching: 2, countedUntil: null });
  expect(await read(`${matches}?since=2025-11-21T08:00:00.001Z`)).toEqual({ matching: 0, countedUntil: null });
  expect(await read(`${matches}?since=yesterday`)).toMatchObject({ code: 'validation-failed' });
});

test('invalid requests are rejected with the place of each mistake', async () => {
  const response = await post('shop/pull', { max: 0, waitSeconds: 21, done: ['x'.repeat(201)], wait: 1 });
  expect(response.statusCode).toBe(422);
  const { errors } = response.json<{ errors: { pointer: string }[] }>();
  expect(errors.map(({ pointer }) => pointer).toSorted()).toEqual(['/done/0', '/max', '/wait', '/waitSeconds']);
  expect((await post('shop/settle', { retry: ['x'] })).statusCode).toBe(422);
  expect((await post('shop/settle', { done: Array.from({ length: 9_001 }, () => []) })).statusCode).toBe(413);
  expect((await post('shop/pull', {}, { 'content-type': 'text/plain' })).statusCode).toBe(415);
});

test('a pull that the store fails is an error, and not an empty list', async () => {
  await pull('shop');
  const failing = vi.spyOn(deliveries, 'take').mockRejectedValue(new ServiceFailure('not-replicated', 'no replica'));
  const { statusCode } = await post('shop/pull');
  failing.mockRestore();
  expect(statusCode).toBe(503);
});

const receipts = (count: number) => Array.from({ length: count }, (_, n) => `receipt-${n}`);

const statusWith = async (released: number) =>
  (await post('shop/settle', { done: receipts(600), release: receipts(released).map((receipt) => ({ receipt })) }))
    .statusCode;

test('a report has at most 1,000 receipts, in all its lists together', async () => {
  expect([await statusWith(400), await statusWith(401)]).toEqual([200, 422]);
});

test('a client of a space sees no figure that counts the items of others', async () => {
  deliveries.save('1');
  const { headers } = keyWith(['items:deliver'], { space: 'acme' });
  const hidden = { name: 'tenant', unread: null, missed: null, filtered: null, oldestUnfinishedAt: null };
  expect(await read('subscriptions/tenant', headers)).toMatchObject(hidden);
});

test('of the parked items, only those that are named come again', async () => {
  const [, { id }] = [deliveries.save('1'), deliveries.save('2')];
  for (let i = 0; i < 2; i++)
    await settle('shop', { park: [{ receipt: (await take('shop')).receipt, error: 'broken' }] });
  expect(await read('subscriptions/shop')).toMatchObject({ parked: 2 });
  expect((await post('shop/parked/retry', { ids: [id] })).json()).toEqual({ retried: 1 });
  expect(await pull('shop', { max: 2 })).toMatchObject([{ item: { id } }]);
});

test('a worker learns when its lease ends, and gets the request of an item only if it asks', async () => {
  for (const text of ['1', '2']) deliveries.save(text);

  const plain = (await post('shop/pull', { leaseSeconds: 7 })).json<{ deliveries: object[] }>();

  expect(plain).toMatchObject({ leaseSeconds: 7, deliveries: [{ leasedUntil: '2027-01-01T00:00:07.000Z' }] });
  expect(plain.deliveries[0]).not.toHaveProperty('original');
  expect(await take('shop', { original: true })).toMatchObject({ original: { bodyBase64: btoa('2') } });
});

test('a delayed item says when it is due, and is no lag', async () => {
  const push = { url: 'https://a.example/', secretFile: 'a.secret', perMinute: 12 };
  changeFile({ later: { from: 'beginning', delay: '2h', push } });
  deliveries.nowMs = Date.now();
  const position = { ms: deliveries.nowMs - 5_400_000, seq: 0, partition: 3 };
  const item = itemAt(position, { content: { kind: 'json', text: '1' }, details: {} }, 'shop');
  deliveries.add(item);
  using taking = vi.spyOn(deliveries, 'take');

  expect(await pull('later')).toEqual([]);

  expect(taking.mock.lastCall?.[1].limits?.perSecond).toBe(0.2);
  const setup = { delaySeconds: 7_200, push: { perSecond: 0.2 } };
  expect(await read('subscriptions/later')).toMatchObject({ unread: 1, behindSeconds: 0, limit: 'delay', setup });
  const dueAt = new Date(position.ms + 7_200_000).toISOString();
  expect(await read(`items/${item.id}/deliveries`)).toMatchObject({ deliveries: [{ state: 'unread', dueAt }] });
});

test('only the push workers can pull a subscription that is pushed', async () => {
  await pull('pushed');
  deliveries.save('17');
  const refused = [await post('pushed/pull'), await post('pushed/pull', {}, keyWith(['items:deliver']).headers)];
  for (const response of refused) expect(response.json()).toMatchObject({ status: 409, code: 'subscription-in-use' });
  expect(await pull('pushed')).toHaveLength(1);
});

test('a pull can name its share of the partitions', async () => {
  using taking = vi.spyOn(deliveries, 'take').mockResolvedValue([]);
  await pull('shop', {}, { 'item-integration-share': '2/4' });
  expect(taking.mock.lastCall?.[1].share).toEqual({ index: 2, count: 4 });
});

test('a pull keeps the limits of the endpoint, and waits less long than a proxy', async () => {
  changeFile({ pushed: { push: { url: 'https://a.example/', secretFile: 'a.secret', concurrency: 3, perSecond: 2 } } });
  using taking = vi.spyOn(deliveries, 'take').mockResolvedValue([]);

  await pull('pushed', { waitSeconds: 20 });

  const options = taking.mock.lastCall?.[1];
  expect(options?.limits).toEqual({ leased: 3, leasedRetries: 2, perSecond: 2 });
  expect(options?.waitMs).toBeLessThanOrEqual(15_000);
});

test.each([
  [{}, 0],
  [{ waitSeconds: 7 }, 7_000],
])('a pull with %j waits %i ms for an item', async (body, waitMs) => {
  using taking = vi.spyOn(Dispatcher.prototype, 'take').mockResolvedValue([]);

  await pull('shop', body);

  expect(taking.mock.lastCall?.[1].waitMs).toBe(waitMs);
});

test('a pull whose acknowledgements fail does not wait for an item', async () => {
  deliveries.save('1');
  const { receipt } = await take('shop');
  using _ = vi.spyOn(deliveries, 'settle').mockRejectedValue(new ServiceFailure('not-replicated', 'no replica'));
  using taking = vi.spyOn(deliveries, 'take');

  expect((await post('shop/pull', { done: [receipt], waitSeconds: 20 })).statusCode).toBe(503);

  expect(taking.mock.lastCall?.[1].signal?.aborted).toBe(true);
});

test('items that were taken for a worker that has left are given back at once', async () => {
  const { id } = deliveries.save('1');
  const takeNow = deliveries.take.bind(deliveries);
  const left = Promise.withResolvers<void>();
  using _ = vi.spyOn(deliveries, 'take').mockImplementationOnce(async (...asked) => {
    const taken = await takeNow(...asked);
    await left.promise;
    return taken;
  });
  const url = await service.app.listen({ host: '127.0.0.1', port: 0 });
  service.app.server.once('request', (_request, response: ServerResponse) => response.once('close', left.resolve));
  const headers = { 'content-type': 'application/json' };
  const worker = httpRequest(`${url}/v1/subscriptions/shop/pull`, { method: 'POST', headers }).on('error', () => {});
  worker.end('{}');
  await expect.poll(() => deliveries.takes).toBe(1);

  worker.destroy();

  await expect.poll(() => pull('shop')).toMatchObject([{ attempt: 1, item: { id } }]);
});

test('a pause begins before items are given back, so that no other worker gets them', async () => {
  deliveries.save('1');
  const { receipt } = await take('shop');
  using pausing = vi.spyOn(deliveries, 'pause');
  using settling = vi.spyOn(deliveries, 'settle');

  await settle('shop', { release: [receipt], pauseSeconds: 60 });

  expect(pausing).toHaveBeenCalledBefore(settling);
});

test('no item is taken, and no parked one read, while slow clients hold the memory for responses', async () => {
  deliveries.save('1');
  using _ = vi.spyOn(service.app.responseShare, 'rejectWhenFull').mockImplementation(() => {
    throw new ServiceFailure('overloaded', 'slow clients hold too much memory');
  });

  expect([(await post('shop/pull')).statusCode, deliveries.takes]).toEqual([503, 0]);
  expect(await read('subscriptions/shop/parked')).toMatchObject({ code: 'overloaded' });
});

test('a long error is cut after 500 characters, without leaving half of one', async () => {
  deliveries.save('1');
  const start = 'x'.repeat(499);

  await settle('shop', { park: [{ receipt: (await take('shop')).receipt, error: `${start}😀 and more` }] });

  expect(await read('subscriptions/shop')).toMatchObject({ lastFailure: { error: `${start}\ufffd` } });
});

test('the state says what kind a subscription is, and names its sources without their space', async () => {
  changeFile({ tenant: { space: 'acme', sources: ['shop'] } });

  expect(await read('subscriptions/pushed')).toMatchObject({ kind: 'push', sources: null });
  const { headers } = keyWith(['items:deliver'], { space: 'acme' });
  expect(await read('subscriptions/tenant', headers)).toMatchObject({ kind: 'pull', sources: ['shop'] });
});

test.each<[string, Partial<SubscriptionState>, object]>([
  ['shop', { keyless: 2, missed: 3, filtered: 4 }, { withoutOrderKey: 2, missed: 3, filtered: 4, estimates: [] }],
  // Other spaces have senders, too.
  ['shop', { unread: 5 }, { estimates: ['unread'] }],
  ['shop', { isUnreadGuessed: true }, { estimates: ['unread'] }],
  ['shop', { hasLegacyDone: true }, { estimates: [] }],
  ['billing', { hasLegacyDone: true }, { estimates: ['done'] }],
])('the state of %s with %j has %j', async (name, figures, expected) => {
  await pull(name);
  const state = (await deliveries.state(name))!;
  using _ = vi.spyOn(deliveries, 'state').mockResolvedValue({ ...state, ...figures });

  expect(await read(`subscriptions/${name}`)).toMatchObject(expected);
});

test('a client of a space does not learn from the estimates that others have saved', async () => {
  const { headers } = keyWith(['items:deliver'], { space: 'acme' });
  await pull('tenant', {}, headers);
  deliveries.save('1');

  expect(await read('subscriptions/tenant', headers)).toMatchObject({ estimates: [] });
});

test('past items are counted in the space of the subscription', async () => {
  for (const content of [1, 2]) await service.save(content);
  const { headers } = keyWith(['items:write', 'items:read'], { space: 'acme' });
  await service.save(3, headers);

  expect(await read('subscriptions/tenant/matches', headers)).toEqual({ matching: 1, countedUntil: null });
});

test('an item that is given back for later does not come earlier', async () => {
  deliveries.save('1');
  await settle('shop', { release: [{ receipt: (await take('shop')).receipt, afterSeconds: 60 }] });
  deliveries.nowMs += 59_999;
  expect(await pull('shop')).toEqual([]);
  deliveries.nowMs += 1;
  expect(await pull('shop')).toMatchObject([{ attempt: 1 }]);
});

// The last one, because the application stays so.
test('a shutdown ends a waiting pull, also after another pull has come and gone', async () => {
  const takeNow = deliveries.take.bind(deliveries);
  // Otherwise, it would also end by itself.
  vi.spyOn(deliveries, 'take').mockImplementation((name, options) => takeNow(name, { ...options, waitMs: 1e9 }));
  const waiting = post('shop/pull', { waitSeconds: 20 });
  await expect.poll(() => deliveries.takes).toBe(1);
  deliveries.save('1', 'acme/shop');
  expect(await pull('tenant', { waitSeconds: 20 }, { authorization: `Bearer ${PUSH_KEY}` })).toHaveLength(1);
  service.readiness.drain();
  expect((await waiting).json()).toEqual({ deliveries: [], leaseSeconds: 30 });
});
