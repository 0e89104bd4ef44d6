// One run of `npm run shards` that moves the partition: the real move and watch of the masters, on connections to the model.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Redis } from 'ioredis';
import { retryUntil } from '../../../src/model/retry.ts';
import type { Keyspace } from '../../../src/redis/data/keys.ts';
import { parseClusterNodes } from '../../../src/redis/masters/cluster-nodes.ts';
import { parseRole } from '../../../src/redis/masters/in-sync.ts';
import { MasterWatch } from '../../../src/redis/masters/master-watch.ts';
import { ShardDiscovery } from '../../../src/redis/masters/shard-discovery.ts';
import { VIEW_OF_INSTANCES } from '../../../src/redis/masters/times.ts';
import type { Election, WatchedShard } from '../../../src/redis/masters/watched-shard.ts';
import { removeCopies } from '../../../src/operator/reshard/move-partition.ts';
import { type Command, COMMAND_SILENCE_MS, type NodeAccess } from '../../../src/operator/reshard/node-connection.ts';
import { stopOrphanedImports } from '../../../src/operator/reshard/orphaned-imports.ts';
import { moveUntilThere, reopenPartitions } from '../../../src/operator/reshard/shards-command.ts';
import type { Actor } from '../actor.ts';
import type { Cluster, Node, Shard } from './cluster.ts';
import { Commands, nodesSeenBy, type Result, roleOf } from './commands.ts';

const FIND_MS = 15_000;
const closed = (): Error => new Error('Connection is closed.');

export class Mover {
  readonly actor: Actor;
  readonly to: Shard;
  readonly #cluster: Cluster;
  readonly #access: NodeAccess;
  readonly #watch: MasterWatch;
  readonly #discovery = new ShardDiscovery();
  readonly #disconnects: (() => void)[] = [];

  constructor(actor: Actor, cluster: Cluster, to: Shard) {
    this.actor = actor;
    this.to = to;
    this.#cluster = cluster;
    const connect = (address: string) => this.#connect(address);
    this.#access = { target: { kind: 'cluster', nodes: [] }, connect } as unknown as NodeAccess;
    const ask = () => actor.call('poll', '', () => this.#election());
    const options = { ...VIEW_OF_INSTANCES, partitions: 1 };
    this.#watch = new MasterWatch(this.#access, options, () => ({ kind: 'Masters', ask, close() {} }));
  }

  /** Like `level` in shards-command.ts. */
  async run(keyspace: Keyspace, say: (line: string) => void): Promise<void> {
    const watch = this.#watch;
    const addresses = this.#cluster.nodes.flatMap(({ shard, address }) => (shard === this.to ? address : []));
    const find = async (): Promise<WatchedShard> => {
      const found = watch.shards.find(({ master }) => addresses.includes(master ?? ''));
      if (found === undefined || !watch.shardOf(0)?.fresh()) throw new Error('not every partition has a master');
      return found;
    };
    const member = this.#cluster.nodes.find(({ state }) => state === 'up') as Node;
    await stopOrphanedImports(member.address, this.#access);
    const to = await retryUntil(performance.now() + FIND_MS, find, () => !this.actor.isDead);
    const resharding = { watch, access: this.#access, keyspace, say };
    await reopenPartitions(resharding);
    await moveUntilThere(resharding, 0, to);
    for (const { master } of this.#cluster.shards) await removeCopies(resharding, master.address).catch(() => {});
  }

  end(): void {
    this.actor.isDead = true;
    this.#watch.close();
    for (const disconnect of this.#disconnects) disconnect();
  }

  /** Like cluster-electors.ts. */
  #election(): Election {
    const running = this.#cluster.nodes.filter(({ state }) => state === 'up');
    const reports = running.map((node) => parseClusterNodes(nodesSeenBy(node, this.#cluster)));
    const roles = new Map(running.map((node) => [node.address, { peer: node.address, role: parseRole(roleOf(node)) }]));
    return { ...this.#discovery.update(reports), roleOf: (master) => roles.get(master ?? '') ?? null };
  }

  async #connect(address: string): Promise<Redis & Disposable> {
    const [{ actor }, cluster] = [this, this.#cluster];
    const node = cluster.nodes.find((one) => one.address === address) as Node;
    const session = await actor.call(
      'redis:connect',
      node.id,
      () => node.state !== 'dead' && cluster.connect(node),
      true,
    );
    if (session === false) throw closed();
    const atNode = new Commands(cluster, node, session);
    let isOpen = true;
    // What it has sent to a frozen node is still performed.
    const disconnect = (): void => void ((isOpen = false), node.sessions.delete(session));
    this.#disconnects.push(disconnect);

    const sendAll = async (commands: readonly Command[], isBinary: boolean): Promise<Result[]> => {
      if (commands.length === 0) return [];
      if (!isOpen) throw closed();
      const reply = Promise.withResolvers<Result[]>();
      const perform = async (): Promise<void> => reply.resolve(await atNode.run(commands, isBinary));
      const arrive = async (): Promise<void> => {
        if (node.state !== 'frozen') return perform();
        node.backlog.push(perform);
        reply.promise.catch(() => {});
        setTimeout(() => reply.reject(new Error('Socket timeout')), COMMAND_SILENCE_MS);
      };
      try {
        await actor.call(kindOf(commands), node.id, arrive, true);
        const results = await reply.promise;
        const wait = commands.find(([name], i) => name === 'WAIT' && results[i]?.[1] === 0);
        if (wait !== undefined) await sleep(Number(wait[2]));
        return results;
      } catch (error) {
        disconnect();
        throw error;
      }
    };
    const [remoteAddress, remotePort] = address.split(':');
    const state = {
      stream: { remoteAddress, remotePort },
      get status() {
        return isOpen && !session.isKilled ? 'ready' : 'end';
      },
      [Symbol.dispose]: disconnect,
    };
    return clientOf(state, sendAll);
  }
}

/** Such as `redis:restore` or `redis:cluster setslot`. */
function kindOf(commands: readonly Command[]): string {
  const [name, verb] = commands.find(([one]) => one !== 'ASKING') as Command;
  return `redis:${/^(CLUSTER|CLIENT)$/.test(name) ? `${name} ${String(verb)}` : name}`.toLowerCase();
}

/** The part of ioredis that a move uses. */
function clientOf(state: object, sendAll: (commands: readonly Command[], isBinary: boolean) => Promise<Result[]>) {
  const send = async (method: string, args: Command[number][]): Promise<unknown> => {
    const command = (method.startsWith('call') ? args : [method.replace('Buffer', ''), ...args]) as unknown as Command;
    const [[error, reply]] = (await sendAll([command], method.endsWith('Buffer'))) as [Result];
    if (error !== null) throw error;
    return reply;
  };
  const own = Object.assign(state, {
    pipeline() {
      const commands: Command[] = [];
      let isBinary = false;
      return {
        call: (...command: Command) => commands.push(command),
        callBuffer: (...command: Command) => (isBinary = commands.push(command) > 0),
        exec: () => sendAll(commands, isBinary),
      };
    },
    async *scanStream({ match }: { match: string }) {
      yield await send('keys', [match]);
    },
  });
  const get = (_: object, key: string | symbol): unknown =>
    key in own || typeof key === 'symbol' || key === 'then'
      ? Reflect.get(own, key)
      : (...args: Command[number][]) => send(key, args);
  return new Proxy(own, { get }) as unknown as Redis & Disposable;
}
