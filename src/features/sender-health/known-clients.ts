// The clients of the key file. No other name gets into Redis or a metric, so no request can make either grow.
import { ANONYMOUS, fullNameOf, isLiveAt, type KeyRecord } from '../auth/key-file.ts';
import { durationMs } from '../../lib/json-file/duration.ts';
import { type Counts, DIFFERING, type Series } from '../history/store.ts';
import { UNKNOWN_CLIENT } from '../status/client-problems.ts';

/** `name` includes the space. */
export type Client = { readonly name: string; readonly mayWrite: boolean; readonly expectEveryMs: number | null };

/** It counts saved, duplicate and rejected items, and the invalid ones among those; then `DIFFERING`, `PLACEHOLDERS` and `WARNED`. No webhook source has a colon in its name. */
export const seriesOfClient = (name: string): Series => ({ kind: 'source', name: `${name}:client` });

export const PLACEHOLDERS = DIFFERING + 1;
/** Saved items that violate a schema which only reports. */
export const WARNED = PLACEHOLDERS + 1;

/** A list of rejections with the latest of them. They are no errors, so they stay apart from the client's own list. */
export const warningsOfClient = (name: string): string => `${name}:client-warnings`;

/** From the counts of that series. `failed` are the rejected items that are not invalid. */
export const postCounts = ([saved = 0, duplicate = 0, rejected = 0, invalid = 0]: Counts) => ({
  saved,
  duplicate,
  rejected,
  failed: rejected - invalid,
});

/** A list of rejections whose reasons are the names of clients. So finding problems does not read thousands of clients. */
export const LATELY_REJECTED = ':clients';
/** The same for clients with differing items or placeholders. */
export const LATELY_LOSING = ':losing-clients';

const MAX_REVOKED_KEYS = 1_000;

export class KnownClients {
  #byName: ReadonlyMap<string, Client> = new Map();
  #keys: ReadonlyMap<string, KeyRecord> = new Map();
  /** Since the start of this process. */
  #revoked: ReadonlyMap<string, KeyRecord> = new Map();

  /** Null if no API key is required. */
  use(keys: readonly KeyRecord[] | null): void {
    const earlier = [...this.#revoked, ...this.#keys];
    this.#keys = new Map(keys?.map((key) => [key.id, key]));
    this.#revoked = new Map(earlier.filter(([id]) => !this.#keys.has(id)).slice(-MAX_REVOKED_KEYS));
    const withoutKey = {
      name: keys === null ? ANONYMOUS : UNKNOWN_CLIENT,
      mayWrite: keys === null,
      expectEveryMs: null,
    };
    const withKeys = [...Map.groupBy(keys ?? [], fullNameOf)].map(([name, own]) => ({
      name,
      mayWrite: own.some(({ scopes }) => scopes.includes('items:write')),
      expectEveryMs: durationMs(own.findLast(({ expectEvery }) => expectEvery !== undefined)?.expectEvery ?? ''),
    }));
    this.#byName = new Map([withoutKey, ...withKeys].map((client) => [client.name, client]));
  }

  get all(): Client[] {
    return [...this.#byName.values()];
  }

  get(name: string): Client | undefined {
    return this.#byName.get(name);
  }

  /** Whose API key has this id, and why it was not accepted. The request itself learns neither. */
  explain(keyId: string): { readonly client: string; readonly why: string } {
    const key = this.#keys.get(keyId) ?? this.#revoked.get(keyId);
    if (key === undefined)
      return { client: UNKNOWN_CLIENT, why: `the API key ${keyId} was revoked, or belongs to another deployment` };
    const name = fullNameOf(key);
    const client = this.#byName.has(name) ? name : UNKNOWN_CLIENT;
    if (this.#revoked.has(keyId)) return { client, why: `the API key ${keyId} of ${name} was revoked` };
    if (!isLiveAt(Date.now())(key)) return { client, why: `the API key ${keyId} expired at ${key.expiresAt}` };
    return { client, why: `the API key ${keyId} is incomplete, or was not sent as "Authorization: Bearer KEY"` };
  }
}
