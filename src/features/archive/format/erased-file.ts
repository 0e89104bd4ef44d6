// Lists of erased ids. They keep a rebuild or a restored backup from bringing an erased item back, so only FORGET_AFTER deletes them.
import { openFile } from './file-reader.ts';
import { type FileStore, type StoredFile, writeVerified } from '../../../lib/object-store/file-store.ts';
import { FileWriter } from './file-writer.ts';
import { splitItemId } from '../../../model/log-id.ts';
import { newErasedName } from './names.ts';

/** The state of a partition when it had done the erasures of a list. A Redis that is not older has them all. */
export type Listing = {
  readonly partition: number;
  readonly archive: string | null;
  readonly round: number;
  readonly currentMs: number;
  readonly deleted: number;
};

/** Lists up to release 1.2.2 have no `listings`. */
type AboutErased = { readonly listings?: readonly Listing[] };

/** Returns the name of the list. */
export async function storeErased(
  files: FileStore,
  itemIds: readonly string[],
  about: AboutErased = {},
): Promise<string> {
  const writer = new FileWriter({ hasFilter: false });
  for (const itemId of itemIds) {
    const line = Buffer.from(`${JSON.stringify({ id: itemId })}\n`);
    writer.addLine({ ...splitItemId(itemId), digest: '', source: '' }, line);
  }
  const bytes = writer.finish(about);
  const name = newErasedName(bytes);
  await writeVerified(files, name, bytes);
  return name;
}

export async function readErasedList(files: FileStore, file: StoredFile) {
  const reader = await openFile<AboutErased>(files, file, 'whole');
  const itemIds = (await reader.keys()).map(({ id, partition }) => `${id}-${partition}`);
  return { itemIds, listings: reader.table.about.listings ?? [] };
}

/** The item ids in one list. */
export const readErased = async (files: FileStore, file: StoredFile): Promise<string[]> =>
  (await readErasedList(files, file)).itemIds;
