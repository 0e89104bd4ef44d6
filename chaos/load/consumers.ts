// Consumers of the subscriptions: they pull, acknowledge, fail, forget and are late.
import { setTimeout as sleep } from 'node:timers/promises';
import { nowMs } from '../journal/attempt.ts';
import { type DeliveryJournal, LATE, type Seen, seenOf } from '../journal/delivery-journal.ts';
import { type ItemJson, itemsShownIn, type ShownItem } from '../journal/shown-items.ts';
import { askService } from './ask-service.ts';
import { drain } from './drain.ts';
import { seededRandom } from './random.ts';

const WORKERS = 4;
const LEASE_SECONDS = 2;
/** A worker that repeats a result gives up after this time, as a restarted one would. */
const GIVE_UP_MS = 15_000;

type Delivery = { readonly receipt: string; readonly item: ItemJson };
type PullAnswer = { readonly deliveries: readonly Delivery[] };
type HistoryAnswer = { readonly deliveries: readonly { readonly subscription: string; readonly state: string }[] };
type SettleAnswer = { readonly results: readonly { readonly receipt: string; readonly outcome: string }[] };

const isSame = (a: ShownItem, b: ShownItem): boolean => a.content === b.content && a.isAltered === b.isAltered;

export class Consumers {
  readonly #url: string;
  readonly #journal: DeliveryJournal;
  readonly #random: () => number;
  readonly #giveUpMs: number;
  readonly #pauseMs: number;
  /** Items that are done, and no response said so. */
  readonly #unconfirmed: { readonly name: string; readonly id: string; readonly seen: Seen }[] = [];
  readonly #workers: Promise<void>[] = [];
  /** Workers make mistakes until the end of the load. */
  #isCareful = false;
  #isStopping = false;

  /** Starts at once. `pauseMs` is between two pulls of a worker, until the end of the load. */
  constructor(url: string, journal: DeliveryJournal, seed: number, { giveUpMs = GIVE_UP_MS, pauseMs = 0 } = {}) {
    this.#url = url;
    this.#journal = journal;
    this.#random = seededRandom(seed + 2);
    this.#giveUpMs = giveUpMs;
    this.#pauseMs = pauseMs;
    this.#startWorkers((name) => name !== LATE);
  }

  /** Waits until each subscription has acknowledged these items, or none has come for `stallMs`. Then stops. */
  async finish(saved: ReadonlySet<string>, stallMs: number): Promise<void> {
    this.#isCareful = true;
    this.#startWorkers((name) => name === LATE);
    const countLeft = async (): Promise<number> => {
      await this.#findFinished();
      return [...this.#journal.seen.values()].flatMap((items) =>
        [...saved].filter((id) => (items.get(id)?.doneAtMs ?? Infinity) === Infinity),
      ).length;
    };
    await drain(countLeft, stallMs);
    this.#isStopping = true;
    await Promise.all(this.#workers);
  }

  #startWorkers(isWanted: (subscription: string) => boolean): void {
    for (const [name, items] of this.#journal.seen) {
      if (isWanted(name)) this.#workers.push(...Array.from({ length: WORKERS }, () => this.#work(name, items)));
    }
  }

  /** If only the response was lost, the item never comes again, and nobody else learns that it is finished. */
  async #findFinished(): Promise<void> {
    const open = this.#unconfirmed.filter(({ seen }) => seen.doneAtMs === Infinity);
    // All at once, because a service that has not recovered takes seconds to refuse each request.
    await Promise.all(
      open.map(async ({ name, id, seen }) => {
        const answer = await askService<HistoryAnswer>(this.#url, `items/${id}/deliveries`);
        const isFinished = answer?.deliveries.some((one) => one.subscription === name && one.state === 'finished');
        if (isFinished === true) seen.doneAtMs = Math.min(seen.doneAtMs, nowMs());
      }),
    );
  }

  async #work(name: string, items: Map<string, Seen>): Promise<void> {
    while (!this.#isStopping) {
      const askedAtMs = nowMs();
      const pull = { max: 1 + this.#below(50), waitSeconds: 1, leaseSeconds: LEASE_SECONDS };
      const answer = await askService<PullAnswer>(this.#url, `subscriptions/${name}/pull`, pull);
      if (answer === null) {
        await sleep(50 + this.#below(150));
        continue;
      }
      const atMs = nowMs();
      const pulled = answer.deliveries.map(({ item }) => item);
      for (const item of itemsShownIn(answer.text, pulled)) {
        const { deliveries, shown } = seenOf(items, item.id);
        deliveries.push({ askedAtMs, atMs });
        if (!shown.some((earlier) => isSame(earlier, item))) shown.push(item);
      }
      await this.#handle(name, items, answer.deliveries);
      if (this.#pauseMs > 0 && !this.#isCareful) await sleep(this.#pauseMs);
    }
  }

  async #handle(name: string, items: Map<string, Seen>, deliveries: readonly Delivery[]): Promise<void> {
    const dice = this.#isCareful ? 100 : this.#below(100);
    // A crash, or work that takes longer than the lease.
    if (dice < 4) return;
    if (dice < 8) await sleep(LEASE_SECONDS * 1_300);
    const failed = this.#isCareful ? [] : deliveries.filter(() => this.#below(100) < 4);
    const done = deliveries.filter((one) => !failed.includes(one));
    const retry = failed.map(({ receipt }) => ({ receipt, afterSeconds: this.#below(2), error: 'failed on purpose' }));
    const idOf = new Map(done.map(({ receipt, item }) => [receipt, item.id]));
    if (deliveries.length === 0) return;
    const untilMs = nowMs() + this.#giveUpMs;
    let answer: SettleAnswer | null;
    do {
      for (const id of idOf.values()) {
        const seen = seenOf(items, id);
        seen.toldAtMs = Math.min(seen.toldAtMs, nowMs());
      }
      answer = await askService<SettleAnswer>(this.#url, `subscriptions/${name}/settle`, {
        done: [...idOf.keys()],
        retry,
      });
      if (answer === null) await sleep(50 + this.#below(150));
    } while (answer === null && nowMs() < untilMs);
    if (answer === null) for (const id of idOf.values()) this.#unconfirmed.push({ name, id, seen: seenOf(items, id) });
    for (const { receipt, outcome } of answer?.results ?? []) {
      const id = idOf.get(receipt);
      if (id === undefined || outcome !== 'settled') continue;
      const seen = seenOf(items, id);
      seen.doneAtMs = Math.min(seen.doneAtMs, nowMs());
    }
  }

  #below(limit: number): number {
    return Math.floor(this.#random() * limit);
  }
}
