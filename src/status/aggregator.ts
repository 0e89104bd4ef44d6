// Publishes the figures of this instance once a second, and combines those of all instances for viewers.
import { PollLoop } from '../poll-loop.ts';
import { latest, ratesBetween, secondsUntilFull, sumBySource, sumOfHistories } from './figures.ts';
import { problemsIn } from './problems.ts';
import {
  type HoldingReport,
  type InstanceReport,
  MAX_PROBLEM_LENGTH,
  MAX_PROBLEMS,
  OUTCOMES,
  PAST_SECONDS,
  type PerOutcome,
  readReport,
  type SetReport,
  type Snapshot,
  type StatusChannel,
  type StorageReport,
  type SubscriptionCounts,
} from './report.ts';

/** What a store contributes. */
export type StoreReports = {
  /** One for each shard; none without Sentinels. */
  readonly sets: () => readonly SetReport[];
  readonly storage: () => Promise<StorageReport>;
  readonly channel: StatusChannel;
};

export type AggregatorDeps = StoreReports & {
  /** This instance now. `totals` are the items since its start. */
  readonly measure: () => Promise<Omit<InstanceReport, 'rates' | 'failover' | 'past'> & { totals: PerOutcome }>;
  readonly subscriptions: () => readonly SubscriptionCounts[];
  /** Null without a holding place. */
  readonly holding: () => { readonly webhooks: number; readonly sinceMs: number | null } | null;
  readonly intervalMs: number;
};

/** Counting the items takes Redis longer than the rest. */
const STORAGE_EVERY_MS = 5_000;
/** Instances send a message every second. After three missed ones, an instance no longer counts. */
const SILENT_AFTER_MS = 3_500;
/** After this time, a silent instance is no longer shown. One that was shutting down is hidden as soon as it is silent. */
const HIDE_AFTER_MS = 60_000;
const MAX_INSTANCES = 500;

/** A viewer of the status page. */
export type Watch = {
  /** The next snapshot. Null when this instance shuts down. */
  next(): Promise<Snapshot | null>;
  /** Call it once. */
  close(): void;
};

/** Runs until stopped. Without viewers, it only sends one small message a second. */
export class StatusAggregator {
  readonly #deps: AggregatorDeps;
  readonly #ticks: PollLoop;
  /** The last message of each instance while there are viewers, including our own. */
  readonly #received = new Map<string, { readonly report: InstanceReport; readonly atMs: number }>();
  #before: { readonly totals: PerOutcome; readonly atMs: number } | null = null;
  #past: InstanceReport['past'] = [];
  #storage: StorageReport | null = null;
  #storageAskedMs = Number.NEGATIVE_INFINITY;
  #next = Promise.withResolvers<Snapshot | null>();
  #viewers = 0;
  #stopListening = (): void => {};
  #isDraining = false;

  constructor(deps: AggregatorDeps) {
    this.#deps = deps;
    this.#ticks = new PollLoop((atMs) => this.#tick(atMs), deps.intervalMs);
  }

  get viewers(): number {
    return this.#viewers;
  }

  /** Adds a viewer, or returns null if this instance is shutting down. */
  watch(): Watch | null {
    if (this.#isDraining) return null;
    if (this.#viewers++ === 0) {
      this.#stopListening = this.#deps.channel.listen((text) => {
        const report = readReport(text);
        if (report !== null) this.#receive(report);
      });
    }
    return {
      next: async () => (this.#isDraining ? null : this.#next.promise),
      close: () => {
        if (--this.#viewers > 0) return;
        this.#stopListening();
        this.#received.clear();
      },
    };
  }

  /** Disconnects all viewers. Other instances still receive the figures of this one. */
  drain(): void {
    this.#isDraining = true;
    this.#next.resolve(null);
  }

  stop(): void {
    this.drain();
    this.#ticks.close();
    this.#stopListening();
  }

  #receive(report: InstanceReport): void {
    if (this.#received.size < MAX_INSTANCES || this.#received.has(report.id))
      this.#received.set(report.id, { report, atMs: performance.now() });
  }

  async #tick(atMs: number): Promise<void> {
    const { measure, sets, channel } = this.#deps;
    const { totals, ...figures } = await measure();
    if (this.#ticks.isClosed) return;
    const before = this.#before ?? { totals, atMs: atMs - 1 };
    const rates = ratesBetween(before.totals, totals, (atMs - before.atMs) / 1_000);
    this.#before = { totals, atMs };
    this.#past = [...this.#past, [...OUTCOMES.map((outcome) => rates[outcome]), figures.waiting]].slice(-PAST_SECONDS);
    const own: InstanceReport = {
      ...figures,
      problems: figures.problems.slice(0, MAX_PROBLEMS).map((text) => text.slice(0, MAX_PROBLEM_LENGTH)),
      rates,
      failover: latest(sets().map(({ failover }) => failover)),
      past: this.#past,
    };
    channel.publish(JSON.stringify(own));
    if (this.#viewers === 0) return;
    // Directly, so that this instance is also shown while Redis is down.
    this.#receive(own);
    this.#askStorage(atMs);
    if (this.#isDraining) return;
    this.#next.resolve(this.#snapshot(own.id));
    this.#next = Promise.withResolvers();
  }

  #askStorage(nowMs: number): void {
    if (nowMs - this.#storageAskedMs < STORAGE_EVERY_MS) return;
    this.#storageAskedMs = nowMs;
    this.#deps.storage().then(
      (storage) => (this.#storage = storage),
      () => (this.#storage = null),
    );
  }

  #holding(): HoldingReport | null {
    const held = this.#deps.holding();
    return (
      held && { webhooks: held.webhooks, since: held.sinceMs === null ? null : new Date(held.sinceMs).toISOString() }
    );
  }

  #snapshot(reporterId: string): Snapshot {
    const nowMs = performance.now();
    for (const [id, { atMs }] of this.#received) if (nowMs - atMs > PAST_SECONDS * 1_000) this.#received.delete(id);
    const all = [...this.#received.values()].map(({ report, atMs }) => ({
      ...report,
      silentMs: Math.round(nowMs - atMs),
    }));
    const responding = all.filter(({ silentMs }) => silentMs <= SILENT_AFTER_MS);
    // Only the sum of the histories is sent. It includes instances that have stopped.
    const instances = all
      .filter(({ state, silentMs }) => silentMs <= (state === 'draining' ? SILENT_AFTER_MS : HIDE_AFTER_MS))
      .map((instance) => ({ ...instance, past: undefined }))
      .toSorted((a, b) => (a.name < b.name ? -1 : 1));
    const past = sumOfHistories(
      all.map(({ past: own, silentMs }) => {
        const silence = Array.from({ length: Math.floor(silentMs / 1_000) }, () => []);
        return [...own, ...silence].slice(-PAST_SECONDS);
      }),
    );
    const savedPerSecond = past.reduce((total, [saved = 0]) => total + saved, 0) / past.length;
    const figures = {
      at: Date.now(),
      instances,
      sources: sumBySource(responding.flatMap(({ sources }) => sources)),
      subscriptions: this.#deps.subscriptions(),
    };
    return {
      ...figures,
      reporterId,
      problems: problemsIn(figures),
      holding: this.#holding(),
      sets: this.#deps.sets(),
      failover: latest(instances.map(({ failover }) => failover)),
      past,
      storage: this.#storage,
      fullInSeconds: this.#storage && secondsUntilFull(this.#storage, savedPerSecond),
    };
  }
}
