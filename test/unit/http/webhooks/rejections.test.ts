// What is kept of a rejected webhook.
import { createHmac } from 'node:crypto';
import { expect, test, vi } from 'vitest';
import { Recorder } from '../../../../src/features/history/recorder.ts';
import type { HistoryStore } from '../../../../src/features/history/store.ts';
import { MemoryShare, SMALL_BODY_BYTES } from '../../../../src/http/server/memory-share.ts';
import { ServiceFailure } from '../../../../src/model/errors.ts';
import { SourceWatch } from '../../../../src/features/sources/source-watch.ts';
import { readSeries } from '../../../support/metrics-text.ts';
import { NO_HISTORY } from '../../../support/no-history.ts';
import { sourceWith } from '../../../support/sources.ts';
import { createTestApp, type Headers, MAX_CONTENT_BYTES } from '../../../support/test-app.ts';

test('a rejection is kept for the space of its source, without a secret that was sent in the wrong place', async () => {
  const addCounters = vi.fn<HistoryStore['addCounters']>(async () => {});
  const recorder = new Recorder({ ...NO_HISTORY, addCounters }, Date.now);
  const source = sourceWith({ space: 'acme', verify: { scheme: 'github', secretFile: 'secret' } }, 'our-Secret');
  await using service = await createTestApp({
    sources: new Map([['one', source]]),
    history: { recorder, store: NO_HISTORY },
  });
  const response = await service.post('{}', { 'user-agent': 'shop our-Secret', 'our-Secret': '1' }, '/v1/sources/one');
  expect(response.statusCode).toBe(401);
  await recorder.flush();
  expect(addCounters.mock.calls).toMatchObject([[{ rejections: [{ source: 'acme/one' }] }]]);
  expect(JSON.stringify(addCounters.mock.calls)).not.toMatch(/our-secret/i);
});

test('a wrong token is not kept, also if it is in a header that is shown otherwise', async () => {
  const addCounters = vi.fn<HistoryStore['addCounters']>(async () => {});
  const recorder = new Recorder({ ...NO_HISTORY, addCounters }, Date.now);
  const source = sourceWith(
    { verify: { scheme: 'token', in: 'header:user-agent', secretFile: 'secret' } },
    'our-Secret',
  );
  await using service = await createTestApp({
    sources: new Map([['one', source]]),
    history: { recorder, store: NO_HISTORY },
  });
  await service.post('{}', { 'user-agent': 'the-next-secret' }, '/v1/sources/one');
  await recorder.flush();
  const rejection = { reason: 'signature-wrong', userAgent: null, contentType: 'application/json', bodyBytes: 2 };
  expect(addCounters.mock.calls).toMatchObject([[{ rejections: [{ rejection }] }]]);
});

test.each([
  [{ scheme: 'github' }, {}, '"the request has no signature in the header x-hub-signature-256"'],
  [
    { scheme: 'github' },
    { 'x-hub-signature': `sha1=${'0'.repeat(40)}` },
    'the request has no signature in the header x-hub-signature-256; the outdated signature in the header x-hub-signature is not accepted',
  ],
  [{ scheme: 'token', in: 'query:token' }, {}, 'the request has no token in the query'],
  [{ scheme: 'basic' }, {}, 'the request has no password in the header authorization'],
  [{ scheme: 'basic' }, { authorization: 'Basic YTpi' }, 'the password in the header authorization is wrong'],
  [{ scheme: 'microsoft-graph' }, {}, 'the clientState in the body is wrong'],
])('the reason says where the proof was looked for: %j %j', async (verify, headers, detail) => {
  const addCounters = vi.fn<HistoryStore['addCounters']>(async () => {});
  const recorder = new Recorder({ ...NO_HISTORY, addCounters }, Date.now);
  const sources = new Map([['one', sourceWith({ verify: { ...verify, secretFile: 'secret' } }, 'user:our-secret')]]);
  await using service = await createTestApp({ sources, history: { recorder, store: NO_HISTORY } });
  await service.post('{}', headers, '/v1/sources/one');
  await recorder.flush();
  expect(JSON.stringify(addCounters.mock.calls)).toContain(detail);
});

test('each webhook is counted and logged once, by its outcome', async () => {
  const source = sourceWith({ verify: { scheme: 'token', in: 'header:x-token', secretFile: 'secret' } }, 'our-secret');
  await using service = await createTestApp({ sources: new Map([['one', source]]) });
  const post = (token: string, body = '{}') => service.post(body, { 'x-token': token }, '/v1/sources/one');
  for (const token of ['our-secret', 'our-secret', 'wrong']) await post(token);
  service.items.onSave = () => Promise.reject(new ServiceFailure('not-replicated', 'no replica'));
  await post('our-secret', '[]');
  const series = readSeries(await service.metrics.registry.metrics());
  const counted = [...series].filter(([name, count]) => name.startsWith('source_deliveries_total') && count > 0);
  expect(counted.map(([name, count]) => `${/outcome="(.*?)"/.exec(name)?.[1]} ${count}`).toSorted()).toEqual([
    'duplicate 1',
    'failed 1',
    'invalid 1',
    'saved 1',
  ]);
  const outcomes = ['saved', 'duplicate', 'invalid', 'failed'];
  expect((await service.metrics.itemSaves.get()).values.filter(({ value }) => value > 0)).toEqual(
    outcomes.map((outcome) => ({ labels: { outcome, mode: 'source' }, value: 1 })),
  );
  const lines = service.lines().filter(({ msg }) => msg === 'request');
  expect(lines).toMatchObject(outcomes.map((outcome) => ({ outcome, source: 'one' })));
  expect(lines.map((line) => 'digest' in line)).toEqual([true, true, false, true]);
});

/** What is kept of a request to a source with this entry. */
async function keptOf(entry: object, body: string, headers: Headers) {
  const addCounters = vi.fn<HistoryStore['addCounters']>(async () => {});
  const recorder = new Recorder({ ...NO_HISTORY, addCounters }, Date.now);
  const sources = new Map([['one', sourceWith(entry, 'our-secret')]]);
  await using service = await createTestApp({ sources, history: { recorder, store: NO_HISTORY } });
  await service.post(body, headers, '/v1/sources/one');
  await recorder.flush();
  return addCounters.mock.lastCall?.[0].rejections[0]?.rejection;
}
const STRIPE = { verify: { scheme: 'stripe', secretFile: 'secret' } };

test('a secret is not kept as the id of a request, nor the beginning of one at the end of a long header', async () => {
  const headers = { 'x-request-id': 'our-secret', 'user-agent': `${'x'.repeat(112)}our-secret` };

  expect(await keptOf(STRIPE, '{}', headers)).toMatchObject({ requestId: '(withheld)', userAgent: '(withheld)' });
});

test('a webhook that is too large is kept with that reason and status', async () => {
  expect(await keptOf({ verify: 'none' }, 'x'.repeat(MAX_CONTENT_BYTES + 1), {})).toMatchObject({
    reason: 'payload-too-large',
    status: 413,
    detail: expect.stringContaining(`${MAX_CONTENT_BYTES} bytes`) as string,
  });
});

const digest = (algorithm: string, encoding: 'hex' | 'base64'): string =>
  createHmac(algorithm, 'another').digest(encoding);

test.each([
  [{}, digest('sha256', 'base64'), 'signature-format', /set "encoding" to base64$/],
  [{}, `sha1=${digest('sha1', 'hex')}`, 'signature-format', /set "prefix" to sha1= and "algorithm" to sha1$/],
  [{ prefix: 'v1=' }, digest('sha256', 'hex'), 'signature-format', /set "prefix" to an empty text$/],
  [{ encoding: 'base64' }, digest('sha256', 'hex'), 'signature-format', /set "encoding" to hex$/],
  [{}, `our-secret=${digest('sha256', 'hex')}`, 'signature-format', /set "prefix" to \(withheld\)$/],
  [{}, 'unreadable', 'signature-format', /was not kept/],
  [{}, digest('sha256', 'hex'), 'signature-wrong', /another secret/],
])('with %j, the signature %s is rejected as %s', async (format, signature, reason, detail) => {
  const verify = { scheme: 'hmac', header: 'x-sig', encoding: 'hex', secretFile: 'secret', ...format };
  expect(await keptOf({ verify }, '{}', { 'x-sig': signature })).toMatchObject({
    reason,
    detail: expect.stringMatching(detail) as string,
  });
});

test('the reason says if the clock of the sender is ahead', async () => {
  const time = Math.floor(Date.now() / 1_000) + 86_400;
  const signature = createHmac('sha256', 'our-secret').update(`${time}.{}`).digest('hex');

  const kept = await keptOf(STRIPE, '{}', { 'stripe-signature': `t=${time},v1=${signature}` });

  expect(kept?.detail).toMatch(/but \d+ s in the future, and 300 s are allowed/);
});

test('the reason says if the time of a right signature cannot be read', async () => {
  const signature = createHmac('sha256', 'our-secret').update('soon.{}').digest('hex');

  expect(await keptOf(STRIPE, '{}', { 'stripe-signature': `t=soon,v1=${signature}` })).toMatchObject({
    reason: 'signature-stale',
    detail: expect.stringContaining('cannot be read') as string,
  });
});

test('the watch of a source hears of rejected webhooks, but not of those that this instance has no room for', async () => {
  const sourceWatch = new SourceWatch({ repeated() {}, accepted() {}, warn() {}, dateMs: Date.now });
  const rejected = vi.spyOn(sourceWatch, 'rejected');
  await using service = await createTestApp({ sources: new Map([['one', sourceWith(STRIPE)]]), sourceWatch });
  const post = async (body: string) => (await service.post(body, {}, '/v1/sources/one')).statusCode;

  expect(await post('{}')).toBe(401);
  using _ = vi.spyOn(MemoryShare.prototype, 'hold').mockImplementation(() => {
    throw new ServiceFailure('overloaded', 'slow clients hold too much memory');
  });
  expect(await post('x'.repeat(SMALL_BODY_BYTES + 1))).toBe(503);

  expect(rejected.mock.calls).toEqual([['one']]);
});

test('a rejection names its method and address, and is small however large the headers are', async () => {
  const many = Object.fromEntries(Array.from({ length: 50 }, (_, n) => [`x-${n}`.padEnd(90, 'x'), '1']));
  const kept = await keptOf(STRIPE, '{}', { 'user-agent': 'a'.repeat(500), ...many });
  expect(kept).toMatchObject({
    method: 'POST',
    address: '127.0.0.1',
    userAgent: `${'a'.repeat(119)}…`,
    headerNames: { length: 30 },
  });
  expect(kept?.headerNames.at(-1)).toHaveLength(40);
});

test('a source with "allow" takes only those addresses, also behind a trusted proxy, and lists the others', async () => {
  const addCounters = vi.fn<HistoryStore['addCounters']>(async () => {});
  const recorder = new Recorder({ ...NO_HISTORY, addCounters }, Date.now);
  const source = sourceWith({ verify: 'none', allow: ['192.0.2.0/24', '2001:db8::/32'] });
  await using service = await createTestApp({
    sources: new Map([['one', source]]),
    history: { recorder, store: NO_HISTORY },
    isTrustedProxy: (address) => address === '10.0.0.1',
  });
  const from = async (remoteAddress: string, forwarded?: string, path = '') => {
    const headers = forwarded === undefined ? {} : { 'x-forwarded-for': forwarded };
    const payload = JSON.stringify([remoteAddress, forwarded]);
    const url = `/v1/sources/one${path}`;
    return (await service.app.inject({ method: 'POST', url, payload, headers, remoteAddress })).statusCode;
  };
  const refused = [
    await from('10.0.0.1', '192.0.2.7, 198.51.100.9'),
    await from('198.51.100.9', '192.0.2.7'),
    await from('192.0.3.1', undefined, '/below'),
    await from('10.0.0.1', 'unknown'),
    await from('10.0.0.1'),
    await from('2001:db9::1'),
  ];
  expect([refused, service.items.saves]).toEqual([refused.map(() => 403), []]);
  await recorder.flush();
  const rejection = { reason: 'address-not-allowed', status: 403, address: '198.51.100.9' };
  const listed = addCounters.mock.calls.flatMap(([{ rejections }]) => rejections.map((one) => one.rejection));
  expect(listed[0]).toMatchObject({ ...rejection, detail: expect.stringContaining('TRUST_PROXY') });
  expect(listed.reduce((sum, { count }) => sum + count, 0)).toBe(refused.length);

  const taken = [
    await from('192.0.2.7'),
    await from('::ffff:192.0.2.7'),
    await from('10.0.0.1', '198.51.100.9, 192.0.2.7:4711'),
    await from('10.0.0.1', '[2001:db8::1]:4711'),
  ];
  expect(taken).toEqual(taken.map(() => 201));
});

test('"allow" takes no IPv4 prefix on an IPv6 form, which would admit every IPv4 address', () => {
  expect(() => sourceWith({ verify: 'none', allow: ['::ffff:192.0.2.0/24'] })).toThrow(
    'would admit every IPv4 address',
  );
  expect(() =>
    sourceWith({ verify: 'none', allow: ['::ffff:192.0.2.0/120', '::ffff:192.0.2.7', '::/0'] }),
  ).not.toThrow();
});
