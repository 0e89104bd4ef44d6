// Creates, changes and deletes the sources and subscriptions that the service stores.
import { type Connection, type Exchange, exchange, has, read } from './exchange.ts';
import { randomKey } from './send.ts';

export type SetupKind = 'sources' | 'subscriptions';

/** An entry as sources.json or subscriptions.json has it. A stored one has no `push.allow`, and no field that names a file. */
export type EntryDefinition = Readonly<Record<string, unknown>>;

/** Which secrets an entry has. Their values are never returned. */
export type SecretsState = {
  /** Of a source: those that verify it. Of a push: those that sign it. Two during a rotation. */
  readonly count: number;
  /** The protocol and host of a secret address. */
  readonly urlOrigin: string | null;
  readonly hasAuthorization: boolean;
  readonly headerNames: readonly string[];
  /** Only if it has one, for `push.oauth2`. */
  readonly hasClientSecret?: true;
};

export type SetupEntry = {
  readonly kind: SetupKind;
  readonly name: string;
  /** Entries of files are read-only. */
  readonly origin: 'stored' | 'file';
  readonly entry: EntryDefinition;
  /** For `ifMatch`. This and the next three are null for an entry of a file. */
  readonly etag: string | null;
  readonly changedAt: string | null;
  /** The client of the API key; `anonymous` without keys. */
  readonly changedBy: string | null;
  readonly secrets: SecretsState | null;
  /** Why it does not work, and what to do. */
  readonly problem: {
    readonly code: 'secret-missing' | 'address-missing' | 'secrets-locked' | 'hidden-by-file' | 'invalid';
    readonly detail: string;
  } | null;
  /** Of the handshakes of Notion within the last day, newest first. Anybody can post one. */
  readonly verificationTokens?: readonly { readonly token: string; readonly at: string; readonly address: string }[];
};

export type SetupList = {
  readonly available: boolean;
  /** Why nothing can be changed, and what to do. With `not-local`, the lists are empty. */
  readonly unavailable: { readonly reason: 'no-key' | 'not-local'; readonly detail: string } | null;
  /** Those of the whole configuration, such as a lost key. */
  readonly problems: readonly string[];
  /** By name. A stored entry that a file hides follows the entry of the file. */
  readonly sources: readonly SetupEntry[];
  readonly subscriptions: readonly SetupEntry[];
  /** The well-known senders that `verify.scheme` can name. */
  readonly senders: readonly string[];
};

/** The entry after a change; after a deletion, as it was before. */
export type SetupResult = SetupEntry & {
  readonly outcome: 'created' | 'changed' | 'unchanged' | 'deleted';
  /** Nothing was stored. `etag` is then that of the present entry, or null. */
  readonly dryRun: boolean;
  /** How the change could lose or double events, one sentence each. */
  readonly warnings: readonly string[];
  /** A signing secret that the service has made. No later response has it. */
  readonly generatedSecret: string | null;
};

/** What is left out stays as it is. Null removes it. The last five are only for a push. */
export type NewSecrets = {
  /** Replaces the present ones. The newest comes last. */
  readonly secrets?: readonly string[];
  /** Keeps so many of the newest present secrets, too: 1 with a new secret begins a rotation, and 1 alone ends it. */
  readonly keep?: number;
  /** Makes a new signing secret. */
  readonly generate?: boolean;
  /** The address, if it has a secret in it. The entry then has no `push.url`. */
  readonly url?: string | null;
  readonly authorization?: string | null;
  readonly headers?: Readonly<Record<string, string>> | null;
  /** For `push.oauth2`. */
  readonly clientSecret?: string | null;
};

export type SetupChange = {
  /** For `before`. */
  readonly id: string;
  readonly at: string;
  readonly by: string;
  readonly keyId: string | null;
  readonly kind: SetupKind;
  readonly name: string;
  readonly action: 'created' | 'changed' | 'secrets' | 'rekeyed' | 'deleted';
  readonly before: EntryDefinition | null;
  readonly after: EntryDefinition | null;
};

export type SetupHistory = { readonly changes: readonly SetupChange[]; readonly next: string | null };

/** `locked` names the entries that no key can decrypt, like `sources/shop`. */
export type Rekeying = { readonly rekeyed: number; readonly locked: readonly string[] };

/** `id` is that of the item; null if it is held until Redis is back. `type` is the type of the event. */
export type TestEvent = { readonly id: string | null; readonly type: string };

type Call = { readonly signal?: AbortSignal };
export type SetupCall = Call & {
  /** Checks the change and returns its warnings, but stores nothing. */
  readonly dryRun?: boolean;
  /** The `etag` that the entry must still have. Otherwise it rejects with `precondition-failed`. */
  readonly ifMatch?: string;
  /** Rejects with `precondition-failed` if the entry exists. */
  readonly ifNew?: boolean;
  /** Also stores it if a file has this name. It takes over when the file gives the name up. */
  readonly behindFile?: boolean;
  /** Also deletes a subscription that has not delivered all its items. */
  readonly acceptLoss?: boolean;
  /** The same change with the same key is made once, and has the same result for ten minutes. By default, it is random. */
  readonly idempotencyKey?: string;
};
export type SetupHistoryCall = Call & {
  readonly kind?: SetupKind;
  readonly name?: string;
  /** The `next` of a page. */
  readonly before?: string;
  /** 1 to 100 (50). */
  readonly limit?: number;
};

/** Needs the scope `setup`. A mistake rejects with `validation-failed`, whose `errors` name each field path. */
export class Setup {
  readonly #connection: Connection;

  /** @internal */
  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /** All entries, also those of files, and whether they can be changed from here. */
  async list({ signal }: Call = {}): Promise<SetupList> {
    return await read(this.#connection, '/v1/setup', has('sources', 'subscriptions'), signal);
  }

  /** Rejects with `not-found` if there is none. */
  async get(kind: SetupKind, name: string, { signal }: Call = {}): Promise<SetupEntry> {
    return await read(this.#connection, pathOf(kind, name), has('entry', 'etag'), signal);
  }

  /** Creates or replaces an entry. Its secrets stay, unless a warning says otherwise. */
  async put(kind: SetupKind, name: string, entry: EntryDefinition, call: SetupCall = {}): Promise<SetupResult> {
    return await this.#change('PUT', pathOf(kind, name), entry, call);
  }

  async setSecrets(kind: SetupKind, name: string, secrets: NewSecrets, call: SetupCall = {}): Promise<SetupResult> {
    return await this.#change('PUT', `${pathOf(kind, name)}/secrets`, secrets, call);
  }

  /** A source leaves its items. A subscription with undelivered items rejects with `subscription-in-use`, see `acceptLoss`. */
  async delete(kind: SetupKind, name: string, call: SetupCall = {}): Promise<SetupResult> {
    return await this.#change('DELETE', pathOf(kind, name), undefined, call);
  }

  /** Who changed what, newest first. */
  async history({ signal, ...filter }: SetupHistoryCall = {}): Promise<SetupHistory> {
    const query = new URLSearchParams();
    for (const [name, value] of Object.entries(filter)) if (value !== undefined) query.set(name, `${value}`);
    return await read(this.#connection, `/v1/setup/history?${query.toString()}`, has('changes'), signal);
  }

  /**
   * Signs a test event with the secret of a source, also of one from a file, and saves it. It becomes a real item, which
   * subscriptions deliver. Rejects with `cannot-sign` if only the sender can sign.
   */
  async sendTestEvent(source: string, { signal }: Call = {}): Promise<TestEvent> {
    const headers = { 'idempotency-key': randomKey() };
    const asked = {
      method: 'POST',
      path: `${pathOf('sources', source)}/test`,
      headers,
      expected: [200, 201],
      isAnswer: has('id', 'type'),
    } as const;
    return (await exchange(this.#connection, asked, signal)).body as TestEvent;
  }

  /** Encrypts all secrets with the last key of the service's key file. */
  async rekey({ signal }: Call = {}): Promise<Rekeying> {
    const asked = { method: 'POST', path: '/v1/setup/rekey', expected: [200], isAnswer: has('rekeyed') } as const;
    return (await exchange(this.#connection, asked, signal)).body as Rekeying;
  }

  async #change(
    method: Exchange['method'],
    path: string,
    body: object | undefined,
    { dryRun, ifMatch, ifNew = false, behindFile, acceptLoss, idempotencyKey = randomKey(), signal }: SetupCall,
  ): Promise<SetupResult> {
    const query = Object.entries({ dryRun, behindFile, acceptLoss })
      .flatMap(([flag, isOn]) => (isOn === true ? `${flag}=true` : []))
      .join('&');
    const asked = {
      method,
      path: query === '' ? path : `${path}?${query}`,
      headers: {
        // A retry must not take its own first attempt for another's change.
        'idempotency-key': idempotencyKey,
        ...(body !== undefined && { 'content-type': 'application/json' }),
        ...(ifMatch !== undefined && { 'if-match': ifMatch }),
        ...(ifNew && { 'if-none-match': '*' }),
      },
      ...(body !== undefined && { body: JSON.stringify(body) }),
      expected: [200, 201],
      isAnswer: has('outcome', 'warnings'),
    };
    return (await exchange(this.#connection, asked, signal)).body as SetupResult;
  }
}

const pathOf = (kind: SetupKind, name: string): string => `/v1/setup/${kind}/${encodeURIComponent(name)}`;
