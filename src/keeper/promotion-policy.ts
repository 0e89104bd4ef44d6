// Decides which nodes must follow the new master, and in a deployment without the fence, which replicas Sentinel may promote. No I/O.
import type { Poll } from '../redis/masters/watched-shard.ts';
import { MAX_BEHIND_MS, SETTLED_AFTER_MS } from '../redis/masters/times.ts';
import type { NodeReading } from './shard-nodes.ts';

export type Action =
  /** 0 keeps Sentinel from promoting the node. */
  { readonly kind: 'set_priority'; readonly priority: number } | { readonly kind: 'follow'; readonly master: string };

/** The default of Redis. It is equal on all replicas, so that Sentinel prefers the one with the most data. */
export const PROMOTABLE = 100;
/** Demote a former master after so many polls, because one reading of a node can be older than the view of the Sentinels. */
const DEMOTE_FORMER_AFTER_POLLS = 2;
/** The same for an unknown master: a Sentinel that we cannot reach may have just promoted it. */
const DEMOTE_UNKNOWN_AFTER_POLLS = 6;

type NodeState = Pick<NodeReading, 'follows' | 'priority' | 'isRewriting'>;
type View = Pick<Poll, 'askedAtMs' | 'confirmed' | 'known' | 'required' | 'answers' | 'inSync'>;

/**
 * Sets `replica-priority` to 100 for replicas that are in sync and have their data on disk, and to 0 for replicas that
 * may have missed an acknowledged save. The master has 0, because it lags when it returns after a failover. Decides
 * nothing without a fresh view that the master confirms.
 */
export class PromotionPolicy {
  readonly #formerMasters = new Set<string>();
  /** Nodes that may have missed a save. */
  readonly #missed = new Set<string>();
  /** The number of polls in a row in which a node followed a wrong master or none. */
  readonly #wrongMasterPolls = new Map<string, number>();
  /** Replicas whose last known priority is not 0. */
  readonly #promotable = new Set<string>();
  readonly #behindSince = new Map<string, number>();
  #master: string | null = null;

  /** Adds the reports of the Sentinels and the master. */
  update({ confirmed, known, required, inSync, askedAtMs }: View): void {
    if (confirmed === null) return;
    const { master, role } = confirmed;
    if (this.#master !== null && this.#master !== master) this.#formerMasters.add(this.#master);
    this.#formerMasters.delete(master);
    this.#master = master;
    const current = [...known].filter((node) => node !== master && inSync.sinceMs(node) !== null);
    // Keep at least one replica that can replace the master.
    const canSpare = current.some((node) => this.#promotable.has(node) && isSettled(inSync.sinceMs(node), askedAtMs));
    for (const node of known) {
      if (node === master || current.includes(node)) this.#behindSince.delete(node);
      else if (!this.#behindSince.has(node)) this.#behindSince.set(node, askedAtMs);
      const delaysSaves = askedAtMs - (this.#behindSince.get(node) ?? askedAtMs) >= MAX_BEHIND_MS;
      if (node === master || isSettled(inSync.sinceMs(node), askedAtMs)) this.#missed.delete(node);
      // Without a replica in sync, no save is acknowledged, so none can be missed.
      else if (current.length === 0 || current.includes(node)) continue;
      else if (!required.has(node) || !role.replicas.has(node) || (delaysSaves && canSpare)) this.#missed.add(node);
    }
    for (const nodes of [this.#formerMasters, this.#missed, this.#promotable, this.#behindSince]) {
      for (const node of nodes.keys()) if (!known.has(node)) nodes.delete(node);
    }
  }

  /** Returns the changes that a node with this state needs. Call it after `update`, once for each node. */
  decide(node: string, state: NodeState | null, view: View): Action[] {
    if (view.confirmed === null) return [];
    const { master } = view.confirmed;
    const followed = state?.follows ?? node;
    const followsWrongMaster = state !== null && node !== master && followed !== master;
    const polls = followsWrongMaster ? (this.#wrongMasterPolls.get(node) ?? 0) + 1 : 0;
    this.#wrongMasterPolls.set(node, polls);
    if (state !== null && state.priority !== 0) this.#promotable.add(node);
    else this.#promotable.delete(node);
    if (state === null) return [];
    const actions: Action[] = [];
    const priority = this.#priorityOf(node, state, master, view);
    if (priority !== state.priority) actions.push({ kind: 'set_priority', priority });
    const enough = this.#formerMasters.has(followed) ? DEMOTE_FORMER_AFTER_POLLS : DEMOTE_UNKNOWN_AFTER_POLLS;
    if (polls >= enough && !isHandledBySentinel(node, view)) actions.push({ kind: 'follow', master });
    return actions;
  }

  #priorityOf(node: string, state: NodeState, master: string, { askedAtMs, inSync }: View): number {
    if (node === master || this.#missed.has(node)) return 0;
    // Keep a non-zero priority: an operator, or a planned switchover, chooses the next master with it.
    if (state.priority !== 0) return state.priority;
    const isReady = isSettled(inSync.sinceMs(node), askedAtMs) && state.follows === master && !state.isRewriting;
    return isReady ? PROMOTABLE : 0;
  }
}

function isSettled(sinceMs: number | null, nowMs: number): boolean {
  return sinceMs !== null && nowMs - sinceMs >= SETTLED_AFTER_MS;
}

/** Sentinel demotes such nodes too, but after 8 s. Wait during a failover: it may be promoting this node. */
function isHandledBySentinel(node: string, { answers }: View): boolean {
  return answers.some(({ master, isFailingOver }) => master === node || isFailingOver);
}
