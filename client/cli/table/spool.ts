// Keeps a table in a temporary file, so that all of it can be read before its first row is sent or written.
import { randomUUID } from 'node:crypto';
import { type FileHandle, open, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** The file has no name, so it is gone when it is closed, even if the process is killed. `what` and `instead` are for the error. */
export async function spooled(chunks: AsyncIterable<Uint8Array>, what: string, instead: string): Promise<FileHandle> {
  const path = join(tmpdir(), `items-table-${randomUUID()}`);
  let file: FileHandle | undefined;
  try {
    file = await open(path, 'wx+', 0o600);
    await rm(path);
    await writeFile(file, chunks);
    return file;
  } catch (error) {
    await file?.close();
    if (!['open', 'write'].includes((error as NodeJS.ErrnoException).syscall ?? '')) throw error;
    throw new Error(
      `${what} needs a temporary file: ${(error as Error).message}. Set TMPDIR to another folder, or ${instead}.`,
      { cause: error },
    );
  }
}

export const bytesIn = (file: FileHandle): AsyncIterable<Uint8Array> =>
  file.createReadStream({ start: 0, autoClose: false });

export async function* thenClose(chunks: AsyncIterable<Uint8Array>, file: FileHandle): AsyncGenerator<Uint8Array> {
  try {
    yield* chunks;
  } finally {
    await file.close();
  }
}
