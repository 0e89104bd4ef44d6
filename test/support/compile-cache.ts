// For programs that a test starts with an environment of their own. vitest.config.ts says what the cache saves.
import { execFile } from 'node:child_process';
import { ROOT } from '../../stack/root.ts';

const { NODE_COMPILE_CACHE } = process.env;

export const COMPILE_CACHE: Readonly<Record<string, string>> =
  NODE_COMPILE_CACHE === undefined ? {} : { NODE_COMPILE_CACHE };

/** Node writes the cache when a process exits, and tests kill the programs. An invalid setting ends them as soon as they are loaded. */
export function fillCompileCache(): Promise<unknown> {
  const options = { cwd: ROOT, env: { ...COMPILE_CACHE, LOG_LEVEL: 'invalid' } };
  return new Promise((ended) => void execFile(process.execPath, ['stack/load-programs.ts'], options, ended));
}
