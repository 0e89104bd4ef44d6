// Goes through the lines of a segment, newest first. It uses no cache, so that a search takes no blocks from subscriptions.
import { FileError } from '../../../lib/object-store/errors.ts';
import { openSegment } from '../format/file-reader.ts';
import type { FileStore } from '../../../lib/object-store/file-store.ts';
import { type IdRange, isAfter, isIn, latest, splitItemId } from '../../../model/log-id.ts';
import { type ArchivedItem, itemIn, itemWith, type Line, partIn } from '../format/line.ts';
import type { Segment } from '../format/names.ts';
import { inTime } from '../../../lib/object-store/in-time.ts';
import type { Block } from '../format/table.ts';
import type { ScanOptions } from '../../search/event-log.ts';
import { stringsIn } from '../../search/json-tokens.ts';
import { NATIVE_STEP_LENGTH, paced, textOf, type Work } from '../../search/work.ts';

export type SegmentStep = {
  /** Newest first. They may be erased. */
  readonly kept: readonly ArchivedItem[];
  /** The ids up to this one are left. */
  readonly last: string;
  /** The block of this step could not be read. */
  readonly damage?: FileError;
  readonly covered: number;
  readonly archiveBytes: number;
};

/** Each step reads at most one block, and the last one ends the segment or the range. Throws `FileError`. */
export async function* scanSegment(
  files: FileStore,
  segment: Segment,
  range: IdRange,
  { terms, originTerms, pace }: Omit<ScanOptions, 'keeps'>,
  keeps: (item: ArchivedItem) => Work<boolean>,
): AsyncGenerator<SegmentStep, void> {
  let readBytes = 0;
  const read: FileStore['read'] = async (name, at, length) => {
    readBytes += length;
    const bytes = await inTime(() => files.read(name, at, length));
    // They are checked and decompressed next.
    await pace();
    return bytes;
  };
  const reader = await openSegment({ read }, segment, 'parts');
  const { blocks } = reader.table;
  const lastIn = (block: Block | undefined): string => (block ? splitItemId(block.last).id : segment.after);
  const inRange = blocks.filter(
    (block, i) => isAfter(lastIn(block), range.after) && isAfter(range.last, lastIn(blocks[i - 1])),
  );
  const candidates = await reader.blocksWith(terms, inRange, originTerms);

  let last = range.last;
  const stepTo = (id: string, kept: readonly ArchivedItem[] = []): SegmentStep => {
    const next = latest(id, range.after);
    const passed = { after: next, last };
    const blocksPassed = blocks.filter((block) => isIn(lastIn(block), passed)).length;
    const step = {
      kept,
      last: next,
      covered: (segment.items * blocksPassed) / (blocks.length || 1),
      archiveBytes: readBytes,
    };
    last = next;
    readBytes = 0;
    return step;
  };

  for (const block of candidates.toReversed()) {
    // A step of its own, so that newer items of other partitions need not wait for this block.
    if (isAfter(last, lastIn(block))) yield stepTo(lastIn(block));
    const before = lastIn(blocks[blocks.indexOf(block) - 1]);
    const lines: Line[] | FileError = await reader.lines(block).catch(whenDamaged);
    if (lines instanceof FileError) return yield { ...stepTo(before), damage: lines };
    yield stepTo(before, await paced(keptOf(partIn(lines, range).toReversed(), keeps), pace));
  }
  if (isAfter(last, latest(segment.after, range.after))) yield stepTo(segment.after);
}

function* keptOf(lines: readonly Line[], keeps: (item: ArchivedItem) => Work<boolean>): Work<ArchivedItem[]> {
  const kept: ArchivedItem[] = [];
  for (const line of lines) {
    const isLong = line.bytes.length > NATIVE_STEP_LENGTH;
    const item = isLong ? itemWith(line, yield* stringsIn(yield* textOf(line.bytes))) : itemIn(line);
    if (isLong) yield;
    if (yield* keeps(item)) kept.push(item);
    yield;
  }
  return kept;
}

function whenDamaged(error: unknown): FileError {
  if (error instanceof FileError && error.code === 'damaged') return error;
  throw error;
}
