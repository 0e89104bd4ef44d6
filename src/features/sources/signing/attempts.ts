// The signatures that are calculated for one webhook. Anybody can ask for that work, so none is calculated twice, and their
// sum is limited.
import type { KeyObject } from 'node:crypto';
import type { Signature } from './auth-scheme.ts';
import { isSignedBy } from './public-keys.ts';
import { digestOf, lengthOf, type Pieces } from './signed-text.ts';

/**
 * Other spellings of the URL, and further signatures for a public key, are tried until so many bytes are hashed: this
 * multiple of the body, and a reserve with which a usual webhook gets all attempts.
 */
export const MAX_HASHED_BODIES = 12;
export const HASHED_RESERVE_BYTES = 2_097_152;
/** SHA-512, which Ed25519 uses too, takes about so much longer than SHA-256. */
const SLOW_HASH_COST = 4;

type Known = {
  readonly way: Signature;
  readonly secret: string;
  readonly pieces: Pieces;
  readonly digest: Buffer | null;
};

export class Attempts {
  #leftBytes: number;
  /** DocuSign has a hundred headers for signatures of the same text. */
  readonly #known: Known[] = [];

  constructor(bodyBytes: number) {
    this.#leftBytes = HASHED_RESERVE_BYTES + MAX_HASHED_BODIES * bodyBytes;
  }

  /** Then only the first URL and the first signature of each way are still checked, with each secret. */
  get areUsedUp(): boolean {
    return this.#leftBytes <= 0;
  }

  digestOf(way: Signature, secret: string, pieces: Pieces): Buffer | null {
    const known = this.#known.find(
      (one) =>
        one.way.signs === way.signs &&
        one.way.algorithm === way.algorithm &&
        one.way.secretEncoding === way.secretEncoding &&
        one.secret === secret &&
        one.pieces.every((piece, index) => piece === pieces[index]),
    );
    if (known !== undefined) return known.digest;
    this.#leftBytes -= lengthOf(pieces) * (way.algorithm === 'sha512' ? SLOW_HASH_COST : 1);
    const digest = digestOf(way, secret, pieces);
    this.#known.push({ way, secret, pieces, digest });
    return digest;
  }

  isSignedBy(key: KeyObject, way: Signature, text: Buffer, signature: Buffer): boolean {
    this.#leftBytes -= text.length * SLOW_HASH_COST;
    return isSignedBy(key, way.algorithm, text, signature);
  }
}
