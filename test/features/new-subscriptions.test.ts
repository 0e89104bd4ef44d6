// A subscription that begins "now" gets every item that an instance saves while it knows the subscription.
import { randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { formatItemId } from '../../src/model/log-id.ts';
import { partitionLockKey, subscriptionsKey } from '../../src/redis/data/keys.ts';
import { allPartitions } from '../../src/redis/data/shards.ts';
import { NewSubscriptions } from '../../src/features/delivery/redis/new-subscriptions.ts';
import { MAX_WAITING, type Subscription } from '../../src/features/delivery/deliveries.ts';
import { THOROUGH } from '../support/delivery-examples.ts';
import { command, onlyShard, openTestStore, redisAtMaster, saved, type TestStore } from '../support/open-store.ts';
import { RedisServer } from '../support/redis-server.ts';
import { ServiceProcess } from '../support/service-process.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const subscription = (name: string): Subscription => ({ name, from: 'now' });
const save = async (store: TestStore, count: number): Promise<string[]> =>
  (await saved(store, ...Array.from({ length: count }, () => command(randomUUID())))).map(formatItemId);

async function takenBy({ deliveries }: TestStore, name: string): Promise<string[]> {
  const taken = await deliveries.take(subscription(name), { max: 100, leaseMs: 600_000, ...THOROUGH });
  return taken.map(({ item }) => item.id).toSorted();
}

test('it gets no earlier item and each later one, also if another instance creates it', async () => {
  const saving = await openTestStore();
  const other = await openTestStore({ keyspace: saving.keyspace });
  await save(saving, 5);
  saving.deliveries.expect([subscription('first')]);
  const early = await save(saving, 10);
  saving.deliveries.expect([subscription('first'), subscription('second')]);
  const late = await save(saving, 10);
  expect(await takenBy(other, 'first')).toEqual([...early, ...late].toSorted());
  expect(await takenBy(other, 'second')).toEqual(late.toSorted());
});

test('a restart does not move it', async () => {
  const before = await openTestStore();
  before.deliveries.expect([subscription('shop')]);
  const ids = await save(before, 5);
  const after = await openTestStore({ keyspace: before.keyspace });
  after.deliveries.expect([subscription('shop')]);
  ids.push(...(await save(after, 5)));
  expect(await takenBy(after, 'shop')).toEqual(ids.toSorted());
});

test('more subscriptions than one script can create all get the first item', async () => {
  const store = await openTestStore({ keyspace: { prefix: `test-${randomUUID()}:`, partitions: 16, buckets: 8 } });
  const names = Array.from({ length: 100 }, (_, n) => `s${n}`);
  store.deliveries.expect(names.map(subscription));
  await save(store, 1);
  const states = await Promise.all(names.map((name) => store.deliveries.state(name)));
  expect(states.map((state) => state?.unread)).toEqual(names.map(() => 1));
});

test('in a Redis Cluster, only a partition that is being moved waits for them', async () => {
  const store = await openTestStore({ keyspace: { prefix: `test-${randomUUID()}:`, partitions: 16, buckets: 8 } });
  const redis = await redisAtMaster();
  const shards = { ...onlyShard(redis, store.keyspace), isCluster: true };
  const names = Array.from({ length: 100 }, (_, n) => `s${n}`);
  const fresh = new NewSubscriptions(shards, { acknowledged() {}, unconfirmed() {} }, MAX_WAITING);
  fresh.expect(names.map(subscription));
  const prepare = async () => [...(await fresh.prepare(shards.shardOf(0), allPartitions(store.keyspace)))];
  const namesIn = (partition: number) => redis.scard(subscriptionsKey(store.keyspace, partition));
  await redis.set(partitionLockKey(store.keyspace, 3), 'moving');
  expect([await prepare(), await namesIn(3), await namesIn(15)]).toEqual([[[3, 'moved']], 0, 100]);
  await redis.del(partitionLockKey(store.keyspace, 3));
  expect([await prepare(), await namesIn(3)]).toEqual([[], 100]);
});

test('one that is lost while it is being created does not count as that of another space', async () => {
  const { deliveries } = await openTestStore();
  await deliveries.create(subscription('shop'));
  // The calls run in this order, so the removal comes between the two reads of `create`, like a Redis that comes back empty.
  const [isOwn] = await Promise.all([deliveries.create(subscription('shop')), deliveries.remove('shop')]);
  expect([isOwn, await deliveries.state('shop')]).toEqual([true, null]);
});

test('items that waited for Redis reach it, at the first start and after Redis came back empty', async () => {
  const server = await RedisServer.reserve();
  const file = join(temporaryFolder('keys'), 'subscriptions.json');
  writeFileSync(file, '{"subscriptions":{"shop":{}}}');
  const service = new ServiceProcess({ REDIS_URL: server.url, SUBSCRIPTIONS_FILE: file });
  const url = await service.url();
  const post = (path: string, body: object) =>
    fetch(`${url}/v1/${path}`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(body),
    });
  const acknowledge = (content: string) =>
    service.until(async () => [201, 409].includes((await post('items', { content })).status), 'it was not saved');
  for (const round of ['first', 'again']) {
    const contents = ['a', 'b', 'c'].map((letter) => `${round} ${letter}`);
    const saves = Promise.all(contents.map(acknowledge));
    server.start();
    await saves;
    const response = await post('subscriptions/shop/pull', { max: 10 });
    const body = await response.text();
    expect(response.status, `${body}\n${service.stdout}`).toBe(200);
    const { deliveries } = JSON.parse(body) as { deliveries: { item: { content: string } }[] };
    expect(deliveries.map(({ item }) => item.content).toSorted()).toEqual(contents);
    await server.kill();
  }
});
