// Collects notes and counts in memory, and writes them in batches. What exceeds a limit is dropped, so a flood costs bounded work.
import type { NewItem } from '../../model/content.ts';
import type { Item } from '../../model/item.ts';
import { type ItemPosition, parseItemId } from '../../model/log-id.ts';
import { aloneInSlices, type Steps } from '../../lib/slices.ts';
import { roundedMs } from './attempt-counter.ts';
import { differences } from './differences.ts';
import {
  type Counts,
  DIFFERING,
  type HistoryStore,
  type ItemNote,
  type Note,
  type Rejection,
  type Series,
  sumOfCounters,
  type CounterBatch,
  type Counter,
} from './store.ts';
import { UnwrittenCounters } from './unwritten-counters.ts';

/** Successes come in large numbers, and nobody waits for them. */
const USUAL_DELAY_MS = 3_000;
/** So many do not wait that long, or they would reach their limit under load. */
const FULL_BATCH = 500;
/** A failure or an action is written at once, unless the last write was less than this long ago. */
const URGENT_PAUSE_MS = 50;
const COUNTERS_DELAY_MS = 1_000;
/** Notes that wait or are being written. Most have 200 bytes, the largest 5 KB. */
const MAX_NOTES = 10_000;
/** Repeated requests that are compared within a second. The first one is compared whatever its size. */
const MAX_COMPARED = 50;
const MAX_COMPARED_BYTES = 1_048_576;

const ONE_DIFFERING: Counts = [...Array<number>(DIFFERING).fill(0), 1];

type Repeat = {
  readonly position: ItemPosition;
  readonly atMs: number;
  readonly saved: Item;
  readonly sent: NewItem;
  readonly isOutdated: boolean;
};

export class Recorder {
  readonly #store: HistoryStore;
  /** The time of day. */
  readonly #nowMs: () => number;
  readonly #notes: ItemNote[] = [];
  readonly #repeats: Repeat[] = [];
  #writing = 0;
  /** Resolves when all comparisons that have begun are written. */
  #comparing: Promise<unknown> = Promise.resolve();
  #compared = { count: 0, bytes: 0, untilMs: 0 };
  #next: { readonly timer: NodeJS.Timeout; readonly isUrgent: boolean } | null = null;
  #writtenMs = Number.NEGATIVE_INFINITY;
  readonly #counts = new Map<string, Counter>();
  /** Apart from the counts, because adding a counter would copy all durations for each request. */
  readonly #timed = new Map<string, { readonly series: Series; readonly durations: Record<string, number> }>();
  /** By source and reason. */
  readonly #rejections = new Map<string, { source: string; rejection: Rejection; count: number }>();
  readonly #unwritten: UnwrittenCounters;
  #countersTimer: NodeJS.Timeout | null = null;

  constructor(store: HistoryStore, nowMs: () => number) {
    this.#store = store;
    this.#nowMs = nowMs;
    this.#unwritten = new UnwrittenCounters(store);
  }

  note(position: ItemPosition, note: Note): void {
    const isSuccess = note.kind === 'attempt' && note.result === 'delivered';
    // Successes leave room for the others.
    if (this.#notes.length + this.#writing >= (isSuccess ? MAX_NOTES / 2 : MAX_NOTES)) {
      if (!isSuccess) this.#store.markLost(position);
      return;
    }
    this.#notes.push({ position, note });
    this.#writeLater(!isSuccess || this.#notes.length >= FULL_BATCH);
  }

  /** For a duplicate that differs. The comparison runs later, so that the response does not wait for it. */
  repeated(saved: Item, sent: NewItem, isOutdated = false): void {
    // `ClientWatch` counts those of clients. An older version is no sign of a wrong deduplication key.
    if (sent.original !== undefined && !isOutdated) this.count({ kind: 'source', name: saved.source }, ONE_DIFFERING);
    const position = parseItemId(saved.id);
    const nowMs = performance.now();
    if (nowMs > this.#compared.untilMs) this.#compared = { count: 0, bytes: 0, untilMs: nowMs + 1_000 };
    const compared = this.#compared;
    if (position === null || compared.count >= MAX_COMPARED || compared.bytes >= MAX_COMPARED_BYTES) return;
    compared.count++;
    for (const { content } of [saved, sent]) compared.bytes += (content.bytes ?? content.text).length;
    this.#repeats.push({ position, atMs: this.#nowMs(), saved, sent, isOutdated });
    this.#writeLater(true);
  }

  count(series: Series, counts: Counts, isEvent = false, eventMs?: number): void {
    this.add({ series, counts, isEvent, eventMs });
  }

  add(counter: Counter): void {
    const key = keyOf(counter.series);
    const known = this.#counts.get(key);
    this.#counts.set(key, known === undefined ? counter : sumOfCounters(known, counter));
    this.#writeCountersLater();
  }

  timed(series: Series, durationMs: number): void {
    const [key, ms] = [keyOf(series), roundedMs(durationMs)];
    const timed = this.#timed.get(key) ?? { series, durations: {} };
    timed.durations[ms] = (timed.durations[ms] ?? 0) + 1;
    this.#timed.set(key, timed);
    this.#writeCountersLater();
  }

  /** Only the first one of each reason within a second is described. */
  rejected(source: string, reason: string, describe: () => Omit<Rejection, 'atMs' | 'reason' | 'count'>): void {
    const key = `${source} ${reason}`;
    const known = this.#rejections.get(key);
    if (known !== undefined) return void known.count++;
    this.#rejections.set(key, {
      source,
      rejection: { atMs: this.#nowMs(), reason, count: 1, ...describe() },
      count: 1,
    });
    this.#writeCountersLater();
  }

  /** Writes the notes now. Never rejects. */
  async writeNotes(): Promise<void> {
    clearTimeout(this.#next?.timer);
    this.#next = null;
    this.#writtenMs = performance.now();
    if (this.#repeats.length > 0) {
      const [earlier, compared] = [this.#comparing, aloneInSlices(notesOf(this.#repeats.splice(0)))];
      this.#comparing = compared.then((notes) => this.#write(notes)).then(() => earlier);
    }
    await Promise.all([this.#write(this.#notes.splice(0)), this.#comparing]);
  }

  async #write(notes: readonly ItemNote[]): Promise<void> {
    this.#writing += notes.length;
    if (notes.length > 0) await this.#store.addNotes(notes);
    this.#writing -= notes.length;
  }

  /** Writes everything now. Never rejects. */
  async flush(): Promise<void> {
    await Promise.all([this.writeNotes(), this.#writeCounters()]);
  }

  #writeLater(isUrgent: boolean): void {
    if (this.#next !== null && (this.#next.isUrgent || !isUrgent)) return;
    clearTimeout(this.#next?.timer);
    const delayMs = isUrgent ? Math.max(0, this.#writtenMs + URGENT_PAUSE_MS - performance.now()) : USUAL_DELAY_MS;
    this.#next = { timer: setTimeout(() => void this.writeNotes(), delayMs).unref(), isUrgent };
  }

  #writeCountersLater(): void {
    this.#countersTimer ??= setTimeout(() => void this.#writeCounters(), COUNTERS_DELAY_MS).unref();
  }

  async #writeCounters(): Promise<void> {
    for (const { series, durations } of this.#timed.values())
      this.add({ series, counts: [], isEvent: false, attempts: { durations, causes: {}, streak: 0 } });
    this.#timed.clear();
    clearTimeout(this.#countersTimer ?? undefined);
    this.#countersTimer = null;
    const batch: CounterBatch = {
      atMs: this.#nowMs(),
      counts: [...this.#counts.values()],
      rejections: [...this.#rejections.values()].map(({ source, rejection, count }) => ({
        source,
        rejection: { ...rejection, count },
      })),
    };
    this.#counts.clear();
    this.#rejections.clear();
    if (batch.counts.length + batch.rejections.length > 0) this.#unwritten.add(batch);
    await this.#unwritten.write();
    if (!this.#unwritten.isEmpty) this.#writeCountersLater();
  }
}

const keyOf = ({ kind, name }: Series): string => `${kind} ${name}`;

function* notesOf(repeats: readonly Repeat[]): Steps<ItemNote[]> {
  const notes: ItemNote[] = [];
  for (const { position, atMs, saved, sent, isOutdated } of repeats)
    notes.push({
      position,
      note: { kind: 'repeat', atMs, ...(yield* differences(saved, sent)), ...(isOutdated && { isOutdated }) },
    });
  return notes;
}

/** The history is written through the recorder, and read from the store. */
export type HistoryAccess = { readonly recorder: Recorder; readonly store: HistoryStore };
