// The save queue and the save script, without the locks, which the simulation of saves has.
import { setTimeout as sleep } from 'node:timers/promises';
import type { FileStore } from '../../../src/lib/object-store/file-store.ts';
import type { Clock, SaveStore, SaveResult } from '../../../src/model/ports.ts';
import { SaveQueue } from '../../../src/features/items/save-queue.ts';
import type { Submit } from '../../../src/model/save.ts';
import { ConfirmedScript } from '../../../src/redis/confirm/confirmed-script.ts';
import { partitionOf } from '../../../src/redis/data/keys.ts';
import { ArchivedOriginals } from '../../../src/features/archive/redis/archived-originals.ts';
import { openArchive } from '../../../src/features/archive/redis/open-archive.ts';
import {
  decisionIn,
  SAVE_SCRIPT,
  saveCall,
  type SaveReply,
} from '../../../src/features/items/redis/save/save-script.ts';
import { type Actor, UNOBSERVED } from '../actor.ts';

const CLOCK: Clock = { nowMs: () => performance.now(), delay: (ms) => sleep(ms), afterArrivals: queueMicrotask };
const UNKNOWN: SaveResult = { kind: 'unknown', failure: 'store-unavailable', detail: 'not confirmed' };

export function openSaves({ shards, redis }: Actor, files: FileStore): Submit {
  const script = new ConfirmedScript(SAVE_SCRIPT, UNOBSERVED);
  const store: SaveStore = {
    shardOf: () => 'all',
    async commit(commands, overtaking) {
      await overtaking;
      redis.set('lock', 'ours').catch(() => {});
      const locked = commands.map((command) => ({
        command,
        packed: command.item.content.text,
        lockKey: 'lock',
        lockValue: 'ours',
      }));
      const result = await script.run(shards.shardOf(0).commits, saveCall(locked, shards));
      return commands.map((command, i) => {
        if (result.kind !== 'confirmed') return UNKNOWN;
        const reply = (result.reply as SaveReply[])[i] as SaveReply;
        const decision = decisionIn(reply, command, partitionOf(shards.keyspace, command.identity));
        return decision.kind === 'unlocked' || decision.kind === 'moved' ? UNKNOWN : decision;
      });
    },
  };
  const saves = new ArchivedOriginals(store, shards, openArchive(shards, files, UNOBSERVED).archivedItems);
  const queue = new SaveQueue(
    {
      store: { saves, reserveKey: null, answerCounter: UNOBSERVED, checks: { savesForbiddenBy: null } },
      clock: CLOCK,
      observer: UNOBSERVED,
      random: Math.random,
    },
    { maxPendingSaves: 10_000, maxBusyMs: 0 },
  );
  return (request, waiter) => queue.submit(request, waiter);
}
