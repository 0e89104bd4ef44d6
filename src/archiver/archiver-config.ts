// The settings of the archiver and of its command: some of those of the service.
import { ConfigError, type Config, type Environment, loadConfig } from '../app/config.ts';

export type ArchiverConfig = Config & { readonly ARCHIVE_URL: NonNullable<Config['ARCHIVE_URL']> };

/** Throws `ConfigError` like `loadConfig`. */
export function loadArchiverConfig(env: Environment, readFile: (path: string) => string): ArchiverConfig {
  // Its port has only health checks and metrics, so it needs no API keys.
  const config = loadConfig({ ...env, AUTH: 'off' }, readFile);
  const { ARCHIVE_URL } = config;
  if (ARCHIVE_URL === undefined) throw new ConfigError('ARCHIVE_URL is unset: name a folder or a bucket');
  return { ...config, ARCHIVE_URL };
}
