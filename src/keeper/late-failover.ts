// Finds a replica that the Sentinels do not promote, although it has all items. No I/O.
//
// Sentinels reject a replica as outdated if it lost its master more than ten times `down-after-milliseconds` before they
// noticed. So if all were paused when the master died, they never promote one. The keeper knows which were in sync.
import type { Poll } from '../redis/masters/watched-shard.ts';
import { MAX_GAP_MS, SILENT_FOR_MS } from '../redis/masters/times.ts';

/** Longer than a failover, and than the pause of a Sentinel after an aborted one (12 s). */
const LATE_AFTER_MS = 15_000;

type View = Pick<Poll, 'askedAtMs' | 'confirmed' | 'known' | 'answers' | 'voters' | 'inSync'>;

export class LateFailover {
  /** When the master responded last, and the replicas that were in sync then. */
  #last: { readonly master: string; readonly atMs: number; readonly inSync: readonly string[] } | null = null;
  #lateSinceMs: number | null = null;

  /** The dead master, and the replicas that can replace it; null while the Sentinels can do it themselves. */
  update({ askedAtMs, confirmed, known, answers, voters, inSync }: View): {
    readonly master: string;
    readonly replicas: readonly string[];
  } | null {
    if (confirmed !== null) {
      const current = [...known].filter((node) => node !== confirmed.master && inSync.sinceMs(node) !== null);
      this.#last = { master: confirmed.master, atMs: askedAtMs, inSync: current };
    }
    const last = this.#last;
    const isDown = answers.filter(({ master, nodes }) => master === last?.master && nodes.get(master)?.isDown === true);
    // If a Sentinel saw the master later than we did, saves may have been acknowledged without these replicas.
    const latestMs = (last?.atMs ?? 0) + SILENT_FOR_MS + MAX_GAP_MS;
    const wasSeenLater = answers.some(({ masterSilentMs = 0 }) => askedAtMs - masterSilentMs > latestMs);
    if (confirmed !== null || last === null || isDown.length * 2 <= voters || wasSeenLater) {
      this.#lateSinceMs = null;
      return null;
    }
    this.#lateSinceMs ??= askedAtMs;
    if (askedAtMs - this.#lateSinceMs < LATE_AFTER_MS || answers.some(({ isFailingOver }) => isFailingOver))
      return null;
    this.#lateSinceMs = askedAtMs;
    return { master: last.master, replicas: last.inSync };
  }
}
