// Lists and searches events: items with their type and what became of them, newest first.
import { type Connection, exchange, has } from './exchange.ts';

/** Why an event is failing or parked in a subscription, and what comes next. */
export type EventFailure = {
  /** The HTTP status of the last attempt. Null if there was none, as after a timeout. */
  readonly status: number | null;
  /** This and `at` are null if the last attempt is no longer known. */
  readonly error: string | null;
  readonly at: string | null;
  /** Those that have ended and count. An attempt does not count while the endpoint is down. */
  readonly attempts: number;
  /** The earliest time of the next one. Null while the event is parked, or a worker has it. */
  readonly nextAttemptAt: string | null;
};

/** What became of an event in a subscription. */
export type EventDelivery = {
  readonly subscription: string;
  /** `unread`, `leased`, `waiting`, `parked` or `finished`. */
  readonly state: string;
  /** As in `ItemDelivery`. Also `filtered` for an unread or skipped event that the subscription does not want. */
  readonly outcome: string | null;
  /** An attempt has failed, and more will follow. */
  readonly isFailing: boolean;
  /** Only in lists and searches, and only if the subscription is no longer in the file. */
  readonly isRemoved?: boolean;
  /** Only in lists and searches, while it is failing or parked. */
  readonly failure?: EventFailure;
};

export type EventSummary = {
  /** Of the item. */
  readonly id: string;
  readonly createdAt: string;
  /** The true time of the save. Only if `createdAt` is later, because the clock of Redis was once ahead. */
  readonly savedAt?: string;
  /** Only if the event is in a space. */
  readonly space?: string;
  /** The client whose API key posted it to its source. */
  readonly postedBy?: string;
  readonly source: string;
  /** As its sender names it, such as `orders/paid`. Null if it has none. */
  readonly type: string | null;
  readonly dedupKey: string | null;
  /** Of the content, in UTF-8. */
  readonly sizeBytes: number;
  /** One line from the content. */
  readonly preview: string;
  /** It is no text. `original` has its bytes. */
  readonly isBinary: boolean;
  /** It was sent again with another content, which was not saved. Its timeline says what differed. */
  readonly hasDifferingRepeat: boolean;
  /** For each subscription that your API key can use. */
  readonly deliveries: readonly EventDelivery[];
};

/** `failing` and `parked` are found at once. For the others, the service reads one event after the other. */
export type EventState =
  | 'failing'
  | 'parked'
  | 'unread'
  | 'leased'
  | 'waiting'
  | 'done'
  | 'filtered'
  | 'dropped'
  | 'skipped'
  | 'outdated';

export type EventFilter = {
  readonly source?: string | undefined;
  /** Saved at this time or later, in ISO 8601. */
  readonly since?: string | undefined;
  /** Saved before this time. */
  readonly until?: string | undefined;
  /** In any subscription, or in the one that `subscription` names. */
  readonly state?: EventState | undefined;
  /** Without `state`: the events that this subscription wants. */
  readonly subscription?: string | undefined;
  /**
   * The HTTP status of the last attempt: `503`, `5xx`, or `none` for a failure without one. Without `state`, the status of an
   * error finds only failing and parked events.
   */
  readonly status?: string | undefined;
  /** Such as `invoice.paid` or `invoice.*`. Letter case does not matter. */
  readonly type?: string | undefined;
  /** Only events with `hasDifferingRepeat`. They are found at once. */
  readonly repeat?: 'differs' | undefined;
};

type PageCall = EventFilter & {
  /** Events per page, 1 to 200 (50). */
  readonly limit?: number | undefined;
  /** The `nextCursor` of a page. Repeat everything else. */
  readonly cursor?: string | undefined;
  readonly signal?: AbortSignal | undefined;
};

export type EventsCall = PageCall & {
  /** The `newerCursor` of a page: only events that were saved since. */
  readonly after?: string | undefined;
  /** Only these events, up to 100. */
  readonly ids?: readonly string[] | undefined;
};

/** Events that a page lacks, because a file of the archive cannot be read. */
export type Unreadable = { readonly since: string | null; readonly until: string; readonly detail: string };

/** A request does limited work, so a page can have fewer events than `limit`, or none, and still a next one. */
type Page = {
  /** Continues with older events. Null on the last page. */
  readonly nextCursor: string | null;
  /** All events after this time have been looked at. Null on the last page. */
  readonly reachedAt: string | null;
  readonly unreadable: readonly Unreadable[];
};

export type EventPage = Page & {
  readonly events: readonly EventSummary[];
  /** For `after`. Null if the request had a `cursor`. */
  readonly newerCursor: string | null;
  /** The names of the filters that were applied. */
  readonly filteredBy: readonly string[];
};

/**
 * - `exact`: the words are in a row, and no part of a longer word, number or e-mail address. Use it to choose what to erase.
 * - `whole`: a short number or code is not found inside a longer one, so 4711 finds `ORD-4711` but not `147110`. This is
 *   quick in the archive.
 * - `anywhere`: every occurrence.
 */
export type SearchMatch = 'exact' | 'whole' | 'anywhere';

export type SearchCall = PageCall & {
  /** By default `whole`, and then `anywhere` unless that has found the text as it was typed. */
  readonly match?: SearchMatch | undefined;
  /** `history`: responses of handlers, errors of workers and differences of duplicates, in place of the events. */
  readonly in?: 'events' | 'history' | undefined;
  /** Up to 19 further texts. An event needs only one of all texts, and is read once. It needs `match`. */
  readonly or?: readonly string[] | undefined;
  /** The `newerCursor` of a search: only events that were saved since it began. `beginning` searches all, and gets one. */
  readonly after?: string | undefined;
  /** Only these events, up to 200. */
  readonly ids?: readonly string[] | undefined;
};

export type FoundEvent = EventSummary & {
  /** The text as the event has it, and its surroundings. `place` is `content`, `key`, `request`, `history` or `id`. */
  readonly snippet: { readonly place: string; readonly before: string; readonly text: string; readonly after: string };
};

export type SearchPage = Page & {
  readonly events: readonly FoundEvent[];
  /** For `after`. Only on the first page of a search with `after`. */
  readonly newerCursor?: string;
  /** How this page was searched. After `whole`, a search with `anywhere` can find more. */
  readonly match: SearchMatch;
  /** Of the next page. If it differs, `whole` has ended. */
  readonly nextMatch: SearchMatch | null;
  /** An estimate for the further pages, if they must read every event. */
  readonly remainingSeconds: number | null;
  /** An estimate from 0 to 1. It begins again when `match` changes. */
  readonly progress: number;
  /** What this page has read of the archive. Null for API keys in a space. */
  readonly archiveBytes: number | null;
  /** On the last page, if contents have expired and could not be searched: when the newest of them was saved. */
  readonly expiredUntil: string | null;
};

/** These fields are as in a subscription. */
export type FilterCall = {
  /** Tries it on notices. */
  readonly space?: '_service' | undefined;
  /** As in a subscription. It needs the scope `setup`. */
  readonly spaces?: 'all' | readonly string[] | undefined;
  readonly sources?: readonly string[] | undefined;
  readonly where?: Readonly<Record<string, unknown>> | undefined;
  /** Only for `warnings`. */
  readonly orderKey?: string | undefined;
  /** `url`, `headers` or `body`, and if needed `as`, `type` and `defaults`. The result then has `bodies`. */
  readonly push?: Readonly<Record<string, unknown>> | undefined;
  /** Events in each list, 1 to 200 (10). */
  readonly limit?: number | undefined;
  readonly signal?: AbortSignal | undefined;
};

export type FilterMatches = {
  /** How many recent events of the sources were held against the filter, and how many of them it takes. */
  readonly examined: number;
  readonly matching: number;
  /** Newest first. */
  readonly taken: readonly EventSummary[];
  readonly leftOut: readonly EventSummary[];
  /** All events after this time have been looked at. Null if there are no older ones. */
  readonly reachedAt: string | null;
  /** Field paths, values and sources that seem never to match. */
  readonly warnings: readonly string[];
  /** With `push`: what it would send for the first ten events of `taken`. */
  readonly bodies?: readonly BodyPreview[];
};

export type BodyPreview = {
  readonly id: string;
  /** With the query. Only if `url` has placeholders. */
  readonly path?: string;
  /** Those of `push.headers`, by names in lower case. */
  readonly headers?: Readonly<Record<string, string>>;
  /** The Content-Type. It and `body` are empty for a push without a body of its own. */
  readonly type: string;
  /** Null if the event would be parked. `error` then says why. */
  readonly body: string | null;
  /** Only the beginning is shown. A push sends all. */
  readonly isCut: boolean;
  readonly error: string | null;
};

export async function tryFilter(connection: Connection, { signal, ...call }: FilterCall): Promise<FilterMatches> {
  const [headers, body] = [{ 'content-type': 'application/json' }, JSON.stringify(call)];
  const asked = {
    method: 'POST',
    path: '/v1/events/matches',
    headers,
    body,
    expected: [200],
    isAnswer: has('matching'),
  } as const;
  return (await exchange(connection, asked, signal)).body as FilterMatches;
}

export async function listEvents(connection: Connection, { signal, ...call }: EventsCall): Promise<EventPage> {
  const query = new URLSearchParams();
  for (const [name, value] of Object.entries(call)) if (value !== undefined) query.set(name, String(value));
  const asked = {
    method: 'GET',
    path: `/v1/events?${query.toString()}`,
    expected: [200],
    isAnswer: has('events', 'nextCursor'),
  } as const;
  const page = (await exchange(connection, asked, signal)).body as EventPage;
  // After a filter that was ignored, somebody could drop the wrong events.
  const { filteredBy = [] } = page as Partial<EventPage>;
  const ignored = (['status', 'type', 'ids'] as const).find((name) => query.has(name) && !filteredBy.includes(name));
  if (ignored !== undefined) throw new Error(`the service cannot filter by ${ignored}; update the service`);
  return page;
}

export async function* searchEvents(
  connection: Connection,
  text: string,
  { signal, ...call }: SearchCall,
): AsyncGenerator<SearchPage, void, undefined> {
  const headers = { 'content-type': 'application/json' };
  for (let cursor: string | null | undefined = call.cursor; cursor !== null;) {
    const body = JSON.stringify({ ...call, text, cursor });
    const asked = {
      method: 'POST',
      path: '/v1/events/search',
      headers,
      body,
      expected: [200],
      isAnswer: has('events', 'nextCursor'),
    } as const;
    const page = (await exchange(connection, asked, signal)).body as SearchPage;
    yield page;
    cursor = page.nextCursor;
  }
}
