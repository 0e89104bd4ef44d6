// The files of an archive in memory.
import { missing } from '../../src/lib/object-store/errors.ts';
import type { FileStore, StoredFile } from '../../src/lib/object-store/file-store.ts';

export class MemoryFiles implements FileStore {
  readonly location = 'memory';
  readonly noun = 'the archive';
  readonly bytes = new Map<string, Buffer>();
  /** The most bytes that one read has asked for. */
  longestRead = 0;

  write = async (name: string, bytes: Buffer): Promise<void> => void this.bytes.set(name, bytes);

  async read(name: string, at: number, length: number): Promise<Buffer> {
    this.longestRead = Math.max(this.longestRead, length);
    const bytes = this.bytes.get(name);
    if (bytes === undefined) throw missing(name, this.noun);
    return bytes.subarray(at, at + length);
  }

  async *list(folder: string, after = ''): AsyncGenerator<StoredFile> {
    const names = [...this.bytes.keys()].filter((name) => name.startsWith(`${folder}/`) && name > after);
    for (const name of names.toSorted()) yield { name, size: this.bytes.get(name)?.length ?? 0 };
  }

  async remove(name: string): Promise<void> {
    this.bytes.delete(name);
  }

  async diskSpace(): Promise<null> {
    return null;
  }

  close(): void {}
}
