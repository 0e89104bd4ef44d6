// Faults of Redis, of instances and of the holding location, while a sender that never repeats posts webhooks.
import { cpSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../../stack/root.ts';
import { waitFor } from '../../stack/wait.ts';
import { metricOf } from '../faults/archive.ts';
import type { Chaos } from '../faults/chaos.ts';
import { fillDisk } from '../faults/full-disk.ts';
import { freezeAt, sentMore, startAlive, whileFull } from '../faults/holding.ts';
import { shardsOf } from '../system/servers.ts';
import { fact, failover, held, type Scenario } from './scenario.ts';

const SAVED_MEANWHILE = 'saves while the bucket hung';
const CUT_SHORT = 'uploads that were cut short';
const UNSYNCED_LOST = 'changes that a power cut took';
const LEFT_ALONE = 'foreign files that were reported and left alone';
const LIST_HELD = 'a held webhook with 10,000 events';
const SOURCE_GONE = 'held webhooks of a source that no instance knows';
/** The location of another installation, with its label and held webhooks. */
const FOREIGN = join(ROOT, 'test/released/held-format-1/place');

const OUTAGES: readonly Scenario[] = [
  {
    name: 'master-kill',
    what: 'master kill -9',
    mustSee: [held, failover],
    async run(chaos) {
      const master = await chaos.master();
      await chaos.kill(master);
      await chaos.failedOver(master);
      await chaos.savedMore(50);
    },
  },
  {
    name: 'redis-frozen',
    what: 'all of Redis frozen, for longer than a save waits; then each instance is restarted meanwhile',
    mustSee: [held],
    async run(chaos) {
      chaos.pause(...chaos.servers);
      await chaos.rest(13_000);
      for (const instance of chaos.instances) {
        chaos.fault(`restart ${instance.name}`);
        await instance.stop();
        await startAlive(chaos, instance);
      }
      await sentMore(chaos, 'held', 60);
    },
  },
  {
    name: 'redis-full',
    what: 'Redis full for 8 s',
    mustSee: [held],
    run: (chaos) => whileFull(chaos, () => chaos.rest(8_000)),
  },
  {
    name: 'shard-down',
    what: 'all nodes of one shard frozen for 15 s',
    needs: ['shards'],
    mustSee: [held],
    async run(chaos) {
      chaos.pause(...(shardsOf(chaos.stack.redis)[chaos.shard] ?? []));
      await chaos.rest(15_000);
    },
  },
];

const IN_FOLDER: readonly Scenario[] = [
  ...OUTAGES,
  {
    name: 'writer-kill',
    what: 'an instance killed, and one frozen for 6 s, before and after its file is in place',
    mustSee: [held],
    run: (chaos) =>
      whileFull(chaos, async () => {
        for (const point of ['file-written', 'file-renamed'] as const) {
          const killed = await freezeAt(chaos, point);
          await chaos.kill(killed);
          await startAlive(chaos, killed);
          const frozen = await freezeAt(chaos, point);
          await chaos.rest(6_000);
          chaos.resume(frozen);
        }
      }),
  },
  {
    name: 'power-cut',
    what: 'the machine of the instances and the place loses power, and all that was not synced',
    mustSee: [held, fact(UNSYNCED_LOST)],
    run: (chaos) =>
      whileFull(chaos, async () => {
        await freezeAt(chaos, 'file-renamed');
        await chaos.kill(...chaos.instances);
        const undone = chaos.holdingDisk.losePower();
        chaos.fault(`the place loses ${undone} changes`);
        if (undone > 0) chaos.fact(UNSYNCED_LOST);
      }),
  },
  {
    name: 'place-faults',
    what: 'while Redis is full, the place is unmounted, slow, and cuts uploads short',
    mustSee: [held, fact(CUT_SHORT)],
    run: (chaos) =>
      whileFull(chaos, async () => {
        const disk = chaos.holdingDisk;
        await untilRefused(chaos, 'unmounted', (isOn) => (isOn ? disk.unmount() : disk.mount()));
        await untilRefused(chaos, 'slow', (isOn) => (disk.signals.isSlow = isOn));
        await untilRefused(chaos, 'cutting uploads short', (isOn) => (disk.signals.cutsUploads = isOn));
        if (disk.signals.diskEvents.some(({ kind }) => kind === 'cut')) chaos.fact(CUT_SHORT);
      }),
  },
  {
    name: 'place-full',
    what: 'while Redis is full, the disk of the place is full, too',
    needs: ['namespace'],
    mustSee: [held],
    async run(chaos) {
      const filler = join(chaos.holdingDisk.path, 'filler');
      await whileFull(chaos, () => untilRefused(chaos, 'full', (isOn) => (isOn ? fillDisk(filler) : rmSync(filler))));
    },
  },
  {
    name: 'place-foreign',
    what: 'another installation writes its label and its webhooks into the place',
    mustSee: [held, fact(LEFT_ALONE)],
    async run(chaos) {
      const { path } = chaos.holdingDisk;
      const foreign = readdirSync(join(FOREIGN, 'held'));
      try {
        await whileFull(chaos, async () => {
          chaos.fault('the place gets a foreign label and foreign files');
          cpSync(join(FOREIGN, 'held'), join(path, 'held'), { recursive: true });
          // In one step, as an installation does it. A copy is empty for a moment, and an empty label adopts all files.
          cpSync(join(FOREIGN, 'holding.json'), join(path, 'label.new'));
          renameSync(join(path, 'label.new'), join(path, 'holding.json'));
          await sentMore(chaos, 'held');
        });
        const areLeft = async (): Promise<boolean> => {
          const problems = await Promise.all(chaos.instances.map((one) => metricOf(one, 'holding_problems')));
          return problems.every((count) => count > 0) && readdirSync(join(path, 'held')).join() === foreign.join();
        };
        await waitFor(areLeft, { timeoutMs: 60_000, everyMs: 200, what: 'not exactly the foreign files were left' });
        chaos.fact(LEFT_ALONE);
      } finally {
        for (const name of foreign) rmSync(join(path, 'held', name), { force: true });
      }
    },
  },
  {
    name: 'long-list',
    what: 'a held webhook has 10,000 events, and the source of others is removed before they are saved',
    mustSee: [held, fact(LIST_HELD), fact(SOURCE_GONE)],
    run: (chaos) =>
      whileFull(chaos, async () => {
        const outcomes = await Promise.all(Array.from({ length: 20 }, () => chaos.sender.send('removed')));
        chaos.removeSource('removed');
        for (const { name, url } of chaos.instances) {
          const isGone = async () => (await fetch(`${url}/v1/sources/removed`, { method: 'POST' })).status === 404;
          await waitFor(isGone, { timeoutMs: 30_000, everyMs: 200, what: `${name} did not forget the source` });
        }
        if (outcomes.some(({ kind }) => kind === 'held')) chaos.fact(SOURCE_GONE);
        if ((await chaos.sender.send('lists', 10_000)).kind === 'held') chaos.fact(LIST_HELD);
      }),
  },
];

const IN_BUCKET: readonly Scenario[] = [
  ...OUTAGES,
  {
    name: 'hangs',
    what: 'the bucket hangs, first while Redis is full, and then while it saves',
    mustSee: [held, fact(SAVED_MEANWHILE)],
    async run(chaos) {
      await whileFull(chaos, async () => {
        chaos.pause(chaos.holdingServer);
        await sentMore(chaos, 'failed');
      });
      await chaos.savedMore(100);
      chaos.fact(SAVED_MEANWHILE);
    },
  },
];

export const HOLDING = IN_FOLDER.map((one): Scenario => ({ ...one, name: `hold-${one.name}`, holds: 'folder' }));

export const HOLDING_IN_BUCKET = IN_BUCKET.map((one): Scenario => ({
  ...one,
  name: `hold-bucket-${one.name}`,
  holds: 'bucket',
}));

/** Keeps a fault of the location until webhooks are turned away, and then waits until they are held again. */
async function untilRefused(chaos: Chaos, what: string, turn: (isOn: boolean) => unknown): Promise<void> {
  chaos.fault(`the place is ${what}`);
  turn(true);
  try {
    await sentMore(chaos, 'failed');
  } finally {
    turn(false);
  }
  await sentMore(chaos, 'held');
}
