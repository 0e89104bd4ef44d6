// Backup, restore and a planned failover of the shards of a Redis Cluster.
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { askRedis } from '../../stack/ask-redis.ts';
import type { RedisNode } from '../../stack/redis-node.ts';
import { contentsAt, post, expectUnnoticed } from '../support/http-load.ts';
import { openClusterStack } from '../support/open-stack.ts';
import { asOperator, atNode, digestOf, runScript } from '../support/ops-script.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const dir = temporaryFolder('shard-operations');
const { redis, url } = await openClusterStack({ instances: 1 });

/** A replica of each shard. */
async function replicas(): Promise<RedisNode[]> {
  const masters = await redis.masters();
  return redis.members.map((nodes) => nodes.find((node) => !masters.includes(node))!);
}

test('a backup of each shard under load has every item that was acknowledged before', async () => {
  let before = 0;
  const { created, unknown } = await expectUnnoticed(url, async (load) => {
    before = load.count();
    for (const [i, node] of (await replicas()).entries()) {
      const tar = join(dir, `shard-${i + 1}.tar`);
      expect(await runScript('backup.sh', [], { env: atNode(redis, node), to: tar })).toMatchObject({ code: 0 });
      const env = { REDIS_DIR: join(dir, 'redis', redis.members[i]![0]!.name) };
      expect(await runScript('restore.sh', [], { env, from: tar })).toMatchObject({ code: 0 });
    }
  });
  const restored = await openClusterStack({ dir, instances: 1 });
  const stored = new Set(await contentsAt(restored.url));
  expect(created.slice(0, before).filter((content) => !stored.has(content))).toEqual([]);
  expect(stored.difference(new Set([...created, ...unknown]))).toEqual(new Set());
  expect((await post(restored.url, created[0])).status).toBe(409);
  const [one, other] = restored.redis.members[1]!;
  const digest = await digestOf(restored.redis, one!);
  expect(await digestOf(restored.redis, other!, digest)).toBe(digest);
  expect(await digestOf(redis, redis.members[1]![0]!, digest)).toBe(digest);
});

test('a replica takes over as master without a failed save, and only if it may be promoted', async () => {
  await redis.settled();
  const [[master], [replica]] = [await redis.masters(), await replicas()] as [[RedisNode], [RedisNode]];
  const switchTo = ({ address }: RedisNode) => runScript('switchover-shard.sh', [address], { env: asOperator(redis) });
  expect(await switchTo(master)).toMatchObject({ code: 0, stdout: expect.stringMatching(/is already the master/) });
  await expectUnnoticed(url, async () => {
    const stdout = `switchover: from ${master.address} to ${replica.address}\n`;
    expect(await switchTo(replica)).toMatchObject({ code: 0, stdout });
  });
  redis.keepers[0]!.pause();
  await askRedis(master, ['CONFIG', 'SET', 'cluster-replica-no-failover', 'yes']);
  // The other masters learn a moment later that it is a replica now.
  await expect
    .poll(async () => (await switchTo(master)).stderr)
    .toMatch(/refused: .* has cluster-replica-no-failover yes/);
});
