// The plot of a subscription or source, with a choice of its range.
import type { Traffic, TrafficRange } from '../../../client/index.ts';
import { duration } from '../format.ts';
import { go } from '../router.ts';
import { SLOW_MS, useData } from '../use-data.ts';
import { Choice } from './actions.tsx';
import { Loaded } from './loaded.tsx';
import { Card } from './parts.tsx';
import { Plot } from './plot.tsx';

const RANGES = [
  ['hour', 'Hour'],
  ['day', 'Day'],
  ['week', 'Week'],
] as const;

const choose = (range: TrafficRange): void => go(`${location.pathname}?range=${range}`, 'replace');

type Props<Count extends string> = {
  readonly title: string;
  readonly query: URLSearchParams;
  readonly load: (range: TrafficRange, signal: AbortSignal) => Promise<Traffic<Count>>;
  readonly curves: readonly (readonly [count: Count, label: string, colour: string])[];
};

export function TrafficCard<Count extends string>({ title, query, load, curves }: Props<Count>) {
  const range = RANGES.find(([name]) => name === query.get('range'))?.[0] ?? 'hour';
  const data = useData(range, (signal) => load(range, signal), SLOW_MS);
  return (
    <Card
      title={title}
      note={data.value && `per ${data.value.stepSeconds === 60 ? 'minute' : duration(data.value.stepSeconds * 1_000)}`}
      actions={<Choice label="Range" options={RANGES} value={range} onChange={choose} />}
    >
      <Loaded data={data}>
        {({ stepSeconds, points }) => (
          <Plot
            kind="bars"
            fromMs={Date.parse(points[0]?.at ?? '')}
            stepMs={stepSeconds * 1_000}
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
