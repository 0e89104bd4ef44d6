// What happens to a world in one run, and the check that it recovers with every acknowledged item.
import { parseState, READ_STATE } from '../../src/keeper/node-state.ts';
import { LIST_MARKS, parseMarks } from '../../src/redis/masters/fence-marks.ts';
import type { ModelNode } from './node.ts';
import type { Product } from './product.ts';
import { World } from './world.ts';

const STORM_TICKS = 2_000;
const RECOVERY_TICKS = 30_000;
const PROCESSES = ['keeper-1', 'keeper-2', 'keeper-3', 'api-1', 'api-2'];

const marksOf = (node: ModelNode) => parseMarks(node.answer({}, LIST_MARKS) as string[])!;

/**
 * Any number of nodes can restart, but only one disk is damaged at a time. One that is old or cut shows nothing of it. Until the
 * next level, no other node restarts then, and an old one is not the only one that knows a level. docs/guarantees.md says so.
 */
class Faults {
  readonly #world: World;
  readonly #product: Product;
  readonly #snapshots = new Map<ModelNode, ModelNode['disk']>();
  #damage = { at: -2, isHidden: false };

  constructor(world: World, product: Product) {
    this.#world = world;
    this.#product = product;
  }

  readonly kinds: Record<string, (node: ModelNode) => void> = {
    promote: (node) => {
      if (!node.isUp) return;
      this.#world.elected = node;
      node.follow(null);
    },
    failover: (node) => {
      this.kinds['promote']?.(node);
      for (const other of this.#world.running)
        if (other !== node && this.#world.random.chance(0.6)) this.#follow(other);
    },
    redirect: (node) => {
      const master = this.#world.random.one(this.#world.nodes);
      if (master !== node && node.isUp) node.follow(master);
    },
    cut: (node) => {
      const others = [...PROCESSES, ...this.#world.known];
      for (const other of this.#world.random.some(others)) this.#world.cuts.add(`${other} ${node.address}`);
    },
    split: () => {
      const all = [...PROCESSES, ...this.#world.known];
      const side = this.#world.random.some(all);
      this.#world.cuts.clear();
      for (const one of side)
        for (const other of all) if (!side.includes(other)) this.#world.cuts.add(`${one} ${other}`);
    },
    kill: (node) => void this.#kill(node),
    restart: (node) => {
      if (this.#kill(node)) this.start(node);
    },
    powerCut: () => this.#world.running.forEach((node) => this.#kill(node)),
    emptyDisk: (node) => this.#damageDisk(node, false, () => ({ items: [], users: [], isStale: false })),
    cutDisk: (node) => this.#damageDisk(node, true, (disk) => ({ ...disk, items: disk.items.slice(0, -3) })),
    oldDisk: (node) => {
      const old = this.#snapshots.get(node);
      if (old === undefined) this.#snapshots.set(node, { ...node.disk });
      else if (this.#isWhole()) this.#damageDisk(node, true, () => ({ ...old }));
    },
    addNode: () =>
      this.#world.nodes
        .filter(({ run }) => run === 0)
        .slice(0, 2)
        .forEach((node) => this.start(node)),
  };

  /** What Sentinel, the keepers and the restarts of containers do, each at some time. */
  readonly cures: (() => void)[] = [
    () => this.#world.cuts.clear(),
    () =>
      this.#world.nodes.forEach(
        (node) => node.run > 0 && !node.isUp && this.#world.random.chance(0.7) && this.start(node),
      ),
    () => this.#world.running.forEach((node) => this.#follow(node)),
    () => this.#replaceMaster(),
  ];

  start(node: ModelNode): void {
    const { elected } = this.#world;
    node.start(node === elected ? null : elected, this.#product.control);
    this.#world.tell(`${node.address} starts`);
  }

  #follow(node: ModelNode): void {
    const master = node === this.#world.elected ? null : this.#world.elected;
    if (node.follows !== master) node.follow(master);
  }

  #replaceMaster(): void {
    const { running, known, elected, nodes, random } = this.#world;
    const states = new Map(
      running.map((node) => [node.address, parseState(node.answer({}, READ_STATE), marksOf(node))]),
    );
    const { best } = this.#product.standingOf({ master: elected.address, known, states });
    if (best.length === 0 || best.includes(elected.address)) return;
    const address = random.one(best);
    this.#world.tell(`${address} replaces the master`);
    this.kinds['failover']?.(nodes.find((node) => node.address === address)!);
  }

  get #isDamaged(): boolean {
    const isDamaged = this.#world.openedSince <= this.#damage.at;
    this.#world.acceptsRestarted = !(isDamaged && this.#damage.isHidden);
    return isDamaged;
  }

  #isWhole(): boolean {
    const { running, known } = this.#world;
    const numbers = running
      .map(marksOf)
      .flatMap(({ requires, holds, copy }) => [requires?.number, copy === 'memory' ? holds?.number : 0]);
    return running.length === known.size && new Set(numbers).size === 1;
  }

  #kill(node: ModelNode): boolean {
    // Its disk lacks what it has confirmed since its last full copy.
    const isDamage = node.isRewriting && marksOf(node).holds !== null;
    if (!node.isUp || (this.#isDamaged && (isDamage || this.#damage.isHidden))) return false;
    if (isDamage) this.#damage = { at: this.#world.clock.now, isHidden: false };
    node.kill();
    return true;
  }

  #damageDisk(node: ModelNode, isHidden: boolean, change: (disk: ModelNode['disk']) => ModelNode['disk']): void {
    const others = this.#world.nodes.filter((other) => other !== node && other.run > 0);
    const hasRestarted = others.some((other) => !other.isUp || !other.users.has('fence/copy/memory'));
    if (this.#isDamaged || (isHidden && hasRestarted) || !this.#kill(node)) return;
    node.disk = change(node.disk);
    this.#damage = { at: this.#world.clock.now, isHidden };
    this.#world.acceptsRestarted = !isHidden;
    this.#world.tell(`${node.address} has ${node.disk.items.length} items left`);
    this.start(node);
  }
}

/** Plays one seed. The world then has its story, and perhaps a violation. */
export async function play(product: Product, seed: number): Promise<World> {
  const world = new World(product, seed);
  const { clock, random } = world;
  const faults = new Faults(world, product);
  for (const node of world.nodes.slice(0, 3)) faults.start(node);
  // Each seed has few kinds of faults, so that these meet often.
  const kinds = ['failover', ...random.some(Object.keys(faults.kinds))];
  const [faultTicks, cureTicks, atStep] = [
    random.between(20, 200),
    random.between(15, 150),
    random.one([0, 0.03, 0.1]),
  ];
  const strike = (node: ModelNode): void => {
    if (world.isCalm) return;
    const kind = random.one(kinds);
    world.tell(`${kind} ${node.address}`);
    faults.kinds[kind]?.(node);
  };
  const anyNode = (): ModelNode => random.one(world.nodes.filter(({ run }) => run > 0));
  const repeat = (ticks: number, step: () => void): void =>
    clock.after(Math.ceil(2 * ticks * random.next()), () => (step(), repeat(ticks, step)));
  repeat(faultTicks, () => strike(anyNode()));
  repeat(cureTicks, () => random.one(faults.cures)());
  world.onStep = (node) => void (random.chance(atStep) && strike(random.chance(0.5) ? node : anyNode()));

  const isRed = (): boolean => world.violation !== null;
  if (random.chance(0.9)) await clock.run(1_000, () => world.acknowledged.length > 0);
  world.isCalm = false;
  await clock.run(STORM_TICKS, isRed);
  world.isCalm = true;
  world.tell('the faults end');
  // Two saves for each instance, so that one has begun after all earlier ones.
  const enough = world.acknowledged.length + 4;
  await clock.run(RECOVERY_TICKS, () => isRed() || world.acknowledged.length >= enough);
  if (world.acknowledged.length < enough) world.violation ??= 'nothing is saved any more';
  for (const { address, users, follows } of world.running) {
    world.tell(`${address} follows ${follows?.address ?? 'nobody'}, and has ${[...users].join(' ')}`);
  }
  return world;
}
