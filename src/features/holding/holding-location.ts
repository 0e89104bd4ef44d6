// The folder or bucket: its files, its limits, and whether it can be written.
import { randomUUID } from 'node:crypto';
import { explain, isMissing } from '../../lib/object-store/errors.ts';
import { type FileStore, writeVerified } from '../../lib/object-store/file-store.ts';
import { UNFINISHED } from '../../lib/object-store/folder-store.ts';
import { compressAside } from '../../lib/zstd.ts';
import { HELD, type HeldFile, heldFileIn, type HeldLine, newHeldFile, plainOf } from './held-file.ts';
import { LABEL, readLabel, writeBesideLabel, writeLabel } from './label.ts';

export type LocationLimits = { readonly maxBytes: number; readonly maxFiles: number; readonly minFreeBytes: number };
/** Redis may share the disk, and needs room to rewrite its files. */
export const LIMITS: LocationLimits = { maxBytes: 2 ** 30, maxFiles: 100_000, minFreeBytes: 2 ** 28 };
/** A small disk of its own keeps only this share free. */
const MIN_FREE_SHARE = 0.1;

const NO_LABEL = `it has no ${LABEL}. Mount its volume. If the folder or bucket is new or lost for good, create an empty file with this name there`;
/** An empty label in a folder of its own would hide the claims of the other site. */
const NO_SHARED_LABEL = `it has no ${LABEL}, so it is not the location that both sites share. Mount its volume, or correct HOLD_URL. If it is lost for good, see "Limits" in docs/second-site.md`;

export const reasonOf = (error: unknown): string => explain(error as Error);

/** See `writeBesideLabel`. */
export type WriteFile = (name: string, bytes: Buffer) => Promise<boolean>;

export class HoldingLocation {
  readonly #store: FileStore;
  readonly #limits: LocationLimits;
  readonly #noLabel: string;
  readonly #writeBesideLabel: WriteFile;
  /** The last listing, with our own changes since. */
  #files = new Map<string, HeldFile>();
  #bytes = 0;
  /** Those that a listing in progress can miss. */
  #written: HeldFile[] = [];
  /** Above the reserve of the disk. */
  #freeBytes = Infinity;
  #unfinished: readonly string[] = [];
  /** Why the last write failed; null if it did not. */
  failure: string | null = null;
  /** When webhooks were last written, on the monotonic clock. */
  writtenMs = -Infinity;

  constructor(store: FileStore, limits: LocationLimits, isShared = false, writeFile?: WriteFile) {
    this.#writeBesideLabel = writeFile ?? ((name, bytes) => writeBesideLabel(store, name, bytes));
    this.#store = store;
    this.#limits = limits;
    this.#noLabel = isShared ? NO_SHARED_LABEL : NO_LABEL;
  }

  /** In no order. */
  get files(): HeldFile[] {
    return [...this.#files.values()];
  }

  /** Which limit is reached, or null. Instances see each other's files only in listings, so they can pass it a little. */
  get whyFull(): string | null {
    const { maxBytes, maxFiles } = this.#limits;
    if (this.#bytes >= maxBytes) return `it has ${Math.floor(this.#bytes / 2 ** 20)} MiB, which is its limit`;
    if (this.#files.size >= maxFiles) return `it has ${this.#files.size} files, which is its limit`;
    return this.#freeBytes > 0 ? null : 'its disk is nearly full';
  }

  /** Returns whether the lines would survive a power cut. Without `owner`, the label names it. */
  async write(lines: readonly HeldLine[], owner: string | null): Promise<boolean> {
    if (this.whyFull !== null) return false;
    // A bucket cannot be unmounted, and the sender waits for each request to it.
    const isSafe = this.#store.isBucket === true && this.failure === null;
    return this.#attempt(async () => {
      const packed = await compressAside(plainOf(lines));
      const { file, bytes } = newHeldFile(lines, owner ?? (await this.#labelledOwner()), packed);
      if (isSafe) await writeVerified(this.#store, file.name, bytes);
      else if (!(await this.#writeBesideLabel(file.name, bytes))) throw new Error(this.#noLabel);
      this.writtenMs = performance.now();
      this.#written.push(file);
      this.#add(file);
    });
  }

  /** Returns whether it was written. */
  async label(owner: string): Promise<boolean> {
    return this.#attempt(() => writeLabel(this.#store, owner));
  }

  /** Tries a write, so that a fault is known before an outage. Also removes what a crash has left since the last call. */
  async probe(): Promise<void> {
    await this.#attempt(async () => {
      await this.#labelledOwner();
      const names: string[] = [];
      for await (const { name } of this.#store.list(UNFINISHED)) names.push(name);
      for (const name of names) if (this.#unfinished.includes(name)) await this.#store.remove(name);
      this.#unfinished = names;
      const name = `${UNFINISHED}/probe-${randomUUID()}`;
      await writeVerified(this.#store, name, Buffer.from('probe\n'));
      await this.#store.remove(name);
    });
  }

  /** Throws `FileError`. */
  async list(): Promise<void> {
    this.#written = [];
    const listed = await listHeld(this.#store);
    // A folder that does not exist has no disk. Its missing label is reported.
    const disk = await this.#store.diskSpace().catch(() => null);
    this.#files = new Map();
    this.#bytes = 0;
    for (const file of [...listed, ...this.#written]) this.#add(file);
    const reserveBytes = Math.min(this.#limits.minFreeBytes, (disk?.totalBytes ?? 0) * MIN_FREE_SHARE);
    this.#freeBytes = (disk?.freeBytes ?? Infinity) - reserveBytes;
  }

  /** Null if it is gone: another instance has saved it. Throws `FileError`. */
  async read(file: HeldFile): Promise<Buffer | null> {
    try {
      return await this.#store.read(file.name, 0, file.size + 1);
    } catch (error) {
      if (!isMissing(error)) throw error;
      this.#forget(file);
      return null;
    }
  }

  /** Throws `FileError`. */
  async remove(file: HeldFile): Promise<void> {
    await this.#store.remove(file.name);
    this.#forget(file);
  }

  async #labelledOwner(): Promise<string> {
    const owner = await readLabel(this.#store);
    if (owner === null) throw new Error(this.#noLabel);
    return owner;
  }

  async #attempt(write: () => Promise<void>): Promise<boolean> {
    try {
      await write();
      this.failure = null;
      return true;
    } catch (error) {
      this.failure = reasonOf(error).replace(/ (held|unfinished)\/[\w.-]+/, ' a file');
      return false;
    }
  }

  #add(file: HeldFile): void {
    if (this.#files.has(file.name)) return;
    this.#files.set(file.name, file);
    this.#bytes += file.size;
    this.#freeBytes -= file.size;
  }

  #forget(file: HeldFile): void {
    if (this.#files.delete(file.name)) this.#bytes -= file.size;
  }
}

/** Throws `FileError`. */
export async function listHeld(store: FileStore): Promise<HeldFile[]> {
  const files: HeldFile[] = [];
  for await (const found of store.list(HELD)) {
    const file = heldFileIn(found);
    if (file !== null) files.push(file);
  }
  return files;
}
