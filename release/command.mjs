#!/usr/bin/env node
// The command of the installed package: starts the built programs beside it.
import { spawn, spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const ROOT = fileURLToPath(new URL('.', import.meta.url));
const { version } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));

const HELP = `item-integration COMMAND [options]

  up           starts everything on this machine: Redis, nginx and the service. Keeps its data in ./items-data.
               With --small, it fits a server of 512 MB
  key          creates, lists and revokes API keys
  check-files  lists every error in the files of API keys, sources and subscriptions
  archive      verifies, copies and repairs the archive, and rebuilds Redis from it
  shards       moves items between Redis masters
  start        starts one instance of the service, with the settings in its environment

"item-integration COMMAND --help" lists the options. "items" is the command to save, import and read items.`;

const shared = [...readFileSync(join(ROOT, 'ops/items/commands.txt'), 'utf8').matchAll(/^([\w-]+) +\w+ +(\S+)$/gm)];

/** The program of each command. */
const COMMANDS = {
  up: 'stack/up.js',
  ...Object.fromEntries(shared.map(([, name, program]) => [name, `${program}.js`])),
  start: 'src/main.js',
};

const [name, ...args] = process.argv.slice(2);
if (name === '--version' || name === '-v') {
  console.log(version);
} else if (name === undefined || name === '--help' || name === '-h' || name === 'help') {
  console.log(HELP);
  process.exitCode = name === undefined ? 2 : 0;
} else if (!Object.hasOwn(COMMANDS, name)) {
  console.error(`There is no command "${name}"; "item-integration --help" shows them.`);
  process.exitCode = 2;
} else {
  if (name === 'up' && !args.includes('--help')) {
    const { status } = spawnSync('sh', [join(ROOT, 'stack/bootstrap.sh'), '--programs'], { stdio: 'inherit' });
    if (status !== 0) process.exit(1);
  }
  // The launcher does little, and stays in memory.
  const flags = name === 'up' ? ['--optimize-for-size', '--liftoff-only'] : [];
  const child = spawn(process.execPath, [...flags, join(ROOT, COMMANDS[name]), ...args], { stdio: 'inherit' });
  // The terminal sends Ctrl-C to both; only other signals must be passed on.
  process.on('SIGINT', () => {});
  for (const signal of ['SIGTERM', 'SIGHUP']) process.on(signal, () => child.kill(signal));
  child.on('error', (error) => {
    console.error(error.message);
    process.exitCode = 1;
  });
  child.on('exit', (code, signal) => (process.exitCode = signal === null ? code : 1));
}
