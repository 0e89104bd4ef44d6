// What the previous release would expose or misread in the stored data.
import { isBefore } from '../../lib/version.ts';
import { beforeResize, FORGETTING_VERSION, versionIn } from './data-version.ts';
import { countsKey, metaKey } from './keys.ts';
import { allPartitions, readEach, type Shards } from './shards.ts';

/** The release to roll back to. */
export type EarlierRelease = { readonly version: string };

type Obstacle = {
  /** The first release that can handle it. Delete the row when that is the previous release. */
  readonly since: string;
  /** Returns why an earlier release must not get this data, and what to do; or null. */
  readonly find: (shards: Shards) => Promise<string | null>;
};

/** Add one for everything new in the data that the previous release would get wrong. */
const OBSTACLES: readonly Obstacle[] = [
  {
    since: '2.0.0',
    async find(shards) {
      const format = await highestFormat(shards);
      return format > FORGETTING_VERSION
        ? `The data has format ${format}, and that release reads only formats up to ${FORGETTING_VERSION}. Stay with this version, or restore a backup from before the update.`
        : null;
    },
  },
  {
    since: '2.0.0',
    async find(shards) {
      const marks = await readEach(shards, 'commands', allPartitions(shards.keyspace), (redis, partition) =>
        redis.hget(countsKey(shards.keyspace, partition), 'versions'),
      );
      return marks.some((mark) => mark !== null)
        ? 'Items were saved with versionOf, and that release can neither archive nor erase them. Stay with this version, or restore a backup from before the first of them.'
        : null;
    },
  },
];

/** Returns a sentence for each reason against a rollback. Changes nothing. Throws the errors of ioredis. */
export async function findObstacles(shards: Shards, { version }: EarlierRelease): Promise<string[]> {
  const reasons: string[] = [];
  for (const { since, find } of OBSTACLES) {
    const reason = isBefore(version, since) ? await find(shards) : null;
    if (reason !== null) reasons.push(reason);
  }
  return reasons;
}

async function highestFormat(shards: Shards): Promise<number> {
  const metas = await readEach(shards, 'commands', allPartitions(shards.keyspace), (redis, partition) =>
    redis.hgetall(metaKey(shards.keyspace, partition)),
  );
  return Math.max(...metas.map((meta) => versionIn(beforeResize(meta))));
}
