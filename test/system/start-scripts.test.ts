// The start scripts of Redis nodes, when others answer late or the disk fails.
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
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

// A redis-cli for a replica that was just promoted, and for three Sentinels. Each query moves a Sentinel to the next state in
// its file, until the last one. It names the "old" master, also while "promoting", or the "new" one, or is "silent".
const CLI_IN_FAILOVER = `host=$5; shift 7 # --raw --user ROLE -h HOST -p PORT
  case "$*" in 'info replication') echo role:master; exit ;; dbsize) echo 1; exit ;; esac
  echo >>"$DIR/$host.queries"
  state=$(head -n $(($(wc -l <"$DIR/$host.queries"))) "$DIR/$host" | tail -n 1)
  case "$state:$*" in
    'promoting:sentinel replicas items') printf '%s\\n' flags slave,promoted ;;
    old: | promoting:) printf '%s\\n' "$host" 10.0.0.1 6379 name items config-epoch 1 name replica ip 10.0.0.2 port 6379 ;;
    new:) printf '%s\\n' "$host" 10.0.0.2 6379 name items config-epoch 2 name replica ip 10.0.0.1 port 6379 ;;
  esac`;

/** Returns the log. Each Sentinel is asked for the master, then for a running promotion, then for the master again. */
function startFormerMaster(statesBySentinel: string[]) {
  const files = statesBySentinel.map((states, i) => [`10.0.0.${i + 1}`, states.replaceAll(' ', '\n')]);
  // No time limit, so that a busy machine makes no Sentinel silent. No pauses, because queries move the states on.
  const programs = { 'redis-cli': CLI_IN_FAILOVER, timeout: 'shift 3; exec "$@"', sleep: ':' };
  const data = { 'data/appendonlydir/1.aof': 'x'.repeat(1_000) };
  return start('start-redis.sh', '', programs, SENTINELS, { ...data, ...Object.fromEntries(files) }).stdout;
}

// test/slow/redis-guard.test.ts has this race with real Sentinels, where timing decides which of these cases occurs.
test.each([
  ['a Sentinel is promoting its replica', ['old promoting new', 'old old new', 'old old new']],
  ['only one Sentinel names its successor yet', ['old old new', 'old old old new', 'old old old new']],
  ['most Sentinels fall silent', ['old', 'old old silent new', 'old old silent new']],
])('a former master waits if %s, and starts as a replica', (_when, states) => {
  expect(startFormerMaster(states)).toMatch(/may be replacing it\n.* starts as replica of 10.0.0.2:6379\n$/);
});

test('a former master starts at once if the Sentinels have given up the promotion', () => {
  expect(startFormerMaster(['old', 'old', 'old'])).toBe('start-redis: 10.0.0.1:6379 starts as master\n');
});

test('a former master starts in the end if the majority never learns of the successor that one Sentinel names', () => {
  expect(startFormerMaster(['old', 'old', 'new'])).toMatch(/a Sentinel names 10.0.0.2:6379.*\n.* starts as master\n$/);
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
  expect(stdout).toMatch(/\nstart-cluster-node: 10.0.0.1:6379 starts as replica of 10.0.0.2:6379\n$/);
});
