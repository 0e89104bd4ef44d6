// See `SwapToken`. All slots are in the first partition.
import { readFileSync } from 'node:fs';
import type { SwapToken } from '../token-slots.ts';
import { partitionLockKey, tokenKey } from '../../../redis/data/keys.ts';
import { PartitionScript } from '../../../redis/data/script.ts';
import type { Shards } from '../../../redis/data/shards.ts';

const SOURCE = readFileSync(new URL('swap-token.lua', import.meta.url), 'utf8');

export function redisTokenSlots(shards: Shards): SwapToken {
  const script = new PartitionScript(shards, SOURCE, 'the shared token');
  return async ({ id, known, next, forSeconds }) => {
    const args = [tokenKey(shards.keyspace, id), known, next, String(forSeconds)];
    return (await script.run(0, [partitionLockKey(shards.keyspace, 0)], args)) as string;
  };
}
