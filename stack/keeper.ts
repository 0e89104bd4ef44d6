// One keeper: src/keeper/main.ts as its own process, as in production.
import type { Launcher } from './launcher.ts';
import { Part } from './part.ts';
import { COLLECTOR_FLAGS, programAt, ROOT } from './root.ts';
import { loginSettings } from './secrets.ts';

export type KeeperOptions = {
  readonly launcher: Launcher;
  readonly name: string;
  readonly port: number;
  readonly host: string;
  /** Of the deployment. */
  readonly secrets: string;
  /** Its settings, with the addresses of the servers. */
  readonly env: Readonly<Record<string, string>>;
};

export class Keeper extends Part {
  readonly host: string;
  readonly port: number;
  /** The port for health checks and metrics. */
  readonly url: string;

  constructor({ launcher, name, port, host, secrets, env }: KeeperOptions) {
    const url = `http://${host}:${port}`;
    super({
      launcher,
      command: {
        name,
        // The Node that runs the stack, not the one in PATH.
        argv: [process.execPath, ...COLLECTOR_FLAGS, programAt('src/keeper/main')],
        env: {
          HOST: host,
          PORT: `${port}`,
          ...loginSettings(secrets, 'keeper'),
          ...env,
        },
        dir: ROOT,
      },
      isReady: async () => (await fetch(`${url}/readyz`, { signal: AbortSignal.timeout(1_000) })).status === 200,
      stopGraceMs: 5_000,
    });
    this.host = host;
    this.port = port;
    this.url = url;
  }
}
