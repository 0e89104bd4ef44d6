// Finds out from the files alone which items an archive has.
import { unlessLost } from '../../../lib/object-store/errors.ts';
import type { FileStore, StoredFile } from '../../../lib/object-store/file-store.ts';
import { compareIds, gapsIn, type IdRange, isAfter, isEmpty, latest, NO_ID } from '../../../model/log-id.ts';
import { type JournalPart, readAboutJournal } from './journal-file.ts';
import { JOURNAL, listOurs, type Segment } from './names.ts';

export type JournalRange = IdRange & { readonly file: StoredFile };

/** What the journal says about a partition. */
export type Journaled = {
  readonly newest: JournalPart;
  /** By the clock of Redis, and not from the old site of a takeover. It differs from `newest` if that is a late upload with a round that Redis has lost. */
  readonly youngest: JournalPart;
  /** The last id that the journal knows. */
  readonly last: string;
  /** Ordered by their beginning. They can overlap. */
  readonly ranges: readonly JournalRange[];
};

export type JournalInventory = {
  readonly partitions: ReadonlyMap<number, Journaled>;
  /** The names of all files. */
  readonly listed: readonly string[];
  /** The names of the damaged files. */
  readonly unreadable: readonly string[];
  /** The names of the segments that a sweep may delete at any moment. */
  readonly condemned: ReadonlySet<string>;
};

/** Each site has its own clock, and its own id of the archive. Only the parts of partition 0 have that id. */
const clockOf = ({ partition, versions }: JournalPart): string => `${partition} ${versions?.archive}`;

/** Reads the tables of all journal files. */
export async function readJournal(files: FileStore): Promise<JournalInventory> {
  const found = new Map<number, { newest: JournalPart; last: string; ranges: JournalRange[] }>();
  const youngest = new Map<string, JournalPart>();
  const unreadable: string[] = [];
  const condemned = new Set<string>();
  const listed = await listOurs(files, JOURNAL);
  for (const file of listed) {
    const about = await unlessLost(readAboutJournal(files, file));
    if (about === null) unreadable.push(file.name);
    for (const name of about?.condemned ?? []) condemned.add(name);
    for (const part of about?.parts ?? []) {
      const known = found.get(part.partition) ?? { newest: part, last: NO_ID, ranges: [] };
      found.set(part.partition, known);
      if (part.round > known.newest.round) known.newest = part;
      if ((part.currentMs ?? 0) >= (youngest.get(clockOf(part))?.currentMs ?? 0)) youngest.set(clockOf(part), part);
      known.last = latest(known.last, part.last);
      if (!isEmpty(part)) known.ranges.push({ after: part.after, last: part.last, file });
    }
  }
  const partitions = new Map<number, Journaled>();
  for (const [partition, known] of found) {
    known.ranges.sort((a, b) => compareIds(a.after, b.after));
    partitions.set(partition, { ...known, youngest: youngest.get(clockOf(known.newest)) ?? known.newest });
  }
  return { partitions, listed: listed.map(({ name }) => name), unreadable, condemned };
}

/**
 * Chooses segments that follow each other and reach furthest, each in its newest version. The others were replaced, or are
 * those of an archiver that lost a race. Where one is missing, the chain goes on after the gap.
 */
export function chainOf(segments: readonly Segment[]): Segment[] {
  // A rival with fewer items was written after an erasure, which Redis may have lost.
  const ordered = segments.toSorted((a, b) => compareIds(a.last, b.last) || b.version - a.version || b.items - a.items);
  const chain: Segment[] = [];
  for (let start: string | undefined = NO_ID; start !== undefined;) {
    const reaching = new Map<string, Segment | null>([[start, null]]);
    for (const segment of ordered) {
      if (reaching.has(segment.after) && !reaching.has(segment.last)) reaching.set(segment.last, segment);
    }
    const end: string = [...reaching.keys()].at(-1) ?? start;
    const run: Segment[] = [];
    for (let segment = reaching.get(end); segment; segment = reaching.get(segment.after)) run.push(segment);
    for (const segment of run.toReversed()) chain.push(segment);
    [start] = ordered.flatMap(({ after }) => (isAfter(after, end) ? [after] : [])).toSorted(compareIds);
  }
  return chain;
}

/** The ranges up to the newest known item that are neither in one of these segments nor in the journal. */
export function lostRanges(segments: readonly Segment[], { last, ranges }: Journaled): IdRange[] {
  return gapsIn({ after: NO_ID, last: latest(last, chainOf(segments).at(-1)?.last ?? NO_ID) }, [
    ...segments,
    ...ranges,
  ]);
}

export const describeRange = (partition: number, { after, last }: IdRange): string =>
  `the items of partition ${partition} after ${after} up to ${last}`;
