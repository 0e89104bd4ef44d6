// Checks that an instance can read the archive, and notes that for the archiver.
import { explain } from '../../../lib/object-store/errors.ts';
import type { FileStore } from '../../../lib/object-store/file-store.ts';
import { readLabel } from '../format/label.ts';
import { inTime } from '../../../lib/object-store/in-time.ts';
import type { OpenStore, StoreProblem } from '../../../model/ports.ts';
import { PollLoop } from '../../../lib/poll-loop.ts';
import { countsKey, metaKey } from '../../../redis/data/keys.ts';
import type { Shards } from '../../../redis/data/shards.ts';
import { MEMORY_CURE } from '../../../redis/checks/node-problems.ts';
import type { ArchiveGuard } from './archive-guard.ts';
import type { ArchiveHealth } from './archive-health.ts';

/** Until the archiver has begun, only Redis is asked. */
const START_INTERVAL_MS = 500;
const INTERVAL_MS = 30_000;
/** In its first rounds, the archiver has not written the label yet. */
const FIRST_ROUNDS = 3;

const readerField = (archive: string): string => `reads archive ${archive}`;

/** Whether an instance has read this archive. Until then, trimming could make items unreadable. */
export const isReadByInstances = (meta: Readonly<Record<string, string>>, archive: string | null): boolean =>
  archive !== null && readerField(archive) in meta;

const warning = (text: string): StoreProblem => ({ kind: 'archive', effect: 'warns', text });

export class ArchiveWatch {
  #problem: StoreProblem | null = null;
  readonly #shards: Shards;
  readonly #files: FileStore | null;
  readonly #health: Pick<ArchiveHealth, 'problems'> | null;
  #polls: PollLoop | undefined;

  constructor(shards: Shards, files: FileStore | null, health: Pick<ArchiveHealth, 'problems'> | null = null) {
    this.#shards = shards;
    this.#files = files;
    this.#health = health;
  }

  /** The problems of a store with those of the archive. */
  addedTo(checks: OpenStore['checks'], guard?: Pick<ArchiveGuard, 'problems'>): OpenStore['checks'] {
    const own = (): StoreProblem[] => [...(guard?.problems ?? []), ...(this.#problem === null ? [] : [this.#problem])];
    // While the archive does not work, more memory only delays the end.
    const withCure = (problem: StoreProblem): StoreProblem =>
      problem.kind === 'memory' && (this.#health?.problems.length ?? 0) > 0
        ? {
            ...problem,
            text: problem.text.replace(MEMORY_CURE, 'make the archive work again, so that contents leave it'),
          }
        : problem;
    return {
      get problems() {
        return [...checks.problems.map(withCure), ...own()];
      },
      get obstacles() {
        return checks.obstacles && [...checks.obstacles, ...own().filter(({ effect }) => effect !== 'warns')];
      },
      get savesForbiddenBy() {
        return checks.savesForbiddenBy;
      },
    };
  }

  run(): void {
    this.#polls = new PollLoop(() => this.#check().catch(() => START_INTERVAL_MS), INTERVAL_MS);
  }

  close(): void {
    this.#polls?.close();
  }

  /** Returns the time until the next check. */
  async #check(): Promise<number> {
    const { archive, round } = await this.#read();
    if (archive === null) return START_INTERVAL_MS;
    const why = await this.#whyUnreadable(archive);
    if (why !== null && round <= FIRST_ROUNDS) return START_INTERVAL_MS;
    this.#problem = why === null ? null : warning(`this instance cannot read the archive: ${why}`);
    if (why !== null) return INTERVAL_MS / 6;
    await this.#shards.shardOf(0).commands.hsetnx(metaKey(this.#shards.keyspace, 0), readerField(archive), '1');
    return INTERVAL_MS;
  }

  async #whyUnreadable(archive: string): Promise<string | null> {
    const files = this.#files;
    if (files === null) return 'ARCHIVE_URL is not set';
    try {
      const found = await inTime(() => readLabel(files));
      return found === archive ? null : `${files.location} has ${found === null ? 'none' : 'another one'}`;
    } catch (error) {
      return explain(error as Error);
    }
  }

  async #read(): Promise<{ readonly archive: string | null; readonly round: number }> {
    const { commands } = this.#shards.shardOf(0);
    const [archive = null, round] = await commands.hmget(countsKey(this.#shards.keyspace, 0), 'archive', 'round');
    return { archive, round: Number(round) };
  }
}
