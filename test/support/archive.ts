// A store with an archive in a temporary folder, and an archiver whose jobs run when the test calls them.
import { randomUUID } from 'node:crypto';
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Redis } from 'ioredis';
import { inject } from 'vitest';
import { openFile } from '../../src/features/archive/format/file-reader.ts';
import type { FileStore } from '../../src/lib/object-store/file-store.ts';
import { FolderStore } from '../../src/lib/object-store/folder-store.ts';
import { readNewestParts } from '../../src/features/archive/format/journal-file.ts';
import { Archiver } from '../../src/archiver/archiver.ts';
import { type Context, LIMITS, type Limits } from '../../src/archiver/context.ts';
import type { ReconcilerOptions } from '../../src/archiver/reconciler.ts';
import type { SegmentThreads } from '../../src/archiver/segment-threads.ts';
import { Identity, identityOfEvent, type NewItem } from '../../src/model/content.ts';
import type { Item } from '../../src/model/item.ts';
import type { ListCursor, ListOptions, ListOrder, SaveCommand, SaveResult } from '../../src/model/ports.ts';
import { retryUntil } from '../../src/model/retry.ts';
import { Interrupted } from '../../src/features/archive/redis/store/archiver-store.ts';
import { openArchiverStore } from '../../src/features/archive/redis/store/open-archiver-store.ts';
import { type Keyspace, StoredKeyspace } from '../../src/redis/data/keys.ts';
import type { StoreSettings } from '../../src/app/store.ts';
import { openMasters } from '../../src/app/topology/open-masters.ts';
import { event } from '../../stack/events.ts';
import { loginAs } from '../../stack/secrets.ts';
import { LONGEST_MS, waitFor } from '../../stack/wait.ts';
import { atEnd } from './ending.ts';
import {
  accessTo,
  confirmed,
  DECIDES_AT_ONCE,
  openTestStore,
  recordingObservers,
  type TestStore,
} from './open-store.ts';
import { temporaryFolder } from './temporary-folder.ts';

export type ArchiveStorage = { readonly files: FileStore; readonly keyspace: Keyspace };

export const newArchiveStorage = (files: FileStore = new FolderStore(temporaryFolder('archive'))): ArchiveStorage => ({
  files,
  keyspace: { prefix: `test-${randomUUID()}:`, partitions: 3, buckets: 8 },
});

/** Copies the data to another prefix, which then is a Redis that was restored from a backup. */
export async function backUp(redis: Redis, { files, keyspace }: ArchiveStorage): Promise<ArchiveStorage> {
  const backup = newArchiveStorage(files);
  const keys = (
    await Array.fromAsync(redis.scanStream({ match: `${keyspace.prefix}*`, count: 10_000 }))
  ).flat() as string[];
  await Promise.all(
    keys.map((key) => redis.copy(key, key.replace(keyspace.prefix, backup.keyspace.prefix), 'REPLACE')),
  );
  return backup;
}

export const openStoreAt = (
  { files, keyspace }: ArchiveStorage,
  settings: Partial<StoreSettings> = {},
): Promise<TestStore> => openTestStore({ ...DECIDES_AT_ONCE, keyspace, archive: files, ...settings });

/** Repeats work that a busy machine has interrupted. */
export const patiently = <T>(work: () => Promise<T>): Promise<T> =>
  retryUntil(performance.now() + LONGEST_MS, work, (error) => error instanceof Interrupted);

const ignore = (): void => {};

/** The environment of an archiver as a program. */
export function archiverSettings({ files, keyspace }: ArchiveStorage) {
  const { username, password } = loginAs(inject('secrets'), 'archiver');
  return {
    ARCHIVE_URL: files.location,
    PORT: '0',
    REDIS_SENTINELS: inject('sentinels'),
    REDIS_KEY_PREFIX: keyspace.prefix,
    // As `DECIDES_AT_ONCE`, for a busy machine.
    ACKS: '2',
    ACK_TIMEOUT_MS: '5000',
    SHUTDOWN_GRACE_MS: '200000',
    REDIS_USERNAME: username,
    REDIS_PASSWORD: password,
    SENTINEL_USERNAME: username,
    SENTINEL_PASSWORD: password,
  };
}

/** Its segments are small, and Redis always counts as short of memory. */
export async function openArchiver(
  { files, keyspace: { prefix } }: ArchiveStorage,
  options: Partial<
    ReconcilerOptions & Pick<Context, 'probe'> & { limits: Partial<Limits>; threads: SegmentThreads }
  > = {},
) {
  const keyspace = new StoredKeyspace(prefix);
  const quiet = recordingObservers([]);
  const topology = openMasters(
    { access: accessTo(inject('sentinels'), 'archiver'), keyspace, role: 'archiver', ...DECIDES_AT_ONCE },
    quiet,
  );
  atEnd(() => topology.close(1_000));
  const metaInArchive = async () => (await readNewestParts(files))[0]?.meta ?? {};
  const open = async () =>
    topology.checks.obstacles?.length === 0 && (await openArchiverStore(topology, keyspace, quiet, metaInArchive));
  const store = await waitFor(open, { what: 'the archiver did not find the data' });
  const notices: string[] = [];
  const observer = {
    journaled: ignore,
    sealed: ignore,
    sealedInVain: ignore,
    trimmed: ignore,
    rewritten: ignore,
    caughtUp: ignore,
    noticed: (_level: string, text: string) => void notices.push(text),
  };
  const limits = { ...LIMITS, segmentBytes: 300_000, memoryShare: 0, ...options.limits };
  const archiver = new Archiver(
    { files, store, limits, observer, probe: options.probe },
    { rebuilds: false, ...options },
    options.threads,
  );
  const states = () => patiently(() => archiver.reconciler.allStates());
  const writeAllSegments = () =>
    patiently(async () => {
      for (const state of await states()) await archiver.segmentWriter.writeAll(state);
    });
  const isTrimmed = async (): Promise<boolean> => {
    while (await archiver.trimmer.relieve());
    return (await states()).every(({ untrimmed }) => untrimmed === null);
  };
  return {
    archiver,
    archiverStore: store,
    notices,
    states,
    writeAllSegments,
    journal: () => patiently(() => archiver.journal.write()),
    sweep: () => patiently(() => archiver.sweeper.sweep()),
    /** Moves all items out of Redis. */
    trimAll: async (): Promise<void> => {
      await writeAllSegments();
      await waitFor(isTrimmed, { what: 'not all was trimmed' });
    },
  };
}

type WebhookOptions = { readonly space?: string; readonly hasKey?: boolean; readonly source?: string };

/** Realistic webhook number `n`, with its original request. */
export function webhook(
  n: number,
  { space = '', hasKey = true, source = event(n).source }: WebhookOptions = {},
): SaveCommand {
  const { key, headers, body } = event(n);
  const item: NewItem = {
    content: { kind: 'json', text: body },
    details: hasKey ? { dedupKey: key } : {},
    original: { method: 'POST', query: `n=${n}`, headers },
  };
  const from = space === '' ? source : `${space}/${source}`;
  return {
    identity: identityOfEvent(item, from),
    item,
    requesters: [{ token: randomUUID(), isIdempotencyKey: false, source: from }],
  };
}

/** As release 1.1.0 saves an event without a key whose content is new. */
export const underSharedDigest = (command: SaveCommand): SaveCommand => ({
  ...command,
  identity: new Identity(command.identity.ofContent!),
});

export const webhooks = (first: number, count: number): SaveCommand[] =>
  Array.from({ length: count }, (_, i) => webhook(first + i));

/** The results, also those that come later. */
export async function finalResults(
  store: TestStore,
  commands: readonly SaveCommand[],
): Promise<(SaveResult | Error)[]> {
  const results = await confirmed(store, commands);
  return Promise.all(results.map(async (result) => ('later' in result ? result.later : result)));
}

/** All pages. */
export async function listAll(
  { items }: TestStore,
  order: ListOrder = 'asc',
  options: ListOptions = {},
): Promise<Item[]> {
  const all: Item[] = [];
  for (let from: ListCursor | ListOrder | null = order; from !== null;) {
    const page = await items.list(from, 7, options);
    all.push(...page.items);
    from = page.next;
  }
  return all;
}

/** The paths of the files in a folder of the archive. */
export const pathsIn = ({ location }: FileStore, folder: string): string[] =>
  globSync(`${folder}/**/*.zst`, { cwd: location })
    .toSorted()
    .map((name) => join(location, name));

/** The text of all lines in all files. */
export async function textOfFiles(files: FileStore): Promise<string> {
  const texts: string[] = [];
  for (const path of [...pathsIn(files, 'items'), ...pathsIn(files, 'journal'), ...pathsIn(files, 'setup')]) {
    const file = { name: path.slice(files.location.length + 1), size: readFileSync(path).length };
    for await (const { bytes } of (await openFile(files, file, 'whole')).allLines()) texts.push(bytes.toString());
  }
  return texts.join('');
}

/** Changes one bit in the first block of a file. Returns a function that undoes it. */
export function damage(path: string): () => void {
  const bytes = readFileSync(path);
  writeFileSync(path, bytes.with(100, (bytes[100] as number) ^ 1));
  return () => writeFileSync(path, bytes);
}
