// Merges the logs of all partitions into one list, ordered by id.
import { isSavedBy, type Item } from '../../../../model/item.ts';
import {
  comparePositions,
  idOf,
  isBefore,
  type ItemPosition,
  NO_ID,
  positionOf,
  type StreamPosition,
} from '../../../../model/log-id.ts';
import type { ItemPage, ListCursor, ListOptions, ListOrder } from '../../../../model/ports.ts';
import { SERVICE_SPACE, spaceOf } from '../../../../model/space.ts';
import { itemOf, sourceIn, readExpired } from '../../../../redis/data/stream-entry.ts';
import { allPartitions, readEach, type Shards } from '../../../../redis/data/shards.ts';
import { type Logs, MAX_ENTRIES_PER_READ, type ReadEntry, wholeEntry } from './read-log.ts';

// Read a little more than an even share of each partition, to avoid a second round trip.
const EXTRA_ENTRIES = 4;
/** The size at which a page ends, and the limit for reading ahead. */
export const PAGE_BYTES = 8 * 1024 * 1024;
/** How much to search for the items of one source, client or space before the page ends. */
const MAX_READ = 10_000;
const MAX_SKIPPED_BYTES = 8 * PAGE_BYTES;

/** How far the listing has read the log of a partition. */
type PartitionLog = {
  readonly partition: number;
  /** Read, but not on the page yet. */
  readonly entries: { readonly at: ItemPosition; readonly read: ReadEntry }[];
  /** The last entry on the page, or the start position. */
  taken: StreamPosition | null;
  /** The last entry that was read. */
  read: StreamPosition | null;
  exhausted: boolean;
};

/**
 * Up to `limit` items after the cursor; fewer if they exceed 8 MiB. Includes items that are not acknowledged yet. The cursor
 * has a position for each partition, where ids only grow. So an ascending listing skips nothing that is saved meanwhile, and a
 * descending one shows none of it.
 */
export async function listItems(
  shards: Shards,
  reader: Logs,
  from: ListCursor | ListOrder,
  limit: number,
  { space = '', withOtherSpaces = false, source, client }: ListOptions = {},
): Promise<ItemPage> {
  const { keyspace } = shards;
  const { order, positions } = typeof from === 'string' ? { order: from, positions: [] } : from;
  const bound = order === 'desc' ? await upperBound(shards, reader, positions) : null;
  const logs = Array.from({ length: keyspace.partitions }, (_, partition): PartitionLog => {
    const position = positions[partition] ?? (bound && positionAfter(bound, partition));
    return { partition, entries: [], taken: position, read: position, exhausted: false };
  });
  const seesAll = space === '' && client === undefined;
  const isListed = (other: string): boolean => other === space || (withOtherSpaces && other !== SERVICE_SPACE);
  const items: Item[] = [];
  let [bytes, skippedBytes] = [0, 0];
  let hasMore = true;
  for (let entries = 0; entries < MAX_READ && skippedBytes < MAX_SKIPPED_BYTES; entries++) {
    // A full page reads on only to find out whether there is a next one.
    const isFull = items.length >= limit || bytes >= PAGE_BYTES;
    if (logs.some(isDrained)) {
      // The more entries a filter has left out, the more it is likely to need.
      const wanted = Math.max(isFull ? 0 : limit - items.length, entries - items.length);
      await refill(shards, reader, logs, order, shareOf(wanted, keyspace.partitions));
    }
    const log = logWithNextEntry(logs, order);
    hasMore = log !== null;
    if (log === null) break;
    const { partition } = log;
    const { at, read } = log.entries[0] as PartitionLog['entries'][number];
    // A large entry counts as visible: reading it only for its space would cost too much.
    if (isFull && read.length === 1 && seesAll) break;
    const entry = read.length === 2 ? read : await wholeEntry(reader, shards.shardOf(partition).pages, partition, read);
    const isVisible =
      entry !== null &&
      isListed(spaceOf(sourceIn(entry[1]))) &&
      (client === undefined || isSavedBy(itemOf(entry, partition), client));
    if (isFull && isVisible) break;
    log.entries.shift();
    log.taken = at;
    if (!isVisible) {
      skippedBytes += entry?.[1].reduce((sum, field) => sum + field.length, 0) ?? 0;
      continue;
    }
    const item = itemOf(entry, partition);
    // The request of a webhook can be much larger than its content.
    bytes += Buffer.byteLength(item.content.text) + (entry[1][7]?.length ?? 0);
    if (source === undefined || item.source === source) items.push(item);
  }
  const next = hasMore ? { order, positions: logs.map((log) => positionIn(log, order)) } : null;
  // In descending order, expired items are missing only after the last page.
  // A space or a single client gets no gap, because its time would show when others saved.
  const isGapPossible = seesAll && (order === 'asc' || next === null);
  const expiredUntilMs = isGapPossible ? await findGap(shards, order === 'asc' ? positions : []) : undefined;
  return { items, next, expiredUntilMs };
}

/**
 * The newest item that a descending page may have in partitions without a position. The logs are read one after the other, so a
 * first page would otherwise have a new item of one log, and lack an earlier one of another. A stored cursor can lack the
 * position of a partition that had only older items than those on the pages.
 */
async function upperBound(shards: Shards, reader: Logs, positions: ListCursor['positions']): Promise<ItemPosition> {
  const passed = positions.flatMap((at, partition) => (at === null ? [] : { ...at, partition }));
  const [oldest] = passed.toSorted(comparePositions);
  if (oldest !== undefined) return oldest;
  let newest: ItemPosition = { ms: 0, seq: 0, partition: Infinity };
  await readEach(shards, 'pages', allPartitions(shards.keyspace), async (redis, partition) => {
    const range = { partition, order: 'desc', first: '+', last: '-', count: 1, maxBytes: 0 } as const;
    const [entry] = (await reader.part(redis, range)).entries;
    const at = entry && positionOf(entry[0], partition);
    if (at !== undefined && comparePositions(at, newest) > 0) newest = at;
  });
  return newest;
}

/** The position from which a descending listing has the items of a partition up to `bound`. */
const positionAfter = ({ ms, seq, partition: ofBound }: ItemPosition, partition: number): StreamPosition => ({
  ms,
  seq: partition <= ofBound ? seq + 1 : seq,
});

/** Downwards, that is just above the next entry: a master whose clock is behind gives new items ids below the page. */
function positionIn({ partition, entries: [next], taken, exhausted }: PartitionLog, order: ListOrder) {
  if (order === 'asc' || (next === undefined && !exhausted)) return taken;
  return positionAfter(next?.at ?? positionOf(NO_ID, partition), partition);
}

/** When the newest of the expired items after these positions was saved; undefined if there are none. */
async function findGap(shards: Shards, positions: ListCursor['positions']): Promise<number | undefined> {
  const expired = await readExpired(shards);
  const missed = expired.filter((newest, partition) => isBefore(positions[partition] ?? null, newest));
  return missed.length === 0 ? undefined : Math.max(...missed.map((newest) => newest?.ms ?? 0));
}

const isDrained = ({ entries, exhausted }: PartitionLog): boolean => entries.length === 0 && !exhausted;

const shareOf = (wanted: number, partitions: number): number =>
  Math.min(wanted + 1, Math.ceil(wanted / partitions) + EXTRA_ENTRIES, MAX_ENTRIES_PER_READ);

/** Reads more of each log that has no entries left. The merge needs the next entry of every log. */
async function refill(
  shards: Shards,
  reader: Logs,
  logs: readonly PartitionLog[],
  order: ListOrder,
  count: number,
): Promise<void> {
  const [start, end] = order === 'asc' ? ['-', '+'] : ['+', '-'];
  const maxBytes = Math.floor(PAGE_BYTES / shards.keyspace.partitions);
  const partitions = logs.filter(isDrained).map(({ partition }) => partition);
  await readEach(shards, 'pages', partitions, async (redis, partition) => {
    const log = logs[partition] as PartitionLog;
    const first = log.read === null ? start : `(${idOf(log.read)}`;
    const part = await reader.part(redis, { partition, order, first, last: end, count, maxBytes });
    for (const read of part.entries) log.entries.push({ at: positionOf(read[0], partition), read });
    log.exhausted = part.isLast;
    log.read = log.entries.at(-1)?.at ?? log.read;
  });
}

function logWithNextEntry(logs: readonly PartitionLog[], order: ListOrder): PartitionLog | null {
  const sign = order === 'asc' ? 1 : -1;
  let best: PartitionLog | null = null;
  for (const log of logs) {
    const at = log.entries[0]?.at;
    const bestAt = best?.entries[0]?.at;
    if (at !== undefined && (bestAt === undefined || sign * comparePositions(at, bestAt) < 0)) best = log;
  }
  return best;
}
