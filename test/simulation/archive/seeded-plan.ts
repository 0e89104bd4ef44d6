// Makes the plan of a seed. Each seed uses only some kinds of events, so that these meet often.
import { Random } from '../random.ts';
import { withAmbushes } from './ambushes.ts';
import { tornWritesOf, unmountsOf } from './bad-files.ts';
import {
  type Action,
  COMMANDS,
  type Fault,
  FAULTS,
  type Loss,
  MAX_BUCKETS,
  type Plan,
  type PlanEvent,
} from './plan.ts';

/**
 * - `faults`: crashes, pauses, slow, failed and late calls, lost replies and failovers. The next three have them, too
 * - `damage`: segments vanish or get a wrong byte, until an operator copies them back
 * - `cold`: everything stops, and starts with an empty or older Redis
 * - `live`: Redis comes back empty or older while the archivers run
 * - `rivals`: uploads and deletions are slow or unconfirmed, so that there are several files for one range
 * - `copies`: most contents have left Redis, and files are written again, before the archive is restored from a copy
 * - `manual`: several recoveries of the manual in a row. In `quiet`, hardly an item arrives between them
 */
const THEMES = [
  'faults',
  'damage',
  'cold',
  'cold',
  'live',
  'live',
  'rivals',
  'rivals',
  'manual',
  'quiet',
  'copies',
] as const;
const DURATION_MS = 18_000;

/** Calls that change something come more often. */
const CALLS = [
  ...['items', 'items', 'items', 'journal', 'journal', 'erased'].map((folder) => `write:${folder}`),
  ...['seal', 'replace', 'trim', 'journaled', 'listed', 'swept', 'state'].map((step) => `step:${step}`),
  ...'remove:items remove:items remove:journal read:items read:journal list:items list:journal'.split(' '),
  'redis:zrangebylex',
  'redis:xrange',
  '',
];
const CALLS_OF_CATCH_UP = 'list:erased list:items write:items step:catalog step:index step:erase step:finish'.split(
  ' ',
);
const CALLS_OF_FORGETTING = ['step:forget', 'step:stub', 'step:unfiled'];
const CALLS_OF_RESIZE = ['step:beginResize', 'step:moveEntries', 'step:finishResize', 'write:journal', 'redis:hget'];
/** At once, soon, or only for a sweep. */
const SEGMENT_LIMITS = [{ segmentBytes: 1_000 }, { segmentBytes: 1_000_000, segmentAfterMs: 3_000 }, {}, {}];
const COLD_LOSSES = ['rebuild', 'restore Redis', 'restore Redis', 'power cut', 'restore both'] as const;
const LIVE_LOSSES = ['empty Redis', 'older Redis', 'power cut of Redis'] as const;
const RECOVERIES = [
  'rebuild',
  'empty Redis',
  'restore Redis',
  'restore Redis',
  'restore both',
  'restore archive',
] as const;

class Planner {
  readonly events: PlanEvent[] = [];
  readonly random: Random;
  #names = 0;

  constructor(seed: number, part = 'plan') {
    this.random = new Random(seed, part);
  }

  at(atMs: number, event: Action | Fault): void {
    this.events.push({ atMs, ...event });
  }

  /** At random times. */
  add(counts: readonly number[], make: () => Action | Fault, fromMs = 0): void {
    for (let left = this.random.one(counts); left > 0; left--)
      this.at(fromMs + Math.floor(this.random.next() * (DURATION_MS - fromMs)), make());
  }

  readonly pick = (): number => Math.floor(1_000 * this.random.next()) / 1_000;
  readonly save = (): Action => ({ do: 'save', name: this.#names++, count: this.random.one([1, 1, 2, 4]) });
  readonly erase = (): Action =>
    this.random.chance(0.3) ? { do: 'erase newest' } : { do: 'erase', pick: this.pick() };
  readonly command = (): Action => ({ do: 'command', command: this.random.one(['sweep', ...COMMANDS]) });
  readonly loss = (kinds: readonly Loss[]): Action => ({
    do: this.random.one(kinds),
    pick: this.pick(),
    ms: this.random.between(50, 1_000),
  });

  traffic(hasSubscription: boolean, isQuiet: boolean): void {
    const { random } = this;
    this.at(0, { do: 'save', name: this.#names++, count: 3, isLarge: random.chance(0.05) });
    if (random.chance(isQuiet ? 0.3 : 0.9)) this.at(600, { do: 'short of memory', ms: 1_200 });
    if (hasSubscription) {
      const dispositions = ['done', 'done', 'done', 'park', 'retry', 'none'] as const;
      const consume = (): Action => ({
        do: 'consume',
        count: random.one([1, 3, 10]),
        disposition: random.one(dispositions),
      });
      this.add(isQuiet ? [0, 1] : [3, 8], consume);
    }
    if (isQuiet) return;
    this.add([4, 6, 10, 16], this.save);
    this.add([0, 0, 3, 6], this.erase);
    // The events of one person are erased one after the other.
    for (let left = random.one([0, 4]), atMs = random.between(3_000, 14_000); left > 0; left--)
      this.at((atMs += random.between(20, 2_000)), this.erase());
    this.add([0, 3], () => ({ do: 'send again', pick: this.pick() }));
    this.add([0, 2], () => ({ do: 'read' }));
    this.add([1, 2, 3], () => ({ do: 'short of memory', ms: random.between(1_000, 2_000) }), 4_000);
    this.add([0, 0, 1, 3], this.command, 3_000);
    this.add([1], () => ({ do: 'try a rebuild' }));
  }

  /** Often, something else happens while a fault lasts. */
  fault(calls: readonly string[], kinds: readonly Fault['do'][], others: readonly (() => Action)[]): Fault {
    const { random } = this;
    const kind = random.one(kinds);
    const ms = kind === 'failover' ? random.between(20, 2_000) : random.between(300, 9_000);
    const meanwhile = Array.from({ length: random.one([0, 0, 1, 2]) }, () => ({
      afterMs: random.between(1, ms),
      ...random.one(others)(),
    }));
    return { on: random.one(calls), do: kind, ms, meanwhile };
  }

  faultsAndLosses(losses: readonly Loss[], allCalls: readonly string[]): void {
    const { random } = this;
    const [kinds, calls] = [random.some([...FAULTS, 'slow']), random.some(allCalls)];
    const others = [this.erase, this.save, this.command, (): Action => ({ do: 'try a rebuild' })];
    if (losses.length > 0) {
      others.push(
        () => this.loss(losses),
        () => ({ do: 'back up' }),
      );
      this.add([1, 2, 4], () => ({ do: 'back up' }));
      for (let left = random.one([1, 1, 2]); left > 0; left--) {
        const atMs = random.between(5_000, DURATION_MS);
        this.at(atMs, this.loss(losses));
        for (let n = random.one([0, 1, 2]); n > 0; n--) this.at(atMs + 1, this.fault(CALLS_OF_CATCH_UP, kinds, others));
      }
    }
    this.add([2, 4, 8], () => this.fault(calls, kinds, others));
  }

  /** Often, memory gets short while a segment is lost. */
  damage(): void {
    const { random } = this;
    for (let left = random.one([2, 4]); left > 0; left--) {
      const [atMs, ms] = [random.between(3_000, DURATION_MS), random.between(1_000, 10_000)];
      this.at(atMs, { do: random.one(['lose a segment', 'lose a segment', 'spoil a segment']), pick: this.pick(), ms });
      if (random.chance(0.5)) this.at(atMs + 600, { do: 'short of memory', ms });
    }
  }

  /** An archiver reads a segment from a master that is then replaced, and asks the new one to commit its file. */
  failoverInSegmentWrite(): void {
    const atMs = this.random.between(500, DURATION_MS);
    const meanwhile = [{ afterMs: 0, do: 'failover of an erasure', ms: 100 }] as const;
    this.at(atMs, { on: 'step:claim', do: 'nothing', ms: 100, meanwhile });
    this.at(atMs, { on: 'write:items', do: 'slow', ms: 1_000 });
  }

  /** The journal has only the older items of a segment, which is lost right after its trim. */
  lossAfterTrim(): void {
    const { random } = this;
    const atMs = random.between(2_000, 10_000);
    for (let i = 0; i < 4; i++) this.at(atMs + 1_000 * i, this.save());
    for (const afterMs of [0, 2_500, 5_000]) this.at(atMs + afterMs, { do: 'short of memory', ms: 2_400 });
    const meanwhile = [{ afterMs: 1, do: 'lose a segment', pick: 0, ms: random.between(5_000, 10_000) }] as const;
    this.at(atMs + 2_500, { on: 'step:trim', do: 'nothing', ms: 1, meanwhile });
  }

  /** The first archiver stands still at this call, and others work on. */
  standStill(on: string, ms: number, actions: readonly Action[]): number {
    const atMs = this.random.between(2_500, 12_000);
    const meanwhile = actions.map((action, i) => ({ afterMs: 1 + Math.floor((i * ms) / actions.length), ...action }));
    this.at(atMs, { on, of: 'A', do: 'pause', ms, meanwhile });
    return atMs;
  }

  /** The entries that it is about to read are sealed and trimmed. */
  overtakenRead(): void {
    const repair = { do: 'command', command: 'repair' } as const;
    const shortage = { do: 'short of memory', ms: 1_900 } as const;
    const atMs = this.standStill('redis:xrange', 8_000, [repair, shortage, shortage, shortage]);
    this.at(atMs, { do: 'save', name: this.#names++, count: 4 });
  }

  /** Redis goes back to a time that is later than all that it knows, and earlier than the archive. */
  unseenHistory(): void {
    const [sweep, loss] = [
      { do: 'command', command: 'sweep' },
      { do: 'older Redis', pick: 0.999, ms: 0 },
    ] as const;
    this.standStill('step:state', 4_000, [{ do: 'back up' }, this.save(), sweep, loss]);
  }

  rivals(): void {
    const { random } = this;
    const upload = (): Fault =>
      this.fault(
        ['write:items'],
        ['lost reply', 'lost reply', 'late', 'slow', 'crash after'],
        [this.erase, this.command],
      );
    const deletion = (): Fault => {
      const loss = {
        afterMs: random.between(1, 1_000),
        ...this.loss([...LIVE_LOSSES, 'empty Redis', 'empty Redis', 'rebuild']),
      };
      const on = random.one(['remove:items', 'remove:items', 'remove:items', 'write:journal']);
      return { on, do: random.one(['slow', 'late']), ms: random.between(2_000, 9_000), meanwhile: [loss] };
    };
    this.add([2, 3], this.erase, 2_000);
    this.add([1], () => ({ do: 'back up' }));
    for (let left = random.one([1, 2, 4]); left > 0; left--) this.at(random.between(300, 12_000), upload());
    for (let left = random.one([0, 1, 2]); left > 0; left--) this.at(random.between(2_000, 12_000), deletion());
  }

  copies(): void {
    const { random } = this;
    this.at(700, { do: 'short of memory', ms: random.between(5_000, 15_000) });
    this.at(1_000, { do: 'command', command: 'repair' });
    this.at(random.between(2_000, 7_000), { do: 'back up' });
    for (let left = random.one([1, 2]); left > 0; left--) this.at(random.between(6_000, 9_000), this.erase());
    this.at(random.between(10_000, 14_000), this.loss(['restore archive']));
    this.add([0, 1], () => this.loss(RECOVERIES), 15_000);
  }

  recoveries(): void {
    const { random } = this;
    for (const atMs of [5_000, 10_000, 15_000]) {
      this.at(atMs - random.between(1, 2_500), { do: 'back up' });
      this.at(atMs + random.between(10, 2_500), this.loss(RECOVERIES));
    }
  }

  /** Long silences, in which no journal file is written. */
  quietRecoveries(): void {
    const { random } = this;
    this.add([0, 1], () => ({ do: 'back up' }));
    let atMs = 11_000 - random.between(500, 4_000);
    this.at(atMs, { do: 'back up' });
    // An operator usually turns to a snapshot after something else has happened to Redis.
    const restores = ['restore Redis', 'older Redis'] as const;
    for (const kinds of [
      [...RECOVERIES, 'empty Redis', 'rebuild'],
      random.one([restores, restores, RECOVERIES]),
    ] as const) {
      this.at((atMs += random.between(100, 1_000)), this.loss(kinds));
      if (random.chance(0.9))
        this.at((atMs += random.between(1_700, 2_500)), random.one([this.save, this.save, this.erase])());
      atMs += 700;
    }
  }
}

function configurationOf(seed: number): PlanEvent[] {
  const random = new Random(seed, 'configuration');
  return Array.from({ length: random.one([0, 0, 3, 8]) }, () => ({
    atMs: Math.floor(random.next() * DURATION_MS),
    do: 'configure',
    source: random.one(['shop', 'bank']),
  }));
}

/** Some meet a fault, during which clients go on, or Redis is lost. */
function resizesOf(seed: number, losses: readonly Loss[], hasFaults: boolean): PlanEvent[] {
  const planner = new Planner(seed, 'resizes');
  const { random } = planner;
  const resize = (): Action => ({ do: 'resize', buckets: random.one([1, 2, 3, MAX_BUCKETS]) });
  const sendAgain = (): Action => ({ do: 'send again', pick: planner.pick() });
  const others = [
    sendAgain,
    planner.erase,
    planner.command,
    resize,
    ...losses.map((kind) => () => planner.loss([kind])),
  ];
  for (let left = random.one([0, 0, 0, 0, 0, 0, 1, 2]); left > 0; left--) {
    const atMs = random.between(1_000, DURATION_MS);
    planner.at(atMs, resize());
    planner.at(atMs + random.between(1, 6_000), sendAgain());
    for (let n = hasFaults ? random.one([0, 1, 2]) : 0; n > 0; n--)
      planner.at(atMs, planner.fault(CALLS_OF_RESIZE, FAULTS, others));
  }
  return planner.events;
}

/** Faults that meet a thread while it reads. */
function faultsOfThreads(planner: Planner, losses: readonly Loss[]): void {
  const others = [planner.erase, planner.erase, planner.save, ...losses.map((kind) => () => planner.loss([kind]))];
  const calls = ['redis:xrange', 'step:', ''];
  planner.add([0, 1, 3], () => ({
    ...planner.fault(calls, ['pause', 'pause', 'crash', 'error', 'failover'], others),
    of: 'T',
  }));
}

export function planOf(seed: number): Plan {
  const planner = new Planner(seed);
  const { random } = planner;
  const theme = random.one(THEMES);
  const isManual = theme === 'manual' || theme === 'quiet' || theme === 'copies';
  const retentionMs = theme !== 'quiet' && random.chance(0.3) ? random.between(6_000, 12_000) : 0;
  const forgetMs = random.chance(0.6) ? Math.round(retentionMs * random.one([1, 1.3])) : 0;
  const hasSubscription = random.chance(0.5);
  planner.traffic(hasSubscription, theme === 'quiet');
  if (theme === 'copies') planner.copies();
  else if (theme === 'quiet') planner.quietRecoveries();
  else if (theme === 'manual') planner.recoveries();
  else if (theme === 'rivals') planner.rivals();
  else {
    const losses = theme === 'cold' ? random.some(COLD_LOSSES) : theme === 'live' ? random.some(LIVE_LOSSES) : [];
    planner.faultsAndLosses(losses, forgetMs > 0 ? [...CALLS, ...CALLS_OF_FORGETTING] : CALLS);
  }
  if (theme === 'damage') planner.damage();
  if (theme === 'damage' && random.chance(0.5)) planner.lossAfterTrim();
  if (theme === 'faults') planner.failoverInSegmentWrite();
  const isReadOvertaken = theme === 'faults' && random.chance(0.5);
  if (isReadOvertaken) planner.overtakenRead();
  if (theme === 'live' && random.chance(0.3)) planner.unseenHistory();
  const extras = new Random(seed, 'extras');
  const threads = isManual ? 0 : extras.one([0, 0, 0, 1, 2]);
  if (threads > 0) faultsOfThreads(planner, theme === 'live' ? LIVE_LOSSES : []);
  const resizes = resizesOf(seed, theme === 'live' ? LIVE_LOSSES : theme === 'cold' ? COLD_LOSSES : [], !isManual);
  const badFiles = [
    ...(isManual ? [] : tornWritesOf(seed, DURATION_MS)),
    ...(theme === 'faults' ? unmountsOf(seed, DURATION_MS) : []),
  ];
  const plan: Plan = {
    seed,
    durationMs: DURATION_MS,
    partitions: random.one([1, 1, 2]),
    archivers: isManual ? 1 : Math.max(isReadOvertaken ? 2 : 1, random.one([1, 1, 2, 2, 3])),
    isFolder: random.chance(0.3),
    hasSubscription,
    hasVersions: extras.chance(0.5),
    threads,
    redisMs: random.one([0.3, 2, 8]),
    filesMs: isManual ? 3 : random.one([3, 15, 40]),
    startMs: random.one([5, 50, 500]),
    retentionMs,
    forgetMs,
    // Hours become seconds, so that the jobs meet often.
    limits: {
      journalMs: theme === 'quiet' ? 500 : 2_000,
      sweepMs: random.one([4_000, 7_000]) * (theme === 'quiet' ? 3 : 1),
      erasureDelayMs: random.one([500, 2_000]),
      partitionLeaseMs: 2_000,
      ...random.one(SEGMENT_LIMITS),
    },
    events: [...planner.events, ...resizes, ...badFiles, ...(theme === 'quiet' ? [] : configurationOf(seed))].toSorted(
      (a, b) => a.atMs - b.atMs,
    ),
  };
  // The recoveries of the manual have one archiver, and need their silences.
  return isManual ? plan : withAmbushes(plan, theme !== 'faults' && theme !== 'damage');
}
