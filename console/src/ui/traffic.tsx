// The plot of a subscription or source, with a choice of its range.
import type { Traffic, TrafficRange } from '../../../client/index.ts';
import { clock, duration } from '../format.ts';
import { go } from '../router.ts';
import { SLOW_MS, useData } from '../use-data.ts';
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

const choose = (range: TrafficRange): void => go(`${location.pathname}?range=${range}`, 'replace');

const minuteText = (ms: number): string => clock(ms, Date.now()).replace(/:00$/, '');

type Props<Count extends string> = {
  readonly title: string;
  readonly query: URLSearchParams;
  readonly load: (range: TrafficRange, signal: AbortSignal) => Promise<Traffic<Count>>;
  readonly curves: readonly (readonly [count: Count, label: string, colour: string])[];
};

export function TrafficCard<Count extends string>({ title, query, load, curves }: Props<Count>) {
  const range = RANGES.find(([name]) => name === query.get('range'))?.[0] ?? 'hour';
  const data = useData(range, (signal) => load(range, signal), SLOW_MS);
  const all = data.value?.points ?? [];
  const points = fitRange(all, (point) => curves.every(([count]) => point[count] === 0));
  const fromMs = Date.parse(points[0]?.at ?? '');
  const stepMs = (data.value?.stepSeconds ?? 0) * 1_000;
  const step = stepMs === 60_000 ? 'minute' : duration(stepMs);
  const start = points.length < all.length ? `; none in the last ${range} before ${minuteText(fromMs)}` : '';
  if (data.value === undefined && data.error !== null) return <Loaded data={data}>{() => null}</Loaded>;
  return (
    <Card
      title={title}
      note={data.value && `per ${step}${start}`}
      actions={<Choice label="Range" options={RANGES} value={range} onChange={choose} />}
    >
      <Loaded data={data}>
        {() => (
          <Plot
            kind="bars"
            fromMs={fromMs}
            stepMs={stepMs}
            curves={curves.map(([count, label, colour]) => ({
              label,
              colour,
              values: points.map((one) => one[count]),
            }))}
          />
        )}
      </Loaded>
    </Card>
  );
}
