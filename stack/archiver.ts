// One archiver: src/archiver/main.ts as its own process, as in production.
import type { Launcher } from './launcher.ts';
import { Part } from './part.ts';
import { COLLECTOR_FLAGS, programAt, ROOT } from './root.ts';
import { loginSettings } from './secrets.ts';

export type ArchiverOptions = {
  readonly launcher: Launcher;
  readonly name: string;
  readonly port: number;
  readonly host?: string | undefined;
  /** Of the deployment. */
  readonly secrets: string;
  /** The settings of the instances, with the addresses of the Redis servers and ARCHIVE_URL. */
  readonly env: Readonly<Record<string, string>>;
  /** Whether it fills an empty Redis from the archive. */
  readonly rebuilds: boolean;
  /** The program. Tests can replace it. */
  readonly main?: string | undefined;
};

/** Where an archiver is, also one that shares its process. */
export type ArchiverAddress = Pick<ArchiverPart, 'name' | 'host' | 'url' | 'settings'>;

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
        argv: [process.execPath, ...COLLECTOR_FLAGS, main, ...(rebuilds ? ['--rebuild'] : [])],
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
}

/** After a stop that could not finish the journal, says since when the archive may lack items. */
export function reportUnfinishedJournal(part: Part | undefined, say: (line: string) => void): void {
  const since = part
    ?.lastLogLines(3)
    .map((line) => /"since":"([^"]+)","msg":"the archive may lack/.exec(line)?.[1])
    .findLast((time) => time !== undefined);
  if (since !== undefined)
    say(`The archive may lack the items since ${since}. Redis has them, and the next start adds them.`);
}
