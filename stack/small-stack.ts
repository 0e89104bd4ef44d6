// The small deployment as local processes: one Redis, one Node process for instance, push and archiver, and nginx.
import { execFile } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { reportUnfinishedJournal } from './archiver.ts';
import { Instance } from './instance.ts';
import { LocalLauncher } from './local-launcher.ts';
import { Nginx } from './nginx.ts';
import { Ports } from './ports.ts';
import { untilReady } from './rebuild-wait.ts';
import { programAt, ROOT, SMALL_FLAGS } from './root.ts';
import { loginSettings } from './secrets.ts';
import { type SingleRedis, startSingleRedis } from './single-redis.ts';
import { Stack, type StackOptions } from './stack.ts';
import { supervise } from './supervise.ts';
import { LONGEST_MS } from './wait.ts';

/** Longer than its three roles take in turn. */
const STOP_GRACE_MS = 50_000;

/** See up.mjs. Without settings, the program ends as soon as it is loaded. */
async function fillCompileCache(): Promise<void> {
  const { NODE_COMPILE_CACHE } = process.env;
  const main = programAt('src/small/main');
  if (NODE_COMPILE_CACHE === undefined || !main.endsWith('.ts')) return;
  // The service loads this one only for a bucket.
  const args = [...SMALL_FLAGS, '--import', './src/lib/object-store/bucket-store.ts', main];
  await new Promise((ended) => execFile(process.execPath, args, { cwd: ROOT, env: { NODE_COMPILE_CACHE } }, ended));
}

/** Like `startStack`. The stack has one instance, and neither archivers nor push workers as parts of their own. */
export async function startSmallStack(options: StackOptions): Promise<Stack<SingleRedis>> {
  const { dir, signal, container, say = () => {}, archivers = 1, main = programAt('src/small/main') } = options;
  mkdirSync(dir, { recursive: true });
  await using cleanup = new AsyncDisposableStack();
  const launcher = options.launcher ?? new LocalLauncher(join(dir, 'logs'));
  const ports = cleanup.use(await Ports.reserve(join(dir, 'ports.json')));
  const maxMemory = options.env?.['REDIS_MAXMEMORY'];
  const redis = cleanup.use(
    await startSingleRedis({ ...options, launcher, ports, dir: join(dir, 'redis'), maxMemory }),
  );
  say(`Redis is up: ${redis.node.name}, which writes to the disk before each reply.`);

  const { secrets } = redis;
  const shared = {
    ...redis.settings,
    ...(archivers > 0 && { ARCHIVE_URL: resolve(dir, 'archive') }),
    ...options.env,
    ...options.archiverEnv,
  };
  const login = loginSettings(secrets, 'archiver');
  const archiverPort = await ports.get('archiver-1');
  const archiver = {
    name: 'the archiver',
    host: '127.0.0.1',
    url: `http://127.0.0.1:${archiverPort}`,
    settings: { ...shared, ...login },
  };
  options.onArchivers?.(archivers > 0 ? [archiver] : []);
  const metricsPort = (): Promise<number> => ports.get('instance-1-metrics');
  const targets = [
    `items=127.0.0.1:${await metricsPort()}`,
    `push=127.0.0.1:${await ports.get('push')}`,
    ...(archivers > 0 ? [`archiver=127.0.0.1:${archiverPort}`] : []),
  ];
  const service = new Instance({
    launcher,
    name: 'service',
    port: await ports.get('instance-1'),
    streamPort: await ports.get('instance-1-streams'),
    metricsPort: options.metricsPorts === true ? await metricsPort() : undefined,
    secrets,
    env: {
      // Otherwise each thread of Node keeps the memory that it has freed.
      MALLOC_ARENA_MAX: '1',
      METRICS_TARGETS: targets.join(),
      ...shared,
      ARCHIVER_PASSWORD_FILE: login['REDIS_PASSWORD_FILE'] ?? '',
      ARCHIVER_PORT: `${archiverPort}`,
      PUSH_PORT: `${await ports.get('push')}`,
    },
    flags: SMALL_FLAGS,
    main,
    // Its own folder can only be the archive of this stack's Redis.
    args: options.env?.['ARCHIVE_URL'] === undefined ? ['--rebuild'] : [],
    stopGraceMs: container?.stopGraceMs ?? STOP_GRACE_MS,
  });
  cleanup.defer(() => reportUnfinishedJournal(service, say));
  cleanup.use(service);
  if (options.restart === true) supervise(service, say);
  await fillCompileCache();
  await service.start();
  await untilReady([service], archivers > 0 ? archiver : undefined, {
    dir,
    say,
    signal,
    isContainer: container !== undefined,
  });

  const instances = [service];
  const trustProxy = options.env?.['TRUST_PROXY'];
  const nginx = cleanup.use(
    await Nginx.create({
      launcher,
      dir,
      ports,
      port: options.port,
      isSmall: true,
      instances,
      trustProxy,
      published: container,
    }),
  );
  if (options.restart === true) supervise(nginx, say);
  await nginx.start();
  await nginx.ready(LONGEST_MS, signal);
  say(`nginx is up, ${nginx.url}`);
  if (shared.ARCHIVE_URL !== undefined) say(`The archive is in ${shared.ARCHIVE_URL}`);
  const useFiles = async (files: Readonly<Record<string, string>>): Promise<void> => {
    const port = files['API_KEYS_FILE'] === undefined ? null : await metricsPort();
    await service.restartWith({ ...files, ...(port !== null && { METRICS_PORT: `${port}` }) }, signal);
    say(`${service.name} is started again, pid ${service.pid}.`);
    if (port !== null) await nginx.useMetricsAt([`${service.host}:${port}`]);
  };
  return new Stack({ redis, instances, archivers: [], nginx, push: [], useFiles }, cleanup.move());
}
