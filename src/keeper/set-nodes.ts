// Reads and changes the nodes of a Sentinel set, or of a shard.
import type { Redis } from 'ioredis';
import { parseClusterNodes } from '../redis/masters/cluster-nodes.ts';
import { connectOnly, leave, repliesOf } from '../redis/connection/connect.ts';
import { addressOf, newClient, nodeIn, type StoreAccess } from '../redis/connection/connection-options.ts';
import { QUERY_OPTIONS } from '../redis/connection/query-options.ts';

export type NodeState = {
  /** The master that it follows, as `host:port`; null if it is a master. */
  readonly follows: string | null;
  /** 0: it is not promoted. */
  readonly priority: number;
  /** Whether it rewrites its append-only file. After a full copy, its data is on disk only when that has ended. */
  readonly isRewriting: boolean;
};

/** The replication backlog counts as used memory, so the 64 MB of redis.conf alone would fill a small node. */
const SMALL_NODE_BYTES = 1024 * 1024 * 1024;
const BACKLOG_SHARE = 1 / 16;
const MIN_BACKLOG_BYTES = 1024 * 1024;

/** Connections to all nodes, opened on first use. Nodes are `host:port`, as Sentinel and Redis Cluster write them. */
export class SetNodes {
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
  async read(node: string): Promise<NodeState | null> {
    try {
      const queries = this.#client(node).pipeline();
      queries.call('ROLE').call('CONFIG', 'GET', this.#setting).call('INFO', 'persistence');
      queries.call('CONFIG', 'GET', 'maxmemory').call('CONFIG', 'GET', 'repl-backlog-size');
      // At each read, because a restart resets it on a node of an earlier release, or of somebody else.
      if (this.#isOnDisk) queries.call('CONFIG', 'SET', 'appendfsync', 'always');
      const [role, priority, persistence, memory, backlog] = await repliesOf(queries);
      this.#shrinkBacklog(node, numberIn(memory), numberIn(backlog));
      const [kind, host, port] = role as [string, string, number];
      const [, value = ''] = priority as string[];
      if (kind !== 'master' && kind !== 'slave') return null;
      return {
        follows: kind === 'master' ? null : `${host}:${port}`,
        priority: this.#isCluster ? (value === 'yes' ? 0 : 100) : Number(value),
        isRewriting: /^aof_rewrite_(in_progress|scheduled):1/m.test(String(persistence)),
      };
    } catch {
      return null;
    }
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
   * Lets a replica forget when it lost this master, and keeps its data. Afterwards, Sentinels accept it as a new master. Throws
   * if it fails.
   */
  async forgetLoss(node: string, master: string): Promise<void> {
    const { host, port } = addressOf(master);
    const commands = this.#client(node).multi();
    await repliesOf(commands.call('REPLICAOF', 'NO', 'ONE').call('REPLICAOF', host, String(port)));
  }

  /** Makes the node a replica of `master`. Throws if it fails. */
  async follow(node: string, master: string): Promise<void> {
    const client = this.#client(node);
    if (this.#isCluster) {
      const nodes = parseClusterNodes(String(await client.call('CLUSTER', 'NODES')));
      const id = nodes.find(({ address }) => address === master)?.id;
      await client.call('CLUSTER', 'REPLICATE', id ?? master);
    } else {
      const { host, port } = addressOf(master);
      await client.call('REPLICAOF', host, String(port));
    }
  }

  async close(): Promise<void> {
    await leave([...this.#clients.values()], 100);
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
    const { tlsCa, username = 'default', password } = this.#access;
    const options = { ...QUERY_OPTIONS, connectionName: '', disableClientInfo: true };
    const client = newClient('keeper', nodeIn({ tlsCa }, node), 0, options);
    // Login and name are not options, because ioredis 6 would wait for their replies before it sends our command. A paused
    // node must find that command when it resumes.
    client.on('ready', () => {
      if (password !== undefined) client.auth(username, password).catch(() => {});
      client.client('SETNAME', 'items-keeper').catch(() => {});
    });
    // Sentinels and a metric already report unreachable nodes.
    return client.on('error', () => {});
  }
}

/** In the reply to CONFIG GET for one setting. */
const numberIn = (reply: unknown): number => Number((reply as string[])[1]);
