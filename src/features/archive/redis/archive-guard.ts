// Keeps the connections of an instance closed while their Redis may be older than the archive: after each connect, and when
// the check of each second finds that it has gone back. They are also closed while the site is not the active one.
import { setTimeout as sleep } from 'node:timers/promises';
import type { FileStore } from '../../../lib/object-store/file-store.ts';
import type { StoreProblem } from '../../../model/ports.ts';
import { PollLoop } from '../../../lib/poll-loop.ts';
import { reconnect } from '../../../redis/connection/connect.ts';
import { isRefusal, quoteOf } from '../../../redis/connection/faults.ts';
import type { GatedRedis } from '../../../redis/connection/gated-redis.ts';
import type { ChangeCheck } from '../../../redis/data/change-check.ts';
import type { StoredKeyspace } from '../../../redis/data/keys.ts';
import { ArchiveComparison, type Finding } from './archive-comparison.ts';

const INTERVAL_MS = 1_000;
const CLOSED_INTERVAL_MS = 250;
/** The connections of a shard come up at about the same time, and share one look at the archive. */
const SHARED_LOOK_MS = 1_000;

/** Opens and closes the gates of the connections to one master. */
export type ShardGuard = {
  /** The check of each second uses the one with `isForChecks`. */
  add(redis: GatedRedis, isForChecks: boolean): void;
  close(): void;
};

/** `partitions` returns those of the shard. */
export type GuardShard = (partitions: () => readonly number[]) => ShardGuard;

export class ArchiveGuard {
  readonly #comparison: ArchiveComparison;
  readonly #isSiteActive: () => boolean;
  readonly #changes: ChangeCheck | undefined;
  /** Why each closed connection is closed, by its socket. */
  readonly #objections = new Map<object, string>();
  /** When a connection last came up (monotonic). */
  #connectedMs = -Infinity;

  constructor(
    keyspace: StoredKeyspace,
    files: FileStore,
    isSiteActive: () => boolean = () => true,
    changes?: ChangeCheck,
  ) {
    this.#changes = changes;
    this.#isSiteActive = isSiteActive;
    this.#comparison = new ArchiveComparison(keyspace, files);
  }

  get problems(): StoreProblem[] {
    const { failure } = this.#comparison;
    const unknown = `this instance cannot check whether Redis is older than the archive, and tries again: ${failure}`;
    return [
      ...[...new Set(this.#objections.values())].map(
        (text) => ({ kind: 'archive', effect: 'prevents', text }) as const,
      ),
      ...(failure === null ? [] : [{ kind: 'archive', effect: 'warns', text: unknown } as const]),
    ];
  }

  readonly guardShard: GuardShard = (partitions) => {
    const all: GatedRedis[] = [];
    let forChecks: GatedRedis | undefined;
    const isDue = this.#changes?.follow();
    const checks = new PollLoop(async () => {
      if (forChecks === undefined) return;
      if (this.#isSiteActive()) {
        this.#comparison.lookIfDue(this.#connectedMs);
        if (forChecks.isOpen && (await isDue?.()) === false) return;
        if (!forChecks.isOpen || (await this.#isStillCurrent(forChecks, partitions))) return;
      } else if (!all.some(({ isOpen }) => isOpen)) return;
      for (const redis of all) {
        redis.closeGate();
        // What readers have cached is valid for one connection.
        reconnect(redis);
      }
    }, INTERVAL_MS);
    return {
      add: (redis, isForChecks) => {
        all.push(redis);
        if (isForChecks) forChecks = redis;
        redis.on('ready', () => void this.#openWhenCurrent(redis, partitions));
      },
      close: () => checks.close(),
    };
  };

  async #isStillCurrent(redis: GatedRedis, partitions: () => readonly number[]): Promise<boolean> {
    // If Redis fails, its connections are checked when they are back.
    const finding = await this.#comparison.compare(redis, partitions()).catch(() => null);
    if (finding === null) return true;
    if (finding.objection !== null || finding.wentBack) return false;
    finding.accept();
    return true;
  }

  async #openWhenCurrent(redis: GatedRedis, partitions: () => readonly number[]): Promise<void> {
    const { stream } = redis;
    let connectedMs = (this.#connectedMs = performance.now());
    while (redis.stream === stream && redis.status === 'ready') {
      if (!this.#isSiteActive()) {
        await sleep(CLOSED_INTERVAL_MS, undefined, { ref: false });
        // A takeover changes the archive, so an earlier look at it does not count.
        connectedMs = this.#connectedMs = performance.now();
        continue;
      }
      const finding = await this.#comparison.compare(redis, partitions()).catch((error: Error) => error);
      if (finding instanceof Error) {
        if (isRefusal(finding)) this.#objections.set(stream, `Redis refuses to be read: "${quoteOf(finding)}"`);
      } else if (finding.lookedMs < lookNeededSince(finding, connectedMs)) {
        await this.#comparison.lookSince(lookNeededSince(finding, connectedMs));
        continue;
      } else if (finding.objection === null) {
        finding.accept();
        redis.openGate(stream);
        break;
      } else {
        this.#objections.set(stream, finding.objection);
      }
      await sleep(CLOSED_INTERVAL_MS, undefined, { ref: false });
    }
    this.#objections.delete(stream);
  }
}

/** After an ordinary failover, Redis has all that was seen a moment ago. Then the look follows in the background. */
function lookNeededSince({ objection, wentBack, isNew }: Finding, connectedMs: number): number {
  if (wentBack) return connectedMs;
  return isNew || objection !== null ? connectedMs - SHARED_LOOK_MS : -Infinity;
}
