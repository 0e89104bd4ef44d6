// Loads files that operators can change while the service runs.
import { existsSync } from 'node:fs';
import { CLIENTS_FILE, clientsPathFor } from '../features/auth/client-rules.ts';
import { doubtsAbout, findingText, locate, type ReadFiles } from '../lib/json-file/file-findings.ts';
import { AccessDenied, FileError, type ReadFile, readTextFile } from '../lib/json-file/json-file.ts';
import type { OpenStore } from '../model/ports.ts';
import type { Logger } from '../lib/observability/logger.ts';
import type { Metrics } from '../lib/observability/metrics.ts';
import { PollLoop } from '../lib/poll-loop.ts';
import { type Config, ConfigError } from './config.ts';
import { type FileVersion, haveChanged, versionOf } from './file-version.ts';

/** Polling also notices files that are replaced, mounted or linked. */
const POLL_INTERVAL_MS = 1_000;

type Setting = 'API_KEYS_FILE' | 'SOURCES_FILE' | 'SUBSCRIPTIONS_FILE' | 'SETUP_KEY_FILE' | typeof CLIENTS_FILE;
export type FileReporting = {
  readonly metrics: Pick<Metrics, 'fileInvalid'>;
  readonly logger: Logger;
  /** Awaited before a later version is read. */
  readonly beforeReload?: () => Promise<void>;
  /** Called when a later version of a file is in use. */
  readonly changed?: () => void;
  /** Called when a later version is invalid. */
  readonly rejected?: () => void;
  /** By setting, gets a sentence with the fix while a file may not be read. */
  readonly unreadable?: Map<string, string>;
};

/**
 * Calls `use` with the result of `load`, at once and whenever a file changes that `load` has read. The returned function stops
 * this. Throws `ConfigError` if the first version is invalid. A later invalid version is reported and ignored.
 */
export function openFile<T>(
  setting: Setting,
  load: (readFile: ReadFile) => T,
  use: (value: T) => void,
  { metrics, logger, beforeReload, changed, rejected, unreadable }: FileReporting,
  pollIntervalMs = POLL_INTERVAL_MS,
): () => void {
  const versions = new Map<string, FileVersion>();
  const loadAll = (): T => {
    versions.clear();
    unreadable?.delete(setting);
    const texts = new Map<string, string>();
    const readFile = (path: string): string => {
      // Before reading, so that a change during the read is noticed.
      versions.set(path, versionOf(path));
      try {
        const text = readTextFile(path);
        texts.set(path, text);
        return text;
      } catch (error) {
        if (error instanceof AccessDenied) unreadable?.set(setting, error.problem);
        throw error;
      }
    };
    try {
      return load(readFile);
    } catch (error) {
      if (!(error instanceof FileError) || texts.size === 0) throw error;
      throw new FileError(locate(error.message, filesOf(texts)).map(findingText).join('\n'));
    } finally {
      // Also for an invalid file: quotes around a secret can be the cause.
      for (const doubt of doubtsAbout(filesOf(texts))) logger.warn({ file: setting }, findingText(doubt));
    }
  };
  try {
    use(loadAll());
  } catch (error) {
    if (error instanceof FileError) throw new ConfigError(`${setting}: ${error.message}`);
    throw error;
  }
  const polls: PollLoop = new PollLoop(async () => {
    if (!(await haveChanged(versions)) || polls.isClosed) return;
    if (beforeReload !== undefined) await beforeReload();
    try {
      use(loadAll());
      metrics.fileInvalid.set({ file: setting }, 0);
      logger.info({ file: setting }, 'a changed file was loaded');
      changed?.();
    } catch (error) {
      if (!(error instanceof FileError)) throw error;
      metrics.fileInvalid.set({ file: setting }, 1);
      logger.error(
        { file: setting, reason: error.message },
        'a changed file is invalid; the previous version stays in use',
      );
      rejected?.();
    }
  }, pollIntervalMs);
  return () => polls.close();
}

/** The first file that was read is the one of the setting. */
function filesOf(texts: ReadonlyMap<string, string>): ReadFiles {
  const [path = ''] = texts.keys();
  return { path, texts };
}

/** The current entries of a file by name. */
export type OpenEntries<T> = { readonly entries: () => ReadonlyMap<string, T>; readonly stop: () => void };

/**
 * Watches a file with named entries until `stop`. Without the file, there are none. `replaced` gets each version and the
 * previous one. Throws `ConfigError` if the file is invalid.
 */
export function openEntries<T>(
  setting: Setting,
  path: string | undefined,
  read: (path: string, readFile: ReadFile) => ReadonlyMap<string, T>,
  replaced: (next: ReadonlyMap<string, T>, previous: ReadonlyMap<string, T>) => void,
  reporting: FileReporting,
): OpenEntries<T> {
  let current: ReadonlyMap<string, T> = new Map();
  if (path === undefined) return { entries: () => current, stop: () => {} };
  const load = (readFile: ReadFile): ReadonlyMap<string, T> => {
    try {
      return read(path, readFile);
    } catch (error) {
      // Keep the entries if the file disappears for a moment.
      if (current.size > 0 || existsSync(path)) throw error;
      reporting.logger.info({ file: setting, path }, 'this file does not exist yet; it is read as soon as it does');
      return current;
    }
  };
  const use = (next: ReadonlyMap<string, T>): void => {
    replaced(next, current);
    current = next;
  };
  return { entries: () => current, stop: openFile(setting, load, use, reporting) };
}

const IF_LOST = [
  ['SOURCES_FILE', 'all webhooks are rejected'],
  ['SUBSCRIPTIONS_FILE', 'nothing is delivered'],
] as const;

/**
 * Records in the store which files are in use, and finds those that were in use and are missing now. For the files of keys
 * and clients, returns why the service must not start. Logs the others. Throws if the store does not respond.
 */
export async function findLostFile(
  config: Config,
  { usedFiles }: OpenStore,
  logger: Logger,
  hasClientRules = false,
): Promise<string | null> {
  const paths = { ...config, [CLIENTS_FILE]: config.API_KEYS_FILE && clientsPathFor(config.API_KEYS_FILE) };
  async function isLost(file: Exclude<Setting, 'SETUP_KEY_FILE'>): Promise<boolean> {
    const path = paths[file];
    if (path === undefined || !existsSync(path)) return usedFiles.wasUsed(file);
    // The Helm chart writes this file also without any rules.
    if (file === CLIENTS_FILE && !hasClientRules) return false;
    // A full Redis rejects this. The next start tries again.
    await usedFiles.remember(file).catch(() => {});
    return false;
  }
  if ((await isLost('API_KEYS_FILE')) && config.AUTH !== 'off') {
    const path = config.API_KEYS_FILE;
    const lost = path === undefined ? 'API_KEYS_FILE is not set' : `API_KEYS_FILE (${path}) does not exist`;
    return `${lost}, but the service had API keys: restore it, or set AUTH=off to let everybody read and save`;
  }
  // Without API keys, there are no clients.
  if (existsSync(config.API_KEYS_FILE ?? '') && (await isLost(CLIENTS_FILE)))
    return `${paths[CLIENTS_FILE]} does not exist, but clients had a JSON Schema or a rate limit: restore it, or write {"clients":{}} into it to do without them`;
  for (const [file, effect] of IF_LOST) {
    if (await isLost(file))
      logger.error({ file, path: paths[file] }, `this file was in use and is missing: ${effect} until it is restored`);
  }
  return null;
}
