// `./items --data DIR` while the service is stopped, and the commands of the image that need no container.
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { previousRelease } from '../../src/app/previous-release.ts';
import { needNumber, quoted } from '../../src/operator/local/output.ts';
import { ROOT } from '../../stack/root.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

function run(program: string, args: readonly string[], input = '') {
  const { status, stdout, stderr } = spawnSync(program, args, { cwd: ROOT, input, encoding: 'utf8' });
  return { status, output: stdout + stderr };
}

function stoppedService() {
  const data = join(temporaryFolder('items'), 'my data');
  mkdirSync(join(data, 'logs'), { recursive: true });
  writeFileSync(join(data, 'up.txt'), 'PID=0\n');
  for (const name of ['instance-1', 'nginx']) writeFileSync(join(data, `logs/${name}.log`), `first\nlast of ${name}\n`);
  return { items: (line: string) => run(join(ROOT, 'items'), [...line.split(' '), '--data', data]) };
}

test.each([
  ['status', 3, "install --data '"],
  ['backup to', 1, 'items: The service does not run in '],
  ['scale 3', 1, "my data' --instances 3\n"],
  [
    'install PORT=1',
    2,
    'there is no PORT=1. Put settings such as PUBLIC_URL into the environment. See "./items install --help".',
  ],
  ['logs redis', 2, 'There is no log of "redis", only instance-1 nginx.'],
  ['doctor', 1, 'Problem: The service has never run in '],
])('"%s" exits with %i', (line, status, text) => {
  expect(stoppedService().items(line)).toEqual({ status, output: expect.stringContaining(text) as string });
});

test('logs knows the instances as "api"', () => {
  expect(stoppedService().items('logs --tail 1 api')).toEqual({ status: 0, output: 'last of instance-1\n' });
});

const inShell = (...words: string[]) => run('sh', ['-c', '. ops/items/main.sh && "$@"', 'sh', ...words]);

test.each(['/a/b-c_d.e:1=2,@+', 'a b', "it's", '$HOME', '~'])('the shell and the steps quote %s alike', (word) => {
  expect(inShell('quoted', word).output).toBe(quoted(word));
});

test.each(['', '0', '01', '17', '1.5', '-1'])('the shell and the steps refuse the number "%s" alike', (value) => {
  const message = /^items: (.*) See/.exec(inShell('need_number', 'N', value, '16').output)?.[1];
  expect(() => needNumber('N', value, 16)).toThrow(new RegExp(`^${message}$`));
});

test('pack lists each file with the checksum that "./items update" computes', () => {
  const to = temporaryFolder('pack');
  execFileSync(process.execPath, ['src/operator/image/pack.ts', ROOT, to], { cwd: ROOT });
  const [id, ...lines] = readFileSync(join(to, 'ops/unpacked'), 'utf8').split('\n');
  expect(id).toMatch(/^[0-9a-f]{32}$/);
  for (const path of ['items', '.env.example', 'docker-compose.yml', 'ops/items/main.sh', 'docs/install.md'])
    expect(lines).toContain(run('cksum', [path]).output.trim());
  expect(statSync(join(to, 'items')).mode & 0o777).toBe(0o755);
});

/** Runs the script of update-check in an instance that has only these packages. */
function checkUpdateIn(version: string, packages: readonly string[]) {
  const instance = temporaryFolder('instance');
  writeFileSync(join(instance, 'package.json'), JSON.stringify({ version }));
  mkdirSync(join(instance, 'node_modules'));
  for (const name of packages) symlinkSync(join(ROOT, 'node_modules', name), join(instance, 'node_modules', name));
  const options = { cwd: ROOT, encoding: 'utf8', maxBuffer: Infinity } as const;
  const script = execFileSync(process.execPath, ['src/operator/image/update-check.ts'], options);
  // The check does not connect to Redis.
  const node = `REDIS_URL=redis://127.0.0.1:1 '${process.execPath}' `;
  return run('sh', [], script.replaceAll(' /app', ` '${instance}'`).replace(/^node /m, node));
}

test('the script of update-check refuses an old instance without loading its packages', () => {
  expect(checkUpdateIn('0.0.1', [])).toEqual({
    status: 1,
    output: expect.stringMatching(/^The version that runs is older than/) as string,
  });
});

test('the script of update-check runs with the packages of the previous release', () => {
  // Add a package here only if the image of that release has it.
  const packages =
    'ajv ajv-formats close-with-grace ioredis ipaddr.js jsonc-parser lru-cache p-limit pino prom-client redlock zod';
  expect(checkUpdateIn(previousRelease(), packages.split(' '))).toEqual({
    status: 0,
    output: expect.stringContaining('Check yourself: ') as string,
  });
});
