// A random Idempotency-Key makes a retry find its item, and leaves no record in Redis.
import { Redis } from 'ioredis';
import { expect, test } from 'vitest';
import { ItemsClient } from '../../client/index.ts';
import { post } from '../support/http-load.ts';
import { RedisServer } from '../support/redis-server.ts';
import { ServiceProcess } from '../support/service-process.ts';

const redis = await RedisServer.started();
const url = await new ServiceProcess({ REDIS_URL: redis.url, ACK_TIMEOUT_MS: '20000' }).ready();

async function records(): Promise<number> {
  const connection = new Redis(redis.url);
  return (await connection.keys('key:*').finally(() => connection.disconnect())).length;
}

test('a save of the client whose response is lost gets its 201, without a record', async () => {
  const before = await records();
  let attempts = 0;
  const client = new ItemsClient({
    baseUrl: url,
    retry: { baseMs: 0, capMs: 0 },
    async fetch(...args) {
      const response = await fetch(...args);
      if (++attempts === 1) throw new TypeError('fetch failed');
      return response;
    },
  });
  expect(await client.save('lost response')).toMatchObject({ kind: 'replayed' });
  expect(await client.save('lost response')).toMatchObject({ kind: 'duplicate' });
  expect(await records()).toBe(before);
});

test('a key that the program has chosen is still rejected for another item', async () => {
  const client = new ItemsClient({ baseUrl: url });
  await client.save('first', { idempotencyKey: 'order-17' });
  await expect(client.save('second', { idempotencyKey: 'order-17' })).rejects.toMatchObject({
    code: 'idempotency-key-reused',
  });
});

test('a retry finds its item if only one of the attempts has the preference', async () => {
  const random = { prefer: 'idempotency-key=random' };
  for (const [key, attempts] of Object.entries({ a: [random, {}], b: [{}, random] })) {
    const statuses: number[] = [];
    for (const more of attempts) statuses.push((await post(url, key, { 'idempotency-key': key, ...more })).status);
    expect(statuses).toEqual([201, 201]);
  }
});
