// Reads and changes the nodes of a Sentinel deployment, or of a shard.
import type { Redis } from 'ioredis';
import { connectOnly, leave, repliesOf } from '../redis/connection/connect.ts';
import { addressOf, newClient, nodeIn, type StoreAccess } from '../redis/connection/connection-options.ts';
import { askOnce, ONE_ATTEMPT } from '../redis/connection/node-info.ts';
import { QUERY_OPTIONS } from '../redis/connection/query-options.ts';
import { parseClusterNodes } from '../redis/masters/cluster-nodes.ts';
import { askMarks, FENCE_USER } from '../redis/masters/fence-marks.ts';
import { openSession } from './fence-session.ts';
import type { Session } from './level-change.ts';
import { type NodeState, parseState, READ_STATE } from './node-state.ts';

export type NodeReading = NodeState & {
  /** 0: it is not promoted. */
  readonly priority: number;
};

/** ACL SAVE waits for the disk. */
const SAVE_MARKS_MS = 1_000;
/** The replication backlog counts as used memory, so the 64 MB of redis.conf alone would fill a small node. */
const SMALL_NODE_BYTES = 1024 * 1024 * 1024;
const BACKLOG_SHARE = 1 / 16;
const MIN_BACKLOG_BYTES = 1024 * 1024;

/** Connections to all nodes, opened on first use. Nodes are `host:port`, as Sentinel and Redis Cluster write them. */
export class ShardNodes {
  readonly #access: StoreAccess;
  readonly #isCluster: boolean;
  readonly #isOnDisk: boolean;
  /** The Redis setting that keeps a replica from being promoted. */
  readonly #setting: string;
  readonly #clients = new Map<string, Redis>();

  /** `isOnDisk` makes the nodes write to disk before each reply. */
  constructor(access: StoreAccess, isOnDisk = false) {
    this.#access = access;
    this.#isOnDisk = isOnDisk;
    this.#isCluster = access.target.kind === 'cluster';
    this.#setting = this.#isCluster ? 'cluster-replica-no-failover' : 'replica-priority';
  }

  /** Disconnects from all other nodes. */
  keepOnly(nodes: ReadonlySet<string>): void {
    connectOnly(this.#clients, nodes, (node) => this.#connect(node));
  }

  /** The state of the node; null if it is down or loading data. */
  async read(node: string): Promise<NodeReading | null> {
    try {
      const client = this.#client(node);
      const queries = client
        .pipeline()
        .call('CONFIG', 'GET', this.#setting)
        .call(...READ_STATE);
      queries.call('CONFIG', 'GET', 'maxmemory').call('CONFIG', 'GET', 'repl-backlog-size');
      // At each read, because a restart resets it on a node of an earlier release, or of somebody else.
      if (this.#isOnDisk) queries.call('CONFIG', 'SET', 'appendfsync', 'always');
      const [[priority, info, memory, backlog], marks] = await Promise.all([repliesOf(queries), askMarks(client)]);
      this.#shrinkBacklog(node, numberIn(memory), numberIn(backlog));
      const [, value = ''] = priority as string[];
      return {
        ...parseState(info, marks === 'hidden' ? null : marks),
        priority: this.#isCluster ? (value === 'yes' ? 0 : 100) : Number(value),
      };
    } catch {
      return null;
    }
  }

  /** `cleanup` closes it. Throws if the node does not respond. */
  async openSession(node: string, cleanup: DisposableStack): Promise<Session> {
    const access = nodeIn({ ...this.#access, username: FENCE_USER }, node);
    const client = newClient('keeper', access, SAVE_MARKS_MS, { ...ONE_ATTEMPT, disableClientInfo: true });
    cleanup.defer(() => client.disconnect());
    // `connect` says only that the connection is closed.
    let cause: Error | undefined;
    client.on('error', (error: Error) => (cause ??= error));
    await client.connect().catch((error: Error) => Promise.reject(cause ?? error));
    return openSession({
      send: (commands) => repliesOf(client.pipeline(commands.map((words) => ['call', ...words]))),
      connectTo: (master) => this.#pointTo(client, master),
    });
  }

  /** 0 prevents a promotion. Throws if it fails. */
  async setPriority(node: string, priority: number): Promise<void> {
    const value = this.#isCluster ? (priority === 0 ? 'yes' : 'no') : String(priority);
    await this.#client(node).call('CONFIG', 'SET', this.#setting, value);
  }

  /** Makes a replica the master of its shard, after it has received all data. Throws if it cannot. */
  async promote(node: string): Promise<void> {
    // Never with FORCE or TAKEOVER, which do not wait for the data.
    await this.#client(node).call('CLUSTER', 'FAILOVER');
  }

  /**
   * Asks for a failover away from a master that lacks items. A cluster promotes this replica, and Sentinel one that may be
   * promoted. Returns false if a failover has begun already, or cannot begin yet. Throws if it fails.
   */
  async replaceMaster(replica: string, sentinels: readonly string[]): Promise<boolean> {
    const { target, sentinelUsername: username, sentinelPassword: password, tlsCa } = this.#access;
    if (target.kind !== 'sentinel') {
      // FORCE, because it must not wait for the data of that master.
      await this.#client(replica).call('CLUSTER', 'FAILOVER', 'FORCE');
      return true;
    }
    // All keepers ask the same one, because two Sentinels would promote two nodes.
    const sentinel = nodeIn({ username, password, tlsCa }, sentinels.toSorted()[0] ?? '');
    const reply = await askOnce(sentinel, (client) => client.call('SENTINEL', 'FAILOVER', target.masterName));
    if (reply instanceof Error && !/^(INPROG|NOGOODSLAVE)/.test(reply.message)) throw reply;
    return !(reply instanceof Error);
  }

  /**
   * Lets a replica forget when it lost this master, and keeps its data. Afterwards, Sentinels accept it as a new master. Returns
   * false in a cluster, which needs no such help. Throws if it fails.
   */
  async forgetLoss(node: string, master: string): Promise<boolean> {
    if (this.#isCluster) return false;
    const { host, port } = addressOf(master);
    const commands = this.#client(node).multi();
    await repliesOf(commands.call('REPLICAOF', 'NO', 'ONE').call('REPLICAOF', host, String(port)));
    return true;
  }

  /** Makes the node a replica of `master`. Throws if it fails. */
  follow(node: string, master: string): Promise<void> {
    return this.#pointTo(this.#client(node), master);
  }

  async close(): Promise<void> {
    await leave([...this.#clients.values()], 100);
  }

  /** The node connects at once, also if that is its master already. */
  async #pointTo(client: Redis, master: string): Promise<void> {
    if (this.#isCluster) {
      const nodes = parseClusterNodes(String(await client.call('CLUSTER', 'NODES')));
      await client.call('CLUSTER', 'REPLICATE', nodes.find(({ address }) => address === master)?.id ?? master);
    } else {
      const { host, port } = addressOf(master);
      // Redis ignores REPLICAOF for its current master. Nothing listens on port 0.
      await repliesOf(client.pipeline().call('REPLICAOF', host, '0').call('REPLICAOF', host, String(port)));
    }
  }

  /** Here and not in the start scripts, because CONFIG SET can lower `maxmemory` at any time. The next read repeats a failure. */
  #shrinkBacklog(node: string, memoryBytes: number, backlogBytes: number): void {
    const fittingBytes = Math.max(MIN_BACKLOG_BYTES, Math.floor(memoryBytes * BACKLOG_SHARE));
    const isSmall = memoryBytes > 0 && memoryBytes < SMALL_NODE_BYTES;
    if (!isSmall || backlogBytes <= fittingBytes) return;
    this.#client(node)
      .call('CONFIG', 'SET', 'repl-backlog-size', fittingBytes)
      .catch(() => {});
  }

  #client(node: string): Redis {
    const client = this.#clients.get(node) ?? this.#connect(node);
    this.#clients.set(node, client);
    return client;
  }

  #connect(node: string): Redis {
    const options = { ...QUERY_OPTIONS, disableClientInfo: true };
    const client = newClient('keeper', nodeIn(this.#access, node), 0, options);
    // Sentinels and a metric already report unreachable nodes.
    return client.on('error', () => {});
  }
}

/** In the reply to CONFIG GET for one setting. */
const numberIn = (reply: unknown): number => Number((reply as string[])[1]);
