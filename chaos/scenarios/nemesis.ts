// Random faults in sequence, without recovery in between.
import type { Part } from '../../stack/part.ts';
import type { Chaos } from '../faults/chaos.ts';
import type { Host } from '../system/network.ts';
import { type Scenario, unconfirmed } from './scenario.ts';

const TROUBLE_MS = 60_000;

type Trouble = (chaos: Chaos, ms: number) => Promise<void>;

const PAUSE_OR_KILL: readonly Trouble[] = [
  (chaos, ms) => pauseFor(chaos, chaos.dice.pick(chaos.servers), ms),
  (chaos, ms) => pauseFor(chaos, chaos.dice.pick(chaos.instances), ms),
  (chaos, ms) => killFor(chaos, chaos.dice.pick(chaos.servers), ms),
  (chaos, ms) => killFor(chaos, chaos.dice.pick(chaos.instances), ms),
  async (chaos, ms) => killFor(chaos, await chaos.anyMaster(), ms),
  async (chaos, ms) => pauseFor(chaos, await chaos.anyMaster(), ms),
  async (chaos) => {
    const [replica] = (await chaos.roles()).replicas;
    chaos.fault('start a planned failover');
    // Rejected during another failover.
    await chaos.promote(replica).catch(() => {});
  },
  async (chaos) => {
    chaos.fault('SCRIPT FLUSH at every node');
    await Promise.allSettled(chaos.nodes.map((node) => chaos.ask(node, 'SCRIPT', 'FLUSH')));
  },
];

const CUT: readonly Trouble[] = [
  (chaos, ms) => chaos.cutOff([chaos.dice.pick(chaos.servers)], ms),
  async (chaos, ms) => chaos.cutOff([await chaos.anyMaster()], ms),
  async (chaos, ms) => chaos.cut(await chaos.electors(), [await chaos.master()], ms),
  async (chaos, ms) => {
    const hosts = chaos.dice.shuffle(chaos.hosts);
    const half = Math.ceil(hosts.length / 2);
    await chaos.cut(hosts.slice(0, half), hosts.slice(half), ms);
  },
  async (chaos, ms) => {
    const [from, to] = chaos.dice.shuffle(chaos.hosts) as [Host, Host];
    chaos.fault(`nothing from ${from.host} reaches ${to.host}`);
    await chaos.network.cutOneWay([from], [to]);
    await chaos.rest(ms);
    await chaos.heal();
  },
];

const OF_THE_ARCHIVE: readonly Trouble[] = [
  (chaos, ms) => pauseFor(chaos, chaos.dice.pick(chaos.stack.archivers), ms),
  (chaos, ms) => killFor(chaos, chaos.dice.pick(chaos.stack.archivers), ms),
  async (chaos, ms) => {
    chaos.fault('cut every third upload short');
    chaos.archive.signals.cutsUploads = true;
    await chaos.rest(ms);
    chaos.archive.signals.cutsUploads = false;
  },
  async (chaos) => {
    await chaos.kill(...chaos.stack.archivers);
    chaos.fault(`the archive loses power, and ${chaos.archive.losePower()} changes`);
    await chaos.start(...chaos.stack.archivers);
  },
];

/** The random mix, with network cuts if possible. */
export function nemesis(canCut: boolean, more: readonly Trouble[] = []): Scenario {
  const troubles = [...PAUSE_OR_KILL, ...(canCut ? CUT : []), ...more];
  return {
    name: 'random-mix',
    what: `random faults one after the other for ${TROUBLE_MS / 1000} s`,
    direct: true,
    mustSee: [unconfirmed],
    async run(chaos) {
      const endMs = performance.now() + TROUBLE_MS;
      while (performance.now() < endMs) {
        await chaos.dice.pick(troubles)(chaos, Math.round(chaos.dice.between(300, 4_000)));
        await chaos.rest(chaos.dice.between(500, 4_000));
      }
    },
  };
}

/** The same while contents leave Redis. About half of the faults are those of the archive. */
export function archiveNemesis(canCut: boolean): Scenario {
  const mix = nemesis(canCut, [...OF_THE_ARCHIVE, ...OF_THE_ARCHIVE, ...OF_THE_ARCHIVE]);
  return { ...mix, name: 'archive-random-mix', what: `${mix.what}, also of archivers and their disk`, trims: true };
}

async function pauseFor(chaos: Chaos, part: Part, ms: number): Promise<void> {
  chaos.pause(part);
  await chaos.rest(ms);
  chaos.resume(part);
}

async function killFor(chaos: Chaos, part: Part, ms: number): Promise<void> {
  await chaos.kill(part);
  await chaos.rest(ms);
  await chaos.start(part);
}
