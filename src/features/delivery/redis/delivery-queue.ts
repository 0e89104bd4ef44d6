// Gathers the calls of all workers of this instance, because one script for each call would cost many times as much.
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { ServiceFailure } from '../../../model/errors.ts';
import { retryDelayMs } from '../../../model/retry.ts';
import { waitAtMost } from '../../../lib/timeout.ts';
import { failureOf, reasonOf } from '../../../redis/connection/faults.ts';
import type { Shard } from '../../../redis/data/shards.ts';
import type { CallKind, DeliveryCalls, News } from './delivery-calls.ts';
import { type DeliveryScript, isError } from './delivery-script.ts';

/** The script has a budget of its own. These limits keep it from receiving much more than it can run. */
const MAX_BATCH = 200;
const MAX_BATCH_LENGTH = 131_072;
const MAX_PENDING = 50_000;
/** For how long to give back what was handed out to nobody. Then the leases end by themselves. */
const UNDO_FOR_MS = 60_000;
const MAX_HOLD_MS = 5;
const MAX_WAIT_MS = 250;

/**
 * When a call leaves. `soon`: with the others of this iteration of the event loop. `now`: only with those that have the same
 * cause. `later`: with the next call that is not as patient, or after `MAX_WAIT_MS`.
 */
export type Departure = 'now' | 'soon' | 'later';

/** A function is called each time that the call is sent. */
export type ArgsOf<K extends CallKind> = DeliveryCalls[K]['args'] | (() => DeliveryCalls[K]['args']);
type Reply<K extends CallKind> = { readonly reply: DeliveryCalls[K]['reply']; readonly nowMs: number };
type Pending = {
  readonly json: () => string;
  readonly deadlineMs: number;
  readonly resolve: (reply: Reply<CallKind>) => void;
  readonly reject: (error: Error) => void;
};

/** The partition is on another master or on its way there, or the subscription is not ready. The call can be repeated. */
export class TryAgain extends ServiceFailure {
  constructor(detail: string) {
    super('store-unavailable', detail);
  }
}

/** The calls for one master. One batch at a time; all that arrive meanwhile are the next one. */
export class DeliveryQueue {
  readonly #shard: Shard;
  readonly #script: DeliveryScript;
  readonly #onNews: (subscription: string, news: News) => void;
  readonly #holds = new Set<Promise<unknown>>();
  #pending: Pending[] = [];
  #isSending = false;
  /** Set while all pending calls may wait. */
  #waiting: NodeJS.Timeout | undefined;
  /** The first batch whose result is unknown, so that items may be leased to nobody. */
  #lost: { readonly batch: number; readonly atMs: number } | null = null;
  #isClosed = false;

  constructor(shard: Shard, script: DeliveryScript, onNews: (subscription: string, news: News) => void) {
    this.#shard = shard;
    this.#script = script;
    this.#onNews = onNews;
  }

  /** Repeats the call until it is confirmed. Throws `ServiceFailure` after the deadline (monotonic), or `TryAgain`. */
  run<K extends CallKind>(
    kind: K,
    args: ArgsOf<K>,
    deadlineMs: number,
    departure: Departure = 'soon',
  ): Promise<Reply<K>> {
    if (this.#isClosed) return Promise.reject(new ServiceFailure('draining', 'the deliveries are closed'));
    if (this.#pending.length >= MAX_PENDING) {
      return Promise.reject(new ServiceFailure('overloaded', 'too many calls of subscriptions wait'));
    }
    const json = (): string => JSON.stringify({ kind, ...(typeof args === 'function' ? args() : args) });
    return new Promise((resolve, reject) => {
      if (departure === 'later' && this.#pending.length === 0)
        this.#waiting = setTimeout(() => this.#sendNow(), MAX_WAIT_MS);
      this.#pending.push({ json, deadlineMs, resolve: resolve as Pending['resolve'], reject });
      if (departure !== 'later') this.#sendNow(departure);
    });
  }

  /** The next batch waits a moment for this work, which leads to a call. So a pull settles and takes in one script. */
  async holdFor<T>(work: Promise<T>): Promise<T> {
    this.#holds.add(work);
    try {
      return await work;
    } finally {
      this.#holds.delete(work);
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#sendNow();
  }

  #endWait(): void {
    clearTimeout(this.#waiting);
    this.#waiting = undefined;
  }

  #sendNow(departure: Departure = 'soon'): void {
    this.#endWait();
    if (!this.#isSending) void this.#sendAll(departure);
  }

  /** For calls that must be sent again. */
  #putBack(calls: readonly Pending[]): void {
    if (calls.length > 0) this.#endWait();
    this.#pending.unshift(...calls);
  }

  async #sendAll(first: Departure): Promise<void> {
    this.#isSending = true;
    for (
      let next = first;
      (this.#pending.length > 0 && this.#waiting === undefined) || this.#mustUndo();
      next = 'soon'
    ) {
      await this.#gather(next);
      if (!(await this.#send())) await sleep(retryDelayMs());
    }
    this.#lost = null;
    this.#isSending = false;
  }

  /** Lets the calls join that are about to come. */
  async #gather(departure: Departure): Promise<void> {
    // A tick that a microtask asks for runs after all microtasks.
    await (departure === 'now' ? new Promise((resolve) => process.nextTick(resolve)) : nextTurn());
    if (this.#holds.size === 0) return;
    await waitAtMost(Promise.allSettled(this.#holds), MAX_HOLD_MS);
    await nextTurn();
  }

  #mustUndo(): boolean {
    return !this.#isClosed && this.#lost !== null && performance.now() - this.#lost.atMs < UNDO_FOR_MS;
  }

  #nextBatch(): { readonly batch: readonly Pending[]; readonly calls: readonly string[] } {
    const calls: string[] = [];
    let length = 0;
    for (const { json } of this.#pending) {
      const call = json();
      calls.push(call);
      length += call.length;
      if (calls.length === MAX_BATCH || length >= MAX_BATCH_LENGTH) break;
    }
    return { batch: this.#pending.splice(0, calls.length), calls };
  }

  /** Returns whether the result is known. */
  async #send(): Promise<boolean> {
    this.#endWait();
    const { batch, calls } = this.#nextBatch();
    const undo = this.#lost === null ? [] : [JSON.stringify({ kind: 'undo', since: this.#lost.batch })];
    const result = await this.#script.run(this.#shard, [...undo, ...calls]);
    if (result.kind === 'unknown') {
      if (result.mayHaveRun !== null) this.#lost ??= { batch: result.mayHaveRun, atMs: performance.now() };
      this.#putBack(batch);
      this.#rejectLate(new ServiceFailure(failureOf(result.reason), `not confirmed: ${result.reason}`));
      return false;
    }
    this.#lost = null;
    const replies = result.replies.slice(undo.length);
    this.#putBack(batch.slice(replies.length));
    for (const [i, { resolve, reject }] of batch.slice(0, replies.length).entries()) {
      const reply = replies[i];
      if (isError(reply)) reject(errorOf(reply[1]));
      else resolve({ reply: reply as Reply<CallKind>['reply'], nowMs: result.nowMs });
    }
    for (const [subscription, news] of result.news) this.#onNews(subscription, news);
    return true;
  }

  #rejectLate(failure: ServiceFailure): void {
    const nowMs = performance.now();
    for (const { reject, deadlineMs } of this.#pending) if (deadlineMs <= nowMs) reject(failure);
    this.#pending = this.#pending.filter(({ deadlineMs }) => deadlineMs > nowMs);
  }
}

function errorOf(text: string): Error {
  if (reasonOf(new Error(text)) === 'moved') return new TryAgain(text);
  return new Error(`the delivery script failed: ${text}`);
}
