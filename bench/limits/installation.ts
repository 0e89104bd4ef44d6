// One Redis with our redis.conf, an instance and an archiver. All of them reach Redis through a tap.
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { ALL_SCOPES, hashOfKey } from '../../src/features/auth/key-file.ts';
import { addSetupKey } from '../../src/features/auth/setup-key.ts';
import { engineProgram } from '../../stack/engine.ts';
import type { Running } from '../../stack/launcher.ts';
import { LocalLauncher } from '../../stack/local-launcher.ts';
import { Ports } from '../../stack/ports.ts';
import { COLLECTOR_FLAGS, ROOT } from '../../stack/root.ts';
import { Hopeless, waitFor } from '../../stack/wait.ts';
import { RedisTap } from './redis-tap.ts';

const API_KEYS = 10_000;
const idOf = (client: number): string => String(client).padStart(12, '0');
/** Client 0 is the operator, and the others are devices. */
export const apiKeyOf = (client: number): string => `items_${idOf(client)}_${'k'.repeat(43)}`;

/** Every second device is quiet soon. */
const keyFile = () => ({
  version: 1,
  keys: Array.from({ length: API_KEYS }, (_, n) => ({
    id: idOf(n),
    client: `client-${n}`,
    sha256: hashOfKey(apiKeyOf(n)).toString('hex'),
    scopes: n === 0 ? ALL_SCOPES : ['items:write'],
    expectEvery: n % 2 === 0 ? '26h' : '1s',
    createdAt: '2026-01-01T00:00:00Z',
    expiresAt: null,
  })),
});

const logOf = ({ logPath }: Running): string => readFileSync(logPath, 'utf8').slice(-2_000);

type Program = 'src/main.ts' | 'src/archiver/main.ts';
export type Installation = Awaited<ReturnType<typeof startInstallation>>;

export async function startInstallation(cleanup: AsyncDisposableStack) {
  const dir = mkdtempSync(join(tmpdir(), 'items-limits-'));
  cleanup.defer(() => rmSync(dir, { recursive: true, force: true, maxRetries: 5 }));
  const launcher = new LocalLauncher(join(dir, 'logs'));
  cleanup.defer(() => launcher.killAll());
  const ports = cleanup.use(await Ports.reserve());
  const port = await ports.get('redis');
  const options = ['--port', `${port}`, '--bind', '127.0.0.1', '--appendonly', 'no'];
  const argv = [engineProgram() ?? 'redis-server', join(ROOT, 'ops/redis/redis.conf'), ...options] as const;
  const { pid: redisPid } = await launcher.start({ name: 'redis', argv, env: {}, dir });
  const redis = new Redis({ port, host: '127.0.0.1', maxRetriesPerRequest: null }).on('error', () => {});
  cleanup.defer(() => redis.disconnect());
  await redis.ping();
  const tap = cleanup.use(new RedisTap(port));

  const env = {
    REDIS_URL: await tap.listen(),
    ARCHIVE_URL: join(dir, 'archive'),
    API_KEYS_FILE: join(dir, 'api-keys.json'),
    SETUP_KEY_FILE: join(dir, 'setup.key'),
    HOST: '127.0.0.1',
    SAVE_DEADLINE_MS: '40000',
    LOG_LEVEL: 'warn',
  };
  mkdirSync(env.ARCHIVE_URL);
  writeFileSync(env.API_KEYS_FILE, JSON.stringify(keyFile()));
  addSetupKey(env.SETUP_KEY_FILE);

  const launch = (name: string, args: readonly string[], more: object): Promise<Running> =>
    launcher.start({
      name,
      argv: [process.execPath, ...COLLECTOR_FLAGS, ...args],
      env: { ...env, ...more },
      dir: ROOT,
    });
  const running = new Map<Program, Running>();
  const urlOf = async (program: Program): Promise<string> => `http://127.0.0.1:${await ports.get(program)}`;
  const url = await urlOf('src/main.ts');

  async function stop(program: Program): Promise<void> {
    running.get(program)?.kill('SIGKILL');
    await running.get(program)?.exited;
  }

  return {
    redis,
    redisPid,
    tap,
    url,
    archive: env.ARCHIVE_URL,
    stop,

    /** Replaces the one that runs, and waits until it is ready. */
    start: async (program: Program, settings: Readonly<Record<string, string>> = {}): Promise<void> => {
      await stop(program);
      const own = await urlOf(program);
      const one = await launch(program.replaceAll('/', '-'), [program], { ...settings, PORT: new URL(own).port });
      running.set(program, one);
      let hasEnded = false;
      void one.exited.then(() => (hasEnded = true));
      const isReady = async (): Promise<boolean> => {
        if (hasEnded) throw new Hopeless(`${program} has ended: ${logOf(one)}`);
        return (await fetch(`${own}/readyz`)).ok;
      };
      await waitFor(isReady, { what: `${program} was not ready`, everyMs: 200 });
    },

    /** Runs `npm run archive`. */
    archiveCommand: async (command: string): Promise<void> => {
      const one = await launch(command, ['src/archiver/command.ts', command], {});
      if ((await one.exited).code !== 0) throw new Error(`archive ${command} has failed: ${logOf(one)}`);
    },

    /** Returns the text of the response. Repeats a request that may succeed later, and throws if it is rejected. */
    ask: (method: string, path: string, body?: object, client = 0): Promise<string> =>
      waitFor(
        async () => {
          const headers = {
            authorization: `Bearer ${apiKeyOf(client)}`,
            ...(body && { 'content-type': 'application/json' }),
          };
          const response = await fetch(url + path, { method, headers, ...(body && { body: JSON.stringify(body) }) });
          const text = await response.text();
          if (response.ok) return text;
          const failure = `${method} ${path} got ${response.status}: ${text.slice(0, 500)}`;
          throw [429, 503].includes(response.status) ? new Error(failure) : new Hopeless(failure);
        },
        { what: `${method} ${path} had no success`, everyMs: 500 },
      ),
  };
}
