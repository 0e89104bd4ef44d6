// What the status page takes from the metrics: counts of saves and webhooks, and invalid files.
import type { Metrics, SaveMetricOutcome } from '../lib/observability/metrics.ts';
import type { Finding, PerOutcome, SourceCounts } from '../features/status/report.ts';

const OUTCOME_OF: Readonly<Record<SaveMetricOutcome, keyof PerOutcome>> = {
  saved: 'saved',
  replayed: 'replayed',
  duplicate: 'duplicate',
  busy: 'failed',
  key_reused: 'invalid',
  invalid: 'invalid',
  failed: 'failed',
};

/** Items by outcome since the start. */
export async function saveTotals({ itemSaves }: Metrics): Promise<PerOutcome> {
  const totals = { saved: 0, duplicate: 0, replayed: 0, invalid: 0, failed: 0 };
  for (const { labels, value } of (await itemSaves.get()).values) {
    totals[OUTCOME_OF[labels.outcome as SaveMetricOutcome]] += value;
  }
  return totals;
}

/** Webhooks of each source by outcome since the start. */
export async function sourceTotals({
  sourceWebhooks,
  sourceExpected,
  sourceLastWebhook,
}: Metrics): Promise<SourceCounts[]> {
  const totals = new Map<string, SourceCounts>();
  const countsOf = (source: unknown): SourceCounts =>
    totals.get(String(source)) ?? { name: String(source), saved: 0, duplicate: 0, invalid: 0, failed: 0 };
  for (const { labels, value } of (await sourceWebhooks.get()).values) {
    const counts = countsOf(labels.source);
    totals.set(counts.name, { ...counts, [String(labels.outcome)]: value });
  }
  const last = (await sourceLastWebhook.get()).values;
  for (const { labels, value } of (await sourceExpected.get()).values) {
    const counts = countsOf(labels.source);
    const lastAt = 1_000 * (last.find((one) => one.labels.source === labels.source)?.value ?? 0);
    totals.set(counts.name, { ...counts, lastAt, expectEveryMs: 1_000 * value });
  }
  return [...totals.values()];
}

/** A sentence for each changed file that is invalid. Without the mistake itself, because the status page needs no key. */
export async function fileProblems(
  { fileInvalid }: Metrics,
  unreadable?: ReadonlyMap<string, string>,
): Promise<Finding[]> {
  const invalid = (await fileInvalid.get()).values.filter(({ value }) => value > 0);
  return invalid.map(({ labels }) => ({
    kind: 'setup',
    name: String(labels.file),
    text:
      unreadable?.get(String(labels.file)) ??
      `The changed ${labels.file} is invalid, so its previous version stays in use. The log names the error.`,
  }));
}
