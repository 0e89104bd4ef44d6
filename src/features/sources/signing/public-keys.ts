// Signatures that only the sender can create: Ed25519, ECDSA and RSA.
import { createPublicKey, type KeyObject, verify } from 'node:crypto';
import { FileError } from '../../../lib/json-file/json-file.ts';
import { secretLinesIn } from '../../../lib/json-file/secret-file.ts';

export function isSignedBy(key: KeyObject, algorithm: string, text: Buffer, signature: Buffer): boolean {
  const isEdwards = key.asymmetricKeyType?.startsWith('ed') === true;
  // Some senders omit the DER structure around the two numbers of an ECDSA signature.
  const dsaEncoding = key.asymmetricKeyType === 'ec' && signature.length === 64 ? 'ieee-p1363' : 'der';
  return verify(isEdwards ? null : algorithm, text, { key, dsaEncoding }, signature);
}

const ED25519_PREFIX = Buffer.from('302a300506032b6570032100', 'hex');

/** Reads public keys or certificates: PEM, or one per line in base64 or, for Ed25519, in hex. Throws `FileError`. */
export function publicKeysIn(text: string): KeyObject[] {
  const blocks = text.match(/-----BEGIN [^-]+-----[^-]+-----END [^-]+-----/g) ?? secretLinesIn(text).secrets;
  try {
    if (blocks.length > 0) return blocks.map((block) => publicKeyIn(block.trim()));
  } catch {
    // The message of OpenSSL would not help.
  }
  throw new FileError('it must contain public keys or certificates: PEM, or one per line in base64 or hex');
}

function publicKeyIn(text: string): KeyObject {
  if (text.startsWith('-')) return createPublicKey(text);
  const bytes = Buffer.from(text, /^[\da-f]{64}$/i.test(text) ? 'hex' : 'base64');
  const key = bytes.length === 32 ? Buffer.concat([ED25519_PREFIX, bytes]) : bytes;
  return createPublicKey({ key, format: 'der', type: 'spki' });
}
