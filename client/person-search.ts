// Finds the events of a person. It reads each event once for all texts, and can continue where an earlier search has ended.
import { ProblemError } from './errors.ts';
import type { FoundEvent, SearchCall, SearchPage, Unreadable } from './events.ts';
import type { ItemsClient } from './items-client.ts';

/** Nobody reviews more. */
export const MAX_HITS = 5_000;
/** Also the most ids that one search takes. */
const PAGE_EVENTS = 200;

type Part = Pick<SearchCall, 'after' | 'since' | 'until' | 'cursor'>;

/** How far a search has got. It has no searched text and no content. */
export type SearchProgress = {
  /** For `after`: the events that came after all parts had begun. */
  readonly newer: string;
  /** What is left of the searches that have begun. */
  readonly parts: readonly Part[];
  /** The next search tries these again. */
  readonly unreadable: readonly Unreadable[];
  /** Of the events that were found. */
  readonly ids: readonly string[];
};

const NOT_BEGUN: SearchProgress = { newer: 'beginning', parts: [], unreadable: [], ids: [] };

export type Hit = FoundEvent & {
  /** The event itself has a whole text, and not only a longer word or number with it, which may be another person's. */
  readonly isExact: boolean;
  /** Null unless its delivery history has a text. */
  readonly history: { readonly snippet: FoundEvent['snippet']; readonly isExact: boolean } | null;
};

export type Hits = {
  /** Exact matches first, and then the newest. */
  readonly events: readonly Hit[];
  /** There are more than `MAX_HITS`, and the search has ended early. */
  readonly isCut: boolean;
  /** What could not be searched, one sentence each. */
  readonly unsearched: readonly string[];
  readonly progress: SearchProgress;
};

export type SearchOptions = {
  readonly signal: AbortSignal;
  readonly onPage?: (page: SearchPage) => void;
  /** Of an earlier search for the same texts. */
  readonly from?: SearchProgress | null | undefined;
  readonly onProgress?: (progress: SearchProgress) => Promise<void>;
  /** The service has rejected `from`, so the search begins again. */
  readonly onRestart?: () => void;
};

export const isOnlyInHistory = ({ snippet }: FoundEvent): boolean => snippet.place === 'history';

export const hasExactMatch = ({ isExact, history }: Hit): boolean => isExact || history?.isExact === true;

const isRejected = (error: unknown): boolean => error instanceof ProblemError && error.status === 422;

const pagesOf = (ids: readonly string[]): string[][] =>
  Array.from({ length: Math.ceil(ids.length / PAGE_EVENTS) }, (_, i) =>
    ids.slice(i * PAGE_EVENTS, (i + 1) * PAGE_EVENTS),
  );

/** Finds the events with any of the texts, also in their delivery history, and also inside longer words. */
export async function findHits(client: ItemsClient, texts: readonly string[], options: SearchOptions): Promise<Hits> {
  if (options.from) {
    try {
      return await new PersonSearch(client, texts, options).continueFrom(options.from);
    } catch (error) {
      if (!isRejected(error)) throw error;
      options.onRestart?.();
    }
  }
  return await new PersonSearch(client, texts, options).continueFrom(NOT_BEGUN);
}

/** Joins times that overlap, as those of all partitions do while the archive is down. ISO times sort as texts. */
function joined(times: readonly Unreadable[]): Unreadable[] {
  const result: Unreadable[] = [];
  for (const next of times.toSorted((a, b) => ((a.since ?? '') < (b.since ?? '') ? -1 : 1))) {
    const at = result.findLastIndex(({ until, detail }) => detail === next.detail && until >= (next.since ?? ''));
    const known = result[at];
    if (known === undefined) result.push(next);
    else if (next.until > known.until) result[at] = { ...known, until: next.until };
  }
  return result;
}

/** The `until` of a search excludes its millisecond. */
const partOf = ({ since, until }: Unreadable): Part => ({
  since: since ?? undefined,
  until: new Date(Date.parse(until) + 1).toISOString(),
});

class PersonSearch {
  readonly #client: ItemsClient;
  readonly #texts: readonly string[];
  readonly #options: SearchOptions;
  readonly #found = new Map<string, Hit>();
  #unreadable: readonly Unreadable[] = [];

  constructor(client: ItemsClient, texts: readonly string[], options: SearchOptions) {
    this.#client = client;
    this.#texts = texts;
    this.#options = options;
  }

  async continueFrom(from: SearchProgress): Promise<Hits> {
    const [text = '', ...or] = this.#texts;
    let progress = from;
    // The newer events come first, because only their cursor shows that the progress is of this installation.
    let parts: readonly Part[] = [{ after: from.newer }, ...from.parts, ...from.unreadable.map(partOf)];
    for (let part; (part = parts[0]) !== undefined && !this.#isCut;) {
      const later = parts.slice(1);
      for await (const page of this.#search(text, { ...part, or })) {
        parts = page.nextCursor === null ? later : [{ ...part, cursor: page.nextCursor }, ...later];
        const ids = [...new Set([...from.ids, ...this.#found.keys()])];
        progress = { newer: page.newerCursor ?? progress.newer, parts, unreadable: this.#unreadable, ids };
        this.#options.onPage?.(page);
        await this.#options.onProgress?.(progress);
      }
    }
    // The progress has no snippets, and some of its events may be erased by now.
    for (const ids of pagesOf(from.ids.filter((id) => !this.#found.has(id)))) await this.#searchAll(text, { ids, or });
    // The history of any event can change at any time, so each search reads all of it.
    await this.#searchAll(text, { in: 'history', or });
    // Only the service can tell: a snippet shows one occurrence, and in the spelling of the event.
    const hits = this.#isCut ? [] : [...this.#found.values()];
    for (const ids of pagesOf(hits.filter((hit) => !isOnlyInHistory(hit)).map(({ id }) => id)))
      await this.#searchAll(text, { ids, or, match: 'exact' });
    if (hits.some(({ history }) => history !== null))
      await this.#searchAll(text, { in: 'history', or, match: 'exact' });
    return this.#hitsAt(progress);
  }

  get #isCut(): boolean {
    return this.#found.size > MAX_HITS;
  }

  async *#search(text: string, call: SearchCall): AsyncGenerator<SearchPage> {
    const { signal } = this.#options;
    for await (const page of this.#client.searchEvents(text, {
      match: 'anywhere',
      ...call,
      limit: PAGE_EVENTS,
      signal,
    })) {
      for (const event of page.events) this.#note(event, call.match === 'exact');
      this.#unreadable = joined([...this.#unreadable, ...page.unreadable]);
      yield page;
      if (this.#isCut) return;
    }
  }

  #note(event: FoundEvent, isExact: boolean): void {
    const known = this.#found.get(event.id) ?? { ...event, isExact: false, history: null };
    const found = { snippet: event.snippet, isExact };
    this.#found.set(
      event.id,
      isOnlyInHistory(event)
        ? { ...known, history: found, ...(isOnlyInHistory(known) && { snippet: event.snippet }) }
        : { ...known, ...found },
    );
  }

  async #searchAll(text: string, call: SearchCall): Promise<void> {
    const pages = this.#search(text, call);
    while ((await pages.next()).done !== true);
  }

  #hitsAt(progress: SearchProgress): Hits {
    const unread = this.#unreadable.map(
      ({ since, until, detail }) =>
        `Some events from ${since ?? 'the beginning'} to ${until} were not searched, because ${detail}.`,
    );
    return {
      events: [...this.#found.values()].toSorted(
        (a, b) =>
          Number(hasExactMatch(b)) - Number(hasExactMatch(a)) || Date.parse(b.createdAt) - Date.parse(a.createdAt),
      ),
      isCut: this.#isCut,
      unsearched: unread,
      progress,
    };
  }
}
