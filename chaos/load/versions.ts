// Senders of shuffled versions, and consumers that copy them. These fail, park, crash, are late, pause, and replay everything.
import { setTimeout as sleep } from 'node:timers/promises';
import { nowMs } from '../journal/attempt.ts';
import { asJson } from '../journal/content-form.ts';
import type { Journal } from '../journal/journal.ts';
import {
  BURST_DELAY_SECONDS,
  BURSTING,
  type Copied,
  MARKING,
  newVersionJournal,
  SKIPPING,
  type Version,
} from '../journal/version-journal.ts';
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
const ROUNDS_PER_PAUSE = 6;
const PAUSE = '3s';

/** The entries of the subscriptions file. */
export const COPYING_SUBSCRIPTIONS = [MARKING, SKIPPING, BURSTING].map((name) => {
  const where = { '/version': VERSIONS };
  // oxlint-disable-next-line unicorn/no-thenable -- `await` calls only a function of this name
  const outdated = { version: '/version', then: name === MARKING ? 'mark' : 'skip' };
  const delay = name === BURSTING ? { delay: `${BURST_DELAY_SECONDS}s` } : {};
  return [name, { from: 'beginning', where, orderKey: '/object', whenParked: 'continue', outdated, ...delay }] as const;
});

type Delivery = {
  readonly receipt: string;
  readonly leasedUntil: string;
  readonly freshness: string;
  readonly item: { readonly content: Version; readonly createdAt: string };
};
type History = { readonly deliveries: readonly { readonly subscription: string; readonly outcome: string | null }[] };
type Results = { readonly results: readonly { readonly receipt: string; readonly outcome: string }[] };
type Paused = { readonly pausedAt: string | null; readonly pausedUntil: string | null };
type State = Readonly<Record<'unread' | 'leased' | 'waiting' | 'parked', number>>;

export class Versions {
  readonly journal = newVersionJournal();
  readonly #url: string;
  readonly #client: ItemClient;
  readonly #dice: Dice;
  readonly #load: readonly Promise<void>[];
  readonly #workers: readonly Promise<void>[];
  /** The first item of each object. */
  readonly #firsts = new Map<string, Version & { readonly id: string }>();
  /** The confirmed pauses of SKIPPING, by the clock of Redis. Nobody resumes it. */
  readonly #pauses: (readonly [fromMs: number, untilMs: number])[] = [];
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

  /** Whether a later version came in BURSTING in place of the first one of its object. */
  get hasMergedBurst(): boolean {
    const deliveries = Map.groupBy(this.journal.copies.get(BURSTING)?.deliveries ?? [], ({ object }) => object);
    return [...this.#firsts].some(([object, first]) =>
      deliveries.get(object)?.every(({ version }) => version !== first.version),
    );
  }

  get hasPaused(): boolean {
    return this.#pauses.length > 0;
  }

  /** Ends the saves and the mistakes. */
  async stop(): Promise<void> {
    this.#isCareful = true;
    await Promise.all(this.#load);
    this.#client.close();
  }

  /** Waits until the subscriptions have finished all items, or none for `stallMs`. */
  async finish(stallMs: number): Promise<void> {
    await drain(async () => {
      await this.#toAll('/parked/retry', { all: true });
      const states = await this.#toAll<State>('');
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
        const id = await saveOnce(this.#client, saves, request, () => this.#isCareful);
        if (id === null) return;
        if (saved.length === 0) this.#firsts.set(object, { object, version, id });
        saved.push(version);
        await sleep(pauseMs);
      }
    }
  }

  async #operate(): Promise<void> {
    for (let round = 1; !this.#isCareful; round++) {
      await sleep(RETRY_PARKED_MS);
      await this.#toAll('/parked/retry', { all: true });
      if (round % ROUNDS_PER_PAUSE === 1) await this.#pause();
      if (round % ROUNDS_PER_REPLAY !== 0) continue;
      this.#replayedAtMs = Infinity;
      while ((await this.#toAll('/seek', { to: 'beginning' })).includes(null) && !this.#isCareful) await sleep(200);
      this.#replayedAtMs = nowMs();
    }
  }

  async #pause(): Promise<void> {
    const state = await askService<Paused>(this.#url, `subscriptions/${SKIPPING}/pause`, { for: PAUSE });
    if (state?.pausedAt && state.pausedUntil)
      this.#pauses.push([Date.parse(state.pausedAt), Date.parse(state.pausedUntil)]);
  }

  #isEarly(name: string, { item, leasedUntil }: Delivery): boolean {
    const leasedMs = Date.parse(leasedUntil) - 1_000 * LEASE_SECONDS;
    if (name !== BURSTING)
      return name === SKIPPING && this.#pauses.some(([fromMs, untilMs]) => fromMs < leasedMs && leasedMs < untilMs);
    // The highest version of a burst gets the lease of an earlier item. So its lease can begin before it is due.
    const delayMs = 1_000 * BURST_DELAY_SECONDS;
    const firstSavedMs = Number.parseInt(this.#firsts.get(item.content.object)?.id ?? '0', 10);
    return leasedMs < firstSavedMs + delayMs || Date.now() < Date.parse(item.createdAt) + delayMs;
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
      copy.early?.push(...deliveries.filter((one) => this.#isEarly(name, one)).map(({ item }) => item.content));
      if (name === BURSTING) await Promise.all(deliveries.map((one) => this.#inspectBurst(copy, one)));
      const own = deliveries.filter(({ leasedUntil }) => Date.parse(leasedUntil) > Date.now());
      if (own.length > 0 && askedAtMs > this.#replayedAtMs) await this.#handle(name, copy, own);
    }
  }

  /** Before the delivery is confirmed, the item that it has overtaken must not be skipped yet. */
  async #inspectBurst(copy: Copied, { item }: Delivery): Promise<void> {
    const first = this.#firsts.get(item.content.object);
    if (first === undefined || copy.written.has(first.object)) return;
    const history = await askService<History>(this.#url, `items/${first.id}/deliveries`);
    const own = history?.deliveries.find(({ subscription }) => subscription === BURSTING);
    if (own?.outcome === 'outdated') copy.skips?.push({ ...first, atMs: nowMs() });
  }

  async #handle(name: string, copy: Copied, deliveries: readonly Delivery[]): Promise<void> {
    const happens = (share: number): boolean => !this.#isCareful && this.#dice.between(0, 1) < share;
    const fates = Object.groupBy(deliveries, () => (happens(0.08) ? 'park' : happens(0.05) ? 'retry' : 'done'));
    const { done = [], retry = [], park = [] } = fates;
    for (const { item, freshness } of done)
      if (name !== MARKING || freshness !== 'outdated') copy.written.set(item.content.object, item.content.version);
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

  #toAll<T>(path: string, body?: object): Promise<(T | null)[]> {
    return Promise.all(
      [...this.journal.copies.keys()].map((name) => askService<T>(this.#url, `subscriptions/${name}${path}`, body)),
    );
  }
}
