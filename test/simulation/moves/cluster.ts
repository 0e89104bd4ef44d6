// A model of a Redis Cluster with three shards and one slot that matters: who owns it, how the nodes learn that, and failovers.
// It follows cluster.c of Redis 7.0.
import { Random } from '../random.ts';
import type { Scheduler } from '../scheduler.ts';
import type { Story } from '../story.ts';
import type { Database, Databases } from './databases.ts';
import type { Plan } from './plan.ts';

/** By then, an instance has polled the masters, and has given up a request to one that is silent. */
const OUTDATED_MS = 5_000;

export type Shard = {
  readonly number: number;
  master: Node;
  /** Null from a failover until the former master is back. */
  replica: Node | null;
  /** The offset at which the replica has stopped. Null while it is in sync, and its own database means nothing. */
  lagsAt: number | null;
  /** Until then, an instance can take it for the owner of the slot. */
  namedUntilMs: number;
};

/** A connection. */
export type Session = {
  readonly id: number;
  name: string;
  isKilled: boolean;
  isAsking: boolean;
  watched: { readonly key: string; readonly expiry: number | null } | null;
};

type Message = { readonly claims: boolean; readonly configEpoch: number; readonly currentEpoch: number };

export class Node {
  readonly id: string;
  readonly address: string;
  readonly data: Database;
  readonly sessions = new Set<Session>();
  shard!: Shard;
  state: 'up' | 'frozen' | 'dead' = 'up';
  /** What has reached it while it was frozen. */
  readonly backlog: (() => unknown)[] = [];
  /** Who has the slot as far as it knows, and the epoch of that claim. */
  owner: Node = this;
  ownerEpoch = 0;
  isImporting = false;
  configEpoch = 0;
  currentEpoch = 0;
  offset = 0;

  constructor(id: string, address: string, data: Database) {
    this.id = id;
    this.address = address;
    this.data = data;
  }

  get isMaster(): boolean {
    return this.shard.replica !== this;
  }

  get claims(): boolean {
    return this.owner === this;
  }

  /** Whether its replica gets what it writes now. */
  get canConfirm(): boolean {
    return this.shard.replica !== null && this.shard.lagsAt === null;
  }

  get hasLatestEpoch(): boolean {
    return this.configEpoch === this.currentEpoch;
  }
}

type Around = {
  readonly plan: Plan;
  readonly scheduler: Scheduler;
  readonly story: Story;
  /** `to` has just taken the slot, which `from` had. */
  taken(from: Shard, to: Node): Promise<void>;
};

export class Cluster {
  readonly shards: readonly Shard[];
  readonly nodes: readonly Node[];
  readonly #around: Around;
  readonly #random: Random;
  #sessions = 0;

  constructor(around: Around, databases: Databases) {
    this.#around = around;
    const random = (this.#random = new Random(around.plan.seed, 'cluster'));
    const firstEpoch = random.one([0, 1, 2]);
    this.shards = ['a', 'b', 'c'].map((name, number) => {
      const newNode = (n: number): Node => new Node(`${name}${n}`, `10.0.${number}.${n}:6379`, databases.add());
      const shard = {
        number,
        master: newNode(1),
        replica: newNode(2),
        lagsAt: null,
        namedUntilMs: number === 0 ? Infinity : 0,
      };
      shard.master.shard = shard.replica.shard = shard;
      shard.master.configEpoch = 1 + ((firstEpoch + number) % 3);
      return shard;
    });
    this.nodes = this.shards.flatMap(({ master, replica }) => [master, replica as Node]);
    const [owner] = this.nodes as [Node];
    for (const node of this.nodes) Object.assign(node, { owner, ownerEpoch: owner.configEpoch, currentEpoch: 3 });
    setInterval(() => this.#gossip(), around.plan.gossipMs);
  }

  /** The masters to which an instance may send a request: an outdated view can lead to one that has not heard the news. */
  get serving(): Node[] {
    this.#noteMajority();
    const { nowMs } = this.#around.scheduler;
    return this.nodes.filter((node) => node.state === 'up' && node.claims && nowMs < node.shard.namedUntilMs);
  }

  #noteMajority(): void {
    const named = this.shards.find((one) => this.shards.filter(({ master }) => master.owner.shard === one).length > 1);
    if (named === undefined) return;
    const untilMs = this.#around.scheduler.nowMs + OUTDATED_MS;
    for (const shard of this.shards)
      shard.namedUntilMs = shard === named ? Infinity : Math.min(shard.namedUntilMs, untilMs);
  }

  connect(node: Node): Session {
    const session = { id: ++this.#sessions, name: '', isKilled: false, isAsking: false, watched: null };
    node.sessions.add(session);
    return session;
  }

  /**
   * Returns false if it has the latest epoch already. Each master of the model can be replaced, and could then return with the
   * epoch of its successor and win all its slots.
   */
  bumpEpoch(node: Node): boolean {
    if (node.hasLatestEpoch) return false;
    node.configEpoch = ++node.currentEpoch;
    if (node.isMaster) this.#around.story.violate('epoch-without-election', `${node.id} raises its own epoch`);
    return true;
  }

  /** `CLUSTER FAILOVER`. Nothing happens unless the replica gets all data. */
  switchOver(replica: Node): void {
    this.#around.scheduler.after(this.#random.between(1, 200), () => {
      const { shard } = replica;
      const { master } = shard;
      if (shard.replica !== replica || master.state !== 'up' || !master.canConfirm) return;
      master.data.copyTo(replica.data);
      // A replica claims the slots that its master has in its own view. It can know more than a master that was frozen.
      const knowsMore = master.claims && replica.owner.shard !== shard && replica.ownerEpoch > master.configEpoch;
      if (!knowsMore) Object.assign(replica, { owner: master.owner, ownerEpoch: master.ownerEpoch });
      this.#elect(replica);
      const ownerEpoch = replica.claims ? replica.configEpoch : replica.ownerEpoch;
      Object.assign(master, { owner: replica.owner, ownerEpoch, isImporting: false });
      shard.replica = master;
      this.#around.story.count('a planned failover');
    });
  }

  #elect(replica: Node): void {
    const { shard } = replica;
    if (replica.owner === shard.master) replica.owner = replica;
    [shard.master, shard.replica, shard.lagsAt] = [replica, null, null];
    const epochs = this.nodes.flatMap(({ state, currentEpoch }) => (state === 'up' ? currentEpoch : []));
    replica.configEpoch = replica.currentEpoch = Math.max(...epochs) + 1;
    this.#around.story.note(`${replica.id} is elected with epoch ${replica.configEpoch}`);
    this.#announce(replica);
  }

  /** `CLUSTER SETSLOT … NODE` with its own id. */
  async take(node: Node): Promise<void> {
    const from = node.owner.shard;
    if (node.isImporting) this.bumpEpoch(node);
    [node.owner, node.isImporting] = [node, false];
    this.#around.story.note(`${node.id} takes the slot with epoch ${node.configEpoch}`);
    this.#around.scheduler.after(1, () => this.#announce(node));
    if (from === node.shard) return;
    node.shard.namedUntilMs = 0;
    await this.#around.taken(from, node);
  }

  /** Each of these three returns whether it was possible. */
  lag(shard: Shard, ms: number): boolean {
    const { master, replica } = shard;
    if (master.state === 'dead' || !master.canConfirm) return false;
    master.data.copyTo((replica as Node).data);
    shard.lagsAt = master.offset++;
    this.#around.scheduler.after(ms, () => master.state !== 'dead' && (shard.lagsAt = null));
    return true;
  }

  /** Without a failover. */
  freeze({ master }: Shard, ms: number): boolean {
    if (master.state !== 'up') return false;
    master.state = 'frozen';
    this.#around.scheduler.after(ms, async () => {
      this.#around.story.note(`== ${master.id} continues`);
      master.state = 'up';
      for (const work of master.backlog.splice(0)) await work();
    });
    return true;
  }

  /** Its replica takes over, and it returns as the replica `ms` after that. */
  kill(shard: Shard, ms: number): boolean {
    const { scheduler, story, plan } = this.#around;
    const { master, replica } = shard;
    if (master.state !== 'up' || replica === null) return false;
    if (shard.lagsAt === null) master.data.copyTo(replica.data);
    else story.count('a failover loses writes');
    master.state = 'dead';
    for (const session of master.sessions) session.isKilled = true;
    master.sessions.clear();
    scheduler.after(plan.electionMs, () => this.#elect(replica));
    scheduler.after(plan.electionMs + ms, () => {
      const { owner, currentEpoch } = replica;
      Object.assign(master, { state: 'up', owner, ownerEpoch: owner.configEpoch, currentEpoch, isImporting: false });
      shard.replica = master;
    });
    return true;
  }

  /** It reaches all nodes, each after its own time. */
  #announce(sender: Node): void {
    const { scheduler, plan } = this.#around;
    if (sender.state !== 'up') return;
    const { claims, configEpoch, currentEpoch } = sender;
    for (const node of this.nodes)
      scheduler.after(this.#random.between(1, plan.gossipMs), () =>
        this.#receive(node, sender, { claims, configEpoch, currentEpoch }),
      );
  }

  #gossip(): void {
    const running = this.nodes.filter(({ state }) => state === 'up');
    for (const sender of running) for (const node of running) this.#receive(node, sender, sender);
    this.#noteMajority();
  }

  #receive(node: Node, sender: Node, { claims, configEpoch, currentEpoch }: Message): void {
    if (node === sender || node.state !== 'up') return;
    node.currentEpoch = Math.max(node.currentEpoch, currentEpoch);
    const isLater = configEpoch > (node.claims ? node.configEpoch : node.ownerEpoch) || !node.owner.isMaster;
    if (claims && (node.owner === sender || (isLater && !node.isImporting))) {
      if (node.claims) {
        this.#around.story.note(`${node.id} loses the slot to ${sender.id}, and deletes its keys`);
        node.data.clear();
      }
      [node.owner, node.ownerEpoch] = [sender, configEpoch];
    }
    if (node.isMaster && sender.isMaster && node.configEpoch === configEpoch && node.id < sender.id)
      node.configEpoch = ++node.currentEpoch;
  }
}
