// Keeps in the archive which objects have lost their newest version to an erasure. Otherwise a rebuild would make the version
// before it the newest, and a post of that content a duplicate, although consumers have got the erased one.
import { type ErasedHead, readNotes, storeHeads } from '../features/archive/format/digest-file.ts';
import type { PartitionState } from '../features/archive/redis/store/partition-state.ts';
import { isLost, isMissing } from '../lib/object-store/errors.ts';
import type { StoredFile } from '../lib/object-store/file-store.ts';
import { chunksOf, type Context } from './context.ts';

const HEADS_PER_STEP = 500;
const HEADS_PER_FILE = 20_000;

type Deps = {
  readonly journal: { write(): Promise<unknown> };
  readonly reconciler: { allStates(): Promise<readonly PartitionState[]> };
};
type Checked = { readonly file: StoredFile; readonly valid: readonly ErasedHead[]; readonly isStale: boolean };

const pairOf = ({ digest, id }: ErasedHead) => [digest, id] as const;

/** Removes the notes of objects that have a newer version by now, or none at all, and merges small files. */
export async function tidyErasedHeads(context: Context, deps: Deps, listed: readonly StoredFile[]): Promise<void> {
  if (listed.length === 0) return;
  const states = await deps.reconciler.allStates();
  const replaced: Checked[] = [];
  for (const file of listed) {
    const heads = await headsIn(context, file);
    if (heads === null) continue;
    const valid = await stillErased(context, states, heads);
    const isStale = valid.length < heads.length || valid.length === 0;
    if (isStale || valid.length < HEADS_PER_FILE / 2) replaced.push({ file, valid, isStale });
  }
  if (replaced.length < 2 && !replaced.some(({ isStale }) => isStale)) return;
  // What has made a note needless must be in the archive first.
  await deps.journal.write();
  const kept = new Map(replaced.flatMap(({ valid }) => valid).map((head) => [head.digest, head]));
  for (const some of chunksOf([...kept.values()], HEADS_PER_FILE)) await storeHeads(context.files, some);
  for (const { file } of replaced) await context.files.remove(file.name);
}

/** Null if another sweep has removed the file. A damaged one has none, so that it does not stay for ever. */
async function headsIn({ files, observer }: Context, file: StoredFile): Promise<readonly ErasedHead[] | null> {
  try {
    return (await readNotes(files, file)).heads ?? [];
  } catch (error) {
    if (!isLost(error)) throw error;
    if (isMissing(error)) return null;
    observer.noticed('warn', damagedHeads(file));
    return [];
  }
}

export const damagedHeads = ({ name }: StoredFile): string =>
  `${name} is damaged, so after a rebuild, some objects whose newest version was erased have an earlier one as their newest`;

async function stillErased(
  { store }: Context,
  states: readonly PartitionState[],
  heads: readonly ErasedHead[],
): Promise<ErasedHead[]> {
  const valid: ErasedHead[] = [];
  for (const state of states) {
    const own = heads.filter(({ partition }) => partition === state.partition);
    for (const some of chunksOf(own, HEADS_PER_STEP)) {
      const flags = await store.areErasedHeads(state, some.map(pairOf));
      valid.push(...some.filter((_, i) => flags[i] === 1));
    }
  }
  return valid;
}

/** After the index. `round` is that of the catch-up. */
export async function restoreErasedHeads(
  { store }: Context,
  state: PartitionState,
  round: number,
  heads: readonly ErasedHead[],
): Promise<void> {
  for (const some of chunksOf(heads, HEADS_PER_STEP))
    await store.catchUp(state, round, 'erasedHeads', { heads: some.map(pairOf) });
}
