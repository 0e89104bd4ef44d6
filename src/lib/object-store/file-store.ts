// What the archive, the holding location and the sites need of a folder or a bucket. Redis decides between writers,
// so there are no locks or conditional writes.
import { FileError, unlessLost, VanishedFile } from './errors.ts';

/** The noun of a store unless another is given. */
export const THE_ARCHIVE = 'the archive';

export type DiskSpace = { readonly freeBytes: number; readonly totalBytes: number };

/** `name` is a path from the top of the location. */
export type StoredFile = { readonly name: string; readonly size: number };

export type FormerCopies = { readonly text: string; readonly isCertain: boolean };

/** All methods throw `FileError`. */
export interface FileStore {
  /** The folder or URL, for messages. */
  readonly location: string;
  /** What messages call it, such as "the archive". */
  readonly noun: string;
  /** A bucket charges for each request. */
  readonly isBucket?: boolean;
  /** Resolves when the file would survive a power cut. Readers see all of it or nothing. */
  write(name: string, bytes: Buffer): Promise<void>;
  /** Returns fewer bytes if the file ends earlier. */
  read(name: string, at: number, length: number): Promise<Buffer>;
  /** The files in a folder, ordered by name. With `after`, only those with a later name. */
  list(folder: string, after?: string): AsyncIterable<StoredFile>;
  /** The same from the last name on. Only where each listed file costs a call, so that finding the last one is cheap. */
  listBackwards?(folder: string): AsyncIterable<StoredFile>;
  /** A missing file is no error. */
  remove(name: string): Promise<void>;
  /** Only in a bucket with versions: deletes those that later writes have replaced, if it may. Never rejects. */
  removeReplaced?(name: string): Promise<void>;
  /** A sentence if the location itself may still have removed files, as a bucket with versions can. `isCertain`: it has some. */
  formerCopies?(): Promise<FormerCopies | null>;
  /** Null for a bucket. */
  diskSpace(): Promise<DiskSpace | null>;
  close(): void;
}

/** For a file that is written again and again. Some buckets always keep versions, which would pile up. */
export async function overwrite(files: FileStore, name: string, bytes: Buffer): Promise<void> {
  await files.write(name, bytes);
  await files.removeReplaced?.(name);
}

/** Writes a file and reads it back, because stores have confirmed uploads that they kept only in part. */
export async function writeVerified(files: FileStore, name: string, bytes: Buffer): Promise<void> {
  await files.write(name, bytes);
  const stored = await unlessLost(files.read(name, 0, bytes.length + 1));
  if (stored?.equals(bytes) === true) return;
  // A missing file is not deleted: a slow deletion could hit a copy that an operator has put back.
  if (stored === null) throw new VanishedFile(name, files.noun);
  await files.remove(name);
  throw new FileError('unavailable', `${name} was written to ${files.noun}, and came back changed`);
}
