// The file of keys for stored secrets, and its command.
import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runKeyCommand } from '../../../src/operator/keys/key-command.ts';
import { setupKeysIn } from '../../../src/features/auth/setup-key.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';

test('the command creates a private file, adds a key at its end, and shows none', () => {
  const cwd = temporaryFolder('setup-key');
  const path = join(cwd, 'keys', 'setup.key');
  const run = (): string => runKeyCommand(['setup'], new Date(), { cwd, env: {} }).text;
  const said = run();
  const first = readFileSync(path, 'utf8').trim();
  expect(said).toContain(`Created ${path}`);
  expect(said).not.toContain(first);
  expect(statSync(path).mode & 0o777).toBe(0o600);
  writeFileSync(path, first);
  expect(run()).toContain('Added a key');
  const keys = setupKeysIn(readFileSync(path, 'utf8')).map((key) => key.toString('base64'));
  expect(keys).toEqual([first, expect.not.stringContaining(first)]);

  writeFileSync(path, 'something else\n');
  expect(run).toThrow('Nothing was changed');
  expect(readFileSync(path, 'utf8')).toBe('something else\n');
});

test('a key is 32 bytes in base64 or hex', () => {
  const key = Buffer.alloc(32, 251);
  expect(setupKeysIn(`# old\r\n${key.toString('hex')}\r\n${key.toString('base64')} # new\r\n`)).toEqual([key, key]);
  for (const text of ['', 'password', key.subarray(1).toString('base64')])
    expect(() => setupKeysIn(text), text).toThrow('32 random bytes');
});
