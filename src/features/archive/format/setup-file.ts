// Files with the stored sources and subscriptions, whose secrets are encrypted. They have no lines, so no query takes them for items.
import { hash } from 'node:crypto';
import { unlessLost } from '../../../lib/object-store/errors.ts';
import { openFile } from './file-reader.ts';
import { type FileStore, type StoredFile, writeVerified } from '../../../lib/object-store/file-store.ts';
import { FileWriter } from './file-writer.ts';
import type { JournalInventory } from './inventory.ts';
import { listOurs } from './names.ts';
import { endingFor } from '../../../lib/object-store/checked-name.ts';

export const SETUP = 'setup';
export const LOST_SETUP = 'the newest stored sources and subscriptions';

/** The records exactly as Redis has them, by kind and name. The stamp is new after each change. */
export type SavedSetup = { readonly stamp: string; readonly records: Readonly<Record<string, string>> };

const markOf = (stamp: string): string => `_${hash('sha256', stamp).slice(0, 16)}_`;
export const hasStamp = ({ name }: Pick<StoredFile, 'name'>, stamp: string): boolean => name.includes(markOf(stamp));

/** The files sort by `round`, that of partition 0, which does not depend on a clock. */
export async function storeSetup(files: FileStore, round: number, setup: SavedSetup): Promise<void> {
  const bytes = new FileWriter({ hasFilter: false }).finish(setup);
  const name = `${SETUP}/${String(round).padStart(15, '0')}${markOf(setup.stamp)}${endingFor(bytes).slice(1)}`;
  await writeVerified(files, name, bytes);
}

/** Null if it is damaged or missing. */
export async function readSetupFile(files: FileStore, file: StoredFile): Promise<SavedSetup | null> {
  return (await unlessLost(openFile<SavedSetup>(files, file, 'whole')))?.table.about ?? null;
}

/** The newest readable one, or null. With a stamp, only one that has it. */
export async function readSetup(files: FileStore, stamp?: string): Promise<SavedSetup | null> {
  for (const file of (await listOurs(files, SETUP)).toReversed()) {
    if (stamp !== undefined && !hasStamp(file, stamp)) continue;
    const setup = await readSetupFile(files, file);
    if (setup !== null) return setup;
  }
  return null;
}

/** By time and not by round: a file from before a loss of Redis can arrive late with the highest round, and lack later changes. */
export function namedStamp({ partitions }: JournalInventory): string | undefined {
  const journaled = partitions.get(0);
  return journaled?.youngest.setup ?? journaled?.newest.setup;
}

/** The configuration that a rebuild needs: null if it is lost, and undefined if the journal names none. */
export async function readNamedSetup(
  files: FileStore,
  journal: JournalInventory,
): Promise<SavedSetup | null | undefined> {
  const stamp = namedStamp(journal);
  return stamp === undefined ? undefined : readSetup(files, stamp);
}
