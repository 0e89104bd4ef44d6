// The file that gives an archive its id. Redis has the same id, which reveals a missing volume or a wrong bucket.
import { isMissing } from '../files/errors.ts';
import { damaged } from './errors.ts';
import { newerFormat } from './file-reader.ts';
import { type FileStore, writeVerified } from '../files/file-store.ts';
import { LABEL } from './names.ts';
import { FORMAT } from './table.ts';

const MAX_LABEL_BYTES = 4_096;

/** The id of the archive; null if the place has none. */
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
