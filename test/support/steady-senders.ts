// A sender of webhooks and a consumer that go on during maintenance, and repeat what fails.
import { setTimeout as sleep } from 'node:timers/promises';
import { event } from '../../stack/events.ts';
import { atEnd } from './ending.ts';

const PAUSE_MS = 500;
const JSON_TYPE = { 'content-type': 'application/json' };

/** Runs a step again and again, until the returned function is called or the test ends. */
function repeat(step: () => Promise<void>): () => Promise<void> {
  const stop = new AbortController();
  const ended = (async () => {
    while (!stop.signal.aborted) await Promise.all([step(), sleep(PAUSE_MS)]);
  })();
  return atEnd(async () => {
    stop.abort();
    await ended;
  });
}

type Delivery = { readonly receipt: string; readonly item: { readonly id: string; readonly content: unknown } };
type Answer = { readonly id?: string; readonly deliveries?: readonly Delivery[] };

/** Status 0: there was no response. */
export async function postJson(url: string, body: string, headers = {}): Promise<{ status: number; body?: Answer }> {
  try {
    const request = { method: 'POST', headers: { ...JSON_TYPE, ...headers }, body };
    const response = await fetch(url, { ...request, signal: AbortSignal.timeout(60_000) });
    return { status: response.status, body: (await response.json()) as Answer };
  } catch {
    return { status: 0 };
  }
}

/** Posts new events to the sources of stack/events.ts, and with each one an earlier event again. */
export function steadySender(url: string) {
  /** The id of each acknowledged event, by its number. */
  const ids: string[] = [];
  const failures: number[] = [];
  /** Events that got another id when they were repeated. */
  const doubled: number[] = [];
  async function send(n: number): Promise<void> {
    const { source, body, headers } = event(n);
    const answer = await postJson(`${url}/v1/sources/${source}`, body, headers);
    if (answer.body?.id === undefined || answer.status > 201) failures.push(answer.status);
    else if ((ids[n] ??= answer.body.id) !== answer.body.id) doubled.push(n);
  }
  const stop = repeat(async () => void (await Promise.all([send(ids.length), send(Math.floor(ids.length / 2))])));
  return { ids, failures, doubled, stop };
}

/** Pulls and confirms the items of a subscription. `ids` has an item as often as it came. */
export function steadyConsumer(url: string, subscription: string) {
  const ids: string[] = [];
  let done: string[] = [];
  const stop = repeat(async () => {
    const request = JSON.stringify({ max: 100, done });
    const { deliveries } = (await postJson(`${url}/v1/subscriptions/${subscription}/pull`, request)).body ?? {};
    if (deliveries === undefined) return;
    ids.push(...deliveries.map(({ item }) => item.id));
    done = deliveries.map(({ receipt }) => receipt);
  });
  return { ids, stop };
}
