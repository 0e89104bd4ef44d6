// Finds the higher versions that wait behind items which were just leased, and lets them go first. See overtake.lua.
import type { Delivery, Subscription } from '../deliveries.ts';
import { versionedOf } from '../versions.ts';
import { type Attempt, parseAttempt } from './attempt.ts';
import { type Follower, type Taken, takenIn } from './delivery-calls.ts';
import type { DeliveryMasters } from './delivery-masters.ts';
import type { Entry, LogCache, Omitted } from './log-cache.ts';
import type { ReadTurn } from './read-turn.ts';

const READ_AT_ONCE = 16;
/** Of the contents that one round reads, because the leases run meanwhile. Beyond it, more versions are delivered. */
const MAX_SIZE = 67_108_864;

type Deps = { readonly masters: DeliveryMasters; readonly cache: LogCache; readonly turn: ReadTurn };

/** The deliveries that no worker may get, each with the item that has its lease now, if any. Throws `ServiceFailure`. */
export async function overtake(
  { masters, cache, turn }: Deps,
  { name, orderKey, outdated }: Subscription,
  deliveries: readonly Delivery[],
): Promise<ReadonlyMap<Delivery, readonly Taken[]>> {
  const overtaken = new Map<Delivery, readonly Taken[]>();
  if (orderKey === undefined || outdated === undefined) return overtaken;
  let size = 0;

  /** Ends before an item of another object or without a version, because nothing may change places with that. */
  async function versionsIn(queued: readonly string[], { object }: Attempt): Promise<Follower[]> {
    const followers: Follower[] = [];
    for (let from = 0; from < queued.length && size < MAX_SIZE; from += READ_AT_ONCE) {
      for (const listed of await Promise.all(queued.slice(from, from + READ_AT_ONCE).map((one) => read(cache, one)))) {
        if (listed === null || size >= MAX_SIZE || (listed.item === undefined && !(await turn.take())))
          return followers;
        const entry = await cache.whole(listed).catch(() => null);
        const versioned = entry && versionedOf(orderKey!, outdated!, entry.item);
        if (entry === null || versioned === null || versioned.object !== object) return followers;
        size += entry.size;
        followers.push({ partition: entry.position.partition, id: entry.id, version: versioned.version });
      }
    }
    return followers;
  }

  // A worker may have written a retry already, and can still confirm it.
  const firsts = deliveries
    .filter(({ isRetry, freshness }) => !isRetry && freshness !== 'outdated')
    .map((delivery) => ({ delivery, attempt: parseAttempt(delivery.attempt) }))
    .filter(({ attempt }) => attempt.object !== undefined && attempt.key !== '');
  const queues = await Promise.all(firsts.map(({ attempt }) => masters.at(0, 'followers', { name, attempt })));
  const bursts = [];
  for (const [i, first] of firsts.entries()) {
    const followers = await versionsIn(queues[i] ?? [], first.attempt);
    if (followers.length > 0) bursts.push({ ...first, followers });
  }
  const calls = bursts.map(async ({ delivery, attempt, followers }) => {
    const [result, line = ''] = await masters.at(0, 'overtake', { name, attempt, followers });
    if (result !== 'kept') overtaken.set(delivery, takenIn(line));
  });
  await Promise.all(calls);
  return overtaken;
}

/** Null also if it cannot be read now. That only shortens the burst, and its own turn will report it. */
function read(cache: LogCache, queued: string): Promise<Entry | Omitted | null> {
  const [partition, id = ''] = queued.split(' ');
  return cache.at({ partition: Number(partition), id }).catch(() => null);
}
