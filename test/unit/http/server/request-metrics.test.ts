// The durations of requests: alerts need their series from the start, and clients must not be able to invent new ones.
import { expect, test } from 'vitest';
import { readSeries, sumOf } from '../../../support/metrics-text.ts';
import { createTestApp, type TestApp } from '../../../support/test-app.ts';

const COUNT = 'http_request_duration_seconds_count';

async function countsAt({ metrics }: TestApp): Promise<[labels: string, count: number][]> {
  const series = [...readSeries(await metrics.registry.metrics())].filter(([name]) => name.startsWith(COUNT));
  return series.map(([name, count]) => [[...name.matchAll(/"(.*?)"/g)].map(([, value]) => value).join(' '), count]);
}

test('the series of known responses exist before the first request', async () => {
  await using service = await createTestApp();
  expect(Object.fromEntries(await countsAt(service))).toMatchObject({
    'POST /v1/items 201': 0,
    'POST /v1/items 503': 0,
    'POST /v1/sources/:source 507': 0,
    'GET /v1/stats 500': 0,
    'other unknown 404': 0,
  });
});

test('an idle instance has few series', async () => {
  await using service = await createTestApp();
  const { body } = await service.get('/metrics');
  expect(readSeries(body).size).toSatisfy((size: number) => size > 100 && size < 1_500);
});

test('series that no alert needs begin with their first request', async () => {
  await using service = await createTestApp();
  const labels = async () => (await countsAt(service)).map(([one]) => one);
  expect((await labels()).filter((one) => /^(HEAD|OPTIONS) |\/v1\/stats 200|\/.* 4(?!09)/.test(one))).toEqual([]);
  await service.get('/v1/stats');
  expect(await labels()).toContain('GET /v1/stats 200');
});

test('a series that alerts only count gets its finite buckets with its first request, and appears once', async () => {
  await using service = await createTestApp();
  const lines = async () =>
    (await service.metrics.registry.metrics()).match(/^.*"GET",route="\/v1\/items",status_code="500".*/gm);
  const atStart = [/_bucket\{le="\+Inf",.* 0$/, /_sum.* 0$/, /_count.* 0$/];
  expect(await lines()).toEqual(atStart.map((line) => expect.stringMatching(line)));
  service.items.onRead = () => Promise.reject(new Error('bug'));
  await service.get('/v1/items');
  expect(await lines()).toHaveLength(17);
  expect((await lines())?.at(-1)).toMatch(/_count.* 1$/);
});

test('the errors of a save start with all buckets, so that a first outage distorts no quantile', async () => {
  await using service = await createTestApp();
  const text = await service.metrics.registry.metrics();
  for (const route of ['/v1/items', '/v1/items/batch', '/v1/sources/:source'])
    expect(text).toContain(`{le="0.1",method="POST",route="${route}",status_code="503"} 0`);
});

test('requests are counted by their route, without probes and without the methods that clients invent', async () => {
  await using service = await createTestApp();
  await service.save('hello');
  await service.get('/v1/items/1-0-0');
  await service.get('/v1/items/feed?after=nonsense');
  await service.get('/readyz');
  await service.app.inject({ method: 'PATCH', url: '/nothing/here' });
  await service.app.inject({ method: 'PATCH', url: '/v1/items' });
  expect(Object.fromEntries((await countsAt(service)).filter(([, count]) => count > 0))).toEqual({
    'POST /v1/items 201': 1,
    'GET /v1/items/:id 404': 1,
    'GET /v1/items/feed 422': 1,
    'other unknown 404': 1,
    'other /v1/items 405': 1,
  });
});

test('requests and saves are measured in seconds', async () => {
  let nowMs = 1_000;
  await using service = await createTestApp({ nowMs: () => nowMs });
  const decide = service.items.onSave;
  service.items.onSave = (request) => {
    nowMs += 250;
    return decide(request);
  };
  await service.save('hello');
  const series = readSeries(await service.metrics.registry.metrics());
  expect(series.get('item_save_duration_seconds_sum{outcome="saved"}')).toBe(0.25);
  const loggedMs = service.lines()[0]?.['durationMs'] as number;
  expect(sumOf(series, 'http_request_duration_seconds_sum')).toBeCloseTo(loggedMs / 1_000, 5);
});
