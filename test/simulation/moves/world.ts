// Plays a plan: a cluster, its clients, an archiver, and an operator who repeats a move that was interrupted.
import { Archiver } from '../../../src/archiver/archiver.ts';
import { type ArchiverObserver, LIMITS } from '../../../src/archiver/context.ts';
import { ArchiverStore } from '../../../src/features/archive/redis/store/archiver-store.ts';
import { itemsKey, metaKey, StoredKeyspace } from '../../../src/redis/data/keys.ts';
import { NOT_LATEST } from '../../../src/operator/reshard/epochs.ts';
import { Actor, type Call, type Surroundings, UNOBSERVED } from '../actor.ts';
import { type Disk, filesOf } from '../archive/disk.ts';
import { Faults } from '../archive/faults.ts';
import { Instance, LEASE_MS } from '../archive/instance.ts';
import { Random } from '../random.ts';
import type { RedisServer } from '../redis-server.ts';
import type { Scheduler } from '../scheduler.ts';
import { type Detail, Story } from '../story.ts';
import { beginVirtualTime } from '../virtual-time.ts';
import { Clients } from './clients.ts';
import { Cluster, type Node, type Shard } from './cluster.ts';
import { Databases } from './databases.ts';
import { Ledger } from './ledger.ts';
import { Mover } from './mover.ts';
import type { Action, Plan } from './plan.ts';

export const RETRY_REASONS = [
  'the copy differs',
  'the last part of the copy took too long',
  'the hand-over took too long',
  'the target fell silent when it got the slot',
  'not on all replicas',
  NOT_LATEST,
  'says whether it has taken it',
];
const FILES_MS = 15;
const REPEAT_MS = 1_000;
/** Without faults, a move has succeeded by then, and the lock of an interrupted one has expired. */
const MAX_MOVE_MS = 60_000;

export class World implements Surroundings {
  readonly plan: Plan;
  readonly seed: number;
  readonly server: RedisServer;
  readonly scheduler: Scheduler;
  readonly story: Story;
  readonly ledger: Ledger;
  readonly #databases: Databases;
  readonly #cluster: Cluster;
  readonly #faults: Faults<Action>;
  readonly #random: Random;
  readonly #disk: Disk = new Map();
  readonly #movers = new Set<Mover>();
  /** How many moves run, or wait to be repeated. */
  #unfinished = 0;
  #started = 0;
  #hadTwoMoves = false;
  /** Where the operator has last asked for the partition. */
  #wanted: Shard;
  #isCalm = false;

  constructor(plan: Plan, server: RedisServer, detail: Detail) {
    this.plan = plan;
    this.seed = plan.seed;
    this.server = server;
    this.scheduler = beginVirtualTime(plan.seed);
    this.story = new Story(this.scheduler, detail);
    this.ledger = new Ledger(this.story);
    this.#random = new Random(plan.seed, 'world');
    this.#databases = new Databases(server);
    this.#cluster = new Cluster(this, this.#databases);
    this.#wanted = this.#shard(0);
    const apply = (action: Action | { do: 'failover' }) => this.#apply(action as Action);
    this.#faults = new Faults<Action>(this, {
      apply,
      isUnconfirmed: () => false,
      performed: (call) => this.#performed(call),
    });
  }

  latencyMsOf(kind: string, isRedis: boolean): number {
    return isRedis || kind === 'poll' ? this.plan.redisMs : FILES_MS;
  }

  memoryInfo(): string {
    return 'used_memory:600000000\r\nmaxmemory:1000000000\r\n';
  }

  arrive(call: Call): Promise<void> {
    return this.#faults.arrive(call);
  }

  crash(actor: Actor, downMs: number): void {
    const mover = this.#movers.values().find((one) => one.actor === actor) as Mover;
    this.#end(mover);
    this.scheduler.after(downMs, () => this.#isCalm || this.#startMove(mover.to));
  }

  async taken(from: Shard, to: Node): Promise<void> {
    const [source, target] = await Promise.all([from.master.data.facts(), to.data.facts()]);
    if (source.values().some((fact) => fact.startsWith('counts:{0} erased ')))
      this.story.count('a copy has lost erased items');
    if (source.values().some((fact) => fact.includes('offered in turn')))
      this.story.count('a successor takes the slot');
    this.ledger.compareCopy(source, target);
  }

  async play(): Promise<Story> {
    await this.server.reset();
    try {
      await this.#play();
    } finally {
      this.#databases.select(0);
    }
    return this.story;
  }

  async #play(): Promise<void> {
    const { scheduler, story, plan } = this;
    const first = this.#shard(0).master;
    const instance = this.#instanceAt('client', () => first, true);
    first.data.startClock(itemsKey(instance.actor.shards.keyspace, 0));
    await scheduler.atOnce(() => instance.prepare());
    if (plan.limits !== null) this.#startArchiver();
    for (const event of plan.events)
      scheduler.at(event.atMs, () => ('on' in event ? this.#faults.add(event) : this.#apply(event)));
    const isOver = (): boolean => story.violations.size > 0;
    if (await scheduler.run(plan.durationMs, isOver)) return;
    this.#faults.clear();
    if (await scheduler.run(Math.max(0, this.#faults.endMs - scheduler.nowMs), isOver)) return;
    this.#isCalm = true;
    const areWell = () => this.#cluster.nodes.every(({ state, canConfirm }) => state === 'up' && canConfirm);
    await scheduler.run(MAX_MOVE_MS, () => isOver() || areWell());
    if (isOver()) return;

    story.note('== no further faults');
    for (const mover of this.#movers) this.#end(mover);
    await scheduler.run(LEASE_MS + 2 * plan.gossipMs);
    this.#unfinished = 1;
    this.#startMove(this.#wanted);
    const isThere = (): boolean => this.#unfinished === 0 && this.#clientsAt(this.#wanted.master)?.isLocked === false;
    if (!(await scheduler.run(MAX_MOVE_MS, isThere))) return story.violate('move-fails', 'also without faults');
    await this.#clientsAt(this.#wanted.master)?.checkEnd();
    await this.#checkLeftovers();
  }

  async #apply(action: Action): Promise<void> {
    switch (action.do) {
      case 'move':
        if (this.#isCalm) return;
        if (this.#unfinished++ > 0) this.#hadTwoMoves = true;
        return this.#startMove((this.#wanted = this.#shard(action.to)));
      case 'lag':
      case 'freeze':
      case 'kill':
        return this.#disturb(action.do, this.#shard(action.shard), action.ms);
      default: {
        const { serving } = this.#cluster;
        if (serving.length > 0) await this.#clientsAt(this.#random.one(serving))?.request(action);
      }
    }
  }

  #disturb(kind: 'lag' | 'freeze' | 'kill', shard: Shard, ms: number): void {
    const node = shard.master;
    const isUnannounced = node.claims && this.#cluster.nodes.every((one) => one === node || one.owner !== node);
    if (this.#isCalm || !this.#cluster[kind](shard, ms)) return;
    this.story.note(`== ${kind} ${ms} ms: ${node.id}`);
    if (kind === 'freeze' && isUnannounced) this.story.count('a target hangs with the slot');
  }

  /** The note of archive-watch.ts, without which the archiver trims nothing. */
  async #performed({ kind, actor }: Call): Promise<void> {
    const node = kind === 'write:label' ? this.#cluster.serving[0] : undefined;
    if (node === undefined || this.#clientsAt(node)?.isLocked === true) return;
    const { id } = JSON.parse(String(this.#disk.get('archive.json')?.bytes)) as { id: string };
    await node.data.send('hset', [metaKey(actor.shards.keyspace, 0), `reads archive ${id}`, 1]);
  }

  #startMove(to: Shard): void {
    const { story } = this;
    if (this.#movers.size > 0) story.count('two moves run at once');
    const { actor } = this.#instanceAt(`move${++this.#started}`, () => undefined, false);
    const mover = new Mover(actor, this.#cluster, to);
    this.#movers.add(mover);
    const say = (line: string): void => {
      if (actor.isDead) return;
      story.note(`${actor.name} says: ${line}`);
      for (const reason of RETRY_REASONS) if (line.includes(reason)) story.count(reason);
      if (/the model lacks|is not a function|Cannot read/.test(line)) story.violate('unexpected-error', line);
    };
    say(`moving to shard ${to.number}`);
    const ended = (isDone: boolean): void => {
      if (actor.isDead) return;
      if (!isDone) return this.crash(actor, REPEAT_MS);
      this.#unfinished--;
      this.#end(mover);
    };
    void mover.run(actor.shards.keyspace, say).then(
      () => ended(true),
      (error: Error) => {
        say(error.message);
        ended(false);
      },
    );
  }

  #end(mover: Mover): void {
    mover.end();
    this.#movers.delete(mover);
  }

  #startArchiver(): void {
    // It would read and write in vain without the confirmation of a replica.
    const owner = () => this.#cluster.serving.find(({ canConfirm }) => canConfirm);
    const { actor, files } = this.#instanceAt('archiver', owner, false);
    const trimmed = (): void => void (this.#movers.size > 0 && this.story.count('the archiver trims during a move'));
    const observer = Object.create(UNOBSERVED, { trimmed: { value: trimmed } }) as ArchiverObserver;
    const store = new ArchiverStore(actor.shards, UNOBSERVED);
    const context = { files, store, limits: { ...LIMITS, ...this.plan.limits }, observer };
    new Archiver(context, { rebuilds: false }).start((job, error) => {
      if (error instanceof TypeError) this.story.violate('unexpected-error', `${job}: ${error.stack}`);
    });
  }

  /** A copy keeps erased items, and a master with one cannot leave the cluster. */
  async #checkLeftovers(): Promise<void> {
    for (const { master } of this.#cluster.shards) {
      const facts = [...(await master.data.facts())].toSorted();
      // The other of two moves was not repeated.
      const ofMove = this.#hadTwoMoves
        ? []
        : facts.filter((fact) => /^(new-keys:|counts:\S+ (moving|erased) )/.test(fact));
      const [left] = master.claims ? ofMove : facts;
      if (left !== undefined) this.story.violate('left-over', `${master.id} has ${JSON.stringify(left.slice(0, 60))}`);
      if (master.isImporting) this.story.violate('left-over', `${master.id} still imports the slot`);
    }
  }

  #shard(number: number): Shard {
    return this.#cluster.shards[number] as Shard;
  }

  #clientsAt(node: Node): Clients | undefined {
    if (!this.#cluster.serving.includes(node)) return undefined;
    return new Clients(
      this,
      this.#instanceAt('client', () => node, true),
      node,
    );
  }

  #instanceAt(name: string, nodeNow: () => Node | undefined, isDirect: boolean): Instance {
    const keyspace = new StoredKeyspace('');
    keyspace.layout = { partitions: 1, buckets: 2 };
    const send: RedisServer['send'] = async (method, args) => {
      const node = nodeNow();
      if (node === undefined) throw new Error('Connection is closed.');
      node.offset++;
      return node.data.send(method, args);
    };
    const around: Surroundings = {
      seed: this.seed,
      scheduler: this.scheduler,
      server: { send } as RedisServer,
      latencyMsOf: (kind, isRedis) => this.latencyMsOf(kind, isRedis),
      memoryInfo: () => this.memoryInfo(),
      arrive: (call) => this.arrive(call),
    };
    const actor = new Actor(around, name, keyspace, isDirect);
    Object.assign(actor.shards, { isCluster: true });
    return new Instance(actor, filesOf(actor, { disk: () => this.#disk, isFolder: false }));
  }
}
