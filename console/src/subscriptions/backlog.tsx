// How far subscriptions are, from the API or from the status page, and the table that shows it.
import type { SubscriptionState } from '../../../client/index.ts';
import type { Snapshot, SubscriptionCounts } from '../../../src/features/status/report.ts';
import { percentText, responseTimeText } from '../../../src/features/status/attempt-texts.ts';
import { capitalised, duration, number } from '../format.ts';
import { eventsPath, pathTo } from '../router.ts';
import { Badge, Link, Table, type Tone } from '../ui/parts.tsx';

export type Backlog = Omit<SubscriptionCounts, 'unread' | 'missed' | 'behindSeconds' | 'pausedUntil'> &
  Pick<SubscriptionState, 'unread' | 'missed' | 'behindSeconds'> &
  Partial<
    Pick<
      SubscriptionState,
      'state' | 'done' | 'estimates' | 'kind' | 'sources' | 'lastFailure' | 'problems' | 'lastHour'
    >
  >;

/** Whether it delivers only the last of a burst. */
export const gathersBursts = (setup: SubscriptionState['setup']): boolean =>
  setup?.delaySeconds !== undefined && setup.outdated?.then === 'skip';

/** One that was removed from the file keeps its position, and can deliver nothing. The pause of a person is no problem. */
export const isSetUp = ({ state, problem }: Pick<Backlog, 'state' | 'problem'>): boolean =>
  state !== 'paused' || problem === null;

/** An operator's status has the subscriptions of all spaces, and `own` are those that the API key can open. */
export const backlogsElsewhere = (snapshot: Snapshot | null | undefined, own: readonly Backlog[]): Backlog[] =>
  (snapshot?.subscriptions ?? [])
    .filter((one) => !own.some(({ name }) => name === one.name))
    // That count includes the events of all spaces.
    .map((one) => ({ ...one, estimates: ['unread'] }));

/** For the message after an action: a paused or stopped subscription sends nothing now. */
export const heldText = (states: readonly Pick<SubscriptionState, 'name' | 'state'>[]): string =>
  states.map(({ name, state }) => (state === 'active' ? '' : ` Delivery waits while ${name} is ${state}.`)).join('');

/** These figures would show when other spaces have saved events. */
export const NOT_IN_SPACE = 'not shown to an API key with a space';

/** Below this, items are only on their way. */
const UP_TO_DATE_SECONDS = 5;

export function behindText(backlog: Backlog): string {
  if (!isSetUp(backlog) || backlog.isPaused) return '–';
  if (backlog.behindSeconds === null) return 'unknown';
  if (backlog.behindSeconds >= UP_TO_DATE_SECONDS) return duration(backlog.behindSeconds * 1_000);
  return backlog.parked > 0 ? 'none' : 'up to date';
}

/** A figure that can include items that the subscription does not want is an upper bound. */
export function countText(backlog: Backlog, name: 'unread' | 'done'): string {
  const count = backlog[name];
  if (count === undefined) return '–';
  if (count === null) return 'unknown';
  return `${count > 0 && backlog.estimates?.includes(name) === true ? '≤ ' : ''}${number(count)}`;
}

/** The API calls these subscriptions `active`, because they still deliver. */
const TROUBLES = [
  ['subscription-slow', 'Timing out', 'bad'],
  ['subscription-failure-rate', 'Failing often', 'warn'],
  ['subscription-near-timeout', 'Near timeout', 'warn'],
] as const;

export function StateBadge({
  state,
  problem,
  isPaused,
  problems = [],
}: Pick<Backlog, 'state' | 'problem' | 'isPaused' | 'problems'>) {
  const word = state ?? (isPaused ? 'paused' : problem === null ? 'active' : 'stopped');
  if (word === 'paused')
    return problem === null ? <Badge tone="info">Paused</Badge> : <Badge tone="plain">Removed</Badge>;
  const trouble = TROUBLES.find(([kind]) => problems.some((one) => one.kind === kind));
  if (word === 'active' && trouble !== undefined) return <Badge tone={trouble[2]}>{trouble[1]}</Badge>;
  return <Badge tone={word === 'active' ? 'good' : 'bad'}>{capitalised(word)}</Badge>;
}

export function aboutText({ kind, sources }: Backlog): string {
  const way = kind === 'push' ? 'Pushed' : kind === 'pull' ? 'Pulled' : null;
  return way === null ? '' : `${way}, from ${sources?.join(', ') ?? 'all sources'}`;
}

export function BacklogTable({ backlogs }: { readonly backlogs: readonly Backlog[] }) {
  const hasDone = backlogs.some(({ done }) => done !== undefined);
  const rows = backlogs.map((backlog) => {
    const { name, leased, waiting, parked } = backlog;
    const { failureRate = null, p95Ms = null } = backlog.lastHour ?? {};
    const ofHour = (value: number | null, textOf: (value: number) => string) => (
      <Link href={pathTo('subscriptions', name)} class={value ? 'count' : 'zero'}>
        {value === null ? '–' : textOf(value)}
      </Link>
    );
    const count = (state: string, text: string, tone?: Tone) => (
      <Link href={eventsPath({ subscription: name, state })} class={text === '0' ? 'zero' : 'count'}>
        {tone === undefined || text === '0' || !isSetUp(backlog) ? text : <Badge tone={tone}>{text}</Badge>}
      </Link>
    );
    return [
      name,
      <>
        <Link class="name" href={pathTo('subscriptions', name)}>
          {name}
        </Link>
        <p class="muted small">{aboutText(backlog)}</p>
      </>,
      <StateBadge key="state" {...backlog} />,
      <Link key="behind" class="count" href={pathTo('subscriptions', name)}>
        {behindText(backlog)}
      </Link>,
      count('unread', countText(backlog, 'unread')),
      count('leased', number(leased)),
      count('waiting', number(waiting), 'warn'),
      count('parked', number(parked), 'bad'),
      count('done', countText(backlog, 'done')),
      ofHour(failureRate, percentText),
      ofHour(p95Ms, responseTimeText),
    ] as const;
  });
  const titles = ['Subscription', 'State', '#Lag', '#Queued', '#Sending', '#Waiting', '#Parked'];
  return (
    <Table titles={hasDone ? [...titles, '#Delivered', '#Failed, 1 h', '#p95, 1 h'] : titles} rows={rows} isRoomy />
  );
}
