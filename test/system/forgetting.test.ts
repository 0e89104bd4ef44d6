// FORGET_AFTER with a crash at each step, and through the store of an instance with the rights of its roles.
import { expect, test } from 'vitest';
import { verifyArchive } from '../../src/features/archive/format/verify.ts';
import { type ItemPosition, msOf } from '../../src/model/log-id.ts';
import { entryOf } from '../../src/features/archive/redis/archived-entry.ts';
import { countsKey, indexKey, itemsKey, metaKey, placementOf } from '../../src/redis/data/keys.ts';
import { backUp, finalResults, newArchiveStorage, openArchiver, openStoreAt, webhook } from '../support/archive.ts';
import { subscribe } from '../support/delivery-examples.ts';
import { forget, forgettingPartition, PERIOD_MS } from '../support/forgetting.ts';
import { command, onlyShard, redisAtMaster, saveAged, saved, useOldDigests } from '../support/open-store.ts';

const DAY_MS = 86_400_000;
const redis = await redisAtMaster();

/** Items 1 to 7 of 12 are due. The sweep dies before its change number `at`, and item 1 is sent again. */
async function crashedAt(at: number) {
  const one = await forgettingPartition(redis);
  const { archiver, store, files } = one;
  await one.writeSegments(3, 3);
  await archiver.journal.write();
  const restore = await one.backUp();
  await one.writeSegments(3);
  await one.save(3);
  await one.erase(2);
  await archiver.journal.write();
  await one.age(7);

  const whole = { step: store.step.bind(store), write: files.write, remove: files.remove.bind(files) };
  let changes = 0;
  const dying =
    <A extends unknown[], R>(work: (...args: A) => Promise<R>) =>
    (...args: A): Promise<R> =>
      changes++ >= at ? Promise.reject(new Error('killed')) : work(...args);
  Object.assign(store, { step: dying(whole.step) });
  Object.assign(files, { write: dying(whole.write), remove: dying(whole.remove) });
  await archiver.sweeper.sweep().catch((error: Error) => (changes > at ? null : Promise.reject(error)));
  Object.assign(store, { step: whole.step });
  Object.assign(files, { write: whole.write, remove: whole.remove });

  await one.asInstance();
  const again = await one.sendAgain(1);
  if (again !== 1) await one.restarted().journal.write();
  return { ...one, restore, again, hasDied: changes > at };
}

test.each(['goes on', 'is lost', 'is restored from a backup'])(
  'after a crash at any point of a sweep, Redis %s, and has each remembered item and the right counts',
  async (what) => {
    const outcomes: number[] = [];
    for (let at = 0, hasDied = true; hasDied; at++) {
      const one = await crashedAt(at);
      ({ hasDied } = one);
      outcomes.push(one.again);
      if (what === 'is lost') await one.wipe();
      if (what === 'is restored from a backup') await one.restore();
      const archiver = one.restarted();
      await archiver.reconciler.allStates();
      const young = [8, 9, 10, 11, 12, ...(one.again === 1 ? [] : [13])];
      const expected = { at, saved: Math.max(...young), deleted: 1 };
      const { forgotten, ...counts } = await one.counts();
      const indexed = await one.indexed();
      expect({ at, ...counts }).toEqual(expected);
      expect({ at, young: indexed.filter((n) => n > 7) }).toEqual({ at, young });
      const mark = msOf((await one.state()).forgotten.last);
      expect({ at, all: indexed.filter((n) => n > mark).length + forgotten }).toEqual({ at, all: expected.saved - 1 });

      await one.age(7);
      await archiver.sweeper.sweep();
      await one.asInstance();
      expect({ at, indexed: await one.indexed(), filed: await one.filed() }).toEqual({
        at,
        indexed: young,
        filed: young,
      });
      expect({ at, ...(await one.counts()) }).toEqual({ ...expected, forgotten: 6 });
      expect(await verifyArchive(one.files, () => {})).toMatchObject({ problems: [] });
    }
    // The digest stays until the last step.
    expect(outcomes.length).toBeGreaterThan(15);
    expect(outcomes).toEqual([...outcomes.slice(1).map(() => 1), 13]);
  },
);

test('a duplicate of a forgotten item is new, and a rebuild or a restore keeps it, the counts and the backlog', async () => {
  const storage = newArchiveStorage();
  const { keyspace } = storage;
  const plain = await openStoreAt(storage);
  const { journal, trimAll, sweep } = await openArchiver(storage);
  const old: ItemPosition[] = [];
  for (let n = 0; n < 12; n++) old.push(await saveAged(redis, keyspace, `old ${n}`, (60 - n) * DAY_MS));
  for (let n = 0; n < 6; n++) await saveAged(redis, keyspace, `expired ${n}`, 20 * DAY_MS);
  await subscribe(plain);
  await saved(plain, command('young'));
  await trimAll();
  await journal();
  const backup = await backUp(redis, storage);

  const store = await openStoreAt(storage, { contentRetentionMs: 10 * DAY_MS, forgetAfterMs: PERIOD_MS });
  await expect.poll(() => store.items.counts()).toMatchObject({ expired: 18 });
  const isForgotten = async (): Promise<boolean> => {
    await sweep();
    const found = await Promise.all(old.map((_, n) => store.items.lookup(command(`old ${n}`).identity)));
    return found.every((item) => item === null);
  };
  await expect.poll(isForgotten, { interval: 500 }).toBe(true);
  const [again] = await saved(store, command('old 0'));
  expect(again!.ms).toBeGreaterThan(old[0]!.ms);
  await journal();

  for (const next of [storage, newArchiveStorage(storage.files), backup]) {
    await (await openArchiver(next, { rebuilds: true })).states();
    const rebuilt = await openStoreAt(next);
    expect(await rebuilt.items.counts()).toMatchObject({ saved: 20, deleted: 0, stored: 2, expired: 18 });
    expect(await rebuilt.reports.storage()).toMatchObject({ forgotten: 12 });
    expect(await (await subscribe(rebuilt)).state()).toMatchObject({ unread: 2, missed: 18 });
    expect(await rebuilt.items.find(old[1]!)).toMatchObject({ contentExpired: true });
    expect(await rebuilt.items.lookup(command('old 1').identity)).toBeNull();
    expect(await finalResults(rebuilt, [command('old 0'), command('expired 0')])).toMatchObject([
      { kind: 'duplicate', position: again },
      { kind: 'duplicate', item: null },
    ]);
    expect(await redis.hget(metaKey(next.keyspace, 0), 'version')).toBe('8');
  }
});

test('an item that has left the files, but not yet the index, makes no event of another source a duplicate', async () => {
  const storage = newArchiveStorage();
  const { keyspace } = storage;
  const store = await useOldDigests(redis, await openStoreAt(storage));
  const { trimAll, sweep } = await openArchiver(storage);
  const { identity, item } = webhook(1, { hasKey: false, source: 'shop' });
  const { partition, bucket } = placementOf(keyspace, identity);
  const id = `${Date.now() - 40 * DAY_MS}-0`;
  const stored = { partition, id, digest: identity.ofContent!, source: 'shop', kind: 'json', token: 't' } as const;
  const [, fields] = entryOf({ ...stored, details: null, original: null, content: item.content.text });
  await redis.xadd(itemsKey(keyspace, partition), id, ...fields);
  await redis.hset(indexKey(keyspace, partition, bucket), Buffer.from(stored.digest, 'hex'), id);
  await redis.hincrby(countsKey(keyspace, partition), 'saved', 1);
  await trimAll();
  await redis.hset(countsKey(keyspace, partition), 'expired', id, 'archived', 0);
  await forget(redis, onlyShard(redis, keyspace));
  await sweep();
  expect(await redis.hget(countsKey(keyspace, partition), 'unindexed')).toBeNull();
  expect(await finalResults(store, [webhook(1, { hasKey: false, source: 'code' })])).toMatchObject([{ kind: 'saved' }]);
});
