// From the settings to what confirms a write, and the connections to a master. No socket is opened.
import { Redis } from 'ioredis';
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import type { AckAttempt } from '../../../../src/redis/confirm/acknowledgement.ts';
import { UNOBSERVED } from '../../../../src/redis/connection/connect.ts';
import type { StoreTarget } from '../../../../src/redis/connection/connection-options.ts';
import { StoredKeyspace } from '../../../../src/redis/data/keys.ts';
import { UrlConnections } from '../../../../src/redis/masters/url-connections.ts';
import type { UrlView } from '../../../../src/redis/masters/url-watch.ts';
import { ackRuleOf, openMasters, type TopologySettings } from '../../../../src/app/topology/open-masters.ts';
import { useFakeTime } from '../../../support/fake-time.ts';

const BY_URL: StoreTarget = { kind: 'standalone', url: 'redis://127.0.0.1:7000' };
const BY_SENTINELS: StoreTarget = {
  kind: 'sentinel',
  sentinels: [{ host: '127.0.0.1', port: 7_001 }],
  masterName: 'items',
};

beforeEach(() => {
  useFakeTime();
  vi.spyOn(Redis.prototype, 'connect').mockRejectedValue(new Error('Connection is closed.'));
  onTestFinished(() => void vi.restoreAllMocks());
});

function open(target: StoreTarget, settings: Partial<TopologySettings> = {}) {
  const topology = openMasters(
    { access: { target }, keyspace: new StoredKeyspace(''), acks: 'all', ackTimeoutMs: 700, ...settings },
    { ...UNOBSERVED, masterChanged() {} },
  );
  onTestFinished(async () => {
    await topology.close(0);
    // Checks that have begun end while they cannot connect.
    await vi.advanceTimersByTimeAsync(10_000);
  });
  return { topology, shard: topology.shards.shardOf(0) };
}

/** Both watch a master with two replicas. */
const SENTINEL_WATCH = {
  fresh: () => ({ master: '127.0.0.1:7000', required: new Set(['b', 'c']), masterPeers: new Set<string>() }),
};
const URL_WATCH = {
  view: { waitRefusal: null } as UrlView,
  masterId: 'new',
  awaited: 2,
  accepts: () => true,
  connections: { nodeIdOf: () => 'former' },
};

test.each([
  ['Sentinels', 'all', null, '2'],
  ['Sentinels', 1, null, '1'],
  ['a URL', 'all', URL_WATCH, '2'],
  ['a URL', 1, URL_WATCH, '1'],
] as const)('with %s and ACKS=%s, WAITAOF is sent only on request', (_name, acks, url, replicas) => {
  const waitsOf = (settings: { isOnDisk?: boolean }) => {
    const rule = ackRuleOf({ acks, ackTimeoutMs: 700, ...settings }, SENTINEL_WATCH, url);
    return (rule({} as Redis) as AckAttempt).commands.filter(([name]) => name.startsWith('WAIT'));
  };
  const wait = ['WAIT', replicas, '700'];
  expect(waitsOf({})).toEqual([wait]);
  expect(waitsOf({ isOnDisk: true })).toEqual([wait, ['WAITAOF', '1', replicas, '700']]);
});

test.each([
  [0, null],
  [1, null],
  ['all', null],
  [0, 'ERR unknown command'],
] as const)('with ACKS=%s and the refusal %j of WAIT, a former master confirms nothing', (acks, waitRefusal) => {
  const url = { ...URL_WATCH, view: { nodeId: '', waitRefusal } as UrlView };
  const attempt = ackRuleOf({ acks, ackTimeoutMs: 700 }, SENTINEL_WATCH, url)({} as Redis) as AckAttempt;
  expect(attempt.judge([2, 'PONG'])).toBe('other_master');
});

test('connections that may ask for the disks have the time for both waits', () => {
  const [usual, onDisk] = (['memory', undefined] as const).map((durability) => {
    const { commits, feeds, deliveries } = open(BY_URL, { durability }).shard;
    return [commits, feeds, deliveries].map(({ redis }) => redis.options.socketTimeout ?? 0);
  });
  expect(onDisk).toEqual(usual?.map((ms) => ms + 700));
});

test('nothing is written before the setup is checked', () => {
  const { commits, feeds, deliveries } = open(BY_URL, { acks: 0 }).shard;
  expect([commits, feeds, deliveries].map(({ redis, ackRule }) => ackRule(redis))).toEqual(['setup', 'setup', 'setup']);
});

test('each purpose has one connection of its own, and all are closed at the end', async () => {
  const { topology } = open(BY_URL);
  const connections = () => {
    const { commits, feeds, deliveries, commands, pages, waits } = topology.shards.shardOf(0);
    return [commits.redis, feeds.redis, deliveries.redis, commands, pages, waits];
  };
  const all = new Set([...connections(), ...connections()]);
  expect(all.size).toBe(6);
  const quit = vi.spyOn(Redis.prototype, 'quit');
  await topology.close(0);
  expect(all.difference(new Set(quit.mock.contexts)).size).toBe(0);
});

test('closing waits for the replies of a silent master until the grace time ends', async () => {
  const { topology } = open(BY_URL);
  using _ = vi.spyOn(Redis.prototype, 'quit').mockReturnValue(new Promise(() => {}));
  const closed = vi.fn<() => void>();
  void topology.close(700).then(closed);
  await vi.advanceTimersByTimeAsync(699);
  expect(closed).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(1);
  expect(closed).toHaveBeenCalled();
});

test('neither a URL nor a Sentinel deployment counts as a cluster', () => {
  expect([BY_URL, BY_SENTINELS].map((target) => open(target).topology.shards.isCluster)).toEqual([false, false]);
});

test('the watch of a URL ends with the rest', async () => {
  const { topology } = open(BY_URL);
  await topology.close(0);
  await vi.advanceTimersByTimeAsync(10_000);
  const connect = vi.spyOn(Redis.prototype, 'connect').mockClear();
  await vi.advanceTimersByTimeAsync(10_000);
  expect(connect).not.toHaveBeenCalled();
});

test('with a URL, every connection follows the master', () => {
  const add = vi.spyOn(UrlConnections.prototype, 'add');
  const { commits, feeds, deliveries, commands, pages, waits } = open(BY_URL).shard;
  const all = new Set([commits.redis, feeds.redis, deliveries.redis, commands, pages, waits]);
  expect(all.difference(new Set(add.mock.calls.flat())).size).toBe(0);
});

test('with a URL, the listener of the status page follows the master like the other connections', () => {
  const { topology } = open(BY_URL);
  const add = vi.spyOn(UrlConnections.prototype, 'add');
  topology.statusChannel.listen(() => {})();
  expect(add.mock.calls.map(([{ options }]) => options.connectionName)).toEqual(['items-status']);
});
