// Real events flow through Redis nodes that are far too small for them, and are then read, repeated and replayed.
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import pLimit from 'p-limit';
import { expect, test } from 'vitest';
import { ItemsClient } from '../../client/items-client.ts';
import { event } from '../../stack/events.ts';
import { pour } from '../../stack/pour.ts';
import type { Stack } from '../../stack/stack.ts';
import type { RedisServers } from '../../stack/redis-servers.ts';
import { waitFor } from '../../stack/wait.ts';
import { archiveCommand, archiveStack, consume, loseAllData, trimmedItems } from '../support/archive-stack.ts';
import { replaceMaster, shardsCommand } from '../support/checked-load.ts';
import { HAS_GARAGE, openGarage } from '../support/garage.ts';
import { openClusterStack, openStack } from '../support/open-stack.ts';

/** They take about 8 MB in Redis. */
const EVENTS = 3_000;
const numbers = Array.from({ length: EVENTS }, (_, n) => n);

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

test('a burst flows through a Redis of 64 MB without a 507, and is rejected at once without an archiver', async () => {
  const stack = await openStack({ ...archiveStack('64mb', {}), instances: 2, restart: false });
  const { ids, statuses } = await pour(stack.url, { count: 20_000, connections: 128 });
  expect(statuses).toEqual({ 201: 20_000 });
  expect(await pour(stack.url, { count: 2_000 })).toEqual({ ids: ids.slice(0, 2_000), statuses: { 200: 2_000 } });

  await stack.archivers[0]!.stop();
  const rest = await pour(stack.url, { first: 20_000, count: 25_000 });
  expect(Object.keys(rest.statuses)).toEqual(['201', '507']);
});

test('a Sentinel deployment keeps all events although archiver and master are killed, and is rebuilt from the files', async () => {
  const subscriptions = {
    all: { from: 'beginning' },
    shop: { from: 'beginning', sources: ['shop'], orderKey: '/customer/id' },
  };
  const options = archiveStack('9mb', subscriptions);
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
  expect(await archiveCommand(stack.archivers[0]!.settings, 'verify')).toContain('The archive is whole');

  await stack.stop();
  rmSync(join(options.dir, 'redis'), { recursive: true });
  const rebuilt = await openStack(options);
  await expectAllEvents(rebuilt, ids);
  const rest = await consume(rebuilt.url, 'all', EVENTS - first.length);
  expect([...first, ...rest].toSorted()).toEqual(ids.toSorted());
  const state = await new ItemsClient({ baseUrl: rebuilt.url }).subscription('shop').state();
  expect(state).toMatchObject({ unread: 0, leased: 0, waiting: 0 });
});

test('a start with an empty Redis and a named archive says that it waits for the command', async () => {
  const own = archiveStack('9mb', { all: { from: 'beginning' } });
  const options = { ...own, env: { ...own.env, ARCHIVE_URL: join(own.dir, 'named') } };
  const first = await openStack(options);
  const ids = await sendAll(first.url);
  await first.stop();
  rmSync(join(options.dir, 'redis'), { recursive: true });

  const said: string[] = [];
  let settings = {};
  const starting = openStack({
    ...options,
    say: (line) => said.push(line),
    onArchivers: ([archiver]) => (settings = archiver!.settings),
  });
  await expect.poll(() => said.join()).toContain(`npm run archive -- rebuild --data ${options.dir}`);
  expect(await archiveCommand(settings, 'rebuild')).toContain(`${EVENTS} items`);
  await expectAllEvents(await starting, ids);
});

test('a Redis Cluster keeps all events while a master is killed and a shard is removed', async () => {
  const stack = await openClusterStack({
    ...archiveStack('9mb', { all: { from: 'beginning' } }),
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
  expect(await archiveCommand(stack.archivers[0]!.settings, 'sweep')).toContain('No file has an erased item');
  expect(await archiveCommand(stack.archivers[0]!.settings, 'verify')).toContain('The archive is whole');
});

test.skipIf(!HAS_GARAGE)(
  'an archive moves to a bucket, outlasts its outage, and rebuilds Redis (needs Garage)',
  async () => {
    const garage = await openGarage();
    const { ARCHIVE_URL: bucket, ...access } = garage.settingsFor('production/items');
    const inFolder = archiveStack('9mb', { all: { from: 'beginning' } });
    const first = await openStack(inFolder);
    const ids = await sendAll(first.url, numbers.slice(0, 1_500));
    const copy = () => archiveCommand({ ...first.archivers[0]!.settings, ...access }, 'copy', bucket);
    await copy();
    ids.push(...(await sendAll(first.url, numbers.slice(1_500, 2_000))));
    await expect.poll(() => trimmedItems(first)).toBeGreaterThan(500);
    await first.stop();
    await copy();
    rmSync(join(inFolder.dir, 'archive'), { recursive: true });

    const inBucket = { ...inFolder, env: { ...inFolder.env, ...access, ARCHIVE_URL: bucket } };
    const stack = await openStack(inBucket);
    const { settings, url: archiverUrl } = stack.archivers[0]!;
    await garage.server.kill();
    ids.push(...(await sendAll(stack.url, numbers.slice(2_000, 2_200))));
    // Some are still in Redis, or in the cache of the instance.
    const some = ids.filter((_, n) => n % 50 === 0);
    const statuses = await Promise.all(some.map(async (id) => (await fetch(`${stack.url}/v1/items/${id}`)).status));
    expect(new Set(statuses)).toEqual(new Set([200, 503]));
    await expect.poll(async () => (await fetch(`${archiverUrl}/readyz`)).text()).toContain('the archive cannot');
    await garage.server.start();
    ids.push(...(await sendAll(stack.url, numbers.slice(2_200))));
    await expectAllEvents(stack, ids);
    const confirmed = await consume(stack.url, 'all', 1_000);
    expect(await archiveCommand(settings, 'verify')).toContain('The archive is whole');

    // As in "Rebuild Redis" of docs/backup.md.
    for (const part of [...stack.instances, ...stack.archivers]) await part.stop();
    await loseAllData(stack.redis);
    for (const part of [...stack.archivers, ...stack.instances]) await part.start();
    const whyNotReady = async () => (await fetch(`${stack.instances[0]!.url}/readyz`).catch(() => null))?.text();
    await expect.poll(whyNotReady).toContain('Rebuild Redis');
    expect(await archiveCommand(settings, 'rebuild')).toContain(`${EVENTS} items`);
    await stack.instances[0]!.ready();
    await expectAllEvents(stack, ids);
    const rest = await consume(stack.url, 'all', EVENTS - confirmed.length);
    expect([...confirmed, ...rest].toSorted()).toEqual(ids.toSorted());
  },
);
