// The level of the fence at a master, as far as this process has heard. No I/O.
import type { Level, Marks, OpenLevel } from './fence-marks.ts';

/**
 * `closed`: the master confirms nothing until a keeper opens a level. `off` and `hidden`: it has no fence, and lists its marks
 * or does not.
 */
export type FenceState = OpenLevel | 'closed' | 'off' | 'hidden';

export function fenceStateOf(marks: Marks | null | 'hidden'): FenceState {
  if (marks === 'hidden') return marks;
  return marks?.isFenced === true ? (marks.open ?? 'closed') : 'off';
}

/** It may be outdated, so each confirmation reads the level again. */
export class MasterLevel {
  #state: FenceState = 'hidden';
  #highest: Level | null = null;

  get state(): FenceState {
    return this.#state;
  }

  get isFenced(): boolean {
    return this.#state !== 'off' && this.#state !== 'hidden';
  }

  note(state: FenceState): void {
    this.#state = state;
    if (typeof state === 'object' && !this.#isOutdated(state)) this.#highest = state;
  }

  /**
   * Whether to read from a master with these marks. `isCurrent`: we do so already. Then it may be between two levels, unless
   * it has restarted. `isOnly`: no replica is known. A node that has never had one gets no level.
   */
  trusts(marks: Marks | null | 'hidden', { isCurrent, isOnly }: { isCurrent: boolean; isOnly: boolean }): boolean {
    if (marks === 'hidden' || marks?.isFenced !== true || (isOnly && marks.requires === null)) return true;
    return marks.open === null ? isCurrent && marks.copy === 'memory' : isCurrent || !this.#isOutdated(marks.open);
  }

  /** A former master that was paused or cut off still shows its last level. */
  #isOutdated({ sequence, number }: Level): boolean {
    return this.#highest?.sequence === sequence && number < this.#highest.number;
  }
}
