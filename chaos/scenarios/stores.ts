// Faults of a running Redis: out of memory, disk full, loading, busy, paused, without scripts or replicas.
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import type { RedisNode } from '../../stack/redis-node.ts';
import { waitFor } from '../../stack/wait.ts';
import type { Chaos } from '../faults/chaos.ts';
import { fillDisk } from '../faults/full-disk.ts';
import { failOverByHand } from './masters.ts';
import { fact, failover, reason, type Scenario, unconfirmed } from './scenario.ts';

const LOADED_AGAIN = 'a script that had to be loaded again';
const LOADING = 'a master that answered LOADING';
const BUSY = 'a master that answered BUSY';
const DISK_FULL = 'a full disk';
const NO_REPLICAS = 'writes that the master rejected with NOREPLICAS';
/** About as many commands as an item has in the append-only file. */
const COMMANDS_PER_SAVE = 6;
/** The real duration of a sleep of one microsecond. */
const SHORTEST_SLEEP = 60;

export const STORES: readonly Scenario[] = [
  {
    name: 'script-flush',
    what: 'the script cache flushed repeatedly, then a failover',
    mustSee: [fact(LOADED_AGAIN), failover],
    async run(chaos) {
      const master = await chaos.master();
      const loads = async (): Promise<number> =>
        Number(
          /^cmdstat_script\|load:calls=(\d+)/m.exec(String(await chaos.ask(master, 'INFO', 'commandstats')))?.[1] ?? 0,
        );
      const before = await loads();
      chaos.fault('SCRIPT FLUSH, 100 times');
      for (let i = 0; i < 100; i++) {
        await Promise.all(chaos.nodes.map((node) => chaos.ask(node, 'SCRIPT', 'FLUSH', 'SYNC')));
        await chaos.rest(chaos.dice.between(0, 60));
      }
      if ((await loads()) > before + 5) chaos.fact(LOADED_AGAIN);
      await failOverByHand(chaos);
    },
  },
  {
    name: 'out-of-memory',
    what: 'maxmemory of the master below its data, for 4 s',
    mustSee: [reason('oom')],
    run: (chaos) => withSetting(chaos, 'maxmemory', '1mb', 4_000),
  },
  {
    name: 'disk-full',
    what: 'the disk under the master’s append-only file full, for 8 s',
    needs: ['namespace'],
    mustSee: [fact(DISK_FULL), failover],
    async run(chaos) {
      const master = await chaos.master();
      const filler = join(master.dir, 'filler');
      chaos.fault(`fill the disk of ${master.name}`);
      // Redis ends if it cannot sync a write.
      chaos.expectEnd(master);
      try {
        fillDisk(filler);
        chaos.fact(DISK_FULL);
        await chaos.rest(8_000);
      } finally {
        rmSync(filler, { force: true });
      }
    },
  },
  {
    name: 'no-replicas',
    what: 'the master rejects writes without enough replicas (min-replicas-to-write), for 3 s',
    // The lock request fails first, so there is no commit.
    mustSee: [fact(NO_REPLICAS)],
    async run(chaos) {
      const master = await chaos.master();
      const before = await refusals(chaos, master);
      await withSetting(chaos, 'min-replicas-to-write', '3', 3_000);
      if ((await refusals(chaos, master)) > before) chaos.fact(NO_REPLICAS);
    },
  },
  {
    name: 'loading',
    what: 'the master loads its append-only file for some seconds',
    mustSee: [fact(LOADING)],
    async run(chaos) {
      // Redis responds only after every 1,024 commands that it has loaded.
      await chaos.savedMore(1_000, 180_000, chaos.shard);
      const master = await chaos.master();
      const commands = Math.max(1, Number(await chaos.ask(master, 'DBSIZE')) * COMMANDS_PER_SAVE);
      await chaos.ask(master, 'CONFIG', 'SET', 'loading-process-events-interval-bytes', '1024');
      await chaos.ask(master, 'CONFIG', 'SET', 'key-load-delay', `${delayFor(commands)}`);
      chaos.fault(`${master.name} loads its data anew`);
      await noticeAnswer(chaos, master, 'LOADING', LOADING, chaos.ask(master, 'DEBUG', 'LOADAOF'));
      const isLoaded = async (): Promise<boolean> =>
        /^loading:0/m.test(String(await chaos.ask(master, 'INFO', 'persistence')));
      await waitFor(isLoaded, { timeoutMs: 60_000, what: `${master.name} did not finish loading` });
      await chaos.ask(master, 'CONFIG', 'SET', 'key-load-delay', '0');
    },
  },
  {
    name: 'busy',
    what: 'a script blocks the master for 2.5 s, twice',
    mustSee: [fact(BUSY), unconfirmed],
    async run(chaos) {
      for (let i = 0; i < 2; i++) {
        const master = await chaos.master();
        chaos.fault(`${master.name} is busy for 2.5 s`);
        const loop = `local t = redis.call("TIME")[1] + 3 while redis.call('TIME')[1] + 0 < t do end return 1`;
        await noticeAnswer(chaos, master, 'BUSY', BUSY, chaos.ask(master, 'EVAL', loop, '0'));
        await chaos.rest(3_000);
      }
    },
  },
  {
    name: 'client-pause',
    what: 'the master delays all writes for 5 s (CLIENT PAUSE)',
    mustSee: [unconfirmed],
    async run(chaos) {
      const master = await chaos.master();
      chaos.fault(`CLIENT PAUSE at ${master.name}`);
      await chaos.ask(master, 'CLIENT', 'PAUSE', '5000', 'WRITE');
      await chaos.rest(5_000);
    },
  },
];

/** Asks the node until the fault ends. The command has no key, so a Redis Cluster does not redirect it. */
async function noticeAnswer(
  chaos: Chaos,
  node: RedisNode,
  answer: string,
  what: string,
  fault: Promise<unknown>,
): Promise<void> {
  const over = fault.then(
    () => true,
    () => true,
  );
  while (!(await Promise.race([over, chaos.rest(100)]))) {
    if (String(await chaos.ask(node, 'DBSIZE').catch(String)).includes(answer)) chaos.fact(what);
  }
}

/** For about 3 s in total: microseconds of sleep per command, or if negative, the number of commands per sleep. */
function delayFor(commands: number): number {
  const microseconds = 3_000_000 / commands;
  return microseconds > SHORTEST_SLEEP
    ? Math.round(microseconds - SHORTEST_SLEEP + 1)
    : -Math.ceil(SHORTEST_SLEEP / microseconds);
}

async function withSetting(chaos: Chaos, name: string, value: string, ms: number): Promise<void> {
  const master: RedisNode = await chaos.master();
  const [, before] = (await chaos.ask(master, 'CONFIG', 'GET', name)) as [string, string];
  chaos.fault(`${name} ${value} at ${master.name}`);
  await chaos.ask(master, 'CONFIG', 'SET', name, value);
  await chaos.rest(ms);
  await chaos.ask(master, 'CONFIG', 'SET', name, before);
}

/** The number of NOREPLICAS errors of the node. */
async function refusals(chaos: Chaos, node: RedisNode): Promise<number> {
  const stats = String(await chaos.ask(node, 'INFO', 'errorstats'));
  return Number(/^errorstat_NOREPLICAS:count=(\d+)/m.exec(stats)?.[1] ?? 0);
}
