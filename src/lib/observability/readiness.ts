// Decides whether load balancers should send requests to this process.

export type ReadinessReport = {
  readonly status: 'ready' | 'starting' | 'draining' | 'misconfigured' | 'store-unreachable';
  readonly storeReachable: boolean;
  /** Problems of the Redis setup, one sentence each. */
  readonly reasons: readonly string[];
  /** Only with SITE. */
  readonly site?: { readonly role: string; readonly standbyLagSeconds: number | null; readonly seesClaims: boolean };
};

/** A problem of the Redis setup. With the effect `forbids`, Redis could lose items, so the process is never ready. */
type Obstacle = { readonly effect: string; readonly text: string };

/**
 * Ready between `started` and `drain`, if Redis responded within the tolerance. The tolerance is longer than a
 * failover: removing all instances from the load balancer would only hide it.
 */
export class Readiness {
  readonly #toleranceMs: number;
  readonly #nowMs: () => number;
  #hasStarted = false;
  #isDraining = false;
  #storeSeenMs = Number.NEGATIVE_INFINITY;
  #storeReachable = false;
  #obstacles: readonly Obstacle[] = [];
  /** Why the site is not the active one, for clients; else null. The process is ready then, because it needs no Redis. */
  passiveBecause: string | null = null;
  site: (() => NonNullable<ReadinessReport['site']>) | null = null;

  constructor(toleranceMs: number, nowMs: () => number = () => performance.now()) {
    this.#toleranceMs = toleranceMs;
    this.#nowMs = nowMs;
  }

  get hasStarted(): boolean {
    return this.#hasStarted;
  }

  started(): void {
    this.#hasStarted = true;
  }

  drain(): void {
    this.#isDraining = true;
  }

  get isDraining(): boolean {
    return this.#isDraining;
  }

  /** Whether it can serve requests. Stays true during a shutdown. */
  get canServe(): boolean {
    return this.#hasStarted && !this.#isForbidden && !this.#hasLostStore && this.passiveBecause === null;
  }

  /** Whether Redis has failed its last ping, and has not responded for this long. */
  isStoreSilentFor(ms: number): boolean {
    return !this.#storeReachable && this.#nowMs() - this.#storeSeenMs > ms;
  }

  /** Whether it has never been ready, and waiting will not help. */
  get cannotStart(): boolean {
    return !this.#hasStarted && this.#obstacles.length > 0;
  }

  /** Reports whether Redis responded to the last ping. */
  storeResponded(reachable: boolean): void {
    this.#storeReachable = reachable;
    if (reachable) this.#storeSeenMs = this.#nowMs();
  }

  /** Reports the problems that the last setup check found. */
  obstructedBy(obstacles: readonly Obstacle[]): void {
    this.#obstacles = obstacles;
  }

  report(): ReadinessReport {
    return {
      status: this.#status(),
      storeReachable: this.#storeReachable,
      reasons: this.#obstacles.map(({ text }) => text),
      ...(this.site !== null && { site: this.site() }),
    };
  }

  #status(): ReadinessReport['status'] {
    if (this.#isDraining) return 'draining';
    if (this.#isForbidden) return 'misconfigured';
    if (this.passiveBecause !== null) return 'ready';
    if (!this.#hasStarted) return 'starting';
    if (this.#hasLostStore) return 'store-unreachable';
    return 'ready';
  }

  get #isForbidden(): boolean {
    return this.#obstacles.some(({ effect }) => effect === 'forbids');
  }

  get #hasLostStore(): boolean {
    return this.#nowMs() - this.#storeSeenMs > this.#toleranceMs;
  }
}
