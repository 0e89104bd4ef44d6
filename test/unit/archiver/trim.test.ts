// When contents leave Redis, and which.
import { expect, test, vi } from 'vitest';
import { type Context, LIMITS } from '../../../src/archiver/context.ts';
import { Trimmer } from '../../../src/archiver/trim.ts';
import { ArchiverStore } from '../../../src/features/archive/redis/store/archiver-store.ts';
import type { Shards } from '../../../src/redis/data/shards.ts';
import { useFakeTime } from '../../support/fake-time.ts';

const refusal = Object.assign(new Error("ERR unknown command 'info'"), { name: 'ReplyError' });

test.each([
  ['has no maxmemory', () => Promise.resolve('used_memory:9000\r\nmaxmemory:0\r\n'), 1],
  ['refuses INFO', () => Promise.reject(refusal), 1],
  ['is down', () => Promise.reject(new Error('Connection is closed.')), 0],
])('nothing leaves a Redis that %s, and only a lasting reason is logged, once', async (_, info, warnings) => {
  const shards = { all: [{ name: 'only', commands: { info } }] } as unknown as Shards;
  const notices: string[] = [];
  const observer = { noticed: (_level: string, text: string) => void notices.push(text) };
  const store = new ArchiverStore(shards, { acknowledged() {}, unconfirmed() {} });
  const trimmer = new Trimmer({ store, observer } as unknown as Context, {} as never);
  expect([await trimmer.relieve(), await trimmer.relieve()]).toEqual([false, false]);
  expect(notices.filter((text) => text.includes('only a backup'))).toHaveLength(warnings);
});

const IDLE_WRITER = {
  isIdle: true,
  hasWaiting: false,
  failure: null as Error | null,
  isTaken: (_state: object) => false,
  hurry() {},
};
const MB = 1_000_000;
const partitionWith = (partition: number, more: object = {}) => ({
  partition,
  shard: 'a',
  raised: 1,
  untrimmed: null,
  unsealedBytes: 0,
  ...more,
});
const segmentUntil = (last: string) => ({ untrimmed: { name: 'segment', size: 1, last } });

/** The masters `a` and `b` have 100 MB each. Returns what a run does while `a` uses so many bytes. */
function trimmerOf(states: readonly object[], isTrimAllowed = true): (usedBytes: number) => Promise<string[]> {
  const done: string[] = [];
  const [a, b] = ['a', 'b'].map((shard) => ({ shard, usedBytes: 0, limitBytes: 100 * MB }));
  const note = async ({ partition }: { partition: number }, step = 'seal'): Promise<boolean> => {
    done.push(`${step} ${partition}`);
    return isTrimAllowed;
  };
  const context = {
    store: { memory: async () => [a, b], step: note },
    observer: { noticed() {}, trimmed() {} },
    limits: LIMITS,
  };
  const deps = {
    reconciler: { states: async () => states },
    segmentWriter: {
      ...IDLE_WRITER,
      unsealedBytes: (state: { unsealedBytes: number }) => state.unsealedBytes,
      write: note,
    },
    damage: { lost: new Map(), check: async () => true },
  };
  const trimmer = new Trimmer(context as unknown as Context, deps as never);
  return async (usedBytes) => {
    a!.usedBytes = usedBytes;
    await trimmer.relieve();
    return done.splice(0);
  };
}

test('above half of its memory, a master loses its own oldest segment', async () => {
  const runAt = trimmerOf([
    partitionWith(0, segmentUntil('10-0')),
    partitionWith(1, segmentUntil('9-0')),
    partitionWith(2, { ...segmentUntil('1-0'), shard: 'b' }),
  ]);
  expect(await runAt(50 * MB)).toEqual([]);
  expect(await runAt(50 * MB + 1)).toEqual(['trim 1']);
});

test.each([
  [128, 66, true],
  [128, 73, false],
  [1_024, 760, true],
  [1_024, 780, false],
])(
  'whether a master of %i MiB that uses %i has memory, so that the archiver may pause: %s',
  async (limit, used, hasHeadroom) => {
    const memory = async () => [{ shard: 'a', usedBytes: used * 2 ** 20, limitBytes: limit * 2 ** 20 }];
    const deps = { reconciler: { states: async () => [] }, segmentWriter: IDLE_WRITER, damage: { lost: new Map() } };
    const trimmer = new Trimmer({ store: { memory }, limits: LIMITS } as unknown as Context, deps as never);
    await trimmer.relieve();
    expect(trimmer.hasHeadroom).toBe(hasHeadroom);
  },
);

test('without a segment, the fullest partition gets one: the sooner, the less memory is left, but never tiny', async () => {
  const runAt = trimmerOf([partitionWith(0, { unsealedBytes: MB }), partitionWith(1, { unsealedBytes: 2 * MB })]);
  expect(await runAt(83 * MB)).toEqual([]);
  expect(await runAt(84 * MB)).toEqual(['seal 1']);
  expect(await trimmerOf([partitionWith(0, { unsealedBytes: 30_000 })])(100 * MB)).toEqual([]);
});

test('while the first trim has to wait, the next segment is sealed', async () => {
  const runAt = trimmerOf([partitionWith(0, { ...segmentUntil('1-0'), unsealedBytes: 20 * MB })], false);
  expect(await runAt(60 * MB)).toEqual(['trim 0', 'seal 0']);
});

test('a burst raises the data version six seconds before memory is short, and slow growth does not', async () => {
  useFakeTime();
  const runAt = trimmerOf([partitionWith(0), partitionWith(1, { raised: 0 })]);
  const steps = [];
  for (const megabytes of [10, 11, 12, 17, 22]) {
    steps.push(await runAt(megabytes * MB));
    vi.advanceTimersByTime(1_001);
  }
  expect(steps).toEqual([[], [], [], [], ['allowTrims 1']]);
});

/** The steps of five runs a second, while a master uses so much memory. */
const stepsAt = async (...megabytes: number[]): Promise<string[]> => {
  const runAt = trimmerOf([partitionWith(0), partitionWith(1, { raised: 0 })]);
  const steps = [];
  for (const used of megabytes) {
    steps.push(...(await runAt(used * MB)));
    vi.advanceTimersByTime(200);
  }
  return steps;
};

test('a short leap of the memory does not raise the data version, and a burst does although it is watched closely', async () => {
  useFakeTime();
  expect(await stepsAt(10, 12, 12, 12)).toEqual([]);
  expect(await stepsAt(10, 12, 14, 16)).toEqual(['allowTrims 1']);
});

/** Two masters with 100 MB each, of which they use 60. Each has one partition with one segment. */
function shortOfMemory() {
  const memory = ['a', 'b'].map((shard) => ({ shard, usedBytes: 60 * MB, limitBytes: 100 * MB }));
  const states = memory.map(({ shard }, partition) => partitionWith(partition, { ...segmentUntil('1-0'), shard }));
  const step = vi.fn<() => Promise<boolean>>().mockResolvedValue(true);
  const trimmed = vi.fn<() => void>();
  const damage = { lost: new Map<string, object>(), check: async () => true };
  const noticed = vi.fn<() => void>();
  const context = { store: { memory: async () => memory, step }, observer: { trimmed, noticed }, limits: LIMITS };
  const write = vi.fn<() => Promise<null>>(async () => null);
  const segmentWriter = { ...IDLE_WRITER, unsealedBytes: () => 20 * MB, write, hurry: vi.fn<() => void>() };
  const deps = { reconciler: { states: async () => states }, segmentWriter, damage };
  const trimmer = new Trimmer(context as unknown as Context, deps as never);
  return { memory, states, step, trimmed, noticed, damage, write, segmentWriter, trimmer };
}

test('a lost file is an obstacle only while memory is short', async () => {
  const { memory, damage, trimmer } = shortOfMemory();
  damage.lost.set('segment', {});
  expect([await trimmer.relieve(), trimmer.obstacle]).toEqual([false, expect.stringContaining('damaged or missing')]);
  for (const master of memory) master.usedBytes = 10 * MB;
  expect([await trimmer.relieve(), trimmer.obstacle]).toEqual([false, null]);
});

test('the entries of a segment that cannot be read stay in Redis', async () => {
  const { step, damage, trimmer } = shortOfMemory();
  damage.check = async () => false;
  await trimmer.relieve();
  expect(step).not.toHaveBeenCalled();
});

test('nothing is trimmed until the data version is raised, and the log says what that means for backups', async () => {
  const { states, step, trimmed, noticed, trimmer } = shortOfMemory();
  states[1]!.raised = 0;
  step.mockRejectedValueOnce(new Error('no replica'));
  await expect(trimmer.relieve()).rejects.toThrow('no replica');
  expect(trimmed).not.toHaveBeenCalled();
  await trimmer.relieve();
  expect(noticed.mock.calls).toEqual([['info', expect.stringContaining('backups must now include the archive')]]);
});

test('a master whose trim fails is reported, and the other one is trimmed', async () => {
  const { step, trimmed, trimmer } = shortOfMemory();
  step.mockRejectedValueOnce(new Error('the master has changed'));
  await expect(trimmer.relieve()).rejects.toThrow('the master has changed');
  expect(trimmed).toHaveBeenCalledOnce();
});

test('a partition that cannot get a segment to free memory is reported once, or for as long as writes fail', async () => {
  const { states, write, segmentWriter, trimmer } = shortOfMemory();
  states[0] = partitionWith(0);
  write.mockRejectedValueOnce(new Error('no disk'));
  await trimmer.relieve();
  await expect(trimmer.relieve()).rejects.toThrow('no disk');
  await trimmer.relieve();
  segmentWriter.failure = new Error('still no disk');
  await expect(trimmer.relieve()).rejects.toThrow('still no disk');
  expect(write).toHaveBeenCalledTimes(4);
});

test('without headroom, free partitions get segments until one waits for its turn, and no trim waits for them', async () => {
  const { states, write, segmentWriter, trimmed, trimmer } = shortOfMemory();
  states.splice(0, 1, partitionWith(0), partitionWith(2));
  write.mockReturnValue(new Promise(() => {}));
  segmentWriter.isIdle = false;
  segmentWriter.isTaken = (state) => state === states[0];
  await trimmer.relieve();
  segmentWriter.hasWaiting = true;
  await trimmer.relieve();
  expect([write.mock.calls, trimmed.mock.calls.length]).toEqual([[[states[1]]], 2]);
  expect(segmentWriter.hurry).toHaveBeenLastCalledWith('a', 5 * MB);
});

test('with headroom, one segment at a time is enough', async () => {
  const { memory, states, write, segmentWriter, trimmer } = shortOfMemory();
  for (const master of memory) Object.assign(master, { usedBytes: 101 * MB, limitBytes: 170 * MB });
  states[0] = partitionWith(0);
  for (segmentWriter.isIdle of [true, false]) await trimmer.relieve();
  expect([write.mock.calls.length, segmentWriter.hurry.mock.calls.length]).toEqual([1, 0]);
});

test('the memory of a master is without the buffers of its replicas, and one that is down hides no other', async () => {
  const text = 'used_memory:9000\r\nmem_not_counted_for_evict:2000\r\nmaxmemory:10000\r\n';
  const all = [
    { name: 'a', commands: { info: () => Promise.reject(new Error('Connection is closed.')) } },
    { name: 'b', commands: { info: async () => text } },
  ];
  const store = new ArchiverStore({ all } as unknown as Shards, { acknowledged() {}, unconfirmed() {} });
  expect(await store.memory()).toEqual([{ shard: 'b', usedBytes: 7_000, limitBytes: 10_000 }]);
});
