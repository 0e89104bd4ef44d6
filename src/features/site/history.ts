// Each takeover forks the history of items. After the cut, both sites give ids of their own, and even the same ones.
import { earliest, isAfter, type LogId, MAX_ID, splitItemId } from '../../model/log-id.ts';
import { type Claim, type Cut, cutName, type SiteListing } from './site-files.ts';

/** The last id of a partition that two archives have in common. */
export type SharedUpTo = (partition: number) => LogId;

/** The cuts from an archive back to the first one. */
function pathOf(cuts: readonly Cut[], archive: string): Cut[] {
  const path: Cut[] = [];
  for (let id = archive; ;) {
    const cut = cuts.find((one) => one.archive === id);
    if (cut === undefined || path.includes(cut)) return path;
    path.push(cut);
    id = cut.from;
  }
}

/** The archive that had no takeover before it. */
export const firstOf = (cuts: readonly Cut[], archive: string): string => pathOf(cuts, archive).at(-1)?.from ?? archive;

/** Null if no cuts lead from one to the other. */
export function sharedUpTo(cuts: readonly Cut[], a: string, b: string): SharedUpTo | null {
  if (firstOf(cuts, a) !== firstOf(cuts, b)) return null;
  const [ofA, ofB] = [pathOf(cuts, a), pathOf(cuts, b)];
  const between = [...ofA, ...ofB].filter((cut) => ofA.includes(cut) !== ofB.includes(cut));
  return (partition) => earliest(...between.map(({ lastIds }) => lastIds[partition] ?? MAX_ID));
}

/** Whether its takeover has stopped before the cut, so that its archive has never had an item of its own. */
export const isUnfinished = ({ key, from, archive }: Claim, { claims, cuts }: SiteListing): boolean =>
  from !== archive &&
  // Otherwise the holding location was replaced, and has lost the cut with the claim.
  claims.some((claim) => claim.key === key) &&
  !cuts.some(({ name }) => name === cutName(archive));

/** Whether the service has gone on in another archive than this one. */
export const isReplaced = (archive: string, newest: Claim, listing: SiteListing): boolean =>
  archive !== newest.archive && !(archive === newest.from && isUnfinished(newest, listing));

export function isShared(upTo: SharedUpTo, itemId: string): boolean {
  const { id, partition } = splitItemId(itemId);
  return !isAfter(id, upTo(partition));
}
