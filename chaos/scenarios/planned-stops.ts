// Scaling down and up, which nobody outside may notice. The usual consumers make mistakes, so this one has its own.
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { waitFor } from '../../stack/wait.ts';
import type { Chaos } from '../faults/chaos.ts';
import { askService } from '../load/ask-service.ts';
import { Lists } from '../load/lists.ts';
import { Endpoint } from '../load/endpoint.ts';
import { fact, type Scenario } from './scenario.ts';

const STOPPED_IN_PUSH = 'push workers that were stopped during a slow request';
/** Two thirds of the default timeout of a push. */
const RESPONSE_MS = 10_000;
const TIMEOUT_MS = 120_000;

export const PLANNED_STOPS: Scenario = {
  name: 'scale-down-and-up',
  what: 'all instances but one and the push workers stopped and started, under posts, batches, streams, pulls and slow pushes',
  unnoticed: true,
  mustSee: [fact(STOPPED_IN_PUSH)],
  async run(chaos) {
    const { url } = chaos.stack;
    const run = `stops-${chaos.journal.length}`;
    await using endpoint = await Endpoint.start();
    endpoint.responseMs = RESPONSE_MS;
    using subscriptions = await subscribe(chaos, run, endpoint);
    const lists = new Lists(url, chaos.journal, run);
    const pulling = { isOn: true };
    const pulled = pull(chaos, subscriptions.pulled, pulling);
    try {
      for (const kept of chaos.dice.shuffle(chaos.instances).slice(0, 2)) await scale(chaos, kept, endpoint);
      await lists.stop();
      await untilDone(url, subscriptions.pulled, lists.saved.flat().length);
      await untilDone(url, subscriptions.pushed, lists.saved[0]?.length ?? 0);
    } finally {
      pulling.isOn = false;
      await lists.stop();
      const pushed = [...endpoint.items.values()].map(({ deliveries }) => deliveries.length);
      for (const [how, times] of Object.entries({ pulled: [...(await pulled).values()], pushed })) {
        const repeats = times.filter((count) => count > 1).length;
        chaos.say(`${times.length} items of batches and streams ${how}, ${repeats} of them again`);
        if (repeats > 0) chaos.wrongs.push(`${repeats} items were ${how} again`);
      }
      if (lists.failures[0] !== undefined) chaos.wrongs.push(`${lists.failures.length} times, ${lists.failures[0]}`);
    }
  },
};

async function scale(chaos: Chaos, kept: Chaos['instances'][number], endpoint: Endpoint): Promise<void> {
  const before = endpoint.items.size;
  await waitFor(() => endpoint.items.size > before, { timeoutMs: TIMEOUT_MS, what: 'nothing was pushed' });
  const parts = [...chaos.instances.filter((instance) => instance !== kept), ...chaos.stack.push];
  chaos.fault(`stop all but ${kept.name}, and the push workers`);
  if ([...endpoint.items.values()].some(({ toldAtMs }) => toldAtMs === Infinity)) chaos.fact(STOPPED_IN_PUSH);
  await Promise.all(parts.map((part) => part.stop()));
  await chaos.savedMore(50);
  await chaos.start(...parts);
  await Promise.all(parts.map((part) => part.ready()));
  await chaos.savedMore(50);
}

/** Adds a subscription for all items of the lists, and a push for the first of each, until the result is disposed. */
async function subscribe({ dir, instances }: Chaos, run: string, { url, secret }: Endpoint) {
  const path = join(dir, 'subscriptions.json');
  const replace = (text: string): void => {
    writeFileSync(`${path}.new`, text);
    renameSync(`${path}.new`, path);
  };
  const before = readFileSync(path, 'utf8');
  const [pulled, pushed] = [`${run}-pulled`, `${run}-pushed`];
  writeFileSync(join(dir, 'slow.secret'), secret.toString('base64'));
  const push = { url, secretFile: 'slow.secret', allow: ['127.0.0.1'], concurrency: 100 };
  const subscriptions = {
    ...(JSON.parse(before) as { subscriptions: object }).subscriptions,
    [pulled]: { from: 'beginning', where: { '/run': [run] } },
    [pushed]: { from: 'beginning', where: { '/run': [run], '/line': [0] }, retryAfter: ['1s'], push },
  };
  replace(JSON.stringify({ subscriptions }));
  for (const instance of instances) {
    const isKnown = async () => (await askService(instance.url, `subscriptions/${pulled}`)) !== null;
    await waitFor(isKnown, { timeoutMs: TIMEOUT_MS, what: `${instance.name} did not read the subscriptions` });
  }
  return { pulled, pushed, [Symbol.dispose]: () => replace(before) };
}

/** Confirms each item at once, and retries nothing. Returns how often each id came. */
async function pull(chaos: Chaos, name: string, pulling: { isOn: boolean }): Promise<Map<string, number>> {
  type Pulled = {
    readonly deliveries: readonly { readonly receipt: string; readonly item: { readonly id: string } }[];
  };
  const times = new Map<string, number>();
  let failures = 0;
  while (pulling.isOn) {
    const wanted = { max: 50, waitSeconds: 5, leaseSeconds: 30 };
    const response = await askService<Pulled>(chaos.stack.url, `subscriptions/${name}/pull`, wanted);
    const deliveries = response?.deliveries ?? [];
    for (const { item } of deliveries) times.set(item.id, (times.get(item.id) ?? 0) + 1);
    const done = deliveries.map(({ receipt }) => receipt);
    const settled = done.length > 0 && (await askService(chaos.stack.url, `subscriptions/${name}/settle`, { done }));
    if (response === null || settled === null) failures++;
    await chaos.rest(100);
  }
  if (failures > 0) chaos.wrongs.push(`${failures} pulls or confirmations failed`);
  return times;
}

/** Only then can no item come again. */
async function untilDone(url: string, name: string, items: number): Promise<void> {
  const isDone = async () => ((await askService<{ done: number }>(url, `subscriptions/${name}`))?.done ?? 0) >= items;
  await waitFor(isDone, { timeoutMs: TIMEOUT_MS, what: `${name} did not finish ${items} items` });
}
