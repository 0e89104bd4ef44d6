// When the items come that an endpoint has missed. The test moves the clock of the worker and of the store.
import { expect, onTestFinished, test, vi } from 'vitest';
import type { Channel } from '../../../client/leases.ts';
import { DEFAULT_RETRY } from '../../../client/retry.ts';
import { createLogger } from '../../../src/lib/observability/logger.ts';
import { type Answer, Connection } from '../../../src/push/connection.ts';
import { createPushMetrics } from '../../../src/push/push-metrics.ts';
import { PushWorker } from '../../../src/push/push-worker.ts';
import { problemsOfSubscription } from '../../../src/features/status/problems.ts';
import { Dispatcher, type Report } from '../../../src/features/delivery/dispatcher.ts';
import { readSubscriptions } from '../../../src/features/delivery/subscription-file.ts';
import { countsOf } from '../../../src/features/delivery/subscription-status.ts';
import { useFakeTime } from '../../support/fake-time.ts';
import { MemoryDeliveries } from '../../support/memory-deliveries.ts';
import { endpointsIn } from '../../support/push.ts';

const STEP_MS = 500;
const metrics = createPushMetrics({ connections: [], buildInfo: { version: '1', node: '24' } });
const status = (code: number, retryAfter?: string): Answer => ({ status: code, retryAfter, body: Buffer.alloc(0) });
const REFUSED: Answer = { status: null, reason: 'it refuses connections', wasReached: false };
const BROKEN: Answer = { status: null, reason: 'the connection broke', wasReached: true };
const TIMEOUT: Answer = { status: null, reason: 'no answer within 15 s', wasReached: true };

type Entry = string | { receipt: string; afterSeconds?: number; error?: string };
type Body = Partial<Record<'done' | 'retry' | 'release', Entry[]>> & { max?: number; maxRetries?: number };

const reportsIn = (body: Body): Report[] =>
  (['done', 'retry', 'release'] as const).flatMap((disposition) =>
    (body[disposition] ?? []).map((entry) => {
      const { receipt, afterSeconds, error = '' } = typeof entry === 'string' ? { receipt: entry } : entry;
      return {
        receipt,
        disposition,
        reason: error,
        afterMs: afterSeconds === undefined ? undefined : afterSeconds * 1_000,
      };
    }),
  );

/** A subscription with the default pauses, and a worker. `endpoint.answer` gets the content of each item. */
function start(answer: (content: string) => Answer, more = {}) {
  useFakeTime();
  const subscriptions = {
    shop: { from: 'beginning', push: { url: 'https://shop.test', secretFile: 'a.secret' }, ...more },
  };
  const subscription = readSubscriptions(JSON.stringify({ subscriptions })).get('shop')!;
  const deliveries = new MemoryDeliveries();
  const dispatcher = new Dispatcher({ deliveries, nowMs: () => deliveries.nowMs, random: () => 0 });
  const endpoint = { answer, requests: [] as string[] };
  const sent = vi.spyOn(Connection.prototype, 'send').mockImplementation(async ({ body }) => {
    endpoint.requests.push(String(body));
    return endpoint.answer(String(body));
  });
  onTestFinished(() => sent.mockRestore());
  const send: Channel['send'] = async (action, body: Body, { signal }) => {
    await dispatcher.report(subscription, reportsIn(body));
    if (action === 'settle') return { results: [] };
    signal?.throwIfAborted();
    const taken = await dispatcher.take(subscription, {
      max: body.max ?? 1,
      maxRetries: body.maxRetries,
      leaseMs: 30_000,
      waitMs: 0,
    });
    if (taken.length === 0) await new Promise((resolve) => setTimeout(resolve, STEP_MS));
    const given = taken.map(({ receipt, attemptNumber, isRetry, item: { id, content } }) => ({
      receipt,
      attempt: attemptNumber,
      redelivered: isRetry,
      item: { id, source: 'shop', json: Buffer.from(content.text) },
    }));
    return { deliveries: given, leaseSeconds: 30 };
  };
  const problems: string[] = [];
  const resent: (readonly number[])[] = [];
  const startWorker = () =>
    new PushWorker('shop', endpointsIn(subscriptions).get('shop') as ConstructorParameters<typeof PushWorker>[1], {
      channels: { outage: async () => null, of: (name) => ({ name, retry: DEFAULT_RETRY, send }) },
      largeItems: { load: async () => null },
      network: { lookup: () => {}, proxy: null },
      mark: null,
      metrics,
      logger: createLogger('silent'),
      reports: {
        set: (_name, problem) => void (problem === problems.at(-1) || problems.push(problem)),
        resend: async (_name, statuses) => void resent.push(statuses),
      },
    });
  const pass = async (seconds: number): Promise<void> => {
    for (let ms = 0; ms < seconds * 1_000; ms += STEP_MS) {
      deliveries.nowMs += STEP_MS;
      await vi.advanceTimersByTimeAsync(STEP_MS);
    }
  };
  let worker = startWorker();
  const stop = () => Promise.all([worker.close(0), pass(1)]);
  onTestFinished(async () => void (await stop()));
  return {
    endpoint,
    problems,
    resent,
    pass,
    save: (...contents: string[]) => contents.map((content) => deliveries.save(content)),
    state: () => deliveries.state('shop'),
    slowness: async () =>
      problemsOfSubscription(countsOf((await deliveries.state('shop'))!, subscription)).find(
        ({ kind }) => kind === 'subscription-slow',
      )?.text,
    restart: async () => {
      await stop();
      worker = startWorker();
    },
  };
}

const AWAY = { refused: REFUSED, 502: status(502), 503: status(503) };
const outages = [
  ...(['refused', 502, 503] as const).flatMap((kind) => [1, 3, 40].map((count) => ({ kind, count, seconds: 10 }))),
  // Long enough to count as down.
  ...(['refused', 502] as const).map((kind) => ({ kind, count: 1, seconds: 110 })),
];

test.each(outages)(
  '$count missed items come without a new one after $seconds s of $kind',
  async ({ kind, count, seconds }) => {
    const { endpoint, save, pass, state, problems } = start(() => AWAY[kind]);
    save(...Array.from({ length: count }, (_, n) => `${n}`));
    await pass(seconds);
    // A small burst, and then about one request a second.
    expect(endpoint.requests.length).toBeLessThan(count + 25 + seconds);
    endpoint.answer = () => status(204);
    await pass(7);
    expect([await state(), problems.at(-1)]).toMatchObject([{ done: count, parked: 0 }, '']);
  },
);

test.each(['refused', 502] as const)('they also come if the worker restarts during %s', async (kind) => {
  const { endpoint, save, pass, state, restart } = start(() => AWAY[kind], { parkAfter: 3 });
  save('1', '2', '3');
  for (let n = 0; n < 4; n++) {
    await pass(12);
    await restart();
  }
  endpoint.answer = () => status(204);
  await pass(7);
  expect(await state()).toMatchObject({ done: 3, parked: 0 });
});

test('an item that was rejected before also comes, if its retry meets the outage', async () => {
  const { endpoint, save, pass, state } = start(() => status(500), { retryAfter: ['5s', '30s', '30m'] });
  save('1');
  await pass(30);
  endpoint.answer = () => status(502);
  await pass(20);
  endpoint.answer = () => status(204);
  await pass(7);
  expect(await state()).toMatchObject({ done: 1 });
});

test.each([400, 404, 422, 500])('an item that got %i keeps its pause through an outage and a restart', async (code) => {
  const working = (content: string): Answer => status(content === '"bad"' ? code : 204);
  const { endpoint, save, pass, state, restart } = start(working);
  save('"bad"');
  await pass(10);
  endpoint.answer = () => REFUSED;
  save('"missed"');
  await pass(10);
  await restart();
  endpoint.answer = working;
  await pass(30);
  expect(endpoint.requests.filter((content) => content === '"bad"')).toHaveLength(2);
  expect(await state()).toMatchObject({ done: 1, waiting: 1 });
});

test.each([502, 503] as const)('an item that alone gets %s returns to its pauses, and is parked', async (kind) => {
  const { endpoint, save, pass, state, problems } = start(
    (content) => (content === '"bad"' ? AWAY[kind] : status(204)),
    { retryAfter: ['5s', '1m'], parkAfter: 3 },
  );
  const attempts = (): number => endpoint.requests.filter((content) => content === '"bad"').length;
  save('"bad"');
  await pass(1);
  save('"good"');
  await pass(55);
  expect([attempts(), await state()]).toMatchObject([3, { waiting: 1 }]);
  await pass(20);
  expect([attempts(), await state(), problems]).toMatchObject([4, { parked: 1 }, ['']]);
});

test('one more failure while the endpoint comes back does not make an item wait', async () => {
  const { endpoint, save, pass, state } = start(() => status(502));
  save('"missed"');
  await pass(12);
  endpoint.answer = (content) => status(content === '"new"' ? 204 : 502);
  save('"new"');
  await pass(5);
  endpoint.answer = () => status(204);
  await pass(7);
  expect(await state()).toMatchObject({ done: 2 });
});

test('an item is parked during an outage when its pauses say so', async () => {
  const { save, pass, state } = start(() => REFUSED, { retryAfter: ['20s'], parkAfter: 3 });
  save('1');
  await pass(38);
  expect(await state()).toMatchObject({ parked: 0, lastFailure: { reason: 'it refuses connections' } });
  await pass(8);
  expect(await state()).toMatchObject({ parked: 1 });
});

const numbers = (count: number): string[] => Array.from({ length: count }, (_, n) => `${n}`);
const mostOfOne = (requests: readonly string[]): number =>
  Math.max(...Array.from(Map.groupBy(requests, String).values(), ({ length }) => length));
const UNANSWERED = { timeout: TIMEOUT, broken: BROKEN, 504: status(504), 524: status(524) };

// With 25 items, the endpoint counts as down.
test.each((['timeout', 'broken', 504, 524] as const).flatMap((kind) => [1, 25].map((count) => ({ kind, count }))))(
  'after $kind, the handler may still work, so $count items come only as retryAfter and parkAfter say',
  async ({ kind, count }) => {
    const { endpoint, save, pass, state } = start(() => UNANSWERED[kind], { retryAfter: ['1m'], parkAfter: 2 });
    save(...numbers(count));
    await pass(59);
    expect(endpoint.requests).toHaveLength(count);
    await pass(120);
    expect([endpoint.requests.length, await state()]).toMatchObject([2 * count, { parked: count }]);
  },
);

test.each([
  ['timeout', /^Subscription shop: its handler needs longer than "timeoutSeconds": 2 attempts timed out/],
  [504, /needs longer than the proxy in front of it waits/],
  [524, /needs longer than the proxy in front of it waits/],
] as const)('the second %s is a problem, also after a restart, until its item is done', async (kind, text) => {
  const { endpoint, save, pass, restart, slowness } = start(() => UNANSWERED[kind], { retryAfter: ['20s'] });
  save('1');
  await pass(10);
  expect(await slowness()).toBeUndefined();
  await pass(20);
  await restart();
  expect(await slowness()).toMatch(text);
  endpoint.answer = () => status(204);
  await pass(20);
  expect(await slowness()).toBeUndefined();
});

test('the extra attempts of an item end with the first one that reaches the handler', async () => {
  const { endpoint, save, pass } = start(() => REFUSED, { retryAfter: ['1h'] });
  save('1');
  await pass(12);
  endpoint.requests.length = 0;
  endpoint.answer = () => TIMEOUT;
  await pass(60);
  expect(endpoint.requests).toHaveLength(1);
});

test('items that timed out keep their pauses when the handler is back', async () => {
  const { endpoint, save, pass, state, resent } = start(() => status(504), { retryAfter: ['1h'] });
  save(...numbers(25));
  await pass(5);
  endpoint.answer = () => status(204);
  save('"new"');
  await pass(10);
  expect([resent, await state()]).toMatchObject([[], { done: 1, waiting: 25 }]);
});

test('while a handler fails with all items, their pauses grow and none is parked, and its first success ends them', async () => {
  const plan = { retryAfter: ['5s', '30s', '1h'], parkAfter: 2 };
  const { endpoint, save, pass, state, resent } = start(() => status(500), plan);
  save(...numbers(25));
  await pass(240);
  expect([mostOfOne(endpoint.requests), resent, await state()]).toMatchObject([3, [], { parked: 0, waiting: 25 }]);
  endpoint.answer = () => status(204);
  save('"new"', '"newer"');
  await pass(2);
  expect(resent).toEqual([[500]]);
});

test('an endpoint that says when it is back gets no request before', async () => {
  const { endpoint, save, pass } = start(() => status(503, '60'));
  save('1');
  await pass(59);
  expect(endpoint.requests).toHaveLength(1);
});
