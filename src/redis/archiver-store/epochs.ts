// Rounds never repeat: each catch-up begins an epoch. So no snapshot and no late file of a former history looks newer.

/** The same as in common.lua. */
const EPOCH_ROUNDS = 1_000_000_000;

export const epochOf = (round: number): number => Math.floor(round / EPOCH_ROUNDS);

/** The first round of the epoch that follows these rounds. */
export const nextEpoch = (...rounds: readonly number[]): number => (epochOf(Math.max(...rounds)) + 1) * EPOCH_ROUNDS;
