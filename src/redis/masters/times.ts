// Times that must fit each other: how late a replica can be, who waits for it, and who may promote it. The keeper marks
// which replicas can be promoted, instances require them, and both decide here what is too late.
import { QUERY_OPTIONS } from '../connection/query-options.ts';

/** How often instances and keepers query the Sentinels or the cluster, and the Sentinels the nodes. */
export const POLL_INTERVAL_MS = 300;
/**
 * How often an instance polls an idle Sentinel deployment, see `IdleTracker`. It divides `REQUIRED_LAG_MS`, so a lagging replica is
 * found no later than otherwise. The keeper stays at `POLL_INTERVAL_MS`, because it must bar such a replica.
 */
const SHORT_POLL_INTERVAL_MS = 500;
/** How often a short poll also asks one Sentinel. Sentinels ping once a second, and call a node down two seconds later. */
export const ELECTOR_TURN_MS = 1_000;
/** On a busy machine, polls are further apart. After a longer gap, a replica may have lagged unnoticed. */
export const MAX_GAP_MS = 1_000;
/** After this time, the promotable replicas may have changed. */
export const MAX_VIEW_AGE_MS = 1_000;
/** The keeper marks nodes only by a newer view, because the process may have been paused. A silent node delays a poll. */
export const MAX_MARKING_AGE_MS = POLL_INTERVAL_MS + QUERY_OPTIONS.commandTimeout;
/**
 * For so long after its last ROLE, a master can confirm saves without a majority of Sentinels: longer than a busy master takes
 * to respond, and shorter than a new replica takes to be promoted.
 */
export const MAX_ROLE_AGE_MS = 3_000;
/** The last report of a silent Sentinel counts for longer than any failover. */
export const MAX_REPORT_AGE_MS = 10_000;

/** The keeper lets a replica be promoted that lags by at most this. Without load, replicas acknowledge once a second. */
const PROMOTABLE_LAG_MS = 1_200;
/**
 * Instances require a replica that lags by at most this. It includes each replica that the keeper allows, whenever both
 * look.
 */
const REQUIRED_LAG_MS = PROMOTABLE_LAG_MS + MAX_GAP_MS + POLL_INTERVAL_MS;
/** For so long, a save waits for a required replica, which can be that late. */
export const CONFIRM_MS = REQUIRED_LAG_MS + MAX_GAP_MS;

/** After this time in sync, a replica also has the items that were acknowledged before instances required it. */
export const SETTLED_AFTER_MS = MAX_VIEW_AGE_MS + PROMOTABLE_LAG_MS + POLL_INTERVAL_MS;
/**
 * A replica that is behind for longer is barred from being promoted. Later, instances stop requiring it: once all Sentinels
 * have read that it is barred, at least `BARRED_AFTER_SYNC_MS` after it was in sync.
 */
export const MAX_BEHIND_MS = 2_000;
export const BARRED_AFTER_SYNC_MS = MAX_BEHIND_MS + MAX_GAP_MS;

/** A node is excluded only after two polls over this time, because one report may be outdated. */
export const EXCLUDED_AFTER_MS = 250;
/**
 * Instances require a silent replica for so long after it is reported as down. Meanwhile the keeper has some polls to bar it,
 * because it will miss the saves after that.
 */
export const SILENT_FOR_MS = EXCLUDED_AFTER_MS + 4 * POLL_INTERVAL_MS;

/**
 * Sentinels that were delayed by 2 s do nothing for 30 s (TILT mode). A replica that lost its master 20 s before a Sentinel
 * notices is never promoted, so the keeper shortens that time.
 */
export const TILT_PERIOD_MS = 5_000;

/** See `InSyncTracker`, `ShardViewTracker` and `IdleTracker`. */
export const VIEW_OF_INSTANCES = {
  inSyncLagMs: REQUIRED_LAG_MS,
  silentForMs: SILENT_FOR_MS,
  shortPollIntervalMs: SHORT_POLL_INTERVAL_MS,
} as const;
/** It reports no faults, and `MAX_ROLE_AGE_MS` allows this. A gap only makes it require a replica for longer. */
export const VIEW_OF_ARCHIVERS = {
  ...VIEW_OF_INSTANCES,
  shortPollIntervalMs: 2_000,
  maxGapMs: MAX_ROLE_AGE_MS,
} as const;
export const VIEW_OF_KEEPERS = { inSyncLagMs: PROMOTABLE_LAG_MS } as const;

/** Behind REDIS_URL, a replica that has dropped out counts as replaced after this time, if another one has taken its place. */
export const REPLACED_AFTER_MS = 30_000;
