// One subscription: how far it is, its errors, and its deliveries over time.
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { type OpenProblem, ProblemError, type SubscriptionState } from '../../../client/index.ts';
import { counted, number, sentence } from '../format.ts';
import { OtherSpace } from '../overview/other-space.tsx';
import { isTroubleOfHandler } from '../overview/problems.ts';
import { eventsPath, pathTo, type Route } from '../router.ts';
import { useSession } from '../session.ts';
import { EntryCard, EntryProblem } from '../setup/entry-card.tsx';
import { TestSubscriptionButton } from '../setup/test-event.tsx';
import { entryIn, useSetup } from '../setup/use-setup.tsx';
import { Action, good, type Message } from '../ui/actions.tsx';
import { Help } from '../ui/help.tsx';
import { sectionFor } from '../../../src/features/status/manual-links.ts';
import { Icon } from '../ui/icon.tsx';
import { Loaded } from '../ui/loaded.tsx';
import { Figure, Heading, Notice, type Tone } from '../ui/parts.tsx';
import { Ago, Clock } from '../ui/time.tsx';
import { LIVE_MS, useData } from '../use-data.ts';
import { Attempts } from './attempts.tsx';
import { aboutText, behindText, countText, gathersBursts, isSetUp, NOT_IN_SPACE, StateBadge } from './backlog.tsx';
import { ErrorGroupsCard } from './error-groups.tsx';
import { LossNotices } from './loss-notices.tsx';
import { PauseDialog } from './pause-dialog.tsx';
import { RemovedNotice } from './removed-notice.tsx';
import { ReplayDialog } from './replay-dialog.tsx';
import { setupRows } from './setup-rows.tsx';

const LIMITS: Readonly<Record<string, string>> = {
  'waiting-items': 'too many retries',
  'parked-items': 'too many parked events',
  'order-queue': 'an order key',
  pause: 'a pause',
  concurrency: 'the limit of parallel requests',
  rate: 'the rate limit',
};

export function SubscriptionView({ name, route }: { readonly name: string; readonly route: Route }) {
  const { client, access } = useSession();
  const subscription = client.subscription(name);
  const data = useData(name, (signal) => subscription.state({ signal }), LIVE_MS);
  const [isReplaying, setReplaying] = useState(false);
  const [isPausing, setPausing] = useState(false);
  const isMissing = data.error instanceof ProblemError && data.error.code === 'not-found';
  const state = isMissing ? undefined : data.value;
  const entry = { kind: 'subscriptions', name, list: useSetup().value } as const;
  return (
    <>
      <Heading
        title={name}
        parent={['Subscriptions', pathTo('subscriptions')]}
        badge={state && <StateBadge {...state} />}
        about={state && aboutText(state)}
      >
        {state && (
          <a class="button" href={eventsPath({ subscription: name })}>
            View events
          </a>
        )}
        {state && access.may.manage && isSetUp(state) && <PauseButton {...state} />}
        {state && access.may.manage && isSetUp(state) && (
          <button class="button" onClick={() => setPausing(true)}>
            <Icon name="clock" />
            {state.pausedAt ? 'Set an end…' : 'Pause for…'}
          </button>
        )}
        {state && access.may.manage && isSetUp(state) && (
          <button class="button" onClick={() => setReplaying(true)}>
            <Icon name="replay" />
            Replay…
          </button>
        )}
        <TestSubscriptionButton {...entry} />
      </Heading>
      {(state === undefined || !isSetUp(state)) && <EntryProblem {...entry} />}
      {isMissing && (
        <OtherSpace kind="subscription" name={name} definition={entryIn(entry.list, 'subscriptions', name)?.entry} />
      )}
      <Loaded data={{ ...data, value: state }} isExplained={isMissing}>
        {(loaded) => (
          <>
            {isSetUp(loaded) ? (
              <Notices {...loaded} cause={entryIn(entry.list, 'subscriptions', name)?.problem?.detail} />
            ) : (
              <RemovedNotice {...loaded} />
            )}
            <LossNotices {...loaded} />
            <Figures {...loaded} />
            <Attempts state={loaded} query={route.query}>
              <ErrorGroupsCard state={loaded} title="Errors" />
            </Attempts>
            <EntryCard {...entry} rows={loaded.setup ? setupRows(loaded.setup) : undefined} />
            {isPausing && <PauseDialog state={loaded} onClose={() => setPausing(false)} />}
            {isReplaying && <ReplayDialog state={loaded} onClose={() => setReplaying(false)} />}
          </>
        )}
      </Loaded>
    </>
  );
}

/** One button for both, so that the keyboard stays on it. */
function PauseButton({ name, pausedAt }: SubscriptionState) {
  const subscription = useSession().client.subscription(name);
  async function run(): Promise<Message> {
    await (pausedAt ? subscription.resume() : subscription.pause());
    return good(pausedAt ? `Resumed ${name}.` : `Paused ${name}. Its events wait.`);
  }
  return (
    <Action icon={pausedAt ? 'play' : 'pause'} kind={pausedAt ? 'primary' : 'plain'} run={run}>
      {pausedAt ? 'Resume' : 'Pause'}
    </Action>
  );
}

const banner = (tone: Tone, texts: readonly ComponentChildren[]) => {
  const shown = texts.filter(Boolean);
  return (
    shown.length > 0 && (
      <Notice tone={tone}>
        {shown.map((text, index) => (
          <p key={index}>{text}</p>
        ))}
      </Notice>
    )
  );
};

const withHelp = (problem: OpenProblem) => (
  <>
    {problem.text} <Help section={sectionFor(problem)} />
  </>
);

/** `cause` is an error in its configuration. The push workers report the same one as its problem. */
function Notices({ cause, ...state }: SubscriptionState & { readonly cause: string | undefined }) {
  const { problem, warnings, pausedAt, pausedBy, pausedUntil, outdated } = state;
  const slow = state.problems.find(({ kind }) => kind === 'subscription-slow');
  const troubles = state.problems.filter(isTroubleOfHandler);
  const backlog = state.problems.find(({ kind }) => kind === 'items-failing' || kind === 'subscription-behind');
  return (
    <>
      {pausedAt && (
        <Notice tone="info">
          Paused {pausedBy && `by ${pausedBy} `}since <Clock at={pausedAt} />. Its events are saved, and wait until it{' '}
          {pausedUntil ? ['continues by itself at ', <Clock key="end" at={pausedUntil} />] : 'is resumed'}.
        </Notice>
      )}
      {banner('bad', [cause === undefined ? problem : sentence(cause), slow && withHelp(slow)])}
      {banner('warn', [
        ...troubles.map(withHelp),
        problem === null && !slow && backlog?.text,
        pausedUntil &&
          !pausedAt && ['Its consumer has asked for a pause. It goes on ', <Ago key="end" at={pausedUntil} />, '.'],
        outdated &&
          outdated.unversioned > 0 &&
          `It has delivered ${counted(outdated.unversioned, 'event')} without a version that it could compare.`,
        outdated &&
          outdated.forgottenEarly > 0 &&
          `It has forgotten the versions of ${counted(outdated.forgottenEarly, 'object')} early, because there were too many.`,
        ...warnings,
      ])}
    </>
  );
}

function lagNoteOf(state: SubscriptionState): ComponentChildren {
  const { behindSeconds, oldestUnfinishedAt: oldest, parked } = state;
  if (!isSetUp(state)) return 'it is removed';
  if (behindSeconds === null) return NOT_IN_SPACE;
  if (oldest !== null) return ['oldest from ', <Clock key="oldest" at={oldest} />];
  return parked > 0 ? 'apart from parked events' : 'nothing is open';
}

function Figures(state: SubscriptionState) {
  const { name, leased, waiting, parked, oldestUnfinishedAt: oldest, limit, outdated } = state;
  const hasBursts = gathersBursts(state.setup);
  const pathOf = (wanted: string): string => eventsPath({ subscription: name, state: wanted });
  return (
    <div class="figures">
      <Figure
        label="Lag"
        apiName="behindSeconds"
        value={behindText(state)}
        note={lagNoteOf(state)}
        href={eventsPath({ subscription: name, since: oldest })}
      />
      <Figure
        label="Queued"
        apiName="unread"
        value={countText(state, 'unread')}
        note={limit ? `held back by ${LIMITS[limit] ?? limit}` : 'not tried yet'}
        href={pathOf('unread')}
      />
      <Figure label="Sending" apiName="leased" value={number(leased)} note="being handled" href={pathOf('leased')} />
      <Figure
        label="Waiting"
        value={number(waiting)}
        note={hasBursts ? 'for a retry or a newer version' : 'for a retry or their turn'}
        tone={waiting > 0 && isSetUp(state) && !hasBursts ? 'warn' : 'plain'}
        href={pathOf('waiting')}
      />
      <Figure
        label="Parked"
        value={number(parked)}
        note="failed, and not retried"
        tone={parked > 0 && isSetUp(state) ? 'bad' : 'plain'}
        href={pathOf('parked')}
      />
      <Figure label="Delivered" value={countText(state, 'done')} note="confirmed" href={pathOf('done')} />
      {outdated && (
        <Figure
          label="Outdated"
          value={number(outdated.skipped + outdated.marked)}
          note={`${number(outdated.skipped)} skipped, ${number(outdated.marked)} marked`}
          href={pathOf('outdated')}
        />
      )}
    </div>
  );
}
