// Journal files: the newest items of all partitions, and the rest of what a rebuild needs.
import { isLost, isMissing } from '../../../lib/object-store/errors.ts';
import { openFile } from './file-reader.ts';
import { type FileStore, type StoredFile, writeVerified } from '../../../lib/object-store/file-store.ts';
import type { FileWriter } from './file-writer.ts';
import type { Forgotten } from './forgotten.ts';
import type { IdRange } from '../../../model/log-id.ts';
import { JOURNAL, listOursBackwards, newJournalName } from './names.ts';
import type { KeptVersions, VersionPage } from './version-pages.ts';

/** One key of a subscription: its fields and values, or its members and scores, in turns. */
export type SavedKey = { readonly type: 'hash' | 'zset'; readonly values: readonly string[] };
/** By the kind of key. */
export type SavedKeys = Readonly<Record<string, SavedKey>>;
/** By the name of the subscription. */
export type SavedSubscriptions = Readonly<Record<string, SavedKeys>>;

/** Sections of journal files, numbered from 0. See subscription-chains.ts. */
export type Chain = { readonly id: string; readonly sections: number };

export type Counts = {
  /** Items up to the end of the part. Absent if the file ends before the log did, and in files of release 0.4.0. */
  readonly saved?: number;
  readonly deleted: number;
  readonly duplicates: number;
  readonly replayed: number;
  /** Items whose content has expired. */
  readonly expired: number;
};

/** The file has all items of the partition in this range. The rest describes the partition at that time. */
export type JournalPart = IdRange & {
  readonly partition: number;
  /** Redis counts the steps of the archivers. A Redis with a lower number is older than the archive. */
  readonly round: number;
  /** When Redis had that round, by its own clock. A Redis with an earlier time is older, too. Not up to release 1.2.1. */
  readonly currentMs?: number;
  /** Segments have all items up to this id. */
  readonly sealed: string;
  /** Contents have expired up to this id. */
  readonly expired: string;
  /** Only after FORGET_AFTER has removed items. `counts.expired` includes them. */
  readonly forgotten?: Forgotten;
  readonly counts: Counts;
  /** The layout of the data, and what else the service has noted about itself. */
  readonly meta: Readonly<Record<string, string>>;
  /** A large one has only a rewound state here, which skips nothing by itself. */
  readonly subscriptions: SavedSubscriptions;
  /** Where the keys of the large ones are. Null if a further file will have them. */
  readonly chains?: Readonly<Record<string, Chain | null>>;
  /** Only with a second site, and not from release 0.5.0: the files have had no item that was erased before this time. */
  readonly sweptMs?: number;
  /** Only in partition 0: the stamp of the stored configuration, see setup-file.ts. */
  readonly setup?: string;
  /** Only in partition 0, and not from release 0.5.0. `archive` is the id that the archive had then; a takeover changes it. */
  readonly versions?: { readonly archive: string; readonly kept: KeptVersions };
};

export type AboutJournal = {
  readonly parts: readonly JournalPart[];
  readonly versionPages?: readonly VersionPage[];
  /** Only in a checkpoint: the names of the segments that its sweep deletes. No catch-up relies on them. */
  readonly condemned?: readonly string[];
};

export async function storeJournal(files: FileStore, writer: FileWriter, about: AboutJournal): Promise<void> {
  const bytes = writer.finish(about);
  const rounds = about.parts.reduce((sum, { round }) => sum + round, 0);
  await writeVerified(files, newJournalName(rounds, bytes), bytes);
}

export async function readAboutJournal(files: FileStore, file: StoredFile): Promise<AboutJournal> {
  return (await openFile<AboutJournal>(files, file, 'parts')).table.about;
}

export async function readJournalParts(files: FileStore, file: StoredFile): Promise<readonly JournalPart[]> {
  return (await readAboutJournal(files, file)).parts;
}

/** The parts of the newest readable journal file; none in an archive without items. */
export async function readNewestParts(files: FileStore): Promise<readonly JournalPart[]> {
  const gone = new Set<string>();
  for (;;) {
    const parts = await readUnlessGone(files, gone);
    if (parts !== null) return parts;
  }
}

/** Null if a listed file is newly gone. A sweep has then written a checkpoint that the listing lacks. */
async function readUnlessGone(files: FileStore, gone: Set<string>): Promise<readonly JournalPart[] | null> {
  for await (const file of listOursBackwards(files, JOURNAL)) {
    if (gone.has(file.name)) continue;
    try {
      return await readJournalParts(files, file);
    } catch (error) {
      if (!isLost(error)) throw error;
      if (!isMissing(error)) continue;
      gone.add(file.name);
      return null;
    }
  }
  return [];
}
