// The digests of erased webhooks, so that a held copy brings none back after a rebuild. Unlike their ids, they are kept only for days.
// The same folder has the notes of objects whose newest version was erased.
import { endingFor } from '../../../lib/object-store/checked-name.ts';
import { type FileStore, type StoredFile, writeVerified } from '../../../lib/object-store/file-store.ts';
import { openFile } from './file-reader.ts';
import { FileWriter } from './file-writer.ts';

export const DIGESTS = 'digests';

/** `note` is as Redis has it, see erase-items.lua. */
export type ErasedDigest = {
  readonly partition: number;
  readonly digest: string;
  readonly untilMs: number;
  readonly note: string;
};

/** `digest` is that of the erased version without its mark, see erased-heads.lua. */
export type ErasedHead = { readonly partition: number; readonly digest: string; readonly id: string };

type Notes = { readonly digests: readonly ErasedDigest[]; readonly heads?: readonly ErasedHead[] };

/** In the name of a file with heads, in place of a time. */
const NEVER_MS = 999_999_999_999_999;

/** The file has no lines, so no query takes them for items. Its name says when it can go. */
async function store(files: FileStore, untilMs: number, notes: Notes): Promise<void> {
  const bytes = new FileWriter({ hasFilter: false }).finish(notes);
  await writeVerified(files, `${DIGESTS}/${String(untilMs).padStart(15, '0')}${endingFor(bytes)}`, bytes);
}

export function storeDigests(files: FileStore, digests: readonly ErasedDigest[]): Promise<void> {
  const untilMs = digests.reduce((latest, one) => Math.max(latest, one.untilMs), 0);
  return store(files, untilMs, { digests });
}

export const storeHeads = (files: FileStore, heads: readonly ErasedHead[]): Promise<void> =>
  store(files, NEVER_MS, { digests: [], heads });

export async function readNotes(files: FileStore, file: StoredFile): Promise<Notes> {
  return (await openFile<Notes>(files, file, 'whole')).table.about;
}

const untilMsOf = ({ name }: StoredFile): number => Number.parseInt(name.slice(DIGESTS.length + 1), 10);

export const hasExpired = (file: StoredFile, nowMs: number): boolean => untilMsOf(file) <= nowMs;
export const hasHeads = (file: StoredFile): boolean => untilMsOf(file) === NEVER_MS;
