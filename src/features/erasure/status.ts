// Decides for each location whether it still has what was erased up to a time. No I/O.
import { MAX_REJECTED_AGE_MS, type RejectedRemains } from '../rejected/rejected-store.ts';

/** After a failover, a node reads the time from another master than the one that has erased. */
export const CLOCK_MARGIN_MS = 2_000;
const HOUR_MS = 3_600_000;
/** The promise. */
const ARCHIVE_MS = 2 * HOUR_MS;
const NODES_MS = 24 * HOUR_MS;

/** Programs rely on them: add kinds, and never rename one. */
export const LOCATION_KINDS = [
  'index',
  'archive',
  'redis-node',
  'managed-redis',
  'standby',
  'held-webhooks',
  'rejected-webhooks',
  'notes',
  'backups',
  'copies',
  'former-nodes',
  'logs',
  'memory',
  'consumers',
  'unsearchable',
] as const;
/** `retained`: kept on purpose for a while, and without any content. */
export const LOCATION_STATES = ['done', 'pending', 'retained', 'out-of-reach'] as const;

export type ErasureLocation = {
  readonly kind: (typeof LOCATION_KINDS)[number];
  readonly name: string | null;
  readonly state: (typeof LOCATION_STATES)[number];
  readonly detail: string;
  readonly dueAt: string | null;
  readonly sources?: RejectedRemains['sources'];
  /** When a rejected webhook last became an event, if that was after the erasure. */
  readonly acceptedAt?: string;
};

export type ErasureStatus = {
  readonly at: string;
  readonly checkedAt: string;
  readonly space: string | null;
  readonly isComplete: boolean;
  readonly locations: readonly ErasureLocation[];
};

/** It has nothing that was erased before `cleanMs`, which is 0 without a report. `name` is null if it is unknown. */
export type Reported = { readonly name: string | null; readonly cleanMs: number };

/** What Redis knows. */
export type StoreFacts = {
  /** By the master whose clock is furthest ahead. */
  readonly nowMs: number;
  /** Of the partition that lags most. Null without an archive. */
  readonly sweptMs: number | null;
  /** Null for a managed Redis. */
  readonly nodes: readonly Reported[] | null;
  /** How long the digest of an erased webhook is kept. */
  readonly noteMs: number;
};

export type ErasureFacts = StoreFacts & {
  readonly standbys: readonly Reported[];
  /** Webhooks from before the time. Null without a holding location. */
  readonly held: 'none' | 'some' | 'unknown' | null;
  readonly rejected: RejectedRemains;
};

/** Without `atMs`, it is about now. `space` is empty for clients without one, and null for all spaces together. */
export type ErasureQuery = { readonly atMs?: number | undefined; readonly space: string | null };

/** Throws `ServiceFailure`. */
export type ReadErasureStatus = (query: ErasureQuery) => Promise<ErasureStatus>;

type View = ErasureFacts & { readonly atMs: number };

const timeOf = (ms: number): string => new Date(ms).toISOString();

const located = (
  kind: ErasureLocation['kind'],
  state: ErasureLocation['state'],
  detail: string,
  { name = null, dueMs }: { readonly name?: string | null; readonly dueMs?: number } = {},
): ErasureLocation => ({ kind, name, state, detail, dueAt: dueMs === undefined ? null : timeOf(dueMs) });

const OUT_OF_REACH = (
  [
    [
      'backups',
      'Those from before, also of updates, still have the events. Let them expire, and erase again after a restore.',
    ],
    ['copies', 'Copies of the archive, old versions in a bucket, and deleted blocks of disks can have the bytes.'],
    ['former-nodes', 'Delete the disks of removed Redis nodes, and of sites that have stepped down.'],
    [
      'logs',
      'Logs have no contents, but digests and ids of events, and IP addresses of their senders. Those of proxies can have the URL of a webhook, with its path and query.',
    ],
    ['memory', 'Redis can keep erased bytes in its memory until it restarts. No request returns them.'],
    ['consumers', 'Handlers and other consumers keep what they have received, and are not notified of an erasure.'],
    [
      'unsearchable',
      'No search finds text that is in base64, compressed, encrypted or cut off. Neither searched nor erased are your configuration with its earlier versions, notices, and the lists of rejected requests, which have no bodies.',
    ],
  ] as const
).map(([kind, detail]) => located(kind, 'out-of-reach', detail));

export function erasureStatusOf(facts: ErasureFacts, atMs: number, space: string | null): ErasureStatus {
  // A space must not learn the names of nodes and sites, nor how many there are.
  const shown = (all: readonly Reported[]): readonly Reported[] =>
    !space || all.length === 0 ? all : [{ name: null, cleanMs: Math.min(...all.map(({ cleanMs }) => cleanMs)) }];
  // A report from the future was dated by a wrong clock, and would cover erasures that came after it.
  const trusted = (ms: number): number => (ms <= facts.nowMs + CLOCK_MARGIN_MS ? ms : 0);
  const checked = (all: readonly Reported[]) => shown(all.map((one) => ({ ...one, cleanMs: trusted(one.cleanMs) })));
  const view: View = {
    ...facts,
    atMs,
    sweptMs: facts.sweptMs && trusted(facts.sweptMs),
    nodes: facts.nodes && checked(facts.nodes),
    standbys: checked(facts.standbys),
  };
  const locations = [
    located('index', 'done', 'No request returns an erased event. Its delivery history is erased with it.'),
    ...archiveIn(view),
    ...nodesIn(view),
    ...view.standbys.map((standby) => standbyIn(view, standby)),
    ...heldIn(view),
    { ...rejectedIn(view), ...(facts.rejected.acceptedMs > atMs && { acceptedAt: timeOf(facts.rejected.acceptedMs) }) },
    notesIn(view),
    ...OUT_OF_REACH,
  ];
  const isComplete = locations.every(({ state }) => state !== 'pending');
  return { at: timeOf(atMs), checkedAt: timeOf(facts.nowMs), space: space || null, isComplete, locations };
}

const isRewritten = ({ cleanMs }: Reported, ms: number): boolean => cleanMs >= ms + CLOCK_MARGIN_MS;
/** A managed Redis is out of reach, so nothing waits for it. */
const areRewritten = ({ nodes }: View, ms: number): boolean => (nodes ?? []).every((node) => isRewritten(node, ms));

function archiveIn({ sweptMs, atMs, nowMs }: View): ErasureLocation[] {
  if (sweptMs === null) return [];
  if (sweptMs > atMs) return [located('archive', 'done', 'Its files no longer have the erased events.')];
  const dueMs = atMs + ARCHIVE_MS;
  const detail =
    nowMs <= dueMs
      ? 'The archiver removes the events from its files in its next sweep.'
      : 'Overdue: the archiver is not running, or cannot read a file. Its log says why.';
  return [located('archive', 'pending', detail, { dueMs })];
}

function nodesIn({ nodes, atMs, nowMs }: View): ErasureLocation[] {
  if (nodes === null) {
    const detail = "The files and snapshots of a managed Redis are its provider's. See docs/erasure.md.";
    return [located('managed-redis', 'out-of-reach', detail)];
  }
  const dueMs = atMs + NODES_MS;
  const detail =
    nowMs <= dueMs
      ? 'The bytes are on disk until the next daily rewrite of the files.'
      : 'Overdue: a node is down, has REDIS_REWRITE=off, or lacks disk space. Its log says why. After a restore, or when a partition moves, wait for the next rewrite.';
  return nodes.map((node) =>
    isRewritten(node, atMs)
      ? located('redis-node', 'done', 'The files were rewritten after the erasure.', node)
      : located('redis-node', 'pending', detail, { ...node, dueMs }),
  );
}

function standbyIn({ atMs, nowMs }: View, { name, cleanMs }: Reported): ErasureLocation {
  if (cleanMs > atMs) return located('standby', 'done', 'Its copy of the archive has followed the sweep.', { name });
  const dueMs = atMs + ARCHIVE_MS;
  const detail =
    nowMs <= dueMs
      ? 'Its copy of the archive follows the next sweep.'
      : 'Overdue: it has not reported a whole copy of the archive after a sweep. See the log of its archiver.';
  return located('standby', 'pending', detail, { name, dueMs });
}

function heldIn({ held }: View): ErasureLocation[] {
  if (held === null) return [];
  if (held === 'none') return [located('held-webhooks', 'done', 'No webhook from before waits on disk.')];
  const detail =
    held === 'some'
      ? 'Webhooks from before wait on disk, where no search finds them. Search again when they are saved.'
      : 'Webhooks from before may wait on disk, where no search finds them. Search again when this is done.';
  return [located('held-webhooks', 'pending', detail)];
}

function rejectedIn(view: View): ErasureLocation {
  const { atMs, nowMs, rejected } = view;
  const { sources } = rejected;
  if (sources.length > 0) {
    const counts = sources.map(({ name, count }) => `${count} from "${name}"`).join(', ');
    const detail = `Rejected webhooks are kept for recovery, and no search finds them: ${counts}. Accept them and search again, or discard them.`;
    return {
      ...located('rejected-webhooks', 'pending', detail, { dueMs: atMs + MAX_REJECTED_AGE_MS + NODES_MS }),
      sources,
    };
  }
  // The store forgets after a week when the last one has left. None from before stays longer than a week.
  const goneMs = Math.min(atMs + MAX_REJECTED_AGE_MS, Math.max(rejected.goneMs, nowMs - MAX_REJECTED_AGE_MS));
  // What has left before the erasure is covered by the states of the nodes.
  if (goneMs <= atMs || areRewritten(view, goneMs))
    return { ...located('rejected-webhooks', 'done', 'None from before is kept.'), sources };
  const detail = 'None from before is kept. The bytes of the last ones are on disk until the next daily rewrite.';
  return { ...located('rejected-webhooks', 'pending', detail, { dueMs: goneMs + NODES_MS }), sources };
}

function notesIn(view: View): ErasureLocation {
  const { atMs, noteMs, sweptMs, standbys } = view;
  // A file of the archive has several notes, and stays until the last one has expired.
  const endMs = atMs + noteMs + HOUR_MS;
  const isSwept = (sweptMs ?? Infinity) > endMs && standbys.every(({ cleanMs }) => cleanMs > endMs);
  if (view.nowMs > endMs && isSwept && areRewritten(view, endMs))
    return located('notes', 'done', 'The digests of the erased webhooks have expired.');
  const detail =
    'Digest, source and id of each erased webhook stay for eight days, so that no late copy brings it back. They leave the files within one more day.';
  return located('notes', 'retained', detail, { dueMs: endMs + NODES_MS });
}
