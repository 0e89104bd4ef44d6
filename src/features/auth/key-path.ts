// Finds the key file that the running service reads, so that a command never changes another one in silence.
import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { join, resolve } from 'node:path';
import { FileError, readTextFile } from '../../lib/json-file/json-file.ts';

/** Where a command runs. */
export type Shell = { readonly cwd: string; readonly env: Readonly<Record<string, string | undefined>> };

const NAME = 'api-keys.json';

/** A comment, or a setting with its name and its value in double quotes, in single quotes or without any. */
const SETTING =
  /#.*|(?:export\s+)?([^\s=:#]+)[^\S\n]*(?:[=:][^\S\n]*(?:"((?:\\[^]|[^"\\])*)"|'((?:\\[^]|[^'\\])*)'|(.*)))?/g;

/** As Compose reads .env. Node's `parseEnv` knows neither `NAME: value` nor a # within a value. */
function settingIn(dotEnv: string, wanted: string): string | undefined {
  const [, , double, single, plain] =
    [...readTextFile(dotEnv).matchAll(SETTING)].findLast(([whole, name]) => name === wanted && /[=:]/.test(whole)) ??
    [];
  return double?.replaceAll(/\\(["\\])/g, '$1') ?? single?.replaceAll("\\'", "'") ?? plain?.split(' #')[0]?.trim();
}

/** The folder of keys, sources and subscriptions, as Docker Compose finds it. Throws `FileError`. */
export function keysFolder({ cwd, env }: Shell): string {
  const dotEnv = join(cwd, '.env');
  const given = env['KEYS_DIR'] ?? (existsSync(dotEnv) ? settingIn(dotEnv, 'KEYS_DIR') : undefined);
  if (given === undefined || given === '') return resolve(cwd, 'keys');
  const folder = given.replace(/^~(?=\/|$)/, homedir()).replaceAll(/\$\{(\w+)\}|\$(\w+)/g, (variable, a, b) => {
    return env[String(a ?? b)] ?? variable;
  });
  if (folder.includes('$')) throw new FileError(`KEYS_DIR is ${given}: write the folder without variables`);
  return resolve(cwd, folder);
}

/** The key file of the service that is set up here. Throws `FileError`. */
export function usualKeyPath(shell: Shell): string {
  const { API_KEYS_FILE = '' } = shell.env;
  if (API_KEYS_FILE !== '') return resolve(shell.cwd, API_KEYS_FILE);
  return join(keysFolder(shell), NAME);
}

/** Throws `FileError` if the service would start without API keys, although the directory has a key file. */
export function refuseUnreadKeys(path: string, cwd: string): void {
  const unread = resolve(cwd, NAME);
  if (existsSync(unread) && !existsSync(path))
    throw new FileError(`${unread} is not read, so no API key would be required: move it to ${path}, or delete it`);
}

/** Other key files here, which the service may read instead of `path`. */
export function otherKeyPaths(path: string, shell: Shell): string[] {
  const candidates = new Set([resolve(shell.cwd, NAME), resolve(shell.cwd, 'keys', NAME)]);
  try {
    candidates.add(join(keysFolder(shell), NAME)).add(usualKeyPath(shell));
  } catch {
    // --file is the way around a .env that cannot be read.
  }
  return [...candidates].filter((other) => other !== path && existsSync(other));
}
