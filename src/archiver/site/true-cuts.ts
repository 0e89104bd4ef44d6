// A late upload can extend the copy after its cutover point, or replace that point. Only the rebuild knows what it has taken.
import { readNewestParts } from '../../archive/journal-file.ts';
import type { FileStore } from '../../files/file-store.ts';
import type { Meta } from '../../redis/data/data-version.ts';
import type { Cut } from '../../site/site-files.ts';

const NOTE = 'cut of ';

/** For the meta of a partition, with which it reaches every later journal file. */
export const cutNote = (archive: string, last: string): Record<string, string> => ({ [NOTE + archive]: last });

export const hasCutNote = (meta: object): boolean => Object.keys(meta).some((name) => name.startsWith(NOTE));

/** The same cuts, corrected by the notes in the meta of each partition. */
export const correctedCuts = (cuts: readonly Cut[], metaOf: (partition: number) => Meta | undefined): Cut[] =>
  cuts.map((cut) => ({ ...cut, lastIds: cut.lastIds.map((id, i) => metaOf(i)?.[NOTE + cut.archive] ?? id) }));

/** The same cuts, corrected by what this archive has noted. */
export async function trueCuts(cuts: readonly Cut[], files: FileStore): Promise<Cut[]> {
  const parts = await readNewestParts(files);
  return correctedCuts(cuts, (partition) => parts.find((part) => part.partition === partition)?.meta);
}
