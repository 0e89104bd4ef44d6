// install-setup-key.sh: Compose makes the key for stored secrets, and loses it in no step of a change.
import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { addSetupKey, setupKeysIn } from '../../src/features/auth/setup-key.ts';
import { ROOT } from '../../stack/root.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const keysAt = (path: string) => setupKeysIn(readFileSync(path, 'utf8'));

function machine() {
  const dir = temporaryFolder('setup-key');
  for (const role of ['service', 'push', 'operator']) mkdirSync(join(dir, role));
  const [own, installed] = [join(dir, 'setup.key'), join(dir, 'service/setup.key')];
  /** Returns the keys that instances and push workers have. */
  function up(env = {}) {
    const args = [join(ROOT, 'ops/compose/install-setup-key.sh'), own, dir];
    const { status, stderr } = spawnSync('sh', args, { env: { PATH: process.env['PATH'], ...env }, encoding: 'utf8' });
    if (status !== 0) throw new Error(stderr);
    expect(keysAt(join(dir, 'push/setup.key'))).toEqual(keysAt(installed));
    return keysAt(installed);
  }
  return { own, installed, up };
}

test('it makes a key once, and the steps of the manual replace it', () => {
  const { own, installed, up } = machine();
  const made = up();
  expect([made.length, up()]).toEqual([1, made]);
  expect(machine().up()).not.toEqual(made);
  writeFileSync(own, readFileSync(installed));
  addSetupKey(own);
  const added = keysAt(own).slice(1);
  expect(up()).toEqual([...made, ...added]);
  writeFileSync(own, readFileSync(own, 'utf8').replace(/^.*\n/, ''));
  expect(up()).toEqual(added);
  rmSync(own);
  expect(up()).toEqual(added);
});

test('a file without the key that it has made locks nothing, and a damaged file is refused', () => {
  const { own, up } = machine();
  const made = up();
  addSetupKey(own);
  for (const keys of [up(), up()]) expect(keys).toEqual([...made, ...keysAt(own)]);
  for (const text of ['', 'too short\n']) {
    writeFileSync(own, text);
    expect(up).toThrow('must contain keys of 32 random bytes');
  }
});

test('machines with the same seed get the same key, and keep it with a new seed', () => {
  const env = { PASSWORD_SEED: join(temporaryFolder('seed'), 'password-seed') };
  writeFileSync(env.PASSWORD_SEED, 'the first');
  const [one, other] = [machine(), machine()];
  const keys = one.up(env);
  expect(other.up(env)).toEqual(keys);
  writeFileSync(env.PASSWORD_SEED, 'the second');
  expect(one.up(env)).toEqual(keys);
});

test('a standby makes no key of its own', () => {
  expect(() => machine().up({ STANDBY_OF: 's3://first/archive' })).toThrow('needs the setup.key of the other site');
});
