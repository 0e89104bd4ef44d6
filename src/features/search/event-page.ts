// Merges the scans of all partitions into one page, newest first.
import type { Item } from '../../model/item.ts';
import { comparePositions, type ItemPosition, parseItemId, type StreamPosition } from '../../model/log-id.ts';
import { sizeOf } from '../../model/original.ts';
import { BEGINNING, justAfter, type ScanRange, type Slice, type Unreadable } from './event-log.ts';

/** A bucket takes tens of milliseconds for each read. */
const PARTITIONS_AT_ONCE = 8;
/** Of the items on a page, with their requests. */
const MAX_PAGE_LENGTH = 16 * 1024 * 1024;

export type PageLimits = {
  readonly items: number;
  /** Asked after each round of reads, so every page gets further. */
  readonly isTimeUp: (found: number) => boolean;
};

export type MergedPage = {
  readonly items: readonly Item[];
  /** For each partition, the position before which the next page continues. Null on the last page. */
  readonly rest: readonly StreamPosition[] | null;
  readonly covered: number;
  readonly archiveBytes: number;
  readonly unreadable: readonly Unreadable[];
};

type Partition = {
  readonly slices: AsyncIterator<Slice, void>;
  /** Found, but not on the page yet. */
  readonly found: Item[];
  /** What is not read yet is before this; null if all is read. */
  before: ItemPosition | null;
  readonly number: number;
};

/** The position of its next item, or one that is later. Null if there is none. */
const headOf = ({ found: [item], before }: Partition): ItemPosition | null => (item ? parseItemId(item.id) : before);

function restOf(partition: Partition): StreamPosition {
  const head = headOf(partition);
  return head === null ? BEGINNING : partition.found.length > 0 ? justAfter(head) : head;
}

function newestFirst(partitions: readonly Partition[]): Partition[] {
  const heads = partitions.flatMap((partition) => {
    const head = headOf(partition);
    return head === null ? [] : [{ partition, head }];
  });
  return heads.toSorted((a, b) => comparePositions(b.head, a.head)).map(({ partition }) => partition);
}

/** `ranges` has one for each partition. */
export async function mergePage(
  ranges: readonly ScanRange[],
  scan: (range: ScanRange) => AsyncIterator<Slice, void>,
  limits: PageLimits,
): Promise<MergedPage> {
  const partitions = ranges.map((range): Partition => {
    const { partition: number } = range;
    return { number, slices: scan(range), found: [], before: { ...range.before, partition: number } };
  });
  const page = { items: [] as Item[], covered: 0, archiveBytes: 0, unreadable: [] as Unreadable[] };
  let isAdvanced = false;
  const read = async (partition: Partition): Promise<void> => {
    const { done, value: slice } = await partition.slices.next();
    partition.before = done === true ? null : { ...slice.before, partition: partition.number };
    if (done === true) return;
    partition.found.push(...slice.items);
    page.covered += slice.covered;
    page.archiveBytes += slice.archiveBytes;
    if (slice.unreadable !== undefined) page.unreadable.push(slice.unreadable);
  };

  for (let length = 0; page.items.length < limits.items && length < MAX_PAGE_LENGTH; isAdvanced = true) {
    const open = newestFirst(partitions);
    if (open.length === 0) break;
    const item = open[0]?.found.shift();
    if (item !== undefined) {
      page.items.push(item);
      length += sizeOf(item);
      continue;
    }
    if (isAdvanced && limits.isTimeUp(page.items.length)) break;
    const unread = open.filter(({ found }) => found.length === 0);
    await Promise.all(unread.slice(0, PARTITIONS_AT_ONCE).map(read));
  }
  return { ...page, rest: newestFirst(partitions).length === 0 ? null : partitions.map(restOf) };
}
