// The traffic of sources comes from the metrics.
import { expect, test } from 'vitest';
import type { CounterBatch } from '../../../src/features/history/store.ts';
import { createMetrics } from '../../../src/lib/observability/metrics.ts';
import { openRecorder } from '../../../src/app/open-recorder.ts';
import { NO_HISTORY } from '../../support/no-history.ts';
import { sourcesIn } from '../../support/sources.ts';
import { METRIC_LABELS } from '../../support/test-app.ts';

test('invalid and failed webhooks count as rejected, in the space of their source, up to the shutdown', async () => {
  const written: CounterBatch['counts'][number][] = [];
  const store = { ...NO_HISTORY, addCounters: async ({ counts }: CounterBatch) => void written.push(...counts) };
  const metrics = createMetrics({ ...METRIC_LABELS, pendingSaves: () => 0 });
  const sources = sourcesIn(JSON.stringify({ sources: { shop: { verify: 'none', space: 'acme' } } }));
  const { close } = openRecorder(store, metrics, () => sources);
  for (const [i, outcome] of (['saved', 'duplicate', 'invalid', 'failed'] as const).entries()) {
    for (const source of ['shop', 'removed']) metrics.sourceWebhooks.inc({ source, outcome }, 2 ** i);
  }
  await close();
  expect(written).toEqual([{ series: { kind: 'source', name: 'acme/shop' }, counts: [1, 2, 12], isEvent: false }]);
});
