// Writes the events of a scene one after the other. Each waits until the one before has ended, unless that one is held.
import type { Random } from '../random.ts';
import type { Action, Fault, Job, Plan, PlanEvent } from './plan.ts';

/** Longer than any job of a visit takes in a scene. */
const TURN_MS = 300;
/** The instance looks at Redis twice a second. */
const ACCEPT_MS = 520;
/** Contents expire and items are forgotten at this age. The instance looks for them every 1.5 s. */
const RETENTION_MS = 3_000;

/** The archivers that begin after a scene soon sweep. */
const LIMITS = { journalMs: 1_000, sweepMs: 2_000, erasureDelayMs: 100 };

/** By what happens in each. */
export type Scenes = Readonly<Record<string, (script: Script) => void>>;

/** Lets the held call go on, or ends the damage. */
type Release = () => void;
type Mutable<T> = { -readonly [K in keyof T]: T[K] };

export class Script {
  readonly #random: Random;
  readonly #events: PlanEvent[] = [];
  #deployment: Partial<Plan> = {};
  #nowMs = 0;
  #names = 0;
  /** The longest time for which a write is held. The archivers must count an upload as running for longer. */
  #uploadMs = 0;

  constructor(random: Random) {
    this.#random = random;
  }

  get plan(): Pick<Plan, 'durationMs' | 'events' | 'limits'> & Partial<Plan> {
    const limits = { ...LIMITS, uploadMs: this.#uploadMs + 2 * TURN_MS, ...this.#deployment.limits };
    return { ...this.#deployment, limits, durationMs: this.#nowMs + TURN_MS, events: this.#events };
  }

  /** Each partition then gets items, all but certainly. */
  hasTwoPartitions(): void {
    this.#deployment = { ...this.#deployment, partitions: 2 };
    this.act({ do: 'save', name: this.#names++, count: 12 });
  }

  /** Its oldest items are parked, the others are done, and the journal has that. A catch-up restores it in several steps. */
  hasLargeSubscription(): void {
    this.#deployment = { ...this.#deployment, hasSubscription: true, limits: { entriesPerStep: 1 } };
    this.act({ do: 'save', name: this.#names++, count: 6 });
    this.act({ do: 'consume', count: 3, disposition: 'park' }, { do: 'consume', count: 3, disposition: 'done' });
    this.visit('journal');
  }

  /** Until after the next visit, no instance notes that it can read the archive. */
  hasBlindInstance(): void {
    this.#deployment = { ...this.#deployment, blindMs: this.#nowMs + 3 * TURN_MS };
  }

  /** Waits until the items so far have expired. They must be sealed, and the scene must have just begun. */
  age(upTo: 'expiry' | 'forgetting'): void {
    const forgetMs = upTo === 'forgetting' ? RETENTION_MS : 0;
    this.#deployment = { ...this.#deployment, retentionMs: RETENTION_MS, forgetMs };
    this.wait(RETENTION_MS + 2_500);
  }

  wait(ms: number): void {
    this.#nowMs += ms;
  }

  /** Until no upload so far counts as running. Call it after the last one has arrived. */
  outlastUploads(): void {
    this.wait(this.#uploadMs + 2 * TURN_MS);
  }

  act(...actions: readonly (Action | Fault)[]): void {
    for (const action of actions) this.#events.push({ atMs: (this.#nowMs += 5), ...action });
  }

  save(): void {
    this.act({ do: 'save', name: this.#names++, count: this.#random.one([2, 3, 5]) });
  }

  visit(...jobs: readonly Job[]): void {
    this.act({ do: 'visit', jobs });
    this.wait(TURN_MS);
  }

  saveAnd(...jobs: readonly Job[]): void {
    this.save();
    this.visit(...jobs);
  }

  resize(buckets: number): void {
    this.act({ do: 'resize', buckets });
    this.wait(TURN_MS);
  }

  /** `snapshot` chooses among those that were taken, from 0 for the first. By default, it is the last. */
  lose(how: 'empty Redis' | 'flushed Redis' | 'older Redis', snapshot = 0.999): void {
    this.act({ do: how, pick: snapshot, ms: 0 });
    this.wait(ACCEPT_MS);
  }

  catchUp(): void {
    this.visit('journal');
    this.wait(ACCEPT_MS);
  }

  /** A visit that ends before this call. */
  crash(on: string, ...jobs: readonly Job[]): void {
    this.act({ on, do: 'crash', ms: 0 });
    this.visit(...jobs);
  }

  /** A visit that stands still before this call. Without jobs, it is the next process that makes the call. */
  hold(on: string, ...jobs: readonly Job[]): Release {
    return this.#during({ on, do: 'pause', ms: 0 }, jobs);
  }

  /** The same for a later call of this kind. */
  holdAfter(skip: number, on: string, ...jobs: readonly Job[]): Release {
    return this.#during({ on, do: 'pause', ms: 0, skip }, jobs);
  }

  /** A visit whose write fails, and arrives all the same. */
  delay(on: string, ...jobs: readonly Job[]): Release {
    return this.#during({ on, do: 'late', ms: 0 }, jobs);
  }

  /** The newest segment vanishes. */
  loseSegment(): Release {
    return this.#during({ do: 'lose a segment', pick: 0, ms: 0 });
  }

  /** The next segment gets a wrong byte, and its process ends before it reads the file back. */
  tear(job: Job): void {
    this.act({ do: 'tear a write', folder: 'items', isCut: false, crashes: true });
    this.visit(job);
  }

  unmount(): Release {
    return this.#during({ do: 'unmount', ms: 0 });
  }

  #during(event: (Action | Fault) & { readonly ms: number }, jobs: readonly Job[] = []): Release {
    const timed: Mutable<typeof event> & { atMs: number } = { ...event, atMs: (this.#nowMs += 5) };
    this.#events.push(timed);
    if (jobs.length > 0) this.visit(...jobs);
    return () => {
      timed.ms = this.#nowMs + 5 - timed.atMs;
      if ('on' in timed && timed.on.startsWith('write:')) this.#uploadMs = Math.max(this.#uploadMs, timed.ms);
      // The fault has begun up to a turn after its event.
      this.wait(2 * TURN_MS);
    };
  }
}
