// Decides whether a Sentinel set is idle, so that it can be polled less often. No I/O.
import { MAX_GAP_MS } from './times.ts';
import type { Poll } from './watched-shard.ts';

/** Longer than the pauses between the steps of a failover or a restart. */
const IDLE_AFTER_MS = 5_000;
/** A few real events. Without any, Sentinels and instances publish a few thousand bytes. */
const MAX_BYTES_PER_POLL = 12_000;

/**
 * A set is idle while it is whole and replicates almost nothing. Then every replica is required and promotable, so a later
 * view can only require fewer. A node that hangs ends this with its first unanswered ping, before a Sentinel calls it down.
 */
export class IdleTracker {
  #sinceMs: number | null = null;
  #before: { readonly atMs: number; readonly offset: number } | null = null;

  get isIdle(): boolean {
    return this.#sinceMs !== null && (this.#before?.atMs ?? 0) - this.#sinceMs >= IDLE_AFTER_MS;
  }

  update(poll: Poll): void {
    const { askedAtMs: atMs, confirmed } = poll;
    const before = this.#before;
    const offset = confirmed?.role.offset ?? 0;
    this.#before = { atMs, offset };
    const elapsedMs = atMs - (before?.atMs ?? Number.NEGATIVE_INFINITY);
    const bytes = offset - (before?.offset ?? 0);
    const isQuiet = elapsedMs <= MAX_GAP_MS && bytes <= MAX_BYTES_PER_POLL;
    this.#sinceMs = isQuiet && isWhole(poll) ? (this.#sinceMs ?? atMs) : null;
  }
}

/** False for a Redis Cluster, which has no Sentinels to ask. */
function isWhole({ confirmed, asked, answers, voters, known, required, inSync }: Poll): boolean {
  if (confirmed === null || asked.length === 0 || answers.length < voters) return false;
  const { master, role } = confirmed;
  const replicas = [...known].filter((node) => node !== master);
  if (role.replicas.size !== replicas.length) return false;
  if (!replicas.every((node) => required.has(node) && inSync.sinceMs(node) !== null)) return false;
  return asked.every(
    ({ reply }) =>
      !(reply instanceof Error) &&
      reply.master === master &&
      reply.hasDoubt !== true &&
      !reply.isFailingOver &&
      !reply.isInTilt &&
      replicas.every((node) => (reply.nodes.get(node)?.priority ?? 0) > 0),
  );
}
