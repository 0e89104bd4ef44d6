// Silent servers with open connections are detected in time.
import { setTimeout } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { connectToListen, leave } from '../../src/redis/connection/connect.ts';
import { waitFor } from '../../stack/wait.ts';
import { accessTo, command, confirmed, openTestStore } from '../support/open-store.ts';
import { ownSentinelDeployment, pauseAll, resumeAll } from '../support/own-redis.ts';
import { RedisServer } from '../support/redis-server.ts';

/** A failover takes 2 to 5 s. A later detection would prolong it. */
const NOTICED_WITHIN_MS = 2_500;
const NAP_MS = 20;

/**
 * Polls until it is noticed. The limit is a number of polls, not a time: when the machine is busy, both the polls and the
 * connections under test are late.
 */
async function expectNoticed(isNoticed: () => boolean | Promise<boolean>, what: string): Promise<void> {
  for (let naps = 0; !(await isNoticed()); naps++) {
    if (naps * NAP_MS > NOTICED_WITHIN_MS) throw new Error(`${what} within ${NOTICED_WITHIN_MS} ms`);
    await setTimeout(NAP_MS);
  }
}

const eventually = { timeout: 20_000, interval: NAP_MS };

test('a Sentinel that is paused, the first in the list', async () => {
  await using own = await ownSentinelDeployment({ downAfterMs: 60_000 });
  await using store = await openTestStore({ access: accessTo(own.sentinels) });
  const [first] = own.sentinelNodes;
  await pauseAll(first!);
  await expectNoticed(() => store.seen.includes('down sentinel'), 'the Sentinel was not left');
  expect(await confirmed(store, [command('one Sentinel is paused')])).toHaveLength(1);
  await resumeAll(first!);
});

test('a subscriber of a paused Redis resubscribes without an unhandled rejection', async () => {
  await using redis = await RedisServer.started();
  const listener = connectToListen({ target: { kind: 'standalone', url: redis.url } });
  let subscribed = 0;
  const rejected: unknown[] = [];
  const note = (reason: unknown) => rejected.push(reason);
  process.on('unhandledRejection', note);
  listener.on('ready', () => {
    listener.subscribe('any').then(
      () => subscribed++,
      () => {},
    );
  });
  await expect.poll(() => subscribed, eventually).toBe(1);
  redis.pause();
  await expect.poll(() => listener.status, eventually).not.toBe('ready');
  redis.resume();
  await expect.poll(() => subscribed, eventually).toBeGreaterThan(1);
  process.off('unhandledRejection', note);
  await leave([listener], 1_000);
  expect(rejected).toEqual([]);
});

test('a master that is paused', async () => {
  // Long enough to prevent a failover, which would close the connections.
  await using own = await ownSentinelDeployment({ downAfterMs: 60_000 });
  await using store = await openTestStore({
    access: accessTo(own.sentinels),
    ackTimeoutMs: 1_000,
    deadlineMs: 1_000,
  });
  const master = await own.masterNode();
  // One of each is running when it happens, or sent a moment later. After a second the view is too old for commits.
  let isOver = false;
  const again = (ask: () => Promise<unknown>) =>
    waitFor(async () => (await ask(), isOver), { timeoutMs: 60_000, everyMs: 10, what: 'the test did not end' });
  const busy = Promise.all([
    again(() => store.saves.commit([command('into the void')])),
    // Uses the connection of commits, and begins with a read, which needs no view.
    again(() => store.erasure.erase({ ms: 1, seq: 1, partition: 0 }).catch(() => {})),
    again(() => store.ping()),
  ]);
  await pauseAll(master);
  const downs = ['down commit', 'down command', 'down watch'];
  await expectNoticed(() => downs.every((down) => store.seen.includes(down)), 'the master was not left');
  isOver = true;
  await busy;
  await resumeAll(master);
});
