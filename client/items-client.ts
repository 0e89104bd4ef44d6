// The client of the item-integration service. Needs nothing but fetch: Node, Deno and browsers run it.
import { type Connection, connectionOf, type ItemsClientOptions } from './connection.ts';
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
import {
  deleteAll,
  type DeleteAllCall,
  type ErasedItems,
  type ErasureCall,
  type ErasureStatus,
  readErasure,
} from './erasure.ts';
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
} from './history-types.ts';
import { type Exchange, exchange, type Fields, has, read } from './exchange.ts';
import { type FeedOptions, followFeed } from './feed.ts';
import type { LineResult } from './line-stream.ts';
import { type ExportCall, type ExportPage, exportPages, queryOf } from './moving.ts';
import { type ObjectCall, type ObjectPagesCall, type VersionPage, versionPages } from './objects.ts';
import type { OutLine } from './read-ahead.ts';
import {
  type BatchCall,
  bodyOf,
  type Key,
  type KeyedCall,
  type LinesCall,
  linesOf,
  type RepeatableCall,
  saveBatch,
  type SaveCall,
  saveLines,
  saveOne,
  type StreamCall,
} from './saving.ts';
import { Setup } from './setup.ts';
import { PostingClient } from './posting-client.ts';
import { Source } from './source.ts';
import { listSubscriptions, searchItems, Subscription } from './subscription.ts';

type Call = { readonly signal?: AbortSignal };
export type LookupCall = Call &
  KeyedCall & {
    /** Also finds a webhook with this content, although a save would not be its duplicate. */
    readonly webhooks?: boolean;
  };
export type ListCall = Call & {
  /** By time of creation (`asc`). */
  readonly order?: 'asc' | 'desc';
  /** Items per page, 1 to 1,000 (1,000). */
  readonly limit?: number;
  /** The `nextCursor` of a page. */
  readonly cursor?: string;
  /** Only the items of this client or webhook source. A page can then be empty, and still have a next one. */
  readonly source?: string;
};

/**
 * Expected outcomes are return values. Everything else is thrown: a `ProblemError` (the service rejected the request),
 * an `UnreachableError` (no response until the deadline) or the reason of the `AbortSignal`.
 */
export class ItemsClient {
  readonly #connection: Connection;

  constructor(options: ItemsClientOptions) {
    this.#connection = connectionOf(options);
  }

  /** Saves an item, or finds the existing one. Retries until the deadline; a retry never creates a second item. */
  async save(content: Content, call: SaveCall = {}): Promise<SaveOutcome> {
    return await this.saveBody(bodyOf(content, call), call);
  }

  /**
   * Like `save`, for a request body that is already JSON: parsing it here could change a number.
   * @internal
   */
  async saveBody(body: string, call: RepeatableCall = {}): Promise<SaveOutcome> {
    return await saveOne(this.#connection, body, call);
  }

  /**
   * Saves up to 1,000 items in one request. Each has its own result. Retries the batch until no item has a temporary
   * error, or the deadline passes.
   */
  async saveBatch<C extends Content>(contents: readonly C[], call: BatchCall<C> = {}): Promise<BatchOutcome> {
    return await saveBatch(this.#connection, contents, call);
  }

  /** Saves any number of items and yields the result of each, in order. Reads the source only as fast as you read. */
  async *saveStream<C extends Content>(
    contents: AsyncIterable<C> | Iterable<C>,
    call: StreamCall<C> = {},
  ): AsyncGenerator<BatchResult, void, undefined> {
    for await (const { result } of this.sendLines(linesOf(contents, call), call)) if (result !== null) yield result;
  }

  /**
   * Like `saveStream`, for lines that are already JSON, `{"content": …}` each, without line feeds.
   * @internal
   */
  sendLines<T>(lines: AsyncIterable<OutLine<T>>, call: LinesCall = {}): AsyncGenerator<LineResult<T>, void, undefined> {
    return saveLines(this.#connection, lines, call);
  }

  /** The item, or null. */
  async get(id: string, { signal }: Call = {}): Promise<Item | ExpiredItem | null> {
    const path = `/v1/items/${encodeURIComponent(id)}`;
    const found = await this.#unlessGone(
      { method: 'GET', path, expected: [200], isAnswer: isAbout(id) },
      signal,
      ({ item }) => item ?? null,
    );
    return found as Item | ExpiredItem | null;
  }

  /** The request that the item came with. Null if there is no such item, or if its content has expired. */
  async original(id: string, { signal }: Call = {}): Promise<Original | null> {
    const readPart = (part: string, isAnswer: Exchange['isAnswer']): Promise<unknown> => {
      const path = `/v1/items/${encodeURIComponent(id)}/${part}`;
      return this.#unlessGone({ method: 'GET', path, expected: [200], isAnswer }, signal, () => null);
    };
    const [request, body] = await Promise.all([
      readPart('request', has('method', 'headers')),
      readPart('original', null),
    ]);
    return request === null || body === null ? null : ({ ...(request as object), body } as Original);
  }

  /** Finds the item with a content, and shows how the service identifies that content. */
  lookup(content: Content, call?: LookupCall): Promise<Lookup>;
  /** Finds the item with a deduplication key. */
  lookup(content: undefined, call: LookupCall & { readonly dedupKey: Key }): Promise<Pick<Lookup, 'item'>>;
  async lookup(content: Content | undefined, call: LookupCall = {}): Promise<Lookup> {
    return await this.lookupBody(bodyOf(content, call), call);
  }

  /**
   * Like `lookup`, for a request body that is already JSON.
   * @internal
   */
  async lookupBody(body: string, { signal, webhooks }: LookupCall = {}): Promise<Lookup> {
    const headers = { 'content-type': 'application/json' };
    const path = `/v1/items/lookup${webhooks === undefined ? '' : `?webhooks=${webhooks}`}`;
    const asked = { method: 'POST', path, headers, body, expected: [200], isAnswer: has('item') } as const;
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
    const gone = await this.#unlessGone(
      { method: 'DELETE', path, expected: [204], isAnswer: null },
      signal,
      () => false,
    );
    return gone !== false;
  }

  /** Erases any number of items, many in each request. After an error, call it again with the same ids. */
  async deleteAll(ids: readonly string[], call: DeleteAllCall = {}): Promise<ErasedItems> {
    return await deleteAll(this.#connection, ids, call);
  }

  /** Erases the errors, responses and differences in the delivery history of an item. The item and its deliveries stay. */
  async eraseHistory(id: string, { signal }: Call = {}): Promise<void> {
    const path = `/v1/items/${encodeURIComponent(id)}/timeline`;
    await this.#unlessGone({ method: 'DELETE', path, expected: [204], isAnswer: null }, signal, () => null);
  }

  /** Which locations still have what was erased. Call it after your last `delete`, and later with the `at` that it gave. */
  async erasureStatus(call: ErasureCall = {}): Promise<ErasureStatus> {
    return await readErasure(this.#connection, call);
  }

  /** Totals since the service was set up. */
  async stats({ signal }: Call = {}): Promise<Stats> {
    return await read(this.#connection, '/v1/stats', has('saved', 'duplicates'), signal);
  }

  /** Yields all items, one page at a time. */
  async *list({ order = 'asc', limit = 1_000, cursor, source, signal }: ListCall = {}): AsyncGenerator<
    Page,
    void,
    undefined
  > {
    for (let next: string | null | undefined = cursor; next !== null;) {
      const query = new URLSearchParams({ limit: `${limit}`, order, ...(next === undefined ? {} : { cursor: next }) });
      if (source !== undefined) query.set('source', source);
      const path = `/v1/items?${query.toString()}`;
      const page: Page = await read(this.#connection, path, has('items', 'nextCursor'), signal);
      yield page;
      next = page.nextCursor;
    }
  }

  /** The newest version of an object. Null if there is no such object, or if that version was erased. */
  async newest(versionOf: Key, { source, signal }: ObjectCall = {}): Promise<Item | ExpiredItem | null> {
    const path = `/v1/objects/newest?${queryOf({ versionOf: versionOf.toString(), source })}`;
    const asked = { method: 'GET', path, expected: [200], isAnswer: has('id', 'versionNumber') } as const;
    return (await this.#unlessGone(asked, signal, ({ item }) => item ?? null)) as Item | ExpiredItem | null;
  }

  /** Yields the versions of an object, newest first, one page at a time. */
  history(versionOf: Key, call: ObjectPagesCall = {}): AsyncGenerator<VersionPage, void, undefined> {
    return versionPages(this.#connection, versionOf.toString(), call);
  }

  /** Yields the newest version of each object, one page at a time. */
  objects(call: ObjectPagesCall = {}): AsyncGenerator<VersionPage, void, undefined> {
    return versionPages(this.#connection, undefined, call);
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
    const asked = {
      method: 'GET',
      path: `/v1/events/${encodeURIComponent(id)}`,
      expected: [200],
      isAnswer: isAbout(id),
    } as const;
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
    return (await this.#unlessGone(
      { method: 'GET', path, expected: [200], isAnswer: isAbout(id) },
      signal,
      () => null,
    )) as Timeline | null;
  }

  /** The webhook sources of your space. */
  async sources({ signal }: Call = {}): Promise<SourceState[]> {
    return (await read<{ sources: SourceState[] }>(this.#connection, '/v1/sources', has('sources'), signal)).sources;
  }

  /** The webhooks, posts and attempts of all sources, clients and subscriptions that your API key can use. */
  async traffic(range: TrafficRange = 'hour', { signal }: Call = {}): Promise<ServiceTraffic> {
    return await read(this.#connection, `/v1/traffic?range=${range}`, has('points'), signal);
  }

  source(name: string): Source {
    return new Source(name, this.#connection);
  }

  /** The API clients of your space that post items. An admin also gets those of other spaces, as `SPACE/NAME`. */
  async clients({ signal }: Call = {}): Promise<ClientList> {
    return await read(this.#connection, '/v1/clients', has('clients'), signal);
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
    return await read(this.#connection, '/v1/access', has('needsKey'), signal);
  }

  /** What the status page shows. An API key needs `subscriptions:manage` for all subscriptions, and no space. */
  async status({ signal }: Call = {}): Promise<ServiceStatus> {
    return await read(this.#connection, '/v1/status', has('openProblems'), signal);
  }

  /** Saves a test notice; its `timeline` shows whether it has arrived. Rejects with `not-found` if no subscription would get it. */
  async testNotice({ signal }: Call = {}): Promise<TestNotice> {
    const asked = {
      method: 'POST',
      path: '/v1/notices/test',
      expected: [201],
      isAnswer: has('id', 'subscriptions'),
    } as const;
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

const isAbout = (id: string) => (body: Fields) => body['id'] === id;

const GONE: ReadonlySet<string> = new Set(['item-not-found', 'content-expired']);
