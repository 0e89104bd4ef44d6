// Tells other archivers that a segment of a partition is being written, so that they take another one. A lease only saves work: it lapses
// without progress, and the step `seal` decides without looking at it.
import { randomUUID } from 'node:crypto';
import type { PartitionState } from '../features/archive/redis/store/partition-state.ts';
import type { Context } from './context.ts';

/** Of `partitionLeaseMs`. The rest is for writing the file. */
const RENEW_AFTER_SHARE = 1 / 5;

export type LeaseOptions = {
  /** Whether to take the partition from another archiver. */
  readonly isForced: boolean;
  /** Whether saves that find Redis full should wait for this segment, see memory-wait.ts. */
  readonly freesMemory: boolean;
};

export type PartitionLease = {
  /** Call it whenever the segment has made progress. */
  renew(): void;
  /** Only a segment that Redis has not accepted needs it. Never rejects. */
  release(): Promise<void>;
};

const ignore = (): void => {};

export class PartitionLeases {
  readonly #context: Context;
  readonly #owner = randomUUID();

  constructor(context: Context) {
    this.#context = context;
  }

  isLeased({ claimedMs, readAtMs }: PartitionState): boolean {
    return Math.abs(readAtMs - claimedMs) < this.#context.limits.partitionLeaseMs;
  }

  /** Null if another archiver has the partition, or if it got a segment since this state. */
  async take(state: PartitionState, options: LeaseOptions): Promise<PartitionLease | null> {
    const { store, limits } = this.#context;
    const args = { ...options, owner: this.#owner, after: state.sealed, forMs: limits.partitionLeaseMs };
    let askedMs = performance.now();
    if (!(await store.step(state, 'claim', args))) return null;
    return {
      renew() {
        if (performance.now() - askedMs < limits.partitionLeaseMs * RENEW_AFTER_SHARE) return;
        askedMs = performance.now();
        store.step(state, 'claim', args).catch(ignore);
      },
      release: () => store.step(state, 'release', { owner: this.#owner }).then(ignore, ignore),
    };
  }
}
