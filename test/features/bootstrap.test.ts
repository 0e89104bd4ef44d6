// What the first command on a fresh clone runs.
import { execFileSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  globSync,
  mkdirSync,
  readFileSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { ROOT } from '../../stack/root.ts';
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
  npm: `echo "$*" | sed 's/ --include=.*//' >>calls
[ "$1" != ci ] || rm -f node_modules/.outdated
mkdir -p node_modules client/dist
case $* in
  run*) touch client/dist/index.js ;;
  *examples*root*) packages='stripe vitest' ;;
  *examples*) packages=stripe ;;
  *root*) packages=vitest ;;
  *) packages='stripe vitest bullmq' ;;
esac
[ "$1" = run ] || printf '"node_modules/%s"\\n' $packages >node_modules/.package-lock.json`,
  node: 'case $1 in --version) echo v24.16.0 ;; -e) exit 1 ;; *) echo "$1" >>calls ;; esac',
};
const SERVICE = '-w client -w console -w src';
const SHORT_INSTALL = [`ci --ignore-scripts ${SERVICE} -w examples`, 'run prepare --workspace client'];
const ADD = 'install --no-save --ignore-scripts';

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
  expect(stepsOf('check')).toEqual([ADD, 'console/build.mjs']);
  expect([stepsOf('check'), stepsOf('up')]).toEqual([[], []]);
  outdate();
  expect(stepsOf('up')).toEqual(['ci']);
});

test('./items adds the packages of a new version beside a running service, and the next start installs all again', () => {
  const { stepsOf, outdate, dir } = freshClone();
  stepsOf('up');
  for (const name of ['src', 'node_modules/@old/one']) mkdirSync(join(dir, name), { recursive: true });
  const stepsWith = (...names: string[]): string => {
    const dependencies = Object.fromEntries(names.map((name) => [name, '1.0.0']));
    const manifest = { name: 'service', dependencies, devDependencies: { tool: '1.0.0' } };
    writeFileSync(join(dir, 'src/package.json'), JSON.stringify(manifest, null, 2));
    writeFileSync(join(dir, 'calls'), '');
    outdate();
    expect(bootstrap(['--missing'], INSTALLERS, {}, dir).status).toBe(0);
    return readFileSync(join(dir, 'calls'), 'utf8');
  };
  expect(stepsWith('@old/one')).toBe('');
  expect(stepsWith('@new/one', '@old/one')).toBe(`${ADD} ${SERVICE} -w examples\n`);
  expect([stepsOf('up'), stepsOf('up')]).toEqual([SHORT_INSTALL, []]);
});

test('root leaves the packages that it adds to the owner of the others', () => {
  const { stepsOf, dir } = freshClone();
  stepsOf('up');
  mkdirSync(join(dir, 'src'));
  writeFileSync(join(dir, 'src/package.json'), JSON.stringify({ dependencies: { lacking: '1.0.0' } }, null, 2));
  const asRoot = { ...INSTALLERS, id: 'echo 0', chown: 'echo "$*" >owner' };
  expect(bootstrap(['--missing'], asRoot, {}, dir).status).toBe(0);
  const { uid, gid } = statSync(join(dir, 'node_modules'));
  expect(readFileSync(join(dir, 'owner'), 'utf8')).toBe(`-Rh ${uid}:${gid} node_modules/.\n`);
});

test('npm test installs neither the examples nor the packages of other tests, and the other scripts add them', () => {
  const { stepsOf, outdate } = freshClone();
  expect(stepsOf('test')).toEqual([`ci ${SERVICE} --include-workspace-root`]);
  expect(stepsOf('test')).toEqual([]);
  const withExamples = `${SERVICE} -w examples --include-workspace-root`;
  expect(stepsOf('up')[0]).toBe(`${ADD} ${withExamples}`);
  outdate();
  expect(stepsOf('test')).toEqual([`ci ${withExamples}`]);
  expect(stepsOf('check')[0]).toBe(ADD);
  expect(stepsOf('test')).toEqual([]);
});

test.each([
  ['the same packages', {}, false],
  ['a package for another platform', { 'node_modules/other': { version: '1.0.0', optional: true } }, false],
  ['another package', { 'node_modules/other': { version: '1.0.0' } }, true],
  ['another version', { 'node_modules/bullmq': { version: '2.0.0' } }, true],
  ['another release', { client: { version: '2.0.0' } }, true],
  ['a package less', { 'node_modules/bullmq': undefined }, true],
])('a newer lock file with %s', (_, changes, isInstalledAgain) => {
  const { dir, outdate } = freshClone();
  const packages = { client: { version: '1.0.0' }, 'node_modules/bullmq': { version: '1.0.0' } };
  mkdirSync(join(dir, 'node_modules'));
  writeFileSync(join(dir, 'node_modules/.package-lock.json'), JSON.stringify({ packages }));
  writeFileSync(join(dir, 'package-lock.json'), JSON.stringify({ packages: { ...packages, ...changes } }));
  outdate();
  expect(bootstrap(['--packages'], {}, {}, dir).status).toBe(0);
  expect(existsSync(join(dir, 'npm-ran'))).toBe(isInstalledAgain);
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

/** The packages that these files import, also through others, and that no package.json in these folders lists. */
function missingFor(pattern: string, folders: readonly string[]): string[] {
  const installed = folders.flatMap((folder) => {
    type Manifest = { name: string; dependencies?: object; devDependencies?: object };
    const { name, dependencies, devDependencies } = JSON.parse(read(`${folder}/package.json`)) as Manifest;
    return [name, ...Object.keys({ ...dependencies, ...devDependencies })];
  });
  const files = new Set(globSync(pattern, { cwd: ROOT, exclude: ['**/node_modules', '**/dist'] }));
  const missing: string[] = [];
  for (const file of files) {
    // Some tests have imports in their sample texts.
    if (!existsSync(join(ROOT, file))) continue;
    for (const [, path = ''] of read(file).matchAll(
      /(?:^import (?!type )[^;']*|^export [^;']* from |\bimport\()'([^']+)'/gm,
    )) {
      const name = /^((?:@[\w-]+\/)?\w[\w.-]*)(\/|$)/.exec(path)?.[1];
      if (/^\..*\.tsx?$/.test(path)) files.add(join(dirname(file), path));
      else if (name !== undefined && !installed.includes(name)) missing.push(`${file}: ${name}`);
    }
  }
  return missing;
}

test('the service, the stack and the examples import only packages of the short install', () => {
  const workspaces = ['client', 'console', 'examples', 'src'];
  // Only tests and "npm run picture" open a browser.
  expect(missingFor(`{stack,${workspaces.join()}}/**/*.{ts,tsx,mjs}`, workspaces)).toEqual([
    'stack/chromium.ts: playwright-core',
  ]);
});

// Whoever has all packages would not notice.
test('the tests of npm test import only packages that it installs', () => {
  expect(missingFor('test/{unit,integration,cluster}/**/*.ts', ['.', 'client', 'console', 'src'])).toEqual([]);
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
