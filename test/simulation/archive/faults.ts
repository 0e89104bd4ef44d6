// Performs the calls of the processes, and lets each fault of a plan meet the next call of its kind.
import { FileError } from '../../../src/lib/object-store/errors.ts';
import type { Actor, Call } from '../actor.ts';
import { Random } from '../random.ts';
import type { Scheduler } from '../scheduler.ts';
import type { Story } from '../story.ts';
import { ROUTINE } from '../task.ts';
import type { Action, Fault } from './plan.ts';

/** What the faults need of a deployment. */
type Target = {
  readonly scheduler: Scheduler;
  readonly story: Story;
  /** Only if the files can be replaced. */
  readonly disk?: unknown;
  crash(actor: Actor, downMs: number): void;
};

type FaultsDeps<A> = {
  readonly apply: (action: A | { readonly do: 'failover'; readonly ms: number }, call: Call) => Promise<void>;
  /** Whether the master has lost its replicas, so that a failover will take back what it does now. */
  readonly isUnconfirmed: () => boolean;
  /** Checks the invariants after a call. */
  readonly performed: (call: Call, outcome: PromiseSettledResult<unknown>) => Promise<void>;
};

/** The calls that a story shows unless it shows all. */
const CHANGES = /^(\w+-)?(write|remove):(?!filters)|^list:items|^step:(?!state|claim|release|journaled|report)/;

/** What happens during one has calls that can meet the next. */
const MAX_AMBUSHES = 30;
const AMBUSH_PERIOD_MS = 6_000;

export class Faults<A extends object = Action> {
  /** When the last fault that has begun will end. */
  endMs = 0;
  #waiting: Fault<A>[] = [];
  /** The faults with `ambush`, each with the kinds or sites that it has seen. */
  readonly #ambushes = new Map<Fault<A>, Set<string>>();
  #ambushesLeft = MAX_AMBUSHES;
  readonly #at: Target;
  readonly #deps: FaultsDeps<A>;

  constructor(deployment: Target, deps: FaultsDeps<A>) {
    this.#at = deployment;
    this.#deps = deps;
  }

  add(fault: Fault<A>): void {
    if (fault.ambush === undefined) this.#waiting.push(fault);
    else this.#ambushes.set(fault, new Set());
  }

  clear(): void {
    this.#waiting = [];
    this.#ambushes.clear();
  }

  lastFor(ms: number): void {
    this.endMs = Math.max(this.endMs, this.#at.scheduler.nowMs + ms);
  }

  async arrive(call: Call): Promise<void> {
    const { actor, kind } = call;
    const fits = ({ on, of = '' }: Fault<A>): boolean =>
      !call.hasMetFault && kind.startsWith(on) && actor.name.startsWith(of);
    const index = this.#waiting.findIndex((one) => fits(one) && !one.skip);
    this.#waiting = this.#waiting.map((one) => (one.skip && fits(one) ? { ...one, skip: one.skip - 1 } : one));
    const [fault] = index < 0 ? [this.#ambushAt(call, fits)] : this.#waiting.splice(index, 1);
    if (fault !== undefined && (await this.#meet(call, fault))) return;
    const outcome = await this.#perform(call);
    if (this.#deps.isUnconfirmed() && kind.startsWith('step:')) actor.isBlocked = true;
    else actor.answer(call, outcome);
  }

  #ambushAt(call: Call, fits: (fault: Fault<A>) => boolean): Fault<A> | undefined {
    const period = Math.floor(this.#at.scheduler.nowMs / AMBUSH_PERIOD_MS);
    for (const [fault, seen] of this.#ambushes) {
      if (fault.ambush === undefined || !fits(fault)) continue;
      const { by, share, salt } = fault.ambush;
      const place = `${period} ${call[by]}`;
      if (seen.has(place) || (by === 'kind' && ROUTINE.test(call.kind))) continue;
      seen.add(place);
      if (new Random(salt, place).chance(share) && this.#ambushesLeft-- > 0) return fault;
    }
    return undefined;
  }

  /** Returns whether the fault has taken the call. */
  async #meet(call: Call, { do: wanted, ms, ambush, meanwhile = [] }: Fault<A>): Promise<boolean> {
    const { scheduler, story } = this.#at;
    const { actor, isRedis } = call;
    // A single call can be slow or late only at the files. Redis closes a silent connection.
    const kind = isRedis && wanted === 'slow' ? 'pause' : isRedis && wanted === 'late' ? 'lost reply' : wanted;
    call.hasMetFault = true;
    this.lastFor(ms);
    story.count(`fault ${kind}`);
    if (ambush !== undefined) story.count('an ambush');
    story.note(`== ${kind} ${ms} ms: ${actor.name} at ${call.kind} ${isRedis ? '' : call.name}`);
    for (const action of meanwhile) scheduler.after(action.afterMs, () => this.#deps.apply(action, call));
    if (kind === 'failover') await this.#deps.apply({ do: 'failover', ms }, call);
    if (kind === 'nothing' || kind === 'failover') return false;

    if (kind === 'pause') actor.pausedUntilMs = scheduler.nowMs + ms;
    if (kind === 'lost reply' || kind === 'crash after') await this.#perform(call);
    if (kind === 'late') scheduler.after(ms, this.#lateAt(call));
    if (kind === 'pause' || kind === 'slow') actor.putOff(call, scheduler.nowMs + ms);
    else if (kind === 'crash' || kind === 'crash after') this.#at.crash(actor, ms);
    else if (isRedis) actor.dropConnection();
    else {
      actor.isDisturbed = true;
      call.result.reject(new FileError('unavailable', `the archive cannot ${call.kind}`));
    }
    return true;
  }

  /** A request that has timed out reaches the files later, unless they were replaced meanwhile. */
  #lateAt(call: Call): () => unknown {
    const { disk } = this.#at;
    return () => disk === this.#at.disk && this.#perform(call);
  }

  async #perform(call: Call): Promise<PromiseSettledResult<unknown>> {
    const { story } = this.#at;
    const { actor, kind, name } = call;
    const [outcome] = await Promise.allSettled([(async () => call.effect())()]);
    story.count(kind);
    story.mark(`${actor.name} ${kind} ${name}`);
    if (kind.startsWith('step:') && outcome.status === 'fulfilled' && String(outcome.value) === 'refused')
      story.count('Redis refuses a step');
    if (story.detail === 'all' || (story.detail === 'changes' && CHANGES.test(kind)))
      story.show(`${actor.name.padEnd(8)} ${kind} ${describe(call, outcome)}`);
    await this.#deps.performed(call, outcome);
    return outcome;
  }
}

const NOISE = new Set(['keys', 'meta', 'counts', 'archive', 'fields', 'saved']);

function describe({ kind, name }: Call, outcome: PromiseSettledResult<unknown>): string {
  if (outcome.status === 'rejected')
    return `${kind.startsWith('step:') ? '' : name} -> ${(outcome.reason as Error).message}`;
  if (kind.startsWith('list:')) return `-> ${(outcome.value as { name: string }[]).map((file) => file.name).join(' ')}`;
  if (!kind.startsWith('step:')) return name;
  const args = JSON.stringify(JSON.parse(name), (key, value: unknown) => (NOISE.has(key) ? undefined : value));
  return `${args.replaceAll('"', '').replaceAll(/\b[0-9a-f]{32,},/g, '')} -> ${String(outcome.value).slice(0, 24)}`;
}
