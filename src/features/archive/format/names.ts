// The names of the archive's files.
import { ENDING, endingFor } from '../../../lib/object-store/checked-name.ts';
import type { FileStore, StoredFile } from '../../../lib/object-store/file-store.ts';
import { fromSortable, type IdRange, sortable } from '../../../model/log-id.ts';

export const LABEL = 'archive.json';
export const TAKEOVER = 'takeover.json';
export const JOURNAL = 'journal';
export const ERASED = 'erased';
export const segmentFolder = (partition: number): string => `items/${String(partition).padStart(3, '0')}`;

const SEGMENT = /^items\/(\d{3})\/(\d{15}-\d{15})_(\d{15}-\d{15})_v(\d+)_(\d+)_/;

/** The items of one partition in a range of ids. */
export type Segment = StoredFile &
  IdRange & {
    readonly partition: number;
    /** Grows when the segment is written again, as after an erasure. */
    readonly version: number;
    /** With those whose content has expired. */
    readonly items: number;
  };

export function newSegment(about: Omit<Segment, keyof StoredFile>, bytes: Buffer): Segment {
  const { partition, after, last, version, items } = about;
  const name = `${segmentFolder(partition)}/${sortable(last)}_${sortable(after)}_v${version}_${items}${endingFor(bytes)}`;
  return { name, size: bytes.length, partition, after, last, version, items };
}

/** Null if it is not the name of a segment. */
export function segmentIn({ name, size }: StoredFile): Segment | null {
  const [, partition, last, after, version, items] = SEGMENT.exec(name) ?? [];
  if (last === undefined || after === undefined || !ENDING.test(name)) return null;
  const range = { after: fromSortable(after), last: fromSortable(last) };
  return { name, size, partition: Number(partition), ...range, version: Number(version), items: Number(items) };
}

/** `20270131T235959Z`. */
const timeText = (): string => new Date().toISOString().replaceAll(/[-:]|\.\d+/g, '');

/** Journal files sort by `number`, which does not depend on a clock. */
export const newJournalName = (number: number, bytes: Buffer): string =>
  `${JOURNAL}/${String(number).padStart(15, '0')}_${timeText()}${endingFor(bytes)}`;

/** When a journal file was written, as `2027-01-31T23:59:59Z`. */
export const timeOfJournal = (name: string): string =>
  name.replace(/^.*?_(\d{4})(\d\d)(\d\dT\d\d)(\d\d)(\d\dZ)_.*$/, '$1-$2-$3:$4:$5');

export const newErasedName = (bytes: Buffer): string => `${ERASED}/${timeText()}${endingFor(bytes)}`;

/** The files of the archive in a folder, without those that other programs have left there. `after` is a name. */
export async function listOurs(files: FileStore, folder: string, after?: string): Promise<StoredFile[]> {
  const found: StoredFile[] = [];
  for await (const file of files.list(folder, after)) if (ENDING.test(file.name)) found.push(file);
  return found;
}

/** The same from the last name on. */
export async function* listOursBackwards(files: FileStore, folder: string): AsyncGenerator<StoredFile> {
  const listed = files.listBackwards?.(folder) ?? (await listOurs(files, folder)).toReversed();
  for await (const file of listed) if (ENDING.test(file.name)) yield file;
}

/** The segments of a partition, ordered by their last id. With `after`, only those that end after this id. */
export async function* listSegments(files: FileStore, partition: number, after?: string): AsyncGenerator<Segment> {
  const folder = segmentFolder(partition);
  for await (const file of files.list(folder, after && `${folder}/${sortable(after)}~`)) {
    const segment = segmentIn(file);
    if (segment !== null) yield segment;
  }
}
