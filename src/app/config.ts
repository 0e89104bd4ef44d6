// Reads the settings from an environment, and checks what the schema cannot express.
import { isDeepStrictEqual } from 'node:util';
import type { z } from 'zod';
import { EncodingError } from '../lib/json-file/decode-text.ts';
import { noFile } from '../lib/json-file/json-file.ts';
import { trustedProxies } from '../lib/trusted-proxy.ts';
import type { StoreAccess, StoreTarget } from '../redis/connection/connection-options.ts';
import type { Site } from '../features/site/site-watch.ts';
import { SAFE_FORGET_AFTER_MS, SECRET_SETTINGS, settingsSchema } from './settings.ts';

type Settings = z.output<typeof settingsSchema>;
/** `isSmall` is no setting: the entry of the small deployment adds it. */
export type Config = Readonly<Omit<Settings, 'ACKS'> & { ACKS: 'all' | number; isSmall?: true }>;

/** Invalid settings. The message has one line and never contains secrets. */
export class ConfigError extends Error {
  override readonly name = 'ConfigError';
}

export type Environment = Readonly<Record<string, string | undefined>>;

/** Each setting names a store. If the last two are both set, the items move from the Sentinel deployment to the cluster. */
const STORES = ['REDIS_URL', 'REDIS_SENTINELS', 'REDIS_CLUSTER'] as const;

/**
 * Reads the settings from an environment. Empty values count as unset. Throws `ConfigError` for invalid, contradicting
 * and misspelled settings.
 */
export function loadConfig(env: Environment, readFile: (path: string) => string): Config {
  const settings = readSettings(settingsSchema, env, readFile);
  const stores = STORES.filter((name) => settings[name] !== undefined);
  if (stores.length > 1 && settings.REDIS_URL !== undefined)
    throw new ConfigError(`${stores.join(' and ')} are both set: set one of them`);
  if (stores.length === 0) throw new ConfigError(`${STORES.join(', ')} are unset: set one of them`);
  const ACKS = settings.ACKS ?? 'all';
  const config = Object.freeze({ ...settings, ACKS });
  const contradiction = findContradiction(config);
  if (contradiction !== null) throw new ConfigError(contradiction);
  return config;
}

/** Reads the settings of one schema; see `loadConfig`. */
export function readSettings<S extends z.ZodObject>(
  schema: S,
  env: Environment,
  readFile: (path: string) => string,
): z.output<S> {
  const names = Object.keys(schema.shape);
  const secrets = SECRET_SETTINGS.filter((name) => names.includes(name));
  const given: Record<string, string> = {};
  for (const name of names) if (env[name]) given[name] = env[name];
  for (const name of secrets) {
    const path = env[`${name}_FILE`];
    if (!path) continue;
    if (given[name] !== undefined) throw new ConfigError(`${name} and ${name}_FILE are both set: set one of them`);
    given[name] = readSecret(name, path, readFile);
  }
  const misspelled = findMisspelled(Object.keys(env), [...names, ...secrets.map((name) => `${name}_FILE`)]);
  if (misspelled !== null) throw new ConfigError(misspelled);
  const parsed = schema.safeParse(given);
  if (parsed.success) return parsed.data;
  throw new ConfigError(parsed.error.issues.map(({ path, message }) => `${path[0]?.toString()} ${message}`).join('; '));
}

function readSecret(name: string, path: string, readFile: (path: string) => string): string {
  try {
    // Ignore the line feed that editors and `echo` add.
    return readFile(path).replace(/\r?\n$/, '');
  } catch (error) {
    if (error instanceof EncodingError) throw new ConfigError(`${name}_FILE: ${error.message}`);
    const { code = 'unknown error' } = error as NodeJS.ErrnoException;
    throw new ConfigError(`${name}_FILE${code === 'ENOENT' ? `: ${noFile(path)}` : ` cannot be read: ${code}`}`);
  }
}

/** The time of one commit without WAIT: the script and two round trips. */
const COMMIT_MARGIN_MS = 1_000;

/** Describes contradicting settings in one line, or returns null. */
function findContradiction(config: Config): string | null {
  const url = config.REDIS_URL === undefined ? null : new URL(config.REDIS_URL);
  if ((url?.password && config.REDIS_PASSWORD) || (url?.username && config.REDIS_USERNAME)) {
    return 'REDIS_URL has a user or password and REDIS_USERNAME or REDIS_PASSWORD is set too: set one of them';
  }
  if (config.REDIS_CLUSTER !== undefined && config.ACKS !== 'all') {
    return 'ACKS needs REDIS_URL or REDIS_SENTINELS: in a cluster, every replica that could be promoted confirms a save';
  }
  if (config.REDIS_SENTINELS !== undefined && config.ACKS === 0) {
    return 'ACKS=0 needs REDIS_URL: with Sentinels an unreplicated save is lost in the next failover';
  }
  for (const kind of ['HOLD', 'STANDBY'] as const) {
    if ((config[`${kind}_ACCESS_KEY_ID`] === undefined) !== (config[`${kind}_SECRET_ACCESS_KEY`] === undefined))
      return `${kind}_ACCESS_KEY_ID and ${kind}_SECRET_ACCESS_KEY belong together: set both or neither`;
  }
  if (config.SITE !== undefined && (config.ARCHIVE_URL === undefined || config.HOLD_URL === undefined)) {
    return 'SITE needs ARCHIVE_URL, and the HOLD_URL that both sites share';
  }
  if (config.STANDBY_OF !== undefined) {
    if (config.SITE === undefined) return 'STANDBY_OF needs SITE: give this site a name';
    if ([config.ARCHIVE_URL, config.HOLD_URL].some((location) => isDeepStrictEqual(location, config.STANDBY_OF)))
      return 'STANDBY_OF must name the archive of the other site, and ARCHIVE_URL and HOLD_URL two other locations';
  }
  if (config.HOLD_URL !== undefined && isDeepStrictEqual(config.HOLD_URL, config.ARCHIVE_URL)) {
    return 'HOLD_URL and ARCHIVE_URL are the same: choose another folder or prefix for HOLD_URL';
  }
  if ((config.CONTENT_RETENTION ?? 0) > (config.FORGET_AFTER ?? Infinity)) {
    return 'FORGET_AFTER is shorter than CONTENT_RETENTION, and a forgotten item has no content: raise FORGET_AFTER, or unset CONTENT_RETENTION';
  }
  if ((config.FORGET_AFTER ?? Infinity) < SAFE_FORGET_AFTER_MS && config.FORGET_AFTER_ACCEPT === undefined) {
    return 'FORGET_AFTER is below 30d, and many senders let a person resend an event for 30 days. After FORGET_AFTER, that event is saved and delivered again: raise it, or set FORGET_AFTER_ACCEPT=resends-are-saved-twice';
  }
  const attemptMs = config.ACK_TIMEOUT_MS + COMMIT_MARGIN_MS;
  if (config.SAVE_DEADLINE_MS <= config.LOCK_WAIT_MS + attemptMs) {
    return `SAVE_DEADLINE_MS (${config.SAVE_DEADLINE_MS}) must be longer than LOCK_WAIT_MS plus one attempt (${config.LOCK_WAIT_MS + attemptMs})`;
  }
  // Skip 0, which chooses a free port.
  const ports = (['PORT', 'METRICS_PORT', 'STREAM_PORT'] as const).filter((name) => config[name]);
  for (const [i, name] of ports.entries()) {
    const other = ports.slice(0, i).find((before) => config[before] === config[name]);
    if (other !== undefined) return `${name} and ${other} are the same: leave ${name} unset or choose another port`;
  }
  if (config.RATE_LIMIT_BURST !== undefined && config.RATE_LIMIT_PER_SECOND === undefined) {
    return 'RATE_LIMIT_BURST is set and RATE_LIMIT_PER_SECOND is not: set both or neither';
  }
  if (config.OTEL_TRACES_SAMPLER_ARG !== 1 && !config.OTEL_TRACES_SAMPLER.endsWith('traceidratio')) {
    return `OTEL_TRACES_SAMPLER_ARG is set and OTEL_TRACES_SAMPLER (${config.OTEL_TRACES_SAMPLER}) takes none: choose a sampler with traceidratio`;
  }
  if (config.API_KEYS_FILE === undefined && config.AUTH !== 'off' && !isLoopback(config.PUBLISH ?? config.HOST)) {
    return `${reachedAt(config)} can be reached by other machines without an API key: set API_KEYS_FILE, or AUTH=off to allow that`;
  }
  return null;
}

/** The host names that work without an API key. */
export const allowedHostsOf = ({ ALLOWED_HOSTS = [], PUBLIC_URL }: Config): string[] =>
  PUBLIC_URL === undefined ? ALLOWED_HOSTS : [...ALLOWED_HOSTS, new URL(PUBLIC_URL).hostname.replace(/\.$/, '')];

/** Null without SITE. */
export const siteOf = ({ SITE, STANDBY_OF }: Config): Site | null =>
  SITE === undefined ? null : { name: SITE, isStandby: STANDBY_OF !== undefined };

/** The setting that defines where clients connect, with its value. */
export const reachedAt = ({ PUBLISH, HOST }: Pick<Config, 'PUBLISH' | 'HOST'>): string =>
  PUBLISH === undefined ? `HOST (${HOST})` : `PUBLISH (${PUBLISH})`;

/**
 * Whether the service may start without the configured API key file. Only with an explicit setting: a proxy may publish
 * a loopback address, and a misspelled path must not turn authentication off.
 */
export const mayStartWithoutKeyFile = ({ AUTH, PUBLISH }: Pick<Config, 'AUTH' | 'PUBLISH'>): boolean =>
  AUTH === 'off' || (PUBLISH !== undefined && isLoopback(PUBLISH));

const isLoopbackAddress = trustedProxies(['loopback']);

/** Whether only this machine can connect. Names except localhost count as public. */
export const isLoopback = (host: string): boolean => host === 'localhost' || isLoopbackAddress(host);

/**
 * Finds a variable that looks like a misspelled setting: one or two letters off, in lower case or without its unit.
 * Ignores names under eight letters, which may belong to other programs.
 */
function findMisspelled(names: readonly string[], known: readonly string[]): string | null {
  for (const name of names) {
    if (name.length < 8 || known.includes(name)) continue;
    const upper = name.toUpperCase();
    const meant = known.find(
      (setting) => setting === `${upper}_MS` || (setting.length >= 8 && areSimilar(upper, setting)),
    );
    if (meant !== undefined) return `${name} is not a setting; did you mean ${meant}?`;
  }
  return null;
}

/** Whether the names differ in at most two adjacent letters. */
function areSimilar(a: string, b: string): boolean {
  const length = Math.max(a.length, b.length);
  let start = 0;
  while (start < length && a[start] === b[start]) start++;
  let end = length;
  while (end > start && a.at(end - length - 1) === b.at(end - length - 1)) end--;
  return end - start <= 2;
}

/** Where Redis is, and how to log in. */
export const accessOf = (config: Partial<Config>): StoreAccess => ({
  target: targetOf(config),
  username: config.REDIS_USERNAME,
  password: config.REDIS_PASSWORD,
  sentinelUsername: config.SENTINEL_USERNAME,
  sentinelPassword: config.SENTINEL_PASSWORD,
  tlsCa: config.REDIS_TLS_CA,
});

function targetOf({
  REDIS_URL: url,
  REDIS_CLUSTER: nodes,
  REDIS_SENTINELS: sentinels,
  ...others
}: Partial<Config>): StoreTarget {
  if (url !== undefined) return { kind: 'standalone', url, ...(others.isSmall && { isSmall: true }) };
  const sentinel = {
    kind: 'sentinel',
    sentinels: sentinels ?? [],
    masterName: others.REDIS_MASTER_NAME ?? '',
  } as const;
  if (nodes === undefined) return sentinel;
  const cluster = { kind: 'cluster', nodes } as const;
  return sentinels === undefined ? cluster : { kind: 'migrating', from: sentinel, to: cluster };
}
