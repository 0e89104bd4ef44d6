// Decides how many replicas must confirm a save with REDIS_URL. Nobody says which one a provider would promote, so all
// count, also one that has just dropped out. No I/O.
import { REPLACED_AFTER_MS } from './times.ts';

/** For so long, fewer replicas than before are a problem. After that, they count as intended. */
const USUAL_FOR_MS = 3_600_000;

/** What the master reports. */
export type Sighting = {
  /** Changes with each failover and restart. Empty if the master hides it. */
  readonly id: string;
  /** False if it has never been a replica, as after a restart. */
  readonly wasPromoted: boolean;
  /** Whether it has served a replica lately, even if it has none now. */
  readonly hadReplica: boolean;
  /** The addresses of the replicas that have its data. Empty if it hides them. */
  readonly listed: readonly string[];
  /** How many replicas answered WAIT. */
  readonly confirming: number;
};

/** Replicas without a known address are `#1`, `#2` and so on. Each listed replica has such a number, too. */
const numbered = (count: number): string[] => Array.from({ length: count }, (_, i) => `#${i + 1}`);
const isNumbered = (name: string): boolean => name.startsWith('#');

function countOf(names: readonly string[]): number {
  const numbers = names.filter(isNumbered).length;
  return Math.max(numbers, names.length - numbers);
}

export class AwaitedReplicas {
  readonly #graceMs: number | undefined;
  #masterId: string | null = null;
  /** Each awaited replica, and since when it is missing; null while it is there. */
  #missingSinceMs = new Map<string, number | null>();
  #lastShared: string | null = null;
  #usual = { count: 0, atMs: 0 };

  /** `graceMs` is how long a missing replica is awaited. Undefined: until it is back or replaced. */
  constructor(graceMs: number | undefined) {
    this.#graceMs = graceMs;
  }

  /** How many replicas must confirm a save. While one is missing, that is more than can. */
  get count(): number {
    return countOf([...this.#missingSinceMs.keys()]);
  }

  /** How many there have been in the last hour. */
  get usual(): number {
    return this.#usual.count;
  }

  /** The text to store in Redis, from which an instance that starts later learns of a missing replica. */
  get record(): string {
    return [this.#masterId, ...[...this.#missingSinceMs.keys()].toSorted()].join(' ');
  }

  /** Awaits these replicas of the same master from now on. */
  include(listed: readonly string[], count = listed.length): void {
    for (const name of [...listed, ...numbered(count)]) this.#missingSinceMs.set(name, null);
  }

  /** `shared` is the `record` that any instance stored last, or null. */
  update(sighting: Sighting, shared: string | null, nowMs: number): void {
    const inherited = this.#inherited(sighting, shared);
    for (const name of inherited) if (!this.#missingSinceMs.has(name)) this.#missingSinceMs.set(name, null);
    const count = Math.max(sighting.listed.length, sighting.confirming);
    const present = [...sighting.listed, ...numbered(count)];
    this.#noteUsual(count, nowMs);
    this.include(sighting.listed, count);
    for (const [name, sinceMs] of this.#missingSinceMs) {
      if (present.includes(name)) continue;
      // A number is present again as soon as any replica takes the place.
      const graceMs = this.#graceMs ?? (isNumbered(name) ? Infinity : REPLACED_AFTER_MS);
      if (nowMs - (sinceMs ?? nowMs) >= graceMs) this.#missingSinceMs.delete(name);
      else this.#missingSinceMs.set(name, sinceMs ?? nowMs);
    }
  }

  /** The replicas of a former master, and those that other instances have seen. */
  #inherited(sighting: Sighting, shared: string | null): string[] {
    const names: string[] = [];
    if (this.#masterId === null && shared === null && sighting.hadReplica) names.push(...numbered(1));
    if (this.#masterId !== sighting.id) {
      names.push(...this.#afterChange([...this.#missingSinceMs.keys()], sighting));
      this.#missingSinceMs = new Map();
      this.#masterId = sighting.id;
    }
    // Only once, or a record that cannot be replaced would keep saves waiting for ever.
    if (shared !== null && shared !== this.#lastShared) {
      const [masterId, ...recorded] = shared.split(' ');
      names.push(...(masterId === sighting.id ? recorded : this.#afterChange(recorded, sighting)));
    }
    this.#lastShared = shared;
    return names;
  }

  /** Addresses mean nothing at another master, and the promoted replica no longer counts. */
  #afterChange(names: readonly string[], { wasPromoted }: Sighting): string[] {
    // Without a limit, a replica that has just been replaced would be awaited for ever.
    const count = countOf(this.#graceMs === undefined ? names.filter(isNumbered) : names);
    return numbered(Math.max(0, count - (wasPromoted ? 1 : 0)));
  }

  #noteUsual(present: number, nowMs: number): void {
    const isNewNormal = present >= this.#usual.count || nowMs - this.#usual.atMs > USUAL_FOR_MS;
    if (isNewNormal) this.#usual = { count: present, atMs: nowMs };
    // An instance that starts while a replica is away has never seen it.
    const known = [...this.#missingSinceMs.keys()].filter(isNumbered).length;
    if (known > this.#usual.count) this.#usual = { count: known, atMs: nowMs };
  }
}
