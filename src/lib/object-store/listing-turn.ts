// A bucket charges for each listing. While nothing happens, one process lists for all that share a Redis.

/** It only saves requests: two processes may both list, and each still lists now and then. Neither method rejects. */
export type ListingTurn = {
  /** Whether another process has the turn. False if that is unknown. */
  isTaken(): Promise<boolean>;
  /** After a listing that has worked. The turn ends by itself, so a process that fails or ends loses it. */
  take(intervalMs: number): Promise<void>;
};

/** How often a process lists although another one has the turn, or its site is a standby. */
export const SLOW_LIST_MS = 60_000;
