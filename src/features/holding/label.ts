// The file that marks a holding location. An unmounted volume leaves an empty, writable folder, whose files would be hidden later.
//
// It also names the owner of new files, for instances that have not reached Redis yet. The owner stands for the data in Redis.
// Files of another owner are not saved: a Redis that came back empty would lose them again when its backup is restored.
import { isMissing } from '../../lib/object-store/errors.ts';
import { type FileStore, writeVerified } from '../../lib/object-store/file-store.ts';
import { FORMAT } from './held-file.ts';

export const LABEL = 'holding.json';
/** The owner in an empty label, with which an operator says: this is the location, and all its files are ours. */
export const ANYBODY = 'any';
const MAX_LABEL_BYTES = 4_096;

/** The owner; null without a label. Throws `FileError`. */
export async function readLabel(files: FileStore): Promise<string | null> {
  try {
    const text = (await files.read(LABEL, 0, MAX_LABEL_BYTES)).toString();
    return /"owner":"(\w+)"/.exec(text)?.[1] ?? ANYBODY;
  } catch (error) {
    if (isMissing(error)) return null;
    throw error;
  }
}

/** Writes a file and reads it back. Returns false, and leaves no file, if the location has no label. Throws `FileError`. */
export async function writeBesideLabel(files: FileStore, name: string, bytes: Buffer): Promise<boolean> {
  if ((await readLabel(files)) === null) return false;
  await writeVerified(files, name, bytes);
  // The volume can go away during the write.
  if ((await readLabel(files)) !== null) return true;
  await files.remove(name);
  return false;
}

export const writeLabel = (files: FileStore, owner: string): Promise<void> =>
  files.write(LABEL, Buffer.from(`${JSON.stringify({ format: FORMAT, owner })}\n`));
