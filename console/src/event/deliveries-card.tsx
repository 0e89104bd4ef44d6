// What became of an event in each subscription, why, and the buttons that change it.
import { useRef, useState } from 'preact/hooks';
import type { AttemptEntry, ItemAction, SubscriptionState, Timeline, TimelineDelivery } from '../../../client/index.ts';
import { duration, sentence } from '../format.ts';
import { pathTo } from '../router.ts';
import { useSession } from '../session.ts';
import { gathersBursts, heldText, isSetUp } from '../subscriptions/backlog.tsx';
import { Action, bad, Dialog, good, type Message } from '../ui/actions.tsx';
import { Answer } from '../ui/answer.tsx';
import { type DeliveryStatus, statusOf } from '../ui/delivery-status.ts';
import { Icon } from '../ui/icon.tsx';
import { Card, Empty, Notice } from '../ui/parts.tsx';
import { byUrgency, isConcerned, isPending, lookOf, StatusBadge } from '../ui/status.tsx';
import { Ago, useNow } from '../ui/time.tsx';

const DONE: Readonly<Record<string, string>> = {
  resent: 'Sent again to',
  parked: 'Parked in',
  dropped: 'Dropped from',
};
const WHY_NOT: Readonly<Record<string, string>> = {
  leased: 'a worker has it now',
  unread: 'nobody has taken it yet, and it comes in its turn',
  queued: 'it waits for another event with the same order key',
  finished: 'it is finished already',
  'not-wanted': 'the filter of the subscription leaves it out',
  'not-found': 'it was erased, or its content has expired',
  'already-resent': 'it has been sent again meanwhile',
  'no-longer-open': 'it has been sent, delivered or dropped meanwhile',
  'too-many-parked': 'the subscription has too many parked events',
};

type Props = {
  readonly timeline: Timeline;
  /** When the timeline was read, by the clock of the service. */
  readonly seenAt: string;
  readonly states: readonly SubscriptionState[];
  readonly noDelivery: boolean | undefined;
};

export function DeliveriesCard({ timeline, seenAt, states, noDelivery = false }: Props) {
  const isLimited = useSession().access.subscriptions !== null;
  const removed = new Set(states.filter((state) => !isSetUp(state)).map(({ name }) => name));
  const deliveries = timeline.deliveries
    .map((delivery) => ({ ...delivery, isRemoved: removed.has(delivery.subscription) }))
    .filter(isConcerned)
    .map((delivery) => ({ ...delivery, status: statusOf(delivery) }));
  // The order of the first moment stays, so that a button does not move away when it has worked.
  const [order] = useState(() => deliveries.toSorted(byUrgency).map(({ subscription }) => subscription));
  const all = deliveries.toSorted((a, b) => order.indexOf(a.subscription) - order.indexOf(b.subscription));
  const wanted = all.filter(({ status }) => status !== 'filtered');
  const filtered = all.filter(({ status }) => status === 'filtered').map(({ subscription }) => subscription);
  return (
    <Card title="Subscriptions">
      {wanted.length === 0 && isLimited && !noDelivery && (
        <Empty title="No subscription that this API key may see wants this event">
          <p>Other subscriptions may get it.</p>
        </Empty>
      )}
      {wanted.length === 0 && (!isLimited || noDelivery) && (
        <Empty title={noDelivery ? 'Imported without delivery' : 'No subscription wants this event'}>
          <p>It is saved, but nobody gets it.</p>
        </Empty>
      )}
      {wanted.map((one) => (
        <Delivery
          key={one.subscription}
          timeline={timeline}
          seenAt={seenAt}
          owner={states.find(({ name }) => name === one.subscription)}
          {...one}
        />
      ))}
      {filtered.length > 0 && !noDelivery && <p class="card-foot muted">Filtered out by {filtered.join(', ')}.</p>}
    </Card>
  );
}

/** Why the subscription delivers nothing now. */
function holdUpOf({ name, state, problem, pausedAt, pausedUntil }: SubscriptionState) {
  if (pausedAt && pausedUntil && problem === null)
    return [`${name} is paused. The event waits until it continues `, <Ago key="end" at={pausedUntil} />, '.'];
  if (pausedAt && problem === null) return `${name} is paused. The event waits until it is resumed.`;
  if (problem !== null) return `${name} is ${state}. ${sentence(problem)}`;
  return pausedUntil ? [`${name} has asked for a pause, which ends `, <Ago key="end" at={pausedUntil} />, '.'] : null;
}

function whyPending({ state, dueAt }: Pick<TimelineDelivery, 'state' | 'dueAt'>, hasBursts: boolean) {
  const ofBursts = hasBursts ? ' If a newer version of its object is delivered first, this one is skipped.' : '';
  if (state !== 'unread' || dueAt === null) return `${lookOf('queued').meaning}${ofBursts}`;
  return ['It is delayed, and is due ', <Ago key="due" at={dueAt} />, `.${ofBursts}`];
}

/** Before that, the page may not know yet that a worker has taken it. */
const OVERDUE_MS = 5_000;

/** While it is leased, `dueAt` is the end of the lease. */
function NextAttempt({ dueAt, isLeased }: { readonly dueAt: string; readonly isLeased: boolean }) {
  const lateMs = useNow() - Date.parse(dueAt);
  if (isLeased) return <> A worker is trying it again now.</>;
  if (lateMs > OVERDUE_MS) return <> The next has been waiting for a worker for {duration(lateMs)}.</>;
  return <> The next is due {lateMs < 0 ? <Ago at={dueAt} /> : 'now'}.</>;
}

type DeliveryProps = TimelineDelivery & {
  readonly status: DeliveryStatus;
  readonly timeline: Timeline;
  readonly seenAt: string;
  readonly owner: SubscriptionState | undefined;
};

function Delivery({
  timeline,
  seenAt,
  owner,
  state,
  parkedBecause,
  subscription,
  status,
  dueAt,
  actions,
  outdatedBy,
}: DeliveryProps) {
  const { client } = useSession();
  const [asking, setAsking] = useState<ItemAction | null>(null);
  // The question stays about the state in which it was asked.
  const seen = useRef({ seenAt, state });
  if (asking === null) seen.current = { seenAt, state };
  const needsHelp = status === 'parked' || status === 'failing';
  const holdUp =
    state === 'finished' || state === 'leased' || status === 'removed' || owner === undefined ? null : holdUpOf(owner);
  const isPaused = holdUp !== null && Boolean(owner?.pausedAt);
  const last = timeline.entries.findLast(
    (entry): entry is AttemptEntry => entry.kind === 'attempt' && entry.subscription === subscription,
  );
  async function send(action: ItemAction): Promise<string> {
    const target = client.subscription(subscription);
    // Somebody else may have sent it since, and the handler must not get it twice for that.
    if (action === 'resend' && seen.current.state !== 'finished')
      return (await target.resendUnfinished([timeline.id])) > 0 ? 'resent' : 'no-longer-open';
    const [result] = await (action === 'resend'
      ? target.resend(timeline.id, { unlessResentSince: seen.current.seenAt })
      : target[action](timeline.id));
    return result?.outcome ?? 'not-found';
  }
  async function act(action: ItemAction): Promise<Message> {
    const outcome = await send(action).finally(() => setAsking(null));
    const done = DONE[outcome];
    if (done === undefined) return bad(`Nothing was changed: ${WHY_NOT[outcome] ?? outcome}.`);
    const held = outcome === 'resent' && owner ? heldText([owner]) : '';
    return good(`${held === '' ? done : 'Queued again for'} ${subscription}.${held}`);
  }
  const ask = (action: ItemAction, icon: 'send' | 'trash', text: string) => (
    <button class="button" onClick={() => setAsking(action)}>
      <Icon name={icon} />
      {text}
    </button>
  );
  return (
    <div class="entry" role="group" aria-label={subscription}>
      <div class="entry-head">
        <div>
          <div class="row">
            <a class="name" href={pathTo('subscriptions', subscription)}>
              {subscription}
            </a>
            <StatusBadge status={status} />
          </div>
          <p class="muted">
            {isPending(status) && holdUp !== null && 'It waits for the subscription.'}
            {isPending(status) && holdUp === null && whyPending({ state, dueAt }, gathersBursts(owner?.setup ?? null))}
            {!isPending(status) && lookOf(status).meaning}
            {status === 'failing' && dueAt !== null && !isPaused && (
              <NextAttempt dueAt={dueAt} isLeased={state === 'leased'} />
            )}
          </p>
          {outdatedBy !== undefined && (
            <p class="muted">
              Outdated by <a href={pathTo('events', outdatedBy)}>{outdatedBy}</a>
              {status === 'outdated' ? '.' : ', and marked so for the consumer.'}
            </p>
          )}
        </div>
        <div class="row">
          {actions.includes('resend') &&
            (status === 'delivered' || status === 'outdated' ? (
              ask('resend', 'send', 'Send again')
            ) : (
              <Action icon="send" kind={needsHelp ? 'primary' : 'plain'} run={() => act('resend')}>
                Send again
              </Action>
            ))}
          {actions.includes('park') && (
            <Action icon="pause" run={() => act('park')}>
              Park
            </Action>
          )}
          {actions.includes('drop') && ask('drop', 'trash', 'Drop')}
        </div>
      </div>
      {holdUp !== null && <Notice tone="warn">{holdUp}</Notice>}
      {(needsHelp || status === 'removed') && (
        <Answer {...(last ?? { error: parkedBecause, status: null, answer: null })} />
      )}
      {asking !== null && (
        <Dialog
          title={
            asking === 'drop'
              ? `Drop this event from ${subscription}?`
              : status === 'outdated'
                ? 'Send an outdated event?'
                : 'Send it a second time?'
          }
          onClose={() => setAsking(null)}
        >
          <p>
            {asking === 'drop'
              ? `It is not delivered to ${subscription}. The event stays saved, and you can still send it later.`
              : status === 'outdated'
                ? `${subscription} has confirmed a newer version of this object.`
                : `${subscription} has already confirmed this event. It comes with the same id, so a consumer that skips known ids does nothing, and any other handles it twice.`}
          </p>
          {asking === 'resend' && owner?.setup?.outdated && (
            <p>
              An event that you send again is never skipped. If it is outdated, it comes with that mark, and a consumer
              that ignores the mark overwrites newer data.
            </p>
          )}
          <div class="row end">
            <button class="button" onClick={() => setAsking(null)}>
              Cancel
            </button>
            <Action kind={asking === 'drop' ? 'danger' : 'primary'} run={() => act(asking)}>
              {asking === 'drop' ? 'Drop' : 'Send again'}
            </Action>
          </div>
        </Dialog>
      )}
    </div>
  );
}
