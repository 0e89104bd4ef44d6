// Builds a segment from what Redis has. That takes nearly all CPU time of writing it, so it can run on another thread.
import { FileWriter, finishSegment } from '../features/archive/format/file-writer.ts';
import { forgottenAfter } from '../features/archive/format/forgotten.ts';
import { itemIn } from '../features/archive/format/line.ts';
import type { Segment } from '../features/archive/format/names.ts';
import { lineFor, type Lines } from '../features/archive/format/salvage.ts';
import { writeVerified } from '../lib/object-store/file-store.ts';
import { earliest, type IdRange, isAfter, latest, NO_ID } from '../model/log-id.ts';
import { type ArchiverStore, checkConnection, Interrupted } from '../features/archive/redis/store/archiver-store.ts';
import { PartitionReader } from '../features/archive/redis/store/partition-reader.ts';
import type { PartitionState } from '../features/archive/redis/store/partition-state.ts';
import type { Context } from './context.ts';

/** Of items whose content expired before they were archived, in one segment. */
const MAX_KEYS = 100_000;

/** The items have reached a segment or have expired meanwhile, so the partition has moved on. */
export class Overtaken extends Interrupted {}

/** `lineBytes` is the size before compression. */
export type BuiltSegment = { readonly segment: Segment; readonly bytes: Uint8Array; readonly lineBytes: number };

/** Gets the number of items so far, after each read from the log. */
export type OnProgress = (items: number) => void;

type BuildOptions = {
  readonly version?: number;
  /** With it, the segment can end before the range does. */
  readonly maxBytes?: number;
  /** Lines for items that have left the log. */
  readonly lines?: Lines;
  readonly onProgress?: OnProgress;
};

/** Builds the segment of a range, stores it and reads it back. */
export async function copyFromRedis(
  { files, store }: Context,
  state: PartitionState,
  range: IdRange,
  options: BuildOptions,
): Promise<BuiltSegment> {
  const built = await buildSegment(store, state, range, options);
  await writeVerified(files, built.segment.name, Buffer.from(built.bytes));
  return built;
}

/** The segment after the last one of this state. */
export const buildNext = (store: ArchiverStore, state: PartitionState, options: BuildOptions): Promise<BuiltSegment> =>
  buildSegment(store, state, { after: state.sealed, last: state.tail }, options);

/** The same for a state that was confirmed on another connection than that of `store`. */
export async function buildElsewhere(
  store: ArchiverStore,
  state: Omit<PartitionState, 'connection'>,
  options: BuildOptions,
): Promise<BuiltSegment> {
  const { connection } = await store.confirm(state);
  const built = await buildNext(store, { ...state, connection }, options);
  // The segment lacks the items that were erased meanwhile, so no failover may bring them back.
  await store.confirm(state);
  checkConnection({ connection });
  return built;
}

/** It has the items of the log, and only keys for those that have left it. */
async function buildSegment(
  store: ArchiverStore,
  state: PartitionState,
  range: IdRange,
  { version = 0, maxBytes, lines, onProgress }: BuildOptions,
): Promise<BuiltSegment> {
  const reader = new PartitionReader(store.keyspace, state);
  const writer = new FileWriter();
  const { partition } = state;
  const { after } = range;
  const finishAt = (last: string): BuiltSegment => {
    const expired = isAfter(state.expired, after) ? earliest(state.expired, last) : NO_ID;
    const about = { partition, after, last, expired, ...forgottenAfter(after, state.forgotten) };
    return { ...finishSegment(writer, about, version), lineBytes: writer.lineBytes };
  };

  let last = earliest(range.last, latest(after, state.left));
  if (isAfter(last, after)) {
    // Forgotten items stay in the index for a while, and must not return to a file.
    const remembered = { after: latest(after, state.forgotten.last), last };
    const keys = await reader.indexedKeys(remembered, maxBytes === undefined ? undefined : MAX_KEYS);
    for (const key of keys) {
      const line = isAfter(key.id, state.expired) ? lineFor(lines, key) : undefined;
      if (line === undefined) writer.addKey(key);
      else writer.add(itemIn(line));
      await writer.yieldAfterBlock();
    }
    // Alone, because the next contents may expire while the index is read.
    if (maxBytes !== undefined) return finishAt(keys.at(MAX_KEYS - 1)?.id ?? last);
  }

  const first = last;
  for await (const read of reader.items({ after: first, last: range.last }, maxBytes)) {
    for (const item of read.items) {
      item.unpack((whole) => writer.add(whole));
      await writer.yieldAfterBlock();
    }
    last = read.last;
    onProgress?.(writer.items);
    if (maxBytes !== undefined && writer.lineBytes >= maxBytes) break;
  }
  if (last !== first && isAfter(await reader.left(), first))
    throw new Overtaken('entries left the log while it was read');
  return finishAt(last);
}
