// Identifies clients by API key.
import { hash, timingSafeEqual } from 'node:crypto';
import { fullNameOf, hashOfKey, type KeyFile, keyIdOf, OWN_SCOPE, type Scope } from './key-file.ts';

/** A client and its scopes. `client` becomes the `source` of its items. */
export type Caller = {
  /** With its space, if it has one: `acme/shop`. */
  readonly client: string;
  readonly keyId: string;
  readonly scopes: ReadonlySet<Scope>;
  /** The only subscriptions that it may use; undefined for all. */
  readonly subscriptions?: ReadonlySet<string> | undefined;
};

export const readsOnlyOwn = (scopes: ReadonlySet<Scope>): boolean => scopes.has(OWN_SCOPE) && !scopes.has('items:read');

/** Whether these scopes give access to any subscription. */
export const reachSubscriptions = (scopes: readonly Scope[]): boolean =>
  scopes.some((scope) => ['items:read', 'items:deliver', 'subscriptions:manage'].includes(scope));

/** Whether this client may use a subscription. Null is a client without a key. */
export const mayUse = (caller: Caller | null, subscription: string): boolean =>
  caller?.subscriptions?.has(subscription) !== false;

export type KeyCheck = {
  /** Whether requests need a key. False only while an optional key file is missing. */
  areRequired(): boolean;
  /** True during the start, until the store has reported whether there were keys before. */
  isUndecided?(): boolean;
  /** Whether any client is in a space. Totals then need a key without a space. */
  hasSpaces?(): boolean;
  /** The client with this `Authorization` header, or null, whatever the reason. */
  callerOf(authorization: string | undefined): Caller | null;
  /** Whether the key of this client is still valid, with the same scopes. Null is a client without a key. */
  isStillValid(caller: Caller | null): boolean;
};

type Entry = { readonly caller: Caller; readonly hash: Buffer; readonly expiresAtMs: number };

// The scheme is case-insensitive (RFC 9110, section 11.1).
const BEARER = /^bearer +(\S+)$/i;
// Compared if the id is unknown, so that the response time does not reveal which ids exist.
const NO_HASH = Buffer.alloc(32);

export class Keyring {
  #entries: ReadonlyMap<string, Entry>;

  constructor(file: KeyFile) {
    this.#entries = entriesOf(file);
  }

  /** The names of all clients. */
  get clients(): ReadonlySet<string> {
    return new Set([...this.#entries.values()].map(({ caller }) => caller.client));
  }

  get hasSpaces(): boolean {
    // Names contain no slash.
    return this.#entries.values().some(({ caller }) => caller.client.includes('/'));
  }

  /** The number of keys, including expired ones. */
  get size(): number {
    return this.#entries.size;
  }

  replace(file: KeyFile): void {
    this.#entries = entriesOf(file);
  }

  /** See `KeyCheck`. `nowMs` is the time of day. */
  callerOf(authorization: string | undefined, nowMs: number): Caller | null {
    const key = BEARER.exec(authorization ?? '')?.[1];
    const id = key === undefined ? null : keyIdOf(key);
    if (key === undefined || id === null) return null;
    const entry = this.#entries.get(id);
    const isRight = timingSafeEqual(hashOfKey(key), entry?.hash ?? NO_HASH);
    return isRight && entry !== undefined && nowMs < entry.expiresAtMs ? entry.caller : null;
  }

  isStillValid({ keyId, client, scopes, subscriptions }: Caller, nowMs: number): boolean {
    const entry = this.#entries.get(keyId);
    if (entry === undefined || nowMs >= entry.expiresAtMs) return false;
    // Operators can remove a scope or subscription in the file.
    const { caller } = entry;
    const mayUseAll = caller.subscriptions === undefined || subscriptions?.isSubsetOf(caller.subscriptions) === true;
    return caller.client === client && scopes.isSubsetOf(caller.scopes) && mayUseAll;
  }
}

function entriesOf({ keys }: KeyFile): Map<string, Entry> {
  return new Map(
    keys.map(({ id, client, space, sha256, scopes, subscriptions, expiresAt }) => [
      id,
      {
        caller: {
          client: fullNameOf({ client, space }),
          keyId: id,
          scopes: new Set(scopes),
          ...(subscriptions && { subscriptions: new Set(subscriptions) }),
          // Subscriptions have the items of other clients, and the answers of the operator's handlers.
          ...(scopes.includes(OWN_SCOPE) && !reachSubscriptions(scopes) && { subscriptions: new Set<string>() }),
        },
        hash: Buffer.from(sha256, 'hex'),
        expiresAtMs: expiresAt === null ? Infinity : Date.parse(expiresAt),
      },
    ]),
  );
}

/** The push workers, for which no operator needs to create a key. */
export const PUSH_CALLER: Caller = { client: 'push', keyId: 'push', scopes: new Set(['items:deliver']) };

/** Whether this `Authorization` header has the key of the push workers. Its length is no secret, and spares API keys two hashes. */
export const isPushKey = (authorization: string | undefined, key: string | undefined): boolean =>
  key !== undefined &&
  authorization?.length === `Bearer ${key}`.length &&
  timingSafeEqual(hashOfKey(authorization), hashOfKey(`Bearer ${key}`));

/** Marks requests of the push workers to endpoints. */
export const PUSH_HEADER = 'item-integration-push';

/** The value of `PUSH_HEADER`, by which a service recognises its own items. Null without a key. */
export const pushMarkOf = (key: string | undefined): string | null =>
  key === undefined ? null : hash('sha256', `mark\n${key}`).slice(0, 20);
