// Reads up to when the archive and each node have cleaned their files.
import { CLOCK_MARGIN_MS, type Reported, type StoreFacts } from '../status.ts';
import { ServiceFailure } from '../../../model/errors.ts';
import type { ShardReport } from '../../../redis/masters/shard-report.ts';
import type { StoreTarget } from '../../../redis/connection/connection-options.ts';
import { reasonOf } from '../../../redis/connection/faults.ts';
import { readKeptCounts } from '../../../redis/data/kept-counts.ts';
import { metaKey } from '../../../redis/data/keys.ts';
import { allPartitions, readEach, type Shards } from '../../../redis/data/shards.ts';
import { NOTE_TTL_MS } from '../../items/redis/save/erased-note.ts';

type Deps = {
  readonly shards: Shards;
  readonly target: StoreTarget;
  /** Also shards without a partition, whose files can have the items of one that has moved. */
  readonly allShardReports: () => readonly ShardReport[];
  readonly hasArchive: boolean;
};

const UNKNOWN: Reported = { name: null, cleanMs: 0 };

/** Throws `ServiceFailure`. */
export async function readErasureFacts(deps: Deps): Promise<StoreFacts> {
  const { shards } = deps;
  const { keyspace } = shards;
  try {
    const [meta, counts] = await Promise.all([
      shards.shardOf(0).commands.hgetall(metaKey(keyspace, 0)),
      readEach(shards, 'commands', allPartitions(keyspace), (redis, partition) =>
        readKeptCounts(redis, keyspace, partition, 'sweptMs', 'erasedAgainMs', 'moving'),
      ),
    ]);
    // Last, so that no report is from after it.
    const times = await Promise.all(shards.all.map(({ commands }) => commands.time()));
    const hasArchive = deps.hasArchive || counts.some(([, , , archive]) => archive !== null);
    const nowMs = Math.max(
      ...times.map(([seconds, micros]) => 1_000 * Number(seconds) + Math.floor(Number(micros) / 1_000)),
    );
    // A node can rewrite its files after a restore, and before the archiver has erased the items of the backup again.
    // A time from a clock that was ahead would void every report.
    const againMs = Math.max(0, ...counts.map(([, ms]) => Number(ms)).filter((ms) => ms <= nowMs + CLOCK_MARGIN_MS));
    // The copy of a partition that moves keeps erased items until the move ends.
    const isMoving = counts.some(([, , mover]) => mover !== null);
    const counted = (ms: number): number => (isMoving || (againMs > 0 && ms < againMs + CLOCK_MARGIN_MS) ? 0 : ms);
    return {
      nowMs,
      sweptMs: hasArchive ? Math.min(...counts.map(([sweptMs]) => Number(sweptMs) || 0)) : null,
      nodes: nodesIn(deps, (node) => counted(Number(meta[`rewritten:${node}`]) || 0)),
      noteMs: NOTE_TTL_MS,
    };
  } catch (error) {
    if (error instanceof ServiceFailure) throw error;
    throw new ServiceFailure('store-unavailable', `the state of erasures is unknown: ${reasonOf(error as Error)}`);
  }
}

/** Those that the Sentinels or the cluster know, also if they are down. Reports of removed nodes stay, and mean nothing. */
function nodesIn({ target, allShardReports }: Deps, rewrittenMs: (node: string) => number): Reported[] | null {
  if (target.kind === 'standalone') return target.isSmall ? [{ name: null, cleanMs: rewrittenMs('small') }] : null;
  const shards = allShardReports();
  const names = new Set(shards.flatMap(({ nodes }) => nodes.map(({ address }) => address)));
  const isKnown = shards.length > 0 && shards.every(({ master }) => master !== null);
  const known = [...names].toSorted().map((name) => ({ name, cleanMs: rewrittenMs(name) }));
  return isKnown ? known : [...known, UNKNOWN];
}
