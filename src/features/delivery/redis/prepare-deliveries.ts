// Turns the items that the script has leased into deliveries, and gives back those that no worker will get.
import type { ServiceFailure } from '../../../model/errors.ts';
import { gathersBursts } from '../delay.ts';
import type { Delivery, Subscription } from '../deliveries.ts';
import { parseAttempt } from './attempt.ts';
import { overtake } from './bursts.ts';
import { withFreshness } from './compared-versions.ts';
import type { ScriptSettlement } from './delivery-calls.ts';
import type { DeliveryMasters } from './delivery-masters.ts';
import type { Entry, LogCache } from './log-cache.ts';
import type { ReadTurn } from './read-turn.ts';
import { type Leased, withContents } from './taken-contents.ts';

export type Settle = (subscription: Subscription, settlements: readonly ScriptSettlement[]) => Promise<unknown>;

type RoundDeps = {
  readonly subscription: Subscription;
  readonly masters: DeliveryMasters;
  readonly cache: LogCache;
  readonly turn: ReadTurn;
  readonly settle: Settle;
  readonly perSecond: number | undefined;
};

type Prepared = {
  /** For each pull. */
  readonly deliveries: readonly (readonly Delivery[])[];
  readonly failure: ServiceFailure | null;
  /** No worker gets some of the leased items, so others may be due in their place. */
  readonly hasLeftOut: boolean;
};

/** `offered` has the entries that need not be read again. */
export async function prepareDeliveries(
  round: RoundDeps,
  taken: readonly Leased[],
  offered: ReadonlyMap<string, Entry>,
): Promise<Prepared> {
  const prepared = await complete(round, taken, offered);
  return gathersBursts(round.subscription) ? lastOfBursts(round, prepared) : prepared;
}

/** Adds the contents and the freshness to leased items. */
async function complete(
  round: RoundDeps,
  taken: readonly Leased[],
  offered: ReadonlyMap<string, Entry>,
): Promise<Prepared> {
  const { subscription, masters, cache, turn, settle, perSecond } = round;
  const sources = { offered, cache, turn, deadlineMs: masters.deadlineMs() };
  const { deliveries: leased, returned, failure } = await withContents(taken, sources);
  // If this fails, they are due again after their lease.
  if (returned.length > 0) await settle(subscription, returned).catch(() => {});
  const deliveries = await orRelease(round, leased, withFreshness(masters, subscription, leased, perSecond));
  // A skipped item lets the next one of its order key begin.
  const hasLeftOut = returned.length > 0 || deliveries.some((some, i) => some.length !== leased[i]?.length);
  return { deliveries, hasLeftOut, failure };
}

/** Replaces each item by the highest version that waits behind it. */
async function lastOfBursts(round: RoundDeps, first: Prepared): Promise<Prepared> {
  const replace = async (): Promise<Prepared> => {
    const overtaken = await overtake(round, round.subscription, first.deliveries.flat());
    if (overtaken.size === 0) return first;
    const taken = first.deliveries.map((some) => ({
      items: some.flatMap((one) => overtaken.get(one) ?? []),
      leasedUntilMs: some[0]?.leasedUntilMs ?? 0,
    }));
    const { deliveries: higher, failure } = await complete(round, taken, new Map());
    const deliveries = first.deliveries.map((some, i) => [
      ...some.filter((one) => !overtaken.has(one)),
      ...(higher[i] ?? []),
    ]);
    return { deliveries, hasLeftOut: true, failure: first.failure ?? failure };
  };
  return orRelease(round, first.deliveries, replace());
}

/** If the work fails, the items need not wait for the end of their leases. */
async function orRelease<T>(
  { subscription, settle }: RoundDeps,
  leased: Prepared['deliveries'],
  work: Promise<T>,
): Promise<T> {
  try {
    return await work;
  } catch (error) {
    const released = leased
      .flat()
      .map(({ attempt }) => ({ ...parseAttempt(attempt), disposition: 'release' as const }));
    settle(subscription, released).catch(() => {});
    throw error;
  }
}
