// /v1/sources/{source}: who may deliver webhooks, and the responses.
import { createHmac } from 'node:crypto';
import { gzipSync } from 'node:zlib';
import { describe, expect, test, vi } from 'vitest';
import { PUSH_HEADER } from '../../../../src/features/auth/keyring.ts';
import { ServiceFailure } from '../../../../src/model/errors.ts';
import type { AuditEvent } from '../../../../src/lib/observability/audit-log.ts';
import { useFakeTime } from '../../../support/fake-time.ts';
import { MemoryDeliveries } from '../../../support/memory-deliveries.ts';
import { problemOf } from '../../../support/problem-of.ts';
import { createSourceApp, outcomeOf, sign, sources } from '../../../support/source-app.ts';
import { sourceWith } from '../../../support/sources.ts';
import { createTestApp, type Headers, keysFor, PROXY_ADDRESS } from '../../../support/test-app.ts';

const { service, deliver, saved } = await createSourceApp();

const hmac = (text: string, encoding: 'hex' | 'base64' = 'hex') =>
  createHmac('sha256', 'user:pass').update(text).digest(encoding);
const SIGNED = { 'x-hub-signature-256': sign('{}'), 'x-wc-webhook-signature': hmac('{}', 'base64') };

test('201 for a new event and 200 for a redelivery, whatever else has changed', async () => {
  const first = await deliver('orders', '{"id":7,"attempt":1}', { 'x-topic': 'orders/create' });
  const { id } = first.json<{ id: string }>();
  expect([first.statusCode, first.json()]).toEqual([201, { id, isDuplicate: false }]);
  expect(first.headers['location']).toBe(`/v1/items/${id}`);
  const again = await deliver('orders', '{"id":7,"attempt":2}');
  expect([again.statusCode, again.json()]).toEqual([200, { id, isDuplicate: true }]);
  const details = { source: 'orders', dedupKey: '7', headers: { 'x-topic': 'orders/create' } };
  expect((await service.get(`/v1/items/${id}`)).json()).toMatchObject({ content: { id: 7, attempt: 1 }, ...details });
});

test('an event that a retry of the proxy saved is new to the sender', async () => {
  const headers = { 'x-attempt-id': 'a1' };
  const request = { method: 'POST', url: '/v1/sources/open', remoteAddress: PROXY_ADDRESS, headers } as const;
  for (let n = 0; n < 2; n++) expect(outcomeOf(await service.app.inject({ ...request, payload: 'a' }))).toBe('saved');
});

describe('who may deliver', () => {
  test('after 50 wrong passwords, an address gets 429, and the right password still works; all is in the audit log', async () => {
    const events: AuditEvent[] = [];
    const auditLog = { record: (event: AuditEvent) => void events.push(event), close: async () => {} };
    await using guarded = await createTestApp({ sources, auditLog, nowMs: () => 0 });
    const knock = async (password: string): Promise<number> => {
      const authorization = `Basic ${btoa(`user:${password}`)}`;
      return (await guarded.post('{}', { authorization }, '/v1/sources/old')).statusCode;
    };
    const statuses = [];
    for (let i = 0; i < 52; i++) statuses.push(await knock(`${i}`));
    expect(statuses.slice(48)).toEqual([401, 401, 429, 429]);
    expect(await knock('pass')).toBe(201);
    expect(events).toHaveLength(51);
    expect(events[0]).toMatchObject({ event: 'authentication', outcome: 'rejected', client: 'old' });
    expect(events.at(-1)).toMatchObject({ event: 'save', outcome: 'saved', client: 'old' });
  });

  test('no other website, if the source needs no key and no secret', async () => {
    const foreign = { 'sec-fetch-site': 'cross-site', origin: 'https://app.example' };
    problemOf(await deliver('open', 'a=1', foreign), 400, 'bad-request');
    problemOf(await deliver('keyed', '{}', foreign), 400, 'bad-request');
    problemOf(await service.get('/v1/sources/open?a=1', { 'sec-fetch-site': 'cross-site' }), 400, 'bad-request');
    expect((await deliver('open', 'a=1', { 'sec-fetch-site': 'same-origin' })).statusCode).toBe(201);
    await using allowing = await createTestApp({ sources, corsOrigins: ['https://app.example'] });
    expect((await allowing.post('a=1', foreign, '/v1/sources/open')).statusCode).toBe(201);
    const unnamed = { ...foreign, origin: 'https://other.example' };
    problemOf(await allowing.post('a=2', unnamed, '/v1/sources/open'), 400, 'bad-request');
  });

  test('with a valid signature, also if compressed later; an invalid one is a 401 and saves nothing', async () => {
    const headers = { 'x-github-delivery': 'd1', 'x-github-event': 'push', 'x-hub-signature-256': sign('{}') };
    expect(outcomeOf(await deliver('code', '{}', headers))).toBe('saved');
    const compressed = await deliver('code', gzipSync('{}'), { ...headers, 'content-encoding': 'gzip' });
    expect(outcomeOf(compressed)).toBe('duplicate');
    expect(saved()[0]).toMatchObject({ dedupKey: 'd1', headers: { 'x-github-event': 'push' } });
    problemOf(await deliver('code', '{ }', headers), 401, 'unauthorized');
    problemOf(await deliver('code', '{}', { ...headers, 'x-hub-signature-256': sign('{}', 'x') }), 401, 'unauthorized');
    problemOf(await deliver('code', '{}'), 401, 'unauthorized');
    expect(saved()).toHaveLength(2);
  });

  test('with a password, also if the client waits for the challenge', async () => {
    const asked = await deliver('old', '1');
    expect([asked.statusCode, asked.headers['www-authenticate']]).toEqual([401, 'Basic realm="items"']);
    expect(outcomeOf(await deliver('old', '1', { authorization: `Basic ${btoa('user:pass')}` }))).toBe('saved');
  });

  test('with a token in the query, which is neither logged nor returned', async () => {
    expect(outcomeOf(await deliver('sensors?token=user%3Apass', '{"t":20,"sentAt":1}'))).toBe('saved');
    expect(outcomeOf(await deliver('sensors?token=user%3Apass', '{"sentAt":2,"t":20}'))).toBe('duplicate');
    const refused = await deliver('sensors?token=hunter2', '{}');
    expect(refused.statusCode).toBe(401);
    expect(refused.body + service.log()).not.toMatch(/hunter2|user(:|%3A)pass/);
  });

  test('a source without a check needs an API key if other routes do; one with a check does not', async () => {
    await using guarded = await createTestApp({ sources, keys: keysFor({ right: ['items:write'] }) });
    const post = (source: string, headers?: Headers) => guarded.post('1', headers, `/v1/sources/${source}`);
    problemOf(await post('keyed'), 401, 'unauthorized');
    expect(outcomeOf(await post('keyed', { authorization: 'right' }))).toBe('saved');
    expect(guarded.items.saves).toMatchObject([{ source: 'keyed' }]);
    expect(outcomeOf(await post('open'))).toBe('saved');
    problemOf(await guarded.get('/v1/sources/keyed?event=1'), 401, 'unauthorized');
    expect((await guarded.get('/v1/sources/keyed')).statusCode).toBe(200);
  });

  test('public names reach a source that checks signatures, but not an open one', async () => {
    const host = 'hooks.example.com';
    expect((await service.get('/v1/sources/pages?hub.mode=subscribe&hub.challenge=1', { host })).body).toBe('1');
    problemOf(await deliver('code', '{}', { host }), 401, 'unauthorized');
    problemOf(await deliver('open', '{}', { host }), 400, 'bad-request');
  });

  test('an unknown source is a 404, whatever is sent', async () => {
    problemOf(await deliver('other', '{}'), 404, 'not-found');
    problemOf(await deliver('other', 'no gzip', { 'content-encoding': 'gzip' }), 404, 'not-found');
    problemOf(await service.get('/v1/sources/constructor'), 404, 'not-found');
  });
});

test('the items of a source are listed, page by page, also if a page has none of them', async () => {
  for (const source of ['open', 'orders', 'orders', 'open']) await deliver(source, String(service.items.saves.length));
  const first = await service.get('/v1/items?source=open&limit=2');
  expect(first.json<{ items: object[] }>().items).toMatchObject([{ content: 0, source: 'open' }]);
  const next = /<(.*)>/.exec(String(first.headers['link']))?.[1] ?? '';
  expect((await service.get(next)).json()).toMatchObject({ items: [{ content: 3 }], nextCursor: null });
  problemOf(await service.get('/v1/items?source=A%26b'), 422, 'validation-failed');
});

test('a sender that accepts only 200 gets it for new events', async () => {
  const answer = await deliver('pages', '{}', SIGNED);
  expect([answer.statusCode, answer.body]).toEqual([200, '']);
  expect(saved()).toHaveLength(1);
  expect((await service.get(String(answer.headers['location']))).statusCode).toBe(200);
});

const ask = async (source: string, headers = {}) =>
  (await service.app.inject({ method: 'OPTIONS', url: `/v1/sources/${source}`, headers })).headers;

describe('a sender that checks the address', () => {
  test.each([
    ['Slack gets its challenge', 'chat', 'x-slack', '{"type":"url_verification","challenge":"c1"}', 'c1'],
    [
      'Zoom gets its token, signed with the secret,',
      'meetings',
      'x-zm',
      '{"event":"endpoint.url_validation","payload":{"plainToken":"t1"}}',
      JSON.stringify({ plainToken: 't1', encryptedToken: hmac('t1') }),
    ],
  ])('%s for a signed request', async (_name, source, prefix, body, expected) => {
    const time = String(Math.floor(Date.now() / 1_000));
    const signature = `v0=${hmac(`v0:${time}:${body}`)}`;
    const signed = { [`${prefix}-request-timestamp`]: time, [`${prefix}-signature`]: signature };
    const answer = await deliver(source, body, signed);
    expect([answer.statusCode, answer.body]).toEqual([200, expected]);
    expect((await deliver(source, body)).statusCode).toBe(401);
    expect(saved()).toEqual([]);
  });

  test.each([
    ['Meta', 'pages?hub.mode=subscribe&hub.verify_token=x&hub.challenge=%3Cb%3E1'],
    ['Dropbox', 'code?challenge=%3Cb%3E1'],
    ['Dropbox, with a token', 'sensors?token=user:pass&challenge=%3Cb%3E1'],
  ])('%s gets its challenge as text for a GET', async (_name, path) => {
    const { body, headers } = await service.get(`/v1/sources/${path}`);
    expect(body).toBe('<b>1');
    expect(headers).toMatchObject({ 'content-type': 'text/plain; charset=utf-8', 'x-content-type-options': 'nosniff' });
    expect(saved()).toEqual([]);
  });

  test('Azure Event Grid gets its code from any source that it has access to', async () => {
    const event = {
      id: '1',
      eventType: 'Microsoft.EventGrid.SubscriptionValidationEvent',
      data: { validationCode: 'c1' },
    };
    const headers = { 'aeg-event-type': 'SubscriptionValidation' };
    const body = JSON.stringify([event]);
    expect((await deliver('sensors?token=user:pass', body, headers)).json()).toEqual({ validationResponse: 'c1' });
    expect((await deliver('sensors', body, headers)).statusCode).toBe(401);
    expect(saved()).toEqual([]);
    expect(outcomeOf(await deliver('open', '[null]', headers))).toBe('saved');
  });

  test('WooCommerce gets a 200 for its unsigned ping, and every signed event is saved', async () => {
    const headers = { 'content-type': 'application/x-www-form-urlencoded' };
    expect((await deliver('shop', 'webhook_id=17', headers)).statusCode).toBe(200);
    expect((await deliver('shop', 'webhook_id=17&total=1', headers)).statusCode).toBe(401);
    expect(saved()).toEqual([]);
    for (const topic of ['order.deleted', 'customer.deleted']) {
      const answer = await deliver('shop', '{}', { ...SIGNED, 'x-wc-webhook-topic': topic });
      expect(outcomeOf(answer)).toBe('saved');
    }
  });

  test('gets consent if it sends CloudEvents', async () => {
    const origin = { 'webhook-request-origin': 'eventgrid.azure.net' };
    expect(await ask('sensors', origin)).toMatchObject({
      'webhook-allowed-origin': 'eventgrid.azure.net',
      'webhook-allowed-rate': '*',
      allow: 'GET, HEAD, OPTIONS, PATCH, POST, PUT',
    });
    expect(await ask('sensors')).not.toHaveProperty('webhook-allowed-origin');
    expect(await ask('none', origin)).not.toHaveProperty('webhook-allowed-origin');
  });

  test('gets a 200 by reading any other source', async () => {
    for (const path of ['open', 'open?&', 'code', 'sensors?token=user:pass']) {
      expect((await service.get(`/v1/sources/${path}`)).statusCode).toBe(200);
    }
    expect(saved()).toEqual([]);
  });
});

describe('a failed save', () => {
  test.each([
    ['another instance is saving it', async () => ({ kind: 'busy' }) as const],
    ['the store fails', async () => Promise.reject(new ServiceFailure('not-replicated', 'x'))],
  ])('503 when %s, never a 409', async (_name, onSave) => {
    service.items.onSave = onSave;
    const answer = await deliver('open', '{}');
    expect([answer.statusCode, answer.headers['retry-after']]).toEqual([503, '1']);
  });

  test.each([
    ['open', 4_000],
    ['code', 9_000],
    ['shop', 59_000],
  ])('503 before the sender of %s disconnects, however long the save takes', async (source, responseMs) => {
    using _ = vi.spyOn(performance, 'now').mockReturnValue(0);
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    try {
      const saving = Promise.withResolvers<void>();
      service.items.onSave = () => {
        saving.resolve();
        return new Promise(() => {});
      };
      const answer = deliver(source, '{}', SIGNED);
      await saving.promise;
      vi.advanceTimersByTime(responseMs - 1);
      const late = Symbol('late');
      expect(await Promise.race([answer, new Promise((done) => setImmediate(done, late))])).toBe(late);
      vi.advanceTimersByTime(1);
      expect(problemOf(await answer).status).toBe(503);
      expect(service.lines().at(-1)).toMatchObject({ outcome: 'failed', source });
    } finally {
      vi.useRealTimers();
    }
  });

  test('goes on after the response, unless the sender would deliver another event', async () => {
    await deliver('open', '{}');
    await deliver('doors', '{}');
    const [open = 0, doors = 0] = service.items.saves.map(({ deadlineMs }) => deadlineMs - performance.now());
    expect(open).toBeGreaterThan(4_000);
    expect(doors).toBeLessThanOrEqual(4_000);
  });
});

test('a push of this service to itself is rejected, and that of another one is saved', async () => {
  const subscriptions = { subscriptionConfigs: () => new Map(), deliveries: new MemoryDeliveries(), pushMark: 'own' };
  await using pushing = await createTestApp({ sources, subscriptions });
  const push = (mark: string) => pushing.post('{}', { [PUSH_HEADER]: mark }, '/v1/sources/open');

  problemOf(await push('own'), 400, 'bad-request');
  expect(outcomeOf(await push('other'))).toBe('saved');
});

test('another website may deliver with a signature or a key, or if CORS_ORIGINS is *', async () => {
  const foreign = { 'sec-fetch-site': 'cross-site', origin: 'https://app.example' };
  await using guarded = await createTestApp({ sources, keys: keysFor({ right: ['items:write'] }) });
  await using allowing = await createTestApp({ sources, corsOrigins: '*' });

  const answers = [
    await deliver('code', '{}', { ...foreign, ...SIGNED }),
    await guarded.post('{}', { ...foreign, authorization: 'right' }, '/v1/sources/keyed'),
    await allowing.post('{}', foreign, '/v1/sources/open'),
  ];

  expect(answers.map(outcomeOf)).toEqual(['saved', 'saved', 'saved']);
  problemOf(await guarded.post('{}', foreign, '/v1/sources/open'), 400, 'bad-request');
});

test('a sender of CloudEvents gets consent under a public name', async () => {
  const headers = { host: 'hooks.example.com', 'webhook-request-origin': 'eventgrid.azure.net' };

  expect(await ask('sensors', headers)).toHaveProperty('webhook-allowed-origin');
});

test('200 for a new event if each webhook is one, because a sender that wants 200 would send it again', async () => {
  const each = sourceWith({ verify: 'none', dedupKey: 'delivery' });
  await using own = await createTestApp({ sources: new Map([['one', each]]) });

  const answer = await own.post('{}', {}, '/v1/sources/one');

  expect([answer.statusCode, outcomeOf(answer)]).toEqual([200, 'saved']);
});

test.each([
  ['a sender that waits a second leaves most of it to the save', '1s', 12_000, 800],
  ['a patient sender does not extend the time of a save', '60s', 2_000, 2_000],
])('if each webhook is an event, %s', async (_name, timeout, saveDeadlineMs, leftMs) => {
  const each = sourceWith({ verify: 'none', dedupKey: 'delivery', timeout });
  await using own = await createTestApp({ sources: new Map([['one', each]]), saveDeadlineMs });
  useFakeTime();
  await own.post('{}', {}, '/v1/sources/one');
  expect(own.items.saves[0]?.deadlineMs).toBeCloseTo(performance.now() + leftMs);
});

test('a webhook that is saved leaves no timer', async () => {
  using _ = vi.spyOn(performance, 'now').mockReturnValue(0);
  using started = vi.spyOn(globalThis, 'setTimeout');
  using cleared = vi.spyOn(globalThis, 'clearTimeout');
  await deliver('open', '{}');
  const at = started.mock.calls.findIndex(([, ms]) => ms === 4_000);
  expect(cleared.mock.calls.some(([timer]) => timer === started.mock.results[at]?.value)).toBe(true);
});
