// Says what keeps the archive from working, in sentences for the status page and the console. Not everybody has Prometheus.
import { lostFileText } from '../features/archive/format/errors.ts';
import type { DiskSpace } from '../lib/object-store/file-store.ts';
import { cureForArchiver } from '../features/status/limits.ts';

/** Longer than a failover. */
export const TOLERANCE_MS = 45_000;
/** The share of the alert ArchiveDiskFills. A large disk has time with that much. */
const LOW_DISK = { share: 0.15, bytes: 1_000_000_000 };
/** It names no time, because that advances while the archiver works. */
const BEHIND = `The archive lacks items that are over ${TOLERANCE_MS / 1_000} s old, which a lost Redis would cost: items come faster than the archiver writes them.`;

export type Condition = {
  /** When the archive last had all items, since 1970. */
  readonly completeAtMs: number;
  /** The jobs whose last run has failed, and since when they fail. */
  readonly failures: readonly { readonly job: string; readonly reason: string; readonly sinceMs: number }[];
  /** It pauses, because webhooks wait. */
  readonly givesWay?: boolean;
  readonly isSmall?: boolean | undefined;
  /** Why some partitions are left out. */
  readonly mismatch: string | null;
  /** Why nothing can leave a Redis that is short of memory. */
  readonly trimObstacle: string | null;
  /** Names of files. */
  readonly lost: readonly string[];
  readonly cold: readonly string[];
  readonly disk: DiskSpace | null;
};

/** No sentence changes while its problem lasts, so that all instances report the same one. */
export function problemsIn(condition: Condition, nowMs: number): string[] {
  const { completeAtMs, failures, mismatch, trimObstacle, lost, cold, disk, givesWay = false } = condition;
  const problems: string[] = [];
  if (disk !== null && disk.freeBytes < Math.min(LOW_DISK.share * disk.totalBytes, LOW_DISK.bytes))
    problems.push('The disk of the archive is full or nearly full: enlarge it, or move the archive.');
  const lagReason = failures.find(({ job }) => job === 'journal')?.reason ?? mismatch;
  if (givesWay || nowMs - completeAtMs > TOLERANCE_MS) {
    const since = new Date(completeAtMs).toISOString().replace(/\.\d+/, '');
    const reason = lagReason ?? (givesWay ? 'the archiver pauses during a burst of webhooks, and will catch up' : null);
    problems.push(
      reason === null
        ? `${BEHIND} ${cureForArchiver(condition.isSmall === true)}`
        : `The archive lacks items since ${since}, which a lost Redis would cost: ${reason}.`,
    );
  }
  if (lost[0] !== undefined) problems.push(lostFileText(lost[0]));
  else if (trimObstacle !== null) problems.push(`No content can leave Redis for the archive: ${trimObstacle}.`);
  if (cold[0] !== undefined)
    problems.push(`${cold[0]} of the archive is in a cold storage class, and its items get 503: move it back.`);
  const failing = failures.find(({ reason, sinceMs }) => reason !== lagReason && nowMs - sinceMs > TOLERANCE_MS);
  if (failing !== undefined) problems.push(`The archiver's job "${failing.job}" fails: ${failing.reason}.`);
  return problems;
}
