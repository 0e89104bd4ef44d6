// A set of item ids with 8 bytes for each. A `Set` of their texts needs ten times as much, and takes at most 16.8 million.
import { type LogPosition, positionOf } from '../../../model/log-id.ts';

/** The rests of both numbers fit into one double together. */
const MS_PER_GROUP = 2 ** 26;
const SEQS_PER_GROUP = 2 ** 26;

type Group = { readonly numbers: number[]; isSorted: boolean };

function slotOf({ id, partition }: LogPosition): [group: string, number: number] {
  const { ms, seq } = positionOf(id, partition);
  return [
    `${partition} ${Math.floor(ms / MS_PER_GROUP)} ${Math.floor(seq / SEQS_PER_GROUP)}`,
    (ms % MS_PER_GROUP) * SEQS_PER_GROUP + (seq % SEQS_PER_GROUP),
  ];
}

/** Add all ids before the first look, because a look sorts. */
export class IdSet {
  readonly #groups = new Map<string, Group>();

  get isEmpty(): boolean {
    return this.#groups.size === 0;
  }

  add(position: LogPosition): void {
    const [name, number] = slotOf(position);
    const group = this.#groups.get(name) ?? { numbers: [], isSorted: false };
    this.#groups.set(name, group);
    group.numbers.push(number);
    group.isSorted = false;
  }

  /** How many different ids of its partition come after this one. */
  countAfter(position: LogPosition): number {
    const mark = positionOf(position.id, position.partition);
    let count = 0;
    for (const [name, { numbers }] of this.#groups) {
      const [partition, msGroup = 0, seqGroup = 0] = name.split(' ').map(Number);
      if (partition !== position.partition) continue;
      for (const number of new Set(numbers)) {
        const ms = msGroup * MS_PER_GROUP + Math.floor(number / SEQS_PER_GROUP);
        const seq = seqGroup * SEQS_PER_GROUP + (number % SEQS_PER_GROUP);
        if (ms > mark.ms || (ms === mark.ms && seq > mark.seq)) count++;
      }
    }
    return count;
  }

  has(position: LogPosition): boolean {
    const [name, number] = slotOf(position);
    const group = this.#groups.get(name);
    if (group === undefined) return false;
    if (!group.isSorted) group.numbers.sort((a, b) => a - b);
    group.isSorted = true;
    let [low, high] = [0, group.numbers.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((group.numbers[middle] as number) < number) low = middle + 1;
      else high = middle;
    }
    return group.numbers[low] === number;
  }
}
