// Metrics and a logger whose output a test can read.
import { createLogger } from '../../src/lib/observability/logger.ts';
import { createMetrics, type MetricLabels } from '../../src/lib/observability/metrics.ts';
import { readSeries } from './metrics-text.ts';
import { type LogLine, METRIC_LABELS } from './test-app.ts';

export function recordedReporting(labels: Partial<MetricLabels> = {}) {
  const metrics = createMetrics({ ...METRIC_LABELS, pendingSaves: () => 0, ...labels });
  const lines: LogLine[] = [];
  const logger = createLogger('info', { write: (line) => void lines.push(JSON.parse(line) as LogLine) });
  /** The series whose name and labels contain this text. */
  const series = async (text: string): Promise<Record<string, number>> =>
    Object.fromEntries([...readSeries(await metrics.registry.metrics())].filter(([name]) => name.includes(text)));
  return { metrics, logger, lines, series };
}
