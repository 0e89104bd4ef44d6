// A volume that is unmounted leaves an empty, writable folder. A file that is written there would be hidden when it returns.
import { FileError } from '../lib/object-store/errors.ts';
import type { FileStore } from '../lib/object-store/file-store.ts';
import { readLabel } from '../features/archive/format/label.ts';
import { LABEL } from '../features/archive/format/names.ts';

const withoutArchive = ({ location }: FileStore): FileError =>
  new FileError('refused', `${location} no longer has the archive`);

/** Throws if the location has no archive. */
export async function requireLabel(files: FileStore): Promise<void> {
  if ((await readLabel(files)) === null) throw withoutArchive(files);
}

/** The same store, whose writes fail unless the label is beside the new file. */
export function besideLabel(files: FileStore): FileStore {
  return {
    location: files.location,
    noun: files.noun,
    async write(name, bytes) {
      await files.write(name, bytes);
      if (name === LABEL) return;
      // Check after the write, because the volume can go away during it. Delete the file only if the label is missing. After a
      // read error it may be in the real archive, and another archiver may already use it.
      if ((await readLabel(files)) === null) {
        await files.remove(name);
        throw withoutArchive(files);
      }
    },
    read: (name, at, length) => files.read(name, at, length),
    list: (folder, after) => files.list(folder, after),
    ...(files.listBackwards && { listBackwards: files.listBackwards.bind(files) }),
    remove: (name) => files.remove(name),
    formerCopies: async () => (await files.formerCopies?.()) ?? null,
    diskSpace: () => files.diskSpace(),
    close: () => files.close(),
  };
}
