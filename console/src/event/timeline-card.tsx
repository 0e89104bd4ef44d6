// All that happened to an event, oldest first.
import type { ComponentChildren } from 'preact';
import type {
  AttemptEntry,
  Change,
  ReceivedEntry,
  RepeatedEntry,
  Timeline,
  TimelineEntry,
} from '../../../client/index.ts';
import { duration, number, shortDuration } from '../format.ts';
import { Answer } from '../ui/answer.tsx';
import { Icon, type IconName } from '../ui/icon.tsx';
import { Card, type Tone } from '../ui/parts.tsx';
import { Clock } from '../ui/time.tsx';
import { RequestOfAttempt } from './sent-request.tsx';

type Step = {
  readonly icon: IconName;
  readonly tone: Tone;
  readonly title: string;
  readonly note?: string;
  readonly detail?: ComponentChildren;
};

type Props = {
  readonly timeline: Timeline;
  readonly source: string | undefined;
  /** The subscriptions whose attempts can show their request. */
  readonly pushes: readonly string[];
};

export function TimelineCard({ timeline, source, pushes }: Props) {
  return (
    <Card title="Timeline">
      <ol class="timeline">
        {timeline.entries.map((entry, index) => {
          const step = stepOf(entry, source, timeline);
          return (
            step && (
              <li key={index}>
                <span class={`dot ${step.tone}`}>
                  <Icon name={step.icon} />
                </span>
                <div class="stack tight">
                  <div class="step">
                    <p>
                      <b>{step.title}</b> <span class="muted">{step.note}</span>
                    </p>
                    <Clock at={entry.at} />
                  </div>
                  {step.detail}
                  {entry.kind === 'attempt' && pushes.includes(entry.subscription) && (
                    <RequestOfAttempt id={timeline.id} attempt={entry} />
                  )}
                </div>
              </li>
            )
          );
        })}
      </ol>
      {timeline.gap !== null && <p class="card-foot muted">{timeline.gap}</p>}
    </Card>
  );
}

const ACTIONS = {
  resend: ['send', 'Sent again to'],
  park: ['pause', 'Parked in'],
  drop: ['trash', 'Dropped from'],
} as const;

/** Whether the event still waits for the attempt that this action has asked for. */
const isUntried = (
  { subscription, at }: Pick<AttemptEntry, 'subscription' | 'at'>,
  { deliveries, entries }: Timeline,
): boolean =>
  deliveries.some((one) => one.subscription === subscription && (one.state === 'waiting' || one.state === 'unread')) &&
  !entries.some((one) => one.kind === 'attempt' && one.subscription === subscription && one.at >= at);

function stepOf(entry: TimelineEntry, source: string | undefined, timeline: Timeline): Step | null {
  switch (entry.kind) {
    case 'received':
      return receivedStep(entry, source);
    case 'repeated':
      return repeatStep(entry);
    case 'attempt':
      return attemptStep(entry);
    case 'action': {
      const isQueued = entry.action === 'resend' && isUntried(entry, timeline);
      const [icon, done] = isQueued ? (['clock', 'Queued again for'] as const) : ACTIONS[entry.action];
      return { icon, tone: 'info', title: `${done} ${entry.subscription}`, note: `by ${entry.by ?? 'hand'}` };
    }
    default:
      return null;
  }
}

function receivedStep({ at, savedAt }: ReceivedEntry, source: string | undefined): Step {
  const title = source === undefined ? 'Received' : `Received from ${source}`;
  const detail = savedAt !== undefined && (
    <p class="muted">
      Saved {duration(Math.max(0, Date.parse(savedAt) - Date.parse(at)))} later, at <Clock at={savedAt} />
    </p>
  );
  return { icon: 'inbox', tone: 'info', title, detail };
}

function attemptStep(entry: AttemptEntry): Step {
  const { subscription, attempt, result, durationMs } = entry;
  const facts = [result === 'postponed' ? 'does not count as an attempt' : `attempt ${attempt}`];
  if (durationMs !== null) facts.push(shortDuration(durationMs));
  const common = { note: facts.join(' · '), detail: <Answer {...entry} /> };
  if (result === 'delivered') return { ...common, icon: 'check', tone: 'good', title: `Delivered to ${subscription}` };
  if (result === 'parked')
    return { ...common, icon: 'pause', tone: 'bad', title: `Failed and parked in ${subscription}` };
  return {
    ...common,
    icon: 'cross',
    tone: 'warn',
    title: `${result === 'postponed' ? 'Postponed' : 'Failed'} in ${subscription}`,
  };
}

function repeatStep({ count, differs, changes, hasMoreChanges, isOutdated }: RepeatedEntry): Step {
  const title = `Sent again by the sender${count === 1 ? '' : ` ${number(count)} times`}`;
  if (!differs) return { icon: 'repeat', tone: 'plain', title, note: 'with the same content, and not saved again' };
  const detail =
    changes === null ? (
      <p class="muted">What differed was not kept.</p>
    ) : (
      <div class="changes">
        {changes.map((change, index) => (
          <Difference key={index} {...change} />
        ))}
        {hasMoreChanges && <p class="muted">There were more differences.</p>}
      </div>
    );
  if (isOutdated)
    return {
      icon: 'repeat',
      tone: 'plain',
      title: 'An older version arrived',
      note: 'and was not saved, because this one is newer',
      detail,
    };
  return { icon: 'repeat', tone: 'warn', title, note: 'with other content, which was not saved', detail };
}

function Difference({ in: part, path, offset, saved, repeated }: Change) {
  const fieldPath =
    path === '' && offset !== undefined ? `from character ${number(offset + 1)}` : path || 'the whole content';
  return (
    <div class="change">
      <code>{{ body: fieldPath, query: `query: ${fieldPath}`, path: 'the path of the URL' }[part]}</code>
      <p>
        <span class="muted">saved</span>
        {saved === null ? <i class="muted">missing</i> : <ins>{saved}</ins>}
      </p>
      <p>
        <span class="muted">duplicate</span>
        {repeated === null ? <i class="muted">missing</i> : <del>{repeated}</del>}
      </p>
    </div>
  );
}
