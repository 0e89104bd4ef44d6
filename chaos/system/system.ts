// The stack for chaos runs. In a namespace, each part has its own address and a small disk.
import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Plan } from '../../stack/managed-redis.ts';
import { startSmallStack } from '../../stack/small-stack.ts';
import { startClusterStack, startManagedStack, type StackOptions, startStack } from '../../stack/stack.ts';
import { LONGEST_MS } from '../../stack/wait.ts';
import { type Control, OF_INSTANCES } from '../controls/controls.ts';
import { ORDERED, PLAIN, PUSHED, subscriptionsOf } from '../journal/delivery-journal.ts';
import { writeSources } from '../journal/webhooks.ts';
import { IS_ORDER } from '../load/orders.ts';
import { Endpoint, TIMEOUT_SECONDS } from '../load/endpoint.ts';
import { COPYING_SUBSCRIPTIONS } from '../load/versions.ts';
import { ArchiveDisk } from './archiver/archive-disk.ts';
import { mixedLauncher } from './earlier-release.ts';
import { holdingBucket, holdingFolder, type HoldingLocation, type LocationKind } from './holding-location.ts';
import { isInNamespace } from './namespace.ts';
import { Network } from './network.ts';
import { recordingLauncher } from './recorded-syncs.ts';
import type { ChaosStack } from './servers.ts';

export type SystemOptions = {
  readonly dir: string;
  readonly control?: Control | undefined;
  readonly shards: number;
  /** With as many push workers. By default, three instances and one push worker run. */
  readonly instances?: number | undefined;
  /** See `Scenario`. */
  readonly scales?: boolean | undefined;
  readonly mixesReleases?: boolean | undefined;
  readonly recordsSyncs?: boolean | undefined;
  /** That of a long scenario, see `Scenario`. */
  readonly redisBytes?: number | undefined;
  /** Starts an imitated provider instead of our own Redis. */
  readonly plan?: Plan | undefined;
  /** Starts the small deployment. */
  readonly isSmall?: boolean | undefined;
  /** `usual`: one archiver with its defaults. `trimming`: two that trim at once and can have faults. By default, there is none. */
  readonly archivers?: 'usual' | 'trimming' | undefined;
  /** Where the instances hold webhooks. By default, they hold none. */
  readonly holds?: LocationKind | undefined;
  /** Adds the subscriptions with `outdated`. */
  readonly shuffles?: boolean | undefined;
  /** When a silent master counts as down. By default so soon that a very busy machine fails over all the time. */
  readonly downAfterMs?: number;
  readonly say: (line: string) => void;
  readonly signal: AbortSignal;
};

const DISK = '256m';
const NETWORKS: Readonly<Record<string, string>> = {
  redis: '127.0.1',
  voter: '127.0.5',
  sentinel: '127.0.2',
  keeper: '127.0.3',
  instance: '127.0.4',
  archiver: '127.0.6',
};
const PRELOADED = ['source-address.ts', 'shifted-clock.ts', 'watched-thread.ts'];
/** A push needs 25 of its `concurrency` for each instance. */
const SCALED = { instances: 4, concurrency: 100, archivers: 3 };
/** A stop under a backlog gets the time that it has in production. */
const SCALED_ARCHIVER = { SEAL_THREADS: '2', SHUTDOWN_GRACE_MS: '15000' };
const PRODUCTION_DOWN_AFTER_MS = 2_000;
/** The backlog counts as used memory, and the usual one would fill a small Redis. */
const SMALL_BACKLOG = ['--repl-backlog-size', '2mb'];

export class System implements AsyncDisposable {
  readonly stack: ChaosStack;
  /** Null without a namespace, where no connection can be cut. */
  readonly network: Network | null;
  /** Of pushed items. */
  readonly endpoint: Endpoint;
  /** Null without archivers. */
  readonly archive: ArchiveDisk | null;
  readonly holding: HoldingLocation | null;
  readonly clockDir: string;
  readonly logDir: string;
  readonly dir: string;
  readonly #cleanup: AsyncDisposableStack;

  private constructor(
    { stack, endpoint, archive, holding }: Pick<System, 'stack' | 'endpoint' | 'archive' | 'holding'>,
    dir: string,
    cleanup: AsyncDisposableStack,
  ) {
    this.stack = stack;
    this.endpoint = endpoint;
    this.archive = archive;
    this.holding = holding;
    this.network = isInNamespace() ? new Network() : null;
    this.clockDir = clockDirOf(dir);
    this.logDir = join(dir, 'logs');
    this.dir = dir;
    this.#cleanup = cleanup;
  }

  /** Starts the system in a new directory. Stops everything if that fails. */
  static async start({ dir, control, shards, plan, archivers, say, signal, ...given }: SystemOptions): Promise<System> {
    await using cleanup = new AsyncDisposableStack();
    mkdirSync(clockDirOf(dir), { recursive: true });
    const endpoint = cleanup.use(await Endpoint.start());
    const trims = archivers === 'trimming';
    const isLong = given.redisBytes !== undefined;
    const SUBSCRIPTIONS_FILE = writeSubscriptions(dir, subscriptionsOf(shards, trims || isLong), endpoint, given);
    const archive = archivers === undefined ? null : new ArchiveDisk(dir);
    const { isSmall = false, scales = false } = given;
    const instances = scales || isLong ? Math.max(SCALED.instances, given.instances ?? 0) : given.instances;
    // The faults of a provider, of the small deployment and of a long run need neither addresses nor disks.
    const isolated = isInNamespace() && plan === undefined && !isSmall && !isLong;
    if (isolated) for (const name of nodeNames(shards)) mountDisk(join(dir, 'redis', name), cleanup);
    const holding = await openHolding(given.holds, dir, cleanup);
    const options: StackOptions = {
      dir,
      instances: instances ?? 3,
      push: true,
      pushWorkers: instances ?? 1,
      keepers: 2,
      hasFence: control?.startsWith('no-fence') !== true,
      downAfterMs: given.downAfterMs ?? (isLong ? PRODUCTION_DOWN_AFTER_MS : downAfterMs(control, shards)),
      // For the scenario that reloads the data of a node. "local" allows commands from 127.0.0.1.
      redisArgs: [
        '--enable-debug-command',
        'local',
        ...(control === 'small-no-sync' ? ['--appendfsync', 'no'] : []),
        ...(isLong ? ['--maxmemory', `${given.redisBytes}`, ...SMALL_BACKLOG] : []),
      ],
      env: {
        ...preloads(dir, scales ? ['watched-scaling.ts'] : []),
        SHUTDOWN_GRACE_MS: '5000',
        SUBSCRIPTIONS_FILE,
        SOURCES_FILE: writeSources(dir),
        DURABILITY: control === 'no-disk' ? 'memory' : '',
        CHAOS_CONTROL: control ?? '',
        CHAOS_SIGNALS: archive?.signals.dir ?? '',
        ...(holding?.settings ?? { HOLD_URL: '' }),
      },
      archivers: archive === null ? 0 : 1,
      ...(trims ? { archivers: 2, archiverMain: 'chaos/system/archiver/main.ts' } : {}),
      ...(scales ? { archivers: SCALED.archivers, archiverEnv: SCALED_ARCHIVER } : {}),
      ...(given.mixesReleases === true ? { launcher: mixedLauncher(dir) } : {}),
      ...(given.recordsSyncs === true ? { launcher: recordingLauncher(dir) } : {}),
      keeperEnv: preloads(dir),
      ...(control !== undefined && OF_INSTANCES.includes(control) ? { main: 'chaos/controls/instance.ts' } : {}),
      ...(holding === null ? {} : { main: 'chaos/system/holding-instance.ts' }),
      ...(isSmall ? { main: 'chaos/system/small-main.ts' } : {}),
      ...(isolated ? { hostOf } : {}),
      say,
      signal,
    };
    const stack = cleanup.use(await (isSmall ? startSmallStack(options) : startStackOf(options, shards, plan)));
    // It accepts requests earlier, but without a promotable replica.
    await stack.redis.settled(LONGEST_MS, signal);
    return new System({ stack, endpoint, archive, holding }, dir, cleanup.move());
  }

  /** Copies data and logs to a permanent directory. */
  keep(to: string): void {
    cpSync(this.dir, to, { recursive: true, verbatimSymlinks: true });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#cleanup.disposeAsync();
  }
}

function startStackOf(options: StackOptions, shards: number, plan: Plan | undefined): Promise<ChaosStack> {
  if (plan !== undefined) return startManagedStack({ ...options, ...plan });
  return shards === 1 ? startStack(options) : startClusterStack({ ...options, shards });
}

async function openHolding(
  kind: LocationKind | undefined,
  dir: string,
  cleanup: AsyncDisposableStack,
): Promise<HoldingLocation | null> {
  if (kind === undefined) return null;
  if (kind === 'bucket') return holdingBucket(dir, cleanup);
  const folder = holdingFolder(dir);
  if (isInNamespace()) mountDisk(folder.disk.volume, cleanup);
  return folder;
}

function writeSubscriptions(
  dir: string,
  names: readonly string[],
  { url, secret }: Endpoint,
  { shuffles = false, scales = false, redisBytes }: Pick<SystemOptions, 'shuffles' | 'scales' | 'redisBytes'>,
): string {
  const inOrder = names.includes(ORDERED) ? { orderKey: '/order' } : {};
  const pulled = names.map((name) => [name, { from: 'beginning', ...(name === PLAIN ? {} : inOrder) }]);
  writeFileSync(join(dir, 'pushed.secret'), secret.toString('base64'));
  const pushed = {
    from: 'beginning',
    ...(redisBytes === undefined ? { where: IS_ORDER } : {}),
    ...(scales ? {} : inOrder),
    retryAfter: ['1s'],
    push: {
      url,
      secretFile: 'pushed.secret',
      allow: ['127.0.0.1'],
      timeoutSeconds: TIMEOUT_SECONDS,
      ...(scales ? { concurrency: SCALED.concurrency } : {}),
    },
  };
  const subscriptions = [...pulled, [PUSHED, pushed], ...(shuffles ? COPYING_SUBSCRIPTIONS : [])];
  const path = join(dir, 'subscriptions.json');
  writeFileSync(path, JSON.stringify({ subscriptions: Object.fromEntries(subscriptions) }));
  return path;
}

function downAfterMs(control: Control | undefined, shards: number): number {
  // The master must be back before its failure is detected.
  if (control === 'no-fence-older') return 10_000;
  // With 1 s, a busy machine makes a cluster fail over.
  return shards === 1 ? 1_000 : 2_000;
}

/** Makes a program send from its own address, use a shifted clock, and report what its threads write. */
function preloads(dir: string, more: readonly string[] = []): Record<string, string> {
  const imports = [...PRELOADED, ...more].map((file) => `--import=${new URL(file, import.meta.url).href}`);
  return { NODE_OPTIONS: imports.join(' '), CHAOS_CLOCKS: clockDirOf(dir) };
}

function clockDirOf(dir: string): string {
  return join(dir, 'clocks');
}

/** "redis-2" has 127.0.1.2, "redis-3-1" has 127.0.1.31, and so on. Without a namespace, all have 127.0.0.1. */
function hostOf(name: string): string {
  const [kind = '', ...numbers] = name.split('-');
  const network = NETWORKS[kind];
  return network === undefined ? '127.0.0.1' : `${network}.${numbers.join('')}`;
}

/** The names of the nodes with data, as `stack/` gives them. */
function nodeNames(shards: number): string[] {
  const prefixes = shards === 1 ? ['redis'] : Array.from({ length: shards }, (_, i) => `redis-${i + 1}`);
  return prefixes.flatMap((prefix) => [1, 2, 3].map((number) => `${prefix}-${number}`));
}

/** A small disk, so that it can be filled. */
function mountDisk(dir: string, cleanup: AsyncDisposableStack): void {
  mkdirSync(dir, { recursive: true });
  execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${DISK}`, 'tmpfs', dir]);
  // Lazily, because a dying node may still use it.
  cleanup.defer(() => void execFileSync('umount', ['-l', dir]));
}
