// What happens in a run of the saves, as plain data.
import { Random } from '../random.ts';

/** Posts with the same series, size and `isRandom` have the same contents. */
export type Post = {
  readonly type: 'post';
  readonly instance: number;
  readonly sender: string;
  readonly series: number;
  readonly count: number;
  readonly everyMs: number;
  readonly bytes: number;
  /** Such a content hardly gets smaller by compression. */
  readonly isRandom: boolean;
  readonly hasKey: boolean;
  /** After a failure, the sender tries once more at the next instance. */
  readonly repeats: boolean;
};

export const CALL_KINDS = ['lock', 'save', 'confirm', 'unlock', 'look'] as const;
export type CallKind = (typeof CALL_KINDS)[number];

/** `late`: the connection closes, but the call still runs after `forMs`. `killed`: after the call has run. */
const FAULTS = ['lost', 'unanswered', 'late', 'slow', 'killed'] as const;

/** It waits for the next call of this kind. */
export type Fault = {
  readonly type: 'fault';
  readonly instance: number;
  readonly on: CallKind;
  readonly fault: (typeof FAULTS)[number];
  readonly forMs: number;
};

export const OUTAGES = ['redis-away', 'replica-late', 'archiver-away'] as const;

export type PlanEvent = { readonly atMs: number } & (
  | Post
  | Fault
  | { readonly type: (typeof OUTAGES)[number]; readonly forMs: number }
  /** Something else takes all memory, and so much beyond the limit. */
  | { readonly type: 'fill'; readonly beyondBytes: number }
  | { readonly type: 'flush-scripts' }
);

export type SavesPlan = {
  readonly seed: number;
  readonly instances: number;
  readonly partitions: number;
  readonly deadlineMs: number;
  readonly latencyMs: number;
  /** The archiver frees so much in each step. */
  readonly archiver: { readonly bytes: number; readonly everyMs: number };
  readonly events: readonly PlanEvent[];
};

export const SENDERS = ['a', 'b', 'c', 'd'] as const;
const SPAN_MS = 3_000;

export function planOf(seed: number): SavesPlan {
  const random = new Random(seed, 'plan of saves');
  return random.chance(0.15) ? crowdedPlan(seed, random) : mixedPlan(seed, random);
}

function mixedPlan(seed: number, random: Random): SavesPlan {
  const instances = random.one([1, 1, 2, 3]);
  const times = (counts: readonly number[], make: (i: number) => PlanEvent): PlanEvent[] =>
    Array.from({ length: random.one(counts) }, (_, i) => make(i));
  const atMs = (): number => Math.floor(random.next() * SPAN_MS);
  const instance = (): number => Math.floor(random.next() * instances);

  const posts = times([3, 5, 7], (series) => ({
    atMs: atMs(),
    type: 'post',
    instance: instance(),
    sender: random.one(SENDERS),
    series,
    ...shapeOf(random),
    isRandom: random.chance(0.3),
    hasKey: random.chance(0.25),
    repeats: random.chance(0.3),
  }));
  const rivals = times([0, 1, 3], () => {
    const post = random.one(posts);
    const from = { instance: instance(), sender: random.one(SENDERS), hasKey: random.chance(0.25) };
    return { ...post, ...from, atMs: post.atMs + random.one([0, 0, 1, 50, 1_000]) };
  });
  const fills = times([0, 1, 1, 2, 3], () => ({
    atMs: Math.max(0, random.one(posts).atMs + random.one([-1, -1, 20, 300])),
    type: 'fill',
    beyondBytes: random.between(100, 20_000),
  }));
  const faults = times([0, 0, 2, 5], () => ({
    atMs: atMs(),
    type: 'fault',
    instance: instance(),
    on: random.one(CALL_KINDS),
    fault: random.one(FAULTS),
    forMs: random.between(20, 3_000),
  }));
  const outages = times([0, 0, 1, 2], () => {
    const type = random.one([...OUTAGES, 'flush-scripts']);
    if (type === 'flush-scripts') return { atMs: atMs(), type };
    return {
      atMs: atMs(),
      type,
      forMs: type === 'archiver-away' ? random.one([1_000, 15_000]) : random.between(100, 8_000),
    };
  });
  return {
    seed,
    instances,
    partitions: random.one([1, 2]),
    deadlineMs: random.one([4_000, 6_000, 12_000]),
    latencyMs: random.one([0.3, 1, 5]),
    archiver: { bytes: random.between(1_000, 30_000), everyMs: random.between(50, 400) },
    events: [...fills, ...faults, ...outages, ...posts, ...rivals].toSorted((a, b) => a.atMs - b.atMs),
  };
}

/** Redis stays at its limit for seconds: a backlog takes all room that a steady sender leaves, and large items want a turn. */
function crowdedPlan(seed: number, random: Random): SavesPlan {
  const archiver = { bytes: random.between(6_000, 10_000), everyMs: 100 };
  const post = (sender: string, series: number, shape: Pick<Post, 'count' | 'bytes'> & Partial<Post>): PlanEvent => {
    const plain = { instance: 0, everyMs: 0, isRandom: false, hasKey: false, repeats: false };
    return { atMs: 1 + Math.floor(100 * random.next()), type: 'post', sender, series, ...plain, ...shape };
  };
  const steadyBytes = random.between(0.6 * archiver.bytes, 0.85 * archiver.bytes);
  const events: PlanEvent[] = [
    { atMs: 0, type: 'fill', beyondBytes: random.between(100, 1_000) },
    post('a', 0, { count: Math.round(archiver.bytes / 50), bytes: 900 }),
    post('b', 1, { count: 40, everyMs: random.one([95, 100, 100]), bytes: steadyBytes, isRandom: true }),
    post('c', 2, { count: random.one([1, 2, 4]), bytes: 100 }),
    post('c', 3, { count: random.one([1, 2]), bytes: random.between(8_000, 150_000) }),
  ];
  return { seed, instances: 1, partitions: 1, deadlineMs: 6_000, latencyMs: 0.3, archiver, events };
}

/** A list, a steady sender, or a few large items. */
function shapeOf(random: Random): Pick<Post, 'count' | 'everyMs' | 'bytes'> {
  switch (random.one(['list', 'steady', 'large'])) {
    case 'list':
      return { count: random.between(2, 40), everyMs: random.one([0, 0.2, 2]), bytes: random.between(30, 4_000) };
    case 'steady':
      return { count: random.between(10, 40), everyMs: random.between(20, 200), bytes: random.between(30, 4_000) };
    case 'large':
      return { count: random.one([1, 1, 3]), everyMs: random.one([0, 100]), bytes: random.between(8_000, 150_000) };
  }
}

export function simpler(plan: SavesPlan): SavesPlan[] {
  const plans: SavesPlan[] = [];
  if (plan.instances > 1) plans.push({ ...plan, instances: plan.instances - 1 });
  if (plan.partitions > 1) plans.push({ ...plan, partitions: 1 });
  for (const [i, event] of plan.events.entries()) {
    if (event.type !== 'post') continue;
    const add = (change: Partial<Post>): number =>
      plans.push({ ...plan, events: plan.events.with(i, { ...event, ...change }) });
    if (event.count > 1) add({ count: Math.floor(event.count / 2) });
    if (event.hasKey) add({ hasKey: false });
    if (event.repeats) add({ repeats: false });
  }
  return plans;
}
