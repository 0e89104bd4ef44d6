// All sources, and one source.
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import type { Source, SourceState } from '../../../client/index.ts';
import { duration, number, rate } from '../format.ts';
import { OtherSpace } from '../overview/other-space.tsx';
import { isLossOfSource, toneOf } from '../overview/problems.ts';
import { useStatus } from '../overview/use-status.ts';
import { eventsPath, pathTo, type Route } from '../router.ts';
import { useSession } from '../session.ts';
import { EntryCard, EntryProblem } from '../setup/entry-card.tsx';
import { takesSpace } from '../setup/spaces-field.tsx';
import { showEvent, TestEventButton } from '../setup/test-event.tsx';
import { connectPath, entryIn, HISTORY_PATH, isOwn, useSetup } from '../setup/use-setup.tsx';
import { Copyable } from '../ui/actions.tsx';
import { Icon } from '../ui/icon.tsx';
import { Loaded } from '../ui/loaded.tsx';
import { Card, Empty, Figure, Heading, Notice } from '../ui/parts.tsx';
import { Ago } from '../ui/time.tsx';
import { TrafficCard, useTraffic } from '../ui/traffic.tsx';
import { LIVE_MS, useData } from '../use-data.ts';
import { Checks } from './checks.tsx';
import { hasKept, RejectedCard } from './rejected.tsx';
import { MissingKeyOfSource } from './missing-key.tsx';
import { RejectionRow } from './rejections.tsx';
import { addressOf, ClientTable, lastHourPath, SourceTable } from './source-table.tsx';
import { checkText, isQuiet, retentionOf, type SenderState, unsavedOf } from './source-texts.ts';
import { clientTitle, isInUse, useClients } from './use-clients.ts';

const CURVES = [
  ['saved', 'Saved', 'plot-main'],
  ['duplicate', 'Duplicates', 'plot-quiet'],
  ['rejected', 'Rejected', 'plot-bad'],
] as const;
/** Each asks for its rejected requests. The others show them on their own pages. */
const MAX_WITH_REJECTIONS = 4;
const SHOWN_REJECTIONS = 5;

function useSources() {
  const { client } = useSession();
  return useData('sources', (signal) => client.sources({ signal }), LIVE_MS);
}

const withRejections = (all: readonly SenderState[]) =>
  all.filter(({ lastHour }) => lastHour.rejected > 0).slice(0, MAX_WITH_REJECTIONS);

export function SourcesView() {
  const { client, access } = useSession();
  const data = useSources();
  const list = useClients().value;
  const clients = list?.clients.filter(isInUse) ?? [];
  // Undefined if the API key may not read the configuration.
  const elsewhere = useSetup().value?.sources.filter(({ entry }) => (entry['space'] ?? null) !== access.space);
  return (
    <>
      <Heading
        title="Sources"
        help="docs/webhooks.md"
        about="URLs for webhooks, and programs that post events. The counts are of the last hour."
      >
        {access.space === null && (
          <>
            <a class="button" href={HISTORY_PATH}>
              History
            </a>
            <a class="button primary" href={connectPath()}>
              <Icon name="plus" />
              Connect a sender
            </a>
          </>
        )}
      </Heading>
      <UnknownNames />
      <Loaded data={data}>
        {(sources) => (
          <>
            {(sources.length > 0 || clients.length === 0) && (
              <div class="card">
                {sources.length === 0 ? (
                  <NoSources isLimited={access.space === null && elsewhere?.length !== 0} />
                ) : (
                  <SourceTable sources={sources} />
                )}
              </div>
            )}
            {elsewhere !== undefined && elsewhere.length > 0 && (
              <Card title="In other spaces">
                <ul class="padded">
                  {elsewhere.map(({ name }) => (
                    <li key={name}>
                      <a href={pathTo('sources', name)}>{name}</a>
                    </li>
                  ))}
                </ul>
              </Card>
            )}
            {clients.length > 0 && (
              <Card
                title="API clients"
                note={list?.isComplete === false ? 'there are too many to list and count all' : ''}
              >
                <ClientTable clients={clients} />
              </Card>
            )}
            {sources.filter(hasKept).map((source) => (
              <RejectedCard key={source.name} {...source} title={`Recover rejected webhooks of ${source.name}`} />
            ))}
            {withRejections(clients).map(({ name }) => (
              <Rejections key={name} of={client.client(name)} title={`Rejected posts: ${clientTitle(name)}`} />
            ))}
            {withRejections(sources).map(({ name }) => (
              <Rejections key={name} of={client.source(name)} title={`Rejected requests to ${name}`} />
            ))}
          </>
        )}
      </Loaded>
    </>
  );
}

function UnknownNames() {
  const { openProblems = [] } = useStatus(2 * LIVE_MS).value ?? {};
  const unknown = openProblems.filter(({ kind }) => kind === 'unknown-source');
  if (unknown.length === 0) return null;
  return (
    <Notice tone="warn">
      {unknown.map(({ name, text }) => (
        <p key={name}>{text}</p>
      ))}
    </Notice>
  );
}

const NoSources = ({ isLimited }: { readonly isLimited: boolean }) => (
  <Empty title={isLimited ? 'No sources that this API key may see' : 'No sources yet'}>
    <p>
      To receive webhooks, <a href={connectPath()}>connect a sender</a>. Its URL then appears here, and so does each
      program that posts events.
    </p>
  </Empty>
);

export function SourceView({ name, route }: { readonly name: string; readonly route: Route }) {
  const { client, access } = useSession();
  const data = useSources();
  const list = useSetup().value;
  const setup = { kind: 'sources', name, list } as const;
  const isTaken = list?.subscriptions
    .filter(isOwn)
    .some(({ entry }) => takesSpace(entry, undefined) && [entry['sources'] ?? name].flat().includes(name));
  const configured = entryIn(list, 'sources', name);
  const { origin, problem, entry: definition } = configured ?? {};
  const isUnfinished = origin === 'stored' && problem === null && definition?.['space'] === undefined && !isTaken;
  const source = data.value?.find((one) => one.name === name);
  const about = source && (
    <span class="row wide">
      <Copyable text={addressOf(source, access)} what="the URL" />
      {checkText(source)}
      {source.tokenParameter && ', which takes the place of SECRET'}
    </span>
  );
  return (
    <>
      <Heading title={name} parent={['Sources', pathTo('sources')]} about={about}>
        <a class="button" href={eventsPath({ source: name })}>
          View events
        </a>
        {source && list && list.unavailable?.reason !== 'not-local' && (
          <TestEventButton sources={[name]} onSent={showEvent} />
        )}
        {source && list?.available && (
          <a class="button" href={pathTo('setup', 'subscriptions', { source: name })}>
            <Icon name="plus" />
            Add a subscription
          </a>
        )}
      </Heading>
      <EntryProblem {...setup} />
      {isUnfinished && (
        <Notice tone="info">
          No subscription of yours takes its events yet. <a href={connectPath(name)}>Connect your handler</a>
        </Notice>
      )}
      <Loaded data={data}>
        {() =>
          source === undefined ? (
            <>
              <OtherSpace kind="source" name={name} definition={definition} />
              {configured && <EntryCard {...setup} />}
            </>
          ) : (
            <>
              {hasKept(source) && <RejectedCard {...source} title="Recover rejected webhooks" />}
              <LossNotices {...source} />
              {configured?.entry['dedupKey'] !== undefined && <MissingKeyOfSource source={configured} />}
              <Figures source={source}>
                <RejectedFigure {...source} />
                <Retention {...source} />
              </Figures>
              {source.lastEventAt === null && source.lastRejection === null ? (
                <p class="muted">If a webhook is missing, check that its sender has exactly the URL above.</p>
              ) : (
                <Incoming title="Webhooks" of={client.source(name)} query={route.query} />
              )}
              <Rejections of={client.source(name)} title="Rejected requests" />
              <EntryCard {...setup} />
              <Checks name={name} />
            </>
          )
        }
      </Loaded>
    </>
  );
}

type SenderProps = { readonly title: string; readonly of: Pick<Source, 'traffic' | 'rejections'> };

function Incoming({ title, of: source, query }: SenderProps & { readonly query: URLSearchParams }) {
  const traffic = useTraffic(query, CURVES, (range, signal) => source.traffic(range, { signal }));
  return <TrafficCard title={title} traffic={traffic} />;
}

export function Figures({ source, children }: { readonly source: SenderState; readonly children: ComponentChildren }) {
  const { name, lastEventAt, expectEverySeconds, lastHour, savedPerMinute } = source;
  return (
    <div class="figures">
      <Figure
        label="Last event"
        value={lastEventAt === null ? 'None recorded' : <Ago at={lastEventAt} />}
        note={expectEverySeconds === null ? '' : `expected every ${duration(expectEverySeconds * 1_000)}`}
        tone={isQuiet(source) ? 'warn' : 'plain'}
        href={eventsPath({ source: name })}
      />
      <Figure
        label="Saved"
        value={number(lastHour.saved)}
        note={`in the last hour${savedPerMinute?.peak > 0 ? `, up to ${rate(savedPerMinute.peak)}` : ''}`}
        href={lastHourPath(source)}
      />
      <Figure label="Duplicates" value={number(lastHour.duplicate)} note="recognised, not saved again" />
      {children}
    </div>
  );
}

function RejectedFigure(source: SenderState) {
  const { lastHour, savedLateLastHour = 0 } = source;
  return (
    <Figure
      label="Rejected"
      value={number(lastHour.rejected)}
      note={`in the last hour${savedLateLastHour > 0 ? `; ${number(savedLateLastHour)} saved later` : ''}`}
      tone={unsavedOf(source) > 0 ? 'bad' : 'plain'}
    />
  );
}

function Retention(source: SenderState) {
  const kept = retentionOf(source);
  if (kept === null) return null;
  const { nextErasureAt = null, contentSeconds = null } = source.retention ?? {};
  const next =
    nextErasureAt === null ? 'no erasure is scheduled' : ['next erasure ', <Ago key="at" at={nextErasureAt} />];
  const ofService = contentSeconds === null ? '' : 'as for all sources';
  return <Figure label="Events kept" value={kept.period} note={kept.isOwn ? next : ofService} />;
}

const LossNotices = ({ problems }: SourceState) =>
  problems.filter(isLossOfSource).map((problem) => (
    <Notice key={problem.text} tone={toneOf(problem)}>
      {problem.text}
    </Notice>
  ));

export function Rejections({ title, of: source }: SenderProps) {
  const data = useData(title, (signal) => source.rejections({ signal }), 2 * LIVE_MS);
  const [limit, setLimit] = useState(SHOWN_REJECTIONS);
  if (!data.value?.length) return null;
  return (
    <Card title={title} note="newest first">
      <Loaded data={data}>
        {(rejections) => (
          <>
            {rejections.slice(0, limit).map((rejection) => (
              <RejectionRow key={`${rejection.at} ${rejection.requestId}`} rejection={rejection} />
            ))}
            {rejections.length > limit && (
              <p class="card-foot">
                <button class="button" onClick={() => setLimit(Infinity)}>
                  Show all {rejections.length}
                </button>
              </p>
            )}
          </>
        )}
      </Loaded>
    </Card>
  );
}
