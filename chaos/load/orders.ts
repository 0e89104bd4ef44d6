// Senders of orders: each event is saved before the next one is sent.
import { setTimeout as sleep } from 'node:timers/promises';
import { nowMs } from '../journal/attempt.ts';
import { asJson } from '../journal/content-form.ts';
import type { Journal } from '../journal/journal.ts';
import { ItemClient } from './item-client.ts';

const SENDERS = 4;
const RUSHING_SENDERS = 32;
const EVENTS = 10;
/** A filter of a subscription for all events of orders. */
export const IS_ORDER = { '/event': Array.from({ length: EVENTS }, (_, n) => n) };
/** Of the rate of the load, on a machine that answers at once. */
const SHARE = 0.5;
const TIMEOUT_MS = 20_000;

export class Orders {
  readonly #client: ItemClient;
  readonly #journal: Journal;
  readonly #orders: string[][];
  readonly #seed: number;
  readonly #pauseMs: number;
  readonly #senders: readonly Promise<void>[];
  #next = 0;
  #isStopping = false;

  /** Starts at once. Adds the ids of each order to `orders`. */
  constructor(url: string, journal: Journal, orders: string[][], seed: number, rate: number) {
    this.#client = new ItemClient(url, SENDERS + RUSHING_SENDERS);
    this.#orders = orders;
    this.#journal = journal;
    this.#seed = seed;
    this.#pauseMs = (1_000 * SENDERS) / (SHARE * rate);
    this.#senders = Array.from({ length: SENDERS }, (_, client) => this.#send(client));
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    await Promise.all(this.#senders);
    this.#client.close();
  }

  /** Saves about so many further events as fast as it can, and returns their ids. Fewer if the service saves nothing for long. */
  async rush(events: number): Promise<string[]> {
    const ids: string[] = [];
    const endMs = nowMs() + 3 * TIMEOUT_MS;
    let left = Math.ceil(events / EVENTS);
    const send = async (client: number): Promise<void> => {
      while (left-- > 0) ids.push(...(await this.#sendOrder(client, 0, () => nowMs() > endMs)));
    };
    await Promise.all(Array.from({ length: RUSHING_SENDERS }, (_, client) => send(client)));
    return ids;
  }

  async #send(client: number): Promise<void> {
    while (!this.#isStopping) await this.#sendOrder(client, this.#pauseMs, () => this.#isStopping);
  }

  async #sendOrder(client: number, pauseMs: number, isOver: () => boolean): Promise<string[]> {
    const ids: string[] = [];
    this.#orders.push(ids);
    const order = `run-${this.#seed}-order-${this.#next++}`;
    for (let n = 0; n < EVENTS && !isOver(); n++) {
      const content = asJson(JSON.stringify({ event: n, order }));
      const request = { client, content, idempotencyKey: `${order}-event-${n}` };
      const id = await saveOnce(this.#client, this.#journal, request, isOver);
      if (id !== null) ids.push(id);
      await sleep(pauseMs);
    }
    return ids;
  }
}

/** Repeats the request until the item is saved, and returns its id. Null if the load stops before. */
export async function saveOnce(
  to: ItemClient,
  journal: Journal,
  request: { readonly client: number; readonly content: string; readonly idempotencyKey: string | null },
  isStopping: () => boolean,
): Promise<string | null> {
  for (;;) {
    const n = journal.sent({ ...request, sentAtMs: nowMs() });
    const outcome = await to.postWithin(TIMEOUT_MS, request.content, request.idempotencyKey);
    journal.answered(n, outcome, nowMs());
    if (outcome.kind === 'saved' || outcome.kind === 'duplicate') return outcome.id;
    if (isStopping()) return null;
    await sleep(100);
  }
}
