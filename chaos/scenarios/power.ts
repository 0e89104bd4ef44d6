// Power cuts of one machine, of one while another is off, and of most masters.
import type { Chaos } from '../faults/chaos.ts';
import { cutPower, neighboursOf } from '../faults/power.ts';
import { fact, failover, type Scenario, twoFailovers, unconfirmed } from './scenario.ts';

/** A machine boots for longer than nodes wait for anything. */
const OFF_MS = 40_000;
const NOBODY_PROMOTED = 'nobody promoted while most machines were off';
const RETURN_TIMEOUT_MS = 180_000;

export const POWER: readonly Scenario[] = [
  {
    name: 'power-cut',
    needs: ['sentinels'],
    what: 'the machine of the master loses power, and returns without the last second of its log',
    mustSee: [failover, unconfirmed],
    async run(chaos) {
      const master = await chaos.master();
      const sentinel = neighboursOf(chaos, master);
      await cutPower(chaos, [master], sentinel);
      await chaos.rest(chaos.dice.between(0, 4_000));
      await chaos.start(...sentinel, master);
      await chaos.failedOver(master);
      await chaos.savedMore(200);
    },
  },
  {
    name: 'power-cut-alone',
    needs: ['sentinels'],
    what: 'a machine is off, and that of the master loses power for 40 s and the last second of its log',
    mustSee: [fact(NOBODY_PROMOTED), failover, unconfirmed],
    async run(chaos) {
      const { master, replicas } = await chaos.roles();
      const off = [replicas[0], ...neighboursOf(chaos, replicas[0])];
      await chaos.kill(...off);
      await chaos.savedMore(200);
      const sentinel = neighboursOf(chaos, master);
      await cutPower(chaos, [master], sentinel);
      const { failovers } = chaos;
      await chaos.rest(OFF_MS);
      if (chaos.failovers === failovers) chaos.fact(NOBODY_PROMOTED);
      await chaos.start(...sentinel, master);
      await chaos.failedOver(master, RETURN_TIMEOUT_MS);
      await chaos.savedMore(200);
      await chaos.start(...off);
    },
  },
  {
    name: 'power-cut-of-masters',
    needs: ['shards'],
    what: 'a machine with most masters loses power for 40 s and the last second of their logs',
    mustSee: [fact(NOBODY_PROMOTED), twoFailovers, unconfirmed],
    async run(chaos) {
      const masters = await mostMasters(chaos);
      const { failovers } = chaos;
      await cutPower(chaos, masters);
      await chaos.rest(OFF_MS);
      if (chaos.failovers === failovers) chaos.fact(NOBODY_PROMOTED);
      await chaos.start(...masters);
      await Promise.all(chaos.shards.map((shard) => chaos.savedMore(50, RETURN_TIMEOUT_MS, shard)));
    },
  },
];

/** What is lost if all machines lose power at once. Only for the red control: with `DURABILITY=disk`, no log is shortened. */
export const POWER_CUT_EVERYWHERE: Scenario = {
  name: 'power-cut-everywhere',
  what: 'all machines lose power at once, and the last second of all logs',
  mustSee: [unconfirmed],
  async run(chaos) {
    await cutPower(chaos, chaos.nodes);
    await chaos.start(...chaos.nodes);
    await chaos.savedMore(100, RETURN_TIMEOUT_MS);
  },
};

async function mostMasters(chaos: Chaos) {
  const most = Math.floor(chaos.shards.length / 2) + 1;
  return Promise.all(
    chaos.dice
      .shuffle(chaos.shards)
      .slice(0, most)
      .map((shard) => chaos.master(shard)),
  );
}
