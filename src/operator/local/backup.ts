// The steps of "backup" that differ from Compose.
import { chmodSync, existsSync, mkdirSync } from 'node:fs';
import { CLIENTS_FILE, clientsPathFor } from '../../features/auth/client-rules.ts';
import { folderOf, isCheckout, isFolder, type LocalStep, type LocalSteps, setting } from './local.ts';
import { quoted, say, warn } from './output.ts';
import { run } from './programs.ts';

const FILES = {
  API_KEYS_FILE: 'api-keys.json',
  SOURCES_FILE: 'sources.json',
  SUBSCRIPTIONS_FILE: 'subscriptions.json',
};

/** `FOLDER`: the files in use, wherever they are, get the names under which the next start finds them. */
const copySettings: LocalStep = (local, [folder = '']) => {
  const { data, keysDir } = local;
  if (isFolder(keysDir)) {
    run('cp', ['-pRL', keysDir, `${folder}/keys`]);
  } else {
    mkdirSync(`${folder}/keys`);
    chmodSync(`${folder}/keys`, 0o755);
  }
  for (const name of ['examples', 'files']) mkdirSync(`${folder}/${name}`);
  for (const [variable, name] of Object.entries(FILES)) {
    const file = setting(local, variable);
    if (file === '' || file === `${keysDir}/${name}`) continue;
    if (file === `${data}/${name}`) {
      run('cp', ['-p', file, `${folder}/examples/`]);
      continue;
    }
    if (existsSync(file)) run('cp', ['-p', file, `${folder}/keys/${name}`]);
    if (variable !== 'API_KEYS_FILE') warn(`Secrets that ${file} names outside ${keysDir} are not in the backup.`);
    else if (existsSync(clientsPathFor(file)))
      run('cp', ['-p', clientsPathFor(file), `${folder}/keys/${CLIENTS_FILE}`]);
  }
};

/** `BACKUP`: the lines for RESTORE.txt. In a checkout, they follow the line with "git clone". */
const sayRestoreCommands: LocalStep = (local, [backup = '']) => {
  if (isCheckout(local)) return say(`  ./items restore ${quoted(backup)} --data data`);
  say('  npm install PACKAGE_FILE_OR_GIT_URL');
  say(`  npx --no-install items restore ${quoted(backup)}`);
};

/** `WORD…`: the PATH of cron has few folders. */
const sayCronCommand: LocalStep = (local, words) => {
  const redisFolder = folderOf(local, 'redis-cli') ?? folderOf(local, 'valkey-cli') ?? '/usr/bin';
  const path = [folderOf(local, 'node') ?? '.', redisFolder, '/usr/bin', '/bin'].map(quoted).join(':');
  say(`PATH=${path} sh ${[`${local.home}/items`, ...words, '--data', local.data].map(quoted).join(' ')}`);
};

export const BACKUP_STEPS: LocalSteps = {
  'copy-settings': copySettings,
  'restore-commands': sayRestoreCommands,
  'cron-command': sayCronCommand,
};
