// A test event is what its source would accept from its sender, and is a new event each time.
import { expect, test } from 'vitest';
import { requestOf } from '../../../../src/model/original.ts';
import { signAnew } from '../../../../src/features/sources/signing/sign-anew.ts';
import { NAMES, SECRET, senderSources } from '../../../support/senders.ts';
import { sources as ownSources } from '../../../support/source-app.ts';
import { sharedTestApp } from '../../../support/test-app.ts';

const UNSIGNABLE = ['discord', 'discord-interactions', 'sendgrid', 'paypal', 'microsoft-graph', 'graph'];
const adyen = senderSources({ adyen: 'ab'.repeat(32) }).get('adyen')!;
const sources = new Map([...senderSources(), ...ownSources, ['adyen-hmac', { ...adyen, name: 'adyen-hmac' }]]);
const service = await sharedTestApp({ sources });
const send = (name: string, headers = {}) =>
  service.app.inject({ method: 'POST', url: `/v1/setup/sources/${name}/test`, headers });

test.each([...sources.keys()].filter((name) => !UNSIGNABLE.includes(name)))('%s saves each one', async (name) => {
  const responses = [await send(name), await send(name)];
  expect(responses.map(({ statusCode }) => statusCode)).toEqual([201, 201]);
  expect(new Set(responses.map((response) => response.json<{ id: string }>().id)).size).toBe(2);
  expect(service.items.saves).toHaveLength(2);
  expect(service.log()).not.toContain('lacksKey');
  const { item } = service.items.saves[0]!;
  expect(item.content.text).toContain('item_integration.test');
  expect(JSON.stringify(item)).not.toContain(SECRET);

  // As a push sends it to a handler, which verifies like the source.
  const address = { url: `https://localhost/v1/sources/${name}`, nowMs: Date.now() };
  const { url, headers, body } = signAnew(requestOf(item), sources.get(name)!.signer, address);
  const again = await service.post(body, { ...headers, host: 'localhost' }, url.replace('https://localhost', ''));
  expect(again.statusCode, again.body).toBeLessThan(300);
  expect(service.items.saves).toHaveLength(3);
});

test.each(UNSIGNABLE)('%s says why it has none', async (name) => {
  expect([...NAMES, 'graph']).toContain(name);
  const { code, detail } = (await send(name)).json<{ code: string; detail: string }>();
  expect([code, detail]).toEqual(['cannot-sign', expect.stringContaining('send a test from the sender')]);
  expect(service.items.saves).toEqual([]);
});

test.each([
  ['another website', { origin: 'https://other.example', 'sec-fetch-site': 'cross-site' }],
  ['a tunnel', { 'cf-connecting-ip': '203.0.113.7' }],
])('without API keys, %s cannot send one', async (_, headers) => {
  expect((await send('stripe', headers)).statusCode).toBe(403);
  expect(service.items.saves).toEqual([]);
});

test('a retry with the same Idempotency-Key makes no second event', async () => {
  const [first, second] = [
    await send('stripe', { 'idempotency-key': 'a' }),
    await send('stripe', { 'idempotency-key': 'a' }),
  ];
  expect(second.json()).toEqual({ id: first.json<{ id: string }>().id, type: 'item_integration.test' });
});

test('that of Shopify has the headers that its library demands', async () => {
  await send('shopify');
  const { headers } = requestOf(service.items.saves[0]!.item);
  for (const name of ['topic', 'shop-domain', 'api-version', 'webhook-id'])
    expect(headers).toHaveProperty(`x-shopify-${name}`);
});

test('that of Stripe has the API version of the last event, without which its libraries reject it', async () => {
  const sent = async (): Promise<unknown> => {
    await send('stripe');
    return JSON.parse(service.items.saves.at(-1)!.item.content.text);
  };
  expect(await sent()).toMatchObject({ api_version: expect.stringMatching(/^[\d-]{10}\.\w+$/), request: { id: null } });
  const body = Buffer.from('{"id":"evt_1","api_version":"2025-03-31.basil"}');
  const request = { ...requestOf(service.items.saves[0]!.item), body };
  const signed = signAnew(request, sources.get('stripe')!.signer, { url: 'https://localhost', nowMs: Date.now() });
  await service.post(signed.body, signed.headers, '/v1/sources/stripe');
  await send('github');
  expect(await sent()).toMatchObject({ api_version: '2025-03-31.basil' });
});

test('an unknown source has none', async () => {
  expect((await send('nobody')).statusCode).toBe(404);
});
