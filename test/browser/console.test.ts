// The console in a real browser: a support desk's questions about the shop of `npm run demo`.
import { readFileSync, writeFileSync } from 'node:fs';
import { Redis } from 'ioredis';
import type { Page } from 'playwright-core';
import { beforeEach, describe, expect, test } from 'vitest';
import { ItemsClient } from '../../client/index.ts';
import {
  buttonOf,
  cardOf,
  clipboardOf,
  expectText,
  hasBrowser,
  openPage,
  rowsOf,
  searchFor,
  unlinkedFiguresOf,
} from '../support/browser.ts';
import { follow } from '../support/event-service.ts';
import { openShop } from '../support/open-shop.ts';

beforeEach((context) => context.skip(!hasBrowser, 'there is no Chromium'));
const { url, shop, files, redisUrl } = await openShop();
// Five of these orders are parked in billing, with 4711.
await shop.playDay(4700, 4719);
const client = new ItemsClient({ baseUrl: url });
const mine = client.subscription('mine');

const messageOf = (page: Page) => page.locator('.message');

/** An item that has failed once in `mine`. */
async function failingItem(content: object, error: string): Promise<string> {
  const { id } = (await client.save({ for: 'mine', ...content })).item;
  const stop = new AbortController();
  await mine.work(
    (delivery) => {
      if (delivery.item.id !== id) return;
      delivery.retry({ error });
      stop.abort();
    },
    { signal: stop.signal },
  );
  return id;
}

test('the key for the search works from the moment that the field is there', async () => {
  const { page } = await openPage();
  await page.addInitScript(`new MutationObserver((changes, observer) => {
    if (document.querySelector('[type=search]') === null) return;
    observer.disconnect();
    document.body.dispatchEvent(new KeyboardEvent('keydown', { key: '/', bubbles: true }));
  }).observe(document, { childList: true, subtree: true })`);
  await page.goto(url);
  await page.getByRole('searchbox').waitFor();
  expect(await page.evaluate('document.activeElement.type')).toBe('search');
});

test('the link of a problem keeps its target when another problem appears above it', async () => {
  const { page } = await openPage();
  const added: object[] = [];
  await page.route('**/v1/sources', async (route) => {
    const sources = (await client.sources()).map((one, index) => (index === 0 ? { ...one, problems: added } : one));
    await route.fulfill({ json: { sources } });
  });
  await page.goto(`${url}/console/overview`);
  const problems = cardOf(page, 'Problems');
  await problems.getByRole('link', { name: /billing: \d+ events are parked/ }).focus();
  added.push({ kind: 'subscription-stopped', name: 'stripe', text: 'A new problem', path: '/console/sources/stripe' });
  await expectText(problems, /A new problem[^]*billing: /);
  await page.keyboard.press('Enter');
  await expectText(page.getByRole('heading', { level: 1 }), 'billing');
  await page.unrouteAll({ behavior: 'ignoreErrors' });
});

test('the overview begins with the day, says what failed and why, and leads to a subscription that fails often', async () => {
  const { page, seen } = await openPage(`${url}/console/overview`);
  await expectText(cardOf(page, 'Last 24 hours'), /Received [1-9]\d*\s+Rejected 2\s+Delivered [1-9]\d*\s+Failed [1-9]/);
  await expectText(cardOf(page, 'Response time'), /billing [\d.<]+ m?s/);
  const titles = async () => (await page.getByRole('heading', { level: 2 }).allInnerTexts()).join();
  await expect
    .poll(titles)
    .toMatch(/^Last 24 hours,Problems,Response time,(Latency of posts,)?Failures,.*Redis,Instances$/);
  await cardOf(page, 'Failures')
    .getByRole('link', { name: /^billing HTTP 422 \d+ attempts .*no tax rate/ })
    .click();
  await page.waitForURL(/events\?subscription=billing&since=.*&until=/);
  await expectText(rowsOf(page).first(), 'billing');
  await page.goBack();
  await cardOf(page, 'Response time')
    .getByRole('link', { name: /billing/ })
    .click();
  await expectText(page.locator('main'), /Failing often[^]*of its attempts failed[^]*frequent cause: HTTP 422/);
  await expectText(cardOf(page, 'Attempts'), /Failure rate(\s+\d+%){3}/);
  await expectText(cardOf(page, 'Response time'), /Timeout 15 s[^]*p95(\s+[\d.<]+ m?s){3}/);
  expect(await titles()).toMatch(/^Attempts,Response time,.*Configuration/);
  expect(seen.errors).toEqual([]);
});

test('all events with one error are retried together', async () => {
  const { page } = await openPage(`${url}/console/overview`);
  const { parked, done } = await client.subscription('billing').state();
  // The problems of sources load apart, and move the link down.
  await expectText(cardOf(page, 'Problems'), 'Source shopify');
  await cardOf(page, 'Problems')
    .getByRole('link', { name: `billing: ${parked} events are parked` })
    .click();
  const errors = cardOf(page, 'Errors');
  await buttonOf(errors, 'Show events').click();
  await expect.poll(() => rowsOf(page).count()).toBe(parked);
  await buttonOf(errors, `Retry these ${parked}`).click();
  await errors.waitFor({ state: 'detached' });
  await expectText(page.getByRole('link', { name: /^Delivered/ }), `\n${done + parked}\n`);
  await expectText(cardOf(page, 'Attempts'), /Delivered [1-9][^]*Failed [1-9]/);
  await buttonOf(page, 'Day').click();
  await expectText(cardOf(page, 'Attempts'), 'per 15 min');
});

test('every figure of the overview leads to its events, or to its details and meaning', async () => {
  const { page, seen } = await openPage();
  for (const path of ['/status', '/console/overview']) {
    await page.goto(`${url}${path}`);
    for (const text of ['take traffic', 'Memory of Redis', 'Duplicates']) await page.getByText(text).first().waitFor();
    expect(await unlinkedFiguresOf(page)).toEqual([]);
  }
  const meanings = [
    [/^Duplicates \d/, 'Instances', /^Duplicates\s+Events that were saved before/],
    [/^Failed saves \d/, 'Instances', /^Failed saves\s+Not acknowledged/],
    [/take traffic$/, 'Instances', /^State/],
    [/^Memory of Redis/, 'Redis', /^Memory/],
  ] as const;
  for (const [name, title, meaning] of meanings) {
    await page.getByRole('link', { name }).click();
    await expectText(page.getByRole('heading', { level: 1 }), title);
    await expectText(page.locator('.meanings [aria-current]'), meaning);
    await page.goBack();
  }
  await page.getByRole('link', { name: /^Saved \d/ }).click();
  await buttonOf(page, /^Since /).waitFor();
  await page.goto(`${url}/console/overview/redis`);
  await expectText(cardOf(page, 'Memory'), new RegExp(`Events in Redis\\s+${(await client.stats()).stored}\\s`));
  expect(seen.errors).toEqual([]);
});

test('a plot leaves out the empty time before its data, says so, and loses no count', async () => {
  const { page } = await openPage(`${url}/console/sources/stripe?range=week`);
  await expectText(cardOf(page, 'Webhooks'), /none in the last week before [^]*Saved 20\s+Duplicates \d+\s+Rejected 1/);
});

test('a replay shows its count first', async () => {
  const { page } = await openPage(`${url}/console/subscriptions/shipping`, { timezoneId: 'Asia/Tokyo' });
  const shipping = client.subscription('shipping');
  await expect.poll(async () => (await shipping.state()).done).toBe(20);
  await buttonOf(page, 'Replay…').click();
  await page.getByLabel('From').fill('2099-01-01T00:00');
  await expectText(page.getByRole('dialog'), '0 events would be delivered');
  expect(await buttonOf(page, 'Replay').isDisabled()).toBe(true);
  await buttonOf(page, 'Last hour').click();
  await buttonOf(page, 'Replay 20 events').click();
  await expect.poll(async () => (await shipping.state()).done).toBe(40);
});

test('a missing event leads to the true reason of its rejection', async () => {
  const { page } = await openPage(url);
  await searchFor(page, '"order_number": "4599"');
  await expectText(page.getByRole('main'), 'No event contains this text');
  await page.getByRole('link', { name: 'source', exact: true }).click();
  await expectText(cardOf(page, 'Rejected requests to shopify'), 'Wrong signature');
  await page.getByRole('link', { name: 'stripe', exact: true }).click();
  await cardOf(page, 'Rejected requests').getByText('Signature too old').click();
  await expectText(cardOf(page, 'Rejected requests'), /HTTP 401[^]*Stripe\/1\.0/);
  await buttonOf(page, 'Copy the URL').click();
  await expect.poll(() => clipboardOf(page)).toBe(`${url}/v1/sources/stripe`);
});

test('a request that got a success without an event is shown as a check', async () => {
  expect((await fetch(`${url}/v1/sources/stripe?order=17`)).status).toBe(200);
  const { page } = await openPage(`${url}/console/sources/stripe`);
  await cardOf(page, 'Verification handshakes').getByText('Query not saved').click();
  await expectText(cardOf(page, 'Verification handshakes'), /GET from [^]*HTTP 200/);
});

test('the first page names a source that rejects, and the sources name their senders', async () => {
  const { page } = await openPage(url);
  await page.getByRole('link', { name: 'shopify has rejected' }).click();
  await expectText(page.getByRole('main'), 'Shopify, checked by signature');
});

test('a repeat that may be another event is among the problems, and marked in the list', async () => {
  const { page } = await openPage(`${url}/console/overview`);
  const problems = cardOf(page, 'Problems');
  await expectText(problems, 'warehouse has sent 1 duplicate with other content');
  // Stripe has an id for each event, so its repeats are the same event.
  expect(await problems.innerText()).not.toContain('stripe has sent');
  await problems.getByRole('link', { name: /^Source warehouse has sent/ }).click();
  await expect.poll(() => rowsOf(page).allInnerTexts()).toEqual([expect.stringMatching(/Duplicate differed[^]*4712/)]);
});

test('a failing event can be parked, dropped, linked, copied and downloaded', async () => {
  const id = await failingItem({ order: 1 }, 'no such customer');
  const { page } = await openPage(`${url}/console/events/${id}`);
  const delivery = page.getByRole('group', { name: 'mine' });
  await expectText(delivery, /Failing[^]*in \d+ min[^]*no such customer/);
  await mine.pause();
  await expectText(delivery, 'mine is paused');
  expect(await delivery.innerText()).not.toContain('is due');
  await mine.resume();
  await buttonOf(delivery, 'Park').click();
  await expectText(delivery, /^mine\s+Parked/);
  await buttonOf(delivery, 'Drop').click();
  await buttonOf(page, 'Cancel').click();
  expect((await mine.state()).parked).toBe(1);
  await buttonOf(delivery, 'Drop').click();
  await buttonOf(page.getByRole('dialog'), 'Drop').click();
  await expectText(messageOf(page), 'Dropped from mine');
  await expectText(delivery, /^mine\s+Dropped/);

  const copied = {
    'Copy link': `${url}/console/events/${id}`,
    'Copy the id': id,
    'Copy the content': '{"for":"mine","order":1}',
    'Copy as curl': `--data-raw '{"content":{"for":"mine","order":1}}'`,
  };
  for (const [name, text] of Object.entries(copied)) {
    await buttonOf(page, name).click();
    await expect.poll(() => clipboardOf(page)).toContain(text);
  }
  const [download] = await Promise.all([page.waitForEvent('download'), buttonOf(page, 'Download the body').click()]);
  expect(Buffer.concat(await (await download.createReadStream()).toArray()).toString()).toBe(
    '{"for":"mine","order":1}',
  );
});

describe('the list', () => {
  test('is live, but its rows stay while somebody points at them', async () => {
    const { page } = await openPage(url);
    await rowsOf(page).first().waitFor();
    await client.save('the first new one');
    await expectText(rowsOf(page).first(), 'the first new one');
    await rowsOf(page).first().hover();
    await client.save('the second new one');
    await buttonOf(page, 'Show 1 new event').waitFor();
    expect(await rowsOf(page).first().innerText()).toContain('the first new one');
    await buttonOf(page, 'Show 1 new event').click();
    await expectText(rowsOf(page).first(), 'the second new one');
    await page.keyboard.press('j');
    await page.keyboard.press('j');
    await page.keyboard.press('Enter');
    await expectText(cardOf(page, 'Content'), 'the first new one');
  });

  test('can be paused, and catches up afterwards', async () => {
    const { page, seen } = await openPage();
    await page.clock.install();
    await page.goto(url);
    await rowsOf(page).first().waitFor();
    await buttonOf(page, 'Live').click();
    await page.locator('.live[aria-pressed=false]').waitFor();
    const asked = (path: string): number => seen.urls.filter((one) => one.includes(path)).length;
    // The warning above the list is still refreshed, which shows that time has passed for the page.
    const letTimePass = async (): Promise<void> => {
      const before = asked('/v1/subscriptions');
      await expect.poll(() => page.clock.runFor(30_000).then(() => asked('/v1/subscriptions'))).toBeGreaterThan(before);
    };
    await letTimePass();
    const pages = asked('/v1/events');
    await client.save('saved during the pause');
    await letTimePass();
    await letTimePass();
    expect(asked('/v1/events')).toBe(pages);
    await buttonOf(page, 'Live').click();
    await expectText(rowsOf(page).first(), 'saved during the pause');
  });

  test('has filters and pages, each with an address to paste', async () => {
    const { page } = await openPage(url);
    await rowsOf(page).first().waitFor();
    await page.getByRole('combobox', { name: 'Source' }).selectOption('shopify');
    await page.getByRole('combobox', { name: 'Subscription' }).selectOption('shipping');
    await buttonOf(page, 'Any time').click();
    await buttonOf(page, 'Last hour').click();
    const { page: colleague } = await openPage(page.url());
    await expect.poll(() => rowsOf(colleague).getByRole('link').allInnerTexts()).toEqual(Array(20).fill('orders/paid'));
    await colleague.getByRole('combobox', { name: 'State' }).selectOption('Parked');
    await expectText(colleague.getByRole('main'), 'No event meets these filters');

    await page.getByRole('link', { name: 'Clear filters' }).click();
    await expect.poll(() => rowsOf(page).count()).toBe(50);
    await page.getByRole('link', { name: 'Older' }).click();
    await colleague.goto(page.url());
    await colleague.getByRole('link', { name: 'Newest' }).waitFor();
    expect(await rowsOf(colleague).count()).toBe((await client.stats()).stored - 50);
  });
});

describe('the search', () => {
  test('finds a pasted body that is formatted in another way, and longer than an address', async () => {
    const [event] = (await client.events({ source: 'stripe', limit: 1 })).events;
    const body = JSON.stringify((await client.get(event!.id))?.content, null, 4);
    expect(body.length).toBeGreaterThan(2_000);
    const { page } = await openPage(url);
    await page.evaluate(`navigator.clipboard.writeText(${JSON.stringify(body)})`);
    await page.getByRole('searchbox').press('ControlOrMeta+v');
    await expectText(page.locator('.progress'), /^1 event found.*complete/);
    expect(await rowsOf(page).getByRole('link').getAttribute('href')).toContain(event!.id);
  });

  test('offers the number in a text that it does not find, and says if a number is only a part of longer ones', async () => {
    await client.save({ invoice: 9_058_213_770 });
    const { page } = await openPage(url);
    await searchFor(page, 'order #58213770');
    await page.getByRole('link', { name: 'Search for 58213770 alone' }).click();
    await expectText(page.locator('.progress'), '1 event found, but only inside longer numbers');
    for (const text of ['9058213770', 'invoice":9058213770']) {
      await searchFor(page, text);
      await page.getByRole('heading', { name: text }).waitFor();
      await expectText(page.locator('.progress'), '1 event found. The search is complete');
    }
  });

  test('can be stopped, and goes on where it was', async () => {
    const { page } = await openPage(url);
    await page.route('**/v1/events/search', () => {}, { times: 1 });
    await searchFor(page, 'EUR');
    await buttonOf(page, 'Stop').click();
    await buttonOf(page, 'Search further').click();
    await buttonOf(page, 'More results').click();
    await expectText(page.locator('.progress'), 'complete');
    const ids = [];
    for await (const { events } of client.searchEvents('EUR')) ids.push(...events.map(({ id }) => id));
    expect(await rowsOf(page).count()).toBe(ids.length);
  });
});

test('markup stays text: in a content, a key, a header, a difference and an error', async () => {
  const markup = '<img src=x onerror=alert(1)></script><a href="/elsewhere">here</a>';
  const post = (note: string) =>
    fetch(`${url}/v1/sources/open?${encodeURIComponent(markup)}`, {
      method: 'POST',
      headers: { 'content-type': 'application/json', 'x-key': markup, 'x-note': markup },
      body: JSON.stringify({ for: 'mine', type: markup, [markup]: note }),
    });
  const { id } = (await (await post(markup)).json()) as { id: string };
  await post(`${markup}!`);
  for await (const delivery of mine) {
    if (delivery.item.id !== id) continue;
    delivery.park(markup);
    break;
  }
  const { page, seen } = await openPage();
  const views = ['events', `events#q=${encodeURIComponent(markup)}`, 'subscriptions/mine', `events/${id}`];
  for (const view of views) {
    await page.goto(`${url}/console/${view}`);
    await expectText(page.getByRole('main'), markup.slice(0, 30));
    expect(await page.locator('main img, a[href="/elsewhere"]').count()).toBe(0);
  }
  await expectText(page.locator('del'), '<img src=x');
  await buttonOf(page, 'Request').click();
  await expectText(page.locator('.pairs'), `x-note\n${markup}`);
  expect(await page.locator('main img').count()).toBe(0);
  expect(seen.errors).toEqual([]);
  // Even a mistake of ours could not make it HTML.
  await expect(page.evaluate('document.body.innerHTML = "<b>"')).rejects.toThrow(/TrustedHTML/);
});

const LARGE = 1_040_000;
test.each([
  ['many values', `[${'1,'.repeat(LARGE / 2)}820982911946154508]`],
  ['many objects', `[${`{"a":[${'1,'.repeat(50)}1]},`.repeat(LARGE / 110)}1]`],
  ['many levels', `${'['.repeat(LARGE / 2)}${']'.repeat(LARGE / 2)}`],
  ['one string', `"${'x'.repeat(LARGE)}"`],
])('of a mebibyte with %s, only a part is laid out at once', async (name, body) => {
  const headers = { 'content-type': 'application/json', 'x-key': name };
  const { id } = (await (await fetch(`${url}/v1/sources/open`, { method: 'POST', headers, body })).json()) as {
    id: string;
  };
  const { page, seen } = await openPage(`${url}/console/events/${id}`);
  const content = page.locator('.content');
  await content.waitFor();
  expect(await content.locator('*').count()).toBeLessThan(5_000);
  const before = (await content.innerText()).length;
  expect(before).toBeLessThan(50_000);
  await content
    .getByRole('button', { name: /Show more/ })
    .or(content.locator('[aria-expanded=false]'))
    .last()
    .click();
  await expect.poll(async () => (await content.innerText()).length).toBeGreaterThan(before);
  await buttonOf(page, 'Request').click();
  await expectText(content, 'characters left');
  expect(seen.errors).toEqual([]);
});

test('a long number is shown with all its digits, and the content folds', async () => {
  const body = '{"content":{"customer":{"id":820982911946154508}}}';
  const response = await fetch(`${url}/v1/items`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body,
  });
  const { page } = await openPage(`${url}/console/events/${((await response.json()) as { id: string }).id}`);
  await expectText(page.locator('.json'), 'id: 820982911946154508');
  await buttonOf(page, 'Fold').click();
  await expectText(page.locator('.json'), 'customer: { 1 field }');
});

test('a form is read in its charset', async () => {
  const headers = { 'content-type': 'application/x-www-form-urlencoded; charset=ISO-8859-1', 'x-key': 'form' };
  const response = await fetch(`${url}/v1/sources/open`, { method: 'POST', headers, body: 'name=J%FCrgen+Gr%F6%DFer' });
  const { page } = await openPage(`${url}/console/events/${((await response.json()) as { id: string }).id}`);
  await expectText(page.locator('.pairs'), 'name\nJürgen Größer');
});

test('says so when what it shows is out of date, and recovers', async () => {
  const { page } = await openPage(`${url}/console/subscriptions`);
  await expectText(page.getByRole('main'), 'billing');
  await page.context().setOffline(true);
  await expectText(page.getByRole('alert'), /does not respond.*out of date/);
  await page.context().setOffline(false);
  await expect.poll(() => page.getByRole('alert').count()).toBe(0);
});

test('characters that turn text round are named', async () => {
  const name = 'photo\u202Egnp.exe';
  const id = await failingItem({ name }, `cannot open ${name}`);
  const { page } = await openPage(`${url}/console/events/${id}`);
  for (const place of ['.json', '.answer']) await expectText(page.locator(place), 'photo<U+202E>gnp.exe');
  expect(await page.locator('body').innerText()).not.toContain('\u202E');
  await buttonOf(page, 'Copy the content').click();
  await expect.poll(() => clipboardOf(page)).toContain(name);
});

test('the groups of errors follow the figures above them', async () => {
  const { page } = await openPage(`${url}/console/subscriptions/billing`);
  await cardOf(page, 'Attempts').waitFor();
  await cardOf(page, 'Errors').waitFor({ state: 'detached' });
  await page.route('**/billing/errors', () => {});
  await page.route('**/v1/subscriptions/billing', async (route) => {
    await route.fulfill({ json: { ...(await client.subscription('billing').state()), parked: 22 } });
  });
  await expectText(page.getByRole('link', { name: /^Parked/ }), '22');
  await cardOf(page, 'Errors').getByRole('status', { name: 'Loading' }).waitFor();
  await page.unrouteAll({ behavior: 'ignoreErrors' });
});

test('a parked event keeps its reason when its history is gone, as after a rebuild, and says so', async () => {
  const { id } = (await client.save({ for: 'mine', order: 4 })).item;
  for await (const delivery of mine) {
    if (delivery.item.id !== id) continue;
    delivery.park('unknown currency');
    break;
  }
  const { page } = await openPage(`${url}/console/events/${id}`);
  await expectText(cardOf(page, 'Timeline'), 'Failed and parked');
  const redis = new Redis(redisUrl);
  await redis.del([...(await redis.keys('*evidence.*')), ...(await redis.keys('*failures*'))]);
  redis.disconnect();
  await expectText(cardOf(page, 'Timeline'), 'The attempts before it was parked are no longer kept');
  await expectText(page.getByRole('group', { name: 'mine' }), 'unknown currency');
});

test('a subscription shows its address, filter and retries', async () => {
  const { page } = await openPage(`${url}/console/subscriptions/billing`);
  await expectText(cardOf(page, 'Configuration'), /Endpoint\s+http:\/\/127\.0\.0\.1:\d+\/billing\s/);
  await page.goto(`${url}/console/subscriptions/mine`);
  await expectText(
    cardOf(page, 'Configuration'),
    /\/for is "mine"[^]*Every 1 h\. An event is parked after failing for 8 days/,
  );
});

test('a binary body is shown as that, with its true size', async () => {
  const body = Buffer.from(Array.from({ length: 20_000 }, (_, n) => n % 256));
  const headers = { 'content-type': 'image/png', 'x-key': 'photo' };
  await fetch(`${url}/v1/sources/open`, { method: 'POST', headers, body });
  const { page } = await openPage(url);
  await rowsOf(page).filter({ hasText: 'Binary data · 20,000 bytes · image/png' }).getByRole('link').click();
  await expectText(cardOf(page, 'Content'), /^Content\s+20 kB[^]*Binary data \(image\/png\)[^]*00 01 02 03/);
});

test('after Back, the keyboard is on the row that it has opened', async () => {
  const { page } = await openPage(url);
  await rowsOf(page).first().waitFor();
  for (const key of ['j', 'j', 'j']) await page.keyboard.press(key);
  const focused = () => page.evaluate<string | undefined>('document.activeElement.href');
  const row = await focused();
  await page.keyboard.press('Enter');
  await cardOf(page, 'Timeline').waitFor();
  expect(page.url()).toBe(row);
  await page.goBack();
  await expect.poll(focused).toBe(row);
});

test('an event whose worker is silent says so, and for how long it has waited for the next', async () => {
  const { id } = (await client.save({ for: 'mine', order: 5 })).item;
  const pull = {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: '{"max":100,"leaseSeconds":1}',
  };
  expect(await (await fetch(`${url}/v1/subscriptions/mine/pull`, pull)).text()).toContain(id);
  const { page } = await openPage();
  await page.clock.setFixedTime(Date.now() + 420_000);
  await page.goto(`${url}/console/events/${id}`);
  await expectText(
    page.getByRole('group', { name: 'mine' }),
    /waiting for a worker for \d min[^]*did not answer in time/,
  );
  await expectText(cardOf(page, 'Timeline'), /Failed in mine attempt 1[^]*did not answer in time/);
  await page.goto(`${url}/console/subscriptions/mine`);
  await expectText(cardOf(page, 'Errors'), 'did not answer in time');
});

// The last ones, because they change the files.
test('an outdated event is counted, links to the newer one, and warns before it is sent', async () => {
  const { subscriptions } = JSON.parse(readFileSync(files.subscriptions, 'utf8')) as { subscriptions: object };
  const outdated: unknown = JSON.parse('{ "version": "/v", "then": "skip" }');
  const entry = { from: 'beginning', where: { '/for': 'copy' }, orderKey: '/id', outdated };
  writeFileSync(files.subscriptions, JSON.stringify({ subscriptions: { ...subscriptions, copy: entry } }));
  const copy = client.subscription('copy');
  await expect.poll(() => copy.state().catch(() => null)).not.toBeNull();
  const ids: string[] = [];
  for (const v of [2, 1, 3]) ids.push((await client.save({ for: 'copy', id: 'a', v })).item.id);
  const stop = new AbortController();
  await copy.work(({ item }) => item.id === ids[2] && stop.abort(), { signal: stop.signal });

  const { page, seen } = await openPage(`${url}/console/subscriptions/copy`);
  await expectText(cardOf(page, 'Configuration'), /An event is skipped if[^]*Compared by \/v\./);
  await page.getByRole('link', { name: /^Outdated.*1 skipped, 0 marked/ }).click();
  await rowsOf(page).getByRole('link').click();
  const delivery = page.getByRole('group', { name: 'copy' });
  await expectText(delivery, `Outdated by ${ids[0]}.`);
  await buttonOf(delivery, 'Send again').click();
  await expectText(page.getByRole('dialog'), 'overwrites newer data');
  await buttonOf(page.getByRole('dialog'), 'Cancel').click();
  await delivery.getByRole('link', { name: ids[0]! }).click();
  await expectText(delivery, 'Delivered');
  expect(seen.errors).toEqual([]);
  writeFileSync(files.subscriptions, JSON.stringify({ subscriptions }));
  await expect
    .poll(() =>
      copy.delete().then(
        () => true,
        () => false,
      ),
    )
    .toBe(true);
});

test('failing events are filtered, and all of them are downloaded, dropped and sent again, not only those in view', async () => {
  const contents = Array.from({ length: 120 }, (_, n) => ({ for: 'mine', type: n < 110 ? 'many.new' : 'many.old', n }));
  await client.saveBatch(contents);
  const stop = new AbortController();
  let left = contents.length;
  await mine.work(
    (delivery) => {
      if (!JSON.stringify(delivery.item.content).includes('"many.')) return;
      delivery.retry({ error: 'status 503' });
      if (--left === 0) stop.abort();
    },
    { signal: stop.signal, batch: 100 },
  );
  const { page, seen } = await openPage(`${url}/console/events`);
  const dialog = page.getByRole('dialog');
  for (const [name, value] of Object.entries({ 'HTTP status of the handler': '5xx', 'Event type': 'many.new' })) {
    await page.getByRole('combobox', { name }).fill(value);
    await page.keyboard.press('Enter');
  }
  await page.waitForURL(/status=5xx&type=many.new/);
  await expectText(rowsOf(page).first(), /many\.new[^]*mine\s+failing\s+HTTP 503\s+1 attempt · retry in \d+ min/);

  await buttonOf(page, 'Download…').click();
  await dialog.getByRole('radio', { name: 'NDJSON' }).check();
  const [file] = await Promise.all([page.waitForEvent('download'), buttonOf(dialog, 'Download 110 events').click()]);
  const lines = readFileSync(await file.path(), 'utf8')
    .trimEnd()
    .split('\n');
  const saved = lines.map((line) => (JSON.parse(line) as { content: { n: number } }).content);
  expect(saved.toSorted((a, b) => a.n - b.n)).toEqual(contents.slice(0, 110));

  // The second request fails once.
  let requests = 0;
  await page.route('**/drop', (route) => (++requests === 2 ? route.fulfill({ status: 503 }) : route.continue()));
  await buttonOf(page, 'Drop…').click();
  await buttonOf(dialog, 'Drop 110 events').click();
  await expectText(dialog, /100 of 110[^]*503/);
  expect(await dialog.getByRole('progressbar').getAttribute('value')).toBe('100');
  await buttonOf(dialog, 'Continue').click();
  await expectText(messageOf(page), 'Dropped 110 events from mine.');
  await expectText(page.getByRole('main'), 'No event meets these filters');

  await searchFor(page, '"many.new"');
  await buttonOf(page, 'Send again…').click();
  await dialog.getByRole('checkbox', { name: '110 in mine Dropped' }).check();
  await buttonOf(dialog, 'Send 110 events again').click();
  await expectText(messageOf(page), 'Sent 110 events again to mine.');
  const read = (cursor: string | undefined) => client.events({ state: 'waiting', type: 'many.new', cursor });
  expect((await follow(read)).ids).toHaveLength(110);

  await page.goto(`${url}/console/subscriptions/mine`);
  await buttonOf(page.locator('.entry', { hasText: 'status 503' }), 'Drop…').click();
  await buttonOf(dialog, 'Drop 10 events').click();
  await expectText(messageOf(page), 'Dropped 10 events from mine.');
  expect(seen.errors.filter((error) => !error.includes('503'))).toEqual([]);
});

test('an event says why its subscription delivers nothing, and a removed one is no problem and can be deleted', async () => {
  const failing = await failingItem({ order: 2 }, 'no such customer');
  const { subscriptions } = JSON.parse(readFileSync(files.subscriptions, 'utf8')) as { subscriptions: object };
  const late = {
    from: 'beginning',
    push: { url: 'http://127.0.0.1:1', secretFile: 'missing.secret', allow: ['127.0.0.1'] },
  };
  writeFileSync(files.subscriptions, JSON.stringify({ subscriptions: { ...subscriptions, mine: undefined, late } }));
  await expect.poll(async () => (await mine.state()).state).toBe('paused');
  const { id } = (await client.save({ for: 'mine', order: 3 })).item;
  const { page } = await openPage(`${url}/console/events/${id}`);
  await expectText(page.getByRole('group', { name: 'late' }), /late is stopped\..*missing\.secret/);
  expect(await page.getByRole('group', { name: 'mine' }).count()).toBe(0);
  expect(await cardOf(page, 'Subscriptions').innerText()).not.toContain('in its turn');
  await page.goto(`${url}/console/events/${failing}`);
  await expectText(page.getByRole('group', { name: 'mine' }), /^mine\s+Removed[^]*no such customer/);
  await page.goto(url);
  await expectText(page.locator('.notice'), 'Needs attention');
  await expectText(rowsOf(page).nth(1), /mine\s+removed/);
  expect(await rowsOf(page).first().locator('.badges').innerText()).not.toContain('mine');
  await page.goto(`${url}/console/overview`);
  await expectText(cardOf(page, 'Problems'), 'late:');
  expect(await cardOf(page, 'Problems').innerText()).not.toContain('mine');
  await page.goto(`${url}/console/subscriptions`);
  await page.getByRole('link', { name: 'mine', exact: true }).click();
  await expectText(cardOf(page, 'Errors'), 'no such customer');
  expect(await buttonOf(page, /^(Retry|Replay)/).count()).toBe(0);
  await buttonOf(page, 'Delete…').click();
  await buttonOf(page.getByRole('dialog'), 'Delete').click();
  await expectText(messageOf(page), 'Deleted mine');
  expect((await client.subscriptions()).map(({ name }) => name)).not.toContain('mine');
});

test('an invalid file is among the problems, until it is mended', async () => {
  const { page } = await openPage(`${url}/console/overview`);
  const good = readFileSync(files.sources);
  writeFileSync(files.sources, '{"sources":');
  await expectText(cardOf(page, 'Problems'), 'SOURCES_FILE is invalid, so its previous version stays in use');
  const row = cardOf(page, 'Problems').getByRole('listitem').filter({ hasText: 'SOURCES_FILE is invalid' });
  const [manual] = await Promise.all([page.waitForEvent('popup'), row.getByRole('link', { name: 'Help' }).click()]);
  await expectText(manual.getByRole('main'), /^Runbook[^]*items doctor/);
  await manual.close();
  await page.getByRole('link', { name: 'SOURCES_FILE is invalid' }).click();
  await expectText(page.getByRole('alert'), /SOURCES_FILE is invalid[^]*Reported by/);
  await page.goto(url);
  await expectText(page.locator('.notice'), /^Needs attention[^]*SOURCES_FILE is invalid/);
  await page.getByRole('link', { name: 'Overview', exact: true }).click();
  await expectText(cardOf(page, 'Problems'), 'SOURCES_FILE');
  writeFileSync(files.sources, good);
  await expect.poll(() => cardOf(page, 'Problems').innerText()).not.toContain('SOURCES_FILE');
});
