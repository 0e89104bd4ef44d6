// Makes the plan of a seed. Each seed uses only some kinds of events, so that these meet often.
import { type Fault, FAULTS } from '../archive/plan.ts';
import { Random } from '../random.ts';
import type { Action, Plan, PlanEvent, Round, Side } from './plan.ts';

/** Redis has no replicas here. */
export const FAULT_KINDS = FAULTS.filter((kind) => kind !== 'failover');

/**
 * What becomes of the old site around the takeover:
 * - `runs`: it hands over
 * - `off`: it is down, with or without its archive, and returns later
 * - `blind`: it cannot read the claim, so both sites are active for a while
 * - `frozen`: its instance is paused, or has neither Redis nor the claim
 * - `destroyed`: it never returns
 */
const FATES = ['runs', 'runs', 'off', 'off', 'blind', 'blind', 'blind', 'frozen', 'destroyed'] as const;
const SEGMENT_LIMITS = [{ segmentBytes: 500 }, { segmentBytes: 1_000_000, segmentAfterMs: 5_000 }, {}];

/** The calls that faults wait for, by the role of their process. An empty one is any call. */
const CALLS = {
  'old archiver': ['write:journal', 'write:journal', 'write:items', 'write:erased', 'remove:', 'redis:hset', 'hold-'],
  'old instance': ['hold-list', 'redis:site', 'redis:eval'],
  'new archiver': ['write:', 'write:journal', 'write:items', 'write:erased', 'write:label', 'remove:', 'other-'],
  'new take-over': [
    '',
    '',
    'hold-write',
    'hold-write:cut',
    'write:label',
    'write:',
    'other-read',
    'step:',
    'step:finish',
  ],
  'new recover': ['', 'hold-write', 'other-list:journal', 'other-list:erased', 'other-read', 'redis:evalsha'],
} as const;
type Role = keyof typeof CALLS;

class RoundPlanner {
  readonly events: PlanEvent[] = [];
  readonly round: Round;
  readonly #random: Random;
  readonly #number: number;
  readonly #kinds: readonly Fault['do'][];
  #items = 0;

  constructor(seed: number, number: number, keepsData: boolean) {
    const random = (this.#random = new Random(seed, 'plan', number));
    this.#number = number;
    this.#kinds = random.some(FAULT_KINDS);
    const fate = random.one(FATES);
    const beforeMs = keepsData ? random.between(500, 4_000) : random.between(4_000, 24_000);
    this.round = { keepsData, beforeMs, afterMs: random.between(1_000, fate === 'blind' ? 20_000 : 5_000) };
    this.#traffic();
    this.#meetFate(fate);
    this.#faults();
    if (!keepsData && random.chance(0.2)) this.#lateCopy();
    if (fate === 'blind' && random.chance(0.7)) this.#busyRecovery();
    if (!keepsData && random.chance(0.05)) this.#lateLabel();
  }

  #at(since: PlanEvent['since'], atMs: number, event: Action | Fault<Action>): void {
    this.events.push({ round: this.#number, since, atMs: Math.max(0, Math.floor(atMs)), ...event });
  }

  /** At any time of the round. A takeover takes 10 to 25 s. */
  #sometime(): [since: PlanEvent['since'], atMs: number] {
    const { beforeMs, afterMs } = this.round;
    const share = this.#random.next();
    return this.#random.chance(0.6) ? ['start', share * (beforeMs + 12_000)] : ['takeover', share * afterMs];
  }

  #times(counts: readonly number[], work: () => void): void {
    for (let left = this.#random.one(counts); left > 0; left--) work();
  }

  /** The first round has `a` as its old site. */
  #nameOf(side: Side): string {
    return (side === 'old') === (this.#number % 2 === 0) ? 'a' : 'b';
  }

  readonly #side = (): Side => this.#random.one(['old', 'new']);
  readonly #anyItem = (): number =>
    this.#random.one([0, this.#number]) * 100 + Math.floor(this.#random.next() * this.#items);
  readonly #newItem = (): number => this.#number * 100 + this.#items++;

  #traffic(): void {
    const random = this.#random;
    this.#times([2, 3], () => this.#at('start', 100, { do: 'send', at: 'old', item: this.#newItem() }));
    this.#times([4, 8, 12], () => {
      const [[since, atMs], item, at] = [this.#sometime(), this.#newItem(), this.#side()];
      this.#at(since, atMs, { do: 'send', at, item });
      // Both sites then give the same id to different items.
      if (random.chance(0.2))
        this.#at(since, atMs, { do: 'send', at: at === 'old' ? 'new' : 'old', item: this.#newItem() });
    });
    this.#times([0, 2, 5], () => {
      let [since, atMs] = this.#sometime();
      const [item, at] = [this.#anyItem(), this.#side()];
      this.#at(since, atMs, { do: 'erase', at, item });
      if (random.chance(0.5)) this.#at(since, (atMs += random.between(10, 5_000)), { do: 'send', at, item });
    });
    this.#times([0, 3], () => this.#at(...this.#sometime(), { do: 'send', at: this.#side(), item: this.#anyItem() }));
    this.#times([0, 4], () =>
      this.#at(...this.#sometime(), { do: 'consume', at: this.#side(), count: random.one([1, 3, 20]) }),
    );
  }

  #meetFate(fate: (typeof FATES)[number]): void {
    const random = this.#random;
    const [old, next] = [this.#nameOf('old'), this.#nameOf('new')];
    const atMs = this.round.beforeMs + random.one([-1, -1, 1]) * random.between(50, 6_000);
    const ms = random.between(5_000, 60_000);
    if (fate === 'runs' && random.chance(0.3))
      this.#at('start', 0, { on: 'write:', of: `${next}-take-over`, do: random.one(['error', 'late']), ms });
    if (fate === 'off') this.#at('start', atMs, { do: 'turn off', at: 'old', ms });
    if (fate === 'destroyed') this.#at('start', atMs, { do: 'destroy the old site', keepsArchive: random.chance(0.5) });
    if (fate === 'blind') this.#at('start', atMs - 3_000, { do: 'cut off', who: `${old}-`, from: 'hold', ms: 2 * ms });
    if ((fate === 'off' || fate === 'blind') && random.chance(0.6))
      this.#at('start', atMs, { do: 'cut off', who: `${next}-`, from: 'other', ms: random.between(3_000, 20_000) });
    if (fate === 'frozen') {
      const [who, forMs] = [`${old}-instance`, random.between(3_000, 25_000)];
      if (random.chance(0.5)) this.#at('start', atMs, { on: '', of: who, do: 'pause', ms: forMs });
      else
        for (const from of ['hold', 'redis'] as const) this.#at('start', atMs, { do: 'cut off', who, from, ms: forMs });
      this.#at('start', atMs + forMs + random.one([-500, 1]), { do: 'send', at: 'old', item: this.#newItem() });
    }
    if (random.chance(0.2))
      this.#at('start', this.round.beforeMs + random.between(1, 12_000), { do: 'take over, too' });
    this.#times(fate === 'blind' ? [1, 2, 3] : [0, 0, 1], () =>
      this.#at('takeover', random.next() * this.round.afterMs, { do: 'recover' }),
    );
  }

  /** The other archive goes away during a copy, whose last change arrives during the takeover or after it. */
  #lateCopy(): void {
    const random = this.#random;
    const who = `${this.#nameOf('new')}-`;
    const [item, atMs] = [this.#newItem(), this.round.beforeMs - random.between(1_000, 9_000)];
    this.#at('start', atMs - random.between(1, 6_000), { do: 'send', at: 'old', item });
    this.#at('start', atMs + random.one([0, random.between(1, 8_000)]), { do: 'erase', at: 'old', item });
    this.#at('start', this.round.beforeMs - random.between(1, 3_000), {
      on: random.one(['write:journal', 'write:items', 'write:erased', 'write:', 'remove:']),
      of: who,
      do: random.one(['slow', 'late']),
      ms: random.between(2_500, 12_000),
      meanwhile: [{ afterMs: 1, do: 'cut off', who, from: 'other', ms: random.between(3_000, 10_000) }],
    });
  }

  /** The label of the first copy arrives around the time at which the takeover writes the new one. */
  #lateLabel(): void {
    const ms = this.round.beforeMs + this.#random.between(1_000, 14_000);
    this.#at('start', 0, { on: 'write:label', of: `${this.#nameOf('new')}-archiver`, do: 'late', ms });
  }

  /** The old site still erases an item, and maybe saves it again, while the recovery reads its archive. */
  #busyRecovery(): void {
    const random = this.#random;
    const [item, ms] = [this.#newItem(), random.between(3_000, 8_000)];
    const verbs = random.one([['erase'], ['erase', 'send'], ['erase', 'send']] as const);
    this.#at('start', this.round.beforeMs + random.one([-5_000, 0]), { do: 'send', at: 'old', item });
    this.#at('takeover', random.between(1, 1_000), { do: 'recover' });
    this.#at('takeover', 0, {
      on: random.one(['other-list:items', 'other-list:erased', 'list:erased', 'hold-write', 'redis:']),
      of: `${this.#nameOf('new')}-recover`,
      do: random.one(['pause', 'pause', ...this.#kinds]),
      ms,
      meanwhile: verbs.map((verb) => ({ afterMs: 1, do: verb, at: 'old', item })),
    });
  }

  #faults(): void {
    const random = this.#random;
    const roles = random.some(Object.keys(CALLS) as Role[]);
    this.#times([0, 2, 3, 6], () => {
      const role = random.one(roles);
      const [side, process] = role.split(' ') as [Side, string];
      const [on, ms] = [random.one(CALLS[role]), random.between(300, 15_000)];
      const item = this.#anyItem();
      const others: Action[][] = [
        [],
        [{ do: 'send', at: this.#side(), item: this.#newItem() }],
        [{ do: 'erase', at: this.#side(), item }],
        (['erase', 'send'] as const).map((verb) => ({ do: verb, at: 'old', item })),
        [{ do: 'take over, too' }],
      ];
      const afterMs = random.between(1, ms);
      const fault: Fault<Action> = {
        on,
        of: `${this.#nameOf(side)}-${process}`,
        skip: on === '' ? random.between(1, 150) : random.one([0, 0, 1, 2]),
        do: random.one(this.#kinds),
        ms,
        meanwhile: random.one(others).map((action) => ({ afterMs, ...action })),
      };
      const isCommand = process === 'take-over' || process === 'recover';
      this.#at('start', isCommand ? 0 : this.round.beforeMs + 8_000 - random.between(1_000, 25_000), fault);
    });
    this.#times([0, 0, 1], () => {
      const [who, from] = [`${this.#nameOf(this.#side())}-`, random.one(['hold', 'other', 'own'])];
      this.#at(...this.#sometime(), { do: 'cut off', who, from, ms: random.between(500, 10_000) });
    });
    if (random.chance(0.15))
      this.#at(...this.#sometime(), { do: 'turn off', at: this.#side(), ms: random.between(500, 5_000) });
  }
}

export function planOf(seed: number): Plan {
  const random = new Random(seed, 'plan');
  const keepsData = random.one([[false], [false], [false], [false], [false], [false, false], [false, true]]);
  const planners = keepsData.map((keeps, number) => new RoundPlanner(seed, number, keeps));
  return {
    seed,
    partitions: random.one([1, 1, 2]),
    hasBuckets: random.chance(0.5),
    redisMs: random.one([0.3, 2, 8]),
    filesMs: random.one([3, 15, 40]),
    limits: {
      journalMs: random.one([3_000, 5_000]),
      sweepMs: random.one([20_000, 60_000]),
      erasureDelayMs: random.one([2_000, 6_000]),
      partitionLeaseMs: 2_000,
      ...random.one(SEGMENT_LIMITS),
    },
    rounds: planners.map(({ round }) => round),
    events: planners.flatMap(({ events }) => events.toSorted((a, b) => a.atMs - b.atMs)),
  };
}
