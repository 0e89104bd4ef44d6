// Versions of an object in the console: the rule of a source, and the page of an event.
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { expectText, flawsOf, hasBrowser, openPage } from '../support/browser.ts';
import { historyService } from '../support/history-service.ts';

const { url, client, send } = await historyService({
  sources: {},
  files: { 'setup.key': randomBytes(32).toString('base64url') },
  settings: (folder) => ({ SETUP_KEY_FILE: join(folder, 'setup.key') }),
});
const priceAt = (at: number, price: number) =>
  send({ source: 'shop', headers: {}, body: JSON.stringify({ sku: '<b>SKU-1', price, at }) });

test.skipIf(!hasBrowser)('an event leads to the other versions, and its timeline names an outdated one', async () => {
  await client.setup.put('sources', 'shop', { verify: 'none', versionOf: 'body:/sku', version: 'body:/at' });
  const [first, second] = [await priceAt(1, 10), await priceAt(3, 12)];
  await priceAt(2, 11);
  const { page, seen } = await openPage(`${url}/console/events/${first}`);
  const main = page.locator('main');
  await page.getByRole('link', { name: 'Newest version' }).click();
  await expectText(main, /Object\s+<b>SKU-1\s+Version\s+2, the newest/);
  expect(page.url()).toContain(second);
  await expectText(main, 'An older version arrived');
  expect(await flawsOf(page)).toEqual([]);
  await page.getByRole('link', { name: 'Previous version' }).click();
  await expectText(main, /Version\s+1 · Newest version/);
  expect(seen.errors).toEqual([]);
});
