// One site: its Redis, its archive, an instance, an archiver, and the commands that an operator runs there.
import { readNewestParts } from '../../../src/features/archive/format/journal-file.ts';
import { stepsInRedis } from '../../../src/archiver/redis-commands.ts';
import { Archiver } from '../../../src/archiver/archiver.ts';
import type { Limits } from '../../../src/archiver/context.ts';
import { HAND_OVER_MS } from '../../../src/archiver/site/hand-over.ts';
import { recover } from '../../../src/archiver/site/recover.ts';
import { SiteJob } from '../../../src/archiver/site/site-job.ts';
import type { SiteStores } from '../../../src/archiver/site/site-stores.ts';
import { takeOver } from '../../../src/archiver/site/take-over.ts';
import { explain, FileError } from '../../../src/lib/object-store/errors.ts';
import type { FileStore } from '../../../src/lib/object-store/file-store.ts';
import type { ItemErasure } from '../../../src/model/ports.ts';
import { PollLoop } from '../../../src/lib/poll-loop.ts';
import { openArchiverStore } from '../../../src/features/archive/redis/store/open-archiver-store.ts';
import { metaKey, StoredKeyspace } from '../../../src/redis/data/keys.ts';
import type { Shard } from '../../../src/redis/data/shards.ts';
import { RedisItemErasure } from '../../../src/features/erasure/redis/item-erasure.ts';
import { openArchive } from '../../../src/features/archive/redis/open-archive.ts';
import { siteStoreOf } from '../../../src/features/site/redis/site-store.ts';
import { type SiteStore, SiteWatch } from '../../../src/features/site/site-watch.ts';
import { Actor, type Surroundings, UNOBSERVED } from '../actor.ts';
import { type Disk, filesOf } from '../archive/disk.ts';
import { Instance } from '../archive/instance.ts';
import type { Story } from '../story.ts';
import { openSaves } from './open-saves.ts';
import type { Location, Plan } from './plan.ts';

const BUCKETS = 2;
/** See archiver-runtime.ts. */
const CONNECT_MS = { waiting: 1_000, otherwise: 200 };
/** See listing-turn.ts. */
const TURN_SPARE_MS = 1_500;
const ERASURE_DEADLINE_MS = 5_000;
const NO_FILES = { async *[Symbol.asyncIterator]() {} };

export type SiteSurroundings = Surroundings & {
  readonly plan: Plan;
  readonly story: Story;
  readonly limits: Limits;
  readonly holding: Disk;
  isCutOff(name: string, from: Location): boolean;
  /** A request that was sent before the cutover point was chosen has changed the copy afterwards. */
  changedLate(name: string): void;
};

export type Process = {
  readonly role: string;
  readonly actor: Actor;
  /** Ends its timers. */
  readonly undo: DisposableStack;
  /** Only of an instance. */
  watch?: SiteWatch;
};

/** `code` is null if the command was killed. */
export type CommandResult = { readonly code: number | null; readonly output: string };

export class Site {
  readonly name: string;
  readonly prefix: string;
  readonly disk: Disk = new Map();
  readonly processes = new Set<Process>();
  /** For the requests of clients, which take no time. */
  readonly client: Instance;
  readonly standbyOf: Site | null;
  isOn = false;
  isDestroyed = false;
  hasLostArchive = false;
  readonly #around: SiteSurroundings;
  readonly #starts = new Map<string, number>();
  /** When a takeover has last begun to choose its cutover point. */
  #cutMs = -Infinity;
  /** Redis would let its key expire in real time. */
  #turn = { holder: '', untilMs: 0 };

  constructor(around: SiteSurroundings, name: string, standbyOf: Site | null) {
    this.#around = around;
    this.name = name;
    this.prefix = `${name}:`;
    this.standbyOf = standbyOf;
    this.client = this.directAt(this.prefix, this.disk);
  }

  directAt(prefix: string, disk: Disk): Instance {
    const actor = this.#newActor('client', prefix, true);
    return new Instance(actor, filesOf(actor, { disk: () => disk, isFolder: false }));
  }

  running(role: string): Process | undefined {
    return this.processes.values().find((process) => process.role === role);
  }

  /** Starts what does not run. */
  start(): void {
    if (this.isDestroyed) return;
    this.isOn = true;
    if (this.running('instance') === undefined) this.#startInstance();
    if (this.running('archiver') === undefined) this.#startArchiver();
  }

  /** Its Redis keeps the data. */
  turnOff(): void {
    this.isOn = false;
    for (const process of this.processes) this.kill(process);
  }

  kill(process: Process): void {
    this.#say(process, 'is killed');
    process.actor.isDead = true;
    process.undo.dispose();
    this.processes.delete(process);
  }

  takeOver(keepsData: boolean): Promise<CommandResult> {
    return this.#command('take-over', async ({ actor }, say) => {
      await using undo = new AsyncDisposableStack();
      const stores = this.#storesOf(actor, this.standbyOf);
      const options = { say, acceptsLoss: false };
      const steps = stepsInRedis(
        stores.own,
        {
          ...options,
          env: { ARCHIVE_URL: '/archive', REDIS_URL: 'redis://unused' },
          readFile: () => '',
          connect: () => ({ store: () => this.#openStore(actor, stores.own), close: async () => {} }),
          limits: this.#around.limits,
        },
        undo,
      );
      const flags = { isConfirmed: true, keepsData, handOverMs: HAND_OVER_MS };
      return await takeOver({ ...stores, ...steps, ...options, ...flags, onProgress() {} });
    });
  }

  recover(from: Site, acceptsLoss: boolean): Promise<CommandResult> {
    return this.#command('recover', ({ actor }, say) => {
      const stores = this.#storesOf(actor, from);
      const { trimmedKeysAt } = openArchive(actor.shards, stores.own, UNOBSERVED);
      const deps = { shards: actor.shards, observer: UNOBSERVED, deadlineMs: ERASURE_DEADLINE_MS, trimmedKeysAt };
      // No item is foreign to a recovery.
      const erasure = new RedisItemErasure(deps) as unknown as ItemErasure;
      const connect = async () => ({ submit: openSaves(actor, stores.own), erasure });
      // It only decides how soon a run reads an archive that is not complete.
      return recover({ ...stores, connect, say, acceptsLoss, handOverMs: HAND_OVER_MS / 10 });
    });
  }

  #command(
    role: string,
    run: (process: Process, say: (line: string) => void) => Promise<number>,
  ): Promise<CommandResult> {
    const process = this.#newProcess(role);
    const lines: string[] = [];
    const say = (line: string): void => {
      if (process.actor.isDead) return;
      lines.push(line);
      if (line.startsWith('2. ')) this.#cutMs = this.#around.scheduler.nowMs;
      this.#say(process, `says: ${line}`);
    };
    return new Promise((resolve) => {
      process.undo.defer(() => resolve({ code: null, output: lines.join('\n') }));
      void run(process, say)
        .catch((error: Error) => {
          this.#checkExpected(error);
          say(explain(error));
          return 1;
        })
        .then((code) => {
          this.processes.delete(process);
          return resolve({ code, output: lines.join('\n') });
        });
    });
  }

  #startInstance(): void {
    const process = this.#newProcess('instance');
    const { actor } = process;
    const { site, holding } = this.#storesOf(actor, null);
    const watch: SiteWatch = new SiteWatch(site, holding, this.#siteStoreOf(actor, 'service'), (role) => {
      this.#say(process, `is ${role}`);
      // The note of archive-watch.ts, for which a takeover waits.
      if (role === 'active' && typeof watch.archive === 'string')
        actor.redis.hset(metaKey(actor.shards.keyspace, 0), `reads archive ${watch.archive}`, 1).catch(() => {});
    });
    process.watch = watch;
    process.undo.defer(() => watch.close());
  }

  /** Like archiver-runtime.ts. */
  #startArchiver(): void {
    const process = this.#newProcess('archiver');
    const { actor, undo } = process;
    const stores = this.#storesOf(actor, this.standbyOf);
    const failures = new Map<string, string | undefined>();
    const onResult = (job: string, error: Error | null): void => {
      if (error !== null && error.message !== failures.get(job)) this.#say(process, `${job} fails: ${error.message}`);
      this.#checkExpected(error);
      failures.set(job, error?.message);
    };
    let archiver: Archiver | null = null;
    const say = (text: string): void => this.#say(process, `says: ${text}`);
    const store = this.#siteStoreOf(actor, 'archiver');
    const job = new SiteJob({
      ...stores,
      store,
      archiver: () => archiver,
      onResult,
      say,
      uploadMs: this.#around.limits.uploadMs,
    });
    const connecting: PollLoop = new PollLoop(async () => {
      if (!(await job.mayArchive())) return job.isWaiting ? CONNECT_MS.waiting : CONNECT_MS.otherwise;
      const opened = await this.#openStore(actor, stores.own).catch(() => null);
      if (opened === null || connecting.isClosed) return CONNECT_MS.otherwise;
      connecting.close();
      const context = { files: stores.own, store: opened, limits: this.#around.limits, observer: UNOBSERVED };
      archiver = new Archiver({ ...context, isOfSite: true }, { rebuilds: false });
      return archiver.start(onResult);
    }, CONNECT_MS.otherwise);
    undo.defer(() => {
      job.close();
      connecting.close();
      void archiver?.close();
    });
  }

  #openStore({ shards }: Actor, files: FileStore) {
    const metaInArchive = async () => (await readNewestParts(files))[0]?.meta ?? {};
    const masters = { shards, checks: UNOBSERVED };
    return openArchiverStore(masters, shards.keyspace as StoredKeyspace, UNOBSERVED, metaInArchive);
  }

  #siteStoreOf(actor: Actor, user: 'service' | 'archiver'): SiteStore {
    const { shards, name } = actor;
    const { scheduler, server } = this.#around;
    const listingTurn = () => ({
      isTaken: async () => this.#turn.holder !== name && scheduler.nowMs < this.#turn.untilMs,
      take: async (intervalMs: number) => {
        if (user === 'service') this.#turn = { holder: name, untilMs: scheduler.nowMs + intervalMs + TURN_SPARE_MS };
      },
    });
    // Its two commands as one call, because most calls of a run are these.
    const atServer = siteStoreOf({ ...shards, shardOf: () => ({ commands: server.client }) as Shard }, user);
    const read = () => actor.call('redis:site', '', () => atServer.read(), true);
    return { ...siteStoreOf(shards, user), read, listingTurn };
  }

  #storesOf(actor: Actor, other: Site | null): SiteStores {
    const around = this.#around;
    // Faults can wait for one kind of file in the folder of the sites, such as `hold-write:cut`.
    const call: Actor['call'] = (usual, name, effect) => {
      const kind = usual.replace(/sites$/, /^sites\/([a-z]+)/.exec(name)?.[1] ?? 'sites');
      return actor.call(
        kind,
        name,
        /^(write|remove):|^hold-write:cut/.test(kind) ? this.#watched(name, effect) : effect,
      );
    };
    const open = (location: Location, disk: Disk, isLost = () => false): FileStore => {
      const reachable = (): Disk => {
        if (!isLost() && !around.isCutOff(actor.name, location)) return disk;
        throw new FileError('unavailable', `${location} is unavailable`);
      };
      const prefix = location === 'own' ? '' : `${location}-`;
      const files = filesOf({ name: actor.name, call }, { disk: reachable, isFolder: false, prefix });
      // An empty copy is searched for all 256 partitions that could exist.
      const list: FileStore['list'] = (folder, after) =>
        Number(folder.split('/')[1]) >= around.plan.partitions && folder.startsWith('items/')
          ? NO_FILES
          : files.list(folder, after);
      return { ...files, list, isBucket: around.plan.hasBuckets };
    };
    return {
      site: { name: this.name, isStandby: this.standbyOf !== null },
      own: open('own', this.disk),
      other: other && open('other', other.disk, () => other.hasLostArchive),
      holding: open('hold', around.holding),
    };
  }

  #watched<T>(name: string, change: () => T): () => T {
    const sentMs = this.#around.scheduler.nowMs;
    const content = () => (this.disk.get(name) ?? this.#around.holding.get(name))?.bytes.toString('latin1');
    return () => {
      if (sentMs >= this.#cutMs) return change();
      const [before, result] = [content(), change()];
      if (content() !== before) this.#around.changedLate(name);
      return result;
    };
  }

  #newActor(role: string, prefix: string, isDirect: boolean): Actor {
    const keyspace = new StoredKeyspace(prefix);
    keyspace.layout = { partitions: this.#around.plan.partitions, buckets: BUCKETS };
    const number = (this.#starts.get(role) ?? 0) + 1;
    this.#starts.set(role, number);
    return new Actor(this.#around, `${this.name}-${role}${number}`, keyspace, isDirect);
  }

  #newProcess(role: string): Process {
    const process = { role, actor: this.#newActor(role, this.prefix, false), undo: new DisposableStack() };
    this.processes.add(process);
    this.#say(process, 'starts');
    return process;
  }

  #say({ actor }: Process, text: string): void {
    this.#around.story.note(`${actor.name} ${text}`);
  }

  #checkExpected(error: Error | null): void {
    if (error instanceof TypeError || error?.name === 'ReplyError')
      this.#around.story.violate('unexpected-error', error.stack ?? error.message);
  }
}
