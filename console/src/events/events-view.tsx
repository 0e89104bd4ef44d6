// Events: the live list, or the results of a search.
import { useState } from 'preact/hooks';
import type { EventSummary } from '../../../client/index.ts';
import { ReceiptsButton } from '../erasure/receipts.tsx';
import { isRedisDown, OutageNotice, RedisDownNotice } from '../overview/holding.tsx';
import { ofClients, problemsElsewhere, problemsOfService } from '../overview/problems.ts';
import { useStatus } from '../overview/use-status.ts';
import { eventsPath, type Route, SEARCH_AGAIN } from '../router.ts';
import { useSession } from '../session.ts';
import { connectPath, isOwn } from '../setup/use-setup.tsx';
import { namesOf, splitName, useClients } from '../sources/use-clients.ts';
import { Heading } from '../ui/parts.tsx';
import { SLOW_MS, useData } from '../use-data.ts';
import { useWindowEvent } from '../use-window-event.ts';
import { Attention } from './attention.tsx';
import { EventList } from './event-list.tsx';
import { KnownSubscriptions, moveFocus } from './event-table.tsx';
import { filterIn, Filters } from './filters.tsx';
import { SearchResults } from './search-results.tsx';

const MAX_QUOTED = 60;
const MAX_SUGGESTED_TYPES = 200;

export function EventsView({ route: { query, searched } }: { readonly route: Route }) {
  const { client, access } = useSession();
  const knownSubscriptions = useData('subscriptions', (signal) => client.subscriptions({ signal }), SLOW_MS).value;
  const subscriptions = knownSubscriptions ?? [];
  const knownSources = useData('sources', (signal) => client.sources({ signal }), SLOW_MS).value;
  const sources = knownSources ?? [];
  const snapshot = useStatus(SLOW_MS).value ?? null;
  const clients = useClients(SLOW_MS).value;
  // Events stay when their source or client is removed.
  const [seenSources, setSeenSources] = useState<readonly string[]>([]);
  const [seenTypes, setSeenTypes] = useState<readonly string[]>([]);
  const [isLive, setLive] = useState(true);
  const [listError, setListError] = useState<unknown>(null);
  const lacksRedis = isRedisDown(listError);
  const [round, setRound] = useState(0);
  useWindowEvent('keydown', moveFocus);
  useWindowEvent(SEARCH_AGAIN, () => setRound((last) => last + 1));

  function noteSeen(events: readonly EventSummary[]): void {
    setSeenSources((seen) => [...new Set([...seen, ...events.map(({ source }) => source)])]);
    const types = events.flatMap(({ type }) => type ?? []);
    setSeenTypes((seen) => [...new Set([...types, ...seen])].slice(0, MAX_SUGGESTED_TYPES));
  }

  const filter = filterIn(query);
  const cursor = query.get('cursor') ?? undefined;
  const key = `${round} ${query.toString()} ${searched}`;
  const ownClients = namesOf(clients).filter((name) => splitName(name).space === undefined);
  const isSearch = searched !== '';
  const quoted = searched.length > MAX_QUOTED ? `${searched.slice(0, MAX_QUOTED)}…` : searched;
  return (
    <KnownSubscriptions.Provider value={subscriptions}>
      {isSearch ? (
        <Heading title={`Events with “${quoted}”`} help="docs/console.md#search" parent={['All events', eventsPath()]}>
          <ReceiptsButton />
        </Heading>
      ) : (
        <Heading title="Events">
          <ReceiptsButton />
          {access.may.setup && access.space === null && knownSources?.some(isOwn) === false && (
            <a class="button primary" href={connectPath()}>
              Connect a sender
            </a>
          )}
          {cursor === undefined && (
            <button
              class={listError === null ? 'button live' : 'button live stalled'}
              aria-pressed={isLive}
              onClick={() => setLive(!isLive)}
            >
              Live
            </button>
          )}
        </Heading>
      )}
      {lacksRedis ? <RedisDownNotice snapshot={snapshot} /> : <OutageNotice snapshot={snapshot} />}
      {!lacksRedis && !isSearch && query.size === 0 && (
        <Attention
          subscriptions={subscriptions}
          sources={sources}
          ofService={[
            ...problemsOfService(snapshot),
            ...ofClients(snapshot, clients?.clients),
            ...problemsElsewhere(snapshot, knownSubscriptions ?? null, knownSources ?? null),
          ]}
        />
      )}

      <Filters
        filter={filter}
        searched={searched}
        sources={[...sources.map(({ name }) => name), ...ownClients, ...seenSources]}
        subscriptions={subscriptions.map(({ name }) => name)}
        types={seenTypes}
      />

      {isSearch ? (
        <SearchResults
          key={key}
          text={searched}
          filter={filter}
          match={query.get('match') === 'anywhere' ? 'anywhere' : undefined}
          onEvents={noteSeen}
        />
      ) : (
        <EventList
          key={key}
          filter={filter}
          cursor={cursor}
          isLive={isLive && cursor === undefined}
          onError={setListError}
          onEvents={noteSeen}
        />
      )}
    </KnownSubscriptions.Provider>
  );
}
