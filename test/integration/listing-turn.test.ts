// The turn to list a bucket, in a real Redis with the rights of an instance.
import { expect, test } from 'vitest';
import { openTestStore } from '../support/open-store.ts';

test('the last instance that has listed a folder has the turn, until it stops listing', async () => {
  const store = await openTestStore();
  const [first, second] = [store.holding.listingTurn('bucket/held'), store.holding.listingTurn('bucket/held')];
  const ofOtherFolder = store.site.listingTurn('bucket/sites');
  const taken = () => Promise.all([first, second, ofOtherFolder].map((turn) => turn.isTaken()));
  expect(await taken()).toEqual([false, false, false]);
  await first.take(600_000);
  await expect.poll(taken).toEqual([false, true, false]);
  await second.take(600_000);
  await expect.poll(taken).toEqual([true, false, false]);
  await second.take(1);
  await expect.poll(taken).toEqual([false, false, false]);
});
