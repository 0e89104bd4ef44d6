// A customer is erased in the console, from the search to the receipt. Events are downloaded as CSV.
import { readFileSync } from 'node:fs';
import { parse } from 'csv-parse/sync';
import type { Locator, Page } from 'playwright-core';
import { beforeEach, expect, test } from 'vitest';
import type { Receipt } from '../../client/erase-person.ts';
import {
  buttonOf,
  cardOf,
  downloadWith,
  expectText,
  flawsOf,
  hasBrowser,
  openPage,
  rowsOf,
  searchFor,
} from '../support/browser.ts';
import { historyService } from '../support/history-service.ts';
import { itemsInProcess } from '../support/items-in-process.ts';
import { endpointOf, startEndpoint, startWorker } from '../support/push.ts';

beforeEach((context) => context.skip(!hasBrowser, 'there is no Chromium'));

const MAIL = 'jo@example.com';
const { url, client, send, timelineWhen } = await historyService({
  sources: {
    code: { verify: { scheme: 'github', secretFile: 'secret' } },
    shop: { verify: 'none', dedupKey: 'body:/id' },
    till: { verify: 'none' },
  },
  subscriptions: { crm: { sources: ['till'], from: 'beginning' } },
  files: { secret: 'the secret of the sender' },
});

test('only the reviewed events are erased, and the receipt has their ids but not the address', async () => {
  const save = async (order: number, mail: string): Promise<string> => (await client.save({ order, mail })).item.id;
  const [one, two, other] = [await save(1, MAIL), await save(2, MAIL), await save(3, `mo${MAIL}`)];
  const headers = { 'x-github-delivery': '1', 'x-hub-signature-256': `sha256=${'0'.repeat(64)}` };
  await send({ source: 'code', body: JSON.stringify({ MAIL }), headers });
  const { page, seen } = await openPage(url);
  await searchFor(page, MAIL);
  await buttonOf(page, 'Erase…').click();
  const dialog = page.getByRole('dialog').first();
  expect(await dialog.getByRole('checkbox', { name: new RegExp(other) }).isChecked()).toBe(false);
  await buttonOf(cardOf(page, 'Rejected requests to code'), 'Discard…').waitFor();
  expect(await flawsOf(page)).toEqual([]);

  const late = await save(4, MAIL);
  await buttonOf(dialog, 'Erase 2 events').click();
  await expectText(dialog, `Found after the review, and not erased: ${late}`);
  await buttonOf(dialog, 'Search again').click();
  await buttonOf(dialog, 'Erase 1 event').click();
  await expectText(dialog, /Erased 3 events[^]*Pending\s+Rejected webhooks/);
  await buttonOf(dialog, 'Discard…').click();
  await buttonOf(dialog, 'Discard').click();
  await expectText(dialog, /Complete, except[^]*Out of reach\s+Managed Redis/);
  expect(await flawsOf(page)).toEqual([]);

  const text = await downloadWith(buttonOf(dialog, 'Download the receipt'));
  const { erased, excluded, isComplete } = JSON.parse(text) as Receipt;
  expect([erased.toSorted(), excluded, isComplete]).toEqual([[one, two, late].toSorted(), [other], true]);
  expect(text).not.toContain(MAIL);
  await buttonOf(dialog, 'Close').click();
  await expect.poll(() => rowsOf(page).count()).toBe(1);
  expect([await client.stats(), seen.errors]).toMatchObject([{ stored: 1 }, []]);
});

const hook = (mail: string | null) => send({ source: 'shop', headers: {}, body: JSON.stringify({ id: 1, mail }) });

test('an address that only a duplicate had can be erased, although the search finds no event', async () => {
  const id = await hook(null);
  await hook('ida@example.com');
  await timelineWhen(id, (timeline) => JSON.stringify(timeline).includes('ida@'));
  const { page } = await openPage(url);
  await searchFor(page, 'ida@example.com');
  await buttonOf(page, 'Erase…').click();
  const dialog = page.getByRole('dialog').first();
  await expectText(dialog, /history: .*ida@example.com/);
  await buttonOf(dialog, 'Erase the history of 1 event').click();
  await expectText(dialog, /history of 1 event are erased[^]*Out of reach\s+Not searched/);
  expect((await client.timeline(id))?.entries).toMatchObject([{ kind: 'received' }, { differs: true, changes: [] }]);
});

async function review(text: string, opened?: Page): Promise<{ page: Page; dialog: Locator }> {
  const page = opened ?? (await openPage(url)).page;
  await searchFor(page, text);
  await buttonOf(page, 'Erase…').click();
  return { page, dialog: page.getByRole('dialog').first() };
}

const rowOf = (dialog: Locator, id: string): Locator => dialog.locator(`li:has(a[href$="/${id}"])`);
const receiptIn = async (dialog: Locator) =>
  JSON.parse(await downloadWith(buttonOf(dialog, 'Download the receipt'))) as Receipt;
const saveAll = (contents: readonly object[]): Promise<string[]> =>
  Promise.all(contents.map(async (content) => (await client.save({ ...content })).item.id));

test('what is not selected keeps its history: a longer address, a deselected event, and a deselected history', async () => {
  using handler = await startEndpoint(
    (response, { body }) =>
      void response.end(`booked for ${/\w+@shop.test/.exec(body.toString())?.[0] ?? 'ann@shop.test'}`),
  );
  await using _ = startWorker(url, 'crm', endpointOf({ url: handler.url }));
  const mails = ['ann@shop.test', 'joann@shop.test', 'ann@shop.test', null, null];
  const ids = await Promise.all(
    mails.map((mail, n) => send({ source: 'till', headers: {}, body: JSON.stringify({ n, mail }) })),
  );
  const [, joann = '', namesake = '', keptMention = ''] = ids;
  const haveResponses = () =>
    Promise.all(ids.map(async (id) => JSON.stringify(await client.timeline(id)).includes('booked')));
  await expect.poll(haveResponses).not.toContain(false);

  const { page, dialog } = await review('ann@shop.test');
  await buttonOf(dialog, 'Erase 2 events and the history of 2 events').waitFor();
  await expectText(rowOf(dialog, joann), 'No exact match');
  await rowOf(dialog, namesake).getByRole('checkbox').uncheck();
  await rowOf(dialog, keptMention).getByRole('checkbox', { name: 'Keep the event' }).uncheck();
  expect(await flawsOf(page)).toEqual([]);
  await buttonOf(dialog, 'Erase 1 event and the history of 1 event').click();
  expect((await receiptIn(dialog)).remaining?.toSorted()).toEqual([namesake, keptMention].toSorted());
  expect(await haveResponses()).toEqual([false, true, true, true, false]);
});

test('only the exact number is selected, and its receipt outlasts Esc and the tab', async () => {
  const orders = [5012, ...Array.from({ length: 9 }, (_, n) => 50_121 + n)];
  const [own] = await saveAll(orders.map((order) => ({ order })));
  const { page, dialog } = await review('5012');
  await buttonOf(dialog, 'Erase 1 event').click();
  await buttonOf(dialog, 'Download the receipt').waitFor();
  await page.keyboard.press('Escape');
  await searchFor(page, '#50124');
  await expect.poll(() => rowsOf(page).allInnerTexts()).toEqual([expect.stringContaining('50124')]);

  const later = await page.context().newPage();
  await page.close();
  await later.goto(url);
  await buttonOf(later, 'Erasure receipts').click();
  expect(await flawsOf(later)).toEqual([]);
  await buttonOf(later, 'Open').click();
  expect(await receiptIn(later.getByRole('dialog'))).toMatchObject({ erased: [own], remaining: [], unreviewed: [] });
  await buttonOf(later.getByRole('dialog'), 'Close').click();
  await buttonOf(later, 'Remove…').click();
  await buttonOf(later, 'Remove for good').click();
  await buttonOf(later, 'Erasure receipts').waitFor({ state: 'detached' });
});

test('a receipt that the browser cannot store is downloaded at Esc', async () => {
  const erased = await saveAll([{ mail: 'full@example.com' }]);
  const { page, dialog } = await review('full@example.com');
  await page.evaluate("Storage.prototype.setItem = () => { throw new DOMException('', 'QuotaExceededError'); }; 0");
  await buttonOf(dialog, 'Erase 1 event').click();
  await expectText(dialog, 'also downloaded when you close this');
  const [file] = await Promise.all([page.waitForEvent('download'), page.keyboard.press('Escape')]);
  expect(JSON.parse(readFileSync(await file.path(), 'utf8'))).toMatchObject({ erased });
});

test.each([['Try again'], ['Search again', 'Get the receipt'], ['Stop', 'Erasure receipts', 'Open']])(
  'after a double click and a lost response, no number is claimed, and %s leads to a receipt with all events',
  async (...buttons) => {
    const mail = `${crypto.randomUUID()}@example.com`;
    const ids = await saveAll(Array.from({ length: 12 }, (_, n) => ({ n, mail })));
    const { page, dialog } = await review(mail);
    let requests = 0;
    await page.route('**/v1/items/erase', async (route) => {
      requests++;
      await route.fetch();
      await route.abort();
    });
    await buttonOf(dialog, 'Erase 12 events').dblclick();
    await expectText(dialog, 'It is not known how much of 12 events is erased');
    expect(requests).toBe(1);
    await page.unrouteAll({ behavior: 'wait' });
    for (const name of buttons) await buttonOf(page, name).click();
    await expectText(dialog, 'Erased 12 events');
    expect((await receiptIn(dialog)).erased.toSorted()).toEqual(ids.toSorted());
  },
);

const rowsIn = (csv: string) =>
  new Map(parse<Record<string, string>>(csv, { bom: true, columns: true }).map((row) => [row['id'], row]));

test('the unfiltered list is downloaded as the CSV that the command writes', async () => {
  const body = '{"note":"=1+1","customer":{"zip":"01067","name":"Zoë, \\"王\\""},"card":12345678901234567890}';
  const id = await send({ source: 'till', headers: {}, body });
  const { page, seen } = await openPage(url);
  await buttonOf(page, 'Download…').click();
  await page.getByRole('radio', { name: /^CSV/ }).waitFor();
  expect(await flawsOf(page)).toEqual([]);
  const rows = rowsIn(await downloadWith(buttonOf(page, /^Download \d+ events?$/)));
  expect(rows.get(id)).toMatchObject({
    source: 'till',
    'content.note': "'=1+1",
    'content.customer.zip': "'01067",
    'content.customer.name': 'Zoë, "王"',
    'content.card': "'12345678901234567890",
  });
  expect(rows).toEqual(rowsIn((await itemsInProcess(url, 'export', '--format', 'csv')).stdout));
  expect(seen.errors).toEqual([]);
});
