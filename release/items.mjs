#!/usr/bin/env node
// The items command: from its sources in a checkout, else as it was built for the package. The commands of an operator
// are those of the script ./items.
import { spawn } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

const source = new URL('../client/cli/main.ts', import.meta.url);
const home = new URL(existsSync(source) ? '../' : '../dist/', import.meta.url);
const args = process.argv.slice(2);
const [name] = args;
const commands = [...readFileSync(new URL('ops/items/commands.txt', home), 'utf8').matchAll(/^([\w-]+) +(\w+)/gm)];
const namesOf = (kind) => commands.filter((row) => row[2] === kind).map((row) => row[1]);
const own = namesOf('own');

const isOwn = [...own, ...namesOf('program')].includes(name) || (name === 'erase' && args.includes('--now'));

if (isOwn || args.some((arg) => /^--data($|=)/.test(arg))) {
  const child = spawn('sh', [fileURLToPath(new URL('items', home)), ...args], { stdio: 'inherit' });
  // The terminal sends Ctrl-C to both; only other signals must be passed on.
  process.on('SIGINT', () => {});
  for (const signal of ['SIGTERM', 'SIGHUP']) process.on(signal, () => child.kill(signal));
  child.on('exit', (code) => (process.exitCode = code ?? 1));
} else {
  const runsSource = existsSync(source) && process.features.typescript;
  if (runsSource) await import('../src/lib/compile-cache.mjs');
  await import(runsSource ? source.href : '../client/dist/cli.js');
  if (['--help', '-h', 'help'].includes(name)) console.log(`\nTo operate the service: ${own.join(', ')}, archive.`);
}
