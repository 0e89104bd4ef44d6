// Keeps the notes of erased webhooks in the archive for as long as Redis has them, and gives them back.
import {
  DIGESTS,
  type ErasedDigest,
  hasExpired,
  readDigests,
  storeDigests,
} from '../features/archive/format/digest-file.ts';
import { listOurs } from '../features/archive/format/names.ts';
import { unlessLost } from '../lib/object-store/errors.ts';
import type { PartitionState } from '../features/archive/redis/store/partition-state.ts';
import { NOTE_TTL_MS } from '../features/items/redis/save/erased-note.ts';
import { chunksOf, type Context } from './context.ts';

const NOTES_PER_STEP = 1_000;

/** `states` must be those for the journal. */
export async function listDigests({ files, store }: Context, states: readonly PartitionState[]): Promise<void> {
  const erasing = states.filter(({ unlistedDigests }) => unlistedDigests.length > 0);
  if (erasing.length === 0) return;
  const digests = erasing.flatMap(({ partition, unlistedDigests }) =>
    unlistedDigests.map((member): ErasedDigest => {
      const [digest = '', ...note] = member.split(' ');
      return { partition, digest, untilMs: Number(note[0]) + NOTE_TTL_MS, note: note.join(' ') };
    }),
  );
  await storeDigests(files, digests);
  for (const state of erasing) await store.step(state, 'listedDigests', { members: state.unlistedDigests });
}

export async function deleteExpiredDigests({ files }: Context): Promise<void> {
  for (const file of await listOurs(files, DIGESTS)) if (hasExpired(file, Date.now())) await files.remove(file.name);
}

/** By partition, with the latest erasure last. A lost file costs no item, so it does not stop a rebuild. */
export async function readAllDigests({ files, observer }: Context): Promise<ReadonlyMap<number, ErasedDigest[]>> {
  const all: (readonly ErasedDigest[])[] = [];
  for (const file of await listOurs(files, DIGESTS)) {
    const digests = await unlessLost(readDigests(files, file));
    if (digests === null)
      observer.noticed('warn', `${file.name} is damaged, so held copies of some erased webhooks can return`);
    all.push(digests ?? []);
  }
  return Map.groupBy(
    all.flat().toSorted((a, b) => a.untilMs - b.untilMs),
    ({ partition }) => partition,
  );
}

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
