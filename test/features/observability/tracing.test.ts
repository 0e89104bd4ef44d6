// Which requests are traced, and what becomes of their spans. test/system/tracing.test.ts has a whole service.
import { SpanStatusCode } from '@opentelemetry/api';
import { type ReadableSpan, TracerProvider } from '@opentelemetry/sdk-trace';
import { expect, test } from 'vitest';
import { createLogger } from '../../../src/lib/observability/logger.ts';
import { MetricSet } from '../../../src/lib/observability/metric-set.ts';
import { type SpanTracer, spanTracer } from '../../../src/lib/observability/tracing-spans.ts';
import { openTracing } from '../../../src/lib/observability/tracing-export.ts';
import { readSeries } from '../../support/metrics-text.ts';
import { startEndpoint } from '../../support/push.ts';
import { createTestApp } from '../../support/test-app.ts';

const LONG_MS = 600_000;

function tracingTo(endpoint: string, sampler = 'always_on', ratio = 1) {
  const metrics = new MetricSet();
  const lines: string[] = [];
  const logger = createLogger('info', { write: (line: string) => void lines.push(line) });
  const tracing = openTracing({ endpoint, sampler, ratio, serviceName: 'items', version: '1' }, metrics, logger);
  async function counts(): Promise<Record<string, number | undefined>> {
    const series = readSeries(await metrics.registry.metrics());
    return Object.fromEntries(['sent', 'lost'].map((one) => [one, series.get(`trace_spans_total{outcome="${one}"}`)]));
  }
  return { tracer: tracing.tracer, close: () => tracing.close(LONG_MS), lines, counts };
}

const begin = (tracer: SpanTracer, headers = {}) =>
  tracer.begin({ method: 'GET', route: '/', scheme: 'http', httpVersion: '1.1', requestId: '1', headers });

test.each([
  ['always_on', 0, '00', true],
  ['always_off', 1, '01', false],
  ['traceidratio', 0, '01', false],
  ['traceidratio', 1, '00', true],
  ['parentbased_always_on', 1, '00', false],
  ['parentbased_always_off', 0, '01', true],
])('with %s and the ratio %d, a caller with the flags %s is sampled: %s', async (sampler, ratio, flags, isSampled) => {
  using collector = await startEndpoint();
  const { tracer, close } = tracingTo(collector.url, sampler, ratio);
  const traceparent = `00-${'ab'.repeat(16)}-${'cd'.repeat(8)}-${flags}`;
  expect(begin(tracer, { traceparent }).isSampled).toBe(isSampled);
  await close();
});

test('a request has one span and one for each step, and a save that goes on after it adds none', async () => {
  using collector = await startEndpoint();
  const { tracer, close, counts } = tracingTo(collector.url);
  const span = begin(tracer);
  span.enter('queue');
  span.end(503, {});
  span.enter('retry');
  span.saved();
  await close();
  // On a busy machine, the collector can be too late.
  const { sent = 0, lost = 0 } = await counts();
  expect(sent + lost).toBe(2);
});

test('spans that a collector rejects, or that do not fit into the queue, are counted, with one warning', async () => {
  using collector = await startEndpoint((response) => response.writeHead(400).end());
  const { tracer, close, counts, lines } = tracingTo(collector.url);
  for (let n = 0; n < 10_000; n++) begin(tracer).end(200, {});
  await close();
  await expect.poll(counts).toEqual({ sent: 0, lost: 10_000 });
  expect(lines).toEqual([expect.stringContaining('the collector rejects traces')]);
});

test('a response names its trace, as the OpenAPI document says', async () => {
  using collector = await startEndpoint();
  const { tracer, close } = tracingTo(collector.url);
  await using service = await createTestApp({ tracer });
  const traceId = 'ab'.repeat(16);
  const { headers } = await service.get('/v1/items', { traceparent: `00-${traceId}-${'cd'.repeat(8)}-01` });
  expect(headers['traceparent']).toMatch(new RegExp(`^00-${traceId}-[0-9a-f]{16}-01$`));
  await close();
});

test('probes and feeds are not traced', async () => {
  using collector = await startEndpoint();
  const { tracer, close } = tracingTo(collector.url);
  await using service = await createTestApp({ tracer });
  const origin = await service.app.listen({ host: '127.0.0.1', port: 0 });
  await Promise.all(
    ['/readyz', '/v1/items/feed?after=x', '/v1/items'].map((url) => fetch(origin + url).then((one) => one.text())),
  );
  await expect.poll(() => service.lines().filter(({ msg }) => msg === 'request')).toHaveLength(3);
  expect(service.lines().filter((line) => 'trace_id' in line)).toMatchObject([{ route: '/v1/items' }]);
  service.app.server.closeAllConnections();
  await close();
});

test('spans that have left the queue make room for others', async () => {
  using collector = await startEndpoint();
  const { tracer, close, counts } = tracingTo(collector.url);
  const ended = async (): Promise<number> => Object.values(await counts()).reduce((a = 0, b = 0) => a + b) ?? 0;
  for (let n = 0; n < 8_192; n++) begin(tracer).end(200, {});
  await expect.poll(ended).toBe(8_192);
  begin(tracer).end(200, {});
  // A span that did not fit would be counted at once.
  expect(await ended()).toBe(8_192);
  await close();
});

/** The span of a request without a route. */
function spanOf(method: string, status: number): ReadableSpan | undefined {
  const spans: ReadableSpan[] = [];
  const onEnd = (span: ReadableSpan): void => void spans.push(span);
  const spanProcessors = [{ onStart() {}, onEnd, async forceFlush() {}, async shutdown() {} }];
  const tracer = spanTracer(new TracerProvider({ spanProcessors }).getTracer('items'));
  tracer
    .begin({ method, route: undefined, scheme: 'http', httpVersion: '1.1', requestId: '1', headers: {} })
    .end(status, {});
  return spans[0];
}

test('only a status from 500 on makes a span an error', () => {
  expect([499, 500].map((status) => spanOf('GET', status)?.status.code)).toEqual([
    SpanStatusCode.UNSET,
    SpanStatusCode.ERROR,
  ]);
});

test('a rare method creates no name of its own', () => {
  const span = spanOf('PROPFIND', 404);
  expect([span?.name, span?.attributes['http.request.method']]).toEqual(['HTTP', '_OTHER']);
});

test('the address of a collector can end with a slash', async () => {
  using collector = await startEndpoint();
  const { tracer, close } = tracingTo(`${collector.url}/`);
  // Each poll makes a new span, because an export can time out on a busy machine.
  const received = (): number => {
    begin(tracer).end(200, {});
    return collector.received.length;
  };
  await expect.poll(received).toBeGreaterThan(0);
  await close();
  expect(collector.received[0]?.url).toBe('/hooks/v1/traces');
});

test('the log says when a collector accepts spans again', async () => {
  let status = 400;
  using collector = await startEndpoint((response) => response.writeHead(status).end());
  const { tracer, close, lines, counts } = tracingTo(collector.url);
  for (let n = 0; n < 1_024; n++) begin(tracer).end(200, {});
  await expect.poll(() => lines).toHaveLength(1);
  status = 200;
  const sent = async () => {
    begin(tracer).end(200, {});
    return (await counts())['sent'];
  };
  await expect.poll(sent).toBeGreaterThan(0);
  await close();
  expect(lines[1]).toContain('accepts traces again');
});
