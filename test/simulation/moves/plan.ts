// A plan is plain data: one to three moves of a partition, and what happens during each. `planOf` makes that of a seed.
import type { Limits } from '../../../src/archiver/context.ts';
import type { Fault } from '../archive/plan.ts';
import { Random } from '../random.ts';

/** Items with an odd number are webhooks. */
export type Request =
  | { readonly do: 'send'; readonly item: number; readonly key?: number }
  | { readonly do: 'erase'; readonly item: number }
  | { readonly do: 'consume'; readonly count: number; readonly disposition: 'done' | 'park' | 'retry' | 'none' }
  | { readonly do: 'configure'; readonly source: string }
  | { readonly do: 'expire'; readonly ms: number; readonly forgets: boolean }
  | { readonly do: 'read' };

/** The partition begins in shard 0. `lag` is of the replica, the other two are of the master. */
export type Action =
  | Request
  | { readonly do: 'move'; readonly to: number }
  | { readonly do: 'lag' | 'freeze' | 'kill'; readonly shard: number; readonly ms: number };

export type PlanEvent = (Action | Fault<Action>) & { readonly atMs: number };

export type Plan = {
  readonly seed: number;
  readonly durationMs: number;
  /** The usual time of a call, of news between the nodes, and of a failover. */
  readonly redisMs: number;
  readonly gossipMs: number;
  readonly electionMs: number;
  /** Null without an archiver. It is short of memory, so it trims all that it has sealed. */
  readonly limits: Partial<Limits> | null;
  readonly events: readonly PlanEvent[];
};

export const FAULT_KINDS = ['pause', 'crash', 'crash after', 'error', 'lost reply'] as const;
/** The calls of a move that faults wait for. `redis:multi` gives the slot to the target. */
const CALLS = ['', '', '', 'set', 'pexpire', 'dump', 'restore', 'xlen', 'get', 'multi', 'multi', 'cluster setslot'];
/** About as many as a move makes. */
const MOVE_CALLS = 85;

class Planner {
  readonly events: PlanEvent[] = [];
  readonly #random: Random;
  readonly #expires: boolean;
  readonly #kinds: readonly Fault['do'][];
  #items = 0;

  constructor(seed: number) {
    this.#random = new Random(seed, 'events');
    this.#expires = this.#random.chance(0.25);
    this.#kinds = this.#random.some(FAULT_KINDS);
  }

  traffic(count: number, fromMs: number, forMs: number): void {
    for (let i = 0; i < count; i++)
      this.events.push({ atMs: Math.floor(fromMs + (forMs * (i + this.#random.next())) / count), ...this.#request() });
  }

  move(atMs: number, from: number, to: number): void {
    const random = this.#random;
    const during = (fault: Fault<Action>): void => void this.events.push({ atMs, of: 'move', ...fault });
    for (let left = random.one([3, 8, 15]); left > 0; left--) {
      const meanwhile = Array.from({ length: random.one([1, 1, 3]) }, () => ({ afterMs: 0, ...this.#request() }));
      during({ on: 'redis:', skip: this.#anyCall(), do: 'nothing', ms: 0, meanwhile });
    }
    for (let left = random.one([0, 1, 1, 2, 3]); left > 0; left--) during(this.#fault(from, to));
    if (random.chance(0.3)) during(this.#atHandOver(to));
    else if (random.chance(0.2)) this.#beforeRetry(to).forEach(during);
    if (this.#expires && random.chance(0.3)) {
      // An item that is not in the copied index leaves the log before it is copied.
      const sent = { afterMs: 1, do: 'send', item: this.#items++ } as const;
      const expired = { afterMs: 200, do: 'expire', ms: 50, forgets: true } as const;
      during({ on: 'redis:keys', do: 'pause', ms: 300, meanwhile: [sent, expired] });
    }
    this.events.push({ atMs, do: 'move', to });
  }

  readonly #anyCall = (): number => Math.floor(this.#random.next() * MOVE_CALLS);

  #fault(from: number, to: number): Fault<Action> {
    const random = this.#random;
    const [call, ms] = [random.one(CALLS), random.between(300, 25_000)];
    const shard = random.one([from, from, to, to, to, 3 - from - to]);
    const killed = { do: 'kill', shard, ms: random.between(300, 5_000) } as const;
    const others: Fault<Action>['meanwhile'][] = [
      [],
      [{ afterMs: random.between(1, ms), do: 'move', to: random.one([from, to, 3 - from - to]) }],
      [{ afterMs: random.one([0, random.between(1, ms)]), ...killed }],
      [{ afterMs: 0, do: 'freeze', shard, ms }],
      [{ afterMs: 0, do: 'lag', shard, ms }],
      [
        { afterMs: 0, do: 'lag', shard, ms },
        { afterMs: random.between(1, ms), ...killed },
      ],
    ];
    const other = random.one(others) ?? [];
    const requests = [0.5, 0.95].map((share) => ({ afterMs: Math.floor(share * ms), ...this.#request() }));
    return {
      on: `redis:${call}`,
      skip: call === '' ? this.#anyCall() : call === 'multi' ? 0 : random.one([0, 1, 2]),
      do: other.length > 0 && random.chance(0.6) ? 'nothing' : random.one(this.#kinds),
      ms,
      meanwhile: [...other, ...requests],
    };
  }

  /** The move or the target stops around the moment in which the target takes the slot. */
  #atHandOver(to: number): Fault<Action> {
    const random = this.#random;
    const ms = random.one([random.between(800, 10_000), random.between(10_000, 25_000)]);
    const requests = [
      { afterMs: Math.floor(0.7 * ms), ...this.#request() },
      { afterMs: Math.floor(0.9 * ms), do: 'send', item: this.#items++ } as const,
    ];
    if (random.chance(0.4)) return { on: 'redis:multi', do: 'pause', ms, meanwhile: requests };
    const stop = random.chance(0.7) ? ({ do: 'freeze', ms } as const) : ({ do: 'kill', ms: ms / 4 } as const);
    const meanwhile = [{ afterMs: 0, shard: to, ...stop }, ...requests];
    return { on: 'redis:multi', do: random.one(['nothing', 'nothing', 'nothing', ...this.#kinds]), ms, meanwhile };
  }

  /** The target hangs just long enough for the hand-over to fail, and clients come right after the next one. */
  #beforeRetry(to: number): Fault<Action>[] {
    const freeze = { afterMs: 0, do: 'freeze', shard: to, ms: this.#random.between(1_500, 3_000) } as const;
    const requests = [20, 80, 200, 400].map((afterMs) => ({ afterMs, ...this.#request() }));
    return [
      { on: 'redis:multi', do: 'pause', ms: 1, meanwhile: [freeze] },
      { on: 'redis:multi', skip: 1, do: 'nothing', ms: 0, meanwhile: requests },
    ];
  }

  #request(): Request {
    const random = this.#random;
    const item = Math.max(0, this.#items - random.between(1, this.#items + 1));
    const kind = this.#items < 3 ? 0 : random.next();
    if (kind < 0.4) return { do: 'send', item: this.#items++, ...(random.chance(0.4) && { key: this.#items }) };
    if (kind < 0.52) return { do: 'send', item, ...(random.chance(0.3) && { key: random.between(1, this.#items) }) };
    if (kind < 0.7) return { do: 'erase', item };
    if (kind < 0.85)
      return {
        do: 'consume',
        count: random.one([1, 5]),
        disposition: random.one(['done', 'done', 'park', 'retry', 'none']),
      };
    if (kind < 0.9) return { do: 'configure', source: random.one(['shop', 'crm']) };
    if (kind < 0.97 && this.#expires)
      return { do: 'expire', ms: random.between(50, 4_000), forgets: random.chance(0.5) };
    return { do: 'read' };
  }
}

export function planOf(seed: number): Plan {
  const random = new Random(seed, 'plan');
  const planner = new Planner(seed);
  const hasArchiver = random.chance(0.35);
  let [atMs, from] = [hasArchiver ? random.between(2_000, 8_000) : 500, 0];
  planner.traffic(random.one([0, 5, 12]), 1, atMs);
  for (let left = random.one([1, 1, 2, 3]); left > 0; left--) {
    const [to, forMs] = [(from + random.one([1, 2])) % 3, random.between(1_500, 20_000)];
    planner.move(atMs, from, to);
    planner.traffic(random.one([2, 6]), atMs, forMs);
    [atMs, from] = [atMs + forMs, to];
  }
  const limits = { journalMs: 2_000, sweepMs: 7_000, erasureDelayMs: 500, partitionLeaseMs: 2_000, segmentBytes: 500 };
  return {
    seed,
    durationMs: atMs,
    redisMs: random.one([0.3, 2, 8, 30]),
    gossipMs: random.one([100, 500]),
    electionMs: random.one([2_500, 5_000]),
    limits: hasArchiver ? limits : null,
    events: planner.events.toSorted((a, b) => a.atMs - b.atMs),
  };
}

export function simplerPlans(plan: Plan): Plan[] {
  const withoutOne = plan.events.flatMap((event, i) =>
    'on' in event
      ? (event.meanwhile ?? []).map((_, n, all) => plan.events.with(i, { ...event, meanwhile: all.toSpliced(n, 1) }))
      : [],
  );
  return [{ ...plan, limits: null }, ...withoutOne.map((events) => ({ ...plan, events }))];
}
