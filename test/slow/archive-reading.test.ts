// Programs cannot tell where an item is: all requests get the same responses after their items have left Redis.
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { ItemsClient } from '../../client/items-client.ts';
import { runKeyCommand } from '../../src/operator/keys/key-command.ts';
import { askRedis } from '../../stack/ask-redis.ts';
import { event } from '../../stack/events.ts';
import { pour } from '../../stack/pour.ts';
import type { RedisServers } from '../../stack/redis-servers.ts';
import { ROOT } from '../../stack/root.ts';
import type { Stack, StackOptions } from '../../stack/stack.ts';
import { archiveStack, consume, type Taken } from '../support/archive-stack.ts';
import { shardsCommand } from '../support/checked-load.ts';
import { openClusterStack, openStack } from '../support/open-stack.ts';

const EVENTS = 600;
const SCOPES = 'items:write,items:read,items:delete,items:deliver,subscriptions:manage';
const FROM_START = { from: 'beginning' };
const SUBSCRIPTIONS = {
  all: FROM_START,
  parking: FROM_START,
  paid: { ...FROM_START, where: { 'header:x-topic': 'orders/paid' } },
  'acme-all': { ...FROM_START, space: 'acme' },
};
const SOURCES = { forms: { verify: 'none' }, 'acme-hooks': { verify: 'none', space: 'acme' } };

const numbers = Array.from({ length: EVENTS }, (_, n) => n);
const contentOf = (n: number): unknown => JSON.parse(event(n).body);

function stackWithKeys(subscriptions: object): { options: StackOptions; keys: Record<'main' | 'acme', string> } {
  const options = archiveStack('1gb', subscriptions, SOURCES);
  const file = join(options.dir, 'api-keys.json');
  const create = (...more: string[]): string => {
    const args = ['create', '--file', file, '--scopes', SCOPES, ...more];
    return runKeyCommand(args, new Date(), { cwd: '/', env: {} }).text.split('\n')[0] ?? '';
  };
  const keys = { main: create('--client', 'main'), acme: create('--client', 'app', '--space', 'acme') };
  return { options: { ...options, restart: false, env: { ...options.env, API_KEYS_FILE: file } }, keys };
}

/** What one API key can do. */
function userOf(url: string, apiKey: string) {
  const authorization = `Bearer ${apiKey}`;
  const ask = async (method: string, path: string, body?: unknown, headers: object = {}) => {
    const init = { method, headers: { authorization, 'content-type': 'application/json', ...headers } };
    const response = await fetch(url + path, body === undefined ? init : { ...init, body: JSON.stringify(body) });
    // Each request has its own id.
    return { status: response.status, text: (await response.text()).replace(/"requestId":"[^"]*"/, '') };
  };
  const take = async (name: string, max: number): Promise<Taken[]> => {
    const { text } = await ask('POST', `/v1/subscriptions/${name}/pull`, { max, waitSeconds: 15 });
    return (JSON.parse(text) as { deliveries: Taken[] }).deliveries;
  };
  return {
    apiKey,
    client: new ItemsClient({ baseUrl: url, apiKey }),
    ask,
    take,
    consume: (name: string, count: number) => consume(url, name, count, { authorization }),
  };
}
type User = ReturnType<typeof userOf>;

/** Each is a duplicate or a retry from the second time on. */
const repeatPosts = async ({ ask }: User, source: string) => [
  await ask('POST', '/v1/items', { content: contentOf(1) }),
  await ask('POST', '/v1/items', { content: contentOf(2) }, { 'idempotency-key': 'one' }),
  await ask('POST', '/v1/items', { content: contentOf(3), dedupKey: 'three' }),
  await ask('POST', '/v1/items', { content: 'another content', dedupKey: 'three' }),
  await ask('POST', '/v1/items/batch', { items: [{ content: contentOf(1) }, { content: 'text\n\u2028 ü' }] }),
  await ask('POST', `/v1/sources/${source}`, contentOf(4)),
];

/** The responses about the first `count` items of this user. */
async function readAll(url: string, user: User, count: number, ids: readonly string[]) {
  const { client, ask, apiKey } = user;
  const listed = async (order: 'asc' | 'desc') =>
    (await Array.fromAsync(client.list({ order, limit: 77 }))).flatMap(({ items }) => items);
  const up = (await listed('asc')).slice(0, count);
  const last = up.at(-1)?.createdAt ?? '';
  const feed = [];
  for await (const { item } of client.feed()) {
    if (item.createdAt <= last && feed.push(item) === count) break;
  }
  const paths = ids.flatMap((id) => ['', '/original', '/request'].map((part) => `/v1/items/${id}${part}`));
  const exported = await promisify(execFile)(process.execPath, ['client/cli/main.ts', 'export'], {
    cwd: ROOT,
    env: { ITEMS_URL: url, ITEMS_API_KEY: apiKey },
    maxBuffer: 2 ** 30,
  });
  return {
    up,
    down: (await listed('desc')).slice(-count),
    feed: feed.toSorted((a, b) => a.id.localeCompare(b.id)),
    single: await Promise.all(paths.map((path) => ask('GET', path))),
    lookedUp: await client.lookup(contentOf(1) as object),
    exported: exported.stdout.split('\n').slice(0, count),
  };
}

/** Lowers the memory as an operator would, and sends further events until no log has an earlier one. */
async function pushOutOfRedis({ url, redis }: Stack<RedisServers>): Promise<void> {
  const now = `${Date.now()}`;
  for (const node of redis.nodes) await askRedis(node, ['CONFIG', 'SET', 'maxmemory', '16mb']);
  const partitions = Array.from({ length: 12 }, (_, partition) => partition);
  const hasEarlier = async (): Promise<boolean> => {
    const reads = (await redis.masters()).flatMap((master) =>
      partitions.map((partition) => askRedis(master, ['XRANGE', `items:{${partition}}`, '-', now, 'COUNT', '1'])),
    );
    const replies = await Promise.allSettled(reads);
    return replies.some((reply) => reply.status === 'fulfilled' && (reply.value as unknown[]).length > 0);
  };
  for (let first = EVENTS; await hasEarlier(); first += 500) await pour(url, { first, count: 500, connections: 8 });
}

/** Saves and reads, lets the items leave Redis, does `between`, and reads again. Returns the ids of the first events. */
async function expectTheSame(
  stack: Stack<RedisServers>,
  keys: Record<'main' | 'acme', string>,
  between: () => Promise<void>,
): Promise<string[]> {
  const { url } = stack;
  const [main, acme] = [userOf(url, keys.main), userOf(url, keys.acme)];
  const ids = (await pour(url, { count: EVENTS, connections: 1 })).ids as string[];
  const repeatAll = async () => [await repeatPosts(main, 'forms'), await repeatPosts(acme, 'acme-hooks')];
  await repeatAll();
  const some = ids.filter((_, n) => n % 50 === 0);
  const observe = async () => ({
    posts: await repeatAll(),
    main: await readAll(url, main, EVENTS + 5, some),
    acme: await readAll(url, acme, 5, some),
    parked: await Array.fromAsync(main.client.subscription('parking').parked()),
  });
  const parked = await main.take('parking', 3);
  await main.ask('POST', '/v1/subscriptions/parking/settle', { park: parked.map(({ receipt }) => ({ receipt })) });
  const before = await observe();
  expect(before.main.up.slice(0, EVENTS).map(({ id }) => id)).toEqual(expect.arrayContaining(ids));
  expect(before.main.exported.filter(Boolean)).toHaveLength(EVENTS + 5);
  expect(before.posts[0]?.[3]).toMatchObject({ status: 409, text: expect.stringContaining('"contentDiffers":true') });
  expect(before.parked[0]?.parked).toHaveLength(3);

  await pushOutOfRedis(stack);
  await between();
  expect(await observe()).toEqual(before);
  expect(await pour(url, { count: EVENTS })).toEqual({ ids, statuses: { 200: EVENTS } });

  expect((await acme.consume('acme-all', 5)).toSorted()).toEqual(before.acme.up.map(({ id }) => id).toSorted());
  await expectDeliveries(main, ids, parked);
  return ids;
}

async function expectDeliveries(main: User, ids: readonly string[], parked: readonly Taken[]): Promise<void> {
  const paid = main.client.subscription('paid');
  const wanted = ids.filter((_, n) => event(n).headers['x-topic'] === 'orders/paid');
  expect(wanted.length).toBeGreaterThan(5);
  const count = await paid.countMatches();
  const delivered = await main.consume('paid', count);
  expect(delivered.filter((id) => ids.includes(id)).toSorted()).toEqual(wanted.toSorted());
  expect(await paid.resend(wanted[0]!)).toMatchObject([{ outcome: 'resent' }]);
  expect(await main.take('paid', 100)).toMatchObject([{ item: { content: contentOf(ids.indexOf(wanted[0]!)) } }]);

  const parking = main.client.subscription('parking');
  await parking.seek('now');
  expect(await parking.retryParked('all')).toBe(3);
  const again: Taken[] = [];
  while (again.length < 3) again.push(...(await main.take('parking', 3)));
  expect(new Set(again.map(({ item }) => item))).toEqual(new Set(parked.map(({ item }) => item)));

  const { saved } = await main.client.stats();
  const first = await main.consume('all', saved - 5);
  expect(first).toEqual(expect.arrayContaining([...ids]));
  await main.client.subscription('all').seek('beginning');
  expect((await main.consume('all', first.length)).toSorted()).toEqual(first.toSorted());
}

const customerOf = (n: number): unknown => (contentOf(n) as { customer: { id: unknown } }).customer.id;

test('on a Sentinel deployment, also with order keys', async () => {
  const ordered = { ...FROM_START, sources: ['shop'], orderKey: '/customer/id' };
  const { options, keys } = stackWithKeys({ ...SUBSCRIPTIONS, ordered });
  const stack = await openStack(options);
  const ids = await expectTheSame(stack, keys, async () => {});

  const main = userOf(stack.url, keys.main);
  const delivered = await main.consume('ordered', await main.client.subscription('ordered').countMatches());
  const got = delivered.map((id) => ids.indexOf(id)).filter((n) => n >= 0);
  const sent = numbers.filter((n) => event(n).source === 'shop');
  expect(Map.groupBy(sent, customerOf).size).toBeLessThan(sent.length);
  expect(Map.groupBy(got, customerOf)).toEqual(Map.groupBy(sent, customerOf));
});

test('on a Redis Cluster, after their partitions have moved to another shard', async () => {
  const { options, keys } = stackWithKeys(SUBSCRIPTIONS);
  const stack = await openClusterStack({ ...options, shards: 2, voters: 2 });
  await expectTheSame(stack, keys, () => shardsCommand(stack.redis, ['remove', stack.redis.members[1]![0]!.address]));
});
