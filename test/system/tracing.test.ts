// Traces of a running service with a real Redis, as a collector gets them.
import { randomUUID } from 'node:crypto';
import { describe, expect, test } from 'vitest';
import { caller, named, startTracing } from '../support/otlp-receiver.ts';
import { RedisServer } from '../support/redis-server.ts';
import { post as postTo } from '../support/http-load.ts';
import { sampleOf } from '../support/metrics-text.ts';
import { identityOfContent } from '../support/new-item.ts';

const SECRET = 'hunter2';

const { redis, collector, start } = await startTracing();
const service = start({
  OTEL_RESOURCE_ATTRIBUTES: 'deployment.environment.name=test',
  // Longer than any pause in these tests, because a commit that times out would be repeated together with others.
  ACK_TIMEOUT_MS: '20000',
});
const url = await service.ready();

const post = (content: unknown, headers: Record<string, string> = {}) => postTo(url, content, headers);

const lineOf = (traceId: string) =>
  service.until(() => service.lines.find((line) => line['trace_id'] === traceId), 'its line was not logged');

describe('a save', () => {
  test('continues the trace of its caller, from queue to commit', async () => {
    const { traceId, spanId, headers } = caller();
    const answer = await post('first', { ...headers, tracestate: 'vendor=1' });
    expect(answer.status).toBe(201);
    const spans = await collector.trace(traceId, 3);
    expect(spans).toHaveLength(3);
    const server = named(spans, 'POST /v1/items');
    const [queue, commit] = [named(spans, 'save.queue'), named(spans, 'save.commit')];
    expect(server).toMatchObject({ parentId: spanId, kind: 2, status: 0, traceState: 'vendor=1' });
    for (const span of [queue, commit]) expect(span).toMatchObject({ parentId: server.spanId, kind: 1 });
    expect(answer.headers.get('traceparent')).toBe(`00-${traceId}-${server.spanId}-01`);
    expect(server.attributes).toMatchObject({
      'http.request.method': 'POST',
      'http.route': '/v1/items',
      'http.response.status_code': 201,
      'url.scheme': 'http',
      'network.protocol.version': '1.1',
      'item.outcome': 'saved',
      'item.request_id': answer.headers.get('x-request-id'),
    });
    expect(server.resource).toMatchObject({
      'service.name': 'item-integration',
      'service.version': expect.stringMatching(/^\d/) as string,
      'deployment.environment.name': 'test',
    });
    expect([queue.startNs, commit.startNs].every((startNs) => startNs >= server.startNs)).toBe(true);
    for (const span of spans) expect(span.endNs > span.startNs, span.name).toBe(true);
    expect([...collector.paths]).toEqual(['POST /v1/traces application/x-protobuf']);
  });

  test('has its trace in the log line, and its own trace without a caller', async () => {
    const answer = await post('without a caller');
    const [, traceId = '', spanId] = (answer.headers.get('traceparent') ?? '').split('-');
    expect(named(await collector.trace(traceId, 3), 'POST /v1/items')).toMatchObject({ spanId, parentId: '' });
    expect(await lineOf(traceId)).toMatchObject({ msg: 'request', span_id: spanId, trace_flags: '01', status: 201 });
  });

  test('that joins the save of another request shows it', async () => {
    redis.pause();
    const content = randomUUID();
    const [one, two] = [caller(), caller()];
    const first = post(content, one.headers);
    await service.until(async () => (await sampleOf(url, 'item_saves_pending')) === 1, 'the first save did not begin');
    const second = post(content, two.headers);
    await service.until(async () => (await sampleOf(url, 'item_saves_pending')) === 2, 'the second did not join');
    redis.resume();
    expect([(await first).status, (await second).status]).toEqual([201, 409]);
    // Only the first steps are compared: if Redis was paused for long, the save is retried, which adds more.
    const leading = await collector.trace(one.traceId, 3, 'POST /v1/items');
    const joined = await collector.trace(two.traceId, 1, 'POST /v1/items');
    expect([leading[0]?.name, joined[0]?.name]).toEqual(['save.queue', 'save.join']);
    expect(named(joined, 'save.join').parentId).toBe(named(joined, 'POST /v1/items').spanId);
    expect(named(joined, 'POST /v1/items').attributes).toMatchObject({ 'item.outcome': 'duplicate' });
  });

  test('that fails is an error, and shows each attempt', async () => {
    const fragile = await RedisServer.started();
    const hasty = { ACK_TIMEOUT_MS: '100', SAVE_DEADLINE_MS: '10000', LOCK_WAIT_MS: '100' };
    await using own = start({ REDIS_URL: fragile.url, ...hasty });
    const at = await own.ready();
    await fragile[Symbol.asyncDispose]();
    const { traceId, headers } = caller();
    expect((await postTo(at, 'lost', headers)).status).toBe(503);
    const spans = await collector.trace(traceId, 1, 'POST /v1/items');
    expect(named(spans, 'POST /v1/items')).toMatchObject({ status: 2, attributes: { 'error.type': '503' } });
    expect(spans.map(({ name }) => name)).toContain('save.retry');
    expect(spans.filter(({ name }) => name === 'save.commit').length).toBeGreaterThan(1);
  });
});

const batch = (body: string, type: string, headers: Record<string, string>) =>
  fetch(`${url}/v1/items/batch`, { method: 'POST', headers: { 'content-type': type, ...headers }, body });
const line = (content: string) => JSON.stringify({ content });

describe('one span for', () => {
  test.each([
    ['a batch', (texts: string[]) => `{"items":[${texts.map(line).join()}]}`, 'application/json', 'batch'],
    ['a stream', (texts: string[]) => texts.map(line).join('\n'), 'application/x-ndjson', 'stream'],
  ])('%s, with its counts', async (_name, bodyOf, type, mode) => {
    const { traceId, headers } = caller();
    const [a, b] = [randomUUID(), randomUUID()];
    const answer = await batch(bodyOf([a, b, a]), type, headers);
    await answer.text();
    expect(answer.headers.get('traceparent')).toContain(traceId);
    await lineOf(traceId);
    // Spans are sent in order, so this one would have arrived by then.
    const after = caller();
    await post(randomUUID(), after.headers);
    await collector.trace(after.traceId, 3);
    const spans = await collector.trace(traceId, 1);
    expect(spans).toHaveLength(1);
    expect(spans[0]).toMatchObject({
      name: 'POST /v1/items/batch',
      attributes: { 'item.mode': mode, 'item.saved': 2, 'item.duplicates': 1, 'item.failed': 0 },
    });
  });
});

test('traces contain no content, digest, key or address', async () => {
  const { traceId, headers } = caller();
  const idempotent = { ...headers, 'idempotency-key': SECRET, authorization: `Bearer ${SECRET}`, 'user-agent': SECRET };
  await post(SECRET, idempotent);
  await post(SECRET, idempotent);
  await collector.trace(traceId, 6);
  const sent = Buffer.concat(collector.bodies);
  expect(sent.includes('POST /v1/items')).toBe(true);
  expect(sent.includes(SECRET)).toBe(false);
  const { hex } = identityOfContent(SECRET);
  expect(sent.includes(hex) || sent.includes(Buffer.from(hex, 'hex'))).toBe(false);
});

test('a request that its caller does not sample has no span, but its log line has the trace', async () => {
  const { traceId, headers } = caller('00');
  const answer = await post(randomUUID(), headers);
  expect(answer.headers.get('traceparent')).toMatch(new RegExp(`^00-${traceId}-[0-9a-f]{16}-00$`));
  expect(await lineOf(traceId)).toMatchObject({ trace_flags: '00' });
  const after = caller();
  await post(randomUUID(), after.headers);
  await collector.trace(after.traceId, 3);
  expect(collector.spans.filter((span) => span.traceId === traceId)).toEqual([]);
});

test('the name of the service, the sampler and its share come from the settings', async () => {
  const sampling = { OTEL_TRACES_SAMPLER: 'parentbased_traceidratio', OTEL_TRACES_SAMPLER_ARG: '0' };
  await using own = start({ ...sampling, OTEL_SERVICE_NAME: 'inbox' });
  const at = await own.ready();
  expect((await postTo(at, 'without a caller')).headers.get('traceparent')).toMatch(/-00$/);
  const { traceId, headers } = caller();
  await postTo(at, 'with a caller', headers);
  const [span] = await collector.trace(traceId, 1);
  expect(span?.resource).toMatchObject({ 'service.name': 'inbox' });
});
