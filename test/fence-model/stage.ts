// A system in which nothing happens unless a schedule says so.
import { setImmediate } from 'node:timers/promises';
import type { ModelNode } from './node.ts';
import { type Send, System } from './system.ts';

/** Runs before each command. If it throws, the connection fails there. */
type Hook = (command: string, node: ModelNode) => unknown;

const sendWith =
  (hook?: Hook): Send =>
  async (node, steps) => {
    const replies: unknown[] = [];
    for (const { text, run } of steps) {
      await hook?.(text, node);
      replies.push(run());
    }
    return replies;
  };

export class Stage extends System {
  /** The replicas get what their masters have, in memory only if it is a full copy. */
  replicate(...replicas: readonly ModelNode[]): void {
    for (const replica of [...replicas, ...replicas, ...replicas]) replica.replicate();
  }

  /** The same, and their files are rewritten. */
  sync(...replicas: readonly ModelNode[]): void {
    this.replicate(...replicas);
    for (const replica of replicas) replica.finishRewrite();
  }

  restart(node: ModelNode, follows: ModelNode | null): void {
    node.kill();
    node.start(follows, this.product.control);
  }

  /** A keeper that reaches the master and these nodes. By default, they catch up meanwhile, and all others are late. */
  async level(
    master: ModelNode,
    others: readonly ModelNode[],
    {
      hook,
      meanwhile = () => this.sync(...others),
      late,
    }: { hook?: Hook; meanwhile?: () => void; late?: ModelNode[] } = {},
  ): Promise<void> {
    const reached = [master, ...others];
    let pauses = 3;
    await this.keep('keeper', sendWith(hook), {
      master,
      reached,
      late: late ?? this.nodes.filter((node) => !reached.includes(node)),
      acceptsRestarted: true,
      pause: async () => (meanwhile(), pauses-- > 0),
    });
  }

  /** One attempt at a save, which these replicas get. */
  async tryOnce(master: ModelNode, replicas: readonly ModelNode[], hook?: Hook): Promise<void> {
    const waiting: Hook = (command, node) => (
      command.startsWith('WAIT') && this.replicate(...replicas),
      hook?.(command, node)
    );
    await this.save('api', sendWith(waiting), master).catch(() => {});
    // A failed attempt reads the level for the next one.
    await setImmediate();
  }

  /** As many attempts as an instance needs to learn of a new level. */
  async saveAt(master: ModelNode, replicas: readonly ModelNode[]): Promise<void> {
    const { length } = this.acknowledged;
    for (let left = 3; left > 0 && this.acknowledged.length === length; left--) await this.tryOnce(master, replicas);
  }

  /** Promotes the node, has these follow it, and tries a level and a save. */
  async elect(master: ModelNode, replicas: readonly ModelNode[]): Promise<void> {
    master.follow(null);
    for (const replica of replicas) replica.follow(master);
    this.sync(...replicas);
    await this.level(master, replicas);
    await this.saveAt(master, replicas);
  }
}
