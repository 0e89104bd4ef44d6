// The archiver works only with what a master has confirmed, and with data that it knows.
import { expect, onTestFinished, test, vi } from 'vitest';
import { Interrupted, ArchiverStore } from '../../../../src/features/archive/redis/store/archiver-store.ts';
import { openArchiverStore } from '../../../../src/features/archive/redis/store/open-archiver-store.ts';
import { ConfirmedScript, type ScriptResult } from '../../../../src/redis/confirm/confirmed-script.ts';
import { StoredKeyspace } from '../../../../src/redis/data/keys.ts';
import type { Shard, Shards } from '../../../../src/redis/data/shards.ts';
import { singleShard } from '../../../support/open-store.ts';

const KEYSPACE = { prefix: '', partitions: 2, buckets: 8 };
const QUIET = { acknowledged() {}, unconfirmed() {} };
const QUERY = { archive: 'ours', roundOf: () => 0 };
const STATE: ScriptResult = {
  kind: 'confirmed',
  reply: [['done', ['current', [[], [], '0-0', 0, null, null, 0, [], []]]]],
};
const UNCONFIRMED: ScriptResult = { kind: 'unknown', reason: 'timeout', mayHaveRun: true };

/** The first master has partition 1, and the second partition 0. */
function twoMasters() {
  const all = [1, 0].map((partition) => ({ name: `of ${partition}`, partition, feeds: { redis: { stream: {} } } }));
  const shards = {
    keyspace: KEYSPACE,
    all,
    shardOf: (partition: number) => all[1 - partition],
    partitionsOf: ({ partition }: { partition: number }) => [partition],
  };
  const run = vi.spyOn(ConfirmedScript.prototype, 'run').mockResolvedValue(STATE);
  onTestFinished(() => run.mockRestore());
  return { all, run, store: new ArchiverStore(shards as unknown as Shards, QUIET) };
}

test('the states of all masters are in the order of their partitions', async () => {
  expect(await twoMasters().store.states(QUERY)).toMatchObject([
    { partition: 0, shard: 'of 0' },
    { partition: 1, shard: 'of 1' },
  ]);
});

test('a master that does not confirm is left out, and the work is interrupted if none does', async () => {
  const { run, store } = twoMasters();
  run.mockResolvedValueOnce(UNCONFIRMED);
  expect(await store.states(QUERY)).toMatchObject([{ partition: 0 }]);

  run.mockResolvedValue(UNCONFIRMED);
  await expect(store.states(QUERY)).rejects.toThrow(new Interrupted('Redis did not confirm the step state: timeout'));
});

test('a master whose connection changes while it is asked is left out', async () => {
  const { all, run, store } = twoMasters();
  run.mockImplementationOnce(async () => {
    all[0]!.feeds.redis.stream = {};
    return STATE;
  });
  expect(await store.states(QUERY)).toMatchObject([{ partition: 0 }]);
});

test('a step that is not confirmed is not taken for one that another archiver has done', async () => {
  const { run, store } = twoMasters();
  const [state] = await store.states(QUERY);
  run.mockResolvedValue(UNCONFIRMED);
  await expect(store.step(state!, 'journaled', { last: '1-0' })).rejects.toBeInstanceOf(Interrupted);
});

const LAYOUT = { partitions: '2', buckets: '8' };

function storeFor(inRedis: Record<string, string>, inArchive: Record<string, string>) {
  const shards = singleShard({ commands: { hgetall: async () => inRedis } } as unknown as Shard, KEYSPACE);
  const keyspace = new StoredKeyspace('');
  return {
    keyspace,
    opened: openArchiverStore({ shards, checks: { hasLayout() {} } }, keyspace, QUIET, async () => inArchive),
  };
}

test.each([
  ['Redis', { ...LAYOUT, version: '999' }, LAYOUT],
  ['the archive of an empty Redis', {}, { ...LAYOUT, version: '999' }],
])('the archiver does not begin if %s has data of a newer version', async (_, inRedis, inArchive) => {
  await expect(storeFor(inRedis, inArchive).opened).rejects.toThrow('start the newer version');
});

test('the archiver chooses no layout, and takes that of Redis before that of the archive', async () => {
  expect(await storeFor({}, {}).opened).toBeNull();

  const { keyspace, opened } = storeFor(LAYOUT, { ...LAYOUT, partitions: '4' });
  await opened;
  expect(keyspace.partitions).toBe(2);
});
