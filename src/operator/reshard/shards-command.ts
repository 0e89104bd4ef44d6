// `npm run shards`: shows the shards of a Redis Cluster, adds some and removes others, without interrupting the service.
import { commandName } from '../../features/auth/command-name.ts';
import { accessOf, type Environment, readSettings } from '../../app/config.ts';
import { retryUntil } from '../../model/retry.ts';
import { settingsSchema } from '../../app/settings.ts';
import { hasSlot, SLOTS, slotOf } from '../../redis/masters/cluster-nodes.ts';
import { type MasterWatch, watchMasters } from '../../redis/masters/master-watch.ts';
import type { WatchedShard } from '../../redis/masters/watched-shard.ts';
import { UNOBSERVED } from '../../redis/connection/connect.ts';
import type { StoreAccess } from '../../redis/connection/connection-options.ts';
import { type Keyspace, metaKey } from '../../redis/data/keys.ts';
import { allPartitions } from '../../redis/data/shards.ts';
import { VIEW_OF_INSTANCES } from '../../redis/masters/times.ts';
import { joinShard, removeShard, takeEmptySlots, until } from './cluster-members.ts';
import { ensureLatestEpoch } from './epochs.ts';
import { AGREEMENT_MS } from './hand-over.ts';
import { importFromSentinel } from './import-sentinel.ts';
import { movePartition, removeCopies } from './move-partition.ts';
import { ask, connectToOne, keysLike, nodesSeenBy } from './node-connection.ts';
import { stopOrphanedImports } from './orphaned-imports.ts';
import { reopenPartition } from './pinned-lock.ts';
import { hasKnownReplicas, moveWithRetries, nodesOf, type Resharding } from './transfer.ts';

export const SHARDS_HELP = `${commandName('shards')} [COMMAND]

  (none)            lists the shards with their partitions
  add NODE,NODE,…   adds a master and its replicas, and moves partitions there until all have the same share
  remove NODE       moves all partitions away from the shard of this node, and removes it from the cluster
  import            moves everything from the Sentinel deployment in REDIS_SENTINELS to an empty cluster

NODE is host:port with an IP address. Added nodes run as nodes of a Redis Cluster, and are empty.
The service continues meanwhile. After an interruption, repeat the command.

Settings as for the service, with the user "operator": REDIS_CLUSTER, REDIS_USERNAME, REDIS_PASSWORD, REDIS_TLS_CA,
REDIS_KEY_PREFIX. Only for import: REDIS_SENTINELS, REDIS_MASTER_NAME, SENTINEL_USERNAME, SENTINEL_PASSWORD.`;

const schema = settingsSchema
  .pick({
    REDIS_USERNAME: true,
    REDIS_PASSWORD: true,
    REDIS_TLS_CA: true,
    REDIS_KEY_PREFIX: true,
    REDIS_SENTINELS: true,
    REDIS_MASTER_NAME: true,
    SENTINEL_USERNAME: true,
    SENTINEL_PASSWORD: true,
  })
  .extend({ REDIS_CLUSTER: settingsSchema.shape.REDIS_CLUSTER.unwrap() });

type ShardsConfig = Readonly<ReturnType<typeof schema.parse>>;

/** Reads the settings. Throws `ConfigError` like `loadConfig`. */
export const loadShardsConfig = (env: Environment, readFile: (path: string) => string): ShardsConfig =>
  readSettings(schema, env, readFile);

/** With fewer masters, a lost one is not replaced, because a majority of them has to agree. */
const MIN_MASTERS = 3;

/** Runs one command. Throws an error with one sentence if it cannot be finished now. */
export async function runShardsCommand(
  args: readonly string[],
  config: ShardsConfig,
  say: (line: string) => void,
): Promise<void> {
  const [command = 'list', nodes = '', ...more] = args;
  const needsNodes = command === 'add' || command === 'remove';
  const isValid = needsNodes ? nodes.includes(':') : args.length < 2 && (command === 'list' || command === 'import');
  if (!isValid || more.length > 0) throw new Error(SHARDS_HELP);
  const access = accessOf({ ...config, REDIS_SENTINELS: undefined });
  const member = await memberOf(config, access);
  await stopOrphanedImports(member, access);
  using watches = new DisposableStack();
  const watchAll = async (of: StoreAccess, partitions: number, problem: string): Promise<MasterWatch> => {
    const watch = watchMasters(of, UNOBSERVED, { ...VIEW_OF_INSTANCES, partitions });
    watches.defer(() => watch.close());
    await until(problem, () => allPartitions({ partitions }).every((one) => watch.shardOf(one)?.fresh()));
    return watch;
  };
  let origin: WatchedShard | null = null;
  if (command === 'import') {
    if (config.REDIS_SENTINELS === undefined)
      throw new Error('REDIS_SENTINELS is unset: set it to the Sentinels of the deployment to import');
    const ofSentinel = accessOf({ ...config, REDIS_CLUSTER: undefined });
    origin = (await watchAll(ofSentinel, 1, 'the Sentinels in REDIS_SENTINELS report no master')).shardOf(0);
  }
  const owner = (await nodesSeenBy(member, access)).find((node) => hasSlot(node, slotOf(0)));
  const first = origin?.master ?? owner?.address ?? member;
  const keyspace = await keyspaceOf(config.REDIS_KEY_PREFIX, first, access);
  const watch = await watchAll(access, keyspace.partitions, 'not every partition has a master');
  const resharding = { watch, access, keyspace, say };
  if (needsNodes) await checkPrefixes(keyspace, first, access);
  if (needsNodes) await reopenPartitions(resharding);
  if (command === 'add') await add(nodes.split(','), member, resharding);
  if (command === 'remove') await remove(nodes, resharding);
  if (origin !== null) await importFromSentinel(origin, resharding);
  for (const shard of watch.shards) say(describe(shard, resharding));
}

/** A node that responds. */
async function memberOf({ REDIS_CLUSTER }: ShardsConfig, access: StoreAccess): Promise<string> {
  let failure = new Error('no node responds');
  for (const { host, port } of REDIS_CLUSTER) {
    try {
      await nodesSeenBy(`${host}:${port}`, access);
      return `${host}:${port}`;
    } catch (error) {
      failure = new Error(`${host}:${port} does not respond: ${(error as Error).message}`);
    }
  }
  throw failure;
}

/** Reads the number of partitions and buckets at the master with partition 0. */
async function keyspaceOf(prefix: string, master: string, access: StoreAccess): Promise<Keyspace> {
  const key = metaKey({ prefix }, 0);
  const [reply] = await ask(master, access, [['HMGET', key, 'partitions', 'buckets']]);
  const [partitions, buckets] = (reply as (string | null)[]).map(Number);
  if (!partitions || !buckets) throw new Error(`${key} is missing: the service has not used these servers yet`);
  return { prefix, partitions, buckets };
}

/** Several services use the same slots, and Redis moves whole slots: the data of the others would be lost. */
async function checkPrefixes(keyspace: Keyspace, master: string, access: StoreAccess): Promise<void> {
  const own = metaKey(keyspace, 0);
  const name = own.slice(keyspace.prefix.length);
  using node = await connectToOne(master, access);
  for await (const found of keysLike(node, `*${name}`)) {
    const other = found.find((key) => key !== own);
    if (other === undefined) continue;
    const prefix = other.slice(0, -name.length);
    throw new Error(`another service has data here (REDIS_KEY_PREFIX=${prefix}): this command would lose it`);
  }
}

/** An interrupted command can have left any partition locked, also one that this command will not move. */
export async function reopenPartitions(resharding: Resharding): Promise<void> {
  for (const partition of allPartitions(resharding.keyspace))
    await moveWithRetries(resharding, partition, () => reopenPartition(resharding, partition));
}

async function add(nodes: readonly string[], member: string, resharding: Resharding): Promise<void> {
  const { watch, access, say } = resharding;
  await joinShard(nodes, member, access);
  // Not by its master, which is null until a keeper opens a level.
  const shardOfThem = (): WatchedShard | undefined =>
    watch.shards.find((shard) => nodes.some((node) => nodesOf(shard).has(node)));
  // The watch sees only masters with slots.
  if (shardOfThem() === undefined) {
    // No replica can replace a master without slots, so it may raise its own epoch.
    await ask(nodes[0] as string, access, [['CLUSTER', 'BUMPEPOCH']]);
    await giveOneSlot(nodes[0] as string, resharding);
  }
  await until('the new master is unknown to the others', () => {
    const shard = shardOfThem();
    return shard !== undefined && nodesOf(shard).size >= nodes.length;
  });
  await until('the new master has no level: check that a keeper runs', () => Boolean(shardOfThem()?.fresh()));
  say(`${nodes[0]} has joined with ${nodes.length - 1} replicas.`);
  await level(watch.shards.filter(hasKnownReplicas), resharding);
}

/**
 * Gives a master with the latest epoch a slot without data. Takes it from the largest group of such slots: those of one master,
 * or unowned ones.
 */
async function giveOneSlot(master: string, { watch, access, keyspace }: Resharding): Promise<void> {
  const nodes = await nodesSeenBy(watch.shards[0]?.master as string, access);
  const byOwner = Map.groupBy(slotsWithoutPartition(keyspace), (slot) => nodes.find((node) => hasSlot(node, slot)));
  const [most = []] = [...byOwner.values()].toSorted((a, b) => b.length - a.length);
  await takeEmptySlots(master, most.slice(-1), access);
}

async function remove(node: string, resharding: Resharding): Promise<void> {
  const { watch, access, keyspace, say } = resharding;
  // Undefined if an interrupted attempt has already taken all its slots.
  const leaving = watch.shards.find((shard) => nodesOf(shard).has(node));
  const others = watch.shards.filter((shard) => shard !== leaving);
  const remaining = (): string => others[0]?.master ?? node;
  if (leaving !== undefined) {
    const isNeeded = others.length < MIN_MASTERS;
    if (isNeeded) await giveOneSlot(await latestMasterOf(leaving, access), resharding);
    await level(others.filter(hasKnownReplicas), resharding);
    if (isNeeded) {
      say(
        `${leaving.master} stays without data: with fewer than ${MIN_MASTERS} masters, a failed one is not replaced.`,
      );
      return;
    }
    const former = (await nodesSeenBy(remaining(), access)).find(({ address }) => address === leaving.master);
    const free = slotsWithoutPartition(keyspace).filter((slot) => former !== undefined && hasSlot(former, slot));
    await takeEmptySlots(await latestMasterOf(others[0] as WatchedShard, access), free, access);
    await until('the other masters do not know that it is empty', () => !watch.shards.includes(leaving));
  }
  const left = await removeShard(node, remaining(), access);
  say(`${left.join(', ')} left the cluster and can be stopped.`);
}

/** After an election, the keeper needs some seconds until it lets the replicas be elected again. */
const latestMasterOf = (shard: WatchedShard, access: StoreAccess): Promise<string> =>
  retryUntil(
    performance.now() + AGREEMENT_MS,
    () => ensureLatestEpoch(shard, access, { mayRaise: true }),
    () => true,
  );

/**
 * Moves partitions, one at a time, until these shards have the same number of them and all others have none. Then removes the
 * partial copies of earlier attempts.
 */
async function level(shards: readonly WatchedShard[], resharding: Resharding): Promise<void> {
  const { watch, access, keyspace } = resharding;
  if (shards.length === 0) throw new Error('no other master has replicas');
  const share = Math.floor(keyspace.partitions / shards.length);
  for (let last: WatchedShard | undefined; ;) {
    const sizes = shards
      .map((shard) => ({ shard, partitions: partitionsOf(shard, resharding) }))
      .toSorted((a, b) => a.partitions.length - b.partitions.length);
    const [smallest, largest] = [sizes[0]!, sizes.at(-1)!];
    const left = watch.shards.flatMap((shard) => (shards.includes(shard) ? [] : partitionsOf(shard, resharding)));
    const isLevel = largest.partitions.length - smallest.partitions.length < 2;
    const partition = left[0] ?? (isLevel ? undefined : largest.partitions.at(-1));
    if (partition === undefined) break;
    // Each change of the target can cost a failover, so a shard gets its whole share in a row.
    if (last === undefined || partitionsOf(last, resharding).length >= share) last = smallest.shard;
    await moveUntilThere(resharding, partition, last);
  }
  const member = shards[0]!.master as string;
  // A master with a partial copy still imports its slot, and so has missed the failovers of these moves.
  await stopOrphanedImports(member, access);
  const nodes = await nodesSeenBy(member, access);
  const masters = nodes.filter(({ masterId, isDown }) => masterId === null && !isDown);
  // One that does not respond is left to the next attempt.
  for (const { address } of masters) if (address !== null) await removeCopies(resharding, address).catch(() => {});
}

/** Throws if the move keeps failing. */
export const moveUntilThere = (resharding: Resharding, partition: number, to: WatchedShard): Promise<void> =>
  moveWithRetries(resharding, partition, async () => {
    // A failed attempt may have moved it nevertheless.
    if (resharding.watch.shardOf(partition) === to) return `is at ${to.master}`;
    return movePartition(resharding, partition, to);
  });

const partitionsOf = (shard: WatchedShard, { watch, keyspace }: Resharding): number[] =>
  allPartitions(keyspace).filter((partition) => watch.shardOf(partition) === shard);

function slotsWithoutPartition(keyspace: Keyspace): number[] {
  const used = new Set(allPartitions(keyspace).map(slotOf));
  return Array.from({ length: SLOTS }, (_, slot) => slot).filter((slot) => !used.has(slot));
}

function describe(shard: WatchedShard, resharding: Resharding): string {
  const partitions = partitionsOf(shard, resharding);
  const replicas = nodesOf(shard).size - 1;
  return `${shard.master}: ${replicas} replicas, ${partitions.length} partitions${partitions.length > 0 ? ` (${partitions.join(' ')})` : ''}`;
}
