// The job of an instance: keeps the schedule equal to its rules, and takes turns with the others to count and erase.
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { ServiceFailure } from '../../../model/errors.ts';
import type { Problem } from '../../status/report.ts';
import type { Deliveries, Subscription } from '../../delivery/deliveries.ts';
import { takesSource } from '../../delivery/taken-spaces.ts';
import { DueEvents, type DueEventsDeps } from './due-events.ts';
import { erasureAnnounced, erasureLate, erasureUndelivered } from './problems.ts';
import {
  afterRun,
  type Count,
  DAY_MS,
  isPartOf,
  NO_SCHEDULE,
  type Plan,
  type Rule,
  type Run,
  runsDue,
  type Schedule,
  scheduleFor,
} from './schedule.ts';

const TURN_MS = 60_000;
/** An instance with another sources file would have stored its rule again by then. */
const IDLE_AFTER_MS = 600_000;
const MAX_ATTEMPTS = 5;
/** Somebody waits for the response. The announcement has the whole count. */
const QUICK_COUNT_MS = 2_000;
/** While it counts, the job looks at the schedule and pauses this often. */
const COUNT_STEP_MS = 200;
const LATE_MS = 6 * 3_600_000;
const PARKED_LOOKED_AT = 20;

const UNFINISHED =
  'The erasure has not ended for hours. Check the archive, the clocks of the instances, and their logs.';
const WAITS_AGAIN = `Its day of waiting begins again and again. Check that all instances have the same sources file, that the service is never down for over an hour, and that the clock of Redis does not jump.`;

export type RetentionDeps = DueEventsDeps & {
  /** The newest ones. Throws `ServiceFailure`. */
  readonly rules: () => Promise<readonly Rule[]>;
  readonly deliveries: Pick<Deliveries, 'state' | 'parked'>;
  readonly announced: (problem: Problem) => void;
  /** The next round tries again. */
  readonly failed: (error: Error) => void;
  readonly dateMs: () => number;
};

export class Retention {
  readonly #deps: RetentionDeps;
  readonly #events: DueEvents;
  readonly #id = randomUUID();
  readonly #stop = new AbortController();
  #schedule = NO_SCHEDULE;
  /** By the clock of Redis, when the schedule was read. */
  #readMs = 0;
  /** Monotonic: when there last was a schedule. Null until it was read. */
  #foundMs: number | null = null;
  /** Monotonic, by source. */
  #waitingSinceMs = new Map<string, number>();
  #undelivered = new Map<string, string[]>();

  constructor(deps: RetentionDeps) {
    this.#deps = deps;
    this.#events = new DueEvents(deps);
  }

  /** Whether it has found no rule lately, neither its own nor one of another instance. */
  get isIdle(): boolean {
    return this.#foundMs !== null && performance.now() - this.#foundMs > IDLE_AFTER_MS;
  }

  planOf(source: string): Plan | undefined {
    return this.#schedule.plans.find((plan) => plan.source === source);
  }

  problemsOf(source: string): Problem[] {
    const plan = this.planOf(source);
    if (plan === undefined) return [];
    const { announced, dueMs } = plan;
    const takesEvents = announced ? announced.events > 0 || !announced.isComplete : announced === null;
    const undelivered = this.#undelivered.get(source) ?? [];
    const waitedMs = performance.now() - (this.#waitingSinceMs.get(source) ?? Infinity);
    return [
      takesEvents && this.#readMs < dueMs && erasureAnnounced(plan),
      undelivered.length > 0 && erasureUndelivered(plan, undelivered),
      this.#readMs - dueMs > LATE_MS && erasureLate(source, UNFINISHED),
      waitedMs > 2 * DAY_MS + LATE_MS && erasureLate(source, WAITS_AGAIN),
    ].filter((one) => one !== false);
  }

  /** How many events this rule would erase after its day of waiting. Throws `ServiceFailure`. */
  countFor({ source, periodMs }: Rule, withinMs = QUICK_COUNT_MS): Promise<Count> {
    const endMs = performance.now() + withinMs;
    return this.#events.count(source, this.#deps.dateMs() + DAY_MS - periodMs, () => performance.now() < endMs);
  }

  /** Does all that is due, unless another instance has the turn. Never rejects. */
  async round(): Promise<void> {
    await this.#attempt(async () => {
      if (!(await this.#update())) return;
      let isTidy = true;
      for (const partition of this.#events.partitions)
        isTidy = (await this.#attempt(() => this.#events.completeBatch(partition))) && isTidy;
      for (const plan of this.#schedule.plans) if (plan.announced === null) await this.#announce(plan);
      for (const run of this.#runsDue(this.#schedule)) isTidy = (await this.#erase(run)) && isTidy;
      // Otherwise the turn runs out, which tells the next instance to look for unfinished batches.
      if (isTidy) await this.#update((plan) => plan, 'release');
    });
  }

  /** Finds the subscriptions that are about to miss events. Never rejects. */
  async lookAtSubscriptions(): Promise<void> {
    await this.#attempt(async () => {
      const undelivered = new Map<string, string[]>();
      for (const subscription of this.#deps.subscriptions()) {
        for (const { source } of await this.#plansAheadOf(subscription))
          undelivered.set(source, [...(undelivered.get(source) ?? []), subscription.name]);
      }
      this.#undelivered = undelivered;
    });
  }

  /** A round ends after its current batch. */
  stop(): void {
    this.#stop.abort();
  }

  async #plansAheadOf(subscription: Subscription): Promise<Plan[]> {
    const { deliveries } = this.#deps;
    const plans = this.#schedule.plans.filter(({ source }) => takesSource(subscription, source));
    const state = plans.length === 0 ? null : await deliveries.state(subscription.name);
    if (state === null) return [];
    const ahead: Plan[] = [];
    for (const plan of plans) {
      const beforeMs = this.#readMs + DAY_MS - plan.periodMs;
      // After the first erasure, older parked events are those of other sources.
      const ms = plan.announced === undefined ? Math.max(0, plan.dueMs - DAY_MS - plan.periodMs) : 0;
      const { items = [] } =
        state.parked === 0
          ? {}
          : await deliveries.parked(subscription.name, { ms, seq: 0, partition: 0 }, PARKED_LOOKED_AT);
      const old = items.filter(({ position }) => position.ms < beforeMs);
      const mayBeParked = old.length === PARKED_LOOKED_AT || old.some(({ item }) => item?.source === plan.source);
      if (mayBeParked || (state.oldestUnfinishedMs ?? Infinity) < beforeMs) ahead.push(plan);
    }
    return ahead;
  }

  /** By the earlier of two clocks: a single wrong one must not erase events too soon. */
  #runsDue(schedule: Schedule): Run[] {
    return runsDue(schedule, Math.min(this.#readMs, this.#deps.dateMs()));
  }

  async #announce({ source, periodMs, dueMs }: Plan): Promise<void> {
    const isSame = (plan: Plan): boolean =>
      plan.source === source && plan.periodMs === periodMs && plan.dueMs === dueMs;
    let [stepMs, isWanted] = [performance.now(), true];
    const announced = await this.#events.count(source, dueMs - periodMs, async () => {
      if (performance.now() - stepMs < COUNT_STEP_MS) return true;
      isWanted = (await this.#pause(COUNT_STEP_MS)) && this.#schedule.plans.some(isSame);
      stepMs = performance.now();
      return isWanted;
    });
    if (!isWanted) return;
    await this.#update((plan) => (isSame(plan) ? { ...plan, announced } : plan));
    if (announced.events > 0) this.#deps.announced(erasureAnnounced({ source, periodMs, dueMs, announced }));
  }

  /** Returns false after a failure. One partition that fails or waits does not hold up the others. */
  async #erase(run: Run): Promise<boolean> {
    const isWanted = (): boolean =>
      this.#schedule.plans.filter((plan) => isPartOf(run, plan)).length === run.sources.length &&
      // A new rule is counted first, so that its announcement comes in time.
      this.#schedule.plans.every(({ announced }) => announced !== null);
    let [isTidy, isDone, pauseMs] = [true, true, 0];
    for (const partition of this.#events.partitions) {
      for (let outcome = 'more'; outcome === 'more';) {
        if (!(await this.#pause(pauseMs)) || !isWanted()) return isTidy;
        const startedMs = performance.now();
        outcome = 'failed';
        await this.#attempt(async () => void (outcome = await this.#events.eraseSome(partition, run)));
        pauseMs = Math.min(performance.now() - startedMs, TURN_MS / 10);
        isTidy &&= outcome !== 'failed';
        isDone &&= outcome === 'more' || outcome === 'done';
      }
    }
    if (isDone) await this.#update((plan) => afterRun(run, plan));
    return isTidy;
  }

  /** Then reads rules and schedule again. Returns whether this instance may go on. */
  async #pause(ms: number): Promise<boolean> {
    const { signal } = this.#stop;
    await sleep(ms, undefined, { signal }).catch(() => {});
    return !signal.aborted && this.#update();
  }

  /** Stores the schedule for the rules of now, with this change. Returns whether this instance has the turn. */
  async #update(change = (plan: Plan): Plan => plan, end?: 'release'): Promise<boolean> {
    const { store, rules } = this.#deps;
    for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
      const { text: before, nowMs } = await store.read('schedule', 0);
      const stored = before === '' ? NO_SCHEDULE : (JSON.parse(before) as Schedule);
      // After the schedule, so that rules which are older than it do not undo it.
      const kept = scheduleFor(await rules(), stored, nowMs);
      const next = { ...kept, plans: kept.plans.map(change) };
      this.#readMs = nowMs;
      const turn = this.#turnIn(next, end === 'release');
      const text = next.plans.length === 0 && turn === null ? '' : JSON.stringify({ ...next, turn });
      if (text !== before && !(await store.replace('schedule', 0, before, text))) continue;
      this.#use({ ...next, turn });
      this.#foundMs = before === '' && text === '' ? (this.#foundMs ?? -Infinity) : performance.now();
      return turn?.by === this.#id;
    }
    throw new ServiceFailure('overloaded', 'other instances keep changing the schedule');
  }

  #turnIn(schedule: Schedule, releases: boolean): Schedule['turn'] {
    const { turn, plans } = schedule;
    const leftMs = (turn?.untilMs ?? 0) - this.#readMs;
    const isOwn = turn?.by === this.#id;
    // A turn from a clock that was ahead would not run out.
    if (!isOwn && leftMs > 0 && leftMs <= 2 * TURN_MS) return turn;
    if (isOwn && releases) return null;
    if (isOwn && leftMs > TURN_MS / 2 && leftMs <= TURN_MS) return turn;
    const hasWork =
      turn !== null || plans.some(({ announced }) => announced === null) || this.#runsDue(schedule).length > 0;
    return hasWork ? { by: this.#id, untilMs: this.#readMs + TURN_MS } : null;
  }

  #use(schedule: Schedule): void {
    this.#schedule = schedule;
    const waiting = schedule.plans.filter(({ dueMs, announced }) => announced !== undefined && this.#readMs < dueMs);
    this.#waitingSinceMs = new Map(
      waiting.map(({ source }) => [source, this.#waitingSinceMs.get(source) ?? performance.now()]),
    );
  }

  /** Returns whether it has succeeded. Damaged data must not end the process that saves. */
  async #attempt(work: () => Promise<void>): Promise<boolean> {
    try {
      await work();
      return true;
    } catch (error) {
      if (!this.#stop.signal.aborted) this.#deps.failed(error as Error);
      return false;
    }
  }
}
