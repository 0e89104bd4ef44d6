// Raises the level of a master and its replicas. A keeper can stop, or be overtaken by another one, between any two steps.
import type { Level, Marks, OpenLevel } from '../redis/masters/fence-marks.ts';
import { canJoin, type FencedNode, isMajority, type Pace, type Plan, planOf, standingOf } from './fence-rules.ts';

/** A connection to one node. Each call fails once another keeper has opened a session there, or the node has restarted. */
export type Session = {
  /** From the last reply. */
  readonly state: FencedNode;
  read(): Promise<void>;
  /** Changes these marks and the passwords that they stand for, also on disk, and then reads the state. */
  write(marks: Partial<Marks>): Promise<void>;
  /** Lets a replica connect to this master at once. By itself, it tries once a second. */
  connectTo(master: string): Promise<void>;
};

export type Change = {
  readonly master: string;
  readonly known: ReadonlySet<string>;
  readonly sessions: ReadonlyMap<string, Session>;
  readonly pace: Pace;
  /** Whether the silent voters have had their time, see `Standing.mayMissBetter`. */
  readonly acceptsRestarted: boolean;
  /** For a deployment without levels. */
  readonly newSequence: string;
  /** Gets the level before any node does. */
  readonly onBegin: (level: Level) => void;
  /** Waits a moment for the replicas, and returns false when their time is up. */
  readonly pause: (hasMajority: boolean) => Promise<boolean>;
};

/** Returns the level that it has opened, or null. After null or an error, the master may be left without an open level. */
export async function changeLevel(change: Change): Promise<OpenLevel | null> {
  const { master, known, sessions } = change;
  const standingAt = (some: Change['sessions']) =>
    standingOf({ master, known, states: new Map([...some].map(([node, { state }]) => [node, state])) });
  const standing = standingAt(sessions);
  const plan = planOf(standing, master, change.pace);
  if (plan === null || (standing.mayMissBetter && !change.acceptsRestarted)) return null;
  const numbers = [...standing.nodes.values()].map(({ marks }) => marks.requires?.number ?? 0);
  const level = { sequence: standing.top?.sequence ?? change.newSequence, number: Math.max(...numbers) + 1 };
  change.onBegin(level);

  const ours = new Map([...sessions].filter(([node]) => standing.nodes.has(node)));
  const bound = await atEach(ours, (session) => session.write({ isFenced: true, requires: level, open: null }));
  const leader = bound.get(master);
  if (leader === undefined || standingAt(bound).quorum !== standing.quorum) return null;
  // It was a member of every level that is still open anywhere. Now that it cannot follow their masters, they confirm nothing.
  if (leader.state.follows !== null) return null;

  const holding = { holds: { ...level, voters: plan.voters }, copy: 'memory' } as const;
  await leader.write({ ...holding, offers: level });
  const caughtUp = await catchUp(change, plan, bound, standing.top);
  const marked = await atEach(caughtUp, (session) => session.write(holding));
  if (!isMajority([master, ...marked.keys()], plan.voters)) return null;

  // A write that has failed may have happened, and whoever holds the level must confirm its saves.
  const open = { ...level, members: [master, ...caughtUp.keys()].toSorted() };
  await leader.write({ open });
  return open;
}

/** The invited replicas that have all data which the master had when it began to offer the level. */
async function catchUp(
  { master, pause }: Change,
  { voters, invited }: Plan,
  bound: Change['sessions'],
  before: Level | null,
): Promise<Change['sessions']> {
  const { replicationId, offset } = (bound.get(master) as Session).state;
  const hasAll = ({ state }: Session): boolean =>
    canJoin(state, master, before) && state.replicationId === replicationId && state.offset >= offset;
  const replicas = new Map([...bound].filter(([node]) => node !== master && invited.includes(node)));
  let waiting = await atEach(replicas, async (session) => {
    const { follows, isLinked, isCopying } = session.state;
    if (follows !== null && (follows !== master || !(isLinked || isCopying))) await session.connectTo(master);
  });
  for (;;) {
    const done = new Map([...waiting].filter(([, session]) => hasAll(session)));
    const hasMajority = isMajority([master, ...done.keys()], voters);
    // A former master follows only later, and joins at the next level.
    const isComing = [...waiting].some(([node, { state }]) => !done.has(node) && state.follows !== null);
    const isOver = hasMajority ? !isComing : !isMajority([master, ...waiting.keys()], voters);
    if (isOver || !(await pause(hasMajority))) return hasMajority ? done : new Map();
    waiting = await atEach(waiting, async (session) => (hasAll(session) ? undefined : session.read()));
  }
}

/** The sessions at which the step has succeeded. */
async function atEach(
  sessions: Change['sessions'],
  step: (session: Session) => Promise<void>,
): Promise<Change['sessions']> {
  const results = await Promise.allSettled([...sessions.values()].map(step));
  return new Map([...sessions].filter((_, i) => results[i]?.status === 'fulfilled'));
}
