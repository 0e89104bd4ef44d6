// What senders get while one of them has too much waiting, over real connections.
import { expect, onTestFinished, test, vi } from 'vitest';
import type { Hold } from '../../../../src/features/holding/ports.ts';
import { Floods } from '../../../../src/http/admission/overload/floods.ts';
import { senderOfClient, senderOfSource } from '../../../../src/http/admission/overload/senders.ts';
import { type Sender, FairScheduler } from '../../../../src/http/admission/overload/fair-scheduler.ts';
import { sign } from '../../../support/source-app.ts';
import { sourcesIn } from '../../../support/sources.ts';
import { createTestApp } from '../../../support/test-app.ts';

const verify = { scheme: 'github', secretFile: 'secret' };
const entries = {
  loud: { verify },
  quiet: { verify },
  limited: { verify, rateLimit: { perSecond: 0.1, burst: 2 } },
  lists: { verify: 'none', items: 'body:/*', hold: true, timeout: '10m' },
};
const sources = sourcesIn(JSON.stringify({ sources: entries }), { '/etc/secret': 'user:pass' });

async function open(overrides = {}) {
  const clock = { nowMs: 0 };
  const nowMs = () => clock.nowMs;
  const stopped = new Set<string>();
  const scheduler = new FairScheduler({ nowMs, isStoreBehind: (key) => stopped.has(key) });
  const floods = new Floods(nowMs);
  const service = await createTestApp({ sources, scheduler, floods, nowMs, isTrustedProxy: () => true, ...overrides });
  const url = await service.app.listen({ host: '127.0.0.1', port: 0 });
  onTestFinished(() => {
    stopped.clear();
    service.app.server.closeAllConnections();
    return service.app.close();
  });
  let n = 0;
  const post = (path: string, headers = {}, isSigned = true) => {
    const body = `{"content":${n++}}`;
    const signature = isSigned ? { 'x-hub-signature-256': sign(body) } : {};
    return fetch(url + path, {
      method: 'POST',
      body,
      headers: { 'content-type': 'application/json', ...signature, ...headers },
    });
  };
  const statusOf = async (...request: Parameters<typeof post>) => (await post(...request)).status;
  const fill = (sender: Sender): void => {
    stopped.add(sender.key);
    while (!scheduler.isFull(sender)) void scheduler.take(sender, 50, () => false);
  };
  const refusals = async () =>
    (await service.metrics.sourceRefusals.get()).values.map(
      ({ labels, value }) => `${labels.source} ${labels.reason} ${value}`,
    );
  return { service, url, clock, floods, post, statusOf, fill, refusals };
}

test('a source with too much waiting gets 503 at all its URLs, and the others are served', async () => {
  const { service, post, statusOf, fill, refusals } = await open();
  fill(senderOfSource(sources.get('loud')!));
  const refused = await post('/v1/sources/loud?token=secret', { 'x-request-id': 'mine' });
  expect([refused.status, refused.headers.get('retry-after'), await refused.json()]).toMatchObject([
    503,
    '1',
    { code: 'overloaded', requestId: 'mine', instance: '/v1/sources/loud' },
  ]);
  expect(await statusOf('//v1/sources/loud/orders/paid')).toBe(503);
  // Fastify has seen neither.
  expect(service.log()).not.toContain('"status":503');
  // The route refuses that of a browser.
  expect(await statusOf('/v1/sources/loud', { origin: 'https://shop.example' })).toBe(503);
  expect([service.items.saves, await refusals()]).toEqual([[], ['loud overloaded 3']]);
  expect([await statusOf('/v1/sources/quiet'), await statusOf('/v1/items')]).toEqual([201, 201]);
});

test('API clients take turns, too', async () => {
  const { statusOf, fill } = await open();
  fill(senderOfClient({ caller: null, ip: '127.0.0.1' }));
  expect([
    await statusOf('/v1/items'),
    await statusOf('/v1/items/batch'),
    await statusOf('/v1/items', { 'x-forwarded-for': '192.0.2.1' }),
  ]).toEqual([503, 503, 201]);
});

test('only verified webhooks use up a rateLimit, and only that of their source', async () => {
  const { clock, post, statusOf, refusals } = await open();
  for (let i = 0; i < 3; i++) expect(await statusOf('/v1/sources/limited', {}, false)).toBe(401);
  for (let i = 0; i < 2; i++) expect(await statusOf('/v1/sources/limited')).toBe(201);
  const refused = await post('/v1/sources/limited');
  expect([refused.status, refused.headers.get('retry-after'), await refusals()]).toEqual([
    429,
    '10',
    ['limited rate-limited 1'],
  ]);
  expect(await statusOf('/v1/sources/quiet')).toBe(201);
  clock.nowMs += 10_000;
  expect(await statusOf('/v1/sources/limited')).toBe(201);
});

test.each([
  ['no signature', {}, []],
  [
    'a wrong signature',
    { 'x-hub-signature-256': sign('other'), 'user-agent': 'stranger', 'content-encoding': 'identity' },
    ['quiet overloaded 1'],
  ],
])('a flood with %s does not take the turn of the real sender at the same IP address', async (_, headers, counted) => {
  const { clock, floods, statusOf, fill, refusals } = await open();
  for (let i = 0; i <= 100; i++) await statusOf('/v1/sources/quiet', headers, false);
  fill(floods.senderOf(sources.get('quiet')!, { ip: '127.0.0.1', headers })!);
  expect([await statusOf('/v1/sources/quiet', headers, false), await statusOf('/v1/sources/quiet')]).toEqual([
    503, 201,
  ]);
  expect(await refusals()).toEqual(counted);
  clock.nowMs += 60_000;
  expect(await statusOf('/v1/sources/quiet', headers, false)).toBe(401);
});

test.each([
  [true, 403, ['loud overloaded 16']],
  [false, 404, []],
])('the report of a refusal counts only if it comes from a proxy: %s', async (isTrusted, status, counted) => {
  const { url, refusals } = await open({ isTrustedProxy: () => isTrusted });
  const headers = { 'x-refused-request': 'POST /v1/sources/l%6Fud/below?a=b HTTP/1.1', 'x-refused-count': '16' };
  expect([(await fetch(`${url}/problem/refused-webhook?a=b`, { headers })).status, await refusals()]).toEqual([
    status,
    counted,
  ]);
});

test.each([
  ['failed-request?status=502&seconds=0.5', 'POST /v1/items', '1', ['POST /v1/items 502 1']],
  ['failed-request?status=504&seconds=13', 'POST //v1/items/batch/?a=b', '16', ['POST /v1/items/batch 504 16']],
  ['failed-request?status=500&seconds=0', 'PUT /v1/sources/loud/a?token=b', '1', ['PUT /v1/sources/:source 500 1']],
  ['failed-request?status=502&seconds=0', 'GET /v1/items/17', '1', ['GET /v1/items/:id 502 1']],
  ['failed-request?status=502&seconds=0', 'GET /v1/items/feed', '1', ['GET /v1/items/feed 502 1']],
  ['failed-request?status=502&seconds=0', 'INVENTED /v1/items', '1', ['other unknown 502 1']],
  ['failed-request?status=502&seconds=0', 'GET /readyz', '1', []],
  ['failed-request?status=599&seconds=0', 'POST /v1/items', '1', []],
  ['failed-request?status=502&seconds=x', 'POST /v1/items', '1', []],
  ['refused-webhook', 'POST /v1/sources/loud', '16', ['POST /v1/sources/:source 503 16']],
])('the report %s of %s counts among the responses', async (report, request, count, counted) => {
  const { url, service } = await open();
  const headers = { 'x-refused-request': `${request} HTTP/1.1`, 'x-refused-count': count };
  expect((await fetch(`${url}/problem/${report}`, { headers })).status).toBe(403);
  const series = (await service.metrics.registry.metrics()).matchAll(
    /^http_request_duration_seconds_count\{method="(.*)",route="(.*)",status_code="(.*)"\} ([1-9]\d*)$/gm,
  );
  expect([...series].map((match) => match.slice(1).join(' '))).toEqual(counted);
});

test('a post that is refused by its headers counts as failed for its client', async () => {
  const { service, statusOf, fill } = await open();
  fill(senderOfClient({ caller: null, ip: '127.0.0.1' }));
  expect(await statusOf('/v1/items')).toBe(503);
  const { values } = await service.metrics.clientSaves.get();
  expect(values.filter(({ value }) => value > 0)).toEqual([
    { labels: { client: 'anonymous', outcome: 'failed' }, value: 1 },
  ]);
});

test('a webhook passes a long list that came before it', async () => {
  const { service } = await open();
  const list = service.post(JSON.stringify([...Array(1_000).keys()]), {}, '/v1/sources/lists');
  await service.post('{}', { 'x-hub-signature-256': sign('{}') }, '/v1/sources/quiet');
  expect([(await list).statusCode, service.items.saves[0]?.source, service.items.saves.length]).toEqual([
    201,
    'quiet',
    1_001,
  ]);
});

test('a list that is not saved in time is held whole', async () => {
  const hold = vi.fn<Hold>(async () => true);
  const { service } = await open({ hold });
  service.items.hold();
  const held = await service.post(JSON.stringify([...Array(250).keys()]), {}, '/v1/sources/lists');
  expect([held.json(), hold.mock.calls.map(([{ items }]) => items.length)]).toEqual([{ isHeld: true }, [250]]);
});

test('a busy instance finds the real sender within a flood that looks the same', async () => {
  const { service, post, statusOf, fill } = await open();
  const wrong = { 'x-hub-signature-256': sign('other') };
  for (let i = 0; i <= 100; i++) await statusOf('/v1/sources/quiet', wrong);
  fill(senderOfSource(sources.get('loud')!));
  // A body that comes after its headers is left to the route.
  await expect
    .poll(async () => (await post('/v1/sources/quiet', wrong)).text())
    .toContain('too many requests with a wrong signature');
  expect([await statusOf('/v1/sources/quiet'), service.items.saves[0]?.item.content.text]).toEqual([
    201,
    expect.stringMatching(/^\{"content":\d+\}$/),
  ]);
});
