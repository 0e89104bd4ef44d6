// Defines a scenario: a fault, the required evidence, and the requirements of the machine.
import type { Plan } from '../../stack/managed-redis.ts';
import type { Chaos } from '../faults/chaos.ts';
import type { Evidence } from '../faults/evidence.ts';
import type { LocationKind } from '../system/holding-location.ts';

/** A requirement: network cuts, a Sentinel deployment, or a cluster of three masters with data. */
export type Need = 'namespace' | 'sentinels' | 'shards';

/** Required evidence. Without it, the fault had no effect and the run is void. */
export type Sign = { readonly what: string; readonly seen: (evidence: Evidence) => boolean };

export type Scenario = {
  readonly name: string;
  readonly what: string;
  readonly needs?: readonly Need[];
  /** It runs at an imitated provider of managed Redis, with this plan. */
  readonly plan?: Plan;
  /** It runs in the small deployment, and needs `holds`. */
  readonly isSmall?: boolean;
  /**
   * Two archivers move every content out of Redis within seconds, half of the load are real events, and items are erased and
   * read meanwhile. The run is void unless its own items were trimmed.
   */
  readonly trims?: boolean;
  /** With `trims`: four instances, four push workers, three archivers that may start threads, and a push without an order key. */
  readonly scales?: boolean;
  /**
   * With `trims`, but one archiver with its defaults runs, and Redis has only `redisBytes`, which `warmUp` fills. Four
   * instances and push workers run, and all items are pushed.
   */
  readonly long?: { readonly redisBytes: number; readonly warmUp: (chaos: Chaos) => Promise<void> };
  /** With `scales`: some of these processes are of the previous release. */
  readonly mixesReleases?: boolean;
  /** The Redis nodes record what they sync, see `recorded-syncs.ts`. */
  readonly recordsSyncs?: boolean;
  /** The instances hold webhooks there, and a sender that never repeats joins the load. */
  readonly holds?: LocationKind;
  /** Versions of objects are saved in random order, and two further subscriptions with `outdated` copy them. */
  readonly shuffles?: boolean;
  /** Clients also post items with `versionOf`. The run is void unless some were saved. */
  readonly postsVersions?: boolean;
  /** No archiver runs. */
  readonly lacksArchive?: boolean;
  /** Additional clients connect to each instance directly, so that both sides of a network cut have some. */
  readonly direct?: boolean;
  /** Clients may only notice a delay: no 5xx and no missing response. */
  readonly unnoticed?: boolean;
  readonly mustSee: readonly Sign[];
  /** Causes the fault and ends it. Afterwards, everything is healed and restarted anyway. */
  readonly run: (chaos: Chaos) => Promise<void>;
};

export const failover: Sign = { what: 'a failover', seen: ({ failovers }) => failovers > 0 };
export const twoFailovers: Sign = { what: 'two failovers', seen: ({ failovers }) => failovers > 1 };
export const noFailover: Sign = { what: 'no failover', seen: ({ failovers }) => failovers === 0 };
export const unconfirmed: Sign = { what: 'an unconfirmed commit', seen: (evidence) => evidence.unconfirmed > 0 };
export const lostLock: Sign = { what: 'a lost lock', seen: ({ locksLost }) => locksLost > 0 };
export const replay: Sign = { what: 'a replayed save', seen: ({ replayed }) => replayed > 0 };
export const reconnect: Sign = { what: 'a reconnect', seen: ({ reconnects }) => reconnects > 0 };
/** The trial records these. */
export const held: Sign = fact('a held webhook');
export const outdated: Sign = fact('an item that came as outdated');

export const burst: Sign = fact('a version that was overtaken in a burst');

export const timedPause: Sign = fact('a pause with an end');

/** Commits that were not confirmed for this reason, as the instances name it. */
export function reason(name: string): Sign {
  return { what: `an unconfirmed commit (${name})`, seen: ({ reasons }) => (reasons[name] ?? 0) > 0 };
}

/** Evidence that the scenario reports with `chaos.fact`. */
export function fact(name: string): Sign {
  return { what: name, seen: ({ facts }) => facts.has(name) };
}

/** The signs that are missing. */
export function missingSigns({ mustSee }: Scenario, evidence: Evidence): string[] {
  return mustSee.filter((sign) => !sign.seen(evidence)).map(({ what }) => what);
}

/** A scenario throws it for damage that keeps the instances from starting. The run is red, and its data is not read back. */
export class BeyondRepair extends Error {}
