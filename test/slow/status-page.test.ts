// The status page in a real browser, under load and during a failover.
import type { Locator, Page } from 'playwright-core';
import { beforeEach, expect, test } from 'vitest';
import { waitFor } from '../../stack/wait.ts';
import { cardOf, expectText, hasBrowser, openPage } from '../support/browser.ts';
import { post, startLoad } from '../support/http-load.ts';
import { openStack } from '../support/open-stack.ts';

const stack = await openStack({ metricsPorts: true });
beforeEach((context) => context.skip(!hasBrowser, 'there is no Chromium'));
const PAGE = `${stack.nginx.operatorsUrl}/status`;

const factOf = (page: Page, name: string): Locator => page.locator(`.facts dt:text-is("${name}") + dd`);
const connectionOf = (page: Page): Locator => page.locator('.heading').getByRole('status');
const rateOf = async (page: Page, name: string): Promise<number> =>
  Number((await page.locator(`[data-curve="${name}"] b`).innerText()).replaceAll(',', ''));
const plotOf = async (page: Page): Promise<string> =>
  (await cardOf(page, 'Incoming').getByRole('img').getAttribute('aria-label')) ?? '';
async function expectSaves(page: Page): Promise<void> {
  await expect.poll(() => rateOf(page, 'Saved')).toBeGreaterThan(0);
}
/** Records every text of the card, because a busy machine could miss short ones. */
async function recordRedis(page: Page): Promise<() => Promise<string>> {
  // As text, because these types do not exist in Node.
  await page.evaluate(`{
    const element = document.querySelector('[aria-label=Redis] .facts');
    window.shown = [element.innerText];
    new MutationObserver(() => window.shown.push(element.innerText)).observe(element, { childList: true, subtree: true });
  }`);
  return () => page.evaluate<string>('window.shown.join("\\n")');
}

test('shows the saved and rejected items of all instances, and the Redis deployment', async () => {
  const { page, seen } = await openPage(PAGE);
  await expectText(cardOf(page, 'Instances'), '2 of 2 take traffic');
  await expectText(factOf(page, 'Master'), await stack.redis.master());
  await expectText(factOf(page, 'Sentinels'), '3 of 3 answer');
  await expect.poll(() => cardOf(page, 'Redis').locator('tbody .good').count()).toBe(3);
  await expectText(connectionOf(page), /^live$/);
  expect(await plotOf(page)).toContain('Saved: at most 0,');
  // The port of operators has no console.
  expect(await page.getByRole('link').count()).toBe(0);

  const load = startLoad(stack.url, 4);
  const isShown = async (): Promise<boolean> => {
    await post(stack.url, 'the same');
    await post(stack.url, undefined);
    const rates = await Promise.all(['Saved', 'Duplicates', 'Invalid'].map((name) => rateOf(page, name)));
    // Requests go to both instances, and the page shows the sum.
    const cells = await cardOf(page, 'Instances').locator('[data-title="Saved/s"]').allInnerTexts();
    return Math.min(...rates) > 0 && cells.length === 2 && !cells.includes('0');
  };
  await waitFor(isShown, { what: 'the page did not show all kinds of responses, or both instances' });
  expect((await load.stop()).failures).toEqual({});
  await expect.poll(() => rateOf(page, 'Saved')).toBe(0);
  await expectText(page.locator('.figures'), /Events\s+[1-9][^]*Memory of Redis\s+[\d.]+ .B\s+[\d.]+% of [\d.]+ GB/);

  // A new viewer sees the history, on a phone without horizontal scrolling.
  const { page: phone } = await openPage(PAGE, { viewport: { width: 360, height: 740 } });
  await expect.poll(() => plotOf(phone)).not.toContain('Saved: at most 0,');
  expect(await phone.evaluate('document.documentElement.scrollWidth')).toBeLessThanOrEqual(360);
  expect(seen.errors).toEqual([]);
  expect(seen.urls.filter((url) => !url.startsWith(stack.nginx.operatorsUrl) && !url.startsWith('data:'))).toEqual([]);
});

test('continues during a failover, and shows first no master, then the new one', async () => {
  const atInstance = `http://127.0.0.1:${stack.instances[0]!.metricsPort}/status`;
  const viewers = await Promise.all([PAGE, atInstance].map((url) => openPage(url)));
  const onAll = (check: (page: Page) => Promise<unknown>) => Promise.all(viewers.map(({ page }) => check(page)));
  const load = startLoad(stack.url, 4);
  const master = await stack.redis.masterNode();
  await onAll((page) => expectText(factOf(page, 'Master'), master.address));
  await onAll(expectSaves);

  const masters = await Promise.all(viewers.map(({ page }) => recordRedis(page)));
  await master.kill();
  for (const shown of masters) await expect.poll(shown).toMatch(/^no master/m);
  await onAll((page) => expectText(factOf(page, 'Master'), /^127/));
  const next = await stack.redis.master();
  expect(next).not.toBe(master.address);
  await onAll(async (page) => {
    expect(await factOf(page, 'Master').innerText()).toBe(next);
    await expectText(
      factOf(page, 'Last failover'),
      new RegExp(`ago, from ${master.address} to ${next}, without a master for [\\d.]+ s$`),
    );
    await expectText(cardOf(page, 'Problems'), `The Redis node ${master.address} is down`);
    await expectSaves(page);
    await expectText(cardOf(page, 'Instances'), '2 of 2 take traffic');
    expect(await plotOf(page)).toContain('Marked: ');
  });
  await master.start();
  await onAll((page) => expectText(cardOf(page, 'Redis'), new RegExp(`${master.address}\\s+in sync`)));
  await load.stop();
  expect(viewers.flatMap(({ seen }) => seen.errors)).toEqual([]);
});

test('the overview of the console says during a failover that Redis is away, and recovers by itself', async () => {
  const { page, seen } = await openPage(`${stack.url}/console/overview`);
  const main = page.getByRole('main');
  await expect.poll(() => cardOf(page, 'Redis').locator('tbody .good').count()).toBe(3);
  const master = await stack.redis.masterNode();
  await expectText(factOf(page, 'Master'), master.address);
  // The overview asks every few seconds, so the failover must wait for it.
  const { sentinelNodes: sentinels } = stack.redis;
  for (const sentinel of sentinels) sentinel.pause();
  try {
    await master.kill();
    await expectText(main.locator('.notice'), /Redis is (not responding|down)/);
    await expectText(cardOf(page, 'Redis'), /no master|not responding/);
    expect(await main.innerText()).not.toContain('No problems');
  } finally {
    for (const sentinel of sentinels) sentinel.resume();
  }
  await expectText(factOf(page, 'Last failover'), `from ${master.address} to`);
  await expectText(factOf(page, 'Master'), await stack.redis.master());
  await expectText(cardOf(page, 'Problems'), `The Redis node ${master.address} is down`);
  await expect.poll(() => main.innerText()).not.toMatch(/out of date|not responding/);

  await master.start();
  await expectText(cardOf(page, 'Redis'), new RegExp(`${master.address}\\s+in sync`));
  await expect.poll(() => main.innerText()).not.toContain(`${master.address} is down`);
  expect(seen.errors.filter((error) => !error.includes('503'))).toEqual([]);
});

test('shows an instance that stops, and its viewers continue at another one', async () => {
  const { page } = await openPage(PAGE);
  const instances = cardOf(page, 'Instances');
  await expectText(instances, '2 of 2 take traffic');
  const reporter = instances.getByText('Reported by');
  const text = await reporter.innerText();
  const reporting = stack.instances.find(({ port }) => text.includes(`:${port}.`))!;
  await reporting.stop();
  await expectText(reporter, `:${stack.instances.find((other) => other !== reporting)?.port}.`);
  await expectText(instances, /1 of [12] take/);
  await expectText(connectionOf(page), /^live$/);
  await reporting.start();
  await reporting.ready();
  await expectText(instances, /2 of [23] take/);
  await expectText(connectionOf(page), /^live$/);
});
