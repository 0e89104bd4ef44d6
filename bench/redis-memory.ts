// The memory and disk that a Redis node uses.
import { Redis } from 'ioredis';
import { clientOptions } from '../stack/ask-redis.ts';
import { loginAs } from '../stack/secrets.ts';
import type { RedisNode } from '../stack/redis-node.ts';

/** In bytes, without the buffers of replicas and clients, which do not grow with the data. */
export async function memoryOf({ host, port }: RedisNode, secrets: string): Promise<number> {
  const redis = new Redis({ host, port, maxRetriesPerRequest: 0, ...loginAs(secrets, 'operator') });
  try {
    const info = await redis.info('memory');
    const field = (name: string): number => Number(new RegExp(`^${name}:(\\d+)`, 'm').exec(info)?.[1] ?? 0);
    const buffers = field('mem_total_replication_buffers') + field('mem_clients_normal') + field('mem_clients_slaves');
    return field('used_memory') - buffers;
  } finally {
    redis.disconnect();
  }
}

/** The bytes of all keys but the logs, which have the contents. */
export async function memoryWithoutLogs(node: RedisNode): Promise<number> {
  const redis = new Redis({ ...clientOptions(node), maxRetriesPerRequest: 0 });
  try {
    let bytes = 0;
    for await (const keys of redis.scanStream({ count: 1_000 }) as AsyncIterable<string[]>) {
      const others = keys.filter((key) => !key.startsWith('items:'));
      for (const usage of await Promise.all(others.map((key) => redis.memory('USAGE', key, 'SAMPLES', 0)))) {
        bytes += usage ?? 0;
      }
    }
    return bytes;
  } finally {
    redis.disconnect();
  }
}

/** The number of keys, and of the items whose content is in a log. */
export async function countsOf(node: RedisNode): Promise<{ keys: number; contents: number }> {
  const redis = new Redis({ ...clientOptions(node), maxRetriesPerRequest: 0 });
  try {
    let contents = 0;
    for await (const logs of redis.scanStream({ match: 'items:*', type: 'stream', count: 1_000 }) as AsyncIterable<
      string[]
    >)
      for (const log of logs) contents += await redis.xlen(log);
    return { keys: await redis.dbsize(), contents };
  } finally {
    redis.disconnect();
  }
}

export async function appendOnlyBytes(node: RedisNode): Promise<number> {
  const redis = new Redis({ ...clientOptions(node), maxRetriesPerRequest: 0 });
  try {
    return Number(/^aof_current_size:(\d+)/m.exec(await redis.info('persistence'))?.[1]);
  } finally {
    redis.disconnect();
  }
}
