// A stored webhook, signed anew three days later. test/system/sender-packages.test.ts has the checks of the senders.
import { createHmac, hash } from 'node:crypto';
import { brotliCompressSync, deflateRawSync, deflateSync, gzipSync, zstdCompressSync } from 'node:zlib';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { IMPORTED, type NewItem, NO_DETAILS } from '../../../src/model/content.ts';
import { type OriginalRequest, requestOf } from '../../../src/model/original.ts';
import { atOnce } from '../../../src/lib/slices.ts';
import { importedItem } from '../../../src/features/sources/imported-item.ts';
import { signAnew, type SignedRequest } from '../../../src/features/sources/signing/sign-anew.ts';
import type { Source } from '../../../src/features/sources/source.ts';
import {
  FORM,
  hmac,
  NAMES,
  NOW_MS,
  requestTo,
  SECRET,
  type Sent,
  senderSources,
  sentBy,
} from '../../support/senders.ts';
import { decodable, pretendNode20 } from '../../support/node-version.ts';
import { secretOf, sourceWith, webhook } from '../../support/sources.ts';
import { type Headers, sharedTestApp } from '../../support/test-app.ts';

const ENDPOINT = 'https://app.example.com/hooks';
const LATER_MS = NOW_MS + 3 * 86_400_000;
const secretFile = 'secret';
const OWN = { scheme: 'hmac', in: 'query:sig', encoding: 'base64', signs: '{query:ts}{body}', secretFile };
const sources = new Map<string, Source>([
  ...senderSources(),
  ['open', sourceWith({ verify: 'none' })],
  ['own', sourceWith({ verify: OWN }, SECRET)],
  ['timed', sourceWith({ verify: { ...OWN, tolerance: '5m' } }, SECRET)],
  [
    'two',
    sourceWith({ verify: { scheme: 'token', in: 'header:x-who', secretFile } }, 'the old secret\nthe new secret'),
  ],
]);
const sourceNamed = (name: string) => sources.get(name) ?? expect.fail(name);
const service = await sharedTestApp({ sources });

beforeEach(() => void vi.useFakeTimers({ toFake: ['Date'], now: NOW_MS }));
afterEach(() => void vi.useRealTimers());

/** The last item that a webhook saves. */
async function itemOf(name: string, sent = sentBy(name), payload: string | Buffer = sent.body): Promise<NewItem> {
  const answer = await service.app.inject({ ...requestTo(name, sent), payload });
  expect(answer.statusCode).toBeLessThan(300);
  return service.items.saves.at(-1)?.item as NewItem;
}

function signedLater(item: NewItem, { signer }: Pick<Source, 'signer'>, url = ENDPOINT): SignedRequest {
  vi.setSystemTime(LATER_MS);
  return signAnew(requestOf(item), signer, { url, nowMs: LATER_MS });
}

/** Whether a second service with the same source would accept it. */
function isAccepted({ method, url, headers, body }: SignedRequest, source: Source): boolean {
  const [address = '', query = ''] = url.split('?');
  return secretOf(source, { ...webhook({ method, headers, query, body }), urls: () => [address] }, LATER_MS) !== null;
}

const WITH_SECRETS = NAMES.filter((name) => !/^(?:paypal|sendgrid|discord)/.test(name));

test.each(WITH_SECRETS)('%s: it is what the sender would send now', async (name) => {
  const signed = signedLater(await itemOf(name), sourceNamed(name));
  const now = sentBy(name, signed.body.toString(), ENDPOINT);
  expect(signed).toMatchObject({ method: 'POST', url: ENDPOINT + now.query, headers: now.headers, unsigned: null });
  expect(isAccepted(signed, sourceNamed(name))).toBe(true);
  // These two have the time in the body.
  expect(signed.body.toString() === sentBy(name).body).toBe(name !== 'linear' && name !== 'mailgun');
});

test.each(WITH_SECRETS.filter((name) => name !== 'mandrill' && name !== 'microsoft-graph'))(
  '%s: an imported event is signed',
  (name) => {
    const content = { kind: 'json', text: '{"id":9007199254740993}' } as const;
    const signed = signedLater(
      atOnce(importedItem(sourceNamed(name), { content, details: { dedupKey: 'k1' } })).item,
      sourceNamed(name),
    );
    expect([signed.unsigned, isAccepted(signed, sourceNamed(name))]).toEqual([null, true]);
    expect(signed.body.toString()).toContain('"id":9007199254740993');
  },
);

test('an imported event has its key in the header, or stands in the list, where its handler looks', () => {
  const item = { content: { kind: 'json', text: '{"a":1}' }, details: { dedupKey: 'k1' } } as const;
  expect(requestOf(atOnce(importedItem(sourceNamed('github'), item)).item).headers['x-github-delivery']).toBe('k1');
  expect(requestOf(atOnce(importedItem(sourceNamed('hubspot'), item)).item).body.toString()).toBe('[{"a":1}]');
});

const plain = (body: string, headers: Headers = {}, query = ''): Sent => ({ body, headers, query });

describe('nothing is signed', () => {
  test.each<[string, () => Promise<NewItem> | NewItem]>([
    [
      'for a client with the name of the source, or an earlier release',
      () => ({ content: { kind: 'json', text: '{}' }, details: NO_DETAILS }),
    ],
    ['that came while the source asked for no signature', () => itemOf('open', plain('{}', { host: 'localhost' }))],
    ['that came while the source had another scheme', () => itemOf('monday')],
  ])('%s', async (_name, create) => {
    const signed = signedLater(await create(), sourceNamed('stripe'));
    expect(signed.unsigned).toEqual(expect.any(String));
    expect([signed.url, signed.headers['stripe-signature']]).toEqual([ENDPOINT, undefined]);
  });

  test('with a public key; the signature of the sender goes along', async () => {
    const sent = sentBy('sendgrid');
    const signed = signedLater(await itemOf('sendgrid', sent), sourceNamed('sendgrid'));
    expect(signed).toMatchObject({ headers: sent.headers, unsigned: expect.stringContaining('private key') as string });
  });
});

test.each([
  ['hubspot', '[{"a":1}, {"a":2}]', '[{"a":2}]'],
  ['okta', '{"data":{"events":[{"uuid":"a"},{"uuid":"b"}]}}', '{"data":{"events":[{"uuid":"b"}]}}'],
])('%s: one of several events is signed in its envelope', async (name, body, alone) => {
  const signed = signedLater(await itemOf(name, sentBy(name, body)), sourceNamed(name));
  expect([signed.body.toString(), isAccepted(signed, sourceNamed(name))]).toEqual([alone, true]);
});

test('the query goes along, but cannot replace that of the endpoint, nor does the host', async () => {
  const item = await itemOf('monday', plain('{}', { 'x-forwarded-host': 'a' }, `?shop=a%20b&v=1&token=${SECRET}`));
  const { url, headers } = signedLater(item, sourceNamed('monday'), `${ENDPOINT}?v=2`);
  expect(url).toBe(`${ENDPOINT}?v=2&shop=a%20b&token=${encodeURIComponent(SECRET)}`);
  expect(Object.keys(headers).filter((name) => name.includes('host'))).toEqual([]);
});

test('a scheme of the sources file is renewed like a well-known one', async () => {
  const query = `?ts=${NOW_MS}&sig=${encodeURIComponent(hmac(`${NOW_MS}{}`, 'base64'))}`;
  const { url } = signedLater(await itemOf('own', plain('{}', {}, query)), sourceNamed('own'));
  expect(url).toBe(`${ENDPOINT}?ts=${LATER_MS}&sig=${encodeURIComponent(hmac(`${LATER_MS}{}`, 'base64'))}`);
});

test('of two secrets it has the one that the sender used, while that is in the file', async () => {
  const [before, after] = [
    await itemOf('two', plain('1', { 'x-who': 'Bearer the old secret' })),
    await itemOf('two', plain('2', { 'x-who': 'the new secret' })),
  ];
  const { signer } = sourceNamed('two');
  expect([before, after].map((item) => signedLater(item, { signer }).headers['x-who'])).toEqual([
    'Bearer the old secret',
    'the new secret',
  ]);
  const replaced = { signer: signer && { ...signer, secrets: ['the new secret'] } };
  expect([before, after].map((item) => signedLater(item, replaced).headers['x-who'])).toEqual([
    'Bearer the new secret',
    'the new secret',
  ]);
});

test('of two secrets, an imported event has the newest', () => {
  const source = sourceNamed('two');
  const { item } = atOnce(importedItem(source, { content: { kind: 'json', text: '{}' }, details: { dedupKey: 'k1' } }));
  expect(signedLater(item, source).headers['x-who']).toBe('the new secret');
});

test.each(
  decodable([
    ['gzip', gzipSync],
    ['br', brotliCompressSync],
    ['zstd', zstdCompressSync],
    ['deflate', deflateSync],
    ['deflate', deflateRawSync],
  ]),
)('a body that was signed before it was compressed is signed like that again: %s (%#)', async (coding, pack) => {
  const sent = sentBy('stripe');
  const packed = pack(sent.body);
  const item = await itemOf('stripe', { ...sent, headers: { ...sent.headers, 'content-encoding': coding } }, packed);
  const { body, headers } = signedLater(item, sourceNamed('stripe'));
  expect(body.equals(packed)).toBe(true);
  expect(headers).toMatchObject({ ...sentBy('stripe').headers, 'content-encoding': coding });
});

test('on a Node without the fix, a stored Brotli body is sent as it came, with the reason', async () => {
  const sent = sentBy('stripe');
  const packed = brotliCompressSync(sent.body);
  const item = await itemOf('stripe', { ...sent, headers: { ...sent.headers, 'content-encoding': 'br' } }, packed);
  pretendNode20();
  const { body, headers, unsigned } = signedLater(item, sourceNamed('stripe'));
  expect(unsigned).toContain('CVE-2026-111497');
  expect(body.equals(packed)).toBe(true);
  expect(headers).toMatchObject(sent.headers);
});

test('a body that was signed after it was compressed is signed like that again', async () => {
  const packed = gzipSync('{}');
  const signatureAt = (ms: number) => createHmac('sha256', SECRET).update(`${ms}`).update(packed).digest('base64');
  const query = `?ts=${NOW_MS}&sig=${encodeURIComponent(signatureAt(NOW_MS))}`;
  const item = await itemOf('own', plain('', { 'content-encoding': 'gzip' }, query), packed);
  expect(new URL(signedLater(item, sourceNamed('own')).url).searchParams.get('sig')).toBe(signatureAt(LATER_MS));
});

test.each<[string, (time: Date) => string]>([
  ['seconds', (time) => `${Math.floor(time.getTime() / 1_000)}`],
  ['a date of HTTP', (time) => time.toUTCString()],
  ['ISO 8601', (time) => time.toISOString()],
  ['ISO 8601 without a fraction', (time) => time.toISOString().replace(/\.\d+/, '')],
])('a time that was written as %s is written like that again', async (_name, write) => {
  const ts = write(new Date(NOW_MS));
  const query = `?${new URLSearchParams({ ts, sig: hmac(`${ts}{}`, 'base64') }).toString()}`;
  const { url } = signedLater(await itemOf('timed', plain('{}', {}, query)), sourceNamed('timed'));
  expect(new URL(url).searchParams.get('ts')).toBe(write(new Date(LATER_MS)));
});

const part = (name: string, value: string) =>
  `--b0\r\nContent-Disposition: form-data; name="${name}"\r\n\r\n${value}\r\n`;
const mail = (seconds: number) =>
  Buffer.from(
    `${part('scan', '\xff\xd8\x00')}${part('timestamp', `${seconds}`)}${part('token', 't')}${part('signature', hmac(`${seconds}t`))}--b0--\r\n`,
    'latin1',
  );
const form = (seconds: number) => Buffer.from(`a=%E4+b&timestamp=${seconds}&token=t&signature=${hmac(`${seconds}t`)}`);

test.each([
  ['a form', form, FORM],
  ['a multipart form', mail, { 'content-type': 'multipart/form-data; boundary=b0' }],
])('in %s of Mailgun, only time and signature change', async (_name, bodyAt, headers) => {
  const item = await itemOf('mailgun', plain('', headers), bodyAt(NOW_MS / 1_000));
  expect(signedLater(item, sourceNamed('mailgun')).body).toEqual(bodyAt(LATER_MS / 1_000));
});

test('a compressed body that gets a new signature inside is sent plain, and is not called compressed', async () => {
  const sent = plain('', { ...FORM, 'content-encoding': 'gzip' });
  const item = await itemOf('mailgun', sent, gzipSync(form(NOW_MS / 1_000)));
  const { body, headers } = signedLater(item, sourceNamed('mailgun'));
  expect([body, headers['content-encoding']]).toEqual([form(LATER_MS / 1_000), undefined]);
});

test.each([
  ['hubspot', 'x-hubspot-request-timestamp', `^${LATER_MS}$`],
  ['paddle', 'paddle-signature', `^ts=${LATER_MS / 1_000};h1=`],
  ['slack', 'x-slack-request-timestamp', `^${LATER_MS / 1_000}$`],
  ['twitch', 'twitch-eventsub-message-timestamp', '^2027-01-08T00:00:00Z$'],
  ['zendesk', 'x-zendesk-webhook-signature-timestamp', '^2027-01-08T00:00:00Z$'],
])('%s: an imported event has the time as the sender writes it', (name, header, pattern) => {
  expect(signedImport(name, '{}').headers[header]).toMatch(new RegExp(pattern));
});

function signedImport(name: string, text: string): SignedRequest {
  const { item } = atOnce(
    importedItem(sourceNamed(name), { content: { kind: 'json', text }, details: { dedupKey: 'k1' } }),
  );
  return signedLater(item, sourceNamed(name));
}

test('imported events have different ids, because a handler drops those that it knows', () => {
  const [first, second, again] = ['1', '2', '1'].map(
    (text) => signedImport('standard-webhooks', text).headers['webhook-id'],
  );
  expect([first === second, first === again]).toEqual([false, true]);
});

test('a time in the body keeps its type, and is a number where there was none', () => {
  const bodies = ['{"webhookTimestamp":"1700000000000"}', '{"a":1}', '{}'].map((text) =>
    String(signedImport('linear', text).body),
  );
  expect(bodies).toEqual([
    `{"webhookTimestamp":"${LATER_MS}"}`,
    `{"a":1,"webhookTimestamp":${LATER_MS}}`,
    `{"webhookTimestamp":${LATER_MS}}`,
  ]);
});

test('a signature goes under the name that it came with, and none is added that did not come', async () => {
  const item = await itemOf('github', plain('{}', { 'hub-signature-256': `sha256=${hmac('{}')}` }));
  const { headers } = signedLater(item, sourceNamed('github'));
  expect(Object.keys(headers).filter((name) => name.includes('signature'))).toEqual(['hub-signature-256']);
});

test('parts of a signature that we do not know stay', async () => {
  const sent = sentBy('stripe');
  const item = await itemOf(
    'stripe',
    plain(sent.body, { 'stripe-signature': `${sent.headers['stripe-signature']},v0=00` }),
  );
  expect(signedLater(item, sourceNamed('stripe')).headers['stripe-signature']).toMatch(/^t=\d+,v1=\w+,v0=00$/);
});

test.each(['accept-encoding', 'forwarded', 'via', 'x-real-ip'])(
  'the header %s of the first request stays behind',
  (name) => {
    const request = { method: 'POST', query: '', headers: { [name]: 'a', 'x-topic': 'paid' }, body: Buffer.from('{}') };
    expect(signAnew(request, null, { url: `${ENDPOINT}#part`, nowMs: NOW_MS })).toEqual({
      ...request,
      query: undefined,
      url: ENDPOINT,
      headers: { 'x-topic': 'paid' },
      unsigned: 'its source has no secret',
    });
  },
);

test('a secret that does not fit is passed over, and without any other the request says that it is not signed', async () => {
  const item = await itemOf('adyen');
  const { ways = [] } = sourceNamed('adyen').signer ?? {};
  const signedWith = (...secrets: string[]) => signedLater(item, { signer: { ways, secrets, publicKeys: [] } });
  expect(signedWith('00ff', 'user:new', 'ff00').headers['authorization']).toBe(`Basic ${btoa('user:new')}`);
  expect(signedWith('00ff').unsigned).toMatch(/^the secret does not fit/);
});

test('the outdated signature of Square is renewed beside the other one', async () => {
  const sent = sentBy('square');
  const item = await itemOf('square', { ...sent, headers: { ...sent.headers, 'x-square-signature': 'AA==' } });
  const { headers } = signedLater(item, sourceNamed('square'));
  expect(headers['x-square-signature']).toBe(hmac(ENDPOINT + sent.body, 'base64', 'sha1'));
});

test('an imported event of Twilio in JSON is covered by its hash in the address', () => {
  const { searchParams } = new URL(signedImport('twilio', '{"a":1}').url);
  expect(searchParams.get('bodySHA256')).toBe(hash('sha256', '{"a":1}'));
});

test('a token in the query replaces one in the address of the endpoint', async () => {
  const { url } = signedLater(await itemOf('monday'), sourceNamed('monday'), `${ENDPOINT}?token=former`);
  expect(new URL(url).searchParams.getAll('token')).toEqual([SECRET]);
});

test('the address of the endpoint stays as it is if the request has no query', () => {
  const request = { method: 'POST', query: '', headers: {}, body: Buffer.from('{}') };
  expect(signAnew(request, null, { url: `${ENDPOINT}?v=2`, nowMs: NOW_MS }).url).toBe(`${ENDPOINT}?v=2`);
});

/** Signs a request that has proven itself in the first way of this source. */
function renewed(
  verify: object,
  secrets: string,
  { body = '{}', ...request }: Partial<Omit<OriginalRequest, 'body'>> & { body?: string },
) {
  const { signer } = sourceWith({ verify: { secretFile, ...verify } }, secrets);
  const stored = {
    method: 'POST',
    query: '',
    headers: {},
    proof: { way: IMPORTED },
    body: Buffer.from(body),
    ...request,
  };
  return signAnew(stored, signer, { url: ENDPOINT, nowMs: LATER_MS });
}

const LATER = LATER_MS / 1_000;
const IN_HEADER = { scheme: 'hmac', header: 'x-signature', encoding: 'hex' };

test('a signature without a prefix keeps its time and its separator, and the header keeps its name', () => {
  const { headers } = renewed({ ...IN_HEADER, signs: '{t}.{body}' }, SECRET, { headers: { signature: 't=1; 00' } });
  expect(headers).toEqual({ signature: `t=${LATER}; ${hmac(`${LATER}.{}`)}` });
});

test('a request that lacks a signed parameter says that it is not signed', () => {
  const { headers, unsigned } = renewed({ ...IN_HEADER, signs: '{query:id}{body}' }, SECRET, {});
  expect([headers, unsigned]).toEqual([{}, expect.stringContaining('lacks what the scheme signs')]);
});

const paymentWith = (hmacSignature: string) =>
  JSON.stringify({
    notificationItems: [{ NotificationRequestItem: { pspReference: '7', additionalData: { hmacSignature } } }],
  });

describe('a second signature that came along is renewed', () => {
  test('under the name that it had', () => {
    const { headers } = renewed({ scheme: 'github' }, SECRET, { withheld: ['header:hub-signature'] });
    expect(headers['hub-signature']).toBe(`sha1=${hmac('{}', 'hex', 'sha1')}`);
  });

  test('in the version that HubSpot names', () => {
    const request = { headers: { 'x-hubspot-signature-version': 'v1' }, withheld: ['header:x-hubspot-signature'] };
    const { headers } = renewed({ scheme: 'hubspot' }, SECRET, request);
    expect(headers['x-hubspot-signature']).toBe(hash('sha256', `${SECRET}{}`));
  });

  test('in each payment of Adyen', () => {
    const { body } = renewed({ scheme: 'adyen' }, 'user:pass\n00ff', { body: paymentWith('AA==') });
    expect(String(body)).toBe(
      paymentWith(createHmac('sha256', Buffer.from('00ff', 'hex')).update('7:::::::').digest('base64')),
    );
  });
});

test('a body stays valid JSON if it has something else where time and signature belong', () => {
  const inText = renewed({ scheme: 'mailgun' }, SECRET, { body: '{"signature":null,"a":1}' });
  expect(JSON.parse(String(inText.body))).toEqual({
    signature: { timestamp: LATER, signature: hmac(`${LATER}`) },
    a: 1,
  });
  expect(String(renewed({ scheme: 'linear' }, SECRET, { body: '[{"a":1}]' }).body)).toBe('[{"a":1}]');
});
