// Runs other programs, the scripts of ops/redis, and the steps that Compose runs, too.
import { spawnSync, type SpawnSyncOptions } from 'node:child_process';
import { constants } from 'node:os';
import type { Environment } from '../../app/config.ts';
import type { Local } from './local.ts';
import { Exit } from './output.ts';

/** If the program fails, the step ends with the exit code that a shell would give. */
export function run(program: string, args: readonly string[], options: SpawnSyncOptions = {}): void {
  const { error, status, signal } = spawnSync(program, args, { stdio: 'inherit', ...options });
  if (error !== undefined) throw error;
  if (status !== 0) throw new Exit(status ?? 128 + (signal === null ? 0 : constants.signals[signal]));
}

/** Shows only its errors. `input` is an open file. */
export function runRedisScript(
  { home, env }: Local,
  [script, ...args]: readonly [string, ...string[]],
  settings: Environment = {},
  input: number | 'ignore' = 'ignore',
): void {
  run('sh', [`${home}/ops/redis/${script}`, ...args], {
    env: { ...env, ...settings },
    stdio: [input, 'ignore', 'inherit'],
  });
}

/** In this process, because a small server has no memory for a second one. */
export async function runSharedStep(
  args: readonly string[],
  settings: Environment = {},
  say?: (line: string) => void,
): Promise<void> {
  const { runInProcess } = await import('../run-in-process.ts');
  const exitCode = await runInProcess(args, settings, say);
  if (exitCode !== 0) throw new Exit(exitCode);
}
