// The real Redis of a simulation, on a Unix socket. Its scripts get the virtual time, see src/redis/data/server-time.lua.
import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { engineProgram } from '../../stack/engine.ts';
import { waitFor } from '../../stack/wait.ts';
import { wallMs } from './virtual-time.ts';

/** The keys with one prefix, each as DUMP returns it. */
export type Snapshot = ReadonlyMap<string, Buffer>;

const SCRIPT_COMMAND = /^eval/i;

export class RedisServer implements Disposable {
  /** For checks. The product uses `send`. */
  readonly client: Redis;
  readonly #stop: () => void;
  #toldMs = 0;

  /** Call it before the time becomes virtual. */
  static async start(): Promise<RedisServer> {
    const program = engineProgram();
    if (program === null)
      throw new Error('The simulation needs redis-server or valkey-server: run sh stack/bootstrap.sh');
    const dir = mkdtempSync(join(tmpdir(), 'simulation-'));
    const path = join(dir, 'redis');
    // Compact hashes keep the order of their fields. That of others depends on a random seed of the server.
    const settings = { port: 0, unixsocket: path, save: '', dir, hz: 1, 'hash-max-listpack-value': 1_000_000 };
    const args = Object.entries(settings).flatMap(([name, value]) => [`--${name}`, String(value)]);
    const child: ChildProcess = spawn(program, args, { stdio: 'ignore' });
    const stop = (): void => {
      child.kill('SIGKILL');
      rmSync(dir, { recursive: true, force: true });
    };
    process.once('exit', stop);
    await waitFor(() => existsSync(path), { what: 'the Redis of the simulation' });
    const client = new Redis({ path });
    // The socket exists a moment before the server listens.
    client.on('error', () => {});
    await client.call('ACL', 'SETUSER', 'default', '-time');
    client.options.retryStrategy = () => null;
    return new RedisServer(client, stop);
  }

  private constructor(client: Redis, stop: () => void) {
    this.client = client;
    this.#stop = stop;
  }

  /** For a new run. Also without scripts, so that its calls do not depend on earlier runs. */
  async reset(): Promise<void> {
    this.#toldMs = 0;
    await Promise.all([this.client.flushall(), this.client.script('FLUSH'), this.client.config('SET', 'maxmemory', 0)]);
  }

  /** Calls a method of ioredis. */
  async send(method: string, args: readonly unknown[]): Promise<unknown> {
    const isScript = SCRIPT_COMMAND.test(method.startsWith('call') ? String(args[0]) : method);
    this.#holdWrites();
    const telling = isScript && this.#toldMs !== wallMs() ? this.#tellTime() : null;
    const methods = this.client as unknown as Record<string, (...args: readonly unknown[]) => Promise<unknown>>;
    const [reply] = await Promise.all([methods[method]?.(...args), telling]);
    return method === 'srandmember' ? (reply as string[]).toSorted() : reply;
  }

  /** The commands of one turn leave in one write, which wakes the server only once. */
  #holdWrites(): void {
    const { stream } = this.client;
    stream.cork();
    process.nextTick(() => stream.uncork());
  }

  /** By a script, because Redis must also take it while it is full. */
  #tellTime(): Promise<unknown> {
    this.#toldMs = wallMs();
    return this.client.eval(
      "#!lua flags=allow-oom\nredis.call('SET', KEYS[1], ARGV[1])",
      1,
      'simulated-ms',
      this.#toldMs,
    );
  }

  async snapshot(prefix: string): Promise<Snapshot> {
    const keys = (await this.client.keys(`${prefix}*`)).toSorted();
    return new Map(await Promise.all(keys.map(async (key) => [key, await this.client.dumpBuffer(key)] as const)));
  }

  async restore(prefix: string, snapshot: Snapshot = new Map()): Promise<void> {
    const keys = await this.client.keys(`${prefix}*`);
    await Promise.all([
      keys.length > 0 && this.client.del(keys),
      ...[...snapshot].map(([key, dump]) => this.client.restore(key, 0, dump)),
    ]);
  }

  [Symbol.dispose](): void {
    this.client.disconnect();
    this.#stop();
  }
}
