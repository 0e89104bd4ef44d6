// Locks that somebody holds from outside, with the plain library, while the master is killed.
import { Redis } from 'ioredis';
import Redlock from 'redlock';
import { expect, test } from 'vitest';
import { contentLockKey } from '../../src/redis/data/keys.ts';
import { clientOptions } from '../../stack/ask-redis.ts';
import { event } from '../../stack/events.ts';
import type { RedisNode } from '../../stack/redis-node.ts';
import { atEnd } from '../support/ending.ts';
import { post } from '../support/http-load.ts';
import { identityOfContent } from '../support/new-item.ts';
import { openStack } from '../support/open-stack.ts';

const SPACE = { prefix: '', partitions: 12, buckets: 4_096 };
const lockKeyOf = (content: string) => contentLockKey(SPACE, identityOfContent(content));

async function connectTo(node: RedisNode): Promise<Redis> {
  const redis = new Redis({ ...clientOptions(node), lazyConnect: true, retryStrategy: () => null });
  redis.on('error', () => {});
  atEnd(() => redis.disconnect());
  await redis.connect();
  return redis;
}

test('a lock that survives a failover holds its content back, one that is lost does not, and each is saved once', async () => {
  const stack = await openStack({ downAfterMs: 1_000 });
  const [kept = '', lost = '', ...others] = Array.from({ length: 30 }, (_, n) => event(n).body);
  /** Repeats the request until it is acknowledged, as a client should. */
  const save = async (content: string, key: string): Promise<number> => {
    const answer = await post(stack.url, content, { 'idempotency-key': key });
    const { code } = (await answer.json()) as { code?: string };
    return answer.status >= 500 || code === 'save-in-progress' ? save(content, key) : answer.status;
  };
  const race = async (content: string, name: string) =>
    (await Promise.all([1, 2, 3, 4].map((n) => save(content, `${name}-${n}`)))).toSorted((a, b) => a - b);
  const stored = async () => {
    const page = await fetch(`${stack.url}/v1/items?limit=100`);
    return ((await page.json()) as { items: { content: string }[] }).items.map(({ content }) => content).toSorted();
  };

  const master = await stack.redis.masterNode();
  const atMaster = await connectTo(master);
  const lock = await new Redlock([atMaster]).acquire([lockKeyOf(kept)], 600_000);
  // As if the master had died before it sent this lock to its replicas.
  await atMaster.eval("redis.set_repl(redis.REPL_NONE) redis.call('SET', KEYS[1], 'ours')", 1, lockKeyOf(lost));
  expect(await atMaster.wait(2, 0)).toBe(2);
  const [ofKept, ofLost] = [race(kept, 'kept'), race(lost, 'lost')];
  await Promise.all(others.slice(0, 14).map((content, n) => save(content, `before-${n}`)));
  expect(await stored()).toEqual(others.slice(0, 14).toSorted());

  await master.kill();
  await Promise.all(others.slice(14).map((content, n) => save(content, `after-${n}`)));
  expect(await ofLost).toEqual([201, 409, 409, 409]);
  await expect.poll(stored).toEqual([lost, ...others].toSorted());

  await new Redlock([await connectTo(await stack.redis.masterNode())]).release(lock);
  expect(await ofKept).toEqual([201, 409, 409, 409]);
  expect(await stored()).toEqual([kept, lost, ...others].toSorted());
});
