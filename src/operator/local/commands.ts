// The steps of all commands but "backup" and "restore".
import { existsSync } from 'node:fs';
import { totalmem } from 'node:os';
import { text } from 'node:stream/consumers';
import {
  deploymentOf,
  lastValueIn,
  type Local,
  type LocalStep,
  type LocalSteps,
  namesIn,
  ownCommand,
  setting,
  shardsOf,
  startCommand,
} from './local.ts';
import { Exit, Misuse, needNumber, NOT_RUNNING, quoted, say, sayFacts } from './output.ts';
import { run, runSharedStep } from './programs.ts';

const notRunningText = (local: Local): string => `The service does not run. Start it with: ${startCommand(local)}`;

function needRunning(local: Local): void {
  if (local.isRunning) return;
  if (local.isContainer)
    throw new Exit(
      NOT_RUNNING,
      'The service is not ready. It is starting, or waits for the volume: see "docker logs NAME".',
    );
  throw new Error(`The service does not run in ${local.data}. Start it with: ${startCommand(local)}`);
}

function needData(local: Local): void {
  if (local.isContainer) return needRunning(local);
  if (!existsSync(`${local.data}/up.txt`))
    throw new Error(
      `This version has never run in ${local.data}. Correct --data, or start it with: ${startCommand(local)}`,
    );
}

/** What the shell that is shared with Compose must know. */
const describe: LocalStep = (local) => {
  const memoryBytes = Math.min(totalmem(), process.constrainedMemory() || Infinity);
  sayFacts({
    deployment: deploymentOf(local),
    shards: shardsOf(local),
    port: setting(local, 'URL').replace(/.*:/, ''),
    memoryBytes,
    hasMemoryLimit: memoryBytes < totalmem() ? 'yes' : '',
    redisMaxMemory: lastValueIn(`${local.data}/redis/redis-1/node.conf`, 'maxmemory '),
  });
};

/** A filter. The hints of status and doctor say "./items …", which without --data would mean Docker. */
const asTypedHere: LocalStep = async (local) => {
  const option = local.isContainer ? '' : ` --data ${quoted(local.data)}`;
  const typed = (_: string, words: string): string => `"${ownCommand(local)} ${words}${option}"`;
  process.stdout.write((await text(process.stdin)).replaceAll(/"\.\/items ([^"\n]*)"/g, typed));
};

const needStatus: LocalStep = (local) => {
  needData(local);
  if (local.isRunning) return;
  say(notRunningText(local));
  throw new Exit(NOT_RUNNING);
};

/** A finding of "doctor". */
const findStopped: LocalStep = (local) => {
  if (!existsSync(`${local.data}/instance.json`))
    say(`The service has never run in ${local.data}. Correct --data, or start it with: ${startCommand(local)}`);
  else if (!local.isRunning) say(notRunningText(local));
};

/** `OPTION…`: prints the key file if a first API key may be made, the deployment, and the flags that "up" needs for it. */
const planInstall: LocalStep = (local, args) => {
  const foreign = args.find((word) => /^(--host$|--proxy$|--image$|[A-Z].*=)/s.test(word));
  if (foreign !== undefined)
    throw new Misuse(`With --data, there is no ${foreign}. Put settings such as PUBLIC_URL into the environment.`);
  const formerFile = setting(local, 'API_KEYS_FILE');
  const keyFile = local.env['API_KEYS_FILE'] || formerFile || `${local.keysDir}/api-keys.json`;
  // This is also the command for later starts. A new file would hide that the former one is lost, which the service reports.
  const isLost = formerFile !== '' && !existsSync(keyFile) && local.env['AUTH'] !== 'off';
  const deployment = deploymentOf(local);
  sayFacts({
    keyFile: isLost ? '' : keyFile,
    deployment: args.includes('--small') ? 'small' : deployment,
    flags: { small: '--small', cluster: `--shards ${shardsOf(local)}`, sentinel: '' }[deployment],
  });
};

/** `[--follow] [--tail N] [PROGRAM…]` */
const showLogs: LocalStep = (local, args) => {
  needData(local);
  const folder = `${local.data}/logs`;
  const logs = namesIn(folder).filter((name) => /^[^.].*\.log$/.test(name));
  const api = deploymentOf(local) === 'small' ? 'service' : 'instance';
  const chosen: string[] = [];
  let [lines, follows, isNumberNext] = ['100', false, false];
  for (const word of args) {
    if (isNumberNext) [lines, isNumberNext] = [word, false];
    else if (word === '--follow' || word === '-f') follows = true;
    else if (word === '--tail') isNumberNext = true;
    else chosen.push(...logsOf(word === 'api' ? api : word, logs));
  }
  needNumber('--tail', lines, 999_999);
  const names = chosen.length > 0 ? chosen : logs.length > 0 ? logs : ['*.log'];
  run('tail', ['-n', lines, ...(follows ? ['-F'] : []), ...names.map((name) => `${folder}/${name}`)]);
};

function logsOf(program: string, logs: readonly string[]): string[] {
  const programs = logs.map((name) => name.slice(0, -'.log'.length));
  const found = programs.filter((name) => name.startsWith(program));
  if (found.length === 0) throw new Misuse(`There is no log of "${program}", only ${programs.join(' ')}.`);
  return found.map((name) => `${name}.log`);
}

function askForRestart(local: Local, options = ''): never {
  throw new Error(`Without Docker, that needs a restart. Stop the service, and run: ${startCommand(local)}${options}`);
}

const scale: LocalStep = (local, [instances = '']) => {
  needNumber('The number of instances', instances, 16);
  if (deploymentOf(local) === 'small') throw new Error('The small deployment has one instance. Run "grow" first.');
  askForRestart(local, ` --instances ${instances}`);
};

const checkGrow: LocalStep = (local) => {
  needData(local);
  if (deploymentOf(local) !== 'small') say('This is not the small deployment, so nothing was changed.');
  else if (local.isRunning)
    throw new Error('Without Docker, growing needs a restart. Make a backup, stop the service, and run this again.');
};

const update: LocalStep = (local, args) => {
  needData(local);
  if (args.join(' ') !== '--check')
    throw new Error(
      `Without Docker, an update needs a restart. Make a backup, and get the new version with git or npm. "update --check" then says what changes for you. Stop the service, and run: ${startCommand(local)}`,
    );
  needRunning(local);
  return runSharedStep(['--data', local.data, 'instance', 'check-update', setting(local, 'VERSION')]);
};

export const COMMAND_STEPS: LocalSteps = {
  describe,
  'as-typed-here': asTypedHere,
  'need-running': needRunning,
  'need-data': needData,
  'need-status': needStatus,
  'find-stopped': findStopped,
  'plan-install': planInstall,
  'check-grow': checkGrow,
  logs: showLogs,
  apply: (local) => askForRestart(local),
  scale,
  update,
};
