// Finds what the erasure of an item needs to know: in the log, else in the archive, else in the index.
import { readFileSync } from 'node:fs';
import type { Redis } from 'ioredis';
import { yieldIfDue } from '../../../lib/slices.ts';
import { possibleDigests } from '../../../model/content.ts';
import { ServiceFailure } from '../../../model/errors.ts';
import { isAfter, type LogId, type LogPosition } from '../../../model/log-id.ts';
import { plainBytes } from '../../../redis/data/compression.ts';
import { itemsKey, type Keyspace, partitionKeys } from '../../../redis/data/keys.ts';
import { savedItem, sourceIn, textFields, tokenIn } from '../../../redis/data/stream-entry.ts';
import type { TrimmedKeysAt } from '../../archive/redis/trimmed-keys.ts';
import { readWatermarks } from '../../archive/redis/watermarks.ts';

const readScript = (name: string): string => readFileSync(new URL(name, import.meta.url), 'utf8');
const READ_SCRIPT = readScript('read-entries.lua');
const FIND_SCRIPT = readScript('find-expired.lua');
/** Reading them blocks Redis: for 0.3 ms with 30 entries in each bucket, for 3 ms with 500. */
const BUCKETS_PER_READ = 16;
/** The digests of many longer contents would keep other requests waiting. */
const MAX_QUICK_BYTES = 1_024;

export type Erasable = {
  /** In hexadecimal. The index has one of them, and all have the same bucket. */
  readonly digests: readonly [string, ...string[]];
  /** Null if only the index knows the item. */
  readonly source: string | null;
  /** Null for an item that is certainly no webhook, and empty where it is not known. */
  readonly webhookToken: string | null;
};

type Deps = { readonly keyspace: Keyspace; readonly trimmedKeysAt: TrimmedKeysAt };

export const byPartition = <T extends LogPosition>(all: readonly T[]): [number, T[]][] => [
  ...Map.groupBy(all, ({ partition }) => partition),
];

/**
 * Takes sorted positions of one master, and answers for as many of the first ones as it can read in one step, at least one.
 * Null stands for an item that does not exist. Throws the errors of ioredis.
 */
export async function findErasable(
  deps: Deps,
  redis: Redis,
  positions: readonly LogPosition[],
): Promise<(Erasable | null)[]> {
  const inLog = await readLogs(deps, redis, positions);
  const found: (Erasable | null)[] = [];
  for (const [partition, some] of byPartition(positions.slice(0, inLog.length))) {
    const entries = inLog.splice(0, some.length);
    const missing = some.filter((_, i) => entries[i] === null).map(({ id }) => id);
    const { removed, unknown } = await findTrimmed(deps, redis, partition, missing);
    for (const [id, erasable] of await findInIndex(deps, redis, partition, unknown)) removed.set(id, erasable);
    found.push(...some.map(({ id }, i) => entries[i] ?? removed.get(id) ?? null));
    // Other erasures wait, so a step reads the index of only one partition.
    if (unknown.length > 0) break;
  }
  return found;
}

async function readLogs({ keyspace }: Deps, redis: Redis, positions: readonly LogPosition[]) {
  const logs = byPartition(positions).map(([partition, some]) => [
    itemsKey(keyspace, partition),
    some.map(({ id }) => id),
  ]);
  const entries = (await redis.callBuffer('EVAL', READ_SCRIPT, 0, JSON.stringify(logs))) as (Buffer[] | null)[];
  const found: (Erasable | null)[] = [];
  for (const stored of entries) {
    const pause = stored !== null && plainBytes(stored[1] as Buffer) > MAX_QUICK_BYTES ? yieldIfDue() : undefined;
    if (pause !== undefined) await pause;
    found.push(stored && erasableIn(stored));
  }
  return found;
}

function erasableIn(stored: readonly Buffer[]): Erasable {
  const fields = textFields(stored);
  const [item, source] = [savedItem(fields), sourceIn(fields)];
  const webhookToken = item.original === undefined ? null : tokenIn(fields);
  return { digests: possibleDigests(item, source), source, webhookToken };
}

/** Of items that are not in the log. Only the index can know those that are `unknown`. */
async function findTrimmed({ keyspace, trimmedKeysAt }: Deps, redis: Redis, partition: number, ids: readonly LogId[]) {
  const removed = new Map<LogId, Erasable>();
  if (ids.length === 0) return { removed, unknown: ids };
  try {
    for (const { id, digest, source } of await trimmedKeysAt(redis, partition, ids))
      removed.set(id, { digests: [digest], source, webhookToken: '' });
  } catch (error) {
    if (!(error instanceof ServiceFailure)) throw error;
    // An erasure also works while the archive is unavailable.
    return { removed, unknown: ids };
  }
  const missing = ids.filter((id) => !removed.has(id));
  if (missing.length === 0) return { removed, unknown: missing };
  const { expired } = await readWatermarks(redis, keyspace, partition);
  return { removed, unknown: missing.filter((id) => !isAfter(id, expired)) };
}

/** Reads up to the whole index of the partition. */
async function findInIndex({ keyspace }: Deps, redis: Redis, partition: number, ids: readonly LogId[]) {
  const [, , index = ''] = partitionKeys(keyspace, partition);
  const found = new Map<LogId, Erasable>();
  for (let first = 0; first < keyspace.buckets && found.size < ids.length; first += BUCKETS_PER_READ) {
    const last = Math.min(first + BUCKETS_PER_READ, keyspace.buckets) - 1;
    const reply = await redis.callBuffer('EVAL', FIND_SCRIPT, 1, index, ids.join(' '), first, last);
    for (const [id, digest] of reply as [Buffer, Buffer][])
      found.set(id.toString(), { digests: [digest.toString('hex')], source: null, webhookToken: '' });
  }
  return found;
}
