// Where a subscription begins, as the script gets it.
import { idBefore, idOf, NO_ID } from '../../../model/log-id.ts';
import type { DeliveryStart } from '../deliveries.ts';
import { countsKey } from '../../../redis/data/keys.ts';
import type { LogReader } from '../../../redis/data/log-reader.ts';
import { allPartitions, type Shards } from '../../../redis/data/shards.ts';
import { retryRead } from './retry-read.ts';

type Deps = { readonly shards: Shards; readonly log: LogReader; readonly deadlineMs: number };

/** `from` is `now`, or the id after which to begin. `passed` counts the items up to that id in each partition. */
export async function startAt(deps: Deps, start: DeliveryStart): Promise<{ from: string; passed: number[] }> {
  if (start === 'now') return { from: 'now', passed: [] };
  if (start === 'beginning') return { from: NO_ID, passed: [] };
  const from = idBefore(idOf('timeMs' in start ? { ms: start.timeMs, seq: 0 } : start));
  const passed: number[] = [];
  const deadlineMs = performance.now() + deps.deadlineMs;
  for (const partition of allPartitions(deps.shards.keyspace)) {
    passed.push(await retryRead(deadlineMs, () => countUpTo(deps, partition, from)));
  }
  return { from, passed };
}

async function countUpTo({ shards, log }: Deps, partition: number, id: string): Promise<number> {
  const { pages } = shards.shardOf(partition);
  const saved = Number(await pages.hget(countsKey(shards.keyspace, partition), 'saved'));
  return Math.max(0, saved - (await log.countAfter(pages, { partition, id })));
}
