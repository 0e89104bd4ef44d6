// How far the migrations of a partition have come: "STEP CATCH-UPS" in a field of its counts.
// Not in its meta hash, which the journal copies: a rebuild would then call old data migrated.

/** The number of the last finished step. None counts after a catch-up, which can bring old data back from the archive. */
export function finishedStepIn(progress: string | null, catchUps: number): number {
  const [step, finishedAtCatchUps] = (progress ?? '').split(' ').map(Number);
  return finishedAtCatchUps === catchUps ? (step ?? 0) : 0;
}

export const progressOf = (step: number, catchUps: number): string => `${step} ${catchUps}`;
