// How the day went: what came in and went out, what failed, and how long posts and handlers took.
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import type {
  ClientState,
  ServiceTraffic,
  SourceState,
  SubscriptionState,
  TrafficRange,
} from '../../../client/index.ts';
import { isFaultOfClient } from '../../../src/features/status/client-problems.ts';
import { minuteAgo } from '../events/filters.tsx';
import { counted, minuteText, sentence } from '../format.ts';
import { eventsPath, pathTo } from '../router.ts';
import { messageOf, useSession } from '../session.ts';
import { reasonText } from '../sources/source-texts.ts';
import { clientPath, clientTitle } from '../sources/use-clients.ts';
import { FailureRow, FailuresCard, sizeOf } from '../subscriptions/failures.tsx';
import { Badge, Card, Empty, Loading } from '../ui/parts.tsx';
import { type Curve, Plot } from '../ui/plot.tsx';
import { PERIODS, RangeChoice } from '../ui/traffic.tsx';
import { SLOW_MS, useData } from '../use-data.ts';
import { byHour } from './by-hour.ts';
import { hasPostTimes, PostTimesCard } from './post-times.tsx';
import { ResponseTimesCard, slowestIn } from './response-times.tsx';

type Props = {
  readonly subscriptions: readonly SubscriptionState[];
  readonly sources: readonly SourceState[];
  readonly clients: readonly ClientState[];
  /** What needs attention. */
  readonly children: ComponentChildren;
};

export function Day({ subscriptions, sources, clients, children }: Props) {
  const { client } = useSession();
  const [range, setRange] = useState<TrafficRange>('day');
  const { value: traffic, error } = useData(range, (signal) => client.traffic(range, { signal }), SLOW_MS);
  const slowest = traffic === undefined ? [] : slowestIn(traffic, subscriptions);
  const failures = traffic === undefined ? [] : failuresIn(traffic, { sources, clients }, range);
  const isTimed = traffic !== undefined && hasPostTimes(traffic);
  return (
    <div class="day">
      <div class="stack">
        <Card
          title={PERIODS[range]}
          note="events in, attempts out"
          actions={<RangeChoice value={range} onChange={setRange} />}
        >
          <div class="plot-place">
            {traffic ? <TrafficPlot traffic={traffic} range={range} /> : error === null && <Loading />}
            {error !== null && <p class="card-foot muted">These counts cannot be loaded now. {messageOf(error)}</p>}
          </div>
        </Card>
        {children}
      </div>
      {(isTimed || slowest.length + failures.length > 0) && (
        <div class="stack">
          {slowest.length > 0 && <ResponseTimesCard pushes={slowest} range={range} />}
          {isTimed && <PostTimesCard {...traffic} />}
          <FailuresCard note="including those that a retry has fixed" rows={failures} />
        </div>
      )}
    </div>
  );
}

type Point = ServiceTraffic['points'][number];

const failedIn = ({ posts }: Point): number => posts.failed;

function TrafficPlot({ traffic, range }: { readonly traffic: ServiceTraffic; readonly range: TrafficRange }) {
  const { points, stepSeconds } = traffic;
  const startMs = Date.parse(points[0]?.at ?? '');
  const { fromMs, stepMs, valuesOf } =
    range === 'day'
      ? byHour(points)
      : {
          fromMs: startMs,
          stepMs: 1_000 * stepSeconds,
          valuesOf: (count: (point: Point) => number) => points.map(count),
        };
  const curve = (
    label: string,
    colour: string,
    side: 'left' | 'right',
    href: string,
    count: (point: Point) => number,
  ) => ({ label, colour, side, href, values: valuesOf(count) }) satisfies Curve;
  const events = eventsPath({ since: minuteAgo(Date.now() - startMs) });
  const failedPosts = curve('Failed posts', 'bad', 'left', pathTo('sources'), failedIn);
  const curves = [
    curve('Received', 'plot-main', 'left', events, ({ saved, duplicate }) => saved + duplicate),
    curve('Rejected', 'plot-warn', 'left', pathTo('sources'), (point) => point.rejected - failedIn(point)),
    ...(points.some(failedIn) ? [failedPosts] : []),
    curve('Delivered', 'plot-good', 'right', pathTo('subscriptions'), ({ delivered }) => delivered),
    curve('Failed', 'plot-bad', 'right', pathTo('subscriptions'), ({ failed }) => failed),
  ];
  if (curves.some(({ values }) => values.some((value) => value > 0)))
    return <Plot kind="bars" fromMs={fromMs} stepMs={stepMs} curves={curves} />;
  return (
    <Empty title="No events or deliveries in this period">
      <p>
        They appear here when a <a href={pathTo('sources')}>source</a> gets a webhook, a program posts an event, or a{' '}
        <a href={pathTo('subscriptions')}>subscription</a> delivers an event.
      </p>
    </Empty>
  );
}

/** Any stranger can cause rejections, so they come after the failures of handlers. */
function failuresIn(traffic: ServiceTraffic, states: Pick<Props, 'sources' | 'clients'>, range: TrafficRange) {
  const attempts = traffic.subscriptions
    .flatMap(({ name, failures }) => failures.map((failure) => ({ name, failure })))
    .toSorted((a, b) => sizeOf(b.failure) - sizeOf(a.failure))
    .map(({ name, failure }) => (
      <FailureRow key={`${name} ${failure.cause} ${failure.status}`} subscription={name} failure={failure} isNamed />
    ));
  const totals = [
    ...traffic.sources.map(({ name, rejected }) => ({ name, count: rejected, label: 'Rejected' as const })),
    ...traffic.clients.flatMap(({ name, rejected, failed }) => [
      { name, count: failed, label: 'Failed' as const },
      { name, count: rejected - failed, label: 'Invalid' as const },
    ]),
  ];
  const rejections = totals
    .filter(({ count }) => count > 0)
    .toSorted((a, b) => b.count - a.count)
    .map(({ name, count, label }) => {
      const kind = label === 'Rejected' ? 'sources' : 'clients';
      const last = states[kind].find((one) => one.name === name)?.lastRejection;
      return (
        <a
          key={`${label} ${name}`}
          class="entry failure"
          href={kind === 'clients' ? clientPath(name, { range }) : pathTo(kind, name, { range })}
        >
          <div class="row">
            <b>{clientTitle(name)}</b>
            <Badge tone={label === 'Failed' ? 'bad' : 'warn'}>{label}</Badge>
            <span>
              {counted(count, kind === 'clients' ? 'post' : 'request')}
              {label === 'Failed' && ' that the service could not take'}
            </span>
            {last && (kind === 'sources' || isFaultOfClient(last) === (label === 'Invalid')) && (
              <span class="muted" title={sentence(last.detail)}>
                last at {minuteText(Date.parse(last.at), Date.now())}: {reasonText(last)}
              </span>
            )}
          </div>
        </a>
      );
    });
  return [...attempts, ...rejections];
}
