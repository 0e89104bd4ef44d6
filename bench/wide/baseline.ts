// What the rows are compared with: one PostgreSQL server, its programs, and peers/wide.ts in front of it.
import { join } from 'node:path';
import { type Ask, askAt } from '../ask.ts';
import { startPeer } from '../candidate.ts';
import { cpuSeconds, endedChildrenSeconds } from '../cpu.ts';
import { VERSION_TABLES } from '../peers/version-tables.ts';
import { postgresPrograms, startPostgres } from '../postgres-server.ts';
import type { Workshop } from '../workshop.ts';
import type { Commands } from './commands.ts';

export type Baseline = {
  readonly ask: Ask;
  /** The CPU time of the peer and the server so far. */
  readonly seconds: () => number;
  /** Runs a program of PostgreSQL on the database. */
  readonly run: (program: string, ...args: string[]) => Promise<unknown>;
  readonly psql: (...statements: string[]) => Promise<unknown>;
  readonly empty: () => Promise<unknown>;
  /** Makes every item due for a pull. */
  readonly enqueueAll: () => Promise<unknown>;
};

/** Without work in the background or in further processes, which would count for another row. */
const SETTINGS = {
  default_toast_compression: 'lz4',
  max_parallel_workers_per_gather: 0,
  autovacuum: 'off',
  jit: 'off',
};

export async function startBaseline(workshop: Workshop, commands: Commands): Promise<Baseline> {
  const { url, pids: servers } = await startPostgres(workshop, 'postgres', 0, {
    settings: SETTINGS,
    locale: 'C.UTF-8',
  });
  const peer = await startPeer(workshop, 'wide', { env: { POSTGRES_URL: url } });
  const pids = [...servers, ...Object.values(peer.pids).flat()];
  const run: Baseline['run'] = (program, ...args) =>
    commands.run([join(postgresPrograms(), program), '-d', url, ...args]);
  const psql: Baseline['psql'] = (...statements) =>
    run('psql', '-q', '-v', 'ON_ERROR_STOP=1', ...statements.flatMap((one) => ['-c', one]));
  return {
    ask: askAt(peer.url),
    seconds: () => pids.reduce((sum, pid) => sum + cpuSeconds(pid) + endedChildrenSeconds(pid), 0),
    run,
    psql,
    empty: () =>
      psql(
        'DROP TABLE IF EXISTS items, queue, objects, versions',
        'CREATE TABLE items (id bigserial PRIMARY KEY, digest bytea UNIQUE, content text)',
        'CREATE TABLE queue (id bigint PRIMARY KEY, due_at timestamptz)',
        VERSION_TABLES,
      ),
    enqueueAll: () => psql('TRUNCATE queue', `INSERT INTO queue SELECT id, '2000-01-01' FROM items`, 'ANALYZE'),
  };
}
