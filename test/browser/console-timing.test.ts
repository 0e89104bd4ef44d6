// A delay, a pause with an end, and the replay of a span of time.
import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import { Workshop } from '../../bench/workshop.ts';
import { ItemsClient } from '../../client/index.ts';
import { addSetupKey } from '../../src/features/auth/setup-key.ts';
import { buttonOf, expectText, flawsOf, hasBrowser, openPage } from '../support/browser.ts';
import { opened } from '../support/ending.ts';
import { RedisServer } from '../support/redis-server.ts';
import { ServiceProcess } from '../support/service-process.ts';

beforeEach((context) => context.skip(!hasBrowser, 'there is no Chromium'));

const HOUR_MS = 3_600_000;
const SETUP_KEY_FILE = join((await opened(Workshop.open())).dir, 'setup.key');
addSetupKey(SETUP_KEY_FILE);
const REDIS_URL = (await RedisServer.started()).url;
const url = await new ServiceProcess({ HOST: '127.0.0.1', SETUP_KEY_FILE, REDIS_URL }).ready();
const client = new ItemsClient({ baseUrl: url });
const { item } = await client.save('an order');
const minuteAt = (hours: number): string =>
  new Date(Date.parse(item.createdAt) + hours * HOUR_MS).toISOString().slice(0, 16);

/** Creates it in the form, and opens its page. */
async function pageOfNew(name: string, delay = '') {
  const { page } = await openPage(`${url}/console/setup/subscriptions`, { timezoneId: 'UTC' });
  await page.getByLabel('Name', { exact: true }).fill(name);
  await page.getByText('Pulled by my workers').click();
  await page.getByLabel('Delay', { exact: true }).fill(delay);
  await buttonOf(page, 'Create the subscription').click();
  await buttonOf(page, 'Pause').waitFor();
  return page;
}

test('a delayed event is no lag, and its page says when it is due', async () => {
  const page = await pageOfNew('later', '5h');
  await client.subscription('later').seek('beginning');
  await expectText(page.locator('main'), /up to date[^]*held back by delay[^]*delivered 5 h after it was saved/);
  await page.goto(`${url}/console/events/${item.id}`);
  await expectText(page.getByRole('group', { name: 'later' }), 'It is delayed, and is due in 5 h.');
});

test('a pause gets an end', async () => {
  const page = await pageOfNew('resting');
  await buttonOf(page, 'Pause for…').click();
  await buttonOf(page, 'Until…').click();
  await page.getByLabel('Until').fill(minuteAt(-1));
  await expectText(page.getByRole('dialog'), 'in the future');
  await buttonOf(page, '8 hours').click();
  await expect.poll(() => page.locator('.loading').count()).toBe(0);
  expect(await flawsOf(page)).toEqual([]);
  await buttonOf(page.getByRole('dialog'), 'Pause').click();
  await expectText(page.locator('main'), 'continues by itself at');
  const { pausedAt, pausedUntil } = await client.subscription('resting').state();
  expect(Date.parse(pausedUntil!) - Date.parse(pausedAt!)).toBe(8 * HOUR_MS);
});

test('a replay with an end counts and delivers only the events before it', async () => {
  const page = await pageOfNew('again');
  const subscription = client.subscription('again');
  await buttonOf(page, 'Replay…').click();
  await page.getByLabel('From').fill(minuteAt(-2));
  await buttonOf(page, 'Replay 1 event').waitFor();
  await page.getByLabel('Until').pressSequentially('01012020');
  await expectText(page.getByRole('dialog'), 'The end needs a valid day');
  expect(await buttonOf(page, 'Replay').isDisabled()).toBe(true);
  await page.getByLabel('Until').fill(minuteAt(-3));
  await expectText(page.getByRole('dialog'), 'The end must be after the start');
  await page.getByLabel('Until').fill(minuteAt(-1));
  await expectText(page.getByRole('dialog'), '0 events would be delivered');
  await page.getByLabel('Until').fill(minuteAt(1));
  await buttonOf(page, 'Replay 1 event').click();
  await expect.poll(() => subscription.state()).toMatchObject({ waiting: 1, unread: 0 });
});

test('the filter of events takes no year of two digits', async () => {
  const { page } = await openPage(`${url}/console/events`, { timezoneId: 'UTC' });
  await buttonOf(page, 'Any time').click();
  await page.getByLabel('From').fill('0027-01-01T00:00');
  await expectText(page.getByRole('dialog'), 'The start needs a valid day');
  await page.getByLabel('From').fill('2027-01-01T00:00');
  await buttonOf(page, 'Apply').click();
  await expect.poll(() => new URL(page.url()).searchParams.get('since')).toBe('2027-01-01T00:00:00.000Z');
});
