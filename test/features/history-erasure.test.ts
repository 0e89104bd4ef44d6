// A worker names one customer in its error about the order of another.
import { expect, test } from 'vitest';
import { eraseReviewed, proposalFor } from '../../client/erase-person.ts';
import { findHits } from '../../client/person-search.ts';
import { historyService, historyTextIn } from '../support/history-service.ts';

const { client, redis } = await historyService({ sources: {}, subscriptions: { crm: { from: 'beginning' } } });
const MAIL = 'jo@example.com';
const save = async (mail: string): Promise<string> => (await client.save({ mail })).item.id;

test('the order stays parked without the address, and only a kept event with the very address is left over', async () => {
  const order = await save('kim@example.com');
  for await (const delivery of client.subscription('crm')) {
    delivery.park(`this phone number belongs to ${MAIL}`);
    break;
  }
  const [own, similar] = [await save(MAIL), await save(`mo${MAIL}`)];
  await expect.poll(() => historyTextIn(redis)).toContain(MAIL);

  const { signal } = new AbortController();
  const { events, progress } = await findHits(client, [MAIL], { signal });
  const { histories } = proposalFor(events);
  const review = { texts: [MAIL], chosen: [], histories, excluded: [order, own, similar], progress };
  const receipt = await eraseReviewed(client, review, { signal });
  expect(receipt).toMatchObject({ erasedHistory: [order], remaining: [own], isComplete: false });
  expect(await client.timeline(order)).toMatchObject({
    deliveries: [{ state: 'parked', parkedBecause: '(erased)' }],
    entries: [{ kind: 'received' }, { result: 'parked', error: '(erased)' }],
  });
});
