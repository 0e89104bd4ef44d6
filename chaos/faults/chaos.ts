// The tools of a scenario: the running system, its network, and faults.
import { readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Instance } from '../../stack/instance.ts';
import { ManagedRedis } from '../../stack/managed-redis.ts';
import type { Part } from '../../stack/part.ts';
import { RedisCluster } from '../../stack/redis-cluster.ts';
import type { RedisNode } from '../../stack/redis-node.ts';
import type { Journal } from '../journal/journal.ts';
import { type SenderSource, writeSources } from '../journal/webhooks.ts';
import type { Dice } from '../load/dice.ts';
import type { Orders } from '../load/orders.ts';
import type { Endpoint } from '../load/endpoint.ts';
import type { Sender } from '../load/sender.ts';
import type { ArchiveDisk } from '../system/archiver/archive-disk.ts';
import type { HoldingLocation } from '../system/holding-location.ts';
import type { Host, Network } from '../system/network.ts';
import type { ChaosStack } from '../system/servers.ts';
import { Deaths } from './deaths.ts';
import type { Witness } from './evidence.ts';
import { Subject } from './subject.ts';

/** Evidence that a network cut stopped packets. */
export const PACKETS_LOST = 'dropped packets';

export type ChaosOptions = {
  readonly stack: ChaosStack;
  /** Null without a network namespace. */
  readonly network: Network | null;
  readonly dice: Dice;
  readonly witness: Witness;
  readonly endpoint: Endpoint;
  readonly orders: Orders;
  readonly journal: Journal;
  /** Null without archivers. */
  readonly archive: ArchiveDisk | null;
  /** Null unless the instances hold webhooks, like `sender`. */
  readonly holding: HoldingLocation | null;
  readonly sender: Sender | null;
  /** Of the system. */
  readonly dir: string;
  /** The files with the clock shifts of the instances. */
  readonly clockDir: string;
  /** See `Subject`. */
  readonly saved: (shard?: number) => number;
  readonly say: (line: string) => void;
  readonly signal: AbortSignal;
};

export class Chaos extends Subject {
  /** What the scenario itself has seen to be wrong, one sentence each. Any of it makes the run red. */
  readonly wrongs: string[] = [];
  readonly #options: ChaosOptions;
  readonly #deaths: Deaths;
  #faults = 0;
  #hasLostDisk = false;

  constructor(options: ChaosOptions) {
    super(options.stack, options.dice, options.saved);
    this.#options = options;
    this.#deaths = new Deaths(this.stack.parts);
  }

  /** Parts that crashed. */
  get endedByThemselves(): readonly string[] {
    return this.#deaths.unexpected;
  }

  get faults(): number {
    return this.#faults;
  }

  /** The number of failovers since the scenario began. */
  get failovers(): number {
    return this.#options.witness.evidence.failovers;
  }

  /** Throws without one. Scenarios declare that they need it. */
  get network(): Network {
    if (this.#options.network === null) throw new Error('There is no network namespace.');
    return this.#options.network;
  }

  /** Throws without archivers. */
  get archive(): ArchiveDisk {
    if (this.#options.archive === null) throw new Error('There is no archive.');
    return this.#options.archive;
  }

  /** Throws unless the scenario holds in a folder. */
  get holdingDisk(): ArchiveDisk {
    if (this.#options.holding?.disk === undefined) throw new Error('There is no holding folder.');
    return this.#options.holding.disk;
  }

  /** Throws unless the scenario holds in a bucket. */
  get holdingServer(): Part {
    if (this.#options.holding?.server === undefined) throw new Error('There is no holding bucket.');
    return this.#options.holding.server;
  }

  /** The one that never repeats. Throws unless the scenario holds. */
  get sender(): Sender {
    if (this.#options.sender === null) throw new Error('There is no sender.');
    return this.#options.sender;
  }

  /** Of the system. */
  get dir(): string {
    return this.#options.dir;
  }

  /** Of pushed items. */
  get endpoint(): Endpoint {
    return this.#options.endpoint;
  }

  /** The senders of the pushed items. */
  get orders(): Orders {
    return this.#options.orders;
  }

  /** For requests of the scenario itself. */
  get journal(): Journal {
    return this.#options.journal;
  }

  /** Aborted when a person stops the run. */
  get signal(): AbortSignal {
    return this.#options.signal;
  }

  /** Records a fault. */
  fault(what: string): void {
    this.#faults++;
    this.#options.say(what);
  }

  /** Records evidence. */
  fact(what: string): void {
    this.#options.witness.facts.add(what);
  }

  say(line: string): void {
    this.#options.say(line);
  }

  async kill(...parts: readonly Part[]): Promise<void> {
    this.fault(`kill -9 ${names(parts)}`);
    await this.#deaths.kill(parts);
  }

  /** For a fault that makes this part end by itself. */
  expectEnd(part: Part): void {
    this.#deaths.expect(part);
  }

  pause(...parts: readonly Part[]): void {
    this.fault(`pause ${names(parts)}`);
    for (const part of parts) part.pause();
  }

  resume(...parts: readonly Part[]): void {
    this.#options.say(`resume ${names(parts)}`);
    for (const part of parts) part.resume();
  }

  async start(...parts: readonly Part[]): Promise<void> {
    this.#options.say(`start ${names(parts)}`);
    for (const part of parts) if (!part.running) await part.start();
    await this.#rejoin();
  }

  /** Deletes all files of a killed node. */
  loseDisk(node: RedisNode): void {
    this.fault(`empty the directory of ${node.name}`);
    // The contents only, because the directory can be a mount point.
    for (const name of readdirSync(node.dir)) rmSync(join(node.dir, name), { recursive: true });
    this.#hasLostDisk = true;
  }

  /** Cuts the connections between two sides for a while. */
  async cut(a: readonly Host[], b: readonly Host[], ms: number): Promise<void> {
    this.fault(`cut ${hosts(a)} from ${hosts(b)} for ${ms / 1000} s`);
    await this.network.cut(a, b);
    await this.rest(ms);
    await this.heal();
  }

  /** Cuts these off from all others for a while. */
  async cutOff(some: readonly Host[], ms: number): Promise<void> {
    const others = this.hosts.filter((host) => !some.includes(host));
    await this.cut(some, others, ms);
  }

  /** Removes all cuts. Records evidence if one stopped packets. */
  async heal(): Promise<void> {
    if ((await this.network.heal()) > 0) this.fact(PACKETS_LOST);
    this.#options.say('heal the network');
  }

  /** Shifts the wall clock of an instance. */
  shiftClock(instance: Instance, offsetMs: number): void {
    this.fault(`clock of ${instance.name} ${offsetMs / 1000} s off`);
    writeFileSync(this.#clockOf(instance), `${offsetMs}`);
  }

  /** It stays away during the recovery. */
  removeSource(source: SenderSource): void {
    this.fault(`remove the source ${source}`);
    writeSources(this.dir, source);
  }

  /** Ends all faults: cuts, pauses, killed parts, shifted clocks, and those of the archive and the holding location. */
  async recover(): Promise<void> {
    await this.#options.network?.heal();
    const { archive, holding } = this.#options;
    for (const disk of [archive, holding?.disk]) {
      disk?.signals.reset();
      disk?.mount();
    }
    holding?.server?.resume();
    this.endpoint.manner = 'honest';
    this.endpoint.responseMs = 0;
    this.endpoint.rejectsEvery = 0;
    for (const instance of this.instances) writeFileSync(this.#clockOf(instance), '0');
    for (const part of this.stack.parts) {
      if (part.running) part.resume();
      else await part.start();
    }
    await this.#rejoin();
    // Its nodes come back empty, and know no master.
    if (this.stack.redis instanceof ManagedRedis) await this.stack.redis.settled();
  }

  /** A cluster does not know a node that lost its disk. */
  async #rejoin(): Promise<void> {
    const { redis } = this.stack;
    if (this.#hasLostDisk && redis instanceof RedisCluster) await redis.join();
    this.#hasLostDisk = false;
  }

  #clockOf({ host, port }: Instance): string {
    return join(this.#options.clockDir, `${host}:${port}`);
  }
}

function hosts(list: readonly Host[]): string {
  return list.map(({ host }) => host).join(', ');
}

function names(parts: readonly Part[]): string {
  return parts.map(({ name }) => name).join(', ');
}
