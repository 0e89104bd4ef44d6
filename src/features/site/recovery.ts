// Whether the archive of an old site may still have something that the active site lacks.
import { type Claim, newestOf, RECOVERY_STATES, type RecoveryMark, type RecoveryState } from './site-files.ts';

type Known = { readonly claims: readonly Claim[]; readonly marks: readonly RecoveryMark[] };

const rankOf = ({ number, state }: RecoveryMark): number =>
  number * RECOVERY_STATES.length + RECOVERY_STATES.indexOf(state);

/** Null if it is in use, or if release 0.5.0, which writes no marks, has replaced it. */
export function recoveryOf(archive: string, { claims, marks }: Known): RecoveryState | null {
  // A site that has gone on with its own data has saved more since. A mark without its claim is from a run that ended early.
  const activeAt = newestOf(claims.filter((claim) => claim.archive === archive))?.number ?? 0;
  const newest = newestOf(claims)?.number ?? 0;
  const valid = marks.filter((mark) => mark.archive === archive && mark.number > activeAt && mark.number <= newest);
  return valid.toSorted((a, b) => rankOf(a) - rankOf(b)).at(-1)?.state ?? null;
}

/** The ids of the archives that wait for `archive recover`. */
export const dueRecoveries = (known: Known): string[] =>
  [...new Set(known.marks.map(({ archive }) => archive))].filter((archive) => recoveryOf(archive, known) === 'due');
