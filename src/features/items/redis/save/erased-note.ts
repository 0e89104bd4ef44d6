// The note that an erased webhook leaves, so that a copy which is saved late does not bring it back. See erase-items.lua.
import { type Keyspace, recordKeyPrefix } from '../../../../redis/data/keys.ts';

/** Longer than rejected webhooks are kept, and than held ones wait while Redis works. */
export const NOTE_TTL_MS = 8 * 24 * 3_600_000;

/**
 * The digest in hexadecimal follows. A note is named like the record of an idempotency key, so that it has the same rights
 * and moves with them. Tokens contain no dot.
 */
export const erasedKeyStart = (keyspace: Keyspace, partition: number): string =>
  `${recordKeyPrefix(keyspace, partition)}erased.`;
