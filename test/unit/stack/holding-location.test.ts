// The holding location of `npm run up`.
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect, test } from 'vitest';
import { settingsFor, upFiles } from '../../../stack/up-files.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';

const locationIn = (dir: string, settings = {}): string | undefined =>
  settingsFor(upFiles(dir, dir, join(dir, 'api-keys.json'), settings))['HOLD_URL'];

test('a new folder gets an empty label, and a later start keeps what is in it', () => {
  const dir = temporaryFolder('up');
  const label = join(dir, 'holding/holding.json');
  expect(locationIn(dir)).toBe(join(dir, 'holding'));
  expect(readFileSync(label, 'utf8')).toBe('');
  writeFileSync(label, '{"owner":"a"}');
  locationIn(dir);
  expect(readFileSync(label, 'utf8')).toBe('{"owner":"a"}');
});

test('an existing folder gets no label, because it can be a volume that is not mounted', () => {
  const dir = temporaryFolder('up');
  mkdirSync(join(dir, 'holding'));
  locationIn(dir);
  expect(readdirSync(join(dir, 'holding'))).toEqual([]);
});

test('a folder of the user gets its whole path and is not created, and a bucket stays as it is', () => {
  const dir = temporaryFolder('up');
  expect(locationIn(dir, { HOLD_URL: 'my-held' })).toBe(resolve('my-held'));
  expect(locationIn(dir, { HOLD_URL: 's3://bucket/held' })).toBe('s3://bucket/held');
  expect([existsSync('my-held'), existsSync(join(dir, 'holding'))]).toEqual([false, false]);
});
