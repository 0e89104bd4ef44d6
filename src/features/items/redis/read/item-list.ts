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
import { type Logs, type ReadEntry, wholeEntry } from './read-log.ts';

// Read a little more than an even share of each partition, to avoid a second round trip.
const MIN_CHUNK = 4;
const MAX_CHUNK = 8;
/** The size at which a page ends, and the limit for reading ahead. */
export const PAGE_BYTES = 8 * 1024 * 1024;
/** How much to search for the items of one source, client or space before the page ends. */
const MAX_READ = 10_000;
const MAX_SKIPPED_BYTES = 8 * PAGE_BYTES;

/** How far the listing has read the log of a partition. */
type PartitionLog = {
  readonly partition: number;
  /** Read, but not on the page yet. */
  readonly entries: ReadEntry[];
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
  const expected = Math.min(limit, Math.max(MIN_CHUNK, Math.ceil((limit / keyspace.partitions) * 1.5)));
  const seesAll = space === '' && client === undefined;
  const chunk = source === undefined && seesAll ? Math.min(MAX_CHUNK, expected) : MAX_CHUNK;
  const isListed = (other: string): boolean => other === space || (withOtherSpaces && other !== SERVICE_SPACE);
  const items: Item[] = [];
  let [bytes, skippedBytes] = [0, 0];
  let hasMore = true;
  for (let entries = 0; entries < MAX_READ && skippedBytes < MAX_SKIPPED_BYTES; entries++) {
    // A full page reads on only to find out whether there is a next one.
    const isFull = items.length >= limit || bytes >= PAGE_BYTES;
    await refill(shards, reader, logs, order, isFull ? 1 : chunk);
    const log = logWithNextEntry(logs, order);
    hasMore = log !== null;
    if (log === null) break;
    const { partition } = log;
    const [read] = log.entries as [ReadEntry];
    // A large entry counts as visible: reading it only for its space would cost too much.
    if (isFull && read.length === 1 && seesAll) break;
    const entry = await wholeEntry(reader, shards.shardOf(partition).pages, partition, read);
    const isVisible =
      entry !== null &&
      isListed(spaceOf(sourceIn(entry[1]))) &&
      (client === undefined || isSavedBy(itemOf(entry, partition), client));
    if (isFull && isVisible) break;
    log.entries.shift();
    log.taken = positionOf(read[0], partition);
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
  return positionAfter(positionOf(next?.[0] ?? NO_ID, partition), partition);
}

/** When the newest of the expired items after these positions was saved; undefined if there are none. */
async function findGap(shards: Shards, positions: ListCursor['positions']): Promise<number | undefined> {
  const expired = await readExpired(shards);
  const missed = expired.filter((newest, partition) => isBefore(positions[partition] ?? null, newest));
  return missed.length === 0 ? undefined : Math.max(...missed.map((newest) => newest?.ms ?? 0));
}

/** Reads more of each log that has no entries left. The merge needs the next entry of every log. */
async function refill(
  shards: Shards,
  reader: Logs,
  logs: readonly PartitionLog[],
  order: ListOrder,
  count: number,
): Promise<void> {
  const empty = logs.filter(({ entries, exhausted }) => entries.length === 0 && !exhausted);
  if (empty.length === 0) return;
  const [start, end] = order === 'asc' ? ['-', '+'] : ['+', '-'];
  const maxBytes = Math.floor(PAGE_BYTES / shards.keyspace.partitions);
  const partitions = empty.map(({ partition }) => partition);
  await readEach(shards, 'pages', partitions, async (redis, partition) => {
    const log = logs[partition] as PartitionLog;
    const first = log.read === null ? start : `(${idOf(log.read)}`;
    const part = await reader.part(redis, { partition, order, first, last: end, count, maxBytes });
    log.entries.push(...part.entries);
    log.exhausted = part.isLast;
    const last = part.entries.at(-1);
    if (last !== undefined) log.read = positionOf(last[0], partition);
  });
}

function logWithNextEntry(logs: readonly PartitionLog[], order: ListOrder): PartitionLog | null {
  const sign = order === 'asc' ? 1 : -1;
  let best: { readonly log: PartitionLog; readonly at: ItemPosition } | null = null;
  for (const log of logs) {
    const [first] = log.entries;
    if (first === undefined) continue;
    const at = positionOf(first[0], log.partition);
    if (best === null || sign * comparePositions(at, best.at) < 0) best = { log, at };
  }
  return best?.log ?? null;
}
