// Publishes the figures of this instance once a second, and combines those of all instances for viewers.
import { PollLoop } from '../../lib/poll-loop.ts';
import { latest, ratesBetween, sumBySource, sumOfHistories } from './figures.ts';
import { forecastOf } from './forecast.ts';
import { limitsIn } from './limits.ts';
import type { Load } from './load-watch.ts';
import type { OutageCause } from './outage-cause.ts';
import { problemsIn, SILENT_AFTER_MS } from './problems.ts';
import type { RoleReport } from './processes.ts';
import { problemsOfRedis } from './redis-problems.ts';
import type { ShardReport } from '../../redis/masters/shard-report.ts';
import {
  type BackupReport,
  type BusyPart,
  type Finding,
  type HoldingReport,
  type InstanceReport,
  MAX_FINDINGS,
  MAX_PROBLEM_LENGTH,
  MAX_PROBLEMS,
  OUTCOMES,
  PAST_SECONDS,
  type PerOutcome,
  type Problem,
  readBusy,
  readFindings,
  readReport,
  type Snapshot,
  type StatusChannel,
  type StorageReport,
  type SubscriptionCounts,
} from './report.ts';

/** What a store contributes. */
export type StoreReports = {
  /** One for each shard; none without Sentinels. */
  readonly shards: () => readonly ShardReport[];
  readonly storage: () => Promise<StorageReport>;
  readonly backup: () => BackupReport | null;
  readonly channel: StatusChannel;
  readonly outageCause: OutageCause;
};

export type AggregatorDeps = StoreReports & {
  /** This instance now. `totals` are the items since its start. */
  readonly measure: () => Promise<
    Omit<InstanceReport, 'rates' | 'failover' | 'past' | 'problems'> & {
      totals: PerOutcome;
      findings: readonly Finding[];
    }
  >;
  readonly load: (totals: PerOutcome) => Load;
  readonly isSmall: boolean;
  readonly processRegistry: {
    readonly roles: () => readonly RoleReport[];
    readonly problems: () => readonly Problem[];
  };
  /** Throws without Redis. */
  readonly problemsOfSources: () => Promise<readonly Problem[]>;
  readonly subscriptions: () => readonly SubscriptionCounts[];
  /** Null without a holding location. */
  readonly holding: () => { readonly webhooks: number; readonly sinceMs: number | null } | null;
  readonly intervalMs: number;
};

/** Counting the items and reading the sources takes Redis longer than the rest. */
const STORAGE_EVERY_MS = 5_000;
/** So long viewers wait for the first read of the sources. It allows for a second try. */
const SOURCES_WITHIN_MS = 8_000;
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
  /** By the id of the instance. */
  readonly #findings = new Map<string, readonly Finding[]>();
  readonly #busy = new Map<string, { readonly parts: readonly BusyPart[]; readonly atMs: number }>();
  /** Null until they have been read for the present viewers. */
  #ofSources: readonly Problem[] | null = null;
  #runningRead: Promise<void> | null = null;
  #nextRead: Promise<void> | null = null;
  #watchedSinceMs = 0;
  #before: { readonly totals: PerOutcome; readonly atMs: number } | null = null;
  #past: InstanceReport['past'] = [];
  #own: InstanceReport | null = null;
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
      // A new viewer must not see what was true hours ago.
      this.#ofSources = null;
      this.#watchedSinceMs = performance.now();
      this.#stopListening = this.#deps.channel.listen((text) => {
        const report = readReport(text);
        if (report !== null) return this.#receive(report);
        const load = readBusy(text);
        if (load !== null) return this.#receiveBusy(load.of, load.busy);
        const found = readFindings(text);
        if (found !== null && (this.#findings.size < MAX_INSTANCES || this.#findings.has(found.of)))
          this.#findings.set(found.of, found.findings);
      });
    }
    return {
      next: async () => (this.#isDraining ? null : this.#next.promise),
      close: () => {
        if (--this.#viewers > 0) return;
        this.#stopListening();
        this.#received.clear();
        this.#findings.clear();
        this.#busy.clear();
        this.#storageAskedMs = Number.NEGATIVE_INFINITY;
      },
    };
  }

  /** A snapshot with the figures of all instances and of Redis. Null during a shutdown. Throws unless Redis answers. */
  async current(): Promise<Snapshot | null> {
    const watch = this.watch();
    if (watch === null) return null;
    try {
      this.#storageAskedMs = performance.now();
      // By the second snapshot, every instance has sent its figures.
      await Promise.all([this.#readStore(), watch.next()]);
      return await watch.next();
    } finally {
      watch.close();
    }
  }

  /** Disconnects all viewers. Other instances still receive the figures of this one. */
  drain(): void {
    this.#endViews();
    // A short shutdown can be over before the next report, and the others would take this instance for killed.
    if (this.#own !== null) this.#deps.channel.publish(JSON.stringify({ ...this.#own, state: 'draining' }));
  }

  stop(): void {
    this.#endViews();
    this.#ticks.close();
    this.#stopListening();
  }

  #endViews(): void {
    this.#isDraining = true;
    this.#next.resolve(null);
  }

  #receive(report: InstanceReport): void {
    if (this.#received.size < MAX_INSTANCES || this.#received.has(report.id))
      this.#received.set(report.id, { report, atMs: performance.now() });
  }

  #receiveBusy(id: string, parts: readonly BusyPart[]): void {
    if (this.#received.has(id)) this.#busy.set(id, { parts, atMs: performance.now() });
  }

  async #tick(atMs: number): Promise<void> {
    const { measure, shards, channel } = this.#deps;
    const { totals, findings: all, ...figures } = await measure();
    if (this.#ticks.isClosed) return;
    const before = this.#before ?? { totals, atMs: atMs - 1 };
    const rates = ratesBetween(before.totals, totals, (atMs - before.atMs) / 1_000);
    this.#before = { totals, atMs };
    this.#past = [...this.#past, [...OUTCOMES.map((outcome) => rates[outcome]), figures.waiting]].slice(-PAST_SECONDS);
    const findings = all.slice(0, MAX_FINDINGS).map((one) => ({ ...one, text: one.text.slice(0, MAX_PROBLEM_LENGTH) }));
    const own: InstanceReport = {
      ...figures,
      // The shutdown may have begun while it measured.
      state: this.#isDraining ? 'draining' : figures.state,
      problems: findings.slice(0, MAX_PROBLEMS).map(({ text }) => text),
      rates,
      failover: latest(shards().map(({ failover }) => failover)),
      past: this.#past,
    };
    this.#own = own;
    if (findings.length > 0) channel.publish(JSON.stringify({ of: own.id, findings }));
    channel.publish(JSON.stringify(own));
    const { busy, backlogs } = this.#deps.load(totals);
    if (busy.length > 0) channel.publish(JSON.stringify({ of: own.id, busy }));
    // Finding the cause of an outage takes seconds, and `./items status` does not stay that long.
    if (this.#viewers === 0) return void problemsOfRedis([own.state], shards(), this.#deps.outageCause);
    // Directly, so that this instance is also shown while Redis is down.
    this.#findings.set(own.id, findings);
    this.#receive(own);
    this.#receiveBusy(own.id, busy);
    this.#askStorage(atMs);
    if (this.#isDraining) return;
    this.#next.resolve(this.#snapshot(own, backlogs));
    this.#next = Promise.withResolvers();
  }

  #askStorage(nowMs: number): void {
    if (nowMs - this.#storageAskedMs < STORAGE_EVERY_MS) return;
    this.#storageAskedMs = nowMs;
    this.#readStore().catch(() => {});
  }

  /** Without Redis, the last problems of sources stay. */
  async #readStore(): Promise<void> {
    const reading = this.#deps.storage();
    reading.then(
      (report) => (this.#storage = report),
      () => (this.#storage = null),
    );
    await Promise.all([reading, this.#readSources()]);
  }

  /** One read at a time, because each asks Redis about all sources. Those who ask meanwhile share the next one. */
  #readSources(): Promise<void> {
    const begin = (): Promise<void> => {
      this.#nextRead = null;
      const read = this.#deps.problemsOfSources().then((problems) => void (this.#ofSources = problems));
      this.#runningRead = read.catch(() => {}).then(() => void (this.#runningRead = null));
      return read;
    };
    return this.#nextRead ?? (this.#runningRead === null ? begin() : (this.#nextRead = this.#runningRead.then(begin)));
  }

  /** Its findings come in a message of their own, which a new viewer can have missed. */
  #findingsOf({ id, problems }: Pick<InstanceReport, 'id' | 'problems'>): readonly Finding[] {
    if (problems.length === 0) return [];
    return this.#findings.get(id) ?? problems.map((text) => ({ kind: 'setup', name: null, text }));
  }

  #holding(): HoldingReport | null {
    const held = this.#deps.holding();
    return (
      held && { webhooks: held.webhooks, since: held.sinceMs === null ? null : new Date(held.sinceMs).toISOString() }
    );
  }

  #snapshot(reporter: InstanceReport, backlogs: Load['backlogs']): Snapshot {
    const nowMs = performance.now();
    for (const [id, { atMs }] of this.#received) if (nowMs - atMs > PAST_SECONDS * 1_000) this.#received.delete(id);
    for (const id of this.#findings.keys()) if (!this.#received.has(id)) this.#findings.delete(id);
    for (const [id, { atMs }] of this.#busy) if (nowMs - atMs > SILENT_AFTER_MS) this.#busy.delete(id);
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
      processes: this.#deps.processRegistry.roles(),
      sources: sumBySource(responding.flatMap(({ sources }) => sources)),
      subscriptions: this.#deps.subscriptions(),
      holding: this.#holding(),
      backup: this.#deps.backup(),
      sets: this.#deps.shards(),
      storage: this.#storage,
    };
    const findings = instances.flatMap((instance) => this.#findingsOf(instance));
    const busy = responding.filter(({ state }) => state === 'ready').map(({ id }) => this.#busy.get(id)?.parts ?? []);
    const limits = busy.length === 0 ? [] : limitsIn({ busy, backlogs, isSmall: this.#deps.isSmall });
    const [version = '', commit = null] = reporter.version.split('+');
    const isReady = reporter.state === 'ready';
    const isReadingSources = this.#ofSources === null && isReady && nowMs - this.#watchedSinceMs < SOURCES_WITHIN_MS;
    const areSourcesDue = isReady ? !isReadingSources : reporter.state === 'store-unreachable';
    const ofSources = this.#ofSources ?? (areSourcesDue ? null : []);
    const states = responding.map(({ state }) => state);
    const ofRedis = problemsOfRedis(states, figures.sets, this.#deps.outageCause);
    return {
      ...figures,
      ...(isReadingSources && { isReadingSources }),
      reporterId: reporter.id,
      version,
      commit,
      openProblems: problemsIn({
        ...figures,
        findings,
        limits,
        ofSources,
        ofRedis,
        ofProcesses: this.#deps.processRegistry.problems(),
      }),
      failover: latest(instances.map(({ failover }) => failover)),
      past,
      ...forecastOf(this.#storage, savedPerSecond),
    };
  }
}
