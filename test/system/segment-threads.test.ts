// An archiver with real segment threads, which die or hang, and its stop under a backlog.
import type { Worker } from 'node:worker_threads';
import { expect, test, vi } from 'vitest';
import { verifyArchive } from '../../src/features/archive/format/verify.ts';
import { loadArchiverConfig } from '../../src/archiver/archiver-config.ts';
import { buildNext } from '../../src/archiver/build-segment.ts';
import { SegmentThreads, startSegmentThread } from '../../src/archiver/segment-threads.ts';
import { itemsKey } from '../../src/redis/data/keys.ts';
import { waitFor } from '../../stack/wait.ts';
import {
  archiverSettings,
  newArchiveStorage,
  openArchiver,
  openStoreAt,
  patiently,
  textOfFiles,
  webhooks,
} from '../support/archive.ts';
import { atEnd } from '../support/ending.ts';
import { redisAtMaster, saved } from '../support/open-store.ts';

const ITEMS = 90;
const redis = await redisAtMaster();

/** Each of three partitions has items for several segments. */
async function withThreads(maxThreads: number, probe?: (point: string) => Promise<void> | void) {
  const storage = newArchiveStorage();
  await saved(await openStoreAt(storage), ...webhooks(0, ITEMS));
  const config = loadArchiverConfig(archiverSettings(storage), () => '');
  const workers: Worker[] = [];
  const start = (): Worker => workers[workers.push(startSegmentThread(config)) - 1]!;
  const threads = new SegmentThreads({ maxThreads, start, noticed() {} });
  atEnd(() => threads.close());
  const jobs = await openArchiver(storage, { threads, probe, limits: { segmentBytes: 50_000 } });
  const hasAll = (): boolean => {
    threads.grow();
    return threads.count === maxThreads;
  };
  await waitFor(hasAll, { what: 'the threads did not start' });
  return {
    ...storage,
    ...jobs,
    threads,
    worker: workers.at(-1)!,
    verify: () => verifyArchive(storage.files, () => {}),
  };
}

test('a thread builds the same bytes as the main thread, and reports its progress', async () => {
  const { threads, states, archiverStore } = await withThreads(1);
  const onProgress = vi.fn<() => void>();
  const { connection: _, ...state } = (await states())[0]!;
  const inThread = async () => {
    const outcome = await threads.build({ state, maxBytes: Infinity }, onProgress);
    return outcome?.kind === 'built' && outcome.built;
  };
  const built = await waitFor(inThread, { what: 'the thread built nothing' });
  const own = await patiently(async () => buildNext(archiverStore, (await states())[0]!, {}));
  expect(Buffer.compare(built.bytes, own.bytes)).toBe(0);
  expect(onProgress).toHaveBeenLastCalledWith(state.saved);
});

test('two threads write segments of two partitions at the same time', async () => {
  const both = Promise.withResolvers<void>();
  let written = 0;
  const { archiver, states } = await withThreads(2, (point) => {
    if (point !== 'segment-written') return undefined;
    return ++written < 2 ? both.promise : both.resolve();
  });
  await Promise.all([0, 1].map((i) => patiently(async () => archiver.segmentWriter.writeAll((await states())[i]!))));
  expect((await states()).map(({ sealed, tail }) => sealed === tail)).toEqual([true, true, false]);
});

test('the segment of a thread that dies is built by the main thread', async () => {
  const { worker, threads, writeAllSegments, journal, verify } = await withThreads(1);
  vi.spyOn(worker, 'postMessage').mockImplementation(() => void worker.terminate());
  await writeAllSegments();
  await journal();
  expect([threads.count, await verify()]).toMatchObject([0, { problems: [], sealedItems: ITEMS }]);
});

test('an item that cannot be archived fails its segment as without threads, and costs no thread', async () => {
  const { keyspace, threads, writeAllSegments } = await withThreads(1);
  await redis.xadd(itemsKey(keyspace, 0), '*', 'c', 'not in the index', 'm', 's shop token');
  await expect(writeAllSegments()).rejects.toThrow('the index does not name the item');
  expect(threads.count).toBe(1);
});

test('a stop under a backlog uses the threads, and archives all items although one of them hangs', async () => {
  const { archiver, files, worker, threads, verify } = await withThreads(2);
  const lostOrder = vi.spyOn(worker, 'postMessage').mockImplementation(() => {});
  const write = archiver.journal.write.bind(archiver.journal);
  // As with a backlog that takes the journal a while.
  vi.spyOn(archiver.journal, 'write').mockImplementationOnce(async (...args) => {
    await waitFor(() => lostOrder.mock.calls.length > 0, { what: 'the thread got no work' });
    return write(...args);
  });
  await patiently(() => archiver.finishJournal(new AbortController().signal));
  const text = await textOfFiles(files);
  const lacking = webhooks(0, ITEMS).filter(({ identity }) => !text.includes(identity.hex));
  expect([lacking.length, archiver.lacksSinceMs]).toEqual([0, null]);
  threads.close();
  await archiver.close();
  expect(await verify()).toMatchObject({ problems: [] });
});
