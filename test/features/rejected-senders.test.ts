// Each well-known sender with a wrong secret that is corrected a day later, and what a kept request holds.
import { generateKeyPairSync } from 'node:crypto';
import { gzipSync } from 'node:zlib';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import type { Acceptance, SourceState } from '../../client/index.ts';
import { RejectedQueue } from '../../src/features/rejected/rejected-queue.ts';
import { unpackWebhook } from '../../src/features/sources/rejected-webhook.ts';
import type { Source } from '../../src/features/sources/source.ts';
import { openTestStore } from '../support/open-store.ts';
import { hmac, NAMES, NOW_MS, requestTo, SECRET, type Sent, senderSources, sentBy } from '../support/senders.ts';
import { sourceWith } from '../support/sources.ts';
import { MAX_CONTENT_BYTES, sharedTestApp } from '../support/test-app.ts';

const otherKey = generateKeyPairSync('ed25519').publicKey.export({ type: 'spki', format: 'der' }).toString('base64');
const wrong = senderSources({
  ...Object.fromEntries(NAMES.map((name) => [name, btoa('the secret of another account')])),
  adyen: 'user:another password',
  discord: otherKey,
  'discord-interactions': otherKey,
  paypal: otherKey,
  sendgrid: otherKey,
});
const right = senderSources();

const { rejected: redisStore } = await openTestStore();
// Redis has the real time, and these tests another one.
const store = {
  add: (write) => {
    const now = { atMs: vi.getRealSystemTime(), lastMs: vi.getRealSystemTime() };
    const [webhooks, notKept] = [
      write.webhooks.map((one) => ({ ...one, ...now })),
      write.notKept.map((one) => ({ ...one, ...now })),
    ];
    return redisStore.add({ ...write, webhooks, notKept });
  },
} satisfies Pick<typeof redisStore, 'add'>;
const queue = new RejectedQueue(store, () => 1);
const sources = new Map<string, Source>();
const service = await sharedTestApp({
  sources,
  senders: () => [...sources.keys()],
  rejected: { queue, store: redisStore },
});

beforeEach(async () => {
  for (const name of sources.keys()) await redisStore.removeAll(name);
  sources.clear();
  vi.useFakeTimers({ toFake: ['Date'], now: NOW_MS });
});
afterEach(() => void vi.useRealTimers());

const use = (name: string, source: Source | undefined) => sources.set(name, { ...(source as Source), name });
const post = (name: string, sent: Sent) => service.app.inject(requestTo(name, sent));
const accept = async (name: string) =>
  (await service.post('{}', {}, `/v1/sources/${name}/kept/accept`)).json<Acceptance>();
const kept = async () => (await service.get('/v1/sources')).json<{ sources: SourceState[] }>().sources[0]?.kept;
const expectKept = (expected: object) => vi.waitFor(async () => expect(await kept()).toMatchObject(expected), 60_000);

async function reject(name: string, sent: Sent): Promise<void> {
  use(name, wrong.get(name));
  expect((await post(name, sent)).statusCode).toBe(401);
}

const sentWith = (body: string) => ({ body, query: '', headers: { 'x-signature': hmac(body) } });

test('accepted JSON lines are split, unless an earlier release has saved them as one text', async () => {
  service.items.hasOldDigests = true;
  const entry = {
    verify: { scheme: 'hmac', header: 'x-signature', encoding: 'hex', secretFile: 'secret' },
    items: 'body:/*',
  };
  const [old, fresh] = [sentWith('{"n":1}\n{"n":2}\n'), sentWith('{"n":3}\n{"n":4}\n')];
  use('logs', sourceWith({ ...entry, items: undefined }, SECRET));
  await post('logs', old);

  use('logs', sourceWith(entry, 'another secret'));
  for (const sent of [old, fresh]) expect((await post('logs', sent)).statusCode).toBe(401);
  await expectKept({ count: 2 });
  use('logs', sourceWith(entry, SECRET));

  expect(await accept('logs')).toMatchObject({ saved: 1, duplicate: 1 });
  expect((await service.get('/v1/items')).json()).toMatchObject({
    items: [{ content: old.body }, { content: { n: 3 } }, { content: { n: 4 } }],
  });
});

const WITH_PASSWORDS = 'acrobat-sign adyen firehose google microsoft-graph monday okta pubsub sns telegram'.split(' ');

test.each(NAMES.filter((name) => ![...WITH_PASSWORDS, 'dropbox'].includes(name)))(
  '%s: an accepted webhook becomes the item that it would have been',
  async (name) => {
    const sent = sentBy(name);
    use(name, right.get(name));
    await post(name, sent);
    const [usual] = service.items.saves;
    service.reset();

    await reject(name, sent);
    await expectKept({ count: 1, valid: 0 });
    expect(await accept(name)).toMatchObject({ valid: 0, invalid: 1 });
    expect(service.items.saves).toEqual([]);

    vi.setSystemTime(NOW_MS + 3 * 86_400_000);
    use(name, right.get(name));
    await expectKept({ count: 1, valid: 1 });
    expect(await accept(name)).toMatchObject({ valid: 1, saved: 1, nextCursor: null, next: null });
    const [accepted] = service.items.saves;
    expect(accepted?.identity).toEqual(usual?.identity);
    expect(accepted?.item.content.text).toBe(usual?.item.content.text);
    expect(accepted?.item.details).toEqual(usual?.item.details);
    expect(accepted?.item.original).toEqual({ ...usual?.item.original, receivedMs: expect.any(Number) });
    await expectKept({ count: 0, valid: 0 });
  },
);

test.each([...WITH_PASSWORDS, 'dropbox'])('%s: a webhook that cannot be kept is counted', async (name) => {
  await reject(name, sentBy(name));
  await expectKept({ count: 0, notKept: [{ reason: name === 'dropbox' ? 'always-new' : 'password', count: 1 }] });
});

test('a missing, malformed or old signature is not kept, nor is a huge body', async () => {
  const { body, headers } = sentBy('stripe');
  await reject('stripe', { body, headers: {}, query: '' });
  await reject('stripe', { body, headers: { 'stripe-signature': `t=${NOW_MS / 1_000},v1=abcd` }, query: '' });
  await reject('stripe', { body: 'x'.repeat(1_048_577), headers, query: '' });
  vi.setSystemTime(NOW_MS + 600_000);
  await reject('stripe', { body, headers, query: '' });
  const notKept = [
    { reason: 'too-large', count: 1 },
    { reason: 'no-signature', count: 3 },
  ];
  await expectKept({ count: 0, notKept });
});

test('credentials are not kept, and the item names them as withheld', async () => {
  const { body, headers } = sentBy('github');
  const credentials = { authorization: 'Bearer hidden', cookie: 'a=hidden', 'x-api-key': 'hidden' };
  await reject('github', { body, headers: { ...headers, ...credentials }, query: '?shop=7&access_token=hidden' });
  await expectKept({ count: 1 });
  const [{ record } = {}] = (await redisStore.read('github', 0)).webhooks;
  const { webhook } = unpackWebhook(record as Buffer) ?? {};
  expect(webhook?.bytes.toString()).toBe(body);
  expect(JSON.stringify([webhook?.headers, webhook?.query])).not.toContain('hidden');

  use('github', right.get('github'));
  await accept('github');
  expect(service.items.saves[0]?.item.original).toMatchObject({
    query: 'shop=7',
    withheld: expect.arrayContaining(['header:authorization', 'header:cookie', 'query:access_token']),
  });
});

test('a signature that covers a token in the query stays valid', async () => {
  const query = '?token=of-the-proxy';
  const sent = sentBy('twilio', undefined, `https://hooks.example.com/v1/sources/twilio${query}`);
  await reject('twilio', { ...sent, query });
  await expectKept({ count: 1 });
  use('twilio', right.get('twilio'));
  expect(await accept('twilio')).toMatchObject({ saved: 1 });
  expect(service.items.saves[0]?.item.original).toMatchObject({
    query: '',
    withheld: expect.arrayContaining(['query:token']),
  });
});

test('a compressed body keeps both of its forms', async () => {
  const [body, name] = ['{"zen":"Keep it logically awesome."}', 'github'];
  const request = requestTo(name, sentBy(name, body));
  use(name, wrong.get(name));
  const payload = gzipSync(body);
  await service.app.inject({ ...request, headers: { ...request.headers, 'content-encoding': 'gzip' }, payload });
  await expectKept({ count: 1 });
  use(name, right.get(name));
  expect(await accept(name)).toMatchObject({ saved: 1 });
  expect(service.items.saves[0]?.item).toMatchObject({ content: { text: body }, original: { body: payload } });
});

test("a sender's check of the address becomes no item, and a webhook that is too large stays kept", async () => {
  await reject('slack', sentBy('slack', { type: 'url_verification', challenge: 'abc' }));
  await reject('slack', sentBy('slack', { event_id: 'Ev1', text: 'x'.repeat(MAX_CONTENT_BYTES) }));
  await expectKept({ count: 2 });
  use('slack', right.get('slack'));
  expect(await accept('slack')).toMatchObject({ valid: 1, checks: 1, saved: 0, tooLarge: 1 });
  expect(service.items.saves).toEqual([]);
  await expectKept({ count: 1, valid: 0 });
});

test.each([
  ['asks for nothing', { verify: 'none' }],
  ['asks for an API key', {}],
  ['asks for a token that the request has', { verify: { scheme: 'token', in: 'header:x-shop', secretFile: 'secret' } }],
  ['is in another space', { space: 'acme', verify: { scheme: 'github', secretFile: 'secret' } }],
])('a source that %s now accepts nothing', async (_, entry) => {
  const headers = { 'x-hub-signature-256': `sha256=${hmac('{}')}`, 'x-shop': SECRET };
  await reject('github', { body: '{}', headers, query: '' });
  await expectKept({ count: 1 });
  use('github', sourceWith(entry, SECRET));
  await accept('github');
  expect(service.items.saves).toEqual([]);
  expect(await redisStore.read('github', 0)).toMatchObject({ count: 1 });
});

test('a webhook whose save fails stays kept', async () => {
  await reject('github', sentBy('github'));
  await expectKept({ count: 1 });
  use('github', right.get('github'));
  service.items.onSave = async () => ({ kind: 'busy' });
  expect(await accept('github')).toMatchObject({ status: 503 });
  await expectKept({ count: 1, valid: 1 });
});

test('with "keepRejected": false, nothing is kept or counted', async () => {
  const verify = { scheme: 'github', secretFile: 'secret' };
  use('github', sourceWith({ verify, keepRejected: false }));
  for (const headers of [sentBy('github').headers, {}])
    expect((await post('github', { body: '{}', headers, query: '' })).statusCode).toBe(401);
  // It is written after them.
  await reject('github', sentBy('github'));
  await expectKept({ count: 1 });
  expect(await kept()).toMatchObject({ count: 1, notKept: [] });
});

test.each([
  ['a later format', (record: Buffer) => Buffer.concat([Buffer.of(2), record.subarray(1)])],
  ['a cut', (record: Buffer) => record.subarray(0, -20)],
])('a record with %s is not accepted, and blocks no other', async (_, change) => {
  await reject('github', sentBy('github'));
  await expectKept({ count: 1 });
  const [{ record } = {}] = (await redisStore.read('github', 0)).webhooks;
  await redisStore.removeAll('github');
  const webhooks = [change(record as Buffer), record as Buffer].map((one, n) => {
    return { source: 'github', id: `id${n}`, atMs: 0, costBytes: 1, record: one };
  });
  await store.add({ webhooks, notKept: [], sources: 1 });
  use('github', right.get('github'));
  expect(await accept('github')).toMatchObject({ invalid: 1, saved: 1 });
});

test.each([
  ['the limit of its preset', {}, [2 ** 23 - 4]],
  ['its "maxBytes"', { maxBytes: 2_000_000 }, [2_000_000 - 4]],
  ['that limit for each event of a list', { maxBytes: 800_000, items: 'body:/*' }, [700_000, 700_001]],
])('a source keeps and accepts a webhook up to %s', async (_, fields, lengths) => {
  const entry = { verify: { scheme: 'github', secretFile: 'secret' }, ...fields };
  const body = JSON.stringify(lengths.map((length) => 'x'.repeat(length)));
  const headers = { 'x-hub-signature-256': `sha256=${hmac(body)}` };
  use('github', sourceWith(entry));
  expect((await post('github', { body, headers, query: '' })).statusCode).toBe(401);
  await expectKept({ count: 1 });
  use('github', sourceWith(entry, SECRET));
  expect(await accept('github')).toMatchObject({ saved: 1 });
  expect(service.items.saves.map(({ item }) => item.content.text.replaceAll(/[^x]/g, '').length)).toEqual(lengths);
});
