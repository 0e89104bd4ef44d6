// Which node may be master, and what the next level must be. No I/O. docs/internals/architecture.md#the-fence has the reasons.
import { type HeldLevel, isSameLevel, type Level, type Marks } from '../redis/masters/fence-marks.ts';
import type { NodeState } from './node-state.ts';

/** A master also offers so many lower levels, so that a node that was away can follow it before any keeper knows that node. */
export const OFFERED_LEVELS = 64;
/** With fewer voters, the loss of any one would stop saves. */
const MIN_VOTERS = 3;

export type FencedNode = NodeState & { readonly marks: Marks };

export type Survey = {
  /** The node that the Sentinels, or the masters of a cluster, have elected. Null if it does not confirm its role. */
  readonly master: string | null;
  /** All nodes that they list. */
  readonly known: ReadonlySet<string>;
  /** The nodes that have responded. */
  readonly states: ReadonlyMap<string, NodeState>;
};

export type Standing = {
  /** The nodes that have responded, without those that hold a level of another sequence, or of a fence that was lifted. */
  readonly nodes: ReadonlyMap<string, FencedNode>;
  /** The highest level that may have been open. */
  readonly top: HeldLevel | null;
  /** `majority` and `everybody` prove that no save was acknowledged above `top`. */
  readonly quorum: 'majority' | 'everybody' | null;
  /** The nodes with the best copy. With a quorum, each has all acknowledged items. */
  readonly best: readonly string[];
  /** Whether all of `best` have restarted, while a silent voter may still have the data in memory. */
  readonly mayMissBetter: boolean;
};

export const isMajority = (some: readonly string[], voters: readonly string[]): boolean =>
  voters.filter((voter) => some.includes(voter)).length * 2 > voters.length;

export function standingOf({ master, known, states }: Survey): Standing {
  const all = [...states].filter(
    (entry): entry is [string, FencedNode] => entry[1].marks !== null && !isLeftBehind(entry[1].marks, states),
  );
  const sequence = sequenceOf(new Map(all), master);
  const nodes = new Map(all.filter(([, { marks }]) => marks.holds === null || marks.holds.sequence === sequence));
  // A node that has lost its disk cannot tell which levels it once held.
  const witnesses = [...nodes].filter(([, { marks }]) => marks.holds !== null);
  // A disk can come back without its last writes. So those that have not restarted decide, if they are enough.
  const unbroken = witnesses.filter(([, { marks }]) => marks.copy === 'memory');
  const asked = isMajority(namesOf(unbroken), highestOf(unbroken)?.voters ?? []) ? unbroken : witnesses;
  const top = highestOf(asked);
  const voters = top?.voters ?? [];
  const hasAnswered = (node: string): boolean => nodes.has(node);
  const isEverybody = [...known, ...voters].every(hasAnswered);
  const quorum = isMajority(namesOf(witnesses), voters) ? 'majority' : isEverybody ? 'everybody' : null;
  const usable = asked.filter(([, { marks }]) => marks.copy !== 'stale');
  // If everybody has answered, no better copy can appear.
  const level = isEverybody ? highestOf(usable) : top;
  const holders = usable.filter(([, { marks }]) => isSameLevel(marks.holds, level));
  const running = holders.filter(([, { marks }]) => marks.copy === 'memory');
  const best = level === null ? [...nodes.keys()] : namesOf(running.length > 0 ? running : holders);
  return { nodes, top, quorum, best, mayMissBetter: running.length === 0 && !voters.every(hasAnswered) };
}

/** Voters without the fence may have saved items since, as after half a rollback. Only a majority that has it rules that out. */
function isLeftBehind({ holds }: Marks, states: Survey['states']): boolean {
  const answering = holds?.voters.filter((voter) => states.has(voter)) ?? [];
  const fenced = answering.filter((voter) => states.get(voter)?.marks?.isFenced === true);
  return fenced.length < answering.length && !isMajority(fenced, holds?.voters ?? []);
}

type Entry = readonly [string, FencedNode];

const namesOf = (entries: readonly Entry[]): string[] => entries.map(([node]) => node);

const highestOf = (entries: readonly Entry[]): HeldLevel | null =>
  entries.flatMap(([, { marks }]) => marks.holds ?? []).toSorted((a, b) => b.number - a.number)[0] ?? null;

/** The sequence that most nodes hold, and among equals that of the master. */
function sequenceOf(nodes: Standing['nodes'], master: string | null): string | undefined {
  const weights = new Map<string, number>();
  for (const [node, { marks }] of nodes) {
    if (marks.holds === null) continue;
    weights.set(marks.holds.sequence, (weights.get(marks.holds.sequence) ?? 0) + (node === master ? 1.5 : 1));
  }
  return [...weights].toSorted((a, b) => b[1] - a[1])[0]?.[0];
}

/**
 * Whether a replica may become a member once it has the master's data. After a full copy, that is on its disk only when it has
 * rewritten its file. A node that has the data in memory since the last level needs no copy, and must not delay a failover.
 */
export function canJoin(
  { follows, isLinked, isRewriting, marks }: FencedNode,
  master: string,
  top: Level | null,
): boolean {
  return follows === master && isLinked && (!isRewriting || hasInMemory(marks, top));
}

const hasInMemory = ({ holds, copy }: Marks, level: Level | null): boolean =>
  copy === 'memory' && isSameLevel(holds, level);

/** How the replicas keep up with the master. Safety does not depend on it. */
export type Pace = {
  /** Those for which saves have waited long enough. */
  readonly late: ReadonlySet<string>;
  /** Those that have been in sync for a while. */
  readonly settled: ReadonlySet<string>;
};

export type Plan = {
  readonly voters: readonly string[];
  /** The voters that become members if they catch up, including the master. */
  readonly invited: readonly string[];
};

/** The next level of this master; null if it needs none, or can get none. */
export function planOf(standing: Standing, master: string, pace: Pace): Plan | null {
  const { nodes, top, quorum, best } = standing;
  const marks = nodes.get(master)?.marks;
  if (marks === undefined || quorum === null || !best.includes(master)) return null;
  const voters = quorum === 'majority' && top !== null ? top.voters : [...nodes.keys()].toSorted();
  const ready = [...nodes].filter(([node, state]) => node === master || canJoin(state, master, top));
  const isLockedOut = nodes.values().some((node) => !accepts(marks.offers, node.marks.requires));
  const forAll = voters.length > 1 ? { voters, invited: voters } : null;
  const { open, offers } = marks;
  if (open === null) return offers === null || isLockedOut || isMajority(namesOf(ready), voters) ? forAll : null;
  // A member has just been promoted. A level without it would make it outdated, and so undo that failover.
  const isPromoted = ([node, state]: Entry): boolean =>
    node !== master && state.follows === null && hasInMemory(state.marks, open);
  if (nodes.entries().some(isPromoted)) return null;
  const counts = (node: string): boolean =>
    open.members.includes(node) ? !pace.late.has(node) : pace.settled.has(node);
  const wanted = namesOf(ready).filter((node) => node === master || counts(node));
  const next = nextVoters(voters, wanted);
  const invited = wanted.filter((node) => next.includes(node));
  // A keeper that has stopped halfway may have locked out the replicas that this master needs.
  if (!isMajority(invited, next)) return isLockedOut ? forAll : null;
  const isDue =
    isLockedOut ||
    next.length !== voters.length ||
    open.members.some((node) => pace.late.has(node)) ||
    ready.some(([node, state]) => invited.includes(node) && !hasInMemory(state.marks, open));
  return isDue ? { voters: next, invited } : null;
}

/** A node that requires no level is new, and logs in with the password for replication itself. */
function accepts(offers: Level | null, requires: Level | null): boolean {
  if (requires === null) return true;
  if (offers?.sequence !== requires.sequence) return false;
  return requires.number <= offers.number && requires.number > offers.number - OFFERED_LEVELS;
}

/** One voter more or fewer, so that each majority before meets each majority after. A newcomer replaces an absent voter. */
function nextVoters(voters: readonly string[], wanted: readonly string[]): readonly string[] {
  const absent = voters.find((node) => !wanted.includes(node));
  const newcomer = wanted.find((node) => !voters.includes(node));
  const canSpare = voters.length > MIN_VOTERS || (voters.length === MIN_VOTERS && newcomer !== undefined);
  if (absent !== undefined && canSpare) return voters.filter((node) => node !== absent);
  return newcomer === undefined ? voters : [...voters, newcomer].toSorted();
}
