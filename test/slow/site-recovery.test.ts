// What a takeover and the recovery do with spaces, erasures, cursors and stored configuration. One test follows the other, on two small sites.
import { readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ALL_SCOPES, createKey, EMPTY_KEY_FILE } from '../../src/features/auth/key-file.ts';
import { addSetupKey } from '../../src/features/auth/setup-key.ts';
import { runArchiveCommand } from '../../src/archiver/archive-command.ts';
import { loginSettings } from '../../stack/secrets.ts';
import { startSmallStack } from '../../stack/small-stack.ts';
import { waitFor } from '../../stack/wait.ts';
import { opened } from '../support/ending.ts';
import { scrape, sumOf } from '../support/metrics-text.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

type Item = { readonly id: string; readonly source: string; readonly content: unknown };
type Body = Item & { items: Item[]; nextCursor: string; isHeld?: true; site: { role: string }; detail: string };

const dir = temporaryFolder('sites');
const own = createKey(EMPTY_KEY_FILE, { client: 'own', scopes: ALL_SCOPES, expiresAt: null }, new Date());
const scopes = ['items:write', 'items:read', 'items:delete'] as const;
const tenant = createKey(own.file, { client: 'tenant', space: 'acme', scopes, expiresAt: null }, new Date());
const shared = {
  API_KEYS_FILE: join(dir, 'api-keys.json'),
  SOURCES_FILE: join(dir, 'sources.json'),
  SETUP_KEY_FILE: join(dir, 'setup.key'),
};
const sources = {
  keyed: { verify: 'none', dedupKey: 'body:/id' },
  plain: { verify: 'none' },
  other: { verify: 'none' },
  strict: { verify: 'none', hold: false },
};
writeFileSync(shared.API_KEYS_FILE, JSON.stringify(tenant.file));
writeFileSync(shared.SOURCES_FILE, JSON.stringify({ sources }));
addSetupKey(shared.SETUP_KEY_FILE);
const way = join(dir, 'way');
symlinkSync(dir, way);

async function openSite(SITE: string, more: Readonly<Record<string, string>>) {
  const env = { ...shared, SITE, ARCHIVE_URL: join(dir, `archive-${SITE}`), ...more };
  const stack = await opened(startSmallStack({ dir: join(dir, SITE), env, metricsPorts: true }));
  async function ask(method: string, path: string, body?: object, key = own.key, headers = {}) {
    const authorization = path.startsWith('/v1/sources/') ? {} : { authorization: `Bearer ${key}` };
    const sent = body && { body: JSON.stringify(body) };
    const all = { ...authorization, ...(sent && { 'content-type': 'application/json' }), ...headers };
    const response = await fetch(stack.url + path, { method, headers: all, ...sent });
    return { status: response.status, body: JSON.parse((await response.text()) || '{}') as Body };
  }
  /** Repeats a request that a busy machine has failed. */
  const surely = (...args: Parameters<typeof ask>): Promise<Body> =>
    waitFor(async () => ask(...args).then(({ status, body }) => status < 500 && body), {
      what: `no response to ${args[1]}`,
    });
  /** `stopAt` ends the command at that line, as a crash would. */
  async function command(args: string, stopAt?: RegExp) {
    const lines: string[] = [];
    const login = loginSettings(stack.redis.secrets, args.startsWith('recover') ? 'service' : 'archiver');
    const code = await runArchiveCommand(args.split(' '), {
      env: { ...stack.redis.settings, ...env, ...login },
      readFile: (path) => readFileSync(path, 'utf8'),
      handOverMs: 0,
      say(line) {
        if (stopAt?.test(line) === true) throw new Error('stopped');
        lines.push(line);
      },
    });
    return { code, output: lines.join('\n') };
  }
  return {
    stack,
    ask,
    surely,
    command,
    archive: env.ARCHIVE_URL,
    role: async () => (await ask('GET', '/readyz')).body.site.role,
    hook: (source: string, body: object) => surely('POST', `/v1/sources/${source}`, body),
    post: (content: string, key = own.key, dedupKey?: string) =>
      surely('POST', '/v1/items', { content, dedupKey }, key),
    erase: ({ id }: Item, key = own.key) => surely('DELETE', `/v1/items/${id}`, undefined, key),
    items: async (key = own.key) => (await surely('GET', '/v1/items?order=asc&limit=100', undefined, key)).items,
  };
}

const a = await openSite('a', { HOLD_URL: join(way, 'holding') });
const b = await openSite('b', { HOLD_URL: join(dir, 'holding'), STANDBY_OF: a.archive });
const shown = (items: readonly Item[]): string[] =>
  items.map(({ source, content }) => `${source} ${typeof content === 'string' ? content : JSON.stringify(content)}`);
const early: Record<string, Item> = {};

/** Repeats the recovery until it has brought this, because the old archive lags. */
const recovers = (condition: () => Promise<boolean>) =>
  waitFor(async () => (await b.command('recover')).code === 1 && (await condition()), {
    what: 'no recovery',
    everyMs: 2_000,
  });
const has = async (text: string): Promise<boolean> => shown(await b.items()).includes(text);

test('the standby verifies by stored configuration and holds, and the active site saves', async () => {
  await a.surely('PUT', '/v1/setup/sources/stored', { verify: { scheme: 'token', in: 'header:x-token' } });
  const secrets = await a.ask('PUT', '/v1/setup/sources/stored/secrets', { secrets: ['a-token-that-is-long-enough'] });
  expect(secrets, JSON.stringify(secrets)).toMatchObject({ status: 200 });
  const send = (token: string) => b.ask('POST', '/v1/sources/stored', { n: 1 }, '', { 'x-token': token });
  await expect.poll(() => send('a-token-that-is-long-enough')).toEqual({ status: 200, body: { isHeld: true } });
  expect((await send('another-token')).status).toBe(401);
  await expect.poll(async () => shown(await a.items())).toEqual(['stored {"n":1}']);

  expect((await b.ask('POST', '/v1/sources/unknown', {})).status).toBe(503);
  for (const path of ['/v1/sources/strict', '/v1/items'])
    expect(await b.ask('POST', path, { content: 1 })).toMatchObject({
      status: 503,
      body: { detail: expect.stringContaining('standby') },
    });
  const stream = await b.ask('POST', '/v1/items/batch', { content: 1 }, own.key, {
    'content-type': 'application/x-ndjson',
  });
  expect(stream).toMatchObject({ status: 503, body: { detail: expect.stringContaining('standby') } });
  const metrics = await scrape(`http://127.0.0.1:${b.stack.instances[0]?.metricsPort}`);
  expect(sumOf(metrics, 'site_role', 'role="standby"')).toBe(1);
});

test('neither command changes a site that it is not meant for', async () => {
  await expect(a.command('take-over --yes')).rejects.toThrow(/The site a is no standby.* at the standby\./);
  await expect(b.command('take-over --yes --own-data')).rejects.toThrow('only for a site that has stepped down');
  await expect(b.command('recover')).rejects.toThrow('The site b has not taken over. Run "archive take-over"');
  expect(await b.command('take-over')).toMatchObject({ code: 0, output: expect.stringContaining('will be missing') });
  expect(readdirSync(join(dir, 'holding/sites')).filter((name) => name.startsWith('claim'))).toEqual([]);
});

test('a takeover can be repeated after each step, and a forgotten copy job is refused afterwards', async () => {
  early['erased'] = await a.post('erased there', tenant.key);
  early['again'] = await a.hook('keyed', { id: 'again', version: 1 });
  await a.hook('plain', { n: 'equal' });
  const last = await a.post('last before the cut');
  const isCopied = async () => (await b.command('verify')).output.includes('the journal has 5.');
  await waitFor(isCopied, { what: 'the copy lacks items', everyMs: 1_000 });
  rmSync(way);

  for (const step of [/^1\. /, /^2\. /, /^3\. /, /^4\. /])
    await expect(b.command('take-over --yes', step)).rejects.toThrow('stopped');
  await expect(b.command('take-over --yes', /^6 of 12 partitions/)).rejects.toThrow(/stopped\n.*Run this again/);
  await expect.poll(() => b.role()).toBe('taking-over');
  expect(await b.hook('plain', { n: 'held meanwhile' })).toEqual({ isHeld: true });
  for (const _ of ['ends', 'changes nothing']) expect((await b.command('take-over --yes')).code).toBe(0);
  expect(await b.surely('GET', `/v1/items/${last.id}`)).toMatchObject({ content: 'last before the cut' });
  await expect.poll(() => has('plain {"n":"held meanwhile"}')).toBe(true);
  expect((await b.surely('GET', '/v1/setup/sources/stored')) as object).toMatchObject({ name: 'stored' });
  await expect(a.command(`copy ${b.archive}`)).rejects.toThrow('has another archive');
});

test('a reader that comes from the old site passes no item of the new one', async () => {
  await b.post('first at the new site');
  for (let n = 0; n < 40; n++) await a.post(`late ${n}`);
  const { nextCursor } = await a.surely('GET', '/v1/items?order=asc&limit=43');
  expect(shown((await b.surely('GET', `/v1/items?cursor=${nextCursor}`)).items)).toContain('own first at the new site');
});

test('the recovery brings each kind of late item once and in order, and repeats the erasures', async () => {
  await a.erase(early['erased'] as Item, tenant.key);
  await a.erase(early['again'] as Item);
  await a.hook('keyed', { id: 'again', version: 2 });
  await a.hook('other', { n: 'equal' });
  await a.post('late in a space', tenant.key, 'a key');
  await a.erase(await a.post('late and erased'));
  for (const site of [a, b]) await site.hook('keyed', { id: 'both' });
  await a.hook('keyed', { id: 'erased here' });
  await b.erase(await b.hook('keyed', { id: 'erased here' }));
  const retry = (site: typeof a) =>
    site.ask('POST', '/v1/items', { content: 'end' }, own.key, { 'idempotency-key': 'k' });
  await retry(a);

  await recovers(() => has('own end'));
  const late = Array.from({ length: 40 }, (_, n) => `own late ${n}`);
  const found = shown(await b.items());
  // Two of the last three need a second commit.
  expect([...found.slice(0, -3), ...found.slice(-3).toSorted()]).toEqual([
    'stored {"n":1}',
    'plain {"n":"equal"}',
    'own last before the cut',
    'plain {"n":"held meanwhile"}',
    'own first at the new site',
    'keyed {"id":"both"}',
    ...late,
    'keyed {"id":"again","version":2}',
    'other {"n":"equal"}',
    'own end',
  ]);
  expect(shown(await b.items(tenant.key))).toEqual(['tenant late in a space']);
  expect((await b.ask('POST', '/v1/items', { content: 'x', dedupKey: 'a key' }, tenant.key)).status).toBe(409);
  expect(await b.hook('other', { n: 'equal' })).toMatchObject({ isDuplicate: true });
  expect((await retry(b)).status).toBe(201);
});

test('a second recovery erases what the first has brought, and brings back nothing that was erased here', async () => {
  const named = async (site: typeof a, content: string) => (await site.items()).find((one) => one.content === content);
  await a.erase((await named(a, 'late 0')) as Item);
  await b.erase((await named(b, 'late 1')) as Item);
  await recovers(async () => !(await has('own late 0')));
  expect([await has('own late 1'), await has('own late 2')]).toEqual([false, true]);
});

test('the old site steps down once it reaches the location, and stays down without it', async () => {
  const feed = await fetch(`${a.stack.url}/v1/items/feed?after=latest`, {
    headers: { authorization: `Bearer ${own.key}` },
  });
  symlinkSync(dir, way);
  await expect.poll(() => a.role()).toBe('stepped-down');
  await expect(a.command('recover')).rejects.toThrow('for the site b. Run "archive recover" there');
  await expect(a.command('take-over --yes')).rejects.toThrow(
    /The site b has taken over\. .*first run "archive recover"/,
  );
  expect(await a.hook('plain', { n: 'at the old site' })).toEqual({ isHeld: true });
  await expect.poll(() => has('plain {"n":"at the old site"}')).toBe(true);
  await expect.poll(async () => (await b.command('recover')).code, { interval: 1_000 }).toBe(0);
  // It has ended, so that its reader looks for the active site.
  expect(await feed.text()).not.toContain('event: item');
  const problem = expect.objectContaining({ kind: 'site', name: 'a' });
  await expect
    .poll(() => a.surely('GET', '/v1/status'))
    .toMatchObject({ openProblems: expect.arrayContaining([problem]) });

  rmSync(way);
  await a.stack.instances[0]?.restartWith({});
  expect(await a.role()).toBe('stepped-down');
  symlinkSync(dir, way);
});

test('the old site can go on with its own data, and recovers from the other one', async () => {
  expect((await a.command('take-over --yes --own-data')).code).toBe(0);
  await expect.poll(async () => [await a.role(), await b.role()]).toEqual(['active', 'stepped-down']);
  await expect.poll(async () => (await a.command(`recover ${b.archive}`)).code, { interval: 1_000 }).toBe(0);
  const atA = shown(await a.items());
  expect(atA).toEqual(expect.arrayContaining(['own first at the new site', 'plain {"n":"at the old site"}']));
  expect(new Set(atA).size).toBe(atA.length);
  for (const { stack } of [a, b]) expect(await stack.redis.refused()).toEqual([]);
});
