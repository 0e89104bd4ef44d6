// What the first command on a fresh clone runs.
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, globSync, mkdirSync, readFileSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runWith } from '../support/fake-programs.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const read = (path: string): string => readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8');

/** Runs the script in a clone without packages, with programs that record their calls. */
function bootstrap(
  args: readonly string[],
  more: Record<string, string> = {},
  env: Record<string, string> = {},
  dir = temporaryFolder('bootstrap'),
) {
  mkdirSync(join(dir, 'stack'), { recursive: true });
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

/** They note their calls, and leave the files by which the script knows what is installed. */
const INSTALLERS = {
  npm: `echo "$*" | sed 's/ --include.*//' >>calls
mkdir -p node_modules client/dist
case $* in
  run*) touch client/dist/index.js ;;
  *--workspaces*) echo '"node_modules/fastify"' >node_modules/.package-lock.json ;;
  *) echo '"node_modules/vitest"' >node_modules/.package-lock.json ;;
esac`,
  node: '[ "$1" = --version ] && echo v24.16.0 || echo "$1" >>calls',
};
const SHORT_INSTALL = ['ci --workspaces --ignore-scripts', 'run prepare --workspace client'];

function freshClone() {
  const dir = temporaryFolder('bootstrap');
  writeFileSync(join(dir, 'package-lock.json'), '');
  const { scripts } = JSON.parse(read('package.json')) as { scripts: Record<string, string> };
  return {
    dir,
    outdate: () => utimesSync(join(dir, 'node_modules/.package-lock.json'), 0, 0),
    /** What this npm script installs and builds first. */
    stepsOf: (script: string): string[] => {
      writeFileSync(join(dir, 'calls'), '');
      const args = scripts[script]!.split(' && ')[0]!.split(' ').slice(2);
      expect(bootstrap(args, INSTALLERS, {}, dir).status).toBe(0);
      return readFileSync(join(dir, 'calls'), 'utf8').split('\n').slice(0, -1);
    },
  };
}

test.each(['up', 'demo', 'key'])('npm run %s installs only the workspaces, and again after an update', (script) => {
  const { stepsOf, outdate } = freshClone();
  expect([stepsOf(script), stepsOf(script)]).toEqual([SHORT_INSTALL, []]);
  outdate();
  expect(stepsOf(script)).toEqual(SHORT_INSTALL);
});

test('builds the client of the examples if the first start was interrupted before that', () => {
  const { stepsOf, dir } = freshClone();
  stepsOf('up');
  rmSync(join(dir, 'client/dist'), { recursive: true });
  expect(stepsOf('up')).toEqual(SHORT_INSTALL.slice(1));
});

test("an operator's script builds nothing in an installation without the client", () => {
  const { stepsOf, dir } = freshClone();
  stepsOf('up');
  rmSync(join(dir, 'client/dist'), { recursive: true });
  expect(stepsOf('key')).toEqual([]);
});

test('the tests add their packages without deleting those of a running service, and keep them', () => {
  const { stepsOf, outdate } = freshClone();
  stepsOf('up');
  expect(stepsOf('check')).toEqual(['install --no-save --ignore-scripts', 'console/build.mjs']);
  expect([stepsOf('check'), stepsOf('up')]).toEqual([[], []]);
  outdate();
  expect(stepsOf('up')).toEqual(['ci']);
});

test('npm finds the locked version of Redlock, and so leaves it to a service that is starting', () => {
  const { stepsOf, dir } = freshClone();
  stepsOf('up');
  mkdirSync(join(dir, 'node_modules/redlock'));
  writeFileSync(join(dir, 'node_modules/redlock/package.json'), '{ "version": "v5.0.0-beta.2" }');
  bootstrap(['--packages'], { ...INSTALLERS, npm: 'cp node_modules/redlock/package.json found' }, {}, dir);
  expect(JSON.parse(readFileSync(join(dir, 'found'), 'utf8'))).toEqual({ version: '5.0.0-beta.2' });
});

test.runIf(process.platform === 'linux')('no second installation can begin during one', () => {
  const { dir } = bootstrap(['--packages'], { npm: 'flock -n stack/bootstrap.sh true || touch locked' });
  expect(existsSync(join(dir, 'locked'))).toBe(true);
});

test('the service, the stack and the examples import only packages of the short install', () => {
  const { workspaces } = JSON.parse(read('package.json')) as { workspaces: string[] };
  const installed = workspaces.flatMap((folder) => {
    type Manifest = { name: string; dependencies?: object; devDependencies?: object };
    const { name, dependencies, devDependencies } = JSON.parse(read(`${folder}/package.json`)) as Manifest;
    return [name, ...Object.keys({ ...dependencies, ...devDependencies })];
  });
  const files = globSync(`{stack,${workspaces.join()}}/**/*.{ts,tsx,mjs}`, {
    cwd: join(import.meta.dirname, '../..'),
    exclude: ['**/node_modules', '**/dist'],
  });
  const missing = files.flatMap((file) =>
    [...read(file).matchAll(/(?:^import (?!type )[^;']*|\bimport\()'((?:@[\w-]+\/)?\w[\w.-]*)['/]/gm)]
      .filter(([, name]) => !installed.includes(name!))
      .map(([, name]) => `${file}: ${name}`),
  );
  // Only tests and "npm run picture" open a browser.
  expect(missing).toEqual(['stack/chromium.ts: playwright-core']);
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
