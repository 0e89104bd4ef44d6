// Counts what a search for an order number asks of the archive, with and without the gathered filters. The files are
// written directly, because posting a million events takes long.
//   node bench/search-requests.ts write DIR EVENTS mix|small EVENTS_PER_SEGMENT
//   node bench/search-requests.ts measure DIR…     starts a Redis, for the catalog and the index
import { hash } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import type { FileStore } from '../src/lib/object-store/file-store.ts';
import { FileWriter, storeSegment } from '../src/features/archive/format/file-writer.ts';
import { FolderStore } from '../src/lib/object-store/folder-store.ts';
import { listGathered } from '../src/features/archive/format/gathered-filter.ts';
import { NO_ID, type StreamPosition } from '../src/model/log-id.ts';
import { listSegments, type Segment } from '../src/features/archive/format/names.ts';
import { Gatherer } from '../src/archiver/gatherer.ts';
import { archiveKeys, countsKey, indexKey } from '../src/redis/data/keys.ts';
import { allPartitions, type Shards } from '../src/redis/data/shards.ts';
import { memberOf } from '../src/features/archive/redis/catalog.ts';
import { RedisEventLog } from '../src/features/archive/redis/event-log.ts';
import { bucketOf } from '../src/features/archive/redis/index-entries.ts';
import { EventFinder } from '../src/features/search/event-finder.ts';
import { Query } from '../src/features/search/query.ts';
import { engineProgram } from '../stack/engine.ts';
import { event } from '../stack/events.ts';
import { DEFAULT_KEYSPACE } from './bench-store.ts';
import { spreadOf } from './report.ts';
import { Workshop } from './workshop.ts';

type Written = { readonly events: number; readonly kind: 'mix' | 'small'; readonly gatherMicroseconds: number };

const FIRST_MS = Date.UTC(2026, 0);
const SEARCHES = 5;
const PARTITIONS = allPartitions(DEFAULT_KEYSPACE);

/** One event a second. */
const keyOf = (n: number) => ({
  partition: n % PARTITIONS.length,
  id: `${FIRST_MS + 1_000 * n}-0`,
  digest: hash('sha1', `${n}`),
});
const cpuMicroseconds = (): number => process.cpuUsage().user + process.cpuUsage().system;
const megabytes = (files: readonly { readonly size: number }[]): string =>
  (files.reduce((sum, { size }) => sum + size, 0) / 1e6).toFixed(1);

async function write(dir: string, events: number, kind: Written['kind'], perSegment: number): Promise<void> {
  const files = new FolderStore(dir);
  for (const partition of PARTITIONS) {
    for (let [n, after] = [partition, NO_ID]; n < events;) {
      const writer = new FileWriter();
      let last = after;
      for (; n < events && writer.items < perSegment; n += PARTITIONS.length) {
        const { source, key, headers, body } = event(n, kind);
        const [details, original] = [{ dedupKey: key }, { method: 'POST', query: '', headers }];
        const texts = { details: JSON.stringify(details), original: JSON.stringify(original) };
        writer.add({ ...keyOf(n), source, kind: 'json', token: '', content: body, ...texts });
        last = keyOf(n).id;
      }
      await storeSegment(files, writer, { partition, after, last, expired: NO_ID }, 0);
      after = last;
    }
  }
  const catalogued = await Promise.all(
    PARTITIONS.map(async (partition) => {
      const segments = await Array.fromAsync(listSegments(files, partition));
      const allAfter = async function* () {
        yield* segments;
      };
      return { partition, expired: NO_ID, catalog: { allAfter } };
    }),
  );
  const before = cpuMicroseconds();
  await new Gatherer(files).gather(catalogued, () => true);
  const written: Written = { events, kind, gatherMicroseconds: Math.round((cpuMicroseconds() - before) / events) };
  writeFileSync(join(dir, 'written.json'), JSON.stringify(written));
}

async function measure(dir: string, redis: Redis): Promise<void> {
  const { events, kind, gatherMicroseconds } = JSON.parse(readFileSync(join(dir, 'written.json'), 'utf8')) as Written;
  const [folder, keyspace] = [new FolderStore(dir), { ...DEFAULT_KEYSPACE, prefix: `${dir}:` }];
  const segments: Segment[] = [];
  for (const partition of PARTITIONS) {
    const own = await Array.fromAsync(listSegments(folder, partition));
    const last = own.at(-1)?.last ?? NO_ID;
    await redis.zadd(archiveKeys(keyspace, partition).catalog, ...own.flatMap((one) => [0, memberOf(one)]));
    await redis.hset(countsKey(keyspace, partition), { sealed: last, trimmed: last });
    segments.push(...own);
  }
  // Only the searched events are in the index. Others with the same order are read, and then count as erased.
  const present: string[] = [];
  for (let n = 0; present.length < SEARCHES; n++) {
    const at = Math.floor((present.length * events) / SEARCHES) + n;
    const order = /"order(?:_number)?":(\d+)/.exec(event(at, kind).body)?.[1];
    if (order === undefined) continue;
    const { partition, id, digest } = keyOf(at);
    await redis.hset(indexKey(keyspace, partition, bucketOf(keyspace, digest)), Buffer.from(digest, 'hex'), id);
    present.push(order);
  }
  const absent = present.map((_, i) => `${77_004_711 + i}`);
  const gathered = await listGathered(folder);
  console.log(`\n${events} events (${kind}) in ${segments.length} segments with ${megabytes(segments)} MB`);
  console.log(`${gathered.length} gathered filters with ${megabytes(gathered)} MB, ${gatherMicroseconds} µs an event`);

  const shards = { keyspace, shardOf: () => ({ pages: redis }) } as unknown as Shards;
  for (const hasGathered of [true, false]) {
    for (const texts of [present, absent]) {
      const costs: Awaited<ReturnType<typeof costOf>>[] = [];
      for (const text of hasGathered ? texts : texts.slice(0, 1))
        costs.push(await costOf(text, texts === present, shards, folder, hasGathered));
      const spreads = (['requests', 'kilobytes', 'cpuMs'] as const).map((name) => [
        name,
        spreadOf(costs.map((cost) => cost[name])).median,
      ]);
      const what = `${texts === present ? 'present' : 'absent'}, ${hasGathered ? 'with' : 'without'} gathered filters`;
      console.log(what, Object.fromEntries(spreads));
    }
  }
}

/** Of the whole search in a new instance, which has not read the tables of the gathered filters yet. */
async function costOf(text: string, isPresent: boolean, shards: Shards, folder: FolderStore, hasGathered: boolean) {
  let [requests, bytes, found] = [0, 0, 0];
  const counted: Pick<FileStore, 'read' | 'list'> = {
    read(name, at, length) {
      requests++;
      bytes += length;
      return folder.read(name, at, length);
    },
    async *list(name) {
      requests++;
      if (hasGathered) yield* folder.list(name);
    },
  };
  const observer = { archiveFailed: (error: Error) => console.error(error) };
  const log = new RedisEventLog({ shards, files: counted as FileStore, observer, deadlineMs: 60_000 });
  const finder = new EventFinder(log, { find: async () => null });
  const before = cpuMicroseconds();
  const asked = { filter: { space: '' }, visible: null, limit: 200, isWanted: () => true };
  const query = await finder.run(Query.of(text, 'whole'));
  const ends = await Promise.all(PARTITIONS.map((partition) => endOf(shards, partition)));
  for (let rest: readonly StreamPosition[] | null = ends; rest !== null;) {
    const page = await finder.page({ ...asked, query, before: rest });
    found += page.events.length;
    rest = page.rest;
  }
  if (isPresent && found === 0) throw new Error(`The search for ${text} has missed an event`);
  return { requests, kilobytes: Math.round(bytes / 1_000), cpuMs: Math.round((cpuMicroseconds() - before) / 1_000) };
}

async function endOf(shards: Shards, partition: number): Promise<StreamPosition> {
  const sealed = await shards.shardOf(partition).pages.hget(countsKey(shards.keyspace, partition), 'sealed');
  return { ms: parseInt(sealed ?? '0'), seq: 1 };
}

const [command, ...args] = process.argv.slice(2);
if (command === 'write' && args.length === 4) {
  await write(args[0] as string, Number(args[1]), args[2] as Written['kind'], Number(args[3]));
} else if (command === 'measure') {
  await using workshop = await Workshop.open();
  const path = join(workshop.dir, 'redis.sock');
  const redis = new Redis({ path, maxRetriesPerRequest: null }).on('error', () => {});
  const argv = [engineProgram() ?? 'redis-server', '--port', '0', '--unixsocket', path, '--save', ''] as const;
  await workshop.start('redis', argv, async () => redis.status === 'ready');
  for (const dir of args) await measure(dir, redis);
  redis.disconnect();
} else throw new Error('The first lines of bench/search-requests.ts say how to call it.');
