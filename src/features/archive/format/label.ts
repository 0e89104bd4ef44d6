// The file that gives an archive its id. Redis has the same id, which reveals a missing volume or a wrong bucket.
import { isMissing } from '../../../lib/object-store/errors.ts';
import { damaged } from './errors.ts';
import { newerFormat } from './file-reader.ts';
import { type FileStore, writeVerified } from '../../../lib/object-store/file-store.ts';
import { LABEL, TAKEOVER } from './names.ts';
import { FORMAT } from './table.ts';

const MAX_LABEL_BYTES = 4_096;

/** The id of the archive; null if the location has none. */
export async function readLabel(files: FileStore): Promise<string | null> {
  let label: { readonly id?: unknown; readonly format?: unknown } | null;
  try {
    label = JSON.parse((await files.read(LABEL, 0, MAX_LABEL_BYTES)).toString()) as typeof label;
  } catch (error) {
    if (isMissing(error)) return null;
    throw error instanceof SyntaxError ? damaged(LABEL) : error;
  }
  if (typeof label?.id !== 'string' || typeof label.format !== 'number') throw damaged(LABEL);
  if (label.format !== FORMAT) throw newerFormat(LABEL, label.format);
  return label.id;
}

export const writeLabel = (files: FileStore, id: string): Promise<void> =>
  writeVerified(files, LABEL, Buffer.from(`${JSON.stringify({ id, format: FORMAT })}\n`));

/** Gives a copy the id of a takeover. No copy writes the first of the two files, so no late upload can replace it. */
export async function giveNewId(files: FileStore, from: string, id: string): Promise<void> {
  await writeVerified(files, TAKEOVER, Buffer.from(`${JSON.stringify({ id, from, format: FORMAT })}\n`));
  await writeLabel(files, id);
}

/** The id that the label should have. A late upload of a copy can have undone the one that a takeover gave it. */
export async function rightId(files: FileStore, label: string | null): Promise<string | null> {
  try {
    const text = (await files.read(TAKEOVER, 0, MAX_LABEL_BYTES)).toString();
    const { id, from } = (JSON.parse(text) ?? {}) as { readonly id?: unknown; readonly from?: unknown };
    // The label can be missing, too: `writeVerified` removes it if the late upload arrives before the read-back.
    return typeof id === 'string' && (label === null || label === from) ? id : label;
  } catch (error) {
    // Most archives have no such file. If it is damaged, the label counts, and the archiver refuses a wrong one.
    if (isMissing(error) || error instanceof SyntaxError) return label;
    throw error;
  }
}

export const readRightId = async (files: FileStore): Promise<string | null> => rightId(files, await readLabel(files));
