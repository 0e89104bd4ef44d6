// Decides whether a Sentinel deployment is idle, and so whether the next poll must ask all Sentinels or only the master. No I/O.
import { MAX_GAP_MS, POLL_INTERVAL_MS, ELECTOR_TURN_MS } from './times.ts';
import type { Poll, ViewOptions } from './watched-shard.ts';

/** Longer than the pauses between the steps of a failover or a restart. */
const IDLE_AFTER_MS = 5_000;
/** A few real events in one poll, or in a second. Without any, Sentinels and instances publish a few thousand bytes. */
const MAX_BYTES = 12_000;
/** For what is no fault, such as a changed setting of a node. */
const FULL_POLL_EVERY_MS = 10_000;

/**
 * A deployment is idle while it is whole and replicates almost nothing. Then every replica is required and promotable, so a later
 * view of the Sentinels can only require fewer. A short poll asks only the master, whose reply shows a failover and most
 * faults. Some also ask one Sentinel, whose unanswered ping shows a replica that hangs, before anybody calls it down.
 */
export class IdleTracker {
  readonly #shortIntervalMs: number;
  readonly #maxGapMs: number;
  #sinceMs: number | null = null;
  #idlePolls = 0;
  #before: { readonly atMs: number; readonly offset: number } | null = null;

  constructor({ shortPollIntervalMs = POLL_INTERVAL_MS, maxGapMs = MAX_GAP_MS }: ViewOptions) {
    this.#shortIntervalMs = shortPollIntervalMs;
    this.#maxGapMs = maxGapMs;
  }

  /** The time until the next poll. */
  get intervalMs(): number {
    return this.isIdle ? this.#shortIntervalMs : POLL_INTERVAL_MS;
  }

  get isIdle(): boolean {
    return this.#sinceMs !== null && (this.#before?.atMs ?? 0) - this.#sinceMs >= IDLE_AFTER_MS;
  }

  /** Whom the next poll asks. */
  get next(): 'all' | 'master' | 'master and a Sentinel' {
    const isDue = (everyMs: number): boolean =>
      this.#idlePolls % Math.max(1, Math.floor(everyMs / this.#shortIntervalMs)) === 0;
    if (isDue(FULL_POLL_EVERY_MS)) return 'all';
    return isDue(ELECTOR_TURN_MS) ? 'master and a Sentinel' : 'master';
  }

  /** For a reason that no poll has shown yet. */
  end(): void {
    this.#sinceMs = null;
    this.#idlePolls = 0;
  }

  update(poll: Poll): void {
    const { askedAtMs: atMs, confirmed } = poll;
    const before = this.#before;
    const offset = confirmed?.role.offset ?? 0;
    this.#before = { atMs, offset };
    const elapsedMs = atMs - (before?.atMs ?? Number.NEGATIVE_INFINITY);
    const bytes = offset - (before?.offset ?? 0);
    const isQuiet = elapsedMs <= this.#maxGapMs && bytes <= MAX_BYTES * Math.max(1, elapsedMs / 1_000);
    this.#sinceMs = isQuiet && isWhole(poll) ? (this.#sinceMs ?? atMs) : null;
    this.#idlePolls = this.isIdle ? this.#idlePolls + 1 : 0;
  }
}

/** False for a Redis Cluster, which has no Sentinels to ask. */
function isWhole({ confirmed, asked, answers, electors, known, required, inSync }: Poll): boolean {
  if (confirmed === null || asked.length === 0 || answers.length < electors) return false;
  const { master, role } = confirmed;
  const replicas = [...known].filter((node) => node !== master);
  if (role.replicas.size !== replicas.length) return false;
  if (!replicas.every((node) => required.has(node) && inSync.sinceMs(node) !== null)) return false;
  return asked.every(
    ({ reply, storeError }) =>
      !(reply instanceof Error) &&
      !storeError &&
      reply.master === master &&
      reply.hasDoubt !== true &&
      !reply.isFailingOver &&
      !reply.isInTilt &&
      replicas.every((node) => (reply.nodes.get(node)?.priority ?? 0) > 0),
  );
}
