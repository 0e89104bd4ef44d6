// From an empty service to a handler without a file, with the steps of docs/tutorial.md; and the changes afterwards.
import { execFile, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Page } from 'playwright-core';
import { Webhook } from 'standardwebhooks';
import { beforeEach, expect, test } from 'vitest';
import { ROOT } from '../../stack/root.ts';
import { buttonOf, cardOf, clipboardOf, expectText, flawsOf, hasBrowser, openPage } from '../support/browser.ts';
import { atEnd } from '../support/ending.ts';
import { startSetupService } from '../support/setup-service.ts';

beforeEach((context) => context.skip(!hasBrowser, 'there is no Chromium'));

const SECRET = readFileSync(join(ROOT, 'examples/keys/stripe.secret'), 'utf8').trim();
const PHONE = { viewport: { width: 360, height: 760 }, colorScheme: 'dark' } as const;
const { workshop, url, client, received, receivedAt, endpointUrl, postAsGitHub } = await startSetupService();

const playStripe = (...args: string[]) =>
  promisify(execFile)(process.execPath, ['examples/send-stripe-event.mjs', ...args], {
    cwd: ROOT,
    env: { ...process.env, ITEMS_URL: url },
  });

/** All that the tab still has. */
const tracesIn = (page: Page): Promise<string> =>
  page.evaluate<string>(`JSON.stringify([document.documentElement.outerHTML, location.href, history.state,
    localStorage, sessionStorage, [...document.querySelectorAll('input, textarea')].map(({ value }) => value)])`);

const fieldOf = (page: Page, label: string) => page.getByLabel(label, { exact: true });
const dialogOf = (page: Page) => page.getByRole('dialog');
const entryOf = async (name: string) => (await client.setup.get('subscriptions', name)).entry;
const focusOf = (page: Page) => page.evaluate<string | null>('document.activeElement.ariaLabel');
async function expectNoFlaws(page: Page): Promise<void> {
  await expect.poll(() => page.locator('.loading').count()).toBe(0);
  expect(await flawsOf(page)).toEqual([]);
}

test('the tutorial has the secret of the examples', () => {
  expect(readFileSync(join(ROOT, 'docs/tutorial.md'), 'utf8')).toContain(`\n${SECRET}\n`);
});

test('an empty service leads from Stripe to an unchanged handler, with the keyboard', async () => {
  const { page, seen } = await openPage(url);
  await fieldOf(page, 'Name').fill('payments');
  await expectNoFlaws(page);
  await page.keyboard.press('Enter');
  await buttonOf(page, 'Copy the URL').click();
  await expect.poll(() => clipboardOf(page)).toBe(`${url}/v1/sources/payments`);
  await expectText(cardOf(page, 'Give it the URL'), `stripe listen --forward-to ${url}/v1/sources/payments`);
  await expectText(cardOf(page, 'Give it the URL'), /existing destination[^]*your handler needs its secret/);
  await fieldOf(page, 'Secret').fill('sk_test_the_key_of_an_account');
  await page.keyboard.press('Enter');
  await expectText(page.getByRole('alert'), /^The secret is an API key of Stripe/m);
  seen.errors.length = 0;
  await fieldOf(page, 'Secret').fill(` ${SECRET} `);
  await expectNoFlaws(page);
  await page.keyboard.press('Enter');
  const arrival = cardOf(page, 'Receive the first event');
  await expectText(arrival, 'Waiting for the first event');
  await expect.poll(() => focusOf(page)).toBe('Receive the first event');
  expect(await tracesIn(page)).not.toContain(SECRET);
  await expectNoFlaws(page);
  await playStripe('evt_1', '4711');
  await expectText(arrival, /Saved\s+charge\.succeeded/);

  const port = await workshop.ports.get('handler');
  const handler = spawn(process.execPath, ['examples/stripe-handler.mjs'], { cwd: ROOT, env: { PORT: `${port}` } });
  let printed = '';
  handler.stdout.on('data', (part: Buffer) => (printed += part.toString()));
  const ended = once(handler, 'close');
  atEnd(async () => void (handler.kill('SIGKILL'), await ended));
  await expect.poll(() => fetch(`http://127.0.0.1:${port}`).then(Boolean, () => false)).toBe(true);
  await page.reload();
  await fieldOf(page, 'Address of your handler').fill(`http://127.0.0.1:${port}`);
  await page.keyboard.press('Enter');
  await expectText(cardOf(page, 'Connect your handler'), /has accepted charge\.succeeded[^]*HTTP 200/);
  await expect.poll(() => focusOf(page)).toBe('Connect your handler');
  await expect.poll(() => printed).toBe('evt_1: charge.succeeded for order 4711\n');
  await expectNoFlaws(page);

  await buttonOf(page, 'Send a test event…').click();
  await expectText(dialogOf(page), 'It becomes a real event');
  await buttonOf(page, 'Send it').click();
  await expectText(cardOf(page, 'Connect your handler'), 'has accepted item_integration.test');
  expect(seen.urls.join()).not.toContain(SECRET);
  expect(seen.errors).toEqual([]);
  await page.goto(url);
  await page.getByRole('heading', { name: 'Events' }).waitFor();
});

test('a form builds a filter, and shows which events it would take', async () => {
  await client.save({ type: 'not of this source' });
  const { page, seen } = await openPage(`${url}/console/sources/payments`);
  await page.getByRole('link', { name: 'Add a subscription' }).click();
  await fieldOf(page, 'Name').fill('billing');
  await expectText(cardOf(page, 'Recent events'), 'It would take 2 of 2 recent events');
  await buttonOf(page, 'Add a condition').click();
  await fieldOf(page, 'Field of condition 1').fill('/tpye');
  await fieldOf(page, 'Value of condition 1').fill('charge.succeeded');
  await expectText(cardOf(page, 'Recent events'), /take 0 of 2[^]*"\/tpye": none of the newest/);
  await fieldOf(page, 'Field of condition 1').fill('type');
  await expectText(cardOf(page, 'Recent events'), /1 of 2[^]*Taken\s+charge.succeeded[^]*Left out\s+item_integration/);
  await page.getByLabel('Pulled by my workers').check();
  await fieldOf(page, 'Begin with').selectOption('beginning');
  await fieldOf(page, 'Deliver in order by').fill('data.object.id');
  await page.getByLabel('If an event is older').selectOption('skip');
  await fieldOf(page, 'Field with its version').fill('/created');
  await expectText(page.locator('form.stack'), 'would never be booked');
  await expectNoFlaws(page);
  await buttonOf(page, 'Create the subscription').click();
  await expectText(dialogOf(page), 'gets them a second time');
  await buttonOf(page, 'Save anyway').click();
  await expectText(cardOf(page, 'Configuration'), '/type is "charge.succeeded"');
  expect(await entryOf('billing')).toEqual({
    sources: ['payments'],
    where: { '/type': 'charge.succeeded' },
    from: 'beginning',
    orderKey: '/data/object/id',
    outdated: JSON.parse('{"then":"skip","version":"/created"}') as object,
  });
  expect(seen.errors).toEqual([]);
});

test('on a phone, a wrong secret and a wrong address are explained and corrected, and nothing is lost', async () => {
  const [right, wrong] = [randomBytes(16).toString('hex'), randomBytes(16).toString('hex')];
  const { page } = await openPage(`${url}/console/connect`, PHONE);
  await page.getByLabel('GitHub').check();
  await expectNoFlaws(page);
  await buttonOf(page, 'Continue').click();
  await fieldOf(page, 'Secret').fill(wrong);
  await buttonOf(page, 'Save the secret').click();
  const arrival = cardOf(page, 'Receive the first event');
  await expectText(arrival, 'Waiting for the first event');
  await expect.poll(() => postAsGitHub('github', right)).toBe(401);
  await expectText(arrival, /was rejected: Wrong signature[^]*It can be recovered/);
  await expectNoFlaws(page);
  await fieldOf(page, 'Correct secret').fill(right);
  await buttonOf(arrival, 'Save the secret').click();
  await buttonOf(arrival, 'Accept 1 webhook').click();
  await expectText(arrival, /Saved\s+ping/);
  expect(await tracesIn(page)).not.toMatch(new RegExp(`${right}|${wrong}`));

  const step = cardOf(page, 'Connect your handler');
  await fieldOf(page, 'Address of your handler').fill('http://shop.example/hooks?token=1');
  await buttonOf(page, 'Connect').click();
  await expectText(step.getByRole('alert'), 'PUSH_TARGETS');
  await expect(entryOf('github-handler')).rejects.toMatchObject({ status: 404 });
  await expectNoFlaws(page);
  await fieldOf(page, 'Address of your handler').fill(`${endpointUrl}/typo`);
  await buttonOf(page, 'Connect').click();
  await expectText(step, /has not accepted ping[^]*Check the path[^]*HTTP 404\s+no such page/);
  await expectNoFlaws(page);
  await buttonOf(step, 'Change it').click();
  await fieldOf(page, 'Address of your handler').fill(`${endpointUrl}/hooks?token=${wrong}`);
  await buttonOf(step, 'Save').click();
  await expectText(step, /has accepted ping[^]*thank you/);
  expect(received.at(-1)).toMatchObject({ path: `/hooks?token=${wrong}`, body: '{"zen":"Keep it simple"}' });
  expect(await tracesIn(page)).not.toContain(wrong);
});

test('after Back, the source without a secret is offered, named in the list, and can be deleted', async () => {
  const { page } = await openPage(`${url}/console/connect`);
  await fieldOf(page, 'Name').fill('payments');
  await buttonOf(page, 'Continue').click();
  await expectText(page.getByRole('alert'), 'This name is taken');
  await fieldOf(page, 'Name').fill('stripe');
  await expect.poll(() => page.getByRole('alert').count()).toBe(0);
  await buttonOf(page, 'Continue').click();
  await fieldOf(page, 'Secret').waitFor();
  await page.goBack();
  await page.getByRole('link', { name: 'Continue with it' }).waitFor();
  expect(await fieldOf(page, 'Name').inputValue()).toBe('stripe');
  await expectNoFlaws(page);
  await page.getByRole('link', { name: 'Sources', exact: true }).click();
  await expectText(page.getByRole('row', { name: /^stripe/ }), 'No secret yet');
  await page.goBack();
  await buttonOf(page, 'Delete it…').click();
  await buttonOf(dialogOf(page), 'Delete').click();
  await expect.poll(async () => (await client.sources()).map(({ name }) => name)).not.toContain('stripe');
});

test('a wrong secret is corrected beside the rejected webhooks, and a pasted token is questioned', async () => {
  const [right, wrong] = [randomBytes(16).toString('hex'), randomBytes(16).toString('hex')];
  await client.setup.put('sources', 'issues', { verify: { scheme: 'github' } });
  await client.setup.setSecrets('sources', 'issues', { secrets: [wrong] });
  expect(await postAsGitHub('issues', right)).toBe(401);
  const { page } = await openPage(`${url}/console/sources/issues`);
  await buttonOf(page, 'Correct the secret…').click();
  await fieldOf(page, 'Correct secret').fill(`ghp_${wrong}`);
  await buttonOf(page, 'Save the secret').click();
  await expectText(dialogOf(page), 'looks like an API key or access token');
  await buttonOf(dialogOf(page), 'Cancel').click();
  await fieldOf(page, 'Correct secret').fill(right);
  await buttonOf(page, 'Save the secret').click();
  await buttonOf(page, 'Accept 1 webhook').click();
  await expectText(cardOf(page, 'Configuration'), 'One is stored');
});

test('a secret is rolled without a rejected webhook, and a source is deleted after a warning', async () => {
  const [old, next] = [randomBytes(16).toString('hex'), randomBytes(16).toString('hex')];
  await client.setup.put('sources', 'code', { verify: { scheme: 'github' } });
  await client.setup.setSecrets('sources', 'code', { secrets: [old] });
  const { page, seen } = await openPage(`${url}/console/sources/code`);
  await buttonOf(page, 'Rotate the secret…').click();
  await fieldOf(page, 'New secret').fill(next);
  await expectNoFlaws(page);
  await buttonOf(page, 'Save the secret').click();
  await expectText(cardOf(page, 'Configuration'), '2 are valid');
  await expectNoFlaws(page);
  expect([await postAsGitHub('code', old), await postAsGitHub('code', next)]).toEqual([201, 201]);
  await buttonOf(page, 'Remove the old secret…').click();
  await buttonOf(page, 'Remove it').click();
  await expectText(cardOf(page, 'Configuration'), 'One is stored');
  expect([await postAsGitHub('code', old), await postAsGitHub('code', next)]).toEqual([401, 201]);
  expect(await tracesIn(page)).not.toContain(next);

  await buttonOf(page, 'Delete…').click();
  await expectText(dialogOf(page), 'what the sender posts there is lost');
  await buttonOf(dialogOf(page), 'Delete').click();
  await page.getByRole('heading', { name: 'Sources' }).waitFor();
  await page.getByRole('link', { name: 'History' }).click();
  await expectText(cardOf(page, 'Changes'), /deleted the source code[^]*changed the secrets of the source code/);
  await expectNoFlaws(page);
  expect(await postAsGitHub('code', next)).toBe(404);
  expect(seen.errors).toEqual([]);
});

test('a source shows how long its events are kept, and its form asks before it erases any', async () => {
  await client.setup.put('sources', 'health', { verify: 'none' });
  const { page, seen } = await openPage(`${url}/console/sources/health`, PHONE);
  const kept = page.locator('.figure', { hasText: 'Events kept' });
  await expectText(kept, 'forever');
  await page.getByRole('link', { name: 'Change' }).click();
  await fieldOf(page, 'Erase events after').fill('14 days');
  await buttonOf(page, 'Save').click();
  await expectText(dialogOf(page), /older than 14 days[^]*No saved event is that old[^]*as a new one/);
  await buttonOf(dialogOf(page), 'Save anyway').click();
  await expectText(kept, /14 days\s*next erasure in 24 h/);
  await expectNoFlaws(page);
  expect(seen.errors).toEqual([]);
  await client.setup.delete('sources', 'health');
});

test('a change keeps the fields that the form lacks, and does not overwrite that of another', async () => {
  const entry = { sources: ['demo'], leaseSeconds: 77, where: { '/a': [1, { prefix: 'x' }] } };
  await client.setup.put('subscriptions', 'crm', entry);
  const { page } = await openPage(`${url}/console/subscriptions/crm`, PHONE);
  await page.getByRole('link', { name: 'Change' }).click();
  await page.getByText('Retries and limits').click();
  await fieldOf(page, 'Park a failing event after').fill('3');
  await client.setup.put('subscriptions', 'crm', { ...entry, leaseSeconds: 88 });
  await buttonOf(page, 'Save').click();
  await expectText(page.getByRole('alert'), /Somebody has changed it meanwhile[^]*leaseSeconds: 77 → 88/);
  await expectNoFlaws(page);
  expect(await entryOf('crm')).toEqual({ ...entry, leaseSeconds: 88 });

  await buttonOf(page, 'Begin again from their version').click();
  await page.getByText('Retries and limits').click();
  await fieldOf(page, 'Park a failing event after').fill('3');
  await buttonOf(page, 'JSON').click();
  const json = await fieldOf(page, 'Configuration as JSON').inputValue();
  expect(JSON.parse(json)).toEqual({ ...entry, leaseSeconds: 88, parkAfter: 3 });
  await fieldOf(page, 'Configuration as JSON').fill(json.replace('leaseSeconds', 'leaseSecond'));
  await buttonOf(page, 'Save').click();
  await expectText(page.getByRole('alert'), 'leaseSecond');
  await expectNoFlaws(page);
  await fieldOf(page, 'Configuration as JSON').fill(json.replace('"demo"', '"payments"'));
  await buttonOf(page, 'Save').click();
  await expectText(dialogOf(page), 'The filter becomes narrower');
  await page.keyboard.press('Escape');
  await fieldOf(page, 'Configuration as JSON').fill(json);
  await buttonOf(page, 'Save').click();
  await page.getByRole('link', { name: 'History' }).click();
  await expectText(cardOf(page, 'Changes'), 'parkAfter: 3');
  expect(await entryOf('crm')).toEqual({ ...entry, leaseSeconds: 88, parkAfter: 3 });
});

test('a signing secret is shown once, and a paused push sends nothing until it is resumed', async () => {
  const { page } = await openPage(`${url}/console/setup/subscriptions`);
  await fieldOf(page, 'Name').fill('warehouse');
  await fieldOf(page, 'demo').check();
  await fieldOf(page, 'Address of your handler').fill(`${endpointUrl}/hooks/warehouse`);
  await buttonOf(page, 'Create the subscription').click();
  const secret = await dialogOf(page).locator('code').innerText();
  await expectNoFlaws(page);
  await buttonOf(page, 'I have copied it').click();
  await buttonOf(page, 'Pause').click();
  await expectText(page.locator('main'), /Paused since/);
  expect(await tracesIn(page)).not.toContain(secret);
  await fetch(`${url}/v1/sources/demo`, { method: 'POST', body: 'a parcel' });
  await expect.poll(() => client.subscription('warehouse').state()).toMatchObject({ state: 'paused', unread: 1 });
  await expectNoFlaws(page);
  expect(receivedAt('/hooks/warehouse')).toEqual([]);
  await buttonOf(page, 'Resume').click();
  await expect.poll(() => receivedAt('/hooks/warehouse')).toHaveLength(1);
  const { body, headers } = receivedAt('/hooks/warehouse')[0]!;
  expect(new Webhook(secret).verify(body, headers)).toMatchObject({ content: 'a parcel' });
});

test('an entry of a file is read-only, but can be paused', async () => {
  const { page } = await openPage(`${url}/console/subscriptions/demo`);
  await expectText(cardOf(page, 'Configuration'), 'read-only: it comes from the subscriptions file');
  expect(await cardOf(page, 'Configuration').locator('a, button').count()).toBe(0);
  await buttonOf(page, 'Pause').click();
  await buttonOf(page, 'Resume').waitFor();
  expect(await client.subscription('demo').state()).toMatchObject({ state: 'paused', problem: null });
  await page.goto(`${url}/console/setup/subscriptions?name=demo`);
  await page.getByText('This configuration is read-only').waitFor();
});

test('the overview invites to notices, and the chat gets a test notice', async () => {
  const path = `/hooks/${randomBytes(16).toString('hex')}`;
  const { page, seen } = await openPage(`${url}/console/overview`, { colorScheme: 'dark' });
  await page.getByRole('link', { name: 'Send notices to your chat' }).click();
  await fieldOf(page, 'Webhook URL').fill('https://discord.com/api/webhooks/1/x');
  expect(await fieldOf(page, 'Format').inputValue()).toBe('discord');
  await fieldOf(page, 'Webhook URL').fill(`${endpointUrl}${path}`);
  await expectNoFlaws(page);
  await buttonOf(page, 'Save and test').click();
  await expectText(cardOf(page, 'Get a test notice'), /The chat has accepted the test notice[^]*thank you/);
  await expectNoFlaws(page);
  expect(receivedAt(path).map(({ body }) => body)).toContainEqual(expect.stringMatching(/^\{.*"text":".*test/i));
  expect(await tracesIn(page)).not.toContain(path);
  expect(seen.errors).toEqual([]);
});

test('through a tunnel, the console asks for an API key, and says how to create one', async () => {
  const { page } = await openPage(`${url}/console/connect`, {
    extraHTTPHeaders: { 'cf-connecting-ip': '203.0.113.7' },
  });
  await expectText(page.locator('body'), 'No API key yet?');
  await expectNoFlaws(page);
});

test('a form writes a chat message, shows it for recent events, and the chat gets it', async () => {
  await client.save({ order: '<!channel>', coupon: 'none' });
  await client.save({ order: 4711 });
  const { page, seen } = await openPage(`${url}/console/subscriptions`);
  await page.getByRole('link', { name: /(?:Add|New).* subscription/ }).click();
  await fieldOf(page, 'Name').fill('sales');
  await page.getByLabel('Pushed with my own body').check();
  await page.getByLabel(/^(?:Address|URL) of your/).fill(`${endpointUrl}/hooks/chat`);
  await fieldOf(page, 'The endpoint is').selectOption('slack');
  await expectText(cardOf(page, 'Recent events'), '{"text":"New event from ');
  await fieldOf(page, 'Body').fill('{"text": "Order {body:/order}, {body:/coupon}"}');
  await expectText(
    cardOf(page, 'Recent events'),
    /Parked[^]*no value for \{body:\/coupon\}[^]*Order &lt;!channel&gt;, none/,
  );
  await fieldOf(page, 'Default for {body:/coupon}').fill('full price');
  await expectText(cardOf(page, 'Recent events'), 'Order 4711, full price');
  await expectNoFlaws(page);
  await buttonOf(page, 'Create the subscription').click();
  await expectText(page.locator('main'), 'It gets a body of its own');
  await client.save({ order: 4712 });
  await expect.poll(() => receivedAt('/hooks/chat')).toMatchObject([{ body: '{"text":"Order 4712, full price"}' }]);
  expect(seen.errors).toEqual([]);
});

test('a form gives a push its method, placeholders and OAuth 2, and lets only the last of a burst through', async () => {
  await client.save({ page: 'a/b', amount: 1990 });
  const { page, seen } = await openPage(`${url}/console/subscriptions`, PHONE);
  await page.getByRole('link', { name: /(?:Add|New).* subscription/ }).click();
  await fieldOf(page, 'Name').fill('erp');
  await page.getByLabel('Pushed as they came').check();
  await page.getByLabel(/^(?:Address|URL) of your/).fill(`${endpointUrl}/hooks/erp/{body:/page}`);
  await page.getByText('Method, headers and OAuth 2').click();
  await fieldOf(page, 'Method').selectOption('PUT');
  await fieldOf(page, 'Headers').fill('Title: Paid {body:/amount|cents}');
  await expectText(cardOf(page, 'Recent events'), /\/hooks\/erp\/a%2Fb\s+title: Paid 19\.90/);
  await page.getByLabel('Get a token with OAuth 2').check();
  await fieldOf(page, 'Token URL').fill(`${endpointUrl}/token`);
  await fieldOf(page, 'Client ID').fill('items');
  await fieldOf(page, 'Delay').fill('1s');
  await page.getByLabel('The events have no version').check();
  await expectNoFlaws(page);
  await buttonOf(page, 'Create the subscription').click();
  await expectText(page.locator('main'), /with PUT[^]*by the order of arrival[^]*The client secret is missing/);
  await page.getByRole('button', { name: 'Set the client secret' }).click();
  await fieldOf(page, 'Client secret').fill('the-client-secret');
  await buttonOf(page, 'Save the secret').click();
  await expectText(page.locator('main'), 'The client secret is stored');
  await client.save({ page: 'c', amount: 5 });
  const headers = { title: 'Paid 0.05', authorization: 'Bearer made-up' };
  await expect.poll(() => receivedAt('/hooks/erp/c')).toMatchObject([{ headers }]);
  expect(await tracesIn(page)).not.toContain('the-client-secret');
  expect(seen.errors).toEqual([]);
});
