// Records a loss that a person has accepted: the items leave the index, so that a repeat is saved anew, and count as missed.
import type { Forgotten } from '../features/archive/format/forgotten.ts';
import { earliest, type IdRange, isAfter, latest, msOf } from '../model/log-id.ts';
import type { JournalPart, SavedKey, SavedSubscriptions } from '../features/archive/format/journal-file.ts';
import { fieldsOf } from '../features/archive/format/subscription-entries.ts';
import type { ItemKey } from '../features/archive/format/line.ts';
import { lineFor, type Lines } from '../features/archive/format/salvage.ts';
import { indexEntryOf } from '../features/archive/redis/store/archiver-store.ts';
import { PartitionReader } from '../features/archive/redis/store/partition-reader.ts';
import type { PartitionState } from '../features/archive/redis/store/partition-state.ts';
import { chunksOf, type Context } from './context.ts';

/** A step looks for each of them in each of up to 100 subscriptions. */
const ITEMS_PER_STEP = 30;

/** The part of a range whose contents have left Redis, and have not expired. */
export const onlyInFiles = ({ after, last }: IdRange, state: PartitionState): IdRange => ({
  after: latest(after, state.expired, state.forgotten.last),
  last: earliest(last, state.trimmed),
});

/** The items of a range that exist, and whose content neither Redis nor these lines have. It reads the whole index. */
export async function keysWithoutLine(
  { store }: Context,
  state: PartitionState,
  range: IdRange,
  lines: Lines,
): Promise<ItemKey[]> {
  const keys = await new PartitionReader(store.keyspace, state).indexedKeys(onlyInFiles(range, state));
  return keys.filter((key) => lineFor(lines, key) === undefined);
}

/** Names these items, and removes them. */
export async function dropLostItems(context: Context, state: PartitionState, lost: readonly ItemKey[]): Promise<void> {
  const { store, observer } = context;
  for (const some of chunksOf(lost, ITEMS_PER_STEP)) {
    // First, because nothing knows them afterwards.
    for (const { id, partition } of some)
      observer.noticed('warn', `lost: item ${id}-${partition}, saved at ${new Date(msOf(id)).toISOString()}`);
    await store.step(state, 'lose', { items: some.map((key) => indexEntryOf(store.keyspace, key)) });
  }
}

export type Recount = { readonly lost: number; readonly subscriptions: SavedSubscriptions };

/**
 * For a rebuild without some files, whose ids nobody knows: compares the counts of the journal with the rebuilt index. Null if
 * the journal lacks the count, as that of release 0.4.0 does.
 */
export async function recount(
  reader: PartitionReader,
  journaled: JournalPart,
  forgotten: Forgotten,
): Promise<Recount | null> {
  const { saved, deleted } = journaled.counts;
  if (saved === undefined) return null;
  const parts = Object.entries(journaled.subscriptions).map(([name, keys]) => {
    return { name, keys, state: fieldsOf(keys['state']), unread: 0 };
  });
  let found = 0;
  for await (const keys of reader.index()) {
    const ids = keys.map(({ id }) => id).filter((id) => !isAfter(id, journaled.last));
    found += ids.length;
    for (const part of parts) part.unread += ids.filter((id) => isAfter(id, part.state.get('pos') ?? id)).length;
  }
  const lost = Math.max(0, saved - deleted - forgotten.items - found);
  const subscriptions = parts.map(({ name, keys, state, unread }) => {
    if (!state.has('pos')) return [name, keys] as const;
    const missed = Math.min(lost, Math.max(0, saved - Number(state.get('passed') ?? 0) - unread));
    for (const field of ['passed', 'missed']) state.set(field, String(Number(state.get(field) ?? 0) + missed));
    return [name, { ...keys, state: { type: 'hash', values: [...state].flat() } satisfies SavedKey }] as const;
  });
  return { lost, subscriptions: Object.fromEntries(subscriptions) };
}
