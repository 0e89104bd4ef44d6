// Collects the facts about each content: where it is stored, who sent it, and the responses.
import type { Attempt } from '../journal/attempt.ts';

/** The identity of the sender: the idempotency key, or else the number of the request. */
export type Identity = string | number;

export const identityOf = ({ idempotencyKey, n }: Attempt): Identity => idempotencyKey ?? n;

/** The first 201 for a content. */
export type FirstSave = {
  readonly n: number;
  readonly id: string;
  readonly by: Identity;
  /** Whether all 201s for this content so far were replays. */
  onlyReplays: boolean;
};

export class ContentFacts {
  readonly content: string;
  /** The ids of the content on each node, then in the listing. Null if it is absent. */
  readonly ids: (string | null)[];
  /** Further ids if it is stored more than once. */
  surplus: { readonly place: number; readonly id: string }[] | null = null;
  sent = false;
  firstSave: FirstSave | null = null;
  /** The number of the first attempt that got a 409. */
  firstDuplicate: number | null = null;
  /** The same for "held". */
  firstHeld: number | null = null;
  #firstSender: Identity | null = null;
  #firstSentAtMs = Infinity;
  /** When another sender first posted it. */
  #othersSentAtMs = Infinity;

  constructor(content: string, places: number) {
    this.content = content;
    this.ids = Array.from({ length: places }, () => null);
  }

  /** Records a stored id. Returns false if there was one already. */
  store(place: number, id: string): boolean {
    if (this.ids[place] === null) {
      this.ids[place] = id;
      return true;
    }
    this.surplus ??= [];
    this.surplus.push({ place, id });
    return false;
  }

  /** All its ids on a node or in the listing. */
  idsAt(place: number): string[] {
    const first = this.ids[place] ?? null;
    if (first === null) return [];
    return this.surplus === null
      ? [first]
      : [first, ...this.surplus.filter((entry) => entry.place === place).map(({ id }) => id)];
  }

  /** Whether any node or the listing has another id instead of this one. */
  isStoredOtherwise(id: string): boolean {
    return this.ids.some((stored, place) => stored !== null && stored !== id && !this.idsAt(place).includes(id));
  }

  get isStored(): boolean {
    return this.ids.some((id) => id !== null);
  }

  get isAcknowledged(): boolean {
    return this.firstSave !== null || this.firstDuplicate !== null || this.firstHeld !== null;
  }

  noteSent(attempt: Attempt): void {
    this.sent = true;
    const identity = identityOf(attempt);
    if (attempt.sentAtMs < this.#firstSentAtMs) {
      if (identity !== this.#firstSender) this.#othersSentAtMs = this.#firstSentAtMs;
      this.#firstSentAtMs = attempt.sentAtMs;
      this.#firstSender = identity;
    } else if (identity !== this.#firstSender) {
      this.#othersSentAtMs = Math.min(this.#othersSentAtMs, attempt.sentAtMs);
    }
  }

  /** Whether another sender could have saved it by then. */
  wasSentByAnother(identity: Identity, beforeMs: number): boolean {
    return (identity === this.#firstSender ? this.#othersSentAtMs : this.#firstSentAtMs) < beforeMs;
  }
}

/** The facts of all contents of a run. */
export class FactBook implements Iterable<ContentFacts> {
  readonly #byContent = new Map<string, ContentFacts>();
  readonly #places: number;

  constructor(places: number) {
    this.#places = places;
  }

  of(content: string): ContentFacts {
    const known = this.#byContent.get(content);
    if (known !== undefined) return known;
    const facts = new ContentFacts(content, this.#places);
    this.#byContent.set(content, facts);
    return facts;
  }

  [Symbol.iterator](): Iterator<ContentFacts> {
    return this.#byContent.values();
  }
}
