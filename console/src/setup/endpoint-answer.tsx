// Waits for the answer of an endpoint to one event, and says what to do about a failure.
import type { ComponentChildren } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { type AttemptEntry, ProblemError } from '../../../client/index.ts';
import { sentence, shortDuration } from '../format.ts';
import { useSession } from '../session.ts';
import { heldText } from '../subscriptions/backlog.tsx';
import { Action, good, type Message } from '../ui/actions.tsx';
import { Answer } from '../ui/answer.tsx';
import { Notice } from '../ui/parts.tsx';
import { useNow } from '../ui/time.tsx';
import { useData } from '../use-data.ts';
import { Waiting } from './step.tsx';

/** Somebody is watching. */
export const WATCHED_MS = 1_000;
/** Until the push workers have reported on a new subscription, it looks stopped. */
const STARTING_MS = 10_000;
const NO_WORKERS = ' Run “./items doctor” to see why. The event waits until they run.';

export type Attempt = AttemptEntry & {
  readonly eventId: string;
  readonly isParked: boolean;
  /** It was made before the last change of the configuration, and says nothing about the present one. */
  readonly isOutdated: boolean;
};

export const isAccepted = (attempt: Attempt | undefined): boolean =>
  attempt?.result === 'delivered' && !attempt.isOutdated;

/** The last attempt of the subscription at this event; undefined if there is none yet. `changes` are the times of those that count. */
export function useAttempt(
  subscription: string | undefined,
  id: string | undefined,
  changes: readonly (string | null | undefined)[],
): Attempt | undefined {
  const { client } = useSession();
  const changedAt = changes.reduce<string>((last, at) => (at && at > last ? at : last), '');
  async function load(signal: AbortSignal): Promise<Attempt | undefined> {
    if (subscription === undefined || id === undefined) return undefined;
    const { entries = [], deliveries = [] } = (await client.timeline(id, { signal })) ?? {};
    const last = entries.findLast(
      (entry): entry is AttemptEntry => entry.kind === 'attempt' && entry.subscription === subscription,
    );
    if (last === undefined) return undefined;
    const isParked = deliveries.some((one) => one.subscription === subscription && one.state === 'parked');
    const attempt = { ...last, eventId: id, isParked };
    if (attempt.at < changedAt) return { ...attempt, isOutdated: true };
    // A push worker can use the former configuration for a moment after a change.
    const sent = await client
      .subscription(subscription)
      .sentRequest(id, { at: attempt.at, signal })
      .catch((error: unknown) => {
        // A subscription that is pulled has no request, and an API key may lack the right to see it.
        if (error instanceof ProblemError && error.status < 500) return null;
        throw error;
      });
    return { ...attempt, isOutdated: sent?.configuration === 'changed' };
  }
  return useData(`${subscription} ${id} ${changedAt}`, load, WATCHED_MS).value;
}

type Props = {
  readonly subscription: string;
  readonly attempt: Attempt | undefined;
  /** How to get a new answer after a change. */
  readonly retest?: ComponentChildren;
  /** Like `Your handler`. */
  readonly endpoint: string;
  /** What it was sent. */
  readonly event: ComponentChildren;
  /** The likely cause of a failure with this status. */
  readonly adviceFor: (status: number | null) => string;
};

export function EndpointAnswer({ subscription, attempt, endpoint, event, adviceFor, retest }: Props) {
  const { client, access } = useSession();
  async function retry({ eventId, isParked }: Attempt): Promise<Message> {
    const target = client.subscription(subscription);
    await (isParked ? target.resendUnfinished([eventId]) : target.resendWaiting());
    return good(heldText([await target.state()]).trim() || 'It is sent again now.');
  }
  const place = useRef<HTMLDivElement>(null);
  // On a small screen, the answer comes below the edge.
  useEffect(() => {
    place.current?.closest('section')?.scrollIntoView({ block: 'nearest' });
  }, [attempt?.result]);
  if (attempt === undefined) return <NoAnswerYet subscription={subscription} />;
  const isDelivered = attempt.result === 'delivered';
  const retrying = !isDelivered && access.may.manage && (
    <div class="row">
      <Action icon="send" run={() => retry(attempt)}>
        Try again now
      </Action>
    </div>
  );
  if (attempt.isOutdated) {
    return (
      <div ref={place} class="stack">
        <Notice tone="info">{endpoint} has not been tried since the last change.</Notice>
        {retrying || <div class="row">{retest}</div>}
      </div>
    );
  }
  return (
    <div ref={place} class="stack">
      <Notice tone={isDelivered ? 'good' : 'warn'}>
        <strong>
          {endpoint} {isDelivered ? 'has accepted' : 'has not accepted'} {event}
          {isDelivered && attempt.durationMs !== null && ` in ${shortDuration(attempt.durationMs)}`}.
        </strong>
        {!isDelivered && (
          <p>
            {adviceFor(attempt.status)} Nothing is lost:{' '}
            {attempt.isParked ? 'it is parked until you try it again.' : 'it is tried again.'}
          </p>
        )}
      </Notice>
      <Answer {...attempt} />
      {retrying}
    </div>
  );
}

function NoAnswerYet({ subscription }: { readonly subscription: string }) {
  const { client } = useSession();
  const [sinceMs] = useState(Date.now);
  const isLate = useNow() - sinceMs > STARTING_MS;
  const { problem, pausedAt } =
    useData(subscription, (signal) => client.subscription(subscription).state({ signal }), 2 * WATCHED_MS).value ?? {};
  const lacksWorkers = problem === 'No push workers run.';
  return (
    <>
      <Waiting>Waiting for the answer</Waiting>
      {pausedAt && <Notice tone="warn">{subscription} is paused. Resume it on its page.</Notice>}
      {problem && (isLate || !lacksWorkers) && (
        <Notice tone="warn">
          {sentence(problem)}
          {lacksWorkers && NO_WORKERS}
        </Notice>
      )}
    </>
  );
}
