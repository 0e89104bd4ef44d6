// Applies the filter of a subscription to its unread items, for its state. Waiting pulls pass over unwanted entries for some
// seconds before Redis learns of it (work-watch.ts), and those are no backlog. The pulls may wait at another instance.
import { idOf, isBefore, positionOf } from '../../../model/log-id.ts';
import { SERVICE_SPACE, spaceOf } from '../../../model/space.ts';
import type { Subscription } from '../deliveries.ts';
import { decideSoon } from '../selection.ts';
import type { DeliveryMasters } from './delivery-masters.ts';
import type { Entry, LogCounts, Omitted } from './log-cache.ts';
import { MAX_PASSED } from './work-watch.ts';

/** Beyond these, the subscription is really behind, and its count stays an estimate. */
const MAX_ENTRIES = 2 * MAX_PASSED.entries;
const MAX_SIZE = 2 * MAX_PASSED.size;

/** What follows the position of a subscription in one partition. */
export type UnreadPart = {
  readonly partition: number;
  readonly pos: string;
  readonly unread: number;
  /** The service's own items among those that follow. `unread` is without them. */
  readonly own?: number;
  /** Only if a pull may have passed over them. */
  readonly log?: Omit<LogCounts, 'partition'>;
};

/** `oldestMs` is when the first wanted item was saved, or Infinity. */
type Judged = { readonly wanted: number; readonly unwanted: number; readonly oldestMs: number };
type ByPartition = ReadonlyMap<number, Judged>;

export class UnreadItems {
  readonly #masters: Pick<DeliveryMasters, 'of'>;
  #subscriptions: ReadonlyMap<string, Subscription> = new Map();
  /** So that a subscription which stands still costs no reads. */
  readonly #last = new WeakMap<Subscription, { readonly asked: string; readonly judged: Promise<ByPartition> }>();
  /** One at a time, so that the next subscription finds the entries in the cache. */
  #turn: Promise<unknown> = Promise.resolve();

  constructor(masters: Pick<DeliveryMasters, 'of'>) {
    this.#masters = masters;
  }

  expect(subscriptions: readonly Subscription[]): void {
    this.#subscriptions = new Map(subscriptions.map((one) => [one.name, one]));
  }

  /** Leaves out the partitions that it cannot judge. Never rejects, because the state matters most when reads fail. */
  async judge(name: string, all: readonly UnreadPart[]): Promise<ByPartition> {
    const subscription = this.#subscriptions.get(name);
    const parts = all.filter(({ log }) => log !== undefined);
    const entries = all.reduce((sum, { unread, own = 0 }) => sum + unread + own, 0);
    if (subscription === undefined || parts.length === 0 || entries > MAX_ENTRIES) return new Map();
    const asked = JSON.stringify(parts.map(({ partition, pos, log }) => [partition, pos, log]));
    const last = this.#last.get(subscription);
    if (last?.asked === asked) return last.judged;
    const judged = this.#turn
      .then(() => this.#judge(subscription, parts))
      .catch((): ByPartition => {
        this.#last.delete(subscription);
        return new Map();
      });
    this.#turn = judged;
    this.#last.set(subscription, { asked, judged });
    return judged;
  }

  async #judge(subscription: Subscription, parts: readonly UnreadPart[]): Promise<ByPartition> {
    const judged = new Map<number, Judged>();
    let size = 0;
    for (const part of parts) {
      const one = { wanted: 0, unwanted: 0, oldestMs: Infinity };
      for await (const entries of this.#entriesOf(part)) {
        for (const listed of entries) {
          if ((size += listed.size) > MAX_SIZE) return judged;
          const entry = await this.#masters.of(part.partition).cache.whole(listed);
          if (entry === null) return judged;
          if ((await decideSoon(subscription, entry.item)) !== null) {
            one.wanted++;
            one.oldestMs = Math.min(one.oldestMs, entry.position.ms);
          } else if (spaceOf(entry.item.source) !== SERVICE_SPACE) one.unwanted++;
        }
      }
      judged.set(part.partition, one);
    }
    return judged;
  }

  /** Without those that were saved after the state was read. */
  async *#entriesOf({
    partition,
    pos,
    unread,
    own = 0,
    log,
  }: UnreadPart): AsyncGenerator<readonly (Entry | Omitted)[]> {
    const { cache } = this.#masters.of(partition);
    cache.epoch();
    if (log !== undefined) cache.observeOne({ partition, ...log });
    let at = positionOf(pos, partition);
    for (let left = unread + own; left > 0;) {
      const cached = cache.pageAfter(at)?.entries.filter(({ position }) => isBefore(at, position)) ?? [];
      const entries =
        cached.length > 0 ? cached : ((await cache.read([{ partition, id: idOf(at) }], left + 1))[0]?.entries ?? []);
      const last = entries.at(-1);
      if (last === undefined) return;
      yield entries.slice(0, left);
      left -= entries.length;
      at = last.position;
    }
  }
}
