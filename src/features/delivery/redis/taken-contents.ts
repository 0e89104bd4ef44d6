// Adds the contents to the ids that the script has handed out.
import type { ServiceFailure } from '../../../model/errors.ts';
import { comparePositions, positionOf } from '../../../model/log-id.ts';
import type { Delivery } from '../deliveries.ts';
import { formatAttempt } from './attempt.ts';
import type { ScriptSettlement, Taken } from './delivery-calls.ts';
import type { Entry, LogCache } from './log-cache.ts';
import { nameOf } from './candidates.ts';
import type { ReadTurn } from './read-turn.ts';
import { retryRead } from './retry-read.ts';

/** Of the items that are read by their id, whose size is not known before. Those beyond it are given back. */
const MAX_SIZE = 8_388_608;
const READ_AT_ONCE = 16;
const UNREADABLE_PAUSE_MS = 5_000;

/** What one pull has got. */
export type Leased = { readonly items: readonly Taken[]; readonly leasedUntilMs: number };
type Sources = {
  readonly offered: ReadonlyMap<string, Entry>;
  readonly cache: LogCache;
  readonly turn: ReadTurn;
  readonly deadlineMs: number;
};

type WithContents = {
  /** For each pull, in the order of ids. */
  readonly deliveries: readonly Delivery[][];
  /** For the items that no worker gets now. */
  readonly returned: readonly ScriptSettlement[];
  /** Why an item could not be read. */
  readonly failure: ServiceFailure | null;
};

export async function withContents(pulls: readonly Leased[], sources: Sources): Promise<WithContents> {
  const all = pulls.flatMap(({ items }) => items);
  const read = await readEntries(
    all.filter((taken) => !sources.offered.has(nameOf(taken))),
    sources,
  );
  const returned: ScriptSettlement[] = [];
  let failure: ServiceFailure | null = null;
  const deliveries = pulls.map(({ items, leasedUntilMs }) => {
    const delivered: Delivery[] = [];
    for (const taken of items.toSorted(byId)) {
      const entry = sources.offered.get(nameOf(taken)) ?? read.get(taken);
      if (entry === undefined) {
        returned.push({ ...taken, disposition: 'release' });
      } else if (entry === null) {
        returned.push({ ...taken, disposition: 'gone' });
      } else if (entry instanceof Error) {
        returned.push({ ...taken, disposition: 'release', ms: UNREADABLE_PAUSE_MS });
        failure = entry;
      } else {
        const { attemptNumber, failingSinceMs, isRetry, mayBeParked } = taken;
        const attempt = formatAttempt(taken);
        delivered.push({
          item: entry.item,
          attempt,
          attemptNumber,
          failingSinceMs,
          leasedUntilMs,
          isRetry,
          mayBeParked,
        });
      }
    }
    return delivered;
  });
  return { deliveries, returned, failure };
}

const byId = (a: Taken, b: Taken): number =>
  comparePositions(positionOf(a.id, a.partition), positionOf(b.id, b.partition));

/** Leaves out those that must wait for another round. */
async function readEntries(items: readonly Taken[], { cache, turn, deadlineMs }: Sources) {
  const entries = new Map<Taken, Entry | ServiceFailure | null>();
  let size = 0;
  const read = <T>(load: () => Promise<T>) => retryRead(deadlineMs, load).catch((error: ServiceFailure) => error);
  for (let from = 0; from < items.length && size < MAX_SIZE; from += READ_AT_ONCE) {
    const some = items.slice(from, from + READ_AT_ONCE);
    const found = await Promise.all(some.map((taken) => read(() => cache.at(taken))));
    let isFull = false;
    for (const [i, entry] of found.entries()) {
      const taken = some[i] as Taken;
      if (entry === null || entry instanceof Error) {
        entries.set(taken, entry);
      } else if (size > 0 && size + entry.size > MAX_SIZE) {
        isFull = true;
      } else if (entry.item !== undefined || (await turn.take())) {
        size += entry.size;
        entries.set(taken, entry.item === undefined ? await read(() => cache.whole(entry)) : entry);
      }
    }
    if (isFull) break;
  }
  return entries;
}
