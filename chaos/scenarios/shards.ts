// Faults of several masters of a Redis Cluster.
import { fact, type Scenario, twoFailovers, unconfirmed } from './scenario.ts';

const NOBODY_PROMOTED = 'two dead masters without a failover';
const OTHERS_SAVED = 'saves of another shard before the failover';
/** Masters that come back wait for half a minute, on a busy machine for longer: their replicas could have newer data. */
const RETURN_TIMEOUT_MS = 180_000;

export const SHARDS: readonly Scenario[] = [
  {
    name: 'masters-in-turn',
    needs: ['shards'],
    what: 'the masters of two shards kill -9, one after the other, while a third shard goes on',
    mustSee: [twoFailovers, fact(OTHERS_SAVED), unconfirmed],
    async run(chaos) {
      const [other, ...shards] = chaos.dice.deal(chaos.shards);
      const masters = await Promise.all(shards.slice(0, 2).map((shard) => chaos.master(shard)));
      for (const master of masters) {
        const { failovers } = chaos;
        await chaos.kill(master);
        // Saves that were under way prove nothing. At a low rate, only a few others fit before the failover.
        await chaos.rest(1_000);
        await chaos.savedMore(10, 10_000, other);
        if (chaos.failovers === failovers) chaos.fact(OTHERS_SAVED);
        await chaos.failedOver(master);
        await chaos.savedMore(100);
      }
      await chaos.start(...masters);
    },
  },
  {
    name: 'takeover',
    needs: ['shards'],
    what: 'CLUSTER FAILOVER FORCE, then TAKEOVER, at a replica in sync, without asking the master',
    mustSee: [twoFailovers],
    async run(chaos) {
      for (const how of ['FORCE', 'TAKEOVER']) {
        const { master, replicas } = await chaos.roles();
        chaos.fault(`CLUSTER FAILOVER ${how} at ${replicas[0].name}`);
        await chaos.ask(replicas[0], 'CLUSTER', 'FAILOVER', how);
        await chaos.failedOver(master);
        await chaos.savedMore(200);
        await chaos.settled();
      }
    },
  },
  {
    name: 'two-masters-kill',
    needs: ['shards'],
    what: 'most masters kill -9 at once: no failover, and Redis stops the others, until they are back',
    mustSee: [fact(NOBODY_PROMOTED), unconfirmed],
    async run(chaos) {
      const most = Math.floor(chaos.shards.length / 2) + 1;
      const shards = chaos.dice.shuffle(chaos.shards).slice(0, most);
      const masters = await Promise.all(shards.map((shard) => chaos.master(shard)));
      const { failovers } = chaos;
      await chaos.kill(...masters);
      await chaos.rest(8_000);
      if (chaos.failovers === failovers) chaos.fact(NOBODY_PROMOTED);
      await chaos.start(...masters);
      await Promise.all(chaos.shards.map((shard) => chaos.savedMore(100, RETURN_TIMEOUT_MS, shard)));
    },
  },
];
