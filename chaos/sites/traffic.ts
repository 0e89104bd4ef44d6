// The load of two sites, with its ledger. Nobody repeats a request, so only the service can keep what it has acknowledged.
import { setTimeout as sleep } from 'node:timers/promises';
import { waitFor } from '../../stack/wait.ts';
import { asWebhook, eventOf, type Keyed, keyOf, type SenderSource, webhookWith } from '../journal/webhooks.ts';
import { dedupKeyIn } from '../journal/content-form.ts';
import { Dice } from '../load/dice.ts';
import { type Site, SUBSCRIPTION } from './two-sites.ts';

const MAX_PER_SECOND = 50;
const TIMEOUT_MS = 20_000;
const LEASE_SECONDS = 5;
/** A slower webhook may also have been held, and docs/second-site.md says that its erasure must then be repeated. */
const QUICK_MS = 900;
const SOURCES: readonly SenderSource[] = ['keyed', 'deliveries', 'lists'];

export type ShownItem = Keyed & { readonly id: string; readonly content: unknown };
/** `erasure`: `unknown` if its request got no clear response. */
export type Entry = {
  readonly content: string;
  isAcknowledged: boolean;
  erasure: 'none' | 'unknown' | 'done';
  id?: string | undefined;
};
type Answer = { readonly status: number; readonly body: Record<string, unknown> };

/** Which entry of the ledger an item is. */
export const nameOf = (item: ShownItem): string => keyOf(item) ?? (item.content as { name: string }).name;

async function call(url: string, request: RequestInit): Promise<Answer> {
  try {
    const headers = { 'content-type': 'application/json', ...(request.headers as object) };
    const response = await fetch(url, { ...request, headers, signal: AbortSignal.timeout(TIMEOUT_MS) });
    return { status: response.status, body: JSON.parse((await response.text()) || '{}') as Answer['body'] };
  } catch {
    return { status: 0, body: {} };
  }
}

export class Traffic {
  /** Where DNS leads. With two, each request takes one by chance. */
  sites: readonly Site[];
  readonly ledger = new Map<string, Entry>();
  /** The names of the items that the consumer has got, from whichever site. */
  readonly consumed = new Set<string>();
  readonly stats = { sent: 0, acknowledged: 0, held: 0, erased: 0 };
  readonly #seed: number;
  readonly #dice: Dice;
  /** With the site that has given the id. */
  readonly #erasable: { readonly entry: Entry; readonly site: Site }[] = [];
  readonly #sending: Promise<void>;
  readonly #consuming: Promise<void>;
  readonly #goesOn = { sending: true, consuming: true };

  /** Starts at once. */
  constructor(site: Site, seed: number, rate: number) {
    this.sites = [site];
    this.#seed = seed;
    this.#dice = new Dice(seed);
    this.#sending = this.#sendAll(1_000 / Math.min(MAX_PER_SECOND, rate));
    this.#consuming = this.#consume();
  }

  async acknowledgedMore(count: number): Promise<void> {
    const wanted = this.stats.acknowledged + count;
    await waitFor(() => this.stats.acknowledged >= wanted, { what: 'too little was acknowledged', timeoutMs: 60_000 });
  }

  /** Resolves when all requests are finished. The consumer goes on. */
  async stopSending(): Promise<void> {
    this.#goesOn.sending = false;
    await this.#sending;
  }

  async stop(): Promise<void> {
    this.#goesOn.consuming = false;
    await Promise.all([this.stopSending(), this.#consuming]);
  }

  async #sendAll(pauseMs: number): Promise<void> {
    const requests: Promise<void>[] = [];
    for (let n = 0; this.#goesOn.sending; n++) {
      const site = this.#dice.pick(this.sites);
      if (n % 10 === 9) requests.push(this.#erase(site));
      else requests.push(n % 3 === 0 ? this.#post(site, n) : this.#webhook(site, n));
      await sleep(pauseMs);
    }
    await Promise.all(requests);
  }

  async #webhook(site: Site, n: number): Promise<void> {
    const source = this.#dice.pick(SOURCES);
    const contents = (source === 'lists' ? [0, 1, 2] : [0]).map((i) => asWebhook(this.#seed, 3 * n + i, source));
    const entries = contents.map((content) => this.#enter(dedupKeyIn(content) ?? '', JSON.parse(eventOf(content))));
    await this.#send(site, `/v1/sources/${source}`, webhookWith(contents), entries);
  }

  async #post(site: Site, n: number): Promise<void> {
    const name = `item ${this.#seed} ${n}`;
    const body = JSON.stringify({ content: { name }, ...(n % 2 === 0 && { dedupKey: name }) });
    await this.#send(site, '/v1/items', { body }, [this.#enter(name, { name })]);
  }

  #enter(name: string, content: unknown): Entry {
    const entry: Entry = { content: JSON.stringify(content), isAcknowledged: false, erasure: 'none' };
    this.ledger.set(name, entry);
    return entry;
  }

  async #send(site: Site, path: string, request: RequestInit, entries: readonly Entry[]): Promise<void> {
    const startedMs = performance.now();
    const { status, body } = await call(`${site.url}${path}`, { method: 'POST', ...request });
    this.stats.sent += entries.length;
    if (status !== 200 && status !== 201) return;
    for (const entry of entries) entry.isAcknowledged = true;
    this.stats.acknowledged += entries.length;
    if (body['isHeld'] === true) this.stats.held += entries.length;
    const [entry] = entries;
    if (entry === undefined || entries.length > 1 || typeof body['id'] !== 'string') return;
    entry.id = body['id'];
    if (performance.now() - startedMs < QUICK_MS) this.#erasable.push({ entry, site });
  }

  /** By turns an old and a new item of this site, so that some are from before a cut and some from after it. */
  async #erase(site: Site): Promise<void> {
    const isOfSite = (one: { readonly site: Site }): boolean => one.site === site;
    const at =
      this.stats.erased % 2 === 0 ? this.#erasable.findIndex(isOfSite) : this.#erasable.findLastIndex(isOfSite);
    const [{ entry } = { entry: null }] = at === -1 ? [] : this.#erasable.splice(at, 1);
    if (entry === null) return;
    entry.erasure = 'unknown';
    const { status } = await call(`${site.url}/v1/items/${entry.id}`, { method: 'DELETE' });
    if (status === 404) entry.erasure = 'none';
    if (status !== 204) return;
    entry.erasure = 'done';
    this.stats.erased++;
  }

  /** It takes its receipts along when DNS changes, as a real worker does. */
  async #consume(): Promise<void> {
    let done: string[] = [];
    for (let turn = 0; this.#goesOn.consuming; turn++) {
      const url = `${this.sites[turn % this.sites.length]?.url}/v1/subscriptions/${SUBSCRIPTION}/pull`;
      const request = { max: 100, done, leaseSeconds: LEASE_SECONDS };
      const { body } = await call(url, { method: 'POST', body: JSON.stringify(request) });
      const deliveries = (body['deliveries'] ?? []) as readonly { receipt: string; item: ShownItem }[];
      for (const { item } of deliveries) this.consumed.add(nameOf(item));
      done = deliveries.map(({ receipt }) => receipt);
      if (deliveries.length < request.max) await sleep(250);
    }
  }
}
