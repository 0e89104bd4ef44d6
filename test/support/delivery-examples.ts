// One example for each transition and each limit of src/features/delivery/README.md. They run against Redis and the store in memory.
import { describe, expect, test } from 'vitest';
import { type ItemPosition, parseItemId } from '../../src/model/log-id.ts';
import type {
  AttemptResult,
  Deliveries,
  Delivery,
  Subscription,
  TakeOptions,
} from '../../src/features/delivery/deliveries.ts';
import { where } from '../../src/features/delivery/item-filter.ts';

export type ExampleStore = {
  readonly deliveries: Deliveries;
  /** Saves JSON contents in this order, and returns their ids. */
  readonly save: (contents: readonly object[], source?: string) => Promise<string[]>;
  readonly erase: (id: string) => Promise<unknown>;
  readonly expireAll: () => Promise<unknown>;
};
/** Opens an empty store. With `maxWaiting`, it has one partition. */
export type OpenExampleStore = (maxWaiting?: number) => Promise<ExampleStore>;

const LONG_MS = 600_000;
/** Its empty result means that nothing is due, also on a busy machine. */
export const THOROUGH = { waitMs: 0, searchMs: LONG_MS };
/** A lease that has ended when the next call comes. */
export const ENDED = { leaseMs: 0 };
export const DONE = { disposition: 'done' } as const;
export const LATER = { disposition: 'retry', afterMs: LONG_MS, reason: 'HTTP 500' } as const;
export const AT_ONCE = { ...LATER, afterMs: 0 };
export const PARK = { disposition: 'park', reason: 'no such order' } as const;
export const ORDERED = { orderKey: '/order' };
export const ofType = (...types: string[]) => ({ where: where.parse({ '/type': types }) });

export const idsOf = (taken: readonly Delivery[]): string[] => taken.map(({ item }) => item.id);
export const positionAt = (id: string | undefined): ItemPosition => parseItemId(id ?? '') as ItemPosition;
export const numbered = (count: number, more: object = {}) => Array.from({ length: count }, (_, n) => ({ n, ...more }));

/** A subscription from the beginning, and what tests do with it. */
export async function subscribe({ deliveries }: Pick<ExampleStore, 'deliveries'>, more: Partial<Subscription> = {}) {
  let subscription: Subscription = { name: 'example', from: 'beginning', ...more };
  const { name } = subscription;
  await deliveries.create(subscription);
  const history = async (id: string | undefined) =>
    (await deliveries.historyOf(positionAt(id))).find((one) => one.subscription === name);
  return {
    name,
    change: (changes: Partial<Subscription>) => void (subscription = { ...subscription, ...changes }),
    take: (options: Partial<TakeOptions> = {}) =>
      deliveries.take(subscription, {
        max: 100,
        leaseMs: LONG_MS,
        ...THOROUGH,
        current: () => subscription,
        ...options,
      }),
    settle: (taken: readonly (Delivery | undefined)[], result: AttemptResult) =>
      deliveries.settle(
        subscription,
        taken.map((delivery) => ({ attempt: delivery?.attempt ?? '', ...result })),
      ),
    resend: (id: string | undefined) => deliveries.resend(subscription, positionAt(id)),
    state: () => deliveries.state(name),
    history,
    outcomes: (ids: readonly (string | undefined)[]) =>
      Promise.all(ids.map(async (id) => (await history(id))?.outcome)),
  };
}

/** A store with these items, and a subscription to them. */
export const starterOf =
  (open: OpenExampleStore) =>
  async (contents: readonly object[], more: Partial<Subscription> = {}, maxWaiting?: number) => {
    const store = await open(maxWaiting);
    const subscription = await subscribe(store, more);
    return { ...store, ...subscription, ids: await store.save(contents) };
  };

export function transitionExamples(open: OpenExampleStore): void {
  const start = starterOf(open);
  const queue = (more: Partial<Subscription> = {}) => start(numbered(3, { order: 1 }), { ...ORDERED, ...more });

  async function withParked(more: Partial<Subscription> = {}) {
    const started = await start(numbered(1, { order: 1 }), more);
    const taken = await started.take();
    await started.settle(taken, PARK);
    return { ...started, taken };
  }

  describe('an unread item', () => {
    test('is leased to one worker', async () => {
      const { ids, take, state, history } = await start(numbered(3));
      expect(await history(ids[0])).toMatchObject({ state: 'unread', outcome: null });
      const first = { item: { id: ids[0] }, attemptNumber: 1, failingSinceMs: null, isRetry: false };
      expect(await take({ max: 1 })).toMatchObject([first]);
      expect(await state()).toMatchObject({ unread: 2, leased: 1, waiting: 0 });
      expect(await history(ids[0])).toMatchObject({ state: 'leased', dueMs: expect.any(Number) });
      expect(idsOf(await take())).toEqual(ids.slice(1));
      expect(await take()).toEqual([]);
    });

    test('is filtered out by source, space or content, and does not count as done', async () => {
      const { ids, save, take, state, outcomes } = await start([{ type: 'draft' }], {
        sources: ['anonymous', 'shop'],
        ...ofType('paid'),
      });
      ids.push(...(await save([{ type: 'paid', n: 1 }], 'other')), ...(await save([{ type: 'paid' }], 'acme/shop')));
      const wanted = await save([{ type: 'paid', n: 2 }], 'shop');
      expect(idsOf(await take())).toEqual(wanted);
      expect(await state()).toMatchObject({ unread: 0, filtered: 3, done: 0 });
      expect(await outcomes(ids)).toEqual(['filtered', 'filtered', 'filtered']);
    });

    test('is judged by the filter of the time when its turn comes', async () => {
      const types = ['paid', 'refunded', 'paid', 'paid', 'refunded'].map((type, n) => ({ type, n }));
      const { ids, take, settle, change, outcomes } = await start(types, ofType('paid'));
      await settle(await take({ max: 2 }), DONE);
      change(ofType('refunded'));
      await settle(await take(), DONE);
      expect(await outcomes(ids)).toEqual(['done', 'filtered', 'done', 'filtered', 'done']);
    });

    test('is judged by a filter that was changed while a pull waited', async () => {
      const { save, take, change } = await start([], ofType('paid'));
      const waiting = take({ waitMs: LONG_MS });
      await take();
      change(ofType('paid', 'refunded'));
      const ids = await save([{ type: 'refunded' }]);
      expect(idsOf(await waiting)).toEqual(ids);
    });

    test('is missed if its content expires', async () => {
      const { ids, save, expireAll, take, state, outcomes } = await start(numbered(2));
      await expireAll();
      expect(await outcomes(ids)).toEqual(['expired', 'expired']);
      expect(await state()).toMatchObject({ unread: 0, missed: 2 });
      const later = await save([{ n: 'later' }]);
      expect(idsOf(await take())).toEqual(later);
      expect(await state()).toMatchObject({ unread: 0, missed: 2, done: 0 });
      expect(await outcomes(ids)).toEqual(['expired', 'expired']);
    });

    test('is skipped by seek, or by a later start', async () => {
      const store = await start(numbered(2));
      const late = await subscribe(store, { name: 'late', from: 'now' });
      await store.deliveries.seek(store.name, 'now');
      for (const { take, state, outcomes } of [store, late]) {
        expect(await take()).toEqual([]);
        expect(await state()).toMatchObject({ unread: 0, done: 0 });
        expect(await outcomes(store.ids)).toEqual(['skipped', 'skipped']);
      }
    });

    test('does not come after it was erased', async () => {
      const { ids, erase, take, state } = await start(numbered(3));
      await take({ max: 1 });
      await erase(ids[1]!);
      expect(await state()).toMatchObject({ unread: 1 });
      expect(idsOf(await take())).toEqual([ids[2]]);
    });
  });

  describe('a leased item', () => {
    test('is done, however often that is reported', async () => {
      const { ids, take, settle, state, history } = await start(numbered(1));
      const taken = await take(ENDED);
      for (let n = 0; n < 2; n++) expect(await settle(taken, DONE)).toEqual(['settled']);
      expect(await take()).toEqual([]);
      expect(await state()).toMatchObject({ done: 1, waiting: 0, oldestUnfinishedMs: null });
      expect(await history(ids[0])).toMatchObject({ state: 'finished', outcome: 'done', attempts: [] });
    });

    test('stays with its worker after an extension', async () => {
      const { take, settle, state } = await start(numbered(1));
      expect(await settle(await take(ENDED), { disposition: 'extend', leaseMs: LONG_MS })).toEqual(['settled']);
      expect(await take()).toEqual([]);
      expect(await state()).toMatchObject({ leased: 1 });
    });

    test('comes again when its lease ends, and has failed since then', async () => {
      const { ids, take, settle, history } = await start(numbered(1));
      const [first] = await take(ENDED);
      const second = { attemptNumber: 2, isRetry: true, failingSinceMs: first!.leasedUntilMs, mayBeParked: true };
      expect(await take()).toMatchObject([second]);
      expect(await history(ids[0])).toMatchObject({ attempts: [{ attemptNumber: 1, outcome: 'no response' }] });
      expect(await settle([first], { disposition: 'extend', leaseMs: LONG_MS })).toEqual(['taken-over']);
      expect(await settle([first], LATER)).toEqual(['taken-over']);
    });

    test('has failed for want of a response from the end of its lease, also if nobody takes it again', async () => {
      const store = await open();
      const [id] = await store.save(numbered(1));
      const { name, take, state, history } = await subscribe(store);
      const atMs = (await take(ENDED))[0]!.leasedUntilMs;
      const failure = { atMs, reason: 'no response' };
      const expectFailure = async (): Promise<void> => {
        expect((await history(id))?.attempts).toEqual([{ atMs, attemptNumber: 1, outcome: 'no response' }]);
        expect(await store.deliveries.newestIn(name, 'failing', positionAt(id).partition, null, 9)).toMatchObject([
          { failure },
        ]);
      };
      await expectFailure();
      expect((await state())?.lastFailure).toBeNull();
      expect(await take()).toHaveLength(1);
      await expectFailure();
      expect((await state())?.lastFailure).toEqual({ ...failure, itemId: id });
    });

    test('is finished by a late worker, unless it has an order key', async () => {
      const { take, settle, state } = await start([{ order: 1 }, { n: 1 }], ORDERED);
      const late = await take(ENDED);
      expect(await take()).toHaveLength(2);
      expect(await settle(late, DONE)).toEqual(['taken-over', 'settled']);
      expect(await state()).toMatchObject({ done: 1, leased: 1, keyless: 1 });
    });

    test('waits after a failure', async () => {
      const { ids, take, settle, state, history } = await start(numbered(1));
      await settle(await take(), AT_ONCE);
      const second = await take();
      expect(second).toMatchObject([{ attemptNumber: 2, isRetry: true, failingSinceMs: expect.any(Number) }]);
      for (let n = 0; n < 2; n++) await settle(second, LATER);
      expect(await take()).toEqual([]);
      expect(await state()).toMatchObject({ waiting: 1, lastFailure: { itemId: ids[0], reason: 'HTTP 500' } });
      expect(await history(ids[0])).toMatchObject({
        state: 'waiting',
        attempts: [{ attemptNumber: 1 }, { attemptNumber: 2 }],
      });
    });

    test('is fresh again after a release, and a retry after one with a delay; neither counts', async () => {
      const { take, settle, state } = await start(numbered(3));
      const [untouched, seen, later] = await take();
      await settle([untouched], { disposition: 'release' });
      await settle([seen], { disposition: 'release', afterMs: 0 });
      await settle([later], { disposition: 'release', afterMs: LONG_MS });
      const uncounted = { attemptNumber: 1, failingSinceMs: null };
      expect(await take()).toMatchObject([
        { ...uncounted, isRetry: false },
        { ...uncounted, isRetry: true },
      ]);
      expect(await state()).toMatchObject({ waiting: 1, lastFailure: null });
    });

    test('is parked', async () => {
      const { ids, name, deliveries, take, settle, state, history } = await start(numbered(1));
      expect(await settle(await take(ENDED), PARK)).toEqual(['settled']);
      expect(await take()).toEqual([]);
      expect(await state()).toMatchObject({ parked: 1, waiting: 0, oldestUnfinishedMs: null });
      expect(await history(ids[0])).toMatchObject({ state: 'parked' });
      const parked = { item: { id: ids[0] }, attempts: 1, reason: PARK.reason };
      expect(await deliveries.parked(name, null, 10)).toMatchObject({ items: [parked], next: null });
    });

    test('keeps its key when it is erased, and leaves nothing behind after its report', async () => {
      const { ids, erase, take, settle, state } = await start(numbered(2, { order: 1 }), ORDERED);
      const taken = await take();
      await erase(ids[0]!);
      expect(await take()).toEqual([]);
      await settle(taken, LATER);
      expect(idsOf(await take())).toEqual([ids[1]]);
      expect(await state()).toMatchObject({ waiting: 0, done: 0, lastFailure: null });
    });
  });

  describe('an item that was taken', () => {
    test('comes again whatever the filter says now', async () => {
      const { ids, name, deliveries, take, settle, change, outcomes } = await start(
        numbered(3, { type: 'paid' }),
        ofType('paid'),
      );
      const [failed, parked] = await take(ENDED);
      await settle([failed], AT_ONCE);
      await settle([parked], PARK);
      change(ofType('refunded'));
      await deliveries.retryParked(name, 'all');
      const again = await take();
      expect(idsOf(again)).toEqual(ids);
      await settle(again, DONE);
      expect(await outcomes(ids)).toEqual(['done', 'done', 'done']);
    });

    test('is missed if its content expires', async () => {
      const { ids, expireAll, take, state, outcomes } = await start(numbered(1));
      await take(ENDED);
      await expireAll();
      expect(await take()).toEqual([]);
      expect(await state()).toMatchObject({ missed: 1, waiting: 0, leased: 0 });
      expect(await outcomes(ids)).toEqual(['expired']);
    });

    test('is unread again after seek, whatever became of it', async () => {
      const { ids, name, deliveries, take, settle, state, outcomes } = await start(numbered(5));
      const [earlier, done, failed, parked, dropped] = await take();
      await settle([done], DONE);
      await settle([failed], LATER);
      await settle([parked, dropped], PARK);
      await deliveries.dropParked(name, [positionAt(ids[4])]);
      await deliveries.seek(name, positionAt(ids[1]));
      expect(await state()).toMatchObject({ unread: 4, leased: 1, waiting: 0, parked: 0 });
      expect(await settle([earlier, failed], DONE)).toEqual(['settled', 'taken-over']);
      const again = await take();
      expect(again).toMatchObject(ids.slice(1).map((id) => ({ item: { id }, attemptNumber: 1 })));
      await settle(again, DONE);
      expect(await outcomes(ids)).toEqual(ids.map(() => 'done'));
    });
  });

  describe('a parked item', () => {
    test('is retried as if it were new', async () => {
      const { name, deliveries, take } = await withParked();
      expect(await deliveries.retryParked(name, 'all')).toBe(1);
      expect(await take()).toMatchObject([{ attemptNumber: 1, failingSinceMs: null, isRetry: true }]);
    });

    test('is dropped', async () => {
      const { ids, name, deliveries, state, outcomes } = await withParked();
      expect(await deliveries.dropParked(name, [positionAt(ids[0])])).toBe(1);
      expect(await state()).toMatchObject({ parked: 0, done: 0 });
      expect(await outcomes(ids)).toEqual(['dropped']);
    });

    test('is finished by a late worker', async () => {
      const { ids, taken, settle, state, outcomes } = await withParked(ORDERED);
      expect(await settle(taken, DONE)).toEqual(['settled']);
      expect(await state()).toMatchObject({ parked: 0, done: 1 });
      expect(await outcomes(ids)).toEqual(['done']);
    });

    test('is finished by a late worker after a retry without its key', async () => {
      const { name, deliveries, taken, settle, take } = await withParked({ ...ORDERED, whenParked: 'continue' });
      await deliveries.retryParked(name, 'all');
      expect(await settle(taken, DONE)).toEqual(['settled']);
      expect(await take()).toEqual([]);
    });

    test('leaves nothing behind when it is erased', async () => {
      const { ids, erase, state, history } = await withParked();
      await erase(ids[0]!);
      expect(await state()).toMatchObject({ parked: 0, lastFailure: null });
      expect(await history(ids[0])).toMatchObject({ state: 'finished', outcome: null, attempts: [] });
    });
  });

  describe('a queued item', () => {
    test('is ready when the one before it is done', async () => {
      const { ids, take, settle, state, history } = await queue();
      for (const id of ids) {
        const taken = await take();
        expect(taken).toMatchObject([{ item: { id }, attemptNumber: 1, isRetry: false }]);
        expect(await state()).toMatchObject({ unread: 0, leased: 1, waiting: 2 - ids.indexOf(id) });
        expect(await history(ids[2])).toMatchObject({ state: id === ids[2] ? 'leased' : 'waiting' });
        await settle(taken, DONE);
      }
    });

    test('is never overtaken in a backlog', async () => {
      const events = numbered(480).map(({ n }) => ({ order: Math.floor(n / 8), step: n % 8 }));
      const { ids, take, settle } = await start(events, ORDERED);
      for (let step = 0; step < 8; step++) {
        const taken = [...(await take()), ...(await take())];
        expect(idsOf(taken)).toEqual(ids.filter((_, n) => n % 8 === step));
        await settle(taken, DONE);
      }
    });

    test('waits for a parked one until that is dropped', async () => {
      const { ids, name, deliveries, take, settle } = await queue();
      await settle(await take(), PARK);
      expect(await take()).toEqual([]);
      await deliveries.dropParked(name, 'all');
      expect(idsOf(await take())).toEqual([ids[1]]);
    });

    test('continues after a parked one on request', async () => {
      const { ids, take, settle } = await queue({ whenParked: 'continue' });
      await settle(await take(), PARK);
      expect(idsOf(await take())).toEqual([ids[1]]);
    });

    test('is ready when the one before it is erased, and gone when it is erased itself', async () => {
      const { ids, erase, take, settle } = await queue();
      await settle(await take(), LATER);
      await erase(ids[1]!);
      expect(await take()).toEqual([]);
      await erase(ids[0]!);
      expect(idsOf(await take())).toEqual([ids[2]]);
    });

    test('is ready when the order key is removed', async () => {
      const { ids, take, change } = await queue();
      await take();
      change({ orderKey: undefined });
      expect(idsOf(await take())).toEqual(ids.slice(1));
    });

    test('is skipped by a step forward, and the item that a worker has tried stays', async () => {
      const { ids, name, deliveries, take, settle, state, outcomes } = await queue();
      await settle(await take(), AT_ONCE);
      await deliveries.seek(name, 'now');
      expect(await state()).toMatchObject({ waiting: 1 });
      await settle(await take(), DONE);
      expect(await take()).toEqual([]);
      expect(await outcomes(ids)).toEqual(['done', 'skipped', 'skipped']);
    });

    test('is skipped by a step forward when it is ready, unless a worker has had it', async () => {
      const orders = [1, 1, 2].map((order, n) => ({ order, n }));
      const { ids, name, deliveries, take, settle, outcomes } = await start(orders, ORDERED);
      const [first, other] = await take();
      await settle([first], DONE);
      await settle([other], { disposition: 'release' });
      await deliveries.seek(name, 'now');
      expect(idsOf(await take())).toEqual([ids[2]]);
      expect(await outcomes([ids[1]])).toEqual(['skipped']);
    });

    test('stays after a step back to a later item', async () => {
      const { ids, name, deliveries, take, settle } = await queue();
      const first = await take();
      await deliveries.seek(name, positionAt(ids[2]));
      await settle(first, DONE);
      for (const id of ids.slice(1)) {
        const taken = await take();
        expect(idsOf(taken)).toEqual([id]);
        await settle(taken, DONE);
      }
    });
  });
}
