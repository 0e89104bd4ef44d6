// Reads the next entries of all logs in the order of their ids, and judges them. The script gets the result as an offer.
import { comparePositions, isBefore, type ItemPosition, type LogPosition, positionOf } from '../../../model/log-id.ts';
import type { Decision, Wanted } from '../selection.ts';
import type { OfferedLog, OfferStep } from './delivery-calls.ts';
import type { Entry, LogCache, Omitted, Page } from './log-cache.ts';
import type { ReadTurn } from './read-turn.ts';

/** These bound the work of the script, and for how long judging keeps the instance from other work. */
const MAX_STEPS = 500;
const MAX_ENTRIES = 2_000;
const MAX_SIZE = 4_194_304;
const MIN_READ = 4;
/** Cached entries are offered beyond the need, because another instance may have taken the first ones. */
const SPARE = 8;
/** An instance that is alone reads for so many offers at once. Beside others, it would read their items, too. */
const READ_AHEAD = 8;

export type CandidateBatch = {
  readonly logs: readonly OfferedLog[];
  readonly steps: readonly OfferStep[];
  /** The wanted entries, by `nameOf`. */
  readonly entries: ReadonlyMap<string, Entry>;
  /** It reaches the end of all logs. */
  readonly isComplete: boolean;
  /** No further entry is known, although not every log was read to its end. */
  readonly hasAllKnown: boolean;
};

type Request = {
  readonly positions: readonly LogPosition[];
  readonly decide: (entry: Entry) => Decision;
  /** How many items can be handed out. */
  readonly needed: number;
  /** With so many, no log is read for more. By default `needed`. */
  readonly least?: number;
  readonly isOrdered: boolean;
  /** No other instance seems to take items of this subscription. */
  readonly isAlone: boolean;
  readonly turn: Pick<ReadTurn, 'take'>;
};

export const nameOf = ({ partition, id }: LogPosition): string => `${id}-${partition}`;

/** Goes through one log. */
class Cursor {
  readonly partition: number;
  readonly from: string;
  id: string;
  position: ItemPosition;
  /** That of `next`; without one, the page that ends here, if there is one. */
  page: Page | undefined;
  next: Entry | Omitted | undefined;
  /** The fewest erasures that were known when one of its entries was read. */
  deleted: number | undefined;

  constructor({ partition, id }: LogPosition) {
    this.partition = partition;
    this.from = id;
    this.id = id;
    this.position = positionOf(id, partition);
  }

  use(page: Page | undefined): void {
    this.page = page;
    this.next = page?.entries.find(({ position }) => isBefore(this.position, position));
  }

  advance(entry: Entry | Omitted, cache: LogCache): void {
    const page = this.page as Page;
    this.id = entry.id;
    this.position = entry.position;
    this.deleted = Math.min(this.deleted ?? Infinity, page.before.deleted);
    this.next = page.entries[page.entries.indexOf(entry) + 1];
    if (this.next !== undefined) return;
    const following = cache.pageAfter(this.position);
    if (isBefore(this.position, following?.entries.at(-1)?.position ?? null)) this.use(following);
  }

  /** Whether the log had no further entry when this page was read, or later. */
  wasAtEndFor({ read }: Page): boolean {
    return this.page?.read === read ? this.page.isEnd : this.wasAtEndAfter(read.endedAt);
  }

  wasAtEndAfter(time: number): boolean {
    return this.page !== undefined && this.page.isEnd && this.page.read.startedAt > time;
  }

  toLog(): OfferedLog {
    const saved = this.next === undefined && this.page?.isEnd === true ? this.page.before.saved : undefined;
    return { partition: this.partition, from: this.from, last: this.id, deleted: this.deleted, saved };
  }
}

/** Collects the steps. Unwanted entries in a row are one step, so that the script pays nothing for each. */
class Steps {
  readonly all: OfferStep[] = [];
  readonly entries = new Map<string, Entry>();
  readonly #unwanted = new Map<number, { partition: number; from: string; id: string; unwanted: number }>();
  readonly #keys = new Set<string>();
  #keyless = 0;
  #count = 0;
  #size = 0;

  /** How many of the items could be handed out together. */
  get independent(): number {
    return this.#keyless + this.#keys.size;
  }

  get isFull(): boolean {
    return this.all.length >= MAX_STEPS || this.#count >= MAX_ENTRIES || this.#size >= MAX_SIZE;
  }

  add({ partition, id: from }: Cursor, entry: Entry, wanted: Wanted | null): void {
    const { id } = entry;
    this.#count++;
    this.#size += entry.size;
    if (wanted === null) {
      const run = this.#unwanted.get(partition) ?? { partition, from, id, unwanted: 0 };
      this.#unwanted.set(partition, { ...run, id, unwanted: run.unwanted + 1 });
      return;
    }
    this.endRuns();
    this.all.push({ partition, from, id, ...wanted });
    this.entries.set(nameOf({ partition, id }), entry);
    if (wanted.key === '') this.#keyless++;
    else this.#keys.add(wanted.key);
  }

  endRuns(): void {
    this.all.push(...this.#unwanted.values());
    this.#unwanted.clear();
  }
}

function earliestOf(cursors: readonly Cursor[]): Cursor | undefined {
  let earliest: Cursor | undefined;
  for (const cursor of cursors) {
    if (cursor.next === undefined) continue;
    if (earliest?.next === undefined || comparePositions(cursor.next.position, earliest.next.position) < 0) {
      earliest = cursor;
    }
  }
  return earliest;
}

/** Throws the errors of `LogReader`. */
export async function readCandidates(cache: LogCache, request: Request): Promise<CandidateBatch> {
  const { positions, decide, needed, least = needed, isOrdered, isAlone, turn } = request;
  const startedAt = cache.now();
  const cursors = positions.map((position) => new Cursor(position));
  for (const cursor of cursors) cursor.use(cache.pageAfter(cursor.position));
  const steps = new Steps();
  let count = Math.max(MIN_READ, Math.ceil(((isAlone ? READ_AHEAD : 2) * needed) / cursors.length));
  const enough = isAlone ? needed : 2 * needed + SPARE;
  let isComplete = false;

  /** Whether a log without a known entry can have one that comes first. With an order key, that must be certain. */
  const mayHaveMore = (cursor: Cursor, next: Page | undefined): boolean => {
    if (next === undefined) return !cursor.wasAtEndAfter(startedAt);
    return isOrdered ? !cursor.wasAtEndFor(next) : cursor.page?.isEnd === false;
  };

  while (!isComplete && !steps.isFull && steps.independent < enough) {
    const earliest = earliestOf(cursors);
    const empty = cursors.filter(({ next }) => next === undefined);
    if (empty.some((cursor) => mayHaveMore(cursor, earliest?.page))) {
      if (steps.independent >= least) break;
      const pages = await cache.read(
        empty.map(({ partition, id }) => ({ partition, id })),
        count,
      );
      for (const cursor of empty) cursor.use(pages.find(({ partition }) => partition === cursor.partition));
      count *= 2;
    } else if (earliest?.next === undefined) {
      isComplete = true;
    } else {
      let entry: Entry | Omitted | null = earliest.next;
      if (entry.item === undefined) {
        entry = steps.independent < least && (await turn.take()) ? await cache.whole(entry) : null;
        if (entry === null) break;
      }
      const decision = decide(entry);
      steps.add(earliest, entry, decision instanceof Promise ? await decision : decision);
      earliest.advance(earliest.next, cache);
    }
  }
  steps.endRuns();
  const logs = cursors.map((cursor) => cursor.toLog());
  const hasAllKnown = cursors.every(({ next, page }) => next === undefined && page?.isEnd !== false);
  return { logs, steps: steps.all, entries: steps.entries, isComplete, hasAllKnown };
}
