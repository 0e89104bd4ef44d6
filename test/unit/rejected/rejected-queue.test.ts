// Rejected webhooks wait for their store within a limit, and each is written or counted.
import { expect, test, vi } from 'vitest';
import { RejectedQueue } from '../../../src/features/rejected/rejected-queue.ts';
import type { RejectedWrite } from '../../../src/features/rejected/rejected-store.ts';
import { ServiceFailure } from '../../../src/model/errors.ts';

const LARGE = Buffer.alloc(1_750_000);

function opened(quotaBytes = Infinity) {
  const store = {
    isAway: false,
    writes: [] as RejectedWrite[],
    async add(write: RejectedWrite) {
      if (store.isAway) throw new ServiceFailure('store-unavailable', 'away');
      store.writes.push(write);
      return new Map(write.webhooks.map(({ source }) => [source, quotaBytes]));
    },
  };
  const queue = new RejectedQueue(store, () => 2);
  return {
    store,
    queue,
    keep: (source: string, id: string, pack = () => LARGE) => queue.keep({ source, id, atMs: 1, bodyBytes: 9, pack }),
    ids: () => store.writes.flatMap(({ webhooks }) => webhooks.map(({ id }) => id)),
    counts: () => store.writes.flatMap(({ notKept }) => notKept),
  };
}

test('while the store is away, a flood is counted, and the webhook of another source waits for it', async () => {
  const { store, queue, keep, ids, counts } = opened();
  store.isAway = true;
  for (let n = 0; n < 20; n++) keep('flooded', `f${n}`);
  keep('shop', 'real');
  store.isAway = false;
  await expect.poll(ids).toEqual(['f0', 'f1', 'f2', 'f3', 'f4', 'f5', 'f6', 'real']);
  await queue.close();
  expect(counts()).toMatchObject([{ source: 'flooded', reason: 'overloaded', count: 13 }]);
});

test('what is counted during a write is written once', async () => {
  const { queue, counts } = opened();
  for (const atMs of [1, 2, 3]) queue.countNotKept('shop', 'password', atMs);
  await queue.close();
  expect(counts()).toMatchObject([
    { count: 1, firstMs: 1 },
    { count: 2, lastMs: 3 },
  ]);
});

test('a webhook is not compressed if its source has no room', async () => {
  using now = vi.spyOn(performance, 'now');
  now.mockReturnValue(0);
  const { queue, keep, counts } = opened(0);
  keep('shop', 'first');
  await queue.close();
  keep('shop', 'second', () => expect.unreachable());
  await queue.close();
  expect(counts()).toMatchObject([{ reason: 'no-room', count: 1 }]);
});

test('a shutdown does not wait for a store that is away', async () => {
  const { store, queue, keep, ids } = opened();
  store.isAway = true;
  keep('shop', 'lost');
  await queue.close();
  expect(ids()).toEqual([]);
});

test('the largest webhook leaves room for the next, and one that Redis would refuse is only counted', async () => {
  const { queue, keep, ids, counts } = opened();
  keep('code', 'both forms', () => Buffer.alloc(2 ** 24 + 1));
  keep('code', 'largest', () => Buffer.alloc(2 ** 23));
  keep('code', 'next');
  await queue.close();
  expect([ids(), counts()]).toMatchObject([['largest', 'next'], [{ reason: 'too-large', count: 1 }]]);
});
