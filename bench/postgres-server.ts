// PostgreSQL as local processes.
import { execFileSync } from 'node:child_process';
import { chownSync, existsSync, globSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { NotInstalled } from './not-installed.ts';
import { pidsOf, type Workshop } from './workshop.ts';

export type Database = { readonly url: string; readonly pids: readonly number[] };

type Tuning = { readonly settings?: Readonly<Record<string, string | number>>; readonly locale?: string };

const loginAt = (port: number): string[] => ['-h', '127.0.0.1', '-p', `${port}`, '-U', 'bench'];

/**
 * PostgreSQL with default settings, which flush every commit to disk, and 256 MB of shared buffers. A commit also waits
 * until each standby has flushed it.
 */
export async function startPostgres(
  workshop: Workshop,
  name = 'postgres',
  standbys = 0,
  tuning: Tuning = {},
): Promise<Database> {
  const bin = postgresPrograms();
  const dir = join(workshop.dir, `${name}-servers`);
  mkdirSync(dir);
  const asUser = userPrefix(dir);
  const argvOf = (program: string, args: readonly string[]) =>
    [...asUser, join(bin, program), ...args] as [string, ...string[]];
  const run = (program: string, ...args: string[]): string => {
    const [first, ...rest] = argvOf(program, args);
    return execFileSync(first, rest, { stdio: 'pipe', cwd: dir, encoding: 'utf8' });
  };
  const start = async (server: string, more = {}) => {
    const port = await workshop.ports.get(`${name}-${server}`);
    const settings = {
      port,
      listen_addresses: '127.0.0.1',
      unix_socket_directories: dir,
      shared_buffers: '256MB',
      synchronous_commit: 'on',
      ...tuning.settings,
      ...more,
    };
    const args = Object.entries(settings).flatMap(([setting, value]) => ['-c', `${setting}=${value}`]);
    const argv = argvOf('postgres', ['-D', join(dir, server), ...args]);
    const isReady = async () => run('pg_isready', ...loginAt(port), '-d', 'postgres') !== '';
    return { port, part: await workshop.start(`${name}-${server}`, argv, isReady, { dir }) };
  };

  const locale = tuning.locale === undefined ? [] : ['--locale', tuning.locale];
  run('initdb', '-D', join(dir, 'primary'), '-U', 'bench', '-A', 'trust', '-E', 'UTF8', '--no-sync', ...locale);
  const primary = await start('primary', standbys === 0 ? {} : { synchronous_standby_names: `ANY ${standbys} (*)` });
  const parts = [primary.part];
  for (let i = 1; i <= standbys; i++) {
    run('pg_basebackup', ...loginAt(primary.port), '-D', join(dir, `standby-${i}`), '-R', '-c', 'fast', '--no-sync');
    parts.push((await start(`standby-${i}`)).part);
  }
  return { url: `postgres://bench@127.0.0.1:${primary.port}/postgres`, pids: pidsOf(parts) };
}

/** On Debian, its programs are in no PATH. */
export function postgresPrograms(): string {
  const dirs = [...globSync('/usr/lib/postgresql/*/bin'), '/opt/homebrew/bin', '/usr/local/bin', '/usr/bin'];
  const dir = dirs.find((candidate) =>
    ['postgres', 'initdb', 'pg_isready', 'pg_basebackup'].every((name) => existsSync(join(candidate, name))),
  );
  if (dir === undefined) throw new NotInstalled('PostgreSQL is not installed.');
  return dir;
}

/** PostgreSQL does not run as root. Its package creates a user. */
function userPrefix(dir: string): string[] {
  if (process.getuid?.() !== 0) return [];
  const [uid, gid] = ['-u', '-g'].map((flag) => Number(execFileSync('id', [flag, 'postgres'], { encoding: 'utf8' })));
  if (uid === undefined || gid === undefined) throw new NotInstalled('There is no user postgres.');
  chownSync(dir, uid, gid);
  return ['setpriv', '--reuid=postgres', '--regid=postgres', '--clear-groups'];
}
