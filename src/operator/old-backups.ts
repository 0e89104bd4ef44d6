// Deletes old backups, and only those that are known to be of this installation.
import { renameSync, rmSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { readLabel } from '../features/archive/format/label.ts';
import { loadConfig } from '../app/config.ts';
import { counted } from '../features/status/problems.ts';
import { type Backup, backupsIn, dataOf, type Identity, readBackup } from './backup-folder.ts';
import { openArchive } from './open-archive.ts';
import type { Step, StepDeps } from './step.ts';

/** Without an archive, it asks Redis. If that fails, the identity equals no other. */
export async function identityOf<A extends Identity['archive']>(archive: A, { env, readFile, say }: StepDeps) {
  const site = env['SITE'] || undefined;
  if (archive !== null) return { archive, site };
  try {
    const { withStore } = await import('./installation.ts');
    const [dataId] = await withStore(loadConfig(env, readFile), ({ holding }) => holding.owners());
    return { archive, site, dataId };
  } catch (error) {
    say(`Warning: the id of the data in Redis cannot be read (${(error as Error).message}), so no backup is deleted.`);
    return { archive, site };
  }
}

const isOf = (own: Identity, { manifest }: Backup): boolean =>
  dataOf(own) !== undefined && dataOf(manifest) === dataOf(own) && manifest.site === own.site;

/** `paths`: oldest first. */
function deleteAllBut(keep: number, paths: readonly string[], say: StepDeps['say']): void {
  for (const path of paths.slice(0, Math.max(0, paths.length - keep))) {
    // An interrupted deletion must not look like a backup.
    const doomed = join(dirname(path), `.unfinished-${basename(path)}`);
    renameSync(path, doomed);
    rmSync(doomed, { recursive: true, force: true });
    say(`Deleted the older backup ${basename(path)}.`);
  }
}

/** `newest` always stays, also after a wrong clock. */
export function deleteOlder(newest: Backup, keep: number, say: StepDeps['say']): void {
  const others = backupsIn(dirname(newest.path)).filter(({ path }) => path !== newest.path);
  const own = others.filter((one) => isOf(newest.manifest, one)).map(({ path }) => path);
  deleteAllBut(keep - 1, own, say);
  if (own.length < others.length)
    say(`Kept ${counted(others.length - own.length, 'further backup')} that may be of another installation.`);
}

/** `BACKUP KEEP` */
export const deleteOlderThanProved: Step = async ([path = '', keep], { say }) => {
  deleteOlder(readBackup(path), Number(keep), say);
  return 0;
};

/** `DIR KEEP`: the operator's backups stay. */
export const deleteUpdateBackups: Step = async ([dir = '', keep], deps) => {
  using archive = await openArchive(deps);
  const id = archive && (await readLabel(archive.files));
  const identity = await identityOf(id === null ? null : { id }, deps);
  const own = backupsIn(dir).flatMap((one) =>
    one.manifest.isOfUpdate === true && isOf(identity, one) ? [one.path] : [],
  );
  deleteAllBut(Number(keep), own, deps.say);
  return 0;
};
