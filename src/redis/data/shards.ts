// Where the partitions are: all on one master, or spread over those of a Redis Cluster.
import type { Redis } from 'ioredis';
import { holdWrites } from '../connection/connect.ts';
import type { ConfirmingConnection } from '../confirm/confirmed-script.ts';
import type { Keyspace } from './keys.ts';

/** A master with its replicas, and our connections to it. */
export type Shard = {
  /** In a Redis Cluster, the value of the metrics label `shard`. */
  readonly name: string;
  /** For commits and erasures only, because WAIT blocks the connection. */
  readonly commits: ConfirmingConnection;
  /** Waits for replicas like the commits. */
  readonly feeds: ConfirmingConnection;
  /** For the locks of contents only, so that no other work delays a save or makes it time out. */
  readonly locks: Redis;
  /** For short commands. */
  readonly commands: Redis;
  /** For pages, which take time. */
  readonly pages: Redis;
  /** For subscriptions. This one and the next are opened when they are first used. */
  readonly deliveries: ConfirmingConnection;
  /** Waits for new items. */
  readonly waits: Redis;
  /** Names the node of a connection, where its address does not. */
  readonly nodeOf?: (connection: Redis) => string | null;
};

export interface Shards {
  readonly keyspace: Keyspace;
  readonly all: readonly Shard[];
  /** The shard with this partition. Throws CLUSTERDOWN, as Redis does, while it is unknown. */
  shardOf(partition: number): Shard;
  partitionsOf(shard: Shard): readonly number[];
  /** Then one command can use only the keys of one partition. */
  readonly isCluster: boolean;
}

/** Reads something of each partition. Commands to the same master leave together. Throws the errors of ioredis. */
export const readEach = <T>(
  shards: Shards,
  connection: 'commands' | 'pages',
  partitions: readonly number[],
  read: (redis: Redis, partition: number, i: number) => Promise<T>,
): Promise<T[]> =>
  Promise.all(
    partitions.map(async (partition, i) => {
      const redis = shards.shardOf(partition)[connection];
      holdWrites(redis);
      return read(redis, partition, i);
    }),
  );

export const allPartitions = ({ partitions }: Pick<Keyspace, 'partitions'>): number[] => [
  ...Array.from({ length: partitions }).keys(),
];
