// A Redis that is full while the archiver works. Its limit is moved, because a load that keeps it full differs in each run.
import { setTimeout as sleep } from 'node:timers/promises';
import { waitFor } from '../../../stack/wait.ts';
import type { Deployment } from './deployment.ts';

/** Enough for the small items, but not for the large ones before them. */
const LITTLE_MEMORY_BYTES = 400_000;
const PHASE_MS = 600;

function memoryOf({ askRedis }: Deployment) {
  const numberOf = async (field: string): Promise<number> =>
    Number(new RegExp(`^${field}\\D*(\\d+)`, 'm').exec(String(await askRedis('INFO')))?.[1] ?? 0);
  const usedBytes = async () => (await numberOf('used_memory:')) - (await numberOf('mem_not_counted_for_evict:'));
  const setLimit = (bytes: number) => askRedis('CONFIG', 'SET', 'maxmemory', `${Math.round(bytes)}`);
  return { numberOf, usedBytes, setLimit };
}

/** Keeps Redis nearly full until the archiver has taken these items out of it. */
export async function moveOutOfRedis(deployment: Deployment, ids: readonly string[]): Promise<void> {
  const { numberOf, usedBytes, setLimit } = memoryOf(deployment);
  async function hasLeft(id: string): Promise<boolean> {
    const [, logId = '', partition] = /^(.*)-(\d+)$/.exec(id) ?? [];
    return ((await deployment.askRedis('XRANGE', `items:{${partition}}`, logId, logId)) as unknown[]).length === 0;
  }
  async function haveAllLeft(): Promise<boolean> {
    await setLimit(1.2 * (await usedBytes()));
    return (await Promise.all(ids.map(hasLeft))).every(Boolean);
  }

  const usualBytes = await numberOf('maxmemory:');
  await waitFor(haveAllLeft, { what: 'the items did not leave Redis', everyMs: 250 });
  await setLimit(usualBytes);
}

/** Redis refuses the saves of `work`, then has little memory, and then its usual limit. */
export async function whileFull<T>(deployment: Deployment, work: () => Promise<T>): Promise<T> {
  const { askRedis } = deployment;
  const { numberOf, usedBytes, setLimit } = memoryOf(deployment);
  async function isArchiverAtWork(): Promise<boolean> {
    const partitions = Array.from({ length: 12 }, (_, partition) => `counts:{${partition}}`);
    const times = await Promise.all(partitions.map((key) => askRedis('HGET', key, 'relieved')));
    return times.some((ms) => Date.now() - Number(ms) < 2_000);
  }

  const usualBytes = await numberOf('maxmemory:');
  await setLimit(1.2 * (await usedBytes()));
  await waitFor(isArchiverAtWork, { what: 'the archiver did not begin to make room' });
  await setLimit(1);
  const refusals = await numberOf('errorstat_OOM:');
  const working = work();
  await waitFor(async () => (await numberOf('errorstat_OOM:')) > refusals, { what: 'Redis refused nothing' });
  await sleep(PHASE_MS);
  await setLimit((await usedBytes()) + LITTLE_MEMORY_BYTES);
  await sleep(PHASE_MS);
  await setLimit(usualBytes);
  return await working;
}
