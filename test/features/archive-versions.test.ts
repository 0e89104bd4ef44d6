// Confirmed versions go into the journal and come back. While some may be lost, no item is marked as the newest.
import { randomUUID } from 'node:crypto';
import type { Redis } from 'ioredis';
import { describe, expect, inject, test } from 'vitest';
import { Dice } from '../../chaos/load/dice.ts';
import { openFile } from '../../src/features/archive/format/file-reader.ts';
import { FileWriter } from '../../src/features/archive/format/file-writer.ts';
import { type AboutJournal, readNewestParts, storeJournal } from '../../src/features/archive/format/journal-file.ts';
import { readLabel, writeLabel } from '../../src/features/archive/format/label.ts';
import { JOURNAL, listOurs } from '../../src/features/archive/format/names.ts';
import { copyArchive, verifyArchive } from '../../src/features/archive/format/verify.ts';
import { Archiver } from '../../src/archiver/archiver.ts';
import { LIMITS, type Limits } from '../../src/archiver/context.ts';
import type { FileStore } from '../../src/lib/object-store/file-store.ts';
import { ArchiverStore } from '../../src/features/archive/redis/store/archiver-store.ts';
import { countsKey, indexKey, itemsKey, metaKey, subscriptionsKey } from '../../src/redis/data/keys.ts';
import { RedisDeliveries } from '../../src/features/delivery/redis/deliveries.ts';
import { entryOf } from '../../src/features/archive/redis/archived-entry.ts';
import { type Claim, nextClaim } from '../../src/features/site/site-files.ts';
import { handOverNote } from '../../src/features/site/site-watch.ts';
import { outdatedRule } from '../../src/features/delivery/outdated-rule.ts';
import { loginAs, type Role } from '../../stack/secrets.ts';
import { type ArchiveStorage, backUp } from '../support/archive.ts';
import { DONE, subscribe } from '../support/delivery-examples.ts';
import { atEnd } from '../support/ending.ts';
import { MemoryFiles } from '../support/memory-files.ts';
import { itemOf } from '../support/numbered-partition.ts';
import { command, onlyShard, recordingObservers, redisAtMaster } from '../support/open-store.ts';

const redis = await redisAtMaster();
const RULE = { orderKey: '/id', outdated: outdatedRule.parse({ version: '/v' }) };
const [HOUR_MS, DAY_MS] = [3_600_000, 86_400_000];
const ignore = (): void => {};

type Event = { readonly id: string; readonly v: number | string };
const eventsOf = (id: string, ...versions: Event['v'][]): Event[] => versions.map((v) => ({ id, v }));

/** They wait for no replica, and have the permissions of their roles. */
async function connectAs(role: Role): Promise<Redis> {
  const connection = redis.duplicate(loginAs(inject('secrets'), role));
  atEnd(() => connection.disconnect());
  await connection.connect();
  return connection;
}
const [asArchiver, asService] = [await connectAs('archiver'), await connectAs('service')];

const newStorage = (files: FileStore = new MemoryFiles()): ArchiveStorage => ({
  files,
  keyspace: { prefix: `test-${randomUUID()}:`, partitions: 1, buckets: 1 },
});

function archiverAt({ files, keyspace }: ArchiveStorage, limits: Partial<Limits> = {}, notices: string[] = []) {
  const store = new ArchiverStore(onlyShard(asArchiver, keyspace), recordingObservers([]));
  const quiet = {
    journaled: ignore,
    sealed: ignore,
    sealedInVain: ignore,
    trimmed: ignore,
    rewritten: ignore,
    caughtUp: ignore,
  };
  const observer = { ...quiet, noticed: (_: string, text: string) => void notices.push(text) };
  return new Archiver({ files, store, observer, limits: { ...LIMITS, ...limits } }, { rebuilds: true });
}

/** A Redis with the archive of this location, which is rebuilt or catches up if it must. */
async function serve(storage: ArchiveStorage, limits: Partial<Limits> = {}) {
  const { files, keyspace } = storage;
  const meta = metaKey(keyspace, 0);
  if ((await readLabel(files)) === null) await redis.hset(meta, { version: 5, partitions: 1, buckets: 1 });
  const notices: string[] = [];
  const archiver = archiverAt(storage, limits, notices);
  await archiver.reconciler.allStates();
  const [shards, observer] = [onlyShard(asService, keyspace), recordingObservers([])];
  const deliveries = new RedisDeliveries({ shards, observer, items: { find: async () => null }, deadlineMs: 60_000 });
  atEnd(() => deliveries.close());
  const { name, take, settle, state } = await subscribe({ deliveries }, RULE);
  const save = async (event: Event): Promise<void> => {
    const item = { ...itemOf(0, 0, JSON.stringify({ ...event, serial: randomUUID() })), kind: 'json' } as const;
    const id = (await redis.xadd(itemsKey(keyspace, 0), '*', ...entryOf(item)[1])) ?? '';
    const { digest } = command({ kind: 'json', text: item.content }).identity;
    const counts = countsKey(keyspace, 0);
    await redis
      .multi()
      .hset(indexKey(keyspace, 0, 0), digest, id)
      .hset(counts, 'clock', id)
      .hincrby(counts, 'saved', 1)
      .exec();
  };
  const drain = async (): Promise<(Event & { freshness: unknown })[]> => {
    const taken = await take();
    await settle(taken, DONE);
    const told = taken.map(({ item, freshness }) => ({ ...(JSON.parse(item.content.text) as Event), freshness }));
    return taken.length === 0 ? [] : [...told, ...(await drain())];
  };
  /** Saves these events, and confirms all that comes. */
  const deliver = async (events: readonly Event[]) => {
    for (const event of events) await save(event);
    return drain();
  };
  return {
    archiver,
    notices,
    deliveries,
    save,
    journal: () => archiver.journal.write(),
    writeAllSegments: async () => archiver.segmentWriter.writeAll((await archiver.reconciler.allStates())[0]!),
    storage,
    state,
    deliver,
    marks: async (...events: Parameters<typeof eventsOf>) =>
      (await deliver(eventsOf(...events))).map(({ freshness }) => freshness),
    forget: () => deliveries.forgetVersions(name),
    keyOf: (kind: string) => `${subscriptionsKey(storage.keyspace, 0)}${name}:${kind}`,
    meta,
  };
}
type Site = Awaited<ReturnType<typeof serve>>;

async function backupOf({ storage }: Site): Promise<ArchiveStorage> {
  const { prefix } = (await backUp(redis, storage)).keyspace;
  return { ...storage, keyspace: { ...storage.keyspace, prefix } };
}

const rebuild = ({ storage }: Site): Promise<Site> => serve(newStorage(storage.files));

async function noteClaim({ storage, meta }: Site, site = 'b', former: Claim | null = null) {
  const claim = nextClaim(former, site, (await readLabel(storage.files)) ?? '');
  await redis.hset(meta, `claim ${claim.key}`, 1, handOverNote(claim), 1);
  return claim;
}

async function takeOver({ storage }: Site, archive: string = randomUUID()): Promise<Site> {
  const copy = newStorage();
  await copyArchive(storage.files, copy.files, ignore);
  await writeLabel(copy.files, archive);
  return serve(copy);
}

async function handOver(site: Site, meanwhile: () => unknown = ignore): Promise<Site> {
  const { archive } = await noteClaim(site);
  while (!(await site.journal()).isComplete);
  await meanwhile();
  return takeOver(site, archive);
}

/** Adds the newest journal file again as release 0.5.0 writes it. */
async function journalAsBefore({ storage: { files } }: Site): Promise<void> {
  const parts = (await readNewestParts(files)).map((part) => ({ ...part, after: part.last, round: part.round + 1 }));
  for (const part of parts) delete part.versions;
  await storeJournal(files, new FileWriter({ hasFilter: false }), { parts });
}

/** How many versions each journal file has. */
async function versionsInFiles({ storage: { files } }: Site): Promise<number[]> {
  const counts = (await listOurs(files, JOURNAL)).map(async (file) => {
    const reader = await openFile<AboutJournal>(files, file, 'whole');
    const pages = (reader.table.about.versionPages ?? []).map(({ section }) => reader.section(section));
    return (await Promise.all(pages)).flatMap((bytes) => JSON.parse(bytes.toString()) as unknown[]).length;
  });
  return Promise.all(counts);
}

async function withVersion6(limits: Partial<Limits> = {}): Promise<Site> {
  const site = await serve(newStorage(), limits);
  await site.deliver([...eventsOf('a', 6), ...eventsOf('b', 6), ...eventsOf('c', 6)]);
  await site.journal();
  return site;
}

describe('a drill with six shuffled versions of each object', () => {
  /** `lose` gets a function that delivers further events. `known`: whether the archive has the versions up to its call. */
  const FAULTS: [string, { known: boolean; exact?: true }, (site: Site, more: () => Promise<void>) => Promise<Site>][] =
    [
      ['a rebuild', { known: true }, (site, more) => more().then(() => rebuild(site))],
      ['an unplanned takeover', { known: true }, (site, more) => more().then(() => takeOver(site))],
      ['a planned takeover', { known: true, exact: true }, (site, more) => more().then(() => handOver(site))],
      [
        'the restore of an older backup',
        { known: true },
        async (site, more) => {
          const backup = await backupOf(site);
          await more();
          await site.journal();
          return serve(backup);
        },
      ],
      [
        'a rebuild from an archive of release 0.5.0',
        { known: false },
        async (site, more) => {
          await journalAsBefore(site);
          await more();
          return rebuild(site);
        },
      ],
    ];

  test.each(FAULTS)('marks none falsely through %s', async (_, { known, exact }, lose) => {
    const dice = new Dice(83);
    const events = dice.shuffle(Array.from({ length: 20 }, (__, n) => eventsOf(`o${n}`, 1, 2, 3, 4, 5, 6)).flat());
    const confirmed = new Map<string, number>();
    const isOvertaken = ({ id, v }: Event, by = confirmed): boolean => Number(v) < (by.get(id) ?? 0);
    const confirm = ({ id, v }: Event): unknown => isOvertaken({ id, v }) || confirmed.set(id, Number(v));
    const first = await serve(newStorage());
    for (const some of [events.splice(0, 20), events.splice(0, 20)]) {
      (await first.deliver(some)).forEach(confirm);
      await first.journal();
    }
    const archived = new Map(known ? confirmed : []);
    const second = await lose(first, async () => (await first.deliver(events.splice(0, 20))).forEach(confirm));

    const seen = new Set<unknown>();
    for (const one of await second.deliver(events)) {
      const ifOvertaken = exact || isOvertaken(one, archived) ? ['outdated'] : ['outdated', 'unknown'];
      expect(isOvertaken(one) ? ifOvertaken : [exact ? 'newest' : 'unknown']).toContain(one.freshness);
      seen.add(one.freshness);
      confirm(one);
    }
    expect(seen).toEqual(new Set(['outdated', exact ? 'newest' : 'unknown']));
    const { versions, versionsLostMs } = (await second.state())!;
    expect([versions.unversioned, versionsLostMs !== undefined]).toEqual([0, !exact]);
  });
});

describe('the journal', () => {
  test('has only the new versions, none while idle, and all after a sweep or a start', async () => {
    const site = await withVersion6();
    await site.marks('a', 7, 8);
    for (let i = 0; i < 3; i++) await site.journal();
    expect(await versionsInFiles(site)).toEqual([3, 1]);

    await site.writeAllSegments();
    await site.archiver.sweeper.sweep();
    expect(await versionsInFiles(site)).toEqual([3]);
    expect((await verifyArchive(site.storage.files, ignore)).problems).toEqual([]);
    expect(await (await handOver(site)).marks('b', 5, 7)).toEqual(['outdated', 'newest']);

    await archiverAt(site.storage).journal.write();
    expect((await versionsInFiles(site)).at(-1)).toBe(3);
  });

  test('gets many versions in several files, also those with equal scores from release 0.5.0', async () => {
    const site = await withVersion6({ versionsPerFile: 1 });
    const objects = Array.from({ length: 2_500 }, (_, n) => `object-${n}`);
    const sinceMs = Date.now() - DAY_MS;
    await redis.hset(site.keyOf('versions'), Object.fromEntries(objects.map((object) => [object, 'n011- 1-0-0'])));
    await redis.zadd(site.keyOf('confirmed'), ...objects.flatMap((one, n) => [sinceMs + Math.floor(n / 300), one]));
    await site.writeAllSegments();
    await site.archiver.journal.checkpoint();
    expect((await versionsInFiles(site)).slice(1)).toEqual([1_200, 1_200, 103]);

    const next = await handOver(site);
    expect(await redis.hgetall(next.keyOf('versions'))).toEqual(await redis.hgetall(site.keyOf('versions')));
    expect(await next.marks('a', 7)).toEqual(['newest']);
  });

  test('misses no version after the clock of Redis has gone back', async () => {
    const site = await withVersion6();
    const [object = ''] = await redis.zrange(site.keyOf('confirmed'), -1, '-1');
    await redis.zincrby(site.keyOf('confirmed'), HOUR_MS, object);
    await site.journal();
    await site.marks('new', 2);
    expect(await (await handOver(site)).marks('new', 1)).toEqual(['outdated']);
  });

  test.each(['forgotten', 'removed with their subscription'])('loses versions that are %s in a sweep', async (how) => {
    const site = await withVersion6();
    await (how === 'forgotten' ? site.forget() : site.deliveries.remove('example'));
    await site.archiver.sweeper.sweep();
    expect(new Set(await versionsInFiles(site))).toEqual(new Set([0]));
  });

  test('brings no forgotten version back, also not into a backup that has it', async () => {
    const site = await withVersion6();
    const [backup, other] = [await backupOf(site), await backupOf(site)];
    await site.forget();
    await site.journal();
    expect((await (await serve(other)).state())?.versions.objects).toBe(0);
    await site.marks('b', 2);
    await site.journal();
    for (const next of [await serve(backup), await rebuild(site)])
      expect([await next.marks('a', 1), await next.marks('b', 1)]).toEqual([['unknown'], ['outdated']]);
  });

  test('of release 0.5.0 leaves a backup its versions', async () => {
    const site = await withVersion6();
    const backup = await backupOf(site);
    await site.journal();
    await site.marks('b', 7);
    await site.journal();
    await journalAsBefore(site);
    expect(await (await serve(backup)).marks('a', 5, 7)).toEqual(['outdated', 'unknown']);
  });
});

describe('a planned takeover marks nothing as newest', () => {
  test('if a file with versions is lost', async () => {
    const site = await withVersion6();
    await site.writeAllSegments();
    await site.marks('a', 7);
    const [oldest] = await listOurs(site.storage.files, JOURNAL);
    const next = await handOver(site, () => site.storage.files.remove(oldest!.name));
    expect([await next.marks('a', 5), await next.marks('b', 5)]).toEqual([['outdated'], ['unknown']]);
    expect(next.notices).toContainEqual(expect.stringMatching(/lacks some of the versions .* "example"/));
  });

  test('if the old site has handed over to another site before', async () => {
    const site = await withVersion6();
    const { archive } = await noteClaim(site, 'c', await noteClaim(site));
    await site.journal();
    expect(await (await takeOver(site, archive)).marks('a', 7)).toEqual(['unknown']);
  });

  test('if the old site was rebuilt, or the new one is', async () => {
    expect(await (await handOver(await rebuild(await withVersion6()))).marks('a', 7)).toEqual(['unknown']);
    const next = await handOver(await withVersion6());
    await next.journal();
    expect(await (await rebuild(next)).marks('a', 7)).toEqual(['unknown']);
  });
});

async function lostAgo(ms: number): Promise<Site> {
  const site = await rebuild(await withVersion6());
  const notes = (await redis.hkeys(site.meta)).filter((field) => field.startsWith('versions lost '));
  await redis
    .multi()
    .hdel(site.meta, ...notes)
    .hset(site.meta, `versions lost ${Date.now() - ms}`, 1)
    .exec();
  await redis.hdel(site.keyOf('state'), 'versionsSince');
  return site;
}

describe('after a loss, items are the newest again', () => {
  test('once the lost versions would be forgotten', async () => {
    expect(await (await lostAgo(29 * DAY_MS)).marks('a', 7)).toEqual(['unknown']);
    expect(await (await lostAgo(30 * DAY_MS)).marks('a', 7)).toEqual(['newest']);
  });

  test.each<[string, (ms: number) => Event['v']]>([
    ['an ISO time', (ms) => new Date(ms).toISOString()],
    ['a Unix time in seconds', (ms) => Math.floor(ms / 1_000)],
    ['a Unix time in milliseconds', (ms) => ms],
  ])('if their version is %s from over an hour later', async (_, versionAt) => {
    const { marks } = await lostAgo(3 * HOUR_MS);
    const versions = [4, 2.5, 1.5, 0].map((hours) => versionAt(Date.now() - hours * HOUR_MS));
    expect(await marks('new', ...versions)).toEqual(['unknown', 'unknown', 'newest', 'newest']);
    expect(await marks('counter', Date.now() + DAY_MS)).toEqual(['unknown']);
  });

  test('once the versions are forgotten on request', async () => {
    const { marks, forget, state } = await rebuild(await withVersion6());
    expect(await marks('a', 7)).toEqual(['unknown']);
    await forget();
    expect(await marks('a', 1)).toEqual(['newest']);
    expect(await state()).not.toHaveProperty('versionsLostMs');
  });

  test('in a subscription that is created over an hour later, because an earlier one may have been lost', async () => {
    const marks = [];
    for (const agoMs of [HOUR_MS / 2, 2 * HOUR_MS]) {
      const site = await lostAgo(agoMs);
      const { take } = await subscribe(site, { ...RULE, name: 'later', from: 'now' });
      await site.save({ id: 'a', v: 1 });
      marks.push((await take({ max: 1 }))[0]?.freshness);
    }
    expect(marks).toEqual(['unknown', 'newest']);
  });
});
