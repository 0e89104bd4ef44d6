// Asks for single items while the faults happen. It may get an error, but never a 404 or another content.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Journal } from '../journal/journal.ts';
import { type ItemJson, itemsShownIn } from '../journal/shown-items.ts';
import { Dice } from './dice.ts';

const PAUSE_MS = 50;
const TIMEOUT_MS = 5_000;

export class Reader {
  readonly #url: string;
  readonly #journal: Journal;
  readonly #reading: Promise<void>;
  #isStopping = false;

  /** Starts at once. It reads only what was sent until now, because a master that is cut off knows no later items. */
  constructor(url: string, journal: Journal, seed: number, pauseMs = PAUSE_MS) {
    this.#url = url;
    this.#journal = journal;
    this.#reading = this.#readAll(new Dice(seed + 4), pauseMs);
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    await this.#reading;
  }

  async #readAll(dice: Dice, pauseMs: number): Promise<void> {
    const saves = [...this.#journal].flatMap(({ content, outcome }) =>
      outcome.kind === 'saved' ? [{ id: outcome.id, content }] : [],
    );
    while (!this.#isStopping && saves.length > 0) {
      const { id, content } = dice.pick(saves);
      await this.#read(id, content).catch(() => {});
      await sleep(pauseMs);
    }
  }

  async #read(id: string, content: string): Promise<void> {
    const response = await fetch(`${this.#url}/v1/items/${id}`, { signal: AbortSignal.timeout(TIMEOUT_MS) });
    const text = await response.text();
    if (response.status !== 200 && response.status !== 404) return;
    const [shown = null] = response.ok ? itemsShownIn(text, [JSON.parse(text) as ItemJson]) : [];
    this.#journal.reads.push({ id, content, shown });
  }
}
