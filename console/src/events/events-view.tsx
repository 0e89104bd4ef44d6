// Events: the live list, or the results of a search.
import { useState } from 'preact/hooks';
import type { SourceState, SubscriptionState } from '../../../client/index.ts';
import { counted } from '../format.ts';
import { HeldNotice } from '../overview/holding.tsx';
import { problemsIn, problemsOfService } from '../overview/problems.ts';
import { useStatus } from '../overview/use-status.ts';
import { eventsPath, pathTo, type Route, SEARCH_AGAIN } from '../router.ts';
import { useSession } from '../session.ts';
import { connectPath, isOwn } from '../setup/use-setup.tsx';
import { Heading, Notice } from '../ui/parts.tsx';
import { SLOW_MS, useData } from '../use-data.ts';
import { useWindowEvent } from '../use-window-event.ts';
import { EventList } from './event-list.tsx';
import { moveFocus } from './event-table.tsx';
import { filterIn, Filters } from './filters.tsx';
import { SearchResults } from './search-results.tsx';

const MAX_QUOTED = 60;
const MAX_TROUBLED = 3;

export function EventsView({ place: { query, searched } }: { readonly place: Route }) {
  const { client, access } = useSession();
  const subscriptions = useData('subscriptions', (signal) => client.subscriptions({ signal }), SLOW_MS).value ?? [];
  const knownSources = useData('sources', (signal) => client.sources({ signal }), SLOW_MS).value;
  const sources = knownSources ?? [];
  const status = useStatus(SLOW_MS);
  // API clients are sources of events too, but no route lists them.
  const [seenSources, setSeenSources] = useState<readonly string[]>([]);
  const [isLive, setLive] = useState(true);
  const [round, setRound] = useState(0);
  useWindowEvent('keydown', moveFocus);
  useWindowEvent(SEARCH_AGAIN, () => setRound((last) => last + 1));

  const filter = filterIn(query);
  const cursor = query.get('cursor') ?? undefined;
  const key = `${round} ${query.toString()} ${searched}`;
  const isSearch = searched !== '';
  const quoted = searched.length > MAX_QUOTED ? `${searched.slice(0, MAX_QUOTED)}…` : searched;
  return (
    <>
      {isSearch ? (
        <Heading title={`Events with “${quoted}”`} parent={['All events', eventsPath()]} />
      ) : (
        <Heading title="Events">
          {access.may.setup && knownSources?.some(isOwn) === false && (
            <a class="button primary" href={connectPath()}>
              Connect a sender
            </a>
          )}
          {cursor === undefined && (
            <button class="button live" aria-pressed={isLive} onClick={() => setLive(!isLive)}>
              Live
            </button>
          )}
        </Heading>
      )}
      <HeldNotice snapshot={status.value} />
      {!isSearch && query.size === 0 && (
        <Attention
          subscriptions={subscriptions}
          sources={sources}
          serviceProblems={status.value ? problemsOfService(status.value).length : 0}
        />
      )}

      <Filters
        filter={filter}
        searched={searched}
        sources={[...sources.map(({ name }) => name), ...seenSources]}
        subscriptions={subscriptions.map(({ name }) => name)}
      />

      {isSearch ? (
        <SearchResults
          key={key}
          text={searched}
          filter={filter}
          match={query.get('match') === 'anywhere' ? 'anywhere' : undefined}
        />
      ) : (
        <EventList
          key={key}
          filter={filter}
          cursor={cursor}
          isLive={isLive && cursor === undefined}
          onSources={(names) => setSeenSources((seen) => [...new Set([...seen, ...names])])}
        />
      )}
    </>
  );
}

type AttentionProps = {
  readonly subscriptions: readonly SubscriptionState[];
  readonly sources: readonly SourceState[];
  readonly serviceProblems: number;
};

/** The first thing that somebody sees should be what waits for them. The service and sources come first: they can lose events. */
function Attention({ subscriptions, sources, serviceProblems }: AttentionProps) {
  // These two stay for a day or for ever, so they are only in the overview.
  const troubled = [...problemsIn(sources), ...problemsIn(subscriptions.toSorted((a, b) => b.parked - a.parked))]
    .filter(({ kind }) => kind !== 'source-repeats' && kind !== 'items-missed')
    .map(({ summary, path }) => ({ text: summary, href: path }));
  if (troubled.length + serviceProblems === 0) return null;
  return (
    <Notice tone="warn">
      <div class="row wide">
        <b>Needs attention</b>
        {serviceProblems > 0 && <a href={pathTo('overview')}>The service has {counted(serviceProblems, 'problem')}</a>}
        {troubled.slice(0, MAX_TROUBLED).map(({ text, href }) => (
          <a key={text} href={href}>
            {text}
          </a>
        ))}
        {troubled.length > MAX_TROUBLED && <a href={pathTo('overview')}>and {troubled.length - MAX_TROUBLED} more</a>}
      </div>
    </Notice>
  );
}
