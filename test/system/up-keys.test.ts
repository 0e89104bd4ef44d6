// `npm run up` uses the API keys of `npm run key` and the files that appear while it runs, and holds webhooks.
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { Ports } from '../../stack/ports.ts';
import { waitFor } from '../../stack/wait.ts';
import { opened } from '../support/ending.ts';
import { startEndpoint } from '../support/push.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { startUp } from '../support/up.ts';

const ROOT = join(import.meta.dirname, '../..');
const statusOf = async (url: string, headers = {}): Promise<number> => (await fetch(url, { headers })).status;

const keyCommand = (cwd: string, ...args: string[]): string =>
  execFileSync(process.execPath, [join(ROOT, 'src/operator/keys/main.ts'), ...args], { cwd, encoding: 'utf8' });
const createKey = (cwd: string): string => keyCommand(cwd, 'create', '--client', 'acme').split('\n')[0] ?? '';

const otherPort = async (): Promise<number> => (await opened(Ports.reserve())).get('up');

const statusPageIn = (output: string): string => /http:\S+\/status$/m.exec(output)?.[0] ?? '';

test('a key is required, works until it is revoked, and is missed when it is lost. The status page has its own port', async () => {
  const cwd = temporaryFolder('up');
  const key = createKey(cwd);
  const { url, said, stop } = await startUp(cwd);
  const output = await said('Ctrl-C');
  expect(output).toContain('keys/api-keys.json');

  const items = `${url}/v1/items`;
  const headers = { authorization: `Bearer ${key}` };
  expect(await statusOf(items)).toBe(401);
  await waitFor(async () => (await statusOf(items, headers)) === 200, { what: 'the key was not accepted' });
  expect(await statusOf(statusPageIn(output))).toBe(200);
  keyCommand(cwd, 'revoke', key.slice(6, 18));
  await waitFor(async () => (await statusOf(items, headers)) === 401, { what: 'the revoked key still works' });

  const second = spawnSync(process.execPath, [join(ROOT, 'stack/up.ts'), '--port', `${await otherPort()}`], {
    cwd,
    encoding: 'utf8',
    timeout: 60_000,
  });
  expect([second.status, second.stderr]).toEqual([1, expect.stringMatching(/another stack.*--temporary/)]);
  await stop();
  rmSync(join(cwd, 'keys'), { recursive: true });
  await (await startUp(cwd)).said('but the service had API keys: restore it, or set AUTH=off');
});

const SAVED_OR_HELD = [201, 200];

test('it does not start open beside a key file that it does not read', () => {
  const cwd = temporaryFolder('up');
  keyCommand(cwd, 'create', '--client', 'acme', '--file', 'api-keys.json');
  const options = { cwd, encoding: 'utf8', timeout: 60_000 } as const;
  const { status, stderr } = spawnSync(process.execPath, [join(ROOT, 'stack/up.ts')], options);
  expect([status, stderr]).toEqual([1, expect.stringContaining('api-keys.json is not read')]);
});

test('sources, subscriptions and a first key are applied when they appear, and not while they have a mistake', async () => {
  const cwd = temporaryFolder('up');
  const { url, said } = await startUp(cwd, ['--instances', '1', '--temporary']);
  await said('Ctrl-C stops everything and deletes the items');
  expect(existsSync(join(cwd, 'items-data'))).toBe(false);
  using endpoint = await startEndpoint();
  mkdirSync(join(cwd, 'keys'));
  const write = (name: string, value: object): void => writeFileSync(join(cwd, 'keys', name), JSON.stringify(value));
  const post = async (source: string, headers = {}): Promise<number> =>
    (await fetch(`${url}/v1/sources/${source}`, { method: 'POST', headers, body: 'order 17' })).status;

  write('subscriptions.json', { subscriptions: { erp: { psuh: {} } } });
  expect(await said('unknown field "psuh"')).toContain('Not in use yet');
  write('subscriptions.json', { subscriptions: { erp: { push: { url: endpoint.url, secretFile: 'absent.secret' } } } });
  expect(await said('absent.secret')).toContain('Not in use yet');
  expect(await post('demo')).toBeOneOf(SAVED_OR_HELD);

  writeFileSync(join(cwd, 'keys/shop.secret'), 'the-token-of-the-shop');
  write('sources.json', {
    sources: { shop: { verify: { scheme: 'token', in: 'header:x-token', secretFile: 'shop.secret' } } },
  });
  const push = { url: endpoint.url, as: 'original', allow: ['127.0.0.1'] };
  write('subscriptions.json', { subscriptions: { erp: { sources: ['shop'], push } } });
  // Two files can be found one after the other, so the first "in use" need not name the source.
  expect(await said(`${url}/v1/sources/shop`)).toContain('are in use');
  expect(await post('shop', { 'x-token': 'the-token-of-the-shop', 'webhook-id': 'event-1' })).toBeOneOf(SAVED_OR_HELD);
  await expect.poll(() => endpoint.received).toMatchObject([{ headers: { 'x-token': 'the-token-of-the-shop' } }]);
  expect(endpoint.received[0]?.headers).not.toHaveProperty('webhook-signature');

  const headers = { authorization: `Bearer ${createKey(cwd)}` };
  const statusPage = statusPageIn(await said('are in use'));
  expect([await statusOf(`${url}/v1/items`), await statusOf(`${url}/v1/items`, headers)]).toEqual([401, 200]);
  await expect.poll(() => statusOf(statusPage)).toBe(200);
});

test('an instance that is restarted while Redis is away holds webhooks, and says so', async () => {
  const cwd = temporaryFolder('up');
  const [key] = keyCommand(cwd, 'create', '--client', 'ops', '--scopes', 'items:read,subscriptions:manage').split('\n');
  const headers = { authorization: `Bearer ${key}` };
  // A busy machine must not turn a slow write into a 503.
  const shop = { verify: 'none', hold: true, timeout: '100s' };
  writeFileSync(join(cwd, 'keys/sources.json'), JSON.stringify({ sources: { shop } }));
  const { url, said } = await startUp(cwd);
  const output = await said('Ctrl-C');
  const pidsOf = (name: string): number[] =>
    [...output.matchAll(new RegExp(`^  ${name}-\\d +(\\d+)`, 'gm'))].map(([, pid]) => Number(pid));
  const signal = (name: string, what: NodeJS.Signals): void => pidsOf(name).forEach((pid) => process.kill(pid, what));
  expect(pidsOf('redis')).toHaveLength(3);
  const read = async (path: string, init = {}): Promise<unknown> => (await fetch(url + path, init)).json();

  signal('redis', 'SIGSTOP');
  signal('instance', 'SIGKILL');
  await said('instance-1 is started again');
  await expect.poll(() => statusOf(`${url}/livez`)).toBe(200);
  const post = { method: 'POST', body: 'order 17' };
  await expect.poll(() => read('/v1/sources/shop', post)).toEqual({ isHeld: true });
  expect(await statusOf(`${url}/readyz`)).toBe(503);
  await expect
    .poll(() => read('/v1/status', { headers }))
    .toMatchObject({ holding: { webhooks: expect.any(Number) as number, since: expect.any(String) as string } });

  signal('redis', 'SIGCONT');
  await expect.poll(() => read('/v1/items', { headers })).toMatchObject({ items: [{ content: 'order 17' }] });
});
