// What clients were told, and what must follow from it. It knows the product only by its responses and by the bytes of its files.
import type { Story } from '../story.ts';
import { wallMs } from '../virtual-time.ts';
import { ConfigurationLedger } from './configuration-ledger.ts';
import { type DiskFile, rankOf } from './disk.ts';
import type { Delivered } from './instance.ts';
import type { Plan } from './plan.ts';
import { checkFreshness } from './versions.ts';

/** `unsure`: the manual allows both, because Redis was lost before a journal file had the item or its erasure. */
export type ItemState = 'live' | 'erased' | 'unsure';

export type Item = {
  readonly id: string;
  readonly text: string;
  readonly partition: number;
  state: ItemState;
  /** Whether the archive answers for that state. */
  isFiled: boolean;
  erasedMs: number | null;
  /** A failover has taken back an erasure that got no response. A file or list of that moment may lack the item. */
  wasNearlyErased?: boolean;
  /** `once`: a consumer has confirmed it, but Redis may have lost that. `firmly`: it must never come again. */
  confirmed: 'never' | 'once' | 'firmly';
  confirmedMs: number;
  isConfirmationFiled: boolean;
};

/** The states of the items that a snapshot of Redis has, by their id. */
export type Known = ReadonlyMap<string, ItemState>;

const label = ({ text, id }: Item): string => `${text.trimEnd()} ${id}`;

export class Ledger {
  readonly items: Item[] = [];
  readonly configuration = new ConfigurationLedger();
  /** Whether Redis was rebuilt or has caught up since it last went back. */
  isLossKnown = false;
  readonly #plan: Plan;
  readonly #story: Story;

  constructor(plan: Plan, story: Story) {
    this.#plan = plan;
    this.#story = story;
  }

  /** The items whose content must be readable. */
  get live(): Item[] {
    return this.#youngerThan(this.#plan.retentionMs);
  }

  /** The items whose duplicates must be recognised. */
  get remembered(): Item[] {
    return this.#youngerThan(this.#plan.forgetMs);
  }

  mayBeForgotten(id: string): boolean {
    return this.#plan.forgetMs > 0 && Number.parseInt(id, 10) <= wallMs() - this.#plan.forgetMs;
  }

  get known(): Known {
    return new Map(this.items.map(({ id, state }) => [id, state]));
  }

  #youngerThan(periodMs: number): Item[] {
    const oldestMs = periodMs === 0 ? 0 : wallMs() - periodMs;
    return this.items.filter(({ state, id }) => state === 'live' && Number.parseInt(id, 10) >= oldestMs);
  }

  sent(text: string, { kind, id }: { readonly kind: string; readonly id: string | null }): void {
    const original = this.remembered.findLast((item) => item.text === text);
    if (original !== undefined && (kind !== 'duplicate' || id !== original.id))
      this.#story.violate('duplicate', `${label(original)} was sent again, and got ${kind} ${id}`);
    if (kind === 'duplicate' && this.items.some((item) => item.id === id && item.state === 'erased'))
      this.#story.violate('erased-returns', `a post is a duplicate of the erased ${id}`);
    if (kind !== 'saved' || id === null) return;
    const unconfirmed = { confirmed: 'never', confirmedMs: 0, isConfirmationFiled: false } as const;
    const partition = Number(id.split('-')[2]);
    this.items.push({ id, text, partition, state: 'live', isFiled: false, erasedMs: null, ...unconfirmed });
  }

  erased(item: Item, outcome: string): void {
    if (outcome !== 'erased') this.#story.violate('erasure-fails', `${label(item)}: ${outcome}`);
    Object.assign(item, { state: outcome === 'erased' ? 'erased' : 'unsure', isFiled: false, erasedMs: wallMs() });
  }

  delivered(deliveries: readonly Delivered[], areConfirmed: boolean, isRewinding = false): void {
    const { items: all, isLossKnown } = this;
    for (const { id, freshness } of deliveries) {
      const item = all.findLast((one) => one.id === id);
      if (item === undefined) continue;
      if (freshness !== undefined) checkFreshness(item, freshness, { all, isLossKnown }, this.#story);
      if (item.state === 'erased') this.#story.violate('erased-returns', `the erased ${label(item)} is delivered`);
      if (isRewinding && item.confirmed === 'firmly') item.confirmed = 'once';
      if (item.confirmed === 'firmly' && item.state === 'live')
        this.#story.violate('confirmed-again', `${label(item)} is delivered after its confirmation`);
      const confirmed = isRewinding ? 'once' : 'firmly';
      if (areConfirmed) Object.assign(item, { confirmed, confirmedMs: wallMs(), isConfirmationFiled: false });
    }
  }

  /** A journal file is stored and read back. From now on, the archive answers for what happened before it. */
  filed(file: DiskFile): void {
    this.configuration.filed(file);
    for (const { partition, last, currentMs = 0 } of file.parts) {
      for (const item of this.items.filter((one) => one.partition === partition)) {
        if (item.state === 'live') item.isFiled ||= rankOf(item.id) <= rankOf(last);
        if (item.state === 'erased') item.isFiled ||= currentMs > (item.erasedMs ?? Infinity);
        item.isConfirmationFiled ||= currentMs > item.confirmedMs;
      }
    }
  }

  /** The archiver has had time for everything, whichever files it has written. */
  allFiled(): void {
    for (const item of this.items) item.isFiled ||= item.erasedMs !== Infinity;
  }

  /** The state that each item has if Redis goes back to `known` now. With `withFiles`, the archive goes back, too. */
  statesAfterLoss(known: Known, withFiles = false): Map<Item, ItemState> {
    const stateOf = (item: Item): ItemState =>
      known.get(item.id) === item.state || (item.isFiled && !withFiles && !item.wasNearlyErased)
        ? item.state
        : 'unsure';
    const states = new Map(this.items.map((item) => [item, stateOf(item)]));
    // If an erasure is lost, its item can take the place of the one that was saved again. So can one that was lost before.
    const mayBeBack = new Set(this.items.filter((item) => states.get(item) === 'unsure').map(({ text }) => text));
    for (const [item, state] of states) if (state === 'live' && mayBeBack.has(item.text)) states.set(item, 'unsure');
    return states;
  }

  redisWentBack(known: Known, withFiles: boolean): void {
    for (const [item, state] of this.statesAfterLoss(known, withFiles)) item.state = state;
    if (withFiles) this.archiveWentBack();
    this.subscriptionWentBack();
    this.configuration.redisWentBack();
  }

  archiveWentBack(): void {
    this.configuration.archiveWentBack();
    for (const item of this.items) {
      Object.assign(item, { isFiled: false, isConfirmationFiled: false });
      // The list with this erasure may be gone, see "Restore the archive" in docs/backup.md.
      if (item.state === 'erased') item.erasedMs = Infinity;
    }
  }

  /** A catch-up takes this part from before a restore. A sweep may have deleted the sections of a large subscription. */
  tookLatePart({ currentMs = 0, chains }: DiskFile['parts'][number]): void {
    for (const item of this.items) item.isConfirmationFiled &&= chains === undefined && currentMs > item.confirmedMs;
  }

  /** It has the state of the last journal file, or that of a snapshot. */
  subscriptionWentBack(): void {
    for (const item of this.items)
      if (item.confirmed === 'firmly' && !item.isConfirmationFiled) item.confirmed = 'once';
  }

  /** Compares a listing with the items that were live when it began, and still are. */
  compare(found: readonly (readonly [string, string])[], wanted: readonly Item[], where: string, prefix = ''): void {
    const [texts, still] = [new Map(found), new Set(this.live)];
    for (const item of wanted.filter((one) => still.has(one) && texts.get(one.id) !== one.text))
      this.#story.violate(prefix + (texts.has(item.id) ? 'wrong-content' : 'lost'), `${where} lacks ${label(item)}`);
    if (texts.size < found.length) this.#story.violate(`${prefix}duplicate`, `${where} has an id twice`);
  }
}
