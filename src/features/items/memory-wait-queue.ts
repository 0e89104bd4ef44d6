// The saves of one shard that wait while a full store frees memory. Those of one sender keep the order of their arrival.
// They are sent again only when there is free memory, because each attempt takes CPU time that the archiver and Redis need.
import type { PendingSave } from './pending-save.ts';
import type { Clock, NextFreeMemory, FreeMemory } from '../../model/ports.ts';

/** About what an item takes besides its content. */
const ENTRY_BYTES = 512;
/** A save that was too large for the free memory is sent again after this time, or when the free memory has doubled. */
const OVERSIZE_PAUSE_MS = 1_000;

type MemoryWaitQueueDeps = {
  readonly clock: Clock;
  /** Whether a commit has saves of this sender. They may come back, so the later ones stay. */
  readonly isCommitting: (sender: string) => boolean;
  /** The save left: it is to be sent again. */
  readonly released: (save: PendingSave) => void;
  /** The save left: no request waits for it any more. */
  readonly expired: (save: PendingSave) => void;
};

const byArrival = (a: PendingSave, b: PendingSave): number => a.arrival - b.arrival;
/** Before compression, which leaves a share of the free memory to the other instances. */
const bytesOf = (save: PendingSave): number => ENTRY_BYTES + save.contentLength;

export class MemoryWaitQueue {
  readonly #deps: MemoryWaitQueueDeps;
  readonly #bySender = new Map<string, PendingSave[]>();
  /** The last attempt of each save that was larger than the free memory. */
  readonly #oversize = new WeakMap<PendingSave, { readonly atMs: number; readonly freeBytes: number }>();
  /** When each waiting sender last got memory or began to wait, as a number that grows. */
  readonly #lastTurns = new Map<string, number>();
  #turns = 0;
  #isWatching = false;

  constructor(deps: MemoryWaitQueueDeps) {
    this.#deps = deps;
  }

  get isEmpty(): boolean {
    return this.#bySender.size === 0;
  }

  /** Adds a save that the store has refused. */
  add(save: PendingSave, nextFreeMemory: NextFreeMemory): void {
    if (!this.#bySender.has(save.sender)) {
      this.#bySender.set(save.sender, []);
      // Behind those who wait. Otherwise a sender that is refused anew before each look would always be the first.
      this.#lastTurns.set(save.sender, this.#turns);
    }
    this.addIfSenderWaits(save);
    if (!this.#isWatching) void this.#watch(nextFreeMemory);
  }

  /** Returns whether it was added. */
  addIfSenderWaits(save: PendingSave): boolean {
    const saves = this.#bySender.get(save.sender);
    if (saves === undefined) return false;
    save.waitForMemory();
    saves.push(save);
    return true;
  }

  async #watch(nextFreeMemory: NextFreeMemory): Promise<void> {
    this.#isWatching = true;
    while (!this.isEmpty) {
      const memory = await nextFreeMemory();
      this.#removeExpired();
      this.#release(memory);
    }
    this.#isWatching = false;
  }

  #removeExpired(): void {
    const nowMs = this.#deps.clock.nowMs();
    for (const [sender, saves] of this.#bySender) {
      const left: PendingSave[] = [];
      // Also visits the saves that a waiter adds while it gets its response.
      for (const save of saves) {
        if (save.expire(nowMs)) this.#deps.expired(save);
        else left.push(save);
      }
      this.#keep(sender, left.toSorted(byArrival));
    }
  }

  /** Senders take turns, and the one that has gone without for longest begins. If nobody frees memory any more, the store decides about all. */
  #release(memory: FreeMemory): void {
    let freeBytes = memory?.freeBytes ?? Infinity;
    const lanes = [...this.#bySender]
      .filter(([sender]) => !this.#deps.isCommitting(sender))
      .map(([sender, saves]) => ({ sender, saves, taken: 0, lastTurn: this.#lastTurns.get(sender) ?? 0 }))
      .toSorted((a, b) => a.lastTurn - b.lastTurn || byArrival(a.saves[0] as PendingSave, b.saves[0] as PendingSave));
    let isFirst = true;
    for (let round = lanes; round.length > 0;) {
      round = round.filter((lane) => {
        const save = lane.saves[lane.taken];
        if (save === undefined) return false;
        if (bytesOf(save) > freeBytes && !(isFirst && this.#tryOversize(save, freeBytes))) return false;
        isFirst = false;
        freeBytes -= bytesOf(save);
        lane.taken++;
        this.#lastTurns.set(lane.sender, ++this.#turns);
        this.#deps.released(save);
        return true;
      });
    }
    for (const { sender, saves, taken } of lanes) this.#keep(sender, saves.slice(taken));
  }

  /** The first save needs only some free memory: it may be much smaller when compressed, and smaller ones would always take the memory first. */
  #tryOversize(save: PendingSave, freeBytes: number): boolean {
    const [last, atMs] = [this.#oversize.get(save), this.#deps.clock.nowMs()];
    const isDue = last === undefined || atMs - last.atMs >= OVERSIZE_PAUSE_MS || freeBytes >= 2 * last.freeBytes;
    if (freeBytes <= 0 || !isDue) return false;
    this.#oversize.set(save, { atMs, freeBytes });
    return true;
  }

  #keep(sender: string, saves: PendingSave[]): void {
    if (saves.length > 0) return void this.#bySender.set(sender, saves);
    this.#bySender.delete(sender);
    this.#lastTurns.delete(sender);
  }
}
