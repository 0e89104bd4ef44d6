// The scripts of the standalone image that run without it. test/slow/standalone.test.ts runs the image.
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { needDisk } from '../../../src/operator/local/volume.ts';
import { ROOT } from '../../../stack/root.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';

test.each([
  ['flock', 5, 503, 0],
  ['flock', 31, 503, 1],
  ['node', 5, 503, 1],
  ['node', 31, 200, 0],
])('with %s since %i s and /readyz at %i, the health check exits with %i', async (name, seconds, status, code) => {
  const proc = temporaryFolder('proc');
  for (const [pid, program, ticks] of [
    ['7', name, 900],
    ['self', 'bash', 900 + 100 * seconds],
  ] as const) {
    mkdirSync(join(proc, pid));
    writeFileSync(join(proc, pid, 'stat'), `7 (${program}) S ${'0 '.repeat(18)}${ticks} 0\n`);
  }
  await using server = createServer((_, response) => void response.writeHead(status).end()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const env = { PATH: process.env['PATH'], PORT: `${(server.address() as AddressInfo).port}` };
  const check = spawn('bash', [join(ROOT, 'ops/container/healthy.sh'), proc], { env, stdio: 'ignore' });
  expect(await once(check, 'exit')).toEqual([code, null]);
});

test('the start period is short, because Coolify keeps a waiting container beside the old one for so long', () => {
  expect(/^HEALTHCHECK.*/m.exec(readFileSync(join(ROOT, 'Dockerfile'), 'utf8'))?.[0]).toMatch(/--start-period=[1-5]s /);
});

test.each([
  ['restore', 'does not start the service'],
  ['update', 'start a new container'],
  ['status', 'Exit codes'],
])('the help of %s fits the container', (command, words) => {
  const script = readFileSync(join(ROOT, 'ops/container/items'), 'utf8').replace('home=/app', 'home=$PWD');
  // As root, it would look for the owner of /data.
  const args = ['-c', `id() { echo 1000; }\n${script}`, 'items', command, '--help'];
  const help = execFileSync('sh', args, { cwd: ROOT, encoding: 'utf8' });
  expect(help).toContain(words);
  expect(help).not.toMatch(/has your settings|without a gap/);
});

const startWith = (target: string, type: string) => (): void =>
  needDisk('/data', (column) => (column === 'TARGET' ? target : type));

test('the check of the start accepts only a volume on a disk', () => {
  expect(startWith('/data', 'ext4')).not.toThrow();
  expect(startWith('/data', 'tmpfs')).toThrow('is not a volume on a disk');
  expect(startWith('/', 'overlay')).toThrow('is not a volume on a disk');
});
