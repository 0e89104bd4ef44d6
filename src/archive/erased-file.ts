// Lists of erased ids. They keep a rebuild or a restored backup from bringing an erased item back, so only FORGET_AFTER deletes them.
import { openFile } from './file-reader.ts';
import { type FileStore, type StoredFile, writeVerified } from '../files/file-store.ts';
import { FileWriter } from './file-writer.ts';
import { splitItemId } from '../items/log-id.ts';
import { newErasedName } from './names.ts';

export async function storeErased(files: FileStore, itemIds: readonly string[]): Promise<void> {
  const writer = new FileWriter({ hasFilter: false });
  for (const itemId of itemIds) {
    const line = Buffer.from(`${JSON.stringify({ id: itemId })}\n`);
    writer.addLine({ ...splitItemId(itemId), digest: '', source: '' }, line);
  }
  const bytes = writer.finish({});
  await writeVerified(files, newErasedName(bytes), bytes);
}

/** The item ids in one list. */
export async function readErased(files: FileStore, file: StoredFile): Promise<string[]> {
  const keys = await (await openFile(files, file, 'whole')).keys();
  return keys.map(({ id, partition }) => `${id}-${partition}`);
}
