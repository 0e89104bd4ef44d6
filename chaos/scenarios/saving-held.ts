// Faults while held webhooks are saved.
import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { RedisNode } from '../../stack/redis-node.ts';
import { waitFor } from '../../stack/wait.ts';
import { readPages } from '../check/read-api.ts';
import { metricOf } from '../faults/archive.ts';
import type { Chaos } from '../faults/chaos.ts';
import { freezeSavingHeld, startAlive } from '../faults/holding.ts';
import { erase } from '../load/eraser.ts';
import { fact, failover, held, type Scenario } from './scenario.ts';

const ERASED = 'erased items whose files were still there';
const NOT_OURS = 'files that waited while Redis was empty';
/** Longer than the lock for saving held webhooks lasts. */
const FROZEN_MS = 6_000;
const RETURN_TIMEOUT_MS = 180_000;

export const SAVING_HELD: readonly Scenario[] = [
  {
    name: 'hand-in-kill',
    what: 'the instance that saves held webhooks is killed before and after it deletes a file, and frozen for 6 s before',
    holds: 'folder',
    mustSee: [held],
    async run(chaos) {
      for (const point of ['before-unlink', 'after-unlink'] as const) {
        const killed = await freezeSavingHeld(chaos, point);
        await chaos.kill(killed);
        await startAlive(chaos, killed);
      }
      await freezeSavingHeld(chaos, 'before-unlink');
      await chaos.rest(FROZEN_MS);
    },
  },
  {
    name: 'hand-in-failover',
    what: 'master kill -9 while held webhooks are saved',
    holds: 'folder',
    mustSee: [held, failover],
    async run(chaos) {
      const frozen = await freezeSavingHeld(chaos, 'before-unlink');
      const master = await chaos.master();
      await chaos.kill(master);
      chaos.resume(frozen);
      await chaos.failedOver(master);
    },
  },
  {
    name: 'hand-in-erasure',
    what: 'items are erased between their save and the deletion of their file, which is then saved again',
    holds: 'folder',
    // Its files would keep the erased items for hours.
    lacksArchive: true,
    mustSee: [held, fact(ERASED)],
    async run(chaos) {
      const { sender, stack } = chaos;
      const killed = await freezeSavingHeld(chaos, 'before-unlink');
      // Keeps the other instances from the files.
      chaos.holdingDisk.unmount();
      await chaos.kill(killed);
      const saved = (await readPages(stack.url, 'asc')).filter(({ content }) => sender.held.has(content));
      chaos.fault(`erase ${saved.length} items`);
      const giveUpAtMs = performance.now() + RETURN_TIMEOUT_MS;
      for (const { id, content } of saved) {
        sender.journal.erasedHeld.add(content);
        await erase(stack.url, id, sender.journal, () => performance.now() < giveUpAtMs);
        chaos.fact(ERASED);
      }
    },
  },
  {
    name: 'hand-in-empty-redis',
    what: 'Redis loses all data while held webhooks are saved, and is restored from a backup while the instances run',
    holds: 'folder',
    // It would fill Redis before the restore.
    lacksArchive: true,
    needs: ['sentinels'],
    mustSee: [held, fact(NOT_OURS)],
    async run(chaos) {
      const backupOf = ({ name }: RedisNode): string => join(chaos.dir, 'backups', name);
      // A restore would lose what clients saved after the backup.
      const frozen = await freezeSavingHeld(chaos, 'before-unlink', () => chaos.kill(chaos.stack.nginx));
      chaos.pause(...chaos.instances);
      await restartRedis(chaos, (node) => {
        cpSync(node.dir, backupOf(node), { recursive: true });
        chaos.loseDisk(node);
      });
      try {
        await chaos.settled();
        chaos.resume(...chaos.instances);
        const isReported = async (): Promise<boolean> => (await metricOf(frozen, 'holding_problems')) > 0;
        await waitFor(isReported, { timeoutMs: 60_000, everyMs: 200, what: 'no problem was reported' });
        chaos.fact(NOT_OURS);
      } finally {
        await restartRedis(chaos, (node) => {
          chaos.loseDisk(node);
          cpSync(backupOf(node), node.dir, { recursive: true });
        });
      }
      await chaos.start(chaos.stack.nginx);
      await chaos.savedMore(50, RETURN_TIMEOUT_MS);
      // As docs/backup.md says: what was held during the restore belongs to the empty Redis.
      writeFileSync(join(chaos.holdingDisk.path, 'holding.json'), '');
    },
  },
];

/** Changes the files of each node and Sentinel while all are down. */
async function restartRedis(chaos: Chaos, change: (node: RedisNode) => void): Promise<void> {
  await chaos.kill(...chaos.servers, ...chaos.keepers);
  for (const node of chaos.servers) change(node);
  await chaos.start(...chaos.sentinels, ...chaos.nodes, ...chaos.keepers);
}
