// The request that an attempt shows: what the push workers send, and no secret.
import { describe, expect, test, vi } from 'vitest';
import type { SentRequest } from '../../../client/index.ts';
import { pulledOriginalOf } from '../../../src/http/routes/subscriptions/pulled-original.ts';
import { type Item, itemJson } from '../../../src/model/item.ts';
import type { Prepared } from '../../../src/features/push-request/outgoing-request.ts';
import type { PulledItem } from '../../../src/features/push-request/pulled-items.ts';
import { requestWriter } from '../../../src/features/push-request/request-writer.ts';
import { type PastAttempt, sentRequestOf } from '../../../src/features/push-request/sent-request.ts';
import { HIDDEN } from '../../../src/features/push-request/written-secrets.ts';
import { withoutCredentials } from '../../../src/push/withhold.ts';
import { atOnce } from '../../../src/lib/slices.ts';
import { requestDigestOf } from '../../../src/features/delivery/request-digest.ts';
import { type SubscriptionConfig, readSubscriptions } from '../../../src/features/delivery/subscription-file.ts';
import { itemWith } from '../../support/own-body.ts';
import { endpointOf } from '../../support/push.ts';
import { HOST, NAMES, NOW_MS, requestTo, senderSources, sentBy } from '../../support/senders.ts';
import { sharedTestApp } from '../../support/test-app.ts';

const URL_OF = 'https://a.example';
const sources = senderSources();
const service = await sharedTestApp({ sources, allowedHosts: [HOST] });

const pulled = (item: Item): PulledItem => ({
  ...item.details,
  id: item.id,
  source: item.source,
  json: Buffer.from(itemJson(item)),
  original: pulledOriginalOf(item, sources),
});
const ORDER = pulled(itemWith({ order: 'A 1/2', name: 'Zoë' }));

function shown(given: object, attempt: Partial<PastAttempt> = {}, more: object = {}): SentRequest {
  const subscriptions = { a: { ...more, push: { secretFile: 'a.secret', ...given } } };
  const subscription = readSubscriptions(JSON.stringify({ subscriptions })).get('a') as SubscriptionConfig;
  const steps = sentRequestOf(subscription, subscription.push as NonNullable<SubscriptionConfig['push']>, {
    item: ORDER,
    startedMs: NOW_MS,
    digest: null,
    consoleOrigin: null,
    hasMark: true,
    secretUrl: null,
    maySeeConfiguration: true,
    ...attempt,
  });
  const { request, ...rest } = atOnce(steps);
  return { ...rest, request: request && { ...request, body: request.body?.toString() ?? null } };
}

/** What a push worker sends. */
function sent(push: object, files = {}, item = ORDER): Prepared {
  const signerOf = () => sources.get(item.source)?.signer ?? null;
  const { needsOriginal, write } = requestWriter(endpointOf(push, files), { mark: 'own mark', signerOf });
  const { original: _original, ...alone } = item;
  return write(needsOriginal ? item : alone, { nowMs: NOW_MS }) as Prepared;
}

const headersIn = ({ request }: SentRequest): Record<string, string> =>
  Object.fromEntries(request?.headers.map(({ name, value }) => [name.toLowerCase(), value]) ?? []);
const SIGNED = { 'webhook-signature': HIDDEN, 'item-integration-push': HIDDEN };

test.each([
  {},
  { method: 'DELETE', url: `${URL_OF}/orders/{body:/order}/notes?id={id}` },
  { method: 'PUT', headers: { 'X-Order': 'no. {body:/order}' }, body: { text: 'Hello {body:/name}' } },
  { as: 'slack', body: { text: '<{body:/name}>' } },
  { as: 'original' },
])('it is what a worker sends with %j', (given) => {
  const push = { url: `${URL_OF}/hooks`, ...given };
  const { method, url, headers, body } = sent(push);
  expect(shown(push).request).toMatchObject({ method, url: url.href, body: body.toString() });
  expect(headersIn(shown(push))).toEqual({ ...headers, ...SIGNED });
});

/** Matches the text with anything in place of what is hidden. */
function asPattern(text = ''): RegExp {
  const parts = text.split(HIDDEN).map((part) => RegExp.escape(part));
  return new RegExp(`^${parts.join('[^"&]+')}$`);
}

test.each(NAMES)('an original request of %s shows no signature or password that was made for it', async (name) => {
  using _ = vi.spyOn(Date, 'now').mockReturnValue(NOW_MS);
  expect((await service.app.inject(requestTo(name, sentBy(name)))).statusCode).toBeLessThan(300);
  const item = pulled((await service.items.store.list('desc', 1)).items[0] as Item);
  const push = { url: `${URL_OF}/hooks`, as: 'original', secretFile: undefined };
  const real = sent(push, {}, item);
  const made = shown(push, { item });

  expect(real.url.href).toMatch(asPattern(made.request?.url));
  expect(real.body.toString()).toMatch(asPattern(made.request?.body ?? undefined));
  const headers = headersIn(made);
  const visible = Object.entries(headers).filter(([, value]) => value !== HIDDEN);
  expect(Object.keys(headers)).toEqual(Object.keys(real.headers));
  expect(real.headers).toMatchObject(Object.fromEntries(visible));
  // One is our mark. The service cannot sign for a sender with a private key, and a client state stays in the body.
  const isSigned = real.unsigned === null && item.original?.ways.some(({ kind }) => kind !== 'client-state') === true;
  expect(JSON.stringify(made.request).split(HIDDEN).length - 1 > 1).toBe(isSigned);
});

const inResponse = (push: object, text: string): string =>
  withoutCredentials(text, requestWriter(endpointOf(push), { mark: null, signerOf: () => null }).credentialsWith([]));

describe('secrets', () => {
  test('headers from files, and those that are named like a credential', () => {
    const push = {
      url: URL_OF,
      authorizationFile: 'login',
      headerFiles: { 'X-Tenant': 'tenant' },
      headers: { 'X-Token': 'abc-{id}', Title: '{body:/name}' },
    };
    const hidden = { authorization: HIDDEN, 'x-tenant': HIDDEN, 'x-token': HIDDEN };
    expect(headersIn(shown(push))).toMatchObject({ ...hidden, title: 'Zoë' });
  });

  test('the token of OAuth 2', () => {
    const push = { url: URL_OF, oauth2: { url: `${URL_OF}/token`, clientId: 'a', secretFile: 'client' } };
    const made = shown(push, { digest: requestDigestOf(endpointOf(push, { client: 'private' })) });
    expect(made.configuration).toBe('same');
    expect(headersIn(made)['authorization']).toBe(HIDDEN);
  });

  test.each([
    ['/services/T0A1/xoxb/{id}', `/services/${HIDDEN}/${HIDDEN}/5-0-0`],
    ['/hooks?dDBrZW4xMg==&dDBrZW4xMjM=', `/hooks?${HIDDEN}&${HIDDEN}`],
    ['/v2/{body:/order}/k3y{id}/notes', `/v2/A%201%2F2/${HIDDEN}/${HIDDEN}`],
    ['/hooks/?code=abc&id={id}&mixed=abc{id}&abc123', `/hooks/?code=${HIDDEN}&id=5-0-0&mixed=${HIDDEN}&${HIDDEN}`],
  ])('the URL %s is shown as %s', (path, expected) => {
    expect(shown({ url: URL_OF + path }).request?.url).toBe(URL_OF + expected);
  });

  test.each([null, 'https://me:pass@topic.example/word'])('a URL that is a secret: %s', (secretUrl) => {
    const made = shown({ urlFile: 'url' }, { secretUrl });
    expect(made.request?.url).toBe(HIDDEN);
    expect(headersIn(made)['authorization']).toBe(secretUrl === null ? undefined : HIDDEN);
    expect(made.notes.join()).toMatch(secretUrl === null ? /Only the push workers can read/ : /^$/);
  });

  test('fields of the body that are named like a credential', () => {
    const body = { token: 'abc', to: [{ apiKey: 123 }], secret: { value: 'abc' }, text: '{body:/name}' };
    const expected = { token: HIDDEN, to: [{ apiKey: HIDDEN }], secret: HIDDEN, text: 'Zoë' };
    expect(shown({ url: URL_OF, body }).request?.body).toBe(JSON.stringify(expected));
  });

  const TOKEN = 'azG7x81Kq9';

  test.each([
    { url: `${URL_OF}/hooks/${TOKEN}`, body: { again: TOKEN, name: '{body:/name}' } },
    { url: `${URL_OF}/a1{id}${TOKEN}` },
    { url: `${URL_OF}/?${TOKEN}==` },
    { headers: { 'X-Token': `Bearer ${TOKEN}{id}` } },
    { headers: { Click: `https://b.example/?token=${TOKEN}` } },
    { body: { auth: { value: TOKEN }, name: '{body:/name}' } },
    { body: { a: '{body:/token}', name: '{body:/name}' }, defaults: { 'body:/token': TOKEN } },
    { body: `user[password]=${TOKEN}&name={body:/name}` },
    { body: `next=/a?token=${TOKEN}&name={body:/name}` },
    { body: `data={ "apiKey": "${TOKEN}", "name": "{body:/name}" }` },
    { body: `<a><w:Password Type="text">${TOKEN}</w:Password>{body:/name}</a>` },
    { body: `<a><secret><![CDATA[${TOKEN}]]></secret><token/>{body:/name}</a>` },
    { body: `<a token='${TOKEN}'>{body:/name}</a>` },
    { body: `token: ${TOKEN}\nname: {body:/name}` },
  ])('neither the request nor a response shows the token in %j', (given) => {
    const push = { url: URL_OF, ...given };
    expect(JSON.stringify(shown(push))).not.toContain(TOKEN);
    expect(shown(push).request?.body).toContain('Zoë');
    expect(inResponse(push, `${TOKEN} of Zoë is wrong.`)).toBe('(withheld) of Zoë is wrong.');
  });

  test('a response shows no short password, and no random word of the body', () => {
    const push = { url: URL_OF, body: { password: 'pw471', user: TOKEN + TOKEN, text: 'Congratulations' } };
    expect(inResponse(push, Object.values(push.body).join())).toBe('(withheld),(withheld),Congratulations');
  });

  test('the body and the headers of the configuration, for those who may not read it', () => {
    const made = shown(
      { url: URL_OF, headers: { Title: 'abc' }, body: { user: 'abc' } },
      { maySeeConfiguration: false },
    );
    expect(made).toMatchObject({ request: { body: null }, notes: [expect.stringContaining('scope setup')] });
    expect(JSON.stringify(made)).not.toContain('abc');
    expect(shown({ url: URL_OF }, { maySeeConfiguration: false }).request?.body).toBe(ORDER.json.toString());
  });
});

test('what cannot be shown is named', () => {
  const lacking = shown({ url: `${URL_OF}/{body:/coupon}` });
  expect(lacking).toMatchObject({ request: null, error: expect.stringContaining('no value for {body:/coupon}') });
  const item = { ...ORDER, original: { ...pulledOriginalOf(itemWith({}), sources), bodyBase64: '/w==' } };
  const binary = shown({ url: URL_OF, as: 'original' }, { item });
  expect(binary).toMatchObject({ request: { body: null }, notes: [expect.stringContaining('binary')] });
  const ordered = {
    orderKey: 'body:/order',
    outdated: JSON.parse('{"version":"body:/version","then":"mark"}') as object,
  };
  expect(headersIn(shown({ url: URL_OF }, {}, ordered))['item-integration-freshness']).toBe('(not recorded)');
});

describe('the configuration', () => {
  const before = { url: `${URL_OF}/hooks`, body: { a: 1 } };
  const digest = requestDigestOf(endpointOf(before));

  test('keeps its digest in a new release, or all stored attempts would count as changed', () => {
    expect(digest).toBe('fnKWMl');
  });

  test.each([
    [{}, 'same'],
    [{ timeoutSeconds: 3, concurrency: 1, accept: [302], secretFile: 'moved.secret' }, 'same'],
    [{ url: `${URL_OF}/hooks?a=1` }, 'changed'],
    [{ method: 'PUT' }, 'changed'],
    [{ body: { a: 2 } }, 'changed'],
    [{ headers: { Title: 'a' } }, 'changed'],
    [{ headerFiles: { 'x-key': 'key' } }, 'changed'],
    [{ authorizationFile: 'login' }, 'changed'],
  ])('with %j is %s', (change, expected) => {
    expect(shown({ ...before, ...change }, { digest }).configuration).toBe(expected);
  });

  test('is unknown without a digest, and includes a secret URL if the instance has it', () => {
    expect(shown(before).configuration).toBe('unknown');
    const push = { urlFile: 'url' };
    const noted = requestDigestOf(endpointOf(push, { url: `${URL_OF}/a` }));
    const found = [`${URL_OF}/a`, `${URL_OF}/b`, null].map((secretUrl) => shown(push, { digest: noted, secretUrl }));
    expect(found.map(({ configuration }) => configuration)).toEqual(['same', 'changed', 'same']);
  });
});
