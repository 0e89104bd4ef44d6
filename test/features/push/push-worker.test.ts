// What a push worker reports to the service. Service and endpoint are scripted, and the test moves the clock.
import { expect, onTestFinished, test, vi } from 'vitest';
import { ProblemError } from '../../../client/errors.ts';
import type { Channel } from '../../../client/leases.ts';
import { DEFAULT_RETRY } from '../../../client/retry.ts';
import { createLogger } from '../../../src/lib/observability/logger.ts';
import { type Answer, Connection } from '../../../src/push/connection.ts';
import { createPushMetrics } from '../../../src/push/push-metrics.ts';
import { PushWorker } from '../../../src/push/push-worker.ts';
import { FAILURES_WHEN_DOWN } from '../../../src/push/endpoint-health.ts';
import { GONE } from '../../../src/features/delivery/subscription-status.ts';
import { useFakeTime } from '../../support/fake-time.ts';
import { endpointOf, SECRET } from '../../support/push.ts';

const metrics = createPushMetrics({ connections: [], buildInfo: { version: '1', node: '24' } });
const answer = (status: number, retryAfter?: string, text = ''): Answer => ({
  status,
  retryAfter,
  body: Buffer.from(text),
});
const deliveryOf = (id: string) => ({
  receipt: id,
  attempt: id.startsWith('again') ? 2 : 1,
  item: { id, source: 'shop', json: Buffer.from('{"content":1}') },
});

type Report = Partial<Record<'done' | 'retry' | 'release', object[]>> & { pauseSeconds?: number };

/** Each pull gets the items with the next ids, or fails. Each request gets the next answer. */
function start(pulls: (string[] | Error)[], answers: (Answer | Promise<Answer>)[], push = {}, files = {}) {
  useFakeTime();
  const sent = vi
    .spyOn(Connection.prototype, 'send')
    .mockImplementation(async () => (await answers.shift()) ?? answer(200));
  onTestFinished(() => sent.mockRestore());
  const reports: Report[] = [];
  const send: Channel['send'] = async (action, body, { signal }) => {
    signal?.throwIfAborted();
    reports.push(body);
    if (action === 'settle') return { results: [] };
    const next = pulls.shift();
    if (next instanceof Error) throw next;
    if (next !== undefined) return { deliveries: next.map(deliveryOf), leaseSeconds: 30 };
    return await new Promise((_, reject) => signal?.addEventListener('abort', () => reject(new Error('ended'))));
  };
  const problems: string[] = [];
  const logger = createLogger('silent');
  const worker = new PushWorker('erp', endpointOf({ url: 'https://receiver.test', concurrency: 1, ...push }, files), {
    channels: { of: (name) => ({ name, retry: DEFAULT_RETRY, send }), outage: async () => null },
    largeItems: { load: async () => null },
    network: { lookup: () => {}, proxy: null },
    mark: null,
    metrics,
    logger,
    reports: {
      set: (_name, problem) => void (problem === problems.at(-1) || problems.push(problem)),
      resend: async () => {},
    },
  });
  onTestFinished(() => worker.close(0));
  const reported = (kind: 'done' | 'retry' | 'release') => reports.flatMap((report) => report[kind] ?? []);
  return { worker, sent, reports, reported, problems, logger };
}

test.each([
  [4_500, 0],
  [4_800, 1],
])('a response after %i ms, with a timeout of 7 s, adds %i to the slow ones', async (afterMs, slow) => {
  metrics.slowResponses.reset();
  const late = Promise.withResolvers<Answer>();
  const { reported } = start([['a']], [late.promise], { timeoutSeconds: 7 });
  await vi.advanceTimersByTimeAsync(afterMs);
  late.resolve(answer(200));
  await vi.advanceTimersByTimeAsync(1_000);
  expect(reported('done')).toHaveLength(1);
  expect((await metrics.slowResponses.get()).values[0]?.value ?? 0).toBe(slow);
});

test('one process sends at most 100 requests, of which half can be retries', async () => {
  const ids = Array.from({ length: 100 }, (_, n) => `item-${n}`);
  const late = Promise.withResolvers<Answer>();
  const { sent, reports } = start(
    [ids, ['next']],
    ids.map(() => late.promise),
    { concurrency: 400 },
  );
  await vi.advanceTimersByTimeAsync(1_000);
  const atOnce = sent.mock.calls.length;
  late.resolve(answer(200));
  await vi.advanceTimersByTimeAsync(1_000);
  expect([atOnce, sent.mock.calls.length, reports[0]]).toMatchObject([100, 101, { max: 100, maxRetries: 50 }]);
});

test('429 pauses the subscription in all processes, and an item that was taken already goes back unsent', async () => {
  const { sent, reports, reported } = start([['a', 'b']], [answer(429, '10')]);
  await vi.advanceTimersByTimeAsync(1_000);
  expect(sent).toHaveBeenCalledOnce();
  expect(reported('release')).toMatchObject([{ receipt: 'a', error: 'status 429' }, 'b']);
  expect(reports.flatMap(({ pauseSeconds }) => pauseSeconds ?? [])).toEqual([10]);
});

test.each([
  ['for two minutes', '30', [429, 429, 429, 429, 429], true],
  ['once, with a pause of ten minutes', '600', [429], true],
  ['for less than two minutes', '30', [429, 429, 429, 429], false],
  ['between successes', '60', [429, 429, 200, 429, 429], false],
])('429 %s is a problem, or not, until a success', async (_name, retryAfter, statuses, isProblem) => {
  const answers = [...statuses, 200].map((status) => answer(status, retryAfter));
  const { problems } = start(
    answers.map((_, n) => [`item-${n}`]),
    answers,
  );
  await vi.advanceTimersByTimeAsync(1_000_000);
  expect(answers).toEqual([]);
  expect(problems.map((problem) => problem.includes('only with 429'))).toEqual(
    isProblem ? [false, true, false] : [false],
  );
});

test.each([301, 403, 404, 410])('%i for a URL with a value of the event concerns only its item', async (status) => {
  const pulls = Array.from({ length: FAILURES_WHEN_DOWN + 1 }, (_, n) => [`item-${n}`]);
  const { reported, problems } = start(
    pulls,
    pulls.map(() => answer(status)),
    { url: 'https://receiver.test/{id}' },
  );
  await vi.advanceTimersByTimeAsync(1_000);
  expect(reported('retry')).toMatchObject(Array.from({ length: FAILURES_WHEN_DOWN + 1 }, () => ({ status })));
  expect(problems).toEqual(['']);
});

test('410 pauses the subscription for an hour, and the worker goes on when the service hands out an item again', async () => {
  const { sent, reports, reported, problems } = start([['a', 'b'], ['a']], [answer(410), answer(200)]);
  await vi.advanceTimersByTimeAsync(500);
  expect(sent).toHaveBeenCalledOnce();
  expect(reports.flatMap(({ pauseSeconds }) => pauseSeconds ?? [])).toEqual([3_600]);
  await vi.advanceTimersByTimeAsync(2_000);
  expect([reported('done'), problems]).toMatchObject([[{ receipt: 'a' }], ['', GONE, '']]);
});

test.each([
  ['ever longer from the third time', 'a a a a', [429, 429, 429, 429], '10', [0, 0, 20, 40]],
  ['at most an hour', 'a a a a', [429, 429, 429, 429], '1000', [0, 0, 2_000, 3_600]],
  ['no longer because others got it', 'a b c d', [429, 429, 429, 429], '10', [0, 0, 0, 0]],
  ['no longer after another answer', 'a a a a', [429, 429, 500, 429], '10', [0, 0, 0]],
])('an item that gets 429 waits %s', async (_name, ids, statuses, retryAfter, waits) => {
  const { reported } = start(
    ids.split(' ').map((id) => [id]),
    statuses.map((status) => answer(status, retryAfter)),
  );
  await vi.advanceTimersByTimeAsync(4_000 * Number(retryAfter));
  expect(reported('release')).toMatchObject(waits.map((afterSeconds) => ({ afterSeconds })));
});

test.each([
  ['remembered while 9,999', 9_999, 20],
  ['forgotten when 10,000', 10_000, 0],
])('how often an item got 429 is %s others get it', async (_name, count, afterSeconds) => {
  const ids = ['a', ...Array.from({ length: count }, (_, n) => `other ${n}`), 'a'];
  // Each pull takes all slots, so that none runs when a pause begins. The first comes twice.
  const batches = Array.from({ length: 101 }, (_, n) => ids.slice(100 * n, 100 * (n + 1)));
  const pulls = [batches[0]!, ...batches];
  const answers = pulls.flat().map(() => answer(429, '10'));
  const { reported } = start(pulls, answers, { concurrency: 100 });
  await vi.advanceTimersByTimeAsync(2_000_000);
  expect([answers.length, reported('release').at(-1)]).toMatchObject([0, { receipt: 'a', afterSeconds }]);
});

test('the secrets that sign a request are withheld from its answer', async () => {
  const sources = { shop: { verify: { scheme: 'github', secretFile: 'shop' } } };
  const files = { 'sources.json': JSON.stringify({ sources }), shop: 'the-secret-of-the-shop' };
  const quoting = answer(401, undefined, `neither ${SECRET} nor ${files.shop}`);
  const { reported } = start([['a']], [quoting], { as: 'original' }, files);
  await vi.advanceTimersByTimeAsync(1_000);
  expect(reported('retry')).toMatchObject([{ answer: 'neither (withheld) nor (withheld)' }]);
});

test.each([
  ['/hooks/k7Qp2xVb9LmZ4tRw', 'Cannot POST /hooks/k7Qp2xVb9LmZ4tRw', 'Cannot POST (withheld)'],
  ['/hooks/k7Qp2x/run', 'no hooks can run as "k7Qp2x"', 'no hooks can run as "(withheld)"'],
  ['/my/own/way', '{"path":"\\/my\\/own\\/way"}', '{"path":"(withheld)"}'],
  ['/purplealerts', 'topic purplealerts is full', 'topic (withheld) is full'],
  ['/?k=7Qp2&v=two', 'at /?k=7Qp2&v=two, 7Qp2 is wrong', 'at /(withheld), (withheld) is wrong'],
  ['/', 'eo4x9b.receiver.test is down at /', '(withheld).receiver.test is down at /'],
])('the secret URL with %s is withheld from the answer %s', async (path, text, shown) => {
  const files = { url: `https://eo4x9b.receiver.test${path}` };
  const { reported } = start([['a']], [answer(404, undefined, text)], { url: undefined, urlFile: 'url' }, files);
  await vi.advanceTimersByTimeAsync(1_000);
  expect(reported('retry')).toMatchObject([{ answer: shown }]);
});

test('the path of a URL that is no secret stays in an answer', async () => {
  const quoting = answer(404, undefined, 'Cannot POST /hooks/v2beta');
  const { reported } = start([['a']], [quoting], { url: 'https://receiver.test/hooks/v2beta' });
  await vi.advanceTimersByTimeAsync(1_000);
  expect(reported('retry')).toMatchObject([{ answer: 'Cannot POST /hooks/v2beta' }]);
});

test.each([
  ['discord.com/api/webhooks/1/a', '/api/v10/webhooks/1/a'],
  ['canary.discordapp.com/api/v6/webhooks/1/a/github', '/api/v10/webhooks/1/a/github'],
  ['discord.com/api/v9/webhooks/1/a', '/api/v9/webhooks/1/a'],
  ['shop.test/api/webhooks/1/a', '/api/webhooks/1/a'],
])('Discord is asked in a version whose Retry-After is in seconds: %s gets %s', async (url, path) => {
  const { sent } = start([['a']], [], { url: `https://${url}` });
  await vi.advanceTimersByTimeAsync(1_000);
  expect(sent.mock.lastCall?.[0].url.pathname).toBe(path);
});

test('a worker asks again if the instances do not know its subscription yet', async () => {
  const { reported, logger } = start([new ProblemError(404, new Headers(), {}), ['a']], []);
  const warnings = vi.spyOn(logger, 'warn');
  await vi.advanceTimersByTimeAsync(500);
  expect(warnings.mock.calls).toMatchObject([[{ subscription: 'erp' }, 'no items can be taken']]);
  expect(reported('done')).toEqual([]);
  await vi.advanceTimersByTimeAsync(5_000);
  expect(reported('done')).toMatchObject([{ receipt: 'a' }]);
});

test.each([
  ['is confirmed', answer(200), 'done'],
  ['fails', { status: null, reason: 'it broke', wasReached: true }, 'retry'],
  ['says nothing about the endpoint, which another worker may have now', answer(410), 'release'],
] as const)('a request that ends within the grace time %s', async (_name, late, kind) => {
  const slow = Promise.withResolvers<Answer>();
  const { worker, reports, reported, problems } = start([['a']], [slow.promise]);
  await vi.advanceTimersByTimeAsync(1_000);
  const closed = worker.close(5_000);
  await vi.advanceTimersByTimeAsync(4_000);
  slow.resolve(late);
  await closed;
  expect(reported(kind)).toMatchObject([{ receipt: 'a' }]);
  expect([problems, reports.flatMap(({ pauseSeconds }) => pauseSeconds ?? [])]).toEqual([[''], []]);
});

test.each([
  [true, { receipt: 'a', afterSeconds: 5 }],
  [false, 'a'],
])(
  'a request that is cut at a shutdown (it has reached the handler: %s) is given back as %j',
  async (wasReached, as) => {
    const slow = Promise.withResolvers<Answer>();
    const { worker, reported } = start([['a']], [slow.promise]);
    await vi.advanceTimersByTimeAsync(1_000);
    const closed = worker.close(100);
    await vi.advanceTimersByTimeAsync(200);
    slow.resolve({ status: null, reason: 'it ended', wasReached });
    await closed;
    expect(reported('release')).toEqual([as]);
  },
);

test('an answer counts also if the grace time ends while its body is read', async () => {
  const slow = Promise.withResolvers<Answer>();
  const { worker, reported } = start([['a']], [slow.promise]);
  await vi.advanceTimersByTimeAsync(1_000);
  const closed = worker.close(100);
  await vi.advanceTimersByTimeAsync(200);
  slow.resolve(answer(200));
  await closed;
  expect(reported('done')).toMatchObject([{ receipt: 'a' }]);
});

test('a worker that ends before its grace time closes its connections', async () => {
  const { worker } = start([['a']], []);
  using closed = vi.spyOn(Connection.prototype, 'close');
  await vi.advanceTimersByTimeAsync(1_000);
  await worker.close(5_000);
  expect(closed).toHaveBeenCalled();
});

test('an attempt is reported with the time that its request took', async () => {
  const slow = Promise.withResolvers<Answer>();
  const { reported } = start([new ProblemError(404, new Headers(), {}), ['a']], [slow.promise]);
  await vi.advanceTimersByTimeAsync(1_700);
  slow.resolve(answer(200));
  await vi.advanceTimersByTimeAsync(1_000);
  expect(reported('done')).toMatchObject([{ durationMs: 700 }]);
});

const enoughFor = (name: string): string[][] => Array.from({ length: FAILURES_WHEN_DOWN }, (_, n) => [`${name} ${n}`]);

test('the log says once that an endpoint is down, although its reason changes, and that it is back', async () => {
  const failing = enoughFor('new');
  const answers = [...failing.map(() => answer(500)), answer(503), answer(200), answer(200)];
  const { logger, problems } = start([...failing, ['a'], ['b'], ['c']], answers);
  const [errors, infos] = [vi.spyOn(logger, 'error'), vi.spyOn(logger, 'info')];
  await vi.advanceTimersByTimeAsync(60_000);
  expect(problems).toEqual(['', expect.stringContaining('status 500'), expect.stringContaining('status 503'), '']);
  expect(errors.mock.calls).toEqual([[{ subscription: 'erp' }, problems[1]]]);
  expect(infos.mock.calls).toEqual([[{ subscription: 'erp' }, 'the endpoint is back']]);
});

test('the log says that an endpoint wants no more items, also if it was down before', async () => {
  const failing = enoughFor('new');
  const { logger } = start([...failing, ['a']], [...failing.map(() => answer(500)), answer(410)]);
  const errors = vi.spyOn(logger, 'error');
  await vi.advanceTimersByTimeAsync(60_000);
  expect(errors.mock.lastCall?.[1]).toContain('wants no more items');
});

test('items that fail again do not make their endpoint count as down, so each attempt counts', async () => {
  const failing = enoughFor('again');
  const { reported, problems } = start(
    [...failing],
    failing.map(() => answer(500)),
  );
  await vi.advanceTimersByTimeAsync(60_000);
  expect([reported('retry').length, problems]).toEqual([failing.length, ['']]);
});
