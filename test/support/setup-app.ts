// A test application that stores its configuration in memory, wired as in an instance.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { addSetupKey } from '../../src/features/auth/setup-key.ts';
import type { FileStore } from '../../src/lib/object-store/file-store.ts';
import { ServiceFailure } from '../../src/model/errors.ts';
import { createLogger } from '../../src/lib/observability/logger.ts';
import { createMetrics } from '../../src/lib/observability/metrics.ts';
import { openSetup } from '../../src/app/open-setup.ts';
import { openSources } from '../../src/app/open-sources.ts';
import { openSubscriptions } from '../../src/app/open-subscriptions.ts';
import type { ForgetAfterDeps } from '../../src/features/setup/forget-after.ts';
import type { Change, Commit, SetupSnapshot, SetupStore } from '../../src/features/setup/stored-entry.ts';
import type { AppDeps } from '../../src/http/app.ts';
import { atEnd } from './ending.ts';
import { load, SENTINELS } from './load-config.ts';
import { MemoryDeliveries } from './memory-deliveries.ts';
import { NO_HISTORY } from './no-history.ts';
import { EMPTY_SOURCES, NOTHING_DUE } from './no-setup.ts';
import { temporaryFolder } from './temporary-folder.ts';
import { createTestApp } from './test-app.ts';

export class MemorySetupStore implements SetupStore {
  snapshot: SetupSnapshot = { stamp: '', records: {} };
  isAway = false;
  /** So many of the next commits are stored, but not confirmed. */
  unconfirmed = 0;
  readonly #changes: (Change & { id: string })[] = [];

  async read(knownStamp: string | null): Promise<SetupSnapshot | null> {
    if (this.isAway) throw new ServiceFailure('store-unavailable', 'away');
    return knownStamp === this.snapshot.stamp ? null : this.snapshot;
  }

  async commit({ base, stamp, records, removed, changes }: Commit): Promise<boolean> {
    if (base !== this.snapshot.stamp) return false;
    const all = Object.entries({ ...this.snapshot.records, ...records }).filter(([field]) => !removed.includes(field));
    this.snapshot = { stamp, records: Object.fromEntries(all) };
    for (const change of changes) this.#changes.unshift({ id: `${this.#changes.length + 1}-0`, ...change });
    if (this.unconfirmed-- > 0) throw new ServiceFailure('not-replicated', 'not confirmed');
    return true;
  }

  async history(before: string | null, limit: number): Promise<(Change & { id: string })[]> {
    return this.#changes.filter(({ id }) => before === null || parseInt(id, 10) < parseInt(before, 10)).slice(0, limit);
  }
}

export function newKeyFile(): string {
  const path = join(temporaryFolder('setup'), 'setup.key');
  addSetupKey(path);
  return path;
}

const clients = (): Set<string> => new Set(['admin']);

type Options = {
  readonly env?: Readonly<Record<string, string>>;
  readonly store?: MemorySetupStore;
  /** The entries of the sources file. */
  readonly inFile?: object;
  /** The holding location. */
  readonly files?: FileStore;
  readonly due?: Partial<ForgetAfterDeps>;
  readonly deps?: Partial<AppDeps>;
};

export async function openSetupApp({
  env,
  store = new MemorySetupStore(),
  inFile = {},
  files,
  deps,
  due,
}: Options = {}) {
  const SOURCES_FILE = join(temporaryFolder('setup'), 'sources.json');
  writeFileSync(SOURCES_FILE, JSON.stringify({ sources: inFile }));
  const config = load({ ...SENTINELS, SOURCES_FILE, SETUP_KEY_FILE: newKeyFile(), ...env });
  const labels = { connections: [], unconfirmedReasons: [], lockOutcomes: [], pendingSaves: () => 0 };
  const metrics = createMetrics({ ...labels, buildInfo: { version: '0', node: '0' } });
  const reporting = { metrics, logger: createLogger('silent') };
  const deliveries = new MemoryDeliveries();
  const sources = openSources(config, () => true, reporting);
  const subscriptions = openSubscriptions(config, { deliveries, history: NO_HISTORY }, reporting);
  const senders = (): string[] => [...sources.entries().keys()];
  const setup = await openSetup(
    config,
    { store, deliveries, sources, subscriptions, files, senders, clients, ...EMPTY_SOURCES, ...NOTHING_DUE, ...due },
    reporting,
  );
  for (const { stop } of [sources, subscriptions, setup]) atEnd(stop);
  const service = await createTestApp({
    setup,
    senders,
    sources: { get: (name) => sources.entries().get(name) },
    subscriptions: { subscriptionConfigs: subscriptions.entries, deliveries, pushMark: 'mark' },
    ...deps,
  });
  atEnd(() => service.app.close());
  /** `path` follows /v1/setup. */
  const send = async (method: 'GET' | 'PUT' | 'POST' | 'DELETE', path: string, body?: unknown, headers = {}) => {
    const sent = body === undefined ? {} : { payload: JSON.stringify(body) };
    const type = body === undefined ? {} : { 'content-type': 'application/json' };
    const url = `/v1/setup${path}`;
    const response = await service.app.inject({ method, url, headers: { ...type, ...headers }, ...sent });
    return { status: response.statusCode, etag: response.headers.etag, body: response.json<Record<string, unknown>>() };
  };
  return { service, setup, store, deliveries, send, put: send.bind(null, 'PUT') };
}
