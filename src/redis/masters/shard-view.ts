// Combines the reports of all Sentinels: who is master, and which replicas could be promoted. No I/O.
import { BARRED_AFTER_SYNC_MS, EXCLUDED_AFTER_MS } from './times.ts';

export type SeenNode = {
  /** Whether this Sentinel reports the node as down. */
  readonly isDown: boolean;
  /** The `replica-priority` that the Sentinel last read; null for the master. */
  readonly priority: number | null;
  /**
   * The age of that reading. Sentinel queries every 10 s, and every second during a failover. Null if it has not
   * reached the node yet.
   */
  readonly infoAgeMs: number | null;
};

/**
 * The deployment as one Sentinel reports it; in a Redis Cluster, a shard as the master of a shard reports it. Both vote for the
 * next master. Nodes are `host:port`, exactly as Sentinel, CLUSTER NODES and ROLE write them.
 */
export type ElectorAnswer = {
  readonly master: string;
  /** All Redis nodes that it knows, including the master. */
  readonly nodes: ReadonlyMap<string, SeenNode>;
  readonly isFailingOver: boolean;
  /** In TILT mode (30 s after it was delayed), a Sentinel starts no failover and does not notice failures. */
  readonly isInTilt: boolean;
  /** For how long the master has not responded to this Sentinel. */
  readonly masterSilentMs?: number;
};

/** One poll: the report of each Sentinel by id, or null if it did not respond. */
export type ElectorAnswers = ReadonlyMap<string, ElectorAnswer | null>;

/** The master that a majority of all Sentinels names, or null. */
export function namedByMajority(answers: ReadonlyMap<string, Pick<ElectorAnswer, 'master'> | null>): string | null {
  const votes = new Map<string, number>();
  for (const answer of answers.values()) {
    if (answer !== null) votes.set(answer.master, (votes.get(answer.master) ?? 0) + 1);
  }
  return [...votes].find(([, count]) => count * 2 > answers.size)?.[0] ?? null;
}

/**
 * Tracks which nodes a save must reach. A node is required as soon as any Sentinel lists it; the last report of a
 * silent Sentinel counts. It is excluded only if, in consecutive polls, a majority of all Sentinels and every
 * responding one that lists it (except in TILT mode) report it as down, with priority 0 or never reached. Sentinel
 * promotes no such node (Redis 7.0 to 8.x, sentinelSelectSlave).
 */
export class ShardViewTracker {
  readonly #lastInSyncMs: (node: string) => number;
  readonly #silentForMs: number;
  readonly #last = new Map<string, { readonly answer: ElectorAnswer; readonly atMs: number }>();
  /** Since when a node cannot be promoted. */
  readonly #unpromotable = new Map<string, number>();
  #required: ReadonlySet<string> = new Set();

  /**
   * `lastInSyncMs` returns when a replica was last in sync, see `InSyncTracker`. `silentForMs`: how long a node must be down
   * before it is excluded.
   */
  constructor(lastInSyncMs: (node: string) => number, silentForMs = EXCLUDED_AFTER_MS) {
    this.#lastInSyncMs = lastInSyncMs;
    this.#silentForMs = silentForMs;
  }

  /** The last report of each Sentinel that responded since then. */
  answersSince(sinceMs: number): readonly ElectorAnswer[] {
    return [...this.#last.values()].filter(({ atMs }) => atMs >= sinceMs).map(({ answer }) => answer);
  }

  /** Notes that every Sentinel has responded since then, without a new report. */
  heardSince(sinceMs: number): void {
    for (const [id, { answer, atMs }] of this.#last) this.#last.set(id, { answer, atMs: Math.max(atMs, sinceMs) });
  }

  /** All nodes that any Sentinel lists, including current and former masters. */
  get known(): ReadonlySet<string> {
    return new Set(
      this.answersSince(Number.NEGATIVE_INFINITY).flatMap((answer) => [answer.master, ...answer.nodes.keys()]),
    );
  }

  /**
   * Adds a poll and returns the required nodes: all except the master that could be promoted. `atMs` is when the
   * Sentinels were queried.
   */
  update(answers: ElectorAnswers, atMs: number): ReadonlySet<string> {
    for (const [id, answer] of answers) if (answer !== null) this.#last.set(id, { answer, atMs });
    for (const id of this.#last.keys()) if (!answers.has(id)) this.#last.delete(id);
    const current = [...answers.values()].filter((answer) => answer !== null);
    const majority = Math.floor(answers.size / 2) + 1;
    const master = namedByMajority(answers);
    const known = this.known;
    if (current.length >= majority) {
      this.#required = new Set([...known].filter((node) => !this.#isExcluded(node, current, majority, atMs)));
    } else {
      // Without a majority, nodes can be added but not excluded.
      this.#unpromotable.clear();
      this.#required = this.#required.union(known);
    }
    this.#required = new Set([...this.#required].filter((node) => node !== master));
    return this.#required;
  }

  #isExcluded(node: string, current: readonly ElectorAnswer[], majority: number, atMs: number): boolean {
    const excludedAfterMs = this.#excludedAfterMs(node, current, majority, atMs);
    const sinceMs = this.#unpromotable.get(node) ?? atMs;
    if (excludedAfterMs === null) this.#unpromotable.delete(node);
    else this.#unpromotable.set(node, sinceMs);
    return excludedAfterMs !== null && atMs - sinceMs >= excludedAfterMs;
  }

  /** How long this node must be reported like this, so in at least two polls; null if it could be promoted. */
  #excludedAfterMs(node: string, current: readonly ElectorAnswer[], majority: number, atMs: number): number | null {
    // The keeper can change the priority of a replica in sync at any time, and Sentinel notices up to 10 s later.
    const settledAtMs = this.#lastInSyncMs(node) + BARRED_AFTER_SYNC_MS;
    const listing = current
      .filter(({ isInTilt }) => !isInTilt)
      .map(({ nodes }) => nodes.get(node))
      .filter((seen) => seen !== undefined);
    const isBarred = ({ priority, infoAgeMs }: SeenNode): boolean =>
      infoAgeMs !== null && priority === 0 && atMs - infoAgeMs >= settledAtMs;
    const isSilent = ({ isDown, infoAgeMs }: SeenNode): boolean =>
      isDown || (infoAgeMs === null && atMs >= settledAtMs);
    if (listing.length < majority) return null;
    if (listing.every(isBarred)) return EXCLUDED_AFTER_MS;
    return listing.every((seen) => isBarred(seen) || isSilent(seen)) ? this.#silentForMs : null;
  }
}
