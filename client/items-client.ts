// The client of the item-integration service. Needs nothing but fetch: Node, Deno and browsers run it.
import { readResult } from './batch-results.ts';
import type {
  BatchOutcome,
  BatchResult,
  Content,
  ExpiredItem,
  FeedEntry,
  Item,
  ItemHistory,
  Lookup,
  Original,
  Page,
  SaveOutcome,
  Stats,
  SubscriptionState,
} from './contract.ts';
import { type ErasureCall, type ErasureStatus, readErasure } from './erasure.ts';
import { ProblemError } from './errors.ts';
import {
  type EventPage,
  type EventsCall,
  type EventSummary,
  type FilterCall,
  type FilterMatches,
  listEvents,
  type SearchCall,
  searchEvents,
  type SearchPage,
  tryFilter,
} from './events.ts';
import type {
  Access,
  ClientList,
  ServiceStatus,
  ServiceTraffic,
  SourceState,
  TestNotice,
  Timeline,
  TrafficRange,
} from './evidence-types.ts';
import { type Connection, type Exchange, exchange, randomKey, read } from './exchange.ts';
import { type FeedOptions, followFeed } from './feed.ts';
import { type LineResult, sendLines } from './line-stream.ts';
import { type ExportCall, type ExportPage, exportPages, type ImportOptions } from './moving.ts';
import type { OutLine } from './read-ahead.ts';
import { DEFAULT_RETRY, passesByItself, pause, pauseMs, type RetryOptions } from './retry.ts';
import { Setup } from './setup.ts';
import { PostingClient } from './posting-client.ts';
import { Source } from './source.ts';
import { listSubscriptions, searchItems, Subscription } from './subscription.ts';
import { parseKeepingDigits } from './whole-numbers.ts';

export type ItemsClientOptions = {
  /** Such as `https://items.example.com`, with a path if the service is behind one, and `user:password@` for a proxy. */
  readonly baseUrl: string;
  readonly apiKey?: string;
  /** `x-api-key` leaves `Authorization` to a proxy. A password in `baseUrl` implies it. */
  readonly apiKeyHeader?: 'authorization' | 'x-api-key';
  /** Changes some of the defaults; `false` sends every request once. */
  readonly retry?: Partial<RetryOptions> | false;
  readonly fetch?: typeof globalThis.fetch;
  /** Reads JSON. By default, a whole number that `JSON.parse` would round becomes a string. */
  readonly parse?: (text: string) => unknown;
};

type Call = { readonly signal?: AbortSignal };
type RepeatableCall = Call & {
  /** A later call with the same key is a retry of this one. A new random key by default. */
  readonly idempotencyKey?: string;
};
/** A number is the same key as its text. */
type DedupKey = string | number | bigint;
type KeyedCall = {
  /** Identifies the item among those of your API key, whatever its content. By default the content identifies it. */
  readonly dedupKey?: DedupKey;
};
export type SaveCall = RepeatableCall & KeyedCall;
export type LookupCall = Call &
  KeyedCall & {
    /** Also finds a webhook with this content, although a save would not be its duplicate. */
    readonly webhooks?: boolean;
  };
export type BatchCall<C extends Content = Content> = RepeatableCall & {
  /** Results hold ids instead of items. */
  readonly minimal?: boolean;
  /** Returns the deduplication key of each item, see `SaveCall`. */
  readonly dedupKey?: (content: C) => DedupKey;
};
export type StreamCall<C extends Content = Content> = BatchCall<C> & {
  /** The number of the first content, to continue an interrupted stream under the same `idempotencyKey` (1). */
  readonly first?: number;
  /** Saves the contents as events of this webhook source, so that only those that it missed are added. */
  readonly source?: string | undefined;
  /** Limits of what is read from the source and has no result yet: lines (4,000) and bytes (4 MiB). */
  readonly maxLines?: number;
  readonly maxBytes?: number;
  /** Called before each retry. */
  readonly onInterruption?: (error: Error, pauseMs: number) => void;
};
export type ListCall = Call & {
  /** By time of creation (`asc`). */
  readonly order?: 'asc' | 'desc';
  /** Items per page, 1 to 1,000 (1,000). */
  readonly limit?: number;
  /** The `nextCursor` of a page. */
  readonly cursor?: string;
};

function loginOf({ baseUrl, apiKey, apiKeyHeader }: ItemsClientOptions): Record<string, string> {
  const { username, password } = new URL(baseUrl);
  // Each escape becomes one character, because btoa takes bytes.
  const login = `${username}:${password}`.replaceAll(/%([\da-f]{2})/gi, (_, hex: string) =>
    String.fromCodePoint(parseInt(hex, 16)),
  );
  const ofProxy = login === ':' ? {} : { authorization: `Basic ${btoa(login)}` };
  if (apiKey === undefined) return ofProxy;
  return login !== ':' || apiKeyHeader === 'x-api-key'
    ? { ...ofProxy, 'x-api-key': apiKey }
    : { authorization: `Bearer ${apiKey}` };
}

/**
 * Expected outcomes are return values. Everything else is thrown: a `ProblemError` (the service rejected the request),
 * an `UnreachableError` (no response until the deadline) or the reason of the `AbortSignal`.
 */
export class ItemsClient {
  readonly #connection: Connection;

  constructor(options: ItemsClientOptions) {
    const { baseUrl, fetch = globalThis.fetch, parse = parseKeepingDigits, retry = {} } = options;
    this.#connection = {
      baseUrl: Object.assign(new URL(baseUrl), { username: '', password: '' }).href.replace(/\/+$/, ''),
      // Browsers reject fetch if it is called as a method of another object.
      fetch: (...args) => fetch(...args),
      parse: (text) => parse(text),
      headers: loginOf(options),
      retry: retry === false ? null : { ...DEFAULT_RETRY, ...retry },
    };
  }

  /** Saves an item, or finds the existing one. Retries until the deadline; a retry never creates a second item. */
  async save(content: Content, call: SaveCall = {}): Promise<SaveOutcome> {
    return await this.saveBody(bodyOf(content, call.dedupKey), call);
  }

  /**
   * Like `save`, for a request body that is already JSON: parsing it here could change a number.
   * @internal
   */
  async saveBody(body: string, { idempotencyKey, signal }: RepeatableCall = {}): Promise<SaveOutcome> {
    // `lenient`, because a duplicate is an expected outcome here. The service needs no memory for a key that is random.
    const prefer = idempotencyKey === undefined ? 'handling=lenient, idempotency-key=random' : 'handling=lenient';
    const headers = saveHeaders(idempotencyKey ?? randomKey(), prefer);
    const answer = await exchange(
      this.#connection,
      { method: 'POST', path: '/v1/items', headers, body, expected: [200, 201] },
      signal,
    );
    const isReplayed = answer.headers.get('idempotent-replayed') === 'true';
    const kind = answer.status === 200 ? 'duplicate' : isReplayed ? 'replayed' : 'saved';
    const { contentDiffers, ...item } = answer.body as Item & Pick<SaveOutcome, 'contentDiffers'>;
    return contentDiffers === undefined ? { kind, item } : { kind, item, contentDiffers };
  }

  /**
   * Saves up to 1,000 items in one request. Each has its own result. Retries the batch until no item has a temporary
   * error, or the deadline passes.
   */
  async saveBatch<C extends Content>(contents: readonly C[], call: BatchCall<C> = {}): Promise<BatchOutcome> {
    const { idempotencyKey = randomKey(), minimal = false, signal } = call;
    const asked = {
      method: 'POST',
      // `first` asks an instance of 1.3.1 for the same as `PER_ITEM`.
      path: '/v1/items/batch?first=1',
      headers: saveHeaders(idempotencyKey, minimal ? `${PER_ITEM}, return=minimal` : PER_ITEM),
      body: `{"items":[${contents.map((content) => bodyOf(content, call.dedupKey?.(content))).join()}]}`,
      expected: [200, 207],
    } as const;
    const { retry } = this.#connection;
    const endMs = performance.now() + (retry?.deadlineMs ?? 0);
    let outcome: BatchOutcome | null = null;
    for (let attempt = 1; ; attempt++) {
      const left = retry && { ...retry, deadlineMs: endMs - performance.now() };
      try {
        const { body } = await exchange({ ...this.#connection, retry: left }, asked, signal);
        const batch = body as Omit<BatchOutcome, 'results'> & { results: unknown[] };
        outcome = { ...batch, results: batch.results.map(readResult) };
      } catch (error) {
        signal?.throwIfAborted();
        // What an earlier attempt has saved must not get lost.
        if (outcome === null) throw error;
        return outcome;
      }
      const waitMs = retry === null ? Infinity : pauseMs(attempt, null, retry);
      if (!outcome.results.some(failedForNow) || performance.now() + waitMs >= endMs) return outcome;
      await pause(waitMs, signal);
    }
  }

  /** Saves any number of items and yields the result of each, in order. Reads the source only as fast as you read. */
  async *saveStream<C extends Content>(
    contents: AsyncIterable<C> | Iterable<C>,
    call: StreamCall<C> = {},
  ): AsyncGenerator<BatchResult, void, undefined> {
    for await (const { result } of this.sendLines(linesOf(contents, call.dedupKey), call))
      if (result !== null) yield result;
  }

  /**
   * Like `saveStream`, for lines that are already JSON, `{"content": …}` each, without line feeds.
   * @internal
   */
  sendLines<T>(
    lines: AsyncIterable<OutLine<T>>,
    call: Omit<StreamCall, 'dedupKey'> & { readonly importing?: ImportOptions | undefined } = {},
  ): AsyncGenerator<LineResult<T>, void, undefined> {
    return sendLines(this.#connection, lines, {
      idempotencyKey: call.idempotencyKey ?? randomKey(),
      first: call.first ?? 1,
      source: call.source,
      importing: call.importing,
      headers: { prefer: call.minimal === true ? `${PER_ITEM}, return=minimal, results=each` : PER_ITEM },
      // The results of an import are longer, and the service holds only 6 MiB of them.
      maxLines: call.maxLines ?? (call.importing === undefined ? 4_000 : 1_000),
      maxBytes: call.maxBytes ?? 4_194_304,
      signal: call.signal,
      onInterruption: call.onInterruption,
    });
  }

  /** The item, or null. */
  async get(id: string, { signal }: Call = {}): Promise<Item | ExpiredItem | null> {
    const path = `/v1/items/${encodeURIComponent(id)}`;
    const found = await this.#unlessGone({ method: 'GET', path, expected: [200] }, signal, ({ item }) => item ?? null);
    return found as Item | ExpiredItem | null;
  }

  /** The request that the item came with. Null if there is no such item, or if its content has expired. */
  async original(id: string, { signal }: Call = {}): Promise<Original | null> {
    const readPart = (part: string, isBinary = false): Promise<unknown> => {
      const path = `/v1/items/${encodeURIComponent(id)}/${part}`;
      return this.#unlessGone({ method: 'GET', path, expected: [200], isBinary }, signal, () => null);
    };
    const [request, body] = await Promise.all([readPart('request'), readPart('original', true)]);
    return request === null || body === null ? null : ({ ...(request as object), body } as Original);
  }

  /** Finds the item with a content, and shows how the service identifies that content. */
  lookup(content: Content, call?: LookupCall): Promise<Lookup>;
  /** Finds the item with a deduplication key. */
  lookup(content: undefined, call: LookupCall & Required<KeyedCall>): Promise<Pick<Lookup, 'item'>>;
  async lookup(content: Content | undefined, call: LookupCall = {}): Promise<Lookup> {
    return await this.lookupBody(bodyOf(content, call.dedupKey), call);
  }

  /**
   * Like `lookup`, for a request body that is already JSON.
   * @internal
   */
  async lookupBody(body: string, { signal, webhooks }: LookupCall = {}): Promise<Lookup> {
    const headers = { 'content-type': 'application/json' };
    const path = `/v1/items/lookup${webhooks === undefined ? '' : `?webhooks=${webhooks}`}`;
    const asked = { method: 'POST', path, headers, body, expected: [200] } as const;
    const found = await this.#unlessGone(asked, signal, ({ item = null, kind, canonical, sha256 }) => ({
      item,
      kind,
      canonical,
      sha256,
    }));
    return found as Lookup;
  }

  /** Erases an item. False if there is none, which can also mean that an earlier attempt erased it. */
  async delete(id: string, { signal }: Call = {}): Promise<boolean> {
    const path = `/v1/items/${encodeURIComponent(id)}`;
    const gone = await this.#unlessGone({ method: 'DELETE', path, expected: [204] }, signal, () => false);
    return gone !== false;
  }

  /** Erases the errors, responses and differences in the delivery history of an item. The item and its deliveries stay. */
  async eraseHistory(id: string, { signal }: Call = {}): Promise<void> {
    const path = `/v1/items/${encodeURIComponent(id)}/timeline`;
    await this.#unlessGone({ method: 'DELETE', path, expected: [204] }, signal, () => null);
  }

  /** Which locations still have what was erased. Call it after your last `delete`, and later with the `at` that it gave. */
  async erasureStatus(call: ErasureCall = {}): Promise<ErasureStatus> {
    return await readErasure(this.#connection, call);
  }

  /** Totals since the service was set up. */
  async stats({ signal }: Call = {}): Promise<Stats> {
    return (await exchange(this.#connection, { method: 'GET', path: '/v1/stats', expected: [200] }, signal))
      .body as Stats;
  }

  /** Yields all items, one page at a time. */
  async *list({ order = 'asc', limit = 1_000, cursor, signal }: ListCall = {}): AsyncGenerator<Page, void, undefined> {
    for (let next: string | null | undefined = cursor; next !== null;) {
      const query = new URLSearchParams({ limit: `${limit}`, order, ...(next === undefined ? {} : { cursor: next }) });
      const path = `/v1/items?${query.toString()}`;
      const page = (await exchange(this.#connection, { method: 'GET', path, expected: [200] }, signal)).body as Page;
      yield page;
      next = page.nextCursor;
    }
  }

  /** @internal For `items export`. */
  exportPages(call: ExportCall): AsyncGenerator<ExportPage, void, undefined> {
    return exportPages(this.#connection, call);
  }

  /** Yields each saved item once, in order, without end. Reconnects by itself. */
  feed(options: FeedOptions = {}): AsyncGenerator<FeedEntry, never, undefined> {
    return followFeed(this.#connection, options);
  }

  /** Works through the items of a subscription. Any number of workers can share one. */
  subscription(name: string): Subscription {
    return new Subscription(name, this.#connection);
  }

  /** All subscriptions that your API key can use. */
  async subscriptions(call: Call = {}): Promise<SubscriptionState[]> {
    return await listSubscriptions(this.#connection, call);
  }

  /** Finds items by their id, deduplication key or content, from any sender, and shows what became of them. */
  async search(text: string, call: Call = {}): Promise<ItemHistory[]> {
    return await searchItems(this.#connection, text, call);
  }

  /** One page of events, newest first: items with their type and their state in each subscription. */
  async events(call: EventsCall = {}): Promise<EventPage> {
    return await listEvents(this.#connection, call);
  }

  /** One event as `events` lists it. Null if there is none, or if its content has expired. */
  async event(id: string, { signal }: Call = {}): Promise<EventSummary | null> {
    const asked = { method: 'GET', path: `/v1/events/${encodeURIComponent(id)}`, expected: [200] } as const;
    return (await this.#unlessGone(asked, signal, () => null)) as EventSummary | null;
  }

  /** Which recent events a subscription with this filter would take. It changes nothing. */
  async tryFilter(call: FilterCall): Promise<FilterMatches> {
    return await tryFilter(this.#connection, call);
  }

  /** Finds any text in any event, newest first. Yields a page about every second. To stop, leave the loop. */
  searchEvents(text: string, call: SearchCall = {}): AsyncGenerator<SearchPage, void, undefined> {
    return searchEvents(this.#connection, text, call);
  }

  /** What happened to an item: when it came and came again, each attempt to deliver it, and what people did. Or null. */
  async timeline(id: string, { signal }: Call = {}): Promise<Timeline | null> {
    const path = `/v1/items/${encodeURIComponent(id)}/timeline`;
    return (await this.#unlessGone({ method: 'GET', path, expected: [200] }, signal, () => null)) as Timeline | null;
  }

  /** The webhook sources of your space. */
  async sources({ signal }: Call = {}): Promise<SourceState[]> {
    return (await read<{ sources: SourceState[] }>(this.#connection, '/v1/sources', signal)).sources;
  }

  /** The webhooks, posts and attempts of all sources, clients and subscriptions that your API key can use. */
  async traffic(range: TrafficRange = 'hour', { signal }: Call = {}): Promise<ServiceTraffic> {
    return await read(this.#connection, `/v1/traffic?range=${range}`, signal);
  }

  source(name: string): Source {
    return new Source(name, this.#connection);
  }

  /** The API clients of your space that post items. */
  async clients({ signal }: Call = {}): Promise<ClientList> {
    return await read(this.#connection, '/v1/clients', signal);
  }

  client(name: string): PostingClient {
    return new PostingClient(name, this.#connection);
  }

  /** Creates, changes and deletes sources and subscriptions. */
  get setup(): Setup {
    return new Setup(this.#connection);
  }

  /** What your API key is and may do. Rejects with `unauthorized` if the service needs a key, and yours is missing or wrong. */
  async access({ signal }: Call = {}): Promise<Access> {
    return await read(this.#connection, '/v1/access', signal);
  }

  /** What the status page shows. An API key needs `subscriptions:manage` for all subscriptions, and no space. */
  async status({ signal }: Call = {}): Promise<ServiceStatus> {
    return await read(this.#connection, '/v1/status', signal);
  }

  /** Saves a test notice; its `timeline` shows whether it has arrived. Rejects with `not-found` if no subscription would get it. */
  async testNotice({ signal }: Call = {}): Promise<TestNotice> {
    const asked = { method: 'POST', path: '/v1/notices/test', expected: [201] } as const;
    return (await exchange(this.#connection, asked, signal)).body as TestNotice;
  }

  /** `whenGone` gets the problem, which has an `item` if only the content is gone. */
  async #unlessGone(
    asked: Exchange,
    signal: AbortSignal | undefined,
    whenGone: (problem: ProblemError['body']) => unknown,
  ): Promise<unknown> {
    try {
      return (await exchange(this.#connection, asked, signal)).body;
    } catch (error) {
      if (error instanceof ProblemError && GONE.has(error.code)) return whenGone(error.body);
      throw error;
    }
  }
}

const GONE: ReadonlySet<string> = new Set(['item-not-found', 'content-expired']);

const failedForNow = (result: BatchResult): boolean =>
  result.kind === 'failed' && passesByItself(result.status, result.code);

/** We read every result, and would lose them with an error status for a part of them. */
const PER_ITEM = 'status=per-item';

const saveHeaders = (idempotencyKey: string, prefer: string): Record<string, string> => ({
  'content-type': 'application/json',
  'idempotency-key': idempotencyKey,
  prefer,
});

const bodyOf = (content: Content | undefined, dedupKey: DedupKey | undefined): string =>
  JSON.stringify({ content, dedupKey: typeof dedupKey === 'string' ? dedupKey : dedupKey?.toString() });

async function* linesOf<C extends Content>(
  contents: AsyncIterable<C> | Iterable<C>,
  dedupKey: ((content: C) => DedupKey) | undefined,
): AsyncGenerator<OutLine<null>> {
  const encoder = new TextEncoder();
  for await (const content of contents) {
    yield { bytes: encoder.encode(bodyOf(content, dedupKey?.(content))), tag: null };
  }
}
