// Gathered filters follow the catalog, never rule out a segment with the term, and keep nothing of a replaced one.
import fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import { FileError } from '../../../src/lib/object-store/errors.ts';
import { FileWriter, storeSegment } from '../../../src/features/archive/format/file-writer.ts';
import {
  listGathered,
  readColumns,
  readGatheredTable,
  segmentsWithout,
} from '../../../src/features/archive/format/gathered-filter.ts';
import type { Segment } from '../../../src/features/archive/format/names.ts';
import { Gatherer } from '../../../src/archiver/gatherer.ts';
import { NO_ID } from '../../../src/model/log-id.ts';
import { GatheredFiles, GatheredScan } from '../../../src/features/archive/redis/gathered-scan.ts';
import { event } from '../../../stack/events.ts';
import { MemoryFiles } from '../../support/memory-files.ts';
import { queryOf } from '../../support/query.ts';

const KEY = { partition: 0, digest: 'ab', source: 'shop', token: 't', details: null, original: null };
const orderOf = (n: number): string => `${4_711_000 + n}`;

/** Segment n has order n. */
async function archiveOf(count: number) {
  const files = new MemoryFiles();
  const catalog: Segment[] = [];
  const write = async (n: number, content = `order ${orderOf(n)}`): Promise<void> => {
    const writer = new FileWriter();
    const range = { after: `${n}-0`, last: `${n + 1}-0` };
    writer.add({ ...KEY, id: range.last, kind: 'string', content });
    catalog[n] = await storeSegment(files, writer, { partition: 0, ...range, expired: NO_ID }, 0);
  };
  for (let n = 0; n < count; n++) await write(n);
  const allAfter = async function* () {
    yield* catalog;
  };
  const partitions = [{ partition: 0, expired: NO_ID, catalog: { allAfter } }];
  const gatherer = new Gatherer(files);
  return {
    files,
    catalog,
    write,
    gather: (by = gatherer, isWanted = () => true) => by.gather(partitions, isWanted),
    tidy: () => gatherer.tidy(partitions),
    /** The segments of the columns of each file. */
    columns: async () =>
      Promise.all(
        (await listGathered(files)).map(async (file) =>
          (await readGatheredTable(files, file)).columns.map(({ segment }) => segment),
        ),
      ),
    /** The numbers of the segments that a search must open. */
    opened: async (text: string): Promise<number[]> => {
      const options = { terms: queryOf(text, 'whole').terms, pace: async () => {} };
      const scan = new GatheredScan(new GatheredFiles(files), async () => catalog, options);
      const numbers: number[] = [];
      for (let n = catalog.length - 1; n >= 0;) {
        const skip = await scan.skip(catalog[n]!, { after: NO_ID, last: catalog[n]!.last });
        if (skip === null) numbers.push(n--);
        else n = parseInt(skip.last) - 1;
      }
      return numbers;
    },
  };
}

test('a search of 300 segments reads three files, and opens only the segment with the order', async () => {
  const { files, gather, columns, opened } = await archiveOf(300);
  expect(await gather()).toBe(300);
  expect((await columns()).map(({ length }) => length)).toEqual([128, 128, 44]);
  for (const n of [0, 127, 128, 299]) expect(await opened(orderOf(n))).toEqual([n]);
  const read = vi.spyOn(files, 'read');
  expect(await opened('9876543')).toEqual([]);
  // The table, the page of the number, and that of tables of numbers.
  expect(read).toHaveBeenCalledTimes(3 * 3);
});

const columnOfEvents = async (hasColumn: boolean) => {
  const { files, catalog, gather } = await archiveOf(0);
  const writer = new FileWriter({ blockBytes: 20_000 });
  if (!hasColumn) vi.spyOn(writer, 'addSection').mockReturnValue(0);
  for (let n = 1; n <= 30; n++) writer.add({ ...KEY, id: `${n}-0`, kind: 'json', content: event(n).body });
  const segment = await storeSegment(files, writer, { partition: 0, after: NO_ID, last: '30-0', expired: NO_ID }, 0);
  catalog.push(segment);
  const read = vi.spyOn(files, 'read');
  await gather();
  const readsLines = read.mock.calls.some(([name, at]) => name === segment.name && at === 0);
  const [column] = await readColumns(files, (await listGathered(files))[0]!);
  return { readsLines, bits: column?.bits.toString('hex') };
};

test('the column in a segment is the one that its lines give, and gathering reads no line for it', async () => {
  const [today, earlier] = [await columnOfEvents(true), await columnOfEvents(false)];
  expect([today.readsLines, earlier.readsLines, today.bits]).toEqual([false, true, earlier.bits]);
});

test('with nothing new, nothing is read or written again', async () => {
  const { files, gather, tidy } = await archiveOf(3);
  await gather();
  const calls = [vi.spyOn(files, 'read'), vi.spyOn(files, 'write')];
  await tidy();
  expect([await gather(), ...calls.map(({ mock }) => mock.calls.length)]).toEqual([0, 0, 0]);
});

test('a replaced segment leaves its file without a read of the others, and its successor joins it', async () => {
  const { files, catalog, write, gather, tidy, columns, opened } = await archiveOf(3);
  await gather();
  await write(0, 'order 5555555');
  expect(await opened('5555555')).toEqual([0]);
  const read = vi.spyOn(files, 'read');
  await tidy();
  expect(await columns()).toEqual([[catalog[1]?.name, catalog[2]?.name]]);
  expect(read.mock.calls.filter(([name]) => name.startsWith('items/'))).toEqual([]);
  expect([await gather(), (await columns()).length, await opened(orderOf(0))]).toEqual([1, 1, []]);
});

test('on a full disk, the file with a replaced segment is still removed', async () => {
  const { files, write, gather, tidy, columns } = await archiveOf(3);
  await gather();
  await write(1, 'erased');
  vi.spyOn(files, 'write').mockRejectedValue(new FileError('unavailable', 'the disk is full'));
  await expect(tidy()).rejects.toThrow('the disk is full');
  expect(await columns()).toEqual([]);
});

test('a segment that another archiver replaces meanwhile stays in no file', async () => {
  const { files, catalog, write, gather, columns } = await archiveOf(2);
  const store = files.write;
  vi.spyOn(files, 'write').mockImplementationOnce(async (name, bytes) => {
    await write(1, 'erased');
    await store(name, bytes);
  });
  await gather();
  expect(await columns()).toEqual([catalog.map(({ name }) => name)]);
});

test('two archivers leave each column once, and a lost segment does not stop them', async () => {
  const { files, catalog, gather, tidy, columns, opened } = await archiveOf(5);
  await files.remove(catalog[2]!.name);
  await Promise.all([gather(), gather(new Gatherer(files))]);
  await tidy();
  expect((await columns()).flat().toSorted()).toEqual(catalog.toSpliced(2, 1).map(({ name }) => name));
  expect(await opened(orderOf(4))).toEqual([4, 2]);
});

test('gathering that is stopped keeps what it has done', async () => {
  const { gather } = await archiveOf(5);
  let asked = 0;
  const first = await gather(undefined, () => ++asked <= 3);
  expect([first, await gather()]).toEqual([2, 3]);
});

test('a damaged file hides no order', async () => {
  const { files, gather, opened } = await archiveOf(2);
  await gather();
  const [{ name, tableBytes }] = (await listGathered(files)) as [Awaited<ReturnType<typeof listGathered>>[0]];
  const bytes = files.bytes.get(name)!;
  const pages = bytes.subarray(tableBytes);
  const pageBytes = pages.length / 1_024;
  const damages = fc.oneof(
    fc.nat(bytes.length).map((at) => Buffer.from(bytes).fill(0, at)),
    fc.nat(tableBytes - 1).map((at) => Buffer.from(bytes).fill((bytes[at] as number) ^ 1, at, at + 1)),
    fc.nat(bytes.length).map((length) => bytes.subarray(0, length)),
    // Each page is whole, and in the place of another.
    fc.constant(
      Buffer.concat([bytes.subarray(0, tableBytes), pages.subarray(pageBytes), pages.subarray(0, pageBytes)]),
    ),
  );
  await fc.assert(
    fc.asyncProperty(damages, fc.nat(1), async (damaged, n) => {
      files.bytes.set(name, damaged);
      expect(await opened(orderOf(n))).toContain(n);
    }),
  );
});

test('an archiver replaces a file whose table is damaged', async () => {
  const { files, gather } = await archiveOf(2);
  await gather();
  const [old] = await listGathered(files);
  files.bytes.get(old!.name)!.fill(0, 0, 5);
  expect(await gather(new Gatherer(files))).toBe(2);
  const [file, ...others] = await listGathered(files);
  const table = await readGatheredTable(files, file!);
  expect([others, (await segmentsWithout(files, file!, table, [[1]])).size]).toEqual([[], 2]);
});
