// One consumer of a subscription, compared with the saves.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { event } from '../stack/events.ts';
import { startForEvents } from './candidate.ts';
import type { Times } from './compare.ts';
import { compared, type Figure, spreadOf } from './report.ts';
import type { Workshop } from './workshop.ts';

const NAME = 'consumer';
const PULLED = 100;
const ONE_BY_ONE = 200;
const PAUSE_MS = 20;

type Pulled = { readonly deliveries: readonly { readonly receipt: string; readonly item: { readonly id: string } }[] };

/**
 * A consumer pulls all events that 32 connections have saved, and confirms them with its next pull. Then items are saved one at
 * a time while it waits for them.
 */
export async function measureDeliveries(workshop: Workshop, { rounds, durationMs }: Times): Promise<Figure[]> {
  const file = join(workshop.dir, 'subscriptions.json');
  writeFileSync(file, JSON.stringify({ subscriptions: { [NAME]: { from: 'beginning', leaseSeconds: 600 } } }));
  const stack = await startForEvents(workshop, 'delivering', { env: { SUBSCRIPTIONS_FILE: file } });
  const [instance] = stack.instances;
  if (instance === undefined) throw new Error('the stack has no instance');
  const { url } = instance;
  const [delivered, saved]: [number[], number[]] = [[], []];
  const [deliveryMs, saveMs]: [number[], number[]] = [[], []];
  for (let round = 0; round <= rounds; round++) {
    const { requests, seconds } = await workshop.load.run({
      url,
      work: { kind: 'webhook' },
      connections: 32,
      durationMs: 3 * durationMs,
      seed: `deliveries-${round}`,
    });
    const perSecond = await drain(url);
    const times = await timesOf(url, round);
    // The first one only warms up.
    if (round === 0) continue;
    saved.push(requests / seconds);
    delivered.push(perSecond);
    deliveryMs.push(times.deliveryMs);
    saveMs.push(times.saveMs);
  }
  return [
    compared('from received to delivered, p50 in ms', deliveryMs, 'a save', saveMs),
    compared('events per second to one consumer', delivered, 'saves', saved),
  ];
}

/** Pulls everything. Returns how many items a second. */
async function drain(url: string): Promise<number> {
  const startedMs = performance.now();
  let count = 0;
  for (let done: string[] = []; ;) {
    const { deliveries: taken } = await pull(url, { max: PULLED, done });
    if (taken.length === 0) return (count / (performance.now() - startedMs)) * 1_000;
    count += taken.length;
    done = taken.map(({ receipt }) => receipt);
  }
}

/** The median times until a save has its response, and until a waiting consumer has the item. */
async function timesOf(url: string, round: number): Promise<{ readonly deliveryMs: number; readonly saveMs: number }> {
  const deliveredAtMs = new Map<string, number>();
  const saves: { readonly id: string; readonly sentAtMs: number; readonly ms: number }[] = [];
  const consume = async (): Promise<void> => {
    for (let done: string[] = []; deliveredAtMs.size < ONE_BY_ONE;) {
      const { deliveries: taken } = await pull(url, { max: 1, waitSeconds: 10, done });
      for (const { item } of taken) deliveredAtMs.set(item.id, performance.now());
      done = taken.map(({ receipt }) => receipt);
    }
  };
  const consuming = consume();
  for (let n = 0; n < ONE_BY_ONE; n++) {
    // The consumer waits again.
    await sleep(PAUSE_MS);
    const content: unknown = JSON.parse(event(round * ONE_BY_ONE + n, 'shop').body);
    const sentAtMs = performance.now();
    const { id } = await post<{ readonly id: string }>(`${url}/v1/items`, { content });
    saves.push({ id, sentAtMs, ms: performance.now() - sentAtMs });
  }
  await consuming;
  return {
    deliveryMs: spreadOf(saves.map(({ id, sentAtMs }) => (deliveredAtMs.get(id) ?? Number.NaN) - sentAtMs)).median,
    saveMs: spreadOf(saves.map(({ ms }) => ms)).median,
  };
}

const pull = (url: string, body: object): Promise<Pulled> => post(`${url}/v1/subscriptions/${NAME}/pull`, body);

async function post<T>(url: string, body: object): Promise<T> {
  const answer = await fetch(url, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(body),
  });
  if (!answer.ok) throw new Error(`${url} returned ${answer.status}: ${await answer.text()}`);
  return (await answer.json()) as T;
}
