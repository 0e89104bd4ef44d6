// The command line of ./items, and how it edits .env. A script replaces `docker`.
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { ROOT } from '../../stack/root.ts';
import { runWith } from '../support/fake-programs.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const DOCKER = `
echo "$*" >>"$DIR/calls"
case "$*" in
  *"\${FAILS_AT:-no command}"*) echo 'it has failed' >&2; exit "\${CODE:-1}" ;;
  *'{{.MemTotal}}') echo "$MEMORY_BYTES" ;;
  'compose ps --services '*) printf '%s\\n' api \${NODES:-redis-1} ;;
  *' check-instance') printf '%s\\n' "$OF_INSTANCE" '{}' ;;
  *' open-backup '*) echo "$FACTS" ;;
  *' 127.0.0.1:6379 ping') echo PONG ;;
  *' du -sk '*) echo "$REDIS_KB" ;;
  *' begin-backup '*) [ -z "$MEANWHILE" ] || MEANWHILE= sh -c "$MEANWHILE" || true ;;
  *'/ops/redis/backup.sh') echo "$6" ;;
  *' finish-backup '*) until [ "$1" = finish-backup ]; do shift; done; echo "keeps: $5."; mv "$2" "$(dirname "$2")/items-$(echo "$3" | tr -d :-)" ;;
  *' cat package.json') echo '"version": "'"\${VERSION:-1.2.3}"'"' ;;
  *' cat COMMIT') echo "$COMMIT" ;;
  *'.project.working_dir"}} api') echo "$STARTED_IN" ;;
  'image ls '*) printf '%s\\n' $IMAGES ;;
  'info '*) echo '[]' ;;
  *' printenv HOLD_URL') echo /holding ;;
  *'/main.ts status '*' --json') echo '{"holding": {"webhooks": '"\${HELD:-0}"', "since": null}}' ;;
  'compose config --environment') cat .env 2>/dev/null; env ;;
  'compose config') echo 'name: test' ;;
  'compose config --services') printf 'nginx\\napi\\n' ;;
  'compose logs '* | *' archive --help') echo "$*" ;;
  'compose ps --quiet api') [ -z "$IS_RUNNING" ] && [ ! -e started ] || echo a ;;
  'compose ps --all --status exited '*) printf '%s\\n' $EXITED ;;
  'start '*) echo "$2" >>started ;;
  'image inspect --format '*) echo items ;;
  *' exec -T prometheus '*) echo "$*" >>told ;;
  *' secrets') ! grep -q MISSPELLED .env || { echo 'no compose file reads MISSPELLED'; exit 1; } ;;
  *' key create '*) : >keys/api-keys.json; echo the-key ;;
  *' up '*) [ "$(cat ups 2>/dev/null | wc -l)" -ge "\${UNHEALTHY_UPS:-0}" ] || { echo "$*" >>ups; echo 'container test-nginx-1 is unhealthy' >&2; exit 1; } ;;
esac
case "$*" in
  *' up '* | *' nginx sh '*) [ -z "$DOCKER_ERROR" ] || { echo "Error response from daemon: $DOCKER_ERROR" >&2; exit 1; } ;;
esac
case "$*" in
  'compose --progress quiet up '*) echo "$*" >>ups ;;
esac`;

function deployment(env?: string) {
  const dir = join(temporaryFolder('items'), 'my items');
  const write = (path: string, text = ''): void => {
    mkdirSync(dirname(join(dir, path)), { recursive: true });
    writeFileSync(join(dir, path), text, { mode: 0o755 });
  };
  for (const path of ['ops/compose/keep-redis.sh', 'keys/.gitignore', 'tls/.gitignore']) write(path);
  write('package.json', '{ "version": "1.2.3" }');
  for (const path of ['items', 'ops/items', 'docker-compose.yml'])
    cpSync(join(ROOT, path), join(dir, path), { recursive: true });
  if (env !== undefined) writeFileSync(join(dir, '.env'), env);
  const read = (name: string): string | null =>
    existsSync(join(dir, name)) ? readFileSync(join(dir, name), 'utf8') : null;
  const items = (args: readonly string[], shell = {}) => {
    const { status, stdout, stderr } = runWith({ docker: DOCKER, sleep: 'true' }, dir, ['./items', ...args], shell);
    return { status, output: stdout + stderr };
  };
  return { dir, read, write, items };
}

test('the help lists every command of the client, and each own command has a help', () => {
  const { items } = deployment();
  const { output } = items(['--help']);
  const commands =
    /COMMANDS: .*= \{([^}]*)\}/.exec(readFileSync(join(ROOT, 'client/cli/run-items.ts'), 'utf8'))?.[1] ?? '';
  const passedOn = output.slice(output.indexOf('Passed on')).split(/[\s,]+/);
  expect(passedOn).toEqual(expect.arrayContaining(['import', ...(commands.match(/(?<=^ +'?)[\w-]+/gm) ?? [])]));
  const own = new Set(output.slice(0, output.indexOf('Passed on')).match(/(?<=^ {2})[a-z]+/gm));
  const table = readFileSync(join(ROOT, 'ops/items/commands.txt'), 'utf8');
  const listed = /^Passed on.*\n([^]*?)\n\n/m.exec(output)?.[1]?.match(/[\w-]+/g) ?? [];
  expect(new Set(table.match(/^[\w-]+/gm))).toEqual(new Set([...own, ...listed]));
  expect(own.size).toBeGreaterThan(8);
  for (const name of own)
    expect(items([name, '--help'])).toEqual({ status: 0, output: expect.stringMatching(`^./items ${name}`) as string });
});

test.each([
  [['bakcup'], 'There is no command "bakcup"'],
  [['backup'], 'Name the folder'],
  [['backup', 'a', '--keep', '0'], '--keep must be a whole number'],
  [['backup', 'a', '--drill-every', '31'], 'from 1 to 30'],
  [['restore', 'a', '--dril'], 'There is no option "--dril"'],
  [['scale', '65'], 'from 1 to 64'],
  [['install', '--host', 'https://a.example'], '--host needs a name'],
  [['install', 'PORT=1', '--proxy'], '--proxy needs --host'],
  [
    ['erase', 'jo@example.com', '--now'],
    '"erase --now" takes nothing else. Run it after you have erased the items. See "./items erase --now --help"',
  ],
  [['logs', 'api', 'ngnix'], 'There is no service "ngnix" here, only api nginx.'],
  [['status', '--data'], '--data needs a folder'],
])('%j is refused, and changes nothing', (args, text) => {
  const { items, read } = deployment();
  expect(items(args)).toEqual({ status: 2, output: expect.stringContaining(text) as string });
  expect([read('.env'), read('ups')]).toEqual([null, null]);
});

test('install writes a private .env, and a second run changes nothing', () => {
  const { items, read, dir } = deployment();
  const args = ['install', '--host', 'a.example', '--proxy', 'ARCHIVE_SECRET_ACCESS_KEY=a$b c'];
  expect(items(args).output).toMatch(/the-key[^]*The service runs at https:\/\/a\.example\n$/);
  const env = read('.env');
  expect(env?.split('\n').slice(1)).toEqual([
    "ARCHIVE_SECRET_ACCESS_KEY='a$b c'",
    'PUBLIC_URL=https://a.example',
    'TRUST_PROXY=loopback',
    '',
  ]);
  expect(statSync(join(dir, '.env')).mode & 0o777).toBe(0o600);
  expect(items(['install']).output).not.toContain('the-key');
  expect(read('.env')).toBe(env);
});

test('install waits for a container that is unhealthy until the others have started, but not for ever', () => {
  expect(deployment().items(['install'], { UNHEALTHY_UPS: '2' })).toEqual({
    status: 0,
    output: expect.not.stringContaining('unhealthy') as string,
  });
  expect(deployment().items(['install'], { UNHEALTHY_UPS: '99' })).toEqual({
    status: 1,
    output: expect.stringMatching(/test-nginx-1 is unhealthy[^]*The service did not start/) as string,
  });
});

test('install keeps what the operator has chosen, and takes back its changes if a setting is wrong', () => {
  const own = '# Mine.\nDURABILITY=memory\nCOMPOSE_PROFILES=replica\n';
  const { items, read } = deployment(own);
  expect(items(['install', 'MISSPELLED=1'])).toEqual({
    status: 1,
    output: expect.stringContaining('reads MISSPELLED') as string,
  });
  expect([read('.env'), read('ups')]).toEqual([own, null]);
  expect(items(['install']).status).toBe(0);
  expect(read('.env')).toBe(own);
});

test('install makes an API key also beside a running service, or says why not', () => {
  const { items } = deployment('# Mine.\n');
  expect(items(['install'], { IS_RUNNING: '1' }).output).toContain('the-key');
  expect(items(['install'], { IS_RUNNING: '1' }).output).toMatch(/No API key was made, because .*api-keys.json exists/);
  expect(deployment().items(['install', 'AUTH=off']).output).toContain('No API key was made, because AUTH is off');
});

const refusal = (text: string) => ({ status: 1, output: expect.stringContaining(text) as string });

test('install builds the images although Docker has some of their names, and starts no other version', () => {
  const built = deployment();
  expect(built.items(['install']).status).toBe(0);
  expect(built.read('calls')).toMatch(/ build\n[^]* up --detach/);

  const { items, read, dir } = deployment();
  const named = ['install', '--image', 'items:latest'];
  expect(items(named, { VERSION: '1.2.2' })).toEqual(refusal('items:latest has version 1.2.2'));
  expect(items(['install'], { IS_RUNNING: '1', VERSION: '1.2.2' })).toEqual(refusal('Run "./items update"'));
  const commit = 'git init -q && git -c user.name=T -c user.email=t@example.com commit -qm one --allow-empty';
  const COMMIT = runWith({}, dir, ['sh', '-c', `${commit} && git rev-parse --short=7 HEAD`]).stdout.trim();
  expect(items(named, { COMMIT: 'abcdef0' })).toEqual(refusal('is from commit abcdef0'));
  expect(items(['install'], { IS_RUNNING: '1', COMMIT: 'abcdef0' })).toEqual(refusal('The service runs abcdef0'));
  expect([read('.env'), read('ups')]).toEqual([null, null]);
  expect(items(named, { COMMIT }).status).toBe(0);
});

test('a second copy of the folder does not change the deployment of the first', () => {
  const [first, copy] = [deployment(), deployment()];
  for (const args of [['install'], ['apply'], ['key', 'create', 'shop']])
    expect(copy.items(args, { STARTED_IN: first.dir }).output).toContain(`was started in ${first.dir}. Run this there`);
  expect([copy.read('.env'), copy.read('ups')]).toEqual([null, null]);
  expect(first.items(['install'], { STARTED_IN: first.dir }).status).toBe(0);
  expect(copy.items(['install'], { STARTED_IN: '/has/moved' }).status).toBe(0);
});

test.each([
  ['HOLD_URL=s3://bucket/holding', '3', false],
  ['HOLD_URL=s3://bucket/holding', '0', true],
  ['LOG_LEVEL=warn', '3', true],
])('with %s and %s held webhooks, apply replaces the instances: %s', (line, HELD, isApplied) => {
  const { items, read, write } = deployment(`${line}\n`);
  write('ops/compose/update.sh', 'echo "$1" >applied');
  const { status, output } = items(['apply'], { IS_RUNNING: 'yes', HELD });
  expect([status === 0, read('applied') !== null], output).toEqual([isApplied, isApplied]);
});

test.each(['PORT=abc', 'STATUS_PORT=65536', 'TLS_PORT=443x'])('install and apply refuse %s', (line) => {
  const refused = { status: 1, output: expect.stringContaining(`${line.split('=')[0]} must be a port number`) };
  const [empty, installed] = [deployment(), deployment(`${line}\n`)];
  expect([empty.items(['install', line]), installed.items(['apply'])]).toEqual([refused, refused]);
  expect([empty.read('.env'), empty.read('ups'), installed.read('ups')]).toEqual([null, null, null]);
  expect(empty.items(['install', 'PORT=65535', 'TLS_PORT=0']).status).toBe(0);
});

test('logs passes options on, and the help of archive needs no installation', () => {
  const { items } = deployment();
  expect(items(['logs', '--tail', '5', 'api', '-f']).output).toBe('compose logs --tail 100 --tail 5 api -f\n');
  expect(items(['archive', 'verify', '--help']).output).toMatch(/^run .*--network none .* archive --help\n$/);
});

test('scale notes the number, and restarts no instance', () => {
  const { items, read } = deployment('INSTANCES=2\n');
  expect(items(['scale', '4'], { IS_RUNNING: '1', INSTANCES: '3' }).output).toContain('INSTANCES is set in your shell');
  expect(items(['scale', '4'], { IS_RUNNING: '1' }).status).toBe(0);
  expect([read('.env'), read('ups')]).toEqual(['INSTANCES=4\n', expect.stringMatching(/--no-recreate api\n$/)]);
  expect(deployment('SMALL=1\n').items(['scale', '4']).output).toContain('Run "./items grow" first');
});

test('scale replaces the container "secrets", which would write the former number at a restart', () => {
  const { items, read } = deployment('INSTANCES=4\n');
  expect(items(['scale', '2'], { IS_RUNNING: '1' }).status).toBe(0);
  expect(read('calls')).toMatch(/ rm --force secrets\n.* up --no-deps secrets\n/);
});

test('scale also changes the number of push workers, and the number that Prometheus expects', () => {
  const { items, read } = deployment('INSTANCES=2\n');
  expect(items(['scale', '4'], { IS_RUNNING: '1', NODES: 'push prometheus' }).status).toBe(0);
  expect(read('ups')).toMatch(/--no-recreate api\n.*--no-recreate push\n$/);
  expect(read('told')).toMatch(/prometheus sh \S+start\.sh --instances 4\n$/);
});

test.each([
  ['Pool overlaps with other one on this address space', 'DATA_NETWORK=10.89.241'],
  ['Bind for 127.0.0.1:8082 failed: port is already allocated', 'PORT, TLS_PORT or STATUS_PORT'],
])('install and doctor name the setting for "%s"', (DOCKER_ERROR, setting) => {
  const { items } = deployment();
  for (const verb of ['install', 'doctor']) {
    const { status, output } = items([verb], { DOCKER_ERROR });
    expect([status, output.includes('nginx rejects')]).toEqual([1, false]);
    expect(output).toContain(setting);
  }
});

const RUNS = { IS_RUNNING: '1' };

test.each([
  ['', 2_000, 'will need about 4096 MB'],
  ['', 3_800, undefined],
  ['SMALL=1\n', 950, undefined],
  // More than any swap file of this machine.
  ['SMALL=1\nREDIS_MAXMEMORY=1000gb\n', 950, 'will need about 2048450 MB'],
])('install and doctor compare %j with %i MB of memory', (env, megabytes, warning) => {
  const { items } = deployment(env);
  for (const verb of ['install', 'doctor'])
    expect(/will need about \d+ MB/.exec(items([verb], { MEMORY_BYTES: `${megabytes * 2 ** 20}` }).output)?.[0]).toBe(
      warning,
    );
});

test('the hook for certbot runs from a path with a space', () => {
  const { items, write, dir } = deployment();
  write('ops/tls/make-certificates.sh');
  write('ops/tls/certbot-hook.sh', 'echo renewed');
  const [line = ''] = /certbot certonly .*/.exec(items(['install', '--host', 'a.example']).output) ?? [];
  expect(runWith({ certbot: 'sh -c "$6"' }, dir, ['sh', '-c', line]).stdout).toBe('renewed\n');
});

test('of several names of the image, install takes the one with the version, and says so', () => {
  const { items, write, read } = deployment();
  for (const path of ['ops/unpacked', 'nginx.conf']) write(path);
  expect(items(['install'], { IMAGES: 'items-archiver:latest items:1.2.3' }).output).toContain('the image items:1.2.3');
  expect(read('.env')).toContain('IMAGE=items:1.2.3');
});

test.each([
  [' --problems', '1', 'The status of the service could not be checked'],
  [' check-endpoints', '137', 'The endpoints of pushes could not be checked'],
  [' check-instance', '137', 'The settings and files could not be checked'],
  ['ps --all', '1', 'The containers could not be checked'],
  ['image inspect --format', '1', 'The checks stopped early'],
])('doctor reports that "%s" has crashed', (FAILS_AT, CODE, text) => {
  expect(deployment().items(['doctor'], { ...RUNS, FAILS_AT, CODE })).toEqual({
    status: 1,
    output: expect.stringContaining(`Problem: ${text}`) as string,
  });
});

test('update starts the instances if all are stopped, unless it only checks', () => {
  const { items, read } = deployment();
  const EXITED = 'test-api-1 test-api-run-1a2b test-api-2';
  expect(items(['update']).output).toContain('The service does not run');
  expect(items(['update', '--check'], { EXITED }).output).toContain('The service does not run');
  expect(read('started')).toBeNull();
  expect(items(['update'], { EXITED }).output).not.toContain('The service does not run');
  expect(read('started')).toBe('test-api-1\ntest-api-2\n');
});

test('doctor prints a warning, and does not count it as a problem', () => {
  const { output } = deployment().items(['doctor'], {
    ...RUNS,
    OF_INSTANCE: 'Warning: Node is old.\nA file is wrong.',
  });
  expect(output.match(/.*(Node is old|A file is wrong)/g)).toEqual([
    'Warning: Node is old',
    'Problem: A file is wrong',
  ]);
});

test('doctor does not take an empty note, which a full disk leaves, for a backup', () => {
  const { items, write } = deployment();
  write('.last-backup');
  expect(items(['doctor'], RUNS).output).toContain('Problem: No backup has been made');
});

function backUp(shell = {}, options: readonly string[] = [], { dir, items, read } = deployment()) {
  const result = items(['backup', 'to', ...options], { ...RUNS, ...shell });
  const names = readdirSync(join(dir, 'to'));
  return { ...result, names, fileOf: (name: string) => read(`to/${names[0]}/${name}`) };
}

describe('backup', () => {
  test('has the commands that restore it, and a line for cron with a drill', () => {
    const { output, names, fileOf } = backUp();
    expect(output).toMatch(/^ {2}17 3 .* --keep 14 --drill-every 7 >\/dev\/null$/m);
    expect(fileOf('RESTORE.txt')).toMatch(new RegExp(`^  ./items restore '.*/my items/to/${names.join()}'$`, 'm'));
  });

  test('says that it lacks a managed Redis', () => {
    const { status, output, fileOf } = backUp({ REDIS_URL: 'rediss://redis.example' });
    expect([status, /everything|--drill/.test(output)]).toEqual([0, false]);
    expect(output).toContain('lacks the managed Redis');
    expect(fileOf('RESTORE.txt')).toContain('restore a snapshot at your provider');
  });

  test.each([
    { REDIS_URL: 'rediss://redis.example' },
    { SHARDS: '2', NODES: 'redis-1-1 redis-2-1' },
    { HOST_ADDRESS: '10.0.0.1' },
  ])('with %j leads to sections of the manual that exist', (shell) => {
    const text = backUp(shell).fileOf('RESTORE.txt') ?? '';
    const links = [...text.matchAll(/(docs\/[a-z/-]+\.md)#([a-z-]+)/g)];
    expect(links).toHaveLength(2);
    for (const [, page = '', anchor = ''] of links) {
      const headings = readFileSync(join(ROOT, page), 'utf8').match(/(?<=^#+ ).+/gm) ?? [];
      expect(headings.map((heading) => heading.toLowerCase().replaceAll(' ', '-'))).toContain(anchor);
    }
  });

  test('asks the next node if one refuses, and fails without one of each master', () => {
    expect(backUp({ NODES: 'redis-1 redis-2', FAILS_AT: 'redis-2 sh' }).fileOf('redis-all.tar')).toBe('redis-1\n');
    const cluster = { SHARDS: '2', NODES: 'redis-1-1 redis-1-2 redis-2-1' };
    expect(['redis-1.tar', 'redis-2.tar'].map(backUp(cluster).fileOf)).toEqual(['redis-1-2\n', 'redis-2-1\n']);
    const { status, names, output } = backUp({ ...cluster, FAILS_AT: 'redis-2-1 sh' });
    expect([status, names]).toEqual([1, []]);
    expect(output).toContain('Redis could not be saved: it has failed');
  });

  test('blames a full disk, and not Redis', () => {
    const { status, names, output } = backUp({ REDIS_KB: `${2 ** 40}` });
    expect([status, names]).toEqual([1, []]);
    expect(output).toMatch(/to is too full: \d+ MB are free, and the backup needs at least 1073741824 MB/);
  });

  test('refuses a second one at the same time, unless that is of another installation', () => {
    const { status, names, output } = backUp({ MEANWHILE: './items backup to' });
    expect([status, names.length, output.includes('Another backup is running')]).toEqual([0, 1, true]);
    const beside = backUp({ MEANWHILE: `'${deployment().dir}/items' backup to` });
    expect([beside.status, beside.names.length]).toEqual([0, 2]);
  });

  test('clears away one that was killed', () => {
    const here = deployment();
    const killed = backUp(
      { MEANWHILE: 'for work in to/.unfinished-*-[0-9]*; do kill -9 "${work##*-}"; done' },
      [],
      here,
    );
    expect(killed.status).toBeNull();
    expect(backUp({}, [], here)).toMatchObject({ status: 0, names: [expect.stringMatching(/^items-/)] });
  });

  test('whose drill fails deletes no earlier one, and does not count', () => {
    const here = deployment();
    const { status, output } = backUp({ FAILS_AT: 'open-backup' }, ['--keep', '1', '--drill'], here);
    expect(output).toMatch(/keeps: \.[^]*it has failed[^]*is not proved/);
    expect([status, here.read('.last-backup')]).toEqual([1, null]);
  });
});

test.each([
  ['Sentinel', '', ['up --detach --scale archiver=0']],
  ['small', 'SMALL=1\n', []],
])('a restore of the %s deployment catches up before an archiver starts', (_, env, holding) => {
  const { items, write, read, dir } = deployment(env);
  for (const path of ['from/setup.key', 'from/redis-all.tar']) write(path, 'x');
  runWith({}, dir, ['tar', '-cf', 'from/settings.tar', 'package.json']);
  const FACTS = `path=${dir}/from\narchiveId=a\nbeganAt=2027-01-31T03:17:00Z`;
  expect(items(['restore', 'from'], { FACTS })).toMatchObject({ status: 0 });
  const calls = read('calls')?.match(/(?<= )(up|catch-up)( .*|$)/gm) ?? [];
  expect(calls).toEqual([
    expect.stringMatching(/^up --detach --wait redis-1( (redis-\d|sentinel-\d|keeper))*$/),
    ...holding,
    'catch-up --no-verify',
    'up --detach',
    'catch-up',
    'up --detach --wait',
  ]);
});

test('after a failed drill, no file of that backup is older than its manifest', () => {
  const { items, write, dir } = deployment('');
  for (const name of ['setup.key', 'redis-all.tar', 'archive/archive.json', 'backup.json']) write(`from/${name}`, 'x');
  runWith({}, dir, ['tar', '-cf', 'from/settings.tar', 'package.json']);
  const FACTS = `path=${dir}/from\narchiveId=a\nbeganAt=2027-01-31T03:17:00Z\nheldWebhooks=0`;
  const timeOf = (name: string): number => statSync(join(dir, 'from', name)).mtimeMs;
  utimesSync(join(dir, 'from/archive/archive.json'), 1e9, 1e9);
  expect(items(['restore', 'from', '--drill'], { FACTS })).toMatchObject({ status: 0 });
  expect(timeOf('backup.json')).toBeGreaterThan(timeOf('archive/archive.json'));
  expect(items(['restore', 'from', '--drill'], { FACTS, FAILS_AT: 'catch-up' }).output).toContain('The drill failed');
  expect(timeOf('backup.json')).toBeLessThan(timeOf('archive/archive.json'));
});

const nodeOf = (version: string): string => `#!/bin/sh
case $1 in --require=*) shift ;; esac
case $1 in --version) echo v${version} ;; */build.mjs) mkdir -p dist && : >dist/package.json ;; *) echo "${version} $1" ;; esac`;

test('with --data, it adds the packages of a version that "git pull" has brought', () => {
  const { items, write, dir } = deployment();
  write('node', nodeOf('24.16.0'));
  write('stack/bootstrap.sh', 'echo "bootstrap $*"');
  for (const path of ['stack/up.mjs', 'package-lock.json', 'node_modules/.package-lock.json']) write(path);
  const run = (): string => items(['archive', 'verify', '--data', 'data']).output;
  expect(run()).not.toContain('bootstrap');
  utimesSync(join(dir, 'node_modules/.package-lock.json'), 0, 0);
  expect(run()).toMatch(/^bootstrap --missing\n24.*command.ts\n$/);
});

test('with --data, it takes the Node of "npm run up", and never a missing or outdated build', () => {
  const { items, write, dir } = deployment();
  for (const path of ['stack/up.mjs', 'stack/bootstrap.sh', 'src/main.ts', 'client/cli/main.ts']) write(path);
  const run = (): string => items(['archive', 'verify', '--data', 'data']).output;
  write('node', nodeOf('20.20.2'));
  expect(run()).toMatch(/^20.*\/dist\/src\/archiver\/command.js\nBuilding/);
  expect(run()).not.toContain('Building');
  utimesSync(join(dir, 'dist/package.json'), 0, 0);
  expect(run()).toContain('Building');
  write('node_modules/.bin/node', nodeOf('24.16.0'));
  expect(run()).toMatch(/^24.*items\/src\/archiver\/command.ts\n$/);
});
