// Reads the state of each node after every poll, and marks or demotes nodes.
import type { Poll } from '../redis/masters/watched-shard.ts';
import type { NodeState, SetNodes } from './set-nodes.ts';
import { MAX_MARKING_AGE_MS } from '../redis/masters/times.ts';
import { LateFailover } from './late-failover.ts';
import { type Action, PromotionPolicy } from './promotion-policy.ts';

export const NODE_STATES = ['master', 'promotable', 'not_promotable', 'unreachable'] as const;

export type Nodes = Pick<SetNodes, 'keepOnly' | 'read' | 'setPriority' | 'follow' | 'promote' | 'forgetLoss' | 'close'>;

export type KeeperObserver = {
  done(node: string, action: Action | { readonly kind: 'promote' } | { readonly kind: 'help' }): void;
  failed(node: string, action: Action | { readonly kind: 'help' }, error: Error): void;
};

/** Prevents the promotion of replicas that lag. Several keepers can run at once. */
export class Keeper {
  /** At the last poll. */
  readonly states = new Map<string, (typeof NODE_STATES)[number]>();
  readonly #nodes: Nodes;
  readonly #observer: KeeperObserver;
  readonly #nowMs: () => number;
  readonly #marks = new PromotionPolicy();
  readonly #lateFailover = new LateFailover();
  /** Nodes whose last poll is not handled yet. */
  readonly #busy = new Set<string>();
  #latest: Poll | null = null;

  constructor(nodes: Nodes, observer: KeeperObserver, nowMs: () => number = () => performance.now()) {
    this.#nodes = nodes;
    this.#observer = observer;
    this.#nowMs = nowMs;
  }

  /** Whether a replica could replace the master. */
  get canFailOver(): boolean {
    return this.states.values().some((state) => state === 'promotable');
  }

  /** Whether the master has no replicas, like one that only votes. */
  get isAlone(): boolean {
    return this.#latest?.known.size === 1;
  }

  /** Handles a poll. Resolves when all nodes are done. Never throws if a node fails. */
  async update(poll: Poll): Promise<void> {
    this.#latest = poll;
    this.#marks.update(poll);
    // Nothing is to be done for an idle set, but a late failover must know when the master responded last.
    if (poll.isShort === true) return void this.#lateFailover.update(poll);
    this.#nodes.keepOnly(poll.known);
    for (const node of this.states.keys()) if (!poll.known.has(node)) this.states.delete(node);
    // In parallel, so that a silent node does not delay the others.
    await Promise.all([...poll.known].map((node) => this.#handle(node, poll)));
    await this.#helpLateFailover(poll);
  }

  /** Makes this replica the master of its shard in a cluster. Never throws. */
  async promote(node: string): Promise<void> {
    try {
      await this.#nodes.promote(node);
      this.#observer.done(node, { kind: 'promote' });
    } catch {
      // Another keeper was faster, or the master is down.
    }
  }

  async #helpLateFailover(poll: Poll): Promise<void> {
    const late = this.#lateFailover.update(poll);
    const replica = late?.replicas.find((node) => this.states.get(node) === 'promotable');
    if (late === null || replica === undefined) return;
    try {
      await this.#nodes.forgetLoss(replica, late.master);
      this.#observer.done(replica, { kind: 'help' });
    } catch (error) {
      this.#observer.failed(replica, { kind: 'help' }, error as Error);
    }
  }

  close(): Promise<void> {
    return this.#nodes.close();
  }

  async #handle(node: string, poll: Poll): Promise<void> {
    if (this.#busy.has(node)) return;
    this.#busy.add(node);
    try {
      if (this.#marks.missed.has(node) && this.states.get(node) !== 'not_promotable') this.#sendAhead(node, poll);
      const state = await this.#nodes.read(node);
      this.states.set(node, stateOf(node, state, poll.confirmed?.master));
      for (const action of this.#marks.decide(node, state, poll)) {
        if (this.#isCurrent(poll)) await this.#act(node, action);
      }
    } finally {
      this.#busy.delete(node);
    }
  }

  /**
   * Sends commands to a node that missed writes before reading it. A paused node finds them when it resumes, before Sentinel
   * can promote it. Priority 0 is always safe, so it needs no master and no fresh view. It is not enough for a former master,
   * because Sentinel does not read the priority of a master.
   */
  #sendAhead(node: string, poll: Poll): void {
    void this.#bar(node);
    if (this.states.get(node) !== 'unreachable' || !this.#marks.isFormerMaster(node, poll)) return;
    this.#nodes.follow(node, poll.confirmed?.master ?? '').catch(() => {});
  }

  async #bar(node: string): Promise<void> {
    try {
      await this.#nodes.setPriority(node, 0);
      this.#observer.done(node, { kind: 'set_priority', priority: 0 });
    } catch {
      // The node is probably down. The next poll tries again.
    }
  }

  #isCurrent({ askedAtMs, confirmed }: Poll): boolean {
    return this.#nowMs() - askedAtMs <= MAX_MARKING_AGE_MS && this.#latest?.confirmed?.master === confirmed?.master;
  }

  async #act(node: string, action: Action): Promise<void> {
    try {
      if (action.kind === 'set_priority') {
        await this.#nodes.setPriority(node, action.priority);
        if (action.priority !== 0) this.states.set(node, 'promotable');
      } else {
        await this.#nodes.follow(node, action.master);
      }
      this.#observer.done(node, action);
    } catch (error) {
      this.#observer.failed(node, action, error as Error);
    }
  }
}

function stateOf(node: string, state: NodeState | null, master?: string): (typeof NODE_STATES)[number] {
  if (state === null) return 'unreachable';
  if (node === master) return 'master';
  return state.priority === 0 ? 'not_promotable' : 'promotable';
}
