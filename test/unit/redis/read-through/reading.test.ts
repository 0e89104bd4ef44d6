// Readers skip no item and show no erased or expired one, whatever happens to the log and the files while they read.
import type { Redis } from 'ioredis';
import { describe, expect, test, vi } from 'vitest';
import { FileError } from '../../../../src/lib/object-store/errors.ts';
import { openSegment } from '../../../../src/features/archive/format/file-reader.ts';
import { FileWriter, storeSegment } from '../../../../src/features/archive/format/file-writer.ts';
import { compareIds, MAX_ID, msOf, NO_ID } from '../../../../src/model/log-id.ts';
import type { ArchivedItem } from '../../../../src/features/archive/format/line.ts';
import { newSegment, type Segment } from '../../../../src/features/archive/format/names.ts';
import { SegmentCache } from '../../../../src/features/archive/format/segment-cache.ts';
import { entryOf } from '../../../../src/features/archive/redis/archived-entry.ts';
import { ArchivedItems } from '../../../../src/features/archive/redis/archived-items.ts';
import { Catalog, memberOf } from '../../../../src/features/archive/redis/catalog.ts';
import { RedisEventLog } from '../../../../src/features/archive/redis/event-log.ts';
import { existing, indexEntries } from '../../../../src/features/archive/redis/index-entries.ts';
import { ReadThrough } from '../../../../src/features/archive/redis/read-through.ts';
import { indexKey } from '../../../../src/redis/data/keys.ts';
import { type LogReader, redisLogReader } from '../../../../src/redis/data/log-reader.ts';
import type { Shard } from '../../../../src/redis/data/shards.ts';
import { type LogRange, redisLogs } from '../../../../src/features/items/redis/read/read-log.ts';
import { BEGINNING, type ScanOptions } from '../../../../src/features/search/event-log.ts';
import type { TermLists } from '../../../../src/features/search/query.ts';
import { useFakeTime } from '../../../support/fake-time.ts';
import { keepsAll } from '../../../support/memory-event-log.ts';
import { MemoryFiles } from '../../../support/memory-files.ts';
import { singleShard } from '../../../support/open-store.ts';
import { queryOf } from '../../../support/query.ts';

const KEYSPACE = { prefix: '', partitions: 1, buckets: 8 };

/** Both ends count, and the second may be the lower one. */
const from = (first: number, last: number): number[] =>
  Array.from({ length: Math.abs(last - first) + 1 }, (_, i) => (last < first ? first - i : first + i));
const numbersIn = (items: readonly { readonly id: string }[]): number[] => items.map(({ id }) => msOf(id));

const itemNumber = (n: number): ArchivedItem => ({
  partition: 0,
  id: `${n}-0`,
  digest: `${n}`.padStart(40, '0'),
  source: 'shop',
  kind: 'string',
  token: 't',
  details: null,
  original: null,
  content: `order 4711, line ${n}`,
});

/** Whether an id is within a bound of XRANGE. `side` is 1 for the lower one, and -1 for the upper one. */
function isWithin(id: string, bound: string, side: number): boolean {
  if (bound === '-' || bound === '+') return true;
  const order = side * compareIds(id, bound.replace('(', ''));
  return bound.startsWith('(') ? order > 0 : order >= 0;
}

/** The items 1 to 14. Three segments have the first 12, with one in each block. The first 8 have left the log. */
async function partition(itemOf = itemNumber) {
  const files = new MemoryFiles();
  const segments: Segment[] = [];
  const addSegment = async (number: number, version = 0): Promise<void> => {
    const writer = new FileWriter({ blockBytes: 1 });
    for (const n of from(4 * number + 1, 4 * number + 4)) writer.add(itemOf(n));
    const about = { partition: 0, after: `${4 * number}-0`, last: `${4 * number + 4}-0`, expired: NO_ID };
    files.bytes.delete(segments[number]?.name ?? '');
    segments[number] = await storeSegment(files, writer, about, version);
  };
  for (const number of [0, 1, 2]) await addSegment(number);
  const marks: Record<string, string> = { sealed: '12-0', trimmed: '8-0' };
  const erased = new Set<number>();
  const beforeLogRead = vi.fn<() => void>();
  const inLog = (low: string, high: string) =>
    from(1, 14)
      .filter((n) => n > msOf(marks['trimmed'] ?? NO_ID) && !erased.has(n))
      .map((n) => entryOf(itemNumber(n)))
      .filter(([id]) => isWithin(id, low, 1) && isWithin(id, high, -1))
      .map(([id, fields]) => [Buffer.from(id), fields.map((field) => Buffer.from(field))]);
  const indexedId = (digest: string) => (erased.has(Number(digest)) ? null : `${Number(digest)}-0`);
  const redis = {
    hmget: async (_key: string, ...names: string[]) => names.map((name) => marks[name] ?? null),
    hget: async (_key: string, digest: Buffer) => indexedId(digest.toString('hex')),
    eval: async (...args: unknown[]) =>
      Array.from((args.at(-1) as Buffer).toString('hex').matchAll(/14(.{40})/g), ([, hex]) => indexedId(hex!)).join(
        ' ',
      ),
    zrangebylex: async (...[, min, , , , count]: [string, string, string, string, number, number]) =>
      segments
        .map(memberOf)
        .filter((member) => member >= min.slice(1))
        .slice(0, count),
    xrange: async (_key: string, low: string, high: string) => inLog(low, high),
    xrangeBuffer: async (_key: string, low: string, high: string) => inLog(low, high),
    async callBuffer(command: string, ...args: string[]) {
      beforeLogRead();
      if (command === 'XREAD') return [[args.at(-2), inLog(`(${args.at(-1)}`, '+').slice(0, Number(args[1]))]];
      if (args[0]?.includes('pageBytes')) {
        const next = inLog(args[7]!, args[6]!);
        return [[Number(next.length < Number(args[3])), ...next.slice(0, Number(args[3]))]];
      }
      const [order, first = '', last = '', count] = args.slice(3);
      const all = order === 'asc' ? inLog(first, last) : inLog(last, first).toReversed();
      return [all.length < Number(count) ? 1 : 0, ...all.slice(0, Number(count))];
    },
  } as unknown as Redis;
  const observer = { archiveFailed: vi.fn<(error: FileError) => void>() };
  const shards = singleShard({ pages: redis } as Shard, KEYSPACE);
  const archive = new ArchivedItems(KEYSPACE, new SegmentCache(files), observer);
  const through = new ReadThrough({ keyspace: KEYSPACE, isCluster: false }, archive);
  const events = new RedisEventLog({ shards, files, observer, deadlineMs: 0 });
  const [logs, reader] = [through.logs(redisLogs(KEYSPACE)), through.reader(redisLogReader(shards))];

  /** As a sweep does, after a reader has found the segment in the catalog. */
  const replaceWhenRead = (number: number): void => {
    const read = files.read.bind(files);
    const { name: former } = segments[number]!;
    files.read = async (name, at, length) => {
      if (name === former) await addSegment(number, 1);
      return read(name, at, length);
    };
  };
  const part = async (range: Partial<LogRange>): Promise<number[]> => {
    const all = { partition: 0, order: 'asc', first: '-', last: '+', count: 100, maxBytes: 10_000 } as const;
    return (await logs.part(redis, { ...all, ...range })).entries.map(([id]) => msOf(id));
  };
  const page = async (id: string) => {
    const [first] = await reader.after(redis, [{ partition: 0, id }], 100);
    return [first?.entries.map(([one]) => msOf(one)), first?.isEnd];
  };
  const slicesOf = (options: Partial<ScanOptions> = {}) => {
    const range = { partition: 0, after: BEGINNING, before: { ms: 99, seq: 0 } };
    return Array.fromAsync(events.scan(range, { terms: [[]], keeps: keepsAll, pace: async () => {}, ...options }));
  };
  const scan = async (terms: TermLists = [[]]) => {
    const slices = await slicesOf({ terms });
    return {
      found: numbersIn(slices.flatMap(({ items }) => items)),
      unreadable: slices.flatMap(({ unreadable }) => (unreadable ? [[unreadable.sinceMs, unreadable.untilMs]] : [])),
      covered: slices.reduce((sum, { covered }) => sum + covered, 0),
    };
  };
  const stored = { files, segments, marks, erased, redis, beforeLogRead, replaceWhenRead };
  return { ...stored, observer, archive, through, logs, reader, events, part, page, slicesOf, scan };
}

test('items that are asked for together share their reads of Redis, and each has its own result', async () => {
  const { archive, redis, erased, files, segments } = await partition();
  erased.add(2);
  files.bytes.delete(segments[1]!.name);
  const catalogReads = vi.spyOn(redis, 'zrangebylex');
  const read = (id: string) => archive.item(redis, 0, id).catch(() => 'unreadable');
  const found = await Promise.all(['12-0', '3-0', '13-0', '2-0', '5-0', '1-1', '1-0', '9-0', '4-0'].map(read));
  const [twelfth, third, first, ninth, fourth] = [12, 3, 1, 9, 4].map(itemNumber);
  expect(found).toEqual([twelfth, third, 'unreadable', null, 'unreadable', null, first, ninth, fourth]);
  // Three segments, the hole, and once more for the missing file.
  expect(catalogReads).toHaveBeenCalledTimes(5);
});

test('an item that is asked for after its erasure gets no result of an earlier read', async () => {
  const { archive, redis, erased } = await partition();
  const [sent, reply] = [Promise.withResolvers<void>(), Promise.withResolvers<string>()];
  vi.spyOn(redis, 'hget').mockImplementationOnce(() => {
    sent.resolve();
    return reply.promise;
  });
  const earlier = archive.item(redis, 0, '3-0');
  await sent.promise;
  erased.add(3);
  expect(await archive.item(redis, 0, '3-0')).toBeNull();
  reply.resolve('3-0');
  expect(await earlier).toEqual(itemNumber(3));
});

test('of an archived entry over the limit, subscriptions get only the size, and nothing once it is erased', async () => {
  const { reader, redis, erased } = await partition();
  const at = (maxBytes?: number) => reader.at(redis, { partition: 0, id: '3-0' }, maxBytes);
  expect([await at(10), await at()]).toEqual([['3-0', [], expect.any(Number)], entryOf(itemNumber(3))]);
  erased.add(3);
  expect(await at(10)).toBeNull();
});

describe('a page', () => {
  test('has only the id of a huge item, which is then read whole', async () => {
    const huge = { ...itemNumber(1), content: '€\u0001"'.repeat(300_000) };
    const { redis, logs, through } = await partition((n) => (n === 1 ? huge : itemNumber(n)));
    const range = { partition: 0, order: 'asc', first: '-', last: '+', count: 9, maxBytes: 10_000 } as const;
    expect((await logs.part(redis, range)).entries).toEqual([['1-0']]);
    expect(await through.entry(redis, { partition: 0, id: '1-0' })).toEqual(entryOf(huge));
  });

  test.each<[Partial<LogRange>, number[]]>([
    [{ first: '3-0', last: '3-0' }, [3]],
    [{ first: '(3-0', last: '(4-0' }, []],
    [{ first: '(3-0', last: '(5-0' }, [4]],
    [{ order: 'desc', first: '8-0', last: '-' }, [8]],
    [{ order: 'desc', first: '3-0', last: '3-0' }, [3]],
    [{ order: 'desc', first: '(3-0', last: '2-0' }, [2]],
    [{ order: 'desc', first: '(3-0', last: '(2-0' }, []],
  ])('of the archive keeps the bounds %j', async (range, expected) => {
    expect(await (await partition()).part(range)).toEqual(expected);
  });

  test('passes over erased items and segments, in both orders', async () => {
    const { erased, part } = await partition();
    for (const n of [1, 2, 3, 4, 5, 8]) erased.add(n);
    expect(await part({})).toEqual([6]);
    for (const n of [1, 2]) erased.delete(n);
    for (const n of [6, 7]) erased.add(n);
    expect(await part({ order: 'desc', first: '8-0', last: '-' })).toEqual([2]);
  });

  test('is the last one downwards only when the archive has no more items', async () => {
    const { redis, logs, erased } = await partition();
    const range = { partition: 0, order: 'desc', first: '2-0', last: '-', count: 1, maxBytes: 10_000 } as const;
    expect(await logs.part(redis, range)).toMatchObject({ entries: { length: 1 }, isLast: false });
    for (const n of [1, 2]) erased.add(n);
    expect(await logs.part(redis, range)).toEqual({ entries: [], isLast: true });
  });

  test('goes on in the file that has replaced its segment', async () => {
    const { part, replaceWhenRead, observer } = await partition();
    replaceWhenRead(0);
    expect(await part({})).toEqual([1]);
    expect(observer.archiveFailed).not.toHaveBeenCalled();
  });

  test('fails for a lost file, and the operator learns why', async () => {
    const { files, part, observer } = await partition();
    files.bytes.clear();
    await expect(part({})).rejects.toMatchObject({ code: 'store-unavailable' });
    expect(observer.archiveFailed.mock.calls).toMatchObject([[{ code: 'missing' }]]);
  });

  test('of a block is within its count and its bytes, but has at least one item that exists', async () => {
    const { files, segments, redis, archive, erased } = await partition();
    const writer = new FileWriter();
    for (const n of from(1, 4)) writer.add(itemNumber(n));
    segments[0] = await storeSegment(files, writer, { ...segments[0]!, expired: NO_ID }, 1);
    const range = { after: NO_ID, last: '4-0' };
    const read = async (count: number, maxBytes: number) =>
      (await archive.entries(redis, { partition: 0, range, order: 'asc', count, maxBytes }, Infinity)).map(([id]) =>
        msOf(id),
      );
    expect(await read(3, 10_000)).toEqual([1, 2, 3]);
    expect(await read(100, writer.lineBytes / 2)).toEqual([1, 2]);
    erased.add(1);
    expect(await read(100, 1)).toEqual([2]);
  });
});

describe('a subscription', () => {
  test('is at its end neither in the archive, nor in a page that it reads after erased items', async () => {
    const { erased, page } = await partition();
    expect(await page('7-0')).toEqual([[8], false]);
    expect(await page('8-0')).toEqual([from(9, 14), true]);
    erased.add(8);
    expect(await page('7-0')).toEqual([from(9, 14), false]);
    for (const n of from(9, 14)) erased.add(n);
    expect(await page('7-0')).toEqual([[], true]);
  });

  test('waits for new entries only if the archive has none for it', async () => {
    const { redis, through } = await partition();
    const after = vi.fn<LogReader['after']>().mockResolvedValue([]);
    const reader = through.reader({ after } as unknown as LogReader);
    const [recent, archived] = [
      { partition: 0, id: '14-0' },
      { partition: 0, id: '2-0' },
    ];
    for (const positions of [[recent], [recent, archived]]) await reader.after(redis, positions, 100, 500);
    expect(after.mock.calls.map(([, positions, , blockMs]) => [positions, blockMs])).toEqual([
      [[recent], 500],
      [[recent], undefined],
    ]);
  });

  test('gets the entries that are trimmed while it reads', async () => {
    const { marks, beforeLogRead, page } = await partition();
    beforeLogRead.mockImplementationOnce(() => (marks['trimmed'] = '12-0'));
    expect(await page('8-0')).toEqual([[9], false]);
  });

  test('gets and counts no content that has expired, although its file still has it', async () => {
    const { marks, redis, reader, page } = await partition();
    marks['expired'] = '2-0';
    const at = (id: string) => reader.at(redis, { partition: 0, id });
    expect([await at('2-0'), await at('3-0')]).toEqual([null, entryOf(itemNumber(3))]);
    expect(await page(NO_ID)).toEqual([[3], false]);
    expect(await reader.countAfter(redis, { partition: 0, id: NO_ID })).toBe(12);
  });

  test('gets only the keys of items that are trimmed and exist', async () => {
    const { redis, through, erased } = await partition();
    const keysAfter = async (after: string) => numbersIn(await through.keys(redis, 0, { after, last: MAX_ID }, 2));
    expect([await keysAfter('1-0'), await keysAfter('7-0'), await keysAfter('8-0')]).toEqual([[2, 3], [8], []]);
    for (const n of from(1, 6)) erased.add(n);
    expect(await keysAfter(NO_ID)).toEqual([7, 8]);
  });
});

describe('a list of events', () => {
  test('has the entries that are trimmed while it reads', async () => {
    const { marks, beforeLogRead, scan } = await partition();
    beforeLogRead.mockImplementationOnce(() => (marks['trimmed'] = '12-0'));
    expect(await scan()).toEqual({ found: from(14, 1), unreadable: [], covered: 14 });
  });

  test('has no content that has expired, although its file still has it', async () => {
    const { marks, scan } = await partition();
    marks['expired'] = '2-0';
    expect((await scan()).found).toEqual(from(14, 3));
  });

  test('goes on in the file that has replaced its segment', async () => {
    const { replaceWhenRead, scan } = await partition();
    replaceWhenRead(1);
    expect(await scan()).toMatchObject({ found: from(14, 1), unreadable: [] });
  });

  test('goes on in the new file if a sweep replaces the segment between two blocks', async () => {
    const { replaceWhenRead, slicesOf } = await partition();
    const keeps: ScanOptions['keeps'] = ({ id }) => {
      if (msOf(id) === 7) replaceWhenRead(1);
      return keepsAll();
    };
    expect(numbersIn((await slicesOf({ keeps })).flatMap(({ items }) => items))).toEqual(from(14, 1));
  });

  test('has only the items of its range from a block that reaches beyond it', async () => {
    const { files, segments, events } = await partition();
    const writer = new FileWriter();
    for (const n of from(1, 4)) writer.add(itemNumber(n));
    segments[0] = await storeSegment(files, writer, { ...segments[0]!, expired: NO_ID }, 1);
    const range = { partition: 0, after: { ms: 1, seq: 0 }, before: { ms: 4, seq: 0 } };
    const slices = events.scan(range, { terms: [[]], keeps: keepsAll, pace: async () => {} });
    expect(numbersIn((await Array.fromAsync(slices)).flatMap(({ items }) => items))).toEqual([3, 2]);
  });

  test('lacks only the items of a damaged block or a lost file, and the operator learns why', async () => {
    const { files, segments, observer, scan } = await partition();
    const segment = segments[0]!;
    const { at } = (await openSegment(files, segment, 'parts')).table.blocks[2]!;
    files.bytes.get(segment.name)?.fill(0, at, at + 4);
    files.bytes.delete(segments[1]!.name);
    expect(await scan()).toMatchObject({
      found: [...from(14, 9), 4, 2, 1],
      unreadable: [
        [4, 8],
        [2, 3],
      ],
    });
    expect(observer.archiveFailed.mock.calls).toMatchObject([[{ code: 'missing' }], [{ code: 'damaged' }]]);
  });

  test('asks an archive that is away only once, and names all that it lacks', async () => {
    const { files, scan } = await partition();
    files.read = () => Promise.reject(new FileError('unavailable', 'no response'));
    const { terms } = queryOf('4711', 'whole');
    expect(await scan(terms)).toMatchObject({ found: from(14, 9), unreadable: [[0, 8]] });
  });

  test('uses the filters of the archive again some time after it was away', async () => {
    useFakeTime();
    const { files, scan } = await partition();
    const { terms } = queryOf('987654321', 'whole');
    using _ = vi.spyOn(files, 'read').mockRejectedValueOnce(new FileError('unavailable', 'no response'));
    expect((await scan(terms)).found).toEqual(from(14, 9));
    vi.advanceTimersByTime(600_000);
    expect((await scan(terms)).found).toEqual([14, 13]);
  });

  test('ends after the newest item, also if all have left the log', async () => {
    const { marks, events } = await partition();
    expect(await events.ends()).toEqual([{ ms: 14, seq: 1 }]);
    marks['trimmed'] = '14-0';
    expect(await events.ends()).toEqual([{ ms: 14, seq: 1 }]);
  });

  test('has the items in Redis and names the others if the catalog has a hole', async () => {
    const { segments, scan } = await partition();
    segments.splice(1, 1);
    expect(await scan()).toMatchObject({ found: from(14, 9), unreadable: [[0, 8]] });
  });

  test('names the trimmed items as unreadable in an instance without the archive', async () => {
    const { redis, observer } = await partition();
    const shards = singleShard({ pages: redis } as Shard, KEYSPACE);
    const events = new RedisEventLog({ shards, files: null, observer, deadlineMs: 0 });
    const range = { partition: 0, after: BEGINNING, before: { ms: 99, seq: 0 } };
    const options = { terms: queryOf('4711', 'whole').terms, keeps: keepsAll, pace: async () => {} };
    const slices = await Array.fromAsync(events.scan(range, options));

    expect(numbersIn(slices.flatMap(({ items }) => items))).toEqual(from(14, 9));
    expect(slices.at(-1)?.unreadable).toEqual({ sinceMs: 0, untilMs: 8, detail: 'the archive is not available' });
    expect(observer.archiveFailed).toHaveBeenCalledOnce();
  });

  test.each([
    [['7-0', '9-0', null], 9],
    [[null, null, null], null],
  ])('knows of the latest expiry in any partition: %j', async (marks, untilMs) => {
    const keyspace = { ...KEYSPACE, partitions: 3 };
    const pages = { eval: async () => marks.map((id) => `${id ?? NO_ID} 0-0 0-0 0`).join('\n') };
    const shards = singleShard({ pages } as unknown as Shard, keyspace);
    const events = new RedisEventLog({ shards, files: null, observer: { archiveFailed() {} }, deadlineMs: 0 });
    expect(await events.expiredUntilMs()).toBe(untilMs);
  });

  test('reads no file for items that Redis still has, unless it searches for a text', async () => {
    const { files, marks, scan } = await partition();
    marks['trimmed'] = NO_ID;
    const read = vi.spyOn(files, 'read');
    expect([(await scan()).found, read.mock.calls]).toEqual([from(14, 1), []]);
  });

  test('says after each slice where the rest begins', async () => {
    const { marks, slicesOf } = await partition();
    marks['trimmed'] = '2-0';
    expect((await slicesOf()).map(({ items, before }) => [numbersIn(items), before])).toEqual([
      [from(14, 11), { ms: 11, seq: 0 }],
      [from(10, 3), { ms: 3, seq: 0 }],
      [[], { ms: 2, seq: 1 }],
      [[2], { ms: 1, seq: 1 }],
      [[1], { ms: 0, seq: 1 }],
    ]);
  });

  test('asks Redis for more entries each time, up to 128, and for fewer after a reply that was cut', async () => {
    const { redis, marks, slicesOf } = await partition();
    marks['trimmed'] = NO_ID;
    const counts: number[] = [];
    let seq = 999;
    redis.callBuffer = async (...args: unknown[]) => {
      counts.push(Number(args[7]));
      const [, fields] = entryOf(itemNumber(1));
      const length = counts.length === 7 ? 3 : Number(args[7]);
      const entries = Array.from({ length }, () => [
        Buffer.from(`50-${--seq}`),
        fields.map((text) => Buffer.from(text)),
      ]);
      return [counts.length === 9 ? 1 : 0, ...entries];
    };
    await slicesOf();
    expect(counts).toEqual([4, 8, 16, 32, 64, 128, 128, 3, 6]);
  });

  test.each([
    ['Redis', NO_ID],
    ['the archive', '12-0'],
  ])('stops in %s when its pace says so', async (_place, trimmed) => {
    const { marks, slicesOf } = await partition();
    Object.assign(marks, { trimmed });
    const aborted = new Error('the client has left');
    // The first read is in Redis.
    const pace = vi.fn<() => Promise<void>>().mockRejectedValue(aborted).mockResolvedValueOnce();
    await expect(slicesOf({ pace })).rejects.toBe(aborted);
  });

  test('counts each byte that it reads from the archive once', async () => {
    const { files, slicesOf } = await partition();
    const read = vi.spyOn(files, 'read');
    const counted = (await slicesOf()).reduce((sum, { archiveBytes }) => sum + archiveBytes, 0);
    expect(counted).toBe(read.mock.calls.reduce((sum, [, , length]) => sum + length, 0));
  });

  test('says that a file is lost, and not that the archive is away', async () => {
    const { files, slicesOf } = await partition();
    files.bytes.clear();
    expect((await slicesOf()).at(-1)?.unreadable?.detail).toBe('a file of the archive is missing or damaged');
  });

  test('counts the items that a filter rules out as searched', async () => {
    const { scan } = await partition();
    expect(await scan(queryOf('987654321', 'whole').terms)).toMatchObject({ found: [14, 13], covered: 14 });
  });
});

test('a catalog with more segments than one read returns is read whole', async () => {
  const { segments, redis } = await partition();
  for (const n of from(12, 1_100))
    segments.push(
      newSegment({ partition: 0, after: `${n}-0`, last: `${n + 1}-0`, version: 0, items: 1 }, Buffer.alloc(1)),
    );
  expect(await Array.fromAsync(new Catalog(redis, KEYSPACE, 0).allAfter(NO_ID))).toEqual(segments);
});

test('of more items than one read asks about, exactly the erased ones do not exist', async () => {
  const { redis, erased } = await partition();
  for (const n of [7, 1_500]) erased.add(n);
  const found = await existing(redis, KEYSPACE, from(1, 2_100).map(itemNumber));
  expect(numbersIn(found)).toEqual(from(1, 2_100).filter((n) => !erased.has(n)));
});

test('an erased item does not come back when its content is saved again', async () => {
  const { redis } = await partition();
  const again = itemNumber(14);
  expect(await existing(redis, KEYSPACE, [{ ...again, id: '3-0' }, again])).toEqual([again]);
});

/** Each bucket has one entry, whose id is the key of the bucket. */
const readBuckets = async (...args: string[]) => args.slice(3).map((key) => [Buffer.alloc(1), Buffer.from(key)]);

test('an index with more buckets than one read takes is read whole', async () => {
  const keyspace = { ...KEYSPACE, buckets: 40 };
  const redis = { callBuffer: readBuckets, hmget: async () => [null, null] } as unknown as Redis;
  const entries = await Array.fromAsync(indexEntries(redis, keyspace, 0));
  expect(entries.flat().map(({ id }) => id)).toEqual(from(0, 39).map((bucket) => indexKey(keyspace, 0, bucket)));
});
