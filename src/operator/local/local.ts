// A deployment that runs as processes of this machine, and what its data folder says about it.
import { accessSync, constants, existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import type { Environment } from '../../app/config.ts';
import { quoted } from './output.ts';

export type Local = {
  /** The folder of `./items`. */
  readonly home: string;
  readonly data: string;
  readonly keysDir: string;
  /** The command that the user has typed. */
  readonly verb: string;
  readonly isRunning: boolean;
  /** Whether this is the standalone image. */
  readonly isContainer: boolean;
  readonly env: Environment;
};

export type LocalStep = (local: Local, args: readonly string[]) => void | Promise<void>;
export type LocalSteps = Readonly<Record<string, LocalStep>>;

/** Empty if the file cannot be read. */
export function textOf(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}

/** Sorted, and empty if the folder cannot be read. */
export function namesIn(folder: string): string[] {
  try {
    return readdirSync(folder).toSorted();
  } catch {
    return [];
  }
}

export function mayAccess(path: string, mode: number): boolean {
  try {
    accessSync(path, mode);
    return true;
  } catch {
    return false;
  }
}

export const isFolder = (path: string): boolean => existsSync(path) && statSync(path).isDirectory();

/** The rest of the last line that begins with `start`. */
export const lastValueIn = (path: string, start: string): string =>
  textOf(path)
    .split(/\r?\n/)
    .findLast((line) => line.startsWith(start))
    ?.slice(start.length) ?? '';

/** What "up" has noted at its last start, see stack/up-note.ts. */
export const setting = ({ data }: Local, name: string): string => lastValueIn(`${data}/up.txt`, `${name}=`);

export const shardsOf = ({ data }: Local): number =>
  namesIn(`${data}/redis`).filter((name) => /^redis-.*-1$/.test(name)).length;

export function deploymentOf(local: Local): 'small' | 'cluster' | 'sentinel' {
  if (/^small$/m.test(textOf(`${local.data}/redis/redis-1/start-as-master`))) return 'small';
  return shardsOf(local) > 0 ? 'cluster' : 'sentinel';
}

/** The installed package has no Compose files. */
export const isCheckout = ({ home }: Local): boolean => existsSync(`${home}/docker-compose.yml`);

export function ownCommand(local: Local): string {
  if (local.isContainer) return 'docker exec NAME items';
  return isCheckout(local) ? quoted(`${local.home}/items`) : 'npx --no-install items';
}

export const startCommand = (local: Local): string =>
  local.isContainer
    ? 'docker run -p 8080:8080 -v VOLUME:/data IMAGE'
    : `${ownCommand(local)} install --data ${quoted(local.data)}`;

/** The first folder of PATH that has this program. */
export const folderOf = ({ env }: Local, program: string): string | undefined =>
  env['PATH']?.split(':').find((folder) => mayAccess(`${folder}/${program}`, constants.X_OK));
