// `npm run key`: its output and the file.
import { spawnSync } from 'node:child_process';
import { copyFileSync, readFileSync, readdirSync, renameSync, statSync, writeFileSync, chmodSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, describe, expect, test } from 'vitest';
import { runKeyCommand } from '../../../src/operator/keys/key-command.ts';
import { KeyUsageError } from '../../../src/operator/keys/key-errors.ts';
import { readKeyFile } from '../../../src/features/auth/key-file.ts';
import { keysFolder } from '../../../src/features/auth/key-path.ts';
import { Keyring, mayUse } from '../../../src/features/auth/keyring.ts';
import { FileError } from '../../../src/lib/json-file/json-file.ts';
import { ROOT } from '../../../stack/root.ts';
import { COMPILE_CACHE } from '../../support/compile-cache.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';

const NOW = new Date();
let dir = '';
let path = '';
beforeEach(() => {
  dir = temporaryFolder('keys');
  path = join(dir, 'keys.json');
});

const run = (...args: string[]): string => runKeyCommand([...args, '--file', path], NOW, { cwd: dir, env: {} }).text;

function create(...args: string[]): { key: string; id: string } {
  const [key = ''] = run('create', '--client', 'acme', ...args).split('\n', 1);
  return { key, id: key.slice(6, 18) };
}

test('a client cannot have the name of a webhook source', () => {
  writeFileSync(join(dir, 'sources.json'), '{"sources":{"acme":{}}}');
  expect(() => create()).toThrow('acme is a webhook source');
  expect(run('create', '--client', 'other')).toContain('client other');
});

test('a new key works, is listed without its secret, and disappears when revoked', () => {
  const { key, id } = create('--expires-days', '90');
  const keyring = new Keyring(readKeyFile(path));
  expect(keyring.callerOf(`Bearer ${key}`, NOW.getTime())).toMatchObject({ client: 'acme', keyId: id });
  expect(run('list')).toMatch(new RegExp(`^${id}  acme  items:write items:read-own  created .* expires `));
  expect(run('list')).not.toContain(key);
  expect(readFileSync(path, 'utf8')).not.toContain(key.slice(19));
  expect(run('revoke', id)).toContain('revoked');
  expect(run('list')).toBe('There are no keys.');
  expect(() => run('revoke', id)).toThrow(FileError);
});

const inDays = (days: number): string => new Date(NOW.getTime() + days * 86_400_000).toISOString();
const newest = () => readKeyFile(path).keys.at(-1);
const createAt = (time: Date, ...args: string[]) =>
  runKeyCommand(['create', '--client', 'acme', ...args, '--file', path], time, { cwd: dir, env: {} });

describe('a further key of a client', () => {
  const LIMITS = ['--space', 'shop', '--scopes', 'items:deliver', '--subscriptions', 'billing', '--expires-days', '30'];

  test('has all limits of the first, also if that has expired, and the command says so', () => {
    createAt(new Date(0), ...LIMITS);
    const first = newest();
    expect(run('create', '--client', 'acme')).toMatch(new RegExp(`only billing, .* those of the key ${first?.id}`));
    const limits = { space: 'shop', scopes: ['items:deliver'], subscriptions: ['billing'], expiresAt: inDays(30) };
    expect(newest()).toMatchObject(limits);
  });

  test('has the limits that are named, and the others of the first', () => {
    create(...LIMITS);
    create('--scopes', 'items:write', '--expires-days', '90');
    const limits = { space: 'shop', scopes: ['items:write'], subscriptions: ['billing'], expiresAt: inDays(90) };
    expect(newest()).toMatchObject(limits);
  });

  test('takes them from a key that is still valid', () => {
    create('--scopes', 'items:write');
    createAt(new Date(0), '--scopes', 'items:read,items:delete', '--expires-days', '1');
    create();
    expect(newest()).toMatchObject({ scopes: ['items:write'], expiresAt: null });
  });

  test.each([[['--no-inherit']], [['--space', 'other']]])('has the defaults with %j', (args) => {
    create(...LIMITS);
    create(...args);
    const { space, scopes, subscriptions, expiresAt } = newest()!;
    expect([space, scopes, subscriptions, expiresAt]).toEqual([
      args[1],
      ['items:write', 'items:read-own'],
      undefined,
      null,
    ]);
  });

  test('is refused if clients in several spaces have its name, until the space is named', () => {
    create();
    create(...LIMITS);
    expect(() => create()).toThrow(/acme and shop\/acme.*--space/);
    create('--space', 'shop');
    expect(newest()).toMatchObject({ space: 'shop', scopes: ['items:deliver'] });
  });
});

test.each([
  [[], /only what its client has saved/],
  [['--space', 'shop'], /only what its client has saved/],
  [['--subscriptions', 'billing'], /only what its client has saved.*\n.*needs the scope items:deliver/],
  [['--scopes', 'items:write,items:read'], /reads the items of all clients/],
])('the command says what a key with %j can read', (args, remark) => {
  expect(run('create', '--client', 'acme', ...args)).toMatch(remark);
});

test('a key works for exactly its days', () => {
  const { key } = create('--expires-days', '2');
  const keyring = new Keyring(readKeyFile(path));
  const worksAfter = (ms: number): boolean => keyring.callerOf(`Bearer ${key}`, NOW.getTime() + ms) !== null;
  expect([worksAfter(2 * 86_400_000 - 1), worksAfter(2 * 86_400_000)]).toEqual([true, false]);
});

test('the command says whether a key expires, and when', () => {
  expect(run('create', '--client', 'acme')).toContain('items:read-own, does not expire.');
  expect(run('list')).toMatch(/ never expires$/);
  const args = ['create', '--client', 'old', '--expires-days', '1', '--file', path];
  expect(runKeyCommand(args, new Date(0), { cwd: dir, env: {} }).text).toContain('expires at 1970-01-02T00:00:00.000Z');
});

test('a key can be limited to subscriptions', () => {
  const { key } = create('--scopes', 'items:deliver', '--subscriptions', 'billing, warehouse');
  const keyring = new Keyring(readKeyFile(path));
  const caller = keyring.callerOf(`Bearer ${key}`, NOW.getTime());
  if (caller === null) throw new Error('the key is invalid');
  expect(['billing', 'warehouse', 'shop'].map((name) => mayUse(caller, name))).toEqual([true, true, false]);
  expect(run('list')).toContain('items:deliver  only billing warehouse  created');
  for (const scopes of ['items:all', 'items:read,items:all'])
    expect(() => create('--scopes', scopes)).toThrow(KeyUsageError);
  expect(() => create('--subscriptions', 'Not a name')).toThrow(/subscriptions\.0: must be/);
  // The operator removes one of them in the file.
  writeFileSync(path, readFileSync(path, 'utf8').replace('"billing",', ''));
  keyring.replace(readKeyFile(path));
  expect(keyring.isStillValid(caller, NOW.getTime())).toBe(false);
});

test('a new file is readable for the user of the service, and an existing one keeps its mode', () => {
  create();
  expect(statSync(path).mode & 0o777).toBe(0o644);
  chmodSync(path, 0o640);
  create();
  expect(statSync(path).mode & 0o777).toBe(0o640);
  expect(readdirSync(dir)).toEqual(['keys.json']);
});

test('an invalid file is not changed', () => {
  writeFileSync(path, '{"version":1');
  expect(() => create()).toThrow(FileError);
  expect(readFileSync(path, 'utf8')).toBe('{"version":1');
  expect(readdirSync(dir)).toEqual(['keys.json']);
});

test('a folder that cannot be made is not taken for another edit', () => {
  writeFileSync(path, '');
  path = join(path, 'folder', 'keys.json');
  expect(() => create()).toThrow(`${path}: it cannot be written: ENOTDIR`);
});

test('nothing is changed during another edit', () => {
  create();
  const before = readFileSync(path, 'utf8');
  writeFileSync(`${path}.next`, '');
  expect(() => create()).toThrow(/another command is changing it/);
  expect(readFileSync(path, 'utf8')).toBe(before);
  expect(readdirSync(dir).toSorted()).toEqual(['keys.json', 'keys.json.next']);
});

test.each([
  [[]],
  [['create']],
  [['create', 'acme']],
  [['create', '--client', 'acme', '--expect-every', 'night']],
  [['create', '--client', 'acme', '--expires-days', '0']],
  [['create', '--client', 'acme', '--expires-days', '1.5']],
  [['revoke']],
  [['list', 'all']],
  [['show']],
  [['list', '--verbose']],
])('%j is rejected', (args) => {
  expect(() => run(...args)).toThrow(KeyUsageError);
});

const here = (args: string, env = {}) => runKeyCommand(args.split(' '), NOW, { cwd: dir, env });
const clientsIn = (file: string): string[] => readKeyFile(join(dir, file)).keys.map(({ client }) => client);

describe('without --file', () => {
  test.each([
    ['keys/api-keys.json', '', {}],
    ['keys/api-keys.json', 'KEYS_DIR=\n', {}],
    ['own/api-keys.json', 'PUBLIC_URL=https://a.example\nKEYS_DIR: own\n', {}],
    ['own#1/api-keys.json', 'INSTANCES\nA="b" KEYS_DIR=own#1\nC="\nKEYS_DIR: other"\n', {}],
    ['own keys/api-keys.json', '# KEYS_DIR=old\nexport KEYS_DIR="./own keys" # ours\n', {}],
    ['shell/api-keys.json', 'KEYS_DIR=file\n', { KEYS_DIR: 'shell' }],
    ['base/keys/api-keys.json', 'KEYS_DIR=${BASE}/keys\n', { BASE: 'base' }],
    ['base/api-keys.json', 'KEYS_DIR=$BASE\n', { BASE: 'base' }],
    ['keys/api-keys.json', 'KEYS_DIR=file\n', { KEYS_DIR: '' }],
    ['service.json', 'KEYS_DIR=file\n', { API_KEYS_FILE: 'service.json' }],
  ])('creates and names %s if .env is %j and the environment %j', (file, dotEnv, env) => {
    writeFileSync(join(dir, '.env'), dotEnv);
    expect(here('create --client acme', env).text).toContain(`Created ${join(dir, file)}.`);
    expect(here('create --client other', env).text).toContain(`Changed ${join(dir, file)}.`);
    expect(clientsIn(file)).toEqual(['acme', 'other']);
    expect(here('list', env).notes).toEqual([`Read ${join(dir, file)}.`]);
  });

  test('takes ~ for the home folder, but not ~name', () => {
    const folders = ['~/keys', '~keys'].map((KEYS_DIR) => keysFolder({ cwd: dir, env: { KEYS_DIR } }));
    expect(folders).toEqual([join(homedir(), 'keys'), join(dir, '~keys')]);
  });

  test.each([
    ['keys', {}, { KEYS_DIR: 'own' }, 'list'],
    ['own', { KEYS_DIR: 'own' }, { KEYS_DIR: 'own', API_KEYS_FILE: 'service.json' }, 'list'],
    ['set', { KEYS_DIR: 'set' }, { API_KEYS_FILE: 'set/api-keys.json' }, 'list --file own.json'],
  ])('says that the file in %s was not used', (folder, before, env, args) => {
    here('create --client acme', before);
    expect(here(args, env).notes[1]).toContain(`${join(dir, folder, 'api-keys.json')} was not used`);
  });

  test('does not guess a folder with an unknown variable', () => {
    writeFileSync(join(dir, '.env'), 'KEYS_DIR=${BASE:-/etc}/keys\n');
    expect(() => here('create --client acme')).toThrow('write the folder without variables');
    expect(here('create --client acme --file own.json').text).toContain('Created');
  });

  test('changes the file of compose although there is one in the directory, and says so', () => {
    const id = here('create --client acme').text.slice(6, 18);
    renameSync(join(dir, 'keys/api-keys.json'), join(dir, 'api-keys.json'));
    expect(() => here(`revoke ${id}`)).toThrow(/Nothing was changed\.\n.*add --file/);
    copyFileSync(join(dir, 'api-keys.json'), join(dir, 'keys/api-keys.json'));
    const { text, notes } = here(`revoke ${id}`);
    expect(text).toContain(`is revoked in ${join(dir, 'keys/api-keys.json')}`);
    expect(notes).toEqual([expect.stringContaining(`${join(dir, 'api-keys.json')} was not used`)]);
    expect([clientsIn('keys/api-keys.json'), clientsIn('api-keys.json')]).toEqual([[], ['acme']]);
  });
});

test('a key lasts from 1 to 36,500 days, and further arguments are rejected', () => {
  const { id } = create('--expires-days', '1');
  create('--expires-days', '36500');
  expect(() => create('--expires-days', '36501')).toThrow(KeyUsageError);
  for (const args of [
    ['revoke', id, id],
    ['create', id, '--client', 'new'],
    ['renew', '--client', 'new'],
  ]) {
    expect(() => run(...args), args.join(' ')).toThrow(KeyUsageError);
  }
});

test('comments that were added by hand stay when keys come and go', () => {
  const first = create();
  const commented = readFileSync(path, 'utf8')
    .replace('{', '{ // one\n"$schema": "x",')
    .replace(/\}\n {2}\]/, '} // two\n]');
  writeFileSync(path, commented);
  const [second, third] = [create(), create('--space', 'other')];
  const idsAfterRevoking = ({ id }: { id: string }): string[] => {
    run('revoke', id);
    return readKeyFile(path).keys.map((key) => key.id);
  };
  expect(idsAfterRevoking(third)).toEqual([first.id, second.id]);
  expect(idsAfterRevoking(first)).toEqual([second.id]);
  expect(idsAfterRevoking(second)).toEqual([]);
  create();
  expect(readFileSync(path, 'utf8')).toMatch(/\/\/ one\n"\$schema"[^]*\/\/ two/);
});

test('a key can be added to a list that ends with a comma', () => {
  const first = create();
  writeFileSync(path, readFileSync(path, 'utf8').replace(/\}\n {2}\]/, '}, // ours\n]'));
  const second = create();
  expect(readKeyFile(path).keys.map(({ id }) => id)).toEqual([first.id, second.id]);
});

test('a mistake in the file has its line', () => {
  writeFileSync(path, '{\n"version": 1,\n"keys": 2\n}');
  expect(() => create()).toThrow(`${path}:3: keys: must be a list in [ ]. Nothing was changed.`);
});

test('the list shows the space of a key, and that it has expired', () => {
  const args = ['create', '--client', 'old', '--space', 'shop', '--expires-days', '1', '--file', path];
  runKeyCommand(args, new Date(0), { cwd: dir, env: {} });
  expect(run('list')).toMatch(/ {2}shop\/old {2}.* expired 1970-01-02T00:00:00\.000Z$/);
});

test.each(['"$schema": "x",', '/* ours */', '// ours\n'])('%j alone stays in the file', (added) => {
  create();
  writeFileSync(
    path,
    readFileSync(path, 'utf8').replace('{', () => `{${added}`),
  );
  create();
  expect(readFileSync(path, 'utf8')).toContain(added);
});

test('a key is not called revoked if it stays in a second list', () => {
  const { id } = create();
  writeFileSync(path, readFileSync(path, 'utf8').replace('{', '{ // merged\n"keys": [],'));
  expect(() => run('revoke', id)).toThrow('has the field "keys" twice');
});

test('no key is created while the names of the sources cannot be read', () => {
  writeFileSync(join(dir, 'sources.json'), '{"sources":{"acme":');
  expect(() => create()).toThrow(/first correct .*sources\.json:1: /);
  expect(readdirSync(dir)).toEqual(['sources.json']);
});

test.each([
  [['list'], 0, /^There are no keys\.\n$/, /Read /],
  [['revoke', 'a'.repeat(12)], 1, /^$/, /there is no such file/],
  [['renew'], 2, /^$/, /expected create/],
  [['create', '--help'], 0, /--expires-days/, /^$/],
  [[], 2, /--expires-days/, /^$/],
])('the command %j ends with %i, and only its result is on standard output', (args, status, stdout, stderr) => {
  const options = { cwd: dir, env: COMPILE_CACHE, encoding: 'utf8' } as const;
  const ended = spawnSync(process.execPath, [join(ROOT, 'src/operator/keys/main.ts'), ...args], options);
  expect([ended.status, ended.stdout, ended.stderr]).toEqual([
    status,
    expect.stringMatching(stdout),
    expect.stringMatching(stderr),
  ]);
});
