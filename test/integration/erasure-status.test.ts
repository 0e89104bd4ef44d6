// What an instance reads from Redis about the files of the archive and of the nodes.
import { expect, test } from 'vitest';
import { countsKey, metaKey } from '../../src/redis/data/keys.ts';
import { waitFor } from '../../stack/wait.ts';
import { openTestStore, redisAtMaster } from '../support/open-store.ts';

const redis = await redisAtMaster();

test('the Sentinels say which nodes must report, and a removed node does not count', async () => {
  const { erasureFacts, keyspace } = await openTestStore();
  const known = () =>
    waitFor(
      async () => {
        const { nodes } = await erasureFacts();
        return nodes?.every(({ name }) => name !== null) === true && nodes;
      },
      { what: 'the nodes were not known' },
    );
  const [first, ...others] = await known();
  expect(others).toMatchObject([{ cleanMs: 0 }, { cleanMs: 0 }]);
  await redis.hset(metaKey(keyspace, 0), { [`rewritten:${first?.name}`]: 4711, 'rewritten:removed:6379': 1 });
  expect(await known()).toEqual([{ name: first?.name, cleanMs: 4711 }, ...others]);
});

test('a rewrite does not count if a restored backup still had erased items then', async () => {
  const { erasureFacts, keyspace } = await openTestStore();
  const name = await waitFor(async () => (await erasureFacts()).nodes?.[0]?.name ?? false, {
    what: 'the nodes were not known',
  });
  await redis.hset(metaKey(keyspace, 0), `rewritten:${name}`, 10_000);
  const expectAfter = async (erasedAgainMs: number, cleanMs: number): Promise<void> => {
    await redis.hset(countsKey(keyspace, 2), { erasedAgainMs });
    await expect.poll(async () => (await erasureFacts()).nodes).toContainEqual({ name, cleanMs });
  };
  await expectAfter(8_000, 10_000);
  await expectAfter(8_001, 0);
  // From a clock that was ahead.
  await expectAfter(2 * Date.now(), 10_000);
});

test('no rewrite counts while a partition moves, because its copy can have erased items', async () => {
  const { erasureFacts, keyspace } = await openTestStore();
  const name = await waitFor(async () => (await erasureFacts()).nodes?.[0]?.name ?? false, {
    what: 'the nodes were not known',
  });
  await redis.hset(metaKey(keyspace, 0), `rewritten:${name}`, 10_000);
  await redis.hset(countsKey(keyspace, 1), 'moving', 'a mover');
  await expect.poll(async () => (await erasureFacts()).nodes).toContainEqual({ name, cleanMs: 0 });
  await redis.hdel(countsKey(keyspace, 1), 'moving');
  await expect.poll(async () => (await erasureFacts()).nodes).toContainEqual({ name, cleanMs: 10_000 });
});

test('the archive is as far as the partition that lags most, also for an instance without ARCHIVE_URL', async () => {
  const { erasureFacts, keyspace } = await openTestStore();
  const sweep = (partition: number) =>
    redis.hset(countsKey(keyspace, partition), { archive: 'ours', sweptMs: 4711 + partition });
  expect((await erasureFacts()).sweptMs).toBeNull();
  await Promise.all([0, 1, 2].map(sweep));
  expect((await erasureFacts()).sweptMs).toBe(0);
  await sweep(3);
  expect((await erasureFacts()).sweptMs).toBe(4711);
});
