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

export type Hits = {
  /** Newest first. */
  readonly events: readonly FoundEvent[];
  /** The ids of those that have a text in their delivery history, and maybe in themselves too. */
  readonly inHistory: readonly string[];
  /** The ids of those whose snippet shows a whole text, and not a part of a longer word. */
  readonly exact: readonly string[];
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

const isExact = ({ snippet: { before, text, after } }: FoundEvent, searched: string): boolean =>
  text.toLowerCase() === searched.replaceAll('"', '').trim().toLowerCase() &&
  !/[\p{L}\p{N}][._+-]?$/u.test(before) &&
  !/^[._-]?[\p{L}\p{N}]/u.test(after);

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

/** Those of these events that have a whole text. The snippet of one text can hide that an event also has another. */
export async function exactAmong(
  client: ItemsClient,
  texts: readonly string[],
  ids: readonly string[],
  signal: AbortSignal,
): Promise<string[]> {
  const exact = new Set<string>();
  for (const text of texts) {
    for (const some of pagesOf(ids.filter((id) => !exact.has(id)))) {
      for await (const page of client.searchEvents(text, { ids: some, match: 'anywhere', limit: PAGE_EVENTS, signal }))
        for (const event of page.events) if (isExact(event, text)) exact.add(event.id);
    }
  }
  return [...exact];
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
  readonly #found = new Map<string, FoundEvent>();
  readonly #inHistory = new Set<string>();
  readonly #exact = new Set<string>();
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
    return this.#hitsAt(progress);
  }

  get #isCut(): boolean {
    return this.#found.size > MAX_HITS;
  }

  async *#search(text: string, call: SearchCall): AsyncGenerator<SearchPage> {
    const { signal } = this.#options;
    for await (const page of this.#client.searchEvents(text, {
      ...call,
      match: 'anywhere',
      limit: PAGE_EVENTS,
      signal,
    })) {
      for (const event of page.events) {
        if (!this.#found.has(event.id)) this.#found.set(event.id, event);
        if (call.in === 'history') this.#inHistory.add(event.id);
        else if (this.#texts.some((one) => isExact(event, one))) this.#exact.add(event.id);
      }
      this.#unreadable = joined([...this.#unreadable, ...page.unreadable]);
      yield page;
      if (this.#isCut) return;
    }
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
      events: [...this.#found.values()].toSorted((a, b) => Date.parse(b.createdAt) - Date.parse(a.createdAt)),
      inHistory: [...this.#inHistory],
      exact: [...this.#exact],
      isCut: this.#isCut,
      unsearched: unread,
      progress,
    };
  }
}
