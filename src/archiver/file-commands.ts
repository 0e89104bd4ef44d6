// `archive verify` and `archive copy`, and how every command opens the archive.
import { join } from 'node:path';
import type { FileStore } from '../lib/object-store/file-store.ts';
import { type FileLocation, parseLocation, LOCATION_FORMS } from '../lib/object-store/location.ts';
import { copyArchive, type Progress, verifyArchive } from '../features/archive/format/verify.ts';
import { ConfigError, type Environment, readSettings } from '../app/config.ts';
import { openArchiveFiles } from '../app/open-archive-files.ts';
import { settingsSchema } from '../app/settings.ts';
import { MAX_BUCKETS } from '../model/index-size.ts';
import type { Command, CommandDeps } from './command-types.ts';
import { counted } from './context.ts';

const PROGRESS_INTERVAL_MS = 2_000;

const filesSchema = settingsSchema.pick({
  ARCHIVE_URL: true,
  ARCHIVE_REGION: true,
  ARCHIVE_ACCESS_KEY_ID: true,
  ARCHIVE_SECRET_ACCESS_KEY: true,
});

/** Returns the exit code. */
export async function runOnFiles(command: Command, given: CommandDeps): Promise<number> {
  await using undo = new AsyncDisposableStack();
  const { deps, files, open } = await beginCommand(command, given, undo);
  if (command.name === 'verify') return await verify(files, deps);
  const target = await open(locationIn(command.location ?? ''));
  const { copied } = await copyArchive(files, target, showProgress(deps));
  deps.say(`Copied ${counted(copied, 'file')}. ${target.location} has the whole archive.`);
  return 0;
}

/** Checks the options and the settings, and opens the archive. */
export async function beginCommand({ name, values }: Command, given: CommandDeps, undo: AsyncDisposableStack) {
  const buckets = bucketsIn(values.buckets, name);
  const deps =
    values.data === undefined
      ? given
      : withSettingsOfUp(values.data, name === 'recover' ? 'instance' : 'archiver', given);
  const settings = readSettings(filesSchema, deps.env, deps.readFile);
  if (settings.ARCHIVE_URL === undefined)
    throw new ConfigError(
      'ARCHIVE_URL is unset: name a folder or a bucket. If you use "up --keep DIR", add --data DIR',
    );
  const { openFiles = openArchiveFiles } = deps;
  const open = async (location: FileLocation): Promise<FileStore> =>
    undo.adopt(await openFiles(location, settings), (opened) => opened.close());
  return { deps, buckets, open, files: await open(settings.ARCHIVE_URL) };
}

function bucketsIn(text: string | undefined, command: string): number | undefined {
  if (text === undefined) return undefined;
  if (command !== 'rebuild') throw new ConfigError('--buckets is only for rebuild');
  if (/^[1-9]\d*$/.test(text) && Number(text) <= MAX_BUCKETS) return Number(text);
  throw new ConfigError(`--buckets must be a whole number from 1 to ${MAX_BUCKETS}`);
}

export function locationIn(text: string): FileLocation {
  const location = parseLocation(text);
  if (location === null) throw new ConfigError(`The location must be ${LOCATION_FORMS}`);
  return location;
}

function withSettingsOfUp(dir: string, role: 'archiver' | 'instance', deps: CommandDeps): CommandDeps {
  try {
    const saved = JSON.parse(deps.readFile(join(dir, `${role}.json`))) as Environment;
    return { ...deps, env: { ...deps.env, ...saved } };
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    throw new ConfigError(`the service has never run in ${dir}: correct --data, or first start it with that directory`);
  }
}

const megabytes = (bytes: number): string => `${(bytes / 1_000_000).toFixed(1)} MB`;

export function showProgress({ say }: CommandDeps): (progress: Progress) => void {
  let shownMs = Number.NEGATIVE_INFINITY;
  return ({ files, allFiles, bytes }) => {
    if (performance.now() - shownMs < PROGRESS_INTERVAL_MS && files < allFiles) return;
    shownMs = performance.now();
    say(`${files} of ${allFiles} files, ${megabytes(bytes)}`);
  };
}

async function verify(files: FileStore, deps: CommandDeps): Promise<number> {
  const { problems, sealedItems, journaledItems } = await verifyArchive(files, showProgress(deps));
  for (const problem of problems) deps.say(problem);
  const totals = `Segments have ${counted(sealedItems, 'item')}, and the journal has ${journaledItems}.`;
  deps.say(
    problems.length === 0
      ? `The archive is whole. ${totals}`
      : `The archive has ${counted(problems.length, 'problem')}. ${totals}`,
  );
  return problems.length === 0 ? 0 : 1;
}
