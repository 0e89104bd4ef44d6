// Hands the slot of a partition over to another master, after the copy is complete.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Redis } from 'ioredis';
import { retryUntil } from '../items/retry.ts';
import { parseInfo } from '../redis/connection/node-info.ts';
import { recordKeyPrefix } from '../redis/data/keys.ts';
import { slotOf } from '../redis/masters/cluster-nodes.ts';
import { waitAtMost } from '../timeout.ts';
import { ask, type Command, connectToOne, sendAll, sendImported } from './node-connection.ts';
import { pinLock, unpinLock } from './pinned-lock.ts';
import { MAX_LOCKED_MS, type Move } from './transfer.ts';

/** The target takes the slot within this time, or not at all. */
const HAND_OVER_MS = 1_000;
/** Longer than `HAND_OVER_MS`, and shorter than the target takes to be replaced. */
const SILENCE_MS = 1_500;
/** Longer than a failover of a target that dies right after it got the slot. */
export const AGREEMENT_MS = 15_000;
/** Short, because the partition accepts no saves meanwhile. */
const POLL_INTERVAL_MS = 20;

export const setSlot = (partition: number, ...state: string[]): Command => [
  'CLUSTER',
  'SETSLOT',
  slotOf(partition),
  ...state,
];
export const idOf = async (node: Redis): Promise<string> => String(await node.call('CLUSTER', 'MYID'));

/**
 * Gives the slot to the target, and waits until the source and a majority of the masters know it. Returns the monotonic
 * time at which the source gave up the slot. If it throws while the target may have the slot, the source stays locked.
 */
export async function handOver(move: Move, targetId: string, lockedAtMs: number): Promise<number> {
  const { watch, partition, to, source, target, lock } = move;
  const commands = await commandsToTakeSlot(move, targetId);
  await limitHandOver(move);
  if (performance.now() - lockedAtMs > MAX_LOCKED_MS) throw new Error('the last part of the copy took too long');
  await pinLock(move, targetId, performance.now() + HAND_OVER_MS);
  const startedAtMs = performance.now();
  const receiver = to.master;
  let movedAtMs: number | null = null;
  let refusal = null as Error | null;
  const taken = takeSlot(target, commands).then((reason) => (refusal = reason));
  await waitAtMost(taken, SILENCE_MS);
  for (;;) {
    if (refusal !== null) {
      await unpinLock(move);
      throw refusal;
    }
    const answer = await sendAll(source, [['EXISTS', lock]]).then(
      () => 'ours',
      ({ message }: Error) => (message.startsWith('MOVED') ? 'moved' : 'none'),
    );
    if (answer !== 'ours') movedAtMs ??= performance.now();
    if (movedAtMs !== null && watch.shardOf(partition) === to) return movedAtMs;
    if (answer === 'moved' && to.master !== receiver) await claimForReplacement(move);
    const elapsedMs = performance.now() - startedAtMs;
    if (answer !== 'ours') {
      if (elapsedMs > AGREEMENT_MS) throw new Error('the masters do not agree who has the slot');
    } else if (elapsedMs > SILENCE_MS && isSourceNamed(move, startedAtMs + HAND_OVER_MS)) {
      await outvoteTarget(move, receiver);
      throw new Error('the target fell silent when it got the slot');
    }
    await sleep(POLL_INTERVAL_MS);
  }
}

/**
 * Makes the target refuse the slot after HAND_OVER_MS. Otherwise a target that is paused now, and replaced, could get a later
 * epoch than its successor when it continues. EXEC fails if a watched key has expired (Redis 6.0.9).
 */
async function limitHandOver({ keyspace, partition, target }: Move): Promise<void> {
  const limit = `${recordKeyPrefix(keyspace, partition)}hand-over`;
  await sendImported(target, [
    ['SET', limit, '1', 'PX', HAND_OVER_MS],
    ['WATCH', limit],
  ]);
}

/**
 * Valkey 8 and later crash at SETSLOT in a transaction if they have replicas, so they get ADDSLOTS. Redis gets SETSLOT, because
 * it announces the slot up to 2 s later after ADDSLOTS. SETSLOT takes a new epoch only during an import, which another
 * command may have ended.
 */
async function commandsToTakeSlot({ target, partition }: Move, targetId: string): Promise<Command[]> {
  const newEpoch: Command = ['CLUSTER', 'BUMPEPOCH'];
  const isValkey = parseInfo(await target.info('server')).has('valkey_version');
  if (!isValkey) return [setSlot(partition, 'NODE', targetId), newEpoch];
  return [['CLUSTER', 'DELSLOTS', slotOf(partition)], ['CLUSTER', 'ADDSLOTS', slotOf(partition)], newEpoch];
}

/** Whether a majority of the masters has named the source as the owner since this time. */
function isSourceNamed({ watch, partition, from }: Move, sinceMs: number): boolean {
  const isNamed = watch.shardOf(partition) === from && !watch.unowned.includes(partition);
  return isNamed && from.lastPoll !== null && from.lastPoll.askedAtMs > sinceMs;
}

/** Returns why the target rejected the slot; null if it took the slot, or does not respond. */
async function takeSlot(target: Redis, commands: readonly Command[]): Promise<Error | null> {
  try {
    const replies = await sendAll(target, [['MULTI'], ...commands, ['EXEC']]);
    return replies.at(-1) === null ? new Error('the hand-over took too long') : null;
  } catch (error) {
    // Without a reply, the target may have the slot.
    return target.status === 'ready' ? (error as Error) : null;
  }
}

/** A target that dies right after the hand-over may not have informed its replicas. They have all the data. */
async function claimForReplacement({ to, access, partition }: Move): Promise<void> {
  using replacement = await connectToOne(to.master as string, access);
  await sendAll(replacement, [setSlot(partition, 'NODE', await idOf(replacement))]);
}

/**
 * Keeps a silent target from winning when it returns. It may have taken the slot with the next epoch and informed nobody, so
 * its successor could be elected with the same epoch. Redis then gives all slots to the master with the smaller id, and the
 * items of the other one are lost.
 */
async function outvoteTarget(move: Move, receiver: string | null): Promise<void> {
  const { from, to, access, source, lock } = move;
  const replicas = new Set([from, to].flatMap(({ lastPoll }) => [...(lastPoll?.known ?? [])]));
  for (const master of [from.master, to.master, receiver]) replicas.delete(master ?? '');
  let latest = 0;
  // A replica does not use the epoch that it gets here. The next election gets a later one.
  const raised = [...replicas].map(async (node) => {
    const [reply] = await ask(node, access, [['CLUSTER', 'BUMPEPOCH']]);
    latest = Math.max(latest, Number(/\d+/.exec(String(reply))?.[0]));
  });
  await waitAtMost(Promise.allSettled(raised), SILENCE_MS);
  const checkSource = async (): Promise<void> => {
    const [info] = await sendAll(source, [
      ['CLUSTER', 'INFO'],
      ['EXISTS', lock],
    ]);
    const known = Number(/^cluster_current_epoch:(\d+)/m.exec(String(info))?.[1]);
    if (known < latest) throw new Error('the source does not know the latest epoch');
  };
  // MOVED: the target has returned, and has the slot.
  const isTemporary = ({ message }: Error): boolean => source.status === 'ready' && !message.startsWith('MOVED');
  await retryUntil(performance.now() + AGREEMENT_MS, checkSource, isTemporary);
  await sendAll(source, [['CLUSTER', 'BUMPEPOCH']]);
}
