// Waits for the answer of a receiver to one event, and says what to do about a failure.
import type { ComponentChildren } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import type { AttemptEntry } from '../../../client/index.ts';
import { sentence, shortDuration } from '../format.ts';
import { useSession } from '../session.ts';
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

/** The last attempt of the subscription at this event; undefined if there is none yet. */
export function useAttempt(subscription: string | undefined, id: string | undefined): AttemptEntry | undefined {
  const { client } = useSession();
  async function load(signal: AbortSignal): Promise<AttemptEntry | undefined> {
    const timeline = subscription === undefined || id === undefined ? null : await client.timeline(id, { signal });
    return timeline?.entries.findLast(
      (entry): entry is AttemptEntry => entry.kind === 'attempt' && entry.subscription === subscription,
    );
  }
  return useData(`${subscription} ${id}`, load, WATCHED_MS).value;
}

type Props = {
  readonly subscription: string;
  readonly attempt: AttemptEntry | undefined;
  /** Like `Your handler`. */
  readonly receiver: string;
  /** What it was sent. */
  readonly event: ComponentChildren;
  /** The likely cause of a failure with this status. */
  readonly adviceFor: (status: number | null) => string;
};

export function ReceiverAnswer({ subscription, attempt, receiver, event, adviceFor }: Props) {
  const { client, access } = useSession();
  async function retry(): Promise<Message> {
    await client.subscription(subscription).resendWaiting();
    return good('It is sent again now.');
  }
  const place = useRef<HTMLDivElement>(null);
  // On a small screen, the answer comes below the edge.
  useEffect(() => {
    place.current?.closest('section')?.scrollIntoView({ block: 'nearest' });
  }, [attempt?.result]);
  if (attempt === undefined) return <NoAnswerYet subscription={subscription} />;
  const isDelivered = attempt.result === 'delivered';
  return (
    <div ref={place} class="stack">
      <Notice tone={isDelivered ? 'good' : 'warn'}>
        <strong>
          {receiver} {isDelivered ? 'has accepted' : 'has not accepted'} {event}
          {isDelivered && attempt.durationMs !== null && ` in ${shortDuration(attempt.durationMs)}`}.
        </strong>
        {!isDelivered && <p>{adviceFor(attempt.status)} Nothing is lost: it is tried again.</p>}
      </Notice>
      <Answer {...attempt} />
      {!isDelivered && access.may.manage && (
        <div class="row">
          <Action icon="send" run={retry}>
            Try again now
          </Action>
        </div>
      )}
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
