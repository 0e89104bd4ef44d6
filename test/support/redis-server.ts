// One Redis without replicas, as a local process on a free port, for tests that stop it or pause it.
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { engineProgram } from '../../stack/engine.ts';
import { Ports } from '../../stack/ports.ts';
import { atEnd, spawnForTest } from './ending.ts';
import { temporaryFolder } from './temporary-folder.ts';

export class RedisServer implements AsyncDisposable {
  readonly url: string;
  readonly port: number;
  readonly dir: string;
  readonly #ports: Ports;
  #process: ChildProcess | undefined;

  private constructor(port: number, ports: Ports, dir: string) {
    this.url = `redis://127.0.0.1:${port}`;
    this.port = port;
    this.#ports = ports;
    this.dir = dir;
  }

  /** Reserves a port; `start` runs it. */
  static async reserve(): Promise<RedisServer> {
    const ports = await Ports.reserve();
    return new RedisServer(await ports.get('redis'), ports, temporaryFolder('redis'));
  }

  static async started(): Promise<RedisServer> {
    const server = await RedisServer.reserve();
    server.start();
    return server;
  }

  /** `tls` is a directory of certificates. With it, only TLS is accepted. `more` are further options of Redis. */
  start(tls?: string, more: Readonly<Record<string, string>> = {}): void {
    const listen =
      tls === undefined
        ? { port: this.port }
        : {
            port: 0,
            'tls-port': this.port,
            'tls-auth-clients': 'no',
            'tls-ca-cert-file': join(tls, 'ca.crt'),
            'tls-cert-file': join(tls, 'redis.crt'),
            'tls-key-file': join(tls, 'redis.key'),
          };
    const options = { ...listen, bind: '127.0.0.1', dir: this.dir, save: '', appendonly: 'no', ...more };
    const args = Object.entries(options).flatMap(([name, value]) => [`--${name}`, String(value)]);
    this.#process = spawnForTest(engineProgram() ?? 'redis-server', args, { stdio: 'ignore' });
  }

  /** Runs a Sentinel that watches no master. */
  async startSentinel(): Promise<void> {
    const config = join(this.dir, 'sentinel.conf');
    await writeFile(config, `port ${this.port}\nbind 127.0.0.1\ndir ${this.dir}\n`);
    this.#process = spawnForTest(engineProgram() ?? 'redis-server', [config, '--sentinel'], { stdio: 'ignore' });
  }

  /** Pauses it: it accepts connections but does not respond. */
  pause(): void {
    this.#process?.kill('SIGSTOP');
  }

  resume(): void {
    this.#process?.kill('SIGCONT');
  }

  /** `start` can run it again. */
  async kill(): Promise<void> {
    if (this.#process?.exitCode === null && this.#process.signalCode === null) {
      const exited = once(this.#process, 'exit');
      this.#process.kill('SIGKILL');
      await exited;
    }
  }

  readonly [Symbol.asyncDispose] = atEnd(async () => {
    await this.kill();
    await this.#ports[Symbol.asyncDispose]();
  });
}
