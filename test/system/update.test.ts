// The order in which update.sh replaces everything, and where it stops. Scripts replace `docker` and the restarts.
import { execFileSync } from 'node:child_process';
import { copyFileSync, existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { runWith } from '../support/fake-programs.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const SCRIPTS = join(import.meta.dirname, '../../ops/compose');
const MANAGED = { REDIS_URL: 'rediss://redis.example.com' };

/** Names the steps by their commands. The file "fails-at" has the name of a step that fails. */
const DOCKER = `
case "$*" in
  'compose ps --services --status running') cat "$DIR/services"; exit ;;
  'compose config --services') cat "$DIR/services"; exit ;;
  'compose config --environment') [ -z "$IS_OLD_COMPOSE" ] && env; exit ;;
  'compose --profile * config --services') cat "$DIR/older-services"; exit ;;
  'compose config') grep -qx 0.1.0 version || echo '  API_KEYS_FILE: /keys/api-keys.json'; exit ;;
  'compose ps --all --format '*) sed 's/.*/& id-&/' "$DIR/services"; exit ;;
  *'API_KEYS_FILE'*) [ -n "$HAS_KEYS" ]; exit ;;
  'exec '?' test -f '*) [ -z "$LACKS_CHECK" ]; exit ;;
  *' node src/process/check-going-back.ts '*) for release; do step="data for $release"; done ;;
  'compose build api') step='build of the check' ;;
  *" await import("*) step='older settings' ;;
  'stop '* | 'rm '*) step=$* ;;
  'compose ps --quiet api') printf 'a\\nb\\n'; exit ;;
  *' api cat package.json') printf '  "version": "%s",\\n' "\${IMAGE##*:}"; exit ;;
  *' du -sk /data') printf '1000\\t/data\\n'; exit ;;
  *' df -Pk /data') printf 'Filesystem\\n/dev/a 9 9 %s 1%% /data\\n' "$(cat "$DIR/free")"; exit ;;
  'compose config --quiet') step='compose files' ;;
  *' secrets') step='.env' ;;
  *'/settled.sh') step='sync' ;;
  'compose build') step='build' ;;
  'compose pull --policy missing') step='pull' ;;
  *' src/main.ts --check') step='settings'; echo '{"level":"info","msg":"noise"}'; echo '{"level":"warn","msg":"take care"}' ;;
  *' cat package.json; ls src') printf '  "version": "0.4.0",\\n%s\\n' "$FOLDER"; exit ;;
  *' check-update '*) [ -z "$LOSES" ] || exit 4; step='changes' ;;
  *' /ops/nginx/start.sh -t') step='nginx.conf' ;;
  'compose exec -T --env NOTE=no '*' sh /ops/redis/backup.sh') step="backup of $6"; echo items ;;
  'compose up '*' keeper') step='keepers' ;;
  'compose up '*' nginx') step='nginx' ;;
  *' sh /ops/nginx/reload.sh') step='reload' ;;
  'compose up --detach --wait --scale api=2') step='others' ;;
  'compose kill '* | 'compose restart '* | 'compose ps --all --status exited '*) exit ;;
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
function cloneWithReleases() {
  const origin = temporaryFolder('origin');
  const dir = temporaryFolder('update');
  const git = gitIn(origin);
  git('init', '--quiet', '--initial-branch=main');
  let changelog = '';
  for (const version of ['0.1.0', '0.2.0', '0.3.0', '0.4.0', 'next']) {
    writeFileSync(join(origin, 'version'), version);
    writeFileSync(join(origin, 'package.json'), JSON.stringify({ version, private: true }, null, 2));
    writeFileSync(join(origin, 'CHANGELOG.md'), changelog);
    git('add', '--all');
    git('commit', '--quiet', '--message', version);
    if (version === '0.4.0') git('tag', 'v0.4.0');
    const commit = version === '0.4.0' ? '' : `Commit ${git('rev-parse', '--short=7', 'HEAD')}.`;
    changelog = `## ${version}\n\n${commit}\n\n${changelog}`;
  }
  git('clone', '--quiet', '.', dir);
  return { dir, git: gitIn(dir) };
}

function update({ services = ['api', 'redis-1', 'redis-2'], freeKb = 1e9, args = [], ...options }: Case = {}) {
  const { failsAt = '', env = {}, olderServices = services, clone = cloneWithReleases() } = options;
  const { dir } = clone;
  const scripts = join(dir, 'ops/compose');
  mkdirSync(scripts, { recursive: true });
  mkdirSync(join(dir, 'ops/nginx'), { recursive: true });
  for (const name of ['update.sh', 'go-back.sh', 'check-update.sh'])
    copyFileSync(join(SCRIPTS, name), join(scripts, name));
  const files = {
    'docker-compose.yml': '',
    'nginx.conf': '',
    'ops/nginx/reload.sh': '',
    'ops/compose/keep-outside.sh': '',
    'ops/compose/keep-redis.sh': '',
    'ops/compose/restart-redis.sh': restartOf('Redis'),
    'ops/compose/restart-instances.sh': restartOf('instances'),
    services: `${services.join('\n')}\n`,
    'older-services': `${olderServices.join('\n')}\n`,
    'fails-at': failsAt,
    free: `${freeKb}`,
    steps: '',
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(dir, name), text);
  const command = ['sh', 'ops/compose/update.sh', ...args] as const;
  const { status, stdout, stderr } = runWith({ docker: DOCKER }, dir, command, env);
  const steps = readFileSync(join(dir, 'steps'), 'utf8').trimEnd().split('\n');
  const backups = existsSync(join(dir, 'backups')) ? readdirSync(join(dir, 'backups')) : [];
  return { status, output: stdout + stderr, steps, backups, version: versionIn(dir) };
}

const versionIn = (dir: string): string => readFileSync(join(dir, 'version'), 'utf8');

const CHECKS = ['compose files', '.env', 'sync', 'build', 'changes', 'settings', 'nginx.conf'];
const REST = ['nginx', 'reload', 'others'];

test('checks, backs up, then replaces Redis before the instances', () => {
  const { status, steps, backups } = update();
  const replaced = ['Redis --changed', 'instances ', 'keepers', ...REST];
  expect(steps).toEqual([...CHECKS, 'backup of redis-2', ...replaced]);
  expect(backups).toEqual([expect.stringMatching(/^items-all-\d{8}T\d{6}Z\.tar$/)]);
  expect(status).toBe(0);
});

test.each([...CHECKS, 'Redis', 'instances'])('stops if "%s" fails, and replaces nothing after it', (failsAt) => {
  const { status, output, steps } = update({ failsAt });
  expect(steps.at(-1)?.replace(/ (--changed)?$/, '')).toBe(failsAt);
  expect(output).toMatch(/nothing was changed|were not changed|the old version continues/);
  expect(status).toBe(1);
});

test('changes nothing if Compose is too old to print the settings', () => {
  const { status, output, steps } = update({ env: { IS_OLD_COMPOSE: '1' } });
  expect([status, steps]).toEqual([1, ['']]);
  expect(output).toContain('Compose 2.27.2 or later');
});

test('shows the warnings of the new version, and what it has compared with', () => {
  const { output } = update();
  expect(output).toContain('update: warning: {"level":"warn","msg":"take care"}');
  expect(output).not.toContain('noise');
  expect(output).toContain('since 0.4.0');
  expect(update({ env: { FOLDER: 'small' } }).output).toContain('since 0.5.0');
});

test('without a terminal, a loss for a handler stops only the update that should ask', () => {
  const { status, steps, output } = update({ env: { LOSES: '1', ON_LOSS: 'ask' } });
  expect([status, steps.at(-1)]).toEqual([1, 'build']);
  expect(output).toContain('add --yes');
  expect([update({ env: { LOSES: '1', ON_LOSS: 'go-on' } }).status, update({ env: { LOSES: '1' } }).status]).toEqual([
    0, 0,
  ]);
});

test('--apply replaces in the same order, without a build and a backup', () => {
  const { status, steps } = update({ args: ['--apply'] });
  expect([status, steps]).toEqual([0, ['settings', 'nginx.conf', 'Redis --changed', 'instances ', 'keepers', ...REST]]);
  expect(update({ args: ['--apply'], failsAt: 'settings' }).steps).toEqual(['settings']);
});

test('--help changes nothing', () => {
  expect(update({ args: ['--help'] })).toMatchObject({
    status: 0,
    steps: [''],
    output: expect.stringContaining('--back VERSION') as string,
  });
});

test('pulls IMAGE instead of building one', () => {
  const { steps } = update({ env: { IMAGE: 'registry.example.com/item-integration:next' } });
  expect(steps.slice(0, 5)).toEqual(CHECKS.map((step) => (step === 'build' ? 'pull' : step)).slice(0, 5));
});

test.each([
  [[], '0.4.0'],
  [['--back', '0.3.0'], 'next'],
])('%j stops if IMAGE still names %s', (args, former) => {
  const { status, output, steps, version } = update({ args, env: { IMAGE: `item-integration:${former}` } });
  expect(output).toContain(`IMAGE in .env has version ${former}`);
  expect([status, steps.at(-1), version]).toEqual([1, 'pull', 'next']);
});

test('backs up another node if one cannot be, and stops without a backup of each master', () => {
  expect(update({ failsAt: 'backup of redis-2' }).steps).toContain('backup of redis-1');
  const services = ['api', 'redis-1-1', 'redis-1-2', 'redis-2-1'];
  expect(update({ services }).backups.map((name) => name.slice(0, 8))).toEqual(['items-1-', 'items-2-']);
  const { output, steps } = update({ services, failsAt: 'backup of redis-2-1' });
  expect(output).toContain('the backup is incomplete; nothing was changed');
  expect(steps).not.toContain('Redis --changed');
});

test('needs free disk space', () => {
  const { output, steps } = update({ freeKb: 1_000_000 });
  expect(output).toContain('redis-2 needs 1002 MB of free disk space; nothing was changed');
  expect(steps.at(-1)).toBe('sync');
});

test('with a managed Redis, touches no node and no keeper, and says that there is no backup', () => {
  const { status, steps, output } = update({ services: ['api'], env: MANAGED });
  expect(steps).toEqual([...CHECKS.filter((step) => step !== 'sync'), 'instances ', ...REST]);
  expect(output).toContain('take a snapshot');
  expect(status).toBe(0);
});

describe('--back', () => {
  const args = ['--back', '0.2.0'];
  const OLDER_CHECKS = ['sync', 'data for 0.2.0', 'compose files', '.env', 'build', 'older settings'];

  test('checks the data, then the older version, and replaces the instances before Redis', () => {
    const { status, steps, version } = update({ args });
    // The data is checked twice, because webhooks can be held during the build.
    const replaced = ['instances ', 'keepers', 'Redis --changed', ...REST];
    expect(steps).toEqual([...OLDER_CHECKS, 'backup of redis-2', 'data for 0.2.0', ...replaced]);
    expect([status, version]).toEqual([0, '0.2.0']);
  });

  test.each([
    ['0.1.0', '0.1.0'],
    ['v0.3.0', '0.3.0'],
    ['0.4.0', '0.4.0'],
    ['main~3', '0.2.0'],
  ])('%s returns to %s', (name, release) => {
    const { steps, version } = update({ args: ['--back', name] });
    expect([steps[1], version]).toEqual([`data for ${release}`, release]);
  });

  test('takes a hash, and checks a commit after a release as that release', () => {
    const clone = cloneWithReleases();
    const { steps } = update({ clone, args: ['--back', clone.git('rev-parse', '--short', 'HEAD')] });
    expect(steps[1]).toBe('data for 0.4.0');
  });

  test.each([
    [['--back', '0.9.0'], {}, 'there is no version 0.9.0'],
    [['--back'], {}, 'name the version'],
    [args, MANAGED, 'cannot use REDIS_URL'],
  ])('%j with %j is refused at once', (given, env, reason) => {
    expect(update({ args: given, env })).toMatchObject({
      status: 1,
      output: expect.stringContaining(reason) as string,
      steps: [''],
      version: 'next',
    });
  });

  test.each(OLDER_CHECKS)('changes nothing if "%s" fails', (failsAt) => {
    const { status, steps, output, version } = update({ args, failsAt });
    const checks = OLDER_CHECKS.slice(0, OLDER_CHECKS.indexOf(failsAt) + 1);
    // The image of the newer version is built again.
    expect(steps).toEqual(checks.includes('build') ? [...checks, 'build'] : checks);
    expect(output).toContain('nothing was changed');
    expect([status, version]).toEqual([1, 'next']);
  });

  test('refuses a version that would run without the API keys', () => {
    const { status, output, version } = update({ args: ['--back', '0.1.0'], env: { HAS_KEYS: 'yes' } });
    expect(output).toContain('0.1.0 would run without API_KEYS_FILE');
    expect([status, version]).toEqual([1, 'next']);
    expect(update({ args, env: { HAS_KEYS: 'yes' } }).status).toBe(0);
  });

  test('builds the check if no running instance has it', () => {
    const { steps } = update({ args, env: { LACKS_CHECK: 'yes' } });
    expect(steps.slice(1, 3)).toEqual(['build of the check', 'data for 0.2.0']);
  });

  test('removes services that the older version lacks, and checks the data again', () => {
    const { steps } = update({ args, services: ['api', 'archiver', 'redis-1'], olderServices: ['api', 'redis-1'] });
    const removal = ['stop id-archiver', 'rm id-archiver', 'data for 0.2.0', 'instances '];
    expect(steps.slice(OLDER_CHECKS.length + 1, OLDER_CHECKS.length + 5)).toEqual(removal);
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
