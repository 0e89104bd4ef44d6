// Nodes, and the keepers and instances that run the code of the product against them. Whoever calls a keeper or an instance
// names the master, so nothing here depends on Sentinel, or on any time.
import type { Redis } from 'ioredis';
import type { Change, Session } from '../../src/keeper/level-change.ts';
import type { OpenLevel } from '../../src/redis/masters/fence-marks.ts';
import { type Item, ModelNode } from './node.ts';
import type { Product } from './product.ts';

export const ADDRESSES = ['a:1', 'b:1', 'c:1', 'd:1', 'e:1'];

/** One command. `run` throws if its connection has ended. */
export type Step = { readonly text: string; readonly run: () => unknown };
/** The network. It returns the replies. */
export type Send = (node: ModelNode, steps: readonly Step[]) => Promise<unknown[]>;

type Round = Pick<Change, 'acceptsRestarted' | 'pause'> & {
  readonly master: ModelNode;
  readonly reached: readonly ModelNode[];
  readonly late: readonly ModelNode[];
};

export class System {
  readonly nodes = ADDRESSES.map((address) => new ModelNode(address));
  readonly acknowledged: Item[] = [];
  readonly story: string[] = [];
  violation: string | null = null;
  protected readonly product: Product;
  /** What each instance knows of each node. */
  readonly #levels = new Map<string, InstanceType<Product['MasterLevel']>>();
  #count = 0;

  constructor(product: Product) {
    this.product = product;
  }

  /** Every node that has ever run. */
  get known(): Set<string> {
    return new Set(this.nodes.filter(({ run }) => run > 0).map(({ address }) => address));
  }

  tell(text: string): void {
    this.story.push(text);
  }

  /** One attempt of a keeper at a new level. */
  async keep(name: string, send: Send, { master, reached, late, ...rest }: Round): Promise<OpenLevel | null> {
    const sessions = new Map<string, Session>();
    await Promise.allSettled(reached.map(async (node) => sessions.set(node.address, await this.#open(send, node))));
    const lateOnes = new Set(late.map(({ address }) => address));
    const change = this.product.changeLevel({
      ...rest,
      master: master.address,
      known: this.known,
      sessions,
      pace: { late: lateOnes, settled: new Set(ADDRESSES).difference(lateOnes) },
      newSequence: `s${++this.#count}`,
      onBegin: ({ number }) => this.tell(`${name} begins level ${number} for ${master.address}`),
    });
    const level = await change.catch(() => null);
    if (level !== null) this.tell(`${name} opens level ${level.number}: ${level.members.join(' ')}`);
    return level;
  }

  /** One attempt of an instance to save a new item. Rejects if a connection ends. */
  async save(name: string, send: Send, node: ModelNode): Promise<void> {
    const { address, run } = node;
    const stepsOf = (commands: readonly (readonly string[])[]): Step[] =>
      commands.map((words) =>
        stepOf(
          words.join(' '),
          () => node.isUp && node.run === run,
          () => node.answer({}, words),
        ),
      );
    const connection = {
      stream: { remoteAddress: address.split(':')[0], remotePort: 1 },
      call: async (...words: string[]) => (await send(node, stepsOf([words])))[0],
    };
    const level = this.#levelOf(`${name} ${address}`);
    const view = { master: address, masterPeers: new Set([address]), required: new Set<string>(), level };
    let looks = 0;
    const attempt = this.product.everyReplicaRule(
      () => view,
      0,
      false,
      () => 500 * looks++,
    )(connection as unknown as Redis);
    if (typeof attempt === 'string') return;
    const [item, earlier] = [++this.#count, [...this.acknowledged]];
    let missing: Item | undefined;
    const script = stepOf(
      'EVALSHA',
      () => node.isUp && node.run === run,
      () => {
        missing = earlier.find((one) => !node.items.includes(one));
        node.write(item);
      },
    );
    const [, ...replies] = await send(node, [script, ...stepsOf(attempt.commands)]);
    if ((await this.product.awaitConfirmation(attempt, replies, (more) => send(node, stepsOf(more)))) !== null) return;
    this.acknowledged.push(item);
    this.tell(`${address} acknowledges ${item}`);
    // It would have saved that item again, or answered 404.
    if (missing !== undefined) this.violation ??= `${address} acknowledged ${item}, but lacks ${missing}`;
  }

  #open(send: Send, node: ModelNode): Promise<Session> {
    const session = {};
    node.sessions.add(session);
    const isOpen = (): boolean => node.isUp && node.sessions.has(session);
    return this.product.openSession({
      send: (commands) =>
        send(
          node,
          commands.map((words) => stepOf(words.join(' '), isOpen, () => node.answer(session, words))),
        ),
      connectTo: async (master) => {
        await send(node, [
          stepOf('REPLICAOF', isOpen, () => node.follow(this.nodes[ADDRESSES.indexOf(master)] ?? null)),
        ]);
      },
    });
  }

  #levelOf(key: string): InstanceType<Product['MasterLevel']> {
    const level = this.#levels.get(key) ?? new this.product.MasterLevel();
    if (!this.#levels.has(key)) level.note('closed');
    this.#levels.set(key, level);
    return level;
  }
}

function stepOf(text: string, isOpen: () => boolean, work: () => unknown): Step {
  return {
    text,
    run() {
      if (!isOpen()) throw new Error('no connection');
      return work();
    },
  };
}
