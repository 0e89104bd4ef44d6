// An archiver with one partition in real Redis. Item number `n` has the id `n-0`, so that a test can name ranges of ids.
import { randomUUID } from 'node:crypto';
import type { Redis } from 'ioredis';
import { openFile } from '../../src/features/archive/format/file-reader.ts';
import { writeLabel } from '../../src/features/archive/format/label.ts';
import type { ArchivedItem } from '../../src/features/archive/format/line.ts';
import { listOurs, type Segment } from '../../src/features/archive/format/names.ts';
import { Archiver } from '../../src/archiver/archiver.ts';
import { type Context, LIMITS, type Limits } from '../../src/archiver/context.ts';
import { ServiceFailure } from '../../src/model/errors.ts';
import { msOf, NO_ID } from '../../src/model/log-id.ts';
import { ArchiverStore, Interrupted } from '../../src/features/archive/redis/store/archiver-store.ts';
import type { PartitionState } from '../../src/features/archive/redis/store/partition-state.ts';
import { archiveKeys, countsKey, indexKey, itemsKey, type Keyspace, metaKey } from '../../src/redis/data/keys.ts';
import { allPartitions } from '../../src/redis/data/shards.ts';
import { RedisItemErasure } from '../../src/features/erasure/redis/item-erasure.ts';
import { entryOf } from '../../src/features/archive/redis/archived-entry.ts';
import { Catalog } from '../../src/features/archive/redis/catalog.ts';
import { atEnd } from './ending.ts';
import { MemoryFiles } from './memory-files.ts';
import { command, onlyShard, recordingObservers } from './open-store.ts';

export const itemOf = (n: number, partition = 0, content = `order ${n}`): ArchivedItem => ({
  partition,
  id: `${n}-0`,
  digest: command(content).identity.hex,
  source: 'shop',
  kind: 'string',
  token: 't',
  details: null,
  original: null,
  content,
});

/** `2-4 v1` has the items 3 and 4, and was written again once. */
export const shortName = ({ after, last, version }: Segment): string => `${msOf(after)}-${msOf(last)} v${version}`;

const reportingTo = (reports: string[]): Context['observer'] => ({
  journaled: (count) => reports.push(`journaled ${count}`),
  sealed: (segment) => reports.push(`sealed ${shortName(segment)}`),
  sealedInVain: (count) => reports.push(`in vain ${count}`),
  trimmed: (segment) => reports.push(`trimmed ${shortName(segment)}`),
  rewritten: (segment, why) => reports.push(`${why} ${shortName(segment)}`),
  caughtUp: (count) => reports.push(`caught up ${count}`),
  noticed: (level, text) => reports.push(`${level}: ${text}`),
});

/** Without the archive, an erasure finds a trimmed item in the index. */
const trimmedKeysAt = () => Promise.reject(new ServiceFailure('store-unavailable', 'no archive'));

type Step = Parameters<ArchiverStore['step']>[1];
type Options = { readonly limits?: Partial<Limits>; readonly partitions?: number };

/** Its files are in memory. Its steps wait for no replica, so a busy machine interrupts none. Further partitions stay empty. */
export async function numberedPartition(redis: Redis, { limits = {}, partitions = 1 }: Options = {}) {
  const files = new MemoryFiles();
  const keyspace: Keyspace = { prefix: `test-${randomUUID()}:`, partitions, buckets: 1 };
  const keys = {
    log: itemsKey(keyspace, 0),
    index: indexKey(keyspace, 0, 0),
    counts: countsKey(keyspace, 0),
    meta: metaKey(keyspace, 0),
    ...archiveKeys(keyspace, 0),
  };
  atEnd(() => redis.del(keys.log));
  const shards = onlyShard(redis, keyspace);
  const quiet = recordingObservers([]);
  const store = new ArchiverStore(shards, quiet);
  for (const partition of allPartitions(keyspace))
    await redis.hset(metaKey(keyspace, partition), { version: 5, partitions, buckets: 1 });
  await writeLabel(files, await store.chooseArchive('ours'));

  /** What the archiver reports, a line each. */
  const reports: string[] = [];
  const context: Context = { files, store, observer: reportingTo(reports), limits: { ...LIMITS, ...limits } };
  const archiver = new Archiver(context, { rebuilds: false });

  /** Only looks, so no round passes. */
  const states = () => store.states({ archive: null, roundOf: () => 0, isForJournal: true });
  const state = async (): Promise<PartitionState> => (await states())[0]!;
  const catalog = (): Promise<Segment[]> => Array.fromAsync(new Catalog(redis, keyspace, 0).allAfter(NO_ID));

  /** Writes the entries itself, because the save script takes their ids from the clock. */
  async function save(count: number, padTo = 0): Promise<void> {
    for (let i = 0; i < count; i++) {
      const n = await redis.hincrby(keys.counts, 'saved', 1);
      const item = itemOf(n, 0, `order ${n}`.padEnd(padTo, '.'));
      const [id, fields] = entryOf(item);
      await Promise.all([
        redis.xadd(keys.log, id, ...fields),
        redis.hset(keys.index, Buffer.from(item.digest, 'hex'), id),
      ]);
    }
  }

  /** Saves so many items for each new segment. */
  async function writeSegments(...counts: number[]): Promise<Segment[]> {
    for (const count of counts) {
      await save(count);
      await archiver.segmentWriter.writeAll(await state());
    }
    reports.length = 0;
    return catalog();
  }

  const erasure = new RedisItemErasure({ shards, observer: quiet, deadlineMs: 60_000, trimmedKeysAt });
  async function erase(...numbers: number[]): Promise<void> {
    for (const ms of numbers) {
      const outcome = await erasure.erase({ ms, seq: 0, partition: 0 });
      if (outcome !== 'erased') throw new Error(`item ${ms} is ${outcome}`);
    }
  }

  /** The entries up to this item have left the log. */
  async function leaveLog(how: 'expired' | 'trimmed', n: number): Promise<void> {
    await redis.hset(keys.counts, how, `${n}-0`);
    await redis.xtrim(keys.log, 'MINID', `${n}-1`);
  }

  /** Does this once, just before the next step of this name. If it throws, the step does not reach Redis. */
  function beforeStep(name: Step, work: () => unknown): void {
    const step = store.step.bind(store);
    let isDue = true;
    store.step = async (...args) => {
      if (isDue && args[1] === name) {
        isDue = false;
        await work();
      }
      return step(...args);
    };
  }

  /** The numbers of the items whose contents are in a folder, file by file. */
  async function contentsIn(folder: string): Promise<number[][]> {
    const readers = await Promise.all((await listOurs(files, folder)).map((file) => openFile(files, file, 'whole')));
    return Promise.all(readers.map((one) => Array.fromAsync(one.allLines(), ({ id }) => msOf(id))));
  }

  return {
    files,
    keyspace,
    keys,
    store,
    context,
    archiver,
    /** A second archiver. */
    rival: () =>
      new Archiver(
        { ...context, store: new ArchiverStore(shards, quiet), observer: reportingTo([]) },
        { rebuilds: false },
      ),
    reports,
    states,
    state,
    catalog,
    save,
    writeSegments,
    erase,
    leaveLog,
    beforeStep,
    /** The next step of this name throws `no replica`. */
    failStep: (name: Step) => beforeStep(name, () => Promise.reject(new Interrupted('no replica'))),
    /** The erased ids that may still be in a file. */
    dueErasures: () => redis.sunion(keys.erased, keys.sweep),
    contentsIn,
  };
}
