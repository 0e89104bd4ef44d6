// The metrics that only push workers have.
import { type CommonLabels, createCommonMetrics } from '../observability/common-metrics.ts';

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
  };
}
