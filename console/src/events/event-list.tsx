// A page of events. The first one is live.
import { useEffect, useRef, useState } from 'preact/hooks';
import type { EventFilter, EventPage, EventSummary, ItemsClient } from '../../../client/index.ts';
import { BulkButton, BulkButtons } from '../bulk/bulk-dialog.tsx';
import { counted } from '../format.ts';
import { isRedisDown } from '../overview/holding.tsx';
import { eventsPath } from '../router.ts';
import { useSession } from '../session.ts';
import { PostCommand } from '../setup/post-command.tsx';
import { connectPath } from '../setup/use-setup.tsx';
import { Icon } from '../ui/icon.tsx';
import { Loaded } from '../ui/loaded.tsx';
import { Empty } from '../ui/parts.tsx';
import { Clock } from '../ui/time.tsx';
import { LIVE_MS, useData } from '../use-data.ts';
import { EventTable, UnreadableNotice } from './event-table.tsx';
import { isFiltered } from './filters.tsx';
import { isUnfinished, useCurrent } from './use-current.ts';

const PAGE_SIZE = 50;
/** With a filter that few events meet, a request can return none. A person decides whether to look further than this. */
const MAX_REQUESTS = 8;

type Call = EventFilter & { readonly cursor: string | undefined; readonly signal: AbortSignal };

async function loadPage(client: ItemsClient, call: Call): Promise<EventPage> {
  let page = await client.events({ ...call, limit: PAGE_SIZE });
  for (let asked = 1; asked < MAX_REQUESTS && page.nextCursor !== null && page.events.length < PAGE_SIZE; asked++) {
    const next = await client.events({ ...call, cursor: page.nextCursor, limit: PAGE_SIZE - page.events.length });
    page = { ...next, events: [...page.events, ...next.events], unreadable: [...page.unreadable, ...next.unreadable] };
  }
  return page;
}

type Props = {
  readonly filter: EventFilter;
  readonly cursor: string | undefined;
  readonly isLive: boolean;
  /** Gets null when the list works again. An outage of Redis is not shown here. */
  readonly onError: (error: unknown) => void;
  readonly onEvents: (events: readonly EventSummary[]) => void;
};

export function EventList({ filter, cursor, isLive, onError, onEvents }: Props) {
  const { client } = useSession();
  async function load(signal: AbortSignal): Promise<EventPage> {
    const page = await loadPage(client, { ...filter, cursor, signal });
    onEvents(page.events);
    return page;
  }
  const data = useData('page', load, isLive ? LIVE_MS : null);
  useEffect(() => onError(data.error), [data.error]);
  useEffect(() => () => onError(null), []);
  const isExplained = isRedisDown(data.error);
  if (isExplained && data.value === undefined) return null;
  return (
    <Loaded data={isExplained ? { ...data, error: null } : data}>
      {(page) => <Page fresh={page} filter={filter} cursor={cursor} isLive={isLive} />}
    </Loaded>
  );
}

type PageProps = Pick<Props, 'filter' | 'cursor' | 'isLive'> & { readonly fresh: EventPage };

function Page({ fresh, filter, cursor, isLive }: PageProps) {
  const isFirst = cursor === undefined;
  // Rows must not move away while somebody aims at one. Their states still change.
  const [isPointedAt, setPointedAt] = useState(false);
  const [hasFocus, setFocus] = useState(false);
  const shown = useRef(fresh);
  if (!(isPointedAt || hasFocus) || shown.current.events.length === 0) shown.current = fresh;
  const page = shown.current;
  const live = isLive ? fresh.events : [];
  const held = isLive ? page.events.filter((event) => !live.some(isSame(event))) : [];
  // A first page that somebody has paused stays as it is.
  const watched = isFirst ? held : page.events.filter(isUnfinished);
  const current = useCurrent(watched, filter.subscription);
  const events = page.events.map((event) => live.find(isSame(event)) ?? current(event));
  const heldBack = fresh.events.filter((event) => !events.some(isSame(event))).length;
  return (
    <>
      <UnreadableNotice unreadable={page.unreadable} />
      {isFiltered(filter) && events.length > 0 && (
        <div class="row bulk" role="group" aria-label="All events with these filters">
          <span class="muted">All events with these filters:</span>
          <BulkButtons selection={{ filter }} />
        </div>
      )}
      {!isFiltered(filter) && events.length > 0 && (
        <div class="row bulk" role="group" aria-label="All events">
          <span class="muted">All events:</span>
          <BulkButton action="download" selection={{ filter }} />
        </div>
      )}
      <div
        class="card list"
        onPointerMove={({ pointerType }) => setPointedAt(pointerType === 'mouse')}
        onPointerLeave={() => setPointedAt(false)}
        onFocusIn={() => setFocus(true)}
        onFocusOut={() => setFocus(false)}
      >
        {heldBack > 0 && (
          <button
            class="button primary held"
            onClick={() => {
              setPointedAt(false);
              setFocus(false);
            }}
          >
            {heldBack === PAGE_SIZE ? 'Show new events' : `Show ${counted(heldBack, 'new event')}`}
          </button>
        )}
        {events.length > 0 ? (
          <EventTable events={events} query={{ ...filter, cursor }} />
        ) : (
          <NoEvents page={page} filter={filter} isFirst={isFirst} />
        )}
        {(!isFirst || page.nextCursor !== null) && (
          <nav class="card-foot" aria-label="Pages">
            <span class="muted">
              {counted(events.length, 'event')}
              {page.reachedAt !== null && [', back to ', <Clock key="reached" at={page.reachedAt} />]}
            </span>
            {!isFirst && (
              <a class="button" href={eventsPath(filter)}>
                Newest
              </a>
            )}
            {page.nextCursor !== null && (
              <a
                class="button"
                href={eventsPath({ ...filter, cursor: page.nextCursor })}
                onClick={() => scrollTo(0, 0)}
              >
                Older
                <Icon name="next" />
              </a>
            )}
          </nav>
        )}
      </div>
    </>
  );
}

const isSame = (one: EventSummary) => (other: EventSummary) => one.id === other.id;

function NoEvents({
  page,
  filter,
  isFirst,
}: { readonly page: EventPage; readonly isFirst: boolean } & Pick<Props, 'filter'>) {
  if (page.nextCursor !== null) {
    return (
      <Empty icon="search" title="No such event so far">
        <p>Choose Older to look further back.</p>
      </Empty>
    );
  }
  if (page.unreadable.length > 0) return <Empty icon="alert" title="No events in the part that could be read" />;
  if (!isFirst) return <Empty title="There are no older events" />;
  if (isFiltered(filter)) {
    return (
      <Empty icon="search" title="No event meets these filters">
        <a href={eventsPath()}>Show all events</a>
      </Empty>
    );
  }
  return (
    <Empty title="No events yet">
      <p>
        <a href={connectPath()}>Connect a sender</a>, or post an event yourself. It appears here at once.
      </p>
      <PostCommand />
    </Empty>
  );
}
