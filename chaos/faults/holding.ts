// Makes the instances hold webhooks, and stops them while they save these.
import type { Instance } from '../../stack/instance.ts';
import { waitFor } from '../../stack/wait.ts';
import type { HoldingPoint } from '../system/archiver/signals.ts';
import type { Chaos } from './chaos.ts';

const TIMEOUT_MS = 60_000;
/** More than an instance saves at a time, so that it has work left when it deletes its first file. */
const BACKLOG = 400;
const BACKLOG_SENDERS = 100;

/** Waits until so many more webhooks of the sender were held, or got no 2xx. */
export async function sentMore(chaos: Chaos, outcome: 'held' | 'failed', count = 20): Promise<void> {
  const { stats } = chaos.sender;
  const before = stats[outcome];
  const what = `fewer than ${count} webhooks counted as ${outcome}`;
  await waitFor(() => stats[outcome] >= before + count, { timeoutMs: TIMEOUT_MS, what });
}

/** No node has memory during `work`, which begins when the first webhooks are held. */
export async function whileFull(chaos: Chaos, work: () => Promise<unknown>): Promise<void> {
  const [, before] = (await chaos.ask(await chaos.master(), 'CONFIG', 'GET', 'maxmemory')) as [string, string];
  const limitTo = (bytes: string) =>
    Promise.all(chaos.nodes.map((node) => chaos.ask(node, 'CONFIG', 'SET', 'maxmemory', bytes)));
  chaos.fault('Redis is full');
  try {
    await limitTo('1');
    await sentMore(chaos, 'held');
    await work();
  } finally {
    chaos.say('Redis has memory again');
    await limitTo(before);
  }
}

/** Freezes the next instance that comes to this point, and returns it. */
export function freezeAt(chaos: Chaos, point: HoldingPoint): Promise<Instance> {
  chaos.holdingDisk.signals.arm(point);
  return frozenAt(chaos, point);
}

/** Lets a backlog be held, and freezes the instance that saves it. `meanwhile` runs before Redis can save again. */
export async function freezeSavingHeld(
  chaos: Chaos,
  point: HoldingPoint,
  meanwhile = async (): Promise<void> => {},
): Promise<Instance> {
  await whileFull(chaos, async () => {
    for (let sent = 0; sent < BACKLOG; sent += BACKLOG_SENDERS)
      await Promise.all(Array.from({ length: BACKLOG_SENDERS }, () => chaos.sender.send('deliveries')));
    await meanwhile();
    chaos.holdingDisk.signals.arm(point);
  });
  return frozenAt(chaos, point);
}

async function frozenAt(chaos: Chaos, point: HoldingPoint): Promise<Instance> {
  const what = `no instance came to ${point}`;
  const pid = await waitFor(() => chaos.holdingDisk.signals.takeFrozen(), { timeoutMs: TIMEOUT_MS, what });
  const instance = chaos.instances.find((one) => one.pid === pid) as Instance;
  chaos.fault(`${instance.name} is frozen at ${point}`);
  return instance;
}

/** Starts instances, and waits until they respond. Without Redis, they do not get ready. */
export async function startAlive(chaos: Chaos, ...instances: readonly Instance[]): Promise<void> {
  await chaos.start(...instances);
  for (const { name, url } of instances)
    await waitFor(async () => (await fetch(`${url}/livez`)).ok, { what: `${name} did not start` });
}
