// Brings rejected webhooks to their store. No response waits for it, and strangers cannot make it grow.
import { setTimeout } from 'node:timers/promises';
import type { RejectedStore, RejectedWrite, NotKeptReason, ToKeep } from './rejected-store.ts';

const MIB = 1_048_576;
/** Of webhooks that wait or are being written. One source leaves room for the others, and its largest webhook for its next ones. */
const MAX_WAITING_BYTES = 32 * MIB;
const MAX_WAITING_BYTES_OF_SOURCE = 14 * MIB;
/** Redis refuses a value over 16 MiB, and that write would be retried for ever. Only a compressed body, kept in both forms, gets there. */
const MAX_RECORD_BYTES = 15 * MIB;
/** Limits how long a script takes. */
const WRITTEN_BYTES_AT_ONCE = MIB;
const PAUSE_MS = 50;
const PAUSE_AFTER_FAILURE_MS = 1_000;
/** For so long, webhooks that do not fit are counted without asking the store. */
const QUOTA_KNOWN_MS = 1_000;

/** The two least costs limit the work of verifying all: that for tiny requests, and for those that compress very well. */
const MIN_COST_BYTES = 2_048;
const MIN_COST_OF_SIZE = 1 / 8;
/** To estimate memory: the bytes of its key and index entry, and a factor for what the allocator of Redis rounds up. */
const ENTRY_BYTES = 300;
const ROUNDING = 1.25;

type Rejected = Pick<ToKeep, 'source' | 'id' | 'atMs'> & {
  readonly bodyBytes: number;
  /** Not called if there is no quota left anyway. */
  readonly pack: () => Buffer;
};

export class RejectedQueue {
  readonly #store: Pick<RejectedStore, 'add'>;
  readonly #sources: () => number;
  readonly #waiting: ToKeep[] = [];
  readonly #waitingBytes = new Map<string, number>();
  /** By source and reason. */
  readonly #notKept = new Map<string, RejectedWrite['notKept'][number]>();
  #quota: { readonly bytes: ReadonlyMap<string, number>; readonly untilMs: number } = { bytes: new Map(), untilMs: 0 };
  #writing: Promise<void> | null = null;
  #isClosed = false;

  /** `sources` returns how many share the budget. */
  constructor(store: Pick<RejectedStore, 'add'>, sources: () => number) {
    this.#store = store;
    this.#sources = sources;
  }

  /** Returns whether it waits for the store. Otherwise it is counted. */
  keep(webhook: Rejected): boolean {
    const reason = this.#add(webhook);
    if (reason !== null) this.countNotKept(webhook.source, reason, webhook.atMs);
    return reason === null;
  }

  #add({ bodyBytes, pack, ...webhook }: Rejected): NotKeptReason | null {
    const { source } = webhook;
    const leastBytes = Math.max(MIN_COST_BYTES, bodyBytes * MIN_COST_OF_SIZE);
    const quotaBytes = performance.now() < this.#quota.untilMs ? this.#quota.bytes.get(source) : undefined;
    if (leastBytes > (quotaBytes ?? Infinity)) return 'no-room';
    if (this.#isFullFor(source)) return 'overloaded';

    const record = pack();
    const costBytes = Math.ceil(Math.max(leastBytes, record.length * ROUNDING + ENTRY_BYTES));
    if (record.length > MAX_RECORD_BYTES) return 'too-large';
    if (costBytes > (quotaBytes ?? Infinity)) return 'no-room';
    this.#waiting.push({ ...webhook, costBytes, record });
    this.#waitingBytes.set(source, (this.#waitingBytes.get(source) ?? 0) + costBytes);
    this.#writing ??= this.#writeAll();
    return null;
  }

  countNotKept(source: string, reason: NotKeptReason, atMs: number): void {
    const key = `${source} ${reason}`;
    const { count = 0, firstMs = atMs } = this.#notKept.get(key) ?? {};
    this.#notKept.set(key, { source, reason, count: count + 1, firstMs, lastMs: atMs });
    this.#writing ??= this.#writeAll();
  }

  /** Resolves when all is written, or the store has failed. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#writing;
  }

  #isFullFor(source: string): boolean {
    const allBytes = [...this.#waitingBytes.values()].reduce((sum, bytes) => sum + bytes, 0);
    return (this.#waitingBytes.get(source) ?? 0) >= MAX_WAITING_BYTES_OF_SOURCE || allBytes >= MAX_WAITING_BYTES;
  }

  async #writeAll(): Promise<void> {
    while (this.#waiting.length + this.#notKept.size > 0) {
      const isWritten = await this.#writeSome();
      if (this.#isClosed && !isWritten) break;
      if (!this.#isClosed) await setTimeout(isWritten ? PAUSE_MS : PAUSE_AFTER_FAILURE_MS, undefined, { ref: false });
    }
    this.#writing = null;
  }

  async #writeSome(): Promise<boolean> {
    let bytes = 0;
    const end = this.#waiting.findIndex(({ costBytes }) => (bytes += costBytes) >= WRITTEN_BYTES_AT_ONCE);
    const webhooks = this.#waiting.slice(0, end === -1 ? undefined : end + 1);
    const notKept = new Map(this.#notKept);
    try {
      const quota = await this.#store.add({ webhooks, notKept: [...notKept.values()], sources: this.#sources() });
      if (webhooks.length > 0) this.#quota = { bytes: quota, untilMs: performance.now() + QUOTA_KNOWN_MS };
    } catch {
      return false;
    }
    this.#waiting.splice(0, webhooks.length);
    for (const { source, costBytes } of webhooks) {
      const left = (this.#waitingBytes.get(source) ?? 0) - costBytes;
      if (left > 0) this.#waitingBytes.set(source, left);
      else this.#waitingBytes.delete(source);
    }
    for (const [key, written] of notKept) {
      const now = this.#notKept.get(key) ?? written;
      if (now === written) this.#notKept.delete(key);
      else this.#notKept.set(key, { ...now, count: now.count - written.count });
    }
    return true;
  }
}

/** Rejected webhooks that can be accepted later. */
export type RejectedWebhooks = { readonly queue: RejectedQueue; readonly store: RejectedStore };
