// Finds the keys of the service on a node by their names.
import type { Redis } from 'ioredis';

const KEYS_PER_SCAN = 10_000;
const NAME = /^(items|index|counts):\{(\d+)\}(?::(objects\.[\da-f]{16}\.)?\d+)?$/;

/** The name of a key and its partition. */
export type StoreKey = { readonly name: string; readonly partition: string };
type Keys = {
  readonly logs: readonly StoreKey[];
  readonly indexes: readonly StoreKey[];
  readonly heads: readonly StoreKey[];
  readonly counts: readonly StoreKey[];
};

/** All existing keys, also those that the service would not read. Throws if a key is unknown. */
export async function findKeys(redis: Redis, prefix: string): Promise<Keys> {
  const names = new Set<string>();
  const match = `${prefix.replaceAll(/[*?[\]\\]/g, '\\$&')}[ic]*`;
  for (let cursor = '0'; ;) {
    const [next, found] = await redis.scan(cursor, 'MATCH', match, 'COUNT', KEYS_PER_SCAN);
    for (const name of found) names.add(name);
    if (next === '0') break;
    cursor = next;
  }
  const keys = { items: [] as StoreKey[], index: [] as StoreKey[], counts: [] as StoreKey[] };
  const heads: StoreKey[] = [];
  // In the same order on every node, so that only data can differ.
  for (const name of [...names].toSorted()) {
    const [, kind, partition = '', ofObjects] = NAME.exec(name.slice(prefix.length)) ?? [];
    if (kind !== 'items' && kind !== 'index' && kind !== 'counts') throw new Error(`There should be no key ${name}.`);
    (ofObjects === undefined ? keys[kind] : heads).push({ name, partition });
  }
  return { logs: keys.items, indexes: keys.index, heads, counts: keys.counts };
}
