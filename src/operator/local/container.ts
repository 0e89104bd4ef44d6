// The steps of the standalone image. They replace those of the same name.
import { appendFileSync, constants, existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { versionAt } from '../../lib/version.ts';
import { type Local, type LocalStep, type LocalSteps, mayAccess, namesIn, ownCommand, textOf } from './local.ts';
import { needNumber, quoted, say, warn } from './output.ts';
import { run, runSharedStep } from './programs.ts';
import { makeEmpty, markRestored } from './restore.ts';
import { needAccess, needDisk, needKnownData, needOwnVolume, ofMount, refuseFolder } from './volume.ts';

const NEVER_OVERWRITES = 'and a restore never overwrites data. Use a new volume. To test the backup, add --drill.';

const restoringMark = ({ data }: Local): string => `${data}/restoring`;
/** The TMPDIR of ops/container/start.sh. */
const temporaryFolder = ({ data }: Local): string => `${data}/tmp`;

/** Empty if the environment has none. */
function readAdminKey({ env }: Local): string {
  const { ADMIN_API_KEY: given = '', ADMIN_API_KEY_FILE: file = '' } = env;
  if (file === '') return given;
  if (given !== '') throw new Error('ADMIN_API_KEY and ADMIN_API_KEY_FILE are both set: set one of them.');
  const key = textOf(file).replaceAll(/[\r\n]/g, '');
  if (key === '')
    throw new Error(
      `ADMIN_API_KEY_FILE names ${file}, which is missing, empty, or not readable for user ${process.geteuid?.()}.`,
    );
  return key;
}

/** `PORT`: before the wait for the lock, so that a platform keeps the container that runs. */
const checkStart: LocalStep = (local, [port = '']) => {
  // A misuse would point to the help of "install" with Compose.
  needNumber('PORT', port, 65_535, Error);
  needOwnVolume(local);
  needDisk(local.data);
  needKnownData(local);
};

/** With the lock. */
const prepareStart: LocalStep = async (local) => {
  needKnownData(local);
  if (existsSync(restoringMark(local)))
    throw new Error(`A restore into ${local.data} is not finished. Run it again, or use another volume.`);
  // A killed drill leaves a copy of the items there.
  rmSync(temporaryFolder(local), { recursive: true, force: true });
  try {
    mkdirSync(temporaryFolder(local));
  } catch {
    // The service must also start on a full disk.
  }
  const key = readAdminKey(local);
  if (key !== '') await runSharedStep(['take-admin-key', local.env['API_KEYS_FILE'] ?? ''], { ADMIN_API_KEY: key });
};

/** `FOLDER`: before a backup into it. */
const checkTarget: LocalStep = (local, [target = '']) => {
  let nearest = target;
  while (!existsSync(nearest)) nearest = dirname(nearest);
  if (!mayAccess(nearest, constants.W_OK)) refuseFolder(local, nearest, target);
  const mount = ofMount('TARGET', nearest);
  if (mount === '/') warn(`${target} is lost with this container. Copy the backup out with "docker cp".`);
  else if (mount === local.data) say(`${target} is on the same volume as the data, so copy the backup elsewhere.`);
};

const pathsIn = (folder: string, pattern: RegExp): string[] =>
  namesIn(folder).flatMap((name) => (pattern.test(name) ? [`${folder}/${name}`] : []));

/** `FOLDER`: before a restore or a drill from it. */
const checkSource: LocalStep = (local, [source = '']) => {
  const backups = pathsIn(source, /^items-/);
  const files = [source, ...backups].flatMap((folder) => pathsIn(folder, /^[^.].*\.tar$/));
  needAccess(local, [source, ...backups, ...files], constants.R_OK);
  needOwnVolume(local);
  mkdirSync(temporaryFolder(local), { recursive: true });
};

const sayRestoreCommands: LocalStep = () =>
  say(`  docker run --rm -v NEW_VOLUME:/data -v FOLDER_OF_THIS_BACKUP:/backup:ro STANDALONE_IMAGE restore /backup

Or, to go on with Compose, in a clone of the repository:

  ./items restore FOLDER_OF_THIS_BACKUP`);

/** A volume cannot be renamed. So the files move into it at the end, and until then a mark keeps the service from starting. */
const beginRestore: LocalStep = (local) => {
  const { data } = local;
  if (ofMount('TARGET', data) !== data)
    throw new Error(`${data} is not a volume, so the restored data would be lost. Add -v VOLUME:${data}.`);
  for (const name of ['redis', 'archive', 'holding', 'setup.key']) {
    if (existsSync(restoringMark(local))) rmSync(`${data}/${name}`, { recursive: true, force: true });
    if (existsSync(`${data}/${name}`)) throw new Error(`${data} is not empty, ${NEVER_OVERWRITES}`);
  }
  writeFileSync(restoringMark(local), '');
  run('sync', [data]);
  say(makeEmpty(`${temporaryFolder(local)}/restored`));
};

const finishRestore: LocalStep = (local, [backup = '', folder = '']) => {
  markRestored(local, backup, folder);
  // Like a start, so that an earlier version refuses this volume.
  appendFileSync(`${folder}/up.txt`, `VERSION=${versionAt(local.home)}\n`);
  run('mv', [...pathsIn(folder, /^[^.]/), `${local.data}/`]);
  run('sync', ['--file-system', local.data]);
  rmSync(restoringMark(local));
};

const refuse = (reason: string) => (): never => {
  throw new Error(reason);
};

const refuseGrowth = refuse(
  'One container has no failover. To grow, restore its backup with Compose. See docs/install.md#move-to-compose.',
);

export const CONTAINER_STEPS: LocalSteps = {
  'check-start': checkStart,
  'prepare-start': prepareStart,
  'admin-key': (local) => say(readAdminKey(local)),
  'refuse-folder': (local, [path = '']) => refuseFolder(local, path),
  'check-target': checkTarget,
  'check-source': checkSource,
  'cron-command': (local, words) => say([ownCommand(local), ...words.map(quoted)].join(' ')),
  'restore-commands': sayRestoreCommands,
  'refuse-used-volume': refuse(`A container runs on this volume, ${NEVER_OVERWRITES}`),
  'begin-restore': beginRestore,
  'finish-restore': finishRestore,
  logs: refuse('The logs are the output of the container: run "docker logs NAME".'),
  apply: refuse(
    'The settings are environment variables of the container. Change them, and start a new container on the same volume.',
  ),
  update: refuse(
    'To update, make a backup, and start the new image on the same volume. See docs/operations.md#update-the-container.',
  ),
  'check-grow': refuseGrowth,
  scale: refuseGrowth,
};
