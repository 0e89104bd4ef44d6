// The command line of ./items, and how it edits .env. A script replaces `docker`.
import { cpSync, existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ROOT } from '../../../stack/root.ts';
import { runWith } from '../../support/fake-programs.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';

const DOCKER = `
case "$*" in
  'info '*) echo '[]' ;;
  'compose config --environment') cat .env 2>/dev/null; env ;;
  'compose config') echo 'name: test' ;;
  'compose config --services') printf 'nginx\\napi\\n' ;;
  'compose logs '* | *'/archiver/command.ts --help') echo "$*" ;;
  'compose ps --quiet api') [ -z "$IS_RUNNING" ] || echo a ;;
  'image inspect --format '*) echo items ;;
  *' secrets') ! grep -q MISSPELLED .env || { echo 'no compose file reads MISSPELLED'; exit 1; } ;;
  *'/access/main.ts create '*) : >keys/api-keys.json; echo the-key ;;
  *' up '* | *' nginx sh '*) [ -z "$DOCKER_ERROR" ] || { echo "Error response from daemon: $DOCKER_ERROR" >&2; exit 1; } ;;
esac
case "$*" in
  'compose --progress quiet up '*) echo "$*" >>ups ;;
esac`;

function deployment(env?: string) {
  const dir = temporaryFolder('items');
  for (const path of ['items', 'ops/items', 'docker-compose.yml'])
    cpSync(join(ROOT, path), join(dir, path), { recursive: true });
  if (env !== undefined) writeFileSync(join(dir, '.env'), env);
  const read = (name: string): string | null =>
    existsSync(join(dir, name)) ? readFileSync(join(dir, name), 'utf8') : null;
  const items = (args: readonly string[], shell = {}) => {
    const { status, stdout, stderr } = runWith({ docker: DOCKER }, dir, ['./items', ...args], shell);
    return { status, output: stdout + stderr };
  };
  return { dir, read, items };
}

test('the help lists every command of the client, and each own command has a help', () => {
  const { items } = deployment();
  const { output } = items(['--help']);
  const commands =
    /COMMANDS: .*= \{([^}]*)\}/.exec(readFileSync(join(ROOT, 'client/cli/run-items.ts'), 'utf8'))?.[1] ?? '';
  const passedOn = output.slice(output.indexOf('Passed on')).split(/[\s,]+/);
  expect(passedOn).toEqual(expect.arrayContaining(['import', ...(commands.match(/(?<=^ +'?)[\w-]+/gm) ?? [])]));
  const own = new Set(output.slice(0, output.indexOf('Passed on')).match(/(?<=^ {2})[a-z]+/gm));
  expect(own.size).toBeGreaterThan(8);
  for (const name of own)
    expect(items([name, '--help'])).toEqual({ status: 0, output: expect.stringMatching(`^./items ${name}`) as string });
});

test.each([
  [['bakcup'], 'There is no command "bakcup"'],
  [['backup'], 'Name the folder'],
  [['backup', 'a', '--keep', '0'], '--keep must be a whole number'],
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

test('install writes a private .env with safe values, and a second run changes nothing', () => {
  const { items, read, dir } = deployment();
  const args = ['install', '--host', 'a.example', '--proxy', 'ARCHIVE_SECRET_ACCESS_KEY=a$b c'];
  expect(items(args).output).toMatch(/the-key[^]*The service runs at https:\/\/a\.example\n$/);
  const env = read('.env');
  expect(env?.split('\n').slice(1)).toEqual([
    "ARCHIVE_SECRET_ACCESS_KEY='a$b c'",
    'COMPOSE_PROFILES=push',
    'DURABILITY=disk',
    'PUBLIC_URL=https://a.example',
    'TRUST_PROXY=loopback',
    '',
  ]);
  expect(statSync(join(dir, '.env')).mode & 0o777).toBe(0o600);
  expect(items(['install']).output).not.toContain('the-key');
  expect(read('.env')).toBe(env);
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
  expect(read('.env')).toBe('# Mine.\nDURABILITY=memory\nCOMPOSE_PROFILES=replica,push\n');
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
  expect(items(['archive', 'verify', '--help']).output).toMatch(/^run .*--network none .*command.ts --help\n$/);
});

test('scale notes the number, and restarts no instance', () => {
  const { items, read } = deployment('INSTANCES=2\n');
  expect(items(['scale', '4'], { IS_RUNNING: '1', INSTANCES: '3' }).output).toContain('INSTANCES is set in your shell');
  expect(items(['scale', '4'], { IS_RUNNING: '1' }).status).toBe(0);
  expect([read('.env'), read('ups')]).toEqual(['INSTANCES=4\n', expect.stringMatching(/--no-recreate api\n$/)]);
  expect(deployment('SMALL=1\n').items(['scale', '4']).output).toContain('Run "./items grow" first');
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
