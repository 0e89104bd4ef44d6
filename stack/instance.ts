// One API instance: src/main.ts as its own process, started as in production.
import type { Launcher } from './launcher.ts';
import { Part } from './part.ts';
import { pushKeyOf } from './push.ts';
import { COLLECTOR_FLAGS, programAt, ROOT } from './root.ts';
import { loginSettings } from './secrets.ts';

export type InstanceOptions = {
  readonly launcher: Launcher;
  readonly name: string;
  readonly port: number;
  /** The port for streams from nginx. */
  readonly streamPort: number;
  /** The port of metrics and status page, if they are not on `port`. */
  readonly metricsPort?: number | undefined;
  /** Where it listens. */
  readonly host?: string | undefined;
  /** Of the deployment. */
  readonly secrets: string;
  /** Its settings, with the addresses of the Redis servers. They override those here. */
  readonly env: Readonly<Record<string, string>>;
  /** The program. Tests can replace the service. */
  readonly main?: string | undefined;
  /** The flags of Node before the program, and the arguments after it. */
  readonly flags?: readonly string[];
  readonly args?: readonly string[];
  readonly stopGraceMs?: number;
};

export class Instance extends Part {
  readonly host: string;
  readonly port: number;
  readonly streamPort: number;
  readonly metricsPort: number;
  /** Its address without nginx. */
  readonly url: string;

  constructor({ launcher, name, port, streamPort, metricsPort, env, ...options }: InstanceOptions) {
    const { host = '127.0.0.1', main = programAt('src/main'), secrets, flags = COLLECTOR_FLAGS, args = [] } = options;
    const url = `http://${host}:${port}`;
    super({
      launcher,
      command: {
        name,
        // The Node that runs the stack, not the one in PATH.
        argv: [process.execPath, ...flags, main, ...args],
        env: {
          HOST: host,
          PORT: `${port}`,
          STREAM_PORT: `${streamPort}`,
          METRICS_PORT: `${metricsPort ?? ''}`,
          ...loginSettings(secrets, 'service'),
          PUSH_KEY_FILE: pushKeyOf(secrets),
          // In network namespaces and containers it is not on a loopback address.
          AUTH: host !== '127.0.0.1' && env['API_KEYS_FILE'] === undefined ? 'off' : '',
          ...env,
          // Our nginx, and the proxies in front of it.
          TRUST_PROXY: ['loopback', env['TRUST_PROXY']].filter(Boolean).join(),
        },
        dir: ROOT,
      },
      isReady: async () => (await fetch(`${url}/readyz`, { signal: AbortSignal.timeout(1_000) })).status === 200,
      // Longer than SHUTDOWN_GRACE_MS.
      stopGraceMs: options.stopGraceMs ?? 20_000,
    });
    this.host = host;
    this.port = port;
    this.streamPort = streamPort;
    this.metricsPort = metricsPort ?? port;
    this.url = url;
  }
}
