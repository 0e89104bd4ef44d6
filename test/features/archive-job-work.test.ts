// Jobs that repeat read what has changed: their counts are the same in an archive that is ten times as large.
import { expect, test, vi } from 'vitest';
import { storeGathered } from '../../src/features/archive/format/gathered-filter.ts';
import { writeLabel } from '../../src/features/archive/format/label.ts';
import { JOURNAL, listSegments, newSegment } from '../../src/features/archive/format/names.ts';
import { verifyArchive } from '../../src/features/archive/format/verify.ts';
import { StandbyCopy } from '../../src/archiver/site/standby-copy.ts';
import { Catalog } from '../../src/features/archive/redis/catalog.ts';
import { GatheredFiles, GatheredScan } from '../../src/features/archive/redis/gathered-scan.ts';
import { MemoryFiles } from '../support/memory-files.ts';
import { numberedPartition } from '../support/numbered-partition.ts';
import { redisAtMaster } from '../support/open-store.ts';

const redis = await redisAtMaster();

/** The names that are listed in a folder from now on. */
function listedIn(files: MemoryFiles, folder: string): string[] {
  const names: string[] = [];
  const list = files.list.bind(files);
  files.list = async function* (...args) {
    for await (const file of list(...args)) {
      if (file.name.startsWith(folder)) names.push(file.name);
      yield file;
    }
  };
  return names;
}

async function withSegments(count: number) {
  const partition = await numberedPartition(redis);
  await partition.writeSegments(...Array.from({ length: count }, () => 1));
  await partition.archiver.journal.write();
  return partition;
}

async function withStandby(count: number) {
  const partition = await withSegments(count);
  const copy = new MemoryFiles();
  const standby = new StandbyCopy(partition.files, copy);
  await standby.pass();
  return { ...partition, copy, standby };
}

const segmentsIn = (files: MemoryFiles) => Array.fromAsync(listSegments(files, 0));

test.each([3, 30])(
  'a standby with %i segments lists only the new ones, and writes them before the journal',
  async (count) => {
    const { files, copy, standby, writeSegments, archiver } = await withStandby(count);
    const [there, here] = [listedIn(files, 'items'), listedIn(copy, 'items')];
    using writes = vi.spyOn(copy, 'write');
    for (let round = 0; round < 2; round++) {
      await writeSegments(1, 1);
      await archiver.journal.write();
      await standby.pass();
    }
    expect([there.length, here.length]).toEqual([4, 0]);
    expect(writes.mock.calls.map(([name]) => name.split('/')[0]).join()).toBe(
      'items,items,journal,items,items,journal',
    );
    expect(await verifyArchive(copy, () => {})).toMatchObject({ sealedItems: count + 4, problems: [] });
  },
);

test('a standby that gets a checkpoint also gets the segments that replace the condemned ones', async () => {
  const { files, copy, standby, archiver, leaveLog } = await withStandby(2);
  await leaveLog('expired', 1);
  await archiver.sweeper.sweep();
  await standby.pass();
  expect((await segmentsIn(copy)).map(({ version }) => version)).toEqual([1, 0]);
  expect(await segmentsIn(copy)).toEqual(await segmentsIn(files));
});

test('a standby writes no further file once a takeover has given the copy its own id', async () => {
  const { copy, standby, writeSegments, archiver } = await withStandby(1);
  await writeSegments(1, 1);
  await archiver.journal.write();
  const journal = await Array.fromAsync(copy.list(JOURNAL));
  vi.spyOn(copy, 'write').mockImplementationOnce(async (name, bytes) => {
    copy.bytes.set(name, bytes);
    await writeLabel(copy, 'taken over');
  });
  await expect(standby.pass()).rejects.toThrow('has another archive');
  expect([(await segmentsIn(copy)).length, await Array.fromAsync(copy.list(JOURNAL))]).toEqual([2, journal]);
});

test.each([3, 30])('a later sweep of %i segments reads the catalog twice, and the gathering once', async (count) => {
  const { archiver, files, writeSegments } = await withSegments(count);
  const { sweeper } = archiver;
  await sweeper.sweep();
  await sweeper.gather(() => true);
  await writeSegments(1);
  using reads = vi.spyOn(Catalog.prototype, 'allAfter');
  const listed = listedIn(files, 'items');
  await sweeper.sweep();
  expect([reads.mock.calls.length, listed.length]).toEqual([2, count + 1]);
  reads.mockClear();
  expect(await sweeper.gather(() => true)).toBe(1);
  // The second call compares the file that has got the new column.
  expect(reads).toHaveBeenCalledTimes(2);
});

/** Each filter rules out its one segment. `page` is a scan of one of them, long after the one before. */
async function withFilters(count: number) {
  const files = new MemoryFiles();
  const segments = Array.from({ length: count + 1 }, (_, n) =>
    newSegment({ partition: 0, after: `${n}-0`, last: `${n + 1}-0`, version: 0, items: 1 }, Buffer.alloc(0)),
  );
  const gather = (n: number) =>
    storeGathered(files, segments[n]!, [{ segment: segments[n]!.name, width: 1, bits: Buffer.alloc(1_024) }]);
  for (let n = 0; n < count; n++) await gather(n);
  const gathered = new GatheredFiles(files);
  let nowMs = 0;
  async function page(n: number): Promise<boolean> {
    using _ = vi.spyOn(performance, 'now').mockReturnValue((nowMs += 60_000));
    const scan = new GatheredScan(gathered, async () => [segments[n]!], { terms: [[7]], pace: async () => {} });
    return (await scan.skip(segments[n]!, segments[n]!)) !== null;
  }
  return { files, gathered, gather, page, listed: listedIn(files, 'filters') };
}

test.each([30, 300])(
  'a search through %i filters lists them once, and keeps a limited number of tables',
  async (count) => {
    const { gathered, page, listed } = await withFilters(count);
    for (let n = count - 1; n >= 0; n--) expect(await page(n)).toBe(true);
    expect([listed.length, gathered.tables.size]).toEqual([count, Math.min(count, 256)]);
  },
);

test('a search lists the filters again for a new segment, and if a filter was replaced', async () => {
  const { files, gather, page, listed } = await withFilters(1);
  expect([await page(0), await page(1)]).toEqual([true, false]);
  await gather(1);
  expect(await page(1)).toBe(true);
  await files.remove(listed[0]!);
  await gather(0);
  expect(await page(0)).toBe(true);
});
