// Plays a plan: two sites, their clients, and an operator who follows docs/second-site.md.
import { LIMITS, type Limits } from '../../../src/archiver/context.ts';
import { explain } from '../../../src/lib/object-store/errors.ts';
import { writeLabel } from '../../../src/features/holding/label.ts';
import { ServiceFailure } from '../../../src/model/errors.ts';
import { metaKey } from '../../../src/redis/data/keys.ts';
import type { Actor, Call } from '../actor.ts';
import { type Disk, filesOf } from '../archive/disk.ts';
import { Faults } from '../archive/faults.ts';
import type { RedisServer } from '../redis-server.ts';
import type { Scheduler } from '../scheduler.ts';
import { type Detail, Story } from '../story.ts';
import { beginVirtualTime, wallMs } from '../virtual-time.ts';
import { Clients } from './clients.ts';
import { Ledger } from './ledger.ts';
import type { Action, Location, Plan, PlanEvent, Round, Side } from './plan.ts';
import { type CommandResult, Site, type SiteSurroundings } from './site.ts';

/** "Within about five seconds", and the time of the calls. */
const STEP_DOWN_MS = 6_000;
/** After so long, the operator ends the faults to get the takeover through. */
const PATIENCE_MS = 50_000;
/** Without faults, a command has succeeded by then. */
const MAX_COMMAND_MS = 120_000;
const RETRY_MS = 2_000;
/** Longer than a plan delays an upload with items. */
const UPLOAD_MS = 15_000;

type Outage = { readonly who: string; readonly from: Location; readonly untilMs: number };
type Report = { copy: { at: string; failure: string | null; sweptAt?: string } | null };

export class World implements SiteSurroundings {
  readonly plan: Plan;
  readonly seed: number;
  readonly server: RedisServer;
  readonly scheduler: Scheduler;
  readonly story: Story;
  readonly limits: Limits;
  readonly holding: Disk = new Map();
  readonly #faults: Faults<Action>;
  readonly #ledger: Ledger;
  readonly #clients: Clients;
  #sites: Record<Side, Site>;
  #outages: Outage[] = [];
  /** The actors that a fault or an outage has kept from seeing a claim in time. */
  readonly #troubled = new Set<Actor>();
  /** Grows when the faults end, so that nothing happens that was planned before. */
  #calms = 0;
  #keepsData = false;
  #claimedMs = Infinity;
  #hasTakenOver = false;
  /** Something has happened that can keep the old site from handing over. */
  #mayMissHandOver = false;
  #lastOutput = '';

  constructor(plan: Plan, server: RedisServer, detail: Detail) {
    this.plan = plan;
    this.seed = plan.seed;
    this.server = server;
    this.scheduler = beginVirtualTime(plan.seed);
    this.story = new Story(this.scheduler, detail);
    this.limits = { ...LIMITS, uploadMs: UPLOAD_MS, ...plan.limits };
    this.#ledger = new Ledger(this.story, 'a');
    this.#clients = new Clients(this, this.#ledger);
    this.#faults = new Faults<Action>(this, {
      apply: (action) => this.#apply(action),
      isUnconfirmed: () => false,
      performed: async (call) => this.#performed(call),
    });
    const first = new Site(this, 'a', null);
    this.#sites = { old: first, new: new Site(this, 'b', first) };
  }

  latencyMsOf(_kind: string, isRedis: boolean): number {
    return isRedis ? this.plan.redisMs : this.plan.filesMs;
  }

  memoryInfo(): string {
    return 'used_memory:100000000\r\nmaxmemory:1000000000\r\n';
  }

  async arrive(call: Call): Promise<void> {
    await this.#faults.arrive(call);
    if (!call.hasMetFault) return;
    this.#troubled.add(call.actor);
    this.#mayMissHandOver ||= call.actor.name.startsWith(this.#sites.old.name) || call.kind.startsWith('other-');
  }

  isCutOff(name: string, from: Location): boolean {
    const { nowMs } = this.scheduler;
    return this.#outages.some((one) => one.from === from && name.startsWith(one.who) && nowMs < one.untilMs);
  }

  changedLate(name: string): void {
    this.story.note(`== ${name} changes after the cutover point`);
    this.story.count('the copy changes after the cutover point');
    if (name.startsWith('erased/')) this.#ledger.hasLateList = true;
  }

  crash(actor: Actor, downMs: number): void {
    for (const site of Object.values(this.#sites)) {
      for (const process of site.processes) if (process.actor === actor) site.kill(process);
      if (actor.name.startsWith(site.name)) this.scheduler.after(downMs, () => site.isOn && site.start());
    }
  }

  async play(): Promise<Story> {
    await this.#play().catch((error: unknown) => {
      if (!(error instanceof ServiceFailure)) throw error;
      this.story.violate('request-fails', explain(error));
    });
    return this.story;
  }

  async #play(): Promise<void> {
    const { scheduler, plan } = this;
    const { client } = this.#sites.old;
    await this.server.reset();
    await scheduler.atOnce(() => client.prepare());
    await scheduler.atOnce(() => writeLabel(filesOf(client.actor, { disk: () => this.holding, isFolder: false }), 'a'));
    this.#sites.old.start();
    for (const [number, round] of plan.rounds.entries()) {
      if (number > 0) await this.#turnAround(round);
      this.#sites.new.start();
      this.#schedule(number, 'start');
      await scheduler.run(round.beforeMs);
      if (!(await this.#takeOver())) return;
      this.#schedule(number, 'takeover');
      await scheduler.run(round.afterMs);
      const { isDestroyed } = this.#sites.old;
      if (plan.rounds[number + 1]?.keepsData === true && !isDestroyed) continue;
      if (!(await this.#recoverAll())) return;
      if (isDestroyed) break;
    }
    for (const site of Object.values(this.#sites)) site.turnOff();
    await this.#clients.checkEnd(this.#sites.new);
  }

  /** "Switch back", or the first row of "If the new site is lost, too". */
  async #turnAround({ keepsData }: Round): Promise<void> {
    const { old, new: active } = this.#sites;
    this.story.count(keepsData ? 'the old site goes on with its own data' : 'the sites switch back');
    await this.#calmDown();
    for (const process of active.processes) if (!/instance|archiver/.test(process.role)) active.kill(process);
    [this.#keepsData, this.#claimedMs, this.#hasTakenOver] = [keepsData, Infinity, false];
    if (keepsData) this.#ledger.wentBack(active.name);
    else {
      this.story.note(`== ${old.name} is emptied, and becomes the standby`);
      old.turnOff();
      old.isDestroyed = true;
      await this.server.restore(old.prefix);
      this.#ledger.beginAt(active.name, await this.#clients.list(active.client));
    }
    this.#sites = { old: active, new: keepsData ? old : new Site(this, old.name, active) };
  }

  #schedule(round: number, since: PlanEvent['since']): void {
    for (const event of this.plan.events.filter((one) => one.round === round && one.since === since))
      this.#unlessCalm(event.atMs, () => ('on' in event ? this.#faults.add(event) : this.#apply(event)));
  }

  #unlessCalm(afterMs: number, work: () => unknown): void {
    const calms = this.#calms;
    this.scheduler.after(afterMs, () => calms === this.#calms && work());
  }

  async #apply(action: Action): Promise<void> {
    const { scheduler, story } = this;
    const { old, new: next } = this.#sites;
    this.#mayMissHandOver ||= /off|destroy/.test(action.do);
    switch (action.do) {
      case 'send':
        return this.#request(action.at, (site) => this.#clients.send(site, `item ${action.item}`));
      case 'erase':
        return this.#request(action.at, (site) => this.#clients.erase(site, `item ${action.item}`));
      case 'consume':
        return this.#request(action.at, (site) => this.#clients.consume(site, action.count));
      case 'cut off':
        story.note(`== ${action.who} is cut off from ${action.from} for ${action.ms} ms`);
        this.#outages.push({ ...action, untilMs: scheduler.nowMs + action.ms });
        for (const { actor } of [...old.processes, ...next.processes])
          if (action.from === 'redis' && actor.name.startsWith(action.who)) actor.dropConnection(action.ms);
        return;
      case 'turn off': {
        const site = this.#sites[action.at];
        site.turnOff();
        return this.#unlessCalm(action.ms, () => site.start());
      }
      case 'destroy the old site':
        // Without a first copy, there is nothing to take over.
        if (!next.disk.has('archive.json') || !next.disk.keys().some((name) => name.startsWith('journal/'))) return;
        story.count('the old site is destroyed');
        old.turnOff();
        [old.isDestroyed, old.hasLostArchive] = [true, !action.keepsArchive];
        return;
      case 'take over, too':
        if (next.running('take-over') === undefined) return;
        story.count('two takeovers run at once');
        return this.#runTakeOver();
      case 'recover':
        if (this.#hasTakenOver && next.isOn && next.running('recover') === undefined) this.#runRecover(false);
        return;
      case 'failover':
        throw new Error('the sites have no replicas');
    }
  }

  /** A request waits for a paused instance, and then comes before the timers of that process. */
  async #request(preferred: Side, work: (site: Site) => Promise<unknown>): Promise<void> {
    const { scheduler, story } = this;
    const pausedUntilMs = this.#sites[preferred].running('instance')?.actor.pausedUntilMs ?? 0;
    if (pausedUntilMs > scheduler.nowMs)
      return void scheduler.at(pausedUntilMs, () => this.#request(preferred, work), -1);
    const serving = [this.#sites[preferred], ...Object.values(this.#sites)].flatMap((site) => {
      const { actor, watch } = site.running('instance') ?? {};
      const isServing = actor !== undefined && watch?.isActive === true && !this.isCutOff(actor.name, 'redis');
      return isServing && actor.pausedUntilMs <= scheduler.nowMs ? [{ site, actor }] : [];
    });
    const [{ site, actor } = {}] = serving;
    if (site === undefined || actor === undefined) return;
    if (serving.some((other) => other.site !== site)) story.count('both sites are active');
    const isExcused =
      this.#troubled.has(actor) || this.#outages.some(({ who, from }) => from === 'hold' && actor.name.startsWith(who));
    if (site === this.#sites.old && scheduler.nowMs > this.#claimedMs + STEP_DOWN_MS && !isExcused)
      story.violate(
        'still-active',
        `${site.name} takes requests ${scheduler.nowMs - this.#claimedMs} ms after the claim`,
      );
    await work(site);
  }

  #performed({ kind, name, actor }: Call): void {
    const { old, new: next } = this.#sites;
    const file = this.holding.get(name);
    if (kind === 'write:journal' && actor.name.startsWith(old.name)) this.#ledger.journaled(name, old.disk);
    if (file?.writer !== actor.name || file.arrivedMs !== wallMs() || !actor.name.startsWith(next.name)) return;
    if (kind === 'hold-write:claim') this.#claimedMs = Math.min(this.#claimedMs, this.scheduler.nowMs);
    if (kind !== 'hold-write:site' || this.#claimedMs < Infinity || this.#keepsData) return;
    const { copy } = JSON.parse(file.bytes.toString()) as Report;
    if (copy?.failure === null) this.#ledger.checkCopy(next.disk, Date.parse(copy.at));
    if (copy?.sweptAt !== undefined) this.#ledger.checkSwept(next.disk, Date.parse(copy.sweptAt), [], 'report-wrong');
  }

  /** The operator runs the command again until it succeeds. */
  async #takeOver(): Promise<boolean> {
    const { scheduler, story } = this;
    const site = this.#sites.new;
    const startedMs = scheduler.nowMs;
    let isCalm = false;
    while (!this.#hasTakenOver) {
      if (scheduler.nowMs - startedMs > PATIENCE_MS + MAX_COMMAND_MS) {
        story.violate('take-over-fails', this.#lastOutput.split('\n').slice(-2).join(' '));
        return false;
      }
      if (!isCalm && scheduler.nowMs - startedMs > PATIENCE_MS) isCalm = await this.#calmDown();
      if (site.isOn && site.running('take-over') === undefined) this.#runTakeOver();
      await scheduler.run(RETRY_MS, () => this.#hasTakenOver);
    }
    return true;
  }

  #runTakeOver(): void {
    const site = this.#sites.new;
    this.#whenEnded(site.takeOver(this.#keepsData), async ({ code, output }) => {
      if (output.includes('Only the rebuild of Redis may be left')) this.story.count('a takeover only rebuilds');
      if (code !== 0) return this.story.count('a takeover is interrupted');
      // Since the end of another run, a recovery can have brought the rest under new ids.
      const mayBeRecovered = this.#hasTakenOver && !output.includes('has stepped down');
      this.#hasTakenOver = true;
      await this.#readCut();
      const isWhole = output.includes('There is nothing to recover');
      this.story.count(isWhole ? 'the old site hands over' : 'a takeover leaves a recovery');
      if (output.includes('has not handed over') && !this.#mayMissHandOver)
        this.story.violate('no-hand-over', 'both sites run, and the takeover misses items');
      if (isWhole && !this.#keepsData && !mayBeRecovered) this.#ledger.checkAllShared();
      await this.#check(isWhole, 'after the takeover');
    });
  }

  #runRecover(acceptsLoss: boolean, onEnd?: (code: number | null) => void): void {
    const { old, new: site } = this.#sites;
    const archived = new Set(old.disk.values().flatMap(({ ids }) => ids));
    this.#whenEnded(site.recover(old, acceptsLoss), async ({ code, output }) => {
      if (/Recovered items: [1-9]/.test(output)) this.story.count('a recovery saves items');
      if (/Repeated erasures: [1-9]/.test(output)) this.story.count('a recovery repeats erasures');
      if (code !== 0) this.story.count('a recovery is incomplete');
      this.#ledger.hasUnlistedRecoveries ||= !output.includes('Recovered items');
      await this.#check(output.includes('The old site can be emptied'), 'after a recovery', archived);
      if (output.includes('Recovered items') && !output.includes('Not recovered') && !this.#keepsData)
        this.#ledger.recovered(await this.#clients.list(site.client));
      onEnd?.(code);
    });
  }

  /** As an event of its own, because checks stop the time. */
  #whenEnded(command: Promise<CommandResult>, work: (result: CommandResult) => Promise<void>): void {
    const sites = this.#sites;
    void command.then((result) => {
      this.#lastOutput = result.output;
      return this.scheduler.after(0, () => sites === this.#sites && work(result));
    });
  }

  /** A late upload can extend the copy, or replace the file of the cutover point. Redis has the one that counts. */
  async #readCut(): Promise<void> {
    if (this.#keepsData) return;
    const claims = [...this.holding.keys()].filter((name) => name.startsWith('sites/claim_'));
    const id = claims.toSorted().at(-1)?.split('_')[4];
    const file = this.holding.get(`sites/cut_${id}.json`);
    if (file === undefined)
      return this.story.violate('no-cutover-point', `the takeover has ended without one for ${id}`);
    const { lastIds } = JSON.parse(file.bytes.toString()) as { lastIds: string[] };
    const noted = (partition: number) => this.server.client.hget(metaKey(this.#sites.new, partition), `cut of ${id}`);
    this.#ledger.cut ??= await Promise.all(lastIds.map(async (last, partition) => (await noted(partition)) ?? last));
  }

  async #check(isWhole: boolean, where: string, archived = new Set<string>()): Promise<void> {
    const { old, new: site } = this.#sites;
    const listing = await this.#clients.list(site.client);
    this.#ledger.compare(site.name, listing, isWhole, where);
    this.#ledger.checkOrder(site.name, listing, archived);
    if (isWhole) this.#ledger.finished = old.name;
  }

  /** No new fault begins, and all that still exists runs. */
  async #calmDown(): Promise<true> {
    this.story.note('== no further faults');
    this.#calms++;
    this.#faults.clear();
    this.#outages = this.#outages.map((outage) => ({ ...outage, untilMs: 0 }));
    await this.scheduler.run(Math.max(0, this.#faults.endMs - this.scheduler.nowMs));
    for (const site of Object.values(this.#sites)) site.start();
    return true;
  }

  /** The operator runs the recovery until it succeeds. Its faults stay for the first run. */
  async #recoverAll(): Promise<boolean> {
    const { scheduler, story } = this;
    const { old, new: site } = this.#sites;
    const progress = { isDone: this.#ledger.finished !== null };
    for (let startedMs = scheduler.nowMs, runs = 0; !progress.isDone;) {
      if (site.running('recover') === undefined) {
        if (runs++ === 1) await this.#calmDown();
        if (site.isOn) this.#runRecover(old.isDestroyed, (code) => (progress.isDone ||= code === 0));
      }
      await scheduler.run(RETRY_MS, () => progress.isDone);
      if (scheduler.nowMs - startedMs < MAX_COMMAND_MS) continue;
      story.violate('recover-fails', this.#lastOutput.split('\n').slice(-2).join(' '));
      return false;
    }
    await this.#calmDown();
    await this.#check(!old.isDestroyed, 'at the end');
    return true;
  }
}
