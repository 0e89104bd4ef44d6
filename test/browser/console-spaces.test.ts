// An admin in the console: the partners of all spaces, and the choice of one.
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { beforeEach, expect, test } from 'vitest';
import { ItemsClient } from '../../client/index.ts';
import { addSetupKey } from '../../src/features/auth/setup-key.ts';
import { ROOT } from '../../stack/root.ts';
import { buttonOf, cardOf, expectText, flawsOf, hasBrowser, openPage, rowsOf } from '../support/browser.ts';
import { RedisServer } from '../support/redis-server.ts';
import { ServiceProcess } from '../support/service-process.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

beforeEach((context) => context.skip(!hasBrowser, 'there is no Chromium'));
const dir = temporaryFolder('console');
const files = {
  API_KEYS_FILE: join(dir, 'api-keys.json'),
  SUBSCRIPTIONS_FILE: join(dir, 'subscriptions.json'),
  SETUP_KEY_FILE: join(dir, 'setup.key'),
};
addSetupKey(files.SETUP_KEY_FILE);
function keyFor(client: string, scopes: string, ...options: string[]): string {
  const args = ['create', '--client', client, '--scopes', scopes, ...options, '--file', files.API_KEYS_FILE];
  const printed = execFileSync(process.execPath, [join(ROOT, 'src/operator/keys/main.ts'), ...args], { stdio: 'pipe' });
  return printed.toString().split('\n', 1)[0] ?? '';
}
const keys = {
  admin: keyFor('admin', 'setup,items:read,subscriptions:manage'),
  shop: keyFor('shop', 'items:write,items:deliver', '--space', 'acme'),
  stranger: keyFor('stranger', 'items:read', '--space', 'bolt'),
};
writeFileSync(files.SUBSCRIPTIONS_FILE, '{"subscriptions":{"billing":{"space":"acme","from":"beginning"}}}');
const url = await new ServiceProcess({ REDIS_URL: (await RedisServer.started()).url, ...files }).ready();
const shop = new ItemsClient({ baseUrl: url, apiKey: keys.shop });
const { id } = (await shop.save({ order: 4711 })).item;
for await (const delivery of shop.subscription('billing')) {
  delivery.park('unknown currency');
  break;
}

async function pageAt(path: string, key = keys.admin): Promise<Page> {
  const { page } = await openPage(`${url}/console/${path}`);
  await page.getByLabel('API key').fill(key);
  await buttonOf(page, 'Sign in').click();
  await buttonOf(page, 'Sign out').waitFor();
  return page;
}
const choiceOf = (page: Page) => page.getByRole('combobox', { name: 'Space' });

test('the chosen space stays in links and after a reload', async () => {
  const page = await pageAt('events');
  await expectText(page.getByRole('main'), 'No events yet');
  await choiceOf(page).selectOption('acme');
  await rowsOf(page).getByRole('link').first().click();
  await page.waitForURL(`${url}/console/events/${id}?space=acme`);
  await page.reload();
  await expectText(page.getByRole('main'), /unknown currency/);
  expect(await choiceOf(page).inputValue()).toBe('acme');
  expect(await flawsOf(page)).toEqual([]);
});

test('the clients and problems of all spaces lead into their own', async () => {
  const page = await pageAt('sources');
  await cardOf(page, 'API clients').getByRole('link', { name: 'acme/shop' }).click();
  await page.waitForURL(`${url}/console/clients/shop?space=acme`);
  await expectText(page.locator('.figures'), /Saved\s+1/);
  await page.goto(`${url}/console/overview`);
  await cardOf(page, 'Problems').getByRole('link', { name: 'billing: 1 event is parked' }).click();
  await page.waitForURL(`${url}/console/subscriptions/billing?space=acme`);
  await buttonOf(page, 'Replay…').waitFor();
});

test('a new subscription begins and is tried in the chosen space', async () => {
  const page = await pageAt('subscriptions?space=acme');
  await page.getByRole('link', { name: 'Add a subscription' }).click();
  await expectText(cardOf(page, 'Recent events'), '4711');
  await page.getByRole('checkbox', { name: 'shop' }).check();
  await page.getByText('JSON', { exact: true }).click();
  const entry = JSON.parse(await page.getByLabel('Configuration as JSON').inputValue()) as unknown;
  expect(entry).toMatchObject({ space: 'acme', sources: ['shop'] });
});

test('another API key has no choice, and is told that the link is not for it', async () => {
  const page = await pageAt(`events/${id}?space=acme`, keys.stranger);
  await expectText(page.getByRole('main'), /cannot open the space “acme”[^]*No event has this id/);
  expect(await choiceOf(page).count()).toBe(0);
});
