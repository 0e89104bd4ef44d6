// Waits for the first event of a source, or shows why it was rejected.
import { useEffect, useRef } from 'preact/hooks';
import type { EventSummary, SetupEntry, SourceState } from '../../../client/index.ts';
import { titleOf } from '../events/event-table.tsx';
import { counted, sentence } from '../format.ts';
import { pathTo } from '../router.ts';
import { useSession } from '../session.ts';
import { messageFor, NotKept } from '../sources/rejected.tsx';
import { MissingKey } from '../sources/missing-key.tsx';
import { reasonText } from '../sources/source-texts.ts';
import { Action } from '../ui/actions.tsx';
import { Badge, Notice } from '../ui/parts.tsx';
import { Clock } from '../ui/time.tsx';
import { SourceSecret } from './address-step.tsx';
import { inWordsOfForm } from './labels.ts';
import { needsSecret } from './modes.ts';
import { guideFor } from './secrets.tsx';
import { Waiting } from './step.tsx';
import { isOfSender, TestEventButton } from './test-event.tsx';

type Props = {
  readonly source: SetupEntry;
  /** When the source was created. */
  readonly since: string;
  readonly events: readonly EventSummary[];
  readonly state: SourceState | undefined;
};

export function EventStep({ source, since, events, state }: Props) {
  const { client, access } = useSession();
  const place = useRef<HTMLDivElement>(null);
  useEffect(() => {
    place.current?.closest('section')?.scrollIntoView({ block: 'nearest' });
  }, []);
  const { count: kept = 0, valid = 0 } = state?.kept ?? {};
  const last = state?.lastRejection;
  const acceptedAt = events.find(isOfSender)?.createdAt ?? state?.lastEventAt ?? since;
  const rejection = last && last.at >= acceptedAt && last.at >= since && !valid ? last : null;
  const isOfOldSecret = rejection !== null && rejection.at < (source.changedAt ?? '');
  const needsOtherSecret = isOfOldSecret ? kept > 0 && valid === 0 : rejection?.reason === 'signature-wrong';
  const isRejected = rejection !== null && (!isOfOldSecret || needsOtherSecret);
  return (
    <>
      <div ref={place} class="stack" role="status">
        {events.map((event) => (
          <Arrived key={event.id} {...event} />
        ))}
        {events.length === 0 && !isRejected && !valid && (
          <div>
            <Waiting>Waiting for the first event</Waiting>
            <p class="hint">{guideFor(source).trigger}</p>
          </div>
        )}
        {isRejected && (
          <Notice tone="warn">
            <strong>
              A request came at <Clock at={rejection.at} />, and was rejected: {reasonText(rejection)}.
            </strong>
            <p>
              {isOfOldSecret
                ? 'It does not fit the present secret and format either.'
                : sentence(inWordsOfForm(rejection.detail))}
            </p>
            {!isOfOldSecret && rejection.reason === 'signature-format' && (
              <p>Correct that in step 1{kept > 0 && ', and you can accept it here'}.</p>
            )}
            {needsOtherSecret && kept > 0 && (
              <p>It can be recovered. Correct the secret, and you can accept it here.</p>
            )}
          </Notice>
        )}
        {isRejected && state && <NotKept {...state.kept} />}
        <MissingKey source={source} events={events} />
        {valid !== null && valid > 0 && (
          <Notice tone="good">
            <div class="stack tight">
              <strong>
                The secret is right: it fits {counted(valid, 'webhook')} that {valid === 1 ? 'was' : 'were'} rejected
                before.
              </strong>
              {access.may.manage ? (
                <div class="row">
                  <Action
                    icon="check"
                    kind="primary"
                    run={async () => messageFor(await client.source(source.name).acceptKept())}
                  >
                    Accept {counted(valid, 'webhook')}
                  </Action>
                </div>
              ) : (
                <p>Accepting needs an API key with the scope subscriptions:manage.</p>
              )}
            </div>
          </Notice>
        )}
      </div>
      {needsOtherSecret && needsSecret(source.entry) && <SourceSecret source={source} label="Correct secret" />}
      <div class="row">
        <TestEventButton sources={[source.name]} />
      </div>
    </>
  );
}

const Arrived = (event: EventSummary) => (
  <div class="arrived">
    <p class="row">
      <Badge tone="good" icon="check">
        Saved
      </Badge>
      <a href={pathTo('events', event.id)}>{titleOf(event)}</a>
      <span class="muted">
        <Clock at={event.createdAt} />
      </span>
    </p>
    <p class="muted small">{event.preview}</p>
  </div>
);
