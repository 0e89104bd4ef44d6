// The programs of the engine, Redis or Valkey. ops/redis/ask.sh finds them in the same way.
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';

/** On Debian, nginx is not in the PATH of ordinary users. */
export const PATH = `${process.env['PATH'] ?? ''}:/usr/local/sbin:/usr/sbin:/sbin:/opt/homebrew/bin:/usr/local/bin`;

const NAMES = ['redis-server', 'valkey-server'] as const;

export const findProgram = (program: string): string | undefined =>
  PATH.split(delimiter)
    .map((dir) => join(dir, program))
    .find((path) => existsSync(path));

/** The program that REDIS_SERVER names, by its path or its name in PATH, or else the first one in PATH; null if there is none. */
export function engineProgram(named = process.env['REDIS_SERVER']): string | null {
  if (named) return named.includes('/') ? named : (findProgram(named) ?? named);
  return NAMES.map(findProgram).find((path) => path !== undefined) ?? null;
}
