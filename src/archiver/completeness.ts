// Finds the last time whose items are all in the archive. Under a lasting load, no round ends with all items that it began
// with, so the tails of earlier rounds are kept until the files have reached them.
import { isAfter, latest } from '../model/log-id.ts';
import type { PartitionState } from '../features/archive/redis/store/partition-state.ts';

/** Beyond it, every second one is dropped, which can only make the lag look longer. */
const MAX_ROUNDS = 128;

/** The start of a round, since 1970, and the tail that each partition had then. */
type Round = { readonly atMs: number; readonly tails: ReadonlyMap<number, string> };

export class Completeness {
  /** The oldest first. */
  #rounds: Round[] = [];

  /** `states` were read after `atMs`. */
  began(atMs: number, states: readonly PartitionState[]): void {
    if (this.#rounds.length >= MAX_ROUNDS) this.#rounds = this.#rounds.filter((_, i) => i % 2 === 0);
    this.#rounds.push({ atMs, tails: new Map(states.map(({ partition, tail }) => [partition, tail])) });
  }

  /** The start of the last round whose items of these partitions are all in files. Null if no further round is reached. */
  reachedBy(states: readonly PartitionState[]): number | null {
    const isReached = ({ tails }: Round): boolean =>
      states.every(({ partition, sealed, journaled }) => {
        const tail = tails.get(partition);
        return tail !== undefined && !isAfter(tail, latest(sealed, journaled));
      });
    return this.#rounds.splice(0, this.#rounds.findLastIndex(isReached) + 1).at(-1)?.atMs ?? null;
  }
}
