// Faults of instances: killed, paused, with stolen locks or a wrong clock.
import { readFileSync, statSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Instance } from '../../stack/instance.ts';
import { waitFor } from '../../stack/wait.ts';
import type { Chaos } from '../faults/chaos.ts';
import { LockThief, heldLocks } from '../faults/locks.ts';
import { fact, lostLock, type Scenario } from './scenario.ts';

/** Three times the lifetime of a lock. */
const PAUSED_MS = 4_500;

/** Recorded even if the scenario fails. */
export const LOCKS_STOLEN = 'locks that were stolen';
const SENT_ON = 'a request that nginx retried at another instance';
const LOCK_OUTLASTED = 'a paused instance that held a lock past its lifetime';
const CLOCK_OFF = 'an instance with a wrong clock';

export const INSTANCES: readonly Scenario[] = [
  {
    name: 'instance-kill',
    what: 'an instance kill -9 in the middle of saves, six times',
    unnoticed: true,
    mustSee: [fact(SENT_ON)],
    async run(chaos) {
      const from = statSync(chaos.stack.nginx.logPath).size;
      for (let i = 0; i < 6; i++) {
        const instance = chaos.dice.pick(chaos.instances);
        await chaos.rest(chaos.dice.between(0, 300));
        await chaos.kill(instance);
        await chaos.savedMore(50);
        await chaos.start(instance);
        await instance.ready();
      }
      // A request that nginx sent to two instances: "127.0.2.1:3000, 127.0.2.2:3000".
      const log = readFileSync(chaos.stack.nginx.logPath).subarray(from).toString();
      if (/"upstream":"[^",]+, /.test(log)) chaos.fact(SENT_ON);
    },
  },
  {
    name: 'instance-pause',
    what: 'an instance paused while it holds locks, for three times their lifetime',
    mustSee: [fact(LOCK_OUTLASTED)],
    async run(chaos) {
      const instance = chaos.dice.pick(chaos.instances);
      await freezeWithLocks(chaos, instance);
      await chaos.rest(PAUSED_MS);
      chaos.resume(instance);
    },
  },
  {
    name: 'lock-stolen',
    what: 'locks are stolen between lock and commit',
    mustSee: [lostLock],
    async run(chaos) {
      const master = await chaos.master();
      chaos.fault('steal locks for 6 s, SCRIPT FLUSH ten times a second');
      await using thief = await LockThief.at(master);
      const untilMs = performance.now() + 6_000;
      while (performance.now() < untilMs) {
        // A missing script leaves the thief more time between lock and commit.
        await chaos.ask(master, 'SCRIPT', 'FLUSH', 'SYNC');
        await chaos.rest(100);
      }
      chaos.say(`${thief.stolen} locks stolen`);
      if (thief.stolen > 0) chaos.fact(LOCKS_STOLEN);
    },
  },
  {
    name: 'instance-clock',
    what: 'the clocks of two instances an hour ahead and an hour behind, and jumping',
    unnoticed: true,
    mustSee: [fact(CLOCK_OFF)],
    async run(chaos) {
      const [ahead, behind] = chaos.dice.shuffle(chaos.instances) as [Instance, Instance];
      chaos.shiftClock(ahead, 3_600_000);
      chaos.shiftClock(behind, -3_600_000);
      await chaos.savedMore(200);
      await waitFor(() => isOff(ahead) && isOff(behind), { timeoutMs: 10_000, what: 'no clock was off' });
      chaos.fact(CLOCK_OFF);
      for (const offsetMs of [60_000, -60_000, -3_600_000, 3_600_000, 0]) {
        chaos.shiftClock(ahead, offsetMs);
        chaos.shiftClock(behind, -offsetMs);
        await chaos.rest(1_000);
      }
    },
  },
];

/** Pauses the instance while it holds locks. Repeats this if it had none at that time. */
async function freezeWithLocks(chaos: Chaos, instance: Instance): Promise<void> {
  const master = await chaos.master();
  for (let tries = 0; tries < 30; tries++) {
    chaos.pause(instance);
    // Other locks last for milliseconds. One that is seen twice belongs to the paused instance.
    await sleep(100);
    const first = await heldLocks(master);
    await sleep(200);
    const second = await heldLocks(master);
    if (second.some((lock) => first.includes(lock))) {
      chaos.fact(LOCK_OUTLASTED);
      return;
    }
    chaos.resume(instance);
    await sleep(chaos.dice.between(20, 120));
  }
}

/** Whether the times in its log differ from ours by more than half an hour. */
function isOff(instance: Instance): boolean {
  const time = /"time":"?([^",]+)/.exec(instance.lastLogLines(1)[0] ?? '')?.[1] ?? '';
  const loggedAtMs = /^\d+$/.test(time) ? Number(time) : Date.parse(time);
  return Math.abs(loggedAtMs - Date.now()) > 1_800_000;
}
