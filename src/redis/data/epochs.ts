// Rounds never repeat: each catch-up begins an epoch. So no snapshot and no late file of a former history looks newer.

/** The same as in features/archive/redis/store/common.lua. */
const EPOCH_ROUNDS = 1_000_000_000;

export const epochOf = (round: number): number => Math.floor(round / EPOCH_ROUNDS);

/** The first round of the epoch that follows these rounds. */
export const nextEpoch = (...rounds: readonly number[]): number => (epochOf(Math.max(...rounds)) + 1) * EPOCH_ROUNDS;

type Age = { readonly round: number; readonly currentMs?: number | undefined };

/**
 * Whether Redis lacks something that a part of a journal file has. A restore without a catch-up begins no epoch, so a later
 * snapshot can have a higher round than the files that follow. The time reveals it. steps.lua makes the same comparison.
 */
export const isOlder = (redis: Age, journal: Age): boolean =>
  redis.round < journal.round || (redis.currentMs ?? 0) < (journal.currentMs ?? 0);
