// Sources and subscriptions that are set up through the API.
import { createHmac } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { addSetupKey } from '../../../../src/features/auth/setup-key.ts';
import { FolderStore } from '../../../../src/lib/object-store/folder-store.ts';
import { readSubscriptions } from '../../../../src/features/delivery/subscription-file.ts';
import { MemorySetupStore, newKeyFile, openSetupApp } from '../../../support/setup-app.ts';
import { temporaryFolder } from '../../../support/temporary-folder.ts';
import type { TestApp } from '../../../support/test-app.ts';

const STRIPE = { verify: { scheme: 'stripe' } };
const PUSH = { push: { url: 'https://shop.example/hooks' } };
const [OLD, NEW] = ['whsec_old_secret_of_stripe', 'whsec_new_secret_of_stripe'];

let events = 0;
function sendEvent(service: TestApp, secret: string) {
  const [body, time] = [JSON.stringify({ id: `evt_${++events}` }), Math.floor(Date.now() / 1_000)];
  const signature = createHmac('sha256', secret).update(`${time}.${body}`).digest('hex');
  return service.post(body, { 'stripe-signature': `t=${time},v1=${signature}` }, '/v1/sources/stripe');
}
const statusFor = async (service: TestApp, secret: string) => (await sendEvent(service, secret)).statusCode;

async function withStripe(options: Parameters<typeof openSetupApp>[0] = {}) {
  const opened = await openSetupApp(options);
  await opened.put('/sources/stripe', STRIPE);
  await opened.put('/sources/stripe/secrets', { secrets: [OLD] });
  return opened;
}

test('a source rejects everything until it has a secret, and takes two during a rotation', async () => {
  const { service, put, send, store } = await openSetupApp();
  expect(await put('/sources/stripe', STRIPE)).toMatchObject({
    status: 201,
    body: { entry: STRIPE, warnings: [], problem: { code: 'secret-missing' } },
  });
  for (const secret of [OLD, '', '1'.repeat(64)])
    expect((await sendEvent(service, secret)).json()).toMatchObject({
      status: 401,
      detail: expect.stringMatching(/no secret yet/),
    });
  await put('/sources/stripe/secrets', { secrets: [OLD] });
  const both = () => Promise.all([statusFor(service, OLD), statusFor(service, NEW)]);
  expect(await both()).toEqual([201, 401]);
  expect((await put('/sources/stripe/secrets', { secrets: [NEW], keep: 1 })).body).toMatchObject({ warnings: [] });
  expect(await both()).toEqual([201, 201]);
  expect((await put('/sources/stripe/secrets', { secrets: ['third'], keep: 2 })).body['errors']).toEqual([
    { pointer: '/secrets', detail: 'must contain 1 or 2 secrets' },
  ]);
  expect((await put('/sources/stripe/secrets', { keep: 1 })).body['warnings']).toEqual([
    expect.stringMatching(/the sender still signs/),
  ]);
  expect(await both()).toEqual([401, 201]);
  const shown = [await send('GET', ''), await send('GET', '/history'), store.snapshot, service.log()];
  expect(JSON.stringify(shown)).not.toContain('secret_of_stripe');
});

test('an API key of Stripe is not taken for its signing secret', async () => {
  const { service, put } = await withStripe();
  const secrets = ['sk_test_the_key_of_an_account'];
  expect((await put('/sources/stripe/secrets', { secrets })).body['errors']).toEqual([
    { pointer: '/secrets/0', detail: expect.stringContaining('whsec_') },
  ]);
  expect(await statusFor(service, OLD)).toBe(201);
  await put('/sources/other', { verify: { scheme: 'github' } });
  expect((await put('/sources/other/secrets', { secrets })).status).toBe(200);
});

test.each([
  ['stripe', 'we_1MadeUp7Qk2Vb9Xw4Zr8LnAbC', 'looks like the id of the webhook; enter the signing secret'],
  ['stripe', '0123456789abcdef0123456789abcdef', 'which begins with whsec_'],
  ['stripe', '"whsec_0123456789abcdef0123"', 'the quotes count'],
  ['stripe', 'whsec_your_signing_secret_here', 'a placeholder'],
  ['paddle', 'ntfset_01made0up0000000000000000a', 'the id of the webhook'],
  ['slack', 'xoxb-made-up-token-of-a-bot', 'an API key or access token; enter the signing secret of the app'],
  ['shopify', 'shpat_made_up_token_of_a_shop', 'an API key or access token'],
  ['twilio', `AC${'0'.repeat(32)}`, 'the SID'],
  ['zoom', 'https://items.example/v1/sources/zoom', 'looks like a URL'],
  ['github', `sha256=${'a1'.repeat(32)}`, 'the signature of one request'],
])('for %s, %s as the secret gets one warning that does not quote it', async (scheme, secret, warning) => {
  const { put } = await openSetupApp();
  await put('/sources/shop', { verify: { scheme } });
  const { body } = await put('/sources/shop/secrets', { secrets: [secret] });
  expect(body['warnings']).toEqual([expect.stringContaining(warning)]);
  expect(JSON.stringify(body)).not.toContain(secret);
});

test.each([
  ['https://shop.example/hooks', undefined],
  ['https://shop.example/a(1)?ids[]=1&at=2', undefined],
  ['https://shop.example/hooks\u200b', 'invisible character'],
  ['https://shop.example/hooks or', 'has a space'],
  ['https://shop.example/hooks",', 'ends with a quote'],
  ['https://shop.example/hooks)', 'ends with a quote'],
  ['https://shop.example/${A}', 'placeholder'],
  ['https://shop.example/ho…', 'shortened'],
  ['https://shop.example/?a=1&amp;b=2', 'as in HTML'],
  ['https://https://shop.example/', 'protocol twice'],
  ['https://discord.com/channels/1/2', 'a page for people'],
])('the URL %j gets the warning %j, in the entry and as a secret', async (url, warning) => {
  const { put } = await openSetupApp();
  const expected = [warning ?? []].flat().map((text): unknown => expect.stringContaining(text));
  const tried = await put('/subscriptions/shop?dryRun=true', { push: { url } });
  await put('/subscriptions/shop', { push: {} });
  const { body } = await put('/subscriptions/shop/secrets', { url });
  expect([tried.body['warnings'], body['warnings']]).toEqual([expected, expected]);
});

test.each([
  ['/subscriptions/a', { where: { '/type': '"paid"' } }, 'The field where./type has quotes'],
  ['/subscriptions/a', { where: { '/type': ['new', 'paid '] } }, 'has a space at one end'],
  ['/subscriptions/a', { where: { '/type': { prefix: '\u200bpaid' } } }, 'invisible character'],
  ['/sources/a', { ...STRIPE, dedupKey: 'body:/id\u200e' }, 'The field dedupKey has'],
])('what was copied along with a value gets a warning: %s %j', async (path, entry, warning) => {
  const { put } = await openSetupApp();
  expect((await put(path, entry)).body['warnings']).toEqual([expect.stringContaining(warning)]);
});

test('a mistake gets the message that it gets in a file, and its field path', async () => {
  const { put } = await openSetupApp();
  const entry = { leaseSeconds: 0, retryAftr: [] };
  const { status, body } = await put('/subscriptions/shop', entry);
  expect(status).toBe(422);
  expect(() => readSubscriptions(JSON.stringify({ subscriptions: { shop: entry } }))).toThrow(String(body['detail']));
  expect(body['errors']).toContainEqual({ pointer: '/leaseSeconds', detail: 'must be at least 1' });
  for (const name of ['__proto__', 'Shop', 'anonymous', 'admin'])
    expect((await put(`/sources/${name}`, STRIPE)).status, name).toBe(422);
});

test('a dry run stores nothing, and a stale ETag overwrites nothing', async () => {
  const { put, send } = await openSetupApp();
  expect(await put('/subscriptions/shop?dryRun=true', PUSH)).toMatchObject({
    status: 200,
    body: { outcome: 'created', dryRun: true, etag: null, generatedSecret: null },
  });
  expect((await put('/subscriptions/shop?dry_run=true', PUSH)).status).toBe(422);
  expect((await send('GET', '/subscriptions/shop')).status).toBe(404);
  const { etag } = await put('/subscriptions/shop', {}, { 'if-none-match': '*' });
  expect((await put('/subscriptions/shop', {}, { 'if-none-match': '*' })).status).toBe(412);
  expect(await put('/subscriptions/shop', {})).toMatchObject({ etag, body: { outcome: 'unchanged' } });
  const rivals = [5, 6].map((leaseSeconds) =>
    put('/subscriptions/shop', { leaseSeconds }, { 'if-match': `W/${etag}` }),
  );
  expect((await Promise.all(rivals)).map(({ status }) => status).toSorted((a, b) => a - b)).toEqual([200, 412]);
  expect((await send('DELETE', '/subscriptions/shop', undefined, { 'if-match': etag })).status).toBe(412);
});

test('If-Match accepts an ETag to which a proxy has added its coding', async () => {
  const { put } = await openSetupApp();
  const { etag } = await put('/subscriptions/shop', {});
  const headers = { 'if-match': String(etag).replace(/"$/, '-gzip"') };
  const change = async (leaseSeconds: number) => (await put('/subscriptions/shop', { leaseSeconds }, headers)).status;
  expect([await change(5), await change(6)]).toEqual([200, 412]);
});

test('a retry finds its own change, and nobody else sees the generated secret', async () => {
  const { put, send, store } = await openSetupApp();
  const headers = { 'idempotency-key': 'first', 'if-none-match': '*' };
  store.unconfirmed = 1;
  const first = await put('/subscriptions/shop', PUSH, headers);
  expect(first).toMatchObject({ status: 201, body: { generatedSecret: expect.stringMatching(/^whsec_/) } });
  expect(await put('/subscriptions/shop', PUSH, headers)).toEqual(first);
  expect((await put('/subscriptions/shop', PUSH)).body).toMatchObject({ generatedSecret: null });
  expect((await send('GET', '/history')).body['changes']).toHaveLength(1);
});

test('the history has each change, newest first and in pages', async () => {
  const { put, send } = await withStripe();
  await put('/subscriptions/shop', {});
  await send('DELETE', '/sources/stripe');
  const { changes, next, nextCursor } = (await send('GET', '/history?kind=sources&limit=2')).body;
  expect(changes).toMatchObject([
    { action: 'deleted', by: 'anonymous', before: STRIPE, after: null },
    { action: 'secrets' },
  ]);
  for (const query of [`cursor=${String(nextCursor)}`, `before=${String(next)}`])
    expect((await send('GET', `/history?${query}`)).body).toMatchObject({
      changes: [{ action: 'created', before: null, after: STRIPE }],
      next: null,
    });
});

test('an entry of a file is shown, wins, and is read-only', async () => {
  const { store } = await withStripe();
  const inFile = { stripe: { verify: 'none' }, shop: { verify: 'none' } };
  const { service, put, send } = await openSetupApp({ store, inFile });
  expect((await send('GET', '')).body['sources']).toMatchObject([
    { name: 'shop', origin: 'file', entry: inFile.shop },
    { name: 'stripe', origin: 'file' },
    { name: 'stripe', origin: 'stored', problem: { code: 'hidden-by-file' } },
  ]);
  expect(await statusFor(service, 'any')).toBe(201);
  const refused = [
    await put('/sources/stripe', STRIPE),
    await put('/sources/shop/secrets', { secrets: [OLD] }),
    await send('DELETE', '/sources/shop'),
  ];
  expect(refused.map(({ body }) => body['code'])).toEqual(Array(3).fill('read-only-entry'));
  expect((await send('DELETE', '/sources/stripe')).body).toMatchObject({ outcome: 'deleted', warnings: [] });
});

test('a deleted subscription leaves no position', async () => {
  const { put, send, deliveries } = await openSetupApp();
  await put('/subscriptions/shop', {});
  expect(await deliveries.state('shop')).not.toBeNull();
  expect((await put('/subscriptions/shop', { space: 'acme' })).body['errors']).toMatchObject([{ pointer: '/space' }]);
  await send('DELETE', '/subscriptions/shop');
  expect(await deliveries.state('shop')).toBeNull();
});

test.each([
  ['https://hooks.slack.com/services/T0/B0/abc', 422],
  ['https://discord.com/api/webhooks/1/abc', 422],
  ['https://api.telegram.org/bot1:abc/sendMessage', 422],
  ['https://slack.com/api/chat.postMessage', 201],
])('a URL whose path is a secret is not stored in the clear: %s gets %i', async (url, status) => {
  const { put } = await openSetupApp();
  expect((await put('/subscriptions/chat', { push: { url } })).status).toBe(status);
});

test('a subscription with undelivered events is deleted only if their loss is accepted', async () => {
  const { put, send, deliveries } = await openSetupApp();
  await put('/subscriptions/shop', { from: 'beginning' });
  deliveries.save('17');
  expect((await send('DELETE', '/subscriptions/shop')).body).toMatchObject({
    status: 409,
    code: 'subscription-in-use',
  });
  expect((await send('DELETE', '/subscriptions/shop?dryRun=true')).body['warnings']).toContainEqual(
    expect.stringContaining('1 event is not delivered'),
  );
  expect(await deliveries.state('shop')).toMatchObject({ unread: 1 });
  expect((await send('DELETE', '/subscriptions/shop?acceptLoss=true')).body).toMatchObject({ outcome: 'deleted' });
});

const types = (...choices: string[]) => ({ where: { '/type': choices } });

describe('a warning explains', () => {
  test.each([
    ['sources', STRIPE, { ...STRIPE, dedupKey: 'body:/data/id' }, [/another dedupKey/]],
    ['sources', STRIPE, { ...STRIPE, space: 'acme' }, [/another space/]],
    ['sources', STRIPE, { ...STRIPE, hold: false }, [/no longer held/]],
    ['sources', STRIPE, { ...STRIPE, expectEvery: '1h' }, []],
    ['subscriptions', types('a', 'b'), types('a'), [/narrower/]],
    ['subscriptions', types('a'), {}, [/wider/]],
    ['subscriptions', types('a'), types('b'), [/narrower/, /wider/]],
    ['subscriptions', types('a', 'b'), types('b', 'a'), []],
    ['subscriptions', {}, { from: 'beginning' }, [/only for a new subscription/]],
    ['subscriptions', PUSH, {}, [/Nothing is pushed/]],
    ['subscriptions', PUSH, { push: { url: `${PUSH.push.url}/T01/abcdEFGHijklMNOP` } }, [/new URL/, /in the clear/]],
  ])('%s: %j to %j', async (kind, before, after, expected) => {
    const { put } = await openSetupApp();
    await put(`/${kind}/one`, before);
    const { warnings } = (await put(`/${kind}/one?dryRun=true`, after)).body;
    expect(warnings).toEqual(expected.map((pattern) => expect.stringMatching(pattern)));
  });

  test('another sender under the name of a deleted source', async () => {
    const { put, send } = await withStripe();
    await send('DELETE', '/sources/stripe');
    const { warnings } = (await put('/sources/stripe', { verify: { scheme: 'github' } })).body;
    expect(warnings).toContainEqual(expect.stringMatching(/^An earlier source with this name had another dedupKey/));
  });
});

describe('the key', () => {
  test('can be changed', async () => {
    const env = { SETUP_KEY_FILE: newKeyFile() };
    const { store } = await withStripe({ env });
    addSetupKey(env.SETUP_KEY_FILE);
    const { send } = await openSetupApp({ store, env });
    expect((await send('POST', '/rekey')).body).toEqual({ rekeyed: 1, locked: [] });
    writeFileSync(env.SETUP_KEY_FILE, readFileSync(env.SETUP_KEY_FILE, 'utf8').split('\n')[1] ?? '');
    expect(await statusFor((await openSetupApp({ store, env })).service, OLD)).toBe(201);
  });

  test('if it is another one, sources answer 503 until their secrets are entered again', async () => {
    const { store } = await withStripe();
    const { service, send, put } = await openSetupApp({ store });
    const again = expect.stringContaining('all secrets must be entered again');
    expect((await sendEvent(service, OLD)).json()).toMatchObject({ status: 503, detail: again });
    expect((await send('GET', '')).body['problems']).toEqual([again]);
    expect((await put('/sources/stripe', { ...STRIPE, hold: true })).body).toMatchObject({
      status: 409,
      detail: again,
    });
    await put('/sources/stripe/secrets', { secrets: [OLD] });
    expect(await statusFor(service, OLD)).toBe(201);
    expect((await send('GET', '')).body['problems']).toEqual([]);
  });

  test.each(['', '/nowhere/setup.key'])(
    'without it (%j), nothing can be stored, and the list says why',
    async (path) => {
      const { store } = await withStripe();
      const { service, send, put } = await openSetupApp({ store, env: { SETUP_KEY_FILE: path } });
      expect((await send('GET', '')).body).toMatchObject({ available: false, unavailable: { reason: 'no-key' } });
      expect((await put('/sources/other', STRIPE)).body['code']).toBe('setup-key-missing');
      expect(await statusFor(service, OLD)).toBe(503);
    },
  );
});

describe('without its store', () => {
  test('an instance starts from the copy, and turns no unknown source away for good', async () => {
    const [env, folder] = [{ SETUP_KEY_FILE: newKeyFile() }, temporaryFolder('holding')];
    writeFileSync(join(folder, 'holding.json'), '');
    await withStripe({ env, files: new FolderStore(folder) });
    const store = Object.assign(new MemorySetupStore(), { isAway: true });
    const { service } = await openSetupApp({ env, store, files: new FolderStore(folder) });
    expect([await statusFor(service, OLD), await statusFor(service, NEW)]).toEqual([201, 401]);
    expect((await service.post('{}', {}, '/v1/sources/newer')).statusCode).toBe(503);
    store.isAway = false;
    expect((await service.post('{}', {}, '/v1/sources/newer')).statusCode).toBe(404);
  });

  test('entries outlive a store that comes back empty, and the next change writes them back', async () => {
    const { service, store, send, put } = await withStripe();
    store.snapshot = { stamp: '', records: {} };
    expect((await send('GET', '')).body['problems']).toEqual([expect.stringMatching(/^Redis has lost/)]);
    expect(await statusFor(service, OLD)).toBe(201);
    await put('/subscriptions/shop', {});
    expect(Object.keys(store.snapshot.records)).toEqual(['sources/stripe', 'subscriptions/shop']);
  });
});
