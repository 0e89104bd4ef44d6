// A count that takes several requests has each item once.
import { expect, test, vi } from 'vitest';
import { countMatches } from '../../../../src/features/delivery/count-matches.ts';
import { itemAt } from '../../../../src/model/item.ts';
import type { ItemStore } from '../../../../src/model/ports.ts';
import { compareInPartition } from '../../../../src/features/search/event-log.ts';
import { readSubscriptions } from '../../../../src/features/delivery/subscription-file.ts';
import { useFakeTime } from '../../../support/fake-time.ts';
import { MemoryDeliveries } from '../../../support/memory-deliveries.ts';
import { createTestApp, MemoryItems } from '../../../support/test-app.ts';

const CONTENT = { content: { kind: 'string', text: 'order' }, details: {} } as const;
/** Three in each millisecond. */
const POSITIONS = Array.from({ length: 12 }, (_, n) => ({ ms: 1_000 + Math.floor(n / 3), seq: n % 3, partition: 0 }));

/** Each page has two items, and takes longer than a request may. */
const list: ItemStore['list'] = async (from) => {
  vi.advanceTimersByTime(6_000);
  const [after] = typeof from === 'string' ? [] : from.positions;
  const rest = POSITIONS.filter((position) => !after || compareInPartition(position, after) > 0);
  const items = rest.slice(0, 2).map((position) => itemAt(position, CONTENT, 'shop'));
  return { items, next: rest.length > 2 ? { order: 'asc', positions: [rest[1]!] } : null };
};

test('the counts add up, also if a request ends within a millisecond', async () => {
  useFakeTime();
  const subscription = readSubscriptions('{"subscriptions":{"shop":{}}}').get('shop')!;
  const counts: number[] = [];
  for (let sinceMs: number | null = 0; sinceMs !== null;) {
    const { matching, untilMs } = await countMatches(subscription, sinceMs, { list }, 1, () => true);
    counts.push(matching);
    sinceMs = untilMs;
  }
  expect(counts.length).toBeGreaterThan(1);
  expect(counts.reduce((sum, count) => sum + count)).toBe(POSITIONS.length);
});

test('the response says where a count that has taken too long continues', async () => {
  const configs = readSubscriptions('{"subscriptions":{"shop":{}}}');
  await using service = await createTestApp({
    store: { ...new MemoryItems().store, list },
    subscriptions: { subscriptionConfigs: () => configs, deliveries: new MemoryDeliveries(), pushMark: null },
  });
  useFakeTime();
  const counted: unknown = (await service.get('/v1/subscriptions/shop/matches?since=1970-01-01T00:00:01Z')).json();
  expect(counted).toEqual({ matching: 3, countedUntil: '1970-01-01T00:00:01.001Z' });
});

async function withFinishedItems() {
  const configs = readSubscriptions('{"subscriptions":{"shop":{"from":"beginning"}}}');
  const deliveries = new MemoryDeliveries();
  deliveries.add(...POSITIONS.map((position) => itemAt(position, CONTENT, 'shop')));
  const shop = configs.get('shop')!;
  const take = () => deliveries.take(shop, { max: 100, leaseMs: 1_000, waitMs: 0 });
  await deliveries.settle(
    shop,
    (await take()).map(({ attempt }) => ({ attempt, disposition: 'done' })),
  );
  const service = await createTestApp({
    store: { ...new MemoryItems().store, list },
    subscriptions: { subscriptionConfigs: () => configs, deliveries, pushMark: null },
  });
  useFakeTime();
  const seek = async (body: object) =>
    (await service.post(JSON.stringify(body), {}, '/v1/subscriptions/shop/seek')).json<Record<string, unknown>>();
  return { service, deliveries, take, seek };
}
const timeAt = (ms: number): string => new Date(ms).toISOString();

test('a span that takes several requests is replayed whole, and nothing before or after it', async () => {
  const { service, deliveries, take, seek } = await withFinishedItems();
  await using _ = service;
  const counts: unknown[] = [];
  for (let to: unknown = timeAt(1_001); to !== null;) {
    const { replayed, replayedUntil } = await seek({ to, until: timeAt(1_003) });
    counts.push(replayed);
    to = replayedUntil;
  }
  expect(counts).toEqual([3, 3]);
  expect((await take()).map(({ item }) => item)).toEqual(deliveries.items.slice(3, 9));
  const counted = await service.get(`/v1/subscriptions/shop/matches?since=${timeAt(1_002)}&until=${timeAt(1_003)}`);
  expect(counted.json()).toEqual({ matching: 3, countedUntil: null });
});

test('a span is rejected if it ends before it begins, and while too many items wait', async () => {
  const { service, deliveries, take, seek } = await withFinishedItems();
  await using _ = service;
  for (const to of ['now', timeAt(1_003)])
    expect(await seek({ to, until: timeAt(1_003) })).toMatchObject({ errors: [{ pointer: '/until' }] });
  const state = (await deliveries.state('shop'))!;
  vi.spyOn(deliveries, 'state').mockResolvedValue({ ...state, waiting: 1_000_000 });
  expect(await seek({ to: 'beginning', until: timeAt(1_003) })).toMatchObject({ code: 'overloaded' });
  expect(await take()).toEqual([]);
});

test('a seek skips unread items that the subscription wants only if their loss is accepted', async () => {
  const subscriptions = { shop: { from: 'beginning' }, other: { from: 'beginning', sources: ['other'] } };
  const configs = readSubscriptions(JSON.stringify({ subscriptions }));
  const deliveries = new MemoryDeliveries();
  deliveries.add(...POSITIONS.map((position) => itemAt(position, CONTENT, 'shop')));
  for (const subscription of configs.values()) await deliveries.create(subscription);
  await using service = await createTestApp({
    store: { ...new MemoryItems().store, list },
    subscriptions: { subscriptionConfigs: () => configs, deliveries, pushMark: null },
  });
  useFakeTime();
  const seek = async (name: string, body: object) =>
    (await service.post(JSON.stringify(body), {}, `/v1/subscriptions/${name}/seek`)).json<object>();
  const to = timeAt(9_000);

  expect(await seek('shop', { to })).toMatchObject({ status: 409, code: 'subscription-in-use' });
  expect(await seek('shop', { to: timeAt(POSITIONS[0]!.ms) })).toMatchObject({ unread: POSITIONS.length });
  expect(await seek('other', { to: timeAt(1_001) })).toMatchObject({ name: 'other' });
  expect(await seek('shop', { to, acceptLoss: true })).toMatchObject({ unread: 0 });
});
