// Redis refuses an archiver's step if the data has changed since the archiver read it.
import { expect, test, vi } from 'vitest';
import { NO_ID, sortable } from '../../src/model/log-id.ts';
import { readJournalParts, readNewestParts } from '../../src/features/archive/format/journal-file.ts';
import { writeLabel } from '../../src/features/archive/format/label.ts';
import { JOURNAL, listOurs } from '../../src/features/archive/format/names.ts';
import { Archiver } from '../../src/archiver/archiver.ts';
import type { Context } from '../../src/archiver/context.ts';
import { copyFromRedis, Overtaken } from '../../src/archiver/build-segment.ts';
import { IndexResize } from '../../src/archiver/index-resize.ts';
import { memberOf } from '../../src/features/archive/redis/catalog.ts';
import { bucketOf } from '../../src/features/archive/redis/index-entries.ts';
import { ArchiverStore } from '../../src/features/archive/redis/store/archiver-store.ts';
import { PartitionReader } from '../../src/features/archive/redis/store/partition-reader.ts';
import { NO_QUEUES, SubscriptionScan } from '../../src/features/archive/redis/store/subscription-scan.ts';
import {
  archiveKeys,
  countsKey,
  indexKey,
  itemsKey,
  metaKey,
  partitionLockKey,
  setupKeys,
  StoredKeyspace,
  subscriptionsKey,
} from '../../src/redis/data/keys.ts';
import { newArchiveStorage, openArchiver, openStoreAt, patiently, webhook, webhooks } from '../support/archive.ts';
import type { MemoryFiles } from '../support/memory-files.ts';
import { itemOf, numberedPartition } from '../support/numbered-partition.ts';
import { onlyShard, recordingObservers, redisAtMaster, saved, useFormat5 } from '../support/open-store.ts';
import { addBeforeErased, entriesAndNodes } from '../support/stream-nodes.ts';

const redis = await redisAtMaster();

/** One partition, whose five items are in one segment. */
async function sealed() {
  const { files, keyspace: given } = newArchiveStorage();
  const keyspace = { ...given, partitions: 1 };
  const store = await useFormat5(redis, await openStoreAt({ files, keyspace }));
  const { archiver, archiverStore, states, journal, writeAllSegments } = await openArchiver({ files, keyspace });
  const positions = await saved(store, ...webhooks(0, 5));
  await writeAllSegments();
  const look = async () => (await states())[0]!;
  const state = await look();
  const segment = { member: memberOf(state.untrimmed!), last: state.sealed };
  const counts = countsKey(keyspace, 0);
  const inLog = () => redis.xlen(itemsKey(keyspace, 0));
  const ids = positions.map(({ ms, seq }) => `${ms}-${seq}`);
  return { files, keyspace, archiver, archiverStore, journal, look, state, segment, counts, inLog, ids };
}

test('nothing is trimmed before trims are allowed, which also raises an old format', async () => {
  const { keyspace, archiverStore, state, segment, inLog } = await sealed();
  expect(await archiverStore.step(state, 'trim', segment)).toBe(false);
  await archiverStore.step(state, 'allowTrims', {});
  expect(await redis.hget(metaKey(keyspace, 0), 'version')).toBe('7');
  expect([await archiverStore.step(state, 'trim', segment), await inLog()]).toEqual([true, 0]);
});

test('only a segment of the catalog is trimmed, and expired entries do not count as archived', async () => {
  const { archiverStore, look, state, segment, counts, inLog, ids } = await sealed();
  await redis.hset(counts, { raised: 1, expired: ids[1] });
  expect(await archiverStore.step(state, 'trim', { ...segment, member: `${segment.member}x` })).toBe(false);
  expect(await inLog()).toBe(5);
  expect(await archiverStore.step(state, 'trim', segment)).toBe(true);
  expect(await look()).toMatchObject({ archived: 3, trimmed: ids[4] });
});

test.each([0, 1])('a trim leaves no empty node before an erased item, with %i later entries', async (later) => {
  const { keyspace, archiverStore, state, segment, counts } = await sealed();
  const key = itemsKey(keyspace, 0);
  await redis.del(key);
  await addBeforeErased(redis, key, later);
  await redis.hset(counts, 'raised', 1);
  await patiently(() => archiverStore.step(state, 'trim', { ...segment, last: '1-0' }));
  expect(await entriesAndNodes(redis, key)).toEqual([later, later]);
});

test.each(['expired', 'trimmed'])('a reader learns that entries were %s after its state was read', async (mark) => {
  const { archiverStore, state, counts, ids } = await sealed();
  await redis.hset(counts, mark, ids[2]!);
  expect(await new PartitionReader(archiverStore.keyspace, state).left()).toBe(ids[2]);
});

test('of two archivers, only the first adds or replaces a segment', async () => {
  const { archiverStore, look, state, segment } = await sealed();
  const rival = memberOf({ ...state.untrimmed!, size: 1 });
  expect(await archiverStore.step(state, 'seal', { ...segment, after: NO_ID, member: rival, sealedItems: 5 })).toBe(
    false,
  );
  expect(await archiverStore.step(state, 'replace', { old: `${segment.member}x`, member: rival })).toBe(false);
  expect((await look()).untrimmed).toEqual(state.untrimmed);
});

test('a late archiver moves no mark back, and counts no erasure again', async () => {
  const { archiverStore, look, state, counts, ids } = await sealed();
  await redis.hset(counts, 'deleted', 2);
  for (const id of [ids[3]!, ids[1]!]) {
    await archiverStore.step(state, 'journaled', { last: id });
    await archiverStore.step(state, 'swept', { ids: [], cleared: id });
    await archiverStore.step(state, 'migrated', { progress: '3 0', unnoted: 2 });
  }
  expect(await look()).toMatchObject({ journaled: ids[3], cleared: ids[3], noted: 2 });
});

test('a step is refused by a Redis that has become older since its state was read', async () => {
  const { archiverStore, state, segment, counts, inLog } = await sealed();
  await redis.hset(counts, { raised: 1, round: state.round - 1 });
  await expect(archiverStore.step(state, 'trim', segment)).rejects.toThrow('refused');
  expect(await inLog()).toBe(5);
});

test('catching up is refused after another archiver has finished it', async () => {
  const { archiverStore, look, state } = await sealed();
  const call = { after: NO_ID, last: undefined, members: [], planEnd: NO_ID, plan: '', additions: 0 };
  const late = archiverStore.catchUp(state, state.round, 'catalog', call);
  await expect(late).rejects.toThrow('refused');
  expect((await look()).untrimmed).toEqual(state.untrimmed);
});

test('catching up is refused after a sweep whose checkpoint had begun before the plan', async () => {
  const { store, archiver, state } = await numberedPartition(redis);
  const [sweeping] = await archiver.reconciler.states({ beginsCheckpoint: true });
  const planned = await state();
  await store.step(sweeping!, 'journaled', { last: NO_ID, removes: true });
  await expect(store.catchUp(planned, 100, 'erase', { items: [] })).rejects.toThrow('refused');
  expect(await store.catchUp(await state(), 100, 'erase', { items: [] })).toBe(1);
});

test('nothing changes in a partition while it is moved', async () => {
  const { keyspace, archiverStore, state, segment, counts, inLog } = await sealed();
  await redis.hset(counts, 'raised', 1);
  await redis.set(partitionLockKey(keyspace, 0), 'moving');
  await expect(archiverStore.step(state, 'trim', segment)).rejects.toThrow('moved');
  expect(await inLog()).toBe(5);
});

test('a state counts only on the connection that has confirmed it', async () => {
  const { archiverStore, state, segment, counts, inLog } = await sealed();
  await redis.hset(counts, 'raised', 1);
  const former = { ...state, connection: { ...state.connection, stream: {} } };
  await expect(archiverStore.step(former, 'trim', segment)).rejects.toThrow('the connection to Redis has changed');
  expect(await inLog()).toBe(5);
  const reader = new PartitionReader(archiverStore.keyspace, former);
  const all = { after: NO_ID, last: state.tail };
  await expect(reader.items(all).next()).rejects.toThrow('has changed');
  await expect(reader.left()).rejects.toThrow('has changed');
  await expect(reader.indexedKeys(all)).rejects.toThrow('has changed');
  await expect(reader.existing([])).rejects.toThrow('has changed');
  await expect(reader.trimmed()).rejects.toThrow('has changed');
  await expect(archiverStore.resize([former], 'beginResize', { resizes: 1, to: 4 })).rejects.toThrow('has changed');
  const scan = new SubscriptionScan(archiverStore.keyspace, former, 'billing', 10);
  await expect(scan.queues(new Map())).rejects.toThrow('has changed');
  using laterReads = vi.spyOn(former.connection.redis, 'zrange');
  await expect(scan.entries(new Map(), NO_QUEUES, NO_QUEUES)).rejects.toThrow('has changed');
  expect(laterReads).not.toHaveBeenCalled();
});

test('saves that wait for memory learn of each step that makes some', async () => {
  const { archiverStore, look, state, segment, counts } = await sealed();
  expect(state.sealedItems).toBe(5);
  expect(await redis.hdel(counts, 'relieved')).toBe(1);
  await redis.hset(counts, 'raised', 1);
  await patiently(() => archiverStore.step(state, 'allowTrims', {}));
  expect([await redis.hdel(counts, 'relieved'), (await look()).raised]).toEqual([1, 1]);
  await patiently(() => archiverStore.step(state, 'trim', segment));
  expect(await redis.hdel(counts, 'relieved')).toBe(1);
});

test('a segment whose contents have all expired is not the next one to trim', async () => {
  const { look, state, counts } = await sealed();
  await redis.hset(counts, 'expired', state.sealed);
  expect((await look()).untrimmed).toBeNull();
});

test('no file claims to have entries that were trimmed after the state was read', async () => {
  const { files, archiver, archiverStore, journal, state, segment, counts } = await sealed();
  await redis.hset(counts, 'raised', 1);
  await patiently(() => archiverStore.step(state, 'trim', segment));
  const copy = copyFromRedis({ files, store: archiverStore } as Context, state, state.untrimmed!, { version: 1 });
  await expect(copy).rejects.toBeInstanceOf(Overtaken);
  vi.spyOn(archiver.reconciler, 'states').mockResolvedValue([{ ...state, sealed: NO_ID }]);
  await journal();
  expect(await readNewestParts(files)).toMatchObject([{ after: state.tail, last: state.tail }]);
});

test('an entry that the index does not name is an error, and not left out of the archive', async () => {
  const { keyspace, state } = await sealed();
  const { hex, digest } = webhook(0).identity;
  await redis.hdel(indexKey(keyspace, 0, bucketOf(keyspace, hex)), digest);
  const items = new PartitionReader(keyspace, state).items({ after: NO_ID, last: state.tail });
  await expect(items.next()).rejects.toThrow('the index does not name the item');
});

test('catching up with an erasure leaves the item that was saved again', async () => {
  const { keyspace, archiverStore, look, ids } = await sealed();
  const state = await look();
  const { hex, digest } = webhook(0).identity;
  const bucket = bucketOf(keyspace, hex);
  await patiently(() => archiverStore.catchUp(state, state.round + 1, 'erase', { items: [[`${bucket}`, hex, '1-0']] }));
  expect(await redis.hget(indexKey(keyspace, 0, bucket), digest)).toBe(ids[0]);
  const [unfinished] = await patiently(() => archiverStore.states({ archive: state.archive, roundOf: () => 0 }));
  expect(unfinished).toMatchObject({ status: 'behind', deleted: 0, erasures: 1 });
});

test.each([
  ['an earlier', '1-0', false],
  ['a later', '9000000000000-0', true],
])('if the archive has a content under %s id than Redis, only the later item stays', async (_, id, isLater) => {
  const { keyspace, archiverStore, state, ids } = await sealed();
  await redis.hset(countsKey(keyspace, 0), 'plan', 'ours');
  await redis.zadd(archiveKeys(keyspace, 0).catalog, 0, sortable(id));
  const { hex, digest } = webhook(0).identity;
  const bucket = bucketOf(keyspace, hex);
  const call = { items: [[`${bucket}`, hex, id] as const], last: id, plan: 'ours' };
  await patiently(() => archiverStore.catchUp(state, state.round + 1, 'index', call));
  const [kept, erased] = isLater ? [id, ids[0]] : [ids[0], id];
  expect(await redis.hget(indexKey(keyspace, 0, bucket), digest)).toBe(kept);
  expect(await redis.smembers(archiveKeys(keyspace, 0).erased)).toEqual([erased]);
  expect(await redis.hget(countsKey(keyspace, 0), 'trimmed')).toBe(isLater ? id : null);
});

test('an entry that is erased while it is read is left out, and is no error', async () => {
  const { keyspace, state, ids } = await sealed();
  const { hex, digest } = webhook(0).identity;
  await redis.hdel(indexKey(keyspace, 0, bucketOf(keyspace, hex)), digest);
  using _ = vi.spyOn(state.connection.redis, 'hget').mockImplementationOnce(async () => {
    await redis.xdel(itemsKey(keyspace, 0), ids[0]!);
    return null;
  });

  const reads = await Array.fromAsync(new PartitionReader(keyspace, state).items({ after: NO_ID, last: state.tail }));
  expect(reads.flatMap(({ items }) => items.map(({ id }) => id))).toEqual(ids.slice(1));
});

test('of more keys than a segment takes, it gets the oldest ones in its range', async () => {
  const { keyspace, state, ids } = await sealed();
  const keys = await new PartitionReader(keyspace, state).indexedKeys({ after: ids[0]!, last: state.tail }, 2);
  expect(keys.map(({ id }) => id)).toEqual(ids.slice(1, 3));
});

test('Redis sends the stored configuration to the archiver again only if its stamp has changed', async () => {
  const { keyspace, state } = await numberedPartition(redis);
  const { entries, stamp } = setupKeys(keyspace);
  await redis.multi().hset(entries, 'shop', 'first').hset(stamp, 'stamp', 'a').exec();
  expect((await state()).setup).toEqual({ stamp: 'a', records: { shop: 'first' } });
  await redis.hset(entries, 'shop', 'second');
  expect((await state()).setup).toEqual({ stamp: 'a', records: { shop: 'first' } });
  await redis.hset(stamp, 'stamp', 'b');
  expect((await state()).setup).toEqual({ stamp: 'b', records: { shop: 'second' } });
  await redis.del(entries, stamp);
  expect((await state()).setup).toEqual({ stamp: '', records: {} });
});

test('a stored configuration is not restored over one that has changed since it was read', async () => {
  const { keyspace, store, state } = await numberedPartition(redis);
  const before = await state();
  await redis.hset(setupKeys(keyspace).stamp, 'stamp', 'newer');
  await expect(store.restoreSetup(before, { stamp: 'archived', records: {} })).rejects.toThrow('has changed');
  expect((await state()).setup?.stamp).toBe('newer');
});

test('no archive is chosen while partition 0 is moved', async () => {
  const { keyspace, store } = await numberedPartition(redis);
  await redis.set(partitionLockKey(keyspace, 0), 'moving');
  await expect(store.chooseArchive('another')).rejects.toThrow('partition 0 is not available');
});

test('a partition that is moved does not count as described by the journal file of the others', async () => {
  const { archiver, keyspace } = await numberedPartition(redis, { partitions: 2 });
  await redis.set(partitionLockKey(keyspace, 1), 'moving');
  await expect(archiver.journal.describe(1)).rejects.toThrow('partition 1 is not available');
});

test('a journal file describes a partition that is moved as another archiver has last seen it', async () => {
  const { archiver, context, keyspace, files, save } = await numberedPartition(redis, { partitions: 2 });
  await archiver.reconciler.states();
  await save(1);
  await new Archiver(context, { rebuilds: false }).journal.write();
  const [, other] = await readNewestParts(files);
  await redis.set(partitionLockKey(keyspace, 1), 'moving');
  await save(1);
  await archiver.journal.write();
  const written = await Promise.all((await listOurs(files, JOURNAL)).map((file) => readJournalParts(files, file)));
  expect(written.map((parts) => parts[1]?.round)).toEqual([other!.round, other!.round]);
});

test("an archiver takes the buckets of a snapshot's layout, but not of one that an emptied Redis has got", async () => {
  const { keyspace, keys, state } = await numberedPartition(redis);
  await state();
  const stored = new StoredKeyspace(keyspace.prefix);
  stored.layout = { partitions: 1, buckets: 3 };
  const store = new ArchiverStore(onlyShard(redis, stored), recordingObservers([]));
  const bucketsAfterLook = () => store.states({ archive: null, roundOf: () => 0 }).then(() => stored.buckets);
  expect(await bucketsAfterLook()).toBe(1);
  await redis.del(keys.counts);
  await redis.hset(keys.meta, 'buckets', 2);
  expect(await bucketsAfterLook()).toBe(1);
});

test('no journal file is written into another archive that has taken the place of this one', async () => {
  const { archiver, files, save } = await numberedPartition(redis);
  await archiver.reconciler.states();
  await save(1);
  await writeLabel(files, 'another');
  await expect(archiver.journal.write()).rejects.toThrow('no longer has the archive');
  expect(await readNewestParts(files)).toEqual([]);
});

/** The volume is away from the next listing on. Returns how to mount it again. */
function unmountAtListing(files: MemoryFiles): () => void {
  const mounted = new Map(files.bytes);
  vi.spyOn(files, 'list').mockImplementationOnce((...args) => {
    files.bytes.clear();
    return files.list(...args);
  });
  return () => mounted.forEach((bytes, name) => files.bytes.set(name, bytes));
}

test('the empty journal of an unmounted volume does not make an older Redis count as current', async () => {
  const { archiver, rival, files, keys, save, state } = await numberedPartition(redis);
  await save(1);
  await archiver.journal.write();
  await redis.hset(keys.counts, { round: 0, currentMs: 0 });
  const [{ reconciler }, mount] = [rival(), unmountAtListing(files)];
  await expect(reconciler.states()).rejects.toThrow('no longer has the archive');
  await expect(reconciler.states()).rejects.toThrow('correct ARCHIVE_URL or the volume');
  mount();
  await reconciler.states();
  expect(await state()).toMatchObject({ catchUps: 1 });
});

test('a repair gives up no item for the empty folder of an unmounted volume', async () => {
  const { archiver, files, keys, writeSegments, leaveLog, state } = await numberedPartition(redis);
  const [segment] = await writeSegments(2);
  await leaveLog('trimmed', 2);
  unmountAtListing(files);
  await expect(archiver.damage.giveUp(await state(), segment!)).rejects.toThrow('no longer has the archive');
  expect(await redis.hlen(keys.index)).toBe(2);
});

test('the end of an upload leaves an empty Redis empty', async () => {
  const { keys, store } = await numberedPartition(redis);
  await redis.del(keys.counts);
  await store.endUpload(0, { ticket: 'late', readMs: 1 });
  expect(await redis.exists(keys.counts)).toBe(0);
});

test('no item is forgotten before an instance has found it old enough', async () => {
  const { keys, store, writeSegments, state } = await numberedPartition(redis);
  await writeSegments(2);
  await redis.hset(keys.counts, 'forgettable', '1-0');
  const forget = async (n: number) =>
    store.step(await state(), 'forget', { after: NO_ID, last: `${n}-0`, items: n, deleted: 0 });
  expect([await forget(2), await forget(1)]).toEqual([false, true]);
});

test('an item is not given up if it has expired, or was erased and saved again meanwhile', async () => {
  const { keys, store, writeSegments, leaveLog, state } = await numberedPartition(redis);
  await writeSegments(3);
  await leaveLog('trimmed', 3);
  await leaveLog('expired', 1);
  await redis.hset(keys.index, Buffer.from(itemOf(2).digest, 'hex'), '4-0');
  await store.step(await state(), 'lose', { items: [1, 2, 3].map((n) => ['0', itemOf(n).digest, `${n}-0`]) });
  expect((await redis.hvals(keys.index)).toSorted()).toEqual(['1-0', '4-0']);
});

test('a slower catch-up puts no earlier confirmed version over a later one', async () => {
  const { keyspace, store, state } = await numberedPartition(redis);
  const before = await state();
  for (const score of ['2', '1'])
    await store.catchUp(before, 100, 'versions', { name: 'billing', versions: [['order', score, `version ${score}`]] });
  expect(await redis.hget(`${subscriptionsKey(keyspace, 0)}billing:versions`, 'order')).toBe('version 2');
});

test('a catch-up removes the confirmed versions only if the archive has forgotten some of them', async () => {
  const { keyspace, store, state } = await numberedPartition(redis);
  const before = await state();
  await store.catchUp(before, 100, 'versions', { name: 'billing', versions: [['order', '2', 'version']] });
  const keptWith = async (first: string) => {
    await store.catchUp(before, 100, 'forgetVersions', { name: 'billing', first });
    return redis.hlen(`${subscriptionsKey(keyspace, 0)}billing:versions`);
  };
  expect([await keptWith('2'), await keptWith('3')]).toEqual([1, 0]);
});

test('a catch-up adds no entry to a subscription that another one has taken over', async () => {
  const { store, state } = await numberedPartition(redis);
  const before = await state();
  for (const stamp of ['first', 'second'])
    await store.catchUp(before, 100, 'subscription', { name: 'billing', saved: {}, stamp });
  const entry = { name: 'billing', kind: 'open', type: 'zset', values: ['1-0', '0'], stamp: 'first' } as const;
  await expect(store.catchUp(before, 100, 'subscriptionKey', entry)).rejects.toThrow('refused');
});

test('a resize ends only for its own request, when all entries have moved, and a late step then changes nothing', async () => {
  const { keys, store, states } = await numberedPartition(redis);
  const all = await states();
  const run = async (step: Parameters<typeof store.resize>[1], resizes: number) =>
    (await store.resize(all, step, { resizes, to: 4 }))[0];
  await run('beginResize', 2);
  expect(await run('finishResize', 2)).toBe(0);
  await run('moveEntries', 2);
  expect([await run('finishResize', 1), await run('finishResize', 2)]).toEqual([0, 1]);
  await run('moveEntries', 2);
  expect(await redis.hmget(keys.counts, 'buckets', 'resizeAt')).toEqual(['4', null]);
});

test('a resize is neither requested nor begun while a partition is away', async () => {
  const { context, states, state } = await numberedPartition(redis, { partitions: 2 });
  const resize = new IndexResize(context, 4);
  expect(() => resize.isDue([], [])).toThrow('some partitions are not available');
  expect(resize.isDue(await states(), [])).toBe(true);
  await expect(resize.run([await state()])).rejects.toThrow('some partitions are not available');
  expect((await state()).resizes).toBe(0);
});
