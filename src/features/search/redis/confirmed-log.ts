// Confirms the pages of a search like a save: a master that has been replaced lacks the newest items.
import type { EventLog, ScanOptions } from '../event-log.ts';
import { allPartitions } from '../../../redis/data/shards.ts';
import { type ProofDeps, proven, unconfirmed } from '../../items/redis/read/confirmed-reads.ts';

/** Searches go downwards, so each of their pages begins with a proof. */
export function confirmedEventLog(log: EventLog, deps: ProofDeps): EventLog {
  /** The scans of one page have the same options, and share a proof. */
  const startsMs = new WeakMap<ScanOptions, number>();
  return {
    ends: async () => proven(deps, allPartitions(deps.keyspace), performance.now(), () => log.ends()),
    async *scan(range, options) {
      const sinceMs = startsMs.get(options) ?? performance.now();
      startsMs.set(options, sinceMs);
      const deadlineMs = performance.now() + deps.deadlineMs;
      if (!(await deps.proofs.obtain([range.partition], sinceMs, deadlineMs))) throw unconfirmed();
      yield* log.scan(range, options);
    },
    expiredUntilMs: () => log.expiredUntilMs(),
  };
}
