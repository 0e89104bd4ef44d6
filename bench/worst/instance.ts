// An instance with default settings and a Redis of its own. In a container, it has the memory limit of docker-compose.yml.
import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { ALL_SCOPES, hashOfKey } from '../../src/features/auth/key-file.ts';
import { addSetupKey } from '../../src/features/auth/setup-key.ts';
import { HELD } from '../../src/features/holding/held-file.ts';
import { engineProgram } from '../../stack/engine.ts';
import type { Command } from '../../stack/launcher.ts';
import { NODE_IMAGE } from '../../stack/node-image.ts';
import { COLLECTOR_FLAGS, ROOT } from '../../stack/root.ts';
import { Hopeless, waitFor } from '../../stack/wait.ts';
import { Workshop } from '../workshop.ts';
import type { Service, WorstInput } from './input.ts';
import type { Reading } from './meter.ts';

export const MEMORY_MB = 512;
const KEY_ID = '0'.repeat(12);
const API_KEY = `items_${KEY_ID}_${'k'.repeat(43)}`;
export const CREDENTIALS = { authorization: `Bearer ${API_KEY}` };

export type Instance = Service &
  AsyncDisposable & {
    readonly url: string;
    /** Null if the instance has ended, or hangs for lack of memory. */
    read(): Promise<Reading | null>;
    /** After `pauseWrites`: Redis takes writes until all held webhooks are saved. */
    saveHeld(): Promise<void>;
  };

function writeKeys(dir: string) {
  const files = { API_KEYS_FILE: join(dir, 'api-keys.json'), SETUP_KEY_FILE: join(dir, 'setup.key') };
  const sha256 = hashOfKey(API_KEY).toString('hex');
  const key = { id: KEY_ID, client: 'bench', sha256, scopes: ALL_SCOPES, createdAt: new Date(0), expiresAt: null };
  writeFileSync(files.API_KEYS_FILE, JSON.stringify({ version: 1, keys: [key] }));
  addSetupKey(files.SETUP_KEY_FILE);
  return files;
}

function inContainer({ argv: [, ...args], env, ...command }: Command, workshop: Workshop): Command {
  const name = `items-worst-${process.pid}`;
  workshop.use({ [Symbol.dispose]: () => void spawnSync('docker', ['rm', '--force', name]) });
  const options = [
    ...`--rm --name ${name} --network host --memory ${MEMORY_MB}m --memory-swap ${MEMORY_MB}m`.split(' '),
    ...[ROOT, workshop.dir].flatMap((path) => ['--volume', `${path}:${path}`]),
    ...Object.keys(env).flatMap((setting) => ['--env', setting]),
    `--user=${process.getuid?.()}`,
    `--workdir=${ROOT}`,
  ];
  return { ...command, env, argv: ['docker', 'run', ...options, NODE_IMAGE, 'node', ...args] };
}

function serviceAt(url: string): Pick<Service, 'ask' | 'configure'> {
  const ask = <Reply>(method: string, path: string, body?: object): Promise<Reply> =>
    waitFor(
      async () => {
        const [type, sent] = Buffer.isBuffer(body) ? ['text/plain', body] : ['application/json', JSON.stringify(body)];
        const headers = { ...CREDENTIALS, ...(body && { 'content-type': type }) };
        const response = await fetch(url + path, { method, headers, ...(body && { body: sent }) });
        const text = await response.text();
        if (response.ok) return JSON.parse(text || '{}') as Reply;
        const failure = `${method} ${path} got ${response.status}: ${text.slice(0, 500)}`;
        throw [429, 503].includes(response.status) ? new Error(failure) : new Hopeless(failure);
      },
      { what: `${method} ${path} had no success`, everyMs: 500 },
    );
  return {
    ask,
    async configure(kind, name, entry, secrets) {
      await ask('PUT', `/v1/setup/${kind}/${name}`, entry);
      if (secrets !== undefined) await ask('PUT', `/v1/setup/${kind}/${name}/secrets`, secrets);
    },
  };
}

async function isArchived(redis: Redis): Promise<boolean> {
  const logs = (await redis.scanStream({ type: 'stream', match: '*items:{*}' }).toArray()).flat() as string[];
  return logs.length > 0 && (await Promise.all(logs.map((log) => redis.xlen(log)))).every((length) => length === 0);
}

export async function startInstance(
  hasContainer: boolean,
  { hasArchive, holds }: Pick<WorstInput, 'hasArchive' | 'holds'> = {},
): Promise<Instance> {
  await using cleanup = new AsyncDisposableStack();
  const workshop = cleanup.use(await Workshop.open());
  const { dir, ports, launcher } = workshop;
  const launch = async (command: Command) => {
    const running = await launcher.start(command);
    cleanup.defer(async () => {
      running.kill('SIGKILL');
      await running.exited;
    });
    return running;
  };
  const [redisPort, port, meterPort] = [await ports.get('redis'), await ports.get('api'), await ports.get('meter')];
  const options = ['--port', `${redisPort}`, '--bind', '127.0.0.1', '--appendonly', 'no', '--maxmemory', '4gb'];
  const redis = [engineProgram() ?? 'redis-server', join(ROOT, 'ops/redis/redis.conf'), ...options] as const;
  await launch({ name: 'redis', argv: redis, env: {}, dir });

  const cache = join(ROOT, 'node_modules/.cache/compiled');
  for (const folder of [cache, join(dir, 'archive'), join(dir, 'hold')]) mkdirSync(folder, { recursive: true });
  const command: Command = {
    name: 'instance',
    argv: [process.execPath, ...COLLECTOR_FLAGS, '--import', './bench/worst/meter.ts', 'src/main.ts'],
    env: {
      ...writeKeys(dir),
      ...(hasArchive && { ARCHIVE_URL: join(dir, 'archive') }),
      ...(holds && { HOLD_URL: join(dir, 'hold') }),
      REDIS_URL: `redis://127.0.0.1:${redisPort}`,
      HOST: '127.0.0.1',
      PORT: `${port}`,
      METER_PORT: `${meterPort}`,
      NODE_ENV: 'production',
      NODE_COMPILE_CACHE: cache,
      // On a busy machine, a save can take longer than the default.
      SAVE_DEADLINE_MS: '40000',
    },
    dir: ROOT,
  };
  const { exited, logPath } = await launch(hasContainer ? inContainer(command, workshop) : command);
  let hasEnded = false;
  void exited.then(() => (hasEnded = true));
  const url = `http://127.0.0.1:${port}`;
  const isReady = async (): Promise<boolean> => {
    if (hasEnded) throw new Hopeless(`The instance has ended: ${readFileSync(logPath, 'utf8').slice(-2_000)}`);
    return (await fetch(`${url}/readyz`)).ok;
  };
  await waitFor(isReady, { what: 'the instance was not ready', everyMs: 200 });

  const service = serviceAt(url);
  const admin = cleanup.adopt(new Redis(redisPort, '127.0.0.1', { lazyConnect: true }), (one) => one.disconnect());
  async function archive(): Promise<void> {
    using started = new DisposableStack();
    const env = { ...command.env, PORT: `${await ports.get('archiver')}` };
    const argv = [process.execPath, 'bench/worst/archiver.ts'] as const;
    const archiver = await launcher.start({ name: 'archiver', argv, env, dir: ROOT });
    started.defer(() => archiver.kill('SIGKILL'));
    await waitFor(() => isArchived(admin), { what: 'the items were not archived', everyMs: 500 });
  }

  const pauseWrites = async (): Promise<void> => void (await admin.call('CLIENT', 'PAUSE', 3_600_000, 'WRITE'));
  const holdsNothing = async (): Promise<boolean> => (await readdir(join(dir, 'hold', HELD))).length === 0;
  async function saveHeld(): Promise<void> {
    await admin.call('CLIENT', 'UNPAUSE');
    await waitFor(holdsNothing, { what: 'the held webhooks were not saved', everyMs: 500, timeoutMs: 300_000 });
    await pauseWrites();
  }

  const kept = cleanup.move();
  return {
    ...service,
    archive,
    pauseWrites,
    saveHeld,
    url,
    read: () =>
      fetch(`http://127.0.0.1:${meterPort}`, {
        headers: { connection: 'close' },
        signal: AbortSignal.timeout(60_000),
      }).then(
        (response) => response.json() as Promise<Reading>,
        () => null,
      ),
    [Symbol.asyncDispose]: () => kept.disposeAsync(),
  };
}
