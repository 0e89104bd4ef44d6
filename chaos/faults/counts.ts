// Reads from a node how many items it has saved.
import { Redis } from 'ioredis';
import { clientOptions } from '../../stack/ask-redis.ts';
import type { RedisNode } from '../../stack/redis-node.ts';

/** In all its partitions. */
export async function savedAt(node: RedisNode): Promise<number> {
  // The replicas of a cluster answer only with `readOnly`.
  const client = new Redis({ ...clientOptions(node), readOnly: true, retryStrategy: () => null });
  client.on('error', () => {});
  try {
    let saved = 0;
    for await (const keys of client.scanStream({ match: 'counts:*', count: 50_000 }))
      for (const key of keys as string[]) saved += Number(await client.hget(key, 'saved'));
    return saved;
  } finally {
    client.disconnect();
  }
}
