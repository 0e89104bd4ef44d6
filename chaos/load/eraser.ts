// Saves real events and erases them again, some at once and some when they have left Redis.
import { setTimeout as sleep } from 'node:timers/promises';
import { nowMs, type Outcome } from '../journal/attempt.ts';
import type { Journal } from '../journal/journal.ts';
import { asWebhook } from '../journal/webhooks.ts';
import { Dice } from './dice.ts';
import { ItemClient } from './item-client.ts';

const ERASERS = 4;
/** Above the numbers of the events of the load. */
const FIRST_EVENT = 10_000_000;
/** Long enough to be archived and trimmed. */
const MAX_AGE_MS = 5_000;
const TIMEOUT_MS = 20_000;
const RETRY_MS = 200;

/** Repeats an erasure until it is confirmed, while `mayGoOn`. */
export async function erase(url: string, id: string, { erased }: Journal, mayGoOn: () => boolean): Promise<void> {
  erased.set(id, Infinity);
  while (mayGoOn()) {
    const request = fetch(`${url}/v1/items/${id}`, {
      method: 'DELETE',
      signal: AbortSignal.timeout(TIMEOUT_MS),
    });
    const response = await request.catch(() => null);
    await response?.body?.cancel().catch(() => {});
    // 404, if an earlier attempt has erased it.
    if (response?.status === 204 || response?.status === 404) return void erased.set(id, nowMs());
    await sleep(RETRY_MS);
  }
}

export class Eraser {
  readonly #url: string;
  readonly #client: ItemClient;
  readonly #journal: Journal;
  readonly #seed: number;
  readonly #dice: Dice;
  readonly #workers: readonly Promise<void>[];
  readonly #stopping = new AbortController();
  #giveUpAtMs = Infinity;
  #next = FIRST_EVENT;

  /** Starts at once. */
  constructor(url: string, journal: Journal, seed: number) {
    this.#url = url;
    this.#client = new ItemClient(url, ERASERS);
    this.#journal = journal;
    this.#seed = seed;
    this.#dice = new Dice(seed + 3);
    this.#workers = Array.from({ length: ERASERS }, (_, client) => this.#work(client));
  }

  /** Repeats unconfirmed erasures for this time at most. */
  async stop(timeoutMs: number): Promise<void> {
    this.#giveUpAtMs = nowMs() + timeoutMs;
    this.#stopping.abort();
    await Promise.all(this.#workers);
    this.#client.close();
  }

  async #work(client: number): Promise<void> {
    const { signal } = this.#stopping;
    while (!signal.aborted) {
      const content = asWebhook(this.#seed, this.#next++);
      const outcome = await this.#post(client, content);
      await sleep(this.#dice.between(0, MAX_AGE_MS), undefined, { signal }).catch(() => {});
      if (outcome.kind !== 'saved' || signal.aborted) continue;
      await erase(this.#url, outcome.id, this.#journal, () => nowMs() < this.#giveUpAtMs);
      // Post some erased contents again, to check that the erasure does not also remove the new item.
      if (this.#dice.pick([true, false])) await this.#post(client, content);
    }
  }

  async #post(client: number, content: string): Promise<Outcome> {
    const n = this.#journal.sent({ client, content, idempotencyKey: null, sentAtMs: nowMs() });
    const outcome = await this.#client.postWithin(TIMEOUT_MS, content, null);
    this.#journal.answered(n, outcome, nowMs());
    return outcome;
  }
}
