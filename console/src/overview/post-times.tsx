// How long programs wait for the responses to their posts, in the overview.
import type { ServiceTraffic } from '../../../client/index.ts';
import { Card } from '../ui/parts.tsx';
import { Plot } from '../ui/plot.tsx';

export const hasPostTimes = ({ points }: ServiceTraffic): boolean => points.some(({ posts }) => posts.p95Ms !== null);

export function PostTimesCard({ points, stepSeconds }: ServiceTraffic) {
  const curves = [
    { label: 'Median', colour: 'plot-main', values: points.map(({ posts }) => posts.medianMs) },
    { label: 'p95', colour: 'plot-warn', values: points.map(({ posts }) => posts.p95Ms) },
  ];
  return (
    <Card title="Latency of posts" note="single posts and JSON batches">
      <div class="plot-place">
        <Plot kind="times" fromMs={Date.parse(points[0]?.at ?? '')} stepMs={1_000 * stepSeconds} curves={curves} />
      </div>
    </Card>
  );
}
