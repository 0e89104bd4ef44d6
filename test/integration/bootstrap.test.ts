// What the first command on a fresh clone runs.
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runWith } from '../support/fake-programs.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const read = (path: string): string => readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8');

/** Runs the script in a clone without packages, with programs that record their calls. */
function bootstrap(args: readonly string[], more: Record<string, string> = {}, env: Record<string, string> = {}) {
  const dir = temporaryFolder('bootstrap');
  mkdirSync(join(dir, 'stack'));
  cpSync(new URL('../../stack/bootstrap.sh', import.meta.url), join(dir, 'stack/bootstrap.sh'));
  const redis = { 'redis-cli': ':', 'redis-server': 'echo "Redis server v=7.2.0 sha=0"' };
  const programs = Object.entries({ npm: ':', nginx: ':', ...redis, ...more });
  const recording = programs.map(([name, text]) => [name, `touch "$DIR/${name}-ran"\n${text}`]);
  const PATH = `${dir}:${'node' in more ? '/usr/bin:/bin' : process.env['PATH']}`;
  const ended = runWith(Object.fromEntries(recording), dir, ['sh', 'stack/bootstrap.sh', ...args], { PATH, ...env });
  return { dir, ...ended, lastLine: ended.stderr.trim().split('\n').at(-1) };
}

test.each([
  ['by npm', { npm_execpath: 'npm-cli.js', npm_node_execpath: 'npm' }],
  ['by hand', {}],
])('continues after it has installed the packages, started %s', (_, env) => {
  expect(bootstrap([], {}, env).status).toBe(0);
});

test('with --packages needs neither Redis nor nginx, and prints nothing', () => {
  const { dir, status, stdout } = bootstrap(['--packages']);
  expect([status, stdout]).toEqual([0, '']);
  expect(['npm', 'redis-server'].map((name) => existsSync(join(dir, `${name}-ran`)))).toEqual([true, false]);
});

const OLD = { node: 'echo v20.19.0' };

test('where Node is too old, micromamba installs one for our scripts', () => {
  const bin = 'node_modules/.cache/node/bin';
  const { dir, status, lastLine } = bootstrap(['--packages'], {
    ...OLD,
    npm: 'mkdir -p node_modules/.bin',
    micromamba: `mkdir -p ${bin}; printf '#!/bin/sh\necho v24.16.0' >${bin}/node; chmod +x ${bin}/node`,
  });
  expect({ status, lastLine }).toEqual({ status: 0, lastLine: 'Installing Node 24 (once).' });
  expect(execFileSync(join(dir, 'node_modules/.bin/node')).toString()).toBe('v24.16.0\n');
});

test('says which Node to install if it cannot', () => {
  expect(bootstrap(['--packages'], { ...OLD, micromamba: 'exit 1' })).toMatchObject({
    status: 1,
    lastLine: 'Install Node 24.12 or later from https://nodejs.org, because this one is 20.19.0.',
  });
});

test('every npm script in the README installs the packages first', () => {
  const { scripts } = JSON.parse(read('package.json')) as { scripts: Record<string, string> };
  const named = new Set([...read('README.md').matchAll(/^(?:\$ )?npm (?:run )?([a-z:]+)/gm)].map(([, name]) => name!));
  expect([...named]).toEqual(expect.arrayContaining(['up', 'test']));
  for (const name of named) expect(scripts[name], name).toMatch(/^sh stack\/bootstrap\.sh /);
});
