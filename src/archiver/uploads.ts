// Tells Redis of each upload that could bring an erased item back into the archive. uploads.lua has the rules.
import { randomUUID } from 'node:crypto';
import type { PartitionState } from '../features/archive/redis/store/partition-state.ts';
import { Overtaken } from './build-segment.ts';
import type { Context } from './context.ts';

/**
 * Runs `write`, unless a sweep has removed erased items since the file was prepared. `readMsOf` is the time up to which the file
 * lacks erased items. An upload that fails stays known for a while, because its request can still arrive.
 */
export async function upload<T>(
  { store, limits }: Pick<Context, 'store' | 'limits'>,
  states: readonly PartitionState[],
  write: () => Promise<T>,
  readMsOf = (state: PartitionState): number => state.currentMs,
): Promise<T> {
  const ticket = randomUUID();
  const end = (some: readonly PartitionState[]): Promise<unknown> =>
    // If that fails, the upload counts as over after its time.
    Promise.allSettled(some.map((state) => store.endUpload(state.partition, { ticket, readMs: readMsOf(state) })));
  // One partition is enough to keep a receipt pending, but each master has its own clock.
  const ofMasters = [...Map.groupBy(states, ({ shard }) => shard).values()].flatMap((own) => own.slice(0, 1));
  const begun = await Promise.all(
    ofMasters.map((state) =>
      store.step(state, 'beginUpload', { ticket, readMs: readMsOf(state), forMs: limits.uploadMs }),
    ),
  );
  if (begun.includes(false)) {
    await end(ofMasters.filter((_, i) => begun[i]));
    throw new Overtaken('a sweep has removed erased items since the file was prepared');
  }
  const result = await write();
  await end(ofMasters);
  return result;
}
