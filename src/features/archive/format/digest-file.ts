// The digests of erased webhooks, so that a held copy brings none back after a rebuild. Unlike their ids, they are kept only for days.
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

/** The file has no lines, so no query takes them for items. Its name says when it can go. */
export async function storeDigests(files: FileStore, digests: readonly ErasedDigest[]): Promise<void> {
  const bytes = new FileWriter({ hasFilter: false }).finish({ digests });
  const untilMs = digests.reduce((latest, one) => Math.max(latest, one.untilMs), 0);
  await writeVerified(files, `${DIGESTS}/${String(untilMs).padStart(15, '0')}${endingFor(bytes)}`, bytes);
}

export async function readDigests(files: FileStore, file: StoredFile): Promise<readonly ErasedDigest[]> {
  return (await openFile<{ digests: ErasedDigest[] }>(files, file, 'whole')).table.about.digests;
}

export const hasExpired = ({ name }: StoredFile, nowMs: number): boolean =>
  Number.parseInt(name.slice(DIGESTS.length + 1), 10) <= nowMs;
