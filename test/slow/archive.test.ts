// Real events flow through Redis nodes that are far too small for them, and are then read, repeated and replayed.
import { execFile } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import pLimit from 'p-limit';
import { expect, test } from 'vitest';
import { ItemsClient } from '../../client/items-client.ts';
import { event, SOURCES } from '../../stack/events.ts';
import { pour } from '../../stack/pour.ts';
import { ROOT } from '../../stack/root.ts';
import type { Stack, StackOptions } from '../../stack/stack.ts';
import type { RedisServers } from '../../stack/redis-servers.ts';
import { waitFor } from '../../stack/wait.ts';
import { replaceMaster, shardsCommand } from '../support/checked-load.ts';
import { scrape, sumOf } from '../support/metrics-text.ts';
import { openClusterStack, openStack } from '../support/open-stack.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

/** They take about 24 MB in Redis. */
const EVENTS = 3_000;
const numbers = Array.from({ length: EVENTS }, (_, n) => n);

function smallStack(maxmemory: string, subscriptions: object): StackOptions {
  const dir = temporaryFolder('archive');
  const env = { SOURCES_FILE: join(dir, 'sources.json'), SUBSCRIPTIONS_FILE: join(dir, 'subscriptions.json') };
  writeFileSync(env.SOURCES_FILE, JSON.stringify({ sources: SOURCES }));
  writeFileSync(env.SUBSCRIPTIONS_FILE, JSON.stringify({ subscriptions }));
  const redisArgs = ['--maxmemory', maxmemory];
  return { dir, env, redisArgs, instances: 1, archivers: 1, restart: true };
}

/** Repeats like a sender does, because on a busy machine the archiver can lag. Returns the id. */
async function send(url: string, n: number): Promise<string> {
  const { source, headers, body } = event(n);
  const post = async (): Promise<string | false> => {
    const request = { method: 'POST', headers: { ...headers, 'content-type': 'application/json' }, body };
    const response = await fetch(`${url}/v1/sources/${source}`, request);
    const { id } = (await response.json()) as { id: string };
    return response.ok && id;
  };
  return waitFor(post, { what: `event ${n} was not accepted` });
}

const sendAll = (url: string, some = numbers): Promise<string[]> => pLimit(8).map(some, (n) => send(url, n));

/** Takes and confirms items until it has so many. */
async function consume(url: string, name: string, count: number): Promise<string[]> {
  const post = async (action: string, request: object) => {
    const init = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(request) };
    const response = await fetch(`${url}/v1/subscriptions/${name}/${action}`, init);
    if (!response.ok) throw new Error(await response.text());
    return (await response.json()) as { deliveries: { receipt: string; item: { id: string } }[] };
  };
  const ids: string[] = [];
  let done: string[] = [];
  while (ids.length < count) {
    const request = { max: Math.min(100, count - ids.length), done, waitSeconds: 1 };
    const { deliveries } = await waitFor(() => post('pull', request), { what: 'the pull failed' });
    ids.push(...deliveries.map(({ item }) => item.id));
    done = deliveries.map(({ receipt }) => receipt);
  }
  await waitFor(() => post('settle', { done }), { what: 'the items were not confirmed' });
  return ids;
}

async function expectAllEvents({ url }: Stack<RedisServers>, ids: readonly string[]): Promise<void> {
  const client = new ItemsClient({ baseUrl: url });
  const contents = new Map<string, unknown>();
  for await (const { items } of client.list()) for (const item of items) contents.set(item.id, item.content);
  expect(contents.size).toBe(ids.length);
  for (const [n, id] of ids.entries())
    expect(JSON.stringify(contents.get(id)), id).toBe(JSON.stringify(JSON.parse(event(n).body)));
  expect(await client.get(ids[0]!)).toMatchObject({ id: ids[0], source: event(0).source });
  const some = numbers.filter((n) => n % 10 === 0);
  expect(await sendAll(url, some)).toEqual(some.map((n) => ids[n]));
  expect(await client.stats()).toMatchObject({ saved: ids.length, stored: ids.length, expired: 0 });
}

const trimmedItems = async ({ archivers }: Stack<RedisServers>): Promise<number> =>
  sumOf(await scrape(archivers[0]!.url), 'archive_trimmed_items');

async function archiveCommand({ archivers }: Stack<RedisServers>, ...args: string[]): Promise<string> {
  const options = { cwd: ROOT, env: archivers[0]!.settings };
  return (await promisify(execFile)(process.execPath, ['src/archiver/command.ts', ...args], options)).stdout;
}

test('a burst flows through a Redis of 64 MB without a 507, and is rejected at once without an archiver', async () => {
  const stack = await openStack({ ...smallStack('64mb', {}), instances: 2, restart: false });
  const { ids, statuses } = await pour(stack.url, { count: 20_000, connections: 128 });
  expect(statuses).toEqual({ 201: 20_000 });
  expect(await pour(stack.url, { count: 2_000 })).toEqual({ ids: ids.slice(0, 2_000), statuses: { 200: 2_000 } });

  await stack.archivers[0]!.stop();
  const rest = await pour(stack.url, { first: 20_000, count: 10_000 });
  expect(Object.keys(rest.statuses)).toEqual(['201', '507']);
});

test('a Sentinel set keeps all events although archiver and master are killed, and is rebuilt from the files', async () => {
  const subscriptions = {
    all: { from: 'beginning' },
    shop: { from: 'beginning', sources: ['shop'], orderKey: '/customer/id' },
  };
  const options = smallStack('12mb', subscriptions);
  const stack = await openStack(options);
  const ids = await sendAll(stack.url, numbers.slice(0, 1_000));
  await stack.archivers[0]!.kill();
  ids.push(...(await sendAll(stack.url, numbers.slice(1_000, 2_000))));
  await (await stack.redis.masterNode()).kill();
  ids.push(...(await sendAll(stack.url, numbers.slice(2_000))));
  await expect.poll(() => trimmedItems(stack)).toBeGreaterThan(EVENTS / 2);
  await expectAllEvents(stack, ids);
  const ofShop = ids.filter((_, n) => event(n).source === 'shop');
  expect((await consume(stack.url, 'shop', ofShop.length)).toSorted()).toEqual(ofShop.toSorted());
  const first = await consume(stack.url, 'all', 1_000);
  expect(await archiveCommand(stack, 'verify')).toContain('The archive is whole');

  await stack.stop();
  rmSync(join(options.dir, 'redis'), { recursive: true });
  const rebuilt = await openStack(options);
  await expectAllEvents(rebuilt, ids);
  const rest = await consume(rebuilt.url, 'all', EVENTS - first.length);
  expect([...first, ...rest].toSorted()).toEqual(ids.toSorted());
  const state = await new ItemsClient({ baseUrl: rebuilt.url }).subscription('shop').state();
  expect(state).toMatchObject({ unread: 0, leased: 0, waiting: 0 });
});

test('a Redis Cluster keeps all events while a master is killed and a shard is removed', async () => {
  const stack = await openClusterStack({
    ...smallStack('12mb', { all: { from: 'beginning' } }),
    shards: 2,
    voters: 2,
    restart: false,
  });
  const ids = await sendAll(stack.url, numbers.slice(0, 2_000));
  await expect.poll(() => trimmedItems(stack)).toBeGreaterThan(500);
  await replaceMaster(stack.redis, 0);
  const [more] = await Promise.all([
    sendAll(stack.url, numbers.slice(2_000)),
    shardsCommand(stack.redis, ['remove', stack.redis.members[1]![0]!.address]),
  ]);
  ids.push(...more);
  await expectAllEvents(stack, ids);
  expect((await consume(stack.url, 'all', EVENTS)).toSorted()).toEqual(ids.toSorted());
  expect(await archiveCommand(stack, 'sweep')).toContain('No file has an erased item');
  expect(await archiveCommand(stack, 'verify')).toContain('The archive is whole');
});
