// The attempts of a subscription over time: how many failed and why, and how long its handler took.
import type { ComponentChildren } from 'preact';
import type { AttemptFigures, SubscriptionState } from '../../../client/index.ts';
import { percentText, responseTimeText } from '../../../src/features/status/attempt-texts.ts';
import { number } from '../format.ts';
import { useSession } from '../session.ts';
import { Badge, Card, Loading } from '../ui/parts.tsx';
import { Plot } from '../ui/plot.tsx';
import { PERIODS, TrafficCard, useTraffic } from '../ui/traffic.tsx';
import { FailureRow, FailuresCard } from './failures.tsx';
import { slowdownOf } from './slowdown.ts';

const CURVES = [
  ['delivered', 'Delivered', 'plot-good'],
  ['failed', 'Failed', 'plot-bad'],
] as const;
const FIGURES = { hour: 'lastHour', day: 'lastDay', week: 'lastWeek' } as const;

type Props = {
  readonly state: SubscriptionState;
  readonly query: URLSearchParams;
  /** Between the plots and the past failures. */
  readonly children: ComponentChildren;
};

export function Attempts({ state, query, children }: Props) {
  const subscription = useSession().client.subscription(state.name);
  const traffic = useTraffic(query, CURVES, (range, signal) => subscription.traffic(range, { signal }));
  const { name, done, lastFailure, lastWeek, setup } = state;
  const { range, points, fromMs, stepMs } = traffic;
  const hasAttempts = done !== 0 || lastFailure !== null || (lastWeek?.failed ?? 0) > 0;
  const hasTimes = typeof lastWeek?.medianMs === 'number';
  const slowdown = slowdownOf(state);
  const times = [
    { label: 'Median', colour: 'plot-main', values: points.map(({ medianMs }) => medianMs) },
    { label: 'p95', colour: 'plot-warn', values: points.map(({ p95Ms }) => p95Ms) },
  ];
  const timeout = setup?.push ? { label: 'Timeout', value: 1_000 * setup.push.timeoutSeconds } : undefined;
  return (
    <>
      {hasAttempts && (
        <div class={hasTimes ? 'columns even' : undefined}>
          <TrafficCard title="Attempts" traffic={traffic}>
            <Periods state={state} rows={COUNT_ROWS} />
          </TrafficCard>
          {hasTimes && (
            <Card
              title="Response time"
              note={
                slowdown === null ? 'p95: 95% of the attempts took no longer' : <Badge tone="warn">{slowdown}</Badge>
              }
            >
              <div class="plot-place">
                {traffic.data.value === undefined ? (
                  <Loading />
                ) : (
                  <Plot kind="times" fromMs={fromMs} stepMs={stepMs} curves={times} limit={timeout} />
                )}
              </div>
              <Periods state={state} rows={TIME_ROWS} />
            </Card>
          )}
        </div>
      )}
      {children}
      <FailuresCard
        note={`${PERIODS[range].toLowerCase()}, including those that a retry has fixed`}
        rows={(state[FIGURES[range]]?.failures ?? []).map((failure) => (
          <FailureRow key={`${failure.cause} ${failure.status}`} subscription={name} failure={failure} />
        ))}
      />
    </>
  );
}

type Row = readonly [title: string, textOf: (figures: AttemptFigures) => string];

const timeText = (ms: number | null): string => (ms === null ? '–' : responseTimeText(ms));
const COUNT_ROWS: readonly Row[] = [
  ['Attempts', ({ delivered, failed }) => number(delivered + failed)],
  ['Failure rate', ({ failureRate }) => (failureRate === null ? '–' : percentText(failureRate))],
];
const TIME_ROWS: readonly Row[] = [
  ['Median', ({ medianMs }) => timeText(medianMs)],
  ['p95', ({ p95Ms }) => timeText(p95Ms)],
];

function Periods({ state, rows }: { readonly state: SubscriptionState; readonly rows: readonly Row[] }) {
  const { lastHour, lastDay, lastWeek } = state;
  if (!lastHour || !lastDay || !lastWeek) return null;
  return (
    <table class="periods">
      <thead>
        <tr>
          <td />
          {['Last hour', '24 hours', '7 days'].map((period) => (
            <th key={period} scope="col" class="number">
              {period}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {rows.map(([title, textOf]) => (
          <tr key={title}>
            <th scope="row">{title}</th>
            {[lastHour, lastDay, lastWeek].map((figures, column) => (
              <td key={column} class="number">
                {textOf(figures)}
              </td>
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  );
}
