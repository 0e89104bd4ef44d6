// Runs the archiver's step of the migrations.
import { migrateArchive } from '../migrations/3-archive.ts';
import type { PartitionState } from '../features/archive/redis/store/partition-state.ts';
import type { Context } from './context.ts';
import type { Damage } from './damage.ts';
import { noteErasuresIn } from './unlisted-erasures.ts';

export const migratePartition = (context: Context, damage: Damage, state: PartitionState): Promise<void> =>
  migrateArchive(state, {
    files: context.files,
    store: context.store,
    noteErasuresIn: (file) => noteErasuresIn(context, state, file),
    unlessCold: (segment, work) => damage.unlessCold(segment, work),
    notice: (text) => context.observer.noticed('info', text),
  });
