// A set of terms in typed arrays. A `Set` takes several times as long.
import { free } from './free.ts';

const FIRST_SLOTS = 8_192;

export class TermSet {
  /** 0 is a free slot. At most half of them are taken. */
  #slots = new Int32Array(FIRST_SLOTS);
  #terms = new Int32Array(FIRST_SLOTS / 2);
  #size = 0;
  #hasZero = false;

  add(term: number): void {
    if (term === 0) {
      if (this.#hasZero) return;
      this.#hasZero = true;
    } else if (!insert(this.#slots, term)) return;
    this.#terms[this.#size++] = term;
    if (this.#size === this.#terms.length) this.#grow();
  }

  addAll(terms: Int32Array): void {
    for (let i = 0; i < terms.length; i++) this.add(terms[i] as number);
  }

  /** Returns all terms, and leaves the set empty. */
  takeAll(): Int32Array {
    const terms = this.#terms.slice(0, this.#size);
    this.#slots.fill(0);
    this.#size = 0;
    this.#hasZero = false;
    return terms;
  }

  /** The set cannot be used afterwards. */
  free(): void {
    free(this.#slots);
    free(this.#terms);
  }

  #grow(): void {
    const terms = this.#terms;
    free(this.#slots);
    this.#slots = new Int32Array(4 * terms.length);
    this.#terms = new Int32Array(2 * terms.length);
    this.#terms.set(terms);
    insertAll(this.#slots, terms);
    free(terms);
  }
}

/** A sender can choose words by their terms. With this secret, it cannot make them queue for one slot. */
const SPREAD = (Math.random() * 2 ** 32) | 1;

function insertAll(slots: Int32Array, terms: Int32Array): void {
  for (let i = 0; i < terms.length; i++) insert(slots, terms[i] as number);
}

/** Returns whether the term is new. */
function insert(slots: Int32Array, term: number): boolean {
  const mask = slots.length - 1;
  for (let slot = Math.imul(term, SPREAD) >>> Math.clz32(mask); ; slot = (slot + 1) & mask) {
    const found = slots[slot];
    if (found === term) return false;
    if (found !== 0) continue;
    slots[slot] = term;
    return true;
  }
}
