// Files in a folder.
import { randomUUID } from 'node:crypto';
import { mkdir, open, readdir, rename, rm, stat, statfs } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { FileError, missing } from './errors.ts';
import { type FileStore, type StoredFile, THE_ARCHIVE } from './file-store.ts';
import { ThreadShare } from './thread-share.ts';

/** Files that a folder store is writing. */
export const UNFINISHED = 'unfinished';

const isAbsent = (error: unknown): boolean => (error as NodeJS.ErrnoException).code === 'ENOENT';

export class FolderStore implements FileStore {
  readonly location: string;
  readonly noun: string;
  readonly #share: ThreadShare;

  constructor(path: string, noun = THE_ARCHIVE) {
    this.location = resolve(path);
    this.noun = noun;
    this.#share = ThreadShare.of(this.location);
  }

  async write(name: string, bytes: Buffer): Promise<void> {
    const path = join(this.location, name);
    const unfinished = join(this.location, UNFINISHED, randomUUID());
    await this.#share
      .run(() => writeThrough(unfinished, path, bytes))
      .catch((error: unknown) => {
        throw this.#unavailable(`write ${name}`, error);
      });
  }

  async read(name: string, at: number, length: number): Promise<Buffer> {
    try {
      return await this.#share.run(() => readPart(join(this.location, name), at, length));
    } catch (error) {
      throw isAbsent(error) ? missing(name, this.noun) : this.#unavailable(`read ${name}`, error);
    }
  }

  list(folder: string, after = ''): AsyncGenerator<StoredFile> {
    return this.#list(folder, (names) => names.filter((name) => name > after));
  }

  listBackwards(folder: string): AsyncGenerator<StoredFile> {
    return this.#list(folder, (names) => names.toReversed());
  }

  async *#list(folder: string, choose: (sorted: string[]) => string[]): AsyncGenerator<StoredFile> {
    const unlessAbsent = (error: unknown): null => {
      if (isAbsent(error)) return null;
      throw this.#unavailable(`list ${folder}`, error);
    };
    const entries = (await this.#share.run(() => readdir(join(this.location, folder))).catch(unlessAbsent)) ?? [];
    for (const name of choose(entries.map((entry) => `${folder}/${entry}`).toSorted())) {
      const found = await this.#share.run(() => stat(join(this.location, name))).catch(unlessAbsent);
      if (found?.isFile() === true) yield { name, size: found.size };
    }
  }

  async remove(name: string): Promise<void> {
    await this.#share
      .run(() => rm(join(this.location, name), { force: true }))
      .catch((error: unknown) => {
        throw this.#unavailable(`remove ${name}`, error);
      });
  }

  async diskSpace(): ReturnType<FileStore['diskSpace']> {
    const { bavail, blocks, bsize } = await this.#share
      .run(() => statfs(this.location))
      .catch((error: unknown) => {
        throw this.#unavailable('measure the disk', error);
      });
    return { freeBytes: bavail * bsize, totalBytes: blocks * bsize };
  }

  close(): void {}

  #unavailable(action: string, cause: unknown): FileError {
    return new FileError('unavailable', `${this.noun} cannot ${action}`, { cause });
  }
}

async function readPart(path: string, at: number, length: number): Promise<Buffer> {
  const file = await open(path);
  try {
    const bytes = Buffer.allocUnsafe(length);
    let filled = 0;
    while (filled < length) {
      const { bytesRead } = await file.read(bytes, filled, length - filled, at + filled);
      if (bytesRead === 0) break;
      filled += bytesRead;
    }
    return bytes.subarray(0, filled);
  } finally {
    await file.close();
  }
}

async function writeThrough(unfinished: string, path: string, bytes: Buffer): Promise<void> {
  try {
    await makeFolder(dirname(unfinished));
    await makeFolder(dirname(path));
    await writeToDisk(unfinished, bytes);
    await rename(unfinished, path);
    await syncFolder(dirname(path));
  } catch (error) {
    // On a full disk, each attempt would otherwise leave a file.
    await rm(unfinished, { force: true }).catch(() => {});
    throw error;
  }
}

async function writeToDisk(path: string, bytes: Buffer): Promise<void> {
  const file = await open(path, 'wx');
  try {
    await file.writeFile(bytes);
    await file.sync();
  } finally {
    await file.close();
  }
}

/** A new name survives a power cut only when the folder that contains it is on disk. */
async function syncFolder(path: string): Promise<void> {
  const folder = await open(path);
  try {
    await folder.sync();
  } finally {
    await folder.close();
  }
}

async function makeFolder(path: string): Promise<void> {
  const first = await mkdir(path, { recursive: true });
  if (first === undefined) return;
  for (let created = path; created.length >= first.length; created = dirname(created)) {
    await syncFolder(dirname(created));
  }
}
