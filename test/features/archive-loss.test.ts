// Redis loses its keys under a running instance. Nothing is saved into it, and nothing is called absent, until it is rebuilt.
import { expect, inject, test } from 'vitest';
import { UNOBSERVED, connectGated } from '../../src/redis/connection/connect.ts';
import { nodeIn } from '../../src/redis/connection/connection-options.ts';
import { reasonOf } from '../../src/redis/connection/faults.ts';
import type { Keyspace } from '../../src/redis/data/keys.ts';
import { waitFor } from '../../stack/wait.ts';
import {
  finalResults,
  listAll,
  newArchiveStorage,
  openArchiver,
  openStoreAt,
  webhook,
  webhooks,
} from '../support/archive.ts';
import { atEnd } from '../support/ending.ts';
import { accessTo, redisAtMaster, saved } from '../support/open-store.ts';

const redis = await redisAtMaster();

const keysOf = async ({ prefix }: Keyspace): Promise<string[]> =>
  (await Array.fromAsync(redis.scanStream({ match: `${prefix}*`, count: 10_000 }))).flat() as string[];

/** Has 12 items in the journal, and has seen that. Its reads give up at once. */
async function journaled() {
  const storage = newArchiveStorage();
  const writer = await openStoreAt(storage);
  const jobs = await openArchiver(storage);
  const positions = await saved(writer, ...webhooks(0, 12));
  await jobs.journal();
  return { ...storage, ...jobs, positions, writer, store: await openStoreAt(storage, { deadlineMs: 500 }) };
}

test('from the moment that its keys are deleted, an instance neither saves nor calls an item absent', async () => {
  const { keyspace, store, positions } = await journaled();
  await redis.del(await keysOf(keyspace));

  const results = await Promise.allSettled([
    store.items.find(positions[0]!),
    store.items.lookup(webhook(0).identity),
    store.items.list('asc', 10),
    store.erasure.erase(positions[0]!),
    store.eventLog.ends(),
    store.holding.owners(),
    store.saves.commit([webhook(0), webhook(50)]),
  ]);
  expect(results).toMatchObject([
    ...Array.from({ length: 5 }, () => ({ reason: { code: 'store-unavailable' } })),
    { status: 'rejected' },
    { value: [{ kind: 'unknown' }, { kind: 'unknown' }] },
  ]);
  await expect
    .poll(() => store.checks.obstacles)
    .toMatchObject([{ text: expect.stringContaining('has lost its data') }]);
  expect(await store.ping()).toBe(false);
  const keys = await keysOf(keyspace);
  expect(keys.filter((key) => /:(items|index):/.test(key))).toEqual([]);
  // A periodic check that was under way can leave a note there, such as that of the loss. Only a layout opens Redis for saves.
  const metas = await Promise.all(keys.filter((key) => key.includes(':meta:')).map((key) => redis.hgetall(key)));
  expect(metas.filter((meta) => 'partitions' in meta)).toEqual([]);
});

test('its archiver rebuilds Redis without a command, and the instance goes on and reports the loss', async () => {
  const { keyspace, writer, store, states } = await journaled();
  const [before, [owner]] = [await listAll(writer), await writer.holding.owners()];
  await redis.del(await keysOf(keyspace));
  await expect.poll(() => store.ping()).toBe(false);

  await states();
  expect(await finalResults(store, [webhook(0)])).toMatchObject([{ kind: 'duplicate' }]);
  expect(await listAll(writer)).toEqual(before);
  expect(await waitFor(() => writer.holding.owners(), { what: 'it did not go on' })).toContain(owner);
  const problems = async () => (await store.checkDataVersion().catch(() => null)) ?? store.checks.problems;
  await expect
    .poll(problems)
    .toContainEqual(expect.objectContaining({ kind: 'data_lost', text: expect.stringContaining('brought back') }));
});

test('a new archiver fills a partition that is lost, because the others show that the archive is of this Redis', async () => {
  const { keyspace, files, writer } = await journaled();
  const before = await listAll(writer);
  await redis.del((await keysOf(keyspace)).filter((key) => key.includes('{1}')));

  await (await openArchiver({ keyspace, files })).states();
  expect(await listAll(writer)).toEqual(before);
});

test('a gate that was open is closed after a reconnect, also for pipelines', async () => {
  const { remoteAddress, remotePort } = redis.stream;
  const access = nodeIn(accessTo(inject('sentinels')), `${remoteAddress}:${remotePort}`);
  const client = connectGated('command', access, 60_000, UNOBSERVED);
  atEnd(() => client.disconnect());
  const ready = () => new Promise((resolve) => client.once('ready', resolve));
  await ready();
  const first = client.stream;
  client.openGate(first);
  expect(await client.ping()).toBe('PONG');

  client.disconnect(true);
  await ready();
  client.openGate(first);
  expect(await client.ping().catch(reasonOf)).toBe('loading');
  const replies = await client.pipeline().info().ping().exec();
  expect(replies?.map(([error]) => error && reasonOf(error))).toEqual(['loading', 'loading']);
  expect(await client.inspect(() => client.ping())).toBe('PONG');
});
