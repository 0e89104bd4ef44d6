// Events as rows, each a link to its page.
import { createContext } from 'preact';
import { useContext, useEffect } from 'preact/hooks';
import type { EventDelivery, EventSummary, FoundEvent, SubscriptionState, Unreadable } from '../../../client/index.ts';
import { failureText } from './failure-text.ts';
import { rememberRow, returnToRow, rowLinks } from './opened-row.ts';
import { pathTo, type Query } from '../router.ts';
import { useSession } from '../session.ts';
import { isOwn } from '../setup/use-setup.tsx';
import { errorText } from '../ui/answer.tsx';
import { statusOf } from '../ui/delivery-status.ts';
import { Badge, Notice } from '../ui/parts.tsx';
import { byUrgency, isConcerned, isPending, lookOf } from '../ui/status.tsx';
import { Clock, useNow } from '../ui/time.tsx';

/** A paused subscription has no next retry. */
export const KnownSubscriptions = createContext<readonly SubscriptionState[]>([]);

const MAX_BADGES = 4;
/** The found text must be in view on a phone, too. */
const MAX_BEFORE = 20;
const STEPS: Readonly<Record<string, number>> = { j: 1, ArrowDown: 1, k: -1, ArrowUp: -1 };

/** Moves the focus from row to row. The arrows do so only in the list and the search box, because they also scroll. */
export function moveFocus(event: KeyboardEvent): void {
  const step = STEPS[event.key];
  const links = rowLinks();
  const at = links.indexOf(event.target as HTMLAnchorElement);
  const target = event.target as Element;
  const leavesSearch = event.key === 'ArrowDown' && target.matches('[type=search]');
  const isTyping = !leavesSearch && target.closest('input, select, dialog') !== null;
  if (step === undefined || isTyping || event.ctrlKey || event.metaKey || event.altKey) return;
  if (at === -1 && !leavesSearch && event.key.startsWith('Arrow')) return;
  event.preventDefault();
  links[Math.max(0, at + step)]?.focus();
}

type Props = {
  readonly events: readonly (EventSummary | FoundEvent)[];
  /** The filters and the page of its list. The link of a row keeps them, and the text, for the way back. */
  readonly query?: Query;
  readonly searched?: string;
};

export function EventTable({ events, query = {}, searched = '' }: Props) {
  useEffect(returnToRow, [events.length]);
  // The list of a subscription can have events of other spaces than that of the page.
  const isInSpace = useSession().access.space !== null;
  const queryFor = ({ space }: EventSummary): Query => (isInSpace || space === undefined ? query : { ...query, space });
  return (
    <table class="events">
      <thead>
        <tr>
          <th>Saved</th>
          <th>Source</th>
          <th>Event</th>
          <th>Subscriptions</th>
        </tr>
      </thead>
      <tbody>
        {events.map((event) => (
          <tr key={event.id}>
            <td class="muted">
              <Clock at={event.savedAt ?? event.createdAt} />
            </td>
            <td>{event.space === undefined || isInSpace ? event.source : `${event.space}/${event.source}`}</td>
            <td>
              <div class="title">
                <a href={pathTo('events', event.id, queryFor(event), searched)} onClick={rememberRow}>
                  {titleOf(event)}
                </a>
                {event.hasDifferingRepeat && (
                  <Badge tone="warn" icon="repeat">
                    Duplicate differed
                  </Badge>
                )}
              </div>
              <p class="muted">{event.preview}</p>
              {'snippet' in event && (
                <p class="muted">
                  <Snippet {...event.snippet} />
                </p>
              )}
            </td>
            <td>
              <Deliveries deliveries={event.deliveries} />
            </td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}

export const titleOf = ({ type, dedupKey, id }: EventSummary): string => type || dedupKey || `Event ${id}`;

export const Snippet = ({ place, before, text, after }: FoundEvent['snippet']) => (
  <code>
    {place !== 'content' && `${place}: `}
    {before.length > MAX_BEFORE ? `…${before.slice(-MAX_BEFORE)}` : before}
    <mark>{text}</mark>
    {after}
  </code>
);

export function Deliveries({ deliveries }: { readonly deliveries: readonly EventDelivery[] }) {
  const isLimited = useSession().access.subscriptions !== null;
  const all = deliveries
    .filter(isConcerned)
    .map((delivery) => ({ name: delivery.subscription, status: statusOf(delivery), delivery }))
    .filter(({ status }) => status !== 'filtered')
    .toSorted(byUrgency);
  // The example of `npm run up` has no worker, so it would be pending for ever beside a real subscription.
  const own = all.filter((one) => isOwn(one) || !isPending(one.status));
  const wanted = own.length > 0 ? own : all;
  if (wanted.length === 0)
    return <span class="muted">{isLimited ? 'None that this API key may see' : 'No subscription wants it'}</span>;
  return (
    <div class="badges">
      {wanted.slice(0, MAX_BADGES).map(({ name, status, delivery }) => {
        const { word, tone, icon } = lookOf(status);
        const badge = (
          <Badge key={name} tone={tone} icon={icon}>
            {name}
            <span class={status === 'delivered' ? 'unseen' : 'word'}> {word.toLowerCase()}</span>
          </Badge>
        );
        if (delivery.failure === undefined || status === 'removed') return badge;
        return (
          <div key={name} class="failure">
            {badge}
            <Failure {...delivery} failure={delivery.failure} />
          </div>
        );
      })}
      {wanted.length > MAX_BADGES && <span class="muted">+{wanted.length - MAX_BADGES}</span>}
    </div>
  );
}

function Failure({ subscription, state, failure }: EventDelivery & Required<Pick<EventDelivery, 'failure'>>) {
  const isPaused = useContext(KnownSubscriptions).some(({ name, pausedAt }) => name === subscription && pausedAt);
  const rest = failureText(failure, { state, isPaused, nowMs: useNow() });
  const { status, error } = failure;
  return (
    <span class="reason">
      {status === null ? error && <span class="error">{errorText(error)}</span> : <b>HTTP {status}</b>}
      <span class="muted">{rest}</span>
    </span>
  );
}

export function UnreadableNotice({ unreadable }: { readonly unreadable: readonly Unreadable[] }) {
  if (unreadable.length === 0) return null;
  return (
    <Notice tone="warn">
      <b>Events may be missing, because a part of the archive cannot be read.</b>
      {unreadable.slice(0, 5).map(({ since, until, detail }) => (
        <p key={`${until} ${detail}`}>
          {since === null ? 'Until ' : [<Clock key="since" at={since} />, ' to ']}
          <Clock at={until} />: {detail}
        </p>
      ))}
    </Notice>
  );
}
