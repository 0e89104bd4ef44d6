// FORGET_AFTER in the index and in the files. test/system/forgetting.test.ts has the crashes, and the way through the API.
import { randomUUID } from 'node:crypto';
import { describe, expect, test, vi } from 'vitest';
import { listSegments } from '../../src/features/archive/format/names.ts';
import { verifyArchive } from '../../src/features/archive/format/verify.ts';
import { Archiver } from '../../src/archiver/archiver.ts';
import { countsKey, expiredSourcesKey, indexKey, partitionLockKey } from '../../src/redis/data/keys.ts';
import { Forgetting } from '../../src/features/erasure/redis/forgetting.ts';
import { forget, forgettingPartition, PERIOD_MS } from '../support/forgetting.ts';
import { shortName } from '../support/numbered-partition.ts';
import { expire, onlyShard, redisAtMaster, saveAged } from '../support/open-store.ts';

const DAY_MS = 86_400_000;
const redis = await redisAtMaster();

async function withoutArchive(ages: readonly number[], buckets = 1) {
  const keyspace = { prefix: `test-${randomUUID()}:`, partitions: 1, buckets };
  for (const [n, days] of ages.entries()) await saveAged(redis, keyspace, `item ${n}`, days * DAY_MS);
  const sizeOf = (bucket: number): Promise<number> => redis.hlen(indexKey(keyspace, 0, bucket));
  return {
    keyspace,
    shards: onlyShard(redis, keyspace),
    counts: countsKey(keyspace, 0),
    size: async () => (await Promise.all(Array.from({ length: buckets }, (_, i) => sizeOf(i)))).reduce((a, b) => a + b),
  };
}

describe('without an archive', () => {
  test('items leave the index by their own age, also if younger ones have expired', async () => {
    const { keyspace, shards, counts, size } = await withoutArchive([50, 40, 30.01, 29.99, 5, 0], 600);
    await expire(redis, keyspace, DAY_MS);
    await forget(redis, shards);
    expect([await size(), await redis.hget(counts, 'forgottenItems')]).toEqual([3, '3']);
  });

  test('an item stays in the index as long as the log has it', async () => {
    const { shards, counts, size } = await withoutArchive([50, 40]);
    await forget(redis, shards);
    await redis.hset(counts, 'expired', `${Date.now() - 31 * DAY_MS}-0`);
    await forget(redis, shards);
    expect(await size()).toBe(2);
  });

  test('an instance whose clock is ahead of Redis forgets nothing early', async () => {
    const { keyspace, shards, size } = await withoutArchive([40, 20]);
    await expire(redis, keyspace, DAY_MS);
    using spies = new DisposableStack();
    spies.use(vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 365 * DAY_MS));
    spies.use(vi.spyOn(performance, 'now').mockReturnValue(365 * DAY_MS));
    await forget(redis, shards);
    expect(await size()).toBe(1);
  });

  test('a partition is left alone while it moves to another master', async () => {
    const { keyspace, shards, counts, size } = await withoutArchive([40]);
    await expire(redis, keyspace, DAY_MS);
    await redis.hset(counts, 'moving', 'somebody');
    await forget(redis, shards);
    await redis.multi().hdel(counts, 'moving').set(partitionLockKey(keyspace, 0), 'somebody').exec();
    await forget(redis, shards);
    expect(await size()).toBe(1);
  });

  test.each(['0', '2'])('an instance with one bucket forgets nothing while the counts name %s', async (buckets) => {
    const { keyspace, shards, counts, size } = await withoutArchive([40]);
    await expire(redis, keyspace, DAY_MS);
    await redis.hset(counts, 'buckets', buckets);
    await forget(redis, shards);
    expect([await size(), await redis.hget(counts, 'unindexed')]).toEqual([1, null]);
  });

  test('a large index is not walked again at once', async () => {
    const { keyspace, shards, counts, size } = await withoutArchive([50, 40]);
    await redis.hincrby(counts, 'saved', 1_000_000);
    await expire(redis, keyspace, 45 * DAY_MS);
    await forget(redis, shards);
    await expire(redis, keyspace, DAY_MS);
    expect([await new Forgetting(shards, PERIOD_MS).forgetSome(), await size()]).toEqual([false, 1]);
  });

  test('of the sources of forgotten items, only the one stays that later items can have', async () => {
    const { keyspace, shards } = await withoutArchive([40]);
    const sources = expiredSourcesKey(keyspace, 0);
    await Promise.all(Array.from({ length: 1_200 }, (_, n) => redis.xadd(sources, `${n + 1}-0`, 's', `source-${n}`)));
    await expire(redis, keyspace, DAY_MS);
    await redis.xadd(sources, '*', 's', 'later');
    await forget(redis, shards);
    expect((await redis.xrange(sources, '-', '+')).map(([, [, source]]) => source)).toEqual(['anonymous', 'later']);
  });
});

/** Items 1 to 9 in three segments. 2 and 8 are erased, and swept. */
async function nineItems() {
  const one = await forgettingPartition(redis);
  await one.writeSegments(3, 3, 3);
  await one.erase(2);
  await one.archiver.sweeper.sweep();
  await one.erase(8);
  await one.archiver.sweeper.sweep();
  return one;
}

describe('with an archive', () => {
  test('items leave the files first, and then the index', async () => {
    const { archiver, age, asInstance, indexed, filed, catalog, files, counts, keys } = await nineItems();
    await age(5);
    expect(await indexed()).toEqual([1, 3, 4, 5, 6, 7, 9]);
    expect(await redis.hget(keys.meta, 'version')).toBe('5');
    await archiver.sweeper.sweep();
    expect(await redis.hget(keys.meta, 'version')).toBe('8');
    expect(await filed()).toEqual([6, 7, 8, 9]);
    expect((await Array.fromAsync(listSegments(files, 0))).map(shortName)).toEqual(['0-3 v2', '3-6 v1', '6-9 v1']);
    await asInstance();
    expect(await indexed()).toEqual([6, 7, 9]);

    await age(9);
    await archiver.sweeper.sweep();
    await asInstance();
    expect([await indexed(), await filed(), (await catalog()).map(shortName)]).toEqual([[], [], ['0-9 v3']]);
    expect(await counts()).toEqual({ saved: 9, deleted: 2, forgotten: 7 });
    expect(await verifyArchive(files, () => {})).toMatchObject({ problems: [], sealedItems: 0 });
  });

  test('expiry alone leaves the format, the keys and the lists of erased items as they are', async () => {
    const { archiver, leaveLog, filed, keys } = await nineItems();
    await leaveLog('expired', 9);
    await archiver.sweeper.sweep();
    expect([await redis.hget(keys.meta, 'version'), await filed()]).toEqual(['5', [1, 2, 3, 4, 5, 6, 7, 8, 9]]);
    expect((await redis.hkeys(keys.counts)).filter((field) => /forg|unfiled|walk/.test(field))).toEqual([]);
  });

  test('old items leave the journal, although their file also has a young one that is not sealed', async () => {
    const { archiver, state, save, age, filed } = await forgettingPartition(redis);
    await save(3);
    await archiver.journal.write();
    await archiver.segmentWriter.write({ ...(await state()), tail: '2-0' });
    await age(2);
    await archiver.sweeper.sweep();
    expect(await filed()).toEqual([3]);
  });

  test('an erasure counts once, before, during and after the count of forgotten items', async () => {
    const { archiver, age, erase, beforeStep, asInstance, counts, wipe, restarted } = await nineItems();
    await age(6);
    await erase(1);
    beforeStep('forget', () => erase(3));
    await archiver.sweeper.sweep();
    await erase(4);
    await asInstance();
    await archiver.journal.write();
    expect(await counts()).toEqual({ saved: 9, deleted: 5, forgotten: 2 });
    await wipe();
    await restarted().reconciler.allStates();
    expect(await counts()).toEqual({ saved: 9, deleted: 5, forgotten: 2 });
  });

  test.each(['forget', 'stub', 'replace', 'unfiled'] as const)(
    'a second archiver sweeps just before %s',
    async (step) => {
      const { archiver, rival, age, beforeStep, asInstance, indexed, filed, counts, files } = await nineItems();
      await age(5);
      beforeStep(step, () => rival().sweeper.sweep());
      await archiver.sweeper.sweep().catch(() => archiver.sweeper.sweep());
      await asInstance();
      expect([await indexed(), await filed()]).toEqual([
        [6, 7, 9],
        [6, 7, 8, 9],
      ]);
      expect(await counts()).toEqual({ saved: 9, deleted: 2, forgotten: 4 });
      expect(await verifyArchive(files, () => {})).toMatchObject({ problems: [] });
    },
  );

  test('a rebuild ignores forgotten items in files that have come back', async () => {
    const { archiver, age, asInstance, sendAgain, files, wipe, restarted, indexed, counts } = await nineItems();
    const before = new Map(files.bytes);
    await age(6);
    await archiver.sweeper.sweep();
    await asInstance();
    expect(await sendAgain(1)).toBe(10);
    await archiver.journal.write();
    for await (const { name, items } of listSegments(files, 0)) if (items === 0) files.bytes.delete(name);
    for (const [name, bytes] of before) files.bytes.set(name, bytes);
    await wipe();
    await restarted().reconciler.allStates();
    expect([await indexed(), await counts()]).toEqual([[7, 9, 10], { saved: 10, deleted: 2, forgotten: 5 }]);
  });

  test('a lost stub is no loss, for a sweep or for a rebuild', async () => {
    const { archiver, age, catalog, files, wipe, restarted, indexed, filed, counts } = await nineItems();
    await age(6);
    await archiver.sweeper.sweep();
    const loseStub = async () => files.bytes.delete((await catalog())[0]!.name);
    await loseStub();
    await restarted().sweeper.sweep();
    expect(await filed()).toEqual([7, 8, 9]);
    await loseStub();
    await wipe();
    await restarted().sweeper.sweep();
    expect([await indexed(), await counts()]).toEqual([[7, 9], { saved: 9, deleted: 2, forgotten: 5 }]);
    expect(await verifyArchive(files, () => {})).toMatchObject({ problems: [] });
  });

  test('a copy that has the new segments, but an earlier journal, is rebuilt with the right counts', async () => {
    const { archiver, age, files, wipe, restarted, indexed, counts } = await nineItems();
    await age(1);
    await archiver.sweeper.sweep();
    const journal = [...files.bytes].filter(([name]) => name.startsWith('journal/'));
    await age(5);
    await archiver.sweeper.sweep();
    for await (const { name } of files.list('journal')) files.bytes.delete(name);
    for (const [name, bytes] of journal) files.bytes.set(name, bytes);
    await wipe();
    await restarted().reconciler.allStates();
    expect([await indexed(), await counts()]).toEqual([[6, 7, 9], { saved: 9, deleted: 2, forgotten: 4 }]);
  });

  test('a rebuild without a lost file does not count forgotten items as lost', async () => {
    const { archiver, context, age, catalog, files, wipe, counts } = await nineItems();
    await age(3);
    await archiver.sweeper.sweep();
    files.bytes.delete((await catalog())[1]!.name);
    await wipe();
    await new Archiver(context, { rebuilds: true, acceptsLoss: true }).reconciler.allStates();
    expect(await counts()).toEqual({ saved: 9, deleted: 5, forgotten: 2 });
  });

  test('what was forgotten before the archive began is still counted after a rebuild', async () => {
    const { archiver, keys, save, age, sendAgain, wipe, restarted, indexed, counts } = await forgettingPartition(redis);
    await save(4);
    await redis.hdel(keys.counts, 'archive');
    await age(2);
    expect(await sendAgain(1)).toBe(5);
    await archiver.sweeper.sweep();
    await wipe();
    await restarted().reconciler.allStates();
    expect([await indexed(), await counts()]).toEqual([[3, 4, 5], { saved: 5, deleted: 0, forgotten: 2 }]);
  });
});
