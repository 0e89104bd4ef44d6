// A count that takes several requests has each item once.
import { expect, test, vi } from 'vitest';
import { countMatches } from '../../../../src/http/subscriptions/count-matches.ts';
import { itemAt } from '../../../../src/items/item.ts';
import type { ItemStore } from '../../../../src/items/ports.ts';
import { compareInPartition } from '../../../../src/search/event-log.ts';
import { readSubscriptions } from '../../../../src/subscriptions/subscription-file.ts';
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
  const consumer = readSubscriptions('{"subscriptions":{"shop":{}}}').get('shop')!;
  const counts: number[] = [];
  for (let sinceMs: number | null = 0; sinceMs !== null;) {
    const { matching, untilMs } = await countMatches(consumer, sinceMs, { list }, 1, () => true);
    counts.push(matching);
    sinceMs = untilMs;
  }
  expect(counts.length).toBeGreaterThan(1);
  expect(counts.reduce((sum, count) => sum + count)).toBe(POSITIONS.length);
});

test('the response says where a count that has taken too long continues', async () => {
  const consumers = readSubscriptions('{"subscriptions":{"shop":{}}}');
  await using service = await createTestApp({
    store: { ...new MemoryItems().store, list },
    subscriptions: { consumers: () => consumers, deliveries: new MemoryDeliveries(), pushMark: null },
  });
  useFakeTime();
  const counted: unknown = (await service.get('/v1/subscriptions/shop/matches?since=1970-01-01T00:00:01Z')).json();
  expect(counted).toEqual({ matching: 3, countedUntil: '1970-01-01T00:00:01.001Z' });
});
