// Every page, at both widths and in both themes: axe-core finds nothing, and nothing is wider than the window.
import { beforeEach, expect, test } from 'vitest';
import { ItemsClient } from '../../client/index.ts';
import { buttonOf, flawsOf, hasBrowser, openPage } from '../support/browser.ts';
import { openShop } from '../support/open-shop.ts';

beforeEach((context) => context.skip(!hasBrowser, 'there is no Chromium'));
const { url, shop } = await openShop();
await shop.playDay(4710, 4727);
const client = new ItemsClient({ baseUrl: url });
const id = (await client.events({ state: 'parked' })).events.at(-1)?.id;
// Nothing in it offers a place to break the line.
const long = 'W'.repeat(200);
const wide = (await client.save({ for: 'mine', type: long, [long]: long }, { dedupKey: long })).item.id;

/** The address, a text that shows that the view is there, and a button to press first. */
const VIEWS: readonly (readonly [path: string, text: string, button?: string])[] = [
  ['/', 'Older'],
  ['/console/events?source=stripe', 'Saved at', 'Any time'],
  ['/console/events?repeat=differs', 'shipment.'],
  ['/console/events#q=4711', 'complete'],
  ['/console/events#q=nowhere', 'No event contains'],
  [`/console/events/${id}`, 'Failed and parked'],
  [`/console/events/${id}`, 'Sender verified', 'Request'],
  [`/console/events/${wide}`, 'Received from'],
  ['/console/events/1-0-0', 'No event has this id'],
  ['/console/subscriptions', 'Retry these'],
  ['/console/subscriptions/billing', 'succeeded', 'Show events'],
  ['/console/subscriptions/billing', 'would be delivered', 'Replay…'],
  ['/console/sources', 'Signature too old'],
  ['/console/sources/stripe', 'Signature too old'],
  ['/console/sources/stripe', 'becomes a real event', 'Send a test event…'],
  ['/console/connect', 'cannot be changed from here'],
  ['/console/overview', 'take traffic'],
  ['/console/overview/instances?figure=invalid', 'What the figures mean'],
  ['/console/overview/redis?figure=memory', 'What the figures mean'],
  ['/status', 'take traffic'],
  ['/item', 'Parked in billing'],
  [`/item/${id}`, 'Open it in the console'],
  ['/problems', 'duplicate-item'],
  ['/problems/duplicate-item', 'All problems'],
];

test.each([
  ['light', 1_280],
  ['dark', 1_280],
  ['light', 360],
  ['dark', 360],
] as const)('%s, %i pixels wide', async (colorScheme, width) => {
  const { page } = await openPage(undefined, { colorScheme, viewport: { width, height: 800 } });
  const flaws = [];
  for (const [path, text, button] of VIEWS) {
    await page.goto(`${url}${path}`);
    if (button !== undefined) await buttonOf(page, button).click();
    await page.getByText(text).first().waitFor();
    await expect.poll(() => page.locator('.loading').count()).toBe(0);
    flaws.push(...(await flawsOf(page)).map((flaw) => `${path} ${button ?? ''}: ${flaw}`));
  }
  expect(flaws).toEqual([]);
});
