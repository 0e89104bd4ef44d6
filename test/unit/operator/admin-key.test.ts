// ADMIN_API_KEY of the standalone image.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runKeyCommand } from '../../../src/operator/keys/key-command.ts';
import { ALL_SCOPES, hashOfKey, readKeyFile } from '../../../src/features/auth/key-file.ts';
import { runStep } from '../../../src/operator/steps.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';

const keyOf = (letter: string): string => `items_${letter.repeat(12)}_${letter.repeat(43)}`;

function openKeys() {
  const cwd = temporaryFolder('admin-key');
  const path = join(cwd, 'keys/api-keys.json');
  return {
    path,
    start: (ADMIN_API_KEY: string) =>
      runStep(['take-admin-key', path], { env: { ADMIN_API_KEY }, readFile: () => '', say: () => {} }),
    command: (...args: string[]) => runKeyCommand(args, new Date(), { cwd, env: {} }),
    keys: () => readKeyFile(path).keys,
  };
}

test('a new value replaces the keys of the client admin, and no others', async () => {
  const { start, command, keys } = openKeys();
  await start(keyOf('a'));
  command('create', '--client', 'shop');
  command('create', '--client', 'admin', '--space', 'tenant');
  await start(keyOf('b'));
  expect(keys()).toMatchObject([
    { client: 'shop' },
    { client: 'admin', space: 'tenant' },
    { client: 'admin', sha256: hashOfKey(keyOf('b')).toString('hex'), scopes: ALL_SCOPES },
  ]);
});

test('a revoked value does not come back at the next start', async () => {
  const { start, command, keys } = openKeys();
  await start(keyOf('a'));
  command('revoke', 'a'.repeat(12));
  await start(keyOf('a'));
  expect(keys()).toEqual([]);
});

test('a password is refused with the command that makes a key, and is not repeated', async () => {
  const { start, path } = openKeys();
  await expect(start('hunter2')).rejects.toThrow(/^(?!.*hunter2).*openssl rand/);
  expect(existsSync(path)).toBe(false);
});
