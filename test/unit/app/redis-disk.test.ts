// When the disk of Redis is a problem.
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { watchRedisDisk } from '../../../src/app/redis-disk.ts';
import { useFakeTime } from '../../support/fake-time.ts';

beforeEach(useFakeTime);

/** In MB. */
const disk = (free: number, total: number) => ({ bavail: free, bfree: free, blocks: total, bsize: 1_000_000 });

function watching(spaceAt: Parameters<typeof watchRedisDisk>[1]) {
  const watch = watchRedisDisk('/data', spaceAt);
  onTestFinished(watch.stop);
  return async () => {
    await vi.advanceTimersByTimeAsync(10_000);
    return watch.problems();
  };
}

test.each([
  [14, 100, 1],
  [15, 100, 0],
  [2_900, 20_000, 1],
  [4_999, 1_000_000, 1],
  [5_000, 1_000_000, 0],
])('%i MB free of %i MB are %i problems', async (free, total, count) => {
  expect(await watching(async () => disk(free, total))()).toHaveLength(count);
});

test('the problem ends with free space, and not with a folder that cannot be read', async () => {
  const spaceAt = vi.fn<() => Promise<ReturnType<typeof disk>>>(async () => disk(4, 100));
  const problems = watching(spaceAt);
  expect(await problems()).toEqual([expect.stringContaining('less than 15 %')]);
  spaceAt.mockRejectedValue(Object.assign(new Error('gone'), { code: 'ENOENT' }));
  expect(await problems()).toEqual([expect.stringContaining('REDIS_DISK_PATH cannot be read (ENOENT)')]);
  spaceAt.mockResolvedValue(disk(50, 100));
  expect(await problems()).toEqual([]);
});
