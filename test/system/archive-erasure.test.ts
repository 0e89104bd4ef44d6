// Erasures and CONTENT_RETENTION reach the files.
import { expect, test } from 'vitest';
import { hasErasures } from '../../src/archiver/sweep.ts';
import { DIGESTS, storeDigests } from '../../src/features/archive/format/digest-file.ts';
import { readJournalParts } from '../../src/features/archive/format/journal-file.ts';
import { JOURNAL, listOursBackwards } from '../../src/features/archive/format/names.ts';
import { copyArchive, verifyArchive } from '../../src/features/archive/format/verify.ts';
import { formatItemId } from '../../src/model/log-id.ts';
import { isReadByInstances } from '../../src/features/archive/redis/archive-watch.ts';
import type { FaultPoint } from '../../src/archiver/context.ts';
import { archiveKeys, countsKey, indexKey, itemsKey, placementOf } from '../../src/redis/data/keys.ts';
import { erasedKeyStart } from '../../src/features/items/redis/save/erased-note.ts';
import { event } from '../../stack/events.ts';
import { waitFor } from '../../stack/wait.ts';
import {
  backUp,
  damage,
  finalResults,
  listAll,
  newArchiveStorage,
  openArchiver,
  openStoreAt,
  pathsIn,
  textOfFiles,
  underSharedDigest,
  webhook,
  webhooks,
} from '../support/archive.ts';
import { subscribe } from '../support/delivery-examples.ts';
import { numberedPartition } from '../support/numbered-partition.ts';
import { command, expire, redisAtMaster, saveAged, saved, useOldDigests } from '../support/open-store.ts';

const DAY_MS = 86_400_000;
/** One for each partition, and room for the sweeps that a busy machine interrupts. */
const MAX_OVERTAKINGS = 20;
const redis = await redisAtMaster();
/** The same body without a key. */
const from = (source: string) => webhook(1, { hasKey: false, source });
const lasting = (...days: number[]) =>
  days.map((one) => ({ partition: 0, digest: 'ab', note: '', untilMs: Date.now() + one * DAY_MS }));

async function opened() {
  const storage = newArchiveStorage();
  return { storage, store: await openStoreAt(storage), ...(await openArchiver(storage)) };
}

test('one erasure takes items from several segments and from the log, and leaves those of another space', async () => {
  const { storage, store, journal, trimAll, sweep } = await opened();
  const positions = [];
  for (const first of [0, 100]) {
    positions.push(...(await saved(store, webhook(first + 99, { space: 'acme' }), ...webhooks(first, 40))));
    await journal();
    await trimAll();
  }
  positions.push(...(await saved(store, ...webhooks(200, 10))));
  const [, kept] = positions.splice(0, 2);

  const outcomes = await store.erasure.eraseAll(positions, '');
  expect(outcomes).toEqual(positions.map((_, i) => (i === 39 ? 'absent' : 'erased')));
  expect(await listAll(store)).toMatchObject([{ id: formatItemId(kept!) }]);
  expect(await store.items.counts()).toMatchObject({ stored: 3 });
  await sweep();
  const text = await textOfFiles(storage.files);
  expect([0, 1, 139].map((n) => text.includes(event(n).key))).toEqual([true, false, false]);
});

test('an erased item is gone at once, and leaves segments and journal with the next sweep', async () => {
  const { storage, store, journal, writeAllSegments, trimAll, sweep, states } = await opened();
  const trimmed = await saved(store, ...webhooks(0, 60), webhook(60, { space: 'acme' }));
  await journal();
  await trimAll();
  const sealed = await saved(store, ...webhooks(100, 10));
  await writeAllSegments();
  const journaled = await saved(store, ...webhooks(200, 10));
  await journal();
  const erased = [trimmed[5]!, sealed[5]!, journaled[5]!];
  const keys = [5, 105, 205].map((n) => event(n).key);
  // This fills the cache.
  expect(await listAll(store)).toHaveLength(80);
  for (const key of keys) expect(await textOfFiles(storage.files)).toContain(key);

  expect(await store.erasure.erase(trimmed[60]!)).toBe('absent');
  expect(await store.erasure.erase(trimmed[6]!, 'acme')).toBe('absent');
  for (const position of erased) expect(await store.erasure.erase(position)).toBe('erased');
  expect(await store.erasure.erase(erased[0]!)).toBe('absent');
  expect(await store.items.find(erased[0]!)).toBeNull();
  const left = await listAll(store);
  expect(left).toHaveLength(77);
  expect(await store.items.counts()).toMatchObject({ saved: 81, deleted: 3, stored: 78, expired: 0 });

  await sweep();
  const text = await textOfFiles(storage.files);
  expect(keys.filter((key) => text.includes(key))).toEqual([]);
  expect(await listAll(store)).toEqual(left);
  expect((await states()).map(({ erasures }) => erasures)).toEqual([0, 0, 0]);
  expect(await verifyArchive(storage.files, () => {})).toMatchObject({
    problems: [],
    sealedItems: 78,
    journaledItems: 0,
  });
  expect(await finalResults(store, [webhook(5)])).toMatchObject([{ kind: 'saved' }]);
});

async function withJournaledReason() {
  const { storage, store, journal, sweep, states } = await opened();
  const [position] = await saved(store, webhook(0));
  const subscription = await subscribe(store);
  await subscription.settle(await subscription.take(), { disposition: 'park', reason: 'belongs to jo@example.com' });
  await journal();
  const journaledStates = async () =>
    JSON.stringify(
      await Array.fromAsync(listOursBackwards(storage.files, JOURNAL), (file) => readJournalParts(storage.files, file)),
    );
  expect(await journaledStates()).toContain('belongs to jo@');
  return {
    ...subscription,
    deliveries: store.deliveries,
    position: position!,
    storage,
    sweep,
    states,
    journaledStates,
  };
}
type Parked = Awaited<ReturnType<typeof withJournaledReason>>;

// No search finds a reason that has left Redis, so nobody could erase it later.
test.each<[string, (parked: Parked) => Promise<unknown>]>([
  ['its history is erased', ({ deliveries, position }) => deliveries.redact(position, '(erased)')],
  ['it is retried', ({ deliveries, name }) => deliveries.retryParked(name, 'all')],
  ['it is dropped', ({ deliveries, name, position }) => deliveries.drop(name, position)],
  ['a seek goes back', ({ deliveries, name }) => deliveries.seek(name, 'beginning')],
  ['its subscription is removed', ({ deliveries, name }) => deliveries.remove(name)],
  [
    'an earlier release has retried it, and its history is erased',
    async ({ deliveries, name, position, storage }) => {
      await deliveries.retryParked(name, 'all');
      await redis.hdel(countsKey(storage.keyspace, position.partition), 'redacted');
      await deliveries.redact(position, '(erased)');
    },
  ],
])('the reason of a parked item leaves the journal with the next sweep if %s', async (_, remove) => {
  const parked = await withJournaledReason();
  await remove(parked);
  await parked.sweep();
  expect(await parked.journaledStates()).not.toContain('belongs to jo@');
});

test('a retry of a parked item uses up none of the early sweeps, and hides no erasure that wants one', async () => {
  const { deliveries, name, position, states, settle, take } = await withJournaledReason();
  const isSweepDue = async () => (await states()).some(hasErasures);
  await deliveries.retryParked(name, 'all');
  expect(await isSweepDue()).toBe(false);
  await settle(await take(), { disposition: 'park', reason: 'again' });
  await deliveries.redact(position, '(erased)');
  await deliveries.retryParked(name, 'all');
  expect(await isSweepDue()).toBe(true);
});

test('a held copy brings no erased webhook back after a rebuild from a copy, or a restore', async () => {
  const { storage, store, journal } = await opened();
  const receivedMs = Date.now();
  const held = (n: number) => {
    const { item, ...rest } = webhook(n);
    return { ...rest, item: { ...item, original: { ...item.original!, receivedMs } } };
  };
  const positions = await saved(store, ...webhooks(0, 6));
  await journal();
  const backup = await backUp(redis, storage);
  for (const position of positions) await store.erasure.erase(position);
  await journal();
  await journal();
  expect(pathsIn(storage.files, DIGESTS)).toHaveLength(1);
  const { partition } = positions[0]!;
  expect(await redis.exists(archiveKeys(storage.keyspace, partition).digests)).toBe(0);
  const copy = newArchiveStorage();
  await copyArchive(storage.files, copy.files, () => {});

  for (const next of [copy, backup]) {
    await (await openArchiver(next, { rebuilds: true })).states();
    const results = await finalResults(await openStoreAt(next), [0, 1, 2, 3, 4, 5, 6].map(held));
    expect(results).toMatchObject([...positions.map((position) => ({ kind: 'erased', position })), { kind: 'saved' }]);
    const ttlMs = await redis.pttl(erasedKeyStart(next.keyspace, partition) + webhook(0).identity.hex);
    expect(Math.round(ttlMs / DAY_MS)).toBe(8);
  }
});

test('a sweep deletes the digests of erased webhooks when their time is over, and no others', async () => {
  const { archiver, files } = await numberedPartition(redis);
  await storeDigests(files, lasting(-2, -1));
  await storeDigests(files, lasting(1, -1));
  const [, later] = await Array.fromAsync(files.list(DIGESTS));
  await archiver.sweeper.sweep();
  expect(await Array.fromAsync(files.list(DIGESTS))).toEqual([later]);
});

test('an item that is erased while its segment is damaged leaves the files when the segment is back', async () => {
  const { storage, store, trimAll, sweep } = await opened();
  const [position] = await saved(store, ...webhooks(0, 10));
  await trimAll();
  expect(await store.erasure.erase(position!)).toBe('erased');
  const undos = pathsIn(storage.files, 'items').map(damage);
  await sweep();
  for (const undo of undos) undo();
  await sweep();
  expect(await textOfFiles(storage.files)).not.toContain(event(0).key);
});

test('a content that expires while its segment is damaged leaves the files when the segment is back', async () => {
  const { storage, store, trimAll, sweep } = await opened();
  await saveAged(redis, store.keyspace, 'an old secret', 2 * DAY_MS);
  await saved(store, ...webhooks(0, 12));
  await trimAll();
  expect(await textOfFiles(storage.files)).toContain('an old secret');
  await openStoreAt(storage, { contentRetentionMs: DAY_MS });
  await expect.poll(() => store.items.counts()).toMatchObject({ expired: 1 });
  const undos = pathsIn(storage.files, 'items').map(damage);
  await sweep();
  for (const undo of undos) undo();
  await sweep();
  expect(await textOfFiles(storage.files)).not.toContain('an old secret');
});

test('a sweep goes on when it is overtaken at writing a segment, as under a steady load', async () => {
  const storage = newArchiveStorage();
  const store = await openStoreAt(storage);
  const other = await openArchiver(storage);
  let overtakings = 0;
  const probe = async (point: FaultPoint): Promise<void> => {
    if (point !== 'segment-written') return;
    if (++overtakings > MAX_OVERTAKINGS) throw new Error('The sweep begins again and again.');
    await other.writeAllSegments();
    await saved(store, ...webhooks(100 * overtakings, 5));
  };
  const { sweep } = await openArchiver(storage, { probe });
  const [position] = await saved(store, ...webhooks(0, 10));
  await other.journal();
  await store.erasure.erase(position!);
  await sweep();
  expect(overtakings).toBeGreaterThan(0);
  expect(await textOfFiles(storage.files)).not.toContain(event(0).key);
});

test('what release 0.3.0 has erased without a note leaves the files, too', async () => {
  const { storage, store, journal, writeAllSegments, sweep } = await opened();
  const { keyspace } = store;
  const commands = webhooks(0, 4);
  const positions = await saved(store, ...commands.slice(0, 2));
  await writeAllSegments();
  positions.push(...(await saved(store, ...commands.slice(2))));
  await journal();
  for (const n of [0, 2]) {
    const { partition, ms, seq } = positions[n]!;
    const { identity } = commands[n]!;
    await redis.hdel(indexKey(keyspace, partition, placementOf(keyspace, identity).bucket), identity.digest);
    await redis.xdel(itemsKey(keyspace, partition), `${ms}-${seq}`);
    await redis.hincrby(countsKey(keyspace, partition), 'deleted', 1);
  }
  await sweep();
  const text = await textOfFiles(storage.files);
  expect([0, 1, 2, 3].map((n) => text.includes(event(n).key))).toEqual([false, true, false, true]);
});

test('a sweep deletes journal files only when their items are sealed', async () => {
  const { storage, store, journal, writeAllSegments, states, sweep } = await opened();
  // The instance notes once that it can read the archive, and that change would be journaled, too.
  await expect
    .poll(async () => (await states()).some(({ meta, archive }) => isReadByInstances(meta, archive)))
    .toBe(true);
  for (const first of [0, 10, 20]) {
    await saved(store, ...webhooks(first, 10));
    await journal();
  }
  const written = pathsIn(storage.files, 'journal');
  await journal();
  await sweep();
  expect(pathsIn(storage.files, 'journal')).toEqual(written);
  await writeAllSegments();
  await sweep();
  expect(await verifyArchive(storage.files, () => {})).toMatchObject({
    problems: [],
    sealedItems: 30,
    journaledItems: 0,
  });
});

test('contents expire in the archive as in Redis, and their duplicates are still recognised', async () => {
  const { storage, store, trimAll, sweep } = await opened();
  const texts = Array.from({ length: 30 }, (_, n) => `aged ${n}.`);
  const positions = [];
  for (const [n, text] of texts.entries())
    positions.push(await saveAged(redis, store.keyspace, text, (30.5 - n) * DAY_MS));
  // These expire before the archive has them.
  await expire(redis, store.keyspace, 25 * DAY_MS);
  await trimAll();
  await openStoreAt(storage, { contentRetentionMs: 10 * DAY_MS });
  await waitFor(async () => (await store.items.counts()).expired === 21, { what: 'the contents did not expire' });

  expect(await store.items.counts()).toMatchObject({ stored: 9, expired: 21 });
  expect(await store.items.find(positions[20]!)).toMatchObject({ contentExpired: true });
  expect((await listAll(store)).map(({ id }) => id)).toEqual(positions.slice(21).map(formatItemId));
  expect((await store.items.list('asc', 100)).expiredUntilMs).toBe(positions[20]!.ms);
  await sweep();
  const text = await textOfFiles(storage.files);
  expect(texts.filter((one) => text.includes(one))).toEqual(texts.slice(21));
  expect(await verifyArchive(storage.files, () => {})).toMatchObject({ problems: [], sealedItems: 30 });
  // This item has expired, so erasing it must not lower `stored`.
  await store.erasure.erase(positions[10]!);
  expect(await store.items.counts()).toMatchObject({ stored: 9, expired: 20 });
  expect(await finalResults(store, [command('aged 0.'), command('aged 20.')])).toMatchObject([
    { kind: 'duplicate', item: null },
    { kind: 'duplicate', item: null },
  ]);
});

test('when a content expires in Redis, the older ones in the archive have expired, too', async () => {
  const { store, trimAll } = await opened();
  for (let n = 0; n < 12; n++) await saveAged(redis, store.keyspace, `older ${n}`, 3 * DAY_MS);
  await trimAll();
  for (let n = 0; n < 12; n++) await saveAged(redis, store.keyspace, `old ${n}`, 2 * DAY_MS);
  await expire(redis, store.keyspace, DAY_MS);
  expect(await store.items.counts()).toMatchObject({ stored: 0, expired: 24 });
});

test('after a content has expired, an event of another source with the same body is still saved', async () => {
  const { store, writeAllSegments } = await opened();
  await useOldDigests(redis, store);
  await saved(store, underSharedDigest(from('shop')));
  await writeAllSegments();
  const hasExpired = async (): Promise<boolean> => {
    await expire(redis, store.keyspace, 0);
    return (await store.items.counts()).expired === 1;
  };
  await waitFor(hasExpired, { what: 'the content did not expire' });
  expect(await finalResults(store, [from('shop')])).toMatchObject([{ kind: 'duplicate', item: null }]);
  expect(await finalResults(store, [from('code')])).toMatchObject([{ kind: 'saved' }]);
});
