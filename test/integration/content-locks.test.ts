// The Redlock lock of each content, with a real Redis. Others hold locks with the plain library.
import { randomUUID } from 'node:crypto';
import Redlock, { ResourceLockedError } from 'redlock';
import { expect, inject, onTestFinished, test, vi } from 'vitest';
import { contentLockKey, partitionLockKey, placementOf } from '../../src/redis/data/keys.ts';
import type { Shards } from '../../src/redis/data/shards.ts';
import { ContentLocks } from '../../src/features/items/redis/save/content-locks.ts';
import { type Probe, RedisSaveStore } from '../../src/features/items/redis/save/save-store.ts';
import { loginSettings } from '../../stack/secrets.ts';
import { post } from '../support/http-load.ts';
import { identityOfContent } from '../support/new-item.ts';
import {
  command,
  decided,
  DECIDES_AT_ONCE,
  lockItem,
  onlyShard,
  openTestStore,
  recordingObservers,
  redisAtMaster,
  sameData,
} from '../support/open-store.ts';
import { ServiceProcess } from '../support/service-process.ts';

const store = await openTestStore(DECIDES_AT_ONCE);
const redis = await redisAtMaster();

type Changes = { probe?: Probe; isCluster?: boolean; commits?: object; data?: typeof sameData };

/** A store with its own keys, which waits for no replica. `seen` has what it reported. */
function ownStore({ probe, isCluster = false, commits, data = sameData }: Changes = {}) {
  const seen: string[] = [];
  const observer = {
    lockAttempted: (outcome: string) => seen.push(`lock ${outcome}`),
    lockLost: () => seen.push('lock lost'),
    acknowledged: () => {},
    unconfirmed: (reason: string) => seen.push(reason),
  };
  const keyspace = { ...store.keyspace, prefix: `test-${randomUUID()}:`, partitions: 4 };
  const shards = {
    ...onlyShard(redis, keyspace),
    isCluster,
    ...(commits && { shardOf: () => ({ commits, locks: redis }) }),
  } as Shards;
  const lockOf = (text: string) => contentLockKey(keyspace, identityOfContent(text));
  const script = new RedisSaveStore({ shards, data, observer, probe });
  const commit = async (...texts: string[]) =>
    (await script.commit(texts.map((text) => command(text)))).map(({ kind }) => kind);
  return { script, seen, keyspace, lockOf, commit };
}

test('while somebody holds the lock of a content, it waits and others do not; then it is saved once', async () => {
  const keyspace = { ...store.keyspace, prefix: `test-${randomUUID()}:` };
  await using service = new ServiceProcess({
    REDIS_SENTINELS: inject('sentinels'),
    ...loginSettings(inject('secrets'), 'service'),
    REDIS_KEY_PREFIX: keyspace.prefix,
    PARTITIONS: String(keyspace.partitions),
    LOCK_WAIT_MS: '9000',
  });
  const url = await service.ready();
  const statusOf = async (content: string): Promise<number> => {
    const answer = await post(url, content);
    const { code } = (await answer.json()) as { code?: string };
    return answer.status === 503 || code === 'save-in-progress' ? statusOf(content) : answer.status;
  };
  const lock = await lockItem(redis, keyspace, identityOfContent('held'));
  let answered = 0;
  const waiting = [1, 2, 3].map(() => statusOf('held').finally(() => answered++));
  const busyLocks = async () =>
    Number(/_acquire_seconds_count\{outcome="busy"\} (\d+)/.exec(await (await fetch(`${url}/metrics`)).text())?.[1]);
  await expect.poll(busyLocks).toBeGreaterThan(1);
  await Promise.all(['other 1', 'other 2', 'other 3'].map(statusOf));
  const stored = async () => {
    const { items } = (await (await fetch(`${url}/v1/items`)).json()) as { items: { content: string }[] };
    return items.map(({ content }) => content).toSorted();
  };
  expect(await stored()).toEqual(['other 1', 'other 2', 'other 3']);
  expect(answered).toBe(0);

  await lock.release();
  expect((await Promise.all(waiting)).filter((status) => status === 409).length).toBeGreaterThanOrEqual(2);
  expect(await stored()).toEqual(['held', 'other 1', 'other 2', 'other 3']);
});

test.each([false, true])('a held lock delays no other content of the commit (cluster: %s)', async (isCluster) => {
  const { commit, keyspace, lockOf } = ownStore({ isCluster });
  const texts = Array.from({ length: 12 }, (_, i) => `item ${i}`);
  const theirs = await lockItem(redis, keyspace, identityOfContent('item 5'));
  expect(await commit(...texts)).toEqual(texts.map((text) => (text === 'item 5' ? 'busy' : 'saved')));
  expect(await redis.mget(texts.map(lockOf))).toEqual(texts.map((text) => (text === 'item 5' ? theirs.value : null)));
});

test('a held lock does not delay the only other content of the commit', async () => {
  const { commit, keyspace } = ownStore();
  await lockItem(redis, keyspace, identityOfContent('held'));
  expect(await commit('held', 'free')).toEqual(['busy', 'saved']);
});

test('a held lock does not delay a known duplicate', async () => {
  await decided(store, [command('known')]);
  await lockItem(redis, store.keyspace, identityOfContent('known'));
  expect(await decided(store, [command('known')])).toMatchObject([{ kind: 'duplicate' }]);
});

test('each content has its own key, which expires, and each acquisition its own value', async () => {
  const held: (string | null)[][] = [];
  const lifetimes: number[] = [];
  const { commit, lockOf } = ownStore({
    async probe(point) {
      if (point !== 'after-lock') return;
      held.push(await redis.mget(['a', 'b', 'c'].map(lockOf)));
      lifetimes.push(await redis.pttl(lockOf('a')));
    },
  });
  await commit('a', 'b');
  await commit('a', 'c');
  const value: unknown = expect.stringMatching(/^[0-9a-f]{32}$/);
  expect(held).toEqual([
    [value, value, null],
    [value, null, value],
  ]);
  expect(held[0]?.[0]).not.toBe(held[1]?.[0]);
  // A killed instance blocks the content for so long. -1 is a key without an end.
  expect(lifetimes.filter((ms) => ms === -1 || ms > 12_000)).toEqual([]);
});

test.each([
  ['is gone, as after a failover', (key: string) => redis.del(key)],
  ['belongs to somebody else by now', (key: string) => redis.set(key, 'theirs', 'PX', 60_000)],
])('an item whose lock %s is not saved by this commit', async (_, takeAway) => {
  const { commit, lockOf, seen } = ownStore({
    probe: async (point) => void (point === 'after-lock' && (await takeAway(lockOf('lost')))),
  });
  expect(await commit('lost', 'kept')).toEqual(['unknown', 'saved']);
  expect(seen).toEqual(['lock acquired', 'lock lost']);
});

test('nothing is saved on a connection that went to another master after the locks were taken', async () => {
  let isChecked = true;
  using release = vi.spyOn(Redlock.prototype, 'release');
  const { commit } = ownStore({
    data: { ...sameData, isCheckedAt: () => isChecked },
    probe: (point) => void (point === 'after-lock' && (isChecked = false)),
  });
  expect(await commit('a')).toEqual(['unknown']);
  expect(release).toHaveBeenCalledOnce();
});

test('an instance that cannot commit takes no locks, so others can save the items', async () => {
  const { commit, seen } = ownStore({ commits: { redis, ackRule: () => 'no_view' } });
  expect(await commit('waiting')).toEqual(['unknown']);
  expect(seen).toEqual(['no_view']);
});

test('while a partition of a cluster moves, a commit saves the items of the others', async () => {
  const { script, seen, keyspace } = ownStore({ isCluster: true });
  const commands = Array.from({ length: 20 }, (_, i) => command(`item ${i}`));
  const isMoving = commands.map(({ identity }) => placementOf(keyspace, identity).partition === 2);
  await redis.set(partitionLockKey(keyspace, 2), 'the mover');
  const during = await script.commit(commands);
  expect(during.map(({ kind }) => kind)).toEqual(isMoving.map((moving) => (moving ? 'unknown' : 'saved')));
  expect(
    new Set(during.filter(({ kind }) => kind === 'unknown').map((result) => 'detail' in result && result.detail)),
  ).toEqual(new Set(['not confirmed: moved']));
  expect(seen.filter((event) => event !== 'lock acquired')).toEqual(['moved']);
  await redis.del(partitionLockKey(keyspace, 2));
  const after = await script.commit(commands);
  expect(after.map(({ kind }) => kind)).toEqual(isMoving.map((moving) => (moving ? 'saved' : 'duplicate')));
});

test('a lock that Redis does not give is not taken for one that somebody holds', async () => {
  const cut = redis.duplicate({ lazyConnect: true });
  cut.disconnect();
  const lockAttempted = vi.fn<() => void>();
  const locks = await new ContentLocks({ lockAttempted }).acquire(cut, [['a', 'b']], 1_000);
  expect(locks.get('a')).toMatchObject({ outcome: 'unavailable' });
  // Only held locks are asked for again one by one.
  expect(lockAttempted).toHaveBeenCalledOnce();
});

test('a held lock is asked for once, because a retry would hold up the whole commit', async () => {
  const { commit, keyspace } = ownStore();
  await lockItem(redis, keyspace, identityOfContent('held'));
  using calls = vi.spyOn(redis, 'evalsha');
  expect(await commit('held')).toEqual(['busy']);
  // Redlock asks, and releases what it may have got.
  expect(calls.mock.calls.length).toBeLessThanOrEqual(2);
});

test.each([
  [false, 1],
  [true, 4],
])('the locks of a commit are taken together, as far as a slot allows (cluster: %s)', async (isCluster, calls) => {
  const { commit, seen } = ownStore({ isCluster });
  await commit(...Array.from({ length: 40 }, (_, i) => `item ${i}`));
  expect(seen.filter((event) => event === 'lock acquired')).toHaveLength(calls);
});

test('if Redis is full only while the lock is asked for, the item is known not to be saved', async () => {
  const { commit } = ownStore();
  using _ = vi.spyOn(Redlock.prototype, 'acquire').mockRejectedValue(new Error('OOM command not allowed'));
  expect(await commit('no room')).toEqual(['full']);
});

test('if Redis has room again for the next lock of a commit, that item does not overtake the refused one', async () => {
  const { commit } = ownStore();
  using _ = vi
    .spyOn(Redlock.prototype, 'acquire')
    .mockRejectedValueOnce(new ResourceLockedError('one lock of the group is held'))
    .mockRejectedValueOnce(new Error('OOM command not allowed'));
  expect(await commit('refused', 'after')).toEqual(['full', 'full']);
});

test('if the lock cannot be asked for, the result is unknown, and no lock counts as lost', async () => {
  const { script, seen } = ownStore();
  using _ = vi.spyOn(Redlock.prototype, 'acquire').mockRejectedValue(new Error('Connection is closed.'));
  expect(await script.commit([command('not locked')])).toEqual([
    { kind: 'unknown', failure: 'store-unavailable', detail: 'not locked: connection' },
  ]);
  expect(seen).toEqual(['lock unavailable']);
});

test('while the master of an item is unknown, its commit is unknown and no error', async () => {
  const shards = {
    ...onlyShard(redis, store.keyspace),
    shardOf(): never {
      throw new Error('CLUSTERDOWN unknown master of partition 0');
    },
  };
  const saves = new RedisSaveStore({ shards, data: sameData, observer: recordingObservers([]) });
  expect(saves.shardOf(identityOfContent('a'))).toBe('');
  const unknown = { kind: 'unknown', failure: 'store-unavailable', detail: 'not confirmed: cluster_down' };
  expect(await saves.commit([command('a'), command('b')])).toEqual([unknown, unknown]);
});

test('locks are taken while the commit before waits for its replicas', async () => {
  const waiting = redis.duplicate();
  onTestFinished(() => waiting.disconnect());
  await waiting.connect();
  const id = await waiting.client('ID');
  const { commit, lockOf } = ownStore({
    commits: { redis: waiting, ackRule: () => ({ commands: [], judge: () => null }) },
  });
  const blocked = waiting.wait(99, 0);
  const next = commit('next');
  await expect.poll(() => redis.get(lockOf('next'))).not.toBeNull();
  await redis.client('UNBLOCK', id);
  await blocked;
  await next;
});

test('after a slow commit, locks last long enough for the next one, and after a quick one as usual', async () => {
  let [nowMs, confirmMs] = [0, 0];
  using _ = vi.spyOn(performance, 'now').mockImplementation(() => nowMs);
  using acquire = vi.spyOn(Redlock.prototype, 'acquire');
  const judge = () => ((nowMs += confirmMs), null);
  const { commit } = ownStore({ commits: { redis, ackRule: () => ({ commands: [], judge }) } });
  for (confirmMs of [3_300, 60_000, 5, 5]) await commit(randomUUID());
  expect(acquire.mock.calls.map(([, ttlMs]) => ttlMs)).toEqual([1_500, 6_600, 12_000, 1_500]);
});
