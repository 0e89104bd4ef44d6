// Checks the volume of the standalone image and the folders that are mounted into it, and names the fix for each.
import { spawnSync } from 'node:child_process';
import { constants, existsSync, statSync } from 'node:fs';
import { isBefore, versionAt } from '../../lib/version.ts';
import { type Local, mayAccess, namesIn, setting } from './local.ts';
import { run } from './programs.ts';

const { R_OK, W_OK } = constants;

/** A column of the mount that has this path. Of several mounts at one place, the last one hides the others. */
export function ofMount(column: 'TARGET' | 'OPTIONS' | 'FSTYPE', path: string): string {
  const { stdout, error } = spawnSync('findmnt', ['--noheadings', '--output', column, '--target', path], {
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  if (error !== undefined) throw error;
  return stdout.trimEnd().split('\n').at(-1) ?? '';
}

/** `path` is one that this user cannot use. `wanted` is the folder that was to be created in it. */
export function refuseFolder({ data }: Local, path: string, wanted = path): never {
  const [user, group] = [process.geteuid?.(), process.getegid?.()];
  const mount = ofMount('TARGET', path);
  if (mount === '/')
    throw new Error(
      `User ${user} cannot write to ${wanted}, and no volume is mounted there. Mount a volume or a folder with -v.`,
    );
  if (/^ro(,|$)/.test(ofMount('OPTIONS', path)) && mayAccess(path, R_OK))
    throw new Error(`${path} is read-only. Mount it without ":ro".`);
  const otherFix =
    mount === data
      ? ' Or start the container with --user 0: it then takes the folder over, and runs as an ordinary user.'
      : '';
  throw new Error(
    `${path} belongs to user ${statSync(path).uid}, and this container runs as user ${user}. On the host, run "sudo chown -R ${user}:${group} FOLDER" for the folder that is mounted at ${mount}.${otherFix}`,
  );
}

/** Checks those paths that exist. */
export function needAccess(local: Local, paths: readonly string[], mode: number): void {
  const closed = paths.find((path) => existsSync(path) && !mayAccess(path, mode));
  if (closed !== undefined) refuseFolder(local, closed);
}

export function needOwnVolume(local: Local): void {
  const paths = ['lock', 'redis', 'archive', 'holding', 'up.txt'].map((name) => `${local.data}/${name}`);
  needAccess(local, [local.data, ...paths], R_OK | W_OK);
}

export function needDisk(data: string, columnOf = ofMount): void {
  if (columnOf('TARGET', data) !== data || ['tmpfs', 'ramfs'].includes(columnOf('FSTYPE', data)))
    throw new Error(
      `${data} is not a volume on a disk, so all items would be lost with this container. Add "-v items:${data}", or "--rm -v ${data}" for a throwaway.`,
    );
}

/** Only a later version knows whether a rollback from it is safe, and it no longer runs. */
export function needKnownData(local: Local): void {
  const { home, data } = local;
  const [ours, last] = [versionAt(home), setting(local, 'VERSION')];
  if (isBefore(ours, last))
    throw new Error(
      `Version ${last} has used this volume, and this image is ${ours}, which may misread its data. The data is unchanged. Start ${last} or a later version, or restore a backup of ${ours} into a new volume.`,
    );
  if (namesIn(`${data}/redis`).some((name) => name !== 'redis-1' && /^(redis|sentinel)-/.test(name)))
    throw new Error(
      `${data} has the data of several Redis nodes, and this image runs one. The data is unchanged. Make a backup of that deployment, and restore it into a new volume.`,
    );
  run('sh', [`${home}/ops/redis/check-format.sh`, `${data}/redis/redis-1`]);
}
