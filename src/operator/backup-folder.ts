// A folder of backups. Each backup is a folder in it, which gets its name only when it is complete.
import { createHash } from 'node:crypto';
import { createReadStream, existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { isBefore } from '../lib/version.ts';
import { ownVersion, type Step } from './step.ts';

export const MANIFEST = 'backup.json';
export const ARCHIVE = 'archive';
export const HOLDING = 'holding';
export const INSTRUCTIONS = 'RESTORE.txt';
export const FORMAT = 1;
const NAME = /^items-\d{8}T\d{6}Z$/;

/** The shell reads these, one in each line. */
const line = z.string().regex(/^[^\n]*$/);

const manifestSchema = z.object({
  format: z.literal(FORMAT),
  version: z.string().regex(/^\d+\.\d+\.\d+/),
  /** It has everything that was acknowledged before this time. */
  beganAt: z.iso.datetime(),
  deployment: z.enum(['small', 'sentinel', 'cluster', 'machines', 'managed']),
  keyPrefix: line,
  /** The id also tells installations apart. With `bucket`, the backup has no copy. */
  archive: z.object({ id: line, bucket: z.object({ url: line, region: line }).nullable() }).nullable(),
  /** Without an archive, the id of the data in Redis does. Version 1.0.0 wrote none of these three fields. */
  dataId: line.optional(),
  /** A standby has the archive id of the active site. */
  site: line.optional(),
  isOfUpdate: z.boolean().optional(),
  heldWebhooks: z.number(),
  /** SHA-256 by path. The files of the archive have a checksum in their names. The encryption key may be kept elsewhere. */
  files: z.record(z.string().regex(/^\w[\w.-]*(\/\w[\w.-]*)*$/), z.string()),
  archiveFiles: z.number(),
  /** When the last backup began that has read all files of the archive, unless it is this one. */
  archiveReadAt: z.iso.datetime().optional(),
});
export type Manifest = z.infer<typeof manifestSchema>;
export type Backup = { readonly path: string; readonly manifest: Manifest };

export const nameOf = (beganAt: string): string => `items-${beganAt.replaceAll(/[-:]/g, '')}`;

export function readBackup(path: string): Backup {
  let json: { readonly format?: unknown } | null;
  try {
    json = JSON.parse(readFileSync(join(path, MANIFEST), 'utf8')) as typeof json;
  } catch (error) {
    throw new Error(`${join(path, MANIFEST)} cannot be read`, { cause: error });
  }
  if (typeof json?.format === 'number' && json.format > FORMAT)
    throw new Error(`${path} was made by a later version. Restore it with that version.`);
  const { data } = manifestSchema.safeParse(json);
  if (data === undefined) throw new Error(`${join(path, MANIFEST)} is damaged. Name the folder of an earlier backup.`);
  return { path, manifest: data };
}

/** Oldest first. */
const pathsIn = (dir: string): string[] =>
  readdirSync(dir)
    .filter((name) => NAME.test(name))
    .toSorted()
    .map((name) => join(dir, name));

/** Those that can be read, oldest first. */
export const backupsIn = (dir: string): Backup[] =>
  pathsIn(dir).flatMap((path) => {
    try {
      return [readBackup(path)];
    } catch {
      return [];
    }
  });

export type Identity = Pick<Manifest, 'dataId' | 'site'> & { readonly archive: { readonly id: string } | null };

export const dataOf = ({ archive, dataId }: Identity): string | undefined => archive?.id ?? dataId;

/** `dir` itself if it is a backup, else the newest one in it. */
export function chooseBackup(dir: string): Backup {
  if (existsSync(join(dir, MANIFEST))) return readBackup(dir);
  const newest = pathsIn(dir).at(-1);
  if (newest === undefined)
    throw new Error(`${dir} has no backup. Name the folder that "./items backup" has written to.`);
  // After a loss, a daily job may have backed up a new, empty installation.
  const newestOfEach = new Map(backupsIn(dir).map((backup) => [dataOf(backup.manifest), backup.path]));
  if (newestOfEach.size > 1)
    throw new Error(
      `${dir} has backups of several installations. Name one: ${[...newestOfEach.values()].join(' or ')}`,
    );
  return readBackup(newest);
}

export async function sha256Of(path: string): Promise<string> {
  const hash = createHash('sha256');
  for await (const chunk of createReadStream(path)) hash.update(chunk as Buffer);
  return hash.digest('hex');
}

/** The paths of all files below a folder, relative to it. */
export function filesBelow(dir: string, prefix = ''): string[] {
  if (!existsSync(join(dir, prefix))) return [];
  return readdirSync(join(dir, prefix), { withFileTypes: true }).flatMap((entry) =>
    entry.isDirectory() ? filesBelow(dir, join(prefix, entry.name)) : [join(prefix, entry.name)],
  );
}

/** Throws unless the backup is as it was written, and this version can read it. */
export async function checkBackup({ path, manifest }: Backup, version: string): Promise<void> {
  if (isBefore(version, manifest.version))
    throw new Error(
      `${path} was made by version ${manifest.version}, and this is ${version}. Restore it with that version or a later one.`,
    );
  const refuse = (what: string): Error =>
    new Error(`The backup ${path} is damaged: ${what}. Copy it again, or name the folder of an earlier backup.`);
  for (const [name, sha256] of Object.entries(manifest.files)) {
    if (!existsSync(join(path, name))) throw refuse(`${name} is missing`);
    if ((await sha256Of(join(path, name))) !== sha256) throw refuse(`${name} has changed`);
  }
  if (manifest.archive === null || manifest.archive.bucket !== null) return;
  const found = filesBelow(join(path, ARCHIVE)).length;
  if (found < manifest.archiveFiles) throw refuse(`its archive has only ${found} of ${manifest.archiveFiles} files`);
  const [{ verifyArchive }, { FolderStore }] = await Promise.all([
    import('../features/archive/format/verify.ts'),
    import('../lib/object-store/folder-store.ts'),
  ]);
  const [problem] = (await verifyArchive(new FolderStore(join(path, ARCHIVE)), () => {})).problems;
  if (problem !== undefined) throw refuse(problem);
}

/** `DIR`: chooses a backup, checks it, and prints what the shell must know as NAME=value. */
export const openBackup: Step = async ([dir = ''], { say }) => {
  const backup = chooseBackup(dir);
  await checkBackup(backup, ownVersion());
  const { beganAt, deployment, keyPrefix, archive, heldWebhooks } = backup.manifest;
  const facts = {
    path: backup.path,
    beganAt,
    beganSeconds: Math.floor(Date.parse(beganAt) / 1_000),
    deployment,
    keyPrefix,
    archiveId: archive?.id ?? '',
    bucket: archive?.bucket?.url ?? '',
    region: archive?.bucket?.region ?? '',
    heldWebhooks,
  };
  for (const [name, value] of Object.entries(facts)) say(`${name}=${value}`);
  return 0;
};
