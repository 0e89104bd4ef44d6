// Versions of objects that were saved in random order, and what three consumers that copy them saw.

/** The subscriptions. The consumer of the first obeys the mark, the others write all that comes. */
export const MARKING = 'marking';
export const SKIPPING = 'skipping';
/** It skips, too, and delivers only the last of a burst. */
export const BURSTING = 'bursting';
export const BURST_DELAY_SECONDS = 1;

/** The content of an item. No two items have the same. */
export type Version = { readonly object: string; readonly version: number };

/** Times are those of `nowMs`. */
export type Copied = {
  /** With the times when the pull was sent, and when its response came. */
  readonly deliveries: (Version & { readonly freshness: string; readonly askedAtMs: number; readonly atMs: number })[];
  /** Each `done`: when it was sent, and when it was settled. That is Infinity if it was not, or the response was lost. */
  readonly confirmations: (Version & { readonly toldAtMs: number; doneAtMs: number })[];
  /** Deliveries that came before the end of their delay, or whose lease began in a confirmed pause. */
  readonly early?: Version[];
  /** Only in BURSTING: items that the service showed as skipped, and when that response came. */
  readonly skips?: (Version & { readonly atMs: number })[];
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
  copies: new Map(
    [MARKING, SKIPPING, BURSTING].map((name) => [
      name,
      { deliveries: [], confirmations: [], early: [], skips: [], written: new Map() },
    ]),
  ),
});
