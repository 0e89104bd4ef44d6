// Which shard has which partition, while the masters of a cluster change their minds.
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { slotOf } from '../../../../src/redis/masters/cluster-nodes.ts';
import { MasterWatch } from '../../../../src/redis/masters/master-watch.ts';
import { POLL_INTERVAL_MS } from '../../../../src/redis/masters/times.ts';
import type { Poll, Electors } from '../../../../src/redis/masters/watched-shard.ts';

let names: string[];
let owners: (string | null)[];
let seen: string[];
let watch: MasterWatch;

const electors: Electors = {
  kind: 'Sentinels',
  async ask() {
    seen.push('asked');
    return {
      shards: new Map(names.map((name) => [name, new Map()])),
      ownerOf: (slot) => owners[[0, 1].map(slotOf).indexOf(slot)] ?? null,
      roleOf: () => null,
    };
  },
  close: () => void seen.push('closed'),
};

beforeEach(async () => {
  vi.useFakeTimers();
  [names, owners, seen] = [['a', 'b'], ['a', 'b'], []];
  const onShardRemoved = ({ name }: { name: string }) => seen.push(`removed ${name}`);
  const options = { inSyncLagMs: 1_000, partitions: 2, onShardRemoved };
  watch = new MasterWatch({ target: { kind: 'cluster', nodes: [] } }, options, () => electors);
  await vi.advanceTimersByTimeAsync(1);
});
afterEach(() => {
  watch.close();
  vi.useRealTimers();
});

const nextPoll = () => vi.advanceTimersByTimeAsync(POLL_INTERVAL_MS);
const shardNames = () => [0, 1].map((partition) => watch.shardOf(partition)?.name);

test('a partition follows its owner, and stays where it was while the masters disagree', async () => {
  expect([shardNames(), watch.unowned]).toEqual([['a', 'b'], []]);
  owners = ['a', null];
  await nextPoll();
  expect([shardNames(), watch.unowned]).toEqual([['a', 'b'], [1]]);
  owners = ['a', 'a'];
  await nextPoll();
  expect([shardNames(), watch.unowned]).toEqual([['a', 'a'], []]);
});

test('a shard that has left is reported once, and the others stay the same objects', async () => {
  const [first] = watch.shards;
  names = ['a'];
  await nextPoll();
  await nextPoll();
  expect(seen.filter((event) => event !== 'asked')).toEqual(['removed b']);
  expect(watch.shards).toHaveLength(1);
  expect(watch.shards[0]).toBe(first);
});

test('a closed watch asks nobody', async () => {
  seen = [];
  watch.close();
  await nextPoll();
  expect(seen).toEqual(['closed']);
});

test('connections that a poll opens while the watch is closed do not stay', async () => {
  const reply = await electors.ask(0);
  const late = Promise.withResolvers<typeof reply>();
  using _ = vi.spyOn(electors, 'ask').mockReturnValueOnce(late.promise);
  await nextPoll();
  watch.close();
  seen = [];
  late.resolve(reply);
  await nextPoll();
  expect(seen).toEqual(['closed']);
});

test('the next poll waits until each shard has taken the last one, which could otherwise overwrite it', async () => {
  const shard = watch.shards[0]!;
  const late = Promise.withResolvers<Poll>();
  vi.spyOn(shard, 'update').mockReturnValueOnce(late.promise);
  seen = [];
  for (let n = 0; n < 3; n++) await nextPoll();
  expect(seen).toEqual(['asked']);
  late.resolve(shard.lastPoll!);
  await vi.advanceTimersByTimeAsync(1);
  expect(seen).toEqual(['asked', 'asked']);
});
