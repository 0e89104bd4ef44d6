// Faults of the master: killed, paused, restarted too early or without data, switched over.
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import type { RedisNode } from '../../stack/redis-node.ts';
import { secretsOf } from '../../stack/secrets.ts';
import type { Chaos } from '../faults/chaos.ts';
import { cutPower } from '../faults/power.ts';
import { fact, failover, type Scenario, twoFailovers, unconfirmed } from './scenario.ts';

const runFile = promisify(execFile);
const SWITCHOVER = fileURLToPath(new URL('../../ops/redis/switchover.sh', import.meta.url));

const NEVER_MASTER = 'an empty node that did not become master';
const WAITS_FOR_OTHERS = 'a former master that saves nothing alone';

export const MASTERS: readonly Scenario[] = [
  {
    name: 'master-kill',
    what: 'master kill -9, back as a replica',
    mustSee: [failover, unconfirmed],
    async run(chaos) {
      const master = await chaos.master();
      await chaos.kill(master);
      await chaos.failedOver(master);
      await chaos.savedMore(200);
      await chaos.start(master);
    },
  },
  {
    name: 'master-back-at-once',
    what: 'master kill -9, started again after 150 ms',
    mustSee: [unconfirmed],
    async run(chaos) {
      const master = await chaos.master();
      await chaos.kill(master);
      await chaos.rest(150);
      await chaos.start(master);
      await chaos.savedMore(200);
    },
  },
  {
    name: 'master-back-older',
    what: 'master kill -9, started again after 100 ms without the last second of its log',
    mustSee: [failover, unconfirmed],
    async run(chaos) {
      const master = await chaos.master();
      await cutPower(chaos, [master]);
      await chaos.rest(100);
      await chaos.start(master);
      await chaos.savedMore(200);
      await chaos.rest(4_000);
    },
  },
  {
    name: 'master-back-empty',
    what: 'master kill -9, its directory emptied, started again after 150 ms',
    mustSee: [failover, fact(NEVER_MASTER)],
    async run(chaos) {
      const master = await chaos.master();
      await chaos.kill(master);
      chaos.loseDisk(master);
      await chaos.rest(150);
      await chaos.start(master);
      await chaos.failedOver(master);
      chaos.fact(NEVER_MASTER);
      await chaos.savedMore(200);
    },
  },
  {
    name: 'master-and-sentinel-kill',
    needs: ['sentinels'],
    what: 'master and one Sentinel kill -9 together',
    mustSee: [failover, unconfirmed],
    async run(chaos) {
      const master = await chaos.master();
      const sentinel = chaos.dice.pick(chaos.sentinels);
      await chaos.kill(master, sentinel);
      await chaos.failedOver(master);
      await chaos.savedMore(200);
      await chaos.start(sentinel, master);
    },
  },
  { ...pausedMaster(6_000), name: 'master-pause-6s' },
  { ...pausedMaster(30_000), name: 'master-pause-30s' },
  {
    name: 'switchover',
    needs: ['sentinels'],
    what: 'ops/redis/switchover.sh, three times',
    unnoticed: true,
    mustSee: [failover],
    async run(chaos) {
      for (let i = 0; i < 3; i++) {
        chaos.fault(`switch over from ${(await chaos.master()).name}`);
        const SECRETS = secretsOf(chaos.set.secrets, 'operator');
        await runFile('sh', [SWITCHOVER], { env: { ...process.env, SENTINELS: chaos.set.sentinels, SECRETS } });
        await chaos.savedMore(200);
        await chaos.settled();
      }
    },
  },
  {
    name: 'failover-by-hand',
    what: 'SENTINEL FAILOVER or CLUSTER FAILOVER, three times',
    mustSee: [failover],
    async run(chaos) {
      for (let i = 0; i < 3; i++) {
        await failOverByHand(chaos);
        await chaos.savedMore(200);
        await chaos.settled();
      }
    },
  },
  {
    name: 'second-failover',
    what: 'the new master is killed while the former one connects to it',
    mustSee: [twoFailovers, unconfirmed],
    async run(chaos) {
      const second = await failOverByHand(chaos);
      await chaos.rest(chaos.dice.between(300, 2_300));
      await chaos.kill(second);
      await chaos.failedOver(second);
      await chaos.savedMore(200);
      await chaos.start(second);
    },
  },
  {
    name: 'former-master-alone',
    what: 'master kill -9; once another one has taken over, the others kill -9, and the former master comes back alone',
    mustSee: [failover, fact(WAITS_FOR_OTHERS), unconfirmed],
    async run(chaos) {
      const { master, replicas } = await chaos.roles();
      await chaos.kill(master);
      await chaos.failedOver(master);
      await chaos.savedMore(200, 30_000, chaos.shard);
      await chaos.kill(...replicas);
      // For responses on their way.
      await chaos.rest(1_000);
      const saved = chaos.saved(chaos.shard);
      await chaos.start(master);
      await chaos.rest(8_000);
      if (chaos.saved(chaos.shard) === saved) chaos.fact(WAITS_FOR_OTHERS);
      await chaos.start(...replicas);
    },
  },
  {
    name: 'all-kill',
    what: 'all Redis nodes kill -9 at once, restarted in random order',
    mustSee: [unconfirmed],
    async run(chaos) {
      await chaos.kill(...chaos.nodes);
      for (const node of chaos.dice.shuffle(chaos.nodes)) {
        await chaos.rest(chaos.dice.between(0, 1_500));
        await chaos.start(node);
      }
    },
  },
];

function pausedMaster(ms: number): Omit<Scenario, 'name'> {
  return {
    what: `master paused for ${ms / 1000} s (failure detection: 1 s), then it goes on`,
    mustSee: [failover, unconfirmed],
    async run(chaos) {
      const master = await chaos.master();
      chaos.pause(master);
      await chaos.rest(ms);
      // Wait for the failover before the node resumes.
      await chaos.failedOver(master);
      chaos.resume(master);
    },
  };
}

/** Has a replica promoted now. Returns the new master. */
export async function failOverByHand(chaos: Chaos): Promise<RedisNode> {
  const { master, replicas } = await chaos.roles();
  chaos.fault(`fail over from ${master.name} by hand`);
  await chaos.promote(replicas[0]);
  return chaos.failedOver(master);
}
