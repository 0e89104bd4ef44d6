// The metrics that only push workers have.
import { type CommonLabels, createCommonMetrics } from '../lib/observability/common-metrics.ts';

/** Fine from half a second to the default timeout of 15 s, and up to the longest one. */
const SECONDS = [
  0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 0.75, 1, 1.5, 2, 2.5, 3.5, 5, 7.5, 10, 12.5, 15, 20, 30, 45, 60, 120, 300,
];
const OUTCOMES = ['delivered', 'limited', 'failed'];

export type PushMetrics = ReturnType<typeof createPushMetrics>;

export function createPushMetrics(labels: CommonLabels) {
  const common = createCommonMetrics(labels);
  const { set } = common;
  return {
    ...common,
    fileInvalid: set.gauge<'file'>(
      'file_invalid',
      '1 while a changed file is invalid and its previous version stays in use.',
      { file: ['SUBSCRIPTIONS_FILE'] },
    ),
    attempts: set.counter('push_attempts_total', 'Items posted to endpoints, by subscription and outcome.', {
      subscription: [],
      outcome: [],
    }),
    duration: set.histogram(
      'push_duration_seconds',
      'Response times of endpoints, by subscription. Timeouts count, and failed connections do not.',
      { subscription: [] },
      SECONDS,
    ),
    slowResponses: set.counter(
      'push_slow_responses_total',
      'Responses that took over two thirds of "timeoutSeconds", and timeouts.',
      { subscription: [] },
    ),
    timeout: set.gauge('push_timeout_seconds', 'The "timeoutSeconds" of each push.', { subscription: [] }),
  };
}

/** Without a 0, rate() would miss the first failures after each start. It resets the response times, so call it once. */
export function startSeries({ attempts, duration, slowResponses }: PushMetrics, subscription: string): void {
  for (const outcome of OUTCOMES) attempts.inc({ subscription, outcome }, 0);
  slowResponses.inc({ subscription }, 0);
  duration.zero({ subscription });
}

export function removeSeries({ attempts, duration, slowResponses }: PushMetrics, subscription: string): void {
  for (const outcome of OUTCOMES) attempts.remove({ subscription, outcome });
  for (const metric of [duration, slowResponses]) metric.remove({ subscription });
}
