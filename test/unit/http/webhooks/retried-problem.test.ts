// A webhook that is refused for now gets a status that its sender retries, and is counted.
import { readFileSync } from 'node:fs';
import { expect, test, vi } from 'vitest';
import { Recorder } from '../../../../src/features/history/recorder.ts';
import { RateLimit } from '../../../../src/http/admission/limits/rate-limit.ts';
import { ServiceFailure } from '../../../../src/model/errors.ts';
import { sourceTotals } from '../../../../src/app/status-totals.ts';
import { SENDER_NAMES } from '../../../../src/features/sources/known-entries.ts';
import { needs503 } from '../../../../src/features/sources/retried-statuses.ts';
import { HEAD, holdTimers, parse, sharedSocketApp, soon } from '../../../support/raw-socket.ts';
import { sourcesIn } from '../../../support/sources.ts';
import { createTestApp } from '../../../support/test-app.ts';

const TOKEN = 'the-token-of-the-sender';
const entryOf = (verify: unknown) => ({ verify, rateLimit: { perSecond: 0.1, burst: 1 } });
const entries = {
  google: entryOf({ scheme: 'google', secretFile: 'secret' }),
  pubsub: entryOf({ scheme: 'pubsub', secretFile: 'secret' }),
  custom: entryOf('none'),
};
const sources = sourcesIn(JSON.stringify({ sources: entries }), { '/etc/secret': TOKEN });
const sockets = await sharedSocketApp({ sources });

async function open(overrides = {}) {
  const service = await createTestApp({ sources, nowMs: () => 0, ...overrides });
  const send = (source: string, token = TOKEN) =>
    service.post('{}', { 'x-goog-channel-token': token }, `/v1/sources/${source}?token=${token}`);
  return { ...service, send, refusals: async () => (await service.metrics.sourceRefusals.get()).values };
}

test.each([
  ['google', 503, 503],
  ['pubsub', 507, 429],
  ['custom', 507, 429],
])(
  '%s gets %i from a full Redis and %i over its rateLimit, and the true reasons are stored',
  async (source, full, limited) => {
    using rejected = vi.spyOn(Recorder.prototype, 'rejected');
    await using service = await open();
    service.items.onSave = () => Promise.reject(new ServiceFailure('storage-full', 'the store is full'));
    expect((await service.send(source)).statusCode).toBe(full);
    expect(await service.send(source)).toMatchObject({ statusCode: limited, headers: { 'retry-after': '10' } });
    expect(rejected.mock.calls.map(([, reason, describe]) => [reason, describe().status])).toEqual([
      ['storage-full', full],
      ['rate-limited', limited],
    ]);
    expect(await service.refusals()).toMatchObject([{ labels: { source, reason: 'rate-limited' }, value: 1 }]);
  },
);

test('a webhook over the limit for each client is a refusal, too', async () => {
  const rateLimit = new RateLimit({ perSecond: 1, burst: 1, maxConcurrent: null, nowMs: () => 0 });
  await using service = await open({ rateLimit });
  await service.send('custom');
  expect((await service.send('google')).statusCode).toBe(503);
  expect(await service.refusals()).toMatchObject([{ labels: { source: 'google' }, value: 1 }]);
  expect(await sourceTotals(service.metrics)).toContainEqual(
    expect.objectContaining({ name: 'google', failed: 1, invalid: 0 }),
  );
});

test('many wrong tokens are no refusal', async () => {
  await using service = await open();
  for (let n = 0; n < 50; n++) await service.send('google', 'wrong');
  expect([(await service.send('google', 'wrong')).statusCode, await service.refusals()]).toEqual([429, []]);
});

test.each([
  ['google', 503, '1'],
  ['custom', 408, undefined],
])('a late body of %s gets %i, and is among its rejections', async (source, status, retryAfter) => {
  using rejected = vi.spyOn(Recorder.prototype, 'rejected');
  holdTimers();
  const { received } = await sockets.open(
    `${HEAD.replace('/v1/items', `/v1/sources/${source}`)}Content-Length: 15\r\n\r\n{`,
  );
  await soon(() => {
    vi.advanceTimersByTime(15_000);
    expect(received()).toContain(`HTTP/1.1 ${status} `);
    expect(rejected).toHaveBeenCalledOnce();
  });
  expect(parse(received()).headers['retry-after']).toBe(retryAfter);
  expect(rejected.mock.calls.map(([, reason, describe]) => [reason, describe().status])).toEqual([
    ['request-timeout', status],
  ]);
});

test('the manual has the statuses of every preset', () => {
  const rows = readFileSync(new URL('../../../../docs/senders.md', import.meta.url), 'utf8').split('\n');
  for (const senderName of SENDER_NAMES) {
    const statuses = [429, 507, 408].map((status) => (needs503({ senderName }, status) ? 503 : status));
    const row = rows.find((one) => one.startsWith('|') && one.includes(`\`${senderName}\``));
    expect(`${senderName} ${row}`).toContain(`| ${statuses.join(' | ')} |`);
  }
});
