// When the client sends a request again, and what it sends. Its fetch is replaced, and the test moves the clock.
import { getEventListeners } from 'node:events';
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import type { Delivery } from '../../../client/delivery.ts';
import { readRetryAfterMs } from '../../../client/retry-after.ts';
import { problemFrom, UnreachableError } from '../../../client/errors.ts';
import { ItemsClient, type ItemsClientOptions } from '../../../client/index.ts';
import { useFakeTime } from '../../support/fake-time.ts';
import { collect } from '../../support/scripted-service.ts';

type Answer = () => Response | 'hangs';

beforeEach(() => {
  useFakeTime();
  const random = vi.spyOn(Math, 'random').mockReturnValue(1);
  onTestFinished(() => random.mockRestore());
});

/** The last answer repeats. */
function clientWith(answers: readonly Answer[], options: Partial<ItemsClientOptions> = {}) {
  const zeroMs = performance.now();
  const requests: { atMs: number; headers: Headers; signal: RequestInit['signal'] }[] = [];
  const fetch = async (_url: unknown, { headers, signal }: RequestInit = {}): Promise<Response> => {
    const answer = (answers[requests.length] ?? answers.at(-1))?.();
    requests.push({ atMs: performance.now() - zeroMs, headers: new Headers(headers), signal });
    if (answer instanceof Response) return answer;
    return new Promise((_, reject) => signal?.addEventListener('abort', () => reject(signal.reason as Error)));
  };
  const client = new ItemsClient({ baseUrl: 'http://items.test', fetch, ...options });
  return { client, requests, times: () => requests.map(({ atMs }) => Math.round(atMs / 10) * 10) };
}

/** The result or the error, after ten minutes. */
async function outcomeOf(work: Promise<unknown>): Promise<unknown> {
  let outcome: unknown = 'still running';
  const keep = (value: unknown): void => void (outcome = value);
  work.then(keep, keep);
  await vi.advanceTimersByTimeAsync(600_000);
  return outcome;
}

const problem =
  (status: number, code = 'any'): Answer =>
  () =>
    Response.json({ code }, { status });
const STREAM = { headers: { 'content-type': 'application/x-ndjson' } };
const text =
  (body: string): Answer =>
  () =>
    new Response(body, STREAM);
const SOON = { retry: { deadlineMs: 1_000 } };

const CALLS: [string, Answer, (client: ItemsClient, call?: { signal: AbortSignal }) => Promise<unknown>][] = [
  ['a save', problem(409, 'save-in-progress'), (client, call) => client.save(1, call)],
  ['a batch', text('{"results":[{"status":503}]}'), (client, call) => client.saveBatch([1], call)],
  ['a stream', text('{"status":503}\n'), (client, call) => collect(client.saveStream([1], call))],
];

test.each(CALLS)('%s is repeated after growing pauses, until its deadline', async (_name, answer, call) => {
  const { client, times } = clientWith([answer], SOON);
  await outcomeOf(call(client));
  expect(times()).toEqual([0, 100, 300, 700]);
});

test.each([
  [[408, 425, 429, 500, 502, 503, 504, 507], 2],
  [[400, 401, 403, 404, 409, 410, 413, 415, 422, 501], 1],
])('a request that gets one of %j is sent %i times', async (statuses, count) => {
  for (const status of statuses) {
    const { client, requests } = clientWith([problem(status), text('{"saved":1,"duplicates":0}')]);
    await outcomeOf(client.stats());
    expect(requests, `${status}`).toHaveLength(count);
  }
});

test.each(CALLS)('%s is sent once without retries', async (_name, answer, call) => {
  const { client, times } = clientWith([answer], { retry: false });
  await outcomeOf(call(client));
  expect(times()).toEqual([0]);
});

test.each(CALLS)('%s ends at once with its signal, also in a pause', async (_name, answer, call) => {
  for (const first of [answer, (): 'hangs' => 'hangs']) {
    const { client, times } = clientWith([first]);
    const stop = new AbortController();
    let outcome: unknown;
    call(client, { signal: stop.signal }).catch((error: unknown) => (outcome = error));
    await vi.advanceTimersByTimeAsync(50);
    stop.abort('enough');
    await vi.advanceTimersByTimeAsync(5);
    expect([outcome, times(), vi.getTimerCount()]).toEqual(['enough', [0], 0]);
    expect([await outcomeOf(call(client, { signal: stop.signal })), times()]).toEqual(['enough', [0]]);
  }
});

test('an attempt has its own time limit, and the last one ends at the deadline', async () => {
  const { client, requests, times } = clientWith([() => 'hangs'], {
    retry: { deadlineMs: 1_000, attemptTimeoutMs: 600 },
  });
  client.stats().catch(() => {});
  await vi.advanceTimersByTimeAsync(1_001);
  expect([times(), requests[1]?.signal?.aborted]).toEqual([[0, 700], true]);
});

test('a stream that makes progress has no deadline, and skips no line that fails for the moment', async () => {
  const answers = Array.from({ length: 19 }, (_, n) =>
    text(`{"status":201,"id":"1-0-0"}\n${'{"status":500}\n'.repeat(19 - n)}`),
  );
  const { client } = clientWith([...answers, text('{"status":201,"id":"1-0-0"}\n')], SOON);
  const onInterruption = vi.fn<() => void>();
  const results = collect(
    client.saveStream(
      Array.from({ length: 20 }, () => 1),
      { onInterruption },
    ),
  );
  expect(await outcomeOf(results)).toEqual(Array.from({ length: 20 }, () => ({ kind: 'saved', id: '1-0-0' })));
  expect(onInterruption).toHaveBeenCalledTimes(19);
});

test('the feed waits as long as the service asks, longer after failures, and resumes at an id without an item', async () => {
  const answers = [
    text('retry: 1000\nid: c1\n\nevent: other\ndata: {}\n\n'),
    problem(503),
    text('retry: x\n\n'),
    problem(401),
  ];
  const { client, requests, times } = clientWith(answers, { apiKey: 'key' });
  const pauses: number[] = [];
  const first = client.feed({ onInterruption: (_error, ms) => pauses.push(ms) }).next();
  expect(await outcomeOf(first)).toMatchObject({ status: 401 });
  expect([times(), pauses]).toEqual([
    [0, 2_000, 5_000, 7_000],
    [2_000, 3_000, 2_000],
  ]);
  expect(requests.map(({ headers }) => headers.get('last-event-id'))).toEqual([null, 'c1', 'c1', 'c1']);
  expect(requests[0]?.headers.get('authorization')).toBe('Bearer key');
});

test('a character of the feed can be divided between chunks, and leaving ends the connection', async () => {
  const bytes = Buffer.from('id: c1\nevent: item\ndata: {"content":"😀"}\n\n');
  const chunks = [bytes.subarray(0, -6), bytes.subarray(-6)];
  const { client, requests } = clientWith([() => new Response(ReadableStream.from(chunks), STREAM)]);
  const feed = client.feed();
  expect((await feed.next()).value.item.content).toBe('😀');
  await feed.return(undefined as never);
  expect(requests[0]?.signal?.aborted).toBe(true);
});

test('the time limit of a handler is in seconds', async () => {
  const pulled = text('{"deliveries":[{"receipt":"r","attempt":1,"item":{}}],"leaseSeconds":600}');
  const { client } = clientWith([pulled, text('{"results":[]}')]);
  const end = new AbortController();
  const signals: AbortSignal[] = [];
  const handler = ({ signal }: Delivery): Promise<void> => {
    signals.push(signal);
    end.abort();
    return new Promise(() => {});
  };
  const work = client.subscription('shop').work(handler, { signal: end.signal, timeLimitSeconds: 30 });
  await vi.advanceTimersByTimeAsync(29_000);
  expect(signals.map(({ aborted }) => aborted)).toEqual([false]);
  await vi.advanceTimersByTimeAsync(2_000);
  expect(signals.map(({ aborted }) => aborted)).toEqual([true]);
  await work;
});

test.each([
  [6, 2_000],
  [600, 10_000],
])('a lease of %i s is extended every %i ms', async (leaseSeconds, everyMs) => {
  const pulled = text(JSON.stringify({ deliveries: [{ receipt: 'r', attempt: 1, item: {} }], leaseSeconds }));
  const { client, times } = clientWith([pulled, text('{"results":[]}')]);
  const loop = client.subscription('shop').deliveries();
  await loop.next();
  await vi.advanceTimersByTimeAsync(2 * everyMs);
  expect(times()).toEqual([0, everyMs, 2 * everyMs]);
  await loop.return();
  expect(vi.getTimerCount()).toBe(0);
});

test('an item is lost only when the service says that another worker has it', async () => {
  const pulled = text('{"deliveries":[{"receipt":"r","attempt":1,"item":{}}],"leaseSeconds":3}');
  const extended = ['settled', 'taken-over'].map((outcome) =>
    text(JSON.stringify({ results: [{ receipt: 'r', outcome }] })),
  );
  const loop = clientWith([pulled, ...extended])
    .client.subscription('shop')
    .deliveries();
  const { value: delivery } = await loop.next();
  await vi.advanceTimersByTimeAsync(1_500);
  expect(delivery?.signal.aborted).toBe(false);
  await vi.advanceTimersByTimeAsync(1_000);
  expect(delivery?.signal.aborted).toBe(true);
  await loop.return();
});

test('work whose signal is aborted already ends without a request', async () => {
  const { client, times } = clientWith([problem(503)]);
  const call = { signal: AbortSignal.abort() };
  const shop = client.subscription('shop');
  const ends = [await outcomeOf(shop.work(() => {}, call)), await outcomeOf(collect(shop.deliveries(call)))];
  expect([ends, times()]).toEqual([[undefined, []], []]);
});

test('a missing item is a value, and any other problem an error', async () => {
  const gone = clientWith([problem(404, 'item-not-found')]).client;
  expect([await gone.get('1'), await gone.delete('1')]).toEqual([null, false]);
  await expect(clientWith([problem(403)]).client.get('1')).rejects.toMatchObject({ status: 403 });
});

test('only a duplicate counts as one in a batch', async () => {
  const results = [
    { status: 200, id: '1-0-0' },
    { status: 409, code: 'duplicate-item', id: '1-0-0' },
    { status: 409, code: 'save-in-progress', id: '1-0-0' },
  ];
  const { client, requests } = clientWith([() => Response.json({ results })], { retry: false });
  const outcome = await client.saveBatch([1, 2, 3], { minimal: true });
  expect(outcome.results.map(({ kind }) => kind)).toEqual(['duplicate', 'duplicate', 'failed']);
  expect(requests[0]?.headers.get('prefer')).toBe('status=per-item, return=minimal, idempotency-key=random');
});

test('a problem keeps its details, also that of a proxy its status', () => {
  const body = { code: 'validation-failed', detail: 'wrong', errors: [{ pointer: '/content', detail: 'is missing' }] };
  const error = problemFrom(422, new Headers({ 'x-request-id': 'r1' }), JSON.stringify(body));
  expect(error).toMatchObject({ message: 'wrong', requestId: 'r1', errors: body.errors, body });
  const ofProxy = { code: 'http-502', message: 'the service responded with 502', errors: [] };
  for (const other of ['null', '<html>']) expect(problemFrom(502, new Headers(), other)).toMatchObject(ofProxy);
});

test('Retry-After as a date counts from now', () => {
  const nowMs = Date.UTC(2026, 11, 24, 18);
  const afterMs = (laterMs: number) => readRetryAfterMs(new Date(nowMs + laterMs).toUTCString(), nowMs);
  expect([afterMs(90_000), afterMs(-90_000)]).toEqual([90_000, 0]);
});

test.each(CALLS)('%s has the idempotency key that it is given, or else a new one', async (_name, answer, call) => {
  const { client, requests } = clientWith([answer], { retry: false });
  const keyed = { signal: new AbortController().signal, idempotencyKey: 'mine' };
  for (const options of [keyed, undefined, undefined]) await outcomeOf(call(client, options));
  const keys = requests.map(({ headers }) => headers.get('idempotency-key'));
  expect([keys[0], new Set(keys).size]).toEqual(['mine', 3]);
});

test('a page of a proxy with the status 200 is no result, so the request is repeated', async () => {
  const single = clientWith([text('<html>'), text('{"saved":1,"duplicates":0}')]).client;
  expect(await outcomeOf(single.stats())).toMatchObject({ saved: 1 });
  const stream = clientWith([text('<html>\n'), text('{"status":201,"id":"1-0-0"}\n')]).client;
  expect(await outcomeOf(collect(stream.saveStream([1])))).toEqual([{ kind: 'saved', id: '1-0-0' }]);
});

test('the repetitions of a batch share one deadline', async () => {
  const failing = text('{"results":[{"status":503}]}');
  const { client, times } = clientWith([failing, failing, failing, problem(503)], { retry: { deadlineMs: 950 } });
  await outcomeOf(client.saveBatch([1]));
  expect(times()).toEqual([0, 100, 300, 700, 800]);
});

test('a stream whose source pauses ends with its signal, and not as if it were complete', async () => {
  const { client } = clientWith([problem(503)]);
  const stop = new AbortController();
  const silent = { [Symbol.asyncIterator]: () => ({ next: () => new Promise<never>(() => {}) }) };
  const results = collect(client.saveStream(silent, { signal: stop.signal }));
  stop.abort('enough');
  expect(await outcomeOf(results)).toBe('enough');
});

test('a failed line keeps the reason of the service', async () => {
  const failure = {
    status: 422,
    code: 'invalid',
    detail: 'wrong',
    errors: [{ pointer: '/content', detail: 'is long' }],
  };
  const { client } = clientWith([text(`${JSON.stringify(failure)}\n`)]);
  expect(await outcomeOf(collect(client.saveStream([1])))).toEqual([{ kind: 'failed', ...failure }]);
});

test('the feed ends at once with its signal, also in a pause', async () => {
  const { client } = clientWith([text('retry: 3600000\n\n')]);
  const stop = new AbortController();
  const onInterruption = (): void => void setTimeout(() => stop.abort('enough'), 50);
  expect(await outcomeOf(client.feed({ signal: stop.signal, onInterruption }).next())).toBe('enough');
});

test('the feed does not come back before Retry-After', async () => {
  const { client, times } = clientWith([
    () => new Response('', { status: 503, headers: { 'retry-after': '60' } }),
    problem(401),
  ]);
  await outcomeOf(client.feed().next());
  expect(times()[1]).toBeGreaterThanOrEqual(60_000);
});

test('by default, a request is given up after a minute, and its pauses end at 5 s', async () => {
  const { client, times } = clientWith([problem(503)]);
  await outcomeOf(client.stats());
  expect(times().slice(-2)).toEqual([51_300, 56_300]);
});

test.each<[string, number, (client: ItemsClient) => Promise<unknown>, Partial<ItemsClientOptions>?]>([
  ['a save', 30_100, (client) => client.save(1)],
  ['a stream', 30_100, (client) => collect(client.saveStream([1]))],
  [
    'a stream with its own limit',
    700,
    (client) => collect(client.saveStream([1])),
    { retry: { attemptTimeoutMs: 600 } },
  ],
  ['the feed', 45_200, (client) => client.feed().next()],
])('%s asks a silent service again after %i ms', async (_name, againMs, call, options) => {
  const { client, times } = clientWith([() => 'hangs', problem(401)], options);
  await outcomeOf(call(client));
  expect(times()).toEqual([0, againMs]);
});

test('a worker outlasts an outage, with pauses that grow up to 30 s', async () => {
  const { client, times } = clientWith([...Array.from({ length: 4 }, () => problem(503)), problem(401)], {
    retry: { baseMs: 10_000 },
  });
  expect(await outcomeOf(client.subscription('shop').work(() => {}))).toMatchObject({ status: 401 });
  expect(times()).toEqual([0, 10_000, 30_000, 60_000, 90_000]);
});

test('the end of the work waits 5 s for a silent service', async () => {
  const pulled = text('{"deliveries":[{"receipt":"r","attempt":1,"item":{}}],"leaseSeconds":600}');
  const loop = clientWith([pulled, () => 'hangs'])
    .client.subscription('shop')
    .deliveries();
  await loop.next();
  const onEnd = vi.fn<() => void>();
  void loop.return().then(onEnd);
  await vi.advanceTimersByTimeAsync(4_999);
  expect(onEnd).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(1);
  expect(onEnd).toHaveBeenCalled();
});

test.each<(typeof CALLS)[number]>([
  ...CALLS,
  ['a worker', problem(503), (client, call) => client.subscription('shop').work(() => {}, call)],
])('%s leaves no listener on its signal', async (_name, answer, call) => {
  const { signal } = new AbortController();
  await outcomeOf(call(clientWith([answer, problem(401)]).client, { signal }));
  expect(getEventListeners(signal, 'abort')).toEqual([]);
});

test('a batch that is rejected at first, or aborted during a repetition, has no outcome', async () => {
  expect(await outcomeOf(clientWith([problem(401)]).client.saveBatch([1]))).toMatchObject({ status: 401 });
  const { client } = clientWith([text('{"results":[{"status":503}]}'), () => 'hangs']);
  const stop = new AbortController();
  setTimeout(() => stop.abort('enough'), 1_000);
  expect(await outcomeOf(client.saveBatch([1], { signal: stop.signal }))).toBe('enough');
});

test('a batch without an API key and without options has no headers for them', async () => {
  const { client, requests } = clientWith([text('{"results":[{"status":422}]}')]);
  await client.saveBatch([1]);
  expect([...requests[0]!.headers.keys()]).toEqual(['content-type', 'idempotency-key', 'prefer', 'x-request-id']);
});

test('the feed throws the reason of its signal, also if that could pass for an outage', async () => {
  const { client, times } = clientWith([problem(503)]);
  const reason = new UnreachableError('another request has failed');
  const onInterruption = vi.fn<() => void>();
  expect(await outcomeOf(client.feed({ signal: AbortSignal.abort(reason), onInterruption }).next())).toBe(reason);
  expect([times(), onInterruption.mock.calls]).toEqual([[], []]);
});
