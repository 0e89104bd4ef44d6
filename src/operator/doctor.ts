// The findings of `./items doctor` that need the settings of an instance or of the push workers. Each is one line, with its fix.
import { lookup } from 'node:dns';
import { existsSync } from 'node:fs';
import { connect, isIP } from 'node:net';
import { text as readAll } from 'node:stream/consumers';
import { isLiveAt, readKeyFile, SETUP_SCOPE } from '../features/auth/key-file.ts';
import { lookUp } from './check/check-addresses.ts';
import { findingText } from '../lib/json-file/file-findings.ts';
import { AccessDenied, readTextFile } from '../lib/json-file/json-file.ts';
import { SetupCopy } from '../features/holding/setup-copy.ts';
import { nodeWarning } from '../lib/node-version.ts';
import { expiriesInFolder, expiryFindings } from '../features/notices/credential-expiry.ts';
import { type Mistake, readEndpoints, type Endpoint } from '../features/push-request/read-endpoints.ts';
import { type Config, ConfigError, loadConfig, mayStartWithoutKeyFile, readSettings } from '../app/config.ts';
import { openFiles } from '../app/open-archive-files.ts';
import { settingsSchema } from '../app/settings.ts';
import { storedEndpoints } from '../push/stored-entries.ts';
import { NO_TARGET, targetFor } from '../features/setup/push-targets.ts';
import { fieldOf } from '../features/setup/stored-entry.ts';
import { hostOf, mayConnect } from '../features/delivery/endpoint-address.ts';
import { checkOwnFiles, entriesIn, openRecords, readRecords, type Records, withStore } from './installation.ts';
import type { Step } from './step.ts';

const CONNECT_MS = 5_000;

/** The copy in the holding location can also be read while Redis is down. */
async function recordsOf(config: Config): Promise<Records> {
  if (config.HOLD_URL === undefined) return withStore(config, readRecords);
  using undo = new DisposableStack();
  const files = undo.adopt(await openFiles('HOLD', config.HOLD_URL, config), (opened) => opened.close());
  return (await new SetupCopy(files).read())?.records ?? {};
}

/** With the settings of an instance. Its last line has the stored entries as JSON, for `checkEndpoints`. */
export const checkInstance: Step = async (_args, { env, readFile, say }) => {
  const warning = nodeWarning(Date.now());
  if (warning !== null) say(`Warning: ${warning}`);
  let records: Records = {};
  try {
    const config = loadConfig(env, readFile);
    for (const line of fileFindings(config)) say(line);
    // The service reports them too, but an expired one can be why it does not answer.
    const certificates = config.TLS === undefined ? [] : await expiriesInFolder(config.TLS);
    for (const { text } of expiryFindings(certificates, Date.now())) say(text);
    records = await recordsOf(config);
    const locked = openRecords(records, config.SETUP_KEY_FILE).filter(
      ({ problem }) => problem?.code === 'secrets-locked',
    );
    if (locked.length > 0)
      say(
        `The encryption key cannot decrypt the secrets of ${locked.map(({ record }) => fieldOf(record)).join(', ')}. Copy setup.key from a backup into keys/, and run "./items apply".`,
      );
  } catch (error) {
    const { message } = error as Error;
    say(
      error instanceof ConfigError
        ? `${message}. Correct that setting.`
        : `The sources and subscriptions cannot be read: ${message}. See "./items logs".`,
    );
  }
  say(JSON.stringify(records));
  return 0;
};

function fileFindings(config: Config): string[] {
  // In a closed folder, the other checks would take the files for missing.
  const denied = [config.API_KEYS_FILE, config.SOURCES_FILE, config.SUBSCRIPTIONS_FILE].flatMap((path) => {
    try {
      if (path !== undefined) readTextFile(path);
      return [];
    } catch (error) {
      return error instanceof AccessDenied ? [error.problem] : [];
    }
  });
  if (denied.length > 0) return denied;
  const { mistakes } = checkOwnFiles(config);
  const texts = mistakes.map((mistake) => findingText(mistake).replaceAll('\n', '; '));
  return [
    ...texts.map((text) => (text.includes('. Run: ') ? text : `${text}. Correct that file.`)),
    ...(mistakes.some(({ path }) => path === config.API_KEYS_FILE) ? [] : keyFindings(config)),
  ];
}

function keyFindings(config: Config): string[] {
  const create = `Run "./items key create admin --scopes ${SETUP_SCOPE},items:read,subscriptions:manage".`;
  const path = config.API_KEYS_FILE;
  // `loadConfig` has refused that if other machines can connect.
  if (path === undefined) return [];
  if (!existsSync(path))
    return mayStartWithoutKeyFile(config)
      ? []
      : [`Other machines can connect, and there is no API key, so the instances do not start. ${create}`];
  const canSetUp = readKeyFile(path)
    .keys.filter(isLiveAt(Date.now()))
    .some(({ scopes }) => scopes.includes(SETUP_SCOPE));
  return canSetUp
    ? []
    : [`No valid API key has the scope ${SETUP_SCOPE}, so nobody can connect a sender in the console. ${create}`];
}

const pushSettings = settingsSchema.pick({
  SUBSCRIPTIONS_FILE: true,
  SOURCES_FILE: true,
  SETUP_KEY_FILE: true,
  PUSH_TARGETS: true,
});

/** `container|process|none`: where the push workers run. It runs on the same machine, and reads the stored entries from its input. */
export const checkEndpoints: Step = async ([workers], { env, readFile, say }) => {
  const settings = readSettings(pushSettings, env, readFile);
  const { PUSH_TARGETS: targets = [], SOURCES_FILE: sources } = settings;
  const entries = openRecords(JSON.parse(await readAll(process.stdin)) as Records, settings.SETUP_KEY_FILE);
  const rules = { signers: new Map(), allowsLoopback: workers === 'process' };
  const endpoints = new Map([
    // `checkInstance` has named those whose secrets cannot be decrypted.
    ...storedEndpoints(
      entries.filter(({ secrets }) => secrets !== null),
      { ...rules, targets },
    ),
    ...entriesIn(settings.SUBSCRIPTIONS_FILE, (subscriptions) =>
      readEndpoints({ ...rules, subscriptions, sources }, readTextFile),
    ),
  ]);
  if (workers === 'none') {
    if (endpoints.size > 0)
      say(
        `No push workers run, so nothing is pushed for ${[...endpoints.keys()].join(', ')}. Remove PUSH_WORKERS=0 from .env, and run "./items apply".`,
      );
    return 0;
  }
  const network = {
    addressesOf: (name: string) => lookUp(name, lookup),
    connect: connectionError,
    hasProxy: Boolean(env['HTTPS_PROXY']),
  };
  const findings = await Promise.all(
    [...endpoints].map(async ([name, endpoint]) => [name, await endpointFinding(endpoint, targets, network)]),
  );
  for (const [name, finding] of findings) if (finding !== null) say(`Subscription ${name}: ${finding}`);
  return 0;
};

export type Network = {
  readonly addressesOf: (name: string) => Promise<readonly string[]>;
  /** Resolves to the code of the error, or null. */
  readonly connect: (address: string, port: number) => Promise<string | null>;
  readonly hasProxy: boolean;
};

/** Why nothing can be pushed to this endpoint, or null. It connects only where a push may, and sends nothing. */
export async function endpointFinding(
  endpoint: Endpoint | Mistake,
  targets: readonly string[],
  network: Network,
): Promise<string | null> {
  if ('mistake' in endpoint) return endpoint.mistake.replaceAll('\n', '; ');
  const { url } = endpoint;
  // The proxy resolves the name and connects.
  if (network.hasProxy && url.protocol === 'https:') return null;
  const host = hostOf(url);
  const addresses = isIP(host) === 0 ? await network.addressesOf(host) : [host];
  if (addresses.length === 0)
    return `the push workers cannot resolve ${host}. Correct the URL. If it is a container, start it, and give it "networks: [outside]".`;
  const refused = addresses.find((address) => !mayConnect(address, url, endpoint));
  if (refused !== undefined) {
    const entry = targetFor(url, refused, endpoint.allowsLoopback);
    const fix =
      endpoint.stored === undefined
        ? `Add "${refused}" to "allow" in subscriptions.json`
        : `Set PUSH_TARGETS=${[...targets, entry].join()} in .env, and run "./items apply"`;
    return `the push workers may not connect to ${host} at ${refused}. ${entry === null ? `Use another URL: ${NO_TARGET}` : fix}.`;
  }
  const port = Number(url.port || (url.protocol === 'https:' ? 443 : 80));
  const errors = await Promise.all(addresses.map((address) => network.connect(address, port)));
  return errors.includes(null)
    ? null
    : `${host} accepts no connection on port ${port} (${errors[0]}). Start your handler, or correct the URL.`;
}

const connectionError = (host: string, port: number): Promise<string | null> =>
  new Promise((resolve) => {
    const socket = connect({ host, port, timeout: CONNECT_MS });
    const end = (code: string | null): void => {
      socket.destroy();
      resolve(code);
    };
    socket.once('connect', () => end(null));
    socket.once('timeout', () => end('ETIMEDOUT'));
    socket.once('error', ({ code }: NodeJS.ErrnoException) => end(code ?? 'unknown error'));
  });
