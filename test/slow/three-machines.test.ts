// One set on three machines. Each machine fails once under load, and no acknowledged item is lost.
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { waitFor } from '../../stack/wait.ts';
import {
  canMakeMachines,
  type Machine,
  MACHINES,
  makeMachines,
  PAUSE_MS,
  savedMore,
} from '../support/three-machines.ts';

let set: Awaited<ReturnType<typeof makeMachines>>;

const start = (n: Machine) => set.start(n, `redis-${n}`, `sentinel-${n}`);
const master = async (): Promise<Machine> =>
  Number(/redis-(\d):6379 is master/.exec(await set.settled(1))?.[1]) as Machine;
const other = (n: Machine): Machine => (n === 1 ? 2 : 1);

describe.skipIf(!canMakeMachines())('one deployment on three machines (needs root and a Docker engine)', () => {
  beforeAll(async () => {
    set = await makeMachines(1);
  });
  afterAll(() => set.down());

  test('two of them are enough to start, and the third can join later', async () => {
    await Promise.all([start(3), start(1)]);
    await saveFor(1_000);
    await start(2);
    expect(await set.settled(2)).toMatch(/redis-1:6379 is master, and in sync with it: redis-2:6379 redis-3:6379/);
  });

  test.each(MACHINES)('machine %i is lost under load, with the master, and comes back', async (lost) => {
    await moveMaster(lost);
    const load = set.startLoad();
    expect(await set.pauseAfter(`machine ${lost} lost`, load, () => set.crash(lost))).toBeLessThan(PAUSE_MS);
    await set.boot(lost);
    await set.settled(other(lost));
    await load.stop();
  });

  test('the machine of the master is cut off under load, and comes back', async () => {
    const cut = await master();
    const load = set.startLoad();
    expect(await set.pauseAfter('cut off', load, () => set.cut(cut))).toBeLessThan(PAUSE_MS);
    await set.heal(cut);
    await load.stop();
    expect(await master()).not.toBe(cut);
  });

  test('every acknowledged item is on every machine once, in the archive, and was pushed', async () => {
    expect(await set.findings()).toEqual([]);
  });

  test('while Redis is down, each machine holds webhooks on its own disk, and saves them later', async () => {
    await Promise.all(MACHINES.map((n) => set.compose(n, 'pause', `redis-${n}`)));
    for (const n of MACHINES) expect(await set.sendWebhook(n, `held by ${n}`)).toEqual({ isHeld: true });
    await Promise.all(MACHINES.map((n) => set.compose(n, 'unpause', `redis-${n}`)));
    for (const n of MACHINES) {
      await expect.poll(() => set.compose(n, 'exec', '-T', 'api', 'ls', '/holding/held')).toBe('');
      await expect.poll(() => set.sendWebhook(other(n), `held by ${n}`)).toMatchObject({ isDuplicate: true });
    }
  });
});

/** The script rejects a deployment in which a node looks unhealthy, as on a busy machine. */
async function moveMaster(to: Machine): Promise<void> {
  await waitFor(
    async () => (await master()) === to || set.operator(to, 'sh', '/ops/redis/switchover.sh', `redis-${to}:6379`),
    { what: `the master was not moved to machine ${to}` },
  );
}

async function saveFor(ms: number): Promise<void> {
  const load = set.startLoad();
  await savedMore(load);
  await new Promise((resolve) => setTimeout(resolve, ms));
  await load.stop();
}
