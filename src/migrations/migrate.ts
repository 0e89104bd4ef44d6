// Runs the steps that the data in Redis lacks. The archiver runs step 3 itself, because only it can change the archive.
import { readFileSync } from 'node:fs';
import { ServiceFailure } from '../items/errors.ts';
import { isRefusal } from '../redis/connection/faults.ts';
import { versionIn } from '../redis/data/data-version.ts';
import { countsKey, metaKey, partitionLockKey } from '../redis/data/keys.ts';
import { readEach, type Shard } from '../redis/data/shards.ts';
import { raiseFormat } from './1-format.ts';
import { adoptSubscriptions } from './2-subscriptions.ts';
import { markOldDigests } from './4-old-digests.ts';
import { finishedStepIn, progressOf } from './progress.ts';
import type { MigrationDeps, Step } from './step.ts';

const STEPS: readonly Step[] = [raiseFormat, adoptSubscriptions, markOldDigests];
const RECORD_PROGRESS = readFileSync(new URL('record-progress.lua', import.meta.url), 'utf8');

/** Call it again after a failure, and whenever the data may have been replaced. */
export async function migrate(deps: MigrationDeps, steps = STEPS): Promise<void> {
  const { all, isCluster } = deps.shards;
  for (const result of await Promise.allSettled(all.map((shard) => migrateShard(shard, deps, steps)))) {
    // One shard without a master must not keep an instance from serving the others.
    if (result.status === 'rejected' && (!isCluster || isRefusal(result.reason as Error))) throw result.reason;
  }
}

async function migrateShard(shard: Shard, deps: MigrationDeps, steps: readonly Step[]): Promise<void> {
  const { shards, notice } = deps;
  const { keyspace } = shards;
  const { stream } = shard.commands;
  const found = await readEach(shards, 'commands', shards.partitionsOf(shard), async (redis, partition) => {
    const [progress = null, catchUps] = await redis.hmget(countsKey(keyspace, partition), 'migrated', 'catchUps');
    return { partition, catchUps: Number(catchUps), finished: finishedStepIn(progress, Number(catchUps)) };
  });
  for (const step of steps) {
    const due = found.filter(({ finished }) => finished < step.number);
    if (due.length === 0) continue;
    const metas = await Promise.all(
      due.map(
        async ({ partition }) => [partition, await shard.commands.hgetall(metaKey(keyspace, partition))] as const,
      ),
    );
    // The data has vanished, and must go on looking so.
    if (metas.some(([, meta]) => versionIn(meta) === 0)) return;
    const change = await step.run({ shard, metas: new Map(metas) }, deps);
    if (change !== null) notice('info', `migration ${step.number}: ${change}`);
    // On the same connection, no replica gets the record without the work.
    if (shard.commands.stream !== stream) throw new ServiceFailure('store-unavailable', 'Redis has reconnected');
    await Promise.all(
      due.map(({ partition, catchUps }) => {
        const keys = [partitionLockKey, metaKey, countsKey].map((keyOf) => keyOf(keyspace, partition));
        return shard.commands.eval(RECORD_PROGRESS, keys.length, ...keys, progressOf(step.number, catchUps));
      }),
    );
  }
}
