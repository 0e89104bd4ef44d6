// Who may set up, and what a stored entry may not do. No test here opens a connection.
import { describe, expect, test } from 'vitest';
import { createKey, EMPTY_KEY_FILE, SCOPES } from '../../../../src/features/auth/key-file.ts';
import { Keyring } from '../../../../src/features/auth/keyring.ts';
import { SETUP_BODY } from '../../../../src/http/routes/setup/setup-routes.ts';
import { storedEndpoints } from '../../../../src/push/stored-entries.ts';
import { refusal as refusalOfPush } from '../../../../src/push/address-check.ts';
import { MAX_STORED_LENGTH } from '../../../../src/features/setup/entry-rules.ts';
import { rulesFor } from '../../../../src/features/setup/push-targets.ts';
import { mayConnect } from '../../../../src/features/delivery/endpoint-address.ts';
import { openSetupApp } from '../../../support/setup-app.ts';

const pushTo = (url: string, more = {}) => ({ push: { url, ...more } });
const SHOP = pushTo('https://shop.example/hooks');

describe('with API keys', () => {
  const NOW = new Date();
  const keyWith = (more: object, file = EMPTY_KEY_FILE) =>
    createKey(file, { client: 'admin', scopes: ['setup'], expiresAt: null, ...more }, NOW);

  test('only the scope setup may, from anywhere, and the history names its client', async () => {
    const others = keyWith({ client: 'others', scopes: SCOPES });
    const admin = keyWith({}, others.file);
    const keyring = new Keyring(admin.file);
    const callerOf = (authorization?: string) => keyring.callerOf(authorization, Date.now());
    const keys = { areRequired: () => true, isStillValid: () => true, callerOf };
    const { put, send } = await openSetupApp({ deps: { keys } });
    const as = ({ key }: typeof admin) => ({ authorization: `Bearer ${key}`, host: 'items.example' });
    expect((await put('/subscriptions/shop', SHOP)).status).toBe(401);
    expect((await put('/subscriptions/shop', SHOP, as(others))).status).toBe(403);
    for (const path of ['', '/history', '/sealed', '/subscriptions/shop'])
      expect((await send('GET', path, undefined, as(others))).status, path).toBe(403);
    expect((await put('/subscriptions/shop', SHOP, as(admin))).status).toBe(201);
    expect((await send('GET', '/history', undefined, as(admin))).body['changes']).toMatchObject([
      { by: 'admin', keyId: admin.record.id },
    ]);
  });

  test.each([{ space: 'acme' }, { subscriptions: ['shop'] }])('a key with %j cannot have it', (more) => {
    expect(() => keyWith(more)).toThrow('only for keys without a space');
  });
});

describe('without API keys', () => {
  const OPEN = { corsOrigins: '*', allowedHosts: ['*'] } as const;

  test.each([
    {},
    { host: '127.0.0.1:8080', 'x-forwarded-for': '127.0.0.1', 'x-forwarded-proto': 'http' },
    { host: '[::1]:8080' },
    { host: 'localhost:8080', origin: 'http://localhost:8080', 'sec-fetch-site': 'same-origin' },
  ])('it works at localhost: %j', async (headers) => {
    const { put } = await openSetupApp({ deps: OPEN });
    expect((await put('/subscriptions/shop', SHOP, headers)).status).toBe(201);
  });

  test.each([
    { host: 'tunnel.example' },
    { host: 'localhost.tunnel.example' },
    { host: '192.168.1.5:8080' },
    { origin: 'https://other.example' },
    { origin: 'null' },
    { host: 'localhost:8080', origin: 'http://localhost:3000' },
    { 'sec-fetch-site': 'cross-site' },
    { 'sec-fetch-site': 'same-site' },
    { 'x-forwarded-host': 'tunnel.example' },
    { 'x-forwarded-for': '203.0.113.9' },
    { 'x-forwarded-for': '172.18.0.1' },
    { 'x-forwarded-for': '127.0.0.1', 'x-forwarded-before': '203.0.113.9' },
    { forwarded: 'for=203.0.113.9' },
    { 'cf-connecting-ip': '203.0.113.9' },
    { 'item-integration-push': 'mark' },
  ])('not with %j, which sees no entry either', async (headers) => {
    const { put, send } = await openSetupApp({ deps: OPEN, inFile: { shop: { verify: 'none' } } });
    const answers = [
      await put('/subscriptions/shop', SHOP, headers),
      await put('/sources/shop/secrets', {}, headers),
      await send('DELETE', '/sources/shop', undefined, headers),
      await send('POST', '/rekey', undefined, headers),
      ...(await Promise.all(['/history', '/sealed', '/sources/shop'].map((at) => send('GET', at, undefined, headers)))),
    ];
    expect(answers.map(({ status }) => status)).toEqual(Array(7).fill(403));
    expect((await send('GET', '', undefined, headers)).body).toMatchObject({
      unavailable: { reason: 'not-local', detail: expect.stringContaining('--scopes setup') },
      sources: [],
    });
  });

  test.each([
    [{ HOST: '0.0.0.0', PUBLISH: '127.0.0.1' }, '172.18.0.1', 201],
    [{ HOST: '0.0.0.0', PUBLISH: '127.0.0.1' }, '203.0.113.9', 403],
    [{ HOST: '0.0.0.0', PUBLISH: '0.0.0.0', AUTH: 'off' }, '172.18.0.1', 403],
    [{ HOST: '0.0.0.0', AUTH: 'off' }, '127.0.0.1', 403],
  ])('with %j, a client at %s gets %i', async (env, address, status) => {
    const { put } = await openSetupApp({ env });
    expect((await put('/subscriptions/shop', SHOP, { 'x-forwarded-for': address })).status).toBe(status);
  });
});

test('a stored entry names no file and no network', async () => {
  const { put } = await openSetupApp();
  const ofPush = ['urlFile', 'secretFile', 'authorizationFile', 'caFile', 'certFile', 'keyFile'];
  const cases = [
    ...ofPush.map((field) => ['subscriptions', pushTo(SHOP.push.url, { [field]: 'x' }), `/push/${field}`] as const),
    ['subscriptions', pushTo(SHOP.push.url, { headerFiles: { a: 'x' } }), '/push/headerFiles'],
    ['subscriptions', pushTo(SHOP.push.url, { allow: ['10.0.0.0/8'] }), '/push/allow'],
    ['sources', { verify: { scheme: 'stripe', secretFile: 'x' } }, '/verify/secretFile'],
    ['sources', { response: { secretFile: 'x' } }, '/response/secretFile'],
    ['sources', { checks: [{ secretFile: 'x' }] }, '/checks/0/secretFile'],
  ] as const;
  for (const [kind, entry, pointer] of cases)
    expect((await put(`/${kind}/one`, entry)).body['errors'], pointer).toMatchObject([{ pointer }]);
});

/** Those of the addresses that `private:n8n` allows for this URL. */
const allowed = (text: string, addresses: string): string[] =>
  addresses.split(' ').filter((one) => mayConnect(one, new URL(text), rulesFor(new URL(text), ['private:n8n'], true)));

describe('PUSH_TARGETS', () => {
  test.each([
    ['', 'https://shop.example/', true],
    ['', 'http://shop.example/', false],
    ['', 'https://10.2.0.5/', false],
    ['', 'http://localhost:3000/', false],
    ['', 'https://[::ffff:127.0.0.1]/', false],
    ['loopback', 'http://localhost:3000/', true],
    ['loopback', 'https://shop.example/', true],
    ['10.2.0.0/16', 'http://10.2.0.5/', true],
    ['10.2.0.0/16', 'http://10.3.0.5/', false],
    ['0.0.0.0/0', 'http://169.254.0.1/', false],
    ['hooks.example,*.shop.example', 'https://eu.shop.example/', true],
    ['hooks.example,*.shop.example', 'https://myshop.example/', false],
    ['hooks.example', 'https://hooks.example.other.example/', false],
    ['handler', 'http://handler:3000/', false],
    ['private:handler', 'http://Handler:3000/', true],
    ['private:handler', 'http://other:3000/', false],
    ['private:handler', 'http://10.2.0.5/', false],
    ['private:handler', 'https://shop.example/', true],
    ['private:localhost', 'http://localhost:3000/', false],
  ])('%j and %s, in the entry or as a secret: %s', async (PUSH_TARGETS, url, isAllowed) => {
    const { put } = await openSetupApp({ env: { PUSH_TARGETS } });
    await put('/subscriptions/secret', { push: {} });
    const answers = [
      await put('/subscriptions/plain', pushTo(url)),
      await put('/subscriptions/secret/secrets', { url }),
    ];
    const refusal = { status: 422, body: { detail: expect.stringContaining('PUSH_TARGETS') } };
    expect(answers).toMatchObject(isAllowed ? [{ status: 201 }, { status: 200 }] : [refusal, refusal]);
  });

  test.each([
    ['', 'http://n8n:5678/', 'private:n8n'],
    ['n8n', 'http://n8n:5678/', 'private:n8n'],
    ['hooks.example,private:other', 'https://n8n/', 'hooks.example,private:other,private:n8n'],
    ['hooks.example', 'https://shop.example/', 'hooks.example,shop.example'],
    ['hooks.example', 'https://8.8.8.8/', 'hooks.example,8.8.8.8'],
    ['', 'http://10.2.0.5/', '10.2.0.5'],
    ['', 'http://[fd12::5]/', 'fd12::5'],
    ['', 'http://localhost:3000/', 'loopback'],
    ['', 'http://169.254.0.1/', undefined],
    ['', 'http://8.8.8.8/', undefined],
  ])('with %j, the refusal of %s names the host and prints a line that works: %s', async (targets, url, line) => {
    const answerWith = async (PUSH_TARGETS: string) =>
      (await openSetupApp({ env: { PUSH_TARGETS } })).put('/subscriptions/plain', pushTo(url));
    const detail = String((await answerWith(targets)).body['detail']);
    expect(detail).toContain(new URL(url).hostname);
    expect(/PUSH_TARGETS=(\S+)/.exec(detail)?.[1]).toBe(line);
    expect((await answerWith(line ?? targets)).status).toBe(line === undefined ? 422 : 201);
  });

  test('private:NAME allows that name at any private address, and at no other one without TLS', () => {
    const inside = '10.2.0.5 172.27.0.3 192.168.64.2 100.64.0.7 fd12::5 ::ffff:10.2.0.5';
    expect(allowed('http://n8n', inside)).toEqual(inside.split(' '));
    expect(allowed('http://n8n', '127.0.0.1 ::1 169.254.0.1 fe80::1 100.100.100.200 fd00:ec2::254 8.8.8.8')).toEqual(
      [],
    );
    expect(allowed('https://n8n.example', `${inside} 8.8.8.8`)).toEqual(['8.8.8.8']);
  });

  test.each([
    ['http://n8n', '172.27.0.3', /: 172\.27\.0\.3\. .* PUSH_TARGETS=private:n8n /],
    ['https://n8n', '169.254.0.1', /: 169\.254\.0\.1\. .*no setting/],
    ['http://n8n', '127.0.0.1', /: 127\.0\.0\.1\. .*no setting/],
  ])('the error of a push to %s at %s names the address and the fix, and no other entry', (text, address, said) => {
    const url = new URL(text);
    const { message } = refusalOfPush(address, { url, ...rulesFor(url, ['private:secret'], false) });
    expect(message).toMatch(said);
    expect(message).not.toContain('secret');
  });

  test('a name that is not listed may resolve only into a listed range', () => {
    const url = new URL('https://other.example');
    const rules = rulesFor(url, ['hooks.example', '10.2.0.0/16'], false);
    expect(['10.2.0.5', '10.3.0.5', '8.8.8.8'].map((one) => mayConnect(one, url, rules))).toEqual([true, false, false]);
  });

  test('the push workers hold a stored address against their own list', async () => {
    const { put, setup } = await openSetupApp();
    await put('/subscriptions/shop', SHOP);
    const rules = { signers: new Map(), targets: ['hooks.example'], allowsLoopback: false };
    expect(storedEndpoints(setup.known.entries, rules).get('shop')).toEqual({
      mistake: expect.stringContaining('PUSH_TARGETS'),
    });
  });
});

describe('credentials', () => {
  const CREDENTIALS = { authorization: 'Bearer of-the-shop', headers: { 'X-Key': 'key-of-the-shop' } };
  const RULES = { signers: new Map(), targets: [], allowsLoopback: false };

  test.each([
    ['https://shop.example/other', { authorization: 'Bearer of-the-shop', 'x-key': 'key-of-the-shop' }],
    ['https://other.example/hooks', {}],
    ['https://shop.example:8443/hooks', {}],
  ])('go only to their host: %s', async (url, headers) => {
    const { put, setup } = await openSetupApp();
    await put('/subscriptions/plain', SHOP);
    await put('/subscriptions/plain/secrets', CREDENTIALS);
    await put('/subscriptions/secret', { push: {} });
    await put('/subscriptions/secret/secrets', { ...SHOP.push, ...CREDENTIALS });
    const changes = [
      await put('/subscriptions/plain', pushTo(url)),
      await put('/subscriptions/secret/secrets', { url }),
    ];
    for (const { body } of changes) expect(/are discarded/.test(String(body['warnings']))).toBe(!('x-key' in headers));
    const endpoints = [...storedEndpoints(setup.known.entries, RULES).values()];
    expect(endpoints.map((one) => 'headers' in one && one.headers)).toEqual([headers, headers]);
  });

  test('need an address, and set no header of the service', async () => {
    const { put } = await openSetupApp();
    await put('/subscriptions/shop', { push: {} });
    expect((await put('/subscriptions/shop/secrets', CREDENTIALS)).status).toBe(422);
    expect((await put('/subscriptions/shop/secrets', { ...SHOP.push, headers: { Host: 'x' } })).body['errors']).toEqual(
      [{ pointer: '/headers/Host', detail: 'is a header that the service sets' }],
    );
  });

  test('the secret of a source does not outlive its scheme, and signs no push', async () => {
    const { put } = await openSetupApp();
    const secrets = [`whsec_${'a'.repeat(32)}`];
    await put('/sources/shop', { verify: { scheme: 'stripe' } });
    await put('/sources/shop/secrets', { secrets });
    await put('/subscriptions/shop', SHOP);
    expect((await put('/subscriptions/shop/secrets', { secrets })).body['detail']).toMatch('has the same secret');
    const changed = await put('/sources/shop', { verify: { scheme: 'token', in: 'header:x-token' } });
    expect(changed.body).toMatchObject({ secrets: { count: 0 }, problem: { code: 'secret-missing' } });
  });

  test('whoever changes the address in the store stops the push', async () => {
    const { put, setup, store } = await openSetupApp();
    await put('/subscriptions/shop', pushTo(SHOP.push.url, { as: 'original' }));
    const record = String(store.snapshot.records['subscriptions/shop']).replace('shop.example', 'other.example');
    store.snapshot = { stamp: 'changed', records: { 'subscriptions/shop': record } };
    await setup.known.refresh();
    expect(storedEndpoints(setup.known.entries, RULES).get('shop')).toEqual({
      mistake: expect.stringContaining('cannot be decrypted'),
    });
  });
});

const withKilobytes = (count: number) => ({ where: { '/a': Array<string>(count).fill('a'.repeat(997)) } });

describe('the size of the configuration', () => {
  test.each([
    [413, `at most ${SETUP_BODY.maxBytes} bytes`, withKilobytes(66)],
    [422, `at most ${SETUP_BODY.maxValues} values`, { sources: Array(SETUP_BODY.maxValues).fill(0) }],
  ])('a body gets %i, which says "%s"', async (status, limit, entry) => {
    const { put } = await openSetupApp();
    const body = { detail: expect.stringContaining(limit) };
    expect(await put('/subscriptions/shop', entry)).toMatchObject({ status, body });
  });

  test('has a limit for all entries together, and their history comes in short pages', async () => {
    const { put, send } = await openSetupApp();
    let count = 0;
    while (count < 70 && (await put(`/subscriptions/s${count}`, withKilobytes(64))).status === 201) count++;
    expect(count).toBeGreaterThan(60);
    const body = { detail: expect.stringContaining(`at most ${MAX_STORED_LENGTH} characters together`) };
    expect(await put('/subscriptions/more', withKilobytes(64))).toMatchObject({ status: 422, body });
    expect((await put('/subscriptions/s0', withKilobytes(63))).status).toBe(200);

    const pages: number[] = [];
    for (let query: string | null = ''; query !== null;) {
      const page = (await send('GET', `/history?limit=100${query}`)).body as { changes: []; nextCursor: string | null };
      pages.push(page.changes.length);
      query = page.nextCursor && `&cursor=${page.nextCursor}`;
    }
    expect([pages.length > 1, pages.reduce((sum, length) => sum + length)]).toEqual([true, count + 1]);
  });
});
