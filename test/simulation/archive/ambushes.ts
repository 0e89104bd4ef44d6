// An ambush holds a process between any two calls, while others change what it has just read. It chooses among the sites of
// calls and not by the time, so a call that comes once in a run is held as often as one that comes every moment.
import { Random } from '../random.ts';
import type { Action, Fault, Job, Plan, PlanEvent } from './plan.ts';

/** What happens behind the back of the process. Each seed has only some of these. */
const SCENES = ['rival', 'rival', 'erasure', 'erasure', 'lost file', 'failover', 'loss', 'loss', 'move'] as const;
type Scene = (typeof SCENES)[number] | 'unmount';

/** What one ambush holds. A call that changes something ends a window, so it is held more often. */
const REDIS_TARGETS = [
  { on: '', by: 'site', share: 0.003 },
  { on: 'redis:', by: 'site', share: 0.01 },
  { on: 'step:', by: 'site', share: 0.01 },
  { on: 'step:', by: 'kind', share: 0.15 },
  { on: 'step:', by: 'kind', share: 0.15 },
  { on: 'step:', by: 'kind', share: 0.15 },
] as const;
/** A lost connection fails the calls to Redis that wait, so only a process that waits for a file goes on after it. */
const FILE_TARGETS = [
  { on: 'read:', by: 'site', share: 0.012 },
  { on: 'list:', by: 'site', share: 0.025 },
  { on: 'write:', by: 'site', share: 0.05 },
  { on: 'write:', by: 'kind', share: 0.12 },
  { on: 'remove:', by: 'kind', share: 0.15 },
] as const;
/** Where a visit can stop: after some calls of any kind, or right before what it has prepared would count. */
const STOPS = [
  { on: '', calls: 80 },
  { on: 'step:', calls: 12 },
  { on: 'step:', calls: 12 },
  ...'write:items step:seal step:replace step:replace remove:'.split(' ').map((on) => ({ on, calls: 1 })),
];
const STOPS_IN_CATCH_UP = ['step:', 'step:catalog', 'step:index', 'step:finish', 'step:subscription', 'write:items'];
const VISITS: readonly (readonly Job[])[] = [
  ['sweep'],
  ['sweep', 'trim'],
  ['seal', 'trim', 'sweep'],
  ['seal', 'trim', 'sweep'],
  ['seal', 'trim'],
  ['seal'],
  ['journal'],
];
/** The time that a visit takes, and that the instance needs to accept another Redis. */
const TURN_MS = { visit: 300, loss: 520 };

class Director {
  readonly #random: Random;
  #names = 1_000;

  constructor(random: Random) {
    this.#random = random;
  }

  ambush(scene: Scene): Fault {
    const random = this.#random;
    const endsConnection = scene === 'failover' || scene === 'loss';
    const targets = endsConnection && random.chance(0.7) ? FILE_TARGETS : [...REDIS_TARGETS, ...FILE_TARGETS];
    const { on, ...choice } = random.one(targets);
    let endMs = 1;
    const timed = (action: Action) => {
      const afterMs = endMs;
      endMs += this.#turnMsOf(action);
      return { ...action, afterMs };
    };
    const during = this.#actionsOf(scene).map(timed);
    const ms = endMs + 1;
    // A new process reads the files again, and so meets what the held call has left.
    endMs += random.between(5, 100);
    const later = [
      ...(scene === 'loss' ? this.#maybe(0.6, this.#catchUp()) : this.#maybe(0.2, this.#visit())),
      ...this.#maybe(0.1, { do: 'try a rebuild' }),
    ].map(timed);
    const kind = random.one([
      'pause',
      'pause',
      'pause',
      'slow',
      'slow',
      'slow',
      'slow',
      'late',
      'crash after',
    ] as const);
    const ambush = { ...choice, salt: Math.floor(1e6 * random.next()) };
    // At Redis, a late call only loses its reply, and the process would not go on with what it has read.
    return { on, do: kind === 'late' && on === 'step:' ? 'pause' : kind, ms, ambush, meanwhile: [...during, ...later] };
  }

  #turnMsOf(action: Action): number {
    if (action.do === 'visit') return TURN_MS.visit;
    if (action.do.startsWith('failover') && 'ms' in action) return action.ms + TURN_MS.loss;
    return action.do.endsWith('Redis') ? this.#random.one([1, 1, TURN_MS.loss]) : 1;
  }

  #actionsOf(scene: Scene): Action[] {
    const random = this.#random;
    const pick = Math.floor(1_000 * random.next()) / 1_000;
    switch (scene) {
      case 'rival':
        return [...this.#traffic(), this.#visit()];
      case 'erasure':
        return [
          random.chance(0.8) ? { do: 'erase at hand', pick } : { do: 'erase newest' },
          ...this.#maybe(0.85, this.#visit(['sweep'])),
        ];
      case 'lost file': {
        const ms = random.between(1_000, 8_000);
        if (random.chance(0.5))
          return [{ do: 'lose at hand', pick, isSpoiled: random.chance(0.4), ms }, ...this.#someVisit()];
        // No journal file has its last items, so nobody can write it again.
        return [
          { do: 'save', name: this.#names++, count: 2 },
          { do: 'visit', jobs: ['seal', 'trim'] },
          { do: random.chance(0.7) ? 'lose a segment' : 'spoil a segment', pick: 0, ms },
          ...this.#traffic(),
          ...this.#maybe(0.7, this.#visit(['sweep'])),
        ];
      }
      case 'failover': {
        const kind = random.one(['failover', 'failover of an erasure'] as const);
        return [{ do: kind, ms: random.between(5, 300) }, ...this.#traffic(), ...this.#someVisit()];
      }
      case 'loss': {
        const kind = random.one(['empty Redis', 'flushed Redis', 'older Redis', 'older Redis'] as const);
        const before: Action[] = random.chance(0.5) ? [{ do: 'snapshot' }, ...this.#traffic(), this.#visit()] : [];
        const after = random.chance(0.3) ? [...this.#traffic(), this.#visit()] : [];
        return [
          ...before,
          { do: kind, pick: random.one([0.999, pick]), ms: 0 },
          ...this.#maybe(0.75, this.#catchUp()),
          ...after,
        ];
      }
      case 'move':
        return [{ do: 'lock a partition', pick, ms: random.between(200, 2_000) }];
      case 'unmount':
        return [{ do: 'unmount', ms: random.between(500, 3_000) }];
    }
  }

  #maybe(share: number, action: Action): Action[] {
    return this.#random.chance(share) ? [action] : [];
  }

  #traffic(): Action[] {
    return [
      ...this.#maybe(0.6, { do: 'save', name: this.#names++, count: 2 }),
      ...this.#maybe(0.5, { do: 'erase at hand', pick: this.#random.one([0, 0.5, 0.999]) }),
      ...this.#maybe(0.25, { do: 'configure', source: 'shop' }),
    ];
  }

  #someVisit(): Action[] {
    return this.#maybe(0.75, this.#visit());
  }

  /** Some stop in the middle of their work, and go on later or never. */
  #visit(jobs: readonly Job[] = this.#random.one(VISITS)): Action {
    const random = this.#random;
    const { on, calls } = random.one(STOPS);
    const stop = { on, skip: Math.floor(calls * random.next()), ms: random.one([0, 500, 1_000, 2_000]) };
    return { do: 'visit', jobs, ...(random.chance(0.35) && { stop }) };
  }

  /** Most stop for about the time of the next visit, so that two catch-ups overlap. */
  #catchUp(): Action {
    const random = this.#random;
    if (random.chance(0.3)) return this.#visit();
    const on = random.one(STOPS_IN_CATCH_UP);
    const stop = { on, skip: random.one(on === 'step:' ? [2, 4, 6] : [0, 0, 1]), ms: random.between(250, 900) };
    return { do: 'visit', jobs: ['journal'], stop };
  }
}

/** Calls become quick, so that many ambushes fit into the run. */
export function withAmbushes(plan: Plan, hasLosses: boolean): Plan {
  const random = new Random(plan.seed, 'ambushes');
  if (random.chance(0.15)) return plan;
  const scenes: Scene[] = random.some(SCENES);
  if (!hasLosses && !scenes.includes('loss') && random.chance(0.5)) scenes.push('unmount');
  const director = new Director(random);
  const events = Array.from({ length: random.one([6, 12, 18]) }, (): PlanEvent => {
    const atMs = random.between(500, 5_000);
    return { atMs, ...director.ambush(random.one(scenes)) };
  });
  if (scenes.includes('loss'))
    for (let atMs = 1_000; atMs < plan.durationMs; atMs += random.between(500, 4_000))
      events.push({ atMs, do: 'snapshot' });
  return {
    ...plan,
    ...(random.chance(0.25) && { retentionMs: 6_000, forgetMs: 6_000 }),
    redisMs: Math.min(plan.redisMs, 2),
    filesMs: 3,
    blindMs: random.one([0, 0, 0, 6_000]),
    events: [...plan.events, ...events].toSorted((a, b) => a.atMs - b.atMs),
  };
}
