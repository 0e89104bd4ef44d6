// What Sentinel deployments and Redis Clusters have in common.
import { join } from 'node:path';
import { refusals } from './acl-log.ts';
import { caFileOf } from './certificates.ts';
import { Keeper } from './keeper.ts';
import type { Launcher } from './launcher.ts';
import { LocalLauncher } from './local-launcher.ts';
import type { Part } from './part.ts';
import type { Ports } from './ports.ts';
import { RedisNode } from './redis-node.ts';
import { supervise } from './supervise.ts';

export type RedisOptions = {
  readonly launcher: Launcher;
  /** The directory of all data. Servers with the same directory and ports continue with it. */
  readonly dir: string;
  /** The directory of the passwords; by default in `dir`. */
  readonly secrets?: string;
  /** The directory of the certificates, see `makeCertificates`. Turns plain connections off. */
  readonly tls?: string | undefined;
  /** The prefix of all keys, as a glob. The user of the service can access no others. */
  readonly keyPrefix?: string | undefined;
  /** The number of replicas of each master, 2 by default. */
  readonly replicas?: number;
  /** The number of keepers, 1 by default. */
  readonly keepers?: number;
  /** True by default, unless there is no keeper. Without the fence, all replicas are promotable from the start. */
  readonly hasFence?: boolean;
  /** Further settings of the keepers. */
  readonly keeperEnv?: Readonly<Record<string, string>>;
  /** How long a node must be silent to count as down. Only used for a new directory. */
  readonly downAfterMs?: number;
  /** Restarts programs that end, like a container engine. */
  readonly restart?: boolean;
  /** Further arguments for redis-server, such as `['--maxmemory', '8mb']`. */
  readonly redisArgs?: readonly string[];
  /** The address of each part by name; 127.0.0.1 by default. */
  readonly hostOf?: (name: string) => string;
  /** The ports to use; by default a new block. */
  readonly ports?: Ports;
  /** Whether to wait until it has settled, true by default. Saves work earlier, failovers do not. */
  readonly settle?: boolean;
  /** Receives progress messages. */
  readonly say?: (line: string) => void;
  readonly signal?: AbortSignal;
};

export type ServerParts = {
  readonly nodes: readonly RedisNode[];
  readonly keepers: readonly Keeper[];
  readonly secrets: string;
};

export abstract class RedisServers implements AsyncDisposable {
  readonly nodes: readonly RedisNode[];
  readonly keepers: readonly Keeper[];
  /** The directory of the passwords, see `makeSecrets`. */
  readonly secrets: string;
  readonly #cleanup: AsyncDisposableStack;

  constructor({ nodes, keepers, secrets }: ServerParts, cleanup: AsyncDisposableStack) {
    this.nodes = nodes;
    this.keepers = keepers;
    this.secrets = secrets;
    this.#cleanup = cleanup;
  }

  /** The settings with which instances and keepers find the servers. */
  abstract get settings(): Readonly<Record<string, string>>;

  /** All processes, in the order of their start. */
  abstract get parts(): readonly Part[];

  /** The master of each shard. Throws if one has none for `timeoutMs`. */
  abstract masters(timeoutMs?: number): Promise<RedisNode[]>;

  /** Waits until every replica is in sync and could be promoted, and all data is on every disk. */
  abstract settled(timeoutMs?: number, signal?: AbortSignal): Promise<void>;

  /** The rejected commands since the start, one line each; see `acl-log.ts`. */
  refused(): Promise<string[]> {
    return refusals(this.parts.filter((part) => part instanceof RedisNode));
  }

  /** Stops all of it. Data stays in the directory. */
  async stop(): Promise<void> {
    await this.#cleanup.disposeAsync();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
  }
}

/** Creates the keepers. `settings` say where the servers are. */
export async function createKeepers(
  { dir, keepers = 1, keeperEnv, tls, hostOf = onLoopback }: RedisOptions,
  ports: Ports,
  secrets: string,
  settings: Readonly<Record<string, string>>,
): Promise<Keeper[]> {
  const launcher = new LocalLauncher(join(dir, 'logs'));
  const env = { ...settings, ...(tls === undefined ? {} : { REDIS_TLS_CA_FILE: caFileOf(tls) }), ...keeperEnv };
  return (await portsFor('keeper', keepers, ports)).map(
    ([name, port]) => new Keeper({ launcher, name, port, host: hostOf(name), secrets, env }),
  );
}

export async function startAll(parts: readonly Part[], { restart = false, say }: RedisOptions): Promise<void> {
  for (const part of parts) {
    if (restart) supervise(part, say);
    await part.start();
  }
}

export async function stopAll(parts: readonly Part[]): Promise<void> {
  await Promise.all(parts.map((part) => part.stop()));
}

export async function portsFor(kind: string, count: number, ports: Ports): Promise<[name: string, port: number][]> {
  const list: [string, number][] = [];
  for (let i = 1; i <= count; i++) list.push([`${kind}-${i}`, await ports.get(`${kind}-${i}`)]);
  return list;
}

export const onLoopback = (): string => '127.0.0.1';
