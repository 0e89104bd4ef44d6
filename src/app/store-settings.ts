// The settings of Redis, for an instance and for the commands that save like one.
import { findLayoutOfFormat2 } from '../migrations/1-format.ts';
import type { StoreSettings } from './store.ts';
import { DEFAULT_BUCKETS } from '../model/index-size.ts';
import { accessOf, type Config } from './config.ts';

export function storeSettings(config: Config): StoreSettings {
  return {
    access: accessOf(config),
    keyspace: {
      prefix: config.REDIS_KEY_PREFIX,
      partitions: config.PARTITIONS,
      buckets: config.INDEX_BUCKETS ?? DEFAULT_BUCKETS,
    },
    ...(config.INDEX_BUCKETS === undefined && { fitsBuckets: true }),
    findOldLayout: findLayoutOfFormat2,
    acks: config.ACKS,
    ackTimeoutMs: config.ACK_TIMEOUT_MS,
    replicaGraceMs: config.REPLICA_GRACE_MS,
    durability: config.DURABILITY,
    deadlineMs: config.SAVE_DEADLINE_MS,
    contentRetentionMs: config.CONTENT_RETENTION ?? config.FORGET_AFTER,
    forgetAfterMs: config.FORGET_AFTER,
  };
}
