// The record of a stored source or subscription, and what the store must do with it. `src/features/setup/redis` implements that.

export const KINDS = ['sources', 'subscriptions'] as const;
export type Kind = (typeof KINDS)[number];

/** An entry as a file has it, without the fields that name files. */
export type Definition = Readonly<Record<string, unknown>>;

/** All but the first are those of a push. */
export type Secrets = {
  /** The newest comes last. */
  readonly secrets: readonly string[];
  readonly url: string | null;
  readonly authorization: string | null;
  readonly headers: Readonly<Record<string, string>>;
  /** For `oauth2`. Left out if there is none. */
  readonly clientSecret?: string;
};
export const NO_SECRETS: Secrets = { secrets: [], url: null, authorization: null, headers: {} };

/** Which secrets there are. It is stored in the clear, so that people know what to enter again after the loss of the key. */
export type SecretsState = {
  readonly count: number;
  readonly urlOrigin: string | null;
  readonly hasAuthorization: boolean;
  readonly headerNames: readonly string[];
  readonly hasClientSecret?: true;
};

export const stateOfSecrets = ({ secrets, url, authorization, headers, clientSecret }: Secrets): SecretsState => ({
  count: secrets.length,
  urlOrigin: url === null ? null : (URL.parse(url)?.origin ?? null),
  hasAuthorization: authorization !== null,
  headerNames: Object.keys(headers),
  ...(clientSecret !== undefined && { hasClientSecret: true }),
});

export const hasSecrets = ({
  count,
  urlOrigin,
  hasAuthorization,
  headerNames,
  hasClientSecret,
}: SecretsState): boolean =>
  count > 0 || urlOrigin !== null || hasAuthorization || headerNames.length > 0 || hasClientSecret === true;

export const ACTIONS = ['created', 'changed', 'secrets', 'rekeyed', 'deleted'] as const;
export type Action = (typeof ACTIONS)[number];

export type StoredEntry = {
  readonly kind: Kind;
  readonly name: string;
  /** See `definitionOf`. */
  readonly entry: Definition;
  /** A field of a source, which the stored format has beside the entry. */
  readonly forgetAfter?: unknown;
  /** The encrypted secrets, see `encryptSecrets`. Empty for a deleted entry, which stays so that a new use of its name can be compared with it. */
  readonly sealed: string;
  readonly secrets: SecretsState;
  /** Random; the ETag. */
  readonly revision: string;
  readonly atMs: number;
  readonly by: string;
  readonly action: Action;
  /** Lets a retry of the last change recognise it. */
  readonly token: string;
  /** The last change has made the newest secret. */
  readonly isGenerated: boolean;
};

export type StoredDefinition = Pick<StoredEntry, 'entry' | 'forgetAfter'>;

/** Releases 1.1.0 to 1.3.1 have stored this field in subscriptions with certain placeholders. The schema rejects it. */
export const withoutReleaseMark = ({ needsReleaseAfter: _mark, ...entry }: Definition): Definition => entry;

/** The entry as its author has written it. */
export const definitionOf = ({ entry, forgetAfter }: StoredDefinition): Definition => ({
  ...withoutReleaseMark(entry),
  ...(forgetAfter !== undefined && { forgetAfter }),
});

export const storedDefinition = ({ forgetAfter, ...entry }: Definition): StoredDefinition => ({ entry, forgetAfter });

/** The deleted entries that are remembered. */
export const MAX_DELETED = 500;

export const fieldOf = ({ kind, name }: Pick<StoredEntry, 'kind' | 'name'>): string => `${kind}/${name}`;

/** Null if it is damaged. */
export function storedEntryIn(text: string): StoredEntry | null {
  try {
    const record = JSON.parse(text) as StoredEntry;
    const isWhole = KINDS.includes(record.kind) && Array.isArray(record.secrets.headerNames);
    return isWhole && typeof record.sealed === 'string' && record.entry instanceof Object ? record : null;
  } catch {
    return null;
  }
}

/** A line of the history. Of secrets it says only that they changed. */
export type Change = Pick<StoredEntry, 'kind' | 'name' | 'atMs' | 'by' | 'action'> & {
  readonly keyId: string | null;
  readonly before: Definition | null;
  readonly after: Definition | null;
};

/** All records as JSON, by `fieldOf`. The stamp is new after each change, and empty if there never was one. */
export type SetupSnapshot = { readonly stamp: string; readonly records: Readonly<Record<string, string>> };

export type Commit = SetupSnapshot & {
  /** The stamp that the store must still have. */
  readonly base: string;
  readonly removed: readonly string[];
  readonly changes: readonly Change[];
};

/** Each method tries once, and throws `ServiceFailure`. */
export interface SetupStore {
  /** Null if the store still has this stamp. */
  read(knownStamp: string | null): Promise<SetupSnapshot | null>;
  /** Adds or replaces these records. False if another change came first; true when all required replicas have it. */
  commit(commit: Commit): Promise<boolean>;
  /** Newest first. */
  history(before: string | null, limit: number): Promise<(Change & { readonly id: string })[]>;
}
