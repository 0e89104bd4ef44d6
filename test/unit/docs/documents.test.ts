// What our documents say exists: links, settings, commands, tests and versions.
import { existsSync, globSync, readFileSync } from 'node:fs';
import { dirname, join, matchesGlob, normalize } from 'node:path';
import { expect, test } from 'vitest';
import { FORGETTING } from '../../../chaos/forgetting/names.ts';
import { SCENARIOS } from '../../../chaos/scenarios/all.ts';
import { SITE_SCENARIOS } from '../../../chaos/sites/site-scenarios.ts';

const ROOT = join(import.meta.dirname, '../../..');
const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8');
const exists = (path: string): boolean => existsSync(join(ROOT, path));
const PAGES = globSync(
  ['*.md', 'client/*.md', 'console/*.md', 'docs/**/*.md', 'ops/**/*.md', 'src/{,*/,features/*/}README.md'],
  { cwd: ROOT },
);

/** The text without its code, where brackets are not links. */
const textOf = (page: string): string =>
  read(page)
    .replaceAll(/^```[^]*?^ *```$/gm, '')
    .replaceAll(/`[^`\n]*`/g, (code) => code.replaceAll(/[[\]()]/g, ''));

/** The names under which GitHub shows the headings of a page. */
const anchorsOf = (page: string): string[] =>
  [...textOf(page).matchAll(/^#+ (.+)$/gm)].map(([, heading = '']) =>
    heading
      .toLowerCase()
      .replaceAll(/[^\p{L}\p{N}_ -]/gu, '')
      .replaceAll(' ', '-'),
  );

test('every link leads to an existing file and heading', () => {
  expect(PAGES).toEqual(expect.arrayContaining(['README.md', 'docs/runbook.md', 'docs/kubernetes.md']));
  const broken = PAGES.flatMap((page) =>
    [...textOf(page).matchAll(/\]\((?!https?:)([^)\s]+)\)/g)].flatMap(([, link = '']) => {
      const [path = '', anchor] = link.split('#');
      const target = path === '' ? page : normalize(join(dirname(page), path));
      const isRight =
        exists(target) && (anchor === undefined || !target.endsWith('.md') || anchorsOf(target).includes(anchor));
      return isRight ? [] : [`${page}: ${link}`];
    }),
  );
  expect(broken).toEqual([]);
});

test('every npm script in the README exists', () => {
  const { scripts } = JSON.parse(read('package.json')) as { scripts: object };
  const named = [...read('README.md').matchAll(/npm (?:run )?([a-z:]+)/g)].map(([, name]) => name);
  expect(named.length).toBeGreaterThan(1);
  for (const name of named) expect(['ci', 'install', ...Object.keys(scripts)]).toContain(name);
});

test('no command lets npm fetch a foreign package that has the name of one of ours', () => {
  const texts = [...PAGES, ...globSync('ops/prometheus/rules/*.yml', { cwd: ROOT })];
  expect(texts.filter((page) => /npx (items|item-integration)\b/.test(read(page)))).toEqual([]);
});

test('"npm run chaos -- --list" describes every scenario, and the tables of faults name only what exists', () => {
  const scenarios = [...SCENARIOS, ...SITE_SCENARIOS, FORGETTING];
  expect(scenarios.filter(({ what }) => what.trim() === '').map(({ name }) => name)).toEqual([]);
  const rows = read('docs/internals/testing.md').match(/^\| .*(?=\|$)/gm) ?? [];
  const named = rows.flatMap((row) => row.slice(row.lastIndexOf('|')).match(/[\w/*-]+(?=`)/g) ?? []);
  expect(named).toEqual(expect.arrayContaining(['master-kill', 'promoted-*', 'slow/three-machines']));
  const isKnown = (pattern: string): boolean =>
    scenarios.some(({ name }) => matchesGlob(name, pattern)) || exists(`test/${pattern}.test.ts`);
  expect(named.filter((pattern) => !isKnown(pattern))).toEqual([]);
});

const nameOf = (line: string) => line.split('=')[0];

test('the second set of the manual shares nothing that only one can have', () => {
  // With MONITORING=0, the services after this line are off.
  const [compose = ''] = read('docker-compose.yml').split('# --- monitoring');
  const taken = [...compose.matchAll(/\$\{(\w*PORT|DATA_NETWORK):-([^}]+)\}/g)].map(([, ...pair]) => pair.join('='));
  const [, text = ''] = /^cat >second\.env <<'END'\n([\s\S]*?)^END$/m.exec(read('docs/backup.md')) ?? [];
  const changed = text
    .trimEnd()
    .split('\n')
    .filter((line) => !taken.includes(line));
  expect(new Set(changed.map(nameOf))).toEqual(
    new Set(['COMPOSE_PROJECT_NAME', 'PUSH_WORKERS', 'MONITORING', ...taken.map(nameOf)]),
  );
});

// openapi.test.ts compares that of the OpenAPI document.
test('the packages, the image, the Helm chart and the CHANGELOG have the same version', () => {
  const packages = [
    'package.json',
    'client/package.json',
    'console/package.json',
    'src/package.json',
    'package-lock.json',
  ];
  const chart = read('ops/kubernetes/Chart.yaml').matchAll(/^(?:version|appVersion): (.+)$/gm);
  const versions = [
    ...packages.map((path) => (JSON.parse(read(path)) as { version: string }).version),
    /^LABEL org\.opencontainers\.image\.version=(.+)$/m.exec(read('Dockerfile'))?.[1],
    ...[...chart].map(([, version]) => version),
    // Above it, there may be changes without a version.
    /^## (?!Next$)(.+)$/m.exec(read('CHANGELOG.md'))?.[1],
  ];
  expect(new Set(versions)).toEqual(new Set([versions[0]]));
});

test('releases go by their numbers, and only the changelog names their commits', () => {
  const named = PAGES.flatMap((page) =>
    (read(page).match(/(?<!released\/)(e2ab88c|09824f2|b8304e4|8e63e04|c40ee03)/g) ?? []).map(
      (commit) => `${page}: ${commit}`,
    ),
  );
  expect(named).toEqual(['c40ee03', '8e63e04', 'b8304e4', '09824f2', 'e2ab88c'].map((one) => `CHANGELOG.md: ${one}`));
});
