// Calls of subscriptions at two masters, between which partitions can move, and how their replies add up.
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import type { LogReader } from '../../../../src/redis/data/log-reader.ts';
import type { Shard, Shards } from '../../../../src/redis/data/shards.ts';
import { RedisDeliveries } from '../../../../src/features/delivery/redis/deliveries.ts';
import { DeliveryScript } from '../../../../src/features/delivery/redis/delivery-script.ts';

type Call = { kind: string; master: number; partition: number; isFirst?: boolean; most: number };

const BILLING = { name: 'billing' };
const POSITION = { ms: 1_000, seq: 0, partition: 0 };
const DONE = [{ attempt: '0-1000-0.1.0.', disposition: 'done' }] as const;
const FAILED = ['!error', 'ERR other'];

/** At first, each master has the partition with its number. `reply` stands for the script. */
function deliveriesWith(reply: (call: Call) => unknown, deadlineMs = Infinity) {
  const smembers = vi.fn<() => Promise<string[]>>();
  const all = ['0', '1'].map((name) => ({ name, commands: { smembers } }) as unknown as Shard);
  const shardOf = vi.fn<Shards['shardOf']>((partition) => all[partition]!);
  const calls: Call[] = [];
  const run = vi.spyOn(DeliveryScript.prototype, 'run').mockImplementation(async ({ name }, texts) => {
    const some = texts.map((text) => ({ ...(JSON.parse(text) as Call), master: Number(name) }));
    calls.push(...some);
    return { kind: 'confirmed', nowMs: 1, replies: some.map(reply), news: [] };
  });
  const after = vi.fn<LogReader['after']>();
  const deliveries = new RedisDeliveries({
    shards: { keyspace: { prefix: '', partitions: 2, buckets: 8 }, all, shardOf } as unknown as Shards,
    observer: { acknowledged() {}, unconfirmed() {} },
    items: { find: async () => null },
    log: { after } as unknown as LogReader,
    deadlineMs,
  });
  onTestFinished(() => {
    deliveries.close();
    run.mockRestore();
  });
  return { deliveries, calls, all, shardOf, smembers, after };
}

describe('a report', () => {
  test.each([[[-1]], [['!error', 'TRYAGAIN the partition is being moved']]])(
    'follows its partition to another master after the reply %j',
    async (refusal) => {
      const { deliveries, all, shardOf } = deliveriesWith(({ master }) => (master === 0 ? refusal : [1]));
      shardOf.mockReturnValueOnce(all[0]!).mockReturnValue(all[1]!);
      expect(await deliveries.settle(BILLING, DONE)).toEqual(['settled']);
    },
  );

  test('waits while no master is known for its partition', async () => {
    const { deliveries, shardOf } = deliveriesWith(() => [1]);
    shardOf.mockImplementationOnce(() => {
      throw new Error('CLUSTERDOWN no master has this partition');
    });
    expect(await deliveries.settle(BILLING, DONE)).toEqual(['settled']);
  });

  test('fails if its partition is still on its way at the deadline', async () => {
    const replies = [[-1], [1]];
    const { deliveries } = deliveriesWith(() => replies.shift(), 0);
    await expect(deliveries.settle(BILLING, DONE)).rejects.toMatchObject({ code: 'store-unavailable' });
  });
});

test('a pause reaches each master', async () => {
  const { deliveries, calls } = deliveriesWith(() => 1);
  await deliveries.pause('billing', 1_000);
  expect(calls).toMatchObject([0, 1].map((master) => ({ kind: 'pause', master, ms: 1_000 })));
});

test('a removal is repeated until each partition has it', async () => {
  const replies = [[], [0], [1]];
  const { deliveries, calls } = deliveriesWith(() => replies.shift());
  await deliveries.remove('billing');
  expect(calls.map(({ master }) => master)).toEqual([0, 0, 1]);
});

test('a subscription that only some partitions have is known, and is created in the others', async () => {
  const having = new Set([1]);
  const { deliveries } = deliveriesWith(({ kind, partition }) => {
    if (kind === 'create') return [...having.add(0)];
    return having.has(partition) ? [kind === 'names' ? 'billing' : 'acme'] : [];
  });
  expect([...(await deliveries.spaces())]).toEqual([['billing', 'acme']]);
  expect(await deliveries.create({ ...BILLING, space: 'acme', from: 'now' })).toBe(true);
});

test('a subscription that could not be stored is an error', async () => {
  const { deliveries } = deliveriesWith(({ kind }) => (kind === 'create' ? FAILED : []));
  await expect(deliveries.create({ ...BILLING, from: 'now' })).rejects.toThrow('the delivery script failed');
});

test('a subscription is not created while one partition has it in another space', async () => {
  const { deliveries } = deliveriesWith(({ partition }) => [partition === 0 ? 'acme' : 'former']);
  expect(await deliveries.create({ ...BILLING, space: 'acme', from: 'now' })).toBe(false);
});

test('each of many reports has its own outcome, in the order of the reports', async () => {
  const { deliveries } = deliveriesWith((call) =>
    (call as Call & { settlements: { serial: number }[] }).settlements.map(({ serial }) => serial % 3),
  );
  const serials = Array.from({ length: 250 }, (_, n) => n);
  const reports = serials.map((n) => ({ attempt: `${n % 2}-1000-0.${n}.0.`, disposition: 'done' as const }));
  const outcomes = ['taken-over', 'settled', 'too-many-parked'];
  expect(await deliveries.settle(BILLING, reports)).toEqual(serials.map((n) => outcomes[n % 3]));
});

test('a seek goes on until all masters have swept', async () => {
  const sweeps = [1, 0, 0, 1, 1, 1];
  const { deliveries } = deliveriesWith(({ kind }) => (kind === 'sweep' ? sweeps.shift() : [0, 1]));
  await deliveries.seek('billing', 'now');
  expect(sweeps).toEqual([]);
});

test('items that fail again meanwhile are not made due a second time', async () => {
  const left = [150, 150, 150, 0];
  const { deliveries } = deliveriesWith(({ partition, most }) =>
    partition === 0 ? [Math.min(100, most), left.shift()] : [1, 0],
  );
  expect(await deliveries.resendWaiting('billing')).toBe(251);
});

test('the secret of receipts is read again after a failure', async () => {
  const replies = [FAILED, 'c0ffee'];
  const { deliveries } = deliveriesWith(() => replies.shift());
  await expect(deliveries.receiptSecret()).rejects.toThrow('the delivery script failed');
  expect(await deliveries.receiptSecret()).toEqual(Buffer.from('c0ffee', 'hex'));
});

test('an erased item is forgotten, also if the first look for subscriptions loses its connection', async () => {
  const { deliveries, calls, smembers } = deliveriesWith(({ kind }) => (kind === 'names' ? ['billing', 'audit'] : 1));
  smembers.mockRejectedValue(new Error('Connection is closed.'));
  await deliveries.forget(POSITION.partition, [{ id: '1-0', wasErased: true }]);
  expect(calls.filter(({ kind }) => kind === 'forget')).toMatchObject([BILLING, { name: 'audit' }]);
});

const COUNTS = { unread: 0, leased: 0, waiting: 0, parked: 0, missed: 0, done: 0, filtered: 0, keyless: 0 };
const PART = { ...COUNTS, formerDone: 0, pos: '0-0', isGuessed: false, nowMs: 5_000, rate: 0, paused: 0 };
const withParts = (...parts: object[]) =>
  deliveriesWith(({ master }) => [[master, JSON.stringify({ ...PART, partition: master, ...parts[master] })]]);

describe('the state', () => {
  test.each<[string, object, object, object]>([
    ['the latest failure', { lastFailure: { atMs: 1 } }, { lastFailure: { atMs: 2 } }, { lastFailure: { atMs: 2 } }],
    ['the oldest open item', { oldestOpenMs: 2 }, { oldestOpenMs: 1 }, { oldestUnfinishedMs: 1 }],
    [
      'no pause and no rate that are over',
      { paused: 5_000, rate: 5_000 },
      {},
      { pausedUntilMs: null, isAtRate: false },
    ],
    [
      'the pause and the rate of one partition',
      {},
      { paused: 5_001, rate: 5_001 },
      { pausedUntilMs: 5_001, isAtRate: true },
    ],
    ['no limit, and no count of 0.3.0, unless a partition has one', {}, {}, { blockedBy: null, hasLegacyDone: false }],
    ['the estimate of one partition', {}, { isGuessed: true }, { isUnreadGuessed: true }],
    ['the limit of one partition', {}, { limit: 'parked-items' }, { blockedBy: { limit: 'parked-items' } }],
    [
      'each item of the order queues once',
      { queues: { length: 10 }, leased: 1 },
      { waiting: 2, parked: 3 },
      { leased: 1, waiting: 6, parked: 3 },
    ],
  ])('has %s', async (_, first, second, expected) => {
    expect(await withParts(first, second).deliveries.state('billing')).toMatchObject(expected);
  });

  test('has the time of the next unread item, or that of the position if the item cannot be read', async () => {
    const { deliveries, after } = withParts({ unread: 1, pos: '1000-0' }, { pos: '500-0' });
    after.mockResolvedValue([{ partition: 0, entries: [['3000-0', []]], isEnd: true }]);
    expect(await deliveries.state('billing')).toMatchObject({ oldestUnfinishedMs: 3_000 });
    after.mockRejectedValue(new Error('the archive is away'));
    expect(await deliveries.state('billing')).toMatchObject({ oldestUnfinishedMs: 1_000 });
  });

  test('has no time if the first item of all cannot be read', async () => {
    const { deliveries, after } = withParts({ unread: 1 });
    after.mockRejectedValue(new Error('the archive is away'));
    expect(await deliveries.state('billing')).toMatchObject({ unread: 1, oldestUnfinishedMs: null });
  });
});
