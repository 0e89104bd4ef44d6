// No update, rollback or restore may start an older Redis on the data of a newer one. Compose is real; only what runs is made up.
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, globSync, readFileSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { findProgram } from '../../stack/engine.ts';
import { ROOT } from '../../stack/root.ts';
import { needDocker } from '../support/compose.ts';
import { runWith } from '../support/fake-programs.ts';
import { NEWEST_8_6, REDIS_IMAGE as OURS, redisFiles } from '../support/redis-versions.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

needDocker();

const DOCKER = `case "$1 $2" in
  'compose ps') echo id ;;
  'inspect '*) printf '%s\\n' "$RUNNING" ;;
  'volume ls') [ -z "$VOLUME" ] || echo items_redis-1 ;;
  'run '*) cat "$VOLUME" ;;
  *) exec ${findProgram('docker')} "$@" ;;
esac`;
const COMPOSE = readFileSync(join(ROOT, 'docker-compose.yml'), 'utf8');
const NEWER = 'redis:10.0.1';
const MACHINES = 'HOST_1=10.0.0.1\nHOST_2=10.0.0.2\nHOST_3=10.0.0.3\nHOST_ADDRESS=10.0.0.1\nSHARDS=3\n';

/** Without the blocks that services only refer to. */
const services = (text: string): string => text.split(/^x-/m)[0]!;

function deployment(settings: string) {
  const cwd = temporaryFolder('keep-redis');
  for (const path of [...globSync('docker-compose*.yml', { cwd: ROOT }), 'ops/compose'])
    cpSync(join(ROOT, path), join(cwd, path), { recursive: true });
  writeFileSync(join(cwd, '.env'), settings);
  const env = { HOME: homedir(), PATH: process.env['PATH'] };
  const config = () => String(execFileSync('docker', ['compose', '--profile', '*', 'config'], { cwd, env }));
  return {
    cwd,
    run: (RUNNING: string, more = {}, ...args: string[]) =>
      runWith({ docker: DOCKER }, cwd, ['sh', 'ops/compose/keep-redis.sh', ...args], {
        HOME: env.HOME,
        RUNNING,
        ...more,
      }),
    config,
    images: () => [...new Set(services(config()).match(/(?<=image: )\S*redis:\S+/g))],
    /** Gives the compose file the image of another release. */
    ship: (image: string) =>
      writeFileSync(join(cwd, 'docker-compose.yml'), COMPOSE.replace(/\$\{REDIS_IMAGE.*/, image)),
    settings: () => readFileSync(join(cwd, '.env'), 'utf8'),
    hasFile: () => existsSync(join(cwd, 'docker-compose.kept-redis.yml')),
  };
}

const DEPLOYMENTS = [
  ['one machine, and no line break at the end of .env', 'PORT=8081'],
  ['the small deployment', 'SMALL=1\n'],
  ['three masters', 'SHARDS=3\n'],
  ['three machines', `${MACHINES}COMPOSE_FILE=docker-compose.yml:ops/compose/hosts-$SHARDS.yml\n`],
];

test.each(DEPLOYMENTS)('8.6 gets its newest patch: %s', (_, settings) => {
  const { run, config } = deployment(settings);
  const expected = services(config()).replaceAll(`image: ${OURS}`, `image: ${NEWEST_8_6}`);
  // The newest node decides.
  expect(run('redis-1 redis:8.6.3\nredis-2 redis:8.2.9').stdout).toContain(`Redis uses ${NEWEST_8_6}`);
  expect(services(config())).toBe(expected);
});

test('a newer Redis stays, also without containers, until the files have caught up', () => {
  const { run, images, ship, settings } = deployment('PORT=8081\n');
  run(`redis-1 ${NEWER}`);
  expect(run('')).toMatchObject({ status: 0, stdout: '' });
  expect(images()).toEqual([NEWER]);
  ship('${REDIS_IMAGE:-redis:10.0.2}');
  expect([run(`redis-1 ${NEWER}`).status, settings()]).toEqual([0, 'PORT=8081\n']);
});

test('our line is found after an editor has saved .env with CRLF', () => {
  const first = deployment('');
  first.run('redis-1 redis:8.6.3');
  const { run, ship, settings } = deployment(first.settings().replaceAll('\n', '\r\n'));
  ship(`\${REDIS_IMAGE:-${NEWER}}`);
  expect([run('').status, settings()]).toEqual([0, '']);
});

test('REDIS_IMAGE takes the place of a compose file that pins the image', () => {
  const pin = 'COMPOSE_FILE=${COMPOSE_FILE:-docker-compose.yml}:docker-compose.kept-redis.yml\n';
  const { run, images, hasFile, cwd } = deployment(pin);
  writeFileSync(join(cwd, 'docker-compose.kept-redis.yml'), 'services:\n  redis-1: { image: "redis:8.6.3" }\n');
  expect([run('redis-1 redis:8.6.3').status, images(), hasFile()]).toEqual([0, [NEWEST_8_6], false]);
});

test.each(['redis:8.6.12', 'registry.example.com/redis:8.6.8'])('%s stays if it is written into our line', (image) => {
  const first = deployment('');
  first.run('redis-1 redis:8.6.3');
  const { run, images } = deployment(first.settings().replace(NEWEST_8_6, image));
  expect([run(`redis-1 ${NEWEST_8_6}`).status, images()]).toEqual([0, [image]]);
});

test.each([`redis-1 ${OURS}9`, 'redis-1 redis:7.10.0', 'redis-1 valkey/valkey:10.1', `mine ${NEWER}`, ''])(
  'nothing changes if "%s" runs',
  (running) => {
    const { run, settings, hasFile } = deployment('PORT=8081\n');
    expect([run(running).status, settings(), hasFile()]).toEqual([0, 'PORT=8081\n', false]);
  },
);

test('after "docker compose down", the volumes say which Redis they need', () => {
  const { run, images, cwd } = deployment('');
  const VOLUME = redisFiles(cwd, '8.6.3').base;
  expect([run('', { VOLUME }).status, images()]).toEqual([0, [NEWEST_8_6]]);
});

test.each([
  ['8.6.3', NEWEST_8_6],
  ['8.2.9', OURS],
] as const)('a backup of %s gets %s, and --print only says so', (version, image) => {
  const { run, images, settings, cwd } = deployment('');
  const { tar } = redisFiles(cwd, version);
  expect([run('', {}, '--print', tar).stdout, settings()]).toEqual([`${image}\n`, '']);
  expect([run('', {}, tar).status, images()]).toEqual([0, [image]]);
});

test.each([
  ['.env', `REDIS_IMAGE=${OURS}\n`, {}],
  ['the shell', '', { REDIS_IMAGE: OURS }],
])('it fails if %s chooses a Redis that cannot read the data', (_, given, shell) => {
  const { run, settings } = deployment(given);
  const { status, stderr } = run('redis-1 redis:8.6.3', shell);
  expect([status, stderr, settings()]).toEqual([1, expect.stringContaining(`Choose ${NEWEST_8_6}`), given]);
});
