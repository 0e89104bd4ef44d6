// The HTTP application with an in-memory store. Keeps all saves and log lines.
import type { FastifyInstance, LightMyRequestResponse } from 'fastify';
import { afterAll, beforeEach } from 'vitest';
import type { Scope } from '../../src/features/auth/key-file.ts';
import type { KeyCheck } from '../../src/features/auth/keyring.ts';
import { RejectedQueue } from '../../src/features/rejected/rejected-queue.ts';
import { Recorder } from '../../src/features/history/recorder.ts';
import { ProxyWatch } from '../../src/http/admission/access/proxy-watch.ts';
import { type AppDeps, buildApp } from '../../src/http/app.ts';
import { ClientWatch } from '../../src/http/routes/clients/client-watch.ts';
import { BatchAdmission } from '../../src/http/admission/limits/batch-admission.ts';
import { ENDLESS_TIMES } from '../../src/http/server/limits.ts';
import { Floods } from '../../src/http/admission/overload/floods.ts';
import { FairScheduler } from '../../src/http/admission/overload/fair-scheduler.ts';
import { contentDiffers } from '../../src/model/content.ts';
import { type ExpiredItem, expiredItemAt, type Item, itemAt } from '../../src/model/item.ts';
import { comparePositions, formatItemId, type ItemPosition, parseItemId } from '../../src/model/log-id.ts';
import type { ItemErasure, ItemPage, ItemStore, ListCursor, ListOrder } from '../../src/model/ports.ts';
import type { SaveOutcome, SaveRequest } from '../../src/model/save.ts';
import { spaceOf } from '../../src/model/space.ts';
import { createLogger } from '../../src/lib/observability/logger.ts';
import { createMetrics, type Metrics } from '../../src/lib/observability/metrics.ts';
import { Readiness } from '../../src/lib/observability/readiness.ts';
import { readErasureStatus } from '../../src/app/erasure-status.ts';
import { watchSources } from '../../src/app/open-sources.ts';
import { EventFinder } from '../../src/features/search/event-finder.ts';
import { holdToContract } from './checked-inject.ts';
import { MemoryDeliveries } from './memory-deliveries.ts';
import { memoryEventLog } from './memory-event-log.ts';
import { MemoryFeed } from './memory-feed.ts';
import { NO_HISTORY } from './no-history.ts';
import { NO_REJECTED } from './no-rejected.ts';
import { NO_RETENTION, NO_SETUP } from './no-setup.ts';

export const PARTITIONS = 16;
export const SAVE_DEADLINE_MS = 12_000;
export const MAX_CONTENT_BYTES = 65_536;
export const MAX_PENDING_SAVES = 10_000;
/** The only trusted proxy of the test app. */
export const PROXY_ADDRESS = '10.9.8.7';
/** The label values of metrics that tests need. */
export const METRIC_LABELS = {
  connections: ['commit', 'command'],
  unconfirmedReasons: ['short_wait', 'timeout'],
  lockOutcomes: ['acquired', 'busy', 'unavailable'],
  buildInfo: { version: '1.2.3', node: 'v24.0.0' },
} as const;

export type LogLine = Record<string, unknown> & { readonly level: string; readonly msg: string };
export type Headers = Record<string, string>;

/** Items and saves in memory. `onSave` and `onRead` replace what happens next. */
export class MemoryItems {
  /** Whether the contents of all items have expired. */
  isExpired = false;
  hasOldDigests = false;
  saves: SaveRequest[] = [];
  onSave!: (request: SaveRequest) => Promise<SaveOutcome>;
  onRead!: () => Promise<void>;
  readonly #byIdentity = new Map<string, { readonly item: Item; readonly token: string }>();

  constructor() {
    this.reset();
  }

  reset(): void {
    this.isExpired = false;
    this.hasOldDigests = false;
    this.saves = [];
    this.onSave = async (request) => this.#decide(request);
    this.onRead = async () => {};
    this.#byIdentity.clear();
  }

  readonly save = (request: SaveRequest): Promise<SaveOutcome> => {
    this.saves.push(request);
    return this.onSave(request);
  };

  /** Holds all saves until the returned function is called. */
  hold(): () => void {
    const { promise, resolve } = Promise.withResolvers<void>();
    const decide = this.onSave;
    this.onSave = async (request) => {
      await promise;
      return decide(request);
    };
    return resolve;
  }

  readonly erasure: ItemErasure = {
    erase: async (position, space = '') => {
      await this.onRead();
      const id = formatItemId(position);
      const [hex] =
        [...this.#byIdentity].find(([, { item }]) => item.id === id && spaceOf(item.source) === space) ?? [];
      if (hex === undefined) return 'absent';
      this.#byIdentity.delete(hex);
      return 'erased';
    },
    eraseAll: (positions, space) => Promise.all(positions.map((position) => this.erasure.erase(position, space))),
  };

  readonly store: ItemStore = {
    hasOldDigests: () => this.hasOldDigests,
    counts: async () => {
      await this.onRead();
      return { saved: 5, duplicates: 4, replayed: 3, deleted: 2, stored: this.#byIdentity.size, expired: 1 };
    },
    find: async (position, space) => {
      await this.onRead();
      const isVisible = ({ source }: Item): boolean => space === undefined || spaceOf(source) === space;
      return this.#left(this.#items().find((item) => item.id === formatItemId(position) && isVisible(item)));
    },
    lookup: async (identity) => {
      await this.onRead();
      return this.#left(this.#byIdentity.get(identity.hex)?.item);
    },
    list: async (from, limit, { source, space = '', withOtherSpaces = false } = {}) => {
      await this.onRead();
      const page = this.#page(from, limit, withOtherSpaces ? null : space);
      return { ...page, items: page.items.filter((item) => source === undefined || item.source === source) };
    },
  };

  readonly eventLog = memoryEventLog(PARTITIONS, async () => {
    await this.onRead();
    return this.isExpired ? [] : this.#items();
  });

  #decide({ identity, item: sent, source, token }: SaveRequest): SaveOutcome {
    const known = this.#byIdentity.get(identity.hex);
    if (known?.token === token) return { kind: 'replayed', item: known.item };
    if (known !== undefined && this.isExpired) return { kind: 'duplicate', item: expiredItem(known.item) };
    if (known !== undefined) {
      return { kind: 'duplicate', item: known.item, contentDiffers: contentDiffers(sent, known.item) };
    }
    const item = itemAt({ ms: 1_763_712_000_000, seq: this.#byIdentity.size, partition: 7 }, sent, source);
    this.#byIdentity.set(identity.hex, { item, token });
    return { kind: 'saved', item };
  }

  #left(item: Item | undefined): Item | ExpiredItem | null {
    if (item === undefined) return null;
    return this.isExpired ? expiredItem(item) : item;
  }

  #items(): Item[] {
    return [...this.#byIdentity.values()].map(({ item }) => item);
  }

  #page(from: ListCursor | ListOrder, limit: number, space: string | null): ItemPage {
    const order = typeof from === 'string' ? from : from.order;
    const sign = order === 'asc' ? 1 : -1;
    const last = typeof from === 'string' ? null : (from.positions[7] ?? null);
    const rest = this.#items()
      .filter((item) => space === null || spaceOf(item.source) === space)
      .map((item) => ({ item, at: parseItemId(item.id) as ItemPosition }))
      .filter(({ at }) => last === null || sign * comparePositions(at, { ...last, partition: 7 }) > 0)
      .toSorted((a, b) => sign * comparePositions(a.at, b.at));
    const page = rest.slice(0, limit);
    const positions = Array.from({ length: PARTITIONS }, (_, i) => (i === 7 ? (page.at(-1)?.at ?? last) : null));
    return { items: page.map(({ item }) => item), next: rest.length > limit ? { order, positions } : null };
  }
}

const expiredItem = ({ id }: Item): ExpiredItem => expiredItemAt(parseItemId(id) as ItemPosition);

export type TestApp = AsyncDisposable & {
  readonly app: FastifyInstance;
  readonly items: MemoryItems;
  readonly metrics: Metrics;
  readonly readiness: Readiness;
  /** Resets items, saves, replacements and log lines, because a new application for each test is too slow. */
  reset(): void;
  /** Everything that was logged, as text. */
  log(): string;
  /** Everything that was logged, line by line. */
  lines(): LogLine[];
  /** Posts a raw body, by default as JSON to /v1/items. */
  post(body: string | Buffer, headers?: Headers, url?: string): Promise<LightMyRequestResponse>;
  /** Posts a content. */
  save(content: unknown, headers?: Headers): Promise<LightMyRequestResponse>;
  get(url: string, headers?: Headers): Promise<LightMyRequestResponse>;
};

/** One Redis node that has never rewritten its files. */
const NO_VERSIONS = async () => ({ versions: [], next: null });
/** Versions are decided in Redis, so their tests have a real one. */
const NO_OBJECTS = { newest: async () => null, history: NO_VERSIONS, list: NO_VERSIONS };

const UNREPORTED = {
  rejected: NO_REJECTED,
  erasureFacts: async () => ({
    nowMs: Date.now(),
    sweptMs: null,
    nodes: [{ name: 'redis-1:6379', cleanMs: 0 }],
    noteMs: 8 * 86_400_000,
  }),
};

function readyInstance(): Readiness {
  const readiness = new Readiness(Number.POSITIVE_INFINITY);
  readiness.storeResponded(true);
  readiness.started();
  return readiness;
}

/** Builds the application; `build` may be the one for operators. */
export async function createTestApp(overrides: Partial<AppDeps> = {}, build = buildApp): Promise<TestApp> {
  const items = new MemoryItems();
  const metrics = createMetrics({ ...METRIC_LABELS, pendingSaves: () => 0 });
  const logger = createLogger('trace', { write: (line) => (log += line) });
  const readiness = overrides.readiness ?? readyInstance();
  let log = '';
  const app = await build({
    allowedHosts: [],
    publicUrl: null,
    proxyWatch: new ProxyWatch(() => performance.now()),
    keys: null,
    isLocalWithoutKeys: false,
    sources: new Map(),
    auditLog: null,
    rateLimit: null,
    clientRules: () => undefined,
    status: null,
    subscriptions: { subscriptionConfigs: () => new Map(), deliveries: new MemoryDeliveries(), pushMark: null },
    senders: () => ['anonymous', 'shop', 'acme/shop'],
    tracer: null,
    logger,
    metrics,
    readiness,
    isTrustedProxy: (address) => address === PROXY_ADDRESS,
    nowMs: () => performance.now(),
    submit: (request, waiter) => void items.save(request).then(waiter, waiter),
    store: items.store,
    objects: NO_OBJECTS,
    erasure: items.erasure,
    erasureStatus: (query) =>
      readErasureStatus({ store: UNREPORTED, holdingLocation: undefined, site: undefined }, query),
    events: new EventFinder(items.eventLog, items.store),
    feed: new MemoryFeed(PARTITIONS),
    times: ENDLESS_TIMES,
    maxFeedConsumers: 100,
    partitions: () => PARTITIONS,
    cursorSecret: async () => Buffer.alloc(32, 1),
    saveDeadlineMs: SAVE_DEADLINE_MS,
    streamGraceMs: 0,
    maxContentBytes: MAX_CONTENT_BYTES,
    maxContentLevels: 96,
    admission: new BatchAdmission(MAX_PENDING_SAVES),
    scheduler: new FairScheduler({ nowMs: () => 0, isStoreBehind: () => false }),
    floods: new Floods(() => performance.now()),
    hold: null,
    setup: NO_SETUP,
    retention: NO_RETENTION,
    sourceWatch: watchSources(metrics, logger),
    clients: new ClientWatch(metrics, { count: () => {}, rejected: () => {} }),
    history: { recorder: new Recorder(NO_HISTORY, Date.now), store: NO_HISTORY },
    rejected: { queue: new RejectedQueue(NO_REJECTED, () => 1), store: NO_REJECTED },
    snapshot: async () => null,
    notices: null,
    servesMetrics: true,
    corsOrigins: null,
    ...overrides,
  });
  await app.ready();
  holdToContract(app);
  const post = (payload: string | Buffer, headers: Headers = {}, url = '/v1/items') =>
    app.inject({
      method: 'POST',
      url,
      headers: { 'content-type': 'application/json', ...headers },
      payload,
    });
  return {
    app,
    items,
    metrics,
    readiness,
    reset() {
      items.reset();
      log = '';
    },
    log: () => log,
    lines: () =>
      log
        .split('\n')
        .filter(Boolean)
        .map((line) => JSON.parse(line) as LogLine),
    post,
    save: (content, headers) => post(JSON.stringify({ content }), headers),
    get: (url, headers = {}) => app.inject({ url, headers }),
    [Symbol.asyncDispose]: () => app.close(),
  };
}

/** One application for all tests of a file. It is reset before each of them, and closed after the last one. */
export async function sharedTestApp(...options: Parameters<typeof createTestApp>): Promise<TestApp> {
  const service = await createTestApp(...options);
  beforeEach(() => service.reset());
  afterAll(() => {
    // After an aborted request, `fetch` leaves an unused connection, for which `close` would wait over a minute.
    service.app.server.closeAllConnections();
    return service.app.close();
  });
  return service;
}

/** Keys of the client `acme`, by the `Authorization` header. `isStillValid` says whether they were revoked. */
export const keysFor = (scopes: Readonly<Record<string, readonly Scope[]>>, isStillValid = () => true): KeyCheck => ({
  areRequired: () => true,
  isStillValid,
  callerOf(header = '') {
    const granted = scopes[header];
    return granted === undefined ? null : { client: 'acme', keyId: 'a'.repeat(12), scopes: new Set(granted) };
  },
});
