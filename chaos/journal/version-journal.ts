// Versions of objects that were saved in random order, and what two consumers that copy them saw.

/** The subscriptions. The consumer of the first obeys the mark, that of the second writes all that comes. */
export const MARKING = 'marking';
export const SKIPPING = 'skipping';

/** The content of an item. No two items have the same. */
export type Version = { readonly object: string; readonly version: number };

/** Times are those of `nowMs`. */
export type Copied = {
  /** With the times when the pull was sent, and when its response came. */
  readonly deliveries: (Version & { readonly freshness: string; readonly askedAtMs: number; readonly atMs: number })[];
  /** Each `done`: when it was sent, and when it was settled. That is Infinity if it was not, or the response was lost. */
  readonly confirmations: (Version & { readonly toldAtMs: number; doneAtMs: number })[];
  /** The version that was written last, by object. */
  readonly written: Map<string, number>;
};

export type VersionJournal = {
  /** The acknowledged versions of each object, which were saved one after the other. */
  readonly saved: Map<string, number[]>;
  /** By subscription. */
  readonly copies: ReadonlyMap<string, Copied>;
};

export const newVersionJournal = (): VersionJournal => ({
  saved: new Map(),
  copies: new Map([MARKING, SKIPPING].map((name) => [name, { deliveries: [], confirmations: [], written: new Map() }])),
});
