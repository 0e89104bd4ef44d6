// What a step of the instances gets, and what it must promise.
import type { ItemStore } from '../model/ports.ts';
import type { Meta } from '../redis/data/data-version.ts';
import type { Shard, Shards } from '../redis/data/shards.ts';
import type { Subscription } from '../features/delivery/deliveries.ts';

export type MigrationDeps = {
  readonly shards: Shards;
  readonly items: Pick<ItemStore, 'find'>;
  /** Those that are configured now. */
  readonly subscriptions: () => ReadonlyMap<string, Subscription>;
  readonly notice: (text: string) => void;
};

/** The partitions of one master that lack a step, each with its meta hash. */
export type Unmigrated = { readonly shard: Shard; readonly metas: ReadonlyMap<number, Meta> };

export type Result = {
  /** For the log. */
  readonly change?: string | undefined;
  /** Why the step cannot finish now, although the instance may serve. It then runs again. */
  readonly problem?: string | undefined;
};

/**
 * A step works in bounded parts. It may be killed after any of them, be repeated, and run in several instances at once. It
 * writes only what the previous release can read, because that one serves meanwhile.
 */
export type Step = {
  readonly number: number;
  run(data: Unmigrated, deps: MigrationDeps): Promise<Result>;
};
