// What an earlier release would expose or misread in the stored data.
import { spaceOf } from '../../items/space.ts';
import { storedEntryIn } from '../../setup/stored-entry.ts';
import { describe, FORGETTING_VERSION, SHARED_VERSION, versionIn } from './data-version.ts';
import { itemsKey, type Layout, metaKey, setupKeys } from './keys.ts';
import { allPartitions, readEach, type Shards } from './shards.ts';
import { type EntryFields, readEntries, savedItem, sourceIn } from './stream-entry.ts';

/** The release to return to, and the layout that its settings name. */
export type EarlierRelease = { readonly version: string; readonly layout: Layout };

type Obstacle = {
  /** The first release that can handle it. */
  readonly since: string;
  /** Returns why an earlier release must not get this data, and what to do; or null. */
  readonly find: (shards: Shards, release: EarlierRelease) => Promise<string | null>;
};

/** Entries of one read. Each can have a megabyte or more. */
const PAGE = 50;
const RESTORE = 'Stay with this version, or restore a backup from before';

/** Add one for everything new in the data that an earlier release would get wrong. */
const OBSTACLES: readonly Obstacle[] = [
  {
    since: '0.5.1',
    async find(shards) {
      const format = await highestFormat(shards);
      return format >= FORGETTING_VERSION
        ? `The data has format ${format}, because FORGET_AFTER has removed items from the archive. Its rebuild would miscount the items, and could lose some. ${RESTORE} FORGET_AFTER was set.`
        : null;
    },
  },
  {
    since: '0.4.1',
    async find(shards) {
      const fields = await storedEntries(shards);
      return fields.length === 0
        ? null
        : `It knows no stored sources and subscriptions, and would reject their webhooks and deliver nothing: ${fields.join(', ')}. Write them into the files, and delete the stored ones.`;
    },
  },
  {
    since: '0.4.0',
    async find(shards) {
      const format = await highestFormat(shards);
      return format > SHARED_VERSION
        ? `The data has format ${format}, and it cannot read contents that are compressed or in the archive. Stay with this version, or restore a backup in an earlier format.`
        : null;
    },
  },
  {
    since: '0.3.0',
    async find(shards) {
      const entry = await findEntry(shards, (fields) => spaceOf(sourceIn(fields)) !== '');
      return (
        entry &&
        `It knows no spaces, and would show the items of the space "${spaceOf(sourceIn(entry))}" to all clients. Stay with this version, or erase the items of all spaces first.`
      );
    },
  },
  {
    since: '0.3.0',
    async find({ keyspace }, { version, layout }) {
      // 0.1.0 has other defaults, and compares its settings with the data itself.
      if (version === '0.1.0' || describe(layout) === describe(keyspace)) return null;
      return `It takes the layout from its settings, and would not find the items. Write PARTITIONS=${keyspace.partitions} and INDEX_BUCKETS=${keyspace.buckets} into .env.`;
    },
  },
  {
    since: '0.2.0',
    find: async ({ keyspace, isCluster }) =>
      keyspace.records === 'k' && !isCluster
        ? null
        : 'It cannot use data that a later version has created or moved, and would save duplicates. Export the items, and import them into a new set.',
  },
  {
    since: '0.2.0',
    async find(shards) {
      const entry = await findEntry(shards, (fields) => savedItem(fields).details.dedupKey !== undefined);
      return entry && `It knows no deduplication keys, and would save items that have one again. ${RESTORE} the first.`;
    },
  },
];

export const isBefore = (version: string, other: string): boolean =>
  version.localeCompare(other, 'en', { numeric: true }) < 0;

/** Returns a sentence for each reason against going back. Changes nothing. Throws the errors of ioredis. */
export async function findObstacles(shards: Shards, release: EarlierRelease): Promise<string[]> {
  const reasons: string[] = [];
  for (const { since, find } of OBSTACLES) {
    const reason = isBefore(release.version, since) ? await find(shards, release) : null;
    if (reason !== null) reasons.push(reason);
  }
  return reasons;
}

async function storedEntries(shards: Shards): Promise<string[]> {
  const { pages } = shards.shardOf(0);
  const { entries } = setupKeys(shards.keyspace);
  const fields = await pages.hkeys(entries).catch((error: Error) => {
    // Then it cannot have stored any.
    if (error.message.startsWith('NOPERM')) return [];
    throw error;
  });
  const records = fields.length === 0 ? [] : await pages.hmget(entries, ...fields);
  return fields.filter((_, i) => storedEntryIn(records[i] ?? '')?.action !== 'deleted').toSorted();
}

async function highestFormat(shards: Shards): Promise<number> {
  const metas = await readEach(shards, 'commands', allPartitions(shards.keyspace), (redis, partition) =>
    redis.hgetall(metaKey(shards.keyspace, partition)),
  );
  return Math.max(...metas.map(versionIn));
}

/** Reads all logs, because nothing else records what their entries have. */
async function findEntry(shards: Shards, isWanted: (fields: EntryFields) => boolean): Promise<EntryFields | null> {
  for (const partition of allPartitions(shards.keyspace)) {
    const { pages } = shards.shardOf(partition);
    const key = itemsKey(shards.keyspace, partition);
    let start: string | null = '-';
    while (start !== null) {
      const entries = await readEntries(pages, key, start, '+', PAGE);
      const found = entries.find(([, fields]) => isWanted(fields));
      if (found !== undefined) return found[1];
      start = entries.length < PAGE ? null : `(${entries.at(-1)?.[0]}`;
    }
  }
  return null;
}
