// Checks a whole archive, and copies one.
import { isMissing, isLost } from '../../../lib/object-store/errors.ts';
import { DIGESTS } from './digest-file.ts';
import { openFile, readWhole } from './file-reader.ts';
import { type FileStore, type StoredFile, writeVerified } from '../../../lib/object-store/file-store.ts';
import { listGathered } from './gathered-filter.ts';
import { chainOf, describeRange, lostRanges, readJournal } from './inventory.ts';
import { readNewestParts } from './journal-file.ts';
import { readLabel, writeLabel } from './label.ts';
import { itemIn } from './line.ts';
import { ERASED, JOURNAL, LABEL, listOurs, listSegments, type Segment } from './names.ts';
import { LOST_SETUP, readNamedSetup, SETUP } from './setup-file.ts';

export type Progress = { readonly files: number; readonly allFiles: number; readonly bytes: number };

export type Verification = {
  readonly files: number;
  readonly bytes: number;
  /** Those in segments; newer ones are only in the journal. */
  readonly sealedItems: number;
  readonly journaledItems: number;
  /** One sentence each. None if a rebuild would find every item. */
  readonly problems: readonly string[];
};

/** An archiver that replaces files during a look makes a gap appear, which the next look does not find. A real one stays. */
const MAX_LOOKS = 3;

/** Reads every byte and every line of the files that are not `isVerified`, and looks for gaps. An archiver may run meanwhile. */
export async function verifyArchive(
  files: FileStore,
  onProgress: (progress: Progress) => void,
  isVerified: (name: string) => boolean = () => false,
): Promise<Verification> {
  const problems = (await readLabel(files)) === null ? [`${files.location} has no ${LABEL}`] : [];
  const all = (await listAll(files)).filter(({ name }) => !isVerified(name));
  const damaged = new Set<string>();
  let bytes = 0;
  let journaledItems = 0;
  for (const [i, file] of all.entries()) {
    try {
      const lines = await checkFile(files, file);
      if (file.name.startsWith(JOURNAL)) journaledItems += lines;
    } catch (error) {
      if (!isLost(error)) throw error;
      // A sweep may have removed it. If it is needed, the search for gaps shows that.
      if (!isMissing(error)) damaged.add(file.name);
    }
    bytes += file.size;
    onProgress({ files: i + 1, allFiles: all.length, bytes });
  }
  for (const name of damaged) problems.push(`${name} is damaged`);

  let found = await findGaps(files, damaged);
  for (let looks = 1; looks < MAX_LOOKS && found.problems.length > 0; looks++) found = await findGaps(files, damaged);
  const { sealedItems } = found;
  return { files: all.length, bytes, sealedItems, journaledItems, problems: [...problems, ...found.problems] };
}

async function findGaps(
  files: FileStore,
  damaged: ReadonlySet<string>,
): Promise<Pick<Verification, 'sealedItems' | 'problems'>> {
  const journal = await readJournal(files);
  const { partitions } = journal;
  const problems = (await readNamedSetup(files, journal)) === null ? [`no readable file has ${LOST_SETUP}`] : [];
  let sealedItems = 0;
  for (const partition of await partitionsIn(files)) {
    const segments = await Array.fromAsync(listSegments(files, partition));
    const readable = segments.filter(({ name }) => !damaged.has(name));
    sealedItems += chainOf(readable).reduce((sum, { items }) => sum + items, 0);
    const journaled = partitions.get(partition);
    if (journaled === undefined) {
      if (segments.length > 0) problems.push(`no journal file describes partition ${partition}`);
      continue;
    }
    const ranges = journaled.ranges.filter(({ file }) => !damaged.has(file.name));
    const lost = lostRanges(readable, { ...journaled, ranges });
    problems.push(...lost.map((range) => `no readable file has ${describeRange(partition, range)}`));
  }
  return { sealedItems, problems };
}

/** Returns the number of its lines. */
async function checkFile(files: FileStore, file: StoredFile): Promise<number> {
  const reader = await openFile(files, file, 'whole');
  await reader.keys();
  let lines = 0;
  for await (const line of reader.allLines()) {
    itemIn(line);
    lines++;
  }
  return lines;
}

/**
 * Makes `to` equal to `from`, and checks each file on both sides. Copies only what is missing, so a second run is short. The
 * label comes last: an archiver accepts no location without one. `isExact` is false if `to` keeps files that `from` lacks.
 */
export async function copyArchive(
  from: FileStore,
  to: FileStore,
  onProgress: (progress: Progress) => void,
): Promise<{ readonly copied: number; readonly isExact: boolean }> {
  const id = await readLabel(from);
  if (id === null) throw new Error(`${from.location} has no archive`);
  const present = await listAll(to);
  // Again before each change, because a takeover gives the copy an id of its own.
  const checkIsCopy = async (): Promise<string | null> => {
    const label = await readLabel(to);
    if ((label ?? id) !== id) throw new Error(`${to.location} has another archive`);
    return label;
  };
  await checkIsCopy();
  const wanted = await listAll(from);
  if (newestJournalIn(present) > newestJournalIn(wanted))
    throw new Error(`${to.location} is newer than ${from.location}`);
  const sizes = new Map(present.map(({ name, size }) => [name, size]));
  const todo = wanted.filter(({ name, size }) => sizes.get(name) !== size);
  let bytes = 0;
  for (const [i, file] of todo.entries()) {
    const content = await readWhole(from, file);
    await checkIsCopy();
    await writeVerified(to, file.name, content);
    bytes += file.size;
    onProgress({ files: i + 1, allFiles: todo.length, bytes });
  }
  // Replaced files can contain erased items. A file that `from` has lost stays, because it may be the last copy.
  const names = new Set(wanted.map(({ name }) => name));
  const extra = present.filter(({ name }) => !names.has(name));
  const isExact = extra.length === 0 || (await hasNoGaps(from));
  for (const { name } of isExact ? extra : []) {
    await checkIsCopy();
    await to.remove(name);
  }
  // Gathered filters are not copied, but an archiver may have worked on the copy. They can have terms of erased items.
  if (extra.length > 0) for (const { name } of await listGathered(to)) await to.remove(name);
  if ((await checkIsCopy()) === null) await writeLabel(to, id);
  return { copied: todo.length, isExact };
}

/** Whether a rebuild would find a file for every item, going by names and tables alone. */
export async function hasNoGaps(files: FileStore): Promise<boolean> {
  const journal = await readJournal(files);
  const { partitions, unreadable } = journal;
  for (const [partition, journaled] of partitions) {
    if (lostRanges(await Array.fromAsync(listSegments(files, partition)), journaled).length > 0) return false;
  }
  return partitions.size > 0 && unreadable.length === 0 && (await readNamedSetup(files, journal)) !== null;
}

const newestJournalIn = (files: readonly StoredFile[]): string =>
  files.findLast(({ name }) => name.startsWith(JOURNAL))?.name ?? '';

/** The journal comes first, so that the list has every segment that a listed journal file relies on. */
export async function listAll(files: FileStore): Promise<StoredFile[]> {
  const journal = await listOurs(files, JOURNAL);
  const segments: Segment[] = [];
  for (const partition of await partitionsIn(files)) {
    for await (const segment of listSegments(files, partition)) segments.push(segment);
  }
  // The configuration is copied first, because the next sweep can delete its files.
  const [setup, digests] = [await listOurs(files, SETUP), await listOurs(files, DIGESTS)];
  return [...setup, ...digests, ...segments, ...(await listOurs(files, ERASED)), ...journal];
}

/** The service has at most so many. */
const MAX_PARTITIONS = 256;

/** Without a journal, all that could exist. */
async function partitionsIn(files: FileStore): Promise<number[]> {
  const [part] = await readNewestParts(files);
  return Array.from({ length: Number(part?.meta['partitions'] ?? MAX_PARTITIONS) }, (_, partition) => partition);
}
