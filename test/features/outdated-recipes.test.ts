// The recipes of docs/subscriptions.md#recipes with signed webhooks, and the mark in pulls, pushes and commands.
import { randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { ItemsClient } from '../../client/index.ts';
import { ROOT } from '../../stack/root.ts';
import { SECRET as PUSH_SECRET, startEndpoint } from '../support/push.ts';
import { RedisServer } from '../support/redis-server.ts';
import { FORM, hmac, SECRET, sentBy } from '../support/senders.ts';
import { ServiceProcess } from '../support/service-process.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

type Headers = Record<string, string>;
/** An event, how it must come, and further headers. */
type Sent = readonly [event: object, freshness: string, headers?: Headers];

const page = readFileSync(join(ROOT, 'docs/subscriptions.md'), 'utf8');
const recipes = [...page.matchAll(/```json\n("[^`]*)```/g)].map(([, entry]) => entry);
const RECIPES = JSON.parse(`{${recipes.join()}}`) as Record<string, { readonly sources: readonly [string] }>;

const stripe = (type: string, created: number, id = 'sub_1') => ({
  id: `evt_${randomBytes(6).toString('hex')}`,
  type: `customer.subscription.${type}`,
  created,
  data: { object: { id, created: 1_700_000_000 } },
});
const topic = (name: string, at: string) => ({ 'x-shopify-topic': `products/${name}`, 'x-shopify-triggered-at': at });
const pull = (action: string, at: string) => ({ action, pull_request: { id: 279_147_437, updated_at: at } });
const PULL = { 'x-github-event': 'pull_request' };
const paddle = (type: string, at: string) => ({
  event_id: `evt_${at}`,
  event_type: `subscription.${type}`,
  occurred_at: at,
  data: { id: 'sub_01h' },
});
const twilio = (status: string) => ({ MessageSid: 'SM1', MessageStatus: status, SmsStatus: status });
const hubspot = (propertyName: string | undefined, occurredAt: number, more = {}) => [
  { portalId: 62_515, objectId: 123, subscriptionType: 'object.propertyChange', propertyName, occurredAt, ...more },
];

const EVENTS: Readonly<Record<string, readonly Sent[]>> = {
  'stripe-subscriptions': [
    [stripe('updated', 1_700_000_000), 'newest'],
    [stripe('created', 1_700_000_000), 'skipped'],
    [stripe('updated', 1_700_000_000), 'tied'],
    [stripe('deleted', 1_700_000_060), 'newest'],
    [stripe('updated', 1_700_000_060), 'skipped'],
    [stripe('updated', 1_700_000_030), 'skipped'],
    [stripe('created', 1_700_000_000, 'sub_2'), 'newest'],
  ],
  'shopify-products': [
    [{ id: 7, updated_at: '2024-11-03T01:10:00-05:00' }, 'newest', topic('update', '2024-11-03T06:10:01.877041743Z')],
    [{ id: 7, updated_at: '2024-11-03T01:50:00-04:00' }, 'skipped', topic('update', '2024-11-03T06:20:00.1Z')],
    [{ id: 7 }, 'newest', topic('delete', '2024-11-03T07:00:00.123456789Z')],
    [{ id: 7, updated_at: '2024-11-03T01:30:00-05:00' }, 'skipped', topic('update', '2024-11-03T06:30:01Z')],
  ],
  'github-pull-requests': [
    [pull('closed', '2024-05-15T15:21:18Z'), 'newest', PULL],
    [pull('opened', '2024-05-15T15:20:33Z'), 'outdated', PULL],
    [pull('labeled', '2024-05-15T15:21:18Z'), 'tied', PULL],
  ],
  'paddle-subscriptions': [
    [paddle('canceled', '2024-04-12T10:18:49.621022Z'), 'newest'],
    [paddle('activated', '2024-04-12T10:18:49.621021Z'), 'skipped'],
    [paddle('updated', '2024-04-12T10:18:49.621023Z'), 'newest'],
  ],
  'twilio-messages': [
    [twilio('queued'), 'newest'],
    [twilio('delivered'), 'newest'],
    [twilio('sent'), 'skipped'],
    [twilio('canceled'), 'unknown'],
  ],
  'hubspot-properties': [
    [hubspot('email', 1_700_000_000_002), 'newest'],
    [hubspot('lastname', 1_700_000_000_001), 'newest'],
    [hubspot('email', 1_700_000_000_001), 'skipped'],
    [hubspot(undefined, 1_700_000_000_002, { subscriptionType: 'conversation.newMessage' }), 'filtered'],
    [hubspot(undefined, 1_700_000_000_001, { subscriptionType: 'conversation.newMessage' }), 'filtered'],
    [hubspot('owner', 1_700_000_000_002, { objectTypeId: '0-1' }), 'newest'],
    [hubspot('owner', 1_700_000_000_001, { objectTypeId: '0-3' }), 'newest'],
  ],
};

const endpoint = await startEndpoint();
afterAll(() => endpoint[Symbol.dispose]());
const ordered = { sources: ['open'], orderKey: '/id' };
const marked = { ...ordered, outdated: { version: '/v' } };
const pushTo = (path: string, as: string) => ({
  url: `${endpoint.url}/${path}`,
  as,
  ...(as === 'item' && { secretFile: 'push.secret' }),
  allow: ['127.0.0.1'],
});
const misspelt = Object.values(RECIPES).map(({ sources }) => [
  `${sources[0]}-misspelt`,
  { sources, where: { '/misspelt': 1 } },
]);
const subscriptions = {
  ...RECIPES,
  ...Object.fromEntries(misspelt),
  item: { ...marked, push: pushTo('item', 'item') },
  original: { ...marked, push: pushTo('original', 'original') },
  plain: { ...ordered, push: pushTo('plain', 'original') },
  listen: marked,
};
const signed = Object.values(RECIPES).map(({ sources: [name] }) => [
  name,
  { verify: { scheme: name, secretFile: 'sender.secret' } },
]);

const dir = temporaryFolder('recipes');
const written = (name: string, text: string): string => (writeFileSync(join(dir, name), text), join(dir, name));
written('sender.secret', SECRET);
written('push.secret', PUSH_SECRET);
const settings = {
  SOURCES_FILE: written(
    'sources.json',
    JSON.stringify({ sources: { ...Object.fromEntries(signed), open: { verify: 'none' } } }),
  ),
  SUBSCRIPTIONS_FILE: written('subscriptions.json', JSON.stringify({ subscriptions })),
  HOST: '127.0.0.1',
  PUSH_KEY: randomBytes(32).toString('hex'),
};
const url = await new ServiceProcess({ ...settings, REDIS_URL: (await RedisServer.started()).url }).ready();
await new ServiceProcess({ ...settings, ITEMS_URL: url }, undefined, [join(ROOT, 'src/push/main.ts')]).ready();
const client = new ItemsClient({ baseUrl: url });
const warningsOf = async (name: string) => (await client.subscription(name).state()).warnings;
const items = (...args: string[]) =>
  new ServiceProcess({}, undefined, [join(ROOT, 'client/cli/main.ts'), ...args, '--url', url]);

async function post(source: string, body: string, headers: Headers): Promise<void> {
  const response = await fetch(`${url}/v1/sources/${source}`, {
    method: 'POST',
    headers: { 'content-type': 'application/json', ...headers },
    body,
  });
  expect(response.ok, await response.text()).toBe(true);
}

function send(source: string, [event, , more]: Sent): Promise<void> {
  const address = `${url}/v1/sources/${source}`;
  if (source === 'twilio') {
    const signature = hmac(address + Object.entries(event).flat().join(''), 'base64', 'sha1');
    return post(source, String(new URLSearchParams(event as Headers)), { ...FORM, 'x-twilio-signature': signature });
  }
  const { body, headers } = sentBy(source, event, address);
  const id = randomBytes(8).toString('hex');
  return post(source, body, { ...headers, 'x-github-delivery': id, 'x-shopify-webhook-id': id, ...more });
}

test('each recipe of the page has events here', () => {
  expect(Object.keys(RECIPES)).toEqual(Object.keys(EVENTS));
});

test.each(Object.entries(EVENTS))('the recipe %s', async (name, events) => {
  const [source] = RECIPES[name]!.sources;
  for (const event of events) await send(source, event);
  const wanted = events.map(([, freshness]) => freshness).filter((freshness) => freshness !== 'filtered');
  const expected = wanted.filter((freshness) => freshness !== 'skipped');
  const [subscription, came, stop] = [client.subscription(name), [] as unknown[], new AbortController()];
  const working = subscription.work(({ freshness }) => came.push(freshness), { signal: stop.signal });
  const finished = async () => {
    const { done, outdated } = await subscription.state();
    return done + (outdated?.skipped ?? 0);
  };
  await expect.poll(finished).toBe(wanted.length);
  stop.abort();
  await working;
  expect(came).toEqual(expected);
  // Warnings come from a cached list of items. The warning about the misspelt filter says how many it has.
  await expect
    .poll(() => warningsOf(`${source}-misspelt`))
    .toEqual([expect.stringContaining(`the newest ${events.length} items`)]);
  expect(await warningsOf(name)).toEqual([]);
  const listed = await client.events({ subscription: name, state: 'outdated' });
  expect(listed.events).toHaveLength(events.filter(([, how]) => how === 'skipped' || how === 'outdated').length);
});

const FORGED = { 'Item-Integration-Freshness': 'newest', item_integration_freshness: 'newest' };
const marksAt = (path: string) =>
  endpoint.received
    .filter((request) => request.url.endsWith(path))
    .map(({ headers }) =>
      Object.entries(headers).flatMap(([name, value]) => (name.endsWith('freshness') ? [value] : [])),
    );

test('a push and `items listen` have the mark, never that of the sender, and commands explain it', async () => {
  for (const v of [2, 1, null]) await post('open', JSON.stringify({ id: 1, v }), FORGED);
  await using listening = items('listen', 'listen', '--forward-to', `${endpoint.url}/listen`);
  const marks = [['newest'], ['outdated'], ['unknown']];
  await expect
    .poll(() => ['item', 'original', 'listen', 'plain'].map(marksAt))
    .toEqual([marks, marks, marks, [[], [], []]]);
  await expect.poll(async () => (await client.subscription('listen').state()).done).toBe(3);
  expect(listening.stdout).toMatch(/ {2}outdated$/m);

  const [, older, newer] = (await client.events({ source: 'open' })).events;
  const [history, forgetting] = [items('deliveries', older!.id), items('subscriptions', 'listen', '--forget-versions')];
  await Promise.all([history.ended(), forgetting.ended()]);
  expect(history.stdout).toContain(`listen: finished, done (its consumer confirmed it), outdated by ${newer!.id}`);
  expect(forgetting.stdout).toContain('Outdated: 0 skipped, 1 marked. Tied: 0. Without a version: 1. Objects: 0.');
});
