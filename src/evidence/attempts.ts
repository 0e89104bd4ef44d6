// Turns what workers report into evidence.
import { inSpace } from '../items/space.ts';
import type { EndedAttempt } from '../subscriptions/dispatcher.ts';
import type { Subscription } from '../subscriptions/deliveries.ts';
import type { Recorder } from './recorder.ts';
import { type AttemptNote, cut, type Series } from './store.ts';

/** Characters of an answer that are kept. That of a success is rarely needed. */
export const MAX_ANSWER_LENGTH = { failure: 1_000, success: 200 } as const;
/** The end of a receipt is a signature, which differs for each attempt. */
const TAG_LENGTH = 6;

type Named = Pick<Subscription, 'name' | 'space'>;

export const seriesOf = ({ name, space }: Named): Series => ({ kind: 'subscription', name: inSpace(space, name) });

export function recordAttempts(recorder: Recorder, subscription: Named, ended: readonly EndedAttempt[]): void {
  const atMs = Date.now();
  let [delivered, failed] = [0, 0];
  for (const { position, receipt, attemptNumber, result, error, details, isCorrection } of ended) {
    const isSuccess = result === 'delivered';
    const { durationMs = null, status = null, answer } = details ?? {};
    const note: AttemptNote = {
      kind: 'attempt',
      subscription: subscription.name,
      atMs,
      tag: receipt.slice(-TAG_LENGTH),
      attempt: attemptNumber,
      result,
      error,
      durationMs,
      status,
      answer: answer === undefined ? null : cut(answer, MAX_ANSWER_LENGTH[isSuccess ? 'success' : 'failure']),
    };
    recorder.note(position, note);
    if (isSuccess) delivered++;
    else if (isCorrection !== true) failed++;
  }
  if (delivered + failed > 0) recorder.count(seriesOf(subscription), [delivered, failed], delivered > 0);
}
