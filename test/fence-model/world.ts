// A system on a network that delays and cuts, in which keepers and instances act at random moments on any master.
import { Random } from '../simulation/random.ts';
import { Clock } from './clock.ts';
import type { ModelNode } from './node.ts';
import type { Product } from './product.ts';
import { type Send, System } from './system.ts';

export class World extends System {
  readonly clock = new Clock();
  readonly random: Random;
  /** The node that Sentinel names. */
  elected = this.nodes[0] as ModelNode;
  /** Pairs that cannot reach each other, as `from to`. */
  readonly cuts = new Set<string>();
  isCalm = true;
  /** False while a disk may lack acknowledged items without showing it. */
  acceptsRestarted = true;
  /** When the newest open level was begun. */
  openedSince = -1;
  /** Called at each step of a keeper, so that faults hit these moments. */
  onStep = (_node: ModelNode): void => {};
  readonly #stallShare: number;

  constructor(product: Product, seed: number) {
    super(product);
    this.random = new Random('fence', seed);
    this.#stallShare = this.random.one([0, 0.01, 0.05]);
    for (const node of this.nodes) this.#replicate(node);
    for (const name of ['keeper-1', 'keeper-2', 'keeper-3'].slice(this.random.one([0, 1]))) void this.#keep(name);
    for (const name of ['api-1', 'api-2']) void this.#serve(name);
  }

  get running(): ModelNode[] {
    return this.nodes.filter(({ isUp }) => isUp);
  }

  override tell(text: string): void {
    super.tell(`${this.clock.now} ${text}`);
  }

  #reaches(from: string, { address }: ModelNode): boolean {
    return !this.cuts.has(`${from} ${address}`) && !this.cuts.has(`${address} ${from}`);
  }

  /** Mostly short, and sometimes longer than a whole failover. */
  #delay(): number {
    return !this.isCalm && this.random.chance(this.#stallShare) ? this.random.between(20, 600) : 1;
  }

  #anyMaster(): ModelNode {
    const masters = this.running.filter(({ follows }) => follows === null);
    if (this.isCalm || masters.length === 0 || this.random.chance(0.5)) return this.elected;
    return this.random.one(this.random.chance(0.8) ? masters : this.running);
  }

  #replicate(node: ModelNode): void {
    this.clock.after(this.random.between(1, 8) + this.#delay(), () => {
      if (node.isUp && node.isRewriting && this.random.chance(0.15)) node.finishRewrite();
      if (node.isUp && node.follows !== null && this.#reaches(node.address, node.follows)) node.replicate();
      this.#replicate(node);
    });
  }

  /** Each command can be delayed, and the reply can be lost after they have run. */
  #networkOf(from: string): Send {
    return (node, steps) =>
      new Promise((resolve, reject) => {
        const replies: unknown[] = [];
        const next = (): boolean | void => {
          try {
            do {
              if (!node.isUp || !this.#reaches(from, node)) throw new Error('no connection');
              if (replies.length === steps.length) return (resolve(replies), true);
              replies.push(steps[replies.length]?.run());
            } while (replies.length < steps.length && this.random.chance(0.8));
            this.clock.after(this.#delay(), next);
          } catch (error) {
            return (reject(error), true);
          }
        };
        this.clock.after(this.#delay(), next);
      });
  }

  async #keep(name: string): Promise<never> {
    const network = this.#networkOf(name);
    const send: Send = (node, steps) => network(node, steps).then((replies) => (this.onStep(node), replies));
    for (;;) {
      await this.clock.sleep(this.isCalm ? this.random.between(30, 300) : this.random.between(5, 150));
      const [master, begunAt] = [this.#anyMaster(), this.clock.now];
      const isLate = ({ isLinked, follows }: ModelNode): boolean =>
        !isLinked || follows !== master || (!this.isCalm && this.random.chance(0.15));
      let pauses = 8;
      const level = await this.keep(name, send, {
        master,
        reached: this.running,
        late: this.nodes.filter((node) => node !== master && isLate(node)),
        acceptsRestarted: this.acceptsRestarted,
        pause: () => this.clock.sleep(5).then(() => pauses-- > 0),
      });
      if (level !== null) this.openedSince = Math.max(this.openedSince, begunAt);
    }
  }

  async #serve(name: string): Promise<never> {
    const send = this.#networkOf(name);
    for (;;) {
      await this.clock.sleep(this.random.between(2, 20));
      await this.save(name, send, this.#anyMaster()).catch(() => {});
    }
  }
}
