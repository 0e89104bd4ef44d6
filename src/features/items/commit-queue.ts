// Group commit: the saves of one shard gather while it commits, and leave with its next commit. Other shards do not wait.
import { costOfBytes, FairQueue } from './fair-queue.ts';
import type { PendingSave } from './pending-save.ts';
import type { Clock, NextFreeMemory, Overtaking, SaveStore, SaveResult } from '../../model/ports.ts';
import { MemoryWaitQueue } from './memory-wait-queue.ts';

// Limits how long a commit blocks the store: 500 items of 1 KB take about 10 ms.
const MAX_COMMIT_ITEMS = 500;
/** Of all contents, in characters. */
const MAX_COMMIT_LENGTH = 1_048_576;
/** A commit of this many waits for no further saves, because it costs little more per item than a larger one. */
const ENOUGH_SAVES = 100;
/**
 * The same for the length of its contents. Such a commit also leaves before the reply to the last one, so that Redis and this
 * process work at the same time: 7 % more real webhooks a second.
 */
const ENOUGH_LENGTH = 65_536;
/** How long a commit waits while further saves keep arriving. */
const MAX_GATHERING_MS = 5;
/** If this many saves wait, the next commit is sent before the reply to the last one, so that the store has work meanwhile. */
const MIN_SAVES_AHEAD = 12;
const MAX_COMMITS = 2;
/**
 * After a commit that took so long, the next ones go one at a time. While a replica is late, each blocks the connection for
 * a second, so with more of them all would time out.
 */
const SLOW_COMMIT_MS = 500;
/** The weight of the newest commit in the average, so that one slow commit rejects no saves. */
const NEWEST_WEIGHT = 0.25;
/** With so much of one sender waiting, further saves would make no commit cheaper. */
const ENOUGH_BACKLOG = 128;
/** A commit that takes longer waits for a fault to end, and not for other work. */
const STALLED_AFTER_MS = 600;

type Queued = { readonly save: PendingSave; readonly length: number };

type Commit = {
  readonly senders: ReadonlySet<string>;
  /** When it ends: the senders whose saves must wait for memory, with that result. */
  readonly refused: PromiseWithResolvers<ReadonlyMap<string, SaveResult>>;
};

type CommitQueueDeps = {
  readonly store: Pick<SaveStore, 'commit'>;
  readonly clock: Clock;
  /** A commit is over. */
  readonly committed: (batchSize: number, durationMs: number) => void;
  /** The save left the queue: with the result of a commit that began at `sentMs`. */
  readonly settled: (save: PendingSave, result: SaveResult | Error, sentMs: number) => void;
  /** The save left the queue: no request waits for it any more. */
  readonly expired: (save: PendingSave) => void;
};

export class CommitQueue {
  readonly #deps: CommitQueueDeps;
  /** With the size of their contents when they were added. */
  readonly #saves = new FairQueue<Queued>();
  #length = 0;
  readonly #withoutMemory: MemoryWaitQueue;
  /** The unfinished ones. */
  readonly #commits = new Set<Commit>();
  #isCommitDue = false;
  #isFailing = false;
  #isSlow = false;
  /** When the store last saved or found an item. */
  #workedMs = Number.NEGATIVE_INFINITY;
  #commitMs: number | null = null;
  #lastCommitEndedMs = Number.NEGATIVE_INFINITY;

  constructor(deps: CommitQueueDeps) {
    this.#deps = deps;
    this.#withoutMemory = new MemoryWaitQueue({
      clock: deps.clock,
      isCommitting: (sender) => this.#commits.values().some(({ senders }) => senders.has(sender)),
      released: (save) => this.#enqueue(save),
      expired: deps.expired,
    });
  }

  /** Whether the last commit decided nothing. */
  get isFailing(): boolean {
    return this.#isFailing;
  }

  get waitsForMemory(): boolean {
    return !this.#withoutMemory.isEmpty;
  }

  /** The expected wait of this sender's next save: the number of full batches before it, times their average duration. */
  waitMsOf(sender: string): number {
    const { size, lanes } = this.#saves;
    const batches = Math.max(size / MAX_COMMIT_ITEMS, this.#length / MAX_COMMIT_LENGTH);
    if (batches < 1) return 0;
    // Each of its waiting saves lets one of every other sender pass.
    const shareBefore = Math.min(1, ((this.#saves.laneOf(sender)?.entries.length ?? 0) * lanes.length) / size);
    return Math.floor(batches * shareBefore) * (this.#commitMs ?? 0);
  }

  /** See `SaveQueue.isBehind`. */
  isBehind(sender: string): boolean {
    const cost = this.#saves.laneOf(sender)?.cost ?? 0;
    return cost >= ENOUGH_BACKLOG && this.#deps.clock.nowMs() - this.#workedMs < STALLED_AFTER_MS;
  }

  /** Whether it has had nothing to do since then. */
  isIdleSince(sinceMs: number): boolean {
    const isEmpty = this.#saves.size === 0 && this.#withoutMemory.isEmpty;
    return this.#commits.size === 0 && isEmpty && this.#lastCommitEndedMs <= sinceMs;
  }

  add(save: PendingSave): void {
    if (!this.#withoutMemory.addIfSenderWaits(save)) this.#enqueue(save);
  }

  /** The store has refused this save. The others of its sender wait with it, or they would overtake it. */
  waitForMemory(save: PendingSave, nextFreeMemory: NextFreeMemory): void {
    this.#withoutMemory.add(save, nextFreeMemory);
    const lane = this.#saves.laneOf(save.sender);
    if (lane === undefined) return;
    while (lane.entries.length > 0) {
      const queued = this.#saves.shift(lane);
      this.#length -= queued.length;
      this.#withoutMemory.add(queued.save, nextFreeMemory);
    }
  }

  #enqueue(save: PendingSave): void {
    save.enter('queue');
    const length = save.contentLength;
    this.#saves.add(save.sender, { save, length }, { cost: costOfBytes(length) });
    this.#length += length;
    this.#commitSoon();
  }

  /** Commits after the first turn of the event loop that adds no save, because larger commits cost less per item. */
  #commitSoon(sinceMs?: number): void {
    if (this.#isCommitDue || !this.#canCommit) return;
    this.#isCommitDue = true;
    const { clock } = this.#deps;
    const dueSinceMs = sinceMs ?? clock.nowMs();
    const before = this.#saves.size;
    clock.afterArrivals(() => {
      this.#isCommitDue = false;
      if (!this.#canCommit) return;
      const nowMs = clock.nowMs();
      const isEnough = this.#saves.size >= ENOUGH_SAVES || this.#length >= ENOUGH_LENGTH;
      const isGrowing = this.#saves.size > before && !isEnough;
      if (isGrowing && nowMs - dueSinceMs < MAX_GATHERING_MS) return this.#commitSoon(dueSinceMs);
      const batch = this.#takeBatch(nowMs);
      if (batch.length > 0) void this.#commit(batch);
    });
  }

  get #canCommit(): boolean {
    const mayGoAhead = this.#saves.size >= MIN_SAVES_AHEAD || this.#length >= ENOUGH_LENGTH;
    return this.#commits.size === 0 || (this.#commits.size < MAX_COMMITS && mayGoAhead && !this.#isSlow);
  }

  /** Removes the saves of the next commit. Senders take turns, each in its order. */
  #takeBatch(nowMs: number): PendingSave[] {
    const batch: PendingSave[] = [];
    let length = 0;
    for (let lane = this.#saves.next(); lane?.entries[0] !== undefined; lane = this.#saves.next()) {
      const { save } = lane.entries[0].value;
      if (save.expire(nowMs)) {
        this.#deps.expired(save);
      } else {
        // If some of its requests have expired, the others may have sent a content of another size.
        length += save.contentLength;
        if (batch.length === MAX_COMMIT_ITEMS || (batch.length > 0 && length > MAX_COMMIT_LENGTH)) break;
        batch.push(save);
      }
      this.#length -= this.#saves.shift(lane).length;
    }
    return batch;
  }

  async #commit(batch: readonly PendingSave[]): Promise<void> {
    const { clock, settled } = this.#deps;
    const commit: Commit = { senders: new Set(batch.map(({ sender }) => sender)), refused: Promise.withResolvers() };
    const before = this.#commits.values().find(({ senders }) => !senders.isDisjointFrom(commit.senders));
    this.#commits.add(commit);
    const sentMs = clock.nowMs();
    const results = await this.#send(batch, sentMs, before).catch((error: Error) => error);
    commit.refused.resolve(refusalsIn(batch, results));
    // Lets the next commit leave first, so that the store works while these requests are answered.
    if (this.#commits.size > 1) await commit.refused.promise.then(() => null);
    this.#commits.delete(commit);
    this.#commitSoon();
    // The store reports its faults as results, so an error here is a bug.
    const resultOf = (i: number): SaveResult | Error =>
      results instanceof Error ? results : (results[i] ?? new Error('the store returned fewer verdicts than commands'));
    batch.forEach((save, i) => settled(save, resultOf(i), sentMs));
  }

  async #send(batch: readonly PendingSave[], sentMs: number, before?: Commit): Promise<readonly SaveResult[]> {
    const { store, clock, committed } = this.#deps;
    for (const save of batch) save.enter('commit');
    const commands = batch.map((save) => save.command());
    const results = await store.commit(commands, before && overtakingIn(batch, before));
    const endedMs = clock.nowMs();
    committed(batch.length, endedMs - sentMs);
    this.#measure(sentMs, endedMs, !results.every(({ kind }) => kind === 'unknown'));
    if (results.some(({ kind }) => kind === 'saved' || kind === 'duplicate')) this.#workedMs = endedMs;
    return results;
  }

  /** Commits without a decision, as in a failover, do not predict later ones. */
  #measure(startedMs: number, endedMs: number, hasDecided: boolean): void {
    // Without the time that it waited for the previous commit.
    const durationMs = endedMs - Math.max(startedMs, this.#lastCommitEndedMs);
    this.#lastCommitEndedMs = endedMs;
    this.#isSlow = endedMs - startedMs >= SLOW_COMMIT_MS;
    this.#isFailing = !hasDecided;
    if (this.#isFailing) return;
    this.#commitMs ??= durationMs;
    this.#commitMs += NEWEST_WEIGHT * (durationMs - this.#commitMs);
  }
}

function refusalsIn(batch: readonly PendingSave[], results: readonly SaveResult[] | Error): Map<string, SaveResult> {
  const refusals = new Map<string, SaveResult>();
  if (results instanceof Error) return refusals;
  batch.forEach(({ sender }, i) => results[i]?.kind === 'freeing_memory' && refusals.set(sender, results[i]));
  return refusals;
}

/** A store at its limit can refuse one commit and accept the next, most of all a smaller one. */
async function overtakingIn(batch: readonly PendingSave[], before: Commit): Overtaking {
  const refused = await before.refused.promise;
  const overtaking = batch.filter(({ sender }) => refused.has(sender));
  return new Map(overtaking.map(({ identity, sender }) => [identity.hex, refused.get(sender) as SaveResult]));
}
