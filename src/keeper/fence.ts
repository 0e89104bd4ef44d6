// Keeps the fence of one master and its replicas: opens levels, marks who may be promoted, and has an outdated master replaced.
// Its times only shorten pauses. What keeps items safe is in fence-rules.ts and level-change.ts.
import { randomBytes } from 'node:crypto';
import { setTimeout } from 'node:timers/promises';
import { isRefusal } from '../redis/connection/faults.ts';
import { isSameLevel, type OpenLevel } from '../redis/masters/fence-marks.ts';
import { MAX_BEHIND_MS, POLL_INTERVAL_MS, SETTLED_AFTER_MS } from '../redis/masters/times.ts';
import type { Poll } from '../redis/masters/watched-shard.ts';
import { type FencedNode, isMajority, type Pace, planOf, type Standing } from './fence-rules.ts';
import { changeLevel } from './level-change.ts';
import type { ShardNodes } from './shard-nodes.ts';

/** How long a new level waits for the replicas. The first one of a master waits less for those that it does not need. */
const CATCH_UP_MS = 2_500;
const LATECOMERS_MS = 200;
const CATCH_UP_POLL_MS = 10;
/** After a failed change, so that two keepers do not end each other's sessions again. */
const MAX_JITTER_MS = 100;
/** So long, a restarted master waits for a silent voter that may have more than its disk has. */
const SILENT_VOTER_MS = 30_000;
/** Between two requests for another master. Sentinel needs a second to begin, and a cluster to vote. */
const REPLACE_EVERY_MS = 2_000;
/** Sentinel promotes no replica that has lost its master ten times `down-after-milliseconds` ago, whatever data it has. */
const MAX_UNLINKED_SECONDS = 15;

export type FenceNodes = Pick<ShardNodes, 'openSession' | 'replaceMaster' | 'forgetLoss'>;

export type FenceEvent =
  | { readonly kind: 'open'; readonly level: OpenLevel }
  /** The master lacks items that these nodes have. */
  | { readonly kind: 'replace'; readonly best: readonly string[] }
  | { readonly kind: 'help' };

export type FenceObserver = {
  done(node: string, event: FenceEvent): void;
  failed(node: string, event: Pick<FenceEvent, 'kind'>, error: Error): void;
};

/** Whether the node may be promoted; undefined to leave that as it is. It only helps Sentinel to choose well. */
export function isPromotable(node: string, { nodes, top, best }: Standing, master: string | null): boolean | undefined {
  const marks = nodes.get(node)?.marks;
  if (node === master || marks === undefined) return false;
  if (master === null || !best.includes(master)) {
    if (!best.includes(node)) return false;
    return top !== null && isMajority([...nodes.keys()], top.voters) ? true : undefined;
  }
  // While the level changes, the nodes are read at different steps.
  const open = nodes.get(master)?.marks.open ?? null;
  if (open === null) return undefined;
  if (!open.members.includes(node)) return false;
  return marks.copy === 'memory' && isSameLevel(marks.holds, open) ? true : undefined;
}

export class Fence {
  readonly #nodes: FenceNodes;
  readonly #observer: FenceObserver;
  readonly #behindSinceMs = new Map<string, number>();
  /** The highest level that any node requires, and since when it waits to be opened. */
  #pending = { number: 0, sinceMs: Number.NEGATIVE_INFINITY };
  #begunNumber = 0;
  #hasFailed = false;
  #doubtSinceMs: number | null = null;
  #replaceAtMs: number | null = null;
  /** What it does for a poll. */
  #work: Promise<void> | null = null;
  #isClosed = false;

  constructor(nodes: FenceNodes, observer: FenceObserver) {
    this.#nodes = nodes;
    this.#observer = observer;
  }

  /** Handles a poll, unless it is busy with an earlier one. `master` has confirmed its role and shown its marks. Never throws. */
  async update(poll: Poll, standing: Standing, master: string | null): Promise<void> {
    const pace = this.#paceOf(poll, standing);
    if (this.#work !== null || this.#isClosed) return;
    const isFit = master !== null && standing.best.includes(master);
    this.#doubtSinceMs = isFit && standing.mayMissBetter ? (this.#doubtSinceMs ?? poll.askedAtMs) : null;
    if (isFit) this.#replaceAtMs = null;
    this.#work = isFit ? this.#keepLevel(master, poll, standing, pace) : this.#findMaster(master, poll, standing);
    await this.#work.finally(() => (this.#work = null));
  }

  /** Finishes a level that it has begun. Other keepers would first wait for it, and saves with them. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#work;
  }

  #paceOf({ confirmed, inSync, askedAtMs, answers, asked }: Poll, { nodes, top }: Standing): Pace {
    const [late, settled] = [new Set<string>(), new Set<string>()];
    const replicas = new Set([...nodes.keys(), ...(top?.voters ?? [])].filter((node) => node !== confirmed?.master));
    for (const node of this.#behindSinceMs.keys()) {
      if (confirmed === null || !replicas.has(node) || inSync.sinceMs(node) !== null) this.#behindSinceMs.delete(node);
    }
    // Sentinel disconnects the replica that it promotes, also from us. Dropped as a member, it would be outdated at once.
    const isPromoting = asked.length > 0 && answers.some(({ isFailingOver }) => isFailingOver);
    if (confirmed === null || isPromoting) return { late, settled };
    const hasOneInSync = replicas.values().some((node) => inSync.sinceMs(node) !== null);
    for (const node of replicas) {
      const inSyncSinceMs = inSync.sinceMs(node);
      if (inSyncSinceMs !== null) {
        if (askedAtMs - inSyncSinceMs >= SETTLED_AFTER_MS) settled.add(node);
        continue;
      }
      const sinceMs = this.#behindSinceMs.get(node) ?? askedAtMs;
      this.#behindSinceMs.set(node, sinceMs);
      // If all are behind, the cause is the master or this keeper.
      const isSlow = hasOneInSync && (!nodes.has(node) || askedAtMs - sinceMs >= MAX_BEHIND_MS);
      const isGone = !confirmed.role.replicas.has(node) && nodes.get(node)?.isLinked !== true;
      if (isSlow || isGone) late.add(node);
    }
    return { late, settled };
  }

  async #keepLevel(master: string, { known, askedAtMs }: Poll, standing: Standing, pace: Pace): Promise<void> {
    const acceptsRestarted = askedAtMs - (this.#doubtSinceMs ?? askedAtMs) >= SILENT_VOTER_MS;
    if (this.#isOthersTurn(master, standing, askedAtMs) || (standing.mayMissBetter && !acceptsRestarted)) return;
    if (planOf(standing, master, pace) === null) return;
    if (this.#hasFailed) await setTimeout(Math.random() * MAX_JITTER_MS);
    this.#hasFailed = true;
    using opened = new DisposableStack();
    const tries = [...standing.nodes.keys()].map(
      async (node) => [node, await this.#nodes.openSession(node, opened)] as const,
    );
    const results = await Promise.allSettled(tries);
    try {
      const level = await changeLevel({
        master,
        known,
        sessions: new Map(results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []))),
        pace,
        acceptsRestarted,
        newSequence: randomBytes(6).toString('hex'),
        onBegin: ({ number }) => (this.#begunNumber = number),
        // An open level is changed for a replica that lags a little, too. If that were left out, the next change would follow.
        pause: pauseForReplicas(standing.nodes.get(master)?.marks.open ? CATCH_UP_MS : LATECOMERS_MS),
      });
      this.#hasFailed = level === null;
      if (level !== null) this.#observer.done(master, { kind: 'open', level });
      const refused = results.find((result) => result.status === 'rejected');
      if (level === null && refused !== undefined) throw refused.reason;
    } catch (error) {
      // Any other error is a node that has stopped, or another keeper.
      if (isRefusal(error as Error)) this.#observer.failed(master, { kind: 'open' }, error as Error);
    }
  }

  /** Whether another keeper has just begun a level, and may still be waiting for the replicas. */
  #isOthersTurn(master: string, { nodes }: Standing, nowMs: number): boolean {
    const number = Math.max(...nodes.values().map(({ marks }) => marks.requires?.number ?? 0));
    if (nodes.get(master)?.marks.open?.number === number || this.#pending.number === 0) {
      this.#pending = { number, sinceMs: Number.NEGATIVE_INFINITY };
    } else if (number !== this.#pending.number) {
      this.#pending = { number, sinceMs: nowMs };
    }
    return number !== this.#begunNumber && nowMs - this.#pending.sinceMs < CATCH_UP_MS + POLL_INTERVAL_MS;
  }

  /** The master is gone, or lacks items. Sentinel, or the cluster, chooses the next one among those that may be promoted. */
  async #findMaster(master: string | null, poll: Poll, { nodes, top, quorum, best }: Standing): Promise<void> {
    const replica = best.find((node) => nodes.get(node)?.follows !== null);
    if (top === null || replica === undefined) return void (this.#replaceAtMs = null);
    // Not at the first poll, which may have read the master before a change of the level, and a replica after it.
    this.#replaceAtMs ??= poll.askedAtMs + POLL_INTERVAL_MS / 2;
    if (poll.askedAtMs < this.#replaceAtMs || poll.answers.some(({ isFailingOver }) => isFailingOver)) return;
    const { follows, unlinkedSeconds } = nodes.get(replica) as FencedNode;
    if (follows !== null && unlinkedSeconds > MAX_UNLINKED_SECONDS) {
      await this.#act(replica, { kind: 'help' }, () => this.#nodes.forgetLoss(replica, follows));
    }
    if (master === null || quorum === null || !poll.answers.some((answer) => answer.nodes.get(replica)?.priority))
      return;
    this.#replaceAtMs = poll.askedAtMs + REPLACE_EVERY_MS;
    const sentinels = poll.asked.flatMap(({ address, reply }) => (reply instanceof Error ? [] : [address]));
    await this.#act(master, { kind: 'replace', best }, () => this.#nodes.replaceMaster(replica, sentinels));
  }

  /** `action` returns whether it was of any use. */
  async #act(node: string, event: FenceEvent, action: () => Promise<boolean>): Promise<void> {
    try {
      if (await action()) this.#observer.done(node, event);
    } catch (error) {
      this.#observer.failed(node, event, error as Error);
    }
  }
}

function pauseForReplicas(latecomersMs: number): (hasMajority: boolean) => Promise<boolean> {
  let untilMs: number | undefined;
  return async (hasMajority) => {
    untilMs = Math.min(untilMs ?? Infinity, performance.now() + (hasMajority ? latecomersMs : CATCH_UP_MS));
    await setTimeout(CATCH_UP_POLL_MS);
    return performance.now() < untilMs;
  };
}
