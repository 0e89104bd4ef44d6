// Encrypts the secrets of stored entries, and shared OAuth 2 tokens, with AES-256-GCM.
import { createCipheriv, createDecipheriv, hash, randomBytes } from 'node:crypto';
import type { SetupKeys } from '../auth/setup-key.ts';
import type { Secrets, StoredEntry } from './stored-entry.ts';

const CIPHER = 'aes-256-gcm';
const NONCE_BYTES = 12;
const TAG_BYTES = 16;

type Subject = Pick<StoredEntry, 'kind' | 'name' | 'entry'>;

/** Authenticated with the secrets, so that the password of Redis is not enough to redirect a push. */
const contextOf = ({ kind, name, entry }: Subject): Buffer => Buffer.from(JSON.stringify([kind, name, entry]));

/** It is no secret: each record has it in the clear. */
export const idOf = (key: Buffer): string => hash('sha256', `id ${key.toString('hex')}`).slice(0, 8);

export const isEncryptedWith = (key: Buffer, sealed: string): boolean => sealed.startsWith(`${idOf(key)}.`);

/** The entries that do not work with only the keys of these ids. Sources without a secret and pulls need no key. */
export const lockedWith = (keyIds: readonly string[], records: readonly StoredEntry[]): StoredEntry[] =>
  records.filter(
    ({ kind, entry, sealed, secrets }) =>
      (kind === 'sources' ? secrets.count > 0 : entry['push'] !== undefined) &&
      sealed !== '' &&
      !keyIds.some((id) => sealed.startsWith(`${id}.`)),
  );

/** The id of the key, a dot, and the encrypted secrets. */
export const encryptSecrets = (key: Buffer, subject: Subject, secrets: Secrets): string =>
  `${idOf(key)}.${encrypt(key, secrets, contextOf(subject))}`;

/** Null if no key fits, or if the record was changed without one. */
export function decryptSecrets(keys: SetupKeys, record: Subject & Pick<StoredEntry, 'sealed'>): Secrets | null {
  const key = keys.find((one) => isEncryptedWith(one, record.sealed));
  if (key === undefined) return null;
  return decrypt(key, record.sealed.slice(record.sealed.indexOf('.') + 1), contextOf(record)) as Secrets | null;
}

/** In base64url: nonce, tag and cipher text. */
export function encrypt(key: Buffer, value: object, context: Buffer = Buffer.alloc(0)): string {
  const nonce = randomBytes(NONCE_BYTES);
  const cipher = createCipheriv(CIPHER, key, nonce).setAAD(context);
  const text = Buffer.concat([cipher.update(JSON.stringify(value)), cipher.final()]);
  return Buffer.concat([nonce, cipher.getAuthTag(), text]).toString('base64url');
}

/** Null unless `encrypt` has made it with this key and context. */
export function decrypt(key: Buffer, encrypted: string, context: Buffer = Buffer.alloc(0)): unknown {
  const bytes = Buffer.from(encrypted, 'base64url');
  try {
    const decipher = createDecipheriv(CIPHER, key, bytes.subarray(0, NONCE_BYTES), { authTagLength: TAG_BYTES });
    decipher.setAAD(context).setAuthTag(bytes.subarray(NONCE_BYTES, NONCE_BYTES + TAG_BYTES));
    const text = Buffer.concat([decipher.update(bytes.subarray(NONCE_BYTES + TAG_BYTES)), decipher.final()]);
    return JSON.parse(text.toString());
  } catch {
    return null;
  }
}
