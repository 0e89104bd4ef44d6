// Keeps the notes of erased webhooks in the archive for as long as Redis has them, and gives them back. The notes of
// erased-heads.ts come the same way.
import {
  DIGESTS,
  type ErasedDigest,
  type ErasedHead,
  hasExpired,
  hasHeads,
  readNotes,
  storeDigests,
  storeHeads,
} from '../features/archive/format/digest-file.ts';
import { listOurs } from '../features/archive/format/names.ts';
import { unlessLost } from '../lib/object-store/errors.ts';
import type { PartitionState } from '../features/archive/redis/store/partition-state.ts';
import { NOTE_TTL_MS } from '../features/items/redis/save/erased-note.ts';
import { chunksOf, type Context } from './context.ts';
import { damagedHeads } from './erased-heads.ts';
import type { StoredFile } from '../lib/object-store/file-store.ts';

const NOTES_PER_STEP = 1_000;

/** `states` must be those for the journal. */
export async function listDigests({ files, store }: Context, states: readonly PartitionState[]): Promise<void> {
  const erasing = states.filter(({ unlistedDigests }) => unlistedDigests.length > 0);
  if (erasing.length === 0) return;
  const [digests, heads]: [ErasedDigest[], ErasedHead[]] = [[], []];
  for (const { partition, unlistedDigests } of erasing) {
    for (const [digest = '', ...note] of unlistedDigests.map((member) => member.split(' '))) {
      if (note[0] === 'newest') heads.push({ partition, digest, id: note[1] ?? '' });
      else digests.push({ partition, digest, untilMs: Number(note[0]) + NOTE_TTL_MS, note: note.join(' ') });
    }
  }
  if (digests.length > 0) await storeDigests(files, digests);
  if (heads.length > 0) await storeHeads(files, heads);
  for (const state of erasing) await store.step(state, 'listedDigests', { members: state.unlistedDigests });
}

/** Returns the files with heads, which do not expire. */
export async function deleteExpiredDigests({ files }: Context): Promise<StoredFile[]> {
  const listed = await listOurs(files, DIGESTS);
  for (const file of listed) if (hasExpired(file, Date.now())) await files.remove(file.name);
  return listed.filter(hasHeads);
}

/** By partition, with the latest erasure of a webhook last. A lost file costs no item, so it does not stop a rebuild. */
export async function readAllNotes({ files, observer }: Context) {
  const [digests, heads]: [(readonly ErasedDigest[])[], (readonly ErasedHead[])[]] = [[], []];
  for (const file of await listOurs(files, DIGESTS)) {
    const notes = await unlessLost(readNotes(files, file));
    const damagedDigests = `${file.name} is damaged, so held copies of some erased webhooks can return`;
    if (notes === null) observer.noticed('warn', hasHeads(file) ? damagedHeads(file) : damagedDigests);
    digests.push(notes?.digests ?? []);
    heads.push(notes?.heads ?? []);
  }
  return {
    digests: byPartition(digests.flat().toSorted((a, b) => a.untilMs - b.untilMs)),
    heads: byPartition(heads.flat()),
  };
}

const byPartition = <T extends { readonly partition: number }>(all: readonly T[]): ReadonlyMap<number, T[]> =>
  Map.groupBy(all, ({ partition }) => partition);

/** `round` is that of the catch-up. */
export async function restoreDigests(
  { store }: Context,
  state: PartitionState,
  round: number,
  digests: readonly ErasedDigest[],
): Promise<void> {
  for (const some of chunksOf(digests, NOTES_PER_STEP)) {
    const notes = some.map(({ digest, note, untilMs }) => [digest, note, String(untilMs)] as const);
    await store.catchUp(state, round, 'erasedNotes', { notes });
  }
}
