// The parts of a list wait for their turns, but not for each other's replies.
import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { FairScheduler } from '../../../src/http/admission/overload/fair-scheduler.ts';
import { saveEach } from '../../../src/features/intake/save-each.ts';
import { sourceWith } from '../../support/sources.ts';
import { createTestApp } from '../../support/test-app.ts';

function begin(length: number, window: number, between?: () => Promise<void>) {
  const saves: PromiseWithResolvers<number>[] = [];
  const items = [...Array(length).keys()];
  const saved = saveEach(items, window, (_, index) => (saves[index] = Promise.withResolvers()).promise, between);
  return { items, saves, result: saved.catch((error: unknown) => error) };
}

test.each([
  [2_550, 1_000, [1_000, 2_000, 2_550]],
  [401, 250, [200, 400, 401]],
  [15, 7, [7, 14, 15]],
])('%i items with a window of %i need a round trip for each window', async (length, window, begun) => {
  const { items, saves, result } = begin(length, window);
  for (const count of begun) {
    await setImmediate();
    expect(saves).toHaveLength(count);
    for (let index = count - 1; index >= 0; index--) saves[index]?.resolve(index);
  }
  expect(await result).toEqual(items);
});

test('no part begins after a failure that came while it waited for its turn', async () => {
  const [turn, failure] = [Promise.withResolvers<void>(), new Error('full')];
  const { saves, result } = begin(500, 1_000, () => turn.promise);
  saves[7]?.reject(failure);
  await setImmediate();
  turn.resolve();
  expect([await result, saves.length]).toEqual([failure, 100]);
});

test('a list that cannot be held fills its window while Redis has not replied', async () => {
  const scheduler: FairScheduler = new FairScheduler({
    nowMs: () => 0,
    isStoreBehind: () => service.items.saves.length > 0,
  });
  const sources = new Map([['one', sourceWith({ verify: 'none', items: 'body:/*', timeout: '10m' })]]);
  await using service = await createTestApp({ sources, scheduler });
  const release = service.items.hold();
  const response = service.post(JSON.stringify([...Array(1_100).keys()]), {}, '/v1/sources/one');
  await expect.poll(() => service.items.saves.length).toBe(1_000);
  release();
  expect((await response).statusCode).toBe(201);
});
