// Copies a partition to another master under load, and locks it for the last part. The caller then hands it over.
import { randomUUID } from 'node:crypto';
import type { Redis } from 'ioredis';
import { retryUntil } from '../../model/retry.ts';
import type { MasterWatch } from '../../redis/masters/master-watch.ts';
import type { StoreAccess } from '../../redis/connection/connection-options.ts';
import { awaitConfirmation, everyReplicaRule } from '../../redis/confirm/acknowledgement.ts';
import { countsKey, feedMarkKey, type Keyspace, newRecordsKey, partitionLockKey } from '../../redis/data/keys.ts';
import type { WatchedShard } from '../../redis/masters/watched-shard.ts';
import { type Command, connectToOne, sendAll } from './node-connection.ts';
import { ERASED, MOVING, noteLateErasure, PartitionCopy } from './partition-copy.ts';

/** If the mover dies before the hand-over, the partition accepts saves again after this time. Longer than a failover. */
const LOCK_MS = 10_000;
/** The last part is copied within this time, or the move fails. Much less than LOCK_MS, because clocks of nodes differ. */
export const MAX_LOCKED_MS = 3_000;
const ACK_TIMEOUT_MS = 500;
/** Longer than a failover. */
const CONFIRM_MS = 15_000;
/** Much longer than a failover. */
const RETRY_TIMEOUT_MS = 120_000;
const REPORT_EVERY_MS = 10_000;

export type Resharding = {
  readonly watch: MasterWatch;
  /** The same user for all nodes. */
  readonly access: StoreAccess;
  readonly keyspace: Keyspace;
  readonly say: (line: string) => void;
};

export type Move = Resharding & {
  readonly partition: number;
  readonly from: WatchedShard;
  readonly to: WatchedShard;
  readonly source: Redis;
  readonly target: Redis;
  /** A random name of this attempt. The lock has it as its value. */
  readonly mover: string;
  /** The keys of the lock and the counts of the partition. */
  readonly lock: string;
  readonly counts: string;
};

export const nodesOf = ({ lastPoll }: WatchedShard): ReadonlySet<string> => lastPoll?.known ?? new Set();
/** Replicas that are down count, too. Members of its level do not: a former master still names those that have left it. */
export const hasKnownReplicas = (shard: WatchedShard): boolean => nodesOf(shard).size > 1;
/** Also counts members of its level of which the other masters have not heard. */
export const hasReplicas = (shard: WatchedShard): boolean =>
  hasKnownReplicas(shard) || (shard.fresh()?.required.size ?? 0) > 0;

/** Retries until a move succeeds: it fails while a master or replica is down. `move` returns the line to print, if any. */
export async function moveWithRetries(
  { say }: Resharding,
  partition: number,
  move: () => Promise<string | void>,
): Promise<void> {
  let lastReason = '';
  const attempt = async (): Promise<void> => {
    const line = await move();
    if (line !== undefined) say(`partition ${partition}: ${line}`);
  };
  const reportFailure = ({ message }: Error): true => {
    if (message !== lastReason) say(`partition ${partition}: not moved yet: ${message}`);
    lastReason = message;
    return true;
  };
  await retryUntil(performance.now() + RETRY_TIMEOUT_MS, attempt, reportFailure).catch((error: Error) => {
    const advice = 'Repeat the command when all masters and replicas run.';
    throw new Error(`partition ${partition} was not moved: ${error.message}. ${advice}`, { cause: error });
  });
}

/** Connects to both masters. */
export async function openMove(
  resharding: Resharding,
  partition: number,
  from: WatchedShard | null,
  to: WatchedShard,
): Promise<Move & Disposable> {
  const { access, keyspace } = resharding;
  if (from === null || from.master === null || to.master === null) throw new Error('a master is unknown');
  using opening = new DisposableStack();
  const source = opening.use(await connectToMove(partition, from.master, access));
  const target = opening.use(await connectToMove(partition, to.master, access));
  const keys = { lock: partitionLockKey(keyspace, partition), counts: countsKey(keyspace, partition) };
  return Object.assign(opening.move(), resharding, keys, { partition, from, to, source, target, mover: randomUUID() });
}

/**
 * Connects to a master, and closes the connections of other processes that move this partition. One of them could be paused
 * now, and delete the partition later, when it has moved.
 */
export async function connectToMove(
  partition: number,
  master: string,
  access: StoreAccess,
): Promise<Redis & Disposable> {
  const node = await connectToOne(master, access);
  const name = `items-shards-${partition}`;
  const [, clients] = await sendAll(node, [
    ['CLIENT', 'SETNAME', name],
    ['CLIENT', 'LIST'],
  ]);
  const movers = String(clients).matchAll(new RegExp(`^id=(\\d+) .* name=${name} `, 'gm'));
  // CLIENT KILL skips our own connection.
  const kills = [...movers].map(([, id = '']): Command => ['CLIENT', 'KILL', 'ID', id]);
  await sendAll(node, kills);
  return node;
}

/** Marks the copy of this attempt as complete. When the replicas of the target confirm that, they also have the copy. */
export const markCopy = ({ keyspace, partition, mover }: Move): Command[] => [
  ['ASKING'],
  ['SET', feedMarkKey(keyspace, partition), mover],
];

export const extendLock = ({ lock }: Move): Command => ['PEXPIRE', lock, LOCK_MS];

/**
 * Makes the source record erasures and new idempotency keys from now on, and waits until the partition is unlocked. Another
 * process that has begun to move it, but has not locked it yet, will fail.
 */
export async function begin({ source, mover, keyspace, partition, lock, counts }: Move): Promise<void> {
  await source.hset(counts, MOVING, mover);
  const locked = new Error('another process moves this partition');
  const checkUnlocked = async (): Promise<void> => {
    if ((await source.exists(lock)) === 1) throw locked;
  };
  await retryUntil(performance.now() + 2 * LOCK_MS, checkUnlocked, (error) => error === locked);
  const newRecords = newRecordsKey(keyspace, partition);
  await sendAll(source, [
    ['DEL', newRecords],
    ['RPUSH', newRecords, ''],
  ]);
}

/**
 * Copies everything, and locks the partition for the last part. `handOver` gets the time of the lock, and returns the time at
 * which the target got the partition; both are monotonic. Returns the line to print.
 */
export async function copyAndHandOver(
  move: Move,
  handOver: (lockedAtMs: number) => Promise<number>,
  copy = new PartitionCopy(move.keyspace, move.partition, move.source, move.target),
): Promise<string> {
  const { partition, to, source, target, mover, lock, counts, say } = move;
  const history = await historyOf(source);
  const report = (): void => say(`partition ${partition}: ${copy.copied} items copied so far`);
  const reports = setInterval(report, REPORT_EVERY_MS);
  await copy.copyMost().finally(() => clearInterval(reports));

  const isLocked = await source.set(lock, mover, 'PX', LOCK_MS, 'NX');
  const lockedAtMs = performance.now();
  const deadlineMs = lockedAtMs + MAX_LOCKED_MS;
  if (isLocked === null || (await source.hget(counts, MOVING)) !== mover) {
    throw new Error('another process moves this partition');
  }
  // On all replicas, so that the partition stays locked after a failover of the source, too.
  await confirmAtSource(move, [extendLock(move)], deadlineMs);
  await copy.copyRest();
  if ((await historyOf(source)) !== history) throw new Error('the source was replaced and may have had other items');
  await confirm(target, to, markCopy(move), deadlineMs);
  const lockedMs = Math.round((await handOver(lockedAtMs)) - lockedAtMs);
  return `${copy.copied} items moved to ${to.master}, ${lockedMs} ms without saves`;
}

/** Changes whenever another node becomes master. Throws if the node is no master. */
async function historyOf(source: Redis): Promise<string> {
  const info = await source.info('replication');
  if (!/^role:master/m.test(info)) throw new Error('the source is no longer the master');
  return /^master_replid:\w+/m.exec(info)?.[0] ?? '';
}

/** Repeats the commands until every promotable replica has their writes, as for a save. */
export async function confirm(
  redis: Redis,
  shard: WatchedShard,
  commands: readonly Command[],
  deadlineMs = performance.now() + CONFIRM_MS,
): Promise<void> {
  const rule = everyReplicaRule(() => shard.fresh(), ACK_TIMEOUT_MS);
  const attempt = async (): Promise<void> => {
    const proof = rule(redis);
    if (typeof proof === 'string') throw new Error(`${shard.name} cannot confirm: ${proof}`);
    const replies = await sendAll(redis, [...commands, ...proof.commands]);
    const doubt = await awaitConfirmation(proof, replies.slice(commands.length), (more) => sendAll(redis, more));
    if (doubt !== null) throw new Error(`not on all replicas of ${shard.name}: ${doubt}`);
  };
  await retryUntil(deadlineMs, attempt, () => redis.status === 'ready');
}

/** A master without replicas has no failover. It must be able to give its partitions away, because it confirms no save. */
export async function confirmAtSource(move: Move, commands: readonly Command[], deadlineMs: number): Promise<void> {
  const { source, from } = move;
  if (nodesOf(from).size === 1) await sendAll(source, commands);
  else await confirm(source, from, commands, deadlineMs);
}

/** Unlocks the source after a failure, and undoes `begin`. Returns false if another process moves the partition by now. */
export async function unlock({ source, mover, keyspace, partition, lock, counts }: Move): Promise<boolean> {
  if ((await source.get(lock)) === mover) await source.del(lock);
  if ((await source.hget(counts, MOVING)) !== mover) return false;
  await source.del(newRecordsKey(keyspace, partition));
  const erased = (await source.hkeys(counts)).filter((field) => field.startsWith(ERASED));
  if (erased.length > 0) await noteLateErasure(source, counts);
  await source.hdel(counts, MOVING, ...erased);
  return true;
}
