// A feed in memory, filled by the test.
import type { FeedEvent, FeedReader, FeedStart, ItemFeed, ListCursor } from '../../src/model/ports.ts';

export class MemoryFeed implements ItemFeed {
  /** Where each consumer began. */
  readonly opened: FeedStart[] = [];
  readonly readers = new Set<MemoryReader>();
  /** Replaces `open`. */
  onOpen: () => Promise<void> = async () => {};
  /** What `skipExpired` returns. */
  expired: ListCursor | null = null;
  readonly #start: ListCursor;

  constructor(partitions: number) {
    this.#start = { order: 'asc', positions: Array.from({ length: partitions }, () => null) };
  }

  async open(from: FeedStart): Promise<FeedReader> {
    this.opened.push(from);
    await this.onOpen();
    const reader = new MemoryReader(typeof from === 'string' ? this.#start : from, () => this.readers.delete(reader));
    this.readers.add(reader);
    return reader;
  }

  async skipExpired(): Promise<ListCursor | null> {
    return this.expired;
  }

  close(): void {
    for (const reader of this.readers) reader.close();
  }
}

class MemoryReader implements FeedReader {
  readonly start: ListCursor;
  hasAll = true;
  /** The number of reads. */
  asked = 0;
  readonly #onClose: () => void;
  readonly #batches: (readonly FeedEvent[])[] = [];
  #isClosed = false;
  #wake = () => {};

  constructor(start: ListCursor, onClose: () => void) {
    this.start = start;
    this.#onClose = onClose;
  }

  /** Delivers these items; an empty list ends the wait. */
  push(...events: readonly FeedEvent[]): void {
    this.#batches.push(events);
    this.#wake();
  }

  async next(): Promise<readonly FeedEvent[] | null> {
    this.asked++;
    while (!this.#isClosed) {
      const batch = this.#batches.shift();
      if (batch !== undefined) return batch;
      await new Promise<void>((resolve) => (this.#wake = resolve));
    }
    return null;
  }

  isAtEnd(): boolean {
    return this.hasAll;
  }

  close(): void {
    this.#isClosed = true;
    this.#onClose();
    this.#wake();
  }
}
