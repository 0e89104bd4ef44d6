// A subscription: works through saved items, and shows what failed.
import type { Item, ItemHistory, ParkedPage, ResendResult, SubscriptionState } from './contract.ts';
import type { Delivery } from './delivery.ts';
import { ProblemError } from './errors.ts';
import type { ActionResult, ErrorGroup, ErrorGroups, SubscriptionTraffic, TrafficRange } from './history-types.ts';
import { type Connection, type Exchange, exchange, type Fields, has } from './exchange.ts';
import { handOver } from './hand-over.ts';
import { type Channel, Leases } from './leases.ts';
import { DEFAULT_RETRY } from './retry.ts';
import { randomKey } from './send.ts';
import type { SentRequest } from './sent-request.ts';
import { Worker } from './worker.ts';

/** The service takes no more ids in one request. */
const MAX_IDS = 100;

const isState = has('name', 'unread');

type ResendOptions = Call & {
  /** If you repeat the call with the same key and ids within a day, no item is sent twice. By default a new one. */
  readonly idempotencyKey?: string;
};

type ResendRules = {
  /** Finished items also take turns with the unfinished items of their order key. */
  readonly keepOrder?: boolean | undefined;
  /** The `now` of `client.access()` from before you looked. Leaves out finished items that were sent again since. */
  readonly unlessResentSince?: string | undefined;
};

export type WorkOptions = {
  /** Ends the work: the current item is finished and confirmed, others are given back. */
  readonly signal?: AbortSignal;
  /**
   * How long other workers wait for an item if this one dies. By default the `leaseSeconds` of the subscription. It is
   * extended while you work.
   */
  readonly leaseSeconds?: number;
  /** An item that takes longer has failed: it comes again later, and `delivery.signal` is aborted. No limit by default. */
  readonly timeLimitSeconds?: number;
  /** Items per request, 1 to 100 (1). They are handled one after the other, and confirmed together. */
  readonly batch?: number;
  /** Called before each retry of a request. */
  readonly onInterruption?: (error: Error, pauseMs: number) => void;
};
export type HandlerOptions = WorkOptions & {
  /** Items that are handled at the same time (1). */
  readonly concurrency?: number;
};
type Call = { readonly signal?: AbortSignal };
type CountOptions = Call & { readonly until?: string | undefined };
type AttemptOptions = Call & {
  /** The `at` of the attempt in the timeline of the item. By default the last attempt. */
  readonly at?: string | undefined;
};
type ReplayOptions = Call & {
  /** A long span takes several requests. After an error, continue from the last time that this has got. */
  readonly onProgress?: (replayedUntil: string) => void;
};
/** With one of them, the pause ends by itself. */
type PauseOptions = Call & {
  /** Such as `30m` or `2h`, at most `30d`. */
  readonly for?: string | undefined;
  /** Such as `2027-01-31T06:00:00Z`. */
  readonly until?: string | undefined;
};

export class Subscription implements AsyncIterable<Delivery> {
  readonly name: string;
  readonly #connection: Connection;

  /** @internal */
  constructor(name: string, connection: Connection) {
    this.name = name;
    this.#connection = connection;
  }

  /**
   * Handles items until `signal` is aborted. An item is done when the handler returns. If it throws, the item comes again
   * later. Rejects only if the service rejects the requests for good, as for a wrong API key.
   */
  async work(handler: (delivery: Delivery) => unknown, options: HandlerOptions = {}): Promise<void> {
    await new Worker<Item>(this.channel(), handler, options).run();
  }

  [Symbol.asyncIterator](): AsyncGenerator<Delivery, void, undefined> {
    return this.deliveries();
  }

  /**
   * Yields items until `signal` is aborted. An item is done when the loop asks for the next one. If you leave the loop, the
   * current item comes again later.
   */
  async *deliveries(options: WorkOptions = {}): AsyncGenerator<Delivery, void, undefined> {
    const { batch = 1, signal } = options;
    const hasEnded = (): boolean => signal?.aborted === true;
    const leases = new Leases<Item>(this.channel(), options);
    try {
      while (!hasEnded()) {
        const waiting = await leases.take({ max: batch });
        for (let next = waiting.shift(); next !== undefined && !hasEnded(); next = waiting.shift())
          yield* handOver(next, waiting, leases);
      }
    } catch (error) {
      if (!hasEnded()) throw error;
    } finally {
      await leases.close();
    }
  }

  /** How far it is. */
  async state({ signal }: Call = {}): Promise<SubscriptionState> {
    return (await this.#ask(
      { method: 'GET', path: '', expected: [200], isAnswer: isState },
      signal,
    )) as SubscriptionState;
  }

  /** Yields the pages of parked items, oldest first. */
  async *parked({ signal }: Call = {}): AsyncGenerator<ParkedPage, void, undefined> {
    for (let next: string | null = ''; next !== null;) {
      const path: string = `/parked${next === '' ? '' : `?after=${next}`}`;
      const page = (await this.#ask(
        { method: 'GET', path, expected: [200], isAnswer: has('parked', 'next') },
        signal,
      )) as ParkedPage;
      yield page;
      ({ next } = page);
    }
  }

  /** Delivers parked items again. Returns how many. */
  async retryParked(which: readonly string[] | 'all', { signal }: Call = {}): Promise<number> {
    const body = which === 'all' ? { all: true } : { ids: which };
    const answer = await this.#ask(
      { ...postOf('/parked/retry', body), expected: [200], isAnswer: has('retried') },
      signal,
    );
    return (answer as { readonly retried: number }).retried;
  }

  /** Delivers items again now, whether they wait, are parked or are finished. They keep their ids. */
  async resend(
    ids: string | readonly string[],
    { signal, idempotencyKey = randomKey(), ...rules }: ResendOptions & ResendRules = {},
  ): Promise<ResendResult[]> {
    return await this.#actOn('/resend', ids, signal, { idempotencyKey, ...rules });
  }

  /** Delivers those of the items now that still wait or are parked, so none that was delivered meanwhile. Returns how many. */
  async resendUnfinished(
    ids: readonly string[],
    { signal, idempotencyKey = randomKey() }: ResendOptions = {},
  ): Promise<number> {
    let total = 0;
    for (let from = 0; from < ids.length; from += MAX_IDS) {
      const asked = postOf('/resend', { unfinished: ids.slice(from, from + MAX_IDS) }, idempotencyKey);
      total += (
        (await this.#ask({ ...asked, expected: [200], isAnswer: has('resent') }, signal)) as { readonly resent: number }
      ).resent;
    }
    return total;
  }

  /** Sets items aside that wait for an attempt, until somebody sends them again or drops them. */
  async park(ids: string | readonly string[], { signal }: Call = {}): Promise<ActionResult[]> {
    return await this.#actOn('/park', ids, signal);
  }

  /** Gives up items that are unread, wait or are parked. `resend` can still deliver them. */
  async drop(ids: string | readonly string[], { signal }: Call = {}): Promise<ActionResult[]> {
    return await this.#actOn('/drop', ids, signal);
  }

  /** Its failing and parked items, grouped by their last error. */
  async errors({ signal }: Call = {}): Promise<ErrorGroups> {
    return (await this.#ask(
      { method: 'GET', path: '/errors', expected: [200], isAnswer: has('groups') },
      signal,
    )) as ErrorGroups;
  }

  /** All items of a group of `errors`, newest first. */
  async itemsOfGroup(id: string, { signal }: Call = {}): Promise<ErrorGroup['items']> {
    const asked = {
      method: 'GET',
      path: `/errors/${encodeURIComponent(id)}`,
      expected: [200],
      isAnswer: has('items'),
    } as const;
    return ((await this.#ask(asked, signal)) as Pick<ErrorGroup, 'items'>).items;
  }

  /** Delivers all items of a group of `errors` now. Returns how many. */
  async resendGroup(id: string, { signal }: Call = {}): Promise<number> {
    const answer = await this.#ask(
      { ...postOf('/resend', { group: id }), expected: [200], isAnswer: has('resent') },
      signal,
    );
    return (answer as { readonly resent: number }).resent;
  }

  /** What this push has sent for an item, with secrets hidden. Rejects with `not-found` if there is no such attempt. */
  async sentRequest(id: string, { at, signal }: AttemptOptions = {}): Promise<SentRequest> {
    const path = `/requests/${encodeURIComponent(id)}${at === undefined ? '' : `?at=${encodeURIComponent(at)}`}`;
    return (await this.#ask({ method: 'GET', path, expected: [200], isAnswer: has('request') }, signal)) as SentRequest;
  }

  /** Its successful and failed attempts over time. */
  async traffic(range: TrafficRange = 'hour', { signal }: Call = {}): Promise<SubscriptionTraffic> {
    const path = `/traffic?range=${range}`;
    return (await this.#ask(
      { method: 'GET', path, expected: [200], isAnswer: has('points') },
      signal,
    )) as SubscriptionTraffic;
  }

  /** Delivers all items now that wait for a retry, and ends the pause of a worker. Returns how many. Parked items stay parked. */
  async resendWaiting({ signal }: Call = {}): Promise<number> {
    const answer = await this.#ask(
      { ...postOf('/resend', { all: true }), expected: [200], isAnswer: has('resent') },
      signal,
    );
    return (answer as { readonly resent: number }).resent;
  }

  /** Drops a parked item: it is never delivered. Rejects with `item-not-found` if it is not parked. */
  async dropParked(id: string, { signal }: Call = {}): Promise<void> {
    await this.#ask(
      { method: 'DELETE', path: `/parked/${encodeURIComponent(id)}`, expected: [204], isAnswer: null },
      signal,
    );
  }

  /** How many past items meet the filter, from a time such as `2027-01-31T00:00:00Z` or from the first one, and before `until`. */
  async countMatches(since = '1970-01-01T00:00:00Z', { until, signal }: CountOptions = {}): Promise<number> {
    const end = until === undefined ? '' : `&until=${encodeURIComponent(until)}`;
    let total = 0;
    for (let next: string | null = since; next !== null;) {
      const path = `/matches?since=${encodeURIComponent(next)}${end}`;
      const answer = await this.#ask(
        { method: 'GET', path, expected: [200], isAnswer: has('matching', 'countedUntil') },
        signal,
      );
      const { matching, countedUntil } = answer as { readonly matching: number; readonly countedUntil: string | null };
      total += matching;
      next = countedUntil;
    }
    return total;
  }

  /**
   * Continues from this time, or from `now` or `beginning`. Later items are delivered again.
   * A time that could skip undelivered items rejects with `subscription-in-use`, unless `acceptLoss` is true.
   */
  async seek(
    to: string,
    { acceptLoss, signal }: Call & { readonly acceptLoss?: boolean } = {},
  ): Promise<SubscriptionState> {
    return (await this.#ask(
      { ...postOf('/seek', { to, ...(acceptLoss === true && { acceptLoss }) }), expected: [200], isAnswer: isState },
      signal,
    )) as SubscriptionState;
  }

  /** Whether `seek` to this time could skip undelivered items. Changes nothing. */
  async wouldSkip(to: string, { signal }: Call = {}): Promise<boolean> {
    try {
      await this.#ask({ ...postOf('/seek', { to, dryRun: true }), expected: [200], isAnswer: isState }, signal);
      return false;
    } catch (error) {
      if (error instanceof ProblemError && error.code === 'subscription-in-use') return true;
      throw error;
    }
  }

  /** Delivers the items again that were saved from `since` (or `beginning`) and before `until`. Returns how many. */
  async replay(since: string, until: string, { onProgress, signal }: ReplayOptions = {}): Promise<number> {
    let total = 0;
    for (let next: string | null = since; next !== null;) {
      const answer = await this.#ask(
        { ...postOf('/seek', { to: next, until }), expected: [200], isAnswer: has('replayed', 'replayedUntil') },
        signal,
      );
      const { replayed, replayedUntil } = answer as {
        readonly replayed: number;
        readonly replayedUntil: string | null;
      };
      total += replayed;
      next = replayedUntil;
      if (next !== null) onProgress?.(next);
    }
    return total;
  }

  /** Hands out no item until the end or `resume`. Items wait meanwhile, and workers finish those that they have. */
  async pause({ signal, for: duration, until }: PauseOptions = {}): Promise<SubscriptionState> {
    return (await this.#ask(
      { ...postOf('/pause', { for: duration, until }), expected: [200], isAnswer: isState },
      signal,
    )) as SubscriptionState;
  }

  /** Continues where `pause` has stopped it. */
  async resume({ signal }: Call = {}): Promise<SubscriptionState> {
    return (await this.#ask(
      { ...postOf('/resume', {}), expected: [200], isAnswer: isState },
      signal,
    )) as SubscriptionState;
  }

  /** Forgets which versions were confirmed, so that no item is outdated by them. `seek` then delivers the whole history. */
  async forgetVersions({ signal }: Call = {}): Promise<void> {
    await this.#ask({ method: 'DELETE', path: '/versions', expected: [204], isAnswer: null }, signal);
  }

  /** Ends the problem `items-missed` until it misses another item. The count `missed` stays. */
  async dismissMissed({ signal }: Call = {}): Promise<void> {
    await this.#ask({ method: 'DELETE', path: '/missed', expected: [204], isAnswer: null }, signal);
  }

  /** Deletes its position and parked items, after it was removed from the subscriptions file. */
  async delete({ signal }: Call = {}): Promise<void> {
    await this.#ask({ method: 'DELETE', path: '', expected: [204], isAnswer: null }, signal);
  }

  /**
   * `parse` replaces that of the client for pulls, and `fields` are added to them.
   * @internal
   */
  channel(parse = this.#connection.parse, fields: object = {}): Channel {
    return {
      name: this.name,
      retry: this.#connection.retry ?? DEFAULT_RETRY,
      send: async (action, request, { signal, timeoutMs }) => {
        const isPull = action === 'pull';
        const retry = timeoutMs === undefined ? null : { ...DEFAULT_RETRY, deadlineMs: timeoutMs };
        const connection = { ...this.#connection, retry, ...(isPull && { parse }) };
        const asked = postOf(this.#path(`/${action}`), isPull ? { ...request, ...fields } : request);
        return (
          await exchange(
            connection,
            { ...asked, expected: [200], isAnswer: has(isPull ? 'deliveries' : 'results') },
            signal,
          )
        ).body;
      },
    };
  }

  async #actOn(
    path: string,
    ids: string | readonly string[],
    signal?: AbortSignal,
    { idempotencyKey, keepOrder, unlessResentSince }: ResendOptions & ResendRules = {},
  ): Promise<ActionResult[]> {
    const all = [ids].flat();
    const results: ActionResult[] = [];
    // Dropping the oldest first would let the next one with its order key be delivered.
    for (const part of path === '/drop' ? partsOf(all).toReversed() : partsOf(all)) {
      const asked = postOf(path, { ids: part, keepOrder, unlessResentSince }, idempotencyKey);
      const isAnswer = (body: Fields): boolean =>
        part.every((id) => (body['results'] as ActionResult[]).some((result) => result.id === id));
      const answer = await this.#ask({ ...asked, expected: [200], isAnswer }, signal);
      results.push(...(answer as { readonly results: ActionResult[] }).results);
    }
    const indexes = new Map([...new Set(all)].map((id, index) => [id, index]));
    return results.toSorted((a, b) => (indexes.get(a.id) ?? 0) - (indexes.get(b.id) ?? 0));
  }

  async #ask(asked: Exchange, signal?: AbortSignal): Promise<unknown> {
    return (await exchange(this.#connection, { ...asked, path: this.#path(asked.path) }, signal)).body;
  }

  #path(rest: string): string {
    return `/v1/subscriptions/${encodeURIComponent(this.name)}${rest}`;
  }
}

/** The ids of each request, oldest first. The parts have equal sizes, because a single id keeps no order. */
function partsOf(ids: readonly string[]): string[][] {
  const count = Math.ceil(ids.length / MAX_IDS);
  const sorted = count > 1 ? ids.toSorted(new Intl.Collator('en', { numeric: true }).compare) : ids;
  const startOf = (part: number): number => Math.floor((part * ids.length) / count);
  return Array.from({ length: count }, (_, part) => sorted.slice(startOf(part), startOf(part + 1)));
}

const postOf = (path: string, body: object, idempotencyKey?: string) =>
  ({
    method: 'POST',
    path,
    headers: {
      'content-type': 'application/json',
      ...(idempotencyKey !== undefined && { 'idempotency-key': idempotencyKey }),
    },
    body: JSON.stringify(body),
  }) as const;

/** All subscriptions that the API key can use. */
export async function listSubscriptions(connection: Connection, { signal }: Call): Promise<SubscriptionState[]> {
  const asked = { method: 'GET', path: '/v1/subscriptions', expected: [200], isAnswer: has('subscriptions') } as const;
  const { body } = await exchange(connection, asked, signal);
  return (body as { readonly subscriptions: SubscriptionState[] }).subscriptions;
}

/** The history of each item with this id, deduplication key or content. */
export async function searchItems(connection: Connection, text: string, { signal }: Call): Promise<ItemHistory[]> {
  const asked = { ...postOf('', { text }), path: '/v1/items/search', expected: [200], isAnswer: has('items') };
  const { body } = await exchange(connection, asked, signal);
  return (body as { readonly items: ItemHistory[] }).items;
}
