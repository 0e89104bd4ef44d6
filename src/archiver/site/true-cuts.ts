// A late upload can extend the copy after its cutover point, or replace that point. Only the rebuild knows what it has taken.
import { readNewestParts } from '../../archive/journal-file.ts';
import type { FileStore } from '../../files/file-store.ts';
import type { Cut } from '../../site/site-files.ts';

const NOTE = 'cut of ';

/** For the meta of a partition, with which it reaches every later journal file. */
export const cutNote = (archive: string, last: string): Record<string, string> => ({ [NOTE + archive]: last });

export const hasCutNote = (meta: object): boolean => Object.keys(meta).some((name) => name.startsWith(NOTE));

/** The same cuts, corrected by what this archive has noted. */
export async function trueCuts(cuts: readonly Cut[], files: FileStore): Promise<Cut[]> {
  const parts = await readNewestParts(files);
  const notedIn = (partition: number, archive: string): string | undefined =>
    parts.find((part) => part.partition === partition)?.meta[NOTE + archive];
  return cuts.map((cut) => ({ ...cut, lastIds: cut.lastIds.map((id, i) => notedIn(i, cut.archive) ?? id) }));
}
