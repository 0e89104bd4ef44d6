// What is known about the data of a release.

/** Where `data.tgz` has the append-only files of Redis. */
export const FILES = 'data/redis/redis-1/appendonlydir';

export type SavedItem = {
  readonly id: string;
  readonly content: unknown;
  readonly source: string;
  readonly createdAt: string;
  readonly dedupKey?: string;
  readonly versionOf?: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** The content as it was sent, if parsing it loses something. */
  readonly raw?: string;
};

/** A request of a sender, without its signature. */
export type Webhook = {
  readonly source: string;
  readonly body: string;
  /** The body of the same event when its sender repeats it, if that differs. */
  readonly repeatedBody?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly space?: string;
};

export type SavedWebhook = Webhook & { readonly items: readonly SavedItem[] };

export type SavedSpace = { readonly items: readonly SavedItem[]; readonly erased: readonly SavedItem[] };

/** Of the caller `initech`. The subscription `catalogue` has finished the first version of each object. */
export type SavedObjects = {
  /** By `versionOf`, oldest first. */
  readonly versions: Readonly<Record<string, readonly SavedItem[]>>;
  readonly erased: readonly SavedItem[];
};

/** Where an item stands in a subscription. An item that is `due` comes at once, unless it waits in an order queue. */
export type Progress =
  | { readonly state: 'due'; readonly attempt: number }
  | { readonly state: 'leased'; readonly receipt: string }
  | { readonly state: 'waiting' }
  | { readonly state: 'parked'; readonly attempts: number; readonly error: string }
  | { readonly state: 'done' | 'dropped' };

/** The unfinished items of one order key, oldest first. `value` is the key as JSON. */
export type OrderQueue = { readonly value: string; readonly ids: readonly string[] };

export type SavedSubscription = {
  /** The name of its API key in `apiKeys`. */
  readonly caller: string;
  /** By id, each item that the subscription wants. */
  readonly items: Readonly<Record<string, Progress>>;
  readonly orderQueues: readonly OrderQueue[];
};

/** What the archives have since b8304e4. The folder `keys` beside the ledger has the files that the service used. */
export type Configured = {
  /** After the last change. Leases and pauses that had not ended then last for hours. */
  readonly writtenAt: string;
  /** `main` saved the items outside of spaces. Each space has a key with its name. */
  readonly apiKeys: Readonly<Record<string, string>>;
  readonly spaces: Readonly<Record<string, SavedSpace>>;
  readonly webhooks: readonly SavedWebhook[];
  readonly subscriptions: Readonly<Record<string, SavedSubscription>>;
};

export type Ledger = Partial<Configured> & {
  /** Of clients, outside of spaces. */
  readonly items: readonly SavedItem[];
  /** Further ones: their request body, unless a webhook brought them. */
  readonly extra?: readonly { readonly id: string; readonly raw?: string }[];
  /** Requests with an idempotency key. */
  readonly keyed: readonly { readonly key: string; readonly body: object; readonly item: SavedItem }[];
  readonly batchKeyed: {
    readonly body: object;
    readonly headers: Readonly<Record<string, string>>;
    readonly ids: readonly string[];
  };
  readonly erased: readonly SavedItem[];
  /** The cursor after these items of a listing, oldest first. */
  readonly cursor: { readonly cursor: string; readonly seen: readonly string[] };
  /** The last event of a consumer of the feed, and all items that it got. */
  readonly feed: { readonly last: string; readonly ids: readonly string[] };
  /** Since 2.0.0. */
  readonly objects?: SavedObjects;
};

/** The items that webhooks brought into a space, or by default outside of all spaces. */
export const itemsOfWebhooks = (webhooks: readonly SavedWebhook[], space?: string): SavedItem[] =>
  webhooks.filter((webhook) => webhook.space === space).flatMap(({ items }) => items);
