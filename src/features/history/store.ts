// What the history consists of, and what a store must do with it. Times are in ms since 1970.
import type { ItemPosition } from '../../model/log-id.ts';
import { type AttemptCounter, sumOfAttempts } from './attempt-counter.ts';

/** Nothing is kept longer. */
export const MAX_AGE_MS = 30 * 86_400_000;

/** `postponed`: it failed, and does not count. */
export const ATTEMPT_RESULTS = ['delivered', 'failed', 'parked', 'postponed'] as const;
export const ACTIONS = ['resend', 'park', 'drop'] as const;
export type Action = (typeof ACTIONS)[number];

export type AttemptNote = {
  readonly kind: 'attempt';
  readonly subscription: string;
  readonly atMs: number;
  /** The same if a worker repeats its report. */
  readonly tag: string;
  readonly attempt: number;
  readonly result: (typeof ATTEMPT_RESULTS)[number];
  readonly error: string | null;
  readonly durationMs: number | null;
  readonly status: number | null;
  readonly answer: string | null;
  /** Names the configuration of a push, see `requestDigestOf`. Releases up to 1.0.0 did not keep it. */
  readonly requestDigest?: string | undefined;
  /** Its subscription has `spaces`, so it is not for the API keys of the item's space. */
  readonly isOfManySpaces?: true | undefined;
};

export type ActionNote = {
  readonly kind: 'action';
  readonly subscription: string;
  readonly atMs: number;
  readonly action: Action;
  readonly by: string | null;
};

/** See `Change` in the client. */
export type Change = {
  readonly in: 'body' | 'query' | 'path';
  readonly path: string;
  readonly offset?: number;
  readonly saved: string | null;
  readonly repeated: string | null;
};

export type RepeatNote = {
  readonly kind: 'repeat';
  readonly atMs: number;
  readonly changes: readonly Change[];
  readonly hasMoreChanges: boolean;
  /** It was an older version of the item's object. */
  readonly isOutdated?: true;
};

export type Note = AttemptNote | ActionNote | RepeatNote;
export type ItemNote = { readonly position: ItemPosition; readonly note: Note };

export type KeptNotes = {
  readonly notes: readonly Note[];
  /** Whether some may have been removed or never written. That of a successful attempt can be missing anyway. */
  readonly mayLackSome: boolean;
};

/** A rejected webhook. It has no body, no query and no credentials. */
export type Rejection = {
  readonly atMs: number;
  readonly reason: string;
  readonly detail: string;
  readonly status: number;
  readonly count: number;
  readonly requestId: string;
  readonly method: string;
  readonly address: string;
  readonly userAgent: string | null;
  readonly contentType: string | null;
  readonly bodyBytes: number | null;
  readonly headerNames: readonly string[];
  /** When the same instance had last accepted a webhook of this source. No route shows it. */
  readonly acceptedBeforeMs?: number;
};

export const RANGES = {
  hour: { stepMs: 60_000, steps: 60 },
  day: { stepMs: 900_000, steps: 96 },
  week: { stepMs: 7_200_000, steps: 84 },
} as const;
export type Range = keyof typeof RANGES;

/** What is counted, in the order of `Counts`. */
export const COUNTED = {
  subscription: ['delivered', 'failed'],
  source: ['saved', 'duplicate', 'rejected'],
  /** It has only durations. */
  posts: [],
} as const;
/** Further counts of a source, which are in no plot. Rejected webhooks that were saved after their response: */
export const SAVED_LATE = 3;
/** Events that came again with another content. */
export const DIFFERING = 4;
/** Missing ones at the end are 0. */
export type Counts = readonly number[];

export const sumOf = (a: Counts, b: Counts): Counts =>
  Array.from({ length: Math.max(a.length, b.length) }, (_, i) => (a[i] ?? 0) + (b[i] ?? 0));

/** `name` includes the space, so that nothing is shown to another one if the file changes. */
export type Series = { readonly kind: keyof typeof COUNTED; readonly name: string };

/** `isEvent`: `eventMs`, or else the time of the batch, becomes the `lastEventMs` of the series. */
export type Counter = {
  readonly series: Series;
  readonly counts: Counts;
  readonly isEvent: boolean;
  readonly eventMs?: number | undefined;
  readonly attempts?: AttemptCounter;
};

const eventMsOf = ({ isEvent, eventMs = Infinity }: Counter): number => (isEvent ? eventMs : -Infinity);

/** `later` was counted after `earlier`, but can be of a webhook that arrived before. */
export const sumOfCounters = (earlier: Counter, later: Counter): Counter => ({
  ...(eventMsOf(later) >= eventMsOf(earlier) ? later : earlier),
  counts: sumOf(earlier.counts, later.counts),
  ...((earlier.attempts ?? later.attempts) && {
    attempts: sumOfAttempts([earlier, later].flatMap(({ attempts }) => attempts ?? [])),
  }),
});

export type CounterBatch = {
  readonly atMs: number;
  readonly counts: readonly Counter[];
  readonly rejections: readonly { readonly source: string; readonly rejection: Rejection }[];
};

/** The rejections with this reason, in lists that have those of many clients. */
export type SharedRejections = { readonly lists: readonly string[]; readonly reason: string };

export type SeriesReading = {
  /** Of each step up to the current one, oldest first. */
  readonly points: readonly { readonly atMs: number; readonly counts: Counts; readonly attempts?: AttemptCounter }[];
  readonly lastEventMs: number | null;
};

/** Writes of notes never throw, and may be dropped. All else throws `ServiceFailure`. */
export interface HistoryStore {
  /** Notes of erased and expired items are dropped. */
  addNotes(notes: readonly ItemNote[]): Promise<void>;
  /** A note of this item was dropped before it came here. */
  markLost(position: ItemPosition): void;
  /** After a failure, pass the same object again before any other. It is added only once. */
  addCounters(batch: CounterBatch): Promise<void>;
  notesOf(position: ItemPosition): Promise<KeptNotes>;
  /** Replaces the errors in the notes of an item with this text, and removes their responses and differences. */
  redact(position: ItemPosition, text: string): Promise<void>;
  /** The items of a partition that can have notes, in any order. */
  withNotes(partition: number): Promise<ItemPosition[]>;
  /** For each of a few items of this partition. */
  notesIn(partition: number, positions: readonly ItemPosition[]): Promise<Note[][]>;
  /** For each item, its last attempt in this subscription that did not succeed. */
  lastFailures(subscription: string, positions: readonly ItemPosition[]): Promise<(AttemptNote | null)[]>;
  /** For each item, whether it was sent again with another content. */
  haveDifferingRepeat(positions: readonly ItemPosition[]): Promise<boolean[]>;
  /** All such items of a partition, in any order. */
  withDifferingRepeat(partition: number): Promise<ItemPosition[]>;
  read(series: Series, range: Range, nowMs: number): Promise<SeriesReading>;
  /** The `lastEventMs` of each series, of which there can be thousands. */
  lastEvents(series: readonly Series[]): Promise<(number | null)[]>;
  /** Newest first. */
  rejectionsOf(source: string): Promise<Rejection[]>;
  /** Erases the counts and rejections of these sources, and those in `shared`. The replicas confirm it. */
  eraseSeries(sources: readonly string[], shared: SharedRejections): Promise<void>;
}

/** At most `length` characters. A cut text ends with `…`. */
export const cut = (text: string, length: number): string =>
  (text.length > length ? `${text.slice(0, length - 1)}…` : text).toWellFormed();
