// Any readable file with an item is a source for it: an earlier version of a segment, that of another archiver, the journal,
// or the whole blocks of a damaged file. Only the index says which of these items exist.
import { unlessLost } from '../../../lib/object-store/errors.ts';
import type { FileStore, StoredFile } from '../../../lib/object-store/file-store.ts';
import { type IdRange, isIn } from '../../../model/log-id.ts';
import { openFile } from './file-reader.ts';
import { digestIn, type ItemKey, type Line } from './line.ts';

/** By their id. */
export type Lines = ReadonlyMap<string, Line>;

type PartitionRange = IdRange & { readonly partition: number };

/** The lines that these files still have in a range of a partition. */
export async function salvageLines(
  files: FileStore,
  sources: readonly StoredFile[],
  range: PartitionRange,
  onDamaged: (file: StoredFile) => void = () => {},
): Promise<Lines> {
  const lines = new Map<string, Line>();
  for (const file of sources) {
    const whole = await unlessLost(openFile(files, file, 'whole'));
    if (whole === null) onDamaged(file);
    const reader = whole ?? (await unlessLost(openFile(files, file, 'parts')));
    if (reader === null) continue;
    for (const block of reader.table.blocks)
      for (const line of (await unlessLost(reader.lines(block))) ?? []) addIfIn(range, lines, line);
  }
  return lines;
}

/** The same, but it throws if one of the files is damaged or missing. */
export async function readLines(
  files: FileStore,
  sources: readonly StoredFile[],
  range: PartitionRange,
): Promise<Lines> {
  const lines = new Map<string, Line>();
  for (const file of sources)
    for await (const line of (await openFile(files, file, 'whole')).allLines()) addIfIn(range, lines, line);
  return lines;
}

function addIfIn(range: PartitionRange, lines: Map<string, Line>, line: Line): void {
  // A copy, or the line would keep a block with the items of all partitions in memory.
  if (line.partition === range.partition && isIn(line.id, range) && !lines.has(line.id))
    lines.set(line.id, { ...line, bytes: Buffer.from(line.bytes) });
}

/** After a loss of Redis, a file of the former history can have another item with the same id. */
export function lineFor(lines: Lines | undefined, { id, digest }: ItemKey): Line | undefined {
  const line = lines?.get(id);
  return line !== undefined && digestIn(line) === digest ? line : undefined;
}
