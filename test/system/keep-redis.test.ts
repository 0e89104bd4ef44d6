// A rollback must not start an older Redis on the data of a newer one. Compose is real; only what runs is made up.
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, globSync, readFileSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { findProgram } from '../../stack/engine.ts';
import { ROOT } from '../../stack/root.ts';
import { needDocker } from '../support/compose.ts';
import { runWith } from '../support/fake-programs.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

needDocker();

const DOCKER = `case "$1 $2" in
  'compose ps') echo id ;;
  'inspect '*) printf '%s\\n' "$RUNNING" ;;
  *) exec ${findProgram('docker')} "$@" ;;
esac`;
const [OURS = ''] = /(?<=image: )redis:\S+/.exec(readFileSync(join(ROOT, 'docker-compose.yml'), 'utf8')) ?? [];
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
  return {
    run: (RUNNING: string, more = {}) =>
      runWith({ docker: DOCKER }, cwd, ['sh', 'ops/compose/keep-redis.sh'], { HOME: env.HOME, RUNNING, ...more }),
    config: () => String(execFileSync('docker', ['compose', '--profile', '*', 'config'], { cwd, env })),
    settings: () => readFileSync(join(cwd, '.env'), 'utf8'),
    hasFile: () => existsSync(join(cwd, 'docker-compose.kept-redis.yml')),
  };
}

test.each([
  ['one machine, and no line break at the end of .env', 'PORT=8081'],
  ['the small deployment', 'SMALL=1\n'],
  ['three masters', 'SHARDS=3\n'],
  ['three machines', `${MACHINES}COMPOSE_FILE=docker-compose.yml:ops/compose/hosts-$SHARDS.yml\n`],
])('a newer Redis stays, until the files have caught up: %s', (_, settings) => {
  const { run, config, hasFile, ...now } = deployment(settings);
  const before = config();

  // The second node has not been updated yet.
  expect(run(`redis-1 ${NEWER}\nredis-2 ${OURS}`)).toMatchObject({ status: 0, stdout: expect.stringContaining(NEWER) });
  expect(services(config())).toBe(services(before).replaceAll(`image: ${OURS}`, `image: ${NEWER}`));

  expect(run(`redis-1 ${OURS}`)).toMatchObject({ status: 0, stdout: '' });
  expect([config(), now.settings().trimEnd(), hasFile()]).toEqual([before, settings.trimEnd(), false]);
});

test.each([`redis-1 ${OURS}9`, 'redis-1 redis:7.10.0', 'redis-1 valkey/valkey:10.1', `mine ${NEWER}`, ''])(
  'nothing changes if "%s" runs',
  (running) => {
    const { run, settings, hasFile } = deployment('PORT=8081\n');
    expect([run(running).status, settings(), hasFile()]).toEqual([0, 'PORT=8081\n', false]);
  },
);

test('it fails if the shell hides the setting', () => {
  const { status, stderr } = deployment('').run(`redis-1 ${NEWER}`, { COMPOSE_FILE: 'docker-compose.yml' });
  expect([status, stderr]).toEqual([1, expect.stringContaining('COMPOSE_FILE in your shell')]);
});
