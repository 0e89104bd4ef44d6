// Reads which webhooks a source has refused in the last day.
import { REFUSAL_REASONS, refusalsIn } from '../history/refusals.ts';
import { RANGES, type Rejection, type SeriesReading } from '../history/store.ts';
import type { Source } from '../sources/source.ts';
import type { Refusals } from '../status/refusal-problems.ts';

const DAY_MS = 86_400_000;

type Known = Pick<SeriesReading, 'points'> & {
  /** Newest first. */
  readonly rejections: readonly (Rejection & { readonly isOfSender: boolean })[];
  /** Called only after a refusal, so that other sources cost no further script. */
  readonly readDay: () => Promise<SeriesReading>;
};

/** `points` are those of the last hour. */
export async function readRefusals(
  { senderRetries }: Source,
  { points, rejections, readDay }: Known,
  nowMs: number,
): Promise<Refusals> {
  const ofDay = rejections.filter(({ atMs }) => nowMs - atMs < DAY_MS);
  const tooLarge = ofDay.filter(({ reason, isOfSender }) => reason === 'payload-too-large' && isOfSender).toReversed();
  if (!ofDay.some(({ reason }) => REFUSAL_REASONS.some((one) => one === reason)))
    return { senderRetries, spans: [], tooLarge };
  const { stepMs } = RANGES.day;
  // Minutes where they are known, and quarters of an hour before that.
  const exactFromMs = Math.ceil((points[0]?.atMs ?? nowMs) / stepMs) * stepMs;
  const spans = [
    ...refusalsIn(await readDay(), stepMs).filter(({ fromMs }) => fromMs < exactFromMs),
    ...refusalsIn({ points }, RANGES.hour.stepMs).filter(({ fromMs }) => fromMs >= exactFromMs),
  ];
  return { senderRetries, spans, tooLarge };
}
