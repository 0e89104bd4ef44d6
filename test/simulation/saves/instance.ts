// The way of a save in one instance, from the real parts. Its two connections are actors, so each keeps only its own order.
import type { Redis } from 'ioredis';
import type { Clock, SaveCommand, SaveStore, SaveResult } from '../../../src/model/ports.ts';
import { SaveQueue } from '../../../src/features/items/save-queue.ts';
import { countRule } from '../../../src/redis/confirm/acknowledgement.ts';
import type { Keyspace } from '../../../src/redis/data/keys.ts';
import { allPartitions, type Shard, type Shards } from '../../../src/redis/data/shards.ts';
import { MemoryWait } from '../../../src/features/archive/redis/memory-wait.ts';
import { redisLogs } from '../../../src/features/items/redis/read/read-log.ts';
import { ContestedVersions } from '../../../src/features/items/redis/save/contested-versions.ts';
import { RedisSaveStore } from '../../../src/features/items/redis/save/save-store.ts';
import { Actor, type Surroundings, UNOBSERVED } from '../actor.ts';
import { Random } from '../random.ts';
import { wallMs } from '../virtual-time.ts';
import type { Master } from './master.ts';
import type { CallKind } from './plan.ts';

export const ACK_TIMEOUT_MS = 1_000;
const LOCK_WAIT_MS = 2_000;
/** One iteration of the event loop. */
const TURN_MS = 0.05;

export type InstanceSurroundings = Surroundings & {
  readonly master: Master;
  readonly keyspace: Keyspace;
  readonly hasVersions: boolean;
  isReplicaLate(): boolean;
  /** The instance has asked how much memory is free, while it had no commit. */
  looked(instance: Instance): void;
  committed(instance: Instance, command: SaveCommand, result: SaveResult): void;
  lockLost(): void;
};

export class Instance {
  readonly name: string;
  readonly queue: SaveQueue;
  readonly shards: Shards;
  readonly connections: readonly [commits: Actor, locks: Actor];
  readonly #around: InstanceSurroundings;
  #commits = 0;

  constructor(around: InstanceSurroundings, name: string) {
    const { keyspace, scheduler } = around;
    this.name = name;
    this.#around = around;
    this.connections = [
      new Actor(around, `${name} commits`, keyspace),
      new Actor(around, `${name} commands`, keyspace),
    ];
    this.shards = this.#openShards();
    const clock: Clock = {
      nowMs: () => scheduler.nowMs,
      delay: (ms) => new Promise((resolve) => scheduler.after(ms, resolve)),
      afterArrivals: (work) => void scheduler.after(TURN_MS, work),
    };
    const random = new Random(around.seed, name, 'retries');
    const store = {
      saves: this.#openStore(),
      reserveKey: null,
      answerCounter: UNOBSERVED,
      checks: { savesForbiddenBy: null },
    };
    this.queue = new SaveQueue(
      { store, clock, observer: UNOBSERVED, random: () => random.next() },
      { maxPendingSaves: 10_000, maxBusyMs: LOCK_WAIT_MS },
    );
  }

  get isDead(): boolean {
    return this.connections[0].isDead;
  }

  #openShards(): Shards {
    const around = this.#around;
    const { keyspace } = around;
    const commits = { redis: this.#connect(this.connections[0]), ackRule: countRule(1, ACK_TIMEOUT_MS) };
    const locks = this.#connect(this.connections[1]);
    const unused = { feeds: commits, deliveries: commits, commands: locks, pages: locks, waits: locks };
    const shard: Shard = { name: 'all', commits, locks, ...unused };
    const partitionsOf = (): number[] => allPartitions(keyspace);
    return { keyspace, all: [shard], shardOf: () => shard, partitionsOf, isCluster: false };
  }

  #openStore(): SaveStore {
    const [around, shards] = [this.#around, this.shards];
    const data = { isCheckedAt: () => true, problemAt: async () => null };
    const observer = { acknowledged() {}, unconfirmed() {}, lockAttempted() {}, lockLost: () => around.lockLost() };
    const saves = new MemoryWait(new RedisSaveStore({ shards, data, observer }), shards);
    const store = around.hasVersions ? new ContestedVersions(saves, shards, redisLogs(shards.keyspace)) : saves;
    return {
      shardOf: (identity) => store.shardOf(identity),
      commit: async (batch, overtaking) => {
        this.#commits++;
        const results = await store.commit(batch, overtaking).finally(() => this.#commits--);
        for (const [i, result] of results.entries()) around.committed(this, batch[i] as SaveCommand, result);
        return results;
      },
    };
  }

  /** The methods of ioredis that a save uses. Unlike `Actor.redis`, it tells locks from saves, and has a replica and a clock. */
  #connect(actor: Actor): Redis {
    const around = this.#around;
    const { master } = around;
    const call = (kind: CallKind | 'other', name: string, effect: () => unknown): Promise<unknown> =>
      actor.call(kind, name, effect, true);
    const plain =
      (method: string) =>
      (...args: unknown[]) =>
        call('other', method, () => master.send(method, args));
    // Redlock gives its words as one array. Only its scripts that acquire and extend have a second argument.
    const evaluate =
      (method: string) =>
      (script: string, keys: number, ...args: unknown[]) => {
        const [words] = args as [(string | number)[] | string];
        if (typeof words === 'string') return plain(method)(script, keys, ...args);
        return words.length === keys + 2
          ? call('lock', `of ${keys}`, () => master.lock(method, script, words))
          : call('unlock', `of ${keys}`, () => master.send(method, [script, keys, words]));
      };
    const memoryInfo = (): string => {
      if (this.#commits === 0) around.looked(this);
      return master.memoryInfo;
    };
    return {
      evalsha: evaluate('evalsha'),
      eval: evaluate('eval'),
      callBuffer: (...args: unknown[]) => call('save', '', () => master.save(args)),
      ...Object.fromEntries(
        ['script', 'hget', 'hgetall', 'hmget', 'mget', 'xrangeBuffer'].map((method) => [method, plain(method)]),
      ),
      call: (command: string) =>
        command === 'WAIT'
          ? call('confirm', '', () => (around.isReplicaLate() ? 0 : 1))
          : call('other', command, () => 'PONG'),
      set: (key: string, value: string, _: 'PX', ttlMs: number) =>
        call('other', 'set', () => master.set(key, value, ttlMs)),
      time: () => call('other', 'time', () => [Math.floor(wallMs() / 1_000), 0]),
      info: () => call('look', `${master.freeBytes} free`, memoryInfo),
    } as unknown as Redis;
  }
}
