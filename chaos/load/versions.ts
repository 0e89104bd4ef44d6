// Senders of shuffled versions, and consumers that copy them. These fail, park, crash, are late, and replay everything.
import { setTimeout as sleep } from 'node:timers/promises';
import { nowMs } from '../journal/attempt.ts';
import { asJson } from '../journal/content-form.ts';
import type { Journal } from '../journal/journal.ts';
import { type Copied, MARKING, newVersionJournal, SKIPPING, type Version } from '../journal/version-journal.ts';
import { askService } from './ask-service.ts';
import { Dice } from './dice.ts';
import { drain } from './drain.ts';
import { ItemClient } from './item-client.ts';
import { saveOnce } from './orders.ts';

const SENDERS = 8;
const WORKERS = 3;
const VERSIONS = Array.from({ length: 8 }, (_, n) => n);
const LEASE_SECONDS = 2;
const RETRY_PARKED_MS = 1_000;
const ROUNDS_PER_REPLAY = 15;

/** The entries of the subscriptions file. */
export const COPYING_SUBSCRIPTIONS = Object.entries({ [MARKING]: 'mark', [SKIPPING]: 'skip' }).map(([name, then]) => {
  const where = { '/version': VERSIONS };
  // oxlint-disable-next-line unicorn/no-thenable -- `await` calls only a function of this name
  const outdated = { version: '/version', then };
  return [name, { from: 'beginning', where, orderKey: '/object', whenParked: 'continue', outdated }] as const;
});

type Delivery = {
  readonly receipt: string;
  readonly leasedUntil: string;
  readonly freshness: string;
  readonly item: { readonly content: Version };
};
type Results = { readonly results: readonly { readonly receipt: string; readonly outcome: string }[] };
type State = Readonly<Record<'unread' | 'leased' | 'waiting' | 'parked', number>>;

export class Versions {
  readonly journal = newVersionJournal();
  readonly #url: string;
  readonly #client: ItemClient;
  readonly #dice: Dice;
  readonly #load: readonly Promise<void>[];
  readonly #workers: readonly Promise<void>[];
  /** A replay ends all leases, so a worker must not use what it has asked for before. Infinity while one is under way. */
  #replayedAtMs = 0;
  #objects = 0;
  #isCareful = false;
  #isStopping = false;

  /** Starts at once, with about `rate` saves a second. */
  constructor(url: string, saves: Journal, seed: number, rate: number) {
    this.#url = url;
    this.#client = new ItemClient(url, SENDERS);
    this.#dice = new Dice(seed + 3);
    const send = (client: number) => this.#send(client, saves, seed, (1_000 * SENDERS) / rate);
    this.#load = [...Array.from({ length: SENDERS }, (_, client) => send(client)), this.#operate()];
    this.#workers = [...this.journal.copies].flatMap(([name, copy]) =>
      Array.from({ length: WORKERS }, () => this.#work(name, copy)),
    );
  }

  /** Ends the saves and the mistakes. */
  async stop(): Promise<void> {
    this.#isCareful = true;
    await Promise.all(this.#load);
    this.#client.close();
  }

  /** Waits until both subscriptions have finished all items, or none for `stallMs`. */
  async finish(stallMs: number): Promise<void> {
    await drain(async () => {
      await this.#toBoth('/parked/retry', { all: true });
      const states = await this.#toBoth<State>('');
      return states.reduce(
        (sum, one) => sum + (one ? one.unread + one.leased + one.waiting + one.parked : Infinity),
        0,
      );
    }, stallMs);
    this.#isStopping = true;
    await Promise.all(this.#workers);
  }

  async #send(client: number, saves: Journal, seed: number, pauseMs: number): Promise<void> {
    while (!this.#isCareful) {
      const [object, saved] = [`run-${seed}-object-${this.#objects++}`, [] as number[]];
      this.journal.saved.set(object, saved);
      for (const version of this.#dice.shuffle(VERSIONS)) {
        const request = {
          client,
          content: asJson(JSON.stringify({ object, version })),
          idempotencyKey: `${object}-${version}`,
        };
        if ((await saveOnce(this.#client, saves, request, () => this.#isCareful)) === null) return;
        saved.push(version);
        await sleep(pauseMs);
      }
    }
  }

  async #operate(): Promise<void> {
    for (let round = 1; !this.#isCareful; round++) {
      await sleep(RETRY_PARKED_MS);
      await this.#toBoth('/parked/retry', { all: true });
      if (round % ROUNDS_PER_REPLAY !== 0) continue;
      this.#replayedAtMs = Infinity;
      while ((await this.#toBoth('/seek', { to: 'beginning' })).includes(null) && !this.#isCareful) await sleep(200);
      this.#replayedAtMs = nowMs();
    }
  }

  async #work(name: string, copy: Copied): Promise<void> {
    while (!this.#isStopping) {
      const askedAtMs = nowMs();
      const pull = { max: 10, waitSeconds: 1, leaseSeconds: LEASE_SECONDS };
      const answer = await askService<{ deliveries: Delivery[] }>(this.#url, `subscriptions/${name}/pull`, pull);
      if (answer === null) await sleep(100);
      const deliveries = answer?.deliveries ?? [];
      for (const { item, freshness } of deliveries)
        copy.deliveries.push({ ...item.content, freshness, askedAtMs, atMs: nowMs() });
      const own = deliveries.filter(({ leasedUntil }) => Date.parse(leasedUntil) > Date.now());
      if (own.length > 0 && askedAtMs > this.#replayedAtMs) await this.#handle(name, copy, own);
    }
  }

  async #handle(name: string, copy: Copied, deliveries: readonly Delivery[]): Promise<void> {
    const happens = (share: number): boolean => !this.#isCareful && this.#dice.between(0, 1) < share;
    const fates = Object.groupBy(deliveries, () => (happens(0.08) ? 'park' : happens(0.05) ? 'retry' : 'done'));
    const { done = [], retry = [], park = [] } = fates;
    for (const { item, freshness } of done)
      if (name === SKIPPING || freshness !== 'outdated') copy.written.set(item.content.object, item.content.version);
    // A crash, or a confirmation after the end of the lease.
    if (happens(0.02)) return;
    if (happens(0.02)) await sleep(LEASE_SECONDS * 1_300);
    const told = new Map(
      done.map(({ receipt, item }) => [receipt, { ...item.content, toldAtMs: nowMs(), doneAtMs: Infinity }]),
    );
    copy.confirmations.push(...told.values());
    const answer = await askService<Results>(this.#url, `subscriptions/${name}/settle`, {
      done: [...told.keys()],
      retry: retry.map(({ receipt }) => ({ receipt, afterSeconds: 0.2 })),
      park: park.map(({ receipt }) => ({ receipt })),
    });
    for (const { receipt, outcome } of answer?.results ?? []) {
      const confirmation = told.get(receipt);
      if (confirmation !== undefined && outcome === 'settled') confirmation.doneAtMs = nowMs();
    }
  }

  #toBoth<T>(path: string, body?: object): Promise<(T | null)[]> {
    return Promise.all(
      [MARKING, SKIPPING].map((name) => askService<T>(this.#url, `subscriptions/${name}${path}`, body)),
    );
  }
}
