// A plan is plain data: a deployment, and what happens to it.
import type { Limits } from '../../../src/archiver/context.ts';

/** In [0, 1). It chooses among the items, segments or backups that exist when the event happens. */
type Pick = { readonly pick: number };

/** The most that a plan gives the index. */
export const MAX_BUCKETS = 8;

export const COMMANDS = ['sweep', 'repair', 'rebuild', 'verify'] as const;
export type Command = (typeof COMMANDS)[number];

/** The recoveries of docs/backup.md, and the losses after which the archiver recovers by itself. */
export type Loss =
  | 'rebuild'
  | 'restore Redis'
  | 'restore archive'
  | 'restore both'
  | 'power cut'
  | 'empty Redis'
  /** The connections stay, as they do behind a proxy. */
  | 'flushed Redis'
  | 'older Redis'
  | 'power cut of Redis';

/** The next write to this folder succeeds, but stores half of the file, or a wrong byte. */
export type TornWrite = {
  readonly do: 'tear a write';
  readonly folder: 'items' | 'journal';
  readonly isCut: boolean;
  /** Whether its process ends before it can read the file back. */
  readonly crashes: boolean;
};

export type Job = 'journal' | 'seal' | 'trim' | 'sweep';

/** See visit.ts. At the call that `stop` names like a fault, it pauses, or crashes if `ms` is 0. */
type Visit = {
  readonly do: 'visit';
  readonly jobs: readonly Job[];
  readonly stop?: { readonly on: string; readonly skip: number; readonly ms: number };
};

/** "At hand" is the segment that the task of a fault has last read or written. Without one, `pick` chooses among all. */
export type Action =
  | Visit
  | ({ readonly do: 'erase at hand' } & Pick)
  | ({ readonly do: 'lose at hand'; readonly isSpoiled: boolean; readonly ms: number } & Pick)
  | { readonly do: 'save'; readonly name: number; readonly count: number; readonly isLarge?: boolean }
  | ({ readonly do: 'send again' | 'erase' } & Pick)
  | {
      readonly do: 'erase newest' | 'erase oldest' | 'read' | 'back up' | 'snapshot' | 'try a rebuild' | 'retry parked';
    }
  | { readonly do: 'consume'; readonly count: number; readonly disposition: 'done' | 'park' | 'retry' | 'none' }
  | { readonly do: 'short of memory' | 'failover' | 'failover of an erasure' | 'unmount'; readonly ms: number }
  | TornWrite
  | { readonly do: 'configure'; readonly source: string }
  | { readonly do: 'resize'; readonly buckets: number }
  | { readonly do: 'command'; readonly command: Command }
  | ({ readonly do: 'lose a segment' | 'spoil a segment' | 'lock a partition' | Loss; readonly ms: number } & Pick);

export const FAULTS = [
  'pause',
  'slow',
  'crash',
  'crash after',
  'error',
  'lost reply',
  'late',
  'failover',
  'nothing',
] as const;

/** It waits for the next call whose kind begins with `on`. */
export type Fault<A = Action> = {
  readonly on: string;
  readonly do: (typeof FAULTS)[number];
  readonly ms: number;
  /** Only a call of a process with this role, such as `A` or `sweep`. */
  readonly of?: string;
  /** So many of these calls pass first. */
  readonly skip?: number;
  /** It stays, and meets a share of the kinds or sites of calls, which the salt chooses anew every few seconds. See `Task`. */
  readonly ambush?: { readonly by: 'kind' | 'site'; readonly share: number; readonly salt: number };
  /** What happens while it lasts. */
  readonly meanwhile?: readonly (A & { readonly afterMs: number })[];
};

export type PlanEvent = (Action | Fault) & { readonly atMs: number };

export type Plan = {
  readonly seed: number;
  /** See scenes.ts. In a scene, only visits and commands work, and the archivers begin after it. */
  readonly scene?: string;
  readonly durationMs: number;
  readonly partitions: number;
  readonly archivers: number;
  readonly isFolder: boolean;
  readonly hasSubscription: boolean;
  /** For so long, the instance does not note that it can read the archive. */
  readonly blindMs?: number;
  /** Whether it has an order key and `outdated`. */
  readonly hasVersions?: boolean;
  /** Whether most items have `versionOf`, see objects.ts. */
  readonly hasObjects?: boolean;
  /** The segment threads of each archiver. Their role is `T`. */
  readonly threads?: number;
  /** The usual time of a call. */
  readonly redisMs: number;
  readonly filesMs: number;
  /** After a cold start, the processes begin within this time. */
  readonly startMs: number;
  /** CONTENT_RETENTION and FORGET_AFTER; 0 if unset. */
  readonly retentionMs: number;
  readonly forgetMs: number;
  readonly limits: Partial<Limits>;
  readonly events: readonly PlanEvent[];
};

export function simplerPlans(plan: Plan): Plan[] {
  const withoutOne = plan.events.flatMap((event, i) =>
    'on' in event
      ? (event.meanwhile ?? []).map((_, n, all) => plan.events.with(i, { ...event, meanwhile: all.toSpliced(n, 1) }))
      : [],
  );
  const changes: Partial<Plan>[] = [
    { retentionMs: 0, forgetMs: 0 },
    { archivers: Math.max(1, plan.archivers - 1) },
    { partitions: 1 },
    { hasSubscription: false },
    { hasVersions: false },
    { threads: 0 },
    ...withoutOne.map((events) => ({ events })),
  ];
  return changes.map((change) => ({ ...plan, ...change }));
}
