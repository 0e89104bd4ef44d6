// Runs the steps that the data in Redis lacks. The archiver runs step 3 itself, because only it can change the archive.
import { readFileSync } from 'node:fs';
import { ServiceFailure } from '../model/errors.ts';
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

/** Returns the problems of unfinished steps. Call it again then, after a failure, and whenever the data may have been replaced. */
export async function migrate(deps: MigrationDeps, steps = STEPS): Promise<string[]> {
  const { all, isCluster } = deps.shards;
  const results = await Promise.allSettled(all.map((shard) => migrateShard(shard, deps, steps)));
  const problems = results.flatMap((result) => {
    if (result.status === 'fulfilled') return result.value;
    // One shard without a master must not keep an instance from serving the others.
    if (isCluster && !isRefusal(result.reason as Error)) return [];
    throw result.reason;
  });
  return [...new Set(problems)];
}

async function migrateShard(shard: Shard, deps: MigrationDeps, steps: readonly Step[]): Promise<string[]> {
  const { shards, notice } = deps;
  const { keyspace } = shards;
  const { stream } = shard.commands;
  const found = await readEach(shards, 'commands', shards.partitionsOf(shard), async (redis, partition) => {
    const [progress = null, catchUps] = await redis.hmget(countsKey(keyspace, partition), 'migrated', 'catchUps');
    return { partition, catchUps: Number(catchUps), finished: finishedStepIn(progress, Number(catchUps)) };
  });
  const problems: string[] = [];
  for (const step of steps) {
    const due = found.filter(({ finished }) => finished < step.number);
    if (due.length === 0) continue;
    const metas = await Promise.all(
      due.map(
        async ({ partition }) => [partition, await shard.commands.hgetall(metaKey(keyspace, partition))] as const,
      ),
    );
    // The data has vanished, and must go on looking so.
    if (metas.some(([, meta]) => versionIn(meta) === 0)) break;
    const { change, problem } = await step.run({ shard, metas: new Map(metas) }, deps);
    if (change !== undefined) notice(`migration ${step.number}: ${change}`);
    if (problem !== undefined) problems.push(`migration ${step.number}: ${problem}`);
    if (problems.length > 0) continue;
    // On the same connection, no replica gets the record without the work.
    if (shard.commands.stream !== stream) throw new ServiceFailure('store-unavailable', 'Redis has reconnected');
    await Promise.all(
      due.map(({ partition, catchUps }) => {
        const keys = [partitionLockKey, metaKey, countsKey].map((keyOf) => keyOf(keyspace, partition));
        return shard.commands.eval(RECORD_PROGRESS, keys.length, ...keys, progressOf(step.number, catchUps));
      }),
    );
  }
  return problems;
}
