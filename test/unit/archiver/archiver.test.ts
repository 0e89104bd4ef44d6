// When an archiver runs its jobs, and what it tells an operator about them.
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import type { FileStore } from '../../../src/lib/object-store/file-store.ts';
import type { Segment } from '../../../src/features/archive/format/names.ts';
import { createArchiverMetrics } from '../../../src/archiver/archiver-metrics.ts';
import { Archiver } from '../../../src/archiver/archiver.ts';
import { type Context, LIMITS } from '../../../src/archiver/context.ts';
import type { PartitionState } from '../../../src/features/archive/redis/store/partition-state.ts';
import { useFakeTime } from '../../support/fake-time.ts';
import { MemoryFiles } from '../../support/memory-files.ts';
import { readSeries } from '../../support/metrics-text.ts';

const IDLE = {
  erasures: 0,
  deleted: 0,
  noted: 0,
  lateUploads: { tickets: [] as readonly string[], areOver: true },
  left: '0-0',
  sealed: '0-0',
  journaled: '0-0',
  oldestUnsealed: null,
} as PartitionState;
const DUE = { ...IDLE, partition: 1, oldestUnsealed: '1-0', tail: '2-0' };
const pass = (seconds: number) => vi.advanceTimersByTimeAsync(seconds * 1_000);
const after = <T>(seconds: number, value: T) =>
  new Promise<T>((resolve) => void setTimeout(() => resolve(value), seconds * 1_000));

beforeEach(useFakeTime);

/** It has two partitions, and its jobs do nothing. */
function idleArchiver(store = {}) {
  const context = {
    files: new MemoryFiles(),
    store: { keyspace: { partitions: 2 }, busyAtMs: async () => null, ...store },
    limits: LIMITS,
  };
  const archiver = new Archiver(context as unknown as Context, { rebuilds: false });
  const states = [IDLE, IDLE];
  onTestFinished(() => void archiver.close());
  vi.spyOn(archiver.journal, 'describe').mockResolvedValue();
  return {
    archiver,
    states,
    start: () => archiver.start(() => {}),
    read: vi.spyOn(archiver.reconciler, 'states').mockResolvedValue(states),
    journal: vi.spyOn(archiver.journal, 'write').mockResolvedValue({ states, isComplete: true }),
    write: vi.spyOn(archiver.segmentWriter, 'write').mockResolvedValue(null),
    // Each run takes a while, so that an hour has few.
    trim: vi.spyOn(archiver.trimmer, 'relieve').mockImplementation(() => after(600, false)),
    sweep: vi.spyOn(archiver.sweeper, 'sweep').mockResolvedValue(),
    gather: vi.spyOn(archiver.sweeper, 'gather').mockResolvedValue(0),
  };
}

test('the journal is written every ten seconds, and at once again while it has a backlog', async () => {
  const { start, journal, states } = idleArchiver();
  journal.mockResolvedValueOnce({ states, isComplete: false });
  start();
  await pass(1);
  expect(journal).toHaveBeenCalledTimes(2);
  await pass(20);
  expect(journal).toHaveBeenCalledTimes(4);
});

test.each(['the burst ends', 'Redis has no room', '90 seconds have passed'])(
  'it gives way to webhooks and says so, until %s',
  async (end) => {
    const store = {
      busyAtMs: vi.fn<() => Promise<number>>(async () => Date.now()),
      report: vi.fn<() => Promise<void>>(async () => {}),
    };
    const { archiver, start, journal } = idleArchiver(store);
    archiver.trimmer.hasHeadroom = true;
    start();
    await pass(30);
    expect(journal).toHaveBeenCalledTimes(1);
    expect(store.report).toHaveBeenLastCalledWith([
      expect.stringMatching(/lacks items since .* pauses during a burst/),
    ]);
    expect(await journal.mock.calls[0]?.[1]?.()).toBe(true);
    if (end === 'the burst ends') store.busyAtMs.mockResolvedValue(Date.now());
    archiver.trimmer.hasHeadroom = end !== 'Redis has no room';
    await pass(end === '90 seconds have passed' ? 65 : 5);
    expect(journal).toHaveBeenCalledTimes(2);
  },
);

test.each([true, false])('a journal file ends after its interval if threads can write the rest: %s', async (can) => {
  const { archiver, start, journal, states } = idleArchiver();
  vi.spyOn(archiver.segmentWriter, 'canUseThreads', 'get').mockReturnValue(can);
  journal.mockImplementation(() => after(30, { states, isComplete: true }));
  start();
  await pass(9);
  const mustEnd = journal.mock.calls[0]![1]!;
  expect(await mustEnd()).toBe(false);
  await pass(2);
  expect(await mustEnd()).toBe(can);
});

test('a partition that is away is asked for every two seconds', async () => {
  const { start, journal } = idleArchiver();
  journal.mockResolvedValue({ states: [IDLE], isComplete: true });
  start();
  await pass(5);
  expect(journal).toHaveBeenCalledTimes(3);
});

test('the archive is complete as of the beginning of a journal file, and not while it has a backlog', async () => {
  const { archiver, start, journal, states } = idleArchiver();
  await pass(5);
  const startedAtMs = Date.now();
  journal.mockImplementation(() => after(3, { states, isComplete: false }));
  journal.mockImplementationOnce(() => after(3, { states, isComplete: true }));
  start();
  await pass(30);
  expect(archiver.completeAtMs).toBe(startedAtMs);
});

test('only partitions that are due are sealed, each second while others have leased them, and lost files are looked for each time', async () => {
  const { archiver, start, write, states } = idleArchiver();
  states[1] = DUE;
  const checkLost = vi.spyOn(archiver.damage, 'checkLost');
  start();
  await pass(2.5);
  expect(write.mock.calls.map(([state]) => state)).toEqual([DUE, DUE, DUE]);
  expect(checkLost).toHaveBeenCalledTimes(3);
});

test.each(['seal', 'checkLost'])('after a failure of %s, the journal takes all items', async (part) => {
  const { archiver, start, read, write, journal } = idleArchiver();
  read.mockResolvedValue([DUE]);
  const failing = part === 'seal' ? write : vi.spyOn(archiver.damage, 'checkLost');
  failing.mockRejectedValue(new Error('no disk'));
  start();
  await pass(2.5);
  expect([archiver.problems, failing.mock.calls.length]).toEqual([['no disk'], 2]);
  await pass(10);
  expect(journal.mock.calls.map(([leftOut]) => [leftOut])).toEqual(Array.from({ length: 3 }, () => [new Set()]));
});

test('the journal follows the segments and leaves their partitions out, and the archive is complete as of before', async () => {
  const { archiver, start, read, write, journal, states } = idleArchiver();
  states[1] = { ...IDLE, partition: 1, sealed: DUE.tail };
  read.mockResolvedValueOnce([IDLE, DUE]);
  write.mockImplementation(() => after(3, { last: DUE.tail } as Segment));
  await pass(5);
  const startedAtMs = Date.now();
  start();
  await pass(2);
  expect(journal).not.toHaveBeenCalled();
  await pass(6);
  expect([journal.mock.calls, archiver.completeAtMs]).toEqual([[[new Set([1]), expect.any(Function)]], startedAtMs]);
});

test('a backlog of segments delays the journal by one interval at most, and the archive is not complete meanwhile', async () => {
  const lease = vi.fn<(state: PartitionState) => Promise<boolean>>(() => after(6, false));
  const { archiver, start, states, write, journal } = idleArchiver({ step: lease, keyspace: { partitions: 3 } });
  states.splice(0, 2, ...[1, 3, 2].map((saved, partition) => ({ ...DUE, partition, saved, sealedItems: 0 })));
  write.mockRestore();
  const { completeAtMs } = archiver;
  await pass(5);
  start();
  await pass(13);
  expect(lease.mock.calls.map(([{ partition }]) => partition)).toEqual([1, 2, 1]);
  expect([journal.mock.calls.length, archiver.completeAtMs]).toEqual([1, completeAtMs]);
});

const statesNow = () => [IDLE, { ...DUE, tail: `${Date.now()}-0`, sealed: `${Date.now() - 25_000}-0` }];

test('under a lasting backlog, the lag is level, and counts from the last round whose items are all sealed', async () => {
  const { archiver, start, read, write, journal } = idleArchiver();
  read.mockImplementation(async () => statesNow());
  journal.mockImplementation(async () => ({ states: statesNow(), isComplete: true }));
  write.mockImplementation(() => after(10, null));
  start();
  await pass(1);
  for (const _ of [1, 2]) {
    await pass(100);
    expect(Math.round((Date.now() - archiver.completeAtMs) / 1_000)).toBe(31);
  }
});

test('an erasure does not put off a sweep that is due sooner', async () => {
  const { start, sweep, states } = idleArchiver();
  start();
  await pass(45);
  states[1] = { ...IDLE, erasures: 1 };
  await pass(17);
  expect(sweep).toHaveBeenCalledOnce();
});

test('trims follow each other without a pause', async () => {
  const { start, trim } = idleArchiver();
  trim.mockResolvedValueOnce(true).mockResolvedValueOnce(true).mockResolvedValue(false);
  start();
  await pass(0.1);
  expect(trim).toHaveBeenCalledTimes(3);
});

test('the first sweep comes after a minute, and the next one an hour later', async () => {
  const { start, sweep } = idleArchiver();
  start();
  const counts = [];
  for (const seconds of [55, 10, 3_590, 10]) {
    await pass(seconds);
    counts.push(sweep.mock.calls.length);
  }
  expect(counts).toEqual([0, 1, 1, 2]);
});

test.each([
  ['this release', { erasures: 1 }],
  ['release 0.3.0', { deleted: 1 }],
])('erasures of %s bring a sweep forward, but only five in an hour', async (_, erased) => {
  const { start, sweep, states } = idleArchiver();
  start();
  await pass(65);
  states[1] = { ...IDLE, ...erased };
  const counts = [];
  for (const seconds of [20, 10, 600]) {
    await pass(seconds);
    counts.push(sweep.mock.calls.length);
  }
  expect(counts).toEqual([1, 2, 6]);
});

test('a second erasure is swept as soon as the first, and each only once', async () => {
  const { start, sweep, states } = idleArchiver();
  start();
  await pass(65);
  sweep.mockImplementation(async () => void (states[1] = await after(25, IDLE)));
  const counts = [];
  for (const _ of ['first', 'second']) {
    states[1] = { ...IDLE, erasures: 1 };
    await pass(35);
    counts.push(sweep.mock.calls.length);
    await pass(200);
    counts.push(sweep.mock.calls.length);
  }
  expect(counts).toEqual([2, 2, 3, 3]);
});

test('a sweep counts from its beginning, and only if it ends well', async () => {
  const { archiver, start, sweep } = idleArchiver();
  const { sweptAtMs } = archiver;
  sweep.mockRejectedValueOnce(new Error('no disk')).mockImplementation(() => after(5, undefined));
  start();
  await pass(85);
  expect([sweep.mock.calls.length, archiver.sweptAtMs]).toEqual([1, sweptAtMs]);
  await pass(15);
  expect(archiver.sweptAtMs).toBe(sweptAtMs + 90_000);
});

test('closing waits for the jobs that run, and begins no others', async () => {
  const { archiver, start, journal, trim } = idleArchiver();
  trim.mockImplementation(() => after(20, false));
  start();
  await pass(0);
  const closed = vi.fn<() => void>();
  void archiver.close().then(closed);
  await pass(19);
  expect(closed).not.toHaveBeenCalled();
  await pass(2);
  expect([closed, journal, trim].map(({ mock }) => mock.calls.length)).toEqual([1, 1, 1]);
});

test('a reason that stops several jobs is one problem, and so is one that stops only some partitions', async () => {
  const { archiver, start, journal, read } = idleArchiver();
  const error = new Error('the archive cannot write', { cause: new Error('no space left') });
  for (const job of [journal, read]) job.mockRejectedValue(error);
  archiver.reconciler.problem = 'Redis does not know some items';
  start();
  await pass(0);
  expect(archiver.problems).toEqual(['the archive cannot write: no space left', 'Redis does not know some items']);
});

async function gaugesOf(archiver: Archiver | null, diskSpace: FileStore['diskSpace']) {
  const labels = { connections: [], buildInfo: { version: '1', node: '1' } };
  const { registry } = createArchiverMetrics(labels, { diskSpace } as FileStore, () => archiver);
  await pass(100);
  return Object.fromEntries(readSeries(await registry.metrics()));
}

test('the gauges show how far behind the archive is, and what stands in its way', async () => {
  const { archiver } = idleArchiver();
  archiver.completeAtMs += 70_000;
  archiver.sweptAtMs += 10_000;
  archiver.states = [
    { ...IDLE, archived: 40, erasures: 1 },
    { ...IDLE, archived: 2, erasures: 3 },
  ];
  archiver.trimmer.obstacle = 'a file is damaged';
  for (const name of ['one', 'other']) archiver.damage.lost.set(name, {} as Segment);
  expect(await gaugesOf(archiver, async () => ({ freeBytes: 1, totalBytes: 4 }))).toMatchObject({
    archive_lag_seconds: 30,
    archive_sweep_age_seconds: 90,
    archive_damaged_files: 2,
    archive_trim_blocked: 1,
    archive_trimmed_items: 42,
    archive_pending_erasures: 4,
    archive_disk_free_ratio: 0.25,
  });
});

test('an archiver without Redis and without its volume falls behind from its start', async () => {
  expect(await gaugesOf(null, () => Promise.reject(new Error('no volume')))).toMatchObject({
    archive_lag_seconds: 100,
    archive_sweep_age_seconds: 100,
    archive_trim_blocked: 0,
    archive_disk_free_ratio: 1,
  });
});

test('filters are gathered once after a sweep, and give way to an erasure and to a stop', async () => {
  const { archiver, start, journal, sweep, gather } = idleArchiver();
  gather.mockImplementation(async (isWanted) => {
    while (isWanted()) await after(1, null);
    return 0;
  });
  gather.mockResolvedValueOnce(0);
  const erase = async (): Promise<void> => {
    journal.mockResolvedValueOnce({ states: [{ ...IDLE, erasures: 1 }, IDLE], isComplete: true });
    await pass(40);
  };
  start();
  await pass(100);
  expect([sweep.mock.calls.length, gather.mock.calls.length]).toEqual([1, 1]);
  await erase();
  await erase();
  expect([sweep.mock.calls.length, gather.mock.calls.length]).toEqual([3, 3]);
  const [isWanted] = gather.mock.lastCall!;
  void archiver.close();
  expect(isWanted()).toBe(false);
});
