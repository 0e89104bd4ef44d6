// Tokens distinguish the retry of a save from another save of the same item.
import { hash, randomUUID } from 'node:crypto';
import type { NewItem } from './content.ts';

const TOKEN_BYTES = 12;
const TOKEN_LENGTH = 16;
/** The item number is added to the last bytes of a token. */
const NUMBER_BYTES = 6;

/** What retries have in common, strongest first. */
export type RequestIds = {
  readonly source: string;
  /** The `Idempotency-Key`. It belongs to the source, so clients cannot use each other's keys. */
  readonly idempotencyKey?: string | undefined;
  /** The client has made the idempotency key at random for this item, so nobody can use it for another one. */
  readonly isKeyRandom?: boolean;
  /** The same for all attempts of the proxy. */
  readonly attemptId?: string | undefined;
};

/**
 * The origin of a token. `random` is unique, `attempt` is shared by the proxy's retries, and the others by all requests
 * with the same idempotency key. Only for a `key` does the store keep a record, to reject its reuse for another item.
 * An `event` is shared by all deliveries of one event, see `eventTokenOf`.
 */
export type TokenKind = 'random' | 'attempt' | 'key' | 'random-key' | 'batch' | 'event';
/** Whether later requests can have the same token. */
export const isRepeatable = (kind: TokenKind): boolean => kind !== 'random' && kind !== 'attempt';

export type RequestToken = { readonly token: string; readonly tokenKind: TokenKind };

/**
 * The request token: 96 bits in base64url, from the idempotency key, else from the proxy's attempt, else random. It is stored
 * with the item. A save that finds its own token is a replay.
 */
export function requestToken(ids: RequestIds): RequestToken {
  const { idempotencyKey, attemptId } = ids;
  if (idempotencyKey !== undefined) {
    // The same token for both kinds, because stored items do not say which kind they have.
    const keyed = derive('key', ids.source, idempotencyKey);
    return ids.isKeyRandom === true ? { token: keyed.token, tokenKind: 'random-key' } : keyed;
  }
  if (attemptId !== undefined) return derive('attempt', ids.source, attemptId);
  return derive('random', ids.source, randomUUID());
}

/**
 * The tokens of a batch or stream, by item number. A retry with the same key gets the same tokens. They share one hash, which
 * is 4 times as fast as one per item.
 */
export function itemTokens(ids: RequestIds): (itemNumber: number) => RequestToken {
  const { idempotencyKey } = ids;
  const { token, tokenKind } =
    idempotencyKey === undefined ? requestToken(ids) : derive('batch', ids.source, idempotencyKey);
  const kind = tokenKind === 'batch' && ids.isKeyRandom === true ? 'random-key' : tokenKind;
  const bytes = Buffer.from(token, 'base64url');
  const at = TOKEN_BYTES - NUMBER_BYTES;
  const first = bytes.readUIntBE(at, NUMBER_BYTES);
  return (itemNumber) => {
    bytes.writeUIntBE((first + itemNumber) % 2 ** (8 * NUMBER_BYTES), at, NUMBER_BYTES);
    return { token: bytes.toString('base64url'), tokenKind: kind };
  };
}

/**
 * Names the record of when a version from a source was first seen, so that its sender's redelivery undoes no newer one. The item
 * keeps the token of its request, so a redelivery is a duplicate and no replay.
 */
export const eventTokenOf = (source: string, { details }: NewItem, eventId: string | undefined): string | undefined =>
  eventId === undefined ? undefined : derive('event', source, JSON.stringify([details.versionOf, eventId])).token;

/** By how many items `token` comes after `other` in one batch or stream; null if they are of different requests. */
export function itemsBetween(other: string, token: string): number | null {
  const [a, b] = [Buffer.from(other, 'base64url'), Buffer.from(token, 'base64url')];
  const at = TOKEN_BYTES - NUMBER_BYTES;
  if (a.length !== TOKEN_BYTES || b.length !== TOKEN_BYTES || a.compare(b, 0, at, 0, at) !== 0) return null;
  return Number(
    BigInt.asIntN(8 * NUMBER_BYTES, BigInt(b.readUIntBE(at, NUMBER_BYTES) - a.readUIntBE(at, NUMBER_BYTES))),
  );
}

/** Headers contain no NUL, so different parts never make the same text. */
function derive(tokenKind: TokenKind, source: string, id: string): RequestToken {
  return { token: hash('sha256', `${tokenKind}\0${source}\0${id}`, 'base64url').slice(0, TOKEN_LENGTH), tokenKind };
}
