// An offer has the next entries of all logs without a gap, and says what was known when they were read.
import { beforeEach, expect, test } from 'vitest';
import type { LogReader } from '../../../../src/redis/data/log-reader.ts';
import type { Shard } from '../../../../src/redis/data/shards.ts';
import { LogCache } from '../../../../src/features/delivery/redis/log-cache.ts';
import { readCandidates } from '../../../../src/features/delivery/redis/candidates.ts';
import { event } from '../../../../stack/events.ts';
import { entryFieldsOf } from '../../../support/entry-fields.ts';
import { useFakeTime } from '../../../support/fake-time.ts';

beforeEach(() => useFakeTime());
const FIELDS = entryFieldsOf({ content: { kind: 'json', text: event(1, 'small').body }, details: {} }, 'shop', 'token');
const turn = { take: async () => true };
const upTo = (last: number): number[] => Array.from({ length: last }, (_, n) => n + 1);
const at = (partition: number, ms: number) => ({ partition, id: `${ms}-0` });

/** Each log is a list of the times of its entries. A read that waits continues after `endWait`. */
function cacheOf(...logs: number[][]) {
  const waited = Promise.withResolvers<void>();
  const after: LogReader['after'] = async (_redis, positions, count, blockMs) => {
    if (blockMs !== undefined) await waited.promise;
    return positions.map(({ partition, id }) => {
      const next = logs[partition]!.filter((ms) => ms > Number.parseInt(id, 10)).slice(0, count);
      return { partition, entries: next.map((ms) => [`${ms}-0`, FIELDS] as const), isEnd: next.length < count };
    });
  };
  const redis = { stream: { remotePort: 1 } };
  const cache = new LogCache({ deliveries: { redis }, waits: redis } as Shard, { after } as LogReader);
  const state = { id: '0-0', expired: '0-0', replay: 0, isBlocked: false };
  const observe = (deleted: number) =>
    cache.observe(logs.map(({ length }, partition) => ({ ...state, partition, saved: length, deleted })));
  observe(0);
  const positions = logs.map((_, partition) => at(partition, 0));
  const offer = (more: Partial<Parameters<typeof readCandidates>[1]> = {}) =>
    readCandidates(cache, {
      positions,
      decide: () => ({ key: '' }),
      needed: 1,
      isOrdered: false,
      isAlone: false,
      turn,
      ...more,
    });
  return { logs, cache, observe, offer, endWait: waited.resolve };
}

test('with an order key, a cached entry does not overtake one that was saved after the last read of its log', async () => {
  const { logs, cache, offer, endWait } = cacheOf([1], []);
  const waiting = cache.readWaiting([at(1, 0)], 8, 200);
  await cache.read([at(0, 0)], 8);
  logs[0]!.push(2);
  logs[1]!.push(3);
  endWait();
  await waiting;
  expect((await offer({ isOrdered: true, needed: 3 })).steps).toMatchObject([at(0, 1), at(0, 2), at(1, 3)]);
});

test.each([true, false])(
  'a log that needs several reads is not overtaken (with an order key: %s)',
  async (isOrdered) => {
    const { offer } = cacheOf(upTo(20), [21]);
    const { steps } = await offer({ isOrdered, decide: ({ position }) => (position.ms < 20 ? null : { key: '' }) });
    expect(steps).toMatchObject([{ ...at(0, 19), from: '0-0', unwanted: 19 }, at(0, 20), at(1, 21)]);
  },
);

test('an erasure between two reads is not taken as known, because the first one may have its item', async () => {
  const { observe, offer } = cacheOf(upTo(10));
  const decide = (): null => {
    observe(1);
    return null;
  };
  expect((await offer({ decide })).logs).toMatchObject([{ last: '10-0', deleted: 0 }]);
});

test('the count of saved items is given only for a log that is offered to its end', async () => {
  const { cache, offer } = cacheOf([1], [2, 3]);
  await cache.read([at(0, 0), at(1, 0)], 8);
  expect((await offer({ needed: 2, isAlone: true })).logs).toMatchObject([
    { last: '1-0', saved: 1 },
    { last: '2-0', saved: undefined },
  ]);
});

test('the count of saved items is not given for a log whose page ends before the log does', async () => {
  const { cache, offer } = cacheOf(upTo(3));
  await cache.read([at(0, 0)], 2);
  expect((await offer({ needed: 2, isAlone: true })).logs).toMatchObject([{ last: '2-0', saved: undefined }]);
});

test('an offer merges the logs by id, and has the unwanted entries at their ends', async () => {
  const { offer } = cacheOf([2, 3, 5], [1, 4]);
  const { logs, steps } = await offer({ needed: 9, decide: ({ position }) => (position.ms < 4 ? { key: '' } : null) });
  expect(steps).toMatchObject([
    at(1, 1),
    at(0, 2),
    at(0, 3),
    { ...at(1, 4), unwanted: 1 },
    { ...at(0, 5), unwanted: 1 },
  ]);
  expect(logs).toMatchObject([
    { from: '0-0', last: '5-0' },
    { from: '0-0', last: '4-0' },
  ]);
});

test('an offer ends when it has enough items with different order keys', async () => {
  const { offer } = cacheOf(upTo(50));
  const { entries } = await offer({ isOrdered: true, isAlone: true, needed: 3, decide: ({ id }) => ({ key: id }) });
  expect(entries.size).toBe(3);
});

test('an offer looks past items of the same order key, until enough can be handed out together', async () => {
  const { offer } = cacheOf(upTo(50));
  const { entries } = await offer({
    isOrdered: true,
    needed: 2,
    decide: ({ position }) => ({ key: position.ms < 50 ? 'a' : 'b' }),
  });
  expect(entries.size).toBe(50);
});

test.each([
  ['unwanted', null, 2_000],
  ['wanted', { key: 'a' }, 500],
])('an offer ends in a long run of %s items, and says that more follow', async (_, wanted, last) => {
  const offer = await cacheOf(upTo(2_100)).offer({ needed: 2, decide: () => wanted });
  expect(offer).toMatchObject({ isComplete: false, logs: [{ last: `${last}-0`, saved: undefined }] });
});

test('an offer of large items ends after a few, however many are needed', async () => {
  const large = entryFieldsOf(
    { content: { kind: 'string', text: 'x'.repeat(1_048_576) }, details: {} },
    'shop',
    'token',
  );
  const after: LogReader['after'] = async (_redis, [position]) => [
    { partition: 0, entries: [[`${Number.parseInt(position!.id, 10) + 1}-0`, large]], isEnd: false },
  ];
  const cache = new LogCache({ deliveries: { redis: {} } } as Shard, { after } as LogReader);
  const request = { positions: [at(0, 0)], decide: () => ({ key: '' }), needed: 100, isOrdered: false, isAlone: true };
  expect((await readCandidates(cache, { ...request, turn })).entries.size).toBeLessThan(8);
});
