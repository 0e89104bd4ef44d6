// Tests the checks before the store reads or writes, and the jobs that it starts and stops. Needs no Redis.
import { beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { DataLoss } from '../../../src/redis/data/data-loss.ts';
import { StoredData } from '../../../src/redis/data/stored-data.ts';
import { RedisDeliveries } from '../../../src/features/delivery/redis/deliveries.ts';
import { ContentExpiry } from '../../../src/features/erasure/redis/content-expiry.ts';
import { RedisNotes } from '../../../src/features/history/redis/notes.ts';
import { ArchiveWatch } from '../../../src/features/archive/redis/archive-watch.ts';
import { RedisItemFeed } from '../../../src/features/items/redis/read/item-feed.ts';
import { RedisAnswerCounter } from '../../../src/features/items/redis/save/answer-counter.ts';
import { KeyReservations } from '../../../src/features/items/redis/save/key-reservations.ts';
import { RedisSaveStore } from '../../../src/features/items/redis/save/save-store.ts';
import { openStore, type StoreSettings } from '../../../src/app/store.ts';
import * as masters from '../../../src/app/topology/open-masters.ts';
import { useFakeTime } from '../../support/fake-time.ts';
import { recordingObservers } from '../../support/open-store.ts';

const LAYOUT = { partitions: 2, buckets: 1 };
const pass = (ms: number) => vi.advanceTimersByTimeAsync(ms);

beforeEach(() => {
  useFakeTime();
  onTestFinished(() => void vi.restoreAllMocks());
});

function shardOf(): never {
  throw new Error('CLUSTERDOWN unknown master');
}

type Given = Partial<StoreSettings> & { isCluster?: boolean; responding?: boolean[] };

/** `responding` says of each master whether it does. */
function open({ isCluster = false, responding = [], ...settings }: Given = {}) {
  const checks = { obstacles: [] as { kind: string }[] | null, hasLayout: vi.fn<(error: Error | null) => void>() };
  const close = vi.fn<() => Promise<void>>();
  const all = responding.map((does) => ({
    commands: { ping: () => (does ? Promise.resolve('PONG') : Promise.reject(new Error('Command timed out'))) },
  }));
  const check = vi.spyOn(StoredData.prototype, 'check');
  vi.spyOn(masters, 'openMasters').mockImplementation(({ keyspace }) => {
    check.mockImplementation(async () => ((keyspace.layout = LAYOUT), null));
    return { shards: { keyspace, isCluster, all, shardOf }, checks, close } as never;
  });
  const expire = vi.spyOn(ContentExpiry.prototype, 'expireSome').mockResolvedValue(false);
  const tidy = vi.spyOn(RedisNotes.prototype, 'tidy').mockResolvedValue();
  const seen: string[] = [];
  const store = openStore(
    {
      access: { target: { kind: 'cluster', nodes: [] } },
      keyspace: { prefix: '', ...LAYOUT },
      acks: 'all',
      ackTimeoutMs: 1_000,
      deadlineMs: 1_000,
      ...settings,
    },
    recordingObservers(seen),
  );
  onTestFinished(() => store.close(0));
  return { store, checks, check, close, expire, tidy, seen };
}

describe('the data', () => {
  test.each([
    ['before the first check of the setup', null],
    ['while Redis evicts keys', [{ kind: 'write' }, { kind: 'eviction' }]],
  ])('is not touched %s', async (_name, obstacles) => {
    const { store, checks, check } = open();
    checks.obstacles = obstacles;
    await expect(store.checkDataVersion()).rejects.toThrow('the setup has obstacles');
    expect(check).not.toHaveBeenCalled();
  });

  test('is tried again after a rejected write, which the setup reports until then', async () => {
    const { store, checks, check } = open();
    const full = new Error('OOM command not allowed');
    check.mockRejectedValueOnce(full);
    await expect(store.checkDataVersion()).rejects.toBe(full);
    checks.obstacles = [{ kind: 'write' }];
    expect(await store.checkDataVersion()).toBeNull();
    expect(checks.hasLayout.mock.calls).toEqual([[full], [null]]);
  });

  test('of another version is neither saved to nor expired', async () => {
    const { store, checks, check, expire } = open({ contentRetentionMs: 1_000 });
    check.mockResolvedValueOnce('the data has format 8');
    expect(await store.checkDataVersion()).toBe('the data has format 8');
    expect([checks.hasLayout.mock.calls, expire.mock.calls]).toEqual([[], []]);
  });

  test('is checked again and again', async () => {
    const { store, check } = open();
    await store.checkDataVersion();
    check.mockResolvedValueOnce('the data was replaced');
    expect(await store.checkDataVersion()).toBe('the data was replaced');
  });
});

test.each([
  [undefined, 0, 1],
  [60_000, 1, 3],
])(
  'with a retention of %s ms, contents expire %i times at once, and notes %i times in 10 s',
  async (ms, first, times) => {
    const { store, expire, tidy } = open({ contentRetentionMs: ms });
    for (let n = 0; n < 2; n++) await store.checkDataVersion();
    expect(expire).toHaveBeenCalledTimes(first);
    await pass(10_000);
    expect(tidy).toHaveBeenCalledTimes(times);
  },
);

test('contents that cannot be removed are reported', async () => {
  const { store, expire, seen } = open({ contentRetentionMs: 1_000 });
  expire.mockRejectedValue(new Error('NOPERM'));
  await store.checkDataVersion();
  await pass(0);
  expect(seen).toEqual(['expiry failed: NOPERM']);
});

test('a closed store does nothing more, and gives its connections the time for their replies', async () => {
  const { store, close, expire, tidy } = open({ contentRetentionMs: 1_000 });
  const parts = [RedisItemFeed, RedisDeliveries, RedisAnswerCounter, ArchiveWatch].map(({ prototype }) =>
    vi.spyOn(prototype, 'close'),
  );
  await store.checkDataVersion();
  await pass(0);
  await store.close(700);
  await pass(60_000);
  for (const done of [expire, tidy, ...parts]) expect(done).toHaveBeenCalledOnce();
  expect(close.mock.calls).toEqual([[700]]);
});

test('a store is closed only when its connections are', async () => {
  const { store, close } = open();
  close.mockReturnValueOnce(new Promise((resolve) => setTimeout(resolve, 700)));
  const closed = vi.fn<() => void>();
  void store.close(700).then(closed);
  await pass(699);
  expect(closed).not.toHaveBeenCalled();
  await pass(1);
  expect(closed).toHaveBeenCalled();
});

test('a list of events waits for a master until the deadline', async () => {
  const { store } = open({ deadlineMs: 5_000 });
  await store.checkDataVersion();
  await pass(60_000);
  const errors: unknown[] = [];
  for (const read of [store.eventLog.ends(), store.eventLog.expiredUntilMs()])
    read.catch((error) => errors.push(error));
  await pass(4_999);
  expect(errors).toEqual([]);
  await pass(101);
  expect(errors).toMatchObject([{ code: 'store-unavailable' }, { code: 'store-unavailable' }]);
});

test('only in a cluster are idempotency keys reserved before the save', async () => {
  vi.spyOn(KeyReservations.prototype, 'reserve').mockResolvedValue(true);
  expect(open().store.reserveKey).toBeNull();
  expect(await open({ isCluster: true }).store.reserveKey?.({} as never)).toBe(true);
});

test.each([
  [[false, true], true],
  [[false, false], false],
  [[], false],
])('if the masters respond %j, the store does: %s', async (responding, expected) => {
  expect(await open({ responding }).store.ping()).toBe(expected);
});

test.each([
  ['one master', false, 1],
  ['a cluster, whose masters have no common clock', true, 0],
])('whether saved items are compared with the clock of %s', async (_name, isCluster, times) => {
  vi.spyOn(RedisSaveStore.prototype, 'commit').mockResolvedValue([]);
  const acknowledged = vi.spyOn(DataLoss.prototype, 'acknowledged');
  await open({ isCluster }).store.saves.commit([]);
  expect(acknowledged).toHaveBeenCalledTimes(times);
});
