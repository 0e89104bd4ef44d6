// The plot of a subscription or source, with a choice of its range.
import type { ComponentChildren } from 'preact';
import type { Traffic, TrafficRange } from '../../../client/index.ts';
import { duration, minuteText } from '../format.ts';
import { go, queryOf } from '../router.ts';
import { type Data, SLOW_MS, useData } from '../use-data.ts';
import { Choice } from './actions.tsx';
import { fitRange } from './fit-range.ts';
import { Loaded } from './loaded.tsx';
import { Card } from './parts.tsx';
import { Plot } from './plot.tsx';

const RANGES = [
  ['hour', 'Hour'],
  ['day', 'Day'],
  ['week', 'Week'],
] as const;
export const PERIODS = { hour: 'Last hour', day: 'Last 24 hours', week: 'Last 7 days' } as const;
/** The steps of a day that are all within the last hour. */
const STEPS_OF_HOUR = 4;

type ChoiceProps = { readonly value: TrafficRange; readonly onChange: (range: TrafficRange) => void };
export const RangeChoice = (props: ChoiceProps) => <Choice label="Range" options={RANGES} {...props} />;

const choose = (range: TrafficRange): void => go(location.pathname + queryOf({ range }), 'replace');

/** Whether the hour shows all that this day has. */
const fitsInHour = <Point,>(day: readonly Point[], isEmpty: (point: Point) => boolean): boolean =>
  day.slice(0, -STEPS_OF_HOUR).every(isEmpty);

/** Without a range in the address, it loads the day, or the hour if nothing happened before that. */
export function useTraffic<Count extends string, More>(
  query: URLSearchParams,
  counts: readonly (readonly [count: Count, label: string, colour: string])[],
  load: (range: TrafficRange, signal: AbortSignal) => Promise<Traffic<Count, More>>,
) {
  const chosen = RANGES.find(([name]) => name === query.get('range'))?.[0];
  const isEmpty = (point: Readonly<Record<Count, number>>): boolean => counts.every(([count]) => point[count] === 0);
  async function loadFitting(signal: AbortSignal) {
    const first = { range: chosen ?? 'day', ...(await load(chosen ?? 'day', signal)) };
    const isNew = chosen === undefined && fitsInHour(first.points, isEmpty);
    return isNew ? { range: 'hour' as const, ...(await load('hour', signal)) } : first;
  }
  const data = useData(chosen ?? '', loadFitting, SLOW_MS);
  const { range = chosen ?? 'day', stepSeconds = 0, points: all = [] } = data.value ?? {};
  const points = fitRange(all, isEmpty);
  const [fromMs, stepMs] = [Date.parse(points[0]?.at ?? ''), stepSeconds * 1_000];
  const start =
    points.length < all.length ? `; none in the last ${range} before ${minuteText(fromMs, Date.now())}` : '';
  return {
    data,
    range,
    points,
    fromMs,
    stepMs,
    note: data.value && `per ${stepMs === 60_000 ? 'minute' : duration(stepMs)}${start}`,
    curves: counts.map(([count, label, colour]) => ({
      label,
      colour,
      values: points.map((one): number => one[count]),
    })),
  };
}

type Props = {
  readonly title: string;
  readonly traffic: Omit<ReturnType<typeof useTraffic>, 'data' | 'points'> & { readonly data: Data<unknown> };
  /** Below the plot. */
  readonly children?: ComponentChildren;
};

export function TrafficCard({ title, traffic: { data, range, note, fromMs, stepMs, curves }, children }: Props) {
  if (data.value === undefined && data.error !== null) return <Loaded data={data}>{() => null}</Loaded>;
  return (
    <Card title={title} note={note} actions={<RangeChoice value={range} onChange={choose} />}>
      <div class="plot-place">
        <Loaded data={data}>{() => <Plot kind="bars" fromMs={fromMs} stepMs={stepMs} curves={curves} />}</Loaded>
      </div>
      {children}
    </Card>
  );
}
