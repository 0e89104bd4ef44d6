// Pages in a real browser.
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import type { Browser, BrowserContextOptions, Locator, Page } from 'playwright-core';
import { afterAll, expect } from 'vitest';
import { hasChromium, startChromium } from '../../stack/chromium.ts';
import { atEnd } from './ending.ts';

if (!hasChromium && process.env['REQUIRE_BROWSER'] === '1')
  throw new Error('REQUIRE_BROWSER=1, and no Chromium is here');

/** Tests of pages are skipped without a Chromium. */
export const hasBrowser = hasChromium;

let browser: Promise<Browser> | undefined;
afterAll(async () => (await browser)?.close());

/**
 * Opens a page in the browser of this file. Its timeout is longer than the default of 30 s, because Swagger UI is slow on
 * two busy cores. `seen` are all requests and errors of the page.
 */
export async function openPage(
  url?: string,
  options: BrowserContextOptions = {},
): Promise<{ page: Page; seen: { urls: string[]; errors: string[] } }> {
  browser ??= startChromium();
  const context = await (await browser).newContext({ permissions: ['clipboard-read', 'clipboard-write'], ...options });
  atEnd(() => context.close());
  context.setDefaultTimeout(120_000);
  const page = await context.newPage();
  const seen = { urls: [] as string[], errors: [] as string[] };
  page.on('request', (request) => seen.urls.push(request.url()));
  page.on('console', (message) => {
    if (['error', 'warning'].includes(message.type())) seen.errors.push(message.text());
  });
  page.on('pageerror', (error) => seen.errors.push(error.message));
  if (url !== undefined) await page.goto(url);
  return { page, seen };
}

/** Waits until the element shows this text. */
export async function expectText(element: Locator, wanted: string | RegExp): Promise<void> {
  await expect.poll(async () => (await element.allInnerTexts()).join('\n')).toMatch(wanted);
}

export const cardOf = (page: Page, name: string): Locator => page.getByRole('region', { name, exact: true });
export const buttonOf = (place: Page | Locator, name: string | RegExp): Locator =>
  place.getByRole('button', { name, exact: true });
export const rowsOf = (page: Page): Locator => page.locator('.events tbody tr');
export const clipboardOf = (page: Page): Promise<string> => page.evaluate<string>('navigator.clipboard.readText()');

/** Presses the button, and returns the text of the file that it saves. */
export async function downloadWith(button: Locator): Promise<string> {
  const [file] = await Promise.all([button.page().waitForEvent('download'), button.click()]);
  return readFileSync(await file.path(), 'utf8');
}

/** As somebody would who uses the keyboard. */
export async function searchFor(page: Page, text: string): Promise<void> {
  await page.getByRole('searchbox').fill(text);
  await page.keyboard.press('Enter');
}

/** Texts with a digit that are in no link. Addresses to copy and footnotes are not figures. */
export function unlinkedFiguresOf(page: Page): Promise<string[]> {
  return page.evaluate<string[]>(String.raw`[...document.querySelectorAll('main *')]
    .filter((element) => element.closest('a[href], .copyable, .card-foot, .day .card-head, .plot-place') === null)
    .flatMap((element) => [...element.childNodes].filter((node) => node.nodeType === Node.TEXT_NODE))
    .map((node) => node.data)
    .filter((text) => /\d/.test(text))`);
}

const AXE = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');
type Violation = { readonly id: string; readonly nodes: readonly { html: string; failureSummary: string }[] };

/** What axe-core finds, and whether the page is wider than the window. */
export async function flawsOf(page: Page, ignoredRules: readonly string[] = []): Promise<string[]> {
  // As text, because these types do not exist in Node.
  if (await page.evaluate('window.axe === undefined')) await page.evaluate(AXE);
  const violations = await page.evaluate<Violation[]>(
    "axe.run({ resultTypes: ['violations'], preload: false }).then(({ violations }) => violations)",
  );
  const isTooWide = await page.evaluate<boolean>('document.documentElement.scrollWidth > innerWidth');
  const flaws = violations
    .filter(({ id }) => !ignoredRules.includes(id))
    .map(({ id, nodes: [node] }) => `${id}: ${node?.html} ${node?.failureSummary}`);
  return isTooWide ? [...flaws, 'it is wider than the window'] : flaws;
}
