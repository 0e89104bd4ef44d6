// The check of .env that every "docker compose up" begins with.
import { spawnSync } from 'node:child_process';
import { copyFileSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { temporaryFolder } from '../support/temporary-folder.ts';

const ROOT = join(import.meta.dirname, '../..');
const dir = temporaryFolder('check-settings');
beforeAll(() => {
  mkdirSync(join(dir, 'ops/compose'), { recursive: true });
  const others = ['hosts-1', 'shards-1', 'shards-1-managed', 'shards-1-small', 'shards-3'].map(
    (name) => `ops/compose/${name}.yml`,
  );
  for (const file of ['docker-compose.yml', ...others]) copyFileSync(join(ROOT, file), join(dir, file));
  writeFileSync(join(dir, 'docker-compose.override.yml'), 'services:\n  own:\n    profiles:\n      - mine\n');
});

/** `given` is what the compose files pass on. */
function check(env: string, given: NodeJS.ProcessEnv = {}): string {
  writeFileSync(join(dir, '.env'), `${env}\n`);
  const { status, stderr } = spawnSync('sh', [join(ROOT, 'ops/compose/check-settings.sh'), dir], {
    encoding: 'utf8',
    env: { PATH: process.env['PATH'], ...given },
  });
  expect(status).toBe(stderr === '' ? 0 : 1);
  return stderr;
}

test.each([
  'INSTANCES=3',
  'COMPOSE_PROFILES=',
  'COMPOSE_PROFILES=push,replica',
  'COMPOSE_PROFILES="push, replica" # both',
  'COMPOSE_PROFILES=mine',
  'COMPOSE_PROFILES=*',
  'INSTANCES: 3\nCOMPOSE_PROFILES: push # note: both',
  '\ufeffCOMPOSE_PROFILES=push\r\nINSTANCES=3\r',
  'INSTANCES',
  'export\tINSTANCES\u00a0= 3',
  'DURABILITY="line 1\nno_setting=\\"\nnor: this" INSTANCES=\'3\' # note=1',
  "DURABILITY=it's\nINSTANCES=3",
])('%s is accepted', (env) => {
  expect(check(env)).toBe('');
});

test.each([
  ['INSTANCE=3', 'INSTANCE '],
  ['COMPOSE_PROFILES=replicas', '"replicas"'],
  ['COMPOSE_PROFILES=push,replcia', '"replcia"'],
  ['\ufeffINSTANCE=3\r', 'INSTANCE '],
  ['INSTANCE: 3', 'INSTANCE '],
  ['export COMPOSE_PROFILES : replicas', '"replicas"'],
  ['INSTANCE', 'INSTANCE '],
  ['\u00a0INSTANCE=3', 'INSTANCE '],
  ['REDIS-MAXMEMORY=1gb', 'REDIS-MAXMEMORY '],
  ['REDIS.MAXMEMORY: 1gb', 'REDIS.MAXMEMORY '],
  ['COMPOSE-PROFILES=replica', 'COMPOSE-PROFILES '],
  ['INSTANCES[0]=3', 'INSTANCES[0] '],
  ['3INSTANCES=3', '3INSTANCES '],
  ['INSTÄNCES=3', 'INSTÄNCES '],
  ['DURABILITY="disk" INSTANCE=3', 'INSTANCE '],
  ["DURABILITY='a\n\\\\'\nINSTANCE=3", 'INSTANCE '],
  ['COMPOSE_PROFILES="replica,\nreplcia"', '"replcia"'],
  ['COMPOSE_PROFILES=replica#1', '"replica#1"'],
  ['HOST_1=10.0.0.1', 'HOST_1 '],
])('%s is rejected with its mistake', (env, named) => {
  expect(check(env)).toContain(named);
});

test('a key file that no instance reads is rejected while there is no other', () => {
  const [unread, keys] = [join(dir, 'api-keys.json'), join(dir, 'keys')];
  onTestFinished(() => [unread, keys].forEach((path) => rmSync(path, { recursive: true, force: true })));
  writeFileSync(unread, '{}');
  expect(check('')).toContain('move it into keys/');
  mkdirSync(keys);
  copyFileSync(unread, join(keys, 'api-keys.json'));
  expect(check('')).toBe('');
});

test('a site needs buckets that the other one can reach', () => {
  const first = { SITE: 'a', HOLD_URL: 's3://held' };
  expect([check('SITE=a', first), check('', { ...first, STANDBY_OF: 'https://host/first' })]).toEqual(['', '']);
  for (const mistake of [{ HOLD_URL: '' }, { STANDBY_OF: '/archive' }])
    expect(check('', { ...first, ...mistake })).toContain('SITE needs a bucket');
});

test('another number of shards than at the first start is rejected', () => {
  const SHARDS_FILE = join(dir, 'shards');
  expect(check('', { SHARDS: '1', SHARDS_FILE })).toBe('');
  expect(check('SHARDS_BEFORE=1', { SHARDS: '3', SHARDS_BEFORE: '1', SHARDS_FILE })).toBe('');
  expect(check('', { SHARDS: '3', SHARDS_FILE })).toContain(
    'SHARDS in .env is 3, but the items of this project are in 1',
  );
  expect(check('', { SHARDS: '1', SHARDS_FILE })).toBe('');
});

test('the small deployment grows only on request, and only into a Sentinel deployment, and no Sentinel deployment starts as the small one', () => {
  const files = { SHARDS_FILE: join(dir, 'shards-of-small'), SMALL_MARK: join(dir, 'mark') };
  const small = { ...files, SHARDS: 'small', SMALL: '1' };
  const grown = { ...files, SHARDS: '1', GROW: '1' };
  expect(check('SMALL=1\nREDIS_MAXMEMORY=256mb', small)).toBe('');
  expect(check('', { ...small, SMALL: '0' })).toContain('set it to 1, or remove the line');
  expect(check('', { ...grown, SMALL: '1' })).toContain('has no effect');
  for (const other of [{ SHARDS: '3' }, { SHARDS: 'managed', ARCHIVE: 'none' }])
    expect(check('', { ...grown, ...other })).toContain('are in the small deployment');
  expect(check('', { ...grown, GROW: '', PROFILES: 'push' })).toContain('SMALL=1 is missing');
  expect(check('', grown)).toBe('');
  expect(check('', small)).toContain('are not in the small deployment');
  // Its Redis has not started as a node of the Sentinel deployment yet.
  writeFileSync(files.SMALL_MARK, 'small\n');
  expect(check('', small)).toBe('');
});

test('a deployment that had TLS starts without it only with TLS=off', () => {
  const TLS_MARK = join(dir, 'installed.crt');
  expect(check('', { TLS_MARK })).toBe('');
  writeFileSync(TLS_MARK, '');
  expect(check('', { TLS_MARK, TLS: '/run/secrets' })).toBe('');
  expect(check('', { TLS_MARK })).toMatch(/had TLS.*restore the folder tls.*TLS=off/);
  expect(check('TLS=off', { TLS_MARK, TLS_IN_ENV: 'off' })).toBe('');
  expect(check('TLS=on', { TLS_MARK, TLS_IN_ENV: 'on' })).toContain('can only be "off"');
  // A line that stayed would allow the next loss.
  expect(check('TLS=off', { TLS_MARK, TLS_IN_ENV: 'off', TLS: '/run/secrets' })).toContain('remove that line');
});

const MACHINES = {
  SHARDS: '1',
  HOSTS: '10.0.0.1 10.0.0.2 10.0.0.3',
  HOST_ADDRESS: '10.0.0.2',
  PROFILES: '10.0.0.2',
  TLS: '/run/secrets',
  ARCHIVE: 'none',
};
const ENV = 'HOST_1=10.0.0.1\nHOST_ADDRESS=10.0.0.2\nCOMPOSE_PROFILES=$HOST_ADDRESS,push';

test('the settings of three machines are accepted', () => {
  expect(check(ENV, MACHINES)).toBe('');
  expect(check(ENV, { ...MACHINES, ARCHIVE: '', ARCHIVE_URL: 's3://events' })).toBe('');
  expect(check(ENV, { ...MACHINES, ARCHIVE: '', ARCHIVE_URL: '/archive', ARCHIVE_VOLUME: '/mnt/shared' })).toBe('');
  expect(check(ENV, { ...MACHINES, HOLD_URL: 's3://held' })).toBe('');
  expect(check(ENV, { ...MACHINES, HOLD_URL: '/holding' })).toBe('');
});

test.each([
  ['without TLS', { TLS: '' }, 'Redis needs TLS between machines'],
  ['with two machines', { HOSTS: '10.0.0.1 10.0.0.2 10.0.0.2' }, 'must be three addresses'],
  ['with another address', { HOST_ADDRESS: '10.0.0.4' }, 'HOST_ADDRESS in .env is 10.0.0.4'],
  ['without a Redis node of its own', { PROFILES: 'push' }, 'COMPOSE_PROFILES=$HOST_ADDRESS is missing'],
  ['without a word about the archive', { ARCHIVE: '' }, 'choose the location of the archive'],
  ['with an archive and none', { ARCHIVE_URL: 's3://events' }, 'remove one of them'],
  ['with a folder named "none"', { ARCHIVE: '', ARCHIVE_URL: 'none' }, 'set ARCHIVE=none'],
  ['with an archive on one of them', { ARCHIVE: '', ARCHIVE_URL: '/archive' }, 'a folder that they share'],
  ['with a shared folder that nothing uses', { ARCHIVE_VOLUME: '/mnt/shared' }, 'ARCHIVE_URL=/archive'],
  ['with held webhooks outside a volume', { HOLD_URL: '/tmp/held' }, 'must name a bucket'],
  ['with a fourth Redis node', { PROFILES: '10.0.0.2,replica' }, '"replica" is for one machine'],
])('three machines %s are rejected, and the mistake is named', (_, change, named) => {
  expect(check(ENV, { ...MACHINES, ...change })).toContain(named);
});

test('a project stays with the managed Redis or the own one that has its items', () => {
  const managed = { SHARDS: 'managed', SHARDS_FILE: join(dir, 'began-managed'), ARCHIVE_URL: 's3://events' };
  expect(check('', { ...managed, ARCHIVE_URL: '' })).toContain('choose the location of the archive');
  expect(check('REDIS_URL=redis://a\nREDIS_TLS_CA_FILE=/keys/ca.crt', managed)).toBe('');
  expect(check('', { ...managed, SHARDS: '1' })).toContain('REDIS_URL is missing');
  const own = { SHARDS: '1', SHARDS_FILE: join(dir, 'began-own') };
  expect(check('', own)).toBe('');
  expect(check('REDIS_URL=redis://a', { ...own, SHARDS: 'managed', ARCHIVE: 'none' })).toContain(
    'are in its own Redis',
  );
});
