// Redis keeps the entries of a stream in nodes. Version 8.8.0 cannot load a snapshot in which one of them is empty.
import type { Redis } from 'ioredis';

/** Fills a log whose first node has the entry 1-0 and the erased 5-0. Each later entry gets a node of its own. */
export async function addBeforeErased(redis: Redis, key: string, later: number): Promise<void> {
  for (const id of ['1-0', '5-0']) await redis.xadd(key, id, 'c', 'small', 'm', 's anonymous token');
  await redis.xdel(key, '5-0');
  for (let n = 0; n < later; n++) await redis.xadd(key, '*', 'c', 'x'.repeat(5_000), 'm', 's anonymous token');
}

export async function entriesAndNodes(redis: Redis, key: string): Promise<unknown[]> {
  const info = (await redis.xinfo('STREAM', key)) as unknown[];
  return ['length', 'radix-tree-keys'].map((name) => info[info.indexOf(name) + 1]);
}
