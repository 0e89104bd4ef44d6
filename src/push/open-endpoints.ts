// Keeps the endpoints of the push workers up to date: those of the subscriptions file, and the stored ones.
import { existsSync } from 'node:fs';
import type { SetupKeys } from '../features/auth/setup-key.ts';
import type { ReadFile } from '../lib/json-file/json-file.ts';
import { type Mistake, readEndpoints, type Endpoint, signersIn } from '../features/push-request/read-endpoints.ts';
import { readSigners, type Signers } from '../features/push-request/signers.ts';
import { isLoopback } from '../app/config.ts';
import { type FileReporting, openEntries } from '../app/open-file.ts';
import { openSetupKeys } from '../app/open-setup-keys.ts';
import { openEntry } from '../features/setup/open-entry.ts';
import type { StoredEntry } from '../features/setup/stored-entry.ts';
import { type SubscriptionConfig, readSubscriptions } from '../features/delivery/subscription-file.ts';
import type { PushConfig } from './push-config.ts';
import type { ServiceChannels } from './service-channel.ts';
import { followStored, storedEndpoints, storedSigners } from './stored-entries.ts';

type Endpoints = ReadonlyMap<string, Endpoint | Mistake>;

/** An instance that is ready answers much sooner. */
const FIRST_ANSWER_MS = 3_000;

/** Calls `use` with all endpoints whenever one may have changed, until `stop`. Throws `ConfigError` for an invalid file. */
export function openEndpoints(
  config: PushConfig,
  channels: ServiceChannels,
  use: (endpoints: Endpoints) => void,
  reporting: FileReporting,
) {
  const {
    SUBSCRIPTIONS_FILE: path,
    SOURCES_FILE: sources,
    SETUP_KEY_FILE: keyFile,
    PUSH_TARGETS: targets = [],
  } = config;
  // On a loopback address only this machine can reach it, as with `npm run up`.
  const allowsLoopback = isLoopback(config.HOST);
  let fileSigners: Signers | null = sources === undefined ? new Map() : null;
  let inFile: Endpoints = new Map();
  let subscriptionConfigs: ReadonlyMap<string, SubscriptionConfig> = new Map();
  let keys: SetupKeys = [];
  /** Null until an instance has answered. */
  let records: readonly StoredEntry[] | null = keyFile === undefined ? [] : null;

  const join = (): void => {
    const entries = (records ?? []).map((record) => openEntry(record, keys));
    const stored = storedSigners(entries);
    const signers = fileSigners && new Map([...stored, ...fileSigners]);
    const endpoints = storedEndpoints(entries, { signers, targets, allowsLoopback });
    for (const name of subscriptionConfigs.keys()) endpoints.delete(name);
    for (const [name, endpoint] of inFile) {
      if ('mistake' in endpoint || endpoint.as !== 'original') endpoints.set(name, endpoint);
      // It would send the events of stored sources without their signatures.
      else if (records !== null)
        endpoints.set(name, { ...endpoint, signers: signersIn(subscriptionConfigs.get(name) ?? {}, signers) });
    }
    use(endpoints);
  };
  const read = (file: string, readFile: ReadFile): Endpoints => {
    // An error is reported under the name of the file that was read first.
    if (path !== undefined && existsSync(path)) readFile(path);
    fileSigners = readSigners(sources, readFile, fileSigners);
    if (path === undefined) return new Map();
    const endpoints = readEndpoints({ subscriptions: file, sources, signers: fileSigners, allowsLoopback }, readFile);
    subscriptionConfigs = readSubscriptions(readFile(file));
    return endpoints;
  };
  const useFile = (next: Endpoints): void => {
    inFile = next;
    join();
  };
  const file = openEntries(
    path === undefined ? 'SOURCES_FILE' : 'SUBSCRIPTIONS_FILE',
    path ?? sources,
    read,
    useFile,
    reporting,
  );
  const useKeys = (next: SetupKeys): void => {
    keys = next;
    join();
  };
  const keysFile = openSetupKeys(keyFile, useKeys, reporting);
  const useRecords = (next: readonly StoredEntry[]): void => {
    records = next;
    join();
  };
  const end = new AbortController();
  if (keyFile !== undefined) void followStored({ channels, logger: reporting.logger }, useRecords, end.signal);
  // The subscriptions of the file must not wait for an instance that cannot read the stored ones.
  const timer = setTimeout(() => records ?? useRecords([]), FIRST_ANSWER_MS).unref();
  return {
    stop(): void {
      clearTimeout(timer);
      end.abort();
      file.stop();
      keysFile.stop();
    },
  };
}
