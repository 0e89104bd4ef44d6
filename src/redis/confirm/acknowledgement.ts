// Decides whether a commit is on every replica that counts. WAIT alone counts any replica.
import type { Redis } from 'ioredis';
import { peerOf } from '../connection/peers.ts';
import type { UnconfirmedReason } from '../connection/faults.ts';
import { isSameLevel, LIST_MARKS, parseMarks } from '../masters/fence-marks.ts';
import { type MasterRole, parseRole } from '../masters/in-sync.ts';
import { type FenceState, fenceStateOf } from '../masters/master-level.ts';
import type { FreshView } from '../masters/watched-shard.ts';
import { CONFIRM_MS } from '../masters/times.ts';

/** Commands that are sent with the script, and a check of their replies. */
export type AckAttempt = {
  readonly commands: readonly Command[];
  /** Null if the writes are confirmed, else the reason. */
  judge(replies: readonly unknown[]): UnconfirmedReason | null;
  /** After `short_wait` and `not_on_disk`: waits for the same writes again. Null if that has taken too long. */
  again?(): AckAttempt | UnconfirmedReason | null;
};

type Command = readonly [string, ...string[]];

/**
 * Judges the replies. While a replica is late, waits for the same writes again, because repeating the script would write
 * anew, and that replica would never be in time.
 */
export async function awaitConfirmation(
  first: AckAttempt,
  replies: readonly unknown[],
  send: (commands: readonly Command[]) => Promise<readonly unknown[]>,
): Promise<UnconfirmedReason | null> {
  let doubt = first.judge(replies);
  let attempt = first;
  while (doubt === 'short_wait' || doubt === 'not_on_disk') {
    const next = attempt.again?.() ?? null;
    if (next === null) return doubt;
    if (typeof next === 'string') return next;
    doubt = next.judge(await send(next.commands));
    attempt = next;
  }
  return doubt;
}

/** Prepares a confirmation on this connection, or returns why it is impossible now. */
export type AckRule = (connection: Redis) => AckAttempt | UnconfirmedReason;

/**
 * Redis replies even if the disk is full and the script's write is not in the append-only file. Only the next PING fails, with
 * MISCONF (processCommand in server.c). After a WAIT, that write has been tried.
 */
const DISK_CHECK = ['PING'] as const;

/**
 * Asks whether a write is on disk here and on so many replicas. Sent after WAIT, because then the replicas have it and write
 * it to the disk before they answer the next question; without WAIT, they answer only once a second.
 *
 * With `appendfsync always`, WAIT alone shows the same, also in Redis 7.0: a node syncs before it sends anything of a turn,
 * and that includes the offset of a replica (beforeSleep in server.c). See docs/internals/decisions.md for the one exception.
 */
const waitForDisks = (replicas: number, timeoutMs: number): Command => [
  'WAITAOF',
  '1',
  String(replicas),
  String(timeoutMs),
];
const areOnDisks = (reply: unknown, replicas: number): boolean => {
  const [here, there] = reply as [number, number];
  return here >= 1 && there >= replicas;
};

/** Requires this number of replicas, whichever they are. WAIT only counts them. */
export function countRule(replicas: number, timeoutMs: number, isOnDisk = false): AckRule {
  const wait: Command[] = replicas === 0 ? [] : [['WAIT', String(replicas), String(timeoutMs)]];
  const disks: Command[] = isOnDisk ? [waitForDisks(replicas, timeoutMs)] : [];
  if (wait.length + disks.length === 0) return () => ({ commands: [], judge: () => null });
  return () => ({
    commands: [...wait, ...disks, DISK_CHECK],
    judge(replies) {
      if (wait.length > 0 && Number(replies[0]) < replicas) return 'short_wait';
      return isOnDisk && !areOnDisks(replies[wait.length], replicas) ? 'not_on_disk' : null;
    },
  });
}

/**
 * Redis asks its replicas for their offsets only when a WAIT blocks. So if WAIT has returned while a required replica is behind,
 * the next WAIT asks for one more replica. That replica may not exist, so the timeout is short.
 */
const ONE_MORE_MS = 10;

/**
 * Requires every replica that counts. WAIT gives them time. The first ROLE shows the offset of the script's write, the second
 * one the offset of each replica. The marks after it show that the level has been the same since before the script.
 */
export function everyReplicaRule(
  view: () => FreshView | null,
  timeoutMs: number,
  isOnDisk = false,
  nowMs: () => number = () => performance.now(),
): AckRule {
  return (connection) => {
    const peer = peerOf(connection);
    const untilMs = nowMs() + CONFIRM_MS;
    const first = view();
    const level = first?.level;
    const expected = level?.state ?? 'hidden';
    const noteLevel = (users: unknown): FenceState => {
      const state = fenceStateOf(parseMarks(users as string[]));
      level?.note(state);
      return state;
    };
    if (expected === 'closed') {
      // For the next attempt, because a level usually opens long before the next poll.
      connection.call(...LIST_MARKS).then(noteLevel, () => {});
      return 'no_level';
    }
    /** `written` is the first ROLE; null before its reply. `inVain` is the reply of the last WAIT, if a replica was behind. */
    const attempt = (
      written: { readonly role: MasterRole | null } | null,
      disks = 0,
      inVain = 0,
    ): AckAttempt | UnconfirmedReason => {
      const sent = written === null ? first : view();
      if (sent === null) return 'no_view';
      const replicas = Math.max(1, sent.required.size);
      const [count, waitMs] = inVain < replicas ? [replicas, timeoutMs] : [inVain + 1, ONE_MORE_MS];
      const wait: Command[] = [['WAIT', String(count), String(waitMs)], ['ROLE']];
      if (isOnDisk) wait.push(waitForDisks(Math.max(replicas, disks), timeoutMs));
      if (expected !== 'hidden') wait.push(LIST_MARKS);
      let before = written;
      let [connected, countedInVain] = [0, 0];
      return {
        commands: [...(written === null ? [['ROLE'] as const] : []), ...wait, DISK_CHECK],
        judge(replies) {
          before ??= { role: parseRole(replies[0]) };
          const now = view();
          if (now === null) return 'no_view';
          const [counted, role, onDisk] = replies.slice(written === null ? 1 : 0);
          const after = parseRole(role);
          const fence = { expected, found: expected === 'hidden' ? expected : noteLevel(replies.at(-2)) };
          const doubt = judge({ before: before.role, after, sent, now, peer, fence });
          if (doubt === 'short_wait') countedInVain = Number(counted);
          if (doubt !== null || !isOnDisk) return doubt;
          // WAITAOF only counts, so all connected replicas must have it, also those that are not required.
          connected = after?.replicas.size ?? 0;
          return areOnDisks(onDisk, connected) ? null : 'not_on_disk';
        },
        again: () => (nowMs() < untilMs ? attempt(before, connected, countedInVain) : null),
      };
    };
    return attempt(null);
  };
}

export type Observations = {
  /** Null if the node is not a master. */
  readonly before: MasterRole | null;
  readonly after: MasterRole | null;
  /** The view before the commands were sent, and after their replies. */
  readonly sent: Pick<FreshView, 'required'>;
  readonly now: Pick<FreshView, 'required' | 'master' | 'masterPeers'>;
  /** The address of the node, as `ip:port`. */
  readonly peer: string;
  /** What was known before the script was sent, and what the node has shown after the second ROLE. */
  readonly fence?: { readonly expected: FenceState; readonly found: FenceState };
};

/** The decision. test/unit/redis/confirm/acknowledgement.test.ts tests each line. */
export function judge({ before, after, sent, now, peer, fence }: Observations): UnconfirmedReason | null {
  if (before === null || after === null) return 'not_master';
  if (!now.masterPeers.has(peer)) return 'other_master';
  const required = replicasThatCount(fence, now.master, sent.required.union(now.required));
  if (required === null) return 'no_level';
  const hasIt = (node: string): boolean => (after.replicas.get(node) ?? -1) >= before.offset;
  if (![...after.replicas.keys()].some(hasIt)) return 'short_wait';
  for (const node of required) if (!hasIt(node)) return 'short_wait';
  return null;
}

/** Null if the master has no open level, or has had two, between which it may have replaced its data. */
function replicasThatCount(
  fence: Observations['fence'],
  master: string,
  promotable: Iterable<string>,
): Iterable<string> | null {
  const { expected, found } = fence ?? { expected: 'hidden', found: 'hidden' };
  if (found === 'hidden' || (found === 'off' && expected === 'off')) return promotable;
  if (typeof found === 'string' || typeof expected === 'string' || !isSameLevel(expected, found)) return null;
  return found.members.filter((node) => node !== master);
}
