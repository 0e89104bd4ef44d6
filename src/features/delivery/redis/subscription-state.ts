// Adds up the state of a subscription over all partitions.
import { positionOf } from '../../../model/log-id.ts';
import { SERVICE_SPACE, spaceOf } from '../../../model/space.ts';
import type { Blockage, SubscriptionState, VersionCounts } from '../deliveries.ts';
import type { LogReader } from '../../../redis/data/log-reader.ts';
import type { Shards } from '../../../redis/data/shards.ts';
import { sourceIn } from '../../../redis/data/stream-entry.ts';
import type { DeliveryMasters } from './delivery-masters.ts';
import type { UnreadItems, UnreadPart } from './unread-items.ts';

type VersionCount = Exclude<keyof VersionCounts, 'objects'>;
type Count =
  | VersionCount
  | 'unread'
  | 'leased'
  | 'waiting'
  | 'parked'
  | 'missed'
  | 'missedDismissed'
  | 'missedWanted'
  | 'done'
  | 'formerDone'
  | 'filtered'
  | 'timeouts'
  | 'proxyTimeouts'
  | 'keyless';

/** See `stateOf` in report.lua. */
type PartState = Readonly<Record<Count, number>> &
  UnreadPart & {
    readonly isGuessed: boolean;
    readonly nowMs: number;
    /** The times from which the rate, and a pause, allow the next item. */
    readonly rate: number;
    readonly paused: number;
    readonly halt?: NonNullable<SubscriptionState['halt']>;
    readonly limit?: Blockage['limit'];
    readonly queues?: { readonly length: number; readonly heldBy?: string };
    readonly timedOutSeconds?: number;
    readonly oldestOpenMs?: number;
    readonly oldestParkedMs?: number;
    readonly lastFailure?: NonNullable<SubscriptionState['lastFailure']>;
    /** Only in partition 0. */
    readonly objects?: number;
    readonly versionsLostMs?: number;
    readonly endpoint?: NonNullable<SubscriptionState['endpoint']>;
  };

type Deps = {
  readonly masters: DeliveryMasters;
  readonly shards: Shards;
  readonly log: LogReader;
  readonly unreadItems: UnreadItems;
};

/** Null if no partition knows the subscription. */
export async function readState(deps: Deps, name: string): Promise<SubscriptionState | null> {
  const stored = await readParts(deps.masters, name);
  if (stored.length === 0) return null;
  const judged = await deps.unreadItems.judge(name, stored);
  const parts = stored.map((part) => {
    const { wanted = part.unread, unwanted = 0 } = judged.get(part.partition) ?? {};
    return { ...part, unread: wanted, filtered: part.filtered + unwanted };
  });
  const sum = (count: Count): number => parts.reduce((total, part) => total + part[count], 0);
  const { endpoint = null, objects = 0, versionsLostMs } = parts.find(({ partition }) => partition === 0) ?? {};
  const oldest = await Promise.all(
    parts.map(async (part) => part.oldestOpenMs ?? judged.get(part.partition)?.oldestMs ?? oldestUnreadIn(deps, part)),
  );
  const failures = parts.flatMap(({ lastFailure }) => lastFailure ?? []);
  // The order queues have all unfinished items with a key. Those that are neither open nor parked wait.
  const inQueues = parts.reduce((total, { queues }) => total + (queues?.length ?? 0), 0);
  const queued = Math.max(0, inQueues - sum('leased') - sum('waiting') - sum('parked'));
  return {
    name,
    unread: sum('unread'),
    isUnreadGuessed: parts.some(({ isGuessed }) => isGuessed),
    leased: sum('leased'),
    waiting: sum('waiting') + queued,
    ...(queued > 0 && { behindOrderKey: queued }),
    parked: sum('parked'),
    oldestUnfinishedMs: Math.min(...oldest) === Infinity ? null : Math.min(...oldest),
    ...(sum('parked') > 0 && { oldestParkedMs: Math.min(...parts.map((part) => part.oldestParkedMs ?? Infinity)) }),
    missed: sum('missed'),
    ...(sum('missed') > 0 && { missedDismissed: sum('missedDismissed'), missedWanted: sum('missedWanted') }),
    done: sum('done'),
    hasLegacyDone: sum('formerDone') > 0,
    filtered: sum('filtered'),
    keyless: sum('keyless'),
    versions: {
      objects,
      skipped: sum('skipped'),
      marked: sum('marked'),
      tied: sum('tied'),
      unversioned: sum('unversioned'),
      forgottenEarly: sum('forgottenEarly'),
    },
    ...(versionsLostMs !== undefined && { versionsLostMs }),
    blockedBy: blockageOf(parts),
    pausedUntilMs: parts.find(({ paused, nowMs }) => paused > nowMs)?.paused ?? null,
    halt: parts.find(({ halt }) => halt !== undefined)?.halt ?? null,
    isAtRate: parts.some(({ rate, nowMs }) => rate > nowMs),
    lastFailure: failures.toSorted((a, b) => b.atMs - a.atMs)[0] ?? null,
    timeouts: { own: sum('timeouts'), ofProxy: sum('proxyTimeouts') },
    ...(sum('timeouts') > 0 && { timedOutSeconds: Math.max(...parts.map((part) => part.timedOutSeconds ?? 0)) }),
    endpoint,
  };
}

/** See `Deliveries.isPaused`. */
export const readIsPaused = async (masters: DeliveryMasters, name: string): Promise<boolean> =>
  (await readParts(masters, name)).some(({ halt, paused, nowMs }) => halt !== undefined || paused > nowMs);

/** One call for each master, unless the budget of its script ends first. */
async function readParts(masters: DeliveryMasters, name: string): Promise<PartState[]> {
  const deadlineMs = masters.deadlineMs();
  const parts: PartState[] = [];
  const left = new Set(masters.partitions);
  for (const first of left) {
    const args = { name, partitions: [...left] };
    for (const [partition, json] of await masters.at(first, 'state', args, deadlineMs, ([one]) => one?.[0] === first)) {
      const part = JSON.parse(json) as PartState | null;
      if (part !== null) parts.push(part);
      left.delete(partition);
    }
  }
  return parts;
}

function blockageOf(parts: readonly PartState[]): Blockage | null {
  const heldBy = parts.find(({ queues }) => queues?.heldBy !== undefined)?.queues?.heldBy;
  if (heldBy !== undefined) return { limit: 'order-queue', heldBy };
  const limit = parts.find((part) => part.limit !== undefined)?.limit;
  return limit === undefined || limit === 'order-queue' ? null : { limit };
}

/** In twelve partitions, these are the heartbeats of two days. */
const MAX_OWN_SKIPPED = 50;

/** When the oldest unread item was saved; Infinity if there is none. */
async function oldestUnreadIn({ shards, log }: Deps, part: PartState): Promise<number> {
  const { partition, pos, unread, own = 0 } = part;
  if (unread === 0) return Infinity;
  try {
    const [page] = await log.after(
      shards.shardOf(partition).pages,
      [{ partition, id: pos }],
      1 + Math.min(own, MAX_OWN_SKIPPED),
    );
    const { entries = [] } = page ?? {};
    const [id] =
      entries.find(([, fields]) => own === 0 || spaceOf(sourceIn(fields)) !== SERVICE_SPACE) ?? entries.at(-1) ?? [];
    return id === undefined ? Infinity : positionOf(id, partition).ms;
  } catch {
    // The state matters most when items cannot be read. The next one was saved after the position.
    return positionOf(pos, partition).ms || Infinity;
  }
}
