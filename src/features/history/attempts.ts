// Turns what workers report into notes and counts for the history.
import { formatItemId } from '../../model/log-id.ts';
import { inSpace, MANY_SPACES } from '../../model/space.ts';
import type { EndedAttempt } from '../delivery/dispatcher.ts';
import type { Subscription } from '../delivery/deliveries.ts';
import { isResponseTime } from '../delivery/response-time.ts';
import type { SubscriptionConfig } from '../delivery/subscription-file.ts';
import { type AttemptCounter, roundedMs, sumOfAttempts } from './attempt-counter.ts';
import { groupIdOf } from './error-pattern.ts';
import { causeOf } from './failure-causes.ts';
import type { Recorder } from './recorder.ts';
import { type AttemptNote, cut, type Series } from './store.ts';

/** Characters of an answer that are kept. That of a success is rarely needed. */
export const MAX_ANSWER_LENGTH = { failure: 1_000, success: 200 } as const;
/** The end of a receipt is a signature, which differs for each attempt. */
const TAG_LENGTH = 6;
const ERROR_DIGEST_LENGTH = 3;

type Named = Pick<Subscription, 'name' | 'space'>;

export const seriesOf = ({ name, space }: Named): Series => ({ kind: 'subscription', name: inSpace(space, name) });

/** For the delivery history of each item. */
export function noteAttempts(recorder: Recorder, subscription: Named, ended: readonly EndedAttempt[]): void {
  const atMs = Date.now();
  for (const { position, receipt, attemptNumber, result, error, details } of ended) {
    const isSuccess = result === 'delivered';
    const { durationMs = null, status = null, answer, requestDigest } = details ?? {};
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
      requestDigest,
      ...(subscription.space === MANY_SPACES && { isOfManySpaces: true }),
    };
    recorder.note(position, note);
  }
}

/** For the figures of the subscription. A postponed attempt only extends the span of its cause: an outage has one each second. */
export function countAttempts(
  recorder: Recorder,
  subscription: Named & Pick<SubscriptionConfig, 'push'>,
  ended: readonly EndedAttempt[],
): void {
  if (ended.length === 0) return;
  const atMs = Date.now();
  const counted = ended.map((attempt) => counterOf(attempt, atMs, subscription.push !== undefined));
  const delivered = counted.filter(({ streak }) => streak > 0).length;
  recorder.add({
    series: seriesOf(subscription),
    counts: [delivered, ended.filter(({ result }) => result === 'failed' || result === 'parked').length],
    isEvent: delivered > 0,
    attempts: sumOfAttempts(counted),
  });
}

function counterOf({ position, result, error, details }: EndedAttempt, atMs: number, isPush: boolean): AttemptCounter {
  const { durationMs = null, status = null, answer = '' } = details ?? {};
  const postponed = Number(result === 'postponed');
  const isOfHandler = postponed === 0 && (!isPush || isResponseTime(status, error));
  const durations = durationMs !== null && isOfHandler ? { [roundedMs(durationMs)]: 1 } : {};
  if (result === 'delivered') return { durations, causes: {}, streak: 1 };
  const itemId = formatItemId(position);
  const kind = groupIdOf({ error: error ?? '', status, answer: cut(answer, MAX_ANSWER_LENGTH.failure) });
  const errors = { [kind.slice(0, ERROR_DIGEST_LENGTH)]: [1, atMs, itemId] as const };
  const cause = { count: 1 - postponed, postponed, firstMs: atMs, lastMs: atMs, itemId, errors };
  return { durations, causes: { [causeOf(status, error)]: cause }, streak: 0 };
}
