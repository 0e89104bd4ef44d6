// The results of a search, and how far it has come.
import { useEffect, useState } from 'preact/hooks';
import type { EventFilter, EventSummary, SearchMatch } from '../../../client/index.ts';
import { BulkButtons } from '../bulk/bulk-dialog.tsx';
import { EraseDialog } from '../erasure/erase-dialog.tsx';
import { counted, duration } from '../format.ts';
import { eventsPath, pathTo, SEARCH_AGAIN } from '../router.ts';
import { messageOf, useSession } from '../session.ts';
import { Icon } from '../ui/icon.tsx';
import { Empty, Loading, Notice } from '../ui/parts.tsx';
import { Clock } from '../ui/time.tsx';
import { EventTable, UnreadableNotice } from './event-table.tsx';
import { isFiltered } from './filters.tsx';
import { isUnfinished, useCurrent } from './use-current.ts';
import { type Search, useSearch } from './use-search.ts';

type Props = {
  readonly text: string;
  readonly filter: EventFilter;
  readonly match: SearchMatch | undefined;
  readonly onEvents: (events: readonly EventSummary[]) => void;
};

export function SearchResults({ text, filter, match, onEvents }: Props) {
  const { client, access } = useSession();
  const search = useSearch(client, text, { ...filter, match });
  const [isErasing, setErasing] = useState(false);
  function endErasure(hasErased: boolean): void {
    setErasing(false);
    if (hasErased) dispatchEvent(new Event(SEARCH_AGAIN));
  }
  const { events, last, isRunning, isComplete, error, unreadable, wholeCount } = search;
  useEffect(() => onEvents(last?.events ?? []), [last]);
  const current = useCurrent(events.filter(isUnfinished), filter.subscription);
  const mayBeInside = last?.match === 'whole' && events.length > 0 && /\d/.test(text);
  const isOnlyInside = wholeCount === 0 && events.length > 0;
  return (
    <>
      {error !== null && <Notice tone="bad">The search has stopped. {messageOf(error)}</Notice>}
      <UnreadableNotice unreadable={unreadable} />
      {wholeCount === 0 && !isComplete && (
        <Notice tone="info">
          No event {unreadable.length > 0 && 'in the searched part '}has this as a whole number or code. The search goes
          on inside longer ones; a time range makes that shorter. If the sender says that it was sent, look at the
          rejected requests of its <a href={pathTo('sources')}>source</a>.
        </Notice>
      )}
      <div class="card list">
        <div class="card-head progress">
          <span role="status">
            <b>
              {counted(events.length, 'event')} found{isOnlyInside && ', but only inside longer numbers or codes'}.
            </b>{' '}
            <span class="muted">{progressText(search)}</span>
          </span>
          <div class="row wide">
            {!isComplete && (
              <button class="button" onClick={() => (isRunning ? search.stop() : search.resume())}>
                {isRunning ? 'Stop' : 'Search further'}
              </button>
            )}
            {isComplete && mayBeInside && (
              <a href={eventsPath({ ...filter, match: 'anywhere' }, text)}>Also search inside longer numbers</a>
            )}
            {events.length > 0 && <BulkButtons selection={{ filter, text, match }} />}
            {access.may.erase && (events.length > 0 || isComplete) && (
              <button class="button" onClick={() => setErasing(true)}>
                <Icon name="trash" />
                Erase…
              </button>
            )}
          </div>
          {!isComplete && <progress aria-label="Searched" value={last?.reachedAt ? last.progress : 0} />}
        </div>
        {events.length > 0 && <EventTable events={events.map(current)} query={{ ...filter, match }} searched={text} />}
        {events.length === 0 && isRunning && <Loading />}
        {events.length === 0 && isComplete && (
          <NothingFound text={text} filter={filter} isCertain={unreadable.length === 0} />
        )}
        {events.length >= 20 && !isComplete && !isRunning && (
          <div class="card-foot">
            <button class="button" onClick={() => search.resume()}>
              More results
            </button>
          </div>
        )}
      </div>
      {isErasing && <EraseDialog text={text} onClose={endErasure} />}
      {last?.expiredUntil && (
        <p class="muted">
          Contents from before <Clock at={last.expiredUntil} /> have expired, and could not be searched.
        </p>
      )}
    </>
  );
}

function progressText({ last, isRunning, isComplete, unreadable }: Search) {
  if (isComplete) return unreadable.length === 0 ? 'The search is complete.' : 'The search has ended.';
  const inside = last?.nextMatch === 'anywhere' && isRunning ? ' every occurrence' : '';
  const doing = isRunning ? `Searching${inside}` : 'Stopped';
  const left = last?.remainingSeconds ? ` About ${duration(1_000 * last.remainingSeconds)} left.` : '';
  if (!last?.reachedAt) return `${doing}${isRunning ? '…' : '.'}${left}`;
  const reached = <Clock key="reached" at={last.reachedAt} />;
  return [`${doing} at ${Math.floor(last.progress * 100)}%, back to `, reached, left && `.${left}`];
}

/** People type `order 58213`, and the event need not have the first word. */
const longestCodeIn = (text: string): string | undefined =>
  (text.slice(0, 200).match(/[\p{L}\d][\p{L}\d_.@+-]*[\p{L}\d]/gu) ?? [])
    .filter((word) => /[\d@]/.test(word))
    .toSorted((a, b) => b.length - a.length)[0];

function NothingFound({ text, filter, isCertain }: Pick<Props, 'text' | 'filter'> & { readonly isCertain: boolean }) {
  if (!isCertain) return <Empty icon="alert" title="Not found in the part that could be read" />;
  if (isFiltered(filter)) {
    return (
      <Empty icon="search" title="No event with this text meets the filters">
        <a href={eventsPath({}, text)}>Search all events</a>
      </Empty>
    );
  }
  const code = /\s/.test(text) ? longestCodeIn(text) : undefined;
  return (
    <Empty icon="search" title="No event contains this text">
      {code !== undefined && (
        <a class="button primary" href={eventsPath({}, code)}>
          Search for {code} alone
        </a>
      )}
      <p>
        Try a shorter part of it. If the sender says that it was sent, it may have been rejected: look at the rejected
        requests of its <a href={pathTo('sources')}>source</a>.
      </p>
    </Empty>
  );
}
