// Creates the subscriptions that begin "now" before this instance saves an item, which they would skip otherwise.
import type { Subscription } from '../deliveries.ts';
import type { AckObserver } from '../../../redis/confirm/confirmed-script.ts';
import type { UnconfirmedReason } from '../../../redis/connection/faults.ts';
import type { Shard, Shards } from '../../../redis/data/shards.ts';
import { DeliveryScript, isError } from './delivery-script.ts';

type Obstacles = ReadonlyMap<number, UnconfirmedReason>;

const NONE: Obstacles = new Map();

export class NewSubscriptions {
  readonly #shards: Shards;
  /** Not that of the pulls, whose record of the last batch must stay. */
  readonly #script: DeliveryScript;
  #expected: readonly Subscription[] = [];
  /** The partitions that have all of them, by connection. After a reconnect, the same address could have other data. */
  #prepared = new WeakMap<object, ReadonlySet<number>>();
  /** When Redis first refused to create a subscription. Saves go on, and it begins at this time later. */
  readonly #refusedAtMs = new Map<string, number>();

  constructor(shards: Shards, observer: AckObserver, maxWaiting: number) {
    this.#shards = shards;
    this.#script = new DeliveryScript(shards, observer, maxWaiting);
  }

  expect(subscriptions: readonly Subscription[]): void {
    this.#expected = subscriptions.filter(({ from }) => from === 'now');
    this.#prepared = new WeakMap();
    for (const name of this.#refusedAtMs.keys())
      if (!this.#expected.some((one) => one.name === name)) this.#refusedAtMs.delete(name);
  }

  startOf({ name, from }: Subscription): Subscription['from'] {
    const timeMs = this.#refusedAtMs.get(name);
    return timeMs === undefined ? from : { timeMs };
  }

  created(name: string): void {
    this.#refusedAtMs.delete(name);
  }

  /** Lets an instance that saves nothing learn of a refusal, because it may be the one that creates the subscription later. */
  async prepareAll(): Promise<void> {
    await Promise.allSettled(
      this.#shards.all.map(async (shard) => this.prepare(shard, this.#shards.partitionsOf(shard))),
    );
  }

  /**
   * Returns the partitions in which nothing may be saved yet, with the reason. It uses the connection of the commits, so that
   * it fails only when they would, and no shard waits for another.
   */
  async prepare(shard: Shard, partitions: readonly number[]): Promise<Obstacles> {
    if (this.#expected.length === 0) return NONE;
    const [prepared, { stream }] = [this.#prepared, shard.commits.redis];
    const wanted = partitions.filter((partition) => prepared.get(stream)?.has(partition) !== true);
    if (wanted.length === 0) return NONE;
    const done = await this.#createAt(shard, wanted);
    if (typeof done === 'string') return new Map(wanted.map((partition) => [partition, done]));
    const isDone = (partition: number): boolean => done.every((numbers) => numbers.includes(partition));
    const ready = [...wanted, ...(done[0] ?? [])].filter(isDone);
    prepared.set(stream, new Set([...(prepared.get(stream) ?? []), ...ready]));
    return new Map(wanted.filter((partition) => !isDone(partition)).map((partition) => [partition, 'moved']));
  }

  /** For each subscription that is not refused, the partitions that have it. */
  async #createAt(shard: Shard, wanted: readonly number[]): Promise<number[][] | UnconfirmedReason> {
    const done = new Map<string, number[]>();
    const left = this.#expected.filter(({ name }) => !this.#refusedAtMs.has(name));
    while (left.length > 0) {
      const calls = left.map(({ name, space = '' }) => JSON.stringify({ kind: 'create', name, space, from: 'now' }));
      const result = await this.#script.run(shard, calls, shard.commits);
      if (result.kind === 'unknown') {
        if (result.reason !== 'other' || result.mayHaveRun === null) return result.reason;
        for (const { name } of left.splice(0)) this.#refuse(name, Date.now());
        break;
      }
      for (const [i, subscription] of left.splice(0, result.replies.length).entries()) {
        const { name } = subscription;
        const reply = result.replies[i] as number[] | [string, string];
        if (isError(reply)) {
          this.#refuse(name, result.nowMs);
          continue;
        }
        // In a Redis Cluster, the budget can end a call. If it adds no partition, the others are not here.
        const hasGrown = reply.length > (done.get(name)?.length ?? 0);
        if (hasGrown && !wanted.every((partition) => reply.includes(partition))) left.push(subscription);
        done.set(name, reply);
      }
    }
    return [...done].flatMap(([name, numbers]) => (this.#refusedAtMs.has(name) ? [] : [numbers]));
  }

  #refuse(name: string, atMs: number): void {
    if (!this.#refusedAtMs.has(name)) this.#refusedAtMs.set(name, atMs);
  }
}
