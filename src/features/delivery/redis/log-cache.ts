// The entries that were read last from one master. All subscriptions of an instance share them, so each content is read once.
//
// An entry may not be confirmed yet, and after a failover its id can belong to another item. So entries are read on the
// connection of the script, and count only while that connection lasts: a confirmed script there confirms them, too.
import type { Item } from '../../../model/item.ts';
import { isAfter, isBefore, type ItemPosition, type LogPosition, positionOf } from '../../../model/log-id.ts';
import {
  LARGE_ENTRY_BYTES,
  type LogEntry,
  type LogPage,
  type LogReader,
  READ_BYTES,
} from '../../../redis/data/log-reader.ts';
import type { Shard } from '../../../redis/data/shards.ts';
import { itemOf, type RawEntry } from '../../../redis/data/stream-entry.ts';
import type { LogState } from './delivery-calls.ts';

/** Sizes are lengths of fields, in bytes or characters. */
const MAX_CACHED_SIZE = 16_777_216;
const MAX_PAGES_OF_A_LOG = 16;
const UNUSED_FOR_MS = 10_000;
const MAX_READ_ENTRIES = 192;
/** A read that waits can limit only the number of entries, so their size is guessed from the last ones. */
const FIRST_GUESS = 65_536;

export type Entry = {
  readonly id: string;
  readonly position: ItemPosition;
  readonly item: Item;
  readonly size: number;
};

/** A large entry whose content was not read. `LogCache.whole` reads it. */
export type Omitted = Omit<Entry, 'item'> & { readonly item?: undefined };

/** When a read began and ended, by the clock of the cache. */
export type Read = { readonly startedAt: number; readonly endedAt: number };

export type Page = {
  readonly partition: number;
  /** The entries follow this position without a gap. */
  readonly from: ItemPosition;
  readonly entries: readonly (Entry | Omitted)[];
  /** One large entry that was read by its id. Nothing is known of those around it. */
  readonly isSingle?: true;
  readonly isEnd: boolean;
  readonly read: Read;
  /** What was known of the log before the read. */
  readonly before: Pick<LogState, 'saved' | 'deleted'>;
};

export type LogCounts = Pick<LogState, 'partition' | 'saved' | 'deleted' | 'expired'>;

const NOTHING_KNOWN = { saved: 0, deleted: -1 };

export function entryOf(entry: RawEntry, partition: number): Entry {
  const [id, fields] = entry;
  const size = fields.reduce((sum, field) => sum + field.length, 0);
  return { id, position: positionOf(id, partition), item: itemOf(entry, partition), size };
}

function listedOf([id, fields, size]: LogEntry, partition: number): Entry | Omitted {
  return size === undefined ? entryOf([id, fields], partition) : { id, position: positionOf(id, partition), size };
}

const sizeOf = ({ entries }: Page): number => entries.reduce((sum, { item, size }) => sum + (item ? size : 0), 0);

export class LogCache {
  readonly #shard: Shard;
  readonly #log: LogReader;
  /** By partition, newest first. */
  readonly #pages = new Map<number, Page[]>();
  /** Oldest first. */
  readonly #allPages = new Set<Page>();
  readonly #reads = new Map<string, Promise<Page[]>>();
  #logs: ReadonlyMap<number, LogCounts> = new Map();
  #size = 0;
  #largest = FIRST_GUESS;
  #clock = 0;
  #socket: unknown;
  #epoch = 0;
  #expiry: NodeJS.Timeout | undefined;

  constructor(shard: Shard, log: LogReader) {
    this.#shard = shard;
    this.#log = log;
  }

  /** Changes with the connection of the script. What was read in another epoch must not be used. */
  epoch(): number {
    const { stream } = this.#shard.deliveries.redis;
    if (stream !== this.#socket) {
      this.#socket = stream;
      this.#epoch++;
      this.clear();
    }
    return this.#epoch;
  }

  now(): number {
    return ++this.#clock;
  }

  /** Learns from a take. Forgets expired entries, and after an erasure all entries of that log. */
  observe(logs: readonly LogCounts[]): void {
    const before = this.#logs;
    this.#logs = new Map(logs.map((log) => [log.partition, log]));
    for (const [partition, pages] of this.#pages) {
      const [was, is] = [before.get(partition), this.#logs.get(partition)];
      if (was?.deleted === is?.deleted && was?.expired === is?.expired) continue;
      for (const page of pages) if (!this.#isCurrent(page)) this.#remove(page);
    }
  }

  /** The same for one log, from a reply that may be older than the last take. */
  observeOne(log: LogCounts): void {
    const known = this.#logs.get(log.partition);
    const isNews = known === undefined || log.deleted > known.deleted || isAfter(log.expired, known.expired);
    if (isNews) this.observe([...this.#logs.values(), log]);
  }

  /** A page with entries after this position, or else one that ends there. */
  pageAfter(position: ItemPosition): Page | undefined {
    let ending: Page | undefined;
    for (const page of this.#pages.get(position.partition) ?? []) {
      const last = page.entries.at(-1)?.position ?? null;
      if (page.isSingle || isBefore(position, page.from) || isBefore(last, position)) continue;
      if (isBefore(position, last)) return page;
      ending ??= page;
    }
    return ending;
  }

  /** The entry with this id, from the cache or else from the log. See `LogReader.at`. */
  async at(position: LogPosition): Promise<Entry | Omitted | null> {
    return this.#cached(position) ?? this.#loadSingle(position, LARGE_ENTRY_BYTES);
  }

  /** The entry with its content, or null if it is gone. The caller bounds how many it reads, see `ReadTurn`. */
  async whole(entry: Entry | Omitted): Promise<Entry | null> {
    if (entry.item !== undefined) return entry;
    const position = { partition: entry.position.partition, id: entry.id };
    const cached = this.#cached(position);
    if (cached?.item !== undefined) return cached;
    const read = await this.#loadSingle(position);
    if (read?.item !== undefined) return read;
    for (const page of this.#pages.get(position.partition) ?? []) this.#remove(page);
    return null;
  }

  /** Reads a page after each position, of about `count` entries if they are small enough. */
  read(positions: readonly LogPosition[], count: number): Promise<Page[]> {
    this.epoch();
    const name = JSON.stringify(positions);
    const running = this.#reads.get(name);
    if (running !== undefined) return running;
    const { redis } = this.#shard.deliveries;
    const reading = this.#load(positions, count, (most) => this.#log.after(redis, positions, most));
    const forget = (): unknown => this.#reads.get(name) === reading && this.#reads.delete(name);
    this.#reads.set(name, reading);
    reading.then(forget, forget);
    return reading;
  }

  /** Waits on another connection for the next entries. They are kept if both connections lead to the same server. */
  readWaiting(positions: readonly LogPosition[], count: number, blockMs: number): Promise<Page[]> {
    const { waits, deliveries } = this.#shard;
    const [own, other] = [deliveries.redis.stream, waits.stream];
    const isSameServer =
      own?.remotePort !== undefined &&
      own.remotePort === other?.remotePort &&
      own.remoteAddress === other.remoteAddress;
    return this.#load(positions, count, (most) => this.#log.after(waits, positions, most, blockMs), isSameServer);
  }

  clear(): void {
    this.#pages.clear();
    this.#allPages.clear();
    this.#reads.clear();
    this.#size = 0;
  }

  #cached({ partition, id }: LogPosition): Entry | Omitted | undefined {
    this.epoch();
    let omitted: Omitted | undefined;
    for (const { entries } of this.#pages.get(partition) ?? []) {
      const cached = entries.find((entry) => entry.id === id);
      if (cached?.item !== undefined) return cached;
      omitted ??= cached;
    }
    return omitted;
  }

  async #loadSingle({ partition, id }: LogPosition, maxBytes?: number): Promise<Entry | Omitted | null> {
    const [epoch, before, startedAt] = [this.epoch(), this.#logs.get(partition) ?? NOTHING_KNOWN, this.now()];
    const found = await this.#log.at(this.#shard.deliveries.redis, { partition, id }, maxBytes);
    const entry = found && listedOf(found, partition);
    if (entry !== null && entry.size > LARGE_ENTRY_BYTES && epoch === this.epoch()) {
      const read = { startedAt, endedAt: this.now() };
      this.#keep({ partition, from: entry.position, entries: [entry], isSingle: true, isEnd: false, read, before });
    }
    return entry;
  }

  async #load(
    positions: readonly LogPosition[],
    count: number,
    read: (count: number) => Promise<LogPage[]>,
    mayKeep = true,
  ): Promise<Page[]> {
    const [epoch, logs, startedAt] = [this.epoch(), this.#logs, this.now()];
    const inAll = Math.min(MAX_READ_ENTRIES, READ_BYTES / this.#largest);
    const found = await read(Math.max(1, Math.min(count, Math.floor(inAll / positions.length))));
    const times = { startedAt, endedAt: this.now() };
    const starts = new Map(positions.map(({ partition, id }) => [partition, id]));
    const pages = found.map(({ partition, entries, isEnd }) => ({
      partition,
      from: positionOf(starts.get(partition) ?? '0-0', partition),
      entries: entries.map((entry) => listedOf(entry, partition)),
      isEnd,
      read: times,
      before: logs.get(partition) ?? NOTHING_KNOWN,
    }));
    const sizes = pages.flatMap(({ entries }) => entries.map(({ size }) => size));
    if (sizes.length > 0) this.#largest = Math.max(this.#largest / 2, ...sizes);
    if (mayKeep && epoch === this.epoch()) for (const page of pages) this.#keep(page);
    return pages;
  }

  #isCurrent({ partition, before, entries }: Page): boolean {
    const log = this.#logs.get(partition);
    return (
      log?.deleted === before.deleted && isBefore(positionOf(log.expired, partition), entries[0]?.position ?? null)
    );
  }

  #keep(page: Page): void {
    if (!this.#isCurrent(page)) return;
    const ofLog = [page, ...(this.#pages.get(page.partition) ?? [])];
    this.#pages.set(page.partition, ofLog);
    this.#allPages.add(page);
    this.#size += sizeOf(page);
    for (const old of ofLog.slice(MAX_PAGES_OF_A_LOG)) this.#remove(old);
    for (const old of this.#allPages) {
      if (this.#size <= MAX_CACHED_SIZE) break;
      // Its removal would free nothing, and Redis would have to measure its large entry again.
      if (sizeOf(old) > 0) this.#remove(old);
    }
    this.#expiry = this.#expiry?.refresh() ?? setTimeout(() => this.clear(), UNUSED_FOR_MS).unref();
  }

  #remove(page: Page): void {
    this.#allPages.delete(page);
    this.#size -= sizeOf(page);
    this.#pages.set(page.partition, this.#pages.get(page.partition)?.filter((other) => other !== page) ?? []);
  }
}
