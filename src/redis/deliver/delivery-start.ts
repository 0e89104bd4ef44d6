// Where a subscription begins, as the script gets it.
import type { ItemPosition } from '../../items/item.ts';
import type { DeliveryStart } from '../../subscriptions/deliveries.ts';
import { countsKey } from '../data/keys.ts';
import type { LogReader } from '../data/log-reader.ts';
import { allPartitions, type Shards } from '../data/shards.ts';
import { retryRead } from './retry-read.ts';

/** Later than every sequence in an id. */
const LAST_SEQ = 999_999_999_999_999;

/** The last stream id before this position, in all partitions. */
export const idBefore = ({ ms, seq }: Pick<ItemPosition, 'ms' | 'seq'>): string =>
  seq > 0 ? `${ms}-${seq - 1}` : ms > 0 ? `${ms - 1}-${LAST_SEQ}` : '0-0';

type Deps = { readonly shards: Shards; readonly log: LogReader; readonly deadlineMs: number };

/** `from` is `now`, or the id after which to begin. `passed` counts the items up to that id in each partition. */
export async function startAt(deps: Deps, start: DeliveryStart): Promise<{ from: string; passed: number[] }> {
  if (start === 'now') return { from: 'now', passed: [] };
  if (start === 'beginning') return { from: '0-0', passed: [] };
  const from = idBefore('timeMs' in start ? { ms: start.timeMs, seq: 0 } : start);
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
