// A keeper's only way to change the marks of a node. To open one ends those of all other keepers there, so that none writes
// what it has decided on an older reading. Not with MULTI, which Redis 7.0 rejects while it is full. So a write can end after
// any command, and their order matters.
import {
  FENCE_USER,
  isMark,
  type Level,
  LIST_MARKS,
  type Marks,
  parseMarks,
  usersOf,
} from '../redis/masters/fence-marks.ts';
import { type FencedNode, OFFERED_LEVELS } from './fence-rules.ts';
import type { Session } from './level-change.ts';
import { parseState, READ_STATE } from './node-state.ts';

export type Command = readonly [string, ...string[]];

/** One connection as `FENCE_USER`, which never connects again. */
export type Line = Pick<Session, 'connectTo'> & {
  /** Throws the first error. */
  send(commands: readonly Command[]): Promise<readonly unknown[]>;
};

/** The user of ops/redis/fence-users.acl as which a node with a level logs in at its master. */
const FOLLOWER = 'follower';

/** As in ops/redis/marks.sh. */
const passwordAt = (base: string, { sequence, number }: Level): string => `${base}/level/${sequence}/${number}`;
const baseOf = (password: string): string => password.replace(/\/level\/\w+\/\d+$/, '');

/** Throws if the node does not respond. */
export async function openSession(line: Line): Promise<Session> {
  let state: FencedNode;
  let users: string[] = [];
  async function sendAndRead(commands: readonly Command[]): Promise<readonly unknown[]> {
    const replies = await line.send([...commands, READ_STATE, LIST_MARKS]);
    users = replies.at(-1) as string[];
    // Not null, because the user of this connection exists.
    state = parseState(replies.at(-2), parseMarks(users) as Marks);
    return replies;
  }
  const [, setting] = await sendAndRead([
    ['CLIENT', 'KILL', 'USER', FENCE_USER],
    ['CONFIG', 'GET', 'masterauth'],
  ]);
  const base = baseOf((setting as string[])[1] ?? '');

  return {
    get state() {
      return state;
    },
    read: async () => void (await sendAndRead([])),
    connectTo: (master) => line.connectTo(master),
    async write(marks) {
      const { requires, offers } = marks;
      const [before, after] = [new Set(users.filter(isMark)), new Set(usersOf({ ...state.marks, ...marks }))];
      const commands: Command[] = [];
      // Before the mark, because other keepers take the mark as proof that the passwords are set.
      if (offers) commands.push(['ACL', 'SETUSER', FOLLOWER, 'on', 'resetpass', ...offeredPasswords(base, offers)]);
      for (const user of after.difference(before)) commands.push(['ACL', 'SETUSER', user]);
      for (const user of before.difference(after)) commands.push(['ACL', 'DELUSER', user]);
      // Last, because a master must not be able to replace its data while its level is open.
      if (requires) commands.push(['CONFIG', 'SET', 'masteruser', FOLLOWER, 'masterauth', passwordAt(base, requires)]);
      await sendAndRead([...commands, ['ACL', 'SAVE']]);
    },
  };
}

function offeredPasswords(base: string, { sequence, number }: Level): string[] {
  const length = Math.min(OFFERED_LEVELS, number);
  return Array.from({ length }, (_, i) => `>${passwordAt(base, { sequence, number: number - i })}`);
}
