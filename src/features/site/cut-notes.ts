// A late upload can extend the copy after its cutover point, or replace that point. So the rebuild notes what it has taken.
import type { Cut } from './site-files.ts';

type Meta = Readonly<Record<string, string | undefined>>;

const NOTE = 'cut of ';

/** For the meta of a partition, with which it reaches every later journal file. */
export const cutNote = (archive: string, last: string): Record<string, string> => ({ [NOTE + archive]: last });

export const hasCutNote = (meta: object): boolean => Object.keys(meta).some((name) => name.startsWith(NOTE));

/** The same cuts, corrected by the notes in the meta of each partition. */
export const correctedCuts = (cuts: readonly Cut[], metaOf: (partition: number) => Meta | undefined): Cut[] =>
  cuts.map((cut) => ({ ...cut, lastIds: cut.lastIds.map((id, i) => metaOf(i)?.[NOTE + cut.archive] ?? id) }));
