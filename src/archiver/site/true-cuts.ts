// Reads the cutover points that a rebuild has noted in the journal.
import { readNewestParts } from '../../archive/journal-file.ts';
import type { FileStore } from '../../files/file-store.ts';
import { correctedCuts } from '../../site/cut-notes.ts';
import type { Cut } from '../../site/site-files.ts';

/** The same cuts, corrected by what this archive has noted. */
export async function trueCuts(cuts: readonly Cut[], files: FileStore): Promise<Cut[]> {
  const parts = await readNewestParts(files);
  return correctedCuts(cuts, (partition) => parts.find((part) => part.partition === partition)?.meta);
}
