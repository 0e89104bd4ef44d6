// A queue in which senders take turns (deficit round robin). What one sender adds stays in its order.

export type Lane<T> = {
  readonly sender: string;
  readonly entries: { readonly value: T; readonly cost: number }[];
  /** Of all entries. */
  cost: number;
  weight: number;
  /** Negative after an expensive entry, so that the sender sits out some rounds. */
  credit: number;
};

export class FairQueue<T> {
  readonly #lanes = new Map<string, Lane<T>>();
  /** The first one has the turn. None is empty. */
  #round: Lane<T>[] = [];
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get lanes(): readonly Readonly<Lane<T>>[] {
    return this.#round;
  }

  /** The same object for as long as the sender has entries. */
  laneOf(sender: string): Readonly<Lane<T>> | undefined {
    return this.#lanes.get(sender);
  }

  add(sender: string, value: T, { cost = 1, weight = 1, isFirst = false } = {}): void {
    let lane = this.#lanes.get(sender);
    if (lane === undefined) {
      lane = { sender, entries: [], cost: 0, weight, credit: weight };
      this.#lanes.set(sender, lane);
      this.#round.push(lane);
    }
    lane.entries[isFirst ? 'unshift' : 'push']({ value, cost });
    lane.cost += cost;
    this.#size++;
  }

  /** The lane whose turn it is, among those that may go on. */
  next(mayGoOn: (sender: string) => boolean = () => true): Readonly<Lane<T>> | undefined {
    for (let blocked = 0; blocked < this.#round.length; this.#round.push(this.#round.shift() as Lane<T>)) {
      const lane = this.#round[0] as Lane<T>;
      if (!mayGoOn(lane.sender)) blocked++;
      else if (lane.credit > 0) return lane;
      else [blocked, lane.credit] = [0, lane.credit + lane.weight];
    }
    return undefined;
  }

  /** Removes the first entry of a lane. An entry that is dropped does not use up the turn. */
  shift(lane: Lane<T>, { isDropped = false } = {}): T {
    const { value, cost } = lane.entries.shift() as Lane<T>['entries'][number];
    lane.cost -= cost;
    if (!isDropped) lane.credit -= cost;
    this.#size--;
    if (lane.entries.length === 0) {
      this.#lanes.delete(lane.sender);
      this.#round = this.#round.filter((other) => other !== lane);
    }
    return value;
  }
}

/** The work for a request or item of this size, in ordinary events. */
export const costOfBytes = (bytes: number): number => 1 + Math.floor(bytes / 16_384);
