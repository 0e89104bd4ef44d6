// Seeded choices. Each user has a stream of its own, so that removing one event from a plan changes few others.
import { hash } from 'node:crypto';

export class Random {
  #state: number;

  constructor(...name: readonly (string | number)[]) {
    this.#state = hash('sha256', name.join(' '), 'buffer').readUInt32LE(0);
  }

  /** In [0, 1). The generator is Mulberry32. */
  next(): number {
    const state = (this.#state = (this.#state + 0x6d2b79f5) | 0);
    let bits = Math.imul(state ^ (state >>> 15), state | 1);
    bits ^= bits + Math.imul(bits ^ (bits >>> 7), bits | 61);
    return ((bits ^ (bits >>> 14)) >>> 0) / 2 ** 32;
  }

  chance(share: number): boolean {
    return this.next() < share;
  }

  /** Each order of magnitude is equally likely. */
  between(low: number, high: number): number {
    return Math.round(low * (high / low) ** this.next());
  }

  one<const T>(list: readonly T[]): T {
    return list[Math.floor(this.next() * list.length)] as T;
  }

  /** About half, and at least one. */
  some<const T>(list: readonly T[]): T[] {
    const kept = list.filter(() => this.chance(0.5));
    return kept.length > 0 ? kept : [this.one(list)];
  }
}
