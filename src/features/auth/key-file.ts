// API keys and their file. They are not in Redis, because authentication must not depend on a failover.
import { hash, randomBytes, randomInt } from 'node:crypto';
import { z } from 'zod';
import { durationMs } from '../../lib/json-file/duration.ts';
import { FileError, parseFile, type ReadFile, readTextFile } from '../../lib/json-file/json-file.ts';

/**
 * `write`: save items. `read`: the items of all clients, and counts. `delete`: erase items. `deliver`: take and acknowledge the
 * items of subscriptions. `manage`: drop or repeat items of subscriptions, and move their positions.
 */
export const SCOPES = ['items:write', 'items:read', 'items:delete', 'items:deliver', 'subscriptions:manage'] as const;
/** Creates and changes sources and subscriptions of all spaces. A push can send any item elsewhere. */
export const SETUP_SCOPE = 'setup' as const;
/** Lets an admin use `items:delete` in other spaces. Without a scope of its own, the update to 2.0 would give keys that right. */
export const ERASE_ANYWHERE_SCOPE = 'spaces:delete' as const;
/** Together, they allow everything. */
export const ALL_SCOPES = [...SCOPES, SETUP_SCOPE, ERASE_ANYWHERE_SCOPE] as const;
/** Reads only what the key's client has saved. It adds nothing to `items:read`. */
export const OWN_SCOPE = 'items:read-own' as const;
export const KNOWN_SCOPES = [OWN_SCOPE, ...ALL_SCOPES] as const;
export type Scope = (typeof KNOWN_SCOPES)[number];

// Secret scanners recognise the prefix. The id names the key in lists and logs.
const KEY = /^items_([a-z0-9]{12})_[A-Za-z0-9_-]{43}$/;
const ID_ALPHABET = 'abcdefghijklmnopqrstuvwxyz0123456789';
const ID_LENGTH = 12;
const SECRET_BYTES = 32;

/** The id in a key, or null if the text is not a key. */
export const keyIdOf = (key: string): string | null => KEY.exec(key)?.[1] ?? null;

/** The id of a key anywhere in a text, even if that key is incomplete. */
export const keyIdIn = (text: string): string | null => /items_([a-z0-9]{12})_/.exec(text)?.[1] ?? null;

/** The stored hash. A plain SHA-256 is enough for 256 random bits; slow hashes protect passwords. */
export const hashOfKey = (key: string): Buffer =>
  // Faster than the output encoding `buffer`, which allocates new memory for each hash.
  Buffer.from(hash('sha256', key), 'hex');

/** Two keys allow a client to switch without an interruption. */
const MAX_LIVE_KEYS = 2;
const MAX_KEYS = 10_000;
/** The client of all requests while authentication is off. A key with this client name takes over its items. */
export const ANONYMOUS = 'anonymous';

export const clientName = z
  .string()
  .regex(/^[a-z0-9][a-z0-9._-]{0,63}$/, 'must be 1 to 64 of a-z, 0-9, . _ -, and begin with a letter or digit');

const time = z.iso.datetime({ error: 'must be a time in UTC, like 2027-01-31T00:00:00Z' });

const keyRecord = z.strictObject({
  id: z.string().regex(/^[a-z0-9]{12}$/, 'must be 12 of a-z, 0-9'),
  client: clientName,
  /** Separates clients that must not know of each other. */
  space: clientName.optional(),
  /** SHA-256 of the key, in hex. */
  sha256: z.string().regex(/^[0-9a-f]{64}$/, 'must be 64 hexadecimal digits'),
  scopes: z.array(z.enum(KNOWN_SCOPES)).min(1).max(KNOWN_SCOPES.length),
  /** The only subscriptions that the key may use. Missing means all. */
  subscriptions: z.array(clientName).min(1).max(100).optional(),
  /** It is a problem if no item of the client comes for this long. */
  expectEvery: z
    .string()
    .refine((text) => durationMs(text) !== null, 'must be a duration like 26h')
    .optional(),
  createdAt: time,
  /** When the key expires; null means never. */
  expiresAt: time.nullable(),
});
export const keyFile = z.strictObject({ version: z.literal(1), keys: z.array(keyRecord).max(MAX_KEYS) });

export type KeyRecord = z.output<typeof keyRecord>;
export type KeyFile = z.output<typeof keyFile>;

export const EMPTY_KEY_FILE: KeyFile = { version: 1, keys: [] };

/** Reads the keys of a file. Throws `FileError`. */
export const readKeyFile = (path: string, readFile: ReadFile = readTextFile): KeyFile =>
  parseKeyFile(readFile(path), Date.now());

/** Parses the text of a key file. `nowMs` is the time of day. Throws `FileError`. */
export function parseKeyFile(text: string, nowMs: number): KeyFile {
  const file = parseFile(keyFile, text);
  const mistakes: string[] = [];
  const pathOf = (keys: readonly KeyRecord[]): string => `keys.${file.keys.indexOf(keys.at(-1) as KeyRecord)}`;
  for (const [id, same] of Map.groupBy(file.keys, (key) => key.id)) {
    if (same.length > 1) mistakes.push(`${pathOf(same)}: the id ${id} occurs twice; remove one of the two keys`);
  }
  for (const key of file.keys) {
    if (key.scopes.includes(SETUP_SCOPE) && (key.space ?? key.subscriptions) !== undefined)
      mistakes.push(`${pathOf([key])}: the scope setup is only for keys without a space and for all subscriptions`);
  }
  for (const [client, live] of Map.groupBy(file.keys.filter(isLiveAt(nowMs)), fullNameOf)) {
    if (live.length <= MAX_LIVE_KEYS) continue;
    mistakes.push(
      `${pathOf(live)}: ${client} would have ${live.length} valid keys, and can have ${MAX_LIVE_KEYS}: revoke one`,
    );
  }
  if (mistakes.length > 0) throw new FileError(mistakes.join('\n'));
  return file;
}

/** The client with its space, as in `model/space.ts`. */
export const fullNameOf = ({ client, space }: Pick<KeyRecord, 'client' | 'space'>): string =>
  space === undefined ? client : `${space}/${client}`;

/** Returns a test for keys that are still valid at this time of day. */
export const isLiveAt =
  (nowMs: number) =>
  ({ expiresAt }: Pick<KeyRecord, 'expiresAt'>): boolean =>
    expiresAt === null || Date.parse(expiresAt) > nowMs;

type NewKey = {
  readonly client: string;
  readonly space?: string | undefined;
  readonly scopes: readonly string[];
  readonly subscriptions?: readonly string[] | undefined;
  readonly expectEvery?: string | undefined;
  /** Null means never. */
  readonly expiresAt: Date | null;
};

/** Adds a key with 256 random bits for a client. Only the result contains the key itself. Throws `FileError`. */
export function createKey(
  { keys }: KeyFile,
  wanted: NewKey,
  now: Date,
): { readonly file: KeyFile; readonly key: string; readonly record: KeyRecord } {
  const id = Array.from({ length: ID_LENGTH }, () => ID_ALPHABET[randomInt(ID_ALPHABET.length)]).join('');
  const key = `items_${id}_${randomBytes(SECRET_BYTES).toString('base64url')}`;
  // Rotating a key must not end the monitoring of its client.
  const { expectEvery = keys.findLast((one) => fullNameOf(one) === fullNameOf(wanted))?.expectEvery } = wanted;
  const created = { id, ...wanted, expectEvery, sha256: hashOfKey(key).toString('hex'), createdAt: now };
  // JSON omits undefined fields.
  const file = parseKeyFile(JSON.stringify({ version: 1, keys: [...keys, created] }), now.getTime());
  return { file, key, record: file.keys.at(-1) as KeyRecord };
}

/** Revokes a key. Throws `FileError` if no key has this id. */
export function revokeKey({ keys }: KeyFile, id: string): KeyFile {
  const left = keys.filter((key) => key.id !== id);
  if (left.length === keys.length) throw new FileError(`there is no key with the id ${id}`);
  return { version: 1, keys: left };
}
