// One event on one page.
import type { Access, ItemsClient } from '../../../client/index.ts';
import { dateAndTime } from '../format.ts';
import { titleOf } from '../events/event-table.tsx';
import { eventsPath, pathTo, type Route } from '../router.ts';
import { useSession } from '../session.ts';
import { Action, copy, Copyable, type Message } from '../ui/actions.tsx';
import { Loaded } from '../ui/loaded.tsx';
import { Empty, Facts, Heading, Loading } from '../ui/parts.tsx';
import { Ago } from '../ui/time.tsx';
import { LIVE_MS, useData } from '../use-data.ts';
import { ContentCard } from './content-card.tsx';
import { curlFor } from './curl.ts';
import { DeliveriesCard } from './deliveries-card.tsx';
import { loadEvent, requestOf, type StoredEvent } from './stored-event.ts';
import { TimelineCard } from './timeline-card.tsx';
import { VersionLinks } from './version-links.tsx';

/** `seenAt` tells the service which state an action is meant for. */
async function loadTimeline(client: ItemsClient, id: string, signal: AbortSignal) {
  const { now } = await client.access({ signal });
  const timeline = await client.timeline(id, { signal });
  return timeline && { ...timeline, seenAt: now };
}

export function EventView({ id, route: { query, searched } }: { readonly id: string; readonly route: Route }) {
  const session = useSession();
  const stored = useData(id, (signal) => loadEvent(session, id, signal), null);
  const timeline = useData(id, (signal) => loadTimeline(session.client, id, signal), LIVE_MS);
  const states = useData('subscriptions', (signal) => session.client.subscriptions({ signal }), 2 * LIVE_MS);
  const parent = [
    searched === '' ? 'Events' : 'Search results',
    eventsPath(Object.fromEntries(query), searched),
  ] as const;
  const event = stored.value;
  const pushes = (states.value ?? []).filter(({ setup }) => setup?.push).map(({ name }) => name);
  if (timeline.value === null) {
    return (
      <>
        <Heading title="No such event" parent={parent} />
        <div class="card">
          <Empty icon="search" title="No event has this id">
            <p>
              It may have been erased or lost, or belong to another space than your API key. The search also finds
              deduplication keys and order numbers.
            </p>
          </Empty>
        </div>
      </>
    );
  }
  return (
    <>
      <Heading
        title={event ? titleOf(event.summary) : 'Event'}
        parent={parent}
        about={event && <span class="preview">{event.summary.preview}</span>}
      >
        <Action icon="link" run={() => copy(`${location.origin}${pathTo('events', id)}`, 'the link to this event')}>
          Copy link
        </Action>
        {event && (
          <Action icon="terminal" run={() => copyAsCurl(event, session.access)}>
            Copy as curl
          </Action>
        )}
      </Heading>
      {event && <EventFacts {...event} />}
      <div class="columns">
        <div class="stack">
          <Loaded data={timeline}>
            {(loaded) =>
              loaded && (
                <>
                  {states.value === undefined && states.error === null ? (
                    <div class="card">
                      <Loading />
                    </div>
                  ) : (
                    <DeliveriesCard
                      timeline={loaded}
                      seenAt={loaded.seenAt}
                      states={states.value ?? []}
                      noDelivery={event?.noDelivery}
                    />
                  )}
                  <TimelineCard timeline={loaded} source={event?.summary.source} pushes={event ? pushes : []} />
                </>
              )
            }
          </Loaded>
        </div>
        <div class="stack sticks">
          <Loaded data={stored}>
            {(loaded) =>
              loaded ? (
                <ContentCard event={loaded} searched={searched} />
              ) : (
                <div class="card">
                  <Empty icon="clock" title="Its content has expired">
                    <p>The service still recognises a duplicate of this event.</p>
                  </Empty>
                </div>
              )
            }
          </Loaded>
        </div>
      </div>
    </>
  );
}

function copyAsCurl(event: StoredEvent, access: Access): Promise<Message> {
  const { withheld } = event.original;
  const missing = withheld.length === 0 ? '' : `. It lacks what was not stored: ${withheld.join(', ')}`;
  return copy(curlFor(requestOf(event, access)), `the request as a curl command${missing}`);
}

function EventFacts({ summary, version, webhookSource }: StoredEvent) {
  const { id, source, postedBy, createdAt, savedAt, dedupKey } = summary;
  const saved = (
    <>
      {dateAndTime(Date.parse(savedAt ?? createdAt))}{' '}
      <span class="muted">
        <Ago at={savedAt ?? createdAt} />
      </span>
    </>
  );
  const sender = <a href={webhookSource === null ? eventsPath({ source }) : pathTo('sources', source)}>{source}</a>;
  return (
    <div class="card">
      <Facts
        facts={[
          ['Source', sender],
          ['Posted by', postedBy !== undefined && <a href={pathTo('clients', postedBy)}>{postedBy}</a>],
          ['Saved', saved],
          ['Dated by a wrong clock', savedAt !== undefined && dateAndTime(Date.parse(createdAt))],
          ['Deduplication key', dedupKey !== null && <Copyable text={dedupKey} what="the key" />],
          ['Object', version && <Copyable text={version.versionOf} what="the key of the object" />],
          ['Version', version && <VersionLinks id={id} source={source} {...version} />],
          ['Id', <Copyable key="id" text={id} what="the id" />],
        ]}
      />
    </div>
  );
}
