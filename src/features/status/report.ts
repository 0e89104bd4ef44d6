// The data of the status page. It contains no items and no names of clients.
import { z } from 'zod';
import type { Failover, ShardReport } from '../../redis/masters/shard-report.ts';
import type { FailureCause } from './attempt-texts.ts';
import { type RoleReport, ROLES } from './processes.ts';

/** The outcomes of posted items. `replayed`: a retry that got its own item. `invalid`: an error that no retry would change. */
export const OUTCOMES = ['saved', 'duplicate', 'replayed', 'invalid', 'failed'] as const;

/** Limits the size of a message. */
export const MAX_PROBLEMS = 6;
export const MAX_FINDINGS = 50;
export const MAX_PROBLEM_LENGTH = 512;
export const PAST_SECONDS = 120;

const count = z.number().nonnegative();
const name = z.string().max(256);
const perOutcome = z.object({ saved: count, duplicate: count, replayed: count, invalid: count, failed: count });

const failover = z.object({ from: name, to: name, at: count, withoutMasterMs: count }) satisfies z.ZodType<Failover>;

const sourceCounts = z.object({
  name: z.string().max(64),
  saved: count,
  duplicate: count,
  /** With a wrong signature or body. */
  invalid: count,
  failed: count,
  /** The last accepted webhook, in milliseconds since 1970, and the longest pause before the next one. */
  lastAt: count.optional(),
  expectEveryMs: count.optional(),
});

/** A later release may add fields, which are left out here. During an update, the instances before ours still reject any. */
const instanceReport = z.object({
  /** A new id after each start. */
  id: name,
  name,
  /** With `+` and the commit, if that is known. */
  version: name,
  /** In milliseconds since 1970. */
  startedAt: count,
  /** The status of /readyz. Only `ready` instances get requests. */
  state: name,
  /** Items per second. */
  rates: perOutcome,
  /** Saves without an outcome yet. */
  waiting: count,
  /** The webhooks of each source since the start. */
  sources: z.array(sourceCounts).max(200),
  /** Problems of the Redis setup, one sentence each. */
  problems: z.array(z.string().max(MAX_PROBLEM_LENGTH)).max(MAX_PROBLEMS),
  /** The last failover that it observed. */
  failover: failover.nullable(),
  /** The last seconds, oldest first: the rates in the order of `OUTCOMES`, then the waiting saves. */
  past: z.array(z.array(count).length(OUTCOMES.length + 1)).max(PAST_SECONDS),
});

/** Programs rely on them: add kinds, and never rename one. docs/monitoring.md explains each. */
export const PROBLEM_KINDS = [
  'redis-away',
  'webhooks-held',
  'redis-node',
  'redis-disk',
  'memory',
  'clock-ahead',
  'archive',
  'holding',
  'backup',
  'expiry',
  'site',
  'standby-lag',
  'setup',
  'proxy-untrusted',
  'instance-silent',
  'process-missing',
  'at-limit',
  'sources-unchecked',
  'source-rejected',
  'source-partly-rejected',
  'source-rejections',
  'source-quiet',
  'source-overloaded',
  'source-too-large',
  'source-refusals',
  'source-loses-events',
  'source-repeats',
  'source-erasure-announced',
  'source-erasure-undelivered',
  'source-erasure-late',
  'unknown-source',
  'webhooks-kept',
  'client-rejected',
  'client-quiet',
  'client-loses-items',
  'client-repeats',
  'subscription-stopped',
  'subscription-behind',
  'subscription-paused',
  'subscription-slow',
  'subscription-near-timeout',
  'subscription-failure-rate',
  'items-parked',
  'items-failing',
  'items-missed',
  'items-expiring',
] as const;
export type ProblemKind = (typeof PROBLEM_KINDS)[number];

/** What the `problems` of a report are about. It is sent just before that report. */
const findingsReport = z.object({
  of: name,
  findings: z
    .array(
      z.object({
        kind: z.enum(PROBLEM_KINDS).catch('setup'),
        name: name.nullable(),
        text: z.string().max(MAX_PROBLEM_LENGTH),
      }),
    )
    .max(MAX_FINDINGS),
});

/** See load-watch.ts. It is sent only while a part is busy. */
const busyReport = z.object({
  of: name,
  busy: z.array(z.enum(['instances', 'archiver', 'redis', 'push-workers'])),
});
export type BusyPart = z.infer<typeof busyReport>['busy'][number];

/** Keeps the message of a roll call below `MAX_TEXT_LENGTH`. */
export const MAX_CALLED = 200;
export const wantedCount = z.int().min(0).max(10_000);

/** See process-registry.ts. One instance of each machine sends it. */
const rollCall = z.object({
  of: name,
  /** Empty unless the deployment has several machines. */
  machine: name,
  wanted: z.partialRecord(z.enum(ROLES), wantedCount),
  /** The processes that have an address, except for the instances. */
  found: z.array(z.object({ role: z.enum(ROLES), name, responds: z.boolean() })).max(MAX_CALLED),
  /** When the oldest webhook arrived that the machine holds, in milliseconds since 1970. */
  heldSinceMs: z.number().optional(),
});
export type RollCall = z.infer<typeof rollCall>;

const presence = instanceReport.pick({ id: true, name: true, state: true }).strip();

/** A problem that only one instance may know of. Its text includes the cure. */
export type Finding = z.infer<typeof findingsReport>['findings'][number];

/** Items by outcome, as totals or per second. */
export type PerOutcome = z.infer<typeof perOutcome>;
export type SourceCounts = z.infer<typeof sourceCounts>;
export type InstanceReport = z.infer<typeof instanceReport>;

/** The memory use of all Redis masters. */
export type StorageReport = {
  /** Items that still have their content. */
  readonly items: number;
  /** Those of them whose content is only in the archive. */
  readonly archived?: number;
  /** Whether an archiver has begun, even if no content has left Redis yet. */
  readonly hasArchive?: boolean;
  /** Items whose content has expired. */
  readonly expired: number;
  readonly usedBytes: number;
  /** The total without the memory of an empty Redis. */
  readonly dataBytes: number;
  /** Null without a limit (maxmemory). */
  readonly limitBytes: number | null;
  /** How long contents are kept. Null: for ever. */
  readonly retentionMs: number | null;
  /** FORGET_AFTER, if it is set. */
  readonly forgetAfterMs?: number;
  /** Those of the expired items that are forgotten, if there are any. They need no memory. */
  readonly forgotten?: number;
  /** Of the index. */
  readonly layout?: { readonly partitions: number; readonly buckets: number };
  /** Redis keys with an expiry. Nearly all are the records of an `Idempotency-Key`. */
  readonly expiringKeys?: number;
};

/** The backlog of a subscription. `missed` items expired or were lost before they were done. */
export type SubscriptionCounts = {
  readonly name: string;
  /** The age of the oldest item that is neither done nor parked. 0 during a pause, which must raise no alert. */
  readonly behindSeconds: number;
  /** By a person, and for how long. */
  readonly isPaused?: true;
  readonly pausedSeconds?: number;
  /** As in RFC 3339, if the pause ends by itself. */
  readonly pausedUntil?: string;
  /** Whether an attempt has failed, among those that are still known. */
  readonly hasFailed?: boolean;
  /** See `SubscriptionState`. Only for a push, and if there are any. */
  readonly timeouts?: { readonly own: number; readonly ofProxy: number };
  /** These two are about the attempts of the last `minutes`, see features/history/attempt-figures.ts. */
  readonly highFailureRate?: (Readonly<Record<'minutes' | 'failed' | 'attempts', number>> & FailureCause) | undefined;
  readonly nearTimeout?: Readonly<Record<'minutes' | 'medianMs' | 'p95Ms' | 'timeoutSeconds', number>> | undefined;
  /** The time limit of a push, if it was raised after unfinished items had timed out. */
  readonly raisedTimeoutSeconds?: number;
  /** Those of `waiting` that wait for an earlier item with their order key. */
  readonly behindOrderKey?: number;
  readonly isRateLimited?: true;
  /** The example of `npm run up`, whose backlog is no problem. */
  readonly isExample?: true;
  /** Why it delivers nothing, in one sentence; null if it does. */
  readonly problem: string | null;
  readonly unread: number;
  readonly leased: number;
  readonly waiting: number;
  readonly parked: number;
  readonly missed: number;
  /** See `SubscriptionState`. */
  readonly missedDismissed?: number;
  readonly missedWanted?: number;
  /** As in RFC 3339: the hour in which its oldest undelivered item expires, if that is soon. */
  readonly expiresAt?: string;
};

/** The webhooks that wait in the holding location. All instances see the same ones. */
export type HoldingReport = {
  readonly webhooks: number;
  /** When the oldest one arrived, as in RFC 3339. */
  readonly since: string | null;
};

/** When the last backup began, and when a drill last proved one, as in RFC 3339. Null: never. */
export type BackupReport = { readonly at: string | null; readonly drillAt: string | null };

/** Something that needs a person. `kind` and `name` stay the same while it lasts. */
export type Problem = {
  readonly kind: ProblemKind;
  /** Of the source, subscription, node, instance or setting. */
  readonly name: string | null;
  /** What is wrong. `text` adds the cure. */
  readonly summary: string;
  readonly text: string;
  /** Its page in the console. */
  readonly path: string;
};

/** A complete snapshot, as one instance sees it. */
export type Snapshot = {
  /** In milliseconds since 1970. */
  readonly at: number;
  readonly reporterId: string;
  /** Of the instance that reports. */
  readonly version: string;
  readonly commit: string | null;
  readonly openProblems: readonly Problem[];
  /** The problems of sources are still missing. Whoever takes only one snapshot waits for a later one. */
  readonly isReadingSources?: true;
  readonly instances: readonly (Omit<InstanceReport, 'past'> & { readonly silentMs: number })[];
  /** How many processes of each role run, and should run. */
  readonly processes: readonly RoleReport[];
  /** Sums over all responding instances, ordered by name. */
  readonly sources: readonly SourceCounts[];
  readonly subscriptions: readonly SubscriptionCounts[];
  /** Null without a holding location. */
  readonly holding: HoldingReport | null;
  /** Null with a managed Redis, and until Redis has answered. */
  readonly backup: BackupReport | null;
  /** One for each shard; none without Sentinels. The JSON of the status has this name. */
  readonly sets: readonly ShardReport[];
  /** The last failover that any instance observed. */
  readonly failover: Failover | null;
  /** The sum of `past` over all instances. */
  readonly past: readonly (readonly number[])[];
  /** Null until Redis has answered. */
  readonly storage: StorageReport | null;
  /** See `secondsUntilFull`, at the average rate of `past`. */
  readonly fullInSeconds: number | null;
  /** Only if FORGET_AFTER keeps Redis from ever being full at that rate: the size at which the index stops growing. */
  readonly steadyIndexBytes?: number;
};

/** Exchanges messages between instances. */
export type StatusChannel = {
  /** Sends a message. It is lost while Redis is unreachable. */
  publish(text: string): void;
  /** Calls `onText` with each message, including our own, until the returned function is called. */
  listen(onText: (text: string) => void): () => void;
};

/** Enough for the largest number of sources. */
const MAX_TEXT_LENGTH = 50_000;

/** Parses a message; null if it is invalid or of another kind. */
export const readReport = (text: string): InstanceReport | null => parsed(instanceReport, text);
export const readFindings = (text: string): z.infer<typeof findingsReport> | null => parsed(findingsReport, text);
export const readBusy = (text: string): z.infer<typeof busyReport> | null => parsed(busyReport, text);
export const readRollCall = (text: string): RollCall | null => parsed(rollCall, text);

/** Who has sent a report. Each instance reads all of them, so this skips the figures, which come last. */
export function readPresence(text: string): z.infer<typeof presence> | null {
  const end = text.indexOf(',"waiting":');
  return parsed(presence, end === -1 ? text : `${text.slice(0, end)}}`);
}

function parsed<T>(schema: z.ZodType<T>, text: string): T | null {
  if (text.length > MAX_TEXT_LENGTH) return null;
  try {
    return schema.safeParse(JSON.parse(text)).data ?? null;
  } catch {
    return null;
  }
}
