// Gives Redis the subscriptions of the journal in a catch-up, a large one in several steps.
import { hash } from 'node:crypto';
import type { JournalInventory } from '../features/archive/format/inventory.ts';
import type { SavedKeys, SavedSubscriptions } from '../features/archive/format/journal-file.ts';
import { JOURNAL, listOurs } from '../features/archive/format/names.ts';
import { type LargeSubscriptions, readLargeSubscriptions } from '../features/archive/format/subscription-chains.ts';
import { fieldsOf, rewound, unfinishedIn } from '../features/archive/format/subscription-entries.ts';
import { Interrupted } from '../features/archive/redis/store/archiver-store.ts';
import type { PartitionState } from '../features/archive/redis/store/partition-state.ts';
import { chunksOf, type Context } from './context.ts';

/** By name: a digest of what was written in several steps, or an empty text. The step `finish` checks them. */
export type Stamps = Readonly<Record<string, string>>;

export async function findLargeSubscriptions(
  { files, observer }: Context,
  { partitions, listed }: JournalInventory,
): Promise<LargeSubscriptions> {
  const parts = [...partitions.values()].map(({ newest }) => newest);
  const large = await readLargeSubscriptions(files, parts);
  if (large.values().some((found) => found === null)) {
    const present = new Set((await listOurs(files, JOURNAL)).map(({ name }) => name));
    // A sweep writes all entries into a checkpoint before it deletes files, so the next attempt finds them.
    if (listed.some((name) => !present.has(name))) throw new Interrupted('a sweep has deleted journal files');
  }
  for (const [name, found] of large) {
    if (found !== null) continue;
    const consequence = 'it gets all items again from its oldest unfinished one on';
    observer.noticed('warn', `the journal lacks the unfinished items of the subscription "${name}": ${consequence}`);
  }
  return large;
}

/** The subscriptions of a part, in which the large ones have their true state, but still no other key. */
export function withTrueStates(
  { partition, subscriptions }: { readonly partition: number; readonly subscriptions: SavedSubscriptions },
  large: LargeSubscriptions,
): SavedSubscriptions {
  const all = Object.entries(subscriptions).map(([name, keys]) => {
    const state = large.get(name)?.get(partition)?.unpack()['state'];
    return [name, state === undefined ? keys : { state }] as const;
  });
  return Object.fromEntries(all);
}

/** `subscriptions` are from `withTrueStates`, and `round` is that of the catch-up. */
export async function restoreSubscriptions(
  context: Context,
  { state, round }: { readonly state: PartitionState; readonly round: number },
  subscriptions: SavedSubscriptions,
  large: LargeSubscriptions,
): Promise<Stamps> {
  const stamps: [string, string][] = [];
  for (const [name, keys] of Object.entries(subscriptions)) {
    const saved = { ...large.get(name)?.get(state.partition)?.unpack(), ...keys };
    stamps.push([name, await restoreOne(context, state, round, name, saved)]);
  }
  return Object.fromEntries(stamps);
}

/** Consumers may be at work. Until its last step, the subscription has a position from which they skip nothing. */
async function restoreOne(
  { store, limits }: Context,
  state: PartitionState,
  round: number,
  name: string,
  saved: SavedKeys,
): Promise<string> {
  const { state: last, ...others } = saved;
  if (Object.values(others).reduce((sum, { values }) => sum + values.length, 0) <= 2 * limits.entriesPerStep) {
    await store.catchUp(state, round, 'subscription', { name, saved, stamp: '' });
    return '';
  }
  const stamp = hash('sha1', JSON.stringify(saved));
  const unfinished = unfinishedIn(...['open', 'parked', 'keys'].map((kind) => fieldsOf(saved[kind]).keys()));
  await store.catchUp(state, round, 'subscription', { name, saved: rewound(last, unfinished), stamp });
  for (const [kind, { type, values }] of Object.entries(others)) {
    for (const some of chunksOf(values, 2 * limits.entriesPerStep))
      await store.catchUp(state, round, 'subscriptionKey', { name, stamp, kind, type, values: some });
  }
  await store.catchUp(state, round, 'subscriptionKey', {
    name,
    stamp,
    kind: 'state',
    type: 'hash',
    values: last?.values ?? [],
  });
  return stamp;
}
