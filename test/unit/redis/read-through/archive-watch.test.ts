// Whether an instance tells the archiver that it can read the archive.
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { FileError } from '../../../../src/lib/object-store/errors.ts';
import { writeLabel } from '../../../../src/features/archive/format/label.ts';
import { ArchiveWatch, isReadByInstances } from '../../../../src/features/archive/redis/archive-watch.ts';
import { countsKey } from '../../../../src/redis/data/keys.ts';
import type { Shard } from '../../../../src/redis/data/shards.ts';
import { MEMORY_CURE } from '../../../../src/redis/checks/node-problems.ts';
import { useFakeTime } from '../../../support/fake-time.ts';
import { MemoryFiles } from '../../../support/memory-files.ts';
import { singleShard } from '../../../support/open-store.ts';

const KEYSPACE = { prefix: '', partitions: 2, buckets: 8 };
const DOWN = null;
type Known = readonly [archive: string | null, round: number] | typeof DOWN;

beforeEach(useFakeTime);

/** The archive is `ours`, and Redis has these partitions. */
async function watchOf(partitions: Known[]) {
  const files = new MemoryFiles();
  await writeLabel(files, 'ours');
  const meta: Record<string, string> = {};
  const commands = {
    hmget: async (key: string) =>
      partitions[key === countsKey(KEYSPACE, 0) ? 0 : 1] ?? Promise.reject(new Error('Connection is closed.')),
    hsetnx: async (_key: string, field: string, value: string) => (meta[field] = value),
  };
  const watch = new ArchiveWatch(singleShard({ commands } as unknown as Shard, KEYSPACE), files);
  onTestFinished(() => watch.close());
  return {
    files,
    commands,
    meta,
    watch,
    checks: watch.addedTo({ problems: [], obstacles: [], savesForbiddenBy: null }),
  };
}

const inRound = (round: number, archive = 'ours'): Known => [archive, round];

test('an instance with another archive warns, and says that it can read only once it has the right one', async () => {
  const { files, meta, watch, checks } = await watchOf([inRound(9, 'theirs')]);
  watch.run();
  await vi.advanceTimersByTimeAsync(1_000);
  expect(checks.problems).toMatchObject([{ effect: 'warns', text: expect.stringContaining('has another one') }]);
  expect([checks.obstacles, meta]).toEqual([[], {}]);
  await writeLabel(files, 'theirs');
  await vi.advanceTimersByTimeAsync(5_000);
  expect(checks.problems).toEqual([]);
  expect(['theirs', 'ours'].map((archive) => isReadByInstances(meta, archive))).toEqual([true, false]);
});

test('an instance that cannot read the label does not say that it can read', async () => {
  const { files, meta, watch, checks } = await watchOf([inRound(9)]);
  files.read = () => Promise.reject(new FileError('unavailable', 'access denied'));
  watch.run();
  await vi.advanceTimersByTimeAsync(1_000);
  expect([checks.problems, meta]).toEqual([
    [expect.objectContaining({ text: expect.stringContaining('access denied') })],
    {},
  ]);
});

test.each<[string, Known]>([
  ['has not begun', [null, 0]],
  ['is in its first rounds', inRound(3)],
])('a missing label is no problem while the archiver %s', async (_, known) => {
  const { files, meta, watch, checks } = await watchOf([known]);
  files.bytes.clear();
  watch.run();
  await vi.advanceTimersByTimeAsync(1_000);
  expect([checks.problems, meta]).toEqual([[], {}]);
});

test('an instance that begins while Redis is down says soon afterwards that it can read', async () => {
  const partitions: Known[] = [DOWN];
  const { meta, watch } = await watchOf(partitions);
  watch.run();
  await vi.advanceTimersByTimeAsync(1_000);
  partitions[0] = inRound(9);
  await vi.advanceTimersByTimeAsync(1_000);
  expect(isReadByInstances(meta, 'ours')).toBe(true);
});

test('an instance warns if its volume begins to hang', async () => {
  const { files, watch, checks } = await watchOf([inRound(9)]);
  watch.run();
  await vi.advanceTimersByTimeAsync(1_000);
  files.read = () => new Promise(() => {});
  await vi.advanceTimersByTimeAsync(40_000);
  expect(checks.problems).toMatchObject([{ text: expect.stringContaining('too slowly') }]);
});

test('an instance says that it can read from the first round on, and tries again soon if Redis rejects that', async () => {
  const { commands, meta, watch } = await watchOf([inRound(1)]);
  vi.spyOn(commands, 'hsetnx').mockRejectedValueOnce(new Error('OOM command not allowed'));
  watch.run();
  await vi.advanceTimersByTimeAsync(1_000);
  expect(isReadByInstances(meta, 'ours')).toBe(true);
});

test('a closed watch checks nothing more', async () => {
  const { commands, watch } = await watchOf([inRound(9)]);
  watch.run();
  await vi.advanceTimersByTimeAsync(1_000);
  watch.close();
  const read = vi.spyOn(commands, 'hmget');
  await vi.advanceTimersByTimeAsync(60_000);
  expect(read).not.toHaveBeenCalled();
});

test('while the archive does not work, the cure for a full Redis is the archive', () => {
  const health = { problems: [] as string[] };
  const full = { kind: 'memory', effect: 'warns', text: `redis-1 is nearly full: ${MEMORY_CURE} (64 MiB)` } as const;
  const watch = new ArchiveWatch(singleShard({} as Shard, KEYSPACE), new MemoryFiles(), health);
  const checks = watch.addedTo({ problems: [full], obstacles: [], savesForbiddenBy: null });
  expect(checks.problems).toEqual([full]);
  health.problems = ['No archiver is working.'];
  expect(checks.problems).toMatchObject([{ text: expect.stringContaining('full: make the archive work again') }]);
});
