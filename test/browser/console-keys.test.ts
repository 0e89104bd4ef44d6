// The console with API keys: scopes and spaces decide what is seen and which buttons exist.
import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import type { Page } from 'playwright-core';
import { beforeEach, expect, onTestFinished, test } from 'vitest';
import { ItemsClient } from '../../client/index.ts';
import { ROOT } from '../../stack/root.ts';
import {
  buttonOf,
  cardOf,
  clipboardOf,
  expectText,
  flawsOf,
  hasBrowser,
  openPage,
  rowsOf,
  searchFor,
} from '../support/browser.ts';
import { RedisServer } from '../support/redis-server.ts';
import { ServiceProcess } from '../support/service-process.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

beforeEach((context) => context.skip(!hasBrowser, 'there is no Chromium'));
const dir = temporaryFolder('console');
const files = { API_KEYS_FILE: join(dir, 'api-keys.json'), SUBSCRIPTIONS_FILE: join(dir, 'subscriptions.json') };
const keyCommand = (...args: string[]): string =>
  execFileSync(process.execPath, [join(ROOT, 'src/operator/keys/main.ts'), ...args, '--file', files.API_KEYS_FILE], {
    encoding: 'utf8',
    stdio: 'pipe',
  });
const keyFor = (client: string, space: string, scopes: string): string =>
  keyCommand('create', '--client', client, ...(space ? ['--space', space] : []), '--scopes', scopes).split(
    '\n',
    1,
  )[0] ?? '';
const keys = {
  program: keyFor('program', 'acme', 'items:write,items:deliver'),
  support: keyFor('support', 'acme', 'items:read,subscriptions:manage'),
  reader: keyFor('reader', 'acme', 'items:read'),
  leaver: keyFor('leaver', 'acme', 'items:read'),
  operator: keyFor('operator', '', 'items:read,subscriptions:manage'),
  shop: keyFor('shop', '', 'items:write'),
  partner: keyFor('partner', 'acme', 'items:write,items:read-own'),
  supplier: keyFor('supplier', 'north', 'items:write,items:read'),
  stranger: keyFor('stranger', 'other', 'items:read,subscriptions:manage'),
};
keyCommand('rules', '--client', 'supplier', '--schema', '{"required":["price"]}', '--schema-mode', 'report');
writeFileSync(files.SUBSCRIPTIONS_FILE, '{"subscriptions":{"billing":{"space":"acme","from":"beginning"}}}');
const redis = await RedisServer.started();
const url = await new ServiceProcess({ REDIS_URL: redis.url, ...files }).ready();

const program = new ItemsClient({ baseUrl: url, apiKey: keys.program });
const { id } = (await program.save({ order: 4711, name: 'Jürgen' })).item;
for await (const delivery of program.subscription('billing')) {
  delivery.park('unknown currency');
  break;
}
const EVENT = `/console/events/${id}`;

async function enter(page: Page, key: string): Promise<void> {
  await page.getByLabel('API key').fill(key);
  await buttonOf(page, 'Sign in').click();
}

async function signedIn(key: string, path: string, at = url) {
  const opened = await openPage(`${at}${path}`);
  await enter(opened.page, key);
  await buttonOf(opened.page, 'Sign out').waitFor();
  return { ...opened, main: opened.page.getByRole('main') };
}

test('a wrong key is rejected, and a right one leads to the pasted address until you sign out', async () => {
  const { page, seen } = await openPage(`${url}${EVENT}`);
  await enter(page, `${keys.reader}x`);
  await expectText(page.getByRole('alert'), 'not valid');
  expect(await flawsOf(page)).toEqual([]);
  await enter(page, ` ${keys.reader} `);
  await expectText(page.getByRole('main'), 'Jürgen');
  await page.reload();
  await expectText(page.getByRole('main'), 'unknown currency');
  expect(await flawsOf(page)).toEqual([]);
  await buttonOf(page, 'Copy as curl').click();
  await expect.poll(() => clipboardOf(page)).toContain('Bearer $ITEMS_API_KEY');
  // Another website could make the browser send a cookie.
  expect(await page.context().storageState()).toEqual({ cookies: [], origins: [] });
  expect(seen.urls.join()).not.toContain(keys.reader);
  await buttonOf(page, 'Sign out').click();
  await page.reload();
  await buttonOf(page, 'Sign in').waitFor();
});

test('"stay signed in" also holds in a new tab, until the key is revoked', async () => {
  const { page } = await openPage(url);
  await page.getByLabel('Stay signed in').check();
  await enter(page, keys.leaver);
  await buttonOf(page, 'Sign out').waitFor();
  const tab = await page.context().newPage();
  await tab.goto(`${url}${EVENT}`);
  await expectText(tab.getByRole('main'), 'Jürgen');
  keyCommand('revoke', keys.leaver.slice(6, 18));
  await expectText(tab.getByRole('alert'), 'no longer accepts your API key');
  expect(await tab.getByRole('main').innerText()).not.toContain('Jürgen');
});

test.each([
  ['reader', []],
  ['support', ['Send again', 'Drop', 'Replay…', 'Drop…', 'Retry this one']],
] as const)('the key of %s has the buttons %j', async (name, wanted) => {
  const { page, main } = await signedIn(keys[name], EVENT);
  const actions = () => buttonOf(page, /^(Send|Park|Drop|Replay|Retry)/).allInnerTexts();
  await expectText(main, 'unknown currency');
  const onEvent = await actions();
  await page.goto(`${url}/console/subscriptions/billing`);
  await expectText(main, 'Show events');
  expect([...onEvent, ...(await actions())]).toEqual(wanted);
});

test('a key of another space sees nothing of this one, nor of the whole service', async () => {
  const { page, main } = await signedIn(keys.stranger, EVENT);
  await expectText(main, 'No event has this id');
  await searchFor(page, '4711');
  await expectText(main, 'No event contains this text');
  const views = {
    Events: 'No events yet',
    Subscriptions: 'No subscriptions yet',
    Sources: 'No sources yet',
    Overview: 'No problems',
  };
  for (const [name, text] of Object.entries(views)) {
    await page.getByRole('navigation', { name: 'Sections' }).getByRole('link', { name }).click();
    await expectText(main, text);
    expect(await main.innerText()).not.toMatch(/Jürgen|acme|take traffic|Memory/);
    expect(await flawsOf(page)).toEqual([]);
  }
});

test('a partner sees its own events, and nothing of other clients', async () => {
  const own = await new ItemsClient({ baseUrl: url, apiKey: keys.partner }).save({ name: 'Amélie' });
  const { page, main, seen } = await signedIn(keys.partner, `/console/events/${own.item.id}`);
  await expectText(main, 'Amélie');
  const views = {
    Events: 'Amélie',
    Subscriptions: 'No subscriptions that this API key may see',
    Sources: 'partner',
    Overview: 'No problems',
  };
  for (const [name, text] of Object.entries(views)) {
    await page.getByRole('navigation', { name: 'Sections' }).getByRole('link', { name }).click();
    await expectText(main, text);
    expect(await main.innerText()).not.toMatch(/Jürgen|billing/);
  }
  expect(seen.errors.join()).not.toContain('403');
});

test('a key without the scope setup is told how to get one', async () => {
  const { main } = await signedIn(keys.operator, '/console/sources');
  await main.getByRole('link', { name: 'Connect a sender', exact: true }).click();
  await expectText(main, /cannot change the configuration[^]*--scopes setup/);
});

test('a key that cannot read is told so', async () => {
  await expectText((await signedIn(keys.program, '/')).main, /cannot read events[^]*items:read/);
});

test('the overview notes that a deployment without a holding location turns webhooks away, and calls it no problem', async () => {
  const { main } = await signedIn(keys.operator, '/console/overview');
  await expectText(main, 'This deployment rejects webhooks while Redis is down or full');
  expect(await cardOf(main.page(), 'Problems').allInnerTexts()).not.toContainEqual(expect.stringContaining('HOLD_URL'));
});

test('instances that have never reached Redis show held webhooks, and the timeline later says when one came', async () => {
  const [HOLD_URL, SOURCES_FILE] = [join(dir, 'holding'), join(dir, 'sources.json')];
  mkdirSync(HOLD_URL);
  writeFileSync(join(HOLD_URL, 'holding.json'), '');
  writeFileSync(SOURCES_FILE, '{"sources":{"shop":{"verify":"none","hold":true,"timeout":"100s"}}}');
  const away = await RedisServer.reserve();
  const settings = { REDIS_URL: away.url, HOLD_URL, SOURCES_FILE };
  const withKeys = new ServiceProcess({ ...settings, API_KEYS_FILE: files.API_KEYS_FILE });
  const [at, withoutKeys] = await Promise.all([withKeys.url(), new ServiceProcess(settings).url()]);
  const response = await fetch(`${at}/v1/sources/shop`, { method: 'POST', body: 'order 17' });
  expect(await response.json()).toEqual({ isHeld: true });

  const held = '1 webhook held on disk since';
  const closed = (await openPage(withoutKeys)).page.getByRole('main');
  await expectText(closed, held);
  expect(await closed.getByRole('link', { name: 'status page' }).getAttribute('href')).toBe('/status');
  const { page, main } = await signedIn(keys.operator, '/console/overview', at);
  await expectText(main, held);
  await expectText(cardOf(page, 'Redis'), 'not responding');
  await expect.poll(() => main.locator('.notice').count()).toBe(1);
  expect(await main.innerText()).not.toMatch(/No problems|rejects webhooks/);
  await page.getByRole('link', { name: 'Events', exact: true }).click();
  await expectText(page.getByRole('heading', { level: 1 }), 'Events');
  await expectText(main.locator('.notice'), new RegExp(`^Redis is not responding[^\\n]*${held}[^\\n]*$`));
  expect(await flawsOf(page)).toEqual([]);

  away.start();
  await withKeys.ready();
  await page.reload();
  await expectText(page.getByRole('columnheader').first(), 'Saved');
  await rowsOf(page).getByRole('link').first().click();
  await expectText(cardOf(page, 'Timeline'), /Received from shop[^]*Saved .* later/);
});

test('the overview names a program that keeps being rejected, and leads to its reasons and its row', async () => {
  const headers = { authorization: `Bearer ${keys.program}`, 'content-type': 'application/json' };
  await fetch(`${url}/v1/items/batch`, { method: 'POST', headers, body: '{"items":[{},{},{}]}' });
  const { page, main } = await signedIn(keys.support, '/console/overview');
  await main.getByRole('link', { name: 'program keeps being rejected' }).click();
  await expectText(cardOf(page, 'Rejected posts'), 'content is missing');
  expect(await flawsOf(page)).toEqual([]);
  await main.getByRole('link', { name: 'Sources' }).click();
  await expectText(cardOf(page, 'API clients'), 'program');
});

test('the row and the page of a client show what its schema has reported', async () => {
  await new ItemsClient({ baseUrl: url, apiKey: keys.supplier }).save({ prize: 1 });

  const { page, main } = await signedIn(keys.supplier, '/console/sources');
  await expectText(cardOf(page, 'API clients'), /supplier\s+Its schema only reports\s+1 violation in a day/);
  expect(await flawsOf(page)).toEqual([]);
  await main.getByRole('link', { name: 'supplier' }).click();
  await expectText(main, '1 saved event violated its schema. For example: /content/price is missing.');
});

test("the posts that the service could not take are apart from a program's invalid ones", async () => {
  const connection = new Redis(redis.url);
  onTestFinished(() => connection.disconnect());
  const headers = { authorization: `Bearer ${keys.shop}`, 'content-type': 'application/json' };
  const post = async (body: string) => (await fetch(`${url}/v1/items`, { method: 'POST', headers, body })).status;
  await connection.config('SET', 'maxmemory', '1');
  expect(await Promise.all(['{"content":1}', '{"content":2}', '{}'].map(post))).toEqual([507, 507, 422]);
  await connection.config('SET', 'maxmemory', '0');

  const { page, main } = await signedIn(keys.operator, '/console/overview');
  await expectText(cardOf(page, 'Failures'), /shop\s+Failed\s+2 posts[^]*shop\s+Invalid\s+1 post/);
  await expectText(cardOf(page, 'Last 24 hours'), /Rejected 1\s+Failed posts 2/);
  await expectText(cardOf(page, 'Latency of posts'), /p95 [\d.<]+ m?s/);
  await cardOf(page, 'Failures').getByRole('link').first().click();
  await expectText(main.locator('.figures'), /Invalid\s+1\s[^]*Failed\s+2\s/);
  await expectText(cardOf(page, 'Posted events'), /Invalid 1\s+Failed 2/);
  expect(await flawsOf(page)).toEqual([]);
});
