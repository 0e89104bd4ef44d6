// The state of everything: the day, what needs attention, and then the service itself.
import type { ComponentChildren } from 'preact';
import { useContext, useEffect, useState } from 'preact/hooks';
import type { ClientState, OpenProblem, SourceState, SubscriptionState } from '../../../client/index.ts';
import type { Snapshot } from '../../../src/features/status/report.ts';
import { duration, number, sum } from '../format.ts';
import { rooted } from '../root.ts';
import { eventsPath } from '../router.ts';
import { useSession } from '../session.ts';
import { NoticesInvitation } from '../setup/notices-view.tsx';
import { useClients } from '../sources/use-clients.ts';
import { type Backlog, backlogsElsewhere, BacklogTable, isSetUp } from '../subscriptions/backlog.tsx';
import { HasLinks, Help } from '../ui/help.tsx';
import { sectionFor } from '../../../src/features/status/manual-links.ts';
import { Icon } from '../ui/icon.tsx';
import { Loaded } from '../ui/loaded.tsx';
import { Badge, Card, Figure, Heading, Loading, Notice } from '../ui/parts.tsx';
import { useNow } from '../ui/time.tsx';
import { LIVE_MS, useData } from '../use-data.ts';
import { Day } from './day.tsx';
import { isRedisDown, NoHoldingNote, OutageNotice, outageIn } from './holding.tsx';
import { problemsOf, toneOf } from './problems.ts';
import {
  BackupFigure,
  InstancesCard,
  RatesCard,
  RedisCard,
  SourceCountsCard,
  StorageFigures,
} from './service-cards.tsx';
import { ONLY_FOR_OPERATORS, useStatus } from './use-status.ts';

const STALE_MS = 3_000;
const RECONNECT_MS = 2_000;
const PROBLEMS_ON_PHONE = 2;

/** What the API key may see. The parts load apart: the status also comes while Redis is away. */
export function OverviewView() {
  const { client, access } = useSession();
  const status = useStatus();
  const subscriptions = useData('subscriptions', (signal) => client.subscriptions({ signal }), LIVE_MS);
  const sources = useData('sources', (signal) => client.sources({ signal }), LIVE_MS);
  const clients = useClients().value?.clients;
  const error = subscriptions.error ?? sources.error ?? status.error;
  const lacksRedis = isRedisDown(error);
  const snapshot = status.value ?? null;
  const backlogs: readonly Backlog[] | undefined =
    subscriptions.value ?? (error === null ? undefined : snapshot?.subscriptions);
  return (
    <>
      <Heading title="Overview">
        <NoticesInvitation />
      </Heading>
      <OutageNotice snapshot={snapshot} lacksRedis={lacksRedis} />
      <Loaded data={{ value: backlogs, error }} isExplained={lacksRedis}>
        {(loaded) => (
          <Overview
            snapshot={snapshot}
            backlogs={loaded}
            subscriptions={subscriptions.value ?? null}
            sources={sources.value ?? null}
            clients={clients}
            lacksRedis={lacksRedis}
            isLimited={!access.may.watch}
            isLoadingStatus={access.may.watch && status.value === undefined && status.error === null}
            isKnown={
              error === null && sources.value !== undefined && clients !== undefined && status.value !== undefined
            }
          />
        )}
      </Loaded>
      {!access.may.watch && <p class="muted">{ONLY_FOR_OPERATORS}</p>}
    </>
  );
}

/** `/status`, which needs no API key. */
export function StatusView() {
  const [last, setLast] = useState<{ snapshot: Snapshot; atMs: number } | null>(null);
  useEffect(() => watchStatus((snapshot) => setLast({ snapshot, atMs: Date.now() })), []);
  const silentMs = useNow() - (last?.atMs ?? 0);
  const isLive = silentMs <= STALE_MS;
  const text = last === null ? 'connecting' : isLive ? 'live' : `no data for ${duration(silentMs)}`;
  const badge = (
    <span role="status">
      <Badge tone={last === null ? 'plain' : isLive ? 'good' : 'bad'}>{text}</Badge>
    </span>
  );
  return (
    <>
      <Heading title="Overview" badge={badge} />
      <OutageNotice snapshot={last?.snapshot} />
      {last === null ? (
        <Loading />
      ) : (
        <Overview snapshot={last.snapshot} backlogs={last.snapshot.subscriptions} sources={null} isKnown={isLive} />
      )}
    </>
  );
}

/** An instance without API keys opens no session before it has reached Redis. Its status page may work all the same. */
export function HeldWithoutSession() {
  const [snapshot, setSnapshot] = useState<Snapshot>();
  useEffect(() => watchStatus(setSnapshot), []);
  return (
    <>
      <OutageNotice snapshot={snapshot} />
      <p class="muted">
        The console opens when an instance can use Redis. The <a href={rooted('/status')}>status page</a> works without
        it.
      </p>
    </>
  );
}

/** Returns the function that ends it. */
function watchStatus(onSnapshot: (snapshot: Snapshot) => void): () => void {
  let events: EventSource;
  let timer: ReturnType<typeof setTimeout>;
  function connect(): void {
    events = new EventSource(rooted('/status/events'));
    events.addEventListener('message', ({ data }) => onSnapshot(JSON.parse(data as string) as Snapshot));
    events.addEventListener('error', () => {
      // The browser reconnects after a broken connection, but not after an error response.
      if (events.readyState === EventSource.CLOSED) timer = setTimeout(connect, RECONNECT_MS);
    });
  }
  connect();
  return () => {
    clearTimeout(timer);
    events.close();
  };
}

type Props = {
  readonly snapshot: Snapshot | null;
  readonly backlogs: readonly Backlog[];
  readonly subscriptions?: readonly SubscriptionState[] | null;
  readonly sources: readonly SourceState[] | null;
  readonly clients?: readonly ClientState[] | undefined;
  /** All is loaded and fresh. Only then does the absence of problems mean anything. */
  readonly isKnown: boolean;
  /** The first status takes a second or two, because the instance waits for the reports of the others. */
  readonly isLoadingStatus?: boolean;
  readonly lacksRedis?: boolean;
  /** The API key does not get the status, which has all problems. */
  readonly isLimited?: boolean;
};

function Overview(props: Props) {
  const { snapshot, backlogs, subscriptions = null, sources, isKnown, isLoadingStatus, lacksRedis = false } = props;
  const hasBanner = outageIn(snapshot) !== undefined || (snapshot?.holding?.webhooks ?? 0) > 0;
  const problems = problemsOf(snapshot, subscriptions, sources, props.clients);
  const elsewhere = backlogsElsewhere(snapshot, backlogs);
  const total = (state: 'parked' | 'waiting', label: string, note: string, tone: 'bad' | 'warn') => {
    const countIn = (some: readonly Backlog[]) => sum(some.filter(isSetUp).map((backlog) => backlog[state]));
    const others = countIn(elsewhere);
    const count = countIn(backlogs) + others;
    return (
      <Figure
        label={label}
        value={lacksRedis && backlogs.length === 0 ? 'unknown' : number(count)}
        note={others > 0 ? `${number(others)} of them in other spaces` : note}
        tone={count > 0 ? tone : 'plain'}
        href={eventsPath({ state })}
      />
    );
  };
  const attention =
    problems.length > 0 ? (
      <Problems problems={problems} />
    ) : (
      isKnown &&
      !hasBanner && <Notice tone="good">No problems{props.isLimited && ' that this API key may see'}.</Notice>
    );
  const withProblems = (backlog: Backlog): Backlog => ({
    ...backlog,
    problems: problems.filter(({ kind, name }) => name === backlog.name && !kind.startsWith('client-')),
  });
  return (
    <>
      {subscriptions === null || lacksRedis ? (
        attention
      ) : (
        <Day subscriptions={subscriptions} sources={sources ?? []} clients={props.clients ?? []}>
          {attention}
        </Day>
      )}
      <div class="figures">
        {total('parked', 'Parked', 'failed, and not retried', 'bad')}
        {total('waiting', 'Waiting', 'for a retry or their turn', 'warn')}
        {snapshot && <StorageFigures {...snapshot} />}
        {snapshot && <BackupFigure {...snapshot} />}
        {isLoadingStatus &&
          ['Events', 'Memory of Redis'].map((label) => <Figure key={label} label={label} value="…" />)}
      </div>
      {snapshot && <RatesCard {...snapshot} />}
      {isLoadingStatus && (
        <Card title="Incoming">
          <div class="plot-place">
            <Loading />
          </div>
        </Card>
      )}
      {/* The console has a page for each of these two, which needs Redis. */}
      {(subscriptions === null || lacksRedis) && backlogs.length > 0 && (
        <Card title="Subscriptions">
          <BacklogTable backlogs={backlogs.map(withProblems)} />
        </Card>
      )}
      {(subscriptions === null || lacksRedis) && snapshot && <SourceCountsCard {...snapshot} />}
      {snapshot && (
        <div class="columns">
          <RedisCard {...snapshot} lacksRedis={lacksRedis} />
          <InstancesCard {...snapshot} />
        </div>
      )}
      <NoHoldingNote snapshot={snapshot} />
    </>
  );
}

const row = (problem: OpenProblem, end?: ComponentChildren) => (
  <>
    <span class={`dot ${toneOf(problem)}`}>
      <Icon name="alert" />
    </span>
    <span>{problem.text}</span>
    {end}
  </>
);

function Problems({ problems }: { readonly problems: readonly OpenProblem[] }) {
  const hasLinks = useContext(HasLinks);
  const [isUnfolded, setUnfolded] = useState(false);
  const shown = isUnfolded ? problems.length : PROBLEMS_ON_PHONE;
  // A link keeps its target when problems come and go. Several problems can have the same one.
  const keyOf = ({ path }: OpenProblem, index: number): string =>
    `${path} ${problems.slice(0, index).filter((one) => one.path === path).length}`;
  return (
    <Card title="Problems">
      <ul class="problems">
        {problems.map((problem, index) => (
          <li key={keyOf(problem, index)} class={index < shown ? undefined : 'further-problem'}>
            {hasLinks ? (
              <a href={rooted(problem.path)}>{row(problem, <Icon name="next" />)}</a>
            ) : (
              <div>{row(problem)}</div>
            )}
            <Help section={sectionFor(problem)} />
          </li>
        ))}
      </ul>
      {problems.length > shown && (
        <p class="card-foot more-problems">
          <button class="button" onClick={() => setUnfolded(true)}>
            Show all {problems.length} problems
          </button>
        </p>
      )}
    </Card>
  );
}
