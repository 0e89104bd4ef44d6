// Alerts and dashboards of earlier releases get the values of today's series.
import { expect, test } from 'vitest';
import { withLegacyLabels, withLegacyNames } from '../../../src/observability/legacy-metrics.ts';
import { readSeries } from '../../support/metrics-text.ts';
import { recordedReporting } from '../../support/reporting.ts';

test('former names and labels have the current values, and copies can be told from their originals', async () => {
  const { metrics } = recordedReporting();
  metrics.set.counter('keeper_polls_total', 'Polls.').inc(23);
  metrics.fileInvalid.set({ file: 'API_KEYS_FILE' }, 1);
  metrics.itemSaves.inc({ outcome: 'busy', mode: 'single' }, 2);
  metrics.itemSaves.inc({ outcome: 'key_reused', mode: 'single' }, 3);
  metrics.httpAuthentications.inc({ outcome: 'rejected' }, 4);
  metrics.contentLockAcquire.observe({ outcome: 'busy' }, 5);
  metrics.itemSaveDuration.observe({ outcome: 'busy' }, 6);
  const series = readSeries(withLegacyLabels(withLegacyNames(await metrics.registry.metrics())));
  expect(Object.fromEntries(series)).toMatchObject({
    keeper_looks_total: 23,
    api_key_reload_failures_total: 1,
    'item_saves_total{outcome="busy",mode="single"}': 2,
    'item_saves_total{outcome="in_progress",mode="single",former="true"}': 2,
    'item_saves_total{outcome="rejected",mode="single",former="true"}': 3,
    'http_authentications_total{outcome="refused",former="true"}': 4,
    'content_lock_acquire_seconds_sum{outcome="contended",former="true"}': 5,
    'item_save_duration_seconds_sum{outcome="in_progress",former="true"}': 6,
    content_lock_release_failures_total: 0,
  });
});

test('a process gets no former names for metrics that it does not have', () => {
  expect(withLegacyNames('up 1\n')).toBe('up 1\n');
});
