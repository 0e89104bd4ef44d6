// One archiver: src/archiver/main.ts as its own process, as in production.
import type { Launcher } from './launcher.ts';
import { Part } from './part.ts';
import { programAt, ROOT } from './root.ts';
import { loginSettings } from './secrets.ts';

export type ArchiverOptions = {
  readonly launcher: Launcher;
  readonly name: string;
  readonly port: number;
  readonly host?: string | undefined;
  /** Of the set. */
  readonly secrets: string;
  /** The settings of the instances, with the addresses of the Redis servers and ARCHIVE_URL. */
  readonly env: Readonly<Record<string, string>>;
  /** Whether it fills an empty Redis from the archive. */
  readonly rebuilds: boolean;
  /** The program. Tests can replace it. */
  readonly main?: string | undefined;
};

export class ArchiverPart extends Part {
  readonly host: string;
  /** The port for health checks and metrics. */
  readonly url: string;
  /** Its settings, which `npm run archive` needs, too. */
  readonly settings: Readonly<Record<string, string>>;

  constructor({ launcher, name, port, secrets, env, rebuilds, ...options }: ArchiverOptions) {
    const { host = '127.0.0.1', main = programAt('src/archiver/main') } = options;
    const url = `http://${host}:${port}`;
    const settings = { ...env, ...loginSettings(secrets, 'archiver') };
    super({
      launcher,
      command: {
        name,
        argv: [process.execPath, '--max-semi-space-size=16', main, ...(rebuilds ? ['--rebuild'] : [])],
        env: { ...settings, HOST: host, PORT: `${port}` },
        dir: ROOT,
      },
      isReady: async () => (await fetch(`${url}/readyz`, { signal: AbortSignal.timeout(1_000) })).status === 200,
      stopGraceMs: 20_000,
    });
    this.host = host;
    this.url = url;
    this.settings = settings;
  }

  /** After a stop that could not finish the journal: since when the archive may lack items. */
  lacksSince(): string | undefined {
    return this.lastLogLines(3)
      .map((line) => /"since":"([^"]+)","msg":"the archive may lack/.exec(line)?.[1])
      .findLast((since) => since !== undefined);
  }
}
