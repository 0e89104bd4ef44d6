// Records what the Redis nodes really sync, so that a power cut takes exactly the rest.
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, globSync, mkdirSync, readFileSync, statSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import type { Launcher } from '../../stack/launcher.ts';
import { LocalLauncher } from '../../stack/local-launcher.ts';
import type { RedisNode } from '../../stack/redis-node.ts';

export const canRecordSyncs = (): boolean =>
  process.platform === 'linux' && spawnSync('cc', ['--version']).status === 0;

const recordsIn = (dir: string): string => join(dir, 'syncs');

/** `dir` is that of the system. */
export function recordingLauncher(dir: string): Launcher {
  const env = { LD_PRELOAD: join(dir, 'record-syncs.so'), CHAOS_SYNCS: recordsIn(dir) };
  mkdirSync(env.CHAOS_SYNCS);
  execFileSync('cc', ['-shared', '-fPIC', '-o', env.LD_PRELOAD, join(import.meta.dirname, 'record-syncs.c')]);
  const launcher = new LocalLauncher(join(dir, 'logs'));
  return {
    start: (command) =>
      launcher.start(command.name.startsWith('redis-') ? { ...command, env: { ...command.env, ...env } } : command),
  };
}

/** Cuts the logs of a dead node to what it has synced. Returns the number of lost bytes. */
export function loseUnsynced(dir: string, node: RedisNode): number {
  let lost = 0;
  for (const log of globSync(join(node.dir, 'appendonlydir', '*incr*'))) {
    const { dev, ino, size } = statSync(log);
    const record = join(recordsIn(dir), `${dev}-${ino}`);
    const sizes = existsSync(record) ? readFileSync(record, 'utf8').split('\n').map(Number) : [];
    const synced = Math.min(
      size,
      sizes.reduce((most, one) => Math.max(most, one), 0),
    );
    truncateSync(log, synced);
    lost += size - synced;
  }
  return lost;
}
