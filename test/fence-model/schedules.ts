// Orders of events that chance seldom finds. Each loses an item without the rule of its name, and none with all rules. At the
// beginning, a is master, b its only member, and c a voter that has missed a save.
import type { ModelNode } from './node.ts';
import type { Product } from './product.ts';
import { Stage } from './stage.ts';

type Nodes = Record<'a' | 'b' | 'c' | 'd' | 'e', ModelNode>;

const fail = (): never => {
  throw new Error('no connection');
};

export const SCHEDULES: Readonly<Record<string, (stage: Stage, nodes: Nodes) => Promise<void>>> = {
  async 'keepers-overlap'(stage, { a, b, c }) {
    stage.sync(c);
    // The first keeper stalls after it has read the nodes, until another one has made b the master.
    let other: Promise<void> | undefined;
    await stage.level(a, [b, c], {
      hook: (command) => command.includes('requires') && (other ??= stage.elect(b, [c])),
    });
    await stage.saveAt(a, [c]);
  },

  async 'stale-disk-counts'(stage, { a, b, c }) {
    // A write of its own makes b take a full copy.
    b.follow(null);
    b.write(0);
    b.follow(a);
    await stage.saveAt(a, [b]);
    stage.restart(b, null);
    await stage.elect(b, [c]);
  },

  async 'joins-while-rewriting'(stage, { a, b, c }) {
    stage.restart(c, a);
    stage.replicate(c);
    await stage.level(a, [c], { meanwhile: () => stage.replicate(c) });
    await stage.saveAt(a, [c]);
    stage.restart(c, b);
    a.disk = { items: [], users: [], isStale: false };
    stage.restart(a, b);
    await stage.elect(b, [a, c]);
  },

  async 'empty-node-follows'(stage, { a, b, c }) {
    await stage.elect(b, [c]);
    // The level of a is still open, and b is its only member.
    b.disk = { items: [], users: [], isStale: false };
    stage.restart(b, a);
    await stage.saveAt(a, [b]);
  },

  async 'voters-jump'(stage, { a, b, c, d, e }) {
    for (const node of [d, e]) stage.restart(node, a);
    stage.sync(d, e);
    await stage.level(a, [b, d, e], { late: [b, c] });
    await stage.saveAt(a, [d, e]);
    await stage.elect(b, [c]);
  },

  async 'few-are-bound'(stage, { a, b, c }) {
    stage.sync(c);
    const hook = (command: string, node: ModelNode) => node !== a && command.includes('requires') && fail();
    for (let round = 0; round < 2; round++) await stage.level(a, [b, c], { hook });
    await stage.elect(b, [c]);
    await stage.elect(a, [c]);
  },

  async 'master-is-a-replica'(stage, { a, b, c }) {
    c.follow(b);
    await stage.level(b, [c]);
    await stage.saveAt(a, [b]);
    await stage.elect(c, [a]);
  },

  async 'level-stays-open'(stage, { a, b, c }) {
    stage.sync(c);
    await stage.level(a, [b, c], { hook: (command) => command.includes('SETUSER fence/open') && stage.saveAt(a, [b]) });
    await stage.elect(c, [b]);
  },

  async 'joins-without-data'(stage, { a, b, c }) {
    await stage.level(a, [b, c], { meanwhile: () => {} });
    await stage.elect(c, [b]);
  },

  async 'holder-is-no-member'(stage, { a, b, c }) {
    stage.sync(c);
    const isMarked = () => c.users.values().some((user) => /holds\/\w+\/3/.test(user));
    await stage.level(a, [b, c], {
      hook: (command, node) => node === c && command === 'ACL SAVE' && isMarked() && fail(),
    });
    await stage.saveAt(a, [b]);
    await stage.elect(c, [b]);
  },

  async 'level-not-read-again'(stage, { a, b, c }) {
    stage.sync(c);
    await stage.level(a, [b, c]);
    await stage.tryOnce(a, [b]);
    await stage.elect(c, [b]);
  },

  async 'any-level-will-do'(stage, { a, b }) {
    let isFirst = true;
    // Between its write and its proof, a is a replica for a while, and drops that write.
    await stage.tryOnce(a, [], async (command) => {
      if (!command.startsWith('WAIT') || !isFirst) return;
      isFirst = false;
      await stage.elect(b, [a]);
      await stage.elect(a, [b]);
    });
    await stage.saveAt(a, [b]);
  },
};

export async function playSchedule(product: Product, name: string): Promise<Stage> {
  const stage = new Stage(product);
  const [a, b, c, d, e] = stage.nodes as [ModelNode, ModelNode, ModelNode, ModelNode, ModelNode];
  for (const node of [a, b, c]) stage.restart(node, node === a ? null : a);
  await stage.level(a, [b, c]);
  await stage.level(a, [b]);
  await stage.saveAt(a, [b]);
  if (stage.acknowledged.length === 0) throw new Error('the first save has failed');
  await SCHEDULES[name]?.(stage, { a, b, c, d, e });
  return stage;
}
