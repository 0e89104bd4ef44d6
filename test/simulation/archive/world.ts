// Plays a plan: clients, an operator who follows docs/backup.md, and the losses of Redis and of the archive.
import { copyArchive, verifyArchive } from '../../../src/features/archive/format/verify.ts';
import { explain } from '../../../src/lib/object-store/errors.ts';
import { ServiceFailure } from '../../../src/model/errors.ts';
import type { GatedRedis } from '../../../src/redis/connection/gated-redis.ts';
import { metaKey, partitionLockKey } from '../../../src/redis/data/keys.ts';
import { ArchiveComparison } from '../../../src/features/archive/redis/archive-comparison.ts';
import type { Call } from '../actor.ts';
import { Random } from '../random.ts';
import type { RedisServer, Snapshot } from '../redis-server.ts';
import type { Detail, Story } from '../story.ts';
import { wallMs } from '../virtual-time.ts';
import { Deployment, PREFIX } from './deployment.ts';
import { type Disk, filesOf, isInRange, lateWinnersIn, segmentNamed, spoiled } from './disk.ts';
import { Faults } from './faults.ts';
import { Invariants } from './invariants.ts';
import { LastCopies } from './last-copies.ts';
import type { Item, Known } from './ledger.ts';
import type { Action, Command, Plan, PlanEvent, TornWrite } from './plan.ts';
import { asVersion } from './object-names.ts';
import { Rules } from './rules.ts';
import { visit } from './visit.ts';

/** `disk` is the verified copy of the archive, once it is complete. */
type Backup = { readonly snapshot: Snapshot; readonly known: Known; disk: Disk | null };
type Return = {
  readonly isCold: boolean;
  readonly keepsConnections?: boolean;
  readonly withFiles?: boolean;
  readonly commands?: readonly Command[];
};

const EMPTY: Backup = { snapshot: new Map(), known: new Map(), disk: null };
const RESTORE = { isCold: true, commands: ['rebuild', 'repair', 'verify'] } as const;
/** Two such items fill a block of a file. */
const LARGE_BYTES = 140_000;
const LOOK_MS = 500;
const MAX_TRIES = 3;

const picked = <T>(list: readonly T[], pick: number): T | undefined => list[Math.floor(pick * list.length)];

export class World {
  readonly #at: Deployment;
  readonly #faults: Faults;
  readonly #invariants: Invariants;
  readonly #lastCopies: LastCopies;
  readonly #rules: Rules;
  #comparison: ArchiveComparison;
  #backups: Backup[] = [];
  /** By partition, as the last catch-up has left it. */
  readonly #catchUps = new Map<number, { readonly count: number; readonly round: number }>();
  #tornWrites: TornWrite[] = [];
  /** Whether the instance has accepted this Redis. */
  #isOpen = false;
  #hasNoted = false;
  #isUnconfirmed = false;
  #isRestoringArchive = false;
  #isLocked = false;
  #hasDamage = false;
  /** Redis was emptied before the first journal file arrived, so the instance does not wait for the catch-up. */
  #wasEmptiedEarly = false;
  #isCalm = false;
  /** Grows with each loss, so that what was planned before it ends. */
  #losses = 0;
  /** When Redis last went back or caught up. It then knows of no upload that is under way. */
  #forgotUploadsMs = -Infinity;
  /** The names of such files, and of those that the operator has copied back. */
  readonly #unknownFiles = new Set<string>();

  constructor(plan: Plan, server: RedisServer, detail: Detail) {
    this.#at = new Deployment(plan, server, detail, async (call) => {
      if (!this.#rules.witness.takesBack(call)) {
        await this.#lastCopies.check(call);
        await this.#rules.before(call);
      }
      await this.#faults.arrive(call);
    });
    this.#lastCopies = new LastCopies(this.#at);
    this.#rules = new Rules(this.#at);
    this.#at.onReport = (actor, step, name) => this.#rules.checkReport(actor, step, name);
    this.#faults = new Faults(this.#at, {
      apply: (action, call) => this.#apply(action, this.#rules.witness.segmentOf(call)),
      isUnconfirmed: () => this.#isUnconfirmed,
      performed: async (call, outcome) => {
        await this.#rules.after(call, outcome);
        await this.#performed(call);
      },
    });
    this.#invariants = new Invariants(this.#at);
    this.#comparison = this.#newComparison();
  }

  /** Runs the whole plan, ends all faults, waits, and checks everything. */
  async play(): Promise<Story> {
    const { story } = this.#at;
    await this.#play().catch((error: unknown) => {
      if (!(error instanceof ServiceFailure)) throw error;
      story.violate('request-fails', explain(error));
    });
    return story;
  }

  async #play(): Promise<void> {
    const { scheduler, server, plan } = this.#at;
    await server.reset();
    await this.#look();
    for (const role of this.#at.archiverRoles) this.#at.startArchiver(role);
    const hasArchive = async (partition: number) => (await this.#at.counts(partition, 'archive'))[0] !== null;
    while ((await Promise.all(this.#at.partitions.map(hasArchive))).includes(false)) {
      if (scheduler.nowMs > plan.durationMs) return this.#at.story.violate('no-archive', 'no archive begins');
      await scheduler.run(200);
    }
    await this.#look();
    this.#every(LOOK_MS, () => this.#look());
    if (plan.retentionMs > 0) this.#every(1_500, () => this.#expire());
    for (const event of plan.events) scheduler.after(event.atMs, () => this.#happen(event));
    if (plan.scene !== undefined) for (const process of this.#at.processes) this.#at.kill(process);
    await scheduler.run(plan.durationMs);
    if (plan.scene !== undefined) for (const role of this.#at.archiverRoles) this.#at.startArchiver(role);
    if (await this.#calmDown()) await this.#invariants.checkEnd();
  }

  get #isUsable(): boolean {
    return this.#isOpen && !this.#isUnconfirmed && !this.#isRestoringArchive && !this.#isLocked;
  }

  #every(ms: number, work: () => Promise<void>): void {
    this.#at.scheduler.after(ms, () => {
      this.#every(ms, work);
      return work();
    });
  }

  #newComparison(): ArchiveComparison {
    return new ArchiveComparison(this.#at.keyspace, this.#at.instance.files);
  }

  /** Like the guard of an instance: after a new connection, it uses Redis once the product's comparison has no objection. */
  async #look(): Promise<void> {
    const { scheduler, instance, partitions, story, server, keyspace, plan } = this.#at;
    if (this.#isUnconfirmed || this.#isLocked) return;
    // Until then, it misses each resize like a frozen instance, and only a refused request tells it.
    if (this.#isCalm) await this.#meetsResize();
    if (!this.#isOpen) {
      const finding = await scheduler.atOnce(async () => {
        await this.#comparison.lookSince(scheduler.nowMs);
        return this.#comparison.compare(instance.actor.redis as GatedRedis, partitions);
      });
      if (finding.objection !== null) return;
      finding.accept();
      keyspace.resize((this.#at.buckets = await this.#at.readBuckets()));
      [this.#isOpen, this.#hasNoted] = [true, false];
      story.note('instance accepts Redis');
      await scheduler.atOnce(() => instance.prepare());
      // A restored archive lacks files until its repair has ended, so a list may get 503.
      if (this.#at.vanished.size === 0 && !this.#isRestoringArchive)
        await this.#invariants.checkList(instance, 'a list');
    }
    const [archive] =
      this.#hasNoted || scheduler.nowMs < (plan.blindMs ?? 0) ? [] : await this.#at.counts(0, 'archive');
    // Contents leave Redis only after an instance has noted that it can read the archive.
    if (archive) this.#hasNoted = (await server.client.hset(metaKey(keyspace, 0), `reads archive ${archive}`, 1)) >= 0;
    this.#at.isReadByInstance ||= this.#hasNoted;
  }

  /** Requests for its items may then fail. */
  async #lacksSegment(): Promise<boolean> {
    const { vanished, everVanished } = this.#at;
    return vanished.size > 0 || (everVanished.size > 0 && this.#invariants.awaitsRepair());
  }

  async #meetsResize(): Promise<boolean> {
    const isStale = await this.#at.isInstanceStale();
    if (isStale) this.#isOpen = false;
    return isStale;
  }

  /** Each catch-up that Redis accepts begins a later round than the one before, unless Redis has gone back. */
  async #checkCatchUp(): Promise<void> {
    await this.#invariants.checkTails();
    for (const partition of this.#at.partitions) {
      const [count = 0, round = 0] = (await this.#at.counts(partition, 'catchUps', 'round')).map(Number);
      const before = this.#catchUps.get(partition);
      if (before?.count === count) continue;
      if (before !== undefined && round <= before.round)
        this.#at.story.violate('rounds-repeat', `partition ${partition} has caught up to round ${round} again`);
      this.#catchUps.set(partition, { count, round });
    }
  }

  #tear({ kind, name, actor }: Call): void {
    const { disk, story } = this.#at;
    const torn = this.#tornWrites.find(({ folder }) => kind === `write:${folder}`);
    const file = torn && disk.get(name);
    if (torn === undefined || file === undefined) return;
    this.#tornWrites = this.#tornWrites.filter((one) => one !== torn);
    story.note(`== ${name} is torn`);
    story.count('a write is torn');
    disk.set(name, spoiled(file, torn.isCut));
    this.#hasDamage = true;
    if (torn.crashes) this.#at.crash(actor, 300);
  }

  async #performed(call: Call): Promise<void> {
    const { kind, name, actor } = call;
    if (this.#isUsable && /^write:(items|journal)/.test(kind)) this.#invariants.checkFile(name);
    if (!this.#isCalm) this.#tear(call);
    if (kind === 'step:finish') await this.#checkCatchUp();
    const { disk, ledger, limits, story } = this.#at;
    const isUpload = /^write:(items|journal)/.test(kind);
    if (kind === 'step:finish') this.#forgotUploadsMs = wallMs();
    if (isUpload && wallMs() < this.#forgotUploadsMs + limits.uploadMs) this.#unknownFiles.add(name);
    if (kind === 'step:swept' && name.includes('"uploads":["')) story.count('a late upload keeps a receipt pending');
    const file = kind === 'read:journal' ? disk.get(name) : undefined;
    if (file?.writer === actor.name && !actor.isDisturbed) ledger.filed(file);
    if (kind === 'step:subscription') {
      for (const part of [disk, this.#rules.witness.seenBy(call).journal].flatMap(lateWinnersIn))
        ledger.tookLatePart(part);
      ledger.subscriptionWentBack();
      ledger.isLossKnown = true;
    }
    if (!this.#isUsable) return;
    if (kind === 'step:journaled' || /^remove:(items|journal)/.test(kind)) await this.#invariants.checkJournaled();
    if (kind === 'step:swept' || isUpload) await this.#invariants.checkReceipts(this.#unknownFiles);
    if (/^remove:items|^step:(seal|replace|stub|trim|catalog|index|finish)/.test(kind))
      await this.#invariants.checkCatalog();
  }

  async #happen(event: PlanEvent): Promise<void> {
    if ('on' in event) this.#faults.add(event);
    else await this.#apply(event);
  }

  async #apply(action: Action, atHand?: string): Promise<void> {
    if (this.#isCalm) return;
    const { scheduler, ledger, story } = this.#at;
    story.count(action.do);
    const withFiles = this.#backups.filter(({ disk }) => disk !== null);
    switch (action.do) {
      case 'save':
        for (let i = 0; i < action.count; i++) {
          const text = `item ${action.name}.${i}`.padEnd(action.isLarge === true ? LARGE_BYTES : 0);
          await this.#send(this.#at.plan.hasObjects === true ? asVersion(text) : text);
        }
        return;
      case 'send again':
        return this.#send(picked(ledger.items, action.pick)?.text);
      case 'erase':
        return this.#erase(picked(ledger.live, action.pick));
      case 'erase newest':
        return this.#erase(ledger.live.at(-1));
      case 'erase oldest':
        return this.#erase(ledger.items.find(({ state }) => state === 'live'));
      case 'erase at hand': {
        const inFile = ledger.live.filter((item) => atHand !== undefined && isInRange(item, atHand));
        return this.#erase(picked(inFile, action.pick) ?? picked(ledger.live, action.pick));
      }
      case 'lose at hand':
        return this.#loseSegment(action.pick, action.ms, action.isSpoiled, atHand);
      case 'visit':
        return this.#visit(action);
      case 'snapshot':
        return this.#isUsable && this.#at.hasJournal ? void this.#backups.push(await this.#snapshot()) : undefined;
      case 'lock a partition':
        return this.#lock(picked(this.#at.partitions, action.pick) ?? 0, action.ms);
      case 'flushed Redis':
        return this.#goBack(EMPTY, { isCold: false, keepsConnections: this.#at.hasJournal });
      case 'read':
        return this.#read();
      case 'consume':
        return this.#consume(action);
      case 'retry parked':
        return this.#isUsable ? scheduler.atOnce(() => this.#at.instance.retryParked()) : undefined;
      case 'configure':
        return this.#configure(action.source);
      case 'short of memory':
        this.#at.isShort = true;
        return void scheduler.after(action.ms, () => (this.#at.isShort = false));
      case 'command':
        return void this.#command(action.command);
      case 'resize':
        return this.#resize(action.buckets);
      case 'try a rebuild':
        return this.#isUsable ? this.#invariants.checkRebuild() : undefined;
      case 'back up':
        return this.#backUp();
      case 'lose a segment':
      case 'spoil a segment':
        return this.#loseSegment(action.pick, action.ms, action.do === 'spoil a segment');
      case 'tear a write':
        return void this.#tornWrites.push(action);
      case 'unmount':
        return this.#unmount(action.ms);
      case 'failover':
        return this.#failOver(action.ms);
      case 'failover of an erasure':
        return this.#eraseInVain(ledger.live.at(-1), action.ms);
      case 'rebuild':
        return this.#goBack(EMPTY, { isCold: true, commands: ['rebuild'] });
      case 'restore Redis':
        return this.#goBack(picked(this.#backups, action.pick), RESTORE);
      case 'restore both':
        return this.#goBack(picked(withFiles, action.pick), { ...RESTORE, withFiles: true });
      case 'restore archive':
        return this.#restoreArchive(picked(withFiles, action.pick));
      case 'empty Redis':
        return this.#goBack(EMPTY, { isCold: false });
      case 'older Redis':
        return this.#goBack(picked(this.#backups, action.pick), { isCold: false });
      case 'power cut':
      case 'power cut of Redis':
        return this.#cutPower(action.ms, action.do === 'power cut');
    }
  }

  async #send(text: string | undefined): Promise<void> {
    const { scheduler, instance, ledger, story } = this.#at;
    if (!this.#isUsable || text === undefined) return;
    // The ledger tells items apart by their texts.
    const earlier = ledger.items.findLast((item) => item.text === text);
    if (earlier !== undefined && this.#invariants.objects.isOvertaken(earlier)) return;
    const result = await scheduler.atOnce(() => instance.save(text));
    story.note(`client   ${text.trimEnd()}: ${result.kind} ${result.id}`);
    if (result.kind === 'moved' && (await this.#meetsResize())) return story.count('a resize refuses a save');
    this.#invariants.objects.sent(text, result);
    ledger.sent(text, result);
  }

  async #erase(item: Item | undefined): Promise<void> {
    const { scheduler, instance, ledger, story } = this.#at;
    if (!this.#isUsable || item === undefined) return;
    const outcome = await scheduler.atOnce(() => instance.erase(item.id)).catch((error: Error) => error.message);
    story.note(`client   erases ${item.id}: ${outcome}`);
    if (!['erased', 'absent'].includes(outcome) && (await this.#meetsResize())) return;
    if (outcome === 'erased' || !(await this.#lacksSegment())) ledger.erased(item, outcome);
    // Redis was emptied before the first journal file. No list gets an erasure from before it has the archive.
    if (item.state === 'erased' && (await this.#at.counts(item.partition, 'archive'))[0] === null)
      item.erasedMs = Infinity;
  }

  async #consume({ count, disposition }: Extract<Action, { do: 'consume' }>): Promise<void> {
    const { scheduler, instance, ledger, story, plan } = this.#at;
    if (!this.#isUsable || !plan.hasSubscription || (await this.#lacksSegment()) || (await this.#meetsResize())) return;
    const got = await scheduler.atOnce(() => instance.pull(count, disposition));
    story.note(
      `consumer gets ${got.flatMap(({ id, freshness }) => [id, freshness ?? []].flat()).join(' ')}: ${disposition}`,
    );
    // A late journal file can start a catch-up while the consumer pulls. Until that ends, confirmed items can come again.
    const marks = await Promise.all(this.#at.partitions.map((partition) => this.#at.counts(partition, 'catchingUp')));
    ledger.delivered(
      got,
      disposition === 'done',
      marks.some(([catchingUp]) => catchingUp !== null),
    );
  }

  async #configure(source: string): Promise<void> {
    const { scheduler, instance, ledger, story } = this.#at;
    if (!this.#isUsable) return;
    const number = ledger.configuration.nextNumber;
    story.note(`operator gives the source ${source} its change ${number}`);
    if (await scheduler.atOnce(() => instance.configure(source, number))) ledger.configuration.changed(source);
  }

  /** The real periods are longer than any item waits for its segment. */
  async #expire(): Promise<void> {
    const { scheduler, instance, plan, partitions } = this.#at;
    if (!this.#isUsable || this.#isCalm || (await this.#lacksSegment())) return;
    for (const partition of partitions) {
      const [sealed] = await this.#at.counts(partition, 'sealed');
      const next = await this.#at.firstEntry(partition, `(${sealed ?? '0-0'}`);
      if (next !== undefined && Number.parseInt(next, 10) <= wallMs() - plan.retentionMs) return;
    }
    await scheduler
      .atOnce(() => instance.expire(plan.retentionMs, plan.forgetMs))
      .catch(async (error: unknown) => {
        if (!(await this.#meetsResize())) throw error;
      });
  }

  /** A list through scheduled calls. It may fail, but it must not lack an item. */
  #read(): void {
    const { ledger, story, processes } = this.#at;
    if (!this.#isUsable) return;
    const [process, wanted] = [this.#at.start('reader'), ledger.live];
    void process.instance
      .list()
      .then(
        (found) =>
          process.actor.isDisturbed ||
          ledger.compare(
            found,
            wanted.filter((item) => !item.wasNearlyErased),
            'a running list',
          ),
        () => story.count('a running list gets 503'),
      )
      .finally(() => processes.delete(process));
  }

  async #command(name: Command, onKill?: () => void): Promise<boolean> {
    // It can find files that a restored archive really lacks, although their repair ends before it does.
    const beganInRestore = this.#isRestoringArchive;
    const { code, lines, isDisturbed } = await this.#at.command([name], onKill);
    const mayFail = isDisturbed || beganInRestore || this.#isBeforeCatchUp(lines) || !this.#isUsable || this.#hasDamage;
    if (code !== 0 && !mayFail && !(await this.#invariants.lacksLostItems(lines)))
      this.#at.story.violate(`${name}-fails`, lines.slice(-2).join(' '));
    return code === 0;
  }

  /** Whether these messages ask for a rebuild, although the instance works. */
  #isBeforeCatchUp(messages: readonly string[]): boolean {
    return this.#wasEmptiedEarly && messages.some((text) => text.includes('Redis does not know'));
  }

  #visit({ jobs, stop }: Extract<Action, { do: 'visit' }>): void {
    if (this.#isRestoringArchive) return;
    const of = visit(this.#at, jobs);
    if (stop) this.#faults.add({ ...stop, of, do: stop.ms > 0 ? 'pause' : 'crash' });
  }

  /** Like a move to another shard that is given up. */
  async #lock(partition: number, forMs: number): Promise<void> {
    const { scheduler, server, story, keyspace } = this.#at;
    // A rebuild needs a journal file that describes each partition.
    if (!this.#isUsable || !this.#at.hasJournal) return;
    // Only a Redis Cluster moves partitions, and it has no order keys.
    if (this.#at.plan.hasVersions === true && this.#at.plan.scene === undefined) return;
    story.note(`== partition ${partition} is locked`);
    await server.client.set(partitionLockKey(keyspace, partition), 'mover');
    this.#isLocked = true;
    this.#faults.lastFor(forMs);
    scheduler.after(forMs, async () => {
      await server.client.del(partitionLockKey(keyspace, partition));
      this.#isLocked = false;
    });
  }

  /** It may fail, as after a later one. Whatever it has begun, the archivers must finish. */
  #resize(buckets: number): void {
    if (this.#isUsable) void this.#at.command(['rebuild', '--buckets', String(buckets)]);
  }

  /** One after the other. An operator runs a command again if it fails or is killed. */
  #operate([name, ...rest]: readonly Command[], tries = 0): void {
    if (name === undefined || tries === MAX_TRIES) return;
    const losses = this.#losses;
    const goOn = (isRight: boolean): void => {
      const next = (): void => (isRight ? this.#operate(rest) : this.#operate([name, ...rest], tries + 1));
      this.#at.scheduler.after(300, () => losses === this.#losses && next());
    };
    void this.#command(name, () => goOn(false)).then(goOn);
  }

  async #snapshot(): Promise<Backup> {
    return { snapshot: await this.#at.server.snapshot(PREFIX), known: this.#at.ledger.known, disk: null };
  }

  /** Like `./items backup`: first Redis, and then a verified copy of the archive. */
  async #backUp(): Promise<void> {
    if (!this.#isUsable || (await this.#at.counts(0, 'journaled'))[0] === null) return;
    const backup = await this.#snapshot();
    this.#backups.push(backup);
    const catalogs = await Promise.all(this.#at.partitions.map((partition) => this.#at.catalog(partition)));
    const process = this.#at.start('backup');
    const disk: Disk = new Map();
    const copy = filesOf(process.actor, { disk: () => disk, isFolder: false, prefix: 'copy-' });
    const isWhole = async (): Promise<boolean> => {
      await copyArchive(process.instance.files, copy, () => {});
      // No copy can have a lost segment, and none can tell that before a journal file names it.
      if (catalogs.flat().some(({ name }) => this.#at.everVanished.has(name) && !disk.has(name))) return false;
      return (await verifyArchive(copy, () => {})).problems.length === 0;
    };
    void (async () => {
      for (let tries = 0; tries < MAX_TRIES && backup.disk === null; tries++)
        if (await isWhole().catch(() => false)) backup.disk = disk;
      this.#at.processes.delete(process);
    })();
  }

  /** The operator copies it back later, whatever the archiver has done meanwhile. */
  async #loseSegment(pick: number, forMs: number, isSpoiled: boolean, atHand?: string): Promise<void> {
    const { scheduler, story, disk, vanished, partitions } = this.#at;
    const catalogs = await Promise.all(partitions.map((partition) => this.#at.catalog(partition)));
    const { last } = atHand === undefined ? { last: null } : segmentNamed(atHand);
    const all = catalogs.flat().toReversed();
    const { name = '' } = all.find((one) => one.last === last) ?? picked(all, pick) ?? {};
    const file = disk.get(name);
    if (file === undefined || vanished.has(name)) return;
    story.note(`== ${name} ${isSpoiled ? 'gets a wrong byte' : 'vanishes'}`);
    if (isSpoiled) disk.set(name, spoiled(file, false));
    else disk.delete(name);
    const loss = { sinceMs: scheduler.nowMs, ids: file.ids };
    vanished.set(name, loss);
    this.#at.everVanished.add(name);
    this.#hasDamage = true;
    this.#faults.lastFor(forMs);
    scheduler.after(forMs, () => {
      story.note(`operator copies ${name} back`);
      disk.set(name, { ...file, arrivedMs: wallMs() });
      this.#unknownFiles.add(name);
      if (vanished.get(name) === loss) vanished.delete(name);
    });
  }

  /** Not before the first journal file: until then, an empty folder is rightly taken for a new archive. */
  async #unmount(forMs: number): Promise<void> {
    const { scheduler, story, emptyFolder } = this.#at;
    if (emptyFolder !== null || !this.#isUsable || (await this.#at.counts(0, 'journaled'))[0] === null) return;
    story.note('== the volume of the archivers is unmounted');
    story.count('a volume is unmounted');
    this.#at.emptyFolder = new Map();
    this.#faults.lastFor(forMs);
    scheduler.after(forMs, () => {
      story.note('operator mounts the volume');
      this.#at.emptyFolder = null;
    });
  }

  /** "Restore the archive": Redis stays, and the files are those of an older copy. */
  async #restoreArchive(backup: Backup | undefined): Promise<void> {
    const { ledger, story, processes } = this.#at;
    if (!backup?.disk || !this.#isUsable) return;
    story.note('== the archive goes back to its copy');
    for (const process of processes) this.#at.kill(process);
    this.#losses++;
    this.#at.restoreFiles(backup.disk);
    [this.#backups, this.#isRestoringArchive] = [[backup], true];
    ledger.archiveWentBack();
    this.#rules.witness.losses++;
    const gone = new Set<string>();
    for (const item of ledger.items.filter((one) => this.#at.fileWith(one) === undefined))
      if (!(await this.#at.isInLog(item))) gone.add(item.id);
    void (async () => {
      const { lines } = await this.#at.command(['repair', '--accept-loss']);
      for (const item of ledger.items.filter(({ id }) => lines.some((line) => line.startsWith(`lost: item ${id},`)))) {
        story.count('repair gives up an item');
        if (!gone.has(item.id)) story.violate('given-up-in-vain', `${item.id} was in Redis or in a readable file`);
        item.state = 'unsure';
      }
      this.#isRestoringArchive = false;
      for (const role of this.#at.archiverRoles) this.#at.startArchiver(role);
    })();
  }

  async #goBack(backup: Backup | undefined, how: Return): Promise<void> {
    const { isCold, keepsConnections = false, withFiles = false, commands = [] } = how;
    const { scheduler, server, ledger, story, processes, plan } = this.#at;
    if (backup === undefined || this.#isUnconfirmed || this.#isRestoringArchive) return;
    story.note(
      `== Redis ${backup === EMPTY ? 'comes back empty' : 'goes back'}${withFiles ? ', and the archive, too' : ''}`,
    );
    const losses = ++this.#losses;
    this.#forgotUploadsMs = wallMs();
    ledger.redisWentBack(backup.known, withFiles);
    // Before the first journal file, an empty Redis looks like a new installation.
    ledger.isLossKnown = backup === EMPTY && this.#at.hasJournal;
    this.#wasEmptiedEarly = (backup === EMPTY || this.#wasEmptiedEarly) && !this.#at.hasJournal;
    await server.restore(PREFIX, backup.snapshot);
    this.#rules.witness.redisWentBack(true);
    this.#catchUps.clear();
    if (withFiles && backup.disk !== null) this.#at.restoreFiles(backup.disk);
    this.#at.buckets = await this.#at.readBuckets();
    // By design, a snapshot with items that the archive never got is refused from now on.
    const isAbandoned = ({ known }: Backup): boolean =>
      ledger.items.some(({ id, state }) => state === 'unsure' && known.has(id) && !backup.known.has(id));
    this.#backups = withFiles ? [backup] : this.#backups.filter((one) => !isAbandoned(one));
    this.#isOpen = false;
    for (const { actor } of processes) actor.isDisturbed = true;
    if (!isCold)
      return this.#at.dropConnections((actor) => !keepsConnections || this.#rules.witness.needsNewConnection(actor));
    for (const process of processes) this.#at.kill(process);
    this.#at.keyspace.archived.clear();
    this.#comparison = this.#newComparison();
    const random = new Random(plan.seed, 'start', losses);
    const later = (run: () => void): unknown => scheduler.after(1_000 + random.next() * plan.startMs, run);
    for (const role of this.#at.archiverRoles) later(() => this.#isRestoringArchive || this.#at.startArchiver(role));
    later(() => losses === this.#losses && this.#operate(commands));
  }

  /** The disk of Redis comes back without its last moments. */
  async #cutPower(afterMs: number, isCold: boolean): Promise<void> {
    if (!this.#isUsable) return;
    const [synced, losses] = [await this.#snapshot(), this.#losses];
    this.#at.scheduler.after(
      afterMs,
      () => this.#isCalm || losses !== this.#losses || this.#goBack(synced, { isCold }),
    );
  }

  /** For so long, the master works without its replicas. Then one of them takes over, without these writes. */
  async #failOver(afterMs: number): Promise<void> {
    const { scheduler, server, story } = this.#at;
    if (this.#isUnconfirmed || this.#isLocked) return;
    const replicated = await server.snapshot(PREFIX);
    this.#isUnconfirmed = true;
    scheduler.after(afterMs, async () => {
      story.note('== a replica takes over');
      await server.restore(PREFIX, replicated);
      this.#rules.witness.redisWentBack(false);
      this.#catchUps.clear();
      this.#isUnconfirmed = false;
      this.#at.dropConnections();
    });
  }

  /** Only the old master has the erasure, and the client gets no response. */
  async #eraseInVain(item: Item | undefined, forMs: number): Promise<void> {
    const { scheduler, instance, story } = this.#at;
    if (!this.#isUsable || item === undefined || (await this.#meetsResize())) return;
    await this.#failOver(forMs);
    story.note(`client   erases ${item.id}, and no replica gets that`);
    story.count('a failover takes an erasure back');
    item.wasNearlyErased = true;
    await scheduler.atOnce(() => instance.erase(item.id));
  }

  /** No new fault begins. An operator does what the manual says, and each archiver sweeps twice. False if that fails. */
  async #calmDown(): Promise<boolean> {
    const { scheduler, story, processes, limits } = this.#at;
    story.note('== no further faults');
    this.#isCalm = true;
    const calmMs = wallMs();
    this.#faults.clear();
    await scheduler.run(Math.max(0, this.#faults.endMs - scheduler.nowMs) + limits.journalMs + LOOK_MS);
    const archivers = () => [...processes].flatMap(({ archiver }) => archiver ?? []);
    const problems = (): string[] => archivers().flatMap((one) => one.problems);
    // After a late journal file, an archiver can ask for a rebuild although the instance works.
    const needsRebuild = (): boolean =>
      this.#isBeforeCatchUp(problems()) || problems().some((text) => text.includes('rebuild --accept-loss'));
    const isQuiet = (): boolean => this.#isUsable && archivers().length === processes.size && !needsRebuild();
    const fail = (kind: string, text: string): false => {
      story.violate(kind, `${text}: ${problems()[0]}`);
      return false;
    };
    if (!(await scheduler.run(3 * limits.sweepMs, isQuiet))) {
      if (await this.#invariants.lacksLostItems(problems())) void this.#at.command(['rebuild', '--accept-loss']);
      else this.#operate(['rebuild']);
      if (!(await scheduler.run(10 * limits.sweepMs, isQuiet))) return fail('end-closed', 'the instance still waits');
    }
    for (let round = 0; round < 2; round++) {
      const sinceMs = wallMs();
      const hasSwept = (): boolean => archivers().every(({ sweptAtMs }) => sweptAtMs > sinceMs);
      if (!(await scheduler.run(12 * limits.sweepMs, hasSwept))) return fail('end-no-sweep', 'no sweep ends');
    }
    for (let waitedMs = 0; (await this.#invariants.sweptMs()) < calmMs; waitedMs += limits.sweepMs) {
      if (waitedMs > limits.uploadMs + 3 * limits.sweepMs) return fail('end-no-sweep', 'receipts stay pending');
      await scheduler.run(limits.sweepMs);
    }
    return true;
  }
}
