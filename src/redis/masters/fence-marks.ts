// What a node knows about the fence, see docs/internals/architecture.md#the-fence. Each mark is the name of a Redis user that is off. So ACL SAVE
// writes it to the disk, it can change while Redis is full, and it is neither replicated nor in a backup.
import type { Redis } from 'ioredis';
import { isRefusal } from '../connection/faults.ts';

/** Numbers are comparable only within one sequence, which begins with a new deployment, a restore or a rebuild. */
export type Level = { readonly sequence: string; readonly number: number };
/** Nodes are `host:port`. */
export type HeldLevel = Level & { readonly voters: readonly string[] };
export type OpenLevel = Level & { readonly members: readonly string[] };

export type Marks = {
  /** Whether it confirms saves only at an open level. False until an update has turned the fence on. */
  readonly isFenced: boolean;
  /** It follows only a master that offers this level. Lasts through a restart. */
  readonly requires: Level | null;
  /** It has every item that was acknowledged at this level or before. Lasts through a restart. */
  readonly holds: HeldLevel | null;
  /** `memory`: it has not restarted since it got `holds`. `stale`: its files were empty then, or from before a full copy. */
  readonly copy: 'memory' | 'disk' | 'stale';
  /** As master, it accepts replicas that require this level, or a slightly lower one. */
  readonly offers: Level | null;
  /** As master, it acknowledges what all members have. */
  readonly open: OpenLevel | null;
};

/** The user of ops/redis/fence-users.acl as which keepers change the marks. */
export const FENCE_USER = 'fencer';
export const LIST_MARKS = ['ACL', 'USERS'] as const;

const FENCED = 'fence';
const PREFIX = 'fence/';

export const isMark = (user: string): boolean => user === FENCED || user.startsWith(PREFIX);

const levelIn = ([sequence = '', number]: readonly string[]): Level => ({ sequence, number: Number(number) });
const nodesIn = ([, , nodes = '']: readonly string[]): string[] => nodes.split(',');

/** Reads the reply to `LIST_MARKS`. Null if the node was not started for the fence. */
export function parseMarks(users: readonly string[]): Marks | null {
  if (!users.includes(FENCE_USER)) return null;
  const newest = new Map<string, string[]>();
  for (const user of users) {
    if (!user.startsWith(PREFIX)) continue;
    const [, kind = '', ...parts] = user.split('/');
    // A keeper adds a mark before it deletes the one that it replaces.
    if (!(Number(newest.get(kind)?.[1]) > Number(parts[1]))) newest.set(kind, parts);
  }
  const [requires, holds, offers, open] = ['requires', 'holds', 'offers', 'open'].map((kind) => newest.get(kind));
  return {
    isFenced: users.includes(FENCED),
    requires: requires ? levelIn(requires) : null,
    holds: holds ? { ...levelIn(holds), voters: nodesIn(holds) } : null,
    copy: (['memory', 'stale'] as const).find((copy) => users.includes(`${PREFIX}copy/${copy}`)) ?? 'disk',
    offers: offers ? levelIn(offers) : null,
    open: open ? { ...levelIn(open), members: nodesIn(open) } : null,
  };
}

const nameOf = (kind: string, level: Level | null, nodes?: readonly string[]): string[] =>
  level === null ? [] : [`${PREFIX}${kind}/${level.sequence}/${level.number}${nodes ? `/${nodes.join(',')}` : ''}`];

/** The names of the users that stand for these marks. ops/redis/marks.sh knows them, too. */
export function usersOf({ isFenced, requires, holds, copy, offers, open }: Marks): string[] {
  return [
    ...(isFenced ? [FENCED] : []),
    ...nameOf('requires', requires),
    ...nameOf('holds', holds, holds?.voters),
    ...(copy === 'disk' ? [] : [`${PREFIX}copy/${copy}`]),
    ...nameOf('offers', offers),
    ...nameOf('open', open, open?.members),
  ];
}

export const isSameLevel = (a: Level | null, b: Level | null): boolean =>
  a?.sequence === b?.sequence && a?.number === b?.number;

/** The sockets to nodes that do not list their users: those of somebody else, or of an earlier release. */
const refusing = new WeakSet<object>();

/** The marks of a node; `hidden` if it does not allow the question. Throws if it does not respond. */
export async function askMarks(client: Redis): Promise<Marks | null | 'hidden'> {
  const socket = client.stream as object | undefined;
  if (socket !== undefined && refusing.has(socket)) return 'hidden';
  try {
    return parseMarks((await client.call(...LIST_MARKS)) as string[]);
  } catch (error) {
    if (socket === undefined || !isRefusal(error as Error)) throw error;
    refusing.add(socket);
    return 'hidden';
  }
}
