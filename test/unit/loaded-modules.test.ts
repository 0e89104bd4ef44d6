// What the programs and the client load. The linter holds the directions of imports, see oxlint.config.ts.
import { globSync, readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { expect, test } from 'vitest';

const SRC = join(import.meta.dirname, '../../src');
const sources = Object.fromEntries(
  globSync('**/*.ts', { cwd: SRC }).map((path) => [path.replaceAll('\\', '/'), readFileSync(join(SRC, path), 'utf8')]),
);

/** The files of src and the packages that a program loads when it starts. */
function loadedBy(entry: string): string[] {
  const loaded = new Set([entry]);
  for (const path of loaded) {
    for (const [, name = ''] of (sources[path] ?? '').matchAll(/^(?:import|export) (?!type )[^;']*'([^']+)';/gm))
      loaded.add(name.startsWith('.') ? posix.join(posix.dirname(path), name) : name);
  }
  return [...loaded];
}

test.each(['keeper', 'archiver', 'push'])('%s loads no route of the API', (program) => {
  const loaded = loadedBy(`${program}/main.ts`);
  expect(loaded).toContain('http/routes/health/health-app.ts');
  expect(
    loaded.filter((name) =>
      /^http\/(?:app\.ts|routes\/(?:events|history|items|setup|subscriptions|webhooks)\/)/.test(name),
    ),
  ).toEqual([]);
});

test('the push workers load no Redis client', () => {
  expect(loadedBy('push/main.ts')).not.toContain('ioredis');
});

test('tests from outside do not import its code', () => {
  const chaos = join(import.meta.dirname, '../../chaos');
  const knowing = globSync('**/*.ts', { cwd: chaos }).filter((path) =>
    /from '[./]+\/src\//.test(readFileSync(join(chaos, path), 'utf8')),
  );
  // They are programs of the service: instances without a check or with a moved clock, and an archiver, its threads and an instance with faults.
  expect(knowing.toSorted()).toEqual([
    'controls/instance.ts',
    'forgetting/instance.ts',
    'system/archiver/main.ts',
    'system/holding-instance.ts',
    'system/watched-scaling.ts',
  ]);
});

/** What `items listen` shares with the push workers, and `items import` and `items setup` with the instances. */
const SHARED = [
  ...['connection', 'result'].map((name) => `../../src/push/${name}.ts`),
  ...['outgoing-request', 'pulled-items'].map((name) => `../../src/features/push-request/${name}.ts`),
  '../../src/http/server/request/zstd-frames.ts',
  ...['decode-text', 'json-syntax', 'secret-file'].map((name) => `../../src/lib/json-file/${name}.ts`),
];

test('what the command line shares with the service brings no package with it but those that read its files', () => {
  const reached = new Set(SHARED.map((name) => join(import.meta.dirname, name)));
  const packages: string[] = [];
  for (const path of reached) {
    for (const [, name = ''] of readFileSync(path, 'utf8').matchAll(/^import (?!type )[^']*'([^']+)'/gm)) {
      if (name.startsWith('.')) reached.add(join(path, '..', name));
      else if (!name.startsWith('node:')) packages.push(name);
    }
  }
  expect(reached.size).toBeGreaterThan(SHARED.length);
  expect(packages.toSorted()).toEqual(['@exodus/bytes/encoding-lite.js', 'jsonc-parser']);
});

test('the client imports nothing else of the service, and only its command line uses Node', () => {
  const client = join(import.meta.dirname, '../../client');
  const imports = globSync('**/*.ts', { cwd: client }).flatMap((path) =>
    [...readFileSync(join(client, path), 'utf8').matchAll(/from '([^']+)'/g)].map(([, name = '']) => ({ path, name })),
  );
  expect(imports.length).toBeGreaterThan(10);
  const ours = /^(\.\/[a-z-]+\.ts|eventsource-parser|csv-stringify\/browser\/esm\/sync)$/;
  const oursOrNode =
    /^(\.\.?\/[a-z/-]+\.ts|node:.*|@exodus\/bytes\/.*|@zip\.js\/.*|csv-parse(\/sync)?|fzstd|iconv-lite|numfmt|saxen)$/;
  const foreign = imports.filter(({ path, name }) => !(path.startsWith('cli') ? oursOrNode : ours).test(name));
  expect(foreign.filter(({ path, name }) => !(path.startsWith('cli') && SHARED.includes(name)))).toEqual([]);
});
