// When an endpoint is down or paused, and what it is sent then.
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { FAILURES_WHEN_DOWN, EndpointHealth } from '../../../src/push/endpoint-health.ts';
import { EndpointReports } from '../../../src/push/endpoint-reports.ts';
import { resultOf } from '../../../src/push/result.ts';
import { useFakeTime } from '../../support/fake-time.ts';

const IDLE = { free: 10, busy: 0, heldRetries: 0, askedRetries: 0 };
const answered = (status: number, retryAfter?: string) => resultOf({ status, retryAfter, body: Buffer.alloc(0) }, []);
const REFUSED = resultOf({ status: null, reason: 'refused', wasReached: false }, []);

function healthAfter(result: ReturnType<typeof resultOf>, times: number, isRetry = false) {
  const clock = { nowMs: 0 };
  const health = new EndpointHealth(10, () => clock.nowMs);
  for (let n = 0; n < times; n++) health.record(result, isRetry);
  return { health, clock };
}

describe('an endpoint is down', () => {
  test.each([302, 401, 404, 500, 503])('after 20 new items in a row with %i, and never for retries', (status) => {
    expect(healthAfter(answered(status), 19).health.isDown).toBe(false);
    expect(healthAfter(answered(status), 20).health.isDown).toBe(true);
    expect(healthAfter(answered(status), 1_000, true).health.isDown).toBe(false);
  });

  test.each([200, 400, 422, 429])('until it answers %i', (status) => {
    const { health } = healthAfter(answered(500), FAILURES_WHEN_DOWN);
    health.record(answered(500), true);
    expect(health.isDown).toBe(true);
    for (let n = 0; n < 100; n++) health.record(answered(status), false);
    expect(health.isDown).toBe(false);
  });

  test('and gets all new items, and one retry a second', () => {
    const { health, clock } = healthAfter(answered(503), FAILURES_WHEN_DOWN);
    expect(health.pace(IDLE)).toEqual({ max: 10, maxRetries: 1 });
    expect(health.pace({ ...IDLE, free: 9, heldRetries: 1 })).toMatchObject({ max: 9, maxRetries: 0 });
    health.record(answered(503), true);
    expect(health.pace(IDLE)).toEqual({ max: 10, maxRetries: 0, waitSeconds: 1 });
    clock.nowMs += 1_000;
    expect(health.pace(IDLE)).toEqual({ max: 10, maxRetries: 1 });
  });

  test('and gets one item a second if no request reaches it', () => {
    const { health, clock } = healthAfter(REFUSED, FAILURES_WHEN_DOWN, true);
    expect(health.pace(IDLE)).toBe(1_000);
    clock.nowMs += 1_000;
    expect(health.pace(IDLE)).toEqual({ max: 1 });
    expect(health.pace({ ...IDLE, free: 9, busy: 1 })).toBe(1_000);
  });
});

test('retries get half of the requests', () => {
  const { health } = healthAfter(answered(200), 1);
  expect(health.pace(IDLE)).toEqual({ max: 10, maxRetries: 5 });
  expect(health.pace({ free: 4, busy: 6, heldRetries: 3, askedRetries: 1 })).toEqual({ max: 4, maxRetries: 1 });
  expect(health.pace({ free: 5, busy: 5, heldRetries: 5, askedRetries: 0 })).toMatchObject({ maxRetries: 0 });
});

describe('after 429, nothing is sent', () => {
  test.each([
    ['8', 8_000],
    ['1.5', 1_500],
    ['0', 1_000],
    ['Wed, 21 Oct 2015 07:28:00 GMT', 1_000],
    ['999999999999', 86_400_000],
    ['soon', 1_000],
  ])('for Retry-After: %s', (retryAfter, ms) => {
    const { health, clock } = healthAfter(answered(429, retryAfter), 10);
    expect(health.pace(IDLE)).toBe(ms);
    clock.nowMs += ms;
    expect(health.pace(IDLE)).toMatchObject({ max: 10 });
  });

  test('for ever longer times without Retry-After, until an item is delivered', () => {
    const { health, clock } = healthAfter(answered(200), 1);
    const pauseAfter = (status: number): number => {
      health.record(answered(status), false);
      const { pauseMs } = health;
      clock.nowMs += pauseMs;
      return pauseMs / 1_000;
    };
    const statuses = [429, 429, 429, 429, 429, 429, 429, 429, 200, 429];
    expect(statuses.map(pauseAfter)).toEqual([1, 2, 4, 8, 16, 32, 60, 60, 0, 1]);
  });
});

test('the service hears of each change at once, and again regularly, until the endpoint is forgotten', async () => {
  useFakeTime();
  const sent = vi.spyOn(globalThis, 'fetch').mockImplementation(async () => new Response(null, { status: 204 }));
  const reports = new EndpointReports('http://items.test/', 'key');
  onTestFinished(() => {
    reports.close();
    sent.mockRestore();
  });
  const bodies = () => sent.mock.calls.map(([, init]) => init?.body);
  for (const problem of ['', 'down', 'down']) reports.set('shop', problem);
  expect(bodies()).toEqual(['{"problem":""}', '{"problem":"down"}']);
  expect(sent.mock.lastCall).toMatchObject([
    'http://items.test/v1/subscriptions/shop/receiver',
    { headers: { authorization: 'Bearer key' } },
  ]);
  await vi.advanceTimersByTimeAsync(15_000);
  expect(bodies().slice(2)).toEqual(['{"problem":"down"}']);
  reports.set('shop', '');
  sent.mockClear();
  await vi.advanceTimersByTimeAsync(15_000);
  expect(bodies()).toContain('{"problem":""}');
  reports.forget('shop');
  sent.mockClear();
  await vi.advanceTimersByTimeAsync(60_000);
  expect(bodies()).toEqual([]);
});

test('what a request has shown is news twice', async () => {
  useFakeTime();
  const sent = vi.spyOn(globalThis, 'fetch').mockImplementation(async () => new Response(null, { status: 204 }));
  const reports = new EndpointReports('http://items.test/', 'key');
  onTestFinished(() => {
    reports.close();
    sent.mockRestore();
  });
  for (const isNews of [false, true, true]) reports.set('shop', '', isNews);
  await vi.advanceTimersByTimeAsync(25_000);
  const bodies = sent.mock.calls.map(([, init]) => JSON.parse(init?.body as string) as { isNews?: boolean });
  expect(bodies.map(({ isNews }) => isNews)).toEqual([false, true, true, false]);
});

test('a wish to resend is repeated until an instance takes it', async () => {
  useFakeTime();
  const statuses = [204, 503, 503];
  const sent = vi
    .spyOn(globalThis, 'fetch')
    .mockImplementation(async () => new Response(null, { status: statuses.shift() ?? 204 }));
  const reports = new EndpointReports('http://items.test/', 'key');
  onTestFinished(() => {
    reports.close();
    sent.mockRestore();
  });
  reports.set('shop', '');
  await reports.resend('shop', [404]);
  await vi.advanceTimersByTimeAsync(35_000);
  const [plain, wish] = ['{"problem":""}', '{"problem":"","resendStatuses":[404]}'];
  expect(sent.mock.calls.map(([, init]) => init?.body)).toEqual([plain, wish, wish, wish, plain]);
});

test.each([
  [200, 1_000],
  [400, 2_000],
  [500, 2_000],
])('after a pause and a response of %i, the next 429 pauses for %i ms', (status, pauseMs) => {
  const { health, clock } = healthAfter(answered(429), 1);
  clock.nowMs += health.pauseMs;
  for (const next of [status, 429]) health.record(answered(next), false);
  expect(health.pauseMs).toBe(pauseMs);
});

test('a shorter Retry-After does not end a longer pause', () => {
  const { health } = healthAfter(answered(429, '60'), 1);
  health.record(answered(429, '1'), false);
  expect(health.pauseMs).toBe(60_000);
});

test('an endpoint that takes one request at a time gets retries, too', () => {
  expect(new EndpointHealth(1, () => 0).pace({ ...IDLE, free: 1 })).toEqual({ max: 1, maxRetries: 1 });
});

test('a pull has no more retries than items', () => {
  expect(healthAfter(answered(200), 1).health.pace({ ...IDLE, free: 2, busy: 8 })).toEqual({ max: 2, maxRetries: 2 });
});

test('an endpoint that was not reached gets new items at full speed until it is down, and again when it answers', () => {
  expect(healthAfter(REFUSED, FAILURES_WHEN_DOWN - 1).health.pace(IDLE)).toMatchObject({ max: 10 });
  const { health } = healthAfter(REFUSED, FAILURES_WHEN_DOWN);
  expect(health.pace(IDLE)).toBe(1_000);
  health.record(answered(503), false);
  expect(health.pace(IDLE)).toMatchObject({ max: 10 });
});
