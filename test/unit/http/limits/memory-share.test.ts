// Which bodies and responses count for the memory that slow clients hold.
import { expect, test, vi } from 'vitest';
import { MemoryShare } from '../../../../src/http/server/memory-share.ts';
import { useFakeTime } from '../../../support/fake-time.ts';
import { sharedTestApp } from '../../../support/test-app.ts';

// Without subscriptions, which have a timer of their own.
const service = await sharedTestApp({ maxContentBytes: 100_000, subscriptions: null });

async function bytesHeldBy(request: () => Promise<unknown>): Promise<number[]> {
  using hold = vi.spyOn(MemoryShare.prototype, 'hold');
  await request();
  return hold.mock.calls.map(([bytes]) => bytes);
}

test.each([
  ['/v1/items', 'application/json', 8_192, []],
  ['/v1/items', 'application/json', 8_193, [8_193]],
  ['/v1/items/batch', 'application/json', 8_193, [8_193]],
  ['/v1/items/batch', 'application/x-ndjson', 8_193, []],
])('a body for %s as %s with %i bytes holds %j', async (url, type, length, held) => {
  const body = '{"content":1}'.padEnd(length);
  expect(await bytesHeldBy(() => service.post(body, { 'content-type': type }, url))).toEqual(held);
});

test.each([
  [65_536, []],
  [65_537, [65_537]],
])('a binary response with %i bytes holds %j', async (length, held) => {
  const { id } = (await service.save('x'.repeat(length))).json<{ id: string }>();
  expect(await bytesHeldBy(() => service.get(`/v1/items/${id}/original`))).toEqual(held);
});

test('a large response that was read leaves no timer, which would keep it in memory', async () => {
  useFakeTime();
  await service.save('x'.repeat(70_000));
  await vi.advanceTimersByTimeAsync(0);
  expect(vi.getTimerCount()).toBe(0);
});
