// Raises the formats 2, 5 and 6 of releases up to 0.3.0 to format 7. No item changes: the number only allows compressed contents.
import { readFileSync } from 'node:fs';
import { isRefusal } from '../redis/connection/faults.ts';
import {
  beforeResize,
  DATA_VERSION,
  describe,
  layoutsIn,
  type Meta,
  unknownVersion,
  versionIn,
  wasResized,
} from '../redis/data/data-version.ts';
import { type Layout, metaKey } from '../redis/data/keys.ts';
import type { FindOldLayout } from '../redis/data/stored-data.ts';
import type { Step } from './step.ts';

const RAISE = readFileSync(new URL('1-format.lua', import.meta.url), 'utf8');

export const raiseFormat: Step = {
  number: 1,
  async run({ shard, metas }, { shards }) {
    const old = [...metas].filter(([, meta]) => versionIn(beforeResize(meta)) < DATA_VERSION);
    try {
      for (const [partition] of old)
        await shard.commands.eval(RAISE, 1, metaKey(shards.keyspace, partition), DATA_VERSION);
    } catch (error) {
      // During an update of three machines, the master can still have the users.acl of 1.3.1. Both versions read such data.
      if (!isRefusal(error as Error)) throw error;
      return {
        problem: `Redis refuses HSET on ${shards.keyspace.prefix}meta:{*}: give all its nodes the users.acl of this version`,
      };
    }
    return old.length === 0 ? {} : { change: `the data now has format ${DATA_VERSION}` };
  },
};

/**
 * Format 2 has one meta hash for all partitions. This part of the step comes before all others, because such data would look
 * like an empty Redis. The caller gives each partition a hash of its own, in format 7.
 */
export const findLayoutOfFormat2: FindOldLayout = async (redis, prefix, metas, layout) =>
  layoutBesideFormat2(await redis.hgetall(`${prefix}meta`), metas, layout);

/** `layout` is that of `metas`. Returns the one that counts, or why the data cannot be used. */
export function layoutBesideFormat2(old: Meta, metas: readonly Meta[], layout: Layout | null): Layout | string | null {
  if ('version' in old && versionIn(old) !== 2) return unknownVersion(versionIn(old));
  const [oldLayout] = layoutsIn([old]);
  if (oldLayout === undefined) return layout;
  if (layout === null) return { ...oldLayout, records: 'k' };
  // A resize cannot write the hash of format 2.
  const kept = metas.some(wasResized) ? { ...layout, buckets: oldLayout.buckets } : layout;
  if (describe(oldLayout) === describe(kept)) return layout;
  return `the data has ${describe(oldLayout)}, but an earlier version has saved items in ${describe(layout)}: stop all instances and run ops/redis/repair.sh, see "Repair the layout" in docs/operations.md`;
}
