// `npm run up -- --keep` as systemd starts it: behind a trusted proxy, and with one folder that it may write to.
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { runningAt } from '../../stack/demo/running-stack.ts';
import { Ports } from '../../stack/ports.ts';
import { ROOT } from '../../stack/root.ts';
import { waitFor } from '../../stack/wait.ts';
import { atEnd, opened, spawnForTest } from '../support/ending.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const [dir, elsewhere] = [join(temporaryFolder('keep'), 'data'), temporaryFolder('elsewhere')];
const port = await (await opened(Ports.reserve())).get('up');
const url = `http://127.0.0.1:${port}`;
const AUDIT_LOG = join(dir, 'audit.log');
const up = spawnForTest(process.execPath, ['stack/up.mjs', '--small', '--keep', dir, '--port', `${port}`], {
  cwd: ROOT,
  stdio: ['ignore', 'ignore', 'inherit'],
  env: {
    PATH: process.env['PATH'],
    HOME: elsewhere,
    TMPDIR: elsewhere,
    KEYS_DIR: join(elsewhere, 'keys'),
    TRUST_PROXY: 'loopback,10.2.0.0/16',
    AUTH: 'off',
    AUDIT_LOG,
  },
});
const ended = once(up, 'close');
atEnd(async () => void (up.kill(), await ended));
await waitFor(() => runningAt(url) !== null || up.exitCode !== null, { what: 'npm run demo could not find it' });

const addresses = () => (existsSync(AUDIT_LOG) ? readFileSync(AUDIT_LOG, 'utf8').match(/(?<="address":")[^"]+/g) : []);
const send = (method: string, path: string, body: string, headers: Readonly<Record<string, string>>) =>
  fetch(url + path, { method, body, headers: { 'content-type': 'application/json', ...headers } });

test('its cache and its note for the demo are in the folder, which only its user can read', () => {
  expect(readdirSync(dir)).toEqual(expect.arrayContaining(['compiled', `demo-${port}.json`]));
  expect(statSync(dir).mode & 0o077).toBe(0);
  expect(readdirSync(elsewhere)).toEqual([]);
});

test('the sender is the last address that is not trusted, also of a stream', async () => {
  await send('POST', '/v1/items', '{"content":1}', { 'x-forwarded-for': '192.0.2.66, 203.0.113.5, 10.2.0.1' });
  const stream = { 'x-forwarded-for': '203.0.113.6', 'content-type': 'application/x-ndjson' };
  await (await send('POST', '/v1/items/batch', '{"content":2}\n', stream)).text();
  await expect.poll(addresses).toEqual(['203.0.113.5', '203.0.113.6']);
});

test.each([{ 'x-forwarded-for': '127.0.0.1' }, { 'x-forwarded-proto': 'http' }])(
  'without API keys, a trusted proxy that sends %j cannot change the configuration',
  async (headers) => {
    expect((await send('PUT', '/v1/setup/sources/other', '{"verify":"none"}', headers)).status).toBe(403);
    expect((await send('PUT', '/v1/setup/sources/other?dryRun=true', '{"verify":"none"}', {})).ok).toBe(true);
  },
);

test('the demo changes and sends nothing once the user has a subscription', async () => {
  expect((await send('PUT', '/v1/setup/subscriptions/billing', '{}', {})).status).toBe(201);
  const demo = promisify(execFile)(process.execPath, ['stack/demo.ts', '--url', url], { cwd: ROOT });
  await expect(demo).rejects.toThrow('has sources or subscriptions of yours: billing.');
  expect(readFileSync(join(dir, 'subscriptions.json'), 'utf8')).not.toContain('billing');
  expect(await (await fetch(`${url}/v1/items`)).text()).not.toContain('demo ');
});
