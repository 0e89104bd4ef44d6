// The worker of the client does not end or hang by itself. It talks to a service whose requests the tests can see and change.
import { beforeEach, expect, test } from 'vitest';
import type { Delivery } from '../../../client/delivery.ts';
import { ItemsClient } from '../../../client/items-client.ts';
import { Leases } from '../../../client/leases.ts';
import type { Subscription } from '../../../client/subscription.ts';
import { urlOf } from '../../../src/http/app.ts';
import { readSubscriptions } from '../../../src/features/delivery/subscription-file.ts';
import { MemoryDeliveries } from '../../support/memory-deliveries.ts';
import { sharedTestApp } from '../../support/test-app.ts';

type Body = { readonly max?: number; readonly done?: string[]; readonly extend?: { receipt: string }[] };

const deliveries = new MemoryDeliveries();
// One for each test: an ended pull of the last one could still take items.
const names = Array.from({ length: 50 }, (_, n) => `shop-${n}`);
const file = {
  subscriptions: Object.fromEntries(names.map((name) => [name, { from: 'beginning', leaseSeconds: 600 }])),
};
const configs = readSubscriptions(JSON.stringify(file));
const service = await sharedTestApp({
  subscriptions: { subscriptionConfigs: () => configs, deliveries, pushMark: null },
});
await service.app.listen({ host: '127.0.0.1', port: 0 });

const sent: Body[] = [];
/** Answers in the place of the service. */
let intercept: (body: Body) => Response | undefined;
const client = new ItemsClient({
  baseUrl: urlOf(service.app),
  retry: { baseMs: 1 },
  fetch: async (url, init) => {
    const body = JSON.parse((init?.body as string | undefined) ?? '{}') as Body;
    sent.push(body);
    return intercept(body) ?? fetch(url, init);
  },
});
let shop: Subscription;
let end: AbortController;
beforeEach(() => {
  deliveries.reset();
  shop = client.subscription(names.pop() ?? '');
  sent.length = 0;
  intercept = () => undefined;
  end = new AbortController();
});

const save = (count: number) => Array.from({ length: count }, (_, n) => deliveries.save(`${n}`));
/** In how many seconds the lease of the first item ends, or its next attempt begins. */
async function dueSeconds(): Promise<number> {
  const all = await deliveries.historyOf({ ms: 1_763_712_000_000, seq: 0, partition: 3 });
  const history = all.find(({ subscription }) => subscription === shop.name);
  return ((history?.dueMs ?? 0) - deliveries.nowMs) / 1_000;
}
async function handleOne(handler: (delivery: Delivery) => unknown, options = {}): Promise<void> {
  save(1);
  const once = (delivery: Delivery): unknown => {
    end.abort();
    return handler(delivery);
  };
  await shop.work(once, { ...options, signal: end.signal });
}

test.each([
  [{}, 600],
  [{ leaseSeconds: 7.5 }, 8],
])('with %j, an item is leased for %i s', async (options, seconds) => {
  let leased = 0;
  await handleOne(async () => (leased = await dueSeconds()), options);
  expect(leased).toBe(seconds);
});

test.each([
  [1.37, 2],
  [-3, 0],
  [Infinity, 2_592_000],
  [Number.NaN, 5],
])('a retry after %d s comes after about %i s', async (afterSeconds, seconds) => {
  await handleOne((delivery) => delivery.retry({ afterSeconds }));
  expect(await shop.state()).toMatchObject({ leased: 0, waiting: 1 });
  expect(Math.floor(await dueSeconds())).toBe(seconds);
});

const circle: Record<string, unknown> = {};
circle['self'] = circle;
test.each([
  [new TypeError('no such customer'), 'no such customer'],
  [new AggregateError([]), 'AggregateError'],
  [{ code: 17 }, '{"code":17}'],
  [404, '404'],
  [circle, 'an error that cannot be shown as text'],
  ['x'.repeat(10_000_000), 'x'.repeat(500)],
])('anything can be thrown, or given as the error: %#', async (thrown, text) => {
  const ways = [
    () => Promise.reject(thrown),
    (delivery: Delivery) => delivery.retry({ error: thrown }),
    (delivery: Delivery) => delivery.park(thrown),
  ];
  for (const way of ways) {
    deliveries.reset();
    end = new AbortController();
    await handleOne(way);
    expect((await shop.state()).lastFailure?.error).toBe(text);
  }
});

test('a handler that rejects without a value has failed, too', async () => {
  await handleOne(() => Promise.reject());
  expect((await shop.state()).lastFailure?.error).toBe('the handler failed without an error');
});

test('a handler that never returns fails at its time limit, and the work goes on', async () => {
  save(2);
  const signals: AbortSignal[] = [];
  const handler = ({ signal }: Delivery) => (signals.push(signal) === 1 ? new Promise(() => {}) : end.abort());
  await shop.work(handler, { signal: end.signal, timeLimitSeconds: 0.01 });
  expect(signals.map(({ aborted }) => aborted)).toEqual([true, false]);
  const lastFailure = { error: 'the handler did not finish within 0.01 s' };
  expect(await shop.state()).toMatchObject({ done: 1, waiting: 1, leased: 0, lastFailure });
});

test('the time limit of a handler ends when it returns', async () => {
  save(2);
  const signals: AbortSignal[] = [];
  const handler = ({ signal }: Delivery): Promise<void> | undefined => {
    if (signals.push(signal) === 1) return undefined;
    // This limit is over later than that of the first.
    signal.addEventListener('abort', () => end.abort());
    return new Promise(() => {});
  };
  await shop.work(handler, { signal: end.signal, timeLimitSeconds: 0.01 });
  expect(signals.map(({ aborted }) => aborted)).toEqual([false, true]);
});

test('a loop that is stuck gives back its batch at the time limit, and its late result does not count', async () => {
  save(3);
  for await (const _ of shop.deliveries({ batch: 3, timeLimitSeconds: 0.01, signal: end.signal })) {
    await expect.poll(async () => (await shop.state()).leased).toBe(0);
    end.abort();
  }
  expect(await shop.state()).toMatchObject({ done: 0, lastFailure: { error: /within 0.01 s/ } });
});

test.each([
  ['parked', (delivery: Delivery) => delivery.park('no money'), { parked: 1, lastFailure: { error: 'no money' } }],
  ['given back', (delivery: Delivery) => delivery.release(), { leased: 0, lastFailure: null }],
])('an item that was %s stays so if the loop is left', async (_state, decide, expected) => {
  save(1);
  for await (const delivery of shop) {
    decide(delivery);
    break;
  }
  expect(await shop.state()).toMatchObject(expected);
});

test('an item whose attempt did not count is known as redelivered', async () => {
  save(1);
  const seen: object[] = [];
  for await (const delivery of shop) {
    const { attempt, redelivered } = delivery;
    if (seen.push({ attempt, redelivered }) === 2) break;
    delivery.release({ afterSeconds: 0 });
  }
  expect(seen).toEqual([false, true].map((redelivered) => ({ attempt: 1, redelivered })));
});

test('the lease of a finished item is extended until it is confirmed', async () => {
  save(2);
  const receipts: string[] = [];
  const handler = async ({ receipt }: Delivery): Promise<void> => {
    if (receipts.push(receipt) === 1) return;
    sent.length = 0;
    await expect.poll(() => sent.find(({ extend }) => extend)).toBeDefined();
    end.abort();
  };
  await shop.work(handler, { signal: end.signal, batch: 2, leaseSeconds: 1 });
  const extended = sent.find(({ extend }) => extend)?.extend?.map(({ receipt }) => receipt);
  expect(new Set(extended)).toEqual(new Set(receipts));
});

test('idle handlers share a pull, and no more run than the concurrency', async () => {
  save(50);
  let [running, most, handled] = [0, 0, 0];
  const handler = async (): Promise<void> => {
    most = Math.max(most, ++running);
    await shop.state();
    running--;
    if (++handled === 50) end.abort();
  };
  await shop.work(handler, { signal: end.signal, concurrency: 8 });
  expect([sent[0]?.max, most, (await shop.state()).done]).toEqual([8, 8, 50]);
});

test('a worker with room for more items than one pull can bring asks for 100', async () => {
  await handleOne(() => {}, { concurrency: 4, batch: 50 });
  expect(sent[0]?.max).toBe(100);
});

test('more results than the service takes at once are all reported', async () => {
  save(1_100);
  const leases = new Leases(shop.channel(), {});
  const taken = [];
  while (taken.length < 1_100) taken.push(...(await leases.take({ max: 100 })));
  for (const delivery of taken) leases.finish(delivery);
  await leases.close();
  expect(await shop.state()).toMatchObject({ done: 1_100, leased: 0 });
});

test('a finished item is confirmed while another one hangs, also after the end', async () => {
  save(2);
  const hanging = Promise.withResolvers<void>();
  const handler = ({ item }: Delivery) => (item.content === 0 ? hanging.promise : end.abort());
  const work = shop.work(handler, { signal: end.signal, concurrency: 2 });
  await expect.poll(async () => (await shop.state()).done).toBe(1);
  hanging.resolve();
  await work;
  expect((await shop.state()).done).toBe(2);
});

test.each([
  ['a 404', () => new Response('not found', { status: 404 })],
  ['JSON of a proxy', () => Response.json({ status: 'maintenance' })],
])('%s in the middle of the work only interrupts it', async (_name, respond) => {
  save(2);
  let interruptions = 0;
  intercept = ({ done }) => (done?.length === 1 && interruptions === 0 ? respond() : undefined);
  const onInterruption = (): void => void interruptions++;
  await shop.work(({ item }) => item.content === 1 && end.abort(), { signal: end.signal, onInterruption });
  expect([interruptions, (await shop.state()).done]).toEqual([1, 2]);
});

test('options that would do nothing are errors', async () => {
  for (const options of [{ concurrency: 0 }, { batch: Number.NaN }, { timeLimitSeconds: 0 }])
    await expect(shop.work(() => {}, options)).rejects.toThrow(RangeError);
});

test('a retry after null seconds, as from a missing Retry-After, has the pause of the subscription', async () => {
  await handleOne((delivery) => delivery.retry({ afterSeconds: null as unknown as number }));
  expect(Math.floor(await dueSeconds())).toBe(5);
});

test('a loop takes its batch in one pull, and gives back the rest when its signal is aborted', async () => {
  save(3);
  for await (const _ of shop.deliveries({ batch: 3, signal: end.signal })) end.abort();
  expect(await shop.state()).toMatchObject({ done: 1, waiting: 2, leased: 0, lastFailure: null });
});

test('a loop ends with a rejection of the service, but quietly with its signal', async () => {
  intercept = () => Response.json({ code: 'unauthorized' }, { status: 401 });
  await expect(shop.deliveries({ signal: end.signal }).next()).rejects.toMatchObject({ status: 401 });
  intercept = () => {
    end.abort();
    return undefined;
  };
  expect(await shop.deliveries({ signal: end.signal }).next()).toMatchObject({ done: true });
});

test('the time limit of an item in a loop ends when the loop goes on', async () => {
  save(2);
  const signals: AbortSignal[] = [];
  for await (const { signal } of shop.deliveries({ timeLimitSeconds: 0.01 })) {
    if (signals.push(signal) === 1) continue;
    // This limit is over later than that of the first.
    await expect.poll(() => signal.aborted).toBe(true);
    break;
  }
  expect(signals.map(({ aborted }) => aborted)).toEqual([false, true]);
});
