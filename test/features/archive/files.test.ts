// The format of the files: what is written comes back, and no change of a file goes unnoticed.
import fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import { readErased, storeErased } from '../../../src/features/archive/format/erased-file.ts';
import { FileError } from '../../../src/lib/object-store/errors.ts';
import { FileReader, openSegment } from '../../../src/features/archive/format/file-reader.ts';
import { writeVerified } from '../../../src/lib/object-store/file-store.ts';
import { FileWriter, storeSegment } from '../../../src/features/archive/format/file-writer.ts';
import { earliest, gapsIn, idBefore, isAfter, isEmpty, isIn, latest, NO_ID } from '../../../src/model/log-id.ts';
import { chainOf } from '../../../src/features/archive/format/inventory.ts';
import { storeJournal } from '../../../src/features/archive/format/journal-file.ts';
import { type ArchivedItem, itemIn, lineOf } from '../../../src/features/archive/format/line.ts';
import {
  ERASED,
  listOurs,
  listSegments,
  newSegment,
  type Segment,
  segmentIn,
} from '../../../src/features/archive/format/names.ts';
import { parseLocation } from '../../../src/lib/object-store/location.ts';
import { PAGE_BYTES } from '../../../src/features/archive/format/search-filter.ts';
import { SegmentCache } from '../../../src/features/archive/format/segment-cache.ts';
import { FOOTER_BYTES, FORMAT } from '../../../src/features/archive/format/table.ts';
import { checksum, compress, skippableHeader } from '../../../src/lib/zstd.ts';
import { archivedItemOf, entryOf } from '../../../src/features/archive/redis/archived-entry.ts';
import type { StreamEntry } from '../../../src/redis/data/stream-entry.ts';
import { termOfOrigin, TERMS_VERSION } from '../../../src/features/search/terms.ts';
import { event } from '../../../stack/events.ts';
import { anyCharacter } from '../../support/any-character.ts';
import { entryFieldsOf } from '../../support/entry-fields.ts';
import { useFakeTime } from '../../support/fake-time.ts';
import { MemoryFiles } from '../../support/memory-files.ts';
import { queryOf } from '../../support/query.ts';

const SEEDED = { seed: 49 };
const DIGEST = '0123456789'.repeat(4);

const eventItem = (n: number): ArchivedItem => {
  const { source, key, body } = event(n);
  const details = JSON.stringify({ dedupKey: key });
  return {
    partition: 3,
    id: `${1_800_000_000_000 + n}-0`,
    digest: DIGEST,
    source,
    kind: 'json',
    token: 't',
    details,
    original: null,
    content: body,
  };
};

async function stored(items: readonly ArchivedItem[], blockBytes?: number) {
  const files = new MemoryFiles();
  const writer = new FileWriter({ blockBytes });
  for (const item of items) writer.add(item);
  const about = { partition: 3, after: NO_ID, last: items.at(-1)?.id ?? '1-0', expired: NO_ID };
  return { files, segment: await storeSegment(files, writer, about, 0) };
}

const allItems = async (files: MemoryFiles, segment: Segment, mode: 'whole' | 'parts'): Promise<ArchivedItem[]> =>
  (await Array.fromAsync((await openSegment(files, segment, mode)).allLines())).map(itemIn);

test('every entry comes back from a file as it was in the log', async () => {
  const text = fc.string({ unit: anyCharacter });
  const original = fc.record(
    {
      method: fc.constant('PUT'),
      query: text,
      headers: fc.dictionary(text, text),
      body: fc.uint8Array().map((bytes) => Buffer.from(bytes)),
    },
    { requiredKeys: ['method', 'query', 'headers'] },
  );
  const content = fc.record({ kind: fc.constantFrom('json' as const, 'string' as const), text });
  const details = fc.record({ dedupKey: text, headers: fc.dictionary(text, text) }, { requiredKeys: [] });
  const item = fc.record({ content, details, original }, { requiredKeys: ['content', 'details'] });
  await fc.assert(
    fc.asyncProperty(fc.array(item), fc.integer({ min: 1, max: 2_000 }), async (items, blockBytes) => {
      const entries = items.map((one, i): StreamEntry => [`7-${i}`, entryFieldsOf(one, 'acme/shop', 'token')]);
      const { files, segment } = await stored(
        entries.map((entry) => archivedItemOf(entry, 3, DIGEST)),
        blockBytes,
      );
      expect((await allItems(files, segment, 'parts')).map(entryOf)).toEqual(entries);
      const keys = await (await openSegment(files, segment, 'whole')).keys();
      expect(keys).toEqual(entries.map(([id]) => ({ partition: 3, id, digest: DIGEST, source: 'acme/shop' })));
      expect(segmentIn(segment)).toEqual(segment);
    }),
    SEEDED,
  );
});

test('an entry with a field of a newer version is refused, because trimming would lose the field', () => {
  const fields = ['c', 'text', 'm', 's shop token', 'd', '{}', 'o', '{}', 'z', 'new'];
  expect(() => archivedItemOf(['1-0', fields], 0, DIGEST)).toThrow(/update the archiver/);
  expect(() => archivedItemOf(['1-0', ['c', 'text', 'm', 'b shop token']], 0, DIGEST)).toThrow(/update the archiver/);
});

const events = Array.from({ length: 60 }, (_, n) => eventItem(n));

test('of a changed or cut file, a reader gets the right items or an error', async () => {
  const { files, segment } = await stored(events, 32_768);
  const bytes = files.bytes.get(segment.name) as Buffer;
  // Half of the changes are near the end, where lengths and positions are.
  const position = fc.oneof(
    fc.nat(bytes.length - 1),
    fc.nat(600).map((back) => bytes.length - 1 - back),
  );
  const change = fc.oneof(
    position.map((at) => bytes.subarray(0, at)),
    fc.tuple(position, fc.uint8Array({ minLength: 1, maxLength: 8 })).map(([at, noise]) => {
      const changed = Buffer.from(bytes);
      Buffer.from(noise).copy(changed, at);
      return changed;
    }),
    fc
      .tuple(position, fc.nat(50))
      .map(([at, length]) => Buffer.concat([bytes.subarray(0, at), bytes.subarray(at + 1 + length)])),
  );
  let errors = 0;
  await fc.assert(
    fc.asyncProperty(change, fc.boolean(), async (changed, isListed) => {
      fc.pre(!changed.equals(bytes));
      files.bytes.set(segment.name, changed);
      // The catalog has the size that the file had, and a listing the one that it has.
      const file = isListed ? { ...segment, size: changed.length } : segment;
      await expect(allItems(files, file, 'whole')).rejects.toMatchObject({ code: 'damaged' });
      const result = await allItems(files, file, 'parts').catch((error: unknown) => error);
      if (result instanceof FileError) errors++;
      expect(result instanceof FileError ? events : result).toEqual(events);
      expect(files.longestRead).toBeLessThanOrEqual(bytes.length + 1);
    }),
    { ...SEEDED, numRuns: 400 },
  );
  expect(errors).toBeGreaterThan(200);
});

test('a file under the name of another one is damaged', async () => {
  const { files, segment } = await stored(events);
  for (const other of [{ last: '1900000000000-0' }, { after: '1-0' }, { partition: 4 }])
    await expect(openSegment(files, { ...segment, ...other }, 'parts')).rejects.toMatchObject({ code: 'damaged' });
});

test('a file with a newer format is refused, and not misread', async () => {
  const { files, segment } = await stored(events.slice(0, 1));
  const { table } = await openSegment(files, segment, 'parts');
  const text = Buffer.from(JSON.stringify({ ...table, format: FORMAT + 1 }));
  const frame = compress(text);
  const footer = Buffer.alloc(FOOTER_BYTES);
  [frame.length, text.length, checksum(frame)].forEach((number, i) => footer.writeUInt32LE(number, 4 * i));
  const bytes = Buffer.concat([frame, skippableHeader(FOOTER_BYTES), footer]);
  await files.write(segment.name, bytes);
  await expect(openSegment(files, { ...segment, size: bytes.length }, 'parts')).rejects.toMatchObject({
    code: 'refused',
  });
});

test('a filter with the terms of another version rules out nothing', async () => {
  const { files, segment } = await stored(events.slice(0, 1));
  const { table } = await openSegment(files, segment, 'parts');
  const blocksFor = (version: number) =>
    new FileReader(segment.name, { ...table, filter: { ...table.filter!, version } }, (at, length) =>
      files.read(segment.name, at, length),
    ).blocksWith(queryOf('987654321', 'whole').terms, table.blocks);
  expect([await blocksFor(TERMS_VERSION), await blocksFor(TERMS_VERSION + 1)]).toEqual([[], table.blocks]);
});

test('a filter leads to the blocks that have all terms of any one list', async () => {
  const items = ['order 4711', 'order 4712', 'order 4713'].map((content, n): ArchivedItem => ({
    ...eventItem(n),
    source: n === 1 ? 'acme/shop' : 'shop',
    content,
  }));
  const { files, segment } = await stored(items, 1);
  const reader = await openSegment(files, segment, 'parts');
  const { blocks } = reader.table;
  const [first = [], second = [], third = []] = ['4711', '4712', '4713'].flatMap(
    (text) => queryOf(text, 'whole').terms,
  );
  expect(await reader.blocksWith([third, first], blocks)).toEqual([blocks[0], blocks[2]]);
  expect(await reader.blocksWith([third], blocks.slice(1))).toEqual([blocks[2]]);
  expect(await reader.blocksWith([[...first, ...second]], blocks)).toEqual([]);
  expect(await reader.blocksWith([[termOfOrigin('space', 'acme')]], blocks)).toEqual([blocks[1]]);
});

const wordsOf = (n: number): string[] => Array.from({ length: 500 }, (_, i) => `${10_000 * (n + 1) + i}`);

/** Each item is a block, and has enough words for a filter of several pages. */
async function withLongFilter() {
  const items = [0, 1, 2].map((n) => ({ ...eventItem(n), content: wordsOf(n).join(' ') }));
  const { files, segment } = await stored(items, 1);
  const reader = await openSegment(files, segment, 'parts');
  const { blocks, filter } = reader.table;
  const blocksWith = async (word: string): Promise<number[]> =>
    (await reader.blocksWith(queryOf(word, 'whole').terms, blocks)).map((block) => blocks.indexOf(block));
  return { files, segment, filter: filter!, blocksWith };
}

test('a filter of several pages leads to the block of each word', async () => {
  const { filter, blocksWith } = await withLongFilter();
  expect(filter.pages).toBeGreaterThan(2);
  expect(await Promise.all(['10000', '10499', '20007', '30123'].map(blocksWith))).toEqual([[0], [0], [1], [2]]);
});

test('a filter that is damaged or cut rules out nothing', async () => {
  const { files, segment, filter, blocksWith } = await withLongFilter();
  const bytes = files.bytes.get(segment.name) as Buffer;
  bytes.fill(0, filter.at, filter.at + filter.pages * PAGE_BYTES);
  expect(await blocksWith('20007')).toEqual([0, 1, 2]);
  await files.write(segment.name, bytes.subarray(0, filter.at));
  expect(await blocksWith('20007')).toEqual([0, 1, 2]);
});

test('a file that is written again from its lines is the same, with its filter', () => {
  const [first, again] = [new FileWriter(), new FileWriter()];
  for (const item of events.slice(0, 3)) {
    first.add(item);
    again.addLine(item, lineOf(item));
  }
  expect(again.finish({}).equals(first.finish({}))).toBe(true);
});

test('a block ends with the line that fills 256 KiB', async () => {
  const items = [0, 1, 2, 3, 4].map((n) => ({ ...eventItem(n), content: ' '.repeat(100_000) }));
  const { files, segment } = await stored(items);
  const { table } = await openSegment(files, segment, 'parts');
  expect(table.blocks.map(({ last }) => last)).toEqual(['1800000000002-0-3', '1800000000004-0-3']);
});

test.each(['whole', 'parts'] as const)('a file with a long table of blocks can be read: %s', async (mode) => {
  const items = Array.from({ length: 1_000 }, (_, n) => ({ ...eventItem(0), id: `7-${n}`, content: `${n}` }));
  const { files, segment } = await stored(items, 1);
  expect(await allItems(files, segment, mode)).toEqual(items);
});

test('a list of erased items has their ids, with their partitions', async () => {
  const files = new MemoryFiles();
  await storeErased(files, ['7-0-0', '7-12-255']);
  const [file] = await listOurs(files, ERASED);
  expect(await readErased(files, file!)).toEqual(['7-0-0', '7-12-255']);
});

test('a file that is read whole does not depend on the store afterwards', async () => {
  const { files, segment } = await stored(events.slice(0, 1));
  const reader = await openSegment(files, segment, 'whole');
  await files.remove(segment.name);
  expect((await Array.fromAsync(reader.allLines())).map(itemIn)).toEqual(events.slice(0, 1));
});

test('a file of more than 256 MiB is damaged, and is not read', async () => {
  const files = new MemoryFiles();
  const huge = { ...segmentOf(0, 9), size: 256 * 1_048_576 + 1 };
  await expect(openSegment(files, huge, 'whole')).rejects.toMatchObject({ code: 'damaged' });
  expect(files.longestRead).toBe(0);
});

test('a file with bytes after its end is damaged', async () => {
  const { files, segment } = await stored(events.slice(0, 1));
  await files.write(segment.name, Buffer.concat([files.bytes.get(segment.name) as Buffer, Buffer.alloc(1)]));
  await expect(openSegment(files, segment, 'whole')).rejects.toMatchObject({ code: 'damaged' });
});

test('a read from a volume that hangs fails in time', async () => {
  const { files, segment } = await stored(events.slice(0, 1));
  useFakeTime();
  files.read = () => new Promise(() => {});
  const failed = vi.fn<(error: unknown) => void>();
  new SegmentCache(files).keys(segment).catch(failed);
  await vi.advanceTimersByTimeAsync(10_000);
  expect(failed.mock.calls).toMatchObject([[{ code: 'unavailable' }]]);
});

test('a volume that hangs gets 16 reads at once, and none that has waited too long for its turn', async () => {
  useFakeTime();
  const files = new MemoryFiles();
  const volume = Promise.withResolvers<Buffer>();
  const read = vi.spyOn(files, 'read').mockReturnValue(volume.promise);
  const cache = new SegmentCache(files);
  for (let n = 0; n < 20; n++) cache.keys({ ...segmentOf(n, n + 1), size: 100 }).catch(() => {});
  await vi.advanceTimersByTimeAsync(10_000);
  volume.resolve(Buffer.alloc(0));
  await vi.advanceTimersByTimeAsync(1);
  expect(read).toHaveBeenCalledTimes(16);
});

test('the cache frees what it has read after five minutes', async () => {
  const { files, segment } = await stored(events.slice(0, 1));
  useFakeTime();
  // For the cache, the time 0 means "no limit".
  await vi.advanceTimersByTimeAsync(1);
  const cache = new SegmentCache(files);
  const keys = await cache.keys(segment);
  await vi.advanceTimersByTimeAsync(299_000);
  expect(await cache.keys(segment)).toBe(keys);
  await vi.advanceTimersByTimeAsync(2_000);
  expect(await cache.keys(segment)).not.toBe(keys);
});

test('the cache keeps the latest 32 MiB of lines', async () => {
  const files = new MemoryFiles();
  const writer = new FileWriter({ hasFilter: false });
  const line = Buffer.alloc(1_048_576, ' ');
  line.write('{"id":"7-0-3"}');
  line.write('\n', line.length - 1);
  writer.addLine({ partition: 3, id: '7-0', digest: DIGEST, source: 'shop' }, line);
  const range = { after: NO_ID, last: '7-0' };
  const segment = await storeSegment(files, writer, { partition: 3, ...range, expired: NO_ID }, 0);
  const cache = new SegmentCache(files);
  const linesOf = (n: number) => Array.fromAsync(cache.lines({ ...segment, name: `${n}` }, range, 'asc'));
  for (let n = 0; n < 32; n++) {
    await files.write(`${n}`, files.bytes.get(segment.name) as Buffer);
    await linesOf(n);
  }
  files.bytes.clear();
  expect(await linesOf(1)).toHaveLength(1);
  await expect(linesOf(0)).rejects.toMatchObject({ code: 'missing' });
});

test.each([
  ['the latest 256 files', 257, 1],
  ['the latest 100,000 items', 10, 11_000],
])('the cache keeps the keys of %s', async (_, fileCount, itemCount) => {
  const files = new MemoryFiles();
  const writer = new FileWriter({ hasFilter: false });
  for (let n = 0; n < itemCount; n++) writer.addKey({ partition: 3, id: `7-${n}`, digest: DIGEST, source: 'shop' });
  const segment = await storeSegment(files, writer, { partition: 3, after: NO_ID, last: '8-0', expired: NO_ID }, 0);
  const cache = new SegmentCache(files);
  const keysOf = (n: number) => cache.keys({ ...segment, name: `${n}` });
  for (let n = 0; n < fileCount; n++) {
    await files.write(`${n}`, files.bytes.get(segment.name) as Buffer);
    await keysOf(n);
  }
  files.bytes.clear();
  expect(await keysOf(1)).toHaveLength(itemCount);
  await expect(keysOf(0)).rejects.toMatchObject({ code: 'missing' });
});

test.each<[string, (files: MemoryFiles) => Promise<unknown>]>([
  ['a segment', (files) => storeSegment(files, new FileWriter(), { ...segmentOf(0, 9), expired: NO_ID }, 0)],
  ['a journal file', (files) => storeJournal(files, new FileWriter(), { parts: [] })],
  ['a list of erased items', (files) => storeErased(files, ['7-0-0'])],
])('%s does not count as stored if its write fails', async (_, store) => {
  const files = new MemoryFiles();
  files.write = () => Promise.reject(new Error('no space left'));
  await expect(store(files)).rejects.toThrow('no space left');
});

test('an upload that the store confirms and cuts is noticed, and removed', async () => {
  const files = new MemoryFiles();
  files.write = async (name, bytes) => void files.bytes.set(name, bytes.subarray(1));
  await expect(writeVerified(files, 'a', Buffer.from('text'))).rejects.toThrow('came back changed');
  expect(files.bytes.size).toBe(0);
});

test.each([
  ['drops', () => null],
  ['changes', (bytes: Buffer) => Buffer.alloc(bytes.length)],
  ['pads', (bytes: Buffer) => Buffer.concat([bytes, Buffer.alloc(1)])],
])('an upload that the store confirms and %s is a failed write, not a lost file', async (_, kept) => {
  const files = new MemoryFiles();
  files.write = async (name, bytes) => {
    const changed = kept(bytes);
    if (changed !== null) files.bytes.set(name, changed);
  };
  await expect(writeVerified(files, 'a', Buffer.from('text'))).rejects.toMatchObject({ code: 'unavailable' });
});

test('the cache returns the lines of any range in both orders, and keeps no failure', async () => {
  const { files, segment } = await stored(events, 32_768);
  const cache = new SegmentCache(files);
  const bytes = files.bytes.get(segment.name) as Buffer;
  files.bytes.delete(segment.name);
  await expect(cache.keys(segment)).rejects.toMatchObject({ code: 'missing' });
  files.bytes.set(segment.name, bytes);
  const id = fc.integer({ min: -1, max: events.length }).map((n) => `${1_800_000_000_000 + n}-0`);
  await fc.assert(
    fc.asyncProperty(id, id, fc.constantFrom('asc' as const, 'desc' as const), async (after, last, order) => {
      const lines = (await Array.fromAsync(cache.lines(segment, { after, last }, order))).flat();
      const wanted = events.map((one) => one.id).filter((one) => isIn(one, { after, last }));
      expect(lines.map((line) => line.id)).toEqual(order === 'asc' ? wanted : wanted.toReversed());
    }),
    SEEDED,
  );
});

const segmentOf = (after: number, last: number, version = 0): Segment =>
  newSegment({ partition: 0, after: `${after}-0`, last: `${last}-0`, version, items: 1 }, Buffer.alloc(1));

test('ids of one millisecond are ordered by their numbers', () => {
  expect([isAfter('7-10', '7-9'), isAfter('7-9', '7-10'), isAfter('7-9', '7-9')]).toEqual([true, false, false]);
  expect(['7-10', '7-0', NO_ID].map(idBefore)).toEqual(['7-9', '6-999999999999999', NO_ID]);
});

test.each([
  ['7-9', '7-10'],
  ['9-5', '10-0'],
])('%s is earlier than %s, although its text sorts later', (first, second) => {
  expect([earliest(first, second), earliest(second, first)]).toEqual([first, first]);
  expect([latest(first, second), latest(second, first)]).toEqual([second, second]);
  expect([isEmpty({ after: first, last: second }), isEmpty({ after: second, last: first })]).toEqual([false, true]);
});

test('a listing of segments begins after an id, and leaves out the files of other programs', async () => {
  const files = new MemoryFiles();
  const segments = [segmentOf(0, 9), segmentOf(9, 10), segmentOf(10, 100)];
  for (const { name } of segments)
    for (const ending of ['', '.partial']) await files.write(name + ending, Buffer.alloc(1));
  expect(await Array.fromAsync(listSegments(files, 0, '9-0'))).toEqual(segments.slice(1));
});

test('a chain goes on after each of several gaps, at the nearest segment', () => {
  const segments = [segmentOf(5, 9), segmentOf(10, 20), segmentOf(100, 200)];
  expect(chainOf(segments.toReversed())).toEqual(segments);
});

test('of equal versions, a chain takes the one with the most items', () => {
  const [fewer, more] = [1, 2].map((items) => ({ ...segmentOf(0, 10), items }));
  expect([chainOf([fewer!, more!]), chainOf([more!, fewer!])]).toEqual([[more], [more]]);
});

test('a chain takes the newest versions, avoids dead ends, and shows its gaps', () => {
  const right = [segmentOf(0, 10), segmentOf(10, 20, 2), segmentOf(20, 30), segmentOf(40, 50)];
  const others = [segmentOf(0, 5), segmentOf(10, 25), segmentOf(10, 20, 1)];
  const chain = chainOf([...others, ...right]);
  expect(chain).toEqual(right);
  expect(gapsIn({ after: NO_ID, last: '60-0' }, chain)).toEqual([
    { after: '30-0', last: '40-0' },
    { after: '50-0', last: '60-0' },
  ]);
});

test('the gaps of a range have exactly the ids that no other range has, however these overlap', () => {
  const range = fc.tuple(fc.nat(20), fc.nat(20)).map(([after, last]) => ({ after: `${after}-0`, last: `${last}-0` }));
  const ids = Array.from({ length: 22 }, (_, n) => `${n}-0`);
  fc.assert(
    fc.property(range, fc.array(range, { maxLength: 5 }), (whole, others) => {
      const inGaps = gapsIn(whole, others).flatMap((gap) => ids.filter((id) => isIn(id, gap)));
      expect(inGaps).toEqual(ids.filter((id) => isIn(id, whole) && !others.some((other) => isIn(id, other))));
    }),
    { ...SEEDED, numRuns: 300 },
  );
});

test.each([
  ['/var/archive', { kind: 'folder', path: '/var/archive' }],
  ['file:///var/my%20archive', { kind: 'folder', path: '/var/my archive' }],
  ['s3://events', { endpoint: null, name: 'events', prefix: '' }],
  ['s3://events/a/b/', { endpoint: null, name: 'events', prefix: 'a/b/' }],
  ['https://store.example:9000/events/a', { endpoint: 'https://store.example:9000', name: 'events', prefix: 'a/' }],
])('%s is a location', (text, location) => expect(parseLocation(text)).toMatchObject(location));

test.each([
  'https://store.example',
  'gs://events',
  'ftp://store.example/events',
  'https://store.example:port/events',
  's3://:secret@events',
  's3://events/a#b',
  's3://key:secret@events',
  's3://events?region=x',
  's3:events',
  's3://e/%',
])('%s is no location', (text) => expect(parseLocation(text)).toBeNull());
