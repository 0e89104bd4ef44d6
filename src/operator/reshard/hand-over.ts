// Hands the slot of a partition over to another master, after the copy is complete.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Redis } from 'ioredis';
import { parseInfo } from '../../redis/connection/node-info.ts';
import { feedMarkKey, recordKeyPrefix } from '../../redis/data/keys.ts';
import { slotOf } from '../../redis/masters/cluster-nodes.ts';
import { waitAtMost } from '../../lib/timeout.ts';
import { ELECTION_MS, ensureLatestEpoch, NOT_LATEST } from './epochs.ts';
import { type Command, connectToOne, sendAll, sendImported } from './node-connection.ts';
import { pinLock, repinLock, unpinLock } from './pinned-lock.ts';
import { confirm, connectToMove, markCopy, MAX_LOCKED_MS, type Move } from './transfer.ts';

/** The target takes the slot within this time, or not at all. */
const HAND_OVER_MS = 1_000;
/** Longer than `HAND_OVER_MS`, and shorter than the target takes to be replaced. */
const SILENCE_MS = 1_500;
/** Longer than a failover of a target that dies right after it got the slot. */
export const AGREEMENT_MS = 15_000;
/** For a successor without the latest epoch. For 8 s after an election, its replicas begin no other, so one attempt can fail. */
const SUCCESSION_MS = AGREEMENT_MS + 2 * ELECTION_MS;
/** Short, because the partition accepts no saves meanwhile. */
const POLL_INTERVAL_MS = 20;

/**
 * Runs the CLUSTER commands in ARGV, unless the node knows a later epoch than its own. SETSLOT would then raise its epoch
 * without an election. Ending the import first would avoid that, too, but Redis then announces the slot up to 2 s later.
 */
export const IF_LATEST_EPOCH = `
local info = redis.call('CLUSTER', 'INFO')
if info:match('cluster_my_epoch:(%d+)') ~= info:match('cluster_current_epoch:(%d+)') then return 0 end
for _, words in ipairs(ARGV) do redis.call('CLUSTER', unpack(cjson.decode(words))) end
return 1`;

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
  const offer = await prepareOffer(move, target, targetId);
  if (performance.now() - lockedAtMs > MAX_LOCKED_MS) throw new Error('the last part of the copy took too long');
  await pinLock(move, targetId, performance.now() + HAND_OVER_MS);
  const startedAtMs = performance.now();
  const recipient = to.master;
  const targetIds = [targetId];
  let movedAtMs: number | null = null;
  let refusal = null as Error | null;
  let ofSuccessor: Error | null = null;
  const taken = takeSlot(target, offer).then((reason) => (refusal = reason));
  await waitAtMost(taken, SILENCE_MS);
  for (;;) {
    if (refusal !== null && targetIds.length === 1) {
      await unpinLock(move);
      throw refusal;
    }
    const answer = await sendAll(source, [['EXISTS', lock]]).then(
      () => 'ours',
      ({ message }: Error) => (message.startsWith('MOVED') ? 'moved' : 'none'),
    );
    if (answer !== 'ours') movedAtMs ??= performance.now();
    if (movedAtMs !== null && watch.shardOf(partition) === to) return movedAtMs;
    const isReplaced = to.master !== recipient;
    if (isReplaced && answer === 'moved') await claimForSuccessor(move);
    // After a failure, the next poll tries again.
    if (isReplaced && answer === 'ours')
      ofSuccessor = await offerToSuccessor(move, targetIds).catch((error: Error) => error);
    const isLate = performance.now() - startedAtMs > (isReplaced ? SUCCESSION_MS : AGREEMENT_MS);
    if (answer !== 'ours') {
      if (isLate) throw new Error('the masters do not agree who has the slot');
    } else if (isLate || (!isReplaced && hasMissedOffer(move, startedAtMs + SILENCE_MS))) {
      const why = ofSuccessor === null ? '' : `, and its successor did not take it: ${ofSuccessor.message}`;
      throw new Error(`the target fell silent when it got the slot${why}`);
    }
    await sleep(POLL_INTERVAL_MS);
  }
}

/**
 * Returns the command with which the node takes the slot. It refuses after HAND_OVER_MS, so that a node that is paused now
 * does not claim the slot when it has long been replaced. EXEC fails if a watched key has expired (Redis 6.0.9).
 */
async function prepareOffer({ keyspace, partition }: Move, node: Redis, id: string): Promise<Command> {
  const slot = String(slotOf(partition));
  // Valkey 8 and later crash at SETSLOT in a transaction if they have replicas. Redis announces ADDSLOTS up to 2 s later.
  const steps = parseInfo(await node.info('server')).has('valkey_version')
    ? [
        ['DELSLOTS', slot],
        ['ADDSLOTS', slot],
      ]
    : [['SETSLOT', slot, 'NODE', id]];
  const limit = `${recordKeyPrefix(keyspace, partition)}hand-over`;
  await sendImported(node, [
    ['SET', limit, '1', 'PX', HAND_OVER_MS],
    ['WATCH', limit],
  ]);
  return ['EVAL', IF_LATEST_EPOCH, 0, ...steps.map((words) => JSON.stringify(words))];
}

/** Returns why the node rejected the slot; null if it took the slot, or does not respond. */
async function takeSlot(node: Redis, offer: Command): Promise<Error | null> {
  try {
    const results = (await sendAll(node, [['MULTI'], offer, ['EXEC']])).at(-1) as unknown[] | null;
    if (results === null) return new Error('the hand-over took too long');
    if (results[0] instanceof Error) return results[0];
    return results[0] === 0 ? new Error(NOT_LATEST) : null;
  } catch (error) {
    // Without a reply, the node may have the slot.
    return node.status === 'ready' ? (error as Error) : null;
  }
}

/** Whether the target has responded to the watch since this time, while a majority of the masters named the source. */
function hasMissedOffer({ watch, partition, from, to }: Move, sinceMs: number): boolean {
  const isSourceNamed = watch.shardOf(partition) === from && !watch.unowned.includes(partition);
  const hasResponded = to.lastPoll !== null && to.lastPoll.confirmed !== null && to.lastPoll.askedAtMs > sinceMs;
  // Without a fresh view, the response can be that of a successor that has no level yet.
  return isSourceNamed && hasResponded && to.fresh() !== null;
}

/** A target that dies right after the hand-over may not have informed its replicas. They have all the data. */
async function claimForSuccessor({ to, access, partition }: Move): Promise<void> {
  using successor = await connectToOne(to.master as string, access);
  // Without an import, SETSLOT leaves the epoch as it is.
  await sendAll(successor, [setSlot(partition, 'STABLE'), setSlot(partition, 'NODE', await idOf(successor))]);
}

/**
 * A silent target may have taken the slot and informed nobody. Its successor has the whole copy and a later epoch, so it takes
 * the slot, whatever the target did. Adds the successor to `targetIds` before it may have the slot, and returns like
 * `takeSlot`.
 */
async function offerToSuccessor(move: Move, targetIds: string[]): Promise<Error | null> {
  const { access, keyspace, partition, to, source, mover } = move;
  const sourceId = await idOf(source);
  // Each candidate raises the epoch, so the winner can lack the latest one. That must not be ignored: it could as well be the
  // epoch of a silent successor of the source, which would win the slot back.
  using successor = await connectToMove(partition, await ensureLatestEpoch(to, access), access);
  const id = await idOf(successor);
  if (!targetIds.includes(id)) targetIds.push(id);
  // This fails once another mover has closed our connection. A later one finds the id, and closes the one to the successor.
  await repinLock(move, targetIds, performance.now() + HAND_OVER_MS);
  await sendAll(successor, [setSlot(partition, 'IMPORTING', sourceId)]);
  const [mark] = await sendImported(successor, [['GET', feedMarkKey(keyspace, partition)]]);
  if (mark !== mover) throw new Error('the successor lacks the copy');
  await confirm(successor, to, markCopy(move), performance.now() + HAND_OVER_MS);
  return await takeSlot(successor, await prepareOffer(move, successor, id));
}
