// Reads pages of events for all lists and searches of an instance, in limited time, and only a few at once.
import pLimit, { type LimitFunction } from 'p-limit';
import { isBinary } from '../../model/body/binary.ts';
import { ServiceFailure } from '../../model/errors.ts';
import { isSavedBy, type Item } from '../../model/item.ts';
import { parseItemId, type StreamPosition } from '../../model/log-id.ts';
import type { ItemStore } from '../../model/ports.ts';
import { nameIn, SERVICE_SPACE, spaceOf } from '../../model/space.ts';
import type { ItemState } from '../delivery/item-delivery.ts';
import { type Reach, takesSource } from '../delivery/taken-spaces.ts';
import { type DifferingRepeats, marksOf, NO_REPEATS, scanDiffering } from './differing-repeats.ts';
import { BEGINNING, compareInPartition, type EventLog, type Scan } from './event-log.ts';
import { type MergedPage, mergePage } from './event-page.ts';
import {
  type EventState,
  scanAt,
  scanInState,
  scanTroubled,
  statesOf,
  type VisibleSubscriptions,
} from './event-states.ts';
import { eventTypeOf } from './event-type.ts';
import { type History, scanHistory } from './history-scan.ts';
import { type Failed, failuresOf } from './last-attempts.ts';
import { createPace, type YieldToEventLoop } from './pace.ts';
import { binaryPreviewOf, previewOf } from './preview.ts';
import type { Query, Snippet } from './query.ts';
import { treeOf } from './row-tree.ts';
import { termOfOrigin } from './terms.ts';
import { bytesIn, paced, type Work } from './work.ts';

export type EventFilter = {
  readonly space: string;
  /** In place of `space` and `source`. */
  readonly reach?: Reach | undefined;
  /** With its space. */
  readonly source?: string | undefined;
  /** Only what this client has saved. With its space. */
  readonly client?: string | undefined;
  readonly sinceMs?: number | undefined;
  readonly untilMs?: number | undefined;
  readonly state?: EventState | undefined;
  readonly subscription?: string | undefined;
  /** Of the last attempt, see `STATUS_FILTER`. */
  readonly status?: string | undefined;
  /** A `*` at its end stands for any rest. */
  readonly type?: string | undefined;
  readonly repeat?: 'differs' | undefined;
  readonly ids?: ReadonlySet<string> | undefined;
};

export type PageRequest = {
  readonly filter: EventFilter;
  /** Null if subscriptions are turned off. */
  readonly visible: VisibleSubscriptions | null;
  readonly query?: Query;
  /** The query looks at this, and not at the items. */
  readonly history?: History | undefined;
  /** What the client may see of an item. Only that is searched and listed. */
  readonly shown?: (item: Item) => Item;
  /** For each partition: only items before this position, and none before that of `from`. */
  readonly before: readonly StreamPosition[];
  readonly from?: readonly StreamPosition[] | undefined;
  readonly limit: number;
  /** False once the client is gone. The page may then lack events, and its `rest` is where it began. */
  readonly isWanted: () => boolean;
};

type EventFailure = {
  readonly status: number | null;
  readonly error: string | null;
  readonly at: string | null;
  readonly attempts: number;
  readonly nextAttemptAt: string | null;
};

export type EventSummary = Pick<Item, 'id' | 'createdAt' | 'source'> & {
  readonly savedAt?: string;
  readonly space?: string;
  readonly postedBy?: string;
  readonly type: string | null;
  readonly dedupKey: string | null;
  readonly sizeBytes: number;
  readonly preview: string;
  readonly isBinary: boolean;
  readonly hasDifferingRepeat: boolean;
  readonly deliveries: readonly (Pick<ItemState, 'subscription' | 'state' | 'outcome' | 'isFailing'> & {
    readonly isRemoved?: true;
    readonly failure?: EventFailure;
  })[];
  readonly snippet?: Snippet | undefined;
};

export type EventPage = Omit<MergedPage, 'items'> & { readonly events: readonly EventSummary[] };

/** How long a page reads on if it is empty, and if it has something to show. */
export const PAGE_TIMES = { emptyMs: 1_000, startedMs: 400 };

const LISTS = { atOnce: 4, waiting: 64 };
const SEARCHES = { atOnce: 2, waiting: 16 };
/** To read and compare a real event, with the rests. It holds until a search of this instance has measured it. */
const FIRST_MS_PER_ITEM = 0.25;
/** Fewer say more about the start of a page than about its items. */
const MIN_MEASURED_ITEMS = 500;
const MAX_SEQ = 10 ** 15 - 1;

const positionBefore = ({ ms, seq }: StreamPosition): StreamPosition =>
  seq > 0 ? { ms, seq: seq - 1 } : ms > 0 ? { ms: ms - 1, seq: MAX_SEQ } : BEGINNING;
const inOrder = (a: StreamPosition, b: StreamPosition): readonly [StreamPosition, StreamPosition] =>
  compareInPartition(a, b) < 0 ? [a, b] : [b, a];

type Options = {
  readonly isSaving?: () => boolean;
  readonly times?: typeof PAGE_TIMES;
  readonly pace?: YieldToEventLoop;
  readonly repeats?: DifferingRepeats;
};

export class EventFinder {
  readonly log: EventLog;
  readonly #store: Pick<ItemStore, 'find'>;
  readonly #times: typeof PAGE_TIMES;
  readonly #pace: YieldToEventLoop;
  readonly #repeats: DifferingRepeats;
  readonly #lists = pLimit(LISTS.atOnce);
  readonly #searches = pLimit(SEARCHES.atOnce);
  #msPerItem = FIRST_MS_PER_ITEM;

  /** `isSaving`: whether saves are on their way in this instance. Tests shorten the times, and count pauses. */
  constructor(
    log: EventLog,
    store: Pick<ItemStore, 'find'>,
    {
      isSaving = (): boolean => false,
      times = PAGE_TIMES,
      pace = createPace(isSaving),
      repeats = NO_REPEATS,
    }: Options = {},
  ) {
    this.#pace = pace;
    this.#repeats = repeats;
    this.log = log;
    this.#store = store;
    this.#times = times;
  }

  /** Throws `ServiceFailure` if too many wait, or if Redis does not respond. */
  async page(request: PageRequest): Promise<EventPage> {
    const [limited, { waiting }]: [LimitFunction, typeof LISTS] =
      request.query === undefined ? [this.#lists, LISTS] : [this.#searches, SEARCHES];
    if (limited.pendingCount >= waiting) throw new ServiceFailure('overloaded', 'too many lists or searches wait');
    return limited(() => this.#read(request));
  }

  /** About how long a search takes for so many items if no filter helps it. */
  secondsToRead(items: number): number {
    return (items * this.#msPerItem) / 1_000;
  }

  /** Does the work in the same slices as all lists and searches. */
  run<Result>(work: Work<Result>): Promise<Result> {
    return paced(work, this.#pace);
  }

  /** `client` is that of the filter. */
  async summariesOf(
    items: readonly Item[],
    visible: VisibleSubscriptions | null,
    client?: string,
  ): Promise<EventSummary[]> {
    const [states, marks] = await Promise.all([statesOf(visible, items), marksOf(this.#repeats, items)]);
    const failures = visible && (await failuresOf(visible, items, states));
    const summaries: EventSummary[] = [];
    for (const [i, item] of items.entries()) {
      const tree = await this.run(treeOf(item));
      await this.#pace();
      const type = eventTypeOf(item, tree);
      await this.#pace();
      const space = spaceOf(item.source);
      const isData = tree === null && item.content.kind === 'string' && isBinary(item.content.text);
      summaries.push({
        id: item.id,
        createdAt: item.createdAt,
        ...(item.details.savedAt !== undefined && { savedAt: item.details.savedAt }),
        source: nameIn(item.source),
        ...(space !== '' && space !== SERVICE_SPACE && { space }),
        ...(item.original?.postedBy !== undefined && { postedBy: item.original.postedBy }),
        type,
        dedupKey: item.details.dedupKey ?? null,
        sizeBytes: item.content.bytes?.length ?? (await this.run(bytesIn(item.content.text))),
        preview: isData ? binaryPreviewOf(item) : previewOf(item.content.text, tree, type),
        isBinary: isData,
        hasDifferingRepeat: marks[i] === true && showsRepeats(item, client),
        deliveries: (states[i] ?? []).map((one) => {
          const { subscription, state, outcome, isFailing } = one;
          const failed = failures?.get(one);
          return {
            subscription,
            state,
            outcome,
            isFailing,
            ...(visible?.inFile.has(subscription) === false && { isRemoved: true as const }),
            ...(failed && { failure: failureOf(one, failed) }),
          };
        }),
      });
    }
    return summaries;
  }

  async #read(request: PageRequest): Promise<EventPage> {
    const { filter, visible, query, history, shown = (item) => item, before, from, limit, isWanted } = request;
    const {
      space,
      source,
      reach = { space, sources: source ? [source] : undefined },
      client,
      repeat,
      type,
      ids,
      sinceMs = 0,
      untilMs,
    } = filter;
    const snippets = new Map<string, Snippet>();
    let isAbandoned = false;
    function* finds(id: string, work: Work<Snippet | null>): Work<boolean> {
      let step = work.next();
      for (; step.done !== true; step = work.next()) {
        yield;
        // A long text in a large item can take a minute, and other searches wait for this turn.
        isAbandoned ||= !isWanted();
        if (isAbandoned) return false;
      }
      if (step.value !== null) snippets.set(id, step.value);
      return step.value !== null;
    }
    function* keeps(stored: Item): Work<boolean> {
      if (!takesSource(reach, stored.source)) return false;
      const item = shown(stored);
      if (client !== undefined && !isSavedBy(item, client)) return false;
      if (repeat !== undefined && !showsRepeats(item, client)) return false;
      if (ids?.has(item.id) === false) return false;
      if (type !== undefined && !isOfType(eventTypeOf(item, yield* treeOf(item)), type)) return false;
      return query === undefined || history !== undefined || (yield* finds(item.id, query.findIn(item)));
    }
    const origin = originTermsOf(filter);
    const terms = (query?.terms ?? [[]]).map((list) => [...list, ...origin]);
    const options = { terms, originTerms: [origin], keeps, pace: this.#pace };
    const ranges = before.map((end, partition) => ({
      partition,
      after: positionBefore(inOrder({ ms: sinceMs, seq: 0 }, from?.[partition] ?? BEGINNING)[1]),
      before: untilMs === undefined ? end : inOrder(end, { ms: untilMs, seq: 0 })[0],
    }));
    const scan =
      query && history
        ? scanHistory(this.#store, history, (id, text) => this.run(finds(id, query.findInHistory(text))))
        : this.#scanFor(filter, visible);
    const startedMs = performance.now();
    const { emptyMs, startedMs: withItemsMs } = this.#times;
    const { items, ...page } = await mergePage(ranges, (range) => scan(range, options), {
      items: isWanted() ? limit : 0,
      isTimeUp: (found) => !isWanted() || performance.now() - startedMs >= (found === 0 ? emptyMs : withItemsMs),
    });
    if (query?.readsAll === true && !history && origin.length === 0 && !client && page.covered >= MIN_MEASURED_ITEMS)
      this.#msPerItem = (this.#msPerItem + (performance.now() - startedMs) / page.covered) / 2;
    const summaries = await this.summariesOf(items.map(shown), visible, client);
    const events = summaries.map((summary) => ({ ...summary, snippet: snippets.get(summary.id) }));
    return { ...page, events, rest: isAbandoned ? before : page.rest };
  }

  #scanFor({ state, subscription, status, repeat, ids }: EventFilter, visible: VisibleSubscriptions | null): Scan {
    const positions = ids && [...ids].flatMap((id) => parseItemId(id) ?? []);
    const plain = positions
      ? scanAt(this.#store, async (n) => positions.filter(({ partition }) => partition === n))
      : this.log.scan;
    const scan = repeat === undefined ? plain : scanDiffering(this.#store, this.#repeats);
    if ((state ?? subscription ?? status) === undefined) return scan;
    const names = visible?.names.filter((name) => subscription === undefined || name === subscription) ?? [];
    if (visible === null || names.length === 0) return async function* () {};
    const chosen = { ...visible, names };
    if (repeat === undefined && (state === 'failing' || state === 'parked'))
      return scanTroubled(this.#store, chosen, [state], status);
    if (state !== undefined || status === undefined || status.startsWith('2'))
      return scanInState(scan, chosen, state, status);
    // The status of an error is about failing and parked events, unless a state says otherwise.
    if (repeat === undefined) return scanTroubled(this.#store, chosen, ['failing', 'parked'], status);
    return scanInState(scan, chosen, 'troubled', status);
  }
}

/** Other clients can repeat an event of a source. */
const showsRepeats = ({ source }: Item, client = source): boolean => source === client;

const timeOf = (ms: number | null | undefined): string | null => (ms ? new Date(ms).toISOString() : null);

const failureOf = ({ state, dueMs }: ItemState, { attempts, last }: Failed): EventFailure => ({
  status: last?.status ?? null,
  error: last?.error ?? null,
  at: timeOf(last?.atMs),
  attempts,
  // While it is leased, `dueMs` is the end of the lease.
  nextAttemptAt: state === 'waiting' ? timeOf(dueMs) : null,
});

function isOfType(type: string | null, wanted: string): boolean {
  const [name, pattern] = [type?.toLowerCase(), wanted.toLowerCase()];
  return name !== undefined && (pattern.endsWith('*') ? name.startsWith(pattern.slice(0, -1)) : name === pattern);
}

/** They let the archive skip blocks of other sources and spaces. Nearly all blocks have items without a space. */
function originTermsOf({ space, source }: EventFilter): number[] {
  if (source !== undefined) return [termOfOrigin('source', source)];
  return space === '' ? [] : [termOfOrigin('space', space)];
}
