// The versions of an object in subscriptions, with real Redis.
import { randomUUID } from 'node:crypto';
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { Delivery, Subscription } from '../../../src/features/delivery/deliveries.ts';
import { warningsOf } from '../../../src/features/delivery/filter-warnings.ts';
import { where } from '../../../src/features/delivery/item-filter.ts';
import { outdatedRule } from '../../../src/features/delivery/outdated-rule.ts';
import { decide } from '../../../src/features/delivery/selection.ts';
import { readSubscriptions } from '../../../src/features/delivery/subscription-file.ts';
import type { Endpoint } from '../../../src/features/push-request/read-endpoints.ts';
import { AT_ONCE, DONE, LATER, PARK, positionAt, subscribe } from '../../support/delivery-examples.ts';
import { historyService } from '../../support/history-service.ts';
import { endpointsIn, PUSH_KEY, SECRET, startEndpoint, startWorker } from '../../support/push.ts';
import { openRedisStore } from '../../support/redis-deliveries.ts';
import { versionsAt } from '../../support/versions.ts';

const namesOf = (taken: readonly Delivery[]): string[] =>
  taken.map(({ item: { details } }) => `${details.versionOf}${details.versionNumber}`).toSorted();

async function start(more: Partial<Subscription> = {}, maxWaiting?: number) {
  const store = await openRedisStore();
  const deliveries = maxWaiting === undefined ? store.deliveries : await store.instance({ maxWaiting });
  const subscription = await subscribe({ deliveries }, more);
  /** A version for each letter. */
  async function save(objects: string, fields: object = {}, source?: string): Promise<string[]> {
    const ids = [];
    for (const object of objects) ids.push(await store.saveVersion(object, { ...fields, n: randomUUID() }, source));
    return ids;
  }
  /** Confirms all that comes, and names the versions of each pull. */
  async function drain(): Promise<string[]> {
    const taken = await subscription.take();
    await subscription.settle(taken, DONE);
    return taken.length === 0 ? [] : [namesOf(taken).join(' '), ...(await drain())];
  }
  return { ...subscription, store, deliveries, save, drain };
}

describe('without an order key', () => {
  test('each object has one version out at a time, and no other item waits', async () => {
    const { store, save, take, settle, state, drain } = await start();
    await store.save([{ plain: 1 }]);
    await settle(await take(), DONE);
    await save('aabcdeab');
    await save('a', {}, 'other');
    await store.save([{ plain: 2 }]);
    const first = await take();
    expect(namesOf(first)).toEqual(['a1', 'a1', 'b1', 'c1', 'd1', 'e1', 'undefinedundefined']);
    await settle(first, AT_ONCE);
    expect(await drain()).toEqual([namesOf(first).join(' '), 'a2 b2', 'a3']);
    expect(await state()).toMatchObject({ done: 11, waiting: 0 });
  });

  test('later versions wait for a parked one', async () => {
    const { save, take, settle, state, drain, deliveries, name } = await start();
    await save('abcdabcd');
    await settle(await take(), PARK);
    expect(await take()).toEqual([]);
    expect(await state()).toMatchObject({ parked: 4, waiting: 4, behindOrderKey: 4 });
    await deliveries.retryParked(name, 'all');
    expect(await drain()).toEqual(['a1 b1 c1 d1', 'a2 b2 c2 d2']);
  });

  test('a resend, a replay and a seek keep the order', async () => {
    const { save, drain, resend, deliveries, name, store, take } = await start();
    const ids = await save('abcabc');
    const inOrder = ['a1 b1 c1', 'a2 b2 c2'];
    expect(await drain()).toEqual(inOrder);
    for (const id of ids.toReversed()) await resend(id);
    expect(await drain()).toEqual(inOrder);
    const subscription = { name, from: 'beginning' } as const;
    const items = await Promise.all(ids.map((id) => store.items.find(positionAt(id))));
    await deliveries.replay(
      subscription,
      items.map((item) => ({ position: positionAt(item!.id), ...decide(subscription, item as Delivery['item'])! })),
    );
    expect(namesOf(await take())).toEqual(['a1', 'b1', 'c1']);
    await deliveries.seek(name, 'beginning');
    expect(await drain()).toEqual(inOrder);
    await save('abcabc');
    await take();
    await deliveries.seek(name, 'now');
    expect(await deliveries.state(name)).toMatchObject({ leased: 3, waiting: 0 });
  });

  test('a full queue stops its partition, names its first item, and then goes on', async () => {
    const { save, take, settle, state, drain, resend } = await start({}, 3);
    const [first] = await save('bbbbbb');
    await settle(await take({ max: 1 }), LATER);
    expect(await take()).toEqual([]);
    await save('b');
    expect(await take()).toEqual([]);
    const blocked = await state();
    expect(blocked).toMatchObject({ blockedBy: { limit: 'order-queue', heldBy: first } });
    expect(blocked?.unread).toBeGreaterThan(0);
    await resend(first);
    expect(await drain()).toEqual(['b1', 'b2', 'b3', 'b4', 'b5', 'b6', 'b7']);
  });
});

test('whatever workers report, each object is confirmed in order', async () => {
  const saves = fc.array(fc.tuple(fc.constantFrom('a', 'b', 'c', 'd', 'e'), fc.option(fc.nat(2))), {
    minLength: 8,
    maxLength: 16,
  });
  const reports = fc.array(fc.constantFrom(DONE, AT_ONCE, PARK), { maxLength: 20 });
  const rules = fc.constantFrom({}, { orderKey: '/group' }, { orderKey: 'versionOf' }, { orderKey: 'source' });
  const { save, deliveries } = await start();
  await fc.assert(
    fc.asyncProperty(saves, reports, rules, async (versions, results, rule) => {
      const { take, settle, name } = await subscribe({ deliveries }, { ...rule, name: randomUUID(), from: 'now' });
      for (const [object, group] of versions) await save(object, { group });
      const last = new Map<unknown, number>();
      for (let left = versions.length, step = 0; left > 0;) {
        const taken = await take();
        expect(taken.length || (await deliveries.retryParked(name, 'all'))).toBeGreaterThan(0);
        expect(new Set(taken.map(({ item }) => item.details.versionOf)).size).toBe(taken.length);
        for (const one of taken) {
          const [{ versionOf, versionNumber = 0 }, result = DONE] = [one.item.details, results[step++]];
          expect(versionNumber).toBeGreaterThan(last.get(versionOf) ?? 0);
          await settle([one], result);
          if (result !== DONE) continue;
          last.set(versionOf, versionNumber);
          left--;
        }
      }
    }),
    { numRuns: 12 },
  );
});

describe('a rule', () => {
  const outdated = outdatedRule.parse({ version: 'versionNumber' });

  test('lets versions pass a parked one, which is marked when it comes again', async () => {
    const { save, take, settle, drain, deliveries, name } = await start({
      orderKey: 'versionOf',
      whenParked: 'continue',
      outdated,
    });
    await save('abab');
    await settle(await take(), PARK);
    expect(await drain()).toEqual(['a2 b2']);
    await deliveries.retryParked(name, 'all');
    expect((await take()).map(({ freshness }) => freshness)).toEqual(['outdated', 'outdated']);
  });

  test('takes no version for outdated whose object was erased and has begun again', async () => {
    const { save, take, drain, store } = await start({ orderKey: 'versionOf', outdated });
    const ids = await save('aa');
    await drain();
    for (const id of ids) await store.erase(id);
    await save('a');
    expect(await take()).toMatchObject([{ freshness: 'newest', item: { details: { versionNumber: 1 } } }]);
  });

  test('that would let a parked version overwrite a newer one is refused', () => {
    const subscriptions = { shop: { orderKey: 'versionOf', whenParked: 'continue' } };
    expect(() => readSubscriptions(JSON.stringify({ subscriptions }))).toThrow('would overwrite a newer one');
  });

  test('can filter by object and number', async () => {
    const { save, drain } = await start({ where: where.parse({ versionOf: 'a', versionNumber: { gt: 1 } }) });
    await save('ababa');
    expect(await drain()).toEqual(['a2', 'a3']);
  });

  test('gets a warning if its order key changes within an object', async () => {
    const { save, take } = await start();
    await save('a', { group: 1, same: 1 });
    await save('b', { group: 2, same: 1 });
    const items = (await take()).map(({ item }) => ({ ...item, details: { versionOf: 'a' } }));
    expect(warningsOf({ where: [], orderKey: '/same' }, [], items)).toEqual([]);
    expect(warningsOf({ where: [], orderKey: '/group' }, [], items)).toEqual([expect.stringContaining('overtake')]);
  });
});

test('a push names the object and the number, and retries a version before the next one', async () => {
  let requests = 0;
  using to = await startEndpoint((response) => response.writeHead(requests++ === 0 ? 422 : 200).end());
  const files = { 'a.secret': SECRET };
  const body = { sku: '{versionOf}', n: '{versionNumber}' };
  const subscriptions = {
    shop: { retryAfter: ['1s'], push: { url: to.url, secretFile: 'a.secret', allow: ['127.0.0.1'], body } },
  };
  const { url } = await historyService({ sources: {}, subscriptions, files, settings: () => ({ PUSH_KEY }) });
  const sku = 'Größe "M"\r\nx-forged: 1';
  await versionsAt(url).batch([10, 12].map((content) => ({ versionOf: sku, content })));
  await using _ = startWorker(url, 'shop', endpointsIn(subscriptions, files).get('shop') as Endpoint);
  await expect.poll(() => to.received).toHaveLength(3);
  const told = to.received.map(({ headers, body: sent }) => [
    decodeURIComponent(String(headers['item-integration-version-of'])),
    headers['item-integration-version-number'],
    JSON.parse(String(sent)),
  ]);
  expect(told).toEqual([1, 1, 2].map((n) => [sku, String(n), { sku, n }]));
});
