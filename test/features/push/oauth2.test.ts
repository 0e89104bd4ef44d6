// A push with OAuth 2, from its configuration to the token URL and the endpoint.
import { lookup } from 'node:dns';
import type { ServerResponse } from 'node:http';
import { expect, test, vi } from 'vitest';
import { urlOf } from '../../../src/http/app.ts';
import type { Endpoint } from '../../../src/features/push-request/read-endpoints.ts';
import { ServiceChannels } from '../../../src/push/service-channel.ts';
import { SharedToken, sharingThrough } from '../../../src/push/shared-token.ts';
import { storedEndpoints } from '../../../src/push/stored-entries.ts';
import { tokenSource } from '../../../src/push/token-request.ts';
import { readSubscriptions } from '../../../src/features/delivery/subscription-file.ts';
import { localTokenSlots, type SwapToken } from '../../../src/features/delivery/token-slots.ts';
import { MemoryDeliveries } from '../../support/memory-deliveries.ts';
import { endpointOf, startEndpoint, startWorker } from '../../support/push.ts';
import { openSetupApp } from '../../support/setup-app.ts';
import { createTestApp } from '../../support/test-app.ts';

const SECRET = 'the client+secret:ä';
const withOAuth = (url: string, oauth2: object, push = {}): Endpoint =>
  endpointOf(
    { url, timeoutSeconds: 300, oauth2: { clientId: 'items', secretFile: 'client', ...oauth2 }, ...push },
    { client: SECRET },
  );

async function ask(endpoint: Endpoint) {
  const source = tokenSource(endpoint, endpoint.oauth2!, { lookup, proxy: null }, null);
  return source.ask().finally(source.close);
}

test('after a 401 the item is sent with a new token, and the history shows neither token', async () => {
  const deliveries = new MemoryDeliveries();
  const configs = readSubscriptions('{"subscriptions":{"erp":{"from":"beginning"}}}');
  await using service = await createTestApp({
    subscriptions: { subscriptionConfigs: () => configs, deliveries, pushMark: null },
  });
  const settled: string[] = [];
  service.app.server.on('request', (request) => request.on('data', (chunk) => settled.push(String(chunk))));
  await service.app.listen({ host: '127.0.0.1', port: 0 });
  const tokens = ['x', 'y'].map((end) => `made-up-token-${end.repeat(6_000)}`);
  using login = await startEndpoint((response, _, n) => response.end(`{"access_token":"${tokens[n - 1]}"}`));
  using erp = await startEndpoint((response, { headers }, n) =>
    response.writeHead(n === 1 ? 401 : 200).end(`you sent ${headers.authorization?.slice(0, 60)}`),
  );
  deliveries.save('{"order":1}');
  await using _ = startWorker(urlOf(service.app), 'erp', withOAuth(erp.url, { url: login.url, scope: 'a b' }));
  await expect.poll(() => deliveries.state('erp')).toMatchObject({ done: 1 });
  expect(erp.received.map(({ headers }) => headers.authorization)).toEqual(tokens.map((token) => `Bearer ${token}`));
  expect(login.received[0]?.headers.authorization).toBe(`Basic ${btoa('items:the%20client%2Bsecret%3A%C3%A4')}`);
  expect(String(login.received[0]?.body)).toBe('grant_type=client_credentials&scope=a+b');
  expect(settled.join('')).toContain('you sent Bearer (withheld)');
});

test('processes share a token through an instance, which cannot read it', async () => {
  const swapToken = vi.fn<SwapToken>(localTokenSlots());
  await using service = await createTestApp({
    subscriptions: {
      subscriptionConfigs: () => new Map(),
      deliveries: new MemoryDeliveries(),
      pushMark: null,
      swapToken,
    },
  });
  await service.app.listen({ host: '127.0.0.1', port: 0 });
  const channels = new ServiceChannels(urlOf(service.app), undefined);
  const endpoint = withOAuth('https://erp.example', { url: 'https://login.example' });
  const tokenOf = (token: string) => {
    const source = { ask: async () => ({ token, lifetimeMs: 3_600_000 }), close: () => {} };
    return new SharedToken(
      endpoint,
      source,
      sharingThrough((swap) => vi.waitFor(() => channels.swapToken(swap), 60_000)),
    ).next(false);
  };
  const tokens = [await tokenOf('first-token'), await tokenOf('second-token')];
  channels.close();
  expect(tokens).toMatchObject([{ token: 'first-token' }, { token: 'first-token' }]);
  const seen = swapToken.mock.calls.map(([{ next }]) => next + Buffer.from(next, 'base64url').toString());
  expect(seen.join()).not.toContain('first-token');
});

test('the credentials can be in the form, beside other parameters', async () => {
  using login = await startEndpoint((response) => response.end('{"access_token":"a","expires_in":"90"}'));
  const oauth2 = { url: login.url, credentialsIn: 'body', parameters: { audience: 'erp' } };
  expect(await ask(withOAuth(login.url, oauth2))).toEqual({ token: 'a', lifetimeMs: 90_000 });
  const form = Object.fromEntries(new URLSearchParams(String(login.received[0]?.body)));
  expect(form).toEqual({
    grant_type: 'client_credentials',
    audience: 'erp',
    client_id: 'items',
    client_secret: SECRET,
  });
  expect(login.received[0]?.headers).not.toHaveProperty('authorization');
});

test.each([undefined, null, 0, '0', '', -1, 'never'])(
  'a token with expires_in %j counts for an hour',
  async (seconds) => {
    using login = await startEndpoint((response) =>
      response.end(JSON.stringify({ access_token: 'a', expires_in: seconds })),
    );
    expect(await ask(withOAuth(login.url, { url: login.url }))).toEqual({ token: 'a', lifetimeMs: 3_600_000 });
  },
);

test.each([
  [401, `{"error":"invalid_client","error_description":"${SECRET}"}`, /^status 401, invalid_client: \(withheld\)$/],
  [400, `<h1>Wrong:\n${encodeURIComponent(SECRET)}</h1>`, /^status 400, Wrong: \(withheld\)$/],
  [400, '{"errors":[{"message":"It has expired. Trace ID: 17"}]}', /^status 400, It has expired\.$/],
  [200, '{"accessToken":"abc","message":"Welcome"}', /no usable access_token, Welcome$/],
  [500, 'x'.repeat(9_000), /^status 500, x{250}$/],
  [302, '{"access_token":"a"}', /^status 302$/],
  [200, '{"access_token":"a\\r\\nX-Evil: 1"}', /no usable access_token/],
  [200, `{"access_token":"${'a'.repeat(70_000)}"}`, /no usable access_token/],
  [200, 'null', /no usable access_token/],
])('response %# of the token URL gives no token', async (status, body, reason) => {
  const answer = (response: ServerResponse) => response.writeHead(status, { location: '/other' }).end(body);
  using login = await startEndpoint(answer);
  expect(await ask(withOAuth(login.url, { url: login.url }))).toMatchObject({ reason: expect.stringMatching(reason) });
  expect(login.received).toHaveLength(1);
});

test('a token URL at an address that is not allowed gets no request', async () => {
  using login = await startEndpoint();
  const inFile = withOAuth(login.url, { url: login.url }, { allow: [] });
  const stored = { ...withOAuth(login.url, { url: login.url }), tokenRules: { allow: [], allowsLoopback: true } };
  for (const endpoint of [inFile, stored])
    expect(await ask(endpoint)).toMatchObject({ reason: expect.stringContaining('is not allowed: 127.0.0.1') });
  expect(login.received).toEqual([]);
});

test.each([
  [{ url: 'https://login.example/{id}' }, {}, 'or placeholder'],
  [{ url: 'https://login.example/?client_secret=a' }, {}, 'without user, password, token'],
  [{ url: 'https://login.example', parameters: { client_secret: 'a' } }, {}, 'a parameter that the service sets'],
  [{ url: 'https://login.example' }, { authorizationFile: 'client' }, 'sets the header Authorization itself'],
])('names mistake %#', (oauth2, push, message) => {
  expect(() => withOAuth('https://erp.example', oauth2, push)).toThrow(message);
});

const entryWith = (tokenUrl: string, url = 'https://erp.example', more = {}) => ({
  push: { url, oauth2: { url: tokenUrl, clientId: 'items', ...more } },
});

test('a stored client secret is never shown, and does not follow either URL to another server', async () => {
  const { put, send, setup, store } = await openSetupApp();
  const [path, tokenUrl] = ['/subscriptions/erp', 'https://login.example/a/token'];
  const endpoint = (targets: string[] = []) =>
    storedEndpoints(setup.known.entries, { signers: new Map(), targets, allowsLoopback: false }).get('erp');
  const moved = [entryWith('https://login.example/b/token'), entryWith(tokenUrl, 'https://other.example')];
  for (const entry of moved) {
    expect((await put(path, entryWith(tokenUrl))).body).toMatchObject({ problem: { code: 'secret-missing' } });
    expect(endpoint()).toEqual({ mistake: expect.stringContaining('no client secret') });
    const set = await put(`${path}/secrets`, { clientSecret: SECRET });
    expect(set.body).toMatchObject({ problem: null, secrets: { hasClientSecret: true } });
    await put(path, entryWith(tokenUrl, 'https://erp.example/v2', { scope: 'a' }));
    expect(endpoint()).toMatchObject({ clientSecret: SECRET, tokenRules: { stored: { allowsPublic: true } } });
    expect(endpoint(['erp.example'])).toEqual({ mistake: expect.stringContaining('Its token URL is not allowed') });
    const seen = [set, await send('GET', ''), await send('GET', '/history'), store.snapshot];
    expect(JSON.stringify(seen)).not.toContain('client+secret');
    const { body } = await put(path, entry);
    expect(body['warnings']).toContainEqual(expect.stringContaining('client secret is discarded'));
    expect(setup.known.find('subscriptions', 'erp')?.secrets).not.toHaveProperty('clientSecret');
  }
});

test('a stored push cannot name a file, or a token URL that PUSH_TARGETS does not allow', async () => {
  const { put } = await openSetupApp({ env: { PUSH_TARGETS: 'erp.example' } });
  const errorsOf = async (entry: object) => (await put('/subscriptions/erp', entry)).body['errors'];
  expect(await errorsOf(entryWith('https://login.example'))).toMatchObject([{ pointer: '/push/oauth2/url' }]);
  const withFile = entryWith('https://erp.example', undefined, { secretFile: 'setup.key' });
  expect(await errorsOf(withFile)).toMatchObject([{ pointer: '/push/oauth2/secretFile' }]);
});
