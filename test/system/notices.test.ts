// Notices from outside, with real Redis: who gets and sees them, and what the list of problems knows after a restart.
import { createHmac, hash } from 'node:crypto';
import { expect, test } from 'vitest';
import { ItemsClient } from '../../client/index.ts';
import { atEnd } from '../support/ending.ts';
import { historyService } from '../support/history-service.ts';
import { items } from '../support/items-command.ts';
import { endpointsIn, startEndpoint, startWorker } from '../support/push.ts';
import { ServiceProcess } from '../support/service-process.ts';

const SECRET = 'the secret of the shop';
const chat = await startEndpoint();
atEnd(chat[Symbol.dispose]);
const subscriptions = {
  ops: { space: '_service', sources: ['notices'], push: { url: chat.url, as: 'slack', allow: ['127.0.0.1'] } },
  monitor: { space: '_service', sources: ['heartbeat'], from: 'beginning' },
  all: { from: 'beginning' },
  named: { sources: ['notices'], from: 'beginning' },
};
const verify = { scheme: 'github', secretFile: 'secret' };
const { url, client, env, folder } = await historyService({
  subscriptions,
  sources: { shop: { verify }, scanned: { verify }, mended: { verify }, never: { verify, expectEvery: '1s' } },
  files: {
    secret: SECRET,
    keys: JSON.stringify({
      version: 1,
      keys: Object.entries({
        support: { scopes: ['items:read', 'items:deliver'] },
        tenant: { scopes: ['items:read', 'subscriptions:manage'], space: 'acme' },
        pager: { scopes: ['items:deliver'], subscriptions: ['monitor'] },
      }).map(([name, rights]) => ({
        id: name.padEnd(12, '0'),
        client: name,
        sha256: hash('sha256', keyOf(name)),
        createdAt: '2026-01-01T00:00:00Z',
        expiresAt: null,
        ...rights,
      })),
    }),
  },
});
const endpoint = endpointsIn(subscriptions).get('ops');
if (endpoint === undefined || 'mistake' in endpoint) throw new Error(endpoint?.mistake);
atEnd(startWorker(url, 'ops', endpoint)[Symbol.asyncDispose]);

function keyOf(name: string): string {
  return `items_${name.padEnd(12, '0')}_${'k'.repeat(43)}`;
}

async function post(source: string, secret: string | null): Promise<number> {
  const body = JSON.stringify({ order: Math.random() });
  const signed = secret && {
    'x-hub-signature-256': `sha256=${createHmac('sha256', secret).update(body).digest('hex')}`,
  };
  const headers = { 'x-github-delivery': hash('sha256', body), ...signed };
  return (await fetch(`${url}/v1/sources/${source}`, { method: 'POST', headers, body })).status;
}

test('"items notices --test" reaches the chat, with a link to the console', async () => {
  expect(await items(url, 'notices', '--test')).toMatchObject({ code: 0, stdout: 'ops: delivered\n' });
  const { text } = JSON.parse(String(chat.received[0]?.body)) as { text: string };
  expect(text).toMatch(/^Test: This is a test/);
  expect(text.split('\n').at(-1)).toBe(`${url}/console/overview`);
});

test('no list, search, count or subscription of a user has a notice or a heartbeat', async () => {
  const { id } = await client.testNotice();
  const { item } = await client.save('an order');
  expect(await client.stats()).toMatchObject({ saved: 1, stored: 1, duplicates: 0 });
  expect((await client.events()).events.map((event) => event.id)).toEqual([item.id]);
  expect((await Array.fromAsync(client.list())).flatMap((page) => page.items)).toMatchObject([{ id: item.id }]);
  expect(await items(url, 'search', 'test', '--json')).toMatchObject({ stdout: '' });
  expect(await client.subscription('all').state()).toMatchObject({ unread: 1, oldestUnfinishedAt: item.createdAt });
  const pull = async (name: string) => {
    const init = { method: 'POST', headers: { 'content-type': 'application/json' }, body: '{"max":9,"waitSeconds":1}' };
    return (await fetch(`${url}/v1/subscriptions/${name}/pull`, init)).json();
  };
  await expect.poll(() => pull('all')).toMatchObject({ deliveries: [{ item: { id: item.id } }] });
  expect(await pull('named')).toMatchObject({ deliveries: [] });
  const { deliveries = [] } = (await client.timeline(item.id)) ?? {};
  expect(deliveries.map(({ subscription }) => subscription).toSorted()).toEqual(['all', 'named']);
  // Operators find them through their subscription.
  expect((await client.events({ subscription: 'ops' })).events.map((event) => event.id)).toContain(id);
  expect(await client.subscription('ops').state()).toMatchObject({ warnings: [] });
});

const kindsAt = async (reader: ItemsClient) =>
  (await reader.sources()).flatMap(({ problems }) => problems.map(({ kind, name }) => `${kind} ${name}`));

test('another instance knows of one rejected webhook and of a silent source, and only keys of operators see notices', async () => {
  expect([await post('shop', SECRET), await post('shop', 'another secret')]).toEqual([201, 401]);
  expect([await post('mended', 'another secret'), await post('scanned', null)]).toEqual([401, 401]);
  await expect.poll(() => kindsAt(client)).toContain('source-rejected mended');
  expect(await post('mended', SECRET)).toBe(201);
  const kinds = ['source-rejections mended', 'source-quiet never', 'source-rejections scanned', 'source-rejected shop'];
  await expect.poll(() => kindsAt(client)).toEqual(kinds);
  await expect.poll(async () => (await items(url, 'notices')).stdout).toContain(`${url}/console/sources/shop`);
  const { id } = await client.testNotice();

  const baseUrl = await new ServiceProcess({ ...env, API_KEYS_FILE: `${folder}/keys` }).ready();
  const [support, tenant, pager] = ['support', 'tenant', 'pager'].map(
    (name) => new ItemsClient({ baseUrl, apiKey: keyOf(name) }),
  ) as [ItemsClient, ItemsClient, ItemsClient];
  expect(await kindsAt(support)).toEqual(kinds);
  const names = await Promise.all(
    [support, tenant, pager].map(async (key) => (await key.subscriptions()).map(({ name }) => name)),
  );
  expect(names).toEqual([['all', 'named'], [], ['monitor']]);
  expect([await support.get(id), await tenant.timeline(id)]).toEqual([null, null]);
  await expect(tenant.testNotice()).rejects.toMatchObject({ code: 'forbidden' });
});
