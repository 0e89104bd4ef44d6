// What keeps the previous release away from the stored data. Add a test for each obstacle.
import { expect, test } from 'vitest';
import { previousRelease } from '../../src/app/previous-release.ts';
import { metaKey } from '../../src/redis/data/keys.ts';
import { openTestStore, redisAtMaster } from '../support/open-store.ts';

const redis = await redisAtMaster();
const PREVIOUS = { version: previousRelease() };

test.each([
  ['7', []],
  ['8', []],
  // While the index is resized.
  ['1008', []],
  ['9', [expect.stringMatching(/^The data has format 9, .* restore a backup/)]],
])('format %s in one partition gives the obstacles %j', async (format, reasons) => {
  await using store = await openTestStore();
  await redis.hset(metaKey(store.keyspace, store.keyspace.partitions - 1), 'version', format);
  expect(await store.obstaclesFor(PREVIOUS)).toEqual(reasons);
  expect(await store.obstaclesFor({ version: '10.0.0' })).toEqual([]);
});
