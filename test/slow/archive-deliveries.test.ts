// The examples of deliveries once more, with items that leave Redis as soon as they are saved.
import { expect } from 'vitest';
import { itemsKey } from '../../src/redis/data/keys.ts';
import { allPartitions } from '../../src/redis/data/shards.ts';
import { ContentExpiry } from '../../src/features/erasure/redis/content-expiry.ts';
import { openArchive } from '../../src/features/archive/redis/open-archive.ts';
import { newArchiveStorage, openArchiver, openStoreAt } from '../support/archive.ts';
import { type OpenExampleStore, positionAt, transitionExamples } from '../support/delivery-examples.ts';
import { ruleExamples } from '../support/delivery-rule-examples.ts';
import { onlyShard } from '../support/open-store.ts';
import { openRedisStore } from '../support/redis-deliveries.ts';

const open: OpenExampleStore = async (maxWaiting) => {
  const { redis, keyspace, save, instance } = await openRedisStore(maxWaiting === undefined ? 4 : 1);
  const storage = { ...newArchiveStorage(), keyspace };
  const { items, deliveries, erasure } = await openStoreAt(storage);
  const shards = onlyShard(redis, keyspace);
  const { logReader: log, trimmedKeys } = openArchive(shards, storage.files, { archiveFailed() {} });
  const partitions = allPartitions(keyspace);
  const { trimAll } = await openArchiver(storage);
  return {
    deliveries: maxWaiting === undefined ? deliveries : await instance({ maxWaiting, items, log }),
    async save(contents, source) {
      const ids = await save(contents, source);
      await trimAll();
      for (const partition of partitions) expect(await redis.xlen(itemsKey(keyspace, partition))).toBe(0);
      return ids;
    },
    erase: (id) => erasure.erase(positionAt(id)),
    async expireAll() {
      const expiry = new ContentExpiry(shards, -60_000, () => {}, trimmedKeys);
      while (await expiry.expireSome());
    },
  };
};

transitionExamples(open);
ruleExamples(open);
