// One whole service with a number of instances, and what can be read from it under load.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { RedisNode } from '../../stack/redis-node.ts';
import type { RedisServers } from '../../stack/redis-servers.ts';
import { type Stack, startClusterStack, startStack } from '../../stack/stack.ts';
import { waitFor } from '../../stack/wait.ts';
import { settingsForEvents } from '../candidate.ts';
import { newSeed } from '../compare.ts';
import { cpuSeconds } from '../cpu.ts';
import type { LoadResult } from '../load-job.ts';
import { Load } from '../load.ts';
import { memoryOf } from '../redis-memory.ts';
import { pidsOf, type Workshop } from '../workshop.ts';
import type { Reading } from './level.ts';

export type Size = { readonly instances: number; readonly archivers: number; readonly shards: number };
type Options = Size & { readonly limitBytes: number; readonly subscriptionsFile?: string };

type Observed = {
  readonly readings: readonly Reading[];
  readonly cpuSeconds: Readonly<Record<string, number>>;
  readonly shareSealedInVain: number;
};

const CONNECTIONS_PER_INSTANCE = 32;
const READ_EVERY_MS = 3_000;
const TICKS_PER_SECOND = 100;

const sum = (numbers: readonly number[]): number => numbers.reduce((all, one) => all + one, 0);

/** Unlike `cpuSeconds`, it has threads that have ended, and no child processes. */
function secondsOfTask(path: number | string): number {
  const fields = readFileSync(`/proc/${path}/stat`, 'utf8').split(') ')[1]?.split(' ') ?? [];
  return (Number(fields[11]) + Number(fields[12])) / TICKS_PER_SECOND;
}

export class Deployment {
  readonly #stack: Stack<RedisServers>;
  readonly #masters: readonly RedisNode[];
  readonly #load: Load;

  private constructor(stack: Stack<RedisServers>, masters: readonly RedisNode[], load: Load) {
    this.#stack = stack;
    this.#masters = masters;
    this.#load = load;
  }

  /** With what `./items scale` starts. */
  static async start(workshop: Workshop, { limitBytes, subscriptionsFile, ...size }: Options): Promise<Deployment> {
    const name = `scaled-${size.instances}-${size.archivers}`;
    const options = {
      ...size,
      dir: join(workshop.dir, name),
      env: { ...settingsForEvents(workshop, name), SUBSCRIPTIONS_FILE: subscriptionsFile ?? '' },
      // Otherwise the real cores would bound them, and not the slow ones.
      archiverEnv: { SEAL_THREADS: `${Math.max(2, Math.ceil(size.instances / size.archivers))}` },
      push: subscriptionsFile !== undefined,
      pushWorkers: size.instances,
      redisArgs: ['--maxmemory', `${limitBytes}`, '--repl-backlog-size', `${Math.round(limitBytes / 16)}`],
    };
    const stack = workshop.use(await (size.shards > 1 ? startClusterStack(options) : startStack(options)));
    return new Deployment(stack, await stack.redis.masters(60_000), workshop.use(new Load()));
  }

  get url(): string {
    return this.#stack.url;
  }

  /** The processes that an operator multiplies. Redis and nginx get no quota. */
  get pids(): number[] {
    const { instances, archivers, push } = this.#stack;
    return pidsOf([...instances, ...archivers, ...push]);
  }

  send(kind: 'event' | 'webhook', durationMs: number): Promise<LoadResult> {
    const connections = CONNECTIONS_PER_INSTANCE * this.#stack.instances.length;
    return this.#load.run({ url: this.url, work: { kind }, connections, durationMs, seed: newSeed() });
  }

  /** Saves at least so many events, and returns their number. */
  async fill(kind: 'event' | 'webhook', atLeast: number): Promise<number> {
    let saved = 0;
    while (saved < atLeast) {
      const { statuses } = await this.send(kind, 2_000);
      if (statuses['201'] === undefined) throw new Error(`nothing was saved: ${JSON.stringify(statuses)}`);
      saved += statuses['201'];
    }
    return saved;
  }

  async untilArchived(): Promise<void> {
    const startedMs = performance.now();
    const hasAll = async () => (await this.#lagSeconds()) * 1_000 < performance.now() - startedMs;
    await waitFor(hasAll, { timeoutMs: 300_000, everyMs: 500, what: 'the archive has not caught up' });
  }

  async observe(durationMs: number): Promise<Observed> {
    const endMs = performance.now() + durationMs;
    const [cpu, sealed] = [this.#cpuSeconds(), await this.#sealed()];
    const readings: Reading[] = [];
    while (performance.now() < endMs) {
      const memories = await Promise.all(this.#masters.map((master) => memoryOf(master, this.#stack.redis.secrets)));
      readings.push({ memoryBytes: Math.max(...memories), lagSeconds: await this.#lagSeconds() });
      await sleep(Math.max(0, Math.min(READ_EVERY_MS, endMs - performance.now())));
    }
    const spent = Object.entries(this.#cpuSeconds()).map(
      ([role, seconds]) => [role, seconds - (cpu[role] ?? 0)] as const,
    );
    const { all, inVain } = await this.#sealed();
    const shareSealedInVain = (inVain - sealed.inVain) / Math.max(1, all - sealed.all);
    return { readings, cpuSeconds: Object.fromEntries(spent), shareSealedInVain };
  }

  #cpuSeconds(): Record<string, number> {
    const { instances, archivers, push, nginx } = this.#stack;
    const ofMainThread = (pid: number): number => secondsOfTask(`${pid}/task/${pid}`);
    return {
      instances: sum(pidsOf(instances).map(secondsOfTask)),
      archivers: sum(pidsOf(archivers).map(secondsOfTask)),
      'main threads of the archivers': sum(pidsOf(archivers).map(ofMainThread)),
      'push workers': sum(pidsOf(push).map(secondsOfTask)),
      'each Redis master': sum(pidsOf(this.#masters).map(ofMainThread)) / this.#masters.length,
      nginx: sum(pidsOf([nginx]).map(cpuSeconds)),
    };
  }

  /** The archive has what any of the archivers has found in it. */
  async #lagSeconds(): Promise<number> {
    const lags = await this.#ofArchivers('archive_lag_seconds');
    return lags.length === 0 ? 0 : Math.min(...lags);
  }

  async #sealed(): Promise<{ readonly all: number; readonly inVain: number }> {
    const inVain = sum(await this.#ofArchivers('archive_sealed_items_total{outcome="in_vain"}'));
    return { inVain, all: inVain + sum(await this.#ofArchivers('archive_sealed_items_total{outcome="kept"}')) };
  }

  #ofArchivers(series: string): Promise<number[]> {
    const read = async ({ url }: { readonly url: string }): Promise<number> => {
      const lines = (await (await fetch(`${url}/metrics`)).text()).split('\n');
      return Number(lines.find((line) => line.startsWith(`${series} `))?.slice(series.length));
    };
    return Promise.all(this.#stack.archivers.map(read));
  }
}
