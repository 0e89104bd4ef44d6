// Makes sure that this Redis and this archive belong together, and that Redis is not the older one, before any job works.
import { randomUUID } from 'node:crypto';
import pLimit from 'p-limit';
import { FileError } from '../lib/object-store/errors.ts';
import type { FileStore } from '../lib/object-store/file-store.ts';
import { latest, NO_ID } from '../model/log-id.ts';
import { type JournalPart, readNewestParts } from '../features/archive/format/journal-file.ts';
import { readLabel, rightId, writeLabel } from '../features/archive/format/label.ts';
import { LABEL } from '../features/archive/format/names.ts';
import { Interrupted, type StateQuery } from '../features/archive/redis/store/archiver-store.ts';
import type { PartitionState } from '../features/archive/redis/store/partition-state.ts';
import { isResizing } from '../redis/data/data-version.ts';
import { catchUp } from './catch-up.ts';
import type { Context } from './context.ts';
import { IndexResize } from './index-resize.ts';

export type ReconcilerOptions = {
  /** Whether to fill a Redis that was never seen with this archive. It could be another installation, so a person decides. */
  readonly rebuilds: boolean;
  /** Whether to catch up although some files are lost. */
  readonly acceptsLoss?: boolean;
  /** The number of buckets that the index must get. */
  readonly buckets?: number | undefined;
};

type Purpose = Pick<StateQuery, 'isForJournal' | 'beginsCheckpoint' | 'entriesPerStep'>;

const refusal = (text: string): FileError => new FileError('refused', text);

export class ArchiveReconciler {
  /** The newest journal entry of each partition that this archiver has written or seen. */
  readonly journaled = new Map<number, JournalPart>();
  /** Why some partitions are left out, or null. */
  problem: string | null = null;
  readonly #context: Context;
  readonly #options: ReconcilerOptions;
  /** The same files, which can also be listed before they have a label. */
  readonly #location: FileStore;
  /** Connections since whose start the journal was read. After a reconnect, the same address can have older data. */
  readonly #surveyed = new WeakSet<object>();
  readonly #resize: IndexResize;
  readonly #queue = pLimit(1);
  #archive: string | null = null;
  /** The archive with which this process has worked on this Redis. If Redis then loses its data, no person is needed. */
  #pairedWith: string | null = null;

  constructor(context: Context, options: ReconcilerOptions, location = context.files) {
    this.#context = context;
    this.#location = location;
    this.#options = options;
    this.#resize = new IndexResize(context, options.buckets);
  }

  /** The confirmed states of the partitions that can be worked on. An older Redis catches up first. */
  states(purpose: Purpose = {}): Promise<PartitionState[]> {
    return this.#queue(async () => {
      let states = await this.#read(purpose);
      const archive = this.#archive as string;
      const isUnexpected = this.#pairedWith === archive;
      const isOurs = isUnexpected || states.some((state) => state.archive === archive);
      const rebuilds = this.#options.rebuilds || (isOurs && !states.some(({ status }) => status === 'foreign'));
      const belongs = (state: PartitionState): boolean =>
        state.status === 'current' || state.status === 'behind' || (rebuilds && this.#isLost(state));
      // Before the catch-up, which then adds its items to compact buckets.
      while (states.every(belongs) && this.#resize.isDue(states, [...this.journaled.values()])) {
        await this.#resize.run(states);
        states = await this.#read(purpose);
      }
      const behind = states.filter((state) => state.status === 'behind' || (rebuilds && this.#isLost(state)));
      if (behind.length > 0) {
        await catchUp(this.#context, archive, behind, {
          acceptsLoss: this.#options.acceptsLoss === true,
          isUnexpected,
        });
        states = await this.#read(purpose);
      }
      this.problem = this.#problemIn(states);
      const current = states.filter(({ status, meta }) => status === 'current' && !isResizing(meta));
      const isForeign = states.some(({ status }) => status === 'foreign');
      if (this.problem !== null && (isForeign || current.length === 0)) throw refusal(this.problem);
      if (current.length > 0) this.#pairedWith = archive;
      return current;
    });
  }

  /** The same, but throws unless all partitions can be worked on. */
  async allStates(purpose: Purpose = {}): Promise<PartitionState[]> {
    const states = await this.states(purpose);
    if (states.length === this.#context.store.keyspace.partitions) return states;
    throw this.problem === null ? new Interrupted('some partitions are not available') : refusal(this.problem);
  }

  /** Throws unless the location still has the archive. A volume can disappear, and leave an empty folder. */
  async checkLabel(): Promise<void> {
    const { files } = this.#context;
    if ((await readLabel(files)) === this.#archive) return;
    this.#archive = null;
    throw refusal(`${files.location} no longer has the archive`);
  }

  /** Whether a journal file of this archive describes the partition. After a takeover, those of the old site do not count. */
  isDescribed(partition: number): boolean {
    return (
      this.journaled.has(partition) && (this.journaled.get(0)?.versions?.archive ?? this.#archive) === this.#archive
    );
  }

  remember(parts: readonly JournalPart[]): void {
    for (const part of parts) if (part.round > this.#roundOf(part.partition)) this.journaled.set(part.partition, part);
  }

  /** The last known state of the partitions that are not available, so that the newest journal file describes all. */
  async othersThan(parts: readonly JournalPart[]): Promise<JournalPart[]> {
    const { files, store } = this.#context;
    // Another archiver can have written a later one.
    if (parts.length < store.keyspace.partitions) this.remember(await readNewestParts(files));
    return [...this.journaled.values()]
      .filter((known) => !parts.some(({ partition }) => partition === known.partition))
      .map((known) => ({ ...known, after: known.last }));
  }

  readonly #roundOf = (partition: number): number => this.journaled.get(partition)?.round ?? 0;

  /** Without a journal, an unknown partition only waits for its layout. */
  readonly #isLost = ({ status, partition }: PartitionState): boolean =>
    status === 'unknown' && this.#roundOf(partition) > 0;

  async #read(purpose: Purpose): Promise<PartitionState[]> {
    const { store } = this.#context;
    const archive = (this.#archive ??= (await this.#correctedLabel()) ?? (await this.#begin()));
    const { connections } = store;
    if (!connections.every((connection) => this.#surveyed.has(connection))) await this.#survey();
    for (const connection of connections) this.#surveyed.add(connection);
    const currentMsOf = (partition: number): number => this.journaled.get(partition)?.currentMs ?? 0;
    const states = await store.states({ archive, roundOf: this.#roundOf, currentMsOf, ...purpose });
    return states.filter(({ connection }) => this.#surveyed.has(connection.stream));
  }

  async #survey(): Promise<void> {
    try {
      this.remember(await readNewestParts(this.#context.files));
    } catch (error) {
      // If the label is gone, the next attempt says what to do, or begins an archive.
      this.#archive = null;
      throw error;
    }
  }

  /** Writes the id of a takeover again, if a late upload of the copy has undone it. */
  async #correctedLabel(): Promise<string | null> {
    const { store, files, observer } = this.#context;
    const label = await readLabel(files);
    const id = await rightId(files, label);
    if (id === null || id === label) return label;
    if (!this.#options.rebuilds) {
      // takeover.json alone proves nothing: somebody may be deleting the archive, or the takeover was abandoned.
      if (label === null) return null;
      const inRedis = (await store.states({ archive: null, roundOf: () => 0 })).map(({ archive }) => archive);
      if (inRedis.includes(label)) return label;
      if (inRedis.length === 0) throw new Interrupted('no partition is available');
      if (!inRedis.includes(id))
        throw refusal(`A takeover has not ended in ${files.location}: see "Take over" in docs/second-site.md`);
    }
    await writeLabel(files, id);
    observer.noticed('info', `${LABEL} in ${files.location} has the id of the takeover again`);
    return id;
  }

  /** Begins an archive in an empty location, unless Redis has written to one, or has caught up with one. */
  async #begin(): Promise<string> {
    const { store, files, observer } = this.#context;
    const look = await store.states({ archive: null, roundOf: () => 0 });
    if (look.length < store.keyspace.partitions) throw new Interrupted('some partitions are not available');
    if (look.some(({ journaled, sealed, catchUps }) => latest(journaled, sealed) !== NO_ID || catchUps > 0)) {
      throw refusal(
        `Redis has an archive, and ${files.location} has no ${LABEL}: correct ARCHIVE_URL or the volume, see "Restore the archive" in docs/backup.md`,
      );
    }
    if ((await readNewestParts(this.#location)).length > 0)
      throw refusal(`${files.location} has files of an archive, but no ${LABEL}`);
    // Redis chooses between archivers that begin at the same time.
    const archive = await store.chooseArchive(look.find((state) => state.archive !== null)?.archive ?? randomUUID());
    await writeLabel(files, archive);
    observer.noticed('info', `a new archive begins in ${files.location}`);
    return archive;
  }

  #problemIn(states: readonly PartitionState[]): string | null {
    const { location } = this.#context.files;
    const isForeign = states.some(({ status }) => status === 'foreign');
    if (isForeign) return `Redis belongs to another archive than that in ${location}: correct ARCHIVE_URL`;
    return states.some(this.#isLost)
      ? `${location} has items that Redis does not know: see "Rebuild Redis" in docs/backup.md`
      : null;
  }
}
