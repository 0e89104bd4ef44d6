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

/** `count` webhooks, each with `events` events. nginx repeats one at the next instance if its own is killed. */
export type Webhooks = Omit<Post, 'type' | 'hasKey'> & { readonly type: 'webhooks'; readonly events: number };

/** `count` versions of an object, with few contents. Each has an idempotency key, and is sent again after each of `retriesMs`. */
export type Versions = Pick<Post, 'instance' | 'series' | 'count' | 'everyMs'> & {
  readonly type: 'versions';
  readonly object: string;
  readonly contents: number;
  readonly retriesMs: readonly number[];
};

export const FILE_CALLS = ['write:held', 'read:held', 'remove:held', 'list:held'] as const;
export const CALL_KINDS = ['lock', 'save', 'confirm', 'unlock', 'look'] as const;
export type CallKind = (typeof CALL_KINDS)[number];

/** `late`: the connection closes, but the call still runs after `forMs`. `killed`: after the call has run. */
const FAULTS = ['lost', 'unanswered', 'late', 'slow', 'killed'] as const;

/** It waits for the next call of this kind. */
export type Fault = {
  readonly type: 'fault';
  readonly instance: number;
  readonly on: CallKind | (typeof FILE_CALLS)[number];
  readonly fault: (typeof FAULTS)[number];
  readonly forMs: number;
};

/** After `failover`, a replica takes over that has none of the writes of that time. */
export const OUTAGES = ['redis-away', 'replica-late', 'archiver-away', 'failover'] as const;

export type PlanEvent = { readonly atMs: number } & (
  | Post
  | Webhooks
  | Versions
  | Fault
  | { readonly type: (typeof OUTAGES)[number]; readonly forMs: number }
  /** Something else takes all memory, and so much beyond the limit. A negative amount stays free. */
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
  /** Where webhooks are held, and the usual time of a call there. */
  readonly holding?: { readonly isBucket: boolean; readonly latencyMs: number };
  readonly events: readonly PlanEvent[];
};

export const SENDERS = ['a', 'b', 'c', 'd'] as const;
const SPAN_MS = 3_000;

export function planOf(seed: number): SavesPlan {
  const random = new Random(seed, 'plan of saves');
  if (random.chance(0.15)) return crowdedPlan(seed, random);
  return random.one([mixedPlan, mixedPlan, mixedPlan, mixedPlan, holdingPlan, holdingPlan, holdingPlan, brimPlan])(
    seed,
    random,
  );
}

/** Senders race for two objects at all instances, and retry whether or not they had a response. */
export function versionsPlanOf(seed: number): SavesPlan {
  const random = new Random(seed, 'plan of versions');
  const mixed = mixedPlan(seed, random);
  const events = mixed.events.filter(({ type }) => type !== 'post' || random.chance(0.2));
  for (let series = random.one([1, 2, 4]); series >= 0; series--) {
    events.push({
      atMs: random.between(1, SPAN_MS),
      type: 'versions',
      instance: Math.floor(random.next() * mixed.instances),
      series,
      object: random.one(['apple', 'apple', 'pear']),
      count: random.between(2, 12),
      everyMs: random.one([0, 2, 50, 400]),
      contents: random.one([2, 3, 100]),
      retriesMs: Array.from({ length: random.one([0, 1, 1, 2]) }, () => random.between(1, 8_000)),
    });
  }
  return { ...mixed, events: events.toSorted((a, b) => a.atMs - b.atMs) };
}

/** Webhooks arrive while Redis is down, full or unconfirmed, and the held ones are saved through further faults. */
function holdingPlan(seed: number, random: Random): SavesPlan {
  const mixed = mixedPlan(seed, random);
  const instance = (): number => Math.floor(random.next() * mixed.instances);
  const endMs = random.between(2_500, 12_000);
  const events: PlanEvent[] = [
    ...mixed.events.filter(() => random.chance(0.4)),
    { atMs: random.between(1, 300), type: random.one([...OUTAGES, 'redis-away', 'redis-away']), forMs: endMs },
  ];
  for (let series = 100 + random.one([0, 1, 2]); series >= 100; series--) {
    const list = { events: random.one([3, 3, 20, 130]), count: random.one([1, 3]), bytes: 50 };
    const singles = { events: 1, count: random.between(3, 20), bytes: random.between(50, 20_000) };
    const webhooks: PlanEvent = {
      atMs: random.between(100, endMs),
      type: 'webhooks',
      instance: instance(),
      sender: random.one(['shop', 'bank']),
      series,
      ...random.one([list, singles, singles]),
      everyMs: random.between(5, 600),
      isRandom: random.chance(0.3),
      repeats: random.chance(0.5),
    };
    events.push(webhooks);
    if (random.chance(0.2))
      events.push({ ...webhooks, instance: instance(), atMs: random.between(100, endMs + 2_000) });
  }
  for (let left = random.one([0, 1, 3, 6]); left > 0; left--) {
    const fault = {
      on: random.one(['write:held', 'write:held', ...FILE_CALLS, ...CALL_KINDS]),
      fault: random.one(FAULTS),
      forMs: random.between(20, 9_000),
    };
    events.push({
      atMs: random.one([random.between(100, endMs), endMs]),
      type: 'fault',
      instance: instance(),
      ...fault,
    });
  }
  // While the held ones are saved.
  const atMs = endMs + random.between(100, 1_500);
  if (random.chance(0.3)) events.push({ atMs, type: random.one(OUTAGES), forMs: random.between(300, 5_000) });
  if (random.chance(0.4)) events.push({ atMs: endMs, type: 'fill', beyondBytes: random.between(100, 20_000) });
  const holding = { isBucket: random.chance(0.5), latencyMs: random.one([2, 20]) };
  return { ...mixed, holding, events: events.toSorted((a, b) => a.atMs - b.atMs) };
}

/** Redis is just below its limit, so it refuses a large commit and accepts the smaller one that follows before the reply. */
function brimPlan(seed: number, random: Random): SavesPlan {
  const latencyMs = random.one([1, 5]);
  const plain = { type: 'post', instance: 0, everyMs: 0, isRandom: true, hasKey: false, repeats: false } as const;
  const events = [0, 1].flatMap((round): PlanEvent[] => {
    const [atMs, sender] = [10 + 1_000 * round, random.one(SENDERS)];
    const small = { count: random.between(5, 30), bytes: random.between(30, 300) };
    return [
      { atMs, type: 'fill', beyondBytes: -random.between(5_000, 50_000) },
      { atMs, ...plain, sender, series: 2 * round, count: 1, bytes: random.between(20_000, 100_000) },
      { atMs: atMs + 3 * latencyMs * random.next(), ...plain, sender, series: 2 * round + 1, ...small },
    ];
  });
  return {
    seed,
    instances: 1,
    partitions: 1,
    deadlineMs: 6_000,
    latencyMs,
    archiver: { bytes: 20_000, everyMs: 200 },
    events,
  };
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

/** Redis stays at its limit for seconds: a backlog takes all memory that a steady sender leaves, and large items want a turn. */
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
    if (event.type === 'versions' && event.count > 1)
      plans.push({ ...plan, events: plan.events.with(i, { ...event, count: Math.floor(event.count / 2) }) });
    if (event.type !== 'post' && event.type !== 'webhooks') continue;
    const add = (change: Partial<Omit<Post, 'type'> & Omit<Webhooks, 'type'>>): number =>
      plans.push({ ...plan, events: plan.events.with(i, { ...event, ...change }) });
    if (event.count > 1) add({ count: Math.floor(event.count / 2) });
    if (event.type === 'post' && event.hasKey) add({ hasKey: false });
    if (event.type === 'webhooks' && event.events > 1) add({ events: Math.floor(event.events / 2) });
    if (event.repeats) add({ repeats: false });
  }
  return plans;
}
