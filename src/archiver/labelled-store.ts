// A volume that is unmounted leaves an empty, writable folder. A file that is written there would be hidden when it returns,
// all files would seem lost, and a removal would do nothing.
import { FileError, isMissing, unlessLost } from '../lib/object-store/errors.ts';
import type { FileStore, StoredFile } from '../lib/object-store/file-store.ts';
import { UNFINISHED } from '../lib/object-store/folder-store.ts';
import { readLabel } from '../features/archive/format/label.ts';
import { LABEL, TAKEOVER } from '../features/archive/format/names.ts';

const withoutArchive = ({ location }: FileStore): FileError =>
  new FileError('refused', `${location} no longer has the archive`);

async function checkMounted(files: FileStore): Promise<void> {
  // A bucket is never unmounted, and charges for each request.
  if (files.isBucket === true) return;
  // `readLabel` throws if the label is damaged, and the caller would think that its own file is.
  if ((await unlessLost(files.read(LABEL, 0, 1))) === null) throw withoutArchive(files);
}

async function* listBesideLabel(files: FileStore, listing: AsyncIterable<StoredFile>): AsyncGenerator<StoredFile> {
  yield* listing;
  await checkMounted(files);
}

/** The same store. A call that may have run in the empty folder fails unless the label is there afterwards. */
export function besideLabel(files: FileStore): FileStore {
  const backwards = files.listBackwards?.bind(files);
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
    read: (name, at, length) =>
      files.read(name, at, length).catch(async (error: unknown) => {
        if (isMissing(error) && name !== LABEL && name !== TAKEOVER) await checkMounted(files);
        throw error;
      }),
    // A sweep lists the unfinished files first, also where the archive has yet to begin.
    list: (folder, after) =>
      folder === UNFINISHED ? files.list(folder, after) : listBesideLabel(files, files.list(folder, after)),
    ...(backwards && { listBackwards: (folder) => listBesideLabel(files, backwards(folder)) }),
    async remove(name) {
      await files.remove(name);
      if (name !== LABEL) await checkMounted(files);
    },
    formerCopies: async () => (await files.formerCopies?.()) ?? null,
    diskSpace: () => files.diskSpace(),
    close: () => files.close(),
  };
}
