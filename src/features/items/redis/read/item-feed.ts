// The feed over the logs in Redis.
import { ServiceFailure } from '../../../../model/errors.ts';
import { isBefore, positionOf, type StreamPosition } from '../../../../model/log-id.ts';
import type { FeedEvent, FeedReader, FeedStart, ItemFeed, ListCursor } from '../../../../model/ports.ts';
import { retryDelayMs } from '../../../../model/retry.ts';
import { itemOf } from '../../../../redis/data/stream-entry.ts';
import type { FeedTails } from './feed-tails.ts';

export class RedisItemFeed implements ItemFeed {
  readonly #tails: FeedTails;
  /** The timeout to determine `latest`. */
  readonly #deadlineMs: number;

  constructor(tails: FeedTails, deadlineMs: number) {
    this.#tails = tails;
    this.#deadlineMs = deadlineMs;
  }

  async open(from: FeedStart): Promise<FeedReader> {
    this.#tails.use();
    try {
      const positions = await this.#positionsOf(from);
      if (this.#tails.isClosed) throw new ServiceFailure('draining', 'the feed is closed');
      return new Reader(this.#tails, positions, from === 'beginning');
    } catch (error) {
      this.#tails.release();
      throw error;
    }
  }

  async skipExpired({ order, positions }: ListCursor): Promise<ListCursor | null> {
    // If Redis does not respond, the reader finds missing items later.
    const expired = await this.#tails.expired();
    const isMissed = (at: StreamPosition | null, partition: number): boolean =>
      at !== null && isBefore(at, expired[partition] ?? null);
    if (!positions.some(isMissed)) return null;
    return { order, positions: positions.map((at, i) => (isMissed(at, i) ? (expired[i] ?? null) : at)) };
  }

  close(): void {
    this.#tails.close();
  }

  async #positionsOf(from: FeedStart): Promise<ListCursor['positions']> {
    if (from === 'beginning') return this.#tails.all.map(() => null);
    if (from !== 'latest') return from.positions;
    const tails = await this.#tails.fresh(this.#deadlineMs);
    if (tails !== null || this.#tails.isClosed) return tails ?? [];
    throw new ServiceFailure('store-unavailable', 'nothing could be confirmed for the feed');
  }
}

class Reader implements FeedReader {
  readonly start: ListCursor;
  readonly #tails: FeedTails;
  readonly #acceptsGaps: boolean;
  #positions: readonly (StreamPosition | null)[];
  #lastPartition = -1;
  #isClosed = false;

  /** `acceptsGaps`: the reader began with the oldest item, so it is no error if items expire before it reads them. */
  constructor(tails: FeedTails, positions: readonly (StreamPosition | null)[], acceptsGaps: boolean) {
    this.start = { order: 'asc', positions };
    this.#tails = tails;
    this.#positions = positions;
    this.#acceptsGaps = acceptsGaps;
  }

  async next(waitMs: number): Promise<readonly FeedEvent[] | null> {
    const untilMs = performance.now() + waitMs;
    while (!this.#hasEnded) {
      const partition = this.#partitionBehind();
      let pauseMs = untilMs - performance.now();
      if (partition !== null) {
        const events = await this.#read(partition);
        // A read can fail on an open connection, such as while Redis loads its data.
        if (events === null) pauseMs = Math.min(pauseMs, retryDelayMs());
        else if (events.length === 0) continue;
        else return this.#hasEnded ? null : events;
      }
      if (pauseMs <= 0) return [];
      await this.#tails.change(pauseMs);
    }
    return null;
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#tails.release();
  }

  get #hasEnded(): boolean {
    return this.#isClosed || this.#tails.isClosed;
  }

  isAtEnd(sinceMs: number): boolean {
    return this.#tails.areCheckedSince(sinceMs) && this.#partitionBehind() === null;
  }

  /** The next partition with unread items. Partitions take turns. */
  #partitionBehind(): number | null {
    const tails = this.#tails.all;
    for (let step = 1; step <= tails.length; step++) {
      const partition = (this.#lastPartition + step) % tails.length;
      if (isBefore(this.#positions[partition] ?? null, tails[partition] ?? null)) return partition;
    }
    return null;
  }

  async #read(partition: number): Promise<FeedEvent[] | null> {
    const position = this.#positions[partition] ?? null;
    const part = await this.#tails.read(partition, position);
    if (part === null) return null;
    if (!this.#acceptsGaps && position !== null && isBefore(position, part.expired)) {
      // The consumer reconnects, and `skipExpired` reports it.
      this.close();
      return [];
    }
    this.#lastPartition = partition;
    const events = part.entries.map((entry): FeedEvent => {
      this.#positions = this.#positions.with(partition, positionOf(entry[0], partition));
      return { item: itemOf(entry, partition), cursor: { order: 'asc', positions: this.#positions } };
    });
    // Entries missing before the tail were erased.
    if (part.isLast) this.#positions = this.#positions.with(partition, part.tail);
    return events;
  }
}
