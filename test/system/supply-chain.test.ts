// The supply chain: exact versions of actions, images and packages, and no install scripts.
import { execFileSync } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { NODE_IMAGE } from '../../stack/node-image.ts';
import { runWith } from '../support/fake-programs.ts';
import { NEWEST_8_6, REDIS_IMAGE } from '../support/redis-versions.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const ROOT = join(import.meta.dirname, '../..');
const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8');
const WORKFLOWS = globSync('.github/workflows/*.{yml,yaml}', { cwd: ROOT });
const COMPOSE = globSync('docker-compose*.yml', { cwd: ROOT });

/** All values of a key in these files, each with its file. */
const valuesOf = (files: readonly string[], key: RegExp): string[] =>
  files.flatMap((file) => [...read(file).matchAll(key)].map(([, value = '']) => `${file}: ${value}`));

const EXACT_IMAGE = /: [a-z0-9./_-]+:v?\d+\.\d+\.\d+(-[a-z0-9.]+)?$/;

test('every action is pinned to a commit, with its version in a comment', () => {
  const uses = valuesOf([...WORKFLOWS, '.github/actions/node/action.yml'], /^ *(?:- )?uses: (?!\.\/)(.+)$/gm);
  expect(uses.length).toBeGreaterThan(6);
  expect(uses.filter((line) => !/: [\w./-]+@[0-9a-f]{40} # v\d+\.\d+\.\d+$/.test(line))).toEqual([]);
});

test('workflows can only read, except the one that publishes', () => {
  for (const file of WORKFLOWS) expect(read(file), file).toMatch(/^permissions:\n {2}contents: read\n\n/m);
  const rights = valuesOf(WORKFLOWS, /^ +([a-z-]+: (?:write|admin))/gm);
  expect(rights).toEqual(
    ['packages', 'contents', 'id-token'].map((what) => `.github/workflows/image.yml: ${what}: write`),
  );
  expect(valuesOf(WORKFLOWS, /(pull_request_target|workflow_run)/g)).toEqual([]);
});

test('whatever publishes waits for all tests, and those run the Redis images that we ship', () => {
  type Job = { needs?: string[]; uses?: string; permissions?: object };
  const { jobs } = parse(read('.github/workflows/image.yml')) as { jobs: Record<string, Job> };
  const publishing = Object.values(jobs).filter(({ permissions }) => permissions !== undefined);
  const tests = ['./.github/workflows/ci.yml', './.github/workflows/nightly.yml'];
  expect(publishing.map(({ needs }) => needs?.flatMap((name) => jobs[name]?.uses ?? []))).toEqual([tests, tests]);
  for (const image of [REDIS_IMAGE, NEWEST_8_6])
    expect(read('.github/workflows/nightly.yml')).toContain(`image: '${image}'`);
});

test('a release first pulls every image of Compose, the chart and the Dockerfile, and stops if one is missing', () => {
  type Job = { needs?: string[]; steps?: { run?: string }[] };
  const { jobs } = parse(read('.github/workflows/image.yml')) as { jobs: Record<string, Job> };
  expect([jobs['ci']?.needs, jobs['nightly']?.needs]).toEqual([['pull'], ['pull']]);
  const script = `cd "$ROOT" && ${jobs['pull']?.steps?.at(-1)?.run}`;
  const docker = 'echo "$5"; [ "$5" != "$MISSING" ]';
  const pull = (MISSING: string) =>
    runWith({ docker }, temporaryFolder('pull'), ['sh', '-c', script], { ROOT, MISSING, PLATFORM: 'linux/arm64' });

  const files = [...COMPOSE, 'ops/kubernetes/values.yaml'];
  const named = files.flatMap((file) => read(file).match(/\b[a-z][\w./-]+:v?\d+\.\d+\.\d+(?![\d.])[\w.-]*/g) ?? []);
  const { status, stdout } = pull('');
  expect(new Set(stdout.trim().split('\n'))).toEqual(new Set([NODE_IMAGE, ...named]));
  expect(status).toBe(0);
  expect(pull(REDIS_IMAGE).status).not.toBe(0);
});

test('every image has an exact version, the same wherever it is named', () => {
  const images = [
    ...valuesOf(COMPOSE, /^ *image: (?!\$\{IMAGE:-\}$|\*)(?:&\S+ \$\{\w+:-)?([^\s}]+)/gm),
    // It also needs the images of 8.6, for data of that version.
    ...valuesOf(['.ci/run'], /(?<=^images=\([^)]*\s)(?!redis:8\.6\.)([^\s)]+)/gm),
  ];
  expect(images.length).toBeGreaterThan(8);
  expect(images.filter((line) => !EXACT_IMAGE.test(line))).toEqual([]);
  const versions = Map.groupBy(
    new Set(images.map((line) => line.slice(line.indexOf(': ') + 2))),
    (image) => image.split(':')[0],
  );
  expect([...versions.values()].filter((list) => list.length > 1)).toEqual([]);
});

test('one line names the version of Node', () => {
  expect(read('Dockerfile')).toMatch(/^ARG NODE_VERSION=\d+\.\d+\.\d+$/m);
  expect(read('Dockerfile').match(/^FROM (?!.*node:\$\{NODE_VERSION\}-slim).*/gm)).toBeNull();
  expect(valuesOf([...COMPOSE, ...WORKFLOWS, '.ci/run'], /\b(node(?:-version)?: ?\d.*)/g)).toEqual([]);
});

test('the chart and the manual name the Redis images that are tested', () => {
  const files = ['ops/kubernetes/values.yaml', 'docs/operations.md', 'docs/backup.md', 'SECURITY.md'];
  const named = files.flatMap((file) => read(file).match(/redis:8\.\d+\.\d+/g) ?? []);
  expect(new Set(named)).toEqual(new Set([REDIS_IMAGE, NEWEST_8_6]));
});

const FOLDERS_WITH_PACKAGES = ['.', ...(JSON.parse(read('package.json')) as { workspaces: string[] }).workspaces];

function packagesOf(folder: string): [string, string][] {
  const manifest = JSON.parse(read(`${folder}/package.json`)) as Record<string, Record<string, string>>;
  return Object.entries({ ...manifest['dependencies'], ...manifest['devDependencies'] });
}

test('each package has one exact version, and install scripts do not run in the image', () => {
  const versions = FOLDERS_WITH_PACKAGES.flatMap(packagesOf);
  expect(versions.length).toBeGreaterThan(40);
  expect(versions.filter(([, version]) => !/^\d+\.\d+\.\d+(-[a-z0-9.]+)?$/.test(version))).toEqual([]);
  const last = new Map(versions);
  expect(versions.filter(([name, version]) => last.get(name) !== version)).toEqual([]);
  const installs = [...read('Dockerfile').matchAll(/^RUN (.*\b(?:npm|yarn|pnpm|npx|corepack)\b.*)$/gm)].map(
    ([, line]) => line,
  );
  expect(installs).toEqual([
    expect.stringMatching(/^npm ci --workspace src --omit=dev --ignore-scripts /),
    expect.stringMatching(/^npm ci --workspace console --ignore-scripts /),
    expect.stringMatching(/^npm ci --workspace client --ignore-scripts /),
  ]);
  const { packages } = JSON.parse(read('package-lock.json')) as {
    packages: Record<
      string,
      { dev?: boolean; link?: boolean; optional?: boolean; hasInstallScript?: boolean; integrity?: string }
    >;
  };
  const production = Object.entries(packages).filter(
    // The others are our own workspaces.
    ([path, { dev, link }]) => path.startsWith('node_modules/') && dev !== true && link !== true,
  );
  expect(production.length).toBeGreaterThan(50);
  expect(
    production.filter(([, { integrity }]) => integrity?.startsWith('sha512-') !== true).map(([path]) => path),
  ).toEqual([]);
  // The Dockerfile installs them once for all platforms.
  expect(production.filter(([, entry]) => 'cpu' in entry)).toEqual([]);
  // It only reports installations to its author.
  const scripts = production.filter(([, { hasInstallScript }]) => hasInstallScript === true).map(([path]) => path);
  expect(scripts).toEqual(['node_modules/@scarf/scarf']);
});

const purlOf = ([name, version]: [string, string]): string => `pkg:npm/${name.replace('@', '%40')}@${version}`;

test('npm run sbom lists every package that runs in production, and no other', () => {
  const { scripts } = JSON.parse(read('package.json')) as { scripts: { sbom: string } };
  const text = execFileSync('sh', ['-c', scripts.sbom], {
    cwd: ROOT,
    stdio: ['ignore', 'pipe', 'ignore'],
    maxBuffer: 1e8,
  });
  const bom = JSON.parse(String(text)) as { bomFormat: string; components: { purl: string }[] };
  expect(bom.bomFormat).toBe('CycloneDX');
  const purls = bom.components.map(({ purl }) => purl);
  const { dependencies } = JSON.parse(read('src/package.json')) as { dependencies: Record<string, string> };
  expect(purls).toEqual(expect.arrayContaining(Object.entries(dependencies).map(purlOf)));
  // Fastify needs ajv, and pino safe-stable-stringify.
  const ofTests = ['.', 'bench', 'test/system']
    .flatMap(packagesOf)
    .filter(([name]) => !/^(ajv|safe-stable-stringify)/.test(name) && !(name in dependencies));
  expect(ofTests.map(purlOf).filter((purl) => purls.includes(purl))).toEqual([]);
  expect(purls.filter((purl) => purl.startsWith('pkg:npm/item-integration'))).toEqual([]);
});

/** The result of the script for an output of npm, whose exit code is 1 in all cases but the first. */
const run = (answer: unknown, env: Record<string, string> = {}) => {
  const text = typeof answer === 'string' ? answer : JSON.stringify(answer);
  const npm = `cat <<'END'\n${text}\nEND\nexit 1`;
  return runWith({ npm }, temporaryFolder('audit'), [process.execPath, join(ROOT, '.ci/audit.ts')], env);
};
const found = (severity: string) => ({ auditReportVersion: 2, vulnerabilities: { bad: { severity, range: '<2' } } });

describe('npm run audit', () => {
  test('passes without vulnerabilities, or with harmless ones', () => {
    expect(run({ auditReportVersion: 2, vulnerabilities: {} })).toMatchObject({
      status: 0,
      stdout: expect.stringContaining('0 known') as string,
    });
    expect(run(found('low')).status).toBe(0);
  });

  test.each(['moderate', 'high', 'critical'])('fails on a vulnerability that is %s, and names it', (severity) => {
    expect(run(found(severity))).toMatchObject({
      status: 1,
      stdout: expect.stringContaining(`${severity}: bad <2`) as string,
    });
  });

  test.each([
    ['refuses', { message: '405 Method Not Allowed', error: { summary: '' } }],
    ['is not there', { error: { summary: 'getaddrinfo ENOTFOUND' } }],
    ['answers nonsense', '<html>'],
  ])('warns when the registry %s, and fails only with REQUIRE_AUDIT=1', (_, answer) => {
    expect(run(answer)).toMatchObject({ status: 0, stdout: expect.stringContaining('NOT done: ') as string });
    expect(run(answer, { REQUIRE_AUDIT: '1' }).status).toBe(1);
  });
});
