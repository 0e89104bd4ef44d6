// Decides when the holding location is listed. A folder costs nothing, but a bucket charges for each listing.
import { type ListingTurn, SLOW_LIST_MS } from '../../lib/object-store/listing-turn.ts';

const BUSY_LIST_MS = 1_000;
/** The manual promises this time for what a standby holds. */
const IDLE_LIST_MS = 10_000;
/** Without a second site, only an instance that has ended or lost Redis leaves files that nobody expects. */
const LONE_LIST_MS = 30_000;
/** While something waits in a bucket, the pause is this share of the time for which nothing has changed. */
const BACK_OFF_SHARE = 0.25;

export type Situation = {
  /** Whether Redis is away, or webhooks cannot be held. */
  readonly isTroubled: boolean;
  /** `stuck`: there are only files that need a person, such as damaged ones. */
  readonly files: 'none' | 'stuck' | 'waiting';
  /** Whether another site saves the files. */
  readonly isPassive: boolean;
  /** Differs whenever something has happened. */
  readonly state: string;
};

export class ListingPace {
  /** Null for a folder. */
  readonly #turn: ListingTurn | null;
  readonly #idleMs: number;
  #state = '';
  #changedMs = 0;

  constructor(turn: ListingTurn | null, hasSecondSite: boolean) {
    this.#turn = turn;
    this.#idleMs = hasSecondSite ? IDLE_LIST_MS : LONE_LIST_MS;
  }

  /** Both times are monotonic. Never rejects. */
  async isDue(nowMs: number, listedMs: number, { isTroubled, files, isPassive, state }: Situation): Promise<boolean> {
    const ageMs = nowMs - listedMs;
    if (this.#turn === null) return ageMs >= (isTroubled || files !== 'none' ? BUSY_LIST_MS : IDLE_LIST_MS);
    if (state !== this.#state) [this.#state, this.#changedMs] = [state, nowMs];
    if (ageMs >= SLOW_LIST_MS) return true;
    if (isTroubled || files === 'waiting') {
      const pauseMs = Math.max(BUSY_LIST_MS, (nowMs - this.#changedMs) * BACK_OFF_SHARE);
      return ageMs >= (isPassive && !isTroubled ? pauseMs : Math.min(pauseMs, IDLE_LIST_MS));
    }
    return !isPassive && ageMs >= this.#idleMs && !(await this.#turn.isTaken());
  }

  /** After a listing by an instance that can save what it finds. */
  listed(): void {
    void this.#turn?.take(this.#idleMs);
  }
}
