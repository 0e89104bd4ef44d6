// The order in which restart-redis.sh replaces nodes, and when it stops. A script replaces `docker`.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runWith } from '../support/fake-programs.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const SCRIPT = join(import.meta.dirname, '../../ops/compose/restart-redis.sh');

/** Records its arguments, and responds as the files beside it say. */
const DOCKER = `
for service; do :; done
case "$*" in
  *' config --services') cat services ;;
  *' config --environment') ! grep -x 'unknown flag' environment >&2 && cat environment ;;
  *' sh /ops/redis/settled.sh')
    echo settled >>calls
    [ "$(grep -c settled calls)" -ne "$(cat not-whole-at)" ] || { echo 'settled: not yet: something'; exit 1; } ;;
  *'/cli.sh sentinel-'?':26379 sentinel get-master-addr-by-name items') cat master ;;
  *' sh /ops/redis/switchover.sh')
    to=$(head -n 1 moves)
    echo "move to $to" >>calls
    sed -i.before 1d moves
    [ "$to" != nobody ] || { echo 'switchover: refused: because'; exit 1; }
    echo "$to" >master ;;
  *'/cli.sh redis-'*':6379 info replication') cat link ;;
  *'/cli.sh redis-'*':6379 role')
    node="\${*%:6379 role}" node="\${node##* }"
    if ! grep -qxF "$node" masters; then echo slave; exit; fi
    printf '%s\\n' master 1 "$(grep "^\${node%-*}-" services | grep -vxF "$node" | head -n 1)" 6379 1 ;;
  *' sh /ops/redis/switchover-shard.sh redis-'*':6379')
    to="\${service%:*}"
    echo "move to $to" >>calls
    sed -i.before "s/^\${to%-*}-.*/$to/" masters ;;
  'compose --dry-run up --detach --no-deps '*) grep -qxF "$service" other-settings && echo Recreate || echo Running ;;
  *' operator sh /ops/redis/version.sh') cat version ;;
  *'/cli.sh redis-'*':6379 acl users' | *'/cli.sh sentinel-'?':26379 acl users')
    node="\${*%:*6379 acl users}" node="\${node##* }"
    echo default
    if grep -qxF "$node" other-files; then echo version-170; else echo version-17; fi ;;
  'compose up --detach --wait --no-deps --force-recreate '*)
    echo "$service while $(cat master) is master" >>calls
    [ "$service" != "$(cat ill)" ] || { printf '%s\\n' one two three four; exit 1; }
    [ "$service" != "$(cat takes-over-after)" ] || echo redis-3 >master ;;
  *) echo "what is $*?" >>calls; exit 1 ;;
esac
`;

type Set = {
  readonly master?: string;
  /** The new masters of each switchover.sh call; "nobody" is a rejection. */
  readonly moves?: readonly string[];
  /** Whether the former master is connected to the new one. */
  readonly link?: 'up' | 'down';
  /** The number of the settled.sh call that fails. */
  readonly notWholeAt?: number;
  readonly ill?: string;
  /** The Sentinels promote redis-3 when this node is replaced. */
  readonly takesOverAfter?: string;
  /** The machines whose nodes and Sentinels run here. */
  readonly numbers?: readonly number[];
  readonly sentinels?: boolean;
  /** The nodes of a Redis Cluster, which is used instead. */
  readonly shards?: readonly string[];
  /** The masters of its shards. */
  readonly masters?: readonly string[];
  /** The lines of .env. */
  readonly environment?: string;
  readonly args?: readonly string[];
  /** What runs with other settings, or started with other files, than the directory has. */
  readonly otherSettings?: readonly string[];
  readonly otherFiles?: readonly string[];
  /** The output of version.sh. */
  readonly version?: string;
};

function restart(set: Set = {}) {
  const { master = 'redis-1', moves = ['redis-2'], link = 'up', notWholeAt = 0, ill = '', takesOverAfter = '' } = set;
  const { numbers = [1, 2, 3], sentinels = true, shards = [], masters = [] } = set;
  const { args = [], otherSettings = [], otherFiles = [], version = '17' } = set;
  const dir = temporaryFolder('restart-redis');
  const files = {
    calls: '',
    master,
    version,
    environment: set.environment ?? '',
    moves: moves.join('\n'),
    link: `master_link_status:${link}`,
    'not-whole-at': `${notWholeAt}`,
    ill,
    'takes-over-after': takesOverAfter,
    masters: masters.join('\n'),
    'other-settings': otherSettings.join('\n'),
    'other-files': otherFiles.join('\n'),
    services: [
      'api',
      'keeper',
      ...shards,
      ...numbers.flatMap((n) => [`redis-${n}`, ...(sentinels ? [`sentinel-${n}`] : [])]),
    ].join('\n'),
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(dir, name), `${text}\n`);
  const { status, stdout, stderr } = runWith({ docker: DOCKER }, dir, ['sh', SCRIPT, ...args]);
  const calls = readFileSync(join(dir, 'calls'), 'utf8').trim().split('\n');
  return { status, output: stdout + stderr, calls, renewed: calls.filter((call) => call.includes(' while ')) };
}

const SENTINELS = ['sentinel-1', 'sentinel-2', 'sentinel-3'];
const of = (master: string, ...services: string[]) => services.map((one) => `${one} while ${master} is master`);

test('restarts Sentinels, replicas, then the former master, each only if the deployment is healthy', () => {
  const { status, calls } = restart();
  const before = of('redis-1', ...SENTINELS, 'redis-2', 'redis-3').flatMap((call) => ['settled', call]);
  expect(calls).toEqual([...before, 'settled', 'move to redis-2', 'settled', ...of('redis-2', 'redis-1'), 'settled']);
  expect(status).toBe(0);
});

test('--changed restarts only what runs with other settings or files', () => {
  const { status, renewed } = restart({
    args: ['--changed'],
    otherSettings: ['sentinel-2'],
    otherFiles: ['redis-1', 'redis-3'],
  });
  expect(renewed).toEqual([...of('redis-1', 'sentinel-2', 'redis-3'), ...of('redis-2', 'redis-1')]);
  expect(status).toBe(0);
  expect(restart({ args: ['--changed'] }).calls).toEqual(['settled']);
});

test('of the small deployment, restarts the one node, and waits for no Sentinel', () => {
  const { status, calls } = restart({ environment: 'SMALL=1', numbers: [1], sentinels: false });
  expect(calls).toEqual(of('redis-1', 'redis-1'));
  expect(status).toBe(0);
});

test('restarts nothing if Compose is too old to print the settings', () => {
  const { status, output, calls } = restart({ environment: 'unknown flag' });
  expect([status, calls]).toEqual([1, ['']]);
  expect(output).toContain('Compose 2.27.2 or later');
});

test('--changed restarts everything for a release without version.sh', () => {
  const { renewed } = restart({ args: ['--changed'], version: 'sh: 0: cannot open /ops/redis/version.sh' });
  expect(renewed).toEqual(restart().renewed);
});

test('restarts a former master that cannot follow its newer successor, without waiting for it', () => {
  const { status, calls } = restart({ link: 'down' });
  expect(calls.slice(-3)).toEqual(['move to redis-2', ...of('redis-2', 'redis-1'), 'settled']);
  expect(status).toBe(0);
});

test('of a Redis Cluster, restarts the replicas of all shards, then each former master', () => {
  const shards = ['redis-1-1', 'redis-1-2', 'redis-2-1', 'redis-2-2'];
  const { status, calls } = restart({ shards, masters: ['redis-1-1', 'redis-2-2'], master: 'nobody' });
  expect(calls.filter((call) => call !== 'settled')).toEqual([
    ...of('nobody', 'redis-1-2', 'redis-2-1'),
    'move to redis-1-2',
    ...of('nobody', 'redis-1-1'),
    'move to redis-2-1',
    ...of('nobody', 'redis-2-2'),
  ]);
  expect(calls.filter((_, i) => i % 2 === 0)).toEqual(Array.from({ length: 7 }, () => 'settled'));
  expect(status).toBe(0);
});

test('of a Redis Cluster on three machines, restarts the nodes of this one, and moves its master to another', () => {
  const { status, calls } = restart({ shards: ['cluster'], sentinels: false, masters: ['redis-2'], master: 'nobody' });
  expect(calls.filter((call) => call !== 'settled')).toEqual([
    ...of('nobody', 'redis-1', 'redis-3'),
    'move to redis-1',
    ...of('nobody', 'redis-2'),
  ]);
  expect(status).toBe(0);
});

test('a master that does not move is not restarted', () => {
  const { status, output, renewed } = restart({ moves: ['nobody', 'nobody', 'nobody', 'redis-2'] });
  expect(renewed).toEqual(of('redis-1', ...SENTINELS, 'redis-2', 'redis-3'));
  expect(output).toMatch(
    /refused: because[^]*the master was not moved, and redis-1 is not restarted; run this again\n$/,
  );
  expect(status).toBe(1);
});

test.each([
  [1, 0],
  [3, 2],
  [6, 5],
])('when the deployment is unhealthy for the %ith time, it stops after %i parts', (notWholeAt, parts) => {
  const { status, output, renewed } = restart({ notWholeAt });
  expect(renewed).toHaveLength(parts);
  expect(output).toMatch(/not yet: something[^]*nothing else is restarted/);
  expect(status).toBe(1);
});

test('stops at a node that does not become healthy, and shows its last log lines', () => {
  const { status, output, renewed } = restart({ ill: 'sentinel-2' });
  expect(renewed).toHaveLength(2);
  expect(output).toMatch(/two\nthree\nfour\n.*sentinel-2 did not become healthy, see "docker compose logs sentinel-2"/);
  expect(status).toBe(1);
});
