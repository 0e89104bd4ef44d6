// What operators do to items, what is recorded of it, and what a timeline offers them.
import { beforeEach, describe, expect, test, vi } from 'vitest';
import type { Timeline } from '../../../../client/index.ts';
import { Recorder } from '../../../../src/features/history/recorder.ts';
import type { HistoryStore, ItemNote } from '../../../../src/features/history/store.ts';
import { ServiceFailure } from '../../../../src/model/errors.ts';
import { expiredItemAt } from '../../../../src/model/item.ts';
import { formatItemId } from '../../../../src/model/log-id.ts';
import type { ItemStore } from '../../../../src/model/ports.ts';
import type { AuditEvent } from '../../../../src/lib/observability/audit-log.ts';
import type { Deliveries } from '../../../../src/features/delivery/deliveries.ts';
import { readSubscriptions } from '../../../../src/features/delivery/subscription-file.ts';
import { GONE } from '../../../../src/features/delivery/subscription-status.ts';
import { event } from '../../../../stack/events.ts';
import { positionAt } from '../../../support/delivery-examples.ts';
import { MemoryDeliveries } from '../../../support/memory-deliveries.ts';
import { NO_HISTORY } from '../../../support/no-history.ts';
import { problemOf } from '../../../support/problem-of.ts';
import { type Headers, MemoryItems, sharedTestApp } from '../../../support/test-app.ts';

const from = 'beginning';
const configs = readSubscriptions(
  JSON.stringify({
    subscriptions: {
      shop: { from, retryAfter: ['1d'] },
      reports: { from },
      ordered: { from, orderKey: 'body:/customer' },
      refunds: { from, where: { '/status': 'refunded' } },
    },
  }),
);
const deliveries = new MemoryDeliveries();
const find: ItemStore['find'] = async (position) => {
  const item = deliveries.items.find(({ id }) => id === formatItemId(position)) ?? null;
  return item !== null && deliveries.gone.has(item.id) ? expiredItemAt(position) : item;
};
const audited: AuditEvent[] = [];
const written: ItemNote[] = [];
const history: HistoryStore = {
  ...NO_HISTORY,
  addNotes: async (notes) => void written.push(...notes),
  notesOf: async (wanted) => ({
    notes: written.filter(({ position }) => formatItemId(position) === formatItemId(wanted)).map(({ note }) => note),
    mayLackSome: false,
  }),
};
const recorder = new Recorder(history, () => deliveries.nowMs);
const service = await sharedTestApp({
  store: { ...new MemoryItems().store, find },
  subscriptions: { subscriptionConfigs: () => configs, deliveries, pushMark: null },
  auditLog: { record: (one) => void audited.push(one), close: async () => {} },
  history: { recorder, store: history },
});
beforeEach(async () => {
  await recorder.flush();
  deliveries.reset();
  audited.length = 0;
  written.length = 0;
});

const post = (path: string, body: object) => service.post(JSON.stringify(body), {}, `/v1/subscriptions/${path}`);
const remove = (path: string, headers: Headers = {}) =>
  service.app.inject({ method: 'DELETE', url: `/v1/subscriptions/${path}`, headers });
const read = async (path: string) => (await service.get(`/v1/${path}`)).json<Record<string, unknown>>();
const save = (): string => deliveries.save(event(deliveries.items.length, 'small').body).id;
const pull = async (name: string, body: object = {}) =>
  (await post(`${name}/pull`, body)).json<{ deliveries: { receipt: string; item: { id: string } }[] }>().deliveries;

/** Saves an item that then fails in `shop`. */
async function failed(disposition: 'park' | 'retry', error = 'no currency'): Promise<string> {
  const id = save();
  const [taken] = await pull('shop');
  await post('shop/settle', { [disposition]: [{ receipt: taken?.receipt, error }] });
  return id;
}

const actionsNoted = () =>
  written.flatMap(({ position, note }) => (note.kind === 'action' ? [[note.action, formatItemId(position)]] : []));
const stateIn = async (name: string, id: string) =>
  (await service.get(`/v1/items/${id}/timeline`))
    .json<Timeline>()
    .deliveries.find(({ subscription }) => subscription === name);

describe('the audit log', () => {
  const IDS = ['1-0-0', '2-0-0'];

  test.each([
    ['resend', { ids: IDS }, 'resend', IDS],
    ['resend', { all: true }, 'resend', [undefined]],
    ['drop', { ids: IDS }, 'drop', IDS],
    ['parked/retry', { ids: IDS }, 'retry', IDS],
    ['parked/retry', { all: true }, 'retry', [undefined]],
    ['seek', { to: 'now' }, 'seek', [undefined]],
  ])('has %s with %j', async (action, body, outcome, ids) => {
    expect((await post(`shop/${action}`, body)).statusCode).toBe(200);

    expect(audited).toMatchObject(
      (action === 'drop' ? ids.toReversed() : ids).map((itemId) => ({
        event: 'subscription',
        subscription: 'shop',
        outcome,
        itemId,
      })),
    );
  });

  test('has a parked item that was dropped, and a subscription that was deleted', async () => {
    const id = await failed('park');
    await deliveries.create({ name: 'former', from });

    await remove(`shop/parked/${id}`);
    await remove('former');

    expect(audited).toMatchObject([
      { subscription: 'shop', outcome: 'drop', itemId: id },
      { subscription: 'former', outcome: 'delete' },
    ]);
  });

  test('has each item of a group of errors that is sent again, and no other', async () => {
    const ids = [await failed('park'), await failed('park')];
    await failed('park', 'the receiver is down');
    const { groups } = (await read('subscriptions/shop/errors')) as { groups: { id: string; parked: number }[] };
    await post('shop/resend', { group: groups.find(({ parked }) => parked === 2)?.id });
    expect(audited.map(({ outcome, itemId }) => `${outcome} ${itemId}`).toSorted()).toEqual(
      ids.map((id) => `resend ${id}`),
    );
  });

  test('has an action that the store did not confirm, because it can have an effect', async () => {
    const id = await failed('park');
    using _ = vi.spyOn(deliveries, 'drop').mockRejectedValue(new ServiceFailure('not-replicated', 'no replica'));

    problemOf(await post('shop/drop', { ids: [id] }), 503, 'not-replicated');

    expect(audited).toMatchObject([{ outcome: 'drop', itemId: id }]);
  });
});

describe('a timeline has an action', () => {
  test('on a group of errors only if its item was sent again', async () => {
    const id = await failed('park');
    await failed('park');
    const { groups } = (await read('subscriptions/shop/errors')) as { groups: { id: string }[] };
    const store: Deliveries = deliveries;
    using _ = vi.spyOn(store, 'resendUnfinished').mockResolvedValue([positionAt(id)]);

    await post('shop/resend', { group: groups[0]?.id });

    expect(actionsNoted()).toEqual([['resend', id]]);
  });

  test('by the time of its response, but only if it had an effect', async () => {
    const [waiting, unread] = [await failed('retry'), save()];

    await post('shop/park', { ids: [unread, waiting] });

    expect(actionsNoted()).toEqual([['park', waiting]]);
  });

  test('if a parked item is dropped, which leaves the others parked', async () => {
    const [id, other, waiting] = [await failed('park'), await failed('park'), await failed('retry')];

    for (const wrong of [waiting, 'nonsense']) problemOf(await remove(`shop/parked/${wrong}`), 404, 'item-not-found');
    expect((await remove(`shop/parked/${id}`)).statusCode).toBe(204);

    expect(actionsNoted()).toEqual([['drop', id]]);
    expect(await read('subscriptions/shop/parked')).toMatchObject({ parked: [{ id: other }] });
  });

  test('for each parked item that the store retries', async () => {
    const position = { ms: 1, seq: 0, partition: 0 };
    const store: Deliveries = deliveries;
    using _ = vi.spyOn(store, 'retryParked').mockImplementation(async (_name, _which, onRetried) => {
      onRetried?.([position]);
      return 1;
    });

    await post('shop/parked/retry', { all: true });

    expect(actionsNoted()).toEqual([['resend', '1-0-0']]);
  });
});

test('a group of errors that does not exist sends nothing again', async () => {
  await failed('park');

  expect((await post('shop/resend', { group: '0'.repeat(16) })).json()).toEqual({ resent: 0 });
  expect(await pull('shop')).toEqual([]);
});

test('a group of errors names all its items, also more than its summary has', async () => {
  const ids: string[] = [];
  for (let n = 0; n < 101; n++) ids.unshift(await failed('park'));
  await failed('park', 'the receiver is down');
  const { groups } = (await read('subscriptions/shop/errors')) as { groups: { id: string }[] };

  const items = ids.map((id) => ({ id, state: 'parked' }));
  expect(await read(`subscriptions/shop/errors/${groups[0]?.id}`)).toEqual({ items });
  expect(await read('subscriptions/shop/errors/none')).toEqual({ items: [] });
  problemOf(await service.get('/v1/subscriptions/unknown/errors/none'), 404, 'not-found');
});

test('of the unfinished items that are named, none is sent again that was delivered meanwhile', async () => {
  const [parked, waiting, done] = [await failed('park'), await failed('retry'), save()];
  await post('shop/settle', { done: (await pull('shop')).map(({ receipt }) => receipt) });

  expect((await post('shop/resend', { unfinished: [parked, parked, waiting, done] })).json()).toEqual({ resent: 2 });

  expect((await pull('shop', { max: 10 })).map(({ item }) => item.id).toSorted()).toEqual([parked, waiting]);
});

test('a subscription moves to where it is asked to, and the response has its new state', async () => {
  const [id] = [save(), save()];
  await deliveries.create({ name: 'shop', from });

  expect((await post('shop/seek', { to: 'now' })).json()).toMatchObject({ name: 'shop', unread: 0 });
  expect((await post('shop/seek', { to: 'beginning' })).json()).toMatchObject({ unread: 2 });
  expect(await pull('shop')).toMatchObject([{ item: { id } }]);
});

test('another website can neither drop a parked item nor delete a subscription', async () => {
  const id = await failed('park');
  await deliveries.create({ name: 'former', from });

  for (const path of [`shop/parked/${id}`, 'former']) {
    problemOf(await remove(path, { 'sec-fetch-site': 'cross-site' }), 400, 'bad-request');
  }
});

describe('a timeline', () => {
  test('says why this item is parked, and when one that waits comes again', async () => {
    const ids = [await failed('park', 'no currency'), await failed('park', 'no customer')];
    ids.push(save());
    await post('shop/settle', { retry: [{ receipt: (await pull('shop'))[0]?.receipt, afterSeconds: 60 }] });

    expect(await Promise.all(ids.map((id) => stateIn('shop', id)))).toMatchObject([
      { parkedBecause: 'no currency', isFailing: false, dueAt: null },
      { parkedBecause: 'no customer' },
      { parkedBecause: null, isFailing: true, dueAt: '2027-01-01T00:01:00.000Z' },
    ]);
  });

  test('does not give the reason of an older item if this one was sent again meanwhile', async () => {
    await failed('park', 'no currency');
    const id = await failed('park', 'no customer');
    const newestIn = deliveries.newestIn.bind(deliveries);
    using _ = vi.spyOn(deliveries, 'newestIn').mockImplementation(async (...asked) => {
      await post('shop/resend', { ids: [id] });
      return newestIn(...asked);
    });

    expect(await stateIn('shop', id)).toMatchObject({ state: 'parked', parkedBecause: null });
  });

  test('offers nothing for an item at a worker, and only to drop one that waits behind it', async () => {
    const ids = [1, 2].map((n) => deliveries.save(`{"customer":7,"n":${n}}`).id);
    await pull('ordered', { max: 2 });

    expect(await Promise.all(ids.map((id) => stateIn('ordered', id)))).toMatchObject([
      { state: 'leased', actions: [] },
      { state: 'waiting', actions: ['drop'] },
    ]);
  });

  test('does not offer to send an item again that was never wanted, or whose content has expired', async () => {
    const id = await failed('park');
    await pull('refunds');
    expect(await stateIn('refunds', id)).toMatchObject({ state: 'finished', outcome: 'filtered', actions: [] });

    deliveries.expireAll();

    expect(await stateIn('shop', id)).toMatchObject({ state: 'parked', actions: ['drop'] });
  });

  test('does not call an item filtered that is wanted and still unread', async () => {
    const id = save();
    await deliveries.create({ name: 'shop', from });

    expect(await stateIn('shop', id)).toMatchObject({ state: 'unread', outcome: null });
  });
});

test('what a worker says about a success with its next pull is kept', async () => {
  save();
  const [taken] = await pull('shop');
  const details = { durationMs: 12, status: 201, answer: 'booked as 17' };

  await pull('shop', { done: [{ receipt: taken?.receipt, ...details }] });
  await recorder.flush();

  expect(written).toMatchObject([{ note: { result: 'delivered', ...details } }]);
});

test('the history of an item has each answer at the subscription that got it', async () => {
  using _ = vi.spyOn(Date, 'now').mockReturnValue(deliveries.nowMs);
  const id = save();
  const names = ['shop', 'reports'];
  for (const name of names) {
    const [taken] = await pull(name);
    await post(`${name}/settle`, { park: [{ receipt: taken?.receipt, error: 'status 500', answer: `of ${name}` }] });
  }
  await recorder.flush();

  expect(await read(`items/${id}/deliveries`)).toMatchObject({
    deliveries: names.map((name) => ({ subscription: name, attempts: [{ attempt: 1, answer: `of ${name}` }] })),
  });
});

test('the pages of parked items have each one once, and no content that has expired', async () => {
  const ids = [await failed('park'), await failed('park'), await failed('park')];
  deliveries.gone.set(ids[2]!, 'expired');

  expect(await read('subscriptions/shop/parked?limit=2')).toMatchObject({
    parked: ids.slice(0, 2).map((id) => ({ id, item: { id }, attempts: 1, parkedAt: '2027-01-01T00:00:00.000Z' })),
    nextCursor: ids[1],
    next: ids[1],
  });
  for (const name of ['cursor', 'after'])
    expect(await read(`subscriptions/shop/parked?limit=2&${name}=${ids[1]}`)).toMatchObject({
      parked: [{ id: ids[2], item: null }],
      nextCursor: null,
    });
});

test('an action gets its response although its notes cannot be written', async () => {
  const id = await failed('retry');
  using _ = vi.spyOn(recorder, 'writeNotes').mockReturnValue(new Promise(() => {}));
  expect((await post('shop/park', { ids: [id] })).json()).toEqual({ results: [{ id, outcome: 'parked' }] });
});

test.each(['release', 'retry', 'park'])('what a worker says about an attempt is kept with %s', async (disposition) => {
  save();
  const [taken] = await pull('shop');
  const details = { error: 'status 429', durationMs: 12, status: 429, answer: 'slow down' };
  await post('shop/settle', { [disposition]: [{ receipt: taken?.receipt, ...details }] });
  await recorder.flush();
  expect(written).toMatchObject([{ note: details }]);
});

test('each parked item has its own answer', async () => {
  const parked = ['no stock', 'no money'].map((answer) => ({ id: save(), answer }));
  for (const { answer } of parked) {
    await post('shop/settle', { park: [{ receipt: (await pull('shop'))[0]?.receipt, error: 'status 500', answer }] });
  }
  await recorder.flush();
  using _ = vi
    .spyOn(history, 'lastFailures')
    .mockResolvedValue(written.flatMap(({ note }) => (note.kind === 'attempt' ? [note] : [])));
  expect(await read('subscriptions/shop/parked')).toMatchObject({ parked });
});

test('an action has the time before it began, so that it comes before the attempt that it causes', async () => {
  const id = await failed('park');
  using now = vi.spyOn(Date, 'now').mockReturnValue(1_000);
  using _ = vi.spyOn(deliveries, 'resend').mockImplementation(async () => {
    now.mockReturnValue(2_000);
    return 'resent';
  });
  await post('shop/resend', { ids: [id] });
  expect(written.filter(({ note }) => note.kind === 'action')).toMatchObject([
    { note: { subscription: 'shop', atMs: 1_000 } },
  ]);
});

async function paused(problem: string): Promise<string> {
  const id = await failed('retry');
  await deliveries.reportEndpoint('shop', problem, true);
  await deliveries.pause('shop', 3_600_000);
  return id;
}

describe('the pause after a 410', () => {
  test.each<[string, (id: string) => object]>([
    ['resend', (id) => ({ ids: [id] })],
    ['resend', () => ({ all: true })],
    ['resend', () => ({ group: '0'.repeat(16) })],
    ['parked/retry', () => ({ all: true })],
    ['seek', () => ({ to: 'beginning' })],
    ['resume', () => ({})],
  ])('ends with %s (%#)', async (action, bodyFor) => {
    expect((await post(`shop/${action}`, bodyFor(await paused(GONE)))).statusCode).toBe(200);
    expect(await read('subscriptions/shop')).toMatchObject({ pausedUntil: null });
  });

  test('is the only one that ends when an item is resent', async () => {
    const id = await paused('');
    await post('shop/resend', { ids: [id] });
    expect(await read('subscriptions/shop')).toMatchObject({ limit: 'pause' });
    await deliveries.reportEndpoint('shop', GONE, true);
    await post('shop/pause', {});
    await post('shop/resend', { ids: [id] });
    expect(await read('subscriptions/shop')).toMatchObject({ state: 'paused' });
  });
});
