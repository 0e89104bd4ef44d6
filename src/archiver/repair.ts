// `archive repair`: checks every segment of the catalog, and gives up only the items that no readable file has.
import { openSegment } from '../features/archive/format/file-reader.ts';
import { readLabel, writeLabel } from '../features/archive/format/label.ts';
import { digestIn } from '../features/archive/format/line.ts';
import type { Segment } from '../features/archive/format/names.ts';
import { unlessLost } from '../lib/object-store/errors.ts';
import { isAfter, isEmpty, isIn, NO_ID } from '../model/log-id.ts';
import { PartitionReader } from '../features/archive/redis/store/partition-reader.ts';
import type { PartitionState } from '../features/archive/redis/store/partition-state.ts';
import type { Archiver } from './archiver.ts';
import { type Context, counted } from './context.ts';
import type { Damage } from './damage.ts';
import { onlyInFiles } from './losses.ts';
import { migratePartition } from './migrate.ts';
import { listErasuresAgain } from './unlisted-erasures.ts';

type Options = { readonly acceptsLoss: boolean; readonly say: (line: string) => void };

/** A segment that cannot give all its items, and how many of them are in no readable file. */
type Loss = { readonly state: PartitionState; readonly segment: Segment; items: number };

/** Returns the exit code. */
export async function repair(archiver: Archiver, context: Context, { say, acceptsLoss }: Options): Promise<number> {
  const { reconciler, damage, sweeper } = archiver;
  await restoreLabel(context);
  const losses: Loss[] = [];
  for (const state of await reconciler.allStates()) {
    await listErasuresAgain(context, state);
    // Whatever was migrated before, because a person may have changed Redis since.
    await migratePartition(context, damage, { ...state, archiveMigrated: null });
    const lacking = await lackingSegments(context, damage, state, acceptsLoss);
    losses.push(...(await countLosses(context, damage, state, lacking)));
  }
  const lostItems = losses.reduce((sum, { items }) => sum + items, 0);
  if (lostItems > 0) say(`No readable file has ${counted(lostItems, 'item')}.`);
  let givenUp = 0;
  for (const { state, segment, items } of losses)
    if (acceptsLoss || items === 0) givenUp += await damage.giveUp(state, segment, acceptsLoss);

  await sweeper.writeAllSegments();
  await sweeper.sweep();
  if (damage.lost.size > 0) {
    say(
      `${damage.lost.size} files are lost, and Redis no longer has their items. Bring them back, or use --accept-loss.`,
    );
    return 1;
  }
  const loss = `The contents of ${givenUp} items are lost. They are listed above, and are saved again if their senders resend them.`;
  say(givenUp === 0 ? 'The archive is whole.' : `The archive works again. ${loss}`);
  return 0;
}

/** In the order of their ids. The check writes all others again. */
async function lackingSegments(
  context: Context,
  damage: Damage,
  state: PartitionState,
  acceptsLoss: boolean,
): Promise<Segment[]> {
  const lacking: Segment[] = [];
  for await (const segment of new PartitionReader(context.store.keyspace, state).catalog.allAfter(NO_ID)) {
    const isRight = await damage.check(state, segment);
    if (damage.lost.has(segment.name) || (isRight && acceptsLoss && (await hasBareKeys(context, state, segment))))
      lacking.push(segment);
  }
  return lacking;
}

/** Whether the index has items of which a segment has only the key. Release 0.4.0, or an interruption up to 1.2.1, left them. */
async function hasBareKeys({ files, store }: Context, state: PartitionState, segment: Segment): Promise<boolean> {
  const range = onlyInFiles(segment, state);
  const file = isEmpty(range) ? null : await unlessLost(openSegment(files, segment, 'whole'));
  if (file === null) return false;
  const readable = new Set(await Array.fromAsync(file.allLines(), ({ id }) => id));
  const { expired } = file.table.about;
  const bare = (await file.keys()).filter(({ id }) => isIn(id, range) && isAfter(id, expired) && !readable.has(id));
  return (await new PartitionReader(store.keyspace, state).existing(bare)).length > 0;
}

/** Reads the index once for all segments, because there can be thousands. */
async function countLosses(
  { store }: Context,
  damage: Damage,
  state: PartitionState,
  segments: readonly Segment[],
): Promise<Loss[]> {
  if (segments.length === 0) return [];
  const salvaged = new Set<string>();
  for (const segment of segments)
    for (const line of (await damage.salvage(segment)).values()) salvaged.add(`${line.id} ${digestIn(line)}`);
  const losses = segments.map((segment) => ({ state, segment, items: 0 }));
  for await (const keys of new PartitionReader(store.keyspace, state).index()) {
    for (const { id, digest } of keys) {
      const loss = losses[firstReaching(segments, id)];
      if (loss && isIn(id, onlyInFiles(loss.segment, state)) && !salvaged.has(`${id} ${digest}`)) loss.items++;
    }
  }
  return losses;
}

/** The index of the first segment that does not end before an id. */
function firstReaching(segments: readonly Segment[], id: string): number {
  let [low, high] = [0, segments.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (isAfter(id, (segments[middle] as Segment).last)) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** A location without a readable label becomes that of the archive which Redis names. */
async function restoreLabel({ files, store }: Context): Promise<void> {
  if ((await unlessLost(readLabel(files))) !== null) return;
  const [state] = await store.states({ archive: null, roundOf: () => 0 });
  if (state?.archive) await writeLabel(files, state.archive);
}
