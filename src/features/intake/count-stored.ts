// Counts a webhook whose items are confirmed.
import type { StoredOutcome } from '../../model/save.ts';
import type { Metrics } from '../../lib/observability/metrics.ts';
import type { Source } from '../sources/source.ts';

export function countStored(
  stored: readonly StoredOutcome[],
  { name }: Source,
  { metrics }: { readonly metrics: Metrics },
): void {
  const isDuplicate = stored.every(({ kind }) => kind === 'duplicate');
  metrics.sourceWebhooks.inc({ source: name, outcome: isDuplicate ? 'duplicate' : 'saved' });
}
