// Measures which parts this instance finds busy. limits.ts decides which of them is the limit of the service.
import type { BusyPart, PerOutcome } from './report.ts';

const STEP_MS = 5_000;
/** A part must be busy in six of the last eight steps, so a burst or a start is not reported. */
const STEPS = { kept: 8, busy: 6 };
/** Of the time, and not of a core: a process that waits for its CPU quota counts as busy. */
export const BUSY_SHARE = 0.8;
/** An instance that is busy with fewer items lacks CPU time for another reason. */
const MIN_ITEMS_PER_SECOND = 20;
/** So many saves wait for so long, although the instance has time. It shows a slow Redis whose own figures do not. */
const SLOW_REDIS = { pending: 20, seconds: 0.2, instanceShare: 0.5 };
/** A backlog that is smaller, younger or gone sooner needs nobody. */
const BACKLOG = { items: 100, behindSeconds: 5, goneInMs: 60_000 };

/** A busy push worker adds it to its reports. */
export const BUSY_HEADER = 'item-integration-busy';
/** It reports every ten seconds, each time to any instance. */
const WORKER_BUSY_FOR_MS = 25_000;

/** Of a push that no pause, rate limit or outage holds back. */
export type PushProgress = { readonly name: string } & Readonly<
  Record<'concurrency' | 'unread' | 'leased' | 'done' | 'behindSeconds', number>
>;
/** `leased` is an average. */
export type PushBacklog = Pick<PushProgress, 'name' | 'concurrency' | 'unread' | 'leased'>;
export type Load = { readonly busy: readonly BusyPart[]; readonly backlogs: readonly PushBacklog[] };

/** Both only grow. */
export type StoreLoad = {
  /** How often a save has waited for the archiver to free memory. */
  readonly memoryWaits: () => number;
  /** For how long each master has worked, by an id of its process. Throws without Redis. */
  readonly workedMs: () => Promise<ReadonlyMap<string, number>>;
};

export type LoadDeps = StoreLoad & {
  /** For how long the event loop of this process has worked. */
  readonly activeMs: () => number;
  readonly pendingSaves: () => number;
  readonly pushes: () => readonly PushProgress[];
};

type Counters = Readonly<Record<'atMs' | 'items' | 'activeMs' | 'memoryWaits', number>>;
type Step = { readonly atMs: number; readonly busy: Set<BusyPart>; readonly behind: ReadonlyMap<string, PushProgress> };

const average = (numbers: readonly number[]): number => numbers.reduce((sum, one) => sum + one, 0) / numbers.length;
const isBehind = ({ unread, behindSeconds }: PushProgress): boolean =>
  unread >= BACKLOG.items && behindSeconds >= BACKLOG.behindSeconds;

/** It has no timer, and asks Redis only under load. */
export class LoadWatch {
  readonly #deps: LoadDeps;
  #load: Load = { busy: [], backlogs: [] };
  #steps: readonly Step[] = [];
  #before: Counters | null = null;
  #pending: number[] = [];
  #masters: { readonly atMs: number; readonly workedMs: ReadonlyMap<string, number> } | null = null;
  #workerBusyAtMs = Number.NEGATIVE_INFINITY;

  constructor(deps: LoadDeps) {
    this.#deps = deps;
  }

  noteBusyPushWorker(): void {
    this.#workerBusyAtMs = performance.now();
  }

  /** Call it every second, with the items since the start. */
  measure({ saved, duplicate, replayed }: PerOutcome): Load {
    const { activeMs, memoryWaits, pendingSaves } = this.#deps;
    const [before, atMs] = [this.#before, performance.now()];
    this.#pending.push(pendingSaves());
    // The calls are not exactly a second apart.
    if (before !== null && atMs - before.atMs < 0.9 * STEP_MS) return this.#load;
    this.#before = { atMs, items: saved + duplicate + replayed, activeMs: activeMs(), memoryWaits: memoryWaits() };
    if (before !== null) this.#steps = [...this.#steps, this.#stepBetween(before, this.#before)].slice(-STEPS.kept);
    this.#pending = [];
    const seen = this.#steps.flatMap(({ busy }) => [...busy]);
    const busy = [...new Set(seen)].filter((part) => seen.filter((one) => one === part).length >= STEPS.busy);
    if (atMs - this.#workerBusyAtMs < WORKER_BUSY_FOR_MS) busy.push('push-workers');
    return (this.#load = { busy, backlogs: lastingBacklogs(this.#steps) });
  }

  #stepBetween(before: Counters, now: Counters): Step {
    const ms = now.atMs - before.atMs;
    const perSecond = (1_000 * (now.items - before.items)) / ms;
    const share = (now.activeMs - before.activeMs) / ms;
    const behind = this.#deps.pushes().filter(isBehind);
    const step: Step = { atMs: now.atMs, busy: new Set(), behind: new Map(behind.map((one) => [one.name, one])) };
    const isSaving = perSecond >= MIN_ITEMS_PER_SECOND;
    const isSlow = average(this.#pending) >= Math.max(SLOW_REDIS.pending, SLOW_REDIS.seconds * perSecond);
    if (now.memoryWaits > before.memoryWaits) step.busy.add('archiver');
    else if (isSaving && isSlow && share < SLOW_REDIS.instanceShare) step.busy.add('redis');
    if (!isSaving && behind.length === 0) return step;
    if (share >= BUSY_SHARE) step.busy.add('instances');
    this.#askMasters(step).catch(() => {});
    return step;
  }

  async #askMasters(step: Step): Promise<void> {
    const workedMs = await this.#deps.workedMs();
    const before = this.#masters;
    this.#masters = { atMs: step.atMs, workedMs };
    if (before === null || before.atMs >= step.atMs) return;
    const longestMs = Math.max(...Array.from(workedMs, ([id, ms]) => ms - (before.workedMs.get(id) ?? ms)));
    if (longestMs >= BUSY_SHARE * (step.atMs - before.atMs)) step.busy.add('redis');
  }
}

/** Of the pushes that were behind in all steps although they deliver. */
function lastingBacklogs(steps: readonly Step[]): PushBacklog[] {
  const [first, last] = [steps[0], steps[STEPS.kept - 1]];
  if (first === undefined || last === undefined) return [];
  return [...last.behind.values()].flatMap(({ name, concurrency, unread, done }) => {
    // After a change, the earlier steps say nothing about the new value.
    const all = steps.flatMap(({ behind }) => behind.get(name) ?? []).filter((one) => one.concurrency === concurrency);
    const [oldest] = all;
    if (oldest === undefined || all.length < steps.length || done <= oldest.done) return [];
    const fewerPerMs = (oldest.unread - unread) / (last.atMs - first.atMs);
    if (unread <= fewerPerMs * BACKLOG.goneInMs) return [];
    return [{ name, concurrency, unread, leased: average(all.map(({ leased }) => leased)) }];
  });
}
