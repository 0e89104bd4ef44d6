// Counts the webhooks of each source over time. It reads totals that exist anyway, so a save does nothing for it.
import { PollLoop } from '../../lib/poll-loop.ts';
import type { Recorder } from './recorder.ts';

const INTERVAL_MS = 1_000;

/** Webhooks since the start of this instance. `name` includes the space. */
export type SourceTotal = {
  readonly name: string;
  readonly saved: number;
  readonly duplicate: number;
  readonly rejected: number;
  /** When the last one of the sender was accepted, in ms since 1970. It decides whether a rejection came after it. */
  readonly acceptedMs?: number;
};

/** Returns a function that counts a last time, and stops. */
export function countSourceTraffic(
  totals: () => Promise<readonly SourceTotal[]>,
  recorder: Pick<Recorder, 'count'>,
): () => Promise<void> {
  const before = new Map<string, SourceTotal>();
  const count = async (): Promise<void> => {
    for (const total of await totals()) {
      const since = (what: 'saved' | 'duplicate' | 'rejected'): number =>
        Math.max(0, total[what] - (before.get(total.name)?.[what] ?? 0));
      const [saved, duplicate, rejected] = [since('saved'), since('duplicate'), since('rejected')];
      // Test events and webhooks that are saved late are in the counts, but do not show that the sender gets through now.
      const eventMs = total.acceptedMs === before.get(total.name)?.acceptedMs ? 0 : (total.acceptedMs ?? 0);
      before.set(total.name, total);
      const series = { kind: 'source', name: total.name } as const;
      if (eventMs > 0) recorder.count(series, [saved, duplicate, rejected], true, eventMs);
      else if (saved + duplicate + rejected > 0) recorder.count(series, [saved, duplicate, rejected]);
    }
  };
  const polls = new PollLoop(count, INTERVAL_MS);
  return () => {
    polls.close();
    return count();
  };
}
