// See `RetentionStore`. Events leave only through erase-items.lua.
import { readFileSync } from 'node:fs';
import type { Redis } from 'ioredis';
import type { Page, RetentionStore, State, StateName } from '../retention/ports.ts';
import { ServiceFailure } from '../../../model/errors.ts';
import { idOf, type IdRange, isAfter, isEmpty, type ItemPosition } from '../../../model/log-id.ts';
import type { ItemStore } from '../../../model/ports.ts';
import { spaceOf } from '../../../model/space.ts';
import type { Subscription } from '../../delivery/deliveries.ts';
import { wants } from '../../delivery/selection.ts';
import { type AckObserver, ConfirmedScript } from '../../../redis/confirm/confirmed-script.ts';
import { failureOf } from '../../../redis/connection/faults.ts';
import { readKeptCounts } from '../../../redis/data/kept-counts.ts';
import { countsKey, itemsKey, keysOfSubscription, metaKey, partitionLockKey } from '../../../redis/data/keys.ts';
import type { Shards } from '../../../redis/data/shards.ts';
import type { TrimmedKeys } from '../../archive/redis/trimmed-keys.ts';
import type { RedisDeliveries } from '../../delivery/redis/deliveries.ts';
import { retryRead } from '../../delivery/redis/retry-read.ts';
import type { RedisItemErasure } from './item-erasure.ts';
import { divide, readWatermarks } from '../../archive/redis/watermarks.ts';

const readScript = (name: string): string => readFileSync(new URL(name, import.meta.url), 'utf8');
const REPLACE_STATE = readScript('replace-state.lua');
const READ_SOURCES = readScript('read-sources.lua');
const FIELDS: Readonly<Record<StateName, string>> = { schedule: 'retentionSchedule', progress: 'retentionProgress' };
const KEYS_PER_PAGE = 500;

type Deps = {
  readonly shards: Shards;
  readonly observer: AckObserver;
  /** How long to retry each read. */
  readonly deadlineMs: number;
  readonly trimmedKeys: TrimmedKeys;
  readonly items: Pick<ItemStore, 'find'>;
  readonly erasure: Pick<RedisItemErasure, 'erase'>;
  readonly deliveries: Pick<RedisDeliveries, 'forget'>;
};

export class RedisRetentionStore implements RetentionStore {
  readonly #deps: Deps;
  readonly #replace: ConfirmedScript;

  constructor(deps: Deps) {
    this.#deps = deps;
    this.#replace = new ConfirmedScript(REPLACE_STATE, deps.observer);
  }

  partitions(): number {
    return this.#deps.shards.keyspace.partitions;
  }

  read(name: StateName, partition: number): Promise<State> {
    return this.#read(partition, async (redis) => {
      const [[text, sweptMs, archive], [seconds, microseconds]] = await Promise.all([
        readKeptCounts(redis, this.#deps.shards.keyspace, partition, FIELDS[name], 'sweptMs', 'archive'),
        redis.time(),
      ]);
      const nowMs = 1_000 * Number(seconds) + Math.floor(Number(microseconds) / 1_000);
      return { text: text ?? '', nowMs, sweptMs: archive === null ? null : Number(sweptMs) };
    });
  }

  async replace(name: StateName, partition: number, before: string, text: string): Promise<boolean> {
    const { shards } = this.#deps;
    const keys = [countsKey, partitionLockKey, metaKey].map((key) => key(shards.keyspace, partition));
    const result = await this.#read(partition, () =>
      this.#replace.run(shards.shardOf(partition).commits, { keys, args: [FIELDS[name], before, text] }),
    );
    if (result.kind === 'confirmed') return result.reply === 1;
    throw new ServiceFailure(failureOf(result.reason), `the ${name} of forgetAfter was not stored: ${result.reason}`);
  }

  page(partition: number, range: IdRange): Promise<Page> {
    const { keyspace } = this.#deps.shards;
    return this.#read(partition, async (redis) => {
      const { archived, inRedis } = divide(range, await readWatermarks(redis, keyspace, partition));
      if (!isEmpty(archived)) {
        const events = await this.#deps.trimmedKeys(redis, partition, archived, KEYS_PER_PAGE);
        return { events, last: events.at(-1)?.id ?? archived.last, isEnd: false };
      }
      if (isEmpty(inRedis)) return { events: [], last: range.after, isEnd: true };
      const reply = await redis.eval(READ_SOURCES, 1, itemsKey(keyspace, partition), inRedis.after, inRedis.last);
      const [isEnd, ...entries] = reply as [0 | 1, ...[id: string, source: string][]];
      // Entries may have left for the archive since the marks were read.
      const { trimmed } = await readWatermarks(redis, keyspace, partition);
      if (isAfter(trimmed, inRedis.after)) return { events: [], last: range.after, isEnd: false };
      const events = entries.map(([id, source]) => ({ id, source }));
      return { events, last: events.at(-1)?.id ?? range.after, isEnd: isEnd === 1 };
    });
  }

  async erase(position: ItemPosition, source: string, takers: readonly Subscription[]): Promise<boolean> {
    const { erasure } = this.#deps;
    const outcome = await erasure.erase(position, spaceOf(source), await this.#wanting(position, takers));
    // The erasure has counted it already, so this can be repeated.
    if (outcome !== 'foreign') await this.#forget(position);
    return outcome === 'erased';
  }

  async complete(position: ItemPosition): Promise<void> {
    if ((await this.#deps.items.find(position)) === null) await this.#forget(position);
  }

  #forget(position: ItemPosition): Promise<void> {
    return this.#deps.deliveries.forget(position.partition, [{ id: idOf(position), wasErased: false }]);
  }

  /** The content is read only for a subscription with conditions that has not judged it yet. */
  async #wanting(position: ItemPosition, takers: readonly Subscription[]): Promise<string[]> {
    const { shards, items } = this.#deps;
    const { partition } = position;
    let found: ReturnType<ItemStore['find']> | undefined;
    const mayWant = async (subscription: Subscription): Promise<boolean> => {
      if ((subscription.where?.length ?? 0) === 0) return true;
      const { state } = keysOfSubscription(shards.keyspace, partition, subscription.name);
      const pos = await this.#read(partition, (redis) => redis.hget(state, 'pos'));
      if (pos === null || !isAfter(idOf(position), pos)) return true;
      // An unreadable content must not keep its event from being erased.
      const item = await (found ??= items.find(position).catch(() => null));
      return item === null || 'contentExpired' in item || wants(subscription, item);
    };
    const answers = await Promise.all(takers.map(mayWant));
    return takers.filter((_, i) => answers[i]).map(({ name }) => name);
  }

  #read<T>(partition: number, read: (redis: Redis) => Promise<T>): Promise<T> {
    const { shards, deadlineMs } = this.#deps;
    return retryRead(performance.now() + deadlineMs, async () => read(shards.shardOf(partition).pages));
  }
}
