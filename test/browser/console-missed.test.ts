// A parked event expires: the console shows it as missed, until the operator dismisses that. History is not missed.
import { beforeEach, expect, test } from 'vitest';
import { buttonOf, expectText, flawsOf, hasBrowser, openPage } from '../support/browser.ts';
import { historyService } from '../support/history-service.ts';
import { ServiceProcess } from '../support/service-process.ts';

beforeEach((context) => context.skip(!hasBrowser, 'there is no Chromium'));

const { url, client, redis, env } = await historyService({ subscriptions: { ledger: { from: 'beginning' } } });

test('an expired event is no longer parked, needs attention, and can be dismissed', async () => {
  const { id } = (await client.save({ order: 1 })).item;
  const [ledger, end] = [client.subscription('ledger'), new AbortController()];
  for await (const delivery of ledger.deliveries({ signal: end.signal })) {
    delivery.park('no tax rate');
    end.abort();
  }
  const [ms, seq, partition] = id.split('-');
  const [counts = ''] = await redis.keys(`*counts:{${partition}}`);
  await redis.hset(counts, 'expired', `${ms}-${seq}`);
  // An instance looks for expired items when it starts.
  await new ServiceProcess({ ...env, CONTENT_RETENTION: '30d' }).ready();
  await expect.poll(() => ledger.state()).toMatchObject({ parked: 0, missed: 1 });

  const { page } = await openPage(url);
  await expectText(page.locator('main'), 'it has missed 1 event');
  await page.goto(`${url}/console/subscriptions/ledger`);
  await buttonOf(page, 'Dismiss').waitFor();
  expect(await flawsOf(page)).toEqual([]);
  await buttonOf(page, 'Dismiss').click();
  await buttonOf(page, 'Dismiss').waitFor({ state: 'detached' });
  expect(await ledger.state()).toMatchObject({ missed: 1, problems: [] });
});

test('an event that was imported as history does not look missed or filtered out', async () => {
  const request = { method: 'POST', headers: { 'content-type': 'application/x-ndjson' }, body: '{"content":"old"}\n' };
  const response = await fetch(`${url}/v1/items/batch/import?noDelivery=true`, request);
  const { id } = (await response.json()) as { id: string };
  const { page } = await openPage(url);
  await page.goto(`${url}/console/events/${id}`);
  await expectText(page.locator('main'), 'Imported without delivery');
  expect(await page.locator('main').innerText()).not.toContain('Filtered out by');
});
