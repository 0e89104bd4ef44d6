// Several clients at once post new versions of a few objects, and repeat earlier requests after newer ones.
import { setTimeout as sleep } from 'node:timers/promises';
import { mayBeRetried, nowMs } from '../journal/attempt.ts';
import { asVersion } from '../journal/content-form.ts';
import type { Journal } from '../journal/journal.ts';
import { Dice } from './dice.ts';
import { ItemClient, OUTDATED } from './item-client.ts';

const OBJECTS = 3;
const CLIENTS = 6;
/** Of the rate of the load, on a machine that answers at once. */
const SHARE = 0.4;
const TIMEOUT_MS = 20_000;

export class Prices {
  readonly #client: ItemClient;
  readonly #journal: Journal;
  readonly #clients: readonly Promise<void>[];
  #isStopping = false;

  /** Starts at once. */
  constructor(url: string, journal: Journal, seed: number, rate: number) {
    this.#client = new ItemClient(url, CLIENTS);
    this.#journal = journal;
    const pauseMs = (1_000 * CLIENTS) / (SHARE * rate);
    this.#clients = Array.from({ length: CLIENTS }, (_, client) => this.#send(client, seed, pauseMs));
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    await Promise.all(this.#clients);
    this.#client.close();
  }

  /** Each content has one idempotency key, so a second item with it is a retry that was saved again. */
  async #send(client: number, seed: number, pauseMs: number): Promise<void> {
    const dice = new Dice(seed + 10 + client);
    for (let next = 0; !this.#isStopping;) {
      const n = next > 2 && dice.pick([true, false, false, false]) ? next - dice.pick([1, 2, 3]) : next++;
      const name = `run-${seed}-client-${client}-price-${n}`;
      await this.#post(client, asVersion(`run-${seed}-object-${client % OBJECTS}`, name), name);
      await sleep(dice.between(0, 2 * pauseMs));
    }
  }

  async #post(client: number, content: string, idempotencyKey: string): Promise<void> {
    while (!this.#isStopping) {
      const n = this.#journal.sent({ client, content, idempotencyKey, sentAtMs: nowMs() });
      const outcome = await this.#client.postWithin(TIMEOUT_MS, content, idempotencyKey);
      this.#journal.answered(n, outcome, nowMs());
      if (!mayBeRetried(outcome) || (outcome.kind === 'refused' && outcome.code === OUTDATED)) return;
      await sleep(100);
    }
  }
}
