// One Redis node or Sentinel, started through the same scripts as in production.
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { askRedis } from './ask-redis.ts';
import { caOf } from './certificates.ts';
import { engineProgram } from './engine.ts';
import type { Launcher } from './launcher.ts';
import { Part } from './part.ts';
import { loginAs, type Role, secretsOf } from './secrets.ts';

export const OPS = fileURLToPath(new URL('../ops/redis/', import.meta.url));
export const MASTER_NAME = 'items';
const LOOPBACK = '127.0.0.1';

const script = (name: string) => ['sh', join(OPS, name)] as const;

type NodeOptions = {
  readonly launcher: Launcher;
  readonly name: string;
  readonly port: number;
  /** Its address, also for outgoing connections. */
  readonly host?: string | undefined;
  readonly dir: string;
  /** Of the deployment. */
  readonly secrets: string;
  /** The directory of the certificates. Turns TLS on and plain connections off. */
  readonly tls?: string | undefined;
  readonly env: Readonly<Record<string, string>>;
  readonly args?: readonly string[];
};

/** A Redis node or Sentinel, with an operator login. */
export class RedisNode extends Part {
  readonly host: string;
  readonly port: number;
  readonly address: string;
  readonly username: Role;
  readonly password: string;
  readonly tlsCa: string | undefined;
  /** The directory with its data and configuration. */
  readonly dir: string;

  private constructor(program: readonly [string, ...string[]], role: Role, options: NodeOptions) {
    const { launcher, name, port, env, tls, host = LOOPBACK } = options;
    const tlsCa = tls === undefined ? undefined : caOf(tls);
    const login = loginAs(options.secrets, 'operator');
    const secrets = secretsOf(options.secrets, role);
    const dir = join(options.dir, name);
    const common = { ANNOUNCE: host, REDIS_MASTER_NAME: MASTER_NAME, SECRETS: secrets };
    // Otherwise, connections to other nodes come from 127.0.0.1, and network cuts by address would not affect them.
    const source = host === LOOPBACK ? [] : ['--bind-source-addr', host];
    super({
      launcher,
      command: {
        name,
        argv: [...program, ...source, ...(options.args ?? [])],
        env: { ...common, ...(tls === undefined ? {} : { TLS: tls }), ...env },
        dir,
        reads: [secrets, ...(tls === undefined ? [] : [tls])],
      },
      isReady: async () => (await askRedis({ host, port, ...login, tlsCa }, ['PING'])) === 'PONG',
      // Longer than shutdown-timeout in redis.conf.
      stopGraceMs: 12_000,
    });
    this.host = host;
    this.port = port;
    this.address = `${host}:${port}`;
    this.username = login.username;
    this.password = login.password;
    this.tlsCa = tlsCa;
    this.dir = dir;
  }

  /** Also waits past the timeout while it loads its data, which takes minutes with many millions of items. */
  override async ready(timeoutMs?: number, signal?: AbortSignal): Promise<void> {
    for (;;) {
      try {
        return await super.ready(timeoutMs, signal);
      } catch (error) {
        signal?.throwIfAborted();
        const reply = await askRedis(this, ['PING'], 30_000).catch((failure: Error) => failure.message);
        if (!/^(LOADING|PONG)/.test(String(reply)) || !this.running) throw error;
      }
    }
  }

  /** A data node. Unless it is that of the small deployment, it asks the Sentinels in its environment for the master. */
  static data(options: NodeOptions, start: 'start-redis.sh' | 'start-small.sh' = 'start-redis.sh'): RedisNode {
    const { port, host = LOOPBACK } = options;
    const env = { REDIS_PORT: `${port}`, REDIS_BIND: host, REDIS_DIR: join(options.dir, options.name) };
    return new RedisNode(script(start), 'replication', { ...options, env: { ...env, ...options.env } });
  }

  /** A node of a Redis Cluster, which `busPort` connects with the others. */
  static member(options: NodeOptions & { readonly busPort: number }): RedisNode {
    const { port, busPort, host = LOOPBACK } = options;
    const dir = join(options.dir, options.name);
    const env = { REDIS_PORT: `${port}`, REDIS_BUS_PORT: `${busPort}`, REDIS_BIND: host, REDIS_DIR: dir };
    return new RedisNode(script('start-cluster-node.sh'), 'replication', {
      ...options,
      env: { ...env, ...options.env },
    });
  }

  /** A node without our scripts and settings, as a provider runs it. Its arguments must create the user `operator`. */
  static plain(options: NodeOptions): RedisNode {
    const program = [engineProgram() ?? 'redis-server', '--port', `${options.port}`, '--bind', LOOPBACK] as const;
    return new RedisNode(program, 'replication', options);
  }

  static sentinel(options: NodeOptions): RedisNode {
    const dir = join(options.dir, options.name);
    const { port, host = LOOPBACK } = options;
    const env = { SENTINEL_PORT: `${port}`, SENTINEL_BIND: host, SENTINEL_DIR: dir };
    return new RedisNode(script('start-sentinel.sh'), 'sentinel', { ...options, env: { ...env, ...options.env } });
  }
}
