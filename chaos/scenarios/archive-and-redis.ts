// Faults of Redis and of whole machines, while contents leave Redis and items are erased.
import type { RedisNode } from '../../stack/redis-node.ts';
import { SentinelDeployment } from '../../stack/sentinel-deployment.ts';
import { savedAt } from '../faults/counts.ts';
import { freezeAt, hasDiverged, metricOf, trimmedMore } from '../faults/archive.ts';
import { type Chaos, PACKETS_LOST } from '../faults/chaos.ts';
import { noteLogSize } from '../faults/power.ts';
import type { Point } from '../system/archiver/signals.ts';
import { BeyondRepair, fact, failover, type Scenario, twoFailovers, unconfirmed } from './scenario.ts';

export const BROUGHT_BACK = 'items that the failover removed came back from the archive';
export const DIVERGED = 'the archive has other items than Redis, so the service stays down';
const ONLY_ON_MASTER = 'items that only the master had';
const UNSYNCED_LOST = 'files that a power cut took';
const CAUGHT_UP = 'a Redis that got items from the archive';
export const EMPTY = 'nodes without any item';
/** After all nodes of a cluster were down, its masters wait for half a minute. */
const RETURN_TIMEOUT_MS = 180_000;

export const ARCHIVE_AND_REDIS: readonly Scenario[] = [
  {
    name: 'archive-master-kill',
    what: 'master kill -9 while an archiver is about to seal, to trim and to delete; it goes on after the failover',
    trims: true,
    mustSee: [twoFailovers, unconfirmed],
    async run(chaos) {
      for (const point of ['segment-written', 'before-trim', 'before-removal'] as const) {
        const master = await chaos.master();
        const frozen = await freezeAt(chaos, point);
        await chaos.kill(master);
        await chaos.failedOver(master);
        chaos.resume(frozen);
        await chaos.start(master);
        await chaos.settled();
      }
    },
  },
  {
    name: 'archive-unconfirmed',
    what: 'the master is cut off, but archivers and an instance reach it, and see items that the failover removes',
    trims: true,
    needs: ['namespace'],
    direct: true,
    mustSee: [fact(PACKETS_LOST), fact(ONLY_ON_MASTER), failover],
    async run(chaos) {
      const { master, replicas } = await chaos.roles();
      const restoredBefore = await restoredItems(chaos);
      const side = [master, ...chaos.stack.archivers, ...chaos.instances.slice(0, 1)];
      const others = [...chaos.servers, ...chaos.keepers].filter((one) => one !== master);
      const noteUnconfirmed = async (): Promise<void> => {
        const [onReplica, onMaster] = [await savedAt(replicas[0]), await savedAt(master)];
        if (onMaster > onReplica) chaos.fact(ONLY_ON_MASTER);
      };
      if (chaos.shards.length > 1) {
        // Two seconds after it has lost the other masters, it answers no more. That is too soon for a save and an archiver.
        await chaos.network.cut([master], [...replicas, ...chaos.keepers]);
        await chaos.rest(5_000);
        await noteUnconfirmed();
        // Clients reach both sides. Archivers that wait for other shards would read this one too late.
        await chaos.cut([master], others, 6_000);
      } else {
        await Promise.all([chaos.cutOff(side, 6_000), chaos.rest(900).then(noteUnconfirmed)]);
      }
      await chaos.failedOver(master);
      // An archiver catches up before it trims again. That mostly repairs the damage, so the stored data would not show it.
      await trimmedMore(chaos, 12, () => hasDiverged(chaos));
      if (hasDiverged(chaos)) throw new BeyondRepair(DIVERGED);
      const restored = (await restoredItems(chaos)) - restoredBefore;
      if (restored > 0) chaos.wrongs.push(`${restored} ${BROUGHT_BACK}`);
    },
  },
  {
    name: 'archive-power-cut',
    what: 'the machine of the archive loses power at five points, and all that was not synced; twice it also has the master',
    trims: true,
    mustSee: [fact(UNSYNCED_LOST), twoFailovers],
    async run(chaos) {
      await cutPowerAt(chaos, 'file-written');
      await cutPowerAt(chaos, 'sealed', [await chaos.master()]);
      await cutPowerAt(chaos, 'file-renamed');
      await cutPowerAt(chaos, 'before-trim', [await chaos.master()]);
      await cutPowerAt(chaos, 'before-removal');
    },
  },
  {
    name: 'archive-older-redis',
    what: 'all Redis nodes go back by some seconds, as after a restore, and catch up from the archive',
    trims: true,
    mustSee: [fact(CAUGHT_UP)],
    async run(chaos) {
      const cutLogs = chaos.nodes.map(noteLogSize);
      await chaos.savedMore(300);
      await trimmedMore(chaos, 12);
      await stopService(chaos);
      await chaos.kill(...chaos.nodes);
      chaos.fault(`the logs lose ${cutLogs.map((cutLog) => cutLog()).join(', ')} bytes`);
      await chaos.start(...chaos.nodes);
      await startService(chaos);
      if ((await restoredItems(chaos)) > 0) chaos.fact(CAUGHT_UP);
    },
  },
  {
    name: 'archive-rebuild',
    what: 'all Redis nodes and Sentinels lose their disks, and the archive alone fills them; an archiver is killed meanwhile',
    trims: true,
    mustSee: [fact(EMPTY)],
    async run(chaos) {
      await chaos.savedMore(300);
      await loseRedis(chaos);
      const frozen = freezeAt(chaos, 'file-renamed');
      await chaos.start(...chaos.stack.archivers);
      await chaos.kill(await frozen);
      await startService(chaos);
    },
  },
];

/** Only for the red control, whose archive does not survive the first power cut. */
export const ONE_POWER_CUT: Scenario = {
  name: 'archive-one-power-cut',
  what: 'the machine of the archive loses power once',
  trims: true,
  mustSee: [fact(UNSYNCED_LOST)],
  async run(chaos) {
    // The label and the first files count as being on disk.
    chaos.archive.signals.reset();
    await trimmedMore(chaos, 24);
    await cutPowerAt(chaos, 'before-trim');
  },
};

/** Cuts the power of the machine with the archivers, their disk and these masters, and starts it again. */
async function cutPowerAt(chaos: Chaos, point: Point, masters: readonly RedisNode[] = []): Promise<void> {
  const { archivers } = chaos.stack;
  const cutLogs = masters.map(noteLogSize);
  await trimmedMore(chaos);
  await freezeAt(chaos, point);
  await chaos.kill(...archivers, ...masters);
  const undone = chaos.archive.losePower();
  chaos.fault(`the archive loses ${undone} changes`);
  if (undone > 0) chaos.fact(UNSYNCED_LOST);
  for (const cutLog of cutLogs) chaos.fault(`the master loses ${cutLog()} bytes of its log`);
  await chaos.start(...archivers, ...masters);
  for (const master of masters) await chaos.failedOver(master);
  await chaos.settled();
}

/** Afterwards the archive has all that was acknowledged. A sudden loss of Redis would cost the items since the last journal file. */
async function stopService(chaos: Chaos): Promise<void> {
  chaos.fault('stop the instances, then the archivers');
  for (const parts of [chaos.instances, chaos.stack.archivers]) await Promise.all(parts.map((part) => part.stop()));
}

/** Stops the service, and starts all nodes and Sentinels again without their files. */
export async function loseRedis(chaos: Chaos): Promise<void> {
  await stopService(chaos);
  await chaos.kill(...chaos.servers, ...chaos.keepers);
  for (const node of chaos.servers) chaos.loseDisk(node);
  const sentinelsFirst = chaos.stack.redis instanceof SentinelDeployment ? chaos.servers.toReversed() : chaos.servers;
  await chaos.start(...sentinelsFirst, ...chaos.keepers);
  await Promise.all(chaos.nodes.map((node) => node.ready()));
  if ((await Promise.all(chaos.nodes.map(savedAt))).every((saved) => saved === 0)) chaos.fact(EMPTY);
}

/** Clients go on posting, so an instance that saves before Redis has caught up doubles items. */
export async function startService(chaos: Chaos): Promise<void> {
  await chaos.start(...chaos.instances, ...chaos.stack.archivers);
  for (const shard of chaos.shards) await chaos.savedMore(50, RETURN_TIMEOUT_MS, shard);
}

async function restoredItems({ stack }: Chaos): Promise<number> {
  const counts = await Promise.all(stack.archivers.map((one) => metricOf(one, 'archive_restored_items_total')));
  return counts.reduce((sum, count) => sum + count, 0);
}
