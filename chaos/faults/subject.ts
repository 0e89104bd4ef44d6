// The running system: its nodes, roles and progress.
import { setTimeout as sleep } from 'node:timers/promises';
import { askRedis } from '../../stack/ask-redis.ts';
import type { Instance } from '../../stack/instance.ts';
import type { Keeper } from '../../stack/keeper.ts';
import { ManagedRedis } from '../../stack/managed-redis.ts';
import type { RedisNode } from '../../stack/redis-node.ts';
import { SentinelDeployment } from '../../stack/sentinel-deployment.ts';
import { waitFor } from '../../stack/wait.ts';
import type { Dice } from '../load/dice.ts';
import type { Host } from '../system/network.ts';
import { type ChaosStack, electorsOf, masterOf, promote, shardsOf } from '../system/servers.ts';

const FAILOVER_TIMEOUT_MS = 30_000;

export class Subject {
  readonly stack: ChaosStack;
  readonly dice: Dice;
  /** The number of acknowledged saves, in one shard or in all. */
  readonly saved: (shard?: number) => number;
  /** The shard that the scenario disturbs, counted from 0. */
  readonly shard: number;

  constructor(stack: ChaosStack, dice: Dice, saved: (shard?: number) => number) {
    this.stack = stack;
    this.dice = dice;
    this.saved = saved;
    this.shard = dice.pick(this.shards);
  }

  /** The numbers of all shards. */
  get shards(): readonly number[] {
    return [...shardsOf(this.stack.redis).keys()];
  }

  /** The Sentinel deployment. Throws without one. Scenarios declare that they need it. */
  get set(): SentinelDeployment {
    const { redis } = this.stack;
    if (!(redis instanceof SentinelDeployment)) throw new Error('There are no Sentinels.');
    return redis;
  }

  /** The imitated provider. Throws unless the scenario has a plan. */
  get provider(): ManagedRedis {
    const { redis } = this.stack;
    if (!(redis instanceof ManagedRedis)) throw new Error('There is no provider.');
    return redis;
  }

  get instances(): readonly Instance[] {
    return this.stack.instances;
  }

  /** All nodes with data. */
  get nodes(): readonly RedisNode[] {
    return shardsOf(this.stack.redis).flat();
  }

  get sentinels(): readonly RedisNode[] {
    return this.set.sentinelNodes;
  }

  /** All Redis nodes and Sentinels. */
  get servers(): readonly RedisNode[] {
    const { redis } = this.stack;
    return redis instanceof SentinelDeployment ? [...redis.nodes, ...redis.sentinelNodes] : redis.nodes;
  }

  get keepers(): readonly Keeper[] {
    return this.stack.redis.keepers;
  }

  /** All parts with an address. */
  get hosts(): Host[] {
    return [...this.servers, ...this.keepers, ...this.instances, ...this.stack.archivers];
  }

  rest(ms: number): Promise<void> {
    return sleep(ms);
  }

  /** Waits for the master that a majority names. */
  async master(shard = this.shard): Promise<RedisNode> {
    return masterOf(this.stack.redis, shard, FAILOVER_TIMEOUT_MS);
  }

  /** The master of a random shard. */
  async anyMaster(): Promise<RedisNode> {
    return this.master(this.dice.pick(this.shards));
  }

  /** Those who elect a new master: the Sentinels, or the masters of the other shards. */
  electors(): Promise<readonly RedisNode[]> {
    return electorsOf(this.stack.redis, this.shard);
  }

  /** Waits until another node than `old` is master of its shard. */
  async failedOver(old: RedisNode, timeoutMs = FAILOVER_TIMEOUT_MS): Promise<RedisNode> {
    const shard = shardsOf(this.stack.redis).findIndex((nodes) => nodes.includes(old));
    const other = async (): Promise<RedisNode | null> => {
      const node = await masterOf(this.stack.redis, shard, timeoutMs);
      return node === old ? null : node;
    };
    return waitFor(other, { timeoutMs, what: `no other master than ${old.name}` });
  }

  /** The master and its replicas, these in random order. */
  async roles(): Promise<{ master: RedisNode; replicas: [RedisNode, RedisNode] }> {
    const master = await this.master();
    const nodes = shardsOf(this.stack.redis)[this.shard] ?? [];
    const replicas = this.dice.shuffle(nodes.filter((node) => node !== master));
    return { master, replicas: replicas as [RedisNode, RedisNode] };
  }

  /** Starts a planned failover, in a cluster to this replica. */
  async promote(replica: RedisNode): Promise<void> {
    await promote(this.stack.redis, replica);
  }

  /** Waits until every replica is in sync and could be promoted. */
  settled(): Promise<void> {
    return this.stack.redis.settled();
  }

  /** One command to a Redis node or a Sentinel. */
  ask(node: RedisNode, ...command: [string, ...string[]]): Promise<unknown> {
    return askRedis(node, command, 2_000);
  }

  /** Waits for this many more acknowledged saves, in one shard or in all together. */
  async savedMore(count: number, timeoutMs = 30_000, shard?: number): Promise<void> {
    const from = this.saved(shard);
    await waitFor(() => this.saved(shard) >= from + count, { timeoutMs, what: `fewer than ${count} saves` });
  }
}
