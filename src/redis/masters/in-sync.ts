// What the master reports about its replicas, which of them keep up with it, and since when. No I/O.
import { MAX_GAP_MS } from './times.ts';

/** ROLE of a master: its offset, and how far each replica acknowledged. Nodes are `host:port`. */
export type MasterRole = { readonly offset: number; readonly replicas: ReadonlyMap<string, number> };

/** Reads the reply of ROLE (redis.io/commands/role): `['master', offset, [[host, port, offset], …]]`; null for others. */
export function parseRole(reply: unknown): MasterRole | null {
  if (!Array.isArray(reply) || reply[0] !== 'master') return null;
  const replicas = reply[2] as [string, string, string][];
  return {
    offset: Number(reply[1]),
    replicas: new Map(replicas.map(([host, port, offset]) => [`${host}:${port}`, Number(offset)])),
  };
}

type Sample = { readonly atMs: number; readonly offset: number };

/**
 * A replica is in sync if it has acknowledged everything that the master had written `lagMs` earlier. Times are
 * monotonic, from the start of each query.
 */
export class InSyncTracker {
  readonly #lagMs: number;
  readonly #startedAtMs: number;
  readonly #maxGapMs: number;
  readonly #since = new Map<string, number>();
  readonly #last = new Map<string, number>();
  #master = '';
  #samples: Sample[] = [];

  constructor(lagMs: number, startedAtMs: number, maxGapMs = MAX_GAP_MS) {
    this.#lagMs = lagMs;
    this.#startedAtMs = startedAtMs;
    this.#maxGapMs = maxGapMs;
  }

  /** Adds a reading. Starts again after a gap, a new master, or a master whose offset decreased. */
  update(master: string, role: MasterRole, atMs: number): void {
    const before = this.#samples.at(-1) ?? { atMs, offset: 0 };
    if (master !== this.#master || role.offset < before.offset || atMs - before.atMs > this.#maxGapMs) {
      this.#samples = [];
      this.#since.clear();
      this.#master = master;
    }
    const base = this.#samples.findLast((sample) => atMs - sample.atMs >= this.#lagMs);
    if (base !== undefined) this.#samples = this.#samples.filter((sample) => sample.atMs >= base.atMs);
    this.#samples.push({ atMs, offset: role.offset });
    for (const node of this.#since.keys()) if (!role.replicas.has(node)) this.#since.delete(node);
    for (const [node, acknowledged] of role.replicas) {
      if (base !== undefined && acknowledged >= base.offset) {
        this.#last.set(node, atMs);
        if (!this.#since.has(node)) this.#since.set(node, atMs);
      } else {
        this.#since.delete(node);
      }
    }
  }

  /** Since when the replica has been in sync; null if it is not. */
  sinceMs(node: string): number | null {
    return this.#since.get(node) ?? null;
  }

  /** When the replica was last in sync, with any master. For an unknown replica, the start of this process. */
  lastMs(node: string): number {
    return this.#last.get(node) ?? this.#startedAtMs;
  }
}
