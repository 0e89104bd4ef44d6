// Finds damaged and missing segments, and writes them again where Redis or any readable file still has their items.
import { ColdFile, unlessLost } from '../lib/object-store/errors.ts';
import type { StoredFile } from '../lib/object-store/file-store.ts';
import { readWhole } from '../features/archive/format/file-reader.ts';
import { type JournalInventory, readJournal } from '../features/archive/format/inventory.ts';
import { earliest, idBefore, type IdRange, isAfter, isEmpty, NO_ID, overlaps } from '../model/log-id.ts';
import { JOURNAL, listSegments, type Segment } from '../features/archive/format/names.ts';
import { type Lines, salvageLines } from '../features/archive/format/salvage.ts';
import { memberOf } from '../features/archive/redis/catalog.ts';
import { Interrupted } from '../features/archive/redis/store/archiver-store.ts';
import { PartitionReader } from '../features/archive/redis/store/partition-reader.ts';
import type { PartitionState } from '../features/archive/redis/store/partition-state.ts';
import type { Context } from './context.ts';
import { noteErasuresIn } from './unlisted-erasures.ts';
import { dropLostItems, keysWithoutLine, onlyInFiles } from './losses.ts';
import { copyFromRedis } from './build-segment.ts';
import { upload } from './uploads.ts';

/** Of each partition in a sweep, so that in time all are read again. */
const SAMPLED_SEGMENTS = 2;
/** A bucket charges for downloads, so a small archive is not read again in each sweep. */
const MIN_SWEEPS_PER_ROUND = 24;

/** A cold file is as good as none, until somebody moves it back. */
function ignoreCold(error: unknown): null {
  if (error instanceof ColdFile) return null;
  throw error;
}

export class Damage {
  /** The segments that only a person can bring back, by name. While there are any, nothing is trimmed. */
  readonly lost = new Map<string, Segment>();
  /** The segments in a cold storage class, by name. They are whole, but nobody can read or rewrite them. */
  readonly cold = new Map<string, Segment>();
  readonly #context: Context;
  #journal: JournalInventory | null = null;
  /** The files that did not have all items of a lost segment, and whether each was damaged. */
  readonly #tried = new WeakMap<Segment, ReadonlyMap<string, 'read' | 'damaged'>>();
  /** For each partition, where the samples go on, and when they began with the first segment. */
  readonly #sampled = new Map<number, { readonly after: string; readonly beganMs: number }>();

  constructor(context: Context) {
    this.#context = context;
  }

  /** Reads all of a segment, and returns whether it is right. */
  async check(state: PartitionState, segment: Segment): Promise<boolean> {
    const isRight = (await unlessLost(readWhole(this.#context.files, segment))) !== null;
    if (isRight) this.lost.delete(segment.name);
    else await this.found(state, segment);
    return isRight;
  }

  /** Call it with a segment that cannot be read. Returns whether it has written it again. */
  async found(state: PartitionState, segment: Segment): Promise<boolean> {
    const { store, observer } = this.#context;
    const current = await new PartitionReader(store.keyspace, state).catalog.continuing(idBefore(segment.last));
    if (current.name !== segment.name) {
      this.lost.delete(segment.name);
    } else if (isEmpty(onlyInFiles(segment, state))) {
      await this.#replace(state, segment);
      return true;
    } else {
      const known = this.lost.get(segment.name) ?? segment;
      if (await this.#restore(state, known)) return true;
      if (!this.lost.has(segment.name))
        observer.noticed('warn', `${segment.name} is damaged or missing, and nothing is trimmed until it is back`);
      this.lost.set(segment.name, known);
    }
    return false;
  }

  /** Notices when a person has brought the files back. */
  async checkLost(states: readonly PartitionState[]): Promise<void> {
    for (const segment of this.lost.values()) {
      const state = states.find(({ partition }) => partition === segment.partition);
      // One at a time is enough to keep the alert, and there may be many.
      if (state !== undefined && !(await this.check(state, segment)) && this.lost.has(segment.name)) return;
    }
  }

  /** Reads the segments that have items of these ranges. */
  async checkRanges(state: PartitionState, ranges: readonly IdRange[]): Promise<void> {
    if (ranges.length === 0) return;
    const { catalog } = new PartitionReader(this.#context.store.keyspace, state);
    const segments = await Array.fromAsync(catalog.allAfter(earliest(...ranges.map(({ after }) => after))));
    for (const segment of segments.filter((one) => ranges.some((range) => overlaps(range, one))))
      await this.unlessCold(segment, () => this.check(state, segment));
  }

  async checkSome(state: PartitionState): Promise<void> {
    const { catalog } = new PartitionReader(this.#context.store.keyspace, state);
    await this.checkLost([state]);
    // One is enough to keep the problem, and there may be many.
    for (const segment of [...this.cold.values()].filter(({ partition }) => partition === state.partition)) {
      if ((await this.unlessCold(segment, () => this.check(state, segment))) === null) break;
    }
    const nowMs = performance.now();
    let { after, beganMs } = this.#sampled.get(state.partition) ?? { after: NO_ID, beganMs: nowMs };
    let segments = await catalog.after(after, SAMPLED_SEGMENTS);
    if (segments.length === 0 && nowMs - beganMs >= MIN_SWEEPS_PER_ROUND * this.#context.limits.sweepMs) {
      [after, beganMs] = [NO_ID, nowMs];
      segments = await catalog.after(after, SAMPLED_SEGMENTS);
    }
    for (const segment of segments) await this.unlessCold(segment, () => this.check(state, segment));
    this.#sampled.set(state.partition, { after: segments.at(-1)?.last ?? after, beganMs });
  }

  /** Null if the work fails because the segment is cold. That is reported, and must not keep a sweep from the other files. */
  async unlessCold<T>(segment: Segment, work: () => Promise<T>): Promise<T | null> {
    try {
      const result = await work();
      this.cold.delete(segment.name);
      return result;
    } catch (error) {
      if (!(error instanceof ColdFile)) throw error;
      if (!this.cold.has(segment.name)) this.#context.observer.noticed('warn', `${error.message}: move it back`);
      this.cold.set(segment.name, segment);
      return null;
    }
  }

  /** The lines of a segment's range that any readable file still has. */
  async salvage(segment: Segment): Promise<Lines> {
    return salvageLines(this.#context.files, await this.#sourcesOf(segment), segment);
  }

  /**
   * Replaces a segment by what all readable files have, and drops the items that none has. Returns how many those are.
   * Unless `acceptsLoss`, it changes nothing if there is such an item.
   */
  async giveUp(state: PartitionState, segment: Segment, acceptsLoss = true): Promise<number> {
    const lines = await this.salvage(segment);
    const lost = await keysWithoutLine(this.#context, state, segment, lines);
    if (lost.length > 0 && !acceptsLoss) return 0;
    // First, so that the catalog never has a readable segment that lacks an item of the index.
    await dropLostItems(this.#context, state, lost);
    await this.#replace(state, segment, lines);
    return lost.length;
  }

  /** Writes a lost segment again if other files have every item that the index has in its range. */
  async #restore(state: PartitionState, segment: Segment): Promise<boolean> {
    const sources = await this.#sourcesOf(segment);
    if (!(await this.#isWorthTrying(segment, sources))) return false;
    const tried = new Map<string, 'read' | 'damaged'>(sources.map(({ name }) => [name, 'read']));
    const onDamaged = ({ name }: StoredFile): void => void tried.set(name, 'damaged');
    const lines = await salvageLines(this.#context.files, sources, segment, onDamaged).catch(ignoreCold);
    // Asking the index means reading all of it, which is too much for each of thousands of missing files.
    const hasHope = lines !== null && (lines.size > 0 || sources.some(({ name }) => name !== segment.name));
    const isWhole = hasHope && (await keysWithoutLine(this.#context, state, segment, lines)).length === 0;
    if (isWhole) await this.#replace(state, segment, lines);
    else this.#tried.set(segment, tried);
    return isWhole;
  }

  /** A second attempt is worthwhile only if another file has appeared, or somebody has copied a damaged segment back. */
  async #isWorthTrying(segment: Segment, sources: readonly StoredFile[]): Promise<boolean> {
    const tried = this.#tried.get(segment);
    if (tried === undefined || sources.some(({ name }) => !tried.has(name))) return true;
    // Journal files are left out. Their list is cached, and a sweep may have deleted thousands of them since.
    const rivals = sources.filter(({ name }) => name !== segment.name && !name.startsWith(JOURNAL));
    for (const file of rivals.filter(({ name }) => tried.get(name) === 'damaged'))
      if ((await unlessLost(readWhole(this.#context.files, file)).catch(ignoreCold)) !== null) return true;
    return false;
  }

  async #sourcesOf(segment: Segment): Promise<StoredFile[]> {
    const { partition, after } = segment;
    const listed = await Array.fromAsync(listSegments(this.#context.files, partition, after));
    // Its own file with the size in the catalog, which finds the table also if something was appended.
    const segments = listed.map((file) => (file.name === segment.name ? segment : file));
    const journal = (await this.#journalAfter(segment)).partitions.get(partition)?.ranges ?? [];
    return [...segments.map((file) => ({ ...file, file })), ...journal]
      .filter((range) => overlaps(range, segment))
      .map(({ file }) => file);
  }

  async #replace(state: PartitionState, segment: Segment, lines: Lines = new Map()): Promise<void> {
    const { store, observer } = this.#context;
    // An archive that was restored from a copy lacks the lists of later erasures, and a snapshot would bring their items back.
    for (const file of await this.#sourcesOf(segment)) {
      await noteErasuresIn(this.#context, state, file).catch(ignoreCold);
    }
    const options = { version: segment.version + 1, lines };
    const copy = await upload(this.#context, [state], () => copyFromRedis(this.#context, state, segment, options));
    const isReplaced = await store.step(state, 'replace', { old: memberOf(segment), member: memberOf(copy.segment) });
    if (!isReplaced) throw new Interrupted('another archiver has replaced the segment');
    observer.rewritten(copy.segment, 'damage');
    this.lost.delete(segment.name);
  }

  /** The journal has thousands of files, and many segments can be lost at once. So it is read once for all that it covers. */
  async #journalAfter({ partition, last }: Segment): Promise<JournalInventory> {
    const known = this.#journal?.partitions.get(partition)?.newest.sealed ?? NO_ID;
    if (this.#journal === null || isAfter(last, known)) this.#journal = await readJournal(this.#context.files);
    return this.#journal;
  }
}
