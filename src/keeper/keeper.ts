// After each poll, reads all nodes, sets their priorities, redirects them to the master, and lets `Fence` change the level.
import { MAX_MARKING_AGE_MS } from '../redis/masters/times.ts';
import type { Poll } from '../redis/masters/watched-shard.ts';
import { type Standing, standingOf } from './fence-rules.ts';
import { Fence, type FenceEvent, type FenceNodes, isPromotable } from './fence.ts';
import { type Action, PROMOTABLE, PromotionPolicy } from './promotion-policy.ts';
import type { NodeReading, ShardNodes } from './shard-nodes.ts';

export const NODE_STATES = ['master', 'promotable', 'not_promotable', 'unreachable'] as const;

export type Nodes = FenceNodes & Pick<ShardNodes, 'keepOnly' | 'read' | 'setPriority' | 'follow' | 'promote' | 'close'>;

export type KeeperObserver = {
  done(node: string, event: Action | FenceEvent | { readonly kind: 'promote' }): void;
  failed(node: string, event: Pick<Action | FenceEvent, 'kind'>, error: Error): void;
};

/** Looks after one master and its replicas. Several keepers can run at once. */
export class Keeper {
  /** At the last poll. */
  readonly states = new Map<string, (typeof NODE_STATES)[number]>();
  readonly #nodes: Nodes;
  readonly #observer: KeeperObserver;
  readonly #nowMs: () => number;
  readonly #marks = new PromotionPolicy();
  readonly #fence: Fence;
  /** Of the nodes that have answered the last question. */
  readonly #readings = new Map<string, NodeReading>();
  readonly #asking = new Map<string, Promise<void>>();
  /** Nodes whose last changes are not done yet. */
  readonly #busy = new Set<string>();
  #latest: Poll | null = null;

  constructor(nodes: Nodes, observer: KeeperObserver, nowMs: () => number = () => performance.now()) {
    this.#nodes = nodes;
    this.#observer = observer;
    this.#nowMs = nowMs;
    this.#fence = new Fence(nodes, observer);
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
    if (poll.isShort === true) return;
    const { known, confirmed } = poll;
    await this.#read(poll);
    if (this.#latest.confirmed?.master !== confirmed?.master) return;
    const master = confirmed !== null && this.#readings.has(confirmed.master) ? confirmed.master : null;
    const standing = standingOf({ master, known, states: this.#readings });
    const isFenced = standing.top !== null || standing.nodes.get(master ?? '')?.marks.isFenced === true;
    // Sentinels find a node only through its master, so after the loss of their files they miss a former one.
    const handled = poll.asked.length > 0 ? known.union(standing.nodes) : known;
    const changes = [...handled].map((node) => this.#handle(node, poll, isFenced ? standing : null, master));
    await Promise.all([...changes, this.#fence.update(poll, standing, master)]);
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

  async close(): Promise<void> {
    await this.#fence.close();
    await this.#nodes.close();
  }

  /** Also the voters that Sentinel has forgotten. Does not wait for a node that was silent, which would delay each failover. */
  async #read({ known, confirmed }: Poll): Promise<void> {
    const voters = this.#readings.values().flatMap(({ marks }) => marks?.holds?.voters ?? []);
    const nodes = new Set([...known, ...voters]);
    this.#nodes.keepOnly(nodes);
    for (const node of this.#readings.keys()) if (!nodes.has(node)) this.#readings.delete(node);
    for (const node of this.states.keys()) if (!known.has(node)) this.states.delete(node);
    const awaited = [...nodes].filter((node) => this.states.get(node) !== 'unreachable' && known.has(node));
    for (const node of nodes) if (!this.#asking.has(node)) this.#asking.set(node, this.#ask(node));
    await Promise.all(awaited.map(async (node) => this.#asking.get(node)));
    for (const node of known) this.states.set(node, stateOf(node, this.#readings.get(node), confirmed?.master));
  }

  async #ask(node: string): Promise<void> {
    const reading = await this.#nodes.read(node);
    if (reading === null) this.#readings.delete(node);
    else this.#readings.set(node, reading);
    this.#asking.delete(node);
  }

  /** With a `standing`, the fence decides who may be promoted. */
  async #handle(node: string, poll: Poll, standing: Standing | null, master: string | null): Promise<void> {
    if (this.#busy.has(node)) return;
    this.#busy.add(node);
    try {
      const reading = this.#readings.get(node) ?? null;
      const actions = this.#marks.decide(node, reading, poll).filter(({ kind }) => kind === 'follow' || !standing);
      const isAllowed = reading && standing ? isPromotable(node, standing, master) : undefined;
      // Any priority but 0 stays: a planned switchover chooses the next master with it.
      if (isAllowed === (reading?.priority === 0))
        actions.unshift({ kind: 'set_priority', priority: isAllowed ? PROMOTABLE : 0 });
      for (const action of actions) if (this.#isCurrent(poll)) await this.#act(node, action);
    } finally {
      this.#busy.delete(node);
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

function stateOf(node: string, state: NodeReading | undefined, master?: string): (typeof NODE_STATES)[number] {
  if (state === undefined) return 'unreachable';
  if (node === master) return 'master';
  return state.priority === 0 ? 'not_promotable' : 'promotable';
}
