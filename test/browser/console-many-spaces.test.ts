// A subscription of many spaces in the console.
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import { ItemsClient } from '../../client/index.ts';
import { ALL_SCOPES } from '../../src/features/auth/key-file.ts';
import { buttonOf, cardOf, expectText, hasBrowser, openPage, rowsOf } from '../support/browser.ts';
import { historyService } from '../support/history-service.ts';
import { keyFileOf, keyOf } from '../support/key-file.ts';

beforeEach((context) => context.skip(!hasBrowser, 'there is no Chromium'));
const partner = (space: string) => ({ scopes: ['items:write'], space });
const { url } = await historyService({
  sources: {},
  files: {
    keys: keyFileOf({ admin: { scopes: ALL_SCOPES }, shop: partner('acme'), store: partner('bolt') }),
    'setup.key': randomBytes(32).toString('base64url'),
  },
  settings: (folder) => ({ API_KEYS_FILE: join(folder, 'keys'), SETUP_KEY_FILE: join(folder, 'setup.key') }),
});
const as = (name: string) => new ItemsClient({ baseUrl: url, apiKey: keyOf(name) });

test('an admin chooses spaces, tries the filter on them, and opens a parked event of one', async () => {
  for (const name of ['shop', 'store']) await as(name).save({ offer: `of the ${name}` });
  const { page } = await openPage(`${url}/console/subscriptions`);
  await page.getByLabel('API key').fill(keyOf('admin'));
  await buttonOf(page, 'Sign in').click();
  const main = page.getByRole('main');
  await main.getByRole('link', { name: 'Add a subscription' }).first().click();
  await main.getByLabel('Name', { exact: true }).fill('offers');
  await main.getByLabel('Spaces', { exact: true }).selectOption('all');
  await expectText(main, 'It would take 2 of 2');
  await main.getByLabel('Spaces', { exact: true }).selectOption('some');
  await main.getByRole('checkbox', { name: 'bolt' }).check();
  await expectText(main, 'bolt/store');
  await main.getByRole('checkbox', { name: 'store' }).check();
  await page.getByLabel('Pulled by my workers').check();
  await buttonOf(page, 'Create the subscription').click();
  await expectText(cardOf(page, 'Configuration'), /Spaces\s+bolt/);
  expect(await as('admin').subscription('offers').state()).toMatchObject({
    sources: ['store'],
    setup: { spaces: ['bolt'] },
  });

  await as('store').save({ offer: 'too cheap' });
  for await (const delivery of as('admin').subscription('offers')) {
    delivery.park('the price is wrong');
    break;
  }
  await page.goto(`${url}/console/events?subscription=offers&state=parked`);
  await expectText(rowsOf(page), 'bolt/store');
  await rowsOf(page).getByRole('link').first().click();
  await expectText(main, /too cheap[^]*the price is wrong|the price is wrong[^]*too cheap/);
});
