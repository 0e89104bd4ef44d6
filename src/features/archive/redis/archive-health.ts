// What an instance can tell about the archive, for the status page: the archiver's report, its silence, and lost files.
import { type FileError, isLost, unlessLost } from '../../../lib/object-store/errors.ts';
import { lostFileText } from '../format/errors.ts';
import { readWhole } from '../format/file-reader.ts';
import type { FileStore } from '../../../lib/object-store/file-store.ts';
import { idBefore } from '../../../model/log-id.ts';
import { type Segment, segmentIn } from '../format/names.ts';
import { inTime } from '../../../lib/object-store/in-time.ts';
import { PollLoop } from '../../../lib/poll-loop.ts';
import { countsKey } from '../../../redis/data/keys.ts';
import type { Shards } from '../../../redis/data/shards.ts';
import { Catalog } from './catalog.ts';

const INTERVAL_MS = 5_000;
/** An archiver does a step, and repeats its report, every ten seconds. */
const SILENT_AFTER_MS = 45_000;

const SILENT =
  'No archiver is working. New items do not reach the archive, and no content leaves Redis: start the archiver, or read its log.';

/** The field `problems` of the counts, see `report` in steps.lua. */
type Report = { readonly atMs: number; readonly texts: readonly string[] };

export class ArchiveHealth {
  /** One sentence each. */
  problems: readonly string[] = [];
  readonly #shards: Shards;
  readonly #files: FileStore;
  #polls: PollLoop | undefined;
  /** The count of the archivers' steps, and since when Redis has given this one. */
  #round: { readonly count: string | null; readonly sinceMs: number } | null = null;
  /** The archiver may not read it again for days. */
  #lost: Segment | null = null;

  constructor(shards: Shards, files: FileStore) {
    this.#shards = shards;
    this.#files = files;
  }

  run(): void {
    this.#polls = new PollLoop((nowMs) => this.check(nowMs), INTERVAL_MS);
  }

  close(): void {
    this.#polls?.close();
  }

  readFailed(error: FileError): void {
    if (isLost(error) && error.file !== undefined) this.#lost ??= segmentIn({ name: error.file, size: 0 });
  }

  /** `nowMs` is monotonic. */
  async check(nowMs: number): Promise<void> {
    try {
      const { commands } = this.#shards.shardOf(0);
      const [[count = null, text], [seconds]] = await Promise.all([
        commands.hmget(countsKey(this.#shards.keyspace, 0), 'round', 'problems'),
        commands.time(),
      ]);
      if (this.#round?.count !== count) this.#round = { count, sinceMs: nowMs };
      const report = text ? (JSON.parse(text) as Report) : null;
      const isFresh = report !== null && Math.abs(Number(seconds) * 1_000 - report.atMs) < SILENT_AFTER_MS;
      const silence = nowMs - this.#round.sinceMs >= SILENT_AFTER_MS ? [SILENT] : [];
      const lost = await this.#stillLost();
      this.problems = [...new Set([...(isFresh ? report.texts : silence), ...(lost ? [lostFileText(lost.name)] : [])])];
    } catch {
      // Without Redis, no archiver can work, and that is reported by itself.
      this.#round = null;
    }
  }

  async #stillLost(): Promise<Segment | null> {
    if (this.#lost === null) return null;
    const { partition, last, name } = this.#lost;
    const catalog = new Catalog(this.#shards.shardOf(partition).commands, this.#shards.keyspace, partition);
    const [current] = await catalog.after(idBefore(last), 1);
    const isBack = (segment: Segment): Promise<boolean> =>
      inTime(() => unlessLost(readWhole(this.#files, segment))).then(Boolean, () => false);
    if (current?.name !== name || (await isBack(current))) this.#lost = null;
    return this.#lost;
  }
}
