// Opens Redis and the files for the archiver and for its command.
import type { FileStore } from '../lib/object-store/file-store.ts';
import { readNewestParts } from '../features/archive/format/journal-file.ts';
import { accessOf } from '../app/config.ts';
import type { ArchiverStore } from '../features/archive/redis/store/archiver-store.ts';
import { openArchiverStore } from '../features/archive/redis/store/open-archiver-store.ts';
import type { AckObserver } from '../redis/confirm/confirmed-script.ts';
import { StoredKeyspace } from '../redis/data/keys.ts';
import { siteStoreOf } from '../features/site/redis/site-store.ts';
import { VIEW_OF_ARCHIVERS } from '../redis/masters/times.ts';
import { openMasters, type TopologyObserver } from '../app/topology/open-masters.ts';
import { openMigration } from '../app/topology/open-migration.ts';
import type { SiteStore } from '../features/site/site-watch.ts';
import type { ArchiverConfig } from './archiver-config.ts';

const REDIS_GRACE_MS = 250;

const ignore = (): void => {};
export const UNOBSERVED: TopologyObserver & AckObserver = {
  up: ignore,
  down: ignore,
  reconnecting: ignore,
  failed: ignore,
  masterChanged: ignore,
  acknowledged: ignore,
  unconfirmed: ignore,
};

export type RedisConnection = {
  /** Null while neither Redis nor the archive has data. Throws while Redis cannot confirm steps. */
  store(): Promise<ArchiverStore | null>;
  readonly site: SiteStore;
  close(): Promise<void>;
};

/** Returns at once, even if Redis is unreachable. Without `files`, an empty Redis gives no store. */
export function connectToRedis(
  config: ArchiverConfig,
  files: FileStore | null,
  observer: TopologyObserver & AckObserver,
): RedisConnection {
  const access = accessOf(config);
  const keyspace = new StoredKeyspace(config.REDIS_KEY_PREFIX);
  const { ACKS: acks, ACK_TIMEOUT_MS: ackTimeoutMs, REPLICA_GRACE_MS: replicaGraceMs, DURABILITY } = config;
  const open = access.target.kind === 'migrating' ? openMigration : openMasters;
  const topology = open(
    {
      access,
      keyspace,
      acks,
      ackTimeoutMs,
      replicaGraceMs,
      durability: DURABILITY,
      view: VIEW_OF_ARCHIVERS,
      role: 'archiver',
    },
    observer,
  );
  const metaInArchive = async () => (files && (await readNewestParts(files))[0]?.meta) ?? {};
  return {
    async store() {
      const { obstacles } = topology.checks;
      if (obstacles?.length !== 0) throw new Error(obstacles?.[0]?.text ?? 'Redis has not responded yet');
      return openArchiverStore(topology, keyspace, observer, metaInArchive);
    },
    site: siteStoreOf(topology.shards, 'archiver'),
    close: () => topology.close(REDIS_GRACE_MS),
  };
}
