// Keeps the copy of a standby current. Most passes copy only new journal files and segments, because a whole one lists both archives.
import { readWhole } from '../../features/archive/format/file-reader.ts';
import { type FileStore, type StoredFile, writeVerified } from '../../lib/object-store/file-store.ts';
import { UNFINISHED } from '../../lib/object-store/folder-store.ts';
import {
  type JournalPart,
  readAboutJournal,
  readJournalParts,
  readNewestParts,
} from '../../features/archive/format/journal-file.ts';
import { readLabel } from '../../features/archive/format/label.ts';
import {
  JOURNAL,
  listOurs,
  listOursBackwards,
  listSegments,
  type Segment,
} from '../../features/archive/format/names.ts';
import { copyArchive } from '../../features/archive/format/verify.ts';
import { gapsIn, isAfter, latest, NO_ID } from '../../model/log-id.ts';
import { epochOf } from '../../redis/data/epochs.ts';
import { LIMITS } from '../context.ts';

/** Deleted files are announced by no journal file, and they can have erased items. */
const WHOLE_PASS_MS = 300_000;
/** A sweep writes a journal file just before it deletes items, so a copy that has not changed lately can wait. */
const IDLE_WHOLE_PASS_MS = 3_600_000;

/** The same store, which changes nothing once `check` throws. */
export function onlyWhile(files: FileStore, check: () => Promise<void>): FileStore {
  return {
    location: files.location,
    noun: files.noun,
    write: (name, bytes) => check().then(() => files.write(name, bytes)),
    remove: (name) => check().then(() => files.remove(name)),
    read: (name, at, length) => files.read(name, at, length),
    list: (folder, after) => files.list(folder, after),
    ...(files.listBackwards && { listBackwards: files.listBackwards.bind(files) }),
    diskSpace: () => files.diskSpace(),
    close: () => files.close(),
  };
}

const sweptIn = (parts: readonly JournalPart[]): number =>
  parts.length === 0 ? 0 : Math.min(...parts.map(({ sweptMs = 0 }) => sweptMs));

/** While this stays the same, a journal file relies on no new list of erased items or configuration, and new segments only follow the others. */
const basisOf = (parts: readonly JournalPart[]): string =>
  parts
    .map(({ partition, round, counts, setup = '' }) => `${partition} ${epochOf(round)} ${counts.deleted} ${setup}`)
    .join();

/** What a copy has. `newest` is the name of a journal file, and `sealed` the end of the segments of each partition. */
type Known = {
  readonly archive: string | null;
  readonly newest: string;
  readonly basis: string;
  readonly sealed: ReadonlyMap<number, string>;
};

export class StandbyCopy {
  /** The copy has no item that was erased before this time, by the clock of the other site. 0 if that is unknown. */
  sweptMs = 0;
  readonly #from: FileStore;
  readonly #to: FileStore;
  /** What the copy had after the last pass; null if that failed. */
  #known: Known | null = null;
  #wholeMs = -Infinity;
  /** The last sweep of which a whole pass has known. */
  #seenSweptMs = 0;
  /** When a file of the copy was last written or deleted. */
  #changedMs = -Infinity;
  /** Until then, an upload that has failed can still arrive. Null once a whole pass has begun afterwards. */
  #unsureUntilMs: number | null = null;

  constructor(from: FileStore, to: FileStore, uploadMs = LIMITS.uploadMs) {
    this.#from = from;
    const watched = onlyWhile(to, async () => void (this.#changedMs = performance.now()));
    const write: FileStore['write'] = (name, bytes) =>
      watched.write(name, bytes).catch((error: unknown) => {
        this.#unsureUntilMs = performance.now() + uploadMs;
        throw error;
      });
    this.#to = { ...watched, write };
  }

  /** Afterwards the copy has all items that the archive had before the call. */
  async pass(): Promise<void> {
    const known = this.#known;
    this.#known = null;
    const isIdle = this.#changedMs < this.#wholeMs - WHOLE_PASS_MS;
    const isWholeDue =
      known === null ||
      performance.now() >= (this.#unsureUntilMs ?? Infinity) ||
      performance.now() - this.#wholeMs > (isIdle ? IDLE_WHOLE_PASS_MS : WHOLE_PASS_MS);
    if (!isWholeDue) this.#known = await this.#copyNewer(known);
    if (this.#known === null) await this.#copyAll();
  }

  /** Returns null if more must be copied. */
  async #copyNewer(known: Known): Promise<Known | null> {
    const labels = await Promise.all([readLabel(this.#from), readLabel(this.#to)]);
    if (labels.some((label) => label !== known.archive)) return null;
    const fresh = await listOurs(this.#from, JOURNAL, known.newest);
    const sealed = new Map(known.sealed);
    for (const file of fresh) {
      const { parts, condemned = [] } = await readAboutJournal(this.#from, file);
      // A checkpoint relies on the files that replace the condemned ones, and these can have any name.
      if (condemned.length > 0 || basisOf(parts) !== known.basis || sweptIn(parts) !== this.#seenSweptMs) return null;
      for (const part of parts) sealed.set(part.partition, latest(part.sealed, sealed.get(part.partition) ?? NO_ID));
    }
    const due: StoredFile[] = [];
    for (const [partition, last] of sealed) {
      const after = known.sealed.get(partition) ?? NO_ID;
      if (!isAfter(last, after)) continue;
      const segments = await Array.fromAsync(listSegments(this.#from, partition, after));
      if (gapsIn({ after, last }, segments).length > 0) return null;
      due.push(...(await this.#lacking(segments, partition, after)));
    }
    // The journal comes last, so that the copy has all segments that it relies on.
    for (const file of [...due, ...fresh]) {
      const bytes = await readWhole(this.#from, file);
      // Segments take long, and a takeover gives the copy an id of its own.
      if (due.length > 0 && (await readLabel(this.#to)) !== known.archive) return null;
      await writeVerified(this.#to, file.name, bytes);
    }
    return { ...known, newest: fresh.at(-1)?.name ?? known.newest, sealed };
  }

  async #lacking(segments: readonly Segment[], partition: number, after: string): Promise<Segment[]> {
    const present = await Array.fromAsync(listSegments(this.#to, partition, after));
    const sizes = new Map(present.map(({ name, size }) => [name, size]));
    return segments.filter(({ name, size }) => sizes.get(name) !== size);
  }

  async #copyAll(): Promise<void> {
    const startedMs = performance.now();
    // Before the listings, so that they lack all files that this sweep has deleted.
    const sweptMs = sweptIn(await readNewestParts(this.#from));
    const unfinished = sweptMs === this.sweptMs ? [] : await Array.fromAsync(this.#to.list(UNFINISHED));
    const { isExact } = await copyArchive(this.#from, this.#to, () => {});
    for (const { name } of unfinished) await this.#to.remove(name);
    if (startedMs >= (this.#unsureUntilMs ?? Infinity)) this.#unsureUntilMs = null;
    if (isExact) this.sweptMs = this.#unsureUntilMs === null ? sweptMs : Math.min(sweptMs, this.sweptMs);
    this.#seenSweptMs = sweptMs;
    this.#wholeMs = startedMs;
    for await (const file of listOursBackwards(this.#to, JOURNAL)) {
      const parts = await readJournalParts(this.#to, file);
      // A sweep has ended meanwhile, so the next pass is a whole one, too.
      if (sweptIn(parts) !== sweptMs) return;
      const sealed = new Map(parts.map((part) => [part.partition, part.sealed]));
      this.#known = { archive: await readLabel(this.#to), newest: file.name, basis: basisOf(parts), sealed };
      return;
    }
  }
}
