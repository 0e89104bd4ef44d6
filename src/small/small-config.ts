// The settings of the small deployment: one environment, from which each role reads what it would read as a process.
import { type ArchiverConfig, loadArchiverConfig } from '../archiver/archiver-config.ts';
import { type Config, ConfigError, type Environment, loadConfig } from '../app/config.ts';
import { loadPushConfig, type PushConfig } from '../push/push-config.ts';

export type SmallConfig = {
  readonly instance: Config;
  readonly push: PushConfig;
  /** Null without ARCHIVE_URL. */
  readonly archiver: ArchiverConfig | null;
  readonly LOG_LEVEL: string;
  /** For all roles, which stop in turn. */
  readonly SHUTDOWN_GRACE_MS: number;
};

/**
 * Throws `ConfigError` like `loadConfig`. Stack and compose file also set ARCHIVER_PASSWORD_FILE for the Redis user of the
 * archiver, and ARCHIVER_PORT and PUSH_PORT for the metrics of these roles.
 */
export function loadSmallConfig(given: Environment, readFile: (path: string) => string): SmallConfig {
  // Its Redis writes to the disk before each reply anyway, and in version 7.0 it cannot be asked.
  const env: Environment = { ...given, DURABILITY: given['DURABILITY'] === 'disk' ? '' : given['DURABILITY'] };
  const instance = loadConfig(env, readFile);
  if (instance.REDIS_URL === undefined) throw new ConfigError('the small deployment needs REDIS_URL');
  if (instance.PORT === 0) throw new ConfigError('PORT must not be 0, because the push workers connect to it');
  const ITEMS_URL = `http://${ownAddress(instance.HOST)}:${instance.PORT}`;
  const push = loadPushConfig({ ...env, PORT: env['PUSH_PORT'] || '0', ITEMS_URL }, readFile);
  const ofArchiver = {
    PORT: env['ARCHIVER_PORT'] || '0',
    REDIS_USERNAME: 'archiver',
    REDIS_PASSWORD: '',
    REDIS_PASSWORD_FILE: env['ARCHIVER_PASSWORD_FILE'],
  };
  const archiver = instance.ARCHIVE_URL && loadArchiverConfig({ ...env, ...ofArchiver }, readFile);
  return {
    instance: { ...instance, isSmall: true },
    push,
    archiver: archiver === undefined ? null : { ...archiver, isSmall: true },
    LOG_LEVEL: instance.LOG_LEVEL,
    SHUTDOWN_GRACE_MS: 3 * instance.SHUTDOWN_GRACE_MS,
  };
}

function ownAddress(host: string): string {
  if (host === '0.0.0.0' || host === '::') return '127.0.0.1';
  return host.includes(':') ? `[${host}]` : host;
}
