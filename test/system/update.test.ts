// The order in which update.sh replaces everything, and where it stops. Scripts replace `docker` and the restarts.
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { runWith } from '../support/fake-programs.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const SCRIPTS = join(import.meta.dirname, '../../ops/compose');
const MANAGED = { REDIS_URL: 'rediss://redis.example.com' };

/** Names the steps by their commands. The file "fails-at" has the name of a step that fails. */
const DOCKER = `
case "$*" in
  *' OPS_REDIS=/ops/redis '*'acl deluser fencer'*) step='fence off' ;;
  'compose ps --services --status running') cat "$DIR/services"; exit ;;
  'compose config --services') grep -vx "$BEHIND_PROFILE" "$DIR/services"; exit ;;
  *' api find /holding '*) echo "$HELD"; exit ;;
  'compose config --environment') [ -z "$IS_OLD_COMPOSE" ] && env; exit ;;
  'compose --profile * config --services') cat "$DIR/older-services"; exit ;;
  'info '*) echo '[]'; exit ;;
  'compose ps --quiet redis-'?) echo node; exit ;;
  'inspect '*' node') echo redis:8.2.9; exit ;;
  'inspect '*) echo running-image; exit ;;
  *' api cat COMMIT') echo "$RUNNING_COMMIT"; exit ;;
  'compose config') printf '  redis-1:\\n    image: %s\\n' "\${NEXT_REDIS:-redis:8.2.9}"; exit ;;
  'exec b cat package.json') echo '"version": "'"\${SECOND:-$RUNNING}"'"'; exit ;;
  'exec a cat package.json' | 'compose exec -T api cat package.json') echo '"version": "'"$RUNNING"'"'; exit ;;
  'compose ps --all --format {{.Name}}') echo "$NAMES"; exit ;;
  'compose ps --all --format '*) sed 's/.*/& id-&/' "$DIR/services"; exit ;;
  *' node src/app/check-going-back.ts '*) for release; do step="data for $release"; done ;;
  *' build api') step='build of api' ;;
  'stop '* | 'rm '*) step=$* ;;
  'compose ps --quiet api') printf 'a\\nb\\n'; exit ;;
  *' api cat package.json') printf '  "version": "%s",\\n' "\${IMAGE##*:}"; exit ;;
  *' du -sk /data') printf '1000\\t/data\\n'; exit ;;
  *' df -Pk /data') printf 'Filesystem\\n/dev/a 9 9 %s 1%% /data\\n' "$(cat "$DIR/free")"; exit ;;
  'compose config --quiet') step='compose files' ;;
  'compose rm --force secrets') exit ;;
  *' secrets') step='.env' ;;
  *'/settled.sh') step='sync' ;;
  'compose build') step='build' ;;
  'compose pull --policy missing') step='pull' ;;
  *' src/main.ts --check') step='settings'; echo '{"level":"info","msg":"noise"}'; echo '{"level":"warn","msg":"take care"}' ;;
  *' check-update '*) for last; do :; done; echo "$last"; [ -z "$LOSES" ] || exit 4; step='changes' ;;
  *' /ops/nginx/start.sh -t') step='nginx.conf' ;;
  'compose ps --all --status paused '*) echo "$PAUSED"; exit ;;
  'compose ps --all --status exited '*) printf '%s\\n' $EXITED; exit ;;
  'unpause '*) step=$* ;;
  'compose up '*' --no-recreate '*) shift 6; step="start $*" ;;
  'compose up '*' keeper') step='keepers' ;;
  'compose up '*' nginx') step='nginx' ;;
  *' sh /ops/nginx/reload.sh') step='reload' ;;
  'compose up --detach --wait --scale api=2') step='others' ;;
  *' /etc/prometheus/start.sh --instances') step='wanted instances' ;;
  'compose kill '* | 'compose restart '*) exit ;;
  *) step="what is $*?" ;;
esac
echo "$step" >>"$DIR/steps"
[ "$step" != "$(cat "$DIR/fails-at")" ]
`;
const restartOf = (step: string): string =>
  `echo "${step} $*" >>"$DIR/steps"; [ "${step}" != "$(cat "$DIR/fails-at")" ]\n`;

type Case = {
  readonly services?: readonly string[];
  readonly failsAt?: string;
  readonly freeKb?: number;
  /** Runs `./items update` instead of the script. */
  readonly isItems?: boolean;
  /** What the operator types into a terminal. */
  readonly answer?: string;
  readonly args?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /** The services of the version to return to. */
  readonly olderServices?: readonly string[];
  readonly clone?: ReturnType<typeof cloneWithReleases>;
};

const gitIn =
  (cwd: string) =>
  (...args: string[]): string =>
    execFileSync('git', ['-c', 'user.name=Test', '-c', 'user.email=test@example.com', ...args], {
      cwd,
      env: { PATH: process.env['PATH'] },
      encoding: 'utf8',
    }).trim();

/** A clone with a commit for each release, and one after the last. Its changelog names the first three. */
function firstClone(): string {
  const [origin, dir] = [temporaryFolder('origin'), temporaryFolder('update')];
  const git = gitIn(origin);
  git('init', '--quiet', '--initial-branch=main', '--template=');
  let changelog = '';
  for (const version of ['7.1.0', '7.2.0', '7.3.0', '7.4.0', 'next']) {
    writeFileSync(join(origin, 'version'), version);
    writeFileSync(join(origin, 'package.json'), JSON.stringify({ version, previousRelease: '7.2.0' }, null, 2));
    writeFileSync(join(origin, 'CHANGELOG.md'), changelog);
    git('add', '--all');
    git('commit', '--quiet', '--message', version);
    if (version === '7.4.0') git('tag', 'v7.4.0');
    const commit = version === '7.4.0' ? '' : `Commit ${git('rev-parse', '--short=7', 'HEAD')}.`;
    changelog = `## ${version}\n\n${commit}\n\n${changelog}`;
  }
  git('clone', '--quiet', '--template=', '--shared', '.', dir);
  for (const name of ['update.sh', 'go-back.sh', 'check-update.sh', 'check-running.sh'])
    cpSync(join(SCRIPTS, name), join(dir, 'ops/compose', name));
  for (const path of ['items', 'ops/items', 'ops/redis/lift-fence.sh'])
    cpSync(join(SCRIPTS, '../..', path), join(dir, path), { recursive: true });
  return dir;
}
const FIRST_CLONE = firstClone();

/** A copy, which is much quicker than git. */
function cloneWithReleases() {
  const dir = temporaryFolder('update');
  cpSync(FIRST_CLONE, dir, { recursive: true });
  return { dir, git: gitIn(dir) };
}

function update({ services = ['api', 'redis-1', 'redis-2'], freeKb = 1e9, args = [], ...options }: Case = {}) {
  const env = { RUNNING: '7.4.0', ...options.env };
  const { failsAt = '', olderServices = services, clone = cloneWithReleases() } = options;
  const { dir } = clone;
  const files = {
    'docker-compose.yml': '',
    'nginx.conf': '',
    'ops/compose/keep-redis.sh': ': >kept',
    'ops/compose/back-up.sh': `set -- $1 $IMAGE; ${restartOf('backup')}`,
    'ops/compose/restart-redis.sh': restartOf('Redis'),
    'ops/compose/restart-instances.sh': restartOf('instances'),
    services: `${services.join('\n')}\n`,
    'older-services': `${olderServices.join('\n')}\n`,
    'fails-at': failsAt,
    free: `${freeKb}`,
    steps: '',
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(dir, name), text);
  const line = [options.isItems ? './items update' : 'sh ops/compose/update.sh', ...args].join(' ');
  const typed = options.answer === undefined ? line : `echo ${options.answer} | script -qec '${line}' /dev/null`;
  const command = ['sh', '-c', typed] as const;
  const { status, stdout, stderr } = runWith({ docker: DOCKER }, dir, command, env);
  const steps = readFileSync(join(dir, 'steps'), 'utf8').trimEnd().split('\n');
  return { status, output: stdout + stderr, steps, version: versionIn(dir) };
}

const versionIn = (dir: string): string => readFileSync(join(dir, 'version'), 'utf8');

const CHECKS = ['compose files', '.env', 'sync', 'build', 'changes', 'settings', 'nginx.conf'];
const REST = ['nginx', 'reload', 'others', 'wanted instances'];

test('checks, backs up, then replaces Redis before the instances', () => {
  const { status, steps } = update();
  const replaced = ['Redis --changed', 'instances ', 'keepers', ...REST];
  expect(steps).toEqual([...CHECKS, 'backup make', ...replaced, 'backup delete-older']);
  expect(status).toBe(0);
});

test.each([...CHECKS, 'backup', 'Redis', 'instances'])(
  'stops if "%s" fails, and replaces nothing after it',
  (failsAt) => {
    const { status, output, steps } = update({ failsAt });
    expect(steps.at(-1)?.replace(/ (--changed|make)?$/, '')).toBe(failsAt);
    expect(output).toMatch(/nothing was changed|were not changed|the old version continues/);
    expect(status).toBe(1);
  },
);

test('changes nothing if Compose is too old to print the settings', () => {
  const { status, output, steps } = update({ env: { IS_OLD_COMPOSE: '1' } });
  expect([status, steps]).toEqual([1, ['']]);
  expect(output).toContain('Compose 2.27.2 or later');
});

test('shows the warnings of the new version, and what it has compared with', () => {
  const { output } = update();
  expect(output).toContain('update: warning: {"level":"warn","msg":"take care"}');
  expect(output).not.toContain('noise');
  expect(output).toContain('since 7.4.0');
});

test('without a terminal, a loss for a handler stops the update, unless it has --yes', () => {
  const { status, steps, output } = update({ env: { LOSES: '1' } });
  expect([status, steps.at(-1)]).toEqual([1, 'build']);
  expect(output).toContain('add --yes');
  expect(update({ env: { LOSES: '1' }, args: ['--yes'] }).status).toBe(0);
});

test('--apply replaces in the same order, without a build and a backup', () => {
  const { status, steps } = update({ args: ['--apply'] });
  expect([status, steps]).toEqual([0, ['settings', 'nginx.conf', 'Redis --changed', 'instances ', 'keepers', ...REST]]);
  expect(update({ args: ['--apply'], failsAt: 'settings' }).steps).toEqual(['settings']);
});

test.each([[[]], [['--apply']]])('with %j, what is stopped or paused runs again before Redis restarts', (args) => {
  const { status, steps } = update({ args, env: { EXITED: 'api redis-2 keeper', PAUSED: 'a' } });
  const order = ['unpause a', 'start redis-2 keeper', ...(args.length === 0 ? ['sync'] : []), 'Redis --changed'];
  expect([status, steps.filter((step) => order.includes(step))]).toEqual([0, order]);
});

test('--help changes nothing', () => {
  expect(update({ args: ['--help'] })).toMatchObject({
    status: 0,
    steps: [''],
    output: expect.stringContaining('--back [COMMIT]') as string,
  });
});

test('pulls IMAGE instead of building one', () => {
  const { steps } = update({ env: { IMAGE: 'registry.example.com/item-integration:next' } });
  expect(steps.slice(0, 5)).toEqual(CHECKS.map((step) => (step === 'build' ? 'pull' : step)).slice(0, 5));
});

test.each([
  [[], '7.4.0'],
  [['--back', '7.3.0'], 'next'],
])('%j stops if IMAGE still names %s', (args, former) => {
  const { status, output, steps, version } = update({ args, env: { IMAGE: `item-integration:${former}` } });
  expect(output).toContain(`IMAGE in .env has version ${former}`);
  expect([status, steps.at(-1), version]).toEqual([1, 'pull', 'next']);
});

test('an update names the push workers that it will start, and an archive that must be chosen', () => {
  expect(update({ env: MANAGED }).output).toMatch(/set PUSH_WORKERS=0[^]*or ARCHIVE=none/);
  const { output } = update({ services: ['api', 'push'], env: { ...MANAGED, ARCHIVE: 'none' } });
  expect(output).not.toMatch(/PUSH_WORKERS|ARCHIVE/);
});

test('a rollback keeps the push workers running, and leaves no held webhooks behind on a machine', () => {
  const clone = cloneWithReleases();
  writeFileSync(join(clone.dir, '.env'), '');
  const back = { clone, args: ['--back', '7.3.0'], services: ['api', 'redis-1', 'push'] };
  const held = update({ ...back, env: { HOST_ADDRESS: '10.0.0.1', HELD: '/holding/held/one' } });
  expect([held.status, held.version, held.output]).toEqual([1, 'next', expect.stringContaining('holds webhooks')]);
  expect(update({ ...back, env: { BEHIND_PROFILE: 'push' } }).status).toBe(0);
  expect(readFileSync(join(clone.dir, '.env'), 'utf8')).toBe('\nCOMPOSE_PROFILES=push\n');
});

test('--no-backup neither makes nor deletes one', () => {
  const { status, steps } = update({ isItems: true, args: ['--no-backup'] });
  expect([status, steps.filter((step) => step.startsWith('backup'))]).toEqual([0, []]);
});

describe('a Redis that a rollback cannot undo', () => {
  const env = { NEXT_REDIS: 'redis:8.6.3' };
  const NAMED = 'Cannot be undone: Redis changes from redis:8.2.9 to redis:8.6.3.';

  test.each<[string, Case]>([
    ['the script', {}],
    ['./items', { isItems: true }],
    ['a rollback', { args: ['--back', '7.3.0'] }],
  ])('is named by %s, which goes on only with --yes', (_name, given) => {
    const { status, output, steps } = update({ env, ...given });
    expect(output).toContain(NAMED);
    expect([status, steps.filter((step) => /^(Redis|instances)/.test(step))]).toEqual([1, []]);
    expect(update({ env, ...given, args: [...(given.args ?? []), '--yes'] }).status).toBe(0);
  });

  // The program "script" of macOS has other options.
  test.runIf(process.platform === 'linux').each([[[]], [['--apply']]])('is a question in a terminal: %j', (args) => {
    const isReplaced = (answer: string) => update({ env, args, answer }).steps.includes('Redis --changed');
    expect([isReplaced('n'), isReplaced('y')]).toEqual([false, true]);
  });

  test('is named by --check', () => {
    const { status, output, steps } = update({ env, isItems: true, args: ['--check'] });
    expect([status, output.includes(NAMED), steps]).toEqual([0, true, ['build of api', 'changes']]);
  });

  test.each([
    ['redis:8.2.11', 0],
    ['mirror.example:5000/library/redis:8.2.9', 0],
    ['redis:latest', 1],
    ['valkey/valkey:8.2.9', 1],
  ])('can also be an unknown one, but not a patch: %s exits with %i', (NEXT_REDIS, status) => {
    expect(update({ env: { NEXT_REDIS } })).toMatchObject({
      status,
      output: expect.stringContaining(NEXT_REDIS) as string,
    });
  });
});

describe('the direction', () => {
  /** 7.3.0 runs. The directory is at 7.3.0, or at 7.4.0 after a pull. */
  function from73(head: string, given: Case) {
    const clone = cloneWithReleases();
    clone.git('reset', '--quiet', '--hard', head);
    return update({ clone, isItems: true, env: { RUNNING: '7.3.0' }, ...given });
  }

  test.each([
    ['main~2', '7.4.0'],
    ['main~2', 'v7.4.0'],
    ['main~1', 'v7.4.0'],
  ])('at %s, %s is an update', (head, name) => {
    const { status, steps, version } = from73(head, { args: [name] });
    expect([status, steps.slice(0, CHECKS.length), version]).toEqual([0, CHECKS, '7.4.0']);
  });

  test.each([[['7.2.0']], [['v7.2.0']], [['--back', '7.2.0']], [['--back']]])('%j is a rollback', (args) => {
    const { status, steps, version } = from73('main~2', { args });
    expect([status, steps[1], version]).toEqual([0, 'data for 7.2.0', '7.2.0']);
  });

  test.each<[Case, string]>([
    [{ args: ['--back', 'v7.4.0'] }, 'is not earlier'],
    [{ args: ['--back', 'v7.4.0'], isItems: false }, 'is not earlier'],
    [{ args: ['7.9.0'] }, 'There is no version 7.9.0'],
    [{ args: ['7.4.0', '--check'] }, '7.4.0 was not checked'],
  ])('%j is refused', (given, reason) => {
    const { status, output, steps, version } = from73('main~2', given);
    expect(output).toContain(reason);
    expect([status === 0, steps, version]).toEqual([false, [''], '7.3.0']);
  });

  test('with one version number, the commit that runs decides', () => {
    const clone = cloneWithReleases();
    clone.git('reset', '--quiet', '--hard', 'v7.4.0');
    for (const message of ['one', 'two']) clone.git('commit', '--quiet', '--allow-empty', '--message', message);
    const stepsFrom = (commit: string) =>
      update({ clone, isItems: true, args: ['HEAD~'], env: { RUNNING_COMMIT: clone.git('rev-parse', commit) } }).steps;
    expect(stepsFrom('v7.4.0')).toContain('changes');
    expect(stepsFrom('HEAD')).toContain('data for 7.3.0');
  });
});

describe('a version before the previous release', () => {
  test.each<[Case, Record<string, string>]>([
    [{ args: ['--yes'] }, { RUNNING: '7.1.0' }],
    [{ args: ['--yes'] }, { RUNNING: '7.1.0', IS_CHECKED: 'all' }],
    [{ args: ['--yes'] }, { RUNNING: '7.2.0', SECOND: '7.1.0' }],
    [{ args: ['--apply'] }, { RUNNING: '7.1.0' }],
    [{ args: ['--yes'], isItems: true }, { RUNNING: '7.1.0' }],
    [
      { args: ['--check'], isItems: true },
      { RUNNING: '7.1.0', IMAGE: 'items:next' },
    ],
  ])('is refused before any change by %j with %j', (given, env) => {
    const clone = cloneWithReleases();
    const { status, steps, output } = update({ clone, env, ...given });
    expect(output).toMatch(/older than 7\.2\.0[^]*update to 7\.2\.0 first[^]*compose --profile '\*' stop/);
    expect([status, steps, existsSync(join(clone.dir, 'kept'))]).toEqual([1, [''], false]);
  });

  test('gets the commit of the previous release, and the way back to the branch', () => {
    const clone = cloneWithReleases();
    expect(update({ clone, env: { RUNNING: '7.1.0' } }).output).toContain(
      `  git checkout ${clone.git('rev-parse', 'main~3')} && sh ops/compose/update.sh\n  git checkout main && ./items update\n`,
    );
  });

  test('is not the previous release itself', () => {
    expect(update({ env: { RUNNING: '7.2.0' } }).status).toBe(0);
  });
});

test.each<[string, Case, string]>([
  ['tls', {}, 'without its tls/compose.env, TLS would be off'],
  ['replica', { isItems: true }, 'Add "replica" to COMPOSE_PROFILES'],
])('a removed compose file for %s in COMPOSE_FILE stops the update, with the fix', (name, given, fix) => {
  const clone = cloneWithReleases();
  writeFileSync(join(clone.dir, '.env'), `COMPOSE_FILE=docker-compose.yml:docker-compose.${name}.yml\n`);
  const { status, steps, output } = update({ clone, ...given });
  expect([status, steps, output]).toEqual([1, [''], expect.stringContaining(fix)]);
  // The operator's own file of that name.
  writeFileSync(join(clone.dir, `docker-compose.${name}.yml`), '');
  expect(update({ clone, ...given }).status).toBe(0);
});

test('names what this version no longer looks after', () => {
  const clone = cloneWithReleases();
  expect(update({ clone, services: ['api', 'redis-1', 'push'] }).output).not.toContain('Changes:');
  mkdirSync(join(clone.dir, 'backups'));
  writeFileSync(join(clone.dir, 'backups/items-all-20260101T000000Z.tar'), '');
  expect(update({ clone, env: { NAMES: 'items-api-1\nitems-grafana-1' } }).output).toMatch(
    /^Changes: .* backups\/items-\*\.tar.*\nChanges: .*docker rm --force items-grafana-1$/m,
  );
});

test('needs free disk space', () => {
  const { output, steps } = update({ freeKb: 1_000_000 });
  expect(output).toContain('redis-2 needs 1002 MB of free disk space; nothing was changed');
  expect(steps.at(-1)).toBe('sync');
});

test('with a managed Redis, touches no node and no keeper', () => {
  const { status, steps } = update({ services: ['api'], env: MANAGED });
  expect(steps).toEqual([
    ...CHECKS.filter((step) => step !== 'sync'),
    'backup make',
    'instances ',
    ...REST,
    'backup delete-older',
  ]);
  expect(status).toBe(0);
});

describe('--back', () => {
  const args = ['--back', '7.2.0'];
  const BACKUP = 'backup make running-image';
  const OLDER_CHECKS = ['sync', 'data for 7.2.0', BACKUP, 'compose files', '.env', 'build', 'settings'];

  test('checks the data, then the older version, and replaces the instances before Redis', () => {
    const { status, steps, version } = update({ args });
    // The data is checked twice, because it can change during the build.
    const replaced = ['instances ', 'keepers', 'Redis --changed', ...REST];
    expect(steps).toEqual([...OLDER_CHECKS, 'data for 7.2.0', ...replaced]);
    expect([status, version]).toEqual([0, '7.2.0']);
  });

  test('turns the fence off before the keepers of a release without it start', () => {
    const clone = cloneWithReleases();
    clone.git('add', 'ops/redis');
    clone.git('commit', '--quiet', '--message', 'fence');
    expect(update({ clone, args }).steps.join()).toContain('data for 7.2.0,fence off,instances ,keepers');
  });

  test.each([
    ['v7.3.0', '7.3.0'],
    ['7.4.0', '7.4.0'],
    ['main~3', '7.2.0'],
  ])('%s returns to %s', (name, release) => {
    const { steps, version } = update({ args: ['--back', name] });
    expect([steps[1], version]).toEqual([`data for ${release}`, release]);
  });

  test('takes a hash, and checks a commit after a release as that release', () => {
    const clone = cloneWithReleases();
    const { steps } = update({ clone, args: ['--back', clone.git('rev-parse', '--short', 'HEAD')] });
    expect(steps[1]).toBe('data for 7.4.0');
  });

  test('takes the previous release if none is named', () => {
    expect(update({ args: ['--back'] })).toMatchObject({ status: 0, version: '7.2.0' });
  });

  test.each<[Case, string]>([
    [{ args: ['--back', '7.9.0'] }, 'there is no version 7.9.0'],
    [{ args: ['--back', '7.1.0'] }, 'only to the previous release, 7.2.0. For 7.1.0, restore a backup'],
    [{ args: ['7.1.0', '--yes'], isItems: true }, 'only to the previous release'],
  ])('%j is refused at once', (given, reason) => {
    expect(update(given)).toMatchObject({
      status: 1,
      output: expect.stringContaining(reason) as string,
      steps: [''],
      version: 'next',
    });
  });

  test.each(OLDER_CHECKS)('changes nothing if "%s" fails', (failsAt) => {
    const { status, steps, output, version } = update({ args, failsAt: failsAt.replace(BACKUP, 'backup') });
    const checks = OLDER_CHECKS.slice(0, OLDER_CHECKS.indexOf(failsAt) + 1);
    // The image of the newer version is built again.
    expect(steps).toEqual(checks.includes('build') ? [...checks, 'build'] : checks);
    expect(output).toContain('nothing was changed');
    expect([status, version]).toEqual([1, 'next']);
  });

  test('removes services that the older version lacks, and checks the data again', () => {
    const { steps } = update({ args, services: ['api', 'archiver', 'redis-1'], olderServices: ['api', 'redis-1'] });
    const removal = ['stop id-archiver', 'rm id-archiver', 'data for 7.2.0', 'instances '];
    expect(steps.slice(OLDER_CHECKS.length, OLDER_CHECKS.length + 4)).toEqual(removal);
  });

  test('stays on the branch, so that "git pull" brings the newer version again, also after a failure', () => {
    const clone = cloneWithReleases();
    expect(update({ clone, args, failsAt: 'keepers' }).version).toBe('next');
    expect(update({ clone, args }).output).toContain('To update again: git pull &&');
    clone.git('pull', '--quiet');
    expect([clone.git('branch', '--show-current'), versionIn(clone.dir)]).toEqual(['main', 'next']);
  });

  test('does not move a branch with commits of its own', () => {
    const clone = cloneWithReleases();
    clone.git('commit', '--quiet', '--allow-empty', '--message', 'own');
    update({ clone, args, failsAt: 'keepers' });
    expect(clone.git('branch', '--show-current')).toBe('main');
    expect(update({ clone, args }).output).toContain('To update again: git checkout main &&');
    expect(clone.git('log', '-1', '--format=%s', 'main')).toBe('own');
  });
});
