// Opens the Redis behind a URL, a Sentinel deployment or a Redis Cluster: connections to its masters, and all that watches them.
import type { ShardReport } from '../../redis/masters/shard-report.ts';
import type { StatusChannel } from '../../features/status/report.ts';
import type { Redis } from 'ioredis';
import type { GuardShard, ShardGuard } from '../../features/archive/redis/archive-guard.ts';
import {
  connect,
  connectGated,
  connectToListen,
  type ConnectionObserver,
  follow,
  leave,
  reconnect,
} from '../../redis/connection/connect.ts';
import { type ConnectionName, nodeIn, type StoreAccess } from '../../redis/connection/connection-options.ts';
import { countsKey, metaKey, statusChannel, type StoredKeyspace } from '../../redis/data/keys.ts';
import { type AckRule, countRule, everyReplicaRule } from '../../redis/confirm/acknowledgement.ts';
import { urlCountRule, urlRule } from '../../redis/confirm/url-rule.ts';
import { allPartitions, type Shard, type Shards } from '../../redis/data/shards.ts';
import { watchMasters } from '../../redis/masters/master-watch.ts';
import { REPLACED_AFTER_MS, VIEW_OF_INSTANCES } from '../../redis/masters/times.ts';
import { canConfirm, UrlDisks } from '../../redis/masters/url-disks.ts';
import { UrlWatch } from '../../redis/masters/url-watch.ts';
import type { Poll, ViewOptions, WatchedShard } from '../../redis/masters/watched-shard.ts';
import type { RedisRole } from '../../redis/checks/permissions.ts';
import { SetupCheck } from '../../redis/checks/setup-check.ts';

/** The longest time that a healthy Redis needs for a command without WAIT. */
const COMMAND_SILENCE_MS = 500;

export type TopologySettings = {
  readonly access: StoreAccess;
  readonly keyspace: StoredKeyspace;
  /** `all`: every replica that could be promoted. A number: any replicas, this many. */
  readonly acks: 'all' | number;
  readonly ackTimeoutMs: number;
  /** With a URL: how long saves wait for a replica that has dropped out, see `AwaitedReplicas`. */
  readonly replicaGraceMs?: number | undefined;
  /** Undefined: on disk wherever Redis can, see `asksDisks`. */
  readonly durability?: 'disk' | 'memory' | undefined;
  /** Whose permissions the Redis user needs. By default those of instances. */
  readonly role?: RedisRole;
  /** By default that of instances. */
  readonly view?: ViewOptions;
  /** With it, each connection to a master has a gate. */
  readonly guardShard?: GuardShard | undefined;
  /** While it returns false, no gate lets a command pass. The guard would close it only at its next check. */
  readonly isSiteActive?: (() => boolean) | undefined;
};

export type TopologyObserver = ConnectionObserver & { masterChanged(master: string, shard?: string): void };

/** The masters with all that watches them. */
export type Topology = {
  readonly shards: Shards;
  readonly checks: Pick<SetupCheck, 'obstacles' | 'problems' | 'savesForbiddenBy' | 'hasLayout' | 'noteDataLoss'>;
  readonly statusChannel: StatusChannel;
  /** The current state of each shard; none without Sentinels or a Redis Cluster. */
  shardReports(): readonly ShardReport[];
  /** Also the shards without a partition. */
  allShardReports(): readonly ShardReport[];
  /** Closes all connections after their replies, but after `graceMs` at the latest. */
  close(graceMs: number): Promise<void>;
};

/** Returns at once, even if Redis is unreachable. */
export function openMasters(settings: TopologySettings, observer: TopologyObserver): Topology {
  const { access, keyspace, ackTimeoutMs, acks } = settings;
  const isSmall = access.target.kind === 'standalone' && access.target.isSmall === true;
  // Nobody promotes a replica of the small deployment. With a number in ACKS, the shared list of replicas must not go stale.
  const replicaGraceMs = settings.replicaGraceMs ?? (isSmall || acks !== 'all' ? REPLACED_AFTER_MS : undefined);
  const url = access.target.kind === 'standalone' ? watchUrl({ ...settings, replicaGraceMs }, isSmall, observer) : null;
  const opened = new Map<WatchedShard, OpenShard>();
  const watch = watchMasters(access, observer, {
    ...(settings.view ?? VIEW_OF_INSTANCES),
    get partitions() {
      return keyspace.possiblePartitions;
    },
    onMasterChange: (shard, master) => observer.masterChanged(master, shard.label),
    onPoll: (shard, poll) => opened.get(shard)?.follow(poll),
    onShardRemoved(shard) {
      void opened.get(shard)?.close(ackTimeoutMs);
      opened.delete(shard);
    },
  });

  /** The shards with partitions. Other masters only vote. */
  const owners = (): readonly WatchedShard[] => {
    const partitions = allPartitions({ partitions: keyspace.possiblePartitions });
    const found = new Set(partitions.map((partition) => watch.shardOf(partition)));
    return watch.shards.filter((shard) => found.has(shard));
  };
  const checks = new SetupCheck(
    { ...settings, replicaGraceMs, isOnDisk: settings.durability === 'disk' },
    {
      polls: () => (owners().length === 0 ? watch.shards : owners()).flatMap((shard) => shard.steadyPoll ?? []),
      unowned: () => watch.unowned,
      urlView: () => url?.view ?? null,
    },
  );

  function open(shard: WatchedShard): OpenShard {
    const known = opened.get(shard);
    if (known !== undefined) return known;
    const partitions = (): number[] =>
      allPartitions({ partitions: keyspace.possiblePartitions }).filter((one) => watch.shardOf(one) === shard);
    const one = openShard(settings, shard, { checks, url, observer, guard: settings.guardShard?.(partitions) });
    opened.set(shard, one);
    return one;
  }

  const shards: Shards = {
    keyspace,
    isCluster: access.target.kind === 'cluster',
    get all() {
      return owners().map(open);
    },
    shardOf(partition) {
      const shard = watch.shardOf(partition);
      if (shard === null) throw new Error(`CLUSTERDOWN unknown master of partition ${partition}`);
      return open(shard);
    },
    partitionsOf: ({ name }) => allPartitions(keyspace).filter((partition) => watch.shardOf(partition)?.name === name),
  };
  const anyMaster = (): string | null => watch.shards.find(({ master }) => master !== null)?.master ?? null;
  const openListener = (): Redis =>
    url?.connections.add(connectToListen(access)) ?? connectToListen(nodeIn(access, anyMaster));
  return {
    shards,
    checks,
    statusChannel: openChannel(statusChannel(keyspace), openListener, shards),
    shardReports: () =>
      owners()
        .toSorted((a, b) => (a.name < b.name ? -1 : 1))
        .flatMap((shard) => watch.reportOf(shard) ?? []),
    allShardReports: () => watch.shards.flatMap((shard) => watch.reportOf(shard) ?? []),
    async close(graceMs) {
      watch.close();
      url?.close();
      checks.close();
      await Promise.all([...opened.values()].map((shard) => shard.close(graceMs)));
    },
  };
}

function watchUrl(settings: TopologySettings, isSmall: boolean, observer: TopologyObserver): UrlWatch {
  const { access, keyspace, durability, replicaGraceMs: graceMs } = settings;
  return new UrlWatch({
    access,
    graceMs,
    disks: durability === undefined && !isSmall ? new UrlDisks(access, metaKey(keyspace, 0)) : undefined,
    recordKey: countsKey(keyspace, 0),
    mayWrite: () => keyspace.layout !== null,
    onMasterChange: (nodeId) => observer.masterChanged(nodeId),
  });
}

/**
 * Whether a commit asks for the disks with WAITAOF. Our start scripts and keepers set `appendfsync always`, so WAIT is enough
 * there. By default it must be, because during an update or a rollback, a node with `appendfsync no` would never confirm.
 */
function asksDisks({ durability }: Pick<TopologySettings, 'durability'>, { checks, url }: ShardDeps): boolean {
  if (durability === undefined) return canConfirm(url?.view?.disks);
  return durability === 'disk' && checks.hasWaitAof;
}

/** What confirms a write. `url` is null unless Redis is behind a URL. */
export function ackRuleOf(
  settings: Pick<TopologySettings, 'acks' | 'ackTimeoutMs'> & { readonly isOnDisk?: boolean },
  watched: Pick<WatchedShard, 'fresh'>,
  url: Parameters<typeof urlRule>[0] | null,
): AckRule {
  const { acks, ackTimeoutMs, isOnDisk = false } = settings;
  if (url !== null)
    return acks === 'all' ? urlRule(url, ackTimeoutMs, isOnDisk) : urlCountRule(url, acks, ackTimeoutMs, isOnDisk);
  if (acks !== 'all') return countRule(acks, ackTimeoutMs, isOnDisk);
  return everyReplicaRule(() => watched.fresh(), ackTimeoutMs, isOnDisk);
}

type ShardDeps = {
  readonly checks: Pick<SetupCheck, 'allowsSaves' | 'hasWaitAof' | 'noteRefusal'>;
  readonly url: UrlWatch | null;
  readonly observer: ConnectionObserver;
  readonly guard: ShardGuard | undefined;
};

type OpenShard = Shard & {
  follow(poll: Poll): void;
  /** Closes the connections after their replies, but after `graceMs` at the latest. */
  close(graceMs: number): Promise<void>;
};

/** Opens our connections to a master. */
function openShard(settings: TopologySettings, watched: WatchedShard, deps: ShardDeps): OpenShard {
  const { checks, url, observer, guard } = deps;
  const { ackTimeoutMs, durability } = settings;
  const plain = ackRuleOf(settings, watched, url);
  const withDisks = ackRuleOf({ ...settings, isOnDisk: true }, watched, url);
  const ackRule: AckRule = (connection) => {
    if (!checks.allowsSaves) return 'setup';
    return (asksDisks(settings, deps) ? withDisks : plain)(connection);
  };
  const shard = watched.label;
  const connections: Redis[] = [];
  const open = (name: ConnectionName, silenceMs: number): Redis => {
    const args = [name, watched.access, silenceMs, observer, shard] as const;
    const gated = guard && connectGated(...args);
    if (gated !== undefined) {
      gated.mayPass = settings.isSiteActive;
      guard?.add(gated, name === 'command');
    }
    const connection = gated ?? connect(...args);
    connections.push(connection);
    url?.connections.add(connection);
    return connection;
  };
  const confirming = { ackRule, shard, onRefusal: (error: Error) => checks.noteRefusal(error) };
  // Separate connections, because commits and feeds wait for replicas and large pages take time.
  const mayAskDisks = durability === 'disk' || (durability === undefined && url !== null);
  const waitMs = mayAskDisks ? 2 * ackTimeoutMs : ackTimeoutMs;
  let deliveries: Redis | undefined;
  let waits: Redis | undefined;
  return {
    name: watched.name,
    commits: { redis: open('commit', waitMs), ...confirming },
    feeds: { redis: open('feed', waitMs), ...confirming },
    locks: open('redlock', COMMAND_SILENCE_MS),
    commands: open('command', COMMAND_SILENCE_MS),
    pages: open('read', COMMAND_SILENCE_MS),
    get deliveries() {
      return { redis: (deliveries ??= open('delivery', waitMs)), ...confirming };
    },
    get waits() {
      return (waits ??= open('wait', COMMAND_SILENCE_MS));
    },
    ...(url !== null && { nodeOf: (connection: Redis) => url.connections.nodeIdOf(connection) }),
    follow({ masterPeers }) {
      if (watched.master === null) connections.forEach(reconnect);
      else if (watched.usesElected) follow(masterPeers, connections);
    },
    close(graceMs) {
      guard?.close();
      return leave(connections, graceMs);
    },
  };
}

/** Exchanges the figures of the status page over a Redis channel. Every node passes on what any other gets. */
const openChannel = (name: string, openListener: () => Redis, shards: Shards): StatusChannel => ({
  publish: (text) => void shards.all[0]?.pages.publish(name, text).catch(() => {}),
  listen(onText) {
    const listener = openListener();
    listener.on('ready', () => void listener.subscribe(name).catch(() => {}));
    listener.on('message', (_channel, text: string) => onText(text));
    return () => void leave([listener], 0);
  },
});
