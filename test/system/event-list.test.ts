// The list of events: its live view, and its filter by state.
import { expect, test } from 'vitest';
import { type ItemPosition, parseItemId } from '../../src/model/log-id.ts';
import { withPoster } from '../../src/model/original.ts';
import type { Subscription } from '../../src/features/delivery/deliveries.ts';
import { listAll, webhook, webhooks } from '../support/archive.ts';
import { keyOf, NO_TIME, ofShop, openEvents } from '../support/event-service.ts';

test('the live view gets each new event once, also if there are more than a page', async () => {
  const { page, list, save } = await openEvents();
  await save(webhooks(0, 5));
  const after = (await page()).newerCursor ?? '';
  expect((await list({ after })).ids).toEqual([]);
  const added = await save(webhooks(5, 12));
  const { ids, pages } = await list({ after, limit: 5 });
  expect(ids.toSorted()).toEqual(added.toSorted());
  expect((await list({ after: pages[0]?.newerCursor ?? '' })).ids).toEqual([]);
});

test('events are listed by their state, and a space sees only its own subscriptions', async () => {
  const billing: Subscription = { name: 'billing', from: 'beginning', sources: ['shop'] };
  const theirs: Subscription = { name: 'theirs', from: 'beginning', space: 'acme' };
  const { store, service, archiver, save, list, search } = await openEvents(NO_TIME, [billing, theirs]);
  const { deliveries } = store;
  await deliveries.create(theirs);
  await save(ofShop(0, 70));
  const settled: Record<string, string[]> = { parked: [], failing: [], done: [] };
  for (let n = 0; n < 70;) {
    for (const { attempt, item } of await deliveries.take(billing, { max: 100, leaseMs: 600_000, waitMs: 1_000 })) {
      const state = n % 2 === 0 ? 'parked' : n % 5 === 0 ? 'failing' : 'done';
      const settlement =
        state === 'done'
          ? ({ disposition: 'done' } as const)
          : ({ disposition: state === 'parked' ? 'park' : 'retry', afterMs: 600_000, reason: 'no' } as const);
      await deliveries.settle(billing, [{ attempt, ...settlement }]);
      settled[state]?.push(item.id);
      n++;
    }
  }
  await archiver.trimAll();
  settled['unread'] = await save(ofShop(70, 2));
  settled['filtered'] = await save([webhook(80, { source: 'code' })]);
  const [foreign] = await save([webhook(81, { space: 'acme' })]);

  const newestFirst = (await list()).ids;
  for (const [state, ids] of Object.entries(settled)) {
    expect((await list({ state, limit: 20 })).ids, state).toEqual(newestFirst.filter((id) => ids.includes(id)));
  }
  expect((await list({ subscription: 'billing' })).ids).toHaveLength(72);
  const [parked] = settled['parked'] ?? [];
  const [found] = (await search({ text: parked, state: 'parked' })).pages[0]?.events ?? [];
  expect(found).toMatchObject({
    id: parked,
    snippet: { place: 'id' },
    deliveries: [{ subscription: 'billing', state: 'parked' }],
  });
  expect((await search({ text: parked, state: 'done' })).ids).toEqual([]);

  expect((await list({}, 'acme')).pages.flatMap(({ events }) => events)).toMatchObject([
    { id: foreign, deliveries: [{ subscription: 'theirs', state: 'unread' }] },
  ]);
  expect((await list({ state: 'parked' }, 'acme')).ids).toEqual([]);
  expect((await search({ text: parked }, 'acme')).ids).toEqual([]);
  const statusOf = async (url: string, space: string) => (await service.get(url, keyOf(space))).statusCode;
  expect(await statusOf('/v1/events?subscription=billing', 'acme')).toBe(404);
  expect([await statusOf(`/v1/events/${parked}`, ''), await statusOf(`/v1/events/${parked}`, 'acme')]).toEqual([
    200, 404,
  ]);
});

test('events whose repeat differed are marked and found, also in the archive, and only in their space', async () => {
  const billing: Subscription = { name: 'billing', from: 'beginning' };
  const { store, archiver, save, list, search } = await openEvents(NO_TIME, [billing]);
  await store.deliveries.create(billing);
  const ids = await save(ofShop(0, 60));
  const [theirs = ''] = await save([webhook(60, { source: 'acme/shop' })]);
  const repeated = ids.filter((_id, n) => n % 3 !== 0).toSorted();
  const note = { kind: 'repeat', atMs: Date.now(), changes: [], hasMoreChanges: false } as const;
  await store.history.addNotes(
    [...repeated, theirs].map((id) => ({ position: parseItemId(id) as ItemPosition, note })),
  );
  await archiver.trimAll();

  const marked = (await list()).pages.flatMap(({ events }) => events).filter((event) => event.hasDifferingRepeat);
  expect(marked.map(({ id }) => id).toSorted()).toEqual(repeated);
  expect((await list({ repeat: 'differs', limit: 7 })).ids).toEqual(marked.map(({ id }) => id));
  expect((await list({ repeat: 'differs', state: 'unread' })).ids.toSorted()).toEqual(repeated);
  expect((await list({ repeat: 'differs', state: 'parked' })).ids).toEqual([]);
  expect((await list({ repeat: 'differs' }, 'acme')).ids).toEqual([theirs]);
  expect((await search({ text: repeated[0], repeat: 'differs' })).ids).toEqual([repeated[0]]);
  expect((await search({ text: ids[0], repeat: 'differs' })).ids).toEqual([]);
});

function postedBy(client: string, n: number, space = '') {
  const command = webhook(n, { source: 'shop', space });
  return { ...command, item: withPoster(command.item, client) };
}

test('a client finds its own few items among those of others, also in the archive', async () => {
  const { store, archiver, save, list, search } = await openEvents();
  const own: string[] = [];
  for (const first of [0, 100]) {
    own.push(...(await save([postedBy('desk', first)])));
    // Also of a source, and of a client in a space, that have its name.
    const namesakes = [webhook(first + 1, { source: 'desk' }), postedBy('desk', first + 2, 'acme')];
    await save([...namesakes, postedBy('rival', first + 3), ...ofShop(first + 4, 40)]);
    if (first === 0) await archiver.trimAll();
  }
  expect((await list({ limit: 1 }, 'own')).ids).toEqual(own.toReversed());
  expect((await search({ text: 'n=', match: 'anywhere' }, 'own')).ids).toEqual(own.toReversed());
  expect((await listAll(store, 'asc', { client: 'desk' })).map(({ id }) => id)).toEqual(own);
});
