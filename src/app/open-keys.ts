// Loads the API keys.
import { commandName } from '../features/auth/command-name.ts';
import { EMPTY_KEY_FILE, type KeyFile, readKeyFile } from '../features/auth/key-file.ts';
import { isPushKey, type KeyCheck, Keyring, PUSH_CALLER } from '../features/auth/keyring.ts';
import { FileError, noFile, type ReadFile } from '../lib/json-file/json-file.ts';
import type { Metrics } from '../lib/observability/metrics.ts';
import type { Readiness } from '../lib/observability/readiness.ts';
import { type Config, isLoopback, mayStartWithoutKeyFile, reachedAt } from './config.ts';
import { type FileReporting, openFile } from './open-file.ts';

type OpenKeys = {
  readonly check: KeyCheck;
  /** The names of the clients in the file. */
  readonly clients: () => ReadonlySet<string>;
  readonly records: () => KeyFile['keys'];
  readonly stop: () => void;
};

/**
 * Watches the key file until `stop`. Authentication is on from the moment that the file first exists. During the start,
 * requests get 503 until the store has reported whether there were keys before. Throws `ConfigError` if the file is invalid.
 */
export function openKeys(
  config: Config,
  readiness: Pick<Readiness, 'hasStarted'>,
  reporting: FileReporting & { readonly metrics: Metrics },
): OpenKeys {
  const path = config.API_KEYS_FILE;
  const keyring = new Keyring(EMPTY_KEY_FILE);
  let areRequired = false;
  let inUse = EMPTY_KEY_FILE;
  const load = (readFile: ReadFile): KeyFile => {
    if (path === undefined) return EMPTY_KEY_FILE;
    try {
      const file = readKeyFile(path, readFile);
      areRequired = true;
      return file;
    } catch (error) {
      // An invalid file turns authentication on, too. Without an earlier version, all keys are rejected.
      areRequired ||= (error as Error).message !== noFile(path);
      if (areRequired) throw error;
      if (mayStartWithoutKeyFile(config)) return EMPTY_KEY_FILE;
      const danger = isLoopback(config.PUBLISH ?? config.HOST)
        ? ''
        : ` and ${reachedAt(config)} can be reached by other machines`;
      throw new FileError(
        `${path} does not exist${danger}: restore it, create an API key with "${commandName('key')} create", or set AUTH=off to let everybody read and save`,
      );
    }
  };
  const use = (file: KeyFile): void => {
    inUse = file;
    keyring.replace(file);
    reporting.metrics.apiKeys.set(keyring.size);
  };
  const stop = openFile('API_KEYS_FILE', load, use, reporting);
  if (path !== undefined && !areRequired)
    reporting.logger.warn({ path }, 'no API key is required until this file exists');
  return {
    check: {
      areRequired: () => areRequired,
      isUndecided: () => config.AUTH !== 'off' && !readiness.hasStarted,
      hasSpaces: () => keyring.hasSpaces,
      callerOf: (authorization) =>
        isPushKey(authorization, config.PUSH_KEY) ? PUSH_CALLER : keyring.callerOf(authorization, Date.now()),
      isStillValid: (caller) =>
        caller === null ? !areRequired : caller === PUSH_CALLER || keyring.isStillValid(caller, Date.now()),
    },
    clients: () => keyring.clients,
    records: () => inUse.keys,
    stop,
  };
}
