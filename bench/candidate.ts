// A service to measure, and its processes.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { askRedis } from '../stack/ask-redis.ts';
import { type Stack, type StackOptions, startStack } from '../stack/stack.ts';
import { startNats } from './nats-servers.ts';
import { startPostgres } from './postgres-server.ts';
import type { Load } from './load.ts';
import type { Work } from './load-job.ts';
import { NotInstalled } from './not-installed.ts';
import { SECRET, SOURCE } from './webhook-sender.ts';
import { pidsOf, type Workshop } from './workshop.ts';

export type Candidate = {
  readonly name: string;
  readonly url: string;
  /** Process ids by role. */
  readonly pids: Readonly<Record<string, readonly number[]>>;
  /** The load program; HTTP by default. */
  readonly load?: Load;
  /** Instead of the work of the others. */
  readonly work?: Work;
  /** Whether it has done what requests have left for later, if they ended so long ago. Quiet processes do not show that. */
  readonly hasCaughtUp?: (sinceMs: number) => Promise<boolean>;
  /** Does now what it would do much later, and returns the CPU seconds of that by role. */
  readonly doLateWork?: () => Promise<Readonly<Record<string, number>>>;
};

/** A rewrite of the append-only file takes seconds, and would run during the turns of other candidates. */
export const NO_REWRITES = ['--auto-aof-rewrite-percentage', '0'];

/** The service as started by `npm run up`, with one instance by default. */
export async function startOurs(
  workshop: Workshop,
  options: Omit<StackOptions, 'dir'> = {},
  name = 'ours',
): Promise<Stack> {
  return workshop.use(await startStack({ dir: join(workshop.dir, name), instances: 1, ...options }));
}

/** The same with a source for the sender of the benchmarks, and with memory for all its events. */
export function startForEvents(
  workshop: Workshop,
  name: string,
  options: Omit<StackOptions, 'dir'> = {},
): Promise<Stack> {
  const redisArgs = ['--maxmemory', '8gb', ...NO_REWRITES];
  return startOurs(
    workshop,
    { ...options, env: { ...settingsForEvents(workshop, name), ...options.env }, redisArgs },
    name,
  );
}

/** The source for the sender of the benchmarks, and a holding location. */
export function settingsForEvents(workshop: Workshop, name: string): Record<string, string> {
  const file = join(workshop.dir, 'signed-sources.json');
  writeFileSync(join(workshop.dir, 'sender.secret'), SECRET);
  writeFileSync(
    file,
    JSON.stringify({ sources: { [SOURCE]: { verify: { scheme: 'github', secretFile: 'sender.secret' } } } }),
  );
  return { SOURCES_FILE: file, HOLD_URL: join(workshop.dir, `${name}-holding`) };
}

/** The first instance of a stack, without nginx. */
export function instanceOf(stack: Stack, name = 'ours'): Candidate {
  const [instance] = stack.instances;
  const [master, ...replicas] = stack.redis.nodes;
  if (instance === undefined || master === undefined) throw new Error('the stack has no instance or no master');
  return {
    name,
    url: instance.url,
    pids: { api: pidsOf([instance]), database: pidsOf([master]), replicas: pidsOf(replicas) },
  };
}

/** A program of bench/peers that listens on PORT. */
export async function startPeer(
  workshop: Workshop,
  program: string,
  { name = program, env = {} }: { readonly name?: string; readonly env?: Readonly<Record<string, string>> } = {},
): Promise<Candidate> {
  const port = await workshop.ports.get(name);
  const url = `http://127.0.0.1:${port}`;
  const part = await workshop.start(
    name,
    [process.execPath, join(import.meta.dirname, 'peers', `${program}.ts`)],
    async () => (await fetch(`${url}/nothing`, { signal: AbortSignal.timeout(1_000) })).status === 404,
    { env: { PORT: `${port}`, ...env } },
  );
  return { name, url, pids: { api: pidsOf([part]) } };
}

/** A peer with its own Redis, which has an append-only file and this many replicas. */
async function startOnRedis(
  workshop: Workshop,
  program: string,
  replicas: number,
  name = program,
  settings = {},
): Promise<Candidate> {
  const host = '127.0.0.1';
  const start = async (node: string, replicaOf?: number) => {
    const port = await workshop.ports.get(node);
    const follows = replicaOf === undefined ? [] : ['--replicaof', host, `${replicaOf}`];
    const part = await workshop.start(
      node,
      [
        'redis-server',
        '--save',
        '',
        '--appendonly',
        'yes',
        '--port',
        `${port}`,
        '--bind',
        host,
        ...NO_REWRITES,
        ...follows,
      ],
      async () => {
        const info = String(await askRedis({ host, port }, ['INFO', 'replication']));
        return replicaOf === undefined || info.includes('master_link_status:up');
      },
    );
    return { port, part };
  };
  const master = await start(`${name}-redis`);
  const copies = [];
  for (let i = 1; i <= replicas; i++) copies.push(await start(`${name}-replica-${i}`, master.port));
  const env = { REDIS_URL: `redis://${host}:${master.port}`, WAIT_REPLICAS: `${replicas}`, ...settings };
  const peer = await startPeer(workshop, program, { name, env });
  const pids = { ...peer.pids, database: pidsOf([master.part]) };
  return { ...peer, pids: replicas === 0 ? pids : { ...pids, replicas: pidsOf(copies.map(({ part }) => part)) } };
}

export const startRelay = (workshop: Workshop, handlerUrl: string): Promise<Candidate> =>
  startOnRedis(workshop, 'relay', 2, 'relay', { HANDLER_URL: handlerUrl });

export async function startOnPostgres(workshop: Workshop, name: string, standbys: number): Promise<Candidate> {
  const database = await startPostgres(workshop, name, standbys);
  const peer = await startPeer(workshop, 'postgres', { name, env: { POSTGRES_URL: database.url } });
  return { ...peer, pids: { ...peer.pids, database: database.pids } };
}

/** All candidates for HTTP, by name. */
export const CANDIDATES: Readonly<Record<string, (workshop: Workshop) => Promise<Candidate>>> = {
  ours: async (workshop) => instanceOf(await startOurs(workshop)),
  empty: (workshop) => startPeer(workshop, 'empty'),
  usual: (workshop) => startOnRedis(workshop, 'usual', 0),
  'usual-replicated': (workshop) => startOnRedis(workshop, 'usual', 2, 'usual-replicated'),
  plain: (workshop) => startOnRedis(workshop, 'plain', 2),
  least: (workshop) => startOnRedis(workshop, 'least', 2),
  indexed: (workshop) => startOnRedis(workshop, 'least', 2, 'indexed', { INDEXED: '1' }),
  locked: (workshop) => startOnRedis(workshop, 'least', 2, 'locked', { INDEXED: '1', LOCKED: '1' }),
  complete: (workshop) => startOnRedis(workshop, 'least', 2, 'complete', { INDEXED: '1', LOCKED: '1', DUTIES: '1' }),
  postgres: (workshop) => startOnPostgres(workshop, 'postgres', 0),
  'postgres-replicated': (workshop) => startOnPostgres(workshop, 'postgres-replicated', 2),
  async jetstream(workshop) {
    const servers = await startNats(workshop);
    const peer = await startPeer(workshop, 'jetstream', { env: { NATS_SERVERS: servers.addresses.join() } });
    return { ...peer, pids: { ...peer.pids, database: servers.pids } };
  },
};

/** Starts these candidates. Reports and skips those that cannot start. */
export async function startCandidates(
  workshop: Workshop,
  names: readonly string[],
  say: (line: string) => void,
): Promise<Candidate[]> {
  const candidates: Candidate[] = [];
  for (const name of names) {
    const start = CANDIDATES[name];
    if (start === undefined)
      throw new Error(`"${name}" does not exist. Choose from: ${Object.keys(CANDIDATES).join(', ')}.`);
    try {
      candidates.push({ ...(await start(workshop)), name });
    } catch (error) {
      if (!(error instanceof NotInstalled)) throw error;
      say(`Without ${name}: ${error.message}`);
    }
  }
  return candidates;
}
