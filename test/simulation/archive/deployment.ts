// The parts of a simulated installation: Redis, the files, an instance, and the archivers and commands that run.
import type { Worker } from 'node:worker_threads';
import { readNewestParts } from '../../../src/features/archive/format/journal-file.ts';
import { commandIn } from '../../../src/archiver/archive-command.ts';
import type { CommandDeps } from '../../../src/archiver/command-types.ts';
import { runOnFiles } from '../../../src/archiver/file-commands.ts';
import { runInRedis } from '../../../src/archiver/redis-commands.ts';
import { Archiver } from '../../../src/archiver/archiver.ts';
import { type ArchiverObserver, type Context, LIMITS, type Limits } from '../../../src/archiver/context.ts';
import type { Damage } from '../../../src/archiver/damage.ts';
import { SegmentThreads } from '../../../src/archiver/segment-threads.ts';
import { ArchiverStore } from '../../../src/features/archive/redis/store/archiver-store.ts';
import { archiveKeys, countsKey, indexKey, itemsKey, metaKey, StoredKeyspace } from '../../../src/redis/data/keys.ts';
import { Actor, type Call, type Surroundings, UNOBSERVED } from '../actor.ts';
import type { RedisServer } from '../redis-server.ts';
import type { Scheduler } from '../scheduler.ts';
import { type Detail, Story } from '../story.ts';
import { inNewTask } from '../task.ts';
import { beginVirtualTime } from '../virtual-time.ts';
import { copyOf, type Disk, filesOf, type SegmentName, segmentNamed } from './disk.ts';
import { Instance } from './instance.ts';
import { type Item, Ledger } from './ledger.ts';
import { MAX_BUCKETS, type Plan } from './plan.ts';
import { SegmentThread } from './segment-thread.ts';

export const PREFIX = 'a:';
const BUCKETS = 2;
const MB = 1024 * 1024;

/** `role` is `A`, `B` or `C` for an archiver, `V` for a visit, or the name of a command. */
export type Process = {
  readonly role: string;
  readonly actor: Actor;
  archiver?: Archiver;
  /** Of an archiver or a visit. */
  damage?: Damage;
  threads?: SegmentThreads;
  onKill?: () => void;
};
export type CommandResult = { readonly code: number; readonly lines: readonly string[]; readonly isDisturbed: boolean };

type InstanceOptions = { readonly prefix?: string; readonly disk?: () => Disk; readonly isDirect?: boolean };

/** Longer than a plan delays an upload. */
const UPLOAD_MS = 20_000;

export class Deployment implements Surroundings {
  readonly plan: Plan;
  readonly seed: number;
  readonly scheduler: Scheduler;
  readonly server: RedisServer;
  readonly story: Story;
  readonly ledger: Ledger;
  readonly limits: Limits;
  readonly partitions: readonly number[];
  readonly instance: Instance;
  readonly processes = new Set<Process>();
  /** The segments that are missing or damaged on purpose, by their names. */
  readonly vanished = new Map<string, { readonly sinceMs: number; readonly ids: ReadonlySet<string> }>();
  readonly arrive: (call: Call) => Promise<void>;
  /** An archiver tells its metrics that a step has succeeded for this segment. */
  onReport: (actor: Actor, step: 'commit' | 'trim', name: string) => void = () => {};
  disk: Disk = new Map();
  /** What the archivers see while their volume is unmounted. */
  emptyFolder: Disk | null = null;
  /** Whether Redis is above the share at which contents leave it. */
  isShort = false;
  /** Whether the instance has ever noted that it can read the archive. */
  isReadByInstance = false;
  /** Also those that are back. */
  readonly everVanished = new Set<string>();
  /** When Redis was last lost, or its master replaced. */
  wentBackMs = -Infinity;
  /** The number that a process finds at its start. */
  buckets = BUCKETS;
  readonly #threads: SegmentThread[] = [];
  readonly #starts = new Map<string, number>();

  constructor(plan: Plan, server: RedisServer, detail: Detail, arrive: (call: Call) => Promise<void>) {
    this.plan = plan;
    this.seed = plan.seed;
    this.server = server;
    this.arrive = arrive;
    this.scheduler = beginVirtualTime(plan.seed);
    this.story = new Story(this.scheduler, detail);
    this.ledger = new Ledger(plan, this.story);
    this.limits = { ...LIMITS, uploadMs: UPLOAD_MS, ...plan.limits };
    this.partitions = [...Array.from({ length: plan.partitions }).keys()];
    this.instance = this.newInstance('instance', { isDirect: true });
  }

  latencyMsOf(kind: string, isRedis: boolean): number {
    if (isRedis) return this.plan.redisMs;
    return kind.startsWith('stat') ? this.plan.filesMs / 10 : this.plan.filesMs;
  }

  memoryInfo({ name }: Actor): string {
    return `used_memory:${(this.isShort || name.startsWith('V') ? 600 : 100) * MB}\r\nmaxmemory:${1_000 * MB}\r\n`;
  }

  get keyspace(): StoredKeyspace {
    return this.instance.actor.shards.keyspace as StoredKeyspace;
  }

  counts(partition: number, ...fields: string[]): Promise<(string | null)[]> {
    return this.server.client.hmget(countsKey(this.keyspace, partition), ...fields);
  }

  async catalog(partition: number): Promise<SegmentName[]> {
    const members = await this.server.client.zrange(archiveKeys(this.keyspace, partition).catalog, '0', '-1');
    return members.map((member) => segmentNamed(`items/00${partition}/${member.split(' ')[0]}`));
  }

  /** As a process reads it: in Redis, or else in the archive. */
  async readBuckets(prefix = PREFIX): Promise<number> {
    const stored = await this.server.client.hget(metaKey({ prefix }, 0), 'buckets');
    const parts = stored === null ? await this.scheduler.atOnce(() => readNewestParts(this.instance.files)) : [];
    return Number(stored ?? parts[0]?.meta['buckets'] ?? BUCKETS);
  }

  /** Whether the index is being resized, or the instance has a former number of buckets. */
  async isInstanceStale(): Promise<boolean> {
    const [buckets] = await this.counts(0, 'buckets');
    return Number(buckets ?? this.keyspace.buckets) !== this.keyspace.buckets;
  }

  /** The numbers of the buckets that have an entry which so many buckets would have elsewhere. */
  async misplacing(partition: number, buckets: number): Promise<number[]> {
    const all = [...Array.from({ length: MAX_BUCKETS }).keys()];
    const digests = await Promise.all(
      all.map((bucket) => this.server.client.hkeysBuffer(indexKey(this.keyspace, partition, bucket))),
    );
    return all.filter((bucket) => digests[bucket]?.some((digest) => digest.readUInt32BE(2) % buckets !== bucket));
  }

  async indexed(partition: number): Promise<string[]> {
    const keys = Array.from({ length: MAX_BUCKETS }, (_, bucket) => indexKey(this.keyspace, partition, bucket));
    return (await Promise.all(keys.map((key) => this.server.client.hvals(key)))).flat();
  }

  /** The id of the first entry of a log from this id on. `(ID` begins after it. */
  async firstEntry(partition: number, from: string): Promise<string | undefined> {
    return (await this.server.client.xrange(itemsKey(this.keyspace, partition), from, '+', 'COUNT', 1))[0]?.[0];
  }

  /** The last id that a log has given. */
  async tail(partition: number): Promise<string> {
    const [{ client }, key] = [this.server, itemsKey(this.keyspace, partition)];
    const info = (await client.exists(key)) ? ((await client.xinfo('STREAM', key)) as string[]) : [];
    return info[info.indexOf('last-generated-id') + 1] ?? '0-0';
  }

  /** A verified copy takes the place of the files. */
  restoreFiles(copy: Disk): void {
    this.disk = copyOf(copy);
    for (const name of copy.keys()) this.vanished.delete(name);
  }

  /** Whether a journal file is whole. */
  get hasJournal(): boolean {
    return this.disk.values().some(({ parts }) => parts.length > 0);
  }

  async isInLog({ id, partition }: Item): Promise<boolean> {
    const entry = id.slice(0, id.lastIndexOf('-'));
    return (await this.firstEntry(partition, entry)) === entry;
  }

  fileWith({ id }: Item): string | undefined {
    return this.disk.entries().find(([, { ids }]) => ids.has(id))?.[0];
  }

  newInstance(
    name: string,
    { prefix = PREFIX, disk = () => this.disk, isDirect = false }: InstanceOptions = {},
  ): Instance {
    const keyspace = new StoredKeyspace(prefix);
    keyspace.layout = { partitions: this.plan.partitions, buckets: this.buckets };
    const actor = new Actor(this, name, keyspace, isDirect);
    return new Instance(
      actor,
      filesOf(actor, { disk, isFolder: this.plan.isFolder && !isDirect }),
      this.plan.hasVersions,
    );
  }

  /** A process with scheduled calls. Remove it from `processes` when it ends. */
  start(role: string): Process & { readonly instance: Instance } {
    const number = (this.#starts.get(role) ?? 0) + 1;
    this.#starts.set(role, number);
    const sharesVolume = this.archiverRoles.includes(role) || this.plan.scene !== undefined;
    const disk = (): Disk => (sharesVolume ? this.emptyFolder : null) ?? this.disk;
    const instance = this.newInstance(`${role}${number}`, { disk });
    const process = { role, actor: instance.actor, instance };
    this.processes.add(process);
    this.say(process, 'starts');
    return process;
  }

  say({ actor }: Process, text: string): void {
    this.story.note(`${actor.name.padEnd(8)} ${text}`);
  }

  kill(process: Process): void {
    this.say(process, 'is killed');
    process.actor.isDead = true;
    void process.archiver?.close();
    process.threads?.close();
    this.processes.delete(process);
  }

  /** Redis has ended, or is no longer the master. */
  dropConnections(isHit: (actor: Actor) => boolean = () => true): void {
    for (const { actor } of [...this.processes, ...this.#threads]) if (isHit(actor)) actor.dropConnection(500);
  }

  crash(actor: Actor, downMs: number): void {
    this.#threads.find((thread) => thread.actor === actor)?.emit('exit', 1);
    const process = this.processes.values().find((one) => one.actor === actor);
    if (process === undefined) return;
    this.kill(process);
    process.onKill?.();
    if (process.archiver !== undefined) this.scheduler.after(downMs, () => this.startArchiver(process.role));
  }

  get archiverRoles(): string[] {
    return ['A', 'B', 'C'].slice(0, this.plan.archivers);
  }

  contextOf(process: Process & { readonly instance: Instance }): Context {
    const { story, limits } = this;
    const observer: ArchiverObserver = {
      journaled() {},
      sealed: ({ name }) => this.onReport(process.actor, 'commit', name),
      trimmed: ({ name }) => this.onReport(process.actor, 'trim', name),
      caughtUp: () => story.count('an archiver catches up'),
      sealedInVain: () => story.count('a seal loses a race'),
      rewritten: ({ name }, why) => {
        story.count(`a segment is written again for ${why}`);
        this.onReport(process.actor, 'commit', name);
      },
      noticed: (_, text) => this.say(process, `says: ${text}`),
    };
    const store = new ArchiverStore(process.actor.shards, UNOBSERVED);
    return { files: process.instance.files, store, limits, observer };
  }

  failed(process: Process, job: string, error: Error): void {
    this.say(process, `${job} fails: ${error.message}`);
    if (error instanceof TypeError || error.name === 'ReplyError')
      this.story.violate('unexpected-error', error.message);
  }

  startArchiver(role: string): void {
    if (this.processes.values().some((process) => process.role === role)) return;
    const process = this.start(role);
    const archiver = new Archiver(this.contextOf(process), { rebuilds: false }, this.#threadsOf(process));
    process.damage = archiver.damage;
    const failures = new Map<string, string | undefined>();
    (process.archiver = archiver).start((job, error) => {
      if (error !== null && error.message !== failures.get(job)) this.failed(process, job, error);
      failures.set(job, error?.message);
    });
  }

  /** They start without a backlog, which would take long to build up. */
  #threadsOf(process: Process): SegmentThreads | undefined {
    const { threads: maxThreads = 0 } = this.plan;
    if (maxThreads === 0) return undefined;
    const start = (): Worker => {
      const thread = new SegmentThread(this.newInstance(`T${this.#threads.length + 1}`).actor);
      thread.on('message', ({ kind }: { kind: string }) => this.story.count(`a thread reports ${kind}`));
      this.#threads.push(thread);
      return thread as unknown as Worker;
    };
    const threads = new SegmentThreads({ maxThreads, start, noticed: (_, text) => this.say(process, `says: ${text}`) });
    for (let i = 0; i < maxThreads; i++) this.scheduler.after(600 * i, () => threads.grow());
    return (process.threads = threads);
  }

  /** `archive ARGS`, as an operator runs it. It never resolves if its process is killed. */
  async command(args: readonly string[], onKill?: () => void): Promise<CommandResult> {
    const process = Object.assign(this.start(args[0] ?? ''), onKill && { onKill });
    const lines: string[] = [];
    const say = (line: string): void => {
      lines.push(line);
      this.say(process, `says: ${line}`);
    };
    const deps: CommandDeps = {
      env: { ARCHIVE_URL: '/archive', REDIS_URL: 'redis://unused' },
      readFile: () => '',
      say,
      openFiles: async () => process.instance.files,
      connect: () => ({
        store: async () => new ArchiverStore(process.actor.shards, UNOBSERVED),
        close: async () => {},
      }),
      limits: this.limits,
    };
    // Not runArchiveCommand, whose imports take real time.
    const command = commandIn(args);
    const run = command.needsRedis ? runInRedis : runOnFiles;
    const code = await inNewTask(() => run(command, deps)).catch((error: Error) => {
      say(error.message);
      return 1;
    });
    this.processes.delete(process);
    return { code, lines, isDisturbed: process.actor.isDisturbed };
  }
}
