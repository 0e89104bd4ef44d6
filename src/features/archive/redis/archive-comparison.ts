// Decides whether the Redis behind a connection lacks items of the archive, which an instance would save again or call absent.
import { explain } from '../../../lib/object-store/errors.ts';
import type { FileStore } from '../../../lib/object-store/file-store.ts';
import { type JournalPart, readNewestParts } from '../format/journal-file.ts';
import { readLabel } from '../format/label.ts';
import { inTime } from '../../../lib/object-store/in-time.ts';
import { isOlder } from '../../../redis/data/epochs.ts';
import { holdWrites } from '../../../redis/connection/connect.ts';
import { reasonOf } from '../../../redis/connection/faults.ts';
import type { GatedRedis } from '../../../redis/connection/gated-redis.ts';
import { countsKey, partitionLockKey, type StoredKeyspace } from '../../../redis/data/keys.ts';

/** Longer than a failover. What was seen of Redis before that says too little about the archive of today. */
const RECENT_MS = 30_000;
const RETRY_MS = 5_000;
/** While Redis and the archive do not fit together. A bucket charges for each look. */
const UNPAIRED_INTERVAL_MS = 30_000;

const SEE_MANUAL = 'see "Rebuild Redis" in docs/backup.md';
const RESIZING =
  'the index is getting another number of buckets: saves and reads wait until the archiver has moved its entries. If no archiver runs, run "./items archive rebuild"';

/** What a partition in Redis says about its archive, see common.lua. */
type ArchiveStamp = {
  readonly archive: string | null;
  readonly round: number;
  readonly currentMs: number;
  readonly hasFiles: boolean;
  readonly isResizing: boolean;
};
const STAMP_FIELDS = ['archive', 'round', 'journaled', 'sealed', 'currentMs', 'buckets'];
type Seen = ArchiveStamp & { readonly atMs: number };
/** The id in the label, and the age of each partition in the newest journal file. */
type Archive = {
  readonly id: string | null;
  readonly ages: ReadonlyMap<number, Pick<JournalPart, 'round' | 'currentMs'>>;
};
/** After a failure, `archive` is that of the look before. */
type Look = { readonly startedMs: number; readonly archive: Archive | null; readonly failure: string | null };

export type Finding = {
  /** Why this Redis must not be used, or null. */
  readonly objection: string | null;
  /** Whether it lacks a step of an archiver that this instance has seen. A failover can cause that, too. */
  readonly wentBack: boolean;
  /** Whether this instance has not seen one of the partitions lately. */
  readonly isNew: boolean;
  /** When the look at the archive began that was used (monotonic). */
  readonly lookedMs: number;
  /** Later findings are compared with this Redis. */
  accept(): void;
};

export class ArchiveComparison {
  readonly #keyspace: StoredKeyspace;
  readonly #files: FileStore;
  readonly #seen = new Map<number, Seen>();
  #last: Look = { startedMs: -Infinity, archive: null, failure: null };
  #newest = { startedMs: -Infinity, done: Promise.resolve() };
  #isPaired = true;

  constructor(keyspace: StoredKeyspace, files: FileStore) {
    this.#keyspace = keyspace;
    this.#files = files;
  }

  /** Why the last look at the archive has failed, or null. */
  get failure(): string | null {
    return this.#last.failure;
  }

  /** Reads only Redis. Throws the errors of ioredis. */
  async compare(redis: GatedRedis, partitions: readonly number[]): Promise<Finding> {
    // Both must be older than the reply, because rounds keep growing.
    const [{ archive, startedMs: lookedMs }, before] = [this.#last, new Map(this.#seen)];
    const found = await this.#read(redis, partitions);
    const atMs = performance.now();
    const objections = found.map(([partition, now]) => this.#objection(partition, now, before.get(partition), archive));
    const objection = objections.find((text) => text !== null) ?? null;
    if (objection !== null || found.some(([, now]) => now.archive === null || now.archive !== archive?.id)) {
      this.#isPaired = false;
    }
    return {
      objection,
      wentBack: found.some(([partition, now]) => isBehind(now, before.get(partition))),
      isNew: found.some(([partition]) => atMs - (before.get(partition)?.atMs ?? -Infinity) > RECENT_MS),
      lookedMs,
      accept: () => {
        for (const [partition, now] of found) {
          this.#seen.set(partition, { ...now, atMs });
          this.#keyspace.archived[now.archive === null ? 'delete' : 'add'](partition);
        }
      },
    };
  }

  /** Resolves after a look at the archive that began at this time or later, also if it fails. */
  lookSince(sinceMs: number): Promise<void> {
    if (this.#newest.startedMs < sinceMs) {
      const startedMs = performance.now();
      this.#newest = { startedMs, done: this.#look(startedMs) };
    }
    return this.#newest.done;
  }

  /** Looks again if the last look began before `sinceMs`, or has left a question open. */
  lookIfDue(sinceMs: number): void {
    const { startedMs, failure } = this.#last;
    if (this.#newest.startedMs > startedMs) return;
    const intervalMs = failure !== null ? RETRY_MS : this.#isPaired ? Infinity : UNPAIRED_INTERVAL_MS;
    void this.lookSince(Math.max(sinceMs, performance.now() - intervalMs));
  }

  async #look(startedMs: number): Promise<void> {
    const files = this.#files;
    const found = await inTime(async (): Promise<Archive> => {
      // In this order, because an archive gets its label before its first journal file.
      const parts = await readNewestParts(files);
      return {
        id: await readLabel(files),
        ages: new Map(parts.map(({ partition, round, currentMs = 0 }) => [partition, { round, currentMs }])),
      };
    }).then(
      (archive) => ({ archive, failure: null }),
      (error: Error) => ({ archive: this.#last.archive, failure: explain(error) }),
    );
    if (startedMs < this.#last.startedMs) return;
    this.#last = { startedMs, ...found };
    this.#isPaired = true;
  }

  #objection(partition: number, now: ArchiveStamp, before: Seen | undefined, archive: Archive | null): string | null {
    const { location } = this.#files;
    const lost = `Redis has lost its data: saves and reads wait until the archiver has rebuilt it from ${location}. If it does not, ${SEE_MANUAL}`;
    if (now.isResizing) return RESIZING;
    const isOurs = now.archive !== null && now.archive === archive?.id;
    // This needs no look at the archive, so it also holds while the archive is away.
    if (before?.hasFiles === true && now.archive !== before.archive && !isOurs) return lost;
    if (!isOlder(now, archive?.ages.get(partition) ?? { round: 0 })) return null;
    if (isOurs)
      return 'Redis is older than the archive: saves and reads wait until the archiver has brought it up to date';
    // Another archive says nothing about this Redis.
    if (now.archive !== null) return null;
    return before?.archive ? lost : `${location} has items that Redis does not know: ${SEE_MANUAL}`;
  }

  /** Leaves out the partitions that are on another master, or on their way there. */
  async #read(redis: GatedRedis, partitions: readonly number[]): Promise<[partition: number, marks: ArchiveStamp][]> {
    const readOne = async (partition: number): Promise<[number, ArchiveStamp][]> => {
      const [[archive = null, round, journaled, sealed, currentMs, buckets], lock] = await Promise.all([
        redis.hmget(countsKey(this.#keyspace, partition), ...STAMP_FIELDS),
        redis.get(partitionLockKey(this.#keyspace, partition)),
      ]);
      const marks = {
        archive,
        round: Number(round),
        currentMs: Number(currentMs ?? 0),
        hasFiles: Boolean(journaled ?? sealed),
        isResizing: buckets === '0',
      };
      return lock === null ? [[partition, marks]] : [];
    };
    holdWrites(redis);
    const reads = redis.inspect(() => partitions.map((partition) => readOne(partition).catch(noneIfMoved)));
    return (await Promise.all(reads)).flat();
  }
}

const isBehind = (now: ArchiveStamp, before: ArchiveStamp | undefined): boolean =>
  before !== undefined && before.archive !== null && (now.archive !== before.archive || isOlder(now, before));

function noneIfMoved(error: Error): [] {
  if (reasonOf(error) === 'moved') return [];
  throw error;
}
