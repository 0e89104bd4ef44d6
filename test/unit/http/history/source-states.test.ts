// GET /v1/sources, and the traffic of a source.
import { expect, onTestFinished, test, vi } from 'vitest';
import { Recorder } from '../../../../src/features/history/recorder.ts';
import type { HistoryStore, Rejection } from '../../../../src/features/history/store.ts';
import { NO_HISTORY } from '../../../support/no-history.ts';
import { sourcesIn } from '../../../support/sources.ts';
import { createTestApp, keysFor, sharedTestApp } from '../../../support/test-app.ts';

const NOW_MS = Date.parse('2026-01-01T10:00:00Z');
const rejection = (atMs: number, reason: string): Rejection => ({
  atMs,
  reason,
  detail: 'the sender has another secret',
  status: 401,
  count: 1,
  requestId: 'r1',
  method: 'POST',
  address: '192.0.2.1',
  userAgent: null,
  contentType: null,
  bodyBytes: null,
  headerNames: [],
});
const read = vi.fn<HistoryStore['read']>(async () => ({
  points: [
    { atMs: NOW_MS - 60_000, counts: [1, 2, 3, 2] },
    { atMs: NOW_MS, counts: [10, 20, 0, 0, 4] },
  ],
  lastEventMs: NOW_MS,
}));
const rejectionsOf = async () => [rejection(NOW_MS, 'signature-wrong'), rejection(NOW_MS - 1, 'signature-stale')];
const entries = {
  shop: { verify: { scheme: 'token', in: 'query:token', secretFile: 'secret' }, expectEvery: '1h' },
  code: { verify: 'none' },
  till: { verify: { scheme: 'stripe', secretFile: 'secret' } },
};
const service = await sharedTestApp({
  sources: sourcesIn(JSON.stringify({ sources: entries }), { '/etc/secret': 'our-secret' }),
  // A client of another space has the name of a source.
  senders: () => ['shop', 'anonymous', 'code', 'till', 'acme/shop'],
  history: { recorder: new Recorder(NO_HISTORY, Date.now), store: { ...NO_HISTORY, read, rejectionsOf } },
});

test('each source is listed once, with what it asks for, its last hour and its newest rejection', async () => {
  read.mockClear();

  expect((await service.get('/v1/sources')).json()).toMatchObject({
    sources: [
      { name: 'code', sender: null, asksFor: 'nothing', checks: [], expectEverySeconds: null },
      {
        name: 'shop',
        asksFor: 'signature',
        checks: ['token'],
        expectEverySeconds: 3_600,
        lastEventAt: '2026-01-01T10:00:00.000Z',
        lastHour: { saved: 11, duplicate: 22, rejected: 3 },
        savedLateLastHour: 2,
        differingLastDay: 4,
        lastRejection: { reason: 'signature-wrong', at: '2026-01-01T10:00:00.000Z' },
      },
      { name: 'till', sender: 'stripe', checks: ['hmac'], differingLastDay: null },
    ],
  });
  const ofTraffic = read.mock.calls.filter(([{ name }]) => !name.endsWith(':recovered'));
  expect(ofTraffic.map(([, range]) => range)).toEqual(['hour', 'day', 'hour', 'day', 'hour']);
});

test.each([
  [[276, 276, 0], 0, { now: 276, peak: 276 }],
  [[0, 276, 69], 15, { now: 276, peak: 276 }],
  [[300, 0, 2], 30, { now: 2, peak: 300 }],
  [[0, 0, 0], 30, { now: 0, peak: 0 }],
])('with %j saved in the last minutes, the rate at second %i is %j', async (saved, second, savedPerMinute) => {
  const clock = vi.spyOn(Date, 'now').mockReturnValue(NOW_MS + second * 1_000);
  onTestFinished(() => clock.mockRestore());
  read.mockResolvedValueOnce({ points: saved.map((count) => ({ atMs: 0, counts: [count] })), lastEventMs: null });
  expect((await service.get('/v1/sources')).json()).toMatchObject({ sources: [{ savedPerMinute }, {}, {}] });
});

test.each([
  ['', 'hour', 60],
  ['?range=day', 'day', 900],
  ['?range=week', 'week', 7_200],
])('traffic%s is that of the last %s, in steps of %i s', async (query, range, stepSeconds) => {
  const { headers, body } = await service.get(`/v1/sources/shop/traffic${query}`);

  expect(read.mock.lastCall?.[1]).toBe(range);
  expect(headers).toMatchObject({ 'cache-control': 'no-store', 'x-content-type-options': 'nosniff' });
  expect(JSON.parse(body)).toEqual({
    stepSeconds,
    points: [
      { at: '2026-01-01T09:59:00.000Z', saved: 1, duplicate: 2, rejected: 3 },
      { at: '2026-01-01T10:00:00.000Z', saved: 10, duplicate: 20, rejected: 0 },
    ],
  });
});

test('the traffic of a source in a space is read under its name with that space', async () => {
  const check = keysFor({ key: ['items:read'] });
  await using spaced = await createTestApp({
    sources: sourcesIn(JSON.stringify({ sources: { shop: { verify: 'none', space: 'acme' } } })),
    keys: { ...check, callerOf: (header) => ({ ...check.callerOf(header)!, client: 'acme/reader' }) },
    history: { recorder: new Recorder(NO_HISTORY, Date.now), store: { ...NO_HISTORY, read } },
  });
  expect((await spaced.get('/v1/sources/shop/traffic', { authorization: 'key' })).statusCode).toBe(200);
  expect(read.mock.lastCall?.[0]).toEqual({ kind: 'source', name: 'acme/shop' });
});
