// The steps by name. Each loads only what it needs, because a small server has little memory to spare.
import { join } from 'node:path';
import type { Environment } from '../app/config.ts';
import type { Step, StepDeps } from './step.ts';

const STEPS: Readonly<Record<string, () => Promise<Step>>> = {
  status: async () => (await import('./status.ts')).printStatus,
  'was-drilled': async () => (await import('./status.ts')).wasDrilled,
  'begin-backup': async () => (await import('./make-backup.ts')).beginBackup,
  'finish-backup': async () => (await import('./make-backup.ts')).finishBackup,
  'delete-older': async () => (await import('./old-backups.ts')).deleteOlderThanProved,
  'delete-update-backups': async () => (await import('./old-backups.ts')).deleteUpdateBackups,
  'copy-bucket': async () => (await import('./make-backup.ts')).copyBucket,
  'archive-id': async () => (await import('./make-backup.ts')).printArchiveId,
  'open-backup': async () => (await import('./backup-folder.ts')).openBackup,
  'check-archive': async () => (await import('./prove.ts')).checkArchive,
  'archived-until': async () => (await import('./prove.ts')).printArchivedUntil,
  'catch-up': async () => (await import('./prove.ts')).catchUpAndVerify,
  'check-secrets': async () => (await import('./prove.ts')).checkSecrets,
  'await-held': async () => (await import('./prove.ts')).awaitHeld,
  count: async () => (await import('./prove.ts')).countItems,
  'begin-erasure': async () => (await import('./erase-now.ts')).beginErasure,
  'await-erasure': async () => (await import('./erase-now.ts')).awaitErasure,
  'check-instance': async () => (await import('./doctor.ts')).checkInstance,
  'check-endpoints': async () => (await import('./doctor.ts')).checkEndpoints,
  'check-update': async () => (await import('./check-update.ts')).checkUpdate,
  'take-admin-key': async () => (await import('./admin-key.ts')).takeAdminKey,
};

/** `[--data DIR ROLE] STEP ARGUMENT…`. With `--data`, it takes the settings that `up --keep DIR` has saved for the role. */
export async function runStep(args: readonly string[], deps: StepDeps): Promise<number> {
  const [name = '', ...rest] = args;
  if (name === '--data') {
    const [dir = '', role, ...step] = rest;
    const saved = JSON.parse(deps.readFile(join(dir, `${role}.json`))) as Environment;
    const files = [...deps.readFile(join(dir, 'up.txt')).matchAll(/^(\w+_FILE|PUSH_TARGETS|HOLD_URL)=(.*)$/gm)];
    const noted = Object.fromEntries(files.map(([, setting = '', value]) => [setting, value]));
    return runStep(step, { ...deps, env: { ...deps.env, ...saved, ...noted } });
  }
  const load = Object.hasOwn(STEPS, name) ? STEPS[name] : undefined;
  if (load === undefined)
    throw new Error(`There is no step "${name}". These steps are for ./items, see ./items --help.`);
  return (await load())(rest, deps);
}
