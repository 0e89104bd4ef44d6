// A process of the product. Each of its calls to Redis or to the files is an event of the scheduler, and can meet a fault.
import type { Redis } from 'ioredis';
import type { Keyspace } from '../../src/redis/data/keys.ts';
import { allPartitions, type Shard, type Shards } from '../../src/redis/data/shards.ts';
import { Random } from './random.ts';
import type { RedisServer } from './redis-server.ts';
import type { Scheduler } from './scheduler.ts';
import { currentTask, Task } from './task.ts';

export type Call = {
  readonly actor: Actor;
  /** Such as `write:items`, `step:seal` or `redis:xrange`. Faults wait for a kind. */
  readonly kind: string;
  /** Of the file, or the arguments of a step. */
  readonly name: string;
  readonly task: Task;
  /** The kind, and what the task has done before. */
  readonly site: string;
  readonly isRedis: boolean;
  readonly effect: () => unknown;
  readonly result: PromiseWithResolvers<unknown>;
  /** Its place among the events of the same time. */
  order: number;
  /** Its connection was closed. */
  isOver: boolean;
  hasMetFault: boolean;
};

/** What an actor needs of its simulation. */
export type Surroundings = {
  readonly seed: number;
  readonly scheduler: Scheduler;
  readonly server: RedisServer;
  /** The usual time of a call. */
  latencyMsOf(kind: string, isRedis: boolean): number;
  /** The reply to `INFO memory`. */
  memoryInfo(actor: Actor): string;
  /** The call is due: perform it, or let it meet a fault. */
  arrive(call: Call): Promise<void>;
};

const newStream = () => ({ writableCorked: 1, uncork() {} });
const ignore = (): void => {};
/** Every method does nothing. */
export const UNOBSERVED = new Proxy({}, { get: () => ignore }) as never;

export class Actor {
  readonly name: string;
  readonly redis: Redis;
  readonly shards: Shards;
  isDead = false;
  pausedUntilMs = 0;
  /** A fault has hit it, so its work may fail. */
  isDisturbed = false;
  /** It waits for replicas that never confirm. */
  isBlocked = false;
  readonly #around: Surroundings;
  readonly #isDirect: boolean;
  readonly #random: Random;
  /** For what it does before its first timer. */
  readonly #firstTask = new Task();
  readonly #pending = new Set<Call>();
  readonly #connection = { status: 'ready', stream: newStream(), inspect: (run: () => unknown) => run() };
  #lastRedisMs = 0;
  #downUntilMs = 0;

  /** The calls of an actor that `isDirect` take no time and never fail, see `Scheduler.atOnce`. */
  constructor(around: Surroundings, name: string, keyspace: Keyspace, isDirect = false) {
    this.name = name;
    this.#around = around;
    this.#isDirect = isDirect;
    this.#random = new Random(around.seed, name);
    const redis = (this.redis = this.#connect());
    const confirming = { redis, ackRule: () => ({ commands: [], judge: () => null }) };
    const connections = { commits: confirming, feeds: confirming, deliveries: confirming };
    const shard: Shard = { name: 'all', ...connections, locks: redis, commands: redis, pages: redis, waits: redis };
    const partitionsOf = (): number[] => allPartitions(keyspace);
    this.shards = { keyspace, all: [shard], shardOf: () => shard, partitionsOf, isCluster: false };
  }

  /** Running commands fail, and the next connection comes a little later. */
  dropConnection(forMs = 150): void {
    this.isDisturbed = true;
    this.isBlocked = false;
    this.#downUntilMs = this.#around.scheduler.nowMs + forMs;
    this.#connection.stream = newStream();
    for (const call of this.#pending) {
      call.isOver = true;
      if (!this.isDead) call.result.reject(new Error('Connection is closed.'));
    }
    this.#pending.clear();
  }

  call<T>(kind: string, name: string, effect: () => T | Promise<T>, isRedis = false): Promise<T> {
    const { scheduler } = this.#around;
    if (this.#isDirect) return scheduler.direct(effect) as Promise<T>;
    const result = Promise.withResolvers<unknown>();
    const task = currentTask() ?? this.#firstTask;
    const call: Call = {
      actor: this,
      kind,
      name,
      task,
      site: task.next(kind),
      isRedis,
      effect,
      result,
      order: 0,
      isOver: false,
      hasMetFault: false,
    };
    const spread = (0.3 + 1.4 * this.#random.next()) * (this.#random.chance(0.03) ? 10 : 1);
    let atMs = scheduler.nowMs + spread * this.#around.latencyMsOf(kind, isRedis);
    if (isRedis && scheduler.nowMs < this.#downUntilMs) {
      scheduler.at(atMs, () => this.isDead || result.reject(new Error("Stream isn't writeable")));
    } else if (!this.isDead) {
      if (isRedis) {
        // One connection keeps its order.
        atMs = this.#lastRedisMs = Math.max(atMs, this.#lastRedisMs);
        this.#pending.add(call);
      }
      call.order = scheduler.at(atMs, () => this.#fire(call)).order;
    }
    return result.promise as Promise<T>;
  }

  putOff(call: Call, untilMs: number): void {
    this.#around.scheduler.at(untilMs, () => this.#fire(call), call.order);
  }

  /** The caller gets the outcome of the call. */
  answer(call: Call, outcome: PromiseSettledResult<unknown>): void {
    this.#pending.delete(call);
    if (outcome.status === 'fulfilled') call.result.resolve(outcome.value);
    else call.result.reject(outcome.reason);
  }

  async #fire(call: Call): Promise<void> {
    if (this.isDead || call.isOver || (call.isRedis && this.isBlocked)) return;
    if (this.pausedUntilMs > this.#around.scheduler.nowMs) this.putOff(call, this.pausedUntilMs);
    else await this.#around.arrive(call);
  }

  /** Each method of ioredis becomes a call. */
  #connect(): Redis {
    const around = this.#around;
    const send = (method: string, args: unknown[]): Promise<unknown> => {
      if (method === 'info') return Promise.resolve(around.memoryInfo(this));
      // A script of the archiver has no keys, and the name of its step comes first.
      const isStep = method === 'evalsha' && args[1] === 0 && args.length === 4;
      const command = (method.startsWith('call') ? String(args[0]) : method.replace('Buffer', '')).toLowerCase();
      const [kind, name] = isStep ? [`step:${String(args[2])}`, String(args[3])] : [`redis:${command}`, ''];
      return this.call(kind, name, () => around.server.send(method, args), true);
    };
    const get = (own: object, key: string | symbol): unknown =>
      key in own || typeof key === 'symbol' || key === 'then'
        ? Reflect.get(own, key)
        : (...args: unknown[]) => send(key, args);
    return new Proxy(this.#connection, { get }) as unknown as Redis;
  }
}
