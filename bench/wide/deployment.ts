// The service as `npm run up -- --keep DIR` starts it, because `./items --data` works only with that.
import { readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { ROOT } from '../../stack/root.ts';
import { type Ask, askAt } from '../ask.ts';
import { cpuOf } from '../compare.ts';
import { cpuSeconds } from '../cpu.ts';
import { type Meter, meterOf } from '../meter.ts';
import { pidsOf } from '../workshop.ts';
import type { Tools } from './tools.ts';

export type Deployment = AsyncDisposable & {
  readonly url: string;
  /** Without nginx. */
  readonly instanceUrl: string;
  readonly data: string;
  readonly ask: Ask;
  /** The CPU time that its processes have taken to start. */
  readonly startSeconds: number;
  /** Call it when the deployment is idle. */
  readonly newMeter: () => Promise<Meter>;
};

export type DeploymentOptions = {
  /** In the Sentinel deployment, the archiver is paused, so that no row pays for an earlier one. */
  readonly kind: 'small' | 'sentinel';
  readonly data?: string;
  readonly keysFolder?: string;
  /** Further fields of the subscription `all`, if it is to exist. */
  readonly subscription?: object;
};

const SOURCES = { list: { verify: 'none', items: 'body:/*' } };
const REDIS_NODES = ['redis-1', 'redis-2', 'redis-3'];

export async function startDeployment({ workshop, commands }: Tools, options: DeploymentOptions): Promise<Deployment> {
  const { kind, subscription, data = commands.newPath('data'), keysFolder = commands.newPath('keys') } = options;
  const name = basename(commands.newPath('up'));
  const port = await workshop.ports.get(name);
  const url = `http://127.0.0.1:${port}`;
  const subscriptions = subscription === undefined ? {} : { all: { from: 'beginning', ...subscription } };
  const env = {
    KEYS_DIR: keysFolder,
    SOURCES_FILE: commands.newFile('sources.json', JSON.stringify({ sources: SOURCES })),
    SUBSCRIPTIONS_FILE: commands.newFile('subscriptions.json', JSON.stringify({ subscriptions })),
    NODE_COMPILE_CACHE: join(workshop.dir, 'compiled'),
    ...(kind === 'small' && { REDIS_MAXMEMORY: '512mb' }),
  };
  const flags = [...(kind === 'small' ? ['--small'] : ['--instances', '1']), '--port', `${port}`, '--keep', data];
  const output = (): string => readFileSync(join(workshop.dir, 'logs', `${name}.log`), 'utf8');
  const up = await workshop.start(
    name,
    [process.execPath, 'stack/up.mjs', ...flags],
    async () => output().includes('Logs:'),
    {
      env,
      dir: ROOT,
      stopGraceMs: 90_000,
    },
  );
  const startSeconds = cpuSeconds(pidsOf([up])[0]!);

  const pidOf = (part: string): number => {
    const pid = new RegExp(`^  ${part} +(\\d+)`, 'm').exec(output())?.[1];
    if (pid === undefined) throw new Error(`"up" has not listed ${part}.`);
    return Number(pid);
  };
  const master = /^ {2}(\S+) +\d+ +a master$/m.exec(output())?.[1] ?? 'the master';
  const pids = {
    instance: [pidOf(kind === 'small' ? 'service' : 'instance-1')],
    redis: [pidOf(master)],
    replicas: kind === 'small' ? [] : REDIS_NODES.filter((node) => node !== master).map(pidOf),
    nginx: [pidOf('nginx')],
  };
  if (kind === 'sentinel') {
    // "up" would replace an archiver that does not respond.
    up.pause();
    process.kill(pidOf('archiver-1'), 'SIGSTOP');
  }
  const { ports } = JSON.parse(readFileSync(join(data, 'ports.json'), 'utf8')) as { ports: Record<string, number> };
  return {
    url,
    instanceUrl: `http://127.0.0.1:${ports['instance-1']}`,
    data,
    ask: askAt(url),
    startSeconds,
    newMeter: () => meterOf(() => cpuOf(pids)),
    async [Symbol.asyncDispose]() {
      // It would otherwise archive all items before it ends.
      if (kind === 'sentinel') process.kill(pidOf('archiver-1'), 'SIGKILL');
      await up.stop();
    },
  };
}
