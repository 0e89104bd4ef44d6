// The manual in Chromium: below the path of a proxy, at a service that has no Redis.
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { beforeEach, expect, test } from 'vitest';
import { buttonOf, clipboardOf, expectText, flawsOf, hasBrowser, openPage } from '../support/browser.ts';
import { atEnd } from '../support/ending.ts';
import { sharedTestApp } from '../support/test-app.ts';

beforeEach((context) => context.skip(!hasBrowser, 'there is no Chromium'));

const service = await (await sharedTestApp()).app.listen({ host: '127.0.0.1', port: 0 });
const proxy = createServer(({ url = '' }, response) => {
  if (!url.startsWith('/in/hooks/')) return void response.writeHead(404).end();
  request(service + url.slice('/in/hooks'.length), { agent: false }, (answer) =>
    answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers)),
  )
    .on('error', () => response.destroy())
    .end();
});
await once(proxy.listen(0, '127.0.0.1'), 'listening');
atEnd(() => proxy.close().closeAllConnections());
const root = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}/in/hooks`;

test('from the index to a page, and with the keyboard from a search to a setting, without another host', async () => {
  const { page, seen } = await openPage(`${root}/manual`, { viewport: { width: 1_280, height: 800 } });
  await page.getByRole('navigation', { name: 'Pages' }).getByRole('link', { name: 'Runbook' }).click();
  await page.getByRole('navigation', { name: 'On this page' }).getByRole('link', { name: 'NoInstance' }).click();
  await page.waitForURL(`${root}/manual/runbook#noinstance`);
  const block = page.locator('#noinstance ~ .code').first();
  await buttonOf(block, 'Copy').click();
  await buttonOf(block, 'Copied').waitFor();
  expect(await clipboardOf(page)).toBe(await block.locator('pre').textContent());

  await page.keyboard.press('/');
  await page.keyboard.type('zzyzx');
  await expectText(page.getByRole('status'), 'Nothing was found');
  await page.getByRole('searchbox').fill('LOCK_WAIT_MS');
  await page.keyboard.press('Enter');
  await expectText(page.locator('tr:target'), /^LOCK_WAIT_MS\s+2000/);
  expect(seen.errors).toEqual([]);
  expect(seen.urls.filter((url) => !url.startsWith(`${root}/`) && !url.startsWith('data:'))).toEqual([]);
});

test('a wrong address shows a page that leads to the index', async () => {
  const { page } = await openPage();
  expect((await page.goto(`${root}/manual/reference/nothing`))?.status()).toBe(404);
  await page.getByRole('heading', { name: 'No such page' }).waitFor();
  expect(await flawsOf(page)).toEqual([]);
  await page.getByRole('link', { name: 'Go to its index' }).click();
  await page.waitForURL(`${root}/manual`);
});

test('a search that could not be loaded says so, and works at the next attempt', async () => {
  const { page } = await openPage(`${root}/manual/push`);
  await page.route('**/search.json', (route) => route.fulfill({ status: 502 }));
  await page.getByRole('searchbox').fill('DataLost');
  await expectText(page.getByRole('status'), 'could not be loaded');
  await page.unrouteAll({ behavior: 'wait' });
  await page.keyboard.press('Enter');
  await page.waitForURL(`${root}/manual/runbook#datalost`);
});

test.each([
  ['concepts', 'light', 1_280],
  ['subscriptions', 'dark', 360],
] as const)(
  '%s has no flaws, also with the results of a search: %s, %i pixels wide',
  async (name, colorScheme, width) => {
    const { page } = await openPage(`${root}/manual/${name}`, { colorScheme, viewport: { width, height: 800 } });
    expect(await flawsOf(page)).toEqual([]);
    await page.getByRole('searchbox').fill('retry');
    await page.locator('.results mark').first().waitFor();
    // The results cover links of the page.
    expect(await flawsOf(page, ['target-size'])).toEqual([]);
  },
);
