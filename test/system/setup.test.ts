// From nothing to a delivered Stripe event through nginx, and what becomes of that configuration in a failover and an outage.
import { once } from 'node:events';
import { globSync, readFileSync, statSync } from 'node:fs';
import { createServer, type IncomingHttpHeaders } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { Stripe } from 'stripe';
import { Webhook } from 'svix';
import { expect, test } from 'vitest';
import { ItemsClient } from '../../client/items-client.ts';
import { holdingLocation } from '../../stack/holding-location.ts';
import { setupSettings } from '../../stack/up-setup.ts';
import { LONGEST_MS, waitFor } from '../../stack/wait.ts';
import { atEnd } from '../support/ending.ts';
import { openStack } from '../support/open-stack.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const SECRET = 'whsec_the_secret_that_stripe_shows';
const AUTHORIZATION = 'Bearer the-token-of-the-handler';
const SECRET_PATH = '/the-secret-part-of-an-address';

const requests: { readonly path: string; readonly headers: IncomingHttpHeaders; readonly body: string }[] = [];
const handler = createServer((request, response) => {
  const chunks: Buffer[] = [];
  request.on('data', (chunk: Buffer) => chunks.push(chunk));
  request.on('end', () => {
    requests.push({ path: request.url ?? '', headers: request.headers, body: Buffer.concat(chunks).toString() });
    response.end();
  });
}).listen(0, '127.0.0.1');
await once(handler, 'listening');
atEnd(() => handler.close());
const handlerUrl = `http://127.0.0.1:${(handler.address() as AddressInfo).port}`;

const dir = temporaryFolder('setup');
const env = { ...setupSettings(dir, dir, {}), HOLD_URL: holdingLocation(dir, undefined), LOG_LEVEL: 'debug' };
// After a full sync, the data is only in snapshots, and compression would hide a secret in them.
const stack = await openStack({ dir, env, push: true, redisArgs: ['--rdbcompression', 'no'] });
const responses: string[] = [];
const client = new ItemsClient({
  baseUrl: stack.url,
  retry: { deadlineMs: LONGEST_MS },
  async fetch(...args) {
    const response = await fetch(...args);
    responses.push(await response.clone().text());
    return response;
  },
});
let signingSecret = '';

async function sendEvent(url: string, id: string, secret = SECRET): Promise<{ status: number; body: string }> {
  const body = JSON.stringify({ id, object: 'event', type: 'charge.succeeded' });
  const headers = { 'stripe-signature': Stripe.webhooks.generateTestHeaderString({ payload: body, secret }) };
  const response = await fetch(`${url}/v1/sources/stripe`, { method: 'POST', headers, body });
  return { status: response.status, body: await response.text() };
}

const pushOf = (id: string, path: string) =>
  waitFor(() => requests.find((one) => one.path === path && one.body.includes(id)), { what: `${id} at ${path}` });

test('an event from before the secret is accepted later, and reaches both kinds of handler', async () => {
  await client.setup.put('sources', 'stripe', { verify: { scheme: 'stripe' } }, { ifNew: true });
  for (const { url } of stack.instances) expect((await sendEvent(url, 'evt_early')).status).toBe(401);
  await waitFor(async () => (await client.sources())[0]?.kept.count === 2, { what: 'both are kept' });
  await waitFor(async () => (await client.source('stripe').rejections())[0]?.reason === 'secret-missing', {
    what: 'the rejection names its reason',
  });
  await client.setup.setSecrets('sources', 'stripe', { secrets: [SECRET] });

  const original = { url: `${handlerUrl}/stripe`, as: 'original' };
  await client.setup.put('subscriptions', 'original', { sources: ['stripe'], push: original });
  signingSecret = (await client.setup.put('subscriptions', 'signed', { push: {} })).generatedSecret ?? '';
  const secrets = { url: handlerUrl + SECRET_PATH, authorization: AUTHORIZATION };
  await client.setup.setSecrets('subscriptions', 'signed', secrets);
  expect(await client.source('stripe').acceptKept()).toMatchObject({ saved: 1, duplicate: 1 });

  const { body, headers } = await pushOf('evt_early', '/stripe');
  expect(Stripe.webhooks.constructEvent(body, String(headers['stripe-signature']), SECRET).id).toBe('evt_early');
  const signed = await pushOf('evt_early', SECRET_PATH);
  expect(signed.headers.authorization).toBe(AUTHORIZATION);
  expect(() => new Webhook(signingSecret).verify(signed.body, signed.headers as Record<string, string>)).not.toThrow();
});

test('a tunnel that only adds X-Forwarded-For cannot set up through nginx', async () => {
  const headers = { 'content-type': 'application/json', 'x-forwarded-for': '203.0.113.9' };
  for (const path of ['/v1/setup/sources/other', '//v1//%73etup/sources/other'])
    expect((await fetch(stack.url + path, { method: 'PUT', headers, body: '{}' })).status, path).toBe(403);
  const problem = { kind: 'proxy-untrusted', text: expect.stringContaining('TRUST_PROXY=loopback') };
  await expect.poll(async () => (await client.status()).openProblems).toContainEqual(expect.objectContaining(problem));
});

test('when the master is killed during changes, each is made once, on every instance', async () => {
  await stack.redis.settled();
  const master = await stack.redis.masterNode();
  const names = Array.from({ length: 12 }, (_, n) => `shop-${n + 10}`);
  let killed: Promise<void> | undefined;
  const create = async (name: string): Promise<string> => {
    const { outcome } = await client.setup.put('sources', name, { verify: 'none' }, { ifNew: true });
    killed ??= master.kill();
    return outcome;
  };
  expect(await Promise.all(names.map(create))).toEqual(names.map(() => 'created'));
  await killed;
  expect((await stack.redis.masterNode()).name).not.toBe(master.name);
  const { changes } = await client.setup.history({ kind: 'sources' });
  expect(changes.flatMap(({ name }) => (name === 'stripe' ? [] : name)).toSorted()).toEqual(names);
  for (const { url } of stack.instances) {
    const { setup } = new ItemsClient({ baseUrl: url });
    await waitFor(async () => (await setup.list()).sources.length === names.length + 1, { what: `all at ${url}` });
  }
  await master.start();
  await stack.redis.settled();
});

test('an instance that starts while Redis is away verifies and holds, and the event is pushed afterwards', async () => {
  for (const node of stack.redis.nodes) node.pause();
  const resume = atEnd(() => stack.redis.nodes.forEach((node) => node.resume()));
  for (const instance of stack.instances) await instance.kill();
  const [first] = stack.instances;
  await first?.start();
  const url = first?.url ?? '';
  await waitFor(
    () =>
      fetch(`${url}/livez`).then(
        ({ ok }) => ok,
        () => false,
      ),
    { what: 'the instance listens' },
  );
  expect((await sendEvent(url, 'evt_forged', 'whsec_another')).status).toBe(401);
  expect(await sendEvent(url, 'evt_held')).toEqual({ status: 200, body: '{"isHeld":true}' });
  await resume();
  await pushOf('evt_held', '/stripe');
});

test('no secret is in the files of Redis, the holding location, a log or a response', async () => {
  await client.setup.list();
  await client.setup.history();
  await client.subscriptions();
  await client.status();
  await stack.stop();
  const paths = globSync('**', { cwd: dir }).filter((path) => statSync(join(dir, path)).isFile());
  const files = paths.map((path) => readFileSync(join(dir, path), 'latin1'));
  // The search does see the stored entries.
  expect(paths.filter((_, i) => files[i]?.includes('sources/stripe'))).toEqual(
    expect.arrayContaining(['holding/setup.json', expect.stringMatching(/^redis\/.*\/appendonly\.aof\./)]),
  );
  for (const secret of [SECRET, AUTHORIZATION, SECRET_PATH, signingSecret]) {
    expect(paths.filter((_, i) => files[i]?.includes(secret))).toEqual([]);
    expect(responses.filter((text) => text.includes(secret))).toHaveLength(secret === signingSecret ? 1 : 0);
  }
});
