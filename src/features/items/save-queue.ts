// Saves items. Requests for the same item share a save. It goes through these steps until each of them has its response:
//
//   step    ends when                                         next     the client gets
//   queue   its shard commits the next batch, see commit-queue.ts     commit
//   commit  the store has decided                                      201, 409 duplicate, or 422 key reused
//           … but not about a request that came later         queue
//           another instance is saving the item               busy
//           … for longer than LOCK_WAIT_MS                             409 save in progress
//           it is not confirmed, so it may be saved or not    retry
//           the store is full                                          507; after a retry 503
//           … but it is freeing memory                        retry    503 at the deadline
//   busy    25 to 100 ms have passed                          queue
//   retry   the same; or it gets memory (`MemoryWaitQueue`)   queue
//
// The versions of one object share no save. They wait for each other, in the order of their arrival.
//
// Requests whose deadline passes get a 503 when their save leaves the queue, or would wait again. A full or closed queue
// accepts none (503). `PendingSave.settle` decides what follows a commit.
import type { Identity } from '../../model/content.ts';
import { ServiceFailure } from '../../model/errors.ts';
import { CommitQueue } from './commit-queue.ts';
import { PendingSave } from './pending-save.ts';
import type { Clock, OpenStore, SaveResult } from '../../model/ports.ts';
import { retryDelayMs } from '../../model/retry.ts';
import { type SaveOutcome, type SaveRequest, senderOf, type Waiter } from '../../model/save.ts';
import { TransientMap } from '../../model/transient-map.ts';

type SaveObserver = {
  joined(): void;
  /** A commit is over. */
  committed(batchSize: number, durationMs: number): void;
};

/** What the queue needs of the store. */
export type QueueStore = Pick<OpenStore, 'saves' | 'reserveKey' | 'answerCounter'> & {
  readonly checks: Pick<OpenStore['checks'], 'savesForbiddenBy'>;
};

type SaveQueueDeps = {
  readonly store: QueueStore;
  readonly clock: Clock;
  readonly observer: SaveObserver;
  /** Uniform in [0, 1). */
  readonly random: () => number;
};

type SaveQueueOptions = {
  readonly maxPendingSaves: number;
  /** How long to wait for an item that another instance is saving. */
  readonly maxBusyMs: number;
};

type NextVersion = { readonly request: SaveRequest; readonly waiter: Waiter; readonly sinceMs: number };

/** Queues that were idle for this long can be removed. The names of shards change with their nodes. */
const MAX_IDLE_MS = 60_000;
/** The share of the queue that shards without a master can fill. The rest is for the others. */
const MAX_FAILING_SHARE = 0.75;
/** In a full queue, a sender can still have this share, up to `MAX_RESERVE_SHARE` for all of them. */
const RESERVED_SHARE = 0.01;
const MAX_RESERVE_SHARE = 0.25;
/** While the store frees memory, more saves of one sender would only be held and saved once more, which slows the archiver down. */
const ENOUGH_WITHOUT_MEMORY = 32;
/** If freeing memory takes longer, it is a fault like a failover. */
const MAX_MEMORY_WAIT_MS = 3_000;

/** Whether the sender sent the item again. A webhook that is saved late can find its own first save, which is no repeat. */
function isRepeat({ item, isWithdrawn }: SaveRequest, outcome: SaveOutcome): boolean {
  if (outcome.kind === 'replayed') return item.original?.receivedMs === undefined;
  return outcome.kind === 'duplicate' && outcome.isErased !== true && isWithdrawn?.() !== true;
}

export class SaveQueue {
  readonly #deps: SaveQueueDeps;
  readonly #options: SaveQueueOptions;
  readonly #byIdentity = new TransientMap<string, PendingSave>();
  /** By the digest of their object: the versions that wait for the save of an earlier one. */
  readonly #nextVersions = new Map<string, NextVersion[]>();
  /** By the name of their shard. */
  readonly #queues = new Map<string, CommitQueue>();
  /** Saves that wait for their retry. */
  readonly #retries: PendingSave[] = [];
  #pending = 0;
  #arrivals = 0;
  readonly #pendingOf = new Map<string, number>();
  #lacksMemory = false;
  #savedMs = Number.NEGATIVE_INFINITY;
  #closed = false;
  readonly #idle = new Set<() => void>();

  constructor(deps: SaveQueueDeps, options: SaveQueueOptions) {
    this.#deps = deps;
    this.#options = options;
  }

  get pending(): number {
    return this.#pending;
  }

  /**
   * Whether the store works, but this sender has so much waiting that it should add no more now. Never in a failover, in
   * which webhooks must go on to be held.
   */
  isBehind(sender: string): boolean {
    // Also after a success: further saves then join those that still wait, and no reply of the store shows that.
    const lacksMemory = this.#lacksMemory || this.#queues.values().some((queue) => queue.waitsForMemory);
    const isFreeingMemory = lacksMemory && this.#deps.clock.nowMs() - this.#savedMs < MAX_MEMORY_WAIT_MS;
    if (isFreeingMemory && (this.#pendingOf.get(sender) ?? 0) >= ENOUGH_WITHOUT_MEMORY) return true;
    return this.#queues.values().some((queue) => queue.isBehind(sender));
  }

  /**
   * Saves an item. The waiter can get a `ServiceFailure`, even before this returns: `overloaded` if too many saves wait,
   * `draining` after `close`, or the last failure of the store at the deadline. Repeating the request is safe.
   */
  submit(request: SaveRequest, waiter: Waiter): void {
    const { reserveKey } = this.#deps.store;
    if (reserveKey === null || request.tokenKind !== 'key') return this.#add(request, waiter);
    const refusal = this.#refusal();
    if (refusal !== null) return waiter(refusal);
    reserveKey(request).then(
      (isFree) => (isFree ? this.#add(request, waiter) : waiter({ kind: 'key_reused' })),
      waiter,
    );
  }

  #add(request: SaveRequest, waiter: Waiter): void {
    const refusal = this.#refusal();
    if (refusal !== null) return waiter(refusal);
    if (this.#isFullFor(request)) return waiter(new ServiceFailure('overloaded', 'too many saves are waiting'));
    const inFlight = this.#byIdentity.get(request.identity.hex);
    if (inFlight !== undefined && request.identity.versionMark !== undefined) return this.#addVersion(request, waiter);
    // A held webhook must not inherit the position of its withdrawn save, because it would overtake older held ones from there.
    const isAbandoned = inFlight?.isWaitingForMemory === true && inFlight.expire(this.#deps.clock.nowMs());
    if (inFlight !== undefined && !isAbandoned) {
      this.#count(request, 1);
      this.#deps.observer.joined();
      inFlight.join(request, waiter);
      return;
    }
    const queue = this.#queueOf(request.identity);
    // Reject at once what would fail at its deadline.
    if (queue.waitMsOf(senderOf(request)) > request.deadlineMs - this.#deps.clock.nowMs())
      return waiter(new ServiceFailure('overloaded', 'so many saves are waiting that this one would be too late'));
    this.#count(request, 1);
    this.#begin(request, waiter, queue);
  }

  #begin(request: SaveRequest, waiter: Waiter, queue = this.#queueOf(request.identity)): void {
    const save = new PendingSave(request, waiter, this.#onAnswer, this.#arrivals++);
    this.#byIdentity.set(save.identity.hex, save);
    queue.add(save);
  }

  #addVersion(request: SaveRequest, waiter: Waiter): void {
    const { hex } = request.identity;
    const waiting = this.#nextVersions.get(hex) ?? [];
    this.#nextVersions.set(hex, waiting);
    waiting.push({ request, waiter, sinceMs: this.#deps.clock.nowMs() });
    this.#count(request, 1);
    request.trace?.enter('join');
  }

  /** While the versions of an object are being decided, the wait of an upload's next row does not count towards its deadline. */
  #beginNextVersion(hex: string, wasDecided: boolean): void {
    const waiting = this.#nextVersions.get(hex);
    const next = waiting?.shift();
    if (waiting?.length === 0) this.#nextVersions.delete(hex);
    if (next === undefined) return;
    const { request, waiter, sinceMs } = next;
    const waitedMs = wasDecided && request.upload !== undefined ? this.#deps.clock.nowMs() - sinceMs : 0;
    this.#begin({ ...request, deadlineMs: request.deadlineMs + waitedMs }, waiter);
  }

  /** Rejects new saves and resolves when all accepted ones are finished. */
  async close(): Promise<void> {
    this.#closed = true;
    if (this.#pending > 0) await new Promise<void>((resolve) => this.#idle.add(resolve));
  }

  /** Why no save is accepted, or null. */
  #refusal(): ServiceFailure | null {
    if (this.#closed) return new ServiceFailure('draining', 'this instance is shutting down');
    // Fail at once, because only an operator can solve these problems.
    const { savesForbiddenBy } = this.#deps.store.checks;
    return savesForbiddenBy && new ServiceFailure('store-unavailable', `nothing is saved: ${savesForbiddenBy.text}`);
  }

  #count(request: SaveRequest, change: 1 | -1): void {
    const sender = senderOf(request);
    const count = (this.#pendingOf.get(sender) ?? 0) + change;
    if (count === 0) this.#pendingOf.delete(sender);
    else this.#pendingOf.set(sender, count);
    this.#pending += change;
  }

  #isFullFor(request: SaveRequest): boolean {
    const { maxPendingSaves } = this.#options;
    if (this.#pending < maxPendingSaves * MAX_FAILING_SHARE) return false;
    const isQuiet = (this.#pendingOf.get(senderOf(request)) ?? 0) < Math.floor(maxPendingSaves * RESERVED_SHARE);
    if (isQuiet) return this.#pending >= maxPendingSaves * (1 + MAX_RESERVE_SHARE);
    return this.#pending >= maxPendingSaves || (this.#queues.size > 1 && this.#queueOf(request.identity).isFailing);
  }

  readonly #onAnswer = (request: SaveRequest, result: SaveOutcome | Error, waiter: Waiter): boolean => {
    const other = ('item' in result && result.kind === 'duplicate' && request.instead?.(result)) || null;
    if (other !== null) this.#add({ ...request, ...other }, waiter);
    else if ('item' in result && isRepeat(request, result)) {
      const answer = result.kind === 'duplicate' ? 'duplicates' : 'replayed';
      const contentDiffers = 'contentDiffers' in result && result.contentDiffers === true;
      // The unchanged rows of a catalogue would push all other notes out.
      const repeat =
        request.upload === undefined || contentDiffers ? { id: result.item.id, contentDiffers } : undefined;
      this.#deps.store.answerCounter.add(request.identity, answer, repeat);
    }
    this.#count(request, -1);
    if (this.#pending === 0) for (const wake of this.#idle) wake();
    return other !== null;
  };

  readonly #end = (save: PendingSave, wasDecided = false): void => {
    const { hex, versionMark } = save.identity;
    if (this.#byIdentity.get(hex) === save) this.#byIdentity.delete(hex);
    if (versionMark !== undefined) this.#beginNextVersion(hex, wasDecided);
  };

  #queueOf(identity: Identity): CommitQueue {
    const shard = this.#deps.store.saves.shardOf(identity);
    return this.#queues.get(shard) ?? this.#openQueue(shard);
  }

  #openQueue(shard: string): CommitQueue {
    const idleSinceMs = this.#deps.clock.nowMs() - MAX_IDLE_MS;
    for (const [name, queue] of this.#queues) if (queue.isIdleSince(idleSinceMs)) this.#queues.delete(name);
    const { store, clock, observer } = this.#deps;
    const queue = new CommitQueue({
      store: store.saves,
      clock,
      committed: (batchSize, durationMs) => observer.committed(batchSize, durationMs),
      settled: this.#settled,
      expired: this.#end,
    });
    this.#queues.set(shard, queue);
    return queue;
  }

  readonly #settled = (save: PendingSave, result: SaveResult | Error, sentMs: number): void => {
    if (!(result instanceof Error)) this.#noteMemory(result);
    if ('later' in result) return void result.later.then((final) => this.#settled(save, final, sentMs));
    const { clock, random } = this.#deps;
    const next = save.settle(result, sentMs, clock.nowMs(), this.#options.maxBusyMs);
    if (next === null) return this.#end(save, 'position' in result);
    if (next === 'queue') return this.#queueOf(save.identity).add(save);
    if ('nextFreeMemory' in result) return this.#queueOf(save.identity).waitForMemory(save, result.nextFreeMemory);
    // One retry for all. Thousands of single ones would keep the process too busy to reconnect.
    if (this.#retries.push(save) > 1) return;
    void clock.delay(retryDelayMs(random())).then(() => this.#retryAll());
  };

  #noteMemory(result: SaveResult): void {
    if (result.kind === 'saved') this.#savedMs = this.#deps.clock.nowMs();
    if (result.kind === 'saved' || result.kind === 'unknown' || result.kind === 'full') this.#lacksMemory = false;
    if (result.kind === 'freeing_memory') this.#lacksMemory = true;
  }

  #retryAll(): void {
    // Their items may have moved to other shards.
    for (const save of this.#retries.splice(0)) this.#queueOf(save.identity).add(save);
  }
}
