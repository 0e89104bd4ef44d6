// Reads the items that an archive has after a cut, from its segments and its journal.
import { unlessLost } from '../../lib/object-store/errors.ts';
import { openFile } from '../../features/archive/format/file-reader.ts';
import type { FileStore } from '../../lib/object-store/file-store.ts';
import {
  chainOf,
  describeRange,
  type Journaled,
  type JournalRange,
  readJournal,
} from '../../features/archive/format/inventory.ts';
import { type ArchivedItem, itemIn } from '../../features/archive/format/line.ts';
import { listSegments } from '../../features/archive/format/names.ts';
import type { AboutSegment } from '../../features/archive/format/table.ts';
import { compareIds, earliest, type IdRange, isAfter, isIn, latest, type LogId, NO_ID } from '../../model/log-id.ts';
import type { SharedUpTo } from '../../features/site/history.ts';

/** Gets a sentence about items that cannot be read. The others go on. */
type OnLoss = (text: string) => void;

/** In the order in which they were saved, because order keys depend on it. It includes erased items that no sweep has removed. */
export async function* lateItems(files: FileStore, cut: SharedUpTo, onLoss: OnLoss): AsyncGenerator<ArchivedItem> {
  const { partitions, unreadable } = await readJournal(files);
  for (const name of unreadable) onLoss(`${name} is damaged`);
  const heads: { item: ArchivedItem; readonly rest: AsyncGenerator<ArchivedItem, void> }[] = [];
  for (const [partition, journaled] of partitions) {
    const rest = itemsAfter(files, partition, journaled, cut(partition), onLoss);
    const first = await rest.next();
    if (first.done !== true) heads.push({ item: first.value, rest });
  }
  while (heads.length > 0) {
    const oldest = heads.reduce((a, b) => (isAfter(a.item.id, b.item.id) ? b : a));
    yield oldest.item;
    const next = await oldest.rest.next();
    if (next.done === true) heads.splice(heads.indexOf(oldest), 1);
    else oldest.item = next.value;
  }
}

async function* itemsAfter(
  files: FileStore,
  partition: number,
  journaled: Journaled,
  cut: LogId,
  onLoss: OnLoss,
): AsyncGenerator<ArchivedItem, void> {
  const unreadable = new Set<string>();
  let last = journaled.last;
  /** The oldest comes last. */
  const listRanges = async (): Promise<JournalRange[]> => {
    const segments = chainOf(await Array.fromAsync(listSegments(files, partition)));
    last = latest(last, segments.at(-1)?.last ?? NO_ID);
    const all: JournalRange[] = [...segments.map((file) => ({ ...file, file })), ...journaled.ranges];
    const untried = all.filter(({ file }) => !unreadable.has(file.name));
    return untried.toSorted((a, b) => compareIds(a.after, b.after)).toReversed();
  };
  const lose = (range: IdRange): void => onLoss(`no readable file has ${describeRange(partition, range)}`);
  let after = cut;
  let ranges = await listRanges();
  for (let range = ranges.pop(); range !== undefined; range = ranges.pop()) {
    if (!isAfter(range.last, after)) continue;
    const reader = await unlessLost(openFile<Partial<AboutSegment>>(files, range.file, 'whole'));
    if (reader === null) {
      // A sweep may have replaced the file. Look for the new one now, so that its items keep their order.
      unreadable.add(range.file.name);
      ranges = await listRanges();
      continue;
    }
    if (isAfter(range.after, after)) lose({ after, last: range.after });
    const wanted = { after, last: range.last };
    const expired = { after, last: earliest(range.last, reader.table.about.expired ?? NO_ID) };
    if (isAfter(expired.last, after)) onLoss(`${describeRange(partition, expired)} have expired`);
    for await (const line of reader.allLines())
      if (line.partition === partition && isIn(line.id, wanted)) yield itemIn(line);
    after = range.last;
  }
  if (isAfter(last, after)) lose({ after, last });
}
