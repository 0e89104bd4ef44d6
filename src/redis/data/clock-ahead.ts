// Ids contain a time, and never go back. So after the clock of Redis was ahead once, new items are dated in the future.
import { positionOf } from '../../model/log-id.ts';
import type { SaveCommand, SaveResult } from '../../model/ports.ts';
import { countsKey, itemsKey } from './keys.ts';
import { allPartitions, readEach, type Shards } from './shards.ts';

/** Smaller differences, as after a failover, pass before anybody could act. */
const TOLERANCE_MS = 60_000;

export class ClockAhead {
  readonly #shards: Shards;
  /** The time in the newest id. */
  #newestMs = 0;
  /** What the clock of Redis adds to the monotonic one; null until it was read. */
  #offsetMs: number | null = null;

  constructor(shards: Shards) {
    this.#shards = shards;
  }

  /** One sentence, or none. */
  get problems(): string[] {
    if (this.#newestMs <= this.#nowMs + TOLERANCE_MS) return [];
    const until = new Date(this.#newestMs).toISOString().replace(/\.\d+/, '');
    return [
      `The clock of Redis was once ahead, and ids never go back. Until ${until}, new items get that time as "createdAt", and their true time as "savedAt". Nothing is lost, but searches by time, retention and the delay of subscriptions go by "createdAt". Make sure that the clock is synchronised before Redis starts.`,
    ];
  }

  /** Call it before the first save, and regularly. Never rejects. */
  async check(): Promise<void> {
    await this.#read().catch(() => {});
  }

  /** Adds the true time to the items, if their ids will not have it. */
  dated(commands: readonly SaveCommand[]): readonly SaveCommand[] {
    const nowMs = this.#nowMs;
    if (this.#newestMs <= nowMs + TOLERANCE_MS) return commands;
    const savedAt = new Date(nowMs).toISOString();
    return commands.map((one) => ({ ...one, item: { ...one.item, details: { savedAt, ...one.item.details } } }));
  }

  acknowledged(results: readonly SaveResult[]): void {
    for (const one of results) if (one.kind === 'saved') this.#newestMs = Math.max(this.#newestMs, one.position.ms);
  }

  /** The later of two clocks, so that an instance whose own is behind changes no item. */
  get #nowMs(): number {
    return Math.max(Date.now(), Math.floor(performance.now() + (this.#offsetMs ?? Infinity)));
  }

  async #read(): Promise<void> {
    const { keyspace, isCluster } = this.#shards;
    const { commands } = this.#shards.shardOf(0);
    const [[seconds], ids] = await Promise.all([
      commands.time(),
      isCluster ? this.#lastIdsOnce() : commands.hmget(countsKey(keyspace, 0), 'clock'),
    ]);
    this.#offsetMs = 1_000 * Number(seconds) - performance.now();
    const times = ids.map((id) => positionOf(id ?? '0-0', 0).ms);
    this.#newestMs = Math.max(isCluster ? this.#newestMs : 0, ...times);
  }

  /** A cluster has no common clock, and a last entry can be large. Later ids come with the saves. */
  async #lastIdsOnce(): Promise<(string | null)[]> {
    if (this.#offsetMs !== null) return [];
    const { keyspace } = this.#shards;
    return readEach(this.#shards, 'pages', allPartitions(keyspace), async (redis, partition) => {
      const [last] = await redis.xrevrange(itemsKey(keyspace, partition), '+', '-', 'COUNT', 1);
      return last?.[0] ?? null;
    });
  }
}
