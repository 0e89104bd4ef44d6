// The parts of a backup that are not in Redis. The shell adds Redis and the settings between the two steps.
import {
  closeSync,
  existsSync,
  fsyncSync,
  linkSync,
  mkdirSync,
  openSync,
  renameSync,
  rmSync,
  statfsSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { SETUP_KEY_NAME } from '../features/auth/setup-key.ts';
import { readLabel } from '../features/archive/format/label.ts';
import { LABEL } from '../features/archive/format/names.ts';
import { copyArchive, listAll, type Progress, verifyArchive } from '../features/archive/format/verify.ts';
import { isMissing } from '../lib/object-store/errors.ts';
import type { FileStore } from '../lib/object-store/file-store.ts';
import { FolderStore } from '../lib/object-store/folder-store.ts';
import { listHeld } from '../features/holding/holding-location.ts';
import { readSettings } from '../app/config.ts';
import { settingsSchema } from '../app/settings.ts';
import { counted } from '../features/status/problems.ts';
import {
  ARCHIVE,
  type Backup,
  backupsIn,
  filesBelow,
  FORMAT,
  HOLDING,
  INSTRUCTIONS,
  MANIFEST,
  type Manifest,
  nameOf,
  sha256Of,
} from './backup-folder.ts';
import { deleteOlder, identityOf } from './old-backups.ts';
import { openArchive } from './open-archive.ts';
import { sizeText, ownVersion, type Step, type StepDeps } from './step.ts';

/** A sweep can delete a file between the listing and the copy. */
const COPY_ATTEMPTS = 5;
/** Disks lose bytes in silence, and all later backups would share such a file. */
const READ_ALL_AFTER_MS = 7 * 86_400_000;
const PROGRESS_INTERVAL_MS = 5_000;

const backupSettings = settingsSchema.pick({
  HOLD_URL: true,
  SETUP_KEY_FILE: true,
  REDIS_KEY_PREFIX: true,
  ARCHIVE_REGION: true,
});

/** `WORK`: copies the held webhooks, unless they are in a bucket, and the encryption key. */
export const beginBackup: Step = async ([work = ''], { env, readFile }) => {
  const { HOLD_URL: location, SETUP_KEY_FILE: keyFile } = readSettings(backupSettings, env, readFile);
  if (keyFile !== undefined) writeFileSync(join(work, SETUP_KEY_NAME), readFile(keyFile));
  if (location?.kind !== 'folder') return 0;
  const [from, to] = [new FolderStore(location.path), new FolderStore(join(work, HOLDING))];
  for (const { name, size } of await listHeld(from)) {
    try {
      await to.write(name, await from.read(name, 0, size));
    } catch (error) {
      // Its webhooks are in Redis now.
      if (!isMissing(error)) throw error;
    }
  }
  return 0;
};

/**
 * `WORK BEGAN_AT DEPLOYMENT [KEEP [SPARE_KB [VERSION]]]`: adds the archive and the manifest, and gives the folder its name. An
 * update names the version that runs, so that this one can restore the backup, too.
 */
export const finishBackup: Step = async ([work = '', beganAt = '', deployment, keep, spareKb = '0', running], deps) => {
  const dir = dirname(work);
  const settings = readSettings(backupSettings, deps.env, deps.readFile);
  const names = filesBelow(work).filter((name) => name !== SETUP_KEY_NAME && name !== INSTRUCTIONS);
  const files: Record<string, string> = {};
  for (const name of names) files[name] = await sha256Of(join(work, name));
  const held = await listHeld(new FolderStore(join(work, HOLDING)));
  const added = await addArchive(
    { work, beganAt, earlier: backupsIn(dir) },
    settings.ARCHIVE_REGION,
    1_024 * Number(spareKb),
    deps,
  );
  const manifest: Manifest = {
    format: FORMAT,
    version: running ?? ownVersion(),
    beganAt,
    deployment: deployment as Manifest['deployment'],
    keyPrefix: settings.REDIS_KEY_PREFIX,
    ...added,
    ...(await identityOf(added.archive, deps)),
    ...(running !== undefined && { isOfUpdate: true }),
    heldWebhooks: held.reduce((sum, { webhooks }) => sum + webhooks, 0),
    files,
    archiveFiles: filesBelow(join(work, ARCHIVE)).length,
  };
  writeFileSync(join(work, MANIFEST), `${JSON.stringify(manifest, null, 2)}\n`);
  // On the disk before an older backup is deleted. The file store has done that for its files.
  for (const name of [...filesBelow(work).filter((one) => !one.includes('/')), '.']) flush(join(work, name));
  const bytes = filesBelow(work).reduce((sum, name) => sum + statSync(join(work, name)).size, 0);
  const path = join(dir, nameOf(beganAt));
  renameSync(work, path);
  flush(dir);
  deps.say(`Wrote ${sizeText(bytes)}, with ${counted(manifest.heldWebhooks, 'held webhook')}.`);
  if (keep) deleteOlder({ path, manifest }, Number(keep), deps.say);
  return 0;
};

function flush(path: string): void {
  const file = openSync(path, 'r');
  try {
    fsyncSync(file);
  } finally {
    closeSync(file);
  }
}

async function addArchive(
  { work, beganAt, earlier }: { readonly work: string; readonly beganAt: string; readonly earlier: readonly Backup[] },
  region: string,
  spareBytes: number,
  deps: StepDeps,
): Promise<Pick<Manifest, 'archive' | 'archiveReadAt'>> {
  using archive = await openArchive(deps);
  if (archive === null) return { archive: null };
  const { files, isBucket } = archive;
  const url = deps.env['ARCHIVE_URL'] ?? '';
  const id = await readLabel(files).catch((error: unknown) => {
    // While the bucket is down, a backup of Redis matters most.
    const known = earlier.findLast(({ manifest }) => manifest.archive?.bucket?.url === url)?.manifest.archive?.id;
    if (known === undefined) throw error;
    deps.say(`Warning: the bucket ${url} does not answer. A restore of this backup needs it.`);
    return known;
  });
  if (id === null)
    throw new Error(
      `${files.location} has no archive. If the service has just been installed, try again in a minute. Otherwise run "./items status".`,
    );
  if (isBucket) {
    deps.say(`The archive stays in its bucket, ${url}. A restore takes newer items from there.`);
    return { archive: { id, bucket: { url, region } } };
  }
  const previous = earlier.findLast(({ manifest }) => manifest.archive?.id === id && manifest.archive.bucket === null);
  const target = join(work, ARCHIVE);
  const linked = previous ? linkUnchanged(files.location, join(previous.path, ARCHIVE), target) : [];
  let trust = previous && trustIn(previous, beganAt, linked, target);
  let problem = await copyAndVerify(files, target, deps, spareBytes, trust?.isVerified);
  if (problem !== undefined && linked.length > 0) {
    trust = undefined;
    deps.say(`Warning: ${problem}. Earlier backups may have the same damage, so the whole archive is copied again.`);
    rmSync(target, { recursive: true });
    problem = await copyAndVerify(files, target, deps, spareBytes);
  }
  if (problem !== undefined) throw new Error(`The archive is not whole: ${problem}. Run "./items archive repair".`);
  return { archive: { id, bucket: null }, ...(trust && { archiveReadAt: trust.readAt }) };
}

/** The linked files that the previous backup has verified, and that nobody has written since. None once a week, and after a failed drill, which backdates the manifest. */
function trustIn({ path, manifest }: Backup, beganAt: string, linked: readonly string[], target: string) {
  const readAt = manifest.archiveReadAt ?? manifest.beganAt;
  if (Math.abs(Date.parse(beganAt) - Date.parse(readAt)) >= READ_ALL_AFTER_MS) return undefined;
  const names = new Set(linked);
  const finishedMs = statSync(join(path, MANIFEST)).mtimeMs;
  const isVerified = (name: string): boolean => names.has(name) && statSync(join(target, name)).mtimeMs < finishedMs;
  return { readAt, isVerified };
}

/** Files of the archive never change, so backups can share them by hard links. Returns the names of these. */
function linkUnchanged(archive: string, previous: string, target: string): string[] {
  const current = new Set(filesBelow(archive));
  const shared = filesBelow(previous).filter((name) => name !== LABEL && current.has(name));
  for (const name of shared) {
    mkdirSync(dirname(join(target, name)), { recursive: true });
    try {
      linkSync(join(previous, name), join(target, name));
    } catch {
      // This file system has no hard links. The file is copied instead.
    }
  }
  for (const folder of new Set(shared.map((name) => dirname(name)))) flush(join(target, folder));
  return shared;
}

/** Before the copy, because Redis may be on the same disk, and stops when that is full. */
async function checkSpace(from: FileStore, target: string, spareBytes: number): Promise<void> {
  const lacking = (await listAll(from)).filter(({ name }) => !existsSync(join(target, name)));
  const neededBytes = lacking.reduce((sum, { size }) => sum + size, spareBytes);
  const { bavail, blocks, bsize } = statfsSync(existsSync(target) ? target : dirname(target));
  // Some network file systems do not tell their size.
  if (blocks > 0 && bavail * bsize < neededBytes)
    throw new Error(
      `The disk of ${target} is too full: ${sizeText(bavail * bsize)} are free, and the copy of the archive needs ${sizeText(neededBytes)}. Free some space there.`,
    );
}

/** Returns the first problem of the copy, if it has one. */
async function copyAndVerify(
  from: FileStore,
  target: string,
  { say }: StepDeps,
  spareBytes = 0,
  isVerified?: (name: string) => boolean,
): Promise<string | undefined> {
  await checkSpace(from, target, spareBytes);
  const to = new FolderStore(target);
  for (let attempt = 1; ; attempt++) {
    try {
      await copyArchive(from, to, showProgress('Copied', say));
      const [problem] = (await verifyArchive(to, showProgress('Verified', say), isVerified)).problems;
      // A gap can come from a sweep during the listing. Damage does not go away.
      if (problem === undefined || problem.endsWith(' is damaged') || attempt === COPY_ATTEMPTS) return problem;
    } catch (error) {
      if (!isMissing(error) || attempt === COPY_ATTEMPTS) throw error;
    }
  }
}

function showProgress(verb: string, say: StepDeps['say']): (progress: Progress) => void {
  let shownMs = performance.now();
  return ({ files, allFiles, bytes }) => {
    if (performance.now() - shownMs < PROGRESS_INTERVAL_MS) return;
    shownMs = performance.now();
    say(`${verb} ${files} of ${allFiles} files, ${sizeText(bytes)}.`);
  };
}

/** `FOLDER`: for a drill, which must not write to the bucket. */
export const copyBucket: Step = async ([target = ''], deps) => {
  using archive = await openArchive(deps);
  if (archive === null) throw new Error('ARCHIVE_URL is not set.');
  const problem = await copyAndVerify(archive.files, target, deps);
  if (problem !== undefined) throw new Error(`The archive in ${archive.files.location} is not whole: ${problem}.`);
  return 0;
};

/** It tells installations apart. */
export const printArchiveId: Step = async (_args, deps) => {
  using archive = await openArchive(deps);
  deps.say((archive && (await readLabel(archive.files))) ?? '');
  return 0;
};
