// Examples of resending, fairness and limits, for Redis and the store in memory. See delivery-examples.ts.
import { describe, expect, test } from 'vitest';
import {
  AT_ONCE,
  DONE,
  ENDED,
  idsOf,
  LATER,
  numbered,
  ofType,
  type OpenExampleStore,
  ORDERED,
  PARK,
  positionAt,
  starterOf,
} from './delivery-examples.ts';

export function ruleExamples(open: OpenExampleStore): void {
  const start = starterOf(open);

  async function failingAndFresh() {
    const started = await start(numbered(12));
    await started.settle(await started.take({ max: 6 }), AT_ONCE);
    return started;
  }

  test('a problem that requests have shown outlasts other reports, until requests show something else', async () => {
    const { name, deliveries, state } = await start([]);
    const after = async (problem: string, isNews?: boolean) => {
      await deliveries.reportEndpoint(name, problem, isNews);
      return (await state())?.endpoint?.problem;
    };
    expect([await after('down', true), await after('', false)]).toEqual(['down', 'down']);
    expect([await after('no secret'), await after('', false)]).toEqual(['no secret', 'down']);
    expect([await after('', true), await after('down', false)]).toEqual(['', '']);
  });

  test('timeouts count while their items wait or are parked', async () => {
    const { ids, name, deliveries, take, settle, state } = await start(numbered(4));
    const [waiting, parked, proxied, other] = await take();
    await settle([waiting], { ...AT_ONCE, reason: 'no answer within 15 s' });
    await settle([parked], { ...PARK, reason: 'no answer within 15 s; not signed for its sender' });
    await settle([proxied], { ...LATER, reason: 'status 504' });
    await settle([other], { ...LATER, reason: 'no connection within 15 s' });
    expect((await state())?.timeouts).toEqual({ own: 2, ofProxy: 1 });
    expect((await state())?.timedOutSeconds).toBe(15);
    await settle(await take(), DONE);
    await deliveries.dropParked(name, [positionAt(ids[1])]);
    expect((await state())?.timeouts).toEqual({ own: 0, ofProxy: 1 });
  });

  describe('resend', () => {
    test('makes an item due that waits, is parked, done or dropped', async () => {
      const { ids, name, deliveries, take, settle, resend, outcomes } = await start(
        numbered(4).map(({ n }) => ({ order: n })),
        ORDERED,
      );
      const [waiting, parked, done, dropped] = await take();
      await settle([waiting], LATER);
      await settle([parked, dropped], PARK);
      await settle([done], DONE);
      await deliveries.dropParked(name, [positionAt(ids[3])]);
      for (const id of [...ids, ...ids]) expect(await resend(id)).toBe('resent');
      expect(await outcomes(ids)).toEqual([null, null, null, null]);
      const again = await take();
      expect(again.map(({ item, attemptNumber }) => [item.id, attemptNumber])).toEqual(
        ids.map((id, n) => [id, n === 0 ? 2 : 1]),
      );
      await settle(again, DONE);
      expect(await outcomes(ids)).toEqual(['done', 'done', 'done', 'done']);
      expect(await take()).toEqual([]);
    });

    test('says why it does not', async () => {
      const contents = [{ type: 'draft' }, ...numbered(3, { type: 'paid', order: 1 })];
      const { ids, save, erase, take, resend } = await start(contents, { ...ORDERED, ...ofType('paid') });
      ids.push(...(await save([{ type: 'paid' }], 'acme/shop')));
      await take();
      await erase(ids[3]!);
      ids.push(...(await save([{ type: 'paid' }])));
      const outcomes = ['not-wanted', 'leased', 'queued', 'not-found', 'not-found', 'unread'];
      expect(await Promise.all(ids.map(resend))).toEqual(outcomes);
      expect(idsOf(await take())).toEqual(ids.slice(-1));
    });

    test('delivers an item that a former filter left out', async () => {
      const { ids, take, settle, change, resend, outcomes } = await start([{ type: 'refunded' }], ofType('paid'));
      await take();
      change(ofType('refunded'));
      expect(await outcomes(ids)).toEqual(['filtered']);
      expect(await resend(ids[0])).toBe('resent');
      await settle(await take(), DONE);
      expect(await outcomes(ids)).toEqual(['done']);
    });

    test('makes all due that wait, and ends a pause', async () => {
      const { ids, name, deliveries, take, settle } = await start(numbered(4));
      const [parked, , ...failed] = await take();
      await settle([parked], PARK);
      await settle(failed, LATER);
      await deliveries.pause(name, LATER.afterMs);
      expect(await deliveries.resendWaiting(name)).toBe(2);
      expect(idsOf(await take())).toEqual(ids.slice(2));
    });
  });

  describe('an operator', () => {
    test('resends an item whose lease has ended as a failed one, and a ready one as it is', async () => {
      const { ids, take, settle, resend, history } = await start(numbered(2));
      const [, untouched] = await take(ENDED);
      await settle([untouched], { disposition: 'release' });
      for (const id of ids) expect(await resend(id)).toBe('resent');
      expect(await history(ids[0])).toMatchObject({ attempts: [{ outcome: 'no response' }] });
      expect(await take()).toMatchObject([{ isRetry: true }, { isRetry: false }]);
    });

    test('resends only unfinished items of a group', async () => {
      const { ids, name, deliveries, take, settle } = await start(numbered(4));
      const [waiting, parked, done] = await take();
      await settle([waiting], LATER);
      await settle([parked], PARK);
      await settle([done], DONE);
      expect(await deliveries.resendUnfinished(name, ids.map(positionAt))).toEqual(ids.slice(0, 2).map(positionAt));
      expect(idsOf(await take())).toEqual(ids.slice(0, 2));
    });

    test('parks waiting items with the attempts that they have had', async () => {
      const { ids, name, deliveries, take, settle } = await start(numbered(3, { order: 1 }), ORDERED, 2);
      const park = (id: string | undefined) => deliveries.park({ name, whenParked: 'continue' }, positionAt(id));
      await settle(await take(), LATER);
      expect([await park(ids[0]), await park(ids[1])]).toEqual(['parked', 'parked']);
      expect((await deliveries.parked(name, null, 10)).items).toMatchObject([{ attempts: 1 }, { attempts: 0 }]);
    });

    test('parks an item whose lease has ended, and that attempt stays in its history', async () => {
      const { ids, name, deliveries, take, settle, history } = await start(numbered(2), {}, 10);
      const [, failed] = await take(ENDED);
      await settle([failed], LATER);
      for (const id of ids) await deliveries.park({ name }, positionAt(id));
      expect(await history(ids[0])).toMatchObject({ state: 'parked', attempts: [{ outcome: 'no response' }] });
      expect(await history(ids[1])).toMatchObject({ state: 'parked', attempts: [{ outcome: LATER.reason }] });
    });

    test('drops an item that was done and sent again', async () => {
      const { ids, name, deliveries, take, settle, resend, outcomes } = await start(numbered(1));
      await settle(await take(), DONE);
      await resend(ids[0]);
      await deliveries.drop(name, positionAt(ids[0]));
      expect([await outcomes(ids), await take()]).toEqual([['dropped'], []]);
    });

    test('skips items after some that are done, and erases one without changing what is unread', async () => {
      const { ids, name, deliveries, erase, take, settle, state, outcomes } = await start(numbered(4));
      await settle(await take({ max: 2 }), DONE);
      await erase(ids[0]!);
      expect(await state()).toMatchObject({ unread: 2 });
      await deliveries.seek(name, 'now');
      expect(await outcomes(ids.slice(1))).toEqual(['done', 'skipped', 'skipped']);
    });

    test('parks an item, and the next one with its key waits for it', async () => {
      const { ids, name, deliveries, take, settle } = await start(numbered(2, { order: 1 }), ORDERED);
      await settle(await take(), LATER);
      await deliveries.park({ name }, positionAt(ids[0]));
      expect(await take()).toEqual([]);
    });

    test('cannot park beyond the limit', async () => {
      const { ids, name, deliveries, take, settle } = await start(numbered(2), {}, 1);
      const [parked, failed] = await take();
      await settle([parked], PARK);
      await settle([failed], LATER);
      expect(await deliveries.park({ name }, positionAt(ids[1]))).toBe('too-many-parked');
    });

    test('can repeat a drop, and drops no item that is done or leased', async () => {
      const { ids, name, deliveries, take, settle } = await start(numbered(4));
      const [failed, done] = await take({ max: 3 });
      await settle([failed], LATER);
      await settle([done], DONE);
      const outcomes = [];
      for (const id of [ids[0], ...ids]) outcomes.push(await deliveries.drop(name, positionAt(id)));
      expect(outcomes).toEqual(['dropped', 'dropped', 'finished', 'leased', 'dropped']);
    });

    test('drops unread items, and can take that back', async () => {
      const { ids, name, deliveries, take, resend, outcomes, state } = await start(numbered(40));
      for (const id of ids.slice(0, -1)) expect(await deliveries.drop(name, positionAt(id))).toBe('dropped');
      expect(await resend(ids[38])).toBe('resent');
      expect(await outcomes(ids.slice(37))).toEqual(['dropped', null, null]);
      expect(idsOf([...(await take({ max: 1 })), ...(await take())])).toEqual(ids.slice(38));
      expect(new Set(await outcomes(ids.slice(0, 38)))).toEqual(new Set(['dropped']));
      expect(await state()).toMatchObject({ unread: 0, filtered: 0 });
    });

    test('drops an unread item, which stays dropped when a seek skips it, until it is resent', async () => {
      const { ids, name, deliveries, take, settle, resend, outcomes } = await start(numbered(3));
      await deliveries.drop(name, positionAt(ids[1]));
      await deliveries.seek(name, 'now');
      expect(await take()).toEqual([]);
      expect(await outcomes(ids)).toEqual(['skipped', 'dropped', 'skipped']);
      expect(await deliveries.drop(name, positionAt(ids[1]))).toBe('dropped');
      await resend(ids[1]);
      await settle(await take(), DONE);
      expect(await outcomes(ids)).toEqual(['skipped', 'done', 'skipped']);
    });

    test('drops an unread item, which stays dropped and is not missed when its content expires', async () => {
      const { ids, name, deliveries, take, erase, expireAll, outcomes, state } = await start(numbered(4));
      for (const id of [ids[1], ids[3]]) await deliveries.drop(name, positionAt(id));
      await erase(ids[3]!);
      await expireAll();
      expect(await state()).toMatchObject({ missed: 2 });
      expect(await take()).toEqual([]);
      expect(await outcomes(ids.slice(0, 3))).toEqual(['expired', 'dropped', 'expired']);
      expect(await state()).toMatchObject({ missed: 2, unread: 0 });
    });

    test.each(['waiting', 'leased', 'parked'])(
      'resends items in their order, before a later one that is %s',
      async (state) => {
        const { ids, name, deliveries, take, settle } = await start(numbered(4, { order: 1 }), ORDERED);
        await settle(await take(), DONE);
        for (const id of [ids[2], ids[1]]) await deliveries.drop(name, positionAt(id));
        const last = await take();
        if (state !== 'leased') await settle(last, state === 'parked' ? PARK : LATER);
        for (const id of ids.slice(0, 3))
          await deliveries.resend({ name, from: 'beginning', ...ORDERED }, positionAt(id), { keepOrder: true });
        if (state === 'leased') await settle(last, { ...LATER, afterMs: 0 });
        await deliveries.retryParked(name, 'all');
        for (const id of ids) {
          const taken = await take();
          expect(taken).toMatchObject([{ item: { id }, attemptNumber: id === ids[3] && state !== 'parked' ? 2 : 1 }]);
          await settle(taken, DONE);
        }
      },
    );

    test.each([PARK, null])(
      'resends a single item at once, whatever a later one of its key does',
      async (settlement) => {
        const { ids, take, settle, resend } = await start(numbered(2, { order: 1 }), ORDERED);
        await settle(await take(), DONE);
        const later = await take();
        if (settlement !== null) await settle(later, settlement);
        await resend(ids[0]);
        expect(idsOf(await take())).toEqual([ids[0]]);
      },
    );

    test('removes a subscription, and nothing that comes late brings it back', async () => {
      const { ids, name, deliveries, take, settle, state } = await start(numbered(1));
      const taken = await take();
      await deliveries.remove(name);
      expect(await settle(taken, LATER)).toEqual(['settled']);
      await deliveries.seek(name, 'beginning');
      await deliveries.resendUnfinished(name, ids.map(positionAt));
      await deliveries.park({ name }, positionAt(ids[0]));
      await deliveries.drop(name, positionAt(ids[0]));
      expect([await state(), await deliveries.spaces()]).toEqual([null, new Map()]);
    });
  });

  describe('a late report', () => {
    test('neither extends nor releases an item that has failed', async () => {
      const { take, settle, resend, ids } = await start(numbered(1));
      const taken = await take();
      await settle(taken, LATER);
      expect(await settle(taken, { disposition: 'extend', leaseMs: 0 })).toEqual(['taken-over']);
      await settle(taken, { disposition: 'release' });
      expect(await take()).toEqual([]);
      await resend(ids[0]);
      expect(await take()).toMatchObject([{ attemptNumber: 2 }]);
    });

    test('does not end the next attempt at an item that was given back', async () => {
      const { take, settle } = await start(numbered(1));
      const first = await take();
      await settle(first, { disposition: 'release' });
      await take();
      expect(await settle(first, PARK)).toEqual(['taken-over']);
    });

    test('does not finish an item that was replayed before the last seek', async () => {
      const { ids, name, deliveries, take, settle, state } = await start(numbered(2));
      const [late] = await take();
      await deliveries.seek(name, 'beginning');
      await take();
      await deliveries.seek(name, positionAt(ids[1]));
      expect(await settle([late], DONE)).toEqual(['taken-over']);
      expect(await state()).toMatchObject({ leased: 1, done: 0 });
    });

    test('extends the lease of an erased item, whose key stays taken', async () => {
      const { ids, erase, take, settle } = await start(numbered(2, { order: 1 }), ORDERED);
      const taken = await take();
      await erase(ids[0]!);
      await settle(taken, { disposition: 'extend', leaseMs: LATER.afterMs });
      expect(await take()).toEqual([]);
    });
  });

  describe('items that fail', () => {
    test('take turns with fresh ones, in one pull and from pull to pull', async () => {
      const { take } = await failingAndFresh();
      expect((await take({ max: 4 })).map(({ isRetry }) => isRetry)).toEqual([true, true, false, false]);
      for (const isRetry of [true, false, true, false]) expect(await take({ max: 1 })).toMatchObject([{ isRetry }]);
    });

    test('keep each attempt, and a success is no failure', async () => {
      const { ids, name, deliveries, take, settle, state, history } = await start(numbered(1));
      await settle(await take(), PARK);
      await deliveries.retryParked(name, 'all');
      await settle(await take(), DONE);
      expect(await history(ids[0])).toMatchObject({ attempts: [{ outcome: PARK.reason }, { outcome: 'done' }] });
      expect(await state()).toMatchObject({ lastFailure: { reason: PARK.reason } });
    });

    test('stay retries when a worker gives them back', async () => {
      const { take, settle } = await start(numbered(2));
      const [failed, putOff] = await take();
      await settle([failed], AT_ONCE);
      await settle([putOff], { disposition: 'release', afterMs: 0 });
      await settle(await take(), { disposition: 'release' });
      expect(await take()).toMatchObject([{ isRetry: true }, { isRetry: true }]);
    });

    test('come together again after a worker has reported a failure, and may then be parked', async () => {
      const { take, settle } = await start(numbered(2));
      await take(ENDED);
      await settle(await take(), AT_ONCE);
      expect(await take(ENDED)).toMatchObject([{ mayBeParked: true }, { mayBeParked: true }]);
      expect(await take()).toHaveLength(2);
    });

    test('have no company on trial, and those that wait for theirs lose no attempt', async () => {
      const { ids, save, take, history } = await start(numbered(2));
      await take(ENDED);
      await take(ENDED);
      const fresh = await save(numbered(2, { isFresh: true }));
      await take({ max: 1, maxRetries: 0 });
      expect(await take()).toMatchObject([{ isRetry: true }]);
      expect(idsOf([...(await take()), ...(await take())])).toEqual(fresh.slice(1));
      for (const id of ids) expect((await history(id))?.attempts).toHaveLength(2);
    });

    test('have a limit of their own in a pull, which fresh ones do not use up', async () => {
      const { take } = await failingAndFresh();
      const taken = await take({ maxRetries: 3 });
      expect([taken.length, taken.filter(({ isRetry }) => isRetry).length]).toEqual([9, 3]);
    });

    test('are left out on request', async () => {
      const { ids, take } = await failingAndFresh();
      expect(idsOf(await take({ maxRetries: 0 }))).toEqual(ids.slice(6));
      expect(await take({ maxRetries: 2 })).toHaveLength(2);
    });

    test('are not to blame for a silence that they shared, and then come alone and one at a time', async () => {
      const { save, take, settle } = await start(numbered(2));
      await take(ENDED);
      expect(await take(ENDED)).toMatchObject([{ mayBeParked: false }, { mayBeParked: false }]);
      const fresh = await save([{ n: 'fresh' }]);
      expect(idsOf(await take({ maxRetries: 0 }))).toEqual(fresh);
      const first = await take();
      expect(first).toMatchObject([{ attemptNumber: 3, mayBeParked: false }]);
      expect(await take()).toEqual([]);
      await settle(first, DONE);
    });

    test('are not to blame for a shared silence after their leases were extended', async () => {
      const { take, settle } = await start(numbered(2));
      await settle(await take(), { disposition: 'extend', leaseMs: 0 });
      expect(await take()).toMatchObject([{ mayBeParked: false }, { mayBeParked: false }]);
    });

    test('are on trial only in a pull that has no other item', async () => {
      const { save, take } = await start(numbered(1));
      await take(ENDED);
      await take(ENDED);
      await save(numbered(2, { fresh: true }));
      const pulls = [await take(), await take()];
      expect(pulls.map((taken) => taken.map(({ isRetry }) => isRetry)).toSorted((a, b) => a.length - b.length)).toEqual(
        [[true], [false, false]],
      );
    });

    test('may be parked after a silence of their own', async () => {
      const { take } = await start(numbered(2));
      for (let n = 0; n < 2; n++) await take(ENDED);
      const [alone] = await take(ENDED);
      const next = [...(await take(ENDED)), ...(await take(ENDED)), ...(await take(ENDED))];
      expect(next).toContainEqual(expect.objectContaining({ attemptNumber: 4, mayBeParked: true }));
      expect(alone).toMatchObject({ attemptNumber: 3 });
    });
  });

  describe('a limit', () => {
    test('of leases holds for all workers, and a waiting one gets a free slot', async () => {
      const { take, settle } = await start(numbered(10));
      const limits = { leased: 3 };
      const taken = await take({ limits });
      expect(taken).toHaveLength(3);
      expect(await take({ limits })).toEqual([]);
      const waiting = take({ limits, waitMs: LATER.afterMs });
      await settle(taken.slice(0, 1), DONE);
      expect(await waiting).toHaveLength(1);
    });

    test('of a pull holds when several come at once', async () => {
      const { take } = await start(numbered(20));
      const pulls = await Promise.all([1, 2, 3, 4].map((max) => take({ max })));
      expect(pulls.map(({ length }) => length)).toEqual([1, 2, 3, 4]);
    });

    test('of leases also holds beside a generous rate', async () => {
      const { take } = await start(numbered(10));
      expect(await take({ limits: { leased: 3, perSecond: 1_000 } })).toHaveLength(3);
    });

    test('of time pauses all workers, and a shorter one does not end it', async () => {
      const { name, deliveries, take, state } = await start(numbered(1));
      await deliveries.pause(name, LATER.afterMs);
      await deliveries.pause(name, 0);
      expect(await take()).toEqual([]);
      expect(await state()).toMatchObject({ pausedUntilMs: expect.any(Number), unread: 1 });
    });

    test('of time ends with a resume', async () => {
      const { ids, name, deliveries, take } = await start(numbered(1));
      await deliveries.pause(name, LATER.afterMs);
      await deliveries.resume(name);
      expect(idsOf(await take())).toEqual(ids);
    });

    test('of a person ends by itself if it has an end, which a second request replaces', async () => {
      const { ids, name, deliveries, take, state } = await start(numbered(1));
      const subscription = { name, from: 'now' } as const;
      await deliveries.halt(subscription, 'ada');
      await deliveries.halt(subscription, 'bob', { forMs: LATER.afterMs });
      await deliveries.resendWaiting(name);
      expect(await take()).toEqual([]);
      expect(await state()).toMatchObject({ halt: { by: 'ada', untilMs: expect.any(Number) }, pausedUntilMs: null });
      await deliveries.halt(subscription, 'bob');
      expect((await state())?.halt).not.toHaveProperty('untilMs');
      await deliveries.halt(subscription, 'bob', { forMs: 0 });
      expect(await state()).toMatchObject({ halt: null, pausedUntilMs: null });
      expect(idsOf(await take())).toEqual(ids);
    });

    test('of a worker outlasts a shorter one of a person', async () => {
      const { name, deliveries, take } = await start(numbered(1));
      await deliveries.pause(name, LATER.afterMs);
      await deliveries.halt({ name, from: 'now' }, 'ada', { forMs: 0 });
      expect(await take()).toEqual([]);
    });

    test('of a person holds new and due items until it is resumed, whatever else is done', async () => {
      const { ids, name, deliveries, take, settle, state } = await start(numbered(3));
      const [failed, running] = await take({ max: 2 });
      await settle([failed], LATER);
      await deliveries.halt({ name, from: 'now' }, 'ada');
      await deliveries.halt({ name, from: 'now' }, 'bob');
      expect(await settle([running], DONE)).toEqual(['settled']);
      await deliveries.resendWaiting(name);
      expect(await take()).toEqual([]);
      const halt = { atMs: expect.any(Number), by: 'ada' };
      expect(await state()).toMatchObject({ halt, pausedUntilMs: null, unread: 1, waiting: 1, done: 1 });
      await deliveries.resume(name);
      expect(new Set(idsOf(await take()))).toEqual(new Set([ids[0], ids[2]]));
      expect(await state()).toMatchObject({ halt: null, pausedUntilMs: null });
    });

    test('of waiting items holds new ones back until fewer wait', async () => {
      const { ids, take, settle, state } = await start(numbered(3), {}, 2);
      const failed = await take({ max: 2 });
      await settle(failed, LATER);
      expect(await take()).toEqual([]);
      expect(await state()).toMatchObject({ blockedBy: { limit: 'waiting-items' }, unread: 1 });
      await settle(failed.slice(0, 1), DONE);
      expect(idsOf(await take())).toEqual([ids[2]]);
    });

    test('of parked items keeps a further one for a retry', async () => {
      const { ids, name, deliveries, take, settle, state } = await start(numbered(4), {}, 2);
      expect(await settle(await take({ max: 3 }), PARK)).toEqual(['settled', 'settled', 'too-many-parked']);
      expect(await take()).toEqual([]);
      expect(await state()).toMatchObject({ blockedBy: { limit: 'parked-items' }, parked: 2, waiting: 1, unread: 1 });
      await deliveries.dropParked(name, 'all');
      await deliveries.resendWaiting(name);
      expect(idsOf([...(await take()), ...(await take())])).toEqual(ids.slice(2));
    });

    test('of the order queues names the item that holds them up', async () => {
      const { ids, take, settle, state } = await start([...numbered(3, { order: 1 }), { order: 2 }], ORDERED, 3);
      const first = await take();
      expect(idsOf(first)).toEqual([ids[0]]);
      expect(await state()).toMatchObject({ blockedBy: { limit: 'order-queue', heldBy: ids[0] }, unread: 1 });
      await settle(first, DONE);
      expect(idsOf(await take())).toEqual([ids[1], ids[3]]);
    });
  });
}
