// What the last release offered still exists, unless the changelog says that it is gone.
import { spawnSync } from 'node:child_process';
import { existsSync, globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { settingsSchema } from '../../src/app/settings.ts';
import { LAST_RELEASE } from '../support/released/archive.ts';
import { unexplained } from '../support/released/changes.ts';
import { contractIn } from '../support/released/contract.ts';
import { keepInterfacesOf } from '../support/released/interfaces.ts';
import { type Flags, readLists, type ReleaseLists } from '../support/released/lists.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const ROOT = join(import.meta.dirname, '../..');
const read = (path: string): unknown => JSON.parse(readFileSync(join(ROOT, path), 'utf8'));
const before = read(`test/released/${LAST_RELEASE}/lists.json`) as ReleaseLists & { readonly flags: Flags };

const contractOf = (path: string) => contractIn(read(path) as Record<string, unknown>);
const now = await readLists(ROOT);
const contractNow = contractOf('docs/openapi.json');
const missing = (all: readonly string[], today: readonly string[]): string[] => {
  const known = new Set(today);
  return unexplained(all.filter((one) => !known.has(one)));
};
/** Redis gets its patches. Another minor version would change which data it opens. */
const withoutPatch = (one: string): string => one.replace(/(?<=^REDIS_IMAGE=redis:\d+\.\d+)\.\d+$/, '');

test('settings have the same defaults and accept the same values', () => {
  const wrong = Object.entries(before.settings).flatMap(([name, [byDefault = '', ...limits]]) => {
    const schema = settingsSchema.shape[name as keyof typeof settingsSchema.shape];
    if (schema === undefined) return [`${name} is unknown`];
    const isSame = now.settings[name]?.[0] === byDefault;
    const refused = limits.filter((value) => !schema.safeParse(value).success);
    return [...(isSame ? [] : [`${name} is no longer ${byDefault}`]), ...refused.map((value) => `${name}=${value}`)];
  });
  expect(unexplained(wrong)).toEqual([]);
});

test('scripts and compose files are where they were', () => {
  expect(unexplained(before.files.filter((path) => !existsSync(join(ROOT, path))))).toEqual([]);
});

test('alerts and recorded series have the same names', () => {
  expect(missing(before.rules, now.rules)).toEqual([]);
});

test('the compose project has the same services, volumes, networks, profiles and variables', () => {
  // With an empty default, the service decides.
  const names = now.compose.map(withoutPatch).flatMap((one) => [one, one.replace(/=$/, '')]);
  const gone = missing(before.compose.map(withoutPatch), names);
  expect(gone.filter((one) => !names.includes(one.split('=')[0] ?? ''))).toEqual([]);
});

test('requests and responses have the same fields', () => {
  const contract = contractOf(`test/released/${LAST_RELEASE}/openapi.json`);
  expect(contract.length).toBeGreaterThan(3_000);
  expect(missing(contract, contractNow)).toEqual([]);
});

test.each(Object.entries(before.flags).filter(([, options]) => options.length > 0))(
  '%s takes the same options',
  (command, options) => {
    const args = options.flatMap((option) => (option.includes(' ') ? [option.split(' ')[0] ?? '', '1'] : option));
    const { scripts } = read('package.json') as { scripts: Record<string, string> };
    const [, script = '', name = ''] = /^(npm run|items) (\w+)$/.exec(command) ?? [];
    const program =
      script === 'items' ? ['client/cli/main.ts', name] : [/node (\S+)/.exec(scripts[name] ?? '')?.[1] ?? ''];
    const { output } = spawnSync(process.execPath, [...program, ...args], { cwd: ROOT, encoding: 'utf8' });
    expect(output.join('')).not.toMatch(/Unknown option|does not take an argument|argument missing|Cannot find module/);
  },
);

test('a new release replaces the client, lists and responses of the former one, whose data stays', () => {
  const folder = temporaryFolder('released');
  const data = ['data.tgz', 'keys/api-keys.json', 'ledger.json.gz'];
  const all = [...data, 'client.tgz', 'lists.json', 'openapi.json', 'responses.json'];
  for (const release of ['former', 'new']) {
    mkdirSync(join(folder, release, 'keys'), { recursive: true });
    for (const file of all) writeFileSync(join(folder, release, file), '');
  }
  keepInterfacesOf('new', folder);
  const filesOf = (release: string) => globSync('**/*.*', { cwd: join(folder, release) }).toSorted();
  expect([filesOf('former'), filesOf('new')]).toEqual([data, all.toSorted()]);
});
