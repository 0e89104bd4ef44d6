// The console does nothing twice, and claims nothing that it does not know: with several tabs, operators and spaces.
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Locator, Page } from 'playwright-core';
import { beforeEach, expect, test } from 'vitest';
import type { Delivery } from '../../client/delivery.ts';
import { ItemsClient } from '../../client/index.ts';
import { ROOT } from '../../stack/root.ts';
import { buttonOf, cardOf, expectText, flawsOf, hasBrowser, openPage, rowsOf } from '../support/browser.ts';
import { PUSH_KEY, endpointOf, startEndpoint, startWorker } from '../support/push.ts';
import { RedisServer } from '../support/redis-server.ts';
import { ServiceProcess } from '../support/service-process.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

beforeEach((context) => context.skip(!hasBrowser, 'there is no Chromium'));
const dir = temporaryFolder('console');
const files = {
  API_KEYS_FILE: join(dir, 'api-keys.json'),
  SUBSCRIPTIONS_FILE: join(dir, 'subscriptions.json'),
  SOURCES_FILE: join(dir, 'sources.json'),
};
function keyFor(client: string, ...options: string[]): string {
  const scopes = 'items:write,items:read,items:delete,items:deliver,subscriptions:manage';
  const args = ['create', '--client', client, '--scopes', scopes, ...options, '--file', files.API_KEYS_FILE];
  const printed = execFileSync(process.execPath, [join(ROOT, 'src/operator/keys/main.ts'), ...args], { stdio: 'pipe' });
  return printed.toString().split('\n', 1)[0] ?? '';
}
const keys = {
  admin: keyFor('admin'),
  owner: keyFor('owner', '--scopes', 'setup,items:read'),
  tenant: keyFor('tenant', '--space', 'acme'),
  narrow: keyFor('narrow', '--subscriptions', 'clicks'),
};

/** A subscription for the events with this `for`. */
const taking = (name: string, more: object = {}) => ({
  from: 'beginning',
  where: { '/for': name },
  retryAfter: ['1h'],
  ...more,
});
const OWN = ['clicks', 'twice', 'many', 'hidden', 'growing', 'stale', 'lost', 'pair', 'long'];
const subscriptions = {
  ...Object.fromEntries(OWN.map((name) => [name, taking(name)])),
  'pair-too': taking('pair'),
  backlog: taking('backlog', { space: 'acme' }),
  troubled: taking('troubled', { space: 'acme' }),
  limited: taking('limited', { push: { url: 'https://receiver.test', secretFile: 'secret' } }),
};
writeFileSync(files.SUBSCRIPTIONS_FILE, JSON.stringify({ subscriptions }));
writeFileSync(files.SOURCES_FILE, JSON.stringify({ sources: { partner: { space: 'acme', verify: 'none' } } }));
const url = await new ServiceProcess({ REDIS_URL: (await RedisServer.started()).url, PUSH_KEY, ...files }).ready();
const admin = new ItemsClient({ baseUrl: url, apiKey: keys.admin });
const tenant = new ItemsClient({ baseUrl: url, apiKey: keys.tenant });

const messageOf = (page: Page): Locator => page.locator('.message');
const dialogOf = (page: Page): Locator => page.getByRole('dialog');

async function signIn(page: Page, key: string): Promise<void> {
  await page.getByLabel('API key').fill(key);
  await buttonOf(page, 'Sign in').click();
  await buttonOf(page, 'Sign out').waitFor();
}

async function pageAt(path: string, key = keys.admin): Promise<Page> {
  const { page } = await openPage(`${url}/console/${path}`, { timezoneId: 'UTC' });
  await signIn(page, key);
  return page;
}

let serial = 0;
/** Returns the id of the last one. */
async function save(name: string, count: number, client = admin): Promise<string> {
  if (count > 1) await client.saveBatch(Array.from({ length: count - 1 }, () => ({ for: name, n: serial++ })));
  return (await client.save({ for: name, n: serial++ })).item.id;
}

const park = (delivery: Delivery): void => delivery.park('no such customer');
const fail = (delivery: Delivery): void => delivery.retry({ error: 'status 503' });

async function handle(
  name: string,
  count: number,
  handler?: (delivery: Delivery) => void,
  client = admin,
): Promise<void> {
  const stop = new AbortController();
  let left = count;
  const one = (delivery: Delivery): void => {
    handler?.(delivery);
    if (--left === 0) stop.abort();
  };
  await client.subscription(name).work(one, { signal: stop.signal, batch: count });
}

test('signing out ends the other tabs, also one that shows the manual meanwhile', async () => {
  const page = await pageAt('events');
  const [tab, away] = [await page.context().newPage(), await page.context().newPage()];
  for (const other of [tab, away]) {
    await other.goto(`${url}/console/subscriptions/clicks`);
    await signIn(other, keys.admin);
  }
  await away.goto(`${url}/manual`);
  await buttonOf(page, 'Sign out').click();
  await expectText(tab.getByRole('heading', { level: 1 }), 'Sign in');
  await away.goBack();
  await buttonOf(away, 'Sign in').waitFor();
  await signIn(tab, keys.admin);
  await tab.reload();
  await buttonOf(tab, 'Pause').waitFor();
});

test('the second click of a double click does nothing, also if the button or the page has changed by then', async () => {
  const page = await pageAt('subscriptions');
  const actions: string[] = [];
  page.on('request', (request) => request.method() === 'POST' && actions.push(request.url().replace(/.*\//, '')));
  async function secondClickOn(name: string): Promise<void> {
    // This moves the pointer there, and waits until the button works.
    await buttonOf(page, name).click({ trial: true });
    await page.mouse.down({ clickCount: 2 });
    await page.mouse.up({ clickCount: 2 });
  }
  await page.getByRole('link', { name: 'clicks', exact: true }).click();
  await secondClickOn('Replay…');
  expect(await dialogOf(page).count()).toBe(0);
  await buttonOf(page, 'Pause').click();
  await secondClickOn('Resume');
  await buttonOf(page, 'Set an end…').click();
  await buttonOf(dialogOf(page), 'Pause').dblclick();
  await expectText(page.getByRole('main'), 'continues by itself at');
  expect(actions).toEqual(['pause', 'pause']);
});

test('two operators who send the same event again send it once', async () => {
  const id = await save('twice', 1);
  await handle('twice', 1, park);
  const [first, second] = [await pageAt(`events/${id}`), await pageAt(`events/${id}`)];
  // The second request arrives when the event is delivered already.
  const delivered = Promise.withResolvers<void>();
  await second.route('**/resend', (route) => delivered.promise.then(() => route.continue()));
  await buttonOf(second, 'Send again').click();
  await buttonOf(first, 'Send again').click();
  await handle('twice', 1);
  delivered.resolve();
  await expectText(messageOf(second), 'Nothing was changed');

  for (const page of [first, second]) {
    await expectText(page.getByRole('group', { name: 'twice' }), 'Delivered');
    await buttonOf(page, 'Send again').click();
  }
  await buttonOf(dialogOf(first), 'Send again').click();
  await handle('twice', 1);
  await expectText(cardOf(second, 'Timeline'), /(Sent again to twice[^]*){2}/);
  await buttonOf(dialogOf(second), 'Send again').click();
  await expectText(messageOf(second), 'it has been sent again meanwhile');
  expect(await admin.subscription('twice').state()).toMatchObject({ done: 2, waiting: 0 });

  // Whoever has seen that can still send it.
  await second.reload();
  await buttonOf(second, 'Send again').click();
  await buttonOf(dialogOf(second), 'Send again').click();
  await expectText(messageOf(second), 'Sent again to twice.');
});

test('two operators who send the same list again send it once', async () => {
  await save('many', 3);
  await handle('many', 3);
  const [first, second] = [await pageAt('events?subscription=many'), await pageAt('events?subscription=many')];
  for (const page of [first, second]) {
    await buttonOf(page, 'Send again…').click();
    await buttonOf(page, 'Send 3 events again').waitFor();
  }
  await buttonOf(first, 'Send 3 events again').click();
  await handle('many', 3);
  await buttonOf(second, 'Send 3 events again').click();
  await expectText(messageOf(second), /Sent 0 events again to many\. 3 left out: .*sent again/);
  expect(await admin.subscription('many').state()).toMatchObject({ done: 6, waiting: 0 });
});

test('with the API key of a space, a backlog is not up to date, and a replay warns before it skips events', async () => {
  await save('backlog', 5, tenant);
  const page = await pageAt('subscriptions', keys.tenant);
  await expectText(page.getByRole('row', { name: 'backlog' }), /unknown\s+unknown/);
  await page.getByRole('link', { name: 'backlog', exact: true }).click();
  await expectText(page.locator('.figures'), /Lag\s+unknown\s+not shown to an API key with a space\s+Queued\s+unknown/);
  await buttonOf(page, 'Replay…').click();
  await expectText(dialogOf(page), '5 events would be delivered');
  expect(await dialogOf(page).innerText()).not.toContain('skipped');
  await page.getByLabel('From').fill('2099-01-01T00:00');
  await expectText(dialogOf(page), 'would be skipped');
  await handle('backlog', 5, undefined, tenant);
  await expect.poll(() => dialogOf(page).innerText()).not.toContain('skipped');
});

test('the admin sees the problems of all spaces, and their links say what is so', async () => {
  await save('troubled', 2, tenant);
  await handle('troubled', 2, park, tenant);
  const page = await pageAt('events');
  await expectText(page.locator('.notice'), 'troubled: 2 events are parked');
  await page.getByRole('link', { name: 'Overview', exact: true }).click();
  await expectText(page.locator('.figures'), /Parked\s+\d+\s+2 of them in other spaces/);
  await cardOf(page, 'Problems').getByRole('link', { name: 'troubled: 2 events are parked' }).click();
  await expectText(page.getByRole('main'), /2 events are parked[^]*Active[^]*is in another space/);
  expect(await page.getByRole('main').innerText()).not.toMatch(/no subscription/i);
  expect(await flawsOf(page)).toEqual([]);
  await page.goto(`${url}/console/subscriptions`);
  await expectText(cardOf(page, 'In other spaces'), /troubled\s+Active/);
  await page.goto(`${url}/console/subscriptions/never`);
  await expectText(page.getByRole('main'), 'No subscription has this name');
});

test('an API key for some subscriptions is not told that nobody gets an event', async () => {
  await save('hidden', 1);
  await handle('hidden', 1);
  const page = await pageAt('events', keys.narrow);
  await expectText(rowsOf(page).first(), 'None that this API key may see');
  await rowsOf(page).first().getByRole('link').click();
  await expectText(cardOf(page, 'Subscriptions'), 'Other subscriptions may get it');
  await page.getByRole('link', { name: 'Overview', exact: true }).click();
  await expectText(page.getByRole('main'), 'No problems that this API key may see');
  await page.goto(`${url}/console/events#q=nobody`);
  await buttonOf(page, 'Erase…').click();
  await expectText(dialogOf(page), 'Nothing was found in what could be searched');
});

test('the sources of other spaces are named', async () => {
  const page = await pageAt('sources', keys.owner);
  await cardOf(page, 'In other spaces').getByRole('link', { name: 'partner' }).click();
  await page.waitForURL(`${url}/console/sources/partner?space=acme`);
  await expectText(page.getByRole('main'), 'Accepts everybody');
});

test('the count of a replay follows new events, and its message says that a paused subscription waits', async () => {
  await save('growing', 7);
  await admin.subscription('growing').pause();
  const page = await pageAt('subscriptions/growing');
  await buttonOf(page, 'Replay…').click();
  await buttonOf(page, 'Replay 7 events').waitFor();
  await save('growing', 20);
  await buttonOf(page, 'Replay 27 events').click();
  await expectText(messageOf(page), 'Replaying 27 events to growing. Delivery waits while growing is paused.');
});

test('search results, and a list under the pointer, show that an event is delivered', async () => {
  await save('stale', 1);
  await handle('stale', 1, fail);
  const pages = [await pageAt('events#q=stale'), await pageAt('events?subscription=stale&state=failing')];
  for (const page of pages) {
    await expectText(rowsOf(page), /stale\s+failing/);
    await rowsOf(page).hover();
  }
  await admin.subscription('stale').resendWaiting();
  await handle('stale', 1);
  for (const page of pages) await expectText(rowsOf(page), /stale\s+delivered/);
});

test('after a lost response, the console says that it does not know what was done', async () => {
  const id = await save('lost', 20);
  await handle('lost', 20, park);
  const page = await pageAt('subscriptions/lost');
  await page.route('**/resend', async (route) => {
    await route.fetch();
    await route.abort();
  });
  await buttonOf(page, 'Retry these 20').click();
  await expectText(dialogOf(page), 'It is not known');
  await buttonOf(dialogOf(page), 'Stop').click();
  await expectText(messageOf(page), /^Stopped\. It is not known what became of 20 events\.$/);
  await page.goto(`${url}/console/events/${id}`);
  await buttonOf(page, 'Send again').click();
  await expectText(messageOf(page), 'It is not known whether this was done');
});

test('deliveries are not counted as events, and nothing is "sent" to a paused subscription', async () => {
  const id = await save('pair', 3);
  for (const name of ['pair', 'pair-too']) await handle(name, 3, park);
  await admin.subscription('pair').pause();
  const page = await pageAt(`events/${id}`);
  await buttonOf(page.getByRole('group', { name: 'pair', exact: true }), 'Send again').click();
  await expectText(messageOf(page), 'Queued again for pair. Delivery waits while pair is paused.');
  await expectText(cardOf(page, 'Timeline'), 'Queued again for pair');
  await page.goto(`${url}/console/events#q=pair`);
  await buttonOf(page, 'Send again…').click();
  await buttonOf(page, 'Send 5 deliveries of 3 events again').click();
  await expectText(messageOf(page), /^Queued 5 deliveries of 3 events again for 2 subscriptions\. .* pair is paused/);
});

test('a handler that responds only with 429 is a problem, until it takes an event', async () => {
  using handler = await startEndpoint((response) => response.writeHead(429, { 'retry-after': '3600' }).end());
  await save('limited', 1);
  const page = await pageAt('overview');
  {
    await using worker = startWorker(url, 'limited', endpointOf({ url: handler.url }));
    await cardOf(page, 'Problems').getByRole('link', { name: 'limited: The endpoint responds only with 429' }).click();
    await expectText(page.locator('.heading'), 'Stopped');
    await expect.poll(async () => JSON.stringify((await admin.status()).openProblems)).toContain('only with 429');
    expect(await worker.attempts()).toEqual({ limited: 1 });
  }
  using mended = await startEndpoint();
  await using worker = startWorker(url, 'limited', endpointOf({ url: mended.url }));
  await admin.subscription('limited').resume();
  await expectText(page.locator('.heading'), 'Active');
  await expect.poll(worker.attempts).toEqual({ delivered: 1 });
});

test.each([
  ['events?subscription=long', 40, 'Events'],
  ['events?subscription=long#q=long', 110, 'Search results'],
])('from an event, both ways back to %s keep the filters and the place', async (path, index, parent) => {
  await save('long', 60);
  const page = await pageAt(path);
  const link = rowsOf(page).nth(index).getByRole('link');
  await rowsOf(page).nth(49).waitFor();
  while ((await rowsOf(page).count()) <= index) {
    const count = await rowsOf(page).count();
    await buttonOf(page, 'More results').click();
    await rowsOf(page).nth(count).waitFor();
  }
  await link.scrollIntoViewIfNeeded();
  const placeOf = async (): Promise<number> => (await link.boundingBox())?.y ?? NaN;
  const place = await placeOf();
  for (const goBack of [() => page.goBack(), () => page.locator('a.parent', { hasText: parent }).click()]) {
    await link.click();
    await cardOf(page, 'Timeline').waitFor();
    await goBack();
    await expect.poll(async () => Math.abs((await placeOf()) - place)).toBeLessThan(2);
    expect(page.url()).toBe(`${url}/console/${path}`);
  }
});
