// Faults of replicas: alone, all of them, and together with the master.
import type { RedisNode } from '../../stack/redis-node.ts';
import { waitFor } from '../../stack/wait.ts';
import type { Chaos } from '../faults/chaos.ts';
import { LateLink } from '../faults/late-link.ts';
import { fact, failover, type Scenario, unconfirmed } from './scenario.ts';

const FULL_COPY = 'a full copy to a replica';
const LATE = 'a replica that lags';
const WAITED = 'saves that waited for the dead replica';

/** The wait is the evidence, because the keeper can bar the replica before any commit counts as unconfirmed. */
async function killAwaited(chaos: Chaos, replica: RedisNode): Promise<void> {
  await chaos.kill(replica);
  // Responses are still on their way.
  await chaos.rest(200);
  const before = chaos.saved(chaos.shard);
  // Saves go on after about a second.
  await chaos.rest(500);
  if (chaos.saved(chaos.shard) === before) chaos.fact(WAITED);
}

export const REPLICAS: readonly Scenario[] = [
  {
    name: 'replica-kill',
    what: 'a replica kill -9 and back, twice',
    mustSee: [fact(WAITED)],
    async run(chaos) {
      for (let i = 0; i < 2; i++) {
        const [replica] = (await chaos.roles()).replicas;
        await killAwaited(chaos, replica);
        await chaos.savedMore(200);
        await chaos.start(replica);
        await chaos.settled();
      }
    },
  },
  {
    name: 'replica-pause',
    what: 'a replica paused for 8 s',
    mustSee: [unconfirmed],
    async run(chaos) {
      const [replica] = (await chaos.roles()).replicas;
      chaos.pause(replica);
      await chaos.rest(8_000);
      chaos.resume(replica);
    },
  },
  {
    name: 'replica-resync',
    what: 'a replica loses its disk and copies everything under load',
    mustSee: [fact(WAITED), fact(FULL_COPY)],
    async run(chaos) {
      const { master, replicas } = await chaos.roles();
      const fullCopies = async (): Promise<number> =>
        Number(/^sync_full:(\d+)/m.exec(String(await chaos.ask(master, 'INFO', 'stats')))?.[1]);
      const before = await fullCopies();
      await killAwaited(chaos, replicas[0]);
      chaos.loseDisk(replicas[0]);
      await chaos.savedMore(200);
      await chaos.start(replicas[0]);
      await waitFor(async () => (await fullCopies()) > before, { timeoutMs: 20_000, what: 'no full copy' });
      chaos.fact(FULL_COPY);
    },
  },
  {
    name: 'replica-late',
    needs: ['namespace'],
    what: 'a replica confirms 1.1 to 4 s late, for 10 s each; saves must go on',
    mustSee: [fact(LATE)],
    async run(chaos) {
      const { master, replicas } = await chaos.roles();
      await using link = await LateLink.between(chaos.network, replicas[0], master);
      await chaos.settled();
      for (const delayMs of [1_100, 1_500, 2_200, 2_800, 4_000]) {
        chaos.fault(`${replicas[0].name} confirms ${delayMs} ms late`);
        link.delayMs = delayMs;
        await chaos.rest(10_000);
        await chaos.savedMore(20, 10_000, chaos.shard);
        const acknowledged = await lagOf(chaos, master, replicas[0]);
        if (acknowledged > 0) chaos.fact(LATE);
      }
      link.delayMs = 0;
    },
  },
  {
    name: 'both-replicas-pause',
    what: 'one replica paused, then also the other, so no save may be acknowledged; then both resume',
    mustSee: [unconfirmed],
    async run(chaos) {
      const { replicas } = await chaos.roles();
      chaos.pause(replicas[0]);
      await chaos.rest(3_000);
      chaos.pause(replicas[1]);
      await chaos.rest(5_000);
      chaos.resume(...replicas);
    },
  },
  {
    name: 'lagging-survivor',
    what: 'a replica lags for 0.7 s, then master and the other replica are killed',
    mustSee: [failover, unconfirmed],
    async run(chaos) {
      const { master, replicas } = await chaos.roles();
      chaos.pause(replicas[0]);
      await chaos.rest(700);
      await chaos.kill(master, replicas[1]);
      chaos.resume(replicas[0]);
      await chaos.failedOver(master);
      await chaos.rest(2_000);
      await chaos.start(master, replicas[1]);
    },
  },
  {
    name: 'stale-survivor',
    what: 'a replica misses 6 s of saves, then master and the other replica are killed',
    mustSee: [unconfirmed],
    async run(chaos) {
      const { master, replicas } = await chaos.roles();
      chaos.pause(replicas[0]);
      await chaos.savedMore(200, 30_000, chaos.shard);
      await chaos.rest(4_000);
      await chaos.kill(master, replicas[1]);
      chaos.resume(replicas[0]);
      await chaos.rest(8_000);
      await chaos.start(master, replicas[1]);
    },
  },
  {
    name: 'redis-rolling',
    what: 'every Redis node and every Sentinel stopped and started, one after the other',
    mustSee: [failover, unconfirmed],
    async run(chaos) {
      for (const node of chaos.servers) {
        chaos.fault(`restart ${node.name}`);
        await node.stop();
        await chaos.start(node);
        await chaos.settled();
      }
    },
  },
];

/** How many bytes the replica has not confirmed yet. */
async function lagOf(chaos: Chaos, master: RedisNode, replica: RedisNode): Promise<number> {
  const [, offset, replicas] = (await chaos.ask(master, 'ROLE')) as [string, number, [string, string, string][]];
  const confirmed = replicas.find(([host, port]) => `${host}:${port}` === replica.address)?.[2];
  return offset - Number(confirmed ?? offset);
}
