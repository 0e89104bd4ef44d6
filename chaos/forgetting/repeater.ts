// The load of the scenario, with its ledger: clients that send new items, send earlier ones again, and erase some.
import { setTimeout as sleep } from 'node:timers/promises';
import { waitFor } from '../../stack/wait.ts';
import { Dice } from '../load/dice.ts';

const CLIENTS = 4;
const TIMEOUT_MS = 30_000;
const SHARES = { erasures: 0.05, duplicates: 0.5 };

/** `ids`: what the responses have named for this content, in their order and without repetitions. */
export type Entry = { readonly content: string; readonly ids: string[]; isErased: boolean };

export const timeOf = (id: string): number => Number.parseInt(id, 10);

/** Repeats the request until it gets one of these statuses. */
export function ask(url: string, statuses: readonly number[], request: RequestInit = {}) {
  const attempt = async () => {
    const response = await fetch(url, { ...request, signal: AbortSignal.timeout(TIMEOUT_MS) });
    const body = JSON.parse((await response.text()) || '{}') as Record<string, unknown>;
    return statuses.includes(response.status) && { status: response.status, body };
  };
  return waitFor(attempt, { everyMs: 200, what: `${url} did not answer with ${statuses.join(' or ')}` });
}

/** The id of the item that has this content afterwards. */
export async function post(url: string, content: string): Promise<string> {
  const request = {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ content }),
  };
  const { body } = await ask(`${url}/v1/items`, [201, 409], request);
  return ((body['item'] ?? body) as { readonly id: string }).id;
}

export class Repeater {
  readonly ledger: Entry[] = [];
  answered = 0;
  readonly #url: string;
  readonly #dice: Dice;
  /** Those that no client is using, so that the ledger has the order of the service. */
  readonly #idle: Entry[] = [];
  readonly #clients: Promise<unknown>;
  #goesOn = true;

  /** Starts at once. */
  constructor(url: string, seed: number, rate: number) {
    this.#url = url;
    this.#dice = new Dice(seed);
    this.#clients = Promise.all(Array.from({ length: CLIENTS }, () => this.#work((1_000 * CLIENTS) / rate)));
    // `stop` throws it.
    this.#clients.catch(() => {});
  }

  /** How often a content was saved as a new item again. */
  get renewed(): number {
    return this.ledger.reduce((sum, { ids }) => sum + Math.max(0, ids.length - 1), 0);
  }

  async stop(): Promise<void> {
    this.#goesOn = false;
    await this.#clients;
  }

  async #work(pauseMs: number): Promise<void> {
    while (this.#goesOn) {
      const chance = this.#dice.between(0, 1);
      const at = Math.floor(this.#dice.between(0, this.#idle.length));
      const [earlier] = chance < SHARES.erasures + SHARES.duplicates ? this.#idle.splice(at, 1) : [];
      if (earlier !== undefined && chance < SHARES.erasures) await this.#erase(earlier);
      else await this.#send(earlier ?? this.#newEntry());
      this.answered++;
      await sleep(pauseMs);
    }
  }

  #newEntry(): Entry {
    const entry = { content: `item ${this.ledger.length}`, ids: [], isErased: false };
    this.ledger.push(entry);
    return entry;
  }

  async #send(entry: Entry): Promise<void> {
    const id = await post(this.#url, entry.content);
    if (id !== entry.ids.at(-1)) entry.ids.push(id);
    this.#idle.push(entry);
  }

  /** A forgotten item gets 404. */
  async #erase(entry: Entry): Promise<void> {
    await ask(`${this.#url}/v1/items/${entry.ids.at(-1)}`, [204, 404], { method: 'DELETE' });
    entry.isErased = true;
  }
}
