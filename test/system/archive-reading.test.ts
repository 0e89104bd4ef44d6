// Programs cannot tell whether an item is in Redis or in the archive, and what cannot be read is an error.
import { readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { segmentFolder } from '../../src/features/archive/format/names.ts';
import { verifyArchive } from '../../src/features/archive/format/verify.ts';
import { ServiceFailure } from '../../src/model/errors.ts';
import type { Item } from '../../src/model/item.ts';
import { formatItemId, idOf } from '../../src/model/log-id.ts';
import { archiveKeys, countsKey, itemsKey, metaKey } from '../../src/redis/data/keys.ts';
import { allPartitions } from '../../src/redis/data/shards.ts';
import { waitFor } from '../../stack/wait.ts';
import {
  damage,
  finalResults,
  listAll,
  newArchiveStorage,
  openArchiver,
  openStoreAt,
  pathsIn,
  underSharedDigest,
  webhook,
  webhooks,
} from '../support/archive.ts';
import { idsOf, subscribe } from '../support/delivery-examples.ts';
import {
  command,
  confirmed,
  redisAtMaster,
  saved,
  type TestStore,
  useFormat5,
  useOldDigests,
} from '../support/open-store.ts';

const redis = await redisAtMaster();
/** The same body without a key. */
const from = (source: string) => webhook(1, { hasKey: false, source });

async function opened(commands = webhooks(0, 150)) {
  const storage = newArchiveStorage();
  const store = await openStoreAt(storage);
  const positions = await saved(store, ...commands);
  // Otherwise the samples of sweeps would begin anew only after a day.
  return { storage, store, commands, positions, ...(await openArchiver(storage, { limits: { sweepMs: 0 } })) };
}

async function entriesInRedis({ keyspace }: TestStore): Promise<number> {
  const lengths = await Promise.all(
    allPartitions(keyspace).map((partition) => redis.xlen(itemsKey(keyspace, partition))),
  );
  return lengths.reduce((a, b) => a + b);
}

async function readFeed({ feed }: TestStore, count: number): Promise<Item[]> {
  const reader = await feed.open('beginning');
  const items: Item[] = [];
  while (items.length < count) items.push(...((await reader.next(1_000)) ?? []).map(({ item }) => item));
  reader.close();
  return items.toSorted((a, b) => a.id.localeCompare(b.id));
}

test('single items, pages, the feed and the counts are the same after a trim', async () => {
  const large = command('x'.repeat(1_000_000));
  const others = [
    large,
    command('line\nbreak \u2028 "ü" \0'),
    webhook(900, { space: 'acme' }),
    webhook(901, { hasKey: false }),
  ];
  const { store, commands, positions, trimAll } = await opened([...webhooks(0, 150), ...others]);
  const readAll = async (count: number) => ({
    found: await Promise.all(positions.map((position) => store.items.find(position))),
    foreign: await store.items.find(positions[0]!, 'acme'),
    lookedUp: await store.items.lookup(large.identity),
    up: await listAll(store),
    down: await listAll(store, 'desc'),
    ofSource: await listAll(store, 'asc', { source: 'shop' }),
    ofSpace: await listAll(store, 'desc', { space: 'acme' }),
    feed: await readFeed(store, count),
    counts: await store.items.counts(),
  });
  await useFormat5(redis, store);
  const before = await readAll(commands.length);
  expect(before.up).toHaveLength(commands.length - 1);

  await trimAll();
  expect(await entriesInRedis(store)).toBe(0);
  expect(await readAll(commands.length)).toEqual(before);
  expect(await redis.hget(metaKey(store.keyspace, 1), 'version')).toBe('7');

  const newer = await saved(store, ...webhooks(200, 20));
  const ids = [...before.up.map(({ id }) => id), ...newer.map(formatItemId)];
  expect((await listAll(store)).map(({ id }) => id)).toEqual(ids);
  expect((await listAll(store, 'desc')).map(({ id }) => id)).toEqual(ids.toReversed());
});

test('a listing skips and repeats nothing while its items are trimmed', async () => {
  const { store, positions, trimAll } = await opened();
  const firstUp = await store.items.list('asc', 40);
  const firstDown = await store.items.list('desc', 40);
  await trimAll();
  const [restUp, restDown] = [
    await store.items.list(firstUp.next!, 1_000),
    await store.items.list(firstDown.next!, 1_000),
  ];
  const ids = positions.map(formatItemId);
  expect([...firstUp.items, ...restUp.items].map(({ id }) => id)).toEqual(ids);
  expect([...firstDown.items, ...restDown.items].map(({ id }) => id)).toEqual(ids.toReversed());
  expect(restUp.expiredUntilMs).toBeUndefined();
});

test('a duplicate gets its original and its token from the archive', async () => {
  const { store, commands, positions, trimAll } = await opened();
  await trimAll();
  const [first] = commands as [(typeof commands)[number]];
  const changed = { ...webhook(0), item: { ...first.item, content: { kind: 'json', text: '{}' } } } as const;
  const [result] = await finalResults(store, [changed]);
  const { token, source } = first.requesters[0]!;
  expect(result).toMatchObject({ kind: 'duplicate', position: positions[0], item: first.item, token, source });
});

test('an event without a key is saved although another source has sent the same body, and only once', async () => {
  const { store, positions, trimAll } = await opened([underSharedDigest(from('shop'))]);
  await useOldDigests(redis, store);
  await trimAll();
  expect(await finalResults(store, [from('shop')])).toMatchObject([{ kind: 'duplicate', position: positions[0] }]);
  expect(await finalResults(store, [from('code')])).toMatchObject([{ kind: 'saved', source: 'code' }]);
  await trimAll();
  expect(await finalResults(store, [from('code')])).toMatchObject([{ kind: 'duplicate', source: 'code' }]);
  expect(await listAll(store)).toHaveLength(2);
});

test.each(['archived', 'archived and expired'])(
  'an event under an old digest that is %s makes no post a duplicate, also after a rebuild',
  async (state) => {
    const events = [1, 2].map((n) => webhook(n, { hasKey: false, source: 'shop' }));
    const post = (n: number, source: string) => command(events[n]!.item.content, { source });
    const settings = { isWebhookSource: (source: string) => source === 'shop' };
    const { storage, positions, trimAll, journal } = await opened(events.map(underSharedDigest));
    const store = await useOldDigests(redis, await openStoreAt(storage, settings));
    await trimAll();
    for (const position of state === 'archived' ? [] : positions)
      await redis.hset(countsKey(storage.keyspace, position.partition), 'expired', idOf(position), 'archived', 0);
    expect(await finalResults(store, [post(0, 'app')])).toMatchObject([{ kind: 'saved' }]);
    await journal();

    const next = newArchiveStorage(storage.files);
    await (await openArchiver(next, { rebuilds: true })).states();
    const rebuilt = await openStoreAt(next, settings);
    expect(await finalResults(rebuilt, [post(0, 'job'), post(1, 'job'), ...events])).toMatchObject([
      { kind: 'duplicate', source: 'app' },
      { kind: 'saved' },
      ...positions.map((position) => ({ kind: 'duplicate', position })),
    ]);
  },
);

test('a new item does not wait for the archive, even in a commit with a duplicate', async () => {
  const { storage, store, trimAll } = await opened();
  await trimAll();
  const read = storage.files.read.bind(storage.files);
  const { promise: isBack, resolve } = Promise.withResolvers<void>();
  storage.files.read = (...args) => isBack.then(() => read(...args));
  const [repeated, fresh] = await confirmed(store, [webhook(0), webhook(500)]);
  expect([repeated, fresh]).toMatchObject([{ later: expect.any(Promise) }, { kind: 'saved' }]);
  resolve();
});

test('without the files, reads fail and saves go on', async () => {
  const text = command('text');
  const { storage, store, positions, trimAll, journal } = await opened([...webhooks(0, 20), text]);
  await trimAll();
  renameSync(storage.files.location, `${storage.files.location}-away`);
  try {
    for (const reader of [store, await openStoreAt(storage, { archive: undefined })]) {
      await expect(reader.items.find(positions[0]!)).rejects.toThrow('cannot read the archive');
      await expect(reader.items.list('asc', 10)).rejects.toThrow('cannot read the archive');
      await expect(reader.items.list('desc', 10)).rejects.toThrow('cannot read the archive');
    }
    expect(await finalResults(store, [webhook(0), text, webhook(500)])).toMatchObject([
      { kind: 'duplicate', position: positions[0] },
      expect.any(ServiceFailure),
      { kind: 'saved' },
    ]);
    expect(await store.erasure.erase(positions[1]!)).toBe('erased');
    await expect(journal()).rejects.toThrow('no longer has the archive');
    await expect(journal()).rejects.toThrow('Redis has an archive');
  } finally {
    renameSync(`${storage.files.location}-away`, storage.files.location);
  }
  expect(await listAll(store)).toHaveLength(21);
});

test('a subscription that begins among trimmed items knows how many are unread', async () => {
  const { store, positions, trimAll } = await opened();
  await trimAll();
  const { state } = await subscribe(store, { from: positions[30]! });
  expect(await state()).toMatchObject({ unread: positions.length - 30 });
  expect(await (await subscribe(store, { name: 'all' })).state()).toMatchObject({ unread: positions.length });
});

test('listings and subscriptions get the items in Redis, also if all trimmed ones before them are erased', async () => {
  const { store, positions, trimAll } = await opened(webhooks(0, 6));
  await trimAll();
  for (const position of positions) await store.erasure.erase(position);
  const later = await saved(store, ...webhooks(100, 12));
  expect((await listAll(store)).map(({ id }) => id)).toEqual(later.map(formatItemId));
  const { take } = await subscribe(store);
  expect(idsOf(await take())).toEqual(later.map(formatItemId));
});

test('a listing goes on from the items in Redis to the older ones in the archive', async () => {
  const { store, positions, trimAll } = await opened(webhooks(0, 12));
  await trimAll();
  positions.push(...(await saved(store, ...webhooks(100, 6))));
  const { items } = await store.items.list('desc', 100);
  expect(items.map(({ id }) => id)).toEqual(positions.toReversed().map(formatItemId));
});

test('a hole in the catalog is an error, not an absent item', async () => {
  const { store, positions, trimAll } = await opened();
  await trimAll();
  const position = positions[0]!;
  await redis.zremrangebyrank(archiveKeys(store.keyspace, position.partition).catalog, 0, 0);
  await expect(store.items.find(position)).rejects.toThrow('cannot read the archive');
  await expect(listAll(store, 'desc')).rejects.toThrow('cannot read the archive');
});

test('nothing is trimmed until an instance has read the archive', async () => {
  const storage = newArchiveStorage();
  const store = await useFormat5(redis, await openStoreAt(storage, { archive: undefined }));
  await saved(store, ...webhooks(0, 10));
  const { archiver, writeAllSegments } = await openArchiver(storage);
  await writeAllSegments();
  await archiver.trimmer.relieve();
  expect(archiver.problems).toEqual([expect.stringContaining('no instance has read the archive')]);
  expect(await redis.hget(metaKey(store.keyspace, 0), 'version')).toBe('5');
  await waitFor(async () => store.checks.problems.some(({ text }) => text.includes('ARCHIVE_URL is not set')), {
    what: 'no warning',
  });
});

test('a segment that is damaged before its trim is written again', async () => {
  const { storage, store, writeAllSegments, trimAll, journal, sweep } = await opened();
  const before = await listAll(store);
  await writeAllSegments();
  const [first = '', second = ''] = pathsIn(storage.files, 'items');
  damage(first);
  rmSync(second);
  await trimAll();
  expect(await listAll(store)).toEqual(before);
  await journal();
  await sweep();
  expect((await verifyArchive(storage.files, () => {})).problems).toEqual([]);
});

test('in time, sweeps read every segment again, and begin anew after the last', async () => {
  const { storage, archiver, states, trimAll } = await opened(webhooks(0, 450));
  await trimAll();
  const [state] = await states();
  const paths = pathsIn(storage.files, segmentFolder(0));
  expect(paths.length).toBeGreaterThan(2);
  for (const path of [paths.at(-1)!, paths[0]!]) {
    damage(path);
    for (const _ of paths) await archiver.damage.checkSome(state!);
  }
  expect([...archiver.damage.lost.keys()].map((name) => join(storage.files.location, name))).toEqual([
    paths.at(-1),
    paths[0],
  ]);
});

test('an archiver trims again after another process has given up the lost segment', async () => {
  const { storage, archiver, states, trimAll, sweep } = await opened(webhooks(0, 12));
  await trimAll();
  damage(pathsIn(storage.files, 'items')[0]!);
  await sweep();
  const [segment] = archiver.damage.lost.values();
  const repair = await openArchiver(storage);
  await repair.archiver.damage.giveUp((await repair.states())[segment!.partition]!, segment!);
  await archiver.damage.checkLost(await states());
  expect(archiver.problems).toEqual([]);
});

test('while the only copy of items is damaged, nothing is trimmed; it can be brought back or given up', async () => {
  const { storage, store, archiver, states, writeAllSegments, trimAll, sweep } = await opened();
  await trimAll();
  const [path = ''] = pathsIn(storage.files, 'items');
  const undo = damage(path);
  await sweep();
  expect(archiver.problems).toEqual([expect.stringContaining('is damaged or missing')]);
  await expect(listAll(store)).rejects.toThrow('cannot read the archive');
  await saved(store, ...webhooks(200, 20));
  await writeAllSegments();
  expect(await archiver.trimmer.relieve()).toBe(false);
  expect(await entriesInRedis(store)).toBe(20);

  undo();
  await archiver.damage.checkLost(await states());
  await trimAll();
  expect(await listAll(store)).toHaveLength(170);

  damage(path);
  const [state] = await states();
  await archiver.damage.checkSome(state!);
  while (archiver.damage.lost.size === 0) await archiver.damage.checkSome(state!);
  const [segment] = archiver.damage.lost.values();
  expect(readFileSync(path)).toHaveLength(segment!.size);
  const lost = await archiver.damage.giveUp(state!, segment!);
  expect(lost).toBeGreaterThan(0);
  expect(lost).toBeLessThan(segment!.items);
  expect(await listAll(store)).toHaveLength(170 - lost);
});
