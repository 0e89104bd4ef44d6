// Snapshots for clients that ask again and again instead of keeping a connection.
import type { StatusAggregator, Watch } from './aggregator.ts';
import type { Snapshot } from './report.ts';

/** The aggregator listens to other instances only while it has a viewer. */
const KEEP_WATCHING_MS = 30_000;

async function firstComplete(watch: Watch): Promise<Snapshot | null> {
  await watch.next();
  // By the second one, every instance has sent its figures.
  let snapshot = await watch.next();
  while (snapshot?.isReadingSources === true) snapshot = await watch.next();
  return snapshot;
}

/** The returned function resolves with the latest snapshot, or with null when this instance shuts down. */
export function latestSnapshots(aggregator: Pick<StatusAggregator, 'watch'>): () => Promise<Snapshot | null> {
  let latest: Promise<Snapshot | null> | null = null;
  let askedMs = 0;

  const follow = async (watch: Watch, first: Promise<Snapshot | null>): Promise<void> => {
    for (let snapshot = await first; snapshot !== null; snapshot = await watch.next()) {
      if (performance.now() - askedMs > KEEP_WATCHING_MS) break;
      latest = Promise.resolve(snapshot);
    }
    latest = null;
    watch.close();
  };

  return async () => {
    askedMs = performance.now();
    if (latest !== null) return latest;
    const watch = aggregator.watch();
    if (watch === null) return null;
    latest = firstComplete(watch);
    void follow(watch, latest);
    return latest;
  };
}
