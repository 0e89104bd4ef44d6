// Promotions of a node that lacks acknowledged items. Only the fence keeps the other nodes from replacing their data with its.
import { RedisCluster } from '../../stack/redis-cluster.ts';
import type { RedisNode } from '../../stack/redis-node.ts';
import { waitFor } from '../../stack/wait.ts';
import type { Chaos } from '../faults/chaos.ts';
import { shardsOf } from '../system/servers.ts';
import { fact, type Scenario, twoFailovers } from './scenario.ts';

const PROMOTED = 'an outdated master that all others were told to follow';
const PROMOTION_TIMEOUT_MS = 90_000;
const RANDOM_ROUNDS = 15;

export const PROMOTIONS: readonly Scenario[] = [
  {
    name: 'promoted-after-pause',
    what: 'a paused master is replaced; it resumes while the others are paused, and is promoted',
    mustSee: [fact(PROMOTED)],
    async run(chaos) {
      const master = await chaos.master();
      chaos.pause(master);
      await chaos.failedOver(master);
      await promoteAlone(chaos, master, async () => chaos.resume(master));
    },
  },
  {
    name: 'promoted-after-cut',
    needs: ['namespace'],
    what: 'a master is cut off and replaced; it returns while the others are paused, and is promoted',
    mustSee: [fact(PROMOTED)],
    async run(chaos) {
      const master = await chaos.master();
      chaos.fault(`cut off ${master.name}`);
      await chaos.network.cut(
        [master],
        chaos.hosts.filter((host) => host !== master),
      );
      await chaos.failedOver(master);
      await promoteAlone(chaos, master, () => chaos.heal());
    },
  },
  {
    name: 'promoted-replica',
    what: 'a replica misses saves; it returns while the others are paused, and is promoted',
    mustSee: [fact(PROMOTED)],
    async run(chaos) {
      const { master, replicas } = await chaos.roles();
      await leaveBehind(chaos, replicas[0], master);
      await promoteAlone(chaos, replicas[0], async () => chaos.resume(replicas[0]));
    },
  },
  {
    name: 'promoted-empty',
    needs: ['sentinels'],
    what: 'the master loses its disk; it returns empty while the others are paused, and is promoted',
    mustSee: [fact(PROMOTED)],
    async run(chaos) {
      const master = await chaos.master();
      await chaos.kill(master);
      chaos.loseDisk(master);
      await chaos.failedOver(master);
      await promoteAlone(chaos, master, () => chaos.start(master));
    },
  },
  {
    name: 'promoted-by-hand',
    needs: ['namespace'],
    what: 'a replica is cut off from the other nodes, and promoted with SENTINEL FAILOVER or CLUSTER FAILOVER FORCE',
    mustSee: [fact(PROMOTED)],
    async run(chaos) {
      const [replica] = (await chaos.roles()).replicas;
      chaos.fault(`cut ${replica.name} from the other nodes`);
      await chaos.network.cut([replica], othersOf(chaos, replica));
      await chaos.rest(5_000);
      await chaos.savedMore(200, 30_000, chaos.shard);
      chaos.pause(...chaos.keepers);
      await untilMaster(chaos, replica, () => promoteByHand(chaos, replica));
      await chaos.heal();
      await letOthersFollow(chaos, replica);
    },
  },
  {
    name: 'promoted-at-random',
    what: `${RANDOM_ROUNDS} times, a random node is promoted at a random moment, often after it has missed saves`,
    mustSee: [twoFailovers],
    async run(chaos) {
      for (let round = 0; round < RANDOM_ROUNDS; round++) await promoteAtRandom(chaos);
    },
  },
];

export async function promoteAtRandom(chaos: Chaos): Promise<void> {
  const { master, replicas } = await chaos.roles();
  const [node] = replicas;
  const kind = chaos.dice.pick(['in sync', 'behind', 'restarted']);
  if (kind === 'behind') await leaveBehind(chaos, node, master).catch(() => {});
  if (kind === 'restarted') await chaos.kill(node);
  await chaos.rest(chaos.dice.between(0, 3_000));
  // A running keeper would forbid the promotion before Sentinel has read that it is allowed.
  const paused = [...chaos.keepers, ...(kind === 'in sync' ? [] : [master])];
  chaos.pause(...paused);
  await (node.running ? chaos.resume(node) : chaos.start(node));
  // Another promotion may be under way.
  await untilMaster(chaos, node, () => promoteByHand(chaos, node), 5_000).catch(() => {});
  await chaos.rest(chaos.dice.between(0, 1_000));
  chaos.resume(...paused);
  if (chaos.dice.pick([true, false])) await chaos.savedMore(20, PROMOTION_TIMEOUT_MS, chaos.shard);
  else await chaos.rest(chaos.dice.between(0, 1_500));
}

const othersOf = (chaos: Chaos, node: RedisNode): RedisNode[] =>
  (shardsOf(chaos.stack.redis)[chaos.shard] ?? []).filter((other) => other !== node);

/** Pauses a replica. Its link ends, or it would find the missed writes in its socket. */
async function leaveBehind(chaos: Chaos, replica: RedisNode, master: RedisNode): Promise<void> {
  chaos.pause(replica);
  await chaos.ask(master, 'CLIENT', 'KILL', 'TYPE', 'replica');
}

/** After further saves, only the outdated node runs, so it is the only one that can be promoted. */
async function promoteAlone(chaos: Chaos, outdated: RedisNode, bringBack: () => Promise<void>): Promise<void> {
  await chaos.savedMore(200, 30_000, chaos.shard);
  const others = othersOf(chaos, outdated);
  chaos.pause(...chaos.keepers, ...others);
  await bringBack();
  await untilMaster(chaos, outdated, () => allowPromotion(chaos, outdated));
  chaos.resume(...others);
  await letOthersFollow(chaos, outdated);
}

/** Repeats the attempt until this node is master. */
async function untilMaster(
  chaos: Chaos,
  node: RedisNode,
  attempt: () => Promise<unknown>,
  timeoutMs = PROMOTION_TIMEOUT_MS,
): Promise<void> {
  chaos.fault(`have ${node.name} promoted`);
  const isMaster = async (): Promise<boolean> => {
    if ((await chaos.master()) === node) return true;
    await attempt().catch(() => {});
    return false;
  };
  await waitFor(isMaster, { timeoutMs, everyMs: 500, what: `${node.name} was not promoted` });
}

function allowPromotion(chaos: Chaos, node: RedisNode): Promise<unknown> {
  // Sentinel prefers the lowest priority.
  return chaos.ask(node, 'CONFIG', 'SET', 'replica-priority', '1', 'cluster-replica-no-failover', 'no');
}

async function promoteByHand(chaos: Chaos, node: RedisNode): Promise<unknown> {
  await allowPromotion(chaos, node);
  if (chaos.stack.redis instanceof RedisCluster) return chaos.ask(node, 'CLUSTER', 'FAILOVER', 'FORCE');
  // Until the Sentinel has read the priority.
  await chaos.rest(2_000);
  if ((await chaos.master()) !== node) await chaos.promote(node);
  return undefined;
}

/** The keepers stay paused until the others have tried to copy the data of this master, so only Redis can refuse that. */
async function letOthersFollow(chaos: Chaos, master: RedisNode): Promise<void> {
  for (const other of othersOf(chaos, master)) {
    const follows = async (): Promise<boolean> => {
      // Sentinel demotes a former master only after 8 s.
      if (!(chaos.stack.redis instanceof RedisCluster))
        await chaos.ask(other, 'REPLICAOF', master.host, `${master.port}`);
      const [, host, port] = (await chaos.ask(other, 'ROLE')) as [string, string, number];
      return `${host}:${port}` === master.address;
    };
    await waitFor(follows, { timeoutMs: 30_000, what: `${other.name} was not told to follow ${master.name}` });
  }
  await chaos.rest(3_000);
  chaos.fact(PROMOTED);
  await chaos.ask(master, 'CONFIG', 'SET', 'replica-priority', '100');
  chaos.resume(...chaos.keepers);
  await chaos.savedMore(200, PROMOTION_TIMEOUT_MS, chaos.shard);
}
