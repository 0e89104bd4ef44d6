// What `up --container` decides. test/slow/standalone.test.ts runs the image.
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { containerOf } from '../../../stack/container.ts';
import { containerFiles, EXAMPLES } from '../../../stack/up-files.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';

test.each([
  [{ AUTH: 'off' }, 'never runs without API keys'],
  [{ STATUS_PORT: '8080' }, 'STATUS_PORT and PORT are the same'],
  [{ STATUS_PORT: 'tcp://10.0.0.1:80' }, 'STATUS_PORT must be a whole number'],
])('it refuses %j', (given, reason) => {
  expect(() => containerOf(8080, '/data/keys/api-keys.json', given)).toThrow(reason);
});

function volumeWith(files: Readonly<Record<string, object>>) {
  const dir = temporaryFolder('volume');
  const folder = join(dir, 'keys');
  mkdirSync(folder);
  for (const [name, value] of Object.entries(files)) writeFileSync(join(dir, name), JSON.stringify(value));
  const keys = join(folder, 'api-keys.json');
  return { dir, folder, start: (given = {}) => containerFiles(dir, folder, keys, { API_KEYS_FILE: keys, ...given }) };
}

test('the service watches the files in keys before they exist, so a new one needs no restart', () => {
  const { folder, start } = volumeWith({});
  const paths = { sources: join(folder, 'sources.json'), subscriptions: join(folder, 'subscriptions.json') };
  expect(start()).toMatchObject({ paths, notWritten: [], findings: [] });
  expect(start({ SOURCES_FILE: join(folder, 'other') }).paths.sources).toBe(join(folder, 'other'));
});

test('of the files that 1.1.0 has beside the data, one with entries stays in use, and an empty one is not lost', () => {
  const { dir, folder, start } = volumeWith({
    'sources.json': { sources: { shop: { verify: 'none' } } },
    'subscriptions.json': { subscriptions: { demo: EXAMPLES.subscriptions } },
  });
  const paths = { sources: join(dir, 'sources.json'), subscriptions: join(folder, 'subscriptions.json') };
  expect(start()).toMatchObject({ paths, sources: [{ name: 'shop' }], subscriptions: [] });
  expect(existsSync(paths.subscriptions)).toBe(true);
});

test('a typo that stops the start comes with commands that need no running container', () => {
  const { folder, start } = volumeWith({
    'subscriptions.json': { subscriptions: {} },
    'keys/subscriptions.json': { subscriptions: { a: { form: 'now' } } },
  });
  expect(start).toThrow(/form[^]*Nothing was started/);
  expect(start).toThrow(`docker cp NAME:${folder}/subscriptions.json .`);
});
