// The forms of the configuration lose nothing, claim nothing, say what a change breaks, and always offer a way on.
import { createHmac, randomBytes } from 'node:crypto';
import { Redis } from 'ioredis';
import type { Page } from 'playwright-core';
import { Webhook } from 'standardwebhooks';
import { beforeEach, expect, test } from 'vitest';
import { buttonOf, cardOf, clipboardOf, expectText, flawsOf, hasBrowser, openPage } from '../support/browser.ts';
import { atEnd } from '../support/ending.ts';
import { startSetupService } from '../support/setup-service.ts';

beforeEach((context) => context.skip(!hasBrowser, 'there is no Chromium'));

const { workshop, redis, url, client, receivedAt, endpointUrl, postAsGitHub } = await startSetupService();
const { setup } = client;

const fieldOf = (page: Page, label: string) => page.getByLabel(label, { exact: true });
const dialogOf = (page: Page) => page.getByRole('dialog').last();
const newSecret = (): string => randomBytes(16).toString('hex');
const post = async (source: string, body: string, headers = {}) =>
  (await fetch(`${url}/v1/sources/${source}`, { method: 'POST', body, headers })).status;

async function addGitHub(name: string): Promise<string> {
  const secret = newSecret();
  await setup.put('sources', name, { verify: { scheme: 'github' } });
  await setup.setSecrets('sources', name, { secrets: [secret] });
  return secret;
}

const addHandler = (source: string, push = {}) =>
  setup.put('subscriptions', `${source}-handler`, {
    sources: [source],
    push: { as: 'original', url: `${endpointUrl}/hooks/${source}`, ...push },
  });

/** The service makes the next change, and the browser gets no response. */
async function loseNextResponse(page: Page): Promise<void> {
  let isLost = false;
  await page.route('**/v1/setup/**', async (route) => {
    const request = route.request();
    if (isLost || request.method() === 'GET' || request.url().includes('dryRun')) return route.fallback();
    isLost = true;
    await route.fetch();
    return route.abort();
  });
}

async function saveAndLeave(page: Page): Promise<void> {
  await buttonOf(page, 'Save').click();
  await page.getByRole('link', { name: 'History' }).waitFor();
}

test('a subscription keeps every field, whatever is touched and put back', async () => {
  const oauth2 = { url: `${endpointUrl}/token`, clientId: 'items', scope: 'orders' };
  const request = { url: `${endpointUrl}/hooks/all`, headers: { title: 'Order' }, oauth2, accept: [409] };
  const body = { body: '<a>{body:/a}</a>', type: 'text/xml', defaults: { 'body:/a': 'none' } };
  const entry = {
    sources: ['demo'],
    where: { '/amount': { gt: 5 }, '/live': true },
    orderKey: '/id',
    outdated: { version: '/v' },
    push: { ...request, ...body, timeoutSeconds: 99, perSecond: 3 },
  };
  await setup.put('subscriptions', 'all', entry);
  const { page } = await openPage(`${url}/console/setup/subscriptions?name=all`);
  for (const tile of ['Pushed as they came', 'Pulled by my workers', 'Pushed as JSON', 'Pushed with my own body'])
    await page.getByLabel(tile).check();
  for (const reader of ['slack', 'item']) await fieldOf(page, 'The endpoint is').selectOption(reader);
  for (const text of ['<a>', body.body]) await fieldOf(page, 'Body').fill(text);
  for (const isOn of [false, true]) await page.getByLabel('Get a token with OAuth 2').setChecked(isOn);
  for (const then of ['', 'mark']) await page.getByLabel('If an event is older').selectOption(then);
  await buttonOf(page, 'Add a condition').click();
  await buttonOf(page, 'Remove condition 3').click();
  await fieldOf(page, 'Delay').fill('2 minutes');
  await saveAndLeave(page);
  expect((await setup.get('subscriptions', 'all')).entry).toEqual({ ...entry, delay: '2m' });
  await setup.delete('subscriptions', 'all');
});

test('a source keeps its signature when another sender is touched; times are words, and errors name labels', async () => {
  const entry = { verify: { scheme: 'hmac', header: 'x-sig', encoding: 'base64', signs: '{header:x-time}.{body}' } };
  await setup.put('sources', 'erp', entry);
  const { page } = await openPage(`${url}/console/setup/sources?name=erp`);
  for (const scheme of ['stripe', 'none', 'hmac']) await fieldOf(page, 'Sender').selectOption(scheme);
  await fieldOf(page, 'Warn me after a silence of').fill('a while');
  await fieldOf(page, 'Most webhooks a second').fill('many');
  await buttonOf(page, 'Save').click();
  await expectText(page.getByRole('alert'), '“Warn me after a silence of”: must be');
  await expectText(page.getByRole('alert'), '“Most webhooks a second”: must be a number.');
  await fieldOf(page, 'Warn me after a silence of').fill('2 days');
  await fieldOf(page, 'Most webhooks a second').fill('');
  await saveAndLeave(page);
  expect((await setup.get('sources', 'erp')).entry).toEqual({ ...entry, expectEvery: '2d' });
});

test('the wizard asks for the id of an unlisted sender, and says if webhooks lack it', async () => {
  const { page } = await openPage(`${url}/console/connect`);
  await page.getByLabel('Another one').check();
  await fieldOf(page, 'Sender').selectOption('none');
  await fieldOf(page, 'Name').fill('till');
  const id = fieldOf(page, 'Recognise duplicates by');
  await buttonOf(page, 'Continue').click();
  expect(await id.and(page.locator(':invalid')).count()).toBe(1);
  await id.fill('event_id');
  expect(await flawsOf(page)).toEqual([]);
  await buttonOf(page, 'Continue').click();
  await buttonOf(page, 'Save anyway').click();
  await expectText(cardOf(page, 'Receive the first event'), 'Waiting for the first event');
  await post('till', '{"sum":1}', { 'x-event-id': 'a' });
  await expectText(cardOf(page, 'Receive the first event'), 'No recent webhook has the field /event_id');

  await buttonOf(page, 'Change it').click();
  await id.fill('X-Event');
  await buttonOf(page, 'Save').click();
  await expectText(dialogOf(page), 'None of its newest events was saved with header:x-event.');
  await buttonOf(dialogOf(page), 'Cancel').click();
  await id.fill('X-Event-Id');
  await expectText(cardOf(page, 'Choose the sender'), 'Recognised by the header x-event-id');
  await buttonOf(page, 'Save').click();
  await expectText(dialogOf(page), 'Until now it had another “Recognise duplicates by”');
  expect(await dialogOf(page).innerText()).not.toContain('None of its');
  await buttonOf(page, 'Save anyway').click();
  await buttonOf(page, 'Change it').waitFor();
  const sent = [
    ['b', 1],
    ['b', 2],
    ['c', 1],
  ] as const;
  for (const [event, attempt] of sent) await post('till', `{"try":${attempt}}`, { 'x-event-id': event });
  expect((await client.events({ source: 'till' })).events.map(({ dedupKey }) => dedupKey)).toEqual(['c', 'b', null]);
});

test('the wizard shows no success for another URL, and keeps what its form lacks', async () => {
  const secret = await addGitHub('docs');
  await addHandler('docs', { timeoutSeconds: 77 });
  await postAsGitHub('docs', secret);
  const { page } = await openPage(`${url}/console/connect/docs`);
  const step = cardOf(page, 'Connect your handler');
  await expectText(step, /has accepted ping[^]*HTTP 200/);
  await buttonOf(step, 'Change it').click();
  for (const tile of ['Pulled by my workers', 'Pushed as GitHub sent them']) await page.getByLabel(tile).check();
  const dead = `http://127.0.0.1:${await workshop.ports.get('dead')}`;
  await fieldOf(page, 'Address of your handler').fill(dead);
  await buttonOf(step, 'Save').click();
  await expectText(step, 'has not been tried since the last change');
  expect(await step.innerText()).not.toMatch(/HTTP 200|Done/);
  expect((await setup.get('subscriptions', 'docs-handler')).entry).toHaveProperty('push.timeoutSeconds', 77);
});

test('the wizard says that an event is parked, and can send it again', async () => {
  const secret = await addGitHub('blog');
  await addHandler('blog', { url: `${endpointUrl}/wrong` });
  await postAsGitHub('blog', secret);
  const { page } = await openPage(`${url}/console/connect/blog`);
  const step = cardOf(page, 'Connect your handler');
  await expectText(step, 'it is tried again');
  const handler = client.subscription('blog-handler');
  const ids = (await client.events({ source: 'blog' })).events.map(({ id }) => id);
  await expect.poll(() => handler.park(ids)).toMatchObject([{ outcome: 'parked' }]);
  await expectText(step, 'it is parked until you try it again');
  await handler.pause();
  await buttonOf(step, 'Try again now').click();
  await expectText(page.locator('.message'), 'Delivery waits while blog-handler is paused.');
  expect(await handler.state()).toMatchObject({ parked: 0, waiting: 1 });
});

test('the recent events of a form are never those of an earlier filter', async () => {
  await post('demo', '{"kind":"a"}');
  const { page } = await openPage(`${url}/console/setup/subscriptions?source=demo`);
  const recent = cardOf(page, 'Recent events');
  await expectText(recent, 'It would take 1 of 1');
  await buttonOf(page, 'Add a condition').click();
  await expectText(recent, 'A field is incomplete');
  await page.route('**/v1/**', () => {});
  await fieldOf(page, 'Field of condition 1').fill('kind');
  await fieldOf(page, 'Value of condition 1').fill('b');
  await expectText(recent, 'Looking…');
});

test('a signature in another format is not blamed on the secret, and its webhook is recovered', async () => {
  const secret = newSecret();
  await setup.put('sources', 'shop', { verify: { scheme: 'hmac', header: 'x-sig', encoding: 'hex' } });
  await setup.setSecrets('sources', 'shop', { secrets: [secret] });
  const { page } = await openPage(`${url}/console/connect/shop`);
  const arrival = cardOf(page, 'Receive the first event');
  expect(await post('shop', '{"order":1}', { 'x-sig': 'unreadable' })).toBe(401);
  await expectText(arrival, /the secret was not checked[^]*was not kept[^]*cannot be recovered/);
  const signature = `v1=${createHmac('sha256', secret).update('{"order":2}').digest('base64')}`;
  expect(await post('shop', '{"order":2}', { 'x-sig': signature })).toBe(401);
  await expectText(arrival, 'set “Text before the signature” to v1= and “Encoding” to base64');
  expect(await fieldOf(page, 'Correct secret').count()).toBe(0);
  await buttonOf(page, 'Change it').click();
  await fieldOf(page, 'Text before the signature').fill('v1=');
  await fieldOf(page, 'Encoding').selectOption('base64');
  await buttonOf(page, 'Save').click();
  await buttonOf(page, 'Save anyway').click();
  await buttonOf(arrival, 'Accept 1 webhook').click();
  await expectText(arrival, /Saved[^]*order/);
});

test('a new secret and a deletion name what they break, also after test events', async () => {
  const secret = await addGitHub('repo');
  await addHandler('repo');
  expect([await postAsGitHub('repo', secret), await postAsGitHub('repo', 'another')]).toEqual([201, 401]);
  for (let count = 0; count < 3; count++) await setup.sendTestEvent('repo');
  const { page } = await openPage(`${url}/console/connect/repo`);
  await buttonOf(page, 'Replace it').click();
  await fieldOf(page, 'Secret').fill(newSecret());
  await page.keyboard.press('Enter');
  await expectText(dialogOf(page), /A present secret is removed[^]*re-signed with its secret: repo-handler/);

  await page.goto(`${url}/console/sources/repo`);
  await expectText(page.locator('main'), '1 rejected webhook');
  await buttonOf(page, 'Rotate the secret…').click();
  await fieldOf(page, 'New secret').fill(newSecret());
  await buttonOf(page, 'Save the secret').click();
  await expectText(dialogOf(page), /repo-handler\. Give them the new secret first/);
  await page.reload();
  await buttonOf(page, 'Delete…').click();
  await expectText(dialogOf(page), /nothing more from it: demo, repo-handler[^]*1 rejected webhook can then no longer/);
  expect((await setup.get('sources', 'repo')).secrets?.count).toBe(1);
});

test('an entry whose ETag ends like a content coding can be changed', async () => {
  await setup.put('subscriptions', 'unlucky', { sources: ['demo'] });
  const store = new Redis(redis.url);
  atEnd(() => store.disconnect());
  const [[entries = ''], [stamp = '']] = [await store.keys('*setup*entries'), await store.keys('*setup*stamp')];
  const record = JSON.parse((await store.hget(entries, 'subscriptions/unlucky'))!) as object;
  await store.hset(entries, 'subscriptions/unlucky', JSON.stringify({ ...record, revision: 'random-br' }));
  await store.hset(stamp, 'stamp', 'another');
  await expect.poll(async () => (await setup.get('subscriptions', 'unlucky')).etag).toBe('"random-br"');
  const { page } = await openPage(`${url}/console/setup/subscriptions?name=unlucky`);
  await fieldOf(page, 'Delay').fill('1s');
  await saveAndLeave(page);
});

test('after a lost response, trying again makes one subscription, and shows its secret', async () => {
  const { page } = await openPage(`${url}/console/setup/subscriptions`);
  await fieldOf(page, 'Name').fill('once');
  await fieldOf(page, 'demo').check();
  await fieldOf(page, 'Address of your handler').fill(`${endpointUrl}/hooks/once`);
  await loseNextResponse(page);
  await buttonOf(page, 'Create the subscription').dblclick();
  await expectText(dialogOf(page), 'It is not known whether this was saved');
  await buttonOf(page, 'Try again').dblclick();
  const secret = await dialogOf(page).locator('code').innerText();
  await buttonOf(page, 'I have copied it').click();
  await post('demo', 'signed');
  await expect.poll(() => receivedAt('/hooks/once')).toHaveLength(1);
  const { body, headers } = receivedAt('/hooks/once')[0]!;
  expect(new Webhook(secret).verify(body, headers)).toMatchObject({ content: 'signed' });
  expect((await setup.history({ name: 'once' })).changes).toHaveLength(1);
});

test('who gives up after a lost response is led to the source, and not to a second one', async () => {
  const { page } = await openPage(`${url}/console/connect`);
  await page.getByLabel('Another one').check();
  await fieldOf(page, 'Sender').selectOption('api-key');
  await page.getByLabel('Its events have no id').check();
  await loseNextResponse(page);
  await buttonOf(page, 'Continue').click();
  await buttonOf(dialogOf(page), 'Close').click();
  await expectText(page.getByRole('alert'), 'It is not known');
  await buttonOf(page, 'Continue').click();
  await page.getByRole('link', { name: 'go on with webhooks' }).click();
  await expectText(cardOf(page, 'Choose the sender'), 'posts to the source webhooks.');
});

test('after the change or deletion by somebody else, a dialog and a form go on', async () => {
  await addGitHub('wiki');
  const { page } = await openPage(`${url}/console/sources/wiki`);
  await buttonOf(page, 'Rotate the secret…').click();
  const secret = newSecret();
  await fieldOf(page, 'New secret').fill(secret);
  await setup.put('sources', 'wiki', { verify: { scheme: 'github' }, expectEvery: '9d' });
  await buttonOf(page, 'Save the secret').click();
  await expectText(dialogOf(page), /Somebody has changed it meanwhile[^]*expectEvery: "9d"/);
  await buttonOf(page, 'Save mine anyway').click();
  await expectText(cardOf(page, 'Configuration'), /after 9 days[^]*2 are valid/);
  expect(await postAsGitHub('wiki', secret)).toBe(201);

  await page.getByRole('link', { name: 'Change' }).click();
  await fieldOf(page, 'Warn me after a silence of').fill('1 week');
  await setup.delete('sources', 'wiki');
  await buttonOf(page, 'Save').click();
  await buttonOf(page, 'Go on as a new one').click();
  await buttonOf(page, 'Create the source').click();
  await expectText(cardOf(page, 'Configuration'), 'after 7 days');
});

test('a token source shows its whole URL once, and a subscription is tested once by a double click', async () => {
  await setup.put('sources', 'form', { verify: { scheme: 'token', in: 'query:token' } });
  await addHandler('form');
  const { page } = await openPage(`${url}/console/connect/form`);
  await fieldOf(page, 'Secret').fill(`${newSecret()}&#+`);
  await buttonOf(page, 'Save the secret').click();
  await buttonOf(page, 'Copy the URL with its token').click();
  await expect.poll(() => clipboardOf(page)).toContain('/v1/sources/form?token=');
  await buttonOf(page, 'I have copied it: save').click();
  await buttonOf(page, 'Replace it').waitFor();
  expect((await fetch(await clipboardOf(page), { method: 'POST', body: 'hello' })).status).toBe(201);
  await page.goto(`${url}/console/sources/form`);
  await expectText(page.locator('.heading'), '/v1/sources/form?token=SECRET');

  await page.goto(`${url}/console/subscriptions/form-handler`);
  await buttonOf(page, 'Send a test event…').click();
  await expectText(dialogOf(page), '(demo, form-handler)');
  await buttonOf(page, 'Send it').dblclick();
  await expectText(page.locator('main'), /item_integration\.test[^]*HTTP 200/);
  expect((await client.events({ source: 'form' })).events).toHaveLength(2);
});
