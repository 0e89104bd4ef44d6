// What the routes of the history pass on from the stores.
import { beforeEach, expect, test, vi } from 'vitest';
import type { Timeline } from '../../../../client/index.ts';
import { Recorder } from '../../../../src/features/history/recorder.ts';
import { type HistoryStore, MAX_AGE_MS } from '../../../../src/features/history/store.ts';
import { expiredItemAt } from '../../../../src/model/item.ts';
import type { ItemStore } from '../../../../src/model/ports.ts';
import { readSubscriptions } from '../../../../src/features/delivery/subscription-file.ts';
import { event } from '../../../../stack/events.ts';
import { MemoryDeliveries } from '../../../support/memory-deliveries.ts';
import { NO_HISTORY } from '../../../support/no-history.ts';
import { sourcesIn } from '../../../support/sources.ts';
import { createTestApp, keysFor, MemoryItems, sharedTestApp } from '../../../support/test-app.ts';

const from = 'beginning';
const configs = readSubscriptions(JSON.stringify({ subscriptions: { shop: { from, retryAfter: ['1d'] } } }));
const deliveries = new MemoryDeliveries();
const find: ItemStore['find'] = async (position) => {
  const [item = null] = deliveries.items;
  return item !== null && deliveries.gone.has(item.id) ? expiredItemAt(position) : item;
};
const store: HistoryStore = { ...NO_HISTORY, notesOf: async () => ({ notes: [], mayLackSome: false }) };
const recorder = new Recorder(NO_HISTORY, Date.now);
const service = await sharedTestApp({
  store: { ...new MemoryItems().store, find },
  subscriptions: { subscriptionConfigs: () => configs, deliveries, pushMark: null },
  history: { recorder, store },
});
beforeEach(() => deliveries.reset());

const save = () => deliveries.save(event(deliveries.items.length, 'small').body);
const timelineOf = async (id: string) => (await service.get(`/v1/items/${id}/timeline`)).json<Timeline>();
const post = (action: string, body: object) =>
  service.post(JSON.stringify(body), {}, `/v1/subscriptions/shop/${action}`);

test('a timeline begins when its item was saved, and says if that is too long ago or its content has expired', async () => {
  const { id, createdAt } = save();
  using now = vi.spyOn(Date, 'now').mockReturnValue(Date.parse(createdAt) + MAX_AGE_MS);
  expect(await timelineOf(id)).toMatchObject({ entries: [{ kind: 'received', at: createdAt }], gap: null });

  now.mockReturnValue(Date.parse(createdAt) + MAX_AGE_MS + 1);
  expect((await timelineOf(id)).gap).toEqual(expect.stringContaining('at most 30 days'));

  deliveries.expireAll();
  expect((await timelineOf(id)).gap).toEqual(expect.stringContaining('the content expired'));
});

test('a timeline offers no action in a subscription that has left the file', async () => {
  const { id } = save();
  await deliveries.create({ name: 'former', from });
  const parked = { subscription: 'former', state: 'parked', outcome: null, dueMs: null } as const;
  using _ = vi.spyOn(deliveries, 'statesOf').mockResolvedValue([[{ ...parked, isFailing: false, isQueued: false }]]);
  expect((await timelineOf(id)).deliveries).toMatchObject([{ subscription: 'former', actions: [] }]);
});

test('a group of errors has the time of its last failure, and the state of each item', async () => {
  const items = [];
  for (const [result, state] of [
    ['park', 'parked'],
    ['retry', 'failing'],
  ] as const) {
    deliveries.nowMs += 1_000;
    items.unshift({ id: save().id, state });
    const [taken] = (await post('pull', {})).json<{ deliveries: { receipt: string }[] }>().deliveries;
    await post('settle', { [result]: [{ receipt: taken?.receipt, error: 'no currency' }] });
  }
  expect((await service.get('/v1/subscriptions/shop/errors')).json()).toMatchObject({
    groups: [{ lastAt: new Date(deliveries.nowMs).toISOString(), failing: 1, parked: 1, items }],
  });
});

test('the groups of errors are not complete if more items are parked than are examined', async () => {
  const failure = { atMs: 1, reason: 'no currency' };
  using _ = vi.spyOn(deliveries, 'newestIn').mockImplementation(async (_name, state, partition, _before, limit) =>
    Array.from({ length: partition === 0 ? limit : 0 }, (_one, ms) => ({
      position: { ms, seq: 0, partition },
      state,
      failure,
    })),
  );
  expect((await service.get('/v1/subscriptions/shop/errors')).json()).toMatchObject({
    groups: { length: 1 },
    isComplete: false,
  });
});

test('nor are they complete if there are more than a hundred', async () => {
  // Errors that differ only in their numbers are one group.
  const parked = Array.from({ length: 101 }, (_, ms) => ({
    position: { ms, seq: 0, partition: 0 },
    state: 'parked' as const,
    failure: { atMs: 1, reason: `no ${String(ms).replaceAll(/\d/g, (digit) => 'ghijklmnop'.charAt(Number(digit)))}` },
  }));
  using _ = vi.spyOn(deliveries, 'newestIn').mockResolvedValueOnce(parked);
  expect((await service.get('/v1/subscriptions/shop/errors')).json()).toMatchObject({
    groups: { length: 100 },
    isComplete: false,
  });
});

test('the rejections of a source in a space are read under its name with that space', async () => {
  const check = keysFor({ key: ['items:read'] });
  const rejectionsOf = vi.fn<HistoryStore['rejectionsOf']>(async () => []);
  await using spaced = await createTestApp({
    sources: sourcesIn(JSON.stringify({ sources: { shop: { verify: 'none', space: 'acme' } } })),
    keys: { ...check, callerOf: (header) => ({ ...check.callerOf(header)!, client: 'acme/reader' }) },
    history: { recorder, store: { ...store, rejectionsOf } },
  });
  for (const path of ['/v1/sources', '/v1/sources/shop/rejections']) await spaced.get(path, { authorization: 'key' });
  expect(rejectionsOf.mock.calls).toEqual([['acme/shop'], ['acme/shop']]);
});

test('a difference that an earlier release has noted shows no credential', async () => {
  const { id } = save();
  const changes = ['code', 'zipcode'].map(
    (path) => ({ in: 'query', path, saved: 'k3Jx9Qp2', repeated: null }) as const,
  );
  const notes = [{ kind: 'repeat', atMs: Date.now(), changes, hasMoreChanges: false }] as const;
  using _ = vi.spyOn(store, 'notesOf').mockResolvedValue({ notes, mayLackSome: false });
  expect((await timelineOf(id)).entries.at(-1)).toMatchObject({
    changes: [{ saved: '(withheld)' }, { saved: 'k3Jx9Qp2' }],
  });
});
