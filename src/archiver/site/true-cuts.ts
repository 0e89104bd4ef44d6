// Reads the cutover points that a rebuild has noted in the journal.
import { readNewestParts } from '../../features/archive/format/journal-file.ts';
import type { FileStore } from '../../lib/object-store/file-store.ts';
import { correctedCuts } from '../../features/site/cut-notes.ts';
import type { Cut } from '../../features/site/site-files.ts';

/** The same cuts, corrected by what this archive has noted. */
export async function trueCuts(cuts: readonly Cut[], files: FileStore): Promise<Cut[]> {
  const parts = await readNewestParts(files);
  return correctedCuts(cuts, (partition) => parts.find((part) => part.partition === partition)?.meta);
}
