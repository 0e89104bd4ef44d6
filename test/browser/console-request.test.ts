// What an attempt has sent, compared with what the handler got from real push workers.
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ItemsClient, type SentRequest } from '../../client/index.ts';
import { addSetupKey } from '../../src/features/auth/setup-key.ts';
import { ROOT } from '../../stack/root.ts';
import { buttonOf, cardOf, expectText, flawsOf, hasBrowser, openPage } from '../support/browser.ts';
import { atEnd } from '../support/ending.ts';
import { type Received, startEndpoint } from '../support/push.ts';
import { RedisServer } from '../support/redis-server.ts';
import { ServiceProcess } from '../support/service-process.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const HIDDEN = '(hidden)';
const settings = {
  HOST: '127.0.0.1',
  PUSH_KEY: randomBytes(32).toString('hex'),
  PUSH_TARGETS: 'loopback',
  SETUP_KEY_FILE: join(temporaryFolder('request'), 'setup.key'),
};
addSetupKey(settings.SETUP_KEY_FILE);
const url = await new ServiceProcess({ ...settings, REDIS_URL: (await RedisServer.started()).url }).ready();
await new ServiceProcess({ ...settings, ITEMS_URL: url }, undefined, [join(ROOT, 'src/push/main.ts')]).ready();
const client = new ItemsClient({ baseUrl: url });
const handler = await startEndpoint((response, request) =>
  response.writeHead(request.method === 'PUT' ? 422 : 200).end('{"access_token":"private-token"}'),
);
atEnd(() => handler[Symbol.dispose]());

const entryFor = (name: string, push: object) => ({
  from: 'beginning',
  where: { '/for': name },
  retryAfter: ['1d'],
  push,
});

/** Waits until the timeline has so many attempts with their status. */
async function attemptsMade(id: string, count: number): Promise<void> {
  const entries = async () => (await client.timeline(id))?.entries.filter((one) => 'status' in one && one.status);
  await expect.poll(entries).toHaveLength(count);
}

/** Returns the names of the headers that are hidden. All others must be as the handler got them. */
function hiddenIn({ request }: SentRequest, { method, headers, body }: Received): string[] {
  expect(request).toMatchObject({ method, body: body.toString() });
  const { host: _host, connection: _connection, 'content-length': _length, ...got } = headers;
  const shown = Object.fromEntries(request?.headers.map(({ name, value }) => [name, value]) ?? []);
  const hidden = Object.keys(shown).filter((name) => shown[name] === HIDDEN);
  const masked = Object.fromEntries(hidden.map((name) => [name, HIDDEN]));
  expect(shown).toEqual({ ...got, ...masked, 'webhook-timestamp': expect.stringMatching(/^\d{10}$/) });
  expect(Object.keys(got)).toEqual(expect.arrayContaining(hidden));
  return hidden.toSorted();
}

test('a delivered item is shown as the handler got it, and a new secret URL is a change', async () => {
  await client.setup.put('subscriptions', 'plain', entryFor('plain', {}));
  const secrets = { url: `${handler.url}/private`, authorization: 'Bearer private', generate: true };
  await client.setup.setSecrets('subscriptions', 'plain', secrets);
  const { id } = (await client.save({ for: 'plain', name: 'Zoë' })).item;
  await attemptsMade(id, 1);

  const sent = await client.subscription('plain').sentRequest(id);
  const hidden = hiddenIn(sent, handler.received.at(-1) as Received);
  expect(hidden).toEqual(['authorization', 'item-integration-push', 'webhook-signature']);
  expect(sent).toMatchObject({ configuration: 'same', request: { url: HIDDEN }, notes: [] });
  await client.setup.setSecrets('subscriptions', 'plain', { url: `${handler.url}/another` });
  await expect.poll(() => client.subscription('plain').sentRequest(id)).toMatchObject({ configuration: 'changed' });
});

test.skipIf(!hasBrowser)(
  'the timeline shows the request of each attempt, and which had another configuration',
  async () => {
    const push = {
      url: `${handler.url}/{body:/order}`,
      headers: { 'X-Name': '{body:/name}' },
      body: { to: '{body:/name}' },
      oauth2: { url: `${handler.url}/token`, clientId: 'shop' },
    };
    await client.setup.put('subscriptions', 'own', entryFor('own', { ...push, method: 'PUT' }));
    await client.setup.setSecrets('subscriptions', 'own', { clientSecret: 'private-secret' });
    const { id } = (await client.save({ for: 'own', order: 4711, name: '<img src=x>' })).item;
    await attemptsMade(id, 1);
    const own = client.subscription('own');
    const got = handler.received.at(-1) as Received;
    expect(got.headers.authorization).toBe('Bearer private-token');
    expect(hiddenIn(await own.sentRequest(id), got)).toEqual(expect.arrayContaining(['authorization']));

    const { page, seen } = await openPage(`${url}/console/events/${id}`, { viewport: { width: 360, height: 760 } });
    const [timeline, requests] = [cardOf(page, 'Timeline'), page.getByRole('group', { name: 'Request to own' })];
    await buttonOf(timeline, 'Sent request').click();
    await expectText(requests, /^PUT http:.*\/hooks\/4711\s[^]*x-name\s+<img src=x>[^]*\{"to":"<img src=x>"\}/);
    await expectText(requests, /item-integration-push\s+\(hidden\)/);

    await client.setup.put('subscriptions', 'own', entryFor('own', { ...push, method: 'PATCH' }));
    // The push workers learn of the change a little later.
    const lastMethod = () => own.resendUnfinished([id]).then(() => handler.received.at(-1)?.method);
    await expect.poll(lastMethod, { interval: 1_000 }).toBe('PATCH');
    await expect.poll(() => own.sentRequest(id)).toMatchObject({ configuration: 'same' });
    await page.reload();
    await buttonOf(timeline, 'Sent request').first().click();
    await expectText(
      requests,
      /^The configuration of own has changed since this attempt\. This is what it would send now/,
    );
    await buttonOf(timeline.getByRole('listitem').filter({ hasText: 'Delivered to own' }), 'Sent request').click();
    await expectText(requests.last(), /^PATCH http:/);
    expect(await flawsOf(page)).toEqual([]);
    expect(seen.errors).toEqual([]);
  },
);
