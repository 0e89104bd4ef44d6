// The steps of a restore and of a drill that differ from Compose. Both load the backup into a folder, and prove it in a Redis
// that only this command knows. Each step begins with `BACKUP FOLDER`.
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdirSync, openSync, readFileSync, renameSync, rmdirSync, rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Environment } from '../../app/config.ts';
import type { MANIFEST, Manifest } from '../backup-folder.ts';
import { isFolder, type Local, type LocalStep, type LocalSteps, namesIn, startCommand } from './local.ts';
import { quoted, say } from './output.ts';
import { run, runRedisScript, runSharedStep } from './programs.ts';

const PING_INTERVAL_MS = 100;

/** The step "open-backup" has checked it. Loading its schema would take longer than most of these steps. */
const manifestOf = (backup: string): Manifest =>
  JSON.parse(readFileSync(`${backup}/${'backup.json' satisfies typeof MANIFEST}`, 'utf8')) as Manifest;

const nodeIn = (folder: string): string => `${folder}/redis/redis-1`;
const secretsIn = (folder: string, role: string): string => `${folder}/redis/secrets/${role}`;

/** The access keys of a bucket are in the environment, as for "up". */
const archiveSettings = ({ env }: Local, { archive }: Manifest, url: string): Environment => ({
  ARCHIVE_URL: url,
  ARCHIVE_REGION: env['ARCHIVE_REGION'] || (archive?.bucket?.region ?? ''),
});

/** Null if the backup has a copy of the archive. */
const restoredBucket = ({ env }: Local, { archive }: Manifest): string | null =>
  archive?.bucket ? env['ARCHIVE_URL'] || archive.bucket.url : null;

/** Prints the folder to restore into. It has another name, so that an interrupted restore leaves nothing that could be started. */
const beginRestore: LocalStep = ({ data }) => {
  if (namesIn(data).length > 0)
    throw new Error(
      `${data} is not empty, and a restore never overwrites data. Name a new folder with --data. To test the backup, add --drill.`,
    );
  say(makeEmpty(`${data.replace(/\/$/, '')}.restoring`));
};

export function makeEmpty(folder: string): string {
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  return folder;
}

const restoreArchive: LocalStep = async (local, [backup = '', folder = '']) => {
  const manifest = manifestOf(backup);
  const { id = '', bucket } = manifest.archive ?? {};
  const url = restoredBucket(local, manifest);
  if (url === null) run('cp', ['-R', `${backup}/archive`, `${folder}/archive`]);
  else await runSharedStep(['check-archive', id, bucket?.url ?? ''], archiveSettings(local, manifest, url));
  say('Restoring the data.');
  mkdirSync(`${folder}/holding`);
  writeFileSync(`${folder}/holding/holding.json`, '');
};

/** A drill must not write to the bucket. */
const copyArchive: LocalStep = async (local, [backup = '', folder = '']) => {
  const manifest = manifestOf(backup);
  const url = manifest.archive?.bucket?.url;
  if (url === undefined) return run('cp', ['-R', `${backup}/archive`, `${folder}/archive`]);
  say(`Copying the archive from ${url}.`);
  await runSharedStep(['copy-bucket', `${folder}/archive`], archiveSettings(local, manifest, url));
};

/** Prints a free port for that Redis. */
const prepareRedis: LocalStep = async (local, [backup = '', folder = '']) => {
  const file = openSync(`${backup}/redis-all.tar`, 'r');
  runRedisScript(local, ['restore.sh'], { REDIS_DIR: nodeIn(folder) }, file);
  closeSync(file);
  runRedisScript(local, ['make-secrets.sh', `${folder}/redis/secrets`]);
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  say(`${(server.address() as AddressInfo).port}`);
  server.close();
};

async function awaitRedis({ home, env }: Local, folder: string, port: string, pid: number, log: string): Promise<void> {
  const ping = [`${home}/ops/redis/cli.sh`, `127.0.0.1:${port}`, 'ping'];
  const options = { env: { ...env, SECRETS: secretsIn(folder, 'operator') }, encoding: 'utf8' } as const;
  while (spawnSync('sh', ping, options).stdout.trim() !== 'PONG') {
    if (!isAlive(pid)) {
      run('tail', ['-n', '5', log], { stdio: ['ignore', 2, 2] });
      throw new Error('Redis cannot load the backup.');
    }
    await sleep(PING_INTERVAL_MS);
  }
}

function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}

/**
 * `… PORT PID SCRATCH KEY_FILE LACKS_KEY`: the steps of prove.ts, with that Redis. In one process, because loading them takes
 * longer than proving a small backup. The phrase with the number of items goes into SCRATCH/count.
 */
const prove: LocalStep = async (local, [backup = '', folder = '', port = '', pid, scratch, keyFile = '', lacksKey]) => {
  await awaitRedis(local, folder, port, Number(pid), `${scratch}/redis.log`);
  const manifest = manifestOf(backup);
  const copy = `${folder}/archive`;
  const settingsOf = (role: string): Environment => ({
    ...archiveSettings(local, manifest, isFolder(copy) ? copy : (restoredBucket(local, manifest) ?? copy)),
    REDIS_URL: `redis://127.0.0.1:${port}`,
    REDIS_USERNAME: role,
    REDIS_PASSWORD_FILE: `${secretsIn(folder, role)}/password`,
    REDIS_KEY_PREFIX: manifest.keyPrefix,
    SETUP_KEY_FILE: keyFile,
    DURABILITY: '',
    SITE: '',
    STANDBY_OF: '',
  });
  await runSharedStep(['catch-up'], settingsOf('archiver'));
  await runSharedStep(['check-secrets'], settingsOf('service')).catch((error: unknown) => {
    if (!lacksKey) throw error;
  });
  await runSharedStep(['count'], settingsOf('archiver'), (line) => writeFileSync(`${scratch}/count`, line));
};

/** Tells that Redis of the backup, for the status of the restored service. */
const noteBackup: LocalStep = (local, [backup = '', folder = '']) => {
  const { beganAt, keyPrefix } = manifestOf(backup);
  const settings = {
    REDIS_DIR: nodeIn(folder),
    SECRETS: secretsIn(folder, 'replication'),
    REDIS_KEY_PREFIX: keyPrefix,
  };
  runRedisScript(local, ['note.sh', 'backup', `${Math.floor(Date.parse(beganAt) / 1_000)}`], settings);
};

/** After Redis has stopped. */
export function markRestored({ keysDir }: Local, backup: string, folder: string): void {
  // Without the mark of the small deployment, this node becomes the first master of a Sentinel deployment.
  if (manifestOf(backup).deployment !== 'small') writeFileSync(`${nodeIn(folder)}/start-as-master`, '');
  writeFileSync(`${folder}/up.txt`, `KEYS_DIR=${keysDir}\n`);
}

const finishRestore: LocalStep = (local, [backup = '', folder = '']) => {
  const { data } = local;
  markRestored(local, backup, folder);
  if (isFolder(data)) rmdirSync(data);
  renameSync(folder, data);
};

/** `… ITEMS` */
const sayRestored: LocalStep = (local, [backup = '', , items]) => {
  const manifest = manifestOf(backup);
  const { beganAt, heldWebhooks, keyPrefix } = manifest;
  const bucket = restoredBucket(local, manifest);
  if (bucket === null) say(`What was acknowledged after ${beganAt} may be missing, unless your senders repeat it.`);
  if (heldWebhooks > 0) say(`At its start, the service also saves the webhooks that were held: ${heldWebhooks}.`);
  const settings = Object.entries({ ARCHIVE_URL: bucket, REDIS_KEY_PREFIX: keyPrefix }).flatMap(([name, value]) =>
    value ? [`${name}=${quoted(value)}`] : [],
  );
  if (local.isContainer) {
    say('The environment variables of the container are not in a backup. Give it the same ones as before.');
    say(
      `Restored ${items}. Start the service on this volume${settings.length > 0 ? `, with ${settings.join(' ')}` : ''}.`,
    );
  } else {
    say('Settings in the environment of "up" are not in a backup. Give it the same ones as before.');
    say(`Restored ${items}. Start the service with: ${[...settings, startCommand(local)].join(' ')}`);
  }
};

export const RESTORE_STEPS: LocalSteps = {
  'begin-restore': beginRestore,
  'restore-archive': restoreArchive,
  'copy-archive': copyArchive,
  'prepare-redis': prepareRedis,
  prove,
  'note-backup': noteBackup,
  'finish-restore': finishRestore,
  'say-restored': sayRestored,
};
