// What the archiver knows of a partition: the reply of the step `state`, see steps.lua.
import type { Redis } from 'ioredis';
import type { Forgotten } from '../../format/forgotten.ts';
import type { Counts, SavedKey, SavedKeys } from '../../format/journal-file.ts';
import type { Segment } from '../../format/names.ts';
import type { SavedSetup } from '../../format/setup-file.ts';
import type { KeptVersions } from '../../format/version-pages.ts';
import { latest, NO_ID } from '../../../../model/log-id.ts';
import { segmentOf } from '../catalog.ts';

/**
 * `behind`: Redis is older than the archive. `unknown`: Redis has never had this archive, so it is empty, or from a backup
 * before the archive began. `foreign`: it belongs to another archive.
 */
export type Status = 'current' | 'behind' | 'unknown' | 'foreign';

// An item is "sealed" once a segment has it. Redis, the journal files and the metrics use this word, see common.lua.
const MARKS = ['journaled', 'sealed', 'trimmed', 'expired', 'cleared', 'forgettable', 'unfiled', 'unindexed'] as const;
const NUMBERS = [
  'round',
  'catchUps',
  'caughtUpMs',
  'additions',
  'olderUntil',
  'checkpoints',
  'removals',
  'saved',
  'deleted',
  'duplicates',
  'replayed',
  'sealedItems',
  'archived',
  'noted',
  'redacted',
  'redactedSwept',
  'raised',
  'sweptMs',
  'fenceMs',
  // When the lease on the partition was last renewed, see partition-lease.ts.
  'claimedMs',
  'currentMs',
  'unparked',
  'buckets',
  'resizes',
  'resizeTo',
] as const;
/** The fields of the counts; common.lua, resize.lua and features/erasure/redis/forget-items.lua describe them. */
export const STATE_FIELDS = [
  'archive',
  'archiveMigrated',
  'lastList',
  ...MARKS,
  ...NUMBERS,
  'forgotten',
  'forgottenItems',
] as const;

/** Those of readers, and those that only the archiver needs. */
type AllWatermarks = Record<(typeof MARKS)[number], string>;
type Numbers = Record<(typeof NUMBERS)[number], number>;

/** What one step shows of a subscription in a partition. */
export type Glance = {
  /** Only the state, unless `isWhole`. */
  readonly keys: SavedKeys;
  readonly isWhole: boolean;
  /** The number of entries in each key. */
  readonly sizes: Readonly<Record<string, number>>;
};
/** By name. Null if there were too many subscriptions for one step. */
export type Glances = ReadonlyMap<string, Glance | null>;

/** A step reads some subscriptions in all partitions of a master, and of each part at most `wholeEntries`. */
export const partLimitsOf = (entriesPerStep: number, partitions: number) => ({
  wholeEntries: Math.floor(entriesPerStep / 10),
  namesPerStep: Math.ceil(entriesPerStep / 10 / partitions),
});

export type GlanceReply = [
  name: string,
  keys?: [kind: string, type: SavedKey['type'], size: number, values?: string[]][],
];

export type PartitionState = Readonly<AllWatermarks & Numbers> & {
  readonly partition: number;
  readonly status: Status;
  readonly archive: string | null;
  /** See migrations/progress.ts. */
  readonly archiveMigrated: string | null;
  /** The name of the newest list of erased ids. */
  readonly lastList: string | null;
  readonly shard: string;
  /** What the state describes is confirmed only on this connection. After a reconnect, it may lead to another master. */
  readonly connection: { readonly redis: Redis; readonly stream: object };
  /** By the clock of its master. */
  readonly readAtMs: number;
  /** The last id that was given. */
  readonly tail: string;
  /** The entries up to this id have left the log: they are trimmed or expired. */
  readonly left: string;
  readonly forgotten: Forgotten;
  readonly oldestUnsealed: string | null;
  /** The oldest segment whose entries are in the log. */
  readonly untrimmed: Segment | null;
  /** How many erased items may still be in a file. */
  readonly erasures: number;
  /** The uploads that a sweep has not waited for, see uploads.lua. */
  readonly lateUploads: { readonly tickets: readonly string[]; readonly areOver: boolean };
  readonly counts: Counts;
  readonly meta: Readonly<Record<string, string>>;
  /** This and the next three are empty unless the state is for the journal. */
  readonly unlistedErasures: readonly string[];
  readonly unlistedDigests: readonly string[];
  readonly subscriptions: Glances;
  readonly versions: KeptVersions;
  /** Only in partition 0, if the state is for the journal or is not current. */
  readonly setup: SavedSetup | null;
};

export type StateReply = [
  status: Status,
  [
    fields: (string | null)[],
    meta: string[],
    tail: string,
    stored: number,
    oldestUnsealed: string | null,
    untrimmed: string | null,
    erasures: number,
    unlistedErasures: string[],
    subscriptions: GlanceReply[],
    setup: [stamp: string, records?: string[]] | null,
    versions?: [name: string, first: string, last: string][],
    unlistedDigests?: string[],
    readAtMs?: number,
    lateUploads?: [tickets: string[], areOver: number],
  ],
];

export function stateIn(
  [status, description]: StateReply,
  origin: Pick<PartitionState, 'partition' | 'shard' | 'connection'>,
  knownSetup?: SavedSetup,
): PartitionState {
  const [values, meta, tail, stored, oldestUnsealed, untrimmed, erasures, unlistedErasures, subscriptions, setup] =
    description;
  const versions = (description[10] ?? []).toSorted(([a], [b]) => (a < b ? -1 : 1));
  const valueOf = (name: (typeof STATE_FIELDS)[number]): string | null => values[STATE_FIELDS.indexOf(name)] ?? null;
  const marks = Object.fromEntries(MARKS.map((name) => [name, valueOf(name) ?? NO_ID])) as AllWatermarks;
  const numbers = Object.fromEntries(NUMBERS.map((name) => [name, Number(valueOf(name))])) as Numbers;
  const { saved, deleted, duplicates, replayed, archived } = numbers;
  return {
    ...origin,
    ...marks,
    ...numbers,
    status,
    archive: valueOf('archive'),
    archiveMigrated: valueOf('archiveMigrated'),
    lastList: valueOf('lastList'),
    readAtMs: description[12] ?? 0,
    tail,
    left: latest(marks.expired, marks.trimmed),
    // `unfiled` is ahead while the instances finish what they began without an archive.
    forgotten: { last: latest(valueOf('forgotten') ?? NO_ID, marks.unfiled), items: Number(valueOf('forgottenItems')) },
    oldestUnsealed,
    untrimmed: untrimmed === null ? null : segmentOf(origin.partition, untrimmed),
    erasures,
    lateUploads: { tickets: (description[13]?.[0] ?? []).toSorted(), areOver: description[13]?.[1] !== 0 },
    counts: { deleted, duplicates, replayed, expired: Math.max(0, saved - deleted - stored - archived) },
    meta: hashIn(meta),
    // Redis returns them in a random order, and the same state should give the same file.
    unlistedErasures: unlistedErasures.toSorted(),
    unlistedDigests: (description[11] ?? []).toSorted(),
    subscriptions: glancesIn(subscriptions),
    versions: Object.fromEntries(
      versions.map(([name, first, last]) => [name, { first: Number(first), last: Number(last) }]),
    ),
    setup: setup && {
      stamp: setup[0],
      records: setup[1] === undefined ? (knownSetup?.records ?? {}) : hashIn(setup[1]),
    },
  };
}

const hashIn = (values: readonly string[]): Record<string, string> =>
  Object.fromEntries(values.flatMap((name, i) => (i % 2 === 0 ? [[name, values[i + 1] ?? '']] : [])));

export const glancesIn = (replies: readonly GlanceReply[]): Glances =>
  new Map(replies.map((reply) => [reply[0], glanceIn(reply)]));

function glanceIn([, found]: GlanceReply): Glance | null {
  if (found === undefined) return null;
  // Sorted, so that the same state always gives the same text.
  const sorted = found.toSorted(([a], [b]) => (a < b ? -1 : 1));
  const keys = sorted.flatMap(([kind, type, , values]) => (values ? [[kind, { type, values }] as const] : []));
  return {
    keys: Object.fromEntries(keys),
    isWhole: keys.length === sorted.length,
    sizes: Object.fromEntries(sorted.map(([kind, , size]) => [kind, size])),
  };
}
