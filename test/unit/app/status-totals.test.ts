// The totals of the status page come from the metrics.
import { expect, test } from 'vitest';
import { createMetrics } from '../../../src/lib/observability/metrics.ts';
import { fileProblems, saveTotals, sourceTotals } from '../../../src/app/status-totals.ts';
import { METRIC_LABELS } from '../../support/test-app.ts';

const newMetrics = () => createMetrics({ ...METRIC_LABELS, pendingSaves: () => 0 });

test('every outcome of a save is in one of the totals, for all modes', async () => {
  const metrics = newMetrics();
  const outcomes = ['saved', 'replayed', 'duplicate', 'busy', 'key_reused', 'invalid', 'failed'] as const;
  for (const [i, outcome] of outcomes.entries()) metrics.itemSaves.inc({ outcome, mode: 'single' }, 2 ** i);
  metrics.itemSaves.inc({ outcome: 'saved', mode: 'stream' }, 1_000);
  expect(await saveTotals(metrics)).toEqual({ saved: 1_001, replayed: 2, duplicate: 4, invalid: 48, failed: 72 });
});

test('each source has its own totals, and its times in milliseconds', async () => {
  const metrics = newMetrics();
  for (const source of ['shop', 'chat']) metrics.sourceWebhooks.inc({ source, outcome: 'saved' }, 2);
  metrics.sourceWebhooks.inc({ source: 'shop', outcome: 'invalid' });
  metrics.sourceLastWebhook.set({ source: 'shop' }, 5);
  metrics.sourceLastWebhook.set({ source: 'chat' }, 7);
  metrics.sourceExpected.set({ source: 'chat' }, 60);
  expect(await sourceTotals(metrics)).toEqual([
    { name: 'shop', saved: 2, duplicate: 0, invalid: 1, failed: 0 },
    { name: 'chat', saved: 2, duplicate: 0, invalid: 0, failed: 0, lastAt: 7_000, expectEveryMs: 60_000 },
  ]);
});

test('only the files that are invalid are named', async () => {
  const metrics = newMetrics();
  metrics.fileInvalid.set({ file: 'SOURCES_FILE' }, 1);
  expect(await fileProblems(metrics)).toEqual([
    { kind: 'setup', name: 'SOURCES_FILE', text: expect.stringContaining('SOURCES_FILE is invalid') },
  ]);
});
