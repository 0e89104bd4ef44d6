// Records that data from before 2.0 can have items under old digests, see features/old-digests/README.md. They cannot be migrated.
import { OLD_DIGESTS } from '../redis/data/data-version.ts';
import { metaKey } from '../redis/data/keys.ts';
import { addToMeta } from '../redis/data/meta-hash.ts';
import type { Step } from './step.ts';

/** Data that began later has had the field from its first moment, and keeps its value. */
export const markOldDigests: Step = {
  number: 4,
  async run({ shard, metas }, { shards }) {
    const unmarked = [...metas].filter(([, meta]) => !('digests' in meta));
    for (const [partition] of unmarked)
      await addToMeta(shard.commands, metaKey(shards.keyspace, partition), OLD_DIGESTS);
    return unmarked.length === 0
      ? {}
      : { change: 'saves also look for the digests that earlier releases gave to items' };
  },
};
