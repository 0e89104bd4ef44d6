// Rejected webhooks that are kept until their secret is corrected, and what a store must do with them.

export const MAX_REJECTED_AGE_MS = 7 * 86_400_000;

/** Why a rejected webhook was not kept. */
export const NOT_KEPT_REASONS = [
  'no-room',
  'too-large',
  'overloaded',
  'no-signature',
  'password',
  'always-new',
] as const;
export type NotKeptReason = (typeof NOT_KEPT_REASONS)[number];

/** `source` includes the space. Times are in ms since 1970. */
export type ToKeep = {
  readonly source: string;
  /** The same id is kept once. */
  readonly id: string;
  readonly atMs: number;
  /** What it takes of the budget. */
  readonly costBytes: number;
  readonly record: Buffer;
};

export type NotKept = {
  readonly reason: NotKeptReason;
  readonly count: number;
  readonly firstMs: number;
  readonly lastMs: number;
};

export type RejectedWrite = {
  readonly webhooks: readonly ToKeep[];
  readonly notKept: readonly (NotKept & { readonly source: string })[];
  /** How many sources share the budget. */
  readonly sources: number;
};

export type RejectedRecord = {
  /** Grows with each webhook of a source. It is about its time in microseconds. */
  readonly position: number;
  /** Null if Redis has lost it. */
  readonly record: Buffer | null;
};

export type RejectedState = {
  readonly count: number;
  /** Positions; null without webhooks. */
  readonly oldest: number | null;
  readonly newest: number | null;
  /** A reason is forgotten seven days after its last webhook. */
  readonly notKept: readonly NotKept[];
};

/** What is left of the webhooks that came up to a time. */
export type RejectedRemains = {
  /** Those that still keep some, also removed sources. */
  readonly sources: readonly { readonly name: string; readonly count: number }[];
  /** When a webhook was last accepted or discarded, or has expired. It can be 0 if that is more than seven days ago. */
  readonly goneMs: number;
  /** The same for accepted ones alone. */
  readonly acceptedMs: number;
};

/** All methods throw `ServiceFailure`. */
export interface RejectedStore {
  /** Counts what does not fit. Returns the bytes that each source of the webhooks has left. */
  add(write: RejectedWrite): Promise<ReadonlyMap<string, number>>;
  /** The next webhooks after this position, oldest first, and the state at that moment. None at the end. */
  read(source: string, after: number): Promise<RejectedState & { readonly webhooks: readonly RejectedRecord[] }>;
  /** Whether it was still there. */
  remove(source: string, position: number): Promise<boolean>;
  /** Also forgets what was not kept. Returns how many there were. */
  removeAll(source: string): Promise<number>;
  /** In one space. With null in all, and then the names include the spaces. */
  remains(space: string | null, untilMs: number): Promise<RejectedRemains>;
}
