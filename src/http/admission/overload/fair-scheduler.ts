// Requests that save wait here until the instance has time for them. Senders take turns, and one that has too much waiting is refused.
//
// Each iteration of the event loop begins only a little work. So all requests are read as they come, and none waits unseen in the
// kernel, where nobody could refuse it or let another sender pass.
import { FairQueue, type Lane } from '../../../features/items/fair-queue.ts';
import { Overloads } from './overloads.ts';
import { OVERLOAD_AFTER_MS, Pace } from './pace.ts';

/** A source or an API client. */
export type Sender = {
  readonly key: string;
  /** Its share while others wait, too. */
  readonly weight: number;
  /** So much can always wait, in ordinary events; `MIN_BACKLOG` by default. */
  readonly minBacklog?: number;
  /** A new request is refused if the waiting ones will take longer than this. */
  readonly maxBacklogMs: number;
  /** A request is refused if it has waited this long after all. */
  readonly maxWaitMs: number;
  /** With this, the two limits above apply only in a lasting overload, see overloads.ts. */
  readonly burst?: Burst;
  /** Whether background work gives way to it. */
  readonly isUrgent: boolean;
};

type Burst = {
  /** The sender is behind if its oldest request has waited this long. */
  readonly behindAfterMs: number;
  readonly maxWaitMs: number;
  /** After this time, a request no longer waits for a slow Redis, but goes on to be held. Null if it cannot be held. */
  readonly maxStoreWaitMs: number | null;
};

export type Turn = 'granted' | 'refused';

type Waiting = {
  readonly sender: Sender;
  readonly sinceMs: number;
  /** Null for a further part of a request that has begun, which is never refused. */
  readonly hasLeft: (() => boolean) | null;
  readonly isFirst: boolean;
  readonly resolve: (turn: Turn) => void;
};

type SchedulerDeps = {
  /** Monotonic. */
  readonly nowMs: () => number;
  /** Whether Redis works, and has enough of this sender to do. */
  readonly isStoreBehind: (key: string) => boolean;
  /** Called again and again while urgent senders have to wait. */
  readonly onBusy?: () => void;
};

/** What one iteration begins, in ordinary events like all costs here. It is less where that would take longer than `SLICE_MS`. */
const SLICE = { min: 8, max: 32 };
const SLICE_MS = 20;
/** If other work makes iterations long, each begins up to so many slices, or that work would starve the saves. */
const MAX_SLICES = 3;
/** They take about as long as two slices. With fewer, refusals wait, and then cost the garbage collector more than is gained. */
const REFUSALS_PER_ITERATION = 256;
/** More than nginx has open for one sender. */
const MAX_WAITING_REFUSALS = 2_000;
/** So little can always wait. Then a pause of the process refuses nothing of a quiet sender. */
export const MIN_BACKLOG = 64;
/** Bounds the memory of a sender's waiting bodies to 64 MiB. */
const MAX_BACKLOG = 4_096;
/** For the bursts of several sources. It leaves quiet ones a quarter of nginx's limit for an IP address, and of the memory for bodies. */
const ALL_BURSTS = { requests: 3_000, cost: 6_144 };
/** Some devices hang up as soon as they have sent their event. */
const LEFT_AFTER_MS = 250;
/** After so many iterations in a row with new connections, more of them probably wait; see listeners.ts. */
const ACCEPTS_IN_A_ROW = 4;
/** All work rests until they are accepted. It goes on earlier, but only after progress that a starved process needs longer for. */
const ACCEPTING = { usualMs: 200, minConnections: 256, maxMs: 1_000 };
const STORE_POLL_MS = 2;
/** Bridges the gaps in a burst. */
const BUSY_FOR_MS = 2_000;

export class FairScheduler {
  readonly #deps: SchedulerDeps;
  readonly #queue = new FairQueue<Waiting>();
  readonly #paces = new WeakMap<object, Pace>();
  readonly #overloads = new Overloads();
  /** How many waiting requests have begun since the queue was last empty. */
  #begun = 0;
  /** What this iteration can still begin. */
  #budget = SLICE.max;
  #slice = SLICE.max;
  readonly #refusals: (() => void)[] = [];
  /** How many more this iteration can send. */
  #refusalsLeft = REFUSALS_PER_ITERATION;
  /** Since when waiting requests have had no slice. */
  #restingSinceMs = 0;
  #isDue = false;
  #hasAccepted = false;
  #acceptsInARow = 0;
  /** Null unless work rests for new connections. */
  #accepting: { readonly sinceMs: number; connections: number; readonly deferred: (() => void)[] } | null = null;
  /** Whether this iteration works although connections still wait. */
  #isSwamped = false;
  #storePoll: NodeJS.Timeout | undefined;
  #busy = { sinceMs: 0, untilMs: -Infinity };

  constructor(deps: SchedulerDeps) {
    this.#deps = deps;
  }

  get waiting(): number {
    return this.#queue.size;
  }

  /** For how long urgent senders have had to wait; null if they do not. */
  get busyMs(): number | null {
    const nowMs = this.#deps.nowMs();
    return nowMs < this.#busy.untilMs ? nowMs - this.#busy.sinceMs : null;
  }

  /** Call it for each new connection. */
  accepted(): void {
    this.#hasAccepted = true;
    if (this.#accepting !== null) this.#accepting.connections++;
    this.#workSoon();
  }

  /** Runs at once, unless connections wait. Otherwise requests on open connections would overtake them without end. */
  afterAccepting(work: () => void): void {
    if (this.#accepting === null) work();
    else this.#accepting.deferred.push(work);
  }

  /**
   * Sends a refusal at once, or in a later iteration if this one has sent enough. If they keep coming that fast, the sender
   * reaches its limit in nginx, which refuses the rest. Otherwise refusals would leave no time for saves.
   */
  refuseSoon(refuse: () => void): void {
    if (this.#refusalsLeft-- > 0) refuse();
    else if (this.#refusals.push(refuse) > MAX_WAITING_REFUSALS) this.#refusals.shift()?.();
    this.#workSoon();
  }

  /** Whether a new request of this sender is refused. It needs no body, so that a refusal costs little. */
  isFull(sender: Sender): boolean {
    const { key, minBacklog = MIN_BACKLOG, burst } = sender;
    // Its backlog is then in the kernel, ahead of the quiet senders, and only refusals clear that fast enough.
    if (this.#isSwamped && this.#overloads.isLasting(key, this.#deps.nowMs())) return true;
    const lane = this.#queue.laneOf(key);
    // Without the first request, because one large event is no backlog.
    if (lane === undefined || lane.cost - (lane.entries[0]?.cost ?? 0) < minBacklog) return false;
    const nowMs = this.#deps.nowMs();
    if (burst === undefined) return this.#takesTooLong(lane, sender, nowMs);
    const isLasting = this.#overloads.isLasting(key, nowMs);
    const isFull = isLasting ? this.#takesTooLong(lane, sender, nowMs) : this.#isBacklogFull(lane);
    const oldestMs = lane.entries.find(({ value }) => !value.isFirst)?.value.sinceMs ?? nowMs;
    const behindMs = Math.max(0, nowMs - oldestMs - burst.behindAfterMs);
    if (isFull || behindMs > 0)
      this.#overloads.note(key, { behindMs, cost: lane.cost, requests: this.#begun + this.#queue.size }, nowMs);
    // With the short queue, no request may wait long enough to show the overload.
    if (isFull && isLasting) this.#noteBusy(sender, nowMs);
    return isFull;
  }

  #takesTooLong(lane: Readonly<Lane<Waiting>>, { maxBacklogMs }: Sender, nowMs: number): boolean {
    if (lane.cost >= MAX_BACKLOG || maxBacklogMs === 0) return true;
    return lane.cost > (this.#paces.get(lane)?.perMs(nowMs) ?? Infinity) * maxBacklogMs;
  }

  /** If several bursts together are too large, only those with at least an equal share are refused. */
  #isBacklogFull(lane: Readonly<Lane<Waiting>>): boolean {
    if (lane.cost >= MAX_BACKLOG) return true;
    const bursts = this.#queue.lanes.filter(
      ({ cost, entries }) => cost > MIN_BACKLOG && entries[0]?.value.sender.burst,
    );
    const isOver = (limit: number, sizeOf: (one: typeof lane) => number): boolean =>
      sizeOf(lane) >= limit / bursts.length && bursts.reduce((sum, one) => sum + sizeOf(one), 0) >= limit;
    if (bursts.length < 2) return false;
    return isOver(ALL_BURSTS.requests, ({ entries }) => entries.length) || isOver(ALL_BURSTS.cost, ({ cost }) => cost);
  }

  /** Waits until a request may begin. */
  take(sender: Sender, cost: number, hasLeft: () => boolean): Turn | Promise<Turn> {
    if (sender.burst !== undefined) this.#overloads.arrived(sender.key, this.#deps.nowMs());
    return this.isFull(sender) ? 'refused' : this.#wait(sender, cost, hasLeft, false);
  }

  /** Waits until a request may do its next part. `isFirst` puts that before the other requests of its sender. */
  async goOn(sender: Sender, cost: number, { isFirst = false } = {}): Promise<void> {
    await this.#wait(sender, cost, null, isFirst);
  }

  #wait(sender: Sender, cost: number, hasLeft: Waiting['hasLeft'], isFirst: boolean): Turn | Promise<Turn> {
    const { key, weight } = sender;
    this.#workSoon();
    if (this.#queue.size === 0 && this.#budget > 0 && !this.#deps.isStoreBehind(key)) {
      this.#budget -= cost;
      return 'granted';
    }
    const sinceMs = this.#deps.nowMs();
    return new Promise((resolve) => {
      if (this.#queue.size === 0) [this.#restingSinceMs, this.#begun] = [sinceMs, 0];
      this.#queue.add(key, { sender, sinceMs, hasLeft, isFirst, resolve }, { cost, weight, isFirst });
    });
  }

  readonly #workSoon = (): void => {
    if (!this.#isDue) setImmediate(this.#work);
    this.#isDue = true;
  };

  readonly #work = (): void => {
    const nowMs = this.#deps.nowMs();
    this.#acceptsInARow = this.#hasAccepted ? this.#acceptsInARow + 1 : 0;
    this.#isDue = this.#hasAccepted = false;
    this.#budget = this.#slice;
    this.#isSwamped = false;
    if (this.#acceptsInARow > 0) this.#workSoon();
    if (this.#acceptsInARow >= ACCEPTS_IN_A_ROW) {
      this.#accepting ??= { sinceMs: nowMs, connections: 0, deferred: [] };
      const limitMs = this.#accepting.connections < ACCEPTING.minConnections ? ACCEPTING.maxMs : ACCEPTING.usualMs;
      if (nowMs - this.#accepting.sinceMs < limitMs) return;
      // Some iterations of work, because a save needs several.
      this.#acceptsInARow = 0;
      this.#isSwamped = true;
    }
    const deferred = this.#accepting?.deferred ?? [];
    this.#accepting = null;
    const refusals = this.#refusals.splice(0, REFUSALS_PER_ITERATION);
    this.#refusalsLeft = REFUSALS_PER_ITERATION - refusals.length;
    for (const work of [...refusals, ...deferred]) work();
    if (this.#refusals.length > 0) this.#workSoon();
    if (this.#queue.size > 0) this.#grant(this.#deps.nowMs());
  };

  #grant(nowMs: number): void {
    for (const lane of this.#queue.lanes) this.#dropLate(lane, nowMs);
    // In a burst, that other work is mostly our own responses, so more slices would only make iterations longer still.
    const maxSlices = nowMs < this.#busy.untilMs ? 1 : MAX_SLICES;
    const slices = Math.max(1, Math.min(maxSlices, (nowMs - this.#restingSinceMs) / (2 * SLICE_MS)));
    this.#budget *= slices;
    // A tick that a microtask asks for runs after all microtasks, and so after the work that begins here.
    queueMicrotask(() => process.nextTick(() => this.#resize(nowMs, slices)));
    while (this.#budget > 0 && this.#queue.size > 0) {
      const lane = this.#queue.next((key) => !this.#deps.isStoreBehind(key) || this.#goesOnToBeHeld(key, nowMs));
      if (lane === undefined) return this.#workLater();
      const cost = lane.entries[0]?.cost ?? 0;
      const { hasLeft, resolve } = this.#queue.shift(lane);
      this.#budget -= cost;
      if (hasLeft !== null) {
        this.#paceOf(lane, nowMs).add(cost, nowMs);
        this.#begun++;
      }
      resolve('granted');
      this.#dropLate(lane, nowMs);
    }
    if (nowMs < this.#busy.untilMs) this.#deps.onBusy?.();
    this.#workSoon();
  }

  /** A list that is being read does not wait for Redis at all, because only a whole list can be held. */
  #goesOnToBeHeld(key: string, nowMs: number): boolean {
    const first = this.#queue.laneOf(key)?.entries[0]?.value;
    if (first === undefined) return false;
    const maxStoreWaitMs = this.#burstOf(first.sender, nowMs)?.maxStoreWaitMs ?? null;
    return maxStoreWaitMs !== null && (first.isFirst || nowMs - first.sinceMs >= maxStoreWaitMs);
  }

  /** Undefined in a lasting overload. */
  #burstOf({ key, burst }: Sender, nowMs: number): Burst | undefined {
    return this.#overloads.isLasting(key, nowMs) ? undefined : burst;
  }

  /** It begins with the first turn, because a rest before that says nothing about the pace. */
  #paceOf(lane: object, nowMs: number): Pace {
    const pace = this.#paces.get(lane) ?? new Pace(nowMs);
    this.#paces.set(lane, pace);
    return pace;
  }

  #resize(startedMs: number, slices: number): void {
    this.#restingSinceMs = this.#deps.nowMs();
    const tookMs = (this.#restingSinceMs - startedMs) / slices;
    this.#slice = tookMs > SLICE_MS ? Math.max(SLICE.min, 0.75 * this.#slice) : Math.min(SLICE.max, this.#slice + 1);
  }

  #workLater(): void {
    clearTimeout(this.#storePoll);
    this.#storePoll = setTimeout(this.#workSoon, STORE_POLL_MS);
  }

  #dropLate(lane: Readonly<Lane<Waiting>>, nowMs: number): void {
    for (let first = lane.entries[0]; first !== undefined; first = lane.entries[0]) {
      const { sender, sinceMs, hasLeft } = first.value;
      const waitedMs = nowMs - sinceMs;
      const isLong = lane.cost - first.cost > MIN_BACKLOG;
      if (isLong && waitedMs >= OVERLOAD_AFTER_MS) this.#noteBusy(sender, nowMs);
      const { maxWaitMs } = this.#burstOf(sender, nowMs) ?? sender;
      if (hasLeft === null || !((isLong && waitedMs >= maxWaitMs) || (waitedMs >= LEFT_AFTER_MS && hasLeft()))) return;
      this.#queue.shift(lane, { isDropped: true }).resolve('refused');
    }
  }

  #noteBusy({ isUrgent }: Sender, nowMs: number): void {
    if (!isUrgent) return;
    this.#busy = { sinceMs: nowMs < this.#busy.untilMs ? this.#busy.sinceMs : nowMs, untilMs: nowMs + BUSY_FOR_MS };
  }
}
