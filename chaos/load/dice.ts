// Random choices that depend on the seed only.
import { seededRandom } from './random.ts';

export class Dice {
  readonly #next: () => number;

  constructor(seed: number) {
    this.#next = seededRandom(seed);
  }

  /** From `min` up to `max`. */
  between(min: number, max: number): number {
    return min + this.#next() * (max - min);
  }

  /** A random element. Throws if there is none. */
  pick<T>(list: readonly T[]): T {
    if (list.length === 0) throw new Error('There is nothing to pick from.');
    return list[Math.floor(this.#next() * list.length)] as T;
  }

  /** All elements in random order. Throws if there are none. */
  deal<T>(list: readonly T[]): [T, ...T[]] {
    const [first, ...others] = this.shuffle(list);
    if (first === undefined) throw new Error('There is nothing to shuffle.');
    return [first, ...others];
  }

  shuffle<T>(list: readonly T[]): T[] {
    const placed = list.map((value) => ({ value, at: this.#next() }));
    return placed.toSorted((a, b) => a.at - b.at).map(({ value }) => value);
  }
}
