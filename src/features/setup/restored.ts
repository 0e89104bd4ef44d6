// The configuration that an empty or older Redis has after it has caught up with the archive.
import { randomBytes } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { MAX_DELETED, type SetupSnapshot, storedEntryIn } from './stored-entry.ts';

const timeOf = (text: string | undefined): number => storedEntryIn(text ?? '')?.atMs ?? -Infinity;

/** The later record of each name counts, also that of a deletion. A new key changes no time, so the archive wins a tie. */
export function restoredSetup(present: SetupSnapshot, archived: SetupSnapshot): SetupSnapshot {
  const deletions = Object.values(archived.records).filter((text) => storedEntryIn(text)?.action === 'deleted');
  // What the archive lacks from before this time was deleted so long ago that no record says so.
  const forgottenMs = deletions.length < MAX_DELETED ? -Infinity : Math.min(...deletions.map(timeOf));
  const newer = Object.entries(present.records).filter(
    ([field, text]) => timeOf(text) > (field in archived.records ? timeOf(archived.records[field]) : forgottenMs),
  );
  if (newer.length === 0) return archived;
  const records = { ...archived.records, ...Object.fromEntries(newer) };
  if (isDeepStrictEqual(records, present.records)) return present;
  return { stamp: randomBytes(12).toString('base64url'), records };
}

export const countOfEntries = ({ records }: SetupSnapshot): number =>
  Object.values(records).filter((text) => storedEntryIn(text)?.action !== 'deleted').length;
