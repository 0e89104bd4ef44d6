// The start scripts of Redis nodes, when others answer late or the disk fails.
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { OPS } from '../../stack/redis-node.ts';
import { runWith } from '../support/fake-programs.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

/** Starts a node with an answer of the other nodes, or Sentinels, that takes some seconds. */
function start(script: string, answer: string, programs = {}, env = {}, files = {}, redirection = '') {
  const dir = temporaryFolder('start');
  const all = { 'secrets/password': 'secret', 'secrets/users': 'replication #0\n', ...files };
  for (const folder of ['secrets', 'data/appendonlydir']) mkdirSync(join(dir, folder), { recursive: true });
  for (const [name, text] of Object.entries(all)) writeFileSync(join(dir, name), text);
  return runWith(
    { 'redis-cli': `sleep 2; printf '${answer}'`, 'redis-server': ':', ...programs },
    dir,
    ['sh', '-c', `exec sh "$0" ${redirection}`, join(OPS, script)],
    { ANNOUNCE: '10.0.0.1', REDIS_DIR: join(dir, 'data'), SECRETS: join(dir, 'secrets'), REDIS_REWRITE: 'off', ...env },
  );
}

const SENTINELS = { SENTINELS: '10.0.0.1:26379,10.0.0.2:26379,10.0.0.3:26379' };
const MASTER = ['id', '10.0.0.2', '6379', 'name', 'items', 'config-epoch', '1', ''].join('\\n');

test('a node starts even if every Sentinel takes two seconds to answer', () => {
  const { stdout } = start('start-redis.sh', MASTER, {}, SENTINELS);
  expect(stdout).toContain('start-redis: 10.0.0.1:6379 starts as replica of 10.0.0.2:6379\n');
});

describe('the marks of the fence', () => {
  const KEPT = ['fence', 'fence/holds/s/9/a,b', 'fence/requires/s/10', 'fence/requires/s/9'];
  const SAVED = [...KEPT, 'fence/copy/memory', 'fence/offers/s/9', 'fence/open/s/9/a,b'];
  const DATA = { 'data/appendonlydir/appendonly.aof.manifest': '', 'data/appendonlydir/1.aof': 'x'.repeat(1_000) };
  const MARKED = { 'data/users.acl': [...SAVED.map((mark) => `user ${mark} off`), 'user follower on #0'].join('\n') };
  const programs = {
    'redis-cli': `case "$*" in *dbsize) echo 1 ;; *) printf '${MASTER}' ;; esac`,
    'redis-server': '[ "$1" = --version ] || cat "$DIR/data/users.acl" "$DIR/data/node.conf"',
    timeout: 'shift 3; exec "$@"',
  };

  test.each<[string, object, string[], string]>([
    ['a restart', { ...DATA, ...MARKED }, KEPT, 'secret/level/s/10'],
    [
      'a restart during the rewrite after a full copy',
      { ...DATA, ...MARKED, 'data/appendonlydir/temp-appendonly.aof.incr': '' },
      [...KEPT, 'fence/copy/stale'].toSorted(),
      'secret/level/s/10',
    ],
    ['the loss of the data', MARKED, ['fence', 'fence/copy/stale'], 'secret'],
    ['a restore', { ...DATA, 'data/start-as-master': '' }, ['fence'], 'secret'],
    ['an update', DATA, [], 'secret'],
  ])('after %s', (_what, files, marks, password) => {
    const { stdout } = start('start-redis.sh', '', programs, SENTINELS, files);
    expect((stdout.match(/(?<=^user )fence(\/\S+)?(?= )/gm) ?? []).toSorted()).toEqual(marks);
    expect(stdout).toContain(`\nmasterauth ${password}\n`);
    expect(stdout).toMatch(/^user follower off [^#]*$/m);
  });

  const KNOWN = `${MASTER}${['name', 'me', 'ip', '10.0.0.1', 'port', '6379', ''].join('\\n')}`;
  const LISTED = 'id 10.0.0.1:6379@16379 slave other 0 0 1 disconnected';
  test.each([
    ['start-redis.sh', KNOWN, 'fence/requires/s/9', 'secret/level/lost/0'],
    ['start-redis.sh', KNOWN, '', 'secret/level/lost/0'],
    ['start-redis.sh', KNOWN, 'default', 'secret'],
    ['start-redis.sh', MASTER, 'fence/holds/s/9/10.0.0.1:6379,10.0.0.2:6379', 'secret/level/lost/0'],
    ['start-redis.sh', MASTER, 'fence/holds/s/9/110.0.0.1:6379,10.0.0.2:6379', 'secret'],
    ['start-cluster-node.sh', LISTED, 'fence/requires/s/9', 'secret/level/lost/0'],
    ['start-cluster-node.sh', '', 'fence/requires/s/9', 'secret'],
  ])(
    '%s lets a node that has lost its disk follow nobody until a keeper decides (%#)',
    (script, view, users, password) => {
      const cli = `case "$*" in *'acl users') printf '${users}' ;; *) printf '${view}' ;; esac`;
      const { stdout } = start(
        script,
        '',
        { ...programs, 'redis-cli': cli },
        { ...SENTINELS, REDIS_CLUSTER: '10.0.0.2:6379' },
      );
      expect(stdout).toContain(`\nmasterauth ${password}\n`);
    },
  );

  test('an empty node that the Sentinels have forgotten waits for a silent master, which may count on it', () => {
    const voter = `[ -e "$DIR/asked" ] && echo fence/holds/s/9/10.0.0.1:6379; touch "$DIR/asked"`;
    const cli = `case "$*" in *'acl users') ${voter} ;; *) printf '${MASTER}' ;; esac`;
    const { stdout } = start('start-redis.sh', '', { ...programs, 'redis-cli': cli }, SENTINELS);
    expect(stdout).toContain('does not say whether it is new');
    expect(stdout).toContain('\nmasterauth secret/level/lost/0\n');
  });
});

test('a node stops when the disk rejects its data', () => {
  const { stdout, signal } = start(
    'start-redis.sh',
    MASTER,
    {
      // The server runs until it is stopped, and the disk fails after its start.
      'redis-server': `[ "$1" = --version ] || { touch "$DIR/runs"; exec sleep 60; }`,
      sync: `[ ! -e "$DIR/runs" ] || { echo 'sync: error syncing: Input/output error' >&2; exit 1; }`,
    },
    SENTINELS,
  );
  expect(stdout).toMatch(/the disk of \S+ rejects data, so this node stops: .*Input\/output error/);
  expect(signal).toBe('SIGTERM');
});

test('a node that was idle still writes a change to the disk', () => {
  // The server changes its file after the flushes have paused, and ends when one has followed.
  const server = `[ "$1" != --version ] || exit 0
    sleep 5; count=$(wc -l <"$DIR/syncs"); echo x >>"$DIR/data/appendonlydir/1.aof"
    while [ "$(wc -l <"$DIR/syncs")" = "$count" ]; do sleep 0.1; done
    echo "$count flushes before the change"`;
  const programs = { 'redis-server': server, sync: 'echo >>"$DIR/syncs"' };
  const { stdout } = start('start-redis.sh', MASTER, programs, SENTINELS, { 'data/appendonlydir/1.aof': '' });
  expect(stdout).toMatch(/^[2-5] flushes before the change$/m);
});

test.each([
  ['a node of a Sentinel set', { 'data/sentinels': 'id' }, {}, 'belongs to a deployment with several nodes'],
  [
    'data of unknown origin',
    { 'data/appendonlydir/1.aof': 'x'.repeat(1_000) },
    {},
    'belongs to a deployment with several',
  ],
  ['a size without a unit', {}, { REDIS_MAXMEMORY: '256' }, 'REDIS_MAXMEMORY must be a size such as 256mb'],
  ['a misspelled switch', {}, { REDIS_REWRITE: 'false' }, 'REDIS_REWRITE must be on or off'],
])('the small deployment does not start with %s', (_what, files, env, reason) => {
  const { status, stderr } = start('start-small.sh', '', {}, env, files);
  expect([status, stderr]).toEqual([1, expect.stringContaining(reason)]);
});

test.each([
  ['start-small.sh', {}],
  ['start-sentinel.sh', { INITIAL_MASTER: '10.0.0.2', SENTINEL_DIR: 'data' }],
])('%s starts its server although its log cannot be written', (script, env) => {
  const programs = { 'redis-server': '[ "$1" = --version ] || echo runs >&2', sync: ':' };
  const { status, stderr } = start(script, '', programs, env, {}, '1</dev/null');
  expect([status, stderr]).toEqual([0, expect.stringMatching(/^runs$/m)]);
});

/** A line of CLUSTER NODES. */
const line = (id: string, address: string, rest: string) => `${id} ${address}:6379@16379 ${rest}\\n`;

test('a former master of a cluster waits two seconds for an answer, and starts as a replica of its successor', () => {
  const [me, successor] = ['10.0.0.1', '10.0.0.2'];
  const answer =
    line('me', me, 'slave - 0 0 1 connected') + line('successor', successor, 'myself,master - 0 0 2 connected 0-16383');
  const before =
    line('me', me, 'myself,master - 0 0 1 connected 0-16383') +
    line('successor', successor, 'slave me 0 0 1 connected');
  const { stdout, stderr } = start(
    'start-cluster-node.sh',
    answer,
    {},
    { REDIS_CLUSTER: `${successor}:6379` },
    {
      'data/appendonlydir/1.aof': 'x'.repeat(1_000),
      'data/nodes.conf': before.replaceAll('\\n', '\n'),
    },
  );
  expect(stderr).toBe('');
  expect(stdout).toMatch(/^start-cluster-node: 10.0.0.1:6379 starts as replica of 10.0.0.2:6379\n$/);
});
