// Subscriptions in the shared Redis deployment, with a key prefix of their own.
import { randomUUID } from 'node:crypto';
import type { Redis } from 'ioredis';
import { identityOf } from '../../src/model/content.ts';
import { formatItemId } from '../../src/model/log-id.ts';
import { RedisDeliveries } from '../../src/features/delivery/redis/deliveries.ts';
import { positionAt } from './delivery-examples.ts';
import { atEnd } from './ending.ts';
import { command, expire, onlyShard, openTestStore, redisAtMaster, saved, singleShard } from './open-store.ts';

type Options = Partial<ConstructorParameters<typeof RedisDeliveries>[0]>;

/** An `ExampleStore`. `instance` opens the deliveries of a further instance, whose script runs on `connection`. */
export async function openRedisStore(partitions = 4) {
  const store = await openTestStore({ keyspace: { prefix: `test-${randomUUID()}:`, partitions, buckets: 8 } });
  const { keyspace, items, deliveries } = store;
  const redis = await redisAtMaster();
  async function saveTexts(texts: readonly string[], source = 'anonymous'): Promise<string[]> {
    const commands = texts.map((text) => command({ kind: 'json', text }, { source }));
    return commands.length === 0 ? [] : (await saved(store, ...commands)).map(formatItemId);
  }
  return {
    keyspace,
    redis,
    deliveries,
    items,
    shards: store.data.shards,
    saveTexts,
    save: (contents: readonly object[], source?: string) =>
      saveTexts(
        contents.map((one) => JSON.stringify(one)),
        source,
      ),
    async saveVersion(versionOf: string, content: object, source = 'anonymous'): Promise<string> {
      const usual = command({ kind: 'json', text: JSON.stringify(content) }, { source });
      const item = { ...usual.item, details: { versionOf } };
      const upload = { token: usual.token, attempt: '-', line: 0, wantsOnlyId: false };
      const version = {
        upload,
        tokenKind: 'random',
        mayBeSaved: false,
        arrivedMs: undefined,
        examined: undefined,
      } as const;
      return (await saved(store, { ...usual, identity: identityOf(item, source), item, version }))
        .map(formatItemId)
        .join();
    },
    erase: (id: string) => store.erasure.erase(positionAt(id)),
    expireAll: () => expire(redis, keyspace, -60_000),
    instance: async (options: Options = {}, connection: Redis = redis): Promise<RedisDeliveries> => {
      const shards = singleShard(
        { ...onlyShard(connection, keyspace).shardOf(0), waits: await redisAtMaster() },
        keyspace,
      );
      const observer = { acknowledged() {}, unconfirmed() {} };
      const other = new RedisDeliveries({ shards, observer, items, deadlineMs: 60_000, ...options });
      atEnd(() => other.close());
      return other;
    },
  };
}
