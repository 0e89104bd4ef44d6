// Private keys and backups stay private, and a failed backup leaves the previous one. Scripts replace `docker` and `kubectl`.
import { execFileSync, spawnSync } from 'node:child_process';
import { chmodSync, cpSync, existsSync, globSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ROOT } from '../../../stack/root.ts';
import { runWith } from '../../support/fake-programs.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';

const modeOf = (path: string): string => (statSync(path).mode & 0o777).toString(8);

/** A checkout, and the files of certbot in it. */
function withCertbot(docker: string) {
  const dir = temporaryFolder('certbot');
  cpSync(join(ROOT, 'ops/tls'), join(dir, 'ops/tls'), { recursive: true });
  mkdirSync(join(dir, 'tls'));
  const request = 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=own';
  execFileSync('openssl', `${request} -keyout privkey.pem -out fullchain.pem`.split(' '), {
    cwd: dir,
    stdio: 'ignore',
  });
  const hook = () => runWith({ docker }, dir, ['sh', 'ops/tls/certbot-hook.sh'], { RENEWED_LINEAGE: dir });
  return { dir, hook };
}

test('only their owner can read private keys, also those that were readable before', () => {
  const { dir, hook } = withCertbot('');
  const keys = ['ca.key', 'nginx.key', 'redis.key', 'password-seed'].map((name) => join(dir, 'tls', name));
  expect(hook()).toMatchObject({ status: 0 });
  expect(keys.map(modeOf)).toEqual(['600', '600', '600', '600']);
  expect(readFileSync(join(dir, 'tls/nginx.key'))).toEqual(readFileSync(join(dir, 'privkey.pem')));

  for (const key of keys) chmodSync(key, 0o644);
  execFileSync('sh', ['ops/tls/make-certificates.sh', 'tls'], { cwd: dir });
  expect(keys.map(modeOf)).toEqual(['600', '600', '600', '600']);
});

test('the certbot hook guesses no folder if Compose is too old to print the settings', () => {
  const { dir, hook } = withCertbot('exit 1');
  expect(hook()).toMatchObject({ status: 1, stderr: expect.stringContaining('Compose 2.27.2 or later') as string });
  expect(existsSync(join(dir, 'tls/nginx.key'))).toBe(false);
});

/** The lines and inline code of the manual in which the shell or tar writes a backup. */
const backupCommands = globSync(['*.md', 'docs/**/*.md'], { cwd: ROOT })
  .filter((page) => page !== 'CHANGELOG.md')
  .flatMap((page) => readFileSync(join(ROOT, page), 'utf8').split(/[\n`]/))
  .filter((text) => /(>|-cf )[\w-]+\.(tar|new)\b/.test(text));

test('the manual has backup commands', () => expect(backupCommands).not.toEqual([]));

test.each(backupCommands)('%s writes a private file that git ignores, and keeps it after a failure', (command) => {
  const dir = temporaryFolder('backup');
  const name = /[\w-]+\.tar(?=\)?$)/.exec(command)?.[0] ?? '';
  const run = (end: string) => {
    const programs = { docker: `echo ${end}`, kubectl: `echo ${end}`, tar: `exec >"$2"; echo ${end}` };
    return runWith(programs, dir, ['sh', '-c', `umask 022; ${command}`]).status;
  };
  writeFileSync(join(dir, name), 'older', { mode: 0o644 });
  expect([run('whole'), run('half; exit 1')]).toEqual([0, 1]);
  expect([readFileSync(join(dir, name), 'utf8'), modeOf(join(dir, name))]).toEqual(['whole\n', '600']);

  cpSync(join(ROOT, '.gitignore'), join(dir, '.gitignore'));
  execFileSync('git', ['init', '--quiet'], { cwd: dir });
  const files = globSync('*.{tar,new}', { cwd: dir });
  expect(spawnSync('git', ['check-ignore', ...files], { cwd: dir, encoding: 'utf8' }).stdout).toBe(
    `${files.join('\n')}\n`,
  );
});
