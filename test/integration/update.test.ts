// The order in which update.sh replaces everything, and where it stops. Scripts replace `docker` and the restarts.
import { copyFileSync, existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runWith } from '../support/fake-programs.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const SCRIPT = join(import.meta.dirname, '../../ops/compose/update.sh');

/** Names the steps by their commands. The file "fails-at" has the name of a step that fails. */
const DOCKER = `
case "$*" in
  'compose ps --services --status running') cat "$DIR/services"; exit ;;
  'compose config --services') cat "$DIR/services"; exit ;;
  'compose config --environment') echo "IMAGE=$IMAGE"; exit ;;
  'compose ps --quiet api') printf 'a\\nb\\n'; exit ;;
  *' du -sk /data') printf '1000\\t/data\\n'; exit ;;
  *' df -Pk /data') printf 'Filesystem\\n/dev/a 9 9 %s 1%% /data\\n' "$(cat "$DIR/free")"; exit ;;
  'compose config --quiet') step='compose files' ;;
  *' secrets') step='.env' ;;
  *'/settled.sh') step='sync' ;;
  'compose build') step='build' ;;
  'compose pull --policy missing') step='pull' ;;
  *' src/main.ts --check') step='settings' ;;
  *' /ops/nginx/start.sh -t') step='nginx.conf' ;;
  'compose exec -T '*' sh /ops/redis/backup.sh') step="backup of $4"; echo items ;;
  'compose up '*' keeper') step='keepers' ;;
  'compose up '*' nginx') step='nginx' ;;
  *' sh /ops/nginx/reload.sh') step='reload' ;;
  'compose up --detach --wait --scale api=2') step='others' ;;
  'compose kill '* | 'compose restart alert-log') exit ;;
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
  readonly image?: string;
};

function update({ services = ['api', 'redis-1', 'redis-2'], freeKb = 1e9, args = [], ...options }: Case = {}) {
  const { failsAt = '', image = '' } = options;
  const dir = temporaryFolder('update');
  const scripts = join(dir, 'ops/compose');
  mkdirSync(scripts, { recursive: true });
  mkdirSync(join(dir, 'ops/nginx'));
  copyFileSync(SCRIPT, join(scripts, 'update.sh'));
  copyFileSync(join(import.meta.dirname, '../../CHANGELOG.md'), join(dir, 'CHANGELOG.md'));
  const files = {
    'docker-compose.yml': '',
    'nginx.conf': '',
    'ops/nginx/reload.sh': '',
    'ops/compose/restart-redis.sh': restartOf('Redis'),
    'ops/compose/restart-instances.sh': restartOf('instances'),
    services: `${services.join('\n')}\n`,
    'fails-at': failsAt,
    free: `${freeKb}`,
    steps: '',
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(dir, name), text);
  const programs = { docker: DOCKER, git: 'echo "git $*" >>"$DIR/steps"' };
  const command = ['sh', 'ops/compose/update.sh', ...args] as const;
  const { status, stdout, stderr } = runWith(programs, dir, command, { IMAGE: image });
  const steps = readFileSync(join(dir, 'steps'), 'utf8').trimEnd().split('\n');
  const backups = existsSync(join(dir, 'backups')) ? readdirSync(join(dir, 'backups')) : [];
  return { status, output: stdout + stderr, steps, backups };
}

const CHECKS = ['compose files', '.env', 'sync', 'build', 'settings', 'nginx.conf'];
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

test('pulls IMAGE instead of building one', () => {
  const { steps } = update({ image: 'registry.example.com/item-integration:1.0.0' });
  expect(steps.slice(0, 5)).toEqual(CHECKS.map((step) => (step === 'build' ? 'pull' : step)).slice(0, 5));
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

test('--back checks out the older version, and replaces the instances before Redis', () => {
  const { status, steps } = update({ args: ['--back', '09824f2'] });
  expect(steps[0]).toBe('git checkout --quiet 09824f2');
  expect(steps.slice(-6)).toEqual(['instances ', 'keepers', 'Redis --changed', ...REST]);
  expect(status).toBe(0);
});

test('--back can be run again after a failure, because the newer version has the script', () => {
  const { steps } = update({ args: ['--back', '09824f2'], failsAt: 'keepers' });
  expect(steps.slice(-2)).toEqual(['keepers', 'git checkout --quiet -']);
});

test.each([
  ['0.1.0', 'e2ab88c'],
  ['0.2.0', '09824f2'],
  ['v0.3.0', 'b8304e4'],
  ['0.4.0', 'v0.4.0'],
])('--back %s checks out %s', (version, commit) => {
  expect(update({ args: ['--back', version] }).steps[0]).toBe(`git checkout --quiet ${commit}`);
});
