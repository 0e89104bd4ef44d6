// Records the history for this instance.
import { Recorder } from '../features/history/recorder.ts';
import { countSourceTraffic, type SourceTotal } from '../features/history/source-traffic.ts';
import type { HistoryStore } from '../features/history/store.ts';
import { inSpace } from '../model/space.ts';
import type { Metrics } from '../lib/observability/metrics.ts';
import type { Source } from '../features/sources/source.ts';
import { waitAtMost } from '../lib/timeout.ts';
import { sourceTotals } from './status-totals.ts';

/** A shutdown does not wait longer for the last write of the history. */
const GRACE_MS = 250;

export function openRecorder(
  store: HistoryStore,
  metrics: Metrics,
  sources: () => ReadonlyMap<string, Source>,
  acceptedMs: (source: string) => number = () => 0,
) {
  const recorder = new Recorder(store, Date.now);
  const totals = async (): Promise<SourceTotal[]> =>
    (await sourceTotals(metrics)).flatMap(({ name, saved, duplicate, invalid, failed }) => {
      const source = sources().get(name);
      return source === undefined
        ? []
        : [
            {
              name: inSpace(source.space, name),
              saved,
              duplicate,
              rejected: invalid + failed,
              acceptedMs: acceptedMs(name),
            },
          ];
    });
  const stopCounting = countSourceTraffic(totals, recorder);
  const close = async (): Promise<void> => {
    await stopCounting();
    await waitAtMost(recorder.flush(), GRACE_MS);
  };
  return { recorder, close };
}
