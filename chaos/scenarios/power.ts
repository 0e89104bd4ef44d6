// Power cuts of one machine, of one while another is off, of most masters, and of all machines.
import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { RedisNode } from '../../stack/redis-node.ts';
import type { Chaos } from '../faults/chaos.ts';
import { cutPower, neighboursOf } from '../faults/power.ts';
import { loseUnsynced } from '../system/recorded-syncs.ts';
import { fact, failover, type Scenario, twoFailovers, unconfirmed } from './scenario.ts';

/** A machine boots for longer than nodes wait for anything. */
const OFF_MS = 40_000;
const NOBODY_PROMOTED = 'nobody promoted while most machines were off';
const UNSYNCED_LOST = 'writes that were not synced';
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
  {
    name: 'power-cut-everywhere',
    needs: ['sentinels'],
    recordsSyncs: true,
    what: 'all machines lose power four times, and all that Redis has not synced; twice only the disk of a replica is left',
    mustSee: [fact(UNSYNCED_LOST), unconfirmed],
    async run(chaos) {
      for (const isMasterLost of [false, true, false, true]) {
        await chaos.stack.redis.settled();
        const { master, replicas } = await chaos.roles();
        await chaos.savedMore(100);
        await chaos.kill(...chaos.nodes);
        const bytes = chaos.nodes.map((node) => loseUnsynced(chaos.dir, node));
        chaos.fault(`the logs lose ${bytes.join(', ')} bytes`);
        if (bytes.some((lost) => lost > 0)) chaos.fact(UNSYNCED_LOST);
        if (isMasterLost) copyData(chaos, chaos.dice.pick(replicas), master);
        await chaos.start(...chaos.nodes);
        await chaos.savedMore(100, RETURN_TIMEOUT_MS);
      }
    },
  },
];

/** Otherwise the disk of the master would hide it if a replica confirmed a write before its own sync. */
function copyData(chaos: Chaos, from: RedisNode, to: RedisNode): void {
  chaos.fault(`${to.name} gets the data of ${from.name}`);
  const [source, target] = [join(from.dir, 'appendonlydir'), join(to.dir, 'appendonlydir')];
  rmSync(target, { recursive: true });
  cpSync(source, target, { recursive: true });
}

async function mostMasters(chaos: Chaos) {
  const most = Math.floor(chaos.shards.length / 2) + 1;
  return Promise.all(
    chaos.dice
      .shuffle(chaos.shards)
      .slice(0, most)
      .map((shard) => chaos.master(shard)),
  );
}
