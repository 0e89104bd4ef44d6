// Partitions move between masters under load: no item is lost or saved twice, whichever process dies meanwhile.
import { Redis } from 'ioredis';
import { expect, test } from 'vitest';
import { placementOf } from '../../src/redis/data/keys.ts';
import { hasSlot, parseClusterNodes, slotOf } from '../../src/redis/masters/cluster-nodes.ts';
import { askRedis, clientOptions } from '../../stack/ask-redis.ts';
import type { RedisNode } from '../../stack/redis-node.ts';
import { waitFor } from '../../stack/wait.ts';
import { CheckedLoad, type OnMove, replaceMaster, shardsCommand } from '../support/checked-load.ts';
import { scrape, sumOf } from '../support/metrics-text.ts';
import { identityOfContent } from '../support/new-item.ts';
import { openClusterStack } from '../support/open-stack.ts';
import { saveAged } from '../support/open-store.ts';

const DAY_MS = 86_400_000;
// Enough partitions to interrupt the command several times while they move.
const keyspace = { prefix: '', partitions: 48, buckets: 64 };
const { partitions, buckets } = keyspace;
const env = { CONTENT_RETENTION: '1d', PARTITIONS: `${partitions}`, INDEX_BUCKETS: `${buckets}` };
const { redis, instances, url } = await openClusterStack({ shards: 2, voters: 2, partitions, env });

// They expire while the partitions move.
const aged = Array.from({ length: 500 }, (_, i) => `aged ${i}`);
const masters = (await redis.masters()).map((node) => new Redis(clientOptions(node)));
for (const text of aged) {
  await saveAged(masters[placementOf(keyspace, identityOfContent(text)).partition % 2]!, keyspace, text, 2 * DAY_MS);
}
for (const master of masters) master.disconnect();
const load = new CheckedLoad(url, aged);

const viewOf = async (node: RedisNode) => parseClusterNodes(String(await askRedis(node, ['CLUSTER', 'NODES'])));

/** How many nodes each of these knows. */
const knownBy = (nodes: readonly RedisNode[]): Promise<number[]> =>
  Promise.all(
    nodes.map(async (node) => String(await askRedis(node, ['CLUSTER', 'NODES'])).match(/connected/g)?.length ?? 0),
  );

test('a shard is removed under load, although the command is killed again and again', async () => {
  const removed = redis.members[1]!;
  const staying = redis.nodes.filter((node) => !removed.includes(node));
  const remove = (onMove?: OnMove) => shardsCommand(redis, ['remove', removed[0]!.address], onMove);
  await load.during(async () => {
    for (let kills = 0; kills < 6; kills++) {
      await remove((moved, kill) => moved === 2 && setTimeout(kill, Math.random() * 2_000));
    }
    await remove();
  });
  expect(await knownBy(staying)).toEqual(staying.map(() => staying.length));
  expect(await knownBy(removed)).toEqual(removed.map(() => 1));
  for (const instance of instances) {
    await expect.poll(async () => sumOf(await scrape(instance.url), 'redis_shard_has_master')).toBe(1);
  }
  // Nothing is left to do.
  await remove();
  await load.expectEverythingOnce();
});

test('it is added again under load, although its master is killed as soon as it has partitions, and the other one paused', async () => {
  const deaths: Promise<void>[] = [];
  await load.during(async () => {
    await shardsCommand(redis, ['add', redis.members[1]!.map(({ address }) => address).join()], (moved) => {
      if (moved === 3) deaths.push(replaceMaster(redis, 1));
      if (moved === 10) deaths.push(Promise.all(deaths).then(() => replaceMaster(redis, 0, 'pause')));
    });
    await Promise.all(deaths);
  });
  expect(deaths).toHaveLength(2);
  await load.expectEverythingOnce();
});

test('the command finds a partition whose master has failed while all others were importing it', async () => {
  const slot = slotOf(0);
  const voters = (await viewOf(redis.nodes[0]!)).filter(({ masterId }) => masterId === null);
  const nodeAt = (address: string | null) => redis.nodes.find((node) => node.address === address)!;
  const owner = voters.find((master) => hasSlot(master, slot))!;
  const others = voters.filter((master) => master !== owner).map(({ address }) => nodeAt(address));
  for (const node of others) await askRedis(node, ['CLUSTER', 'SETSLOT', `${slot}`, 'IMPORTING', owner.id]);
  const replica = redis.nodes.find((node) => node !== nodeAt(owner.address) && !others.includes(node))!;
  await nodeAt(owner.address).kill();
  const knowsSuccessor = async (node: RedisNode): Promise<boolean> =>
    (await viewOf(node)).some((one) => hasSlot(one, slot) && one.id !== owner.id);
  await waitFor(() => knowsSuccessor(replica), { what: 'no failover' });
  await shardsCommand(redis, []);
  expect(await Promise.all(others.map(knowsSuccessor))).toEqual(others.map(() => true));
  await load.expectEverythingOnce();
});
