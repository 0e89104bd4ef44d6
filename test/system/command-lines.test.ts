// What the commands of operators print, and their exit codes, when they end without a Redis.
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { ServiceProcess } from '../support/service-process.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

async function run(entry: string, args: string[], settings: Record<string, string> = {}) {
  const path = fileURLToPath(new URL(`../../src/${entry}`, import.meta.url));
  const program = new ServiceProcess(settings, undefined, [path, ...args]);
  const { code } = await program.ended();
  return [code, program.stdout, program.stderr];
}

const containing = (text: string): unknown => expect.stringContaining(text);

test('the help of the shards needs no settings', async () => {
  expect(await run('operator/reshard/main.ts', ['add', '--help'])).toEqual([0, containing('add NODE,NODE'), '']);
});

test('the shards need a cluster', async () => {
  expect(await run('operator/reshard/main.ts', [])).toEqual([
    1,
    '',
    expect.stringMatching(/^item-integration: REDIS_CLUSTER/),
  ]);
});

test('a command for the shards that fails ends with 1, and says why', async () => {
  await using server = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const REDIS_CLUSTER = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  expect(await run('operator/reshard/main.ts', ['list'], { REDIS_CLUSTER })).toEqual([
    1,
    '',
    expect.stringMatching(/^\S+ does not respond: .*\n$/),
  ]);
  expect(await run('operator/reshard/main.ts', ['move'], { REDIS_CLUSTER })).toEqual([
    1,
    '',
    containing('add NODE,NODE'),
  ]);
});

test.each([[['v2.0.0']], [['2.0.0-rc']]])('a rollback to %j is neither allowed nor refused', async (args) => {
  expect(await run('app/check-going-back.ts', args)).toEqual([2, '', containing('Name the release')]);
});

test('the archive command ends with 1 for a problem that it finds, and for an error', async () => {
  const settings = { ARCHIVE_URL: temporaryFolder('archive') };
  expect(await run('archiver/command.ts', ['verify'], settings)).toEqual([1, containing('has 1 problem'), '']);
  expect(await run('archiver/command.ts', ['verify'])).toEqual([1, '', containing('ARCHIVE_URL is unset')]);
  expect(await run('archiver/command.ts', ['take-over'])).toEqual([1, '', containing('--data DIR')]);
});
