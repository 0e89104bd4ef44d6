// The service in a real browser: /docs through nginx and past it, and scripts of other origins.
import type { Page } from 'playwright-core';
import { beforeEach, expect, test } from 'vitest';
import { flawsOf, hasBrowser, openPage, unlinkedFiguresOf } from '../support/browser.ts';
import { openStack } from '../support/open-stack.ts';

const stack = await openStack({ instances: 1, env: { CORS_ORIGINS: '*' } });
beforeEach((context) => context.skip(!hasBrowser, 'there is no Chromium'));
const instance = stack.instances[0]!.url;

test.each([
  ['through nginx', stack.url],
  ['at an instance', instance],
])('%s, /docs shows every operation of the document, and can save an item', async (way, base) => {
  const { page, seen } = await openPage(`${base}/docs`);
  await page.locator('.opblock').first().waitFor();
  expect(await operationsOn(page)).toEqual(await operationsOf(base));

  const save = page.locator('#operations-items-saveItem');
  await save.locator('.opblock-summary-control').click();
  await save.getByRole('button', { name: 'Try it out' }).click();
  await save.locator('.body-param__text').fill(JSON.stringify({ content: `from a browser ${way}` }));
  await save.getByRole('button', { name: 'Execute' }).click();
  const answer = save.locator('.live-responses-table tbody .response').first();
  await answer.waitFor();
  expect(await answer.locator('.response-col_status').innerText()).toContain('201');

  expect(seen.errors).toEqual([]);
  expect(seen.urls.filter((url) => new URL(url).origin !== base && !url.startsWith('data:'))).toEqual([]);
  expect(seen.urls).toContain(`${base}/openapi.json`);
});

test('through nginx, each section of the console gets its data', async () => {
  const { page, seen } = await openPage(stack.url);
  const sections = {
    Subscriptions: 'No subscriptions yet',
    Sources: 'API clients',
    Overview: '3 of 3 answer',
    Events: 'Live',
  };
  for (const [name, text] of Object.entries(sections)) {
    await page.getByRole('navigation').getByRole('link', { name }).click();
    await page.getByText(text, { exact: true }).waitFor();
  }
  expect(seen.errors).toEqual([]);
});

test('the figures of the Redis deployment are links too, and the overview has no flaws with them', async () => {
  const { page } = await openPage(`${stack.url}/console/overview`);
  const voters = page.getByRole('link', { name: '3 of 3 answer' });
  await voters.waitFor();
  expect(await unlinkedFiguresOf(page)).toEqual([]);
  expect(await flawsOf(page)).toEqual([]);
  await voters.click();
  expect(await page.locator('.meanings [aria-current]').innerText()).toContain('elect the next master');
});

/** The markup of Swagger UI breaks these rules, and a style sheet cannot mend that. */
const SWAGGER_FLAWS = ['heading-order', 'nested-interactive', 'region', 'select-name'];

test.each([
  ['light', 1_280],
  ['dark', 360],
] as const)('/docs with an open operation has no flaws of ours: %s, %i pixels wide', async (colorScheme, width) => {
  const { page } = await openPage(`${stack.url}/docs`, { colorScheme, viewport: { width, height: 800 } });
  await page.locator('#operations-items-saveItem .opblock-summary-control').click();
  await page.locator('.responses-table').waitFor();
  expect(await flawsOf(page, SWAGGER_FLAWS)).toEqual([]);
});

test('a script of an allowed origin can save, and read the response', async () => {
  // The only page whose scripts can connect to other hosts. Another port is another origin.
  const { page } = await openPage(`${instance}/openapi.json`);
  const answer = await page.evaluate(async (url) => {
    const headers = { 'content-type': 'application/json', 'idempotency-key': 'browser', prefer: 'handling=lenient' };
    const response = await fetch(url, { method: 'POST', headers, body: '{"content":"cross-origin"}' });
    return [response.status, response.headers.get('location'), response.headers.get('etag')];
  }, `${stack.url}/v1/items`);
  expect(answer).toEqual([201, expect.stringMatching(/^\/v1\/items\//), expect.stringMatching(/^"/)]);
});

test('scripts of other hosts are blocked', async () => {
  const { page, seen } = await openPage(`${stack.url}/docs`);
  await page.locator('.opblock').first().waitFor();
  await expect(page.addScriptTag({ url: 'https://elsewhere.example/x.js' })).rejects.toThrow(/addScriptTag/);
  expect(seen.errors.join('\n')).toMatch(/Content Security Policy/);
});

/** As the page shows them: `POST /v1/items Save an item`. */
async function operationsOn(page: Page): Promise<string[]> {
  const texts = await page
    .locator('.opblock-summary')
    .evaluateAll((elements) =>
      elements.map((element) =>
        ['method', 'path', 'description']
          .map((part) => element.querySelector(`.opblock-summary-${part}`)?.textContent?.replaceAll('\u200b', ''))
          .join(' '),
      ),
    );
  return texts.toSorted();
}

/** The same operations from the document. */
async function operationsOf(base: string): Promise<string[]> {
  const { paths } = (await (await fetch(`${base}/openapi.json`)).json()) as {
    paths: Record<string, Record<string, { summary: string }>>;
  };
  return Object.entries(paths)
    .flatMap(([path, methods]) =>
      Object.entries(methods).map(([method, { summary }]) => `${method.toUpperCase()} ${path} ${summary}`),
    )
    .toSorted();
}
