// A customer is erased in the console of a Sentinel deployment, from an archive in a bucket of a real S3 server.
import { expect, test } from 'vitest';
import type { Receipt } from '../../client/erase-person.ts';
import { ItemsClient } from '../../client/index.ts';
import { verifyArchive } from '../../src/features/archive/format/verify.ts';
import { event } from '../../stack/events.ts';
import { archiveCommand, archiveStack, trimmedItems } from '../support/archive-stack.ts';
import { buttonOf, downloadWith, expectText, hasBrowser, openPage, searchFor } from '../support/browser.ts';
import { HAS_GARAGE, openGarage } from '../support/garage.ts';
import { openStack } from '../support/open-stack.ts';

const MAIL = 'ann@shop.test';
/** They do not fit into Redis, so the oldest are only in the bucket. */
const OTHERS = 2_000;

test.skipIf(!hasBrowser || !HAS_GARAGE)(
  'only her events leave Redis and the bucket, and the receipt says when',
  async () => {
    const garage = await openGarage();
    const options = archiveStack('9mb', {});
    const stack = await openStack({ ...options, env: { ...options.env, ...garage.settingsFor('items') } });
    const client = new ItemsClient({ baseUrl: stack.url, retry: { deadlineMs: 300_000 } });
    const save = async (order: number, mail: string): Promise<string> => (await client.save({ order, mail })).item.id;
    const [archived, other] = [await save(1, MAIL), await save(2, `jo${MAIL}`)];
    for (let first = 0; first < OTHERS; first += 50)
      await Promise.all(
        Array.from({ length: 50 }, (_, n) => client.save({ n: first + n, body: event(first + n).body })),
      );
    await expect.poll(() => trimmedItems(stack)).toBeGreaterThan(500);
    const recent = await save(3, MAIL);
    const files = await garage.open('items');
    const inBucket = async () => {
      const { problems, sealedItems, journaledItems } = await verifyArchive(files, () => {});
      return { problems, items: sealedItems + journaledItems };
    };
    await expect.poll(inBucket).toEqual({ problems: [], items: OTHERS + 3 });

    const { page } = await openPage(stack.url);
    await searchFor(page, MAIL);
    await buttonOf(page, 'Erase…').click();
    const dialog = page.getByRole('dialog');
    await buttonOf(dialog, 'Erase 2 events').click();
    await expectText(dialog, /Erased 2 events[^]*Pending\s+Archive/);
    await page.keyboard.press('Escape');

    await archiveCommand(stack.archivers[0]!.settings, 'sweep');
    await buttonOf(page, 'Erasure receipts').click();
    await buttonOf(dialog, 'Open').click();
    await expectText(dialog, /Done\s+Archive/);
    const receipt = JSON.parse(await downloadWith(buttonOf(dialog, 'Download the receipt'))) as Receipt;
    expect(receipt).toMatchObject({ erased: [recent, archived], excluded: [other], remaining: [], unsearched: [] });
    expect(receipt.locations.filter(({ kind }) => kind === 'redis-node')).toHaveLength(3);
    await expect.poll(inBucket).toEqual({ problems: [], items: OTHERS + 1 });
    const left = await Promise.all([archived, recent, other].map((id) => client.get(id)));
    expect(left).toMatchObject([null, null, { content: { mail: `jo${MAIL}` } }]);
  },
);
