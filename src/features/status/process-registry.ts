// Remembers which processes should run, and finds those that are missing. Each instance has a registry in its memory, which it
// fills from the status channel: the reports of the instances, and a roll call of the other roles. Nothing is stored in Redis.
import { counted, INSTANCES, problem } from './problems.ts';
import { machineOf, nameOnMachine, type Role, ROLE_NOUNS, type RoleReport, ROLES } from './processes.ts';
import { type Problem, readPresence, readRollCall, type RollCall } from './report.ts';

/** An instance reports every second. A longer pause of our own reports means that we could not hear the others either. */
const PAUSE_MS = 5_000;
/** Longer than a stall on a busy machine. */
const SILENT_FOR_MS = 30_000;
/** Longer than the replacement of a container. With a roll call every ten seconds, a problem shows within a minute. */
const SHORT_FOR_MS = 45_000;
/** For an instance that nothing has replaced, and for a machine without instances. As for the alert InstancesMissing. */
const FORGET_AFTER_MS = 3_600_000;
/** After this time without its roll call, another instance takes over. */
const CALLER_LOST_MS = 15_000;
const MAX_INSTANCES = 500;
const MAX_MACHINES = 50;
const MAX_NAMES = 10;

/** The times are those of `#heardForMs`. */
type Instance = {
  readonly name: string;
  readonly firstMs: number;
  lastMs: number;
  wasReady: boolean;
  /** It was shutting down, or may have said so while we could not hear it. */
  mayHaveLeft: boolean;
  isDraining: boolean;
  hasReplaced: boolean;
};

type Machine = {
  readonly call: RollCall;
  readonly calledMs: number;
  /** The processes of other roles that have responded, the latest first. */
  readonly known: RollCall['found'];
};

/** `silent`: instances that have stopped reporting without a shutdown. */
type Count = RoleReport & { readonly machine: string; readonly silent: readonly Instance[] };

export class ProcessRegistry {
  readonly #selfId: string;
  /** By their id. */
  readonly #instances = new Map<string, Instance>();
  readonly #machines = new Map<string, Machine>();
  /** Since when a role has had too few processes, by `keyOf`. */
  #shortSince = new Map<string, number>();
  /** For how long our own reports have come back. It stands still without Redis, when all instances seem silent. */
  #heardForMs = 0;
  #echoMs: number | null = null;
  /** By machine: when an instance with a lower id has last made the roll call. */
  readonly #otherCallMs = new Map<string, number>();

  constructor(selfId: string) {
    this.#selfId = selfId;
  }

  /** Takes any message of the status channel. */
  hear(text: string): void {
    const presence = readPresence(text);
    if (presence !== null) return this.#hearInstance(presence);
    const call = readRollCall(text);
    if (call !== null && call.of !== this.#selfId) this.note(call);
  }

  /** One instance of a machine is enough to ask its other processes. */
  isCallerOn(machine: string): boolean {
    return performance.now() - (this.#otherCallMs.get(machine) ?? -Infinity) > CALLER_LOST_MS;
  }

  note(call: RollCall): void {
    const { machine, found, wanted } = call;
    const before = this.#machines.get(machine);
    if (before === undefined && this.#machines.size >= MAX_MACHINES) return;
    if (call.of < this.#selfId) this.#otherCallMs.set(machine, performance.now());
    const responding = found.filter(({ responds }) => responds);
    const earlier = before?.known.filter(({ name }) => !responding.some((one) => one.name === name)) ?? [];
    const known = [...responding, ...earlier].slice(0, MAX_INSTANCES);
    this.#machines.set(machine, { call, calledMs: this.#heardForMs, known });
    // A new number says what should run from now on.
    if (before !== undefined && before.call.wanted.instance !== wanted.instance)
      for (const one of this.#instancesOn(machine)) one.mayHaveLeft ||= !this.#runs(one);
    this.#noteShortages();
  }

  /** When the oldest webhook arrived that another machine has last reported as held. Infinity if none. */
  heldSinceMsBeside(machine: string): number {
    const others = [...this.#machines.values()].filter(({ call }) => call.machine !== machine);
    return Math.min(...others.map(({ call }) => call.heldSinceMs ?? Infinity));
  }

  /** The roles that run or should run, on all machines together. */
  roles(): RoleReport[] {
    const counts = this.#counts();
    return ROLES.flatMap((role) => {
      const ofRole = counts.filter((one) => one.role === role);
      const sum = (part: (one: Count) => number): number => ofRole.reduce((total, one) => total + part(one), 0);
      const running =
        role === 'instance'
          ? [...this.#instances.values()].filter((one) => this.#runs(one)).length
          : sum((one) => one.running);
      const wanted = running + sum((one) => one.wanted - one.running);
      const missing = ofRole.flatMap((one) => one.missing).slice(0, MAX_NAMES);
      return wanted === 0 ? [] : [{ role, running, wanted, missing }];
    });
  }

  problems(): Problem[] {
    return this.#counts().flatMap((count) => {
      const silent = count.silent.filter(({ lastMs }) => this.#heardForMs - lastMs >= SILENT_FOR_MS);
      const shortMs = this.#nowFor(count) - (this.#shortSince.get(keyOf(count)) ?? Infinity);
      const isShort = shortMs >= SHORT_FOR_MS && count.wanted - count.running > count.silent.length;
      return [...silent.map(({ name }) => instanceSilent(name)), ...(isShort ? [processMissing(count)] : [])];
    });
  }

  #hearInstance({ id, name, state }: NonNullable<ReturnType<typeof readPresence>>): void {
    if (id === this.#selfId) this.#advance();
    const [known, nowMs, isDraining] = [this.#instances.get(id), this.#heardForMs, state === 'draining'];
    if (known === undefined && this.#instances.size >= MAX_INSTANCES && id !== this.#selfId) return;
    this.#instances.set(id, {
      ...(known ?? { name, firstMs: nowMs, hasReplaced: false }),
      lastMs: nowMs,
      wasReady: known?.wasReady === true || state === 'ready',
      mayHaveLeft: isDraining,
      isDraining,
    });
    if (id !== this.#selfId) return;
    this.#forget();
    this.#noteShortages();
  }

  #advance(): void {
    const nowMs = performance.now();
    const pauseMs = nowMs - (this.#echoMs ?? nowMs);
    this.#echoMs = nowMs;
    if (pauseMs > PAUSE_MS) for (const one of this.#instances.values()) one.mayHaveLeft ||= this.#runs(one);
    this.#heardForMs += Math.min(pauseMs, PAUSE_MS);
  }

  #forget(): void {
    const isOld = (ms: number): boolean => this.#heardForMs - ms > FORGET_AFTER_MS;
    for (const [machine, { calledMs }] of this.#machines) if (isOld(calledMs)) this.#machines.delete(machine);
    const gone = [...this.#instances].filter(([, one]) => !this.#runs(one));
    if (gone.length === 0) return;
    const all = [...this.#instances.values()];
    // A container that starts again keeps its name. Any other new instance replaces one that is left then.
    for (const keyFor of [(name: string) => name, machineOf]) {
      for (const [id, { name, lastMs, wasReady }] of gone) {
        const successor = all.find(
          (one) => this.#runs(one) && !one.hasReplaced && one.firstMs >= lastMs && keyFor(one.name) === keyFor(name),
        );
        const isKnown = (successor !== undefined || !wasReady || isOld(lastMs)) && this.#instances.delete(id);
        if (isKnown && wasReady && successor !== undefined) successor.hasReplaced = true;
      }
    }
    // Under autoscaling, those that have left must not fill the list.
    const left = gone.filter(([, { mayHaveLeft }]) => mayHaveLeft).toSorted(([, a], [, b]) => b.lastMs - a.lastMs);
    for (const [id] of left.slice(MAX_NAMES)) this.#instances.delete(id);
  }

  #runs({ lastMs, isDraining }: Instance): boolean {
    return !isDraining && this.#heardForMs - lastMs <= PAUSE_MS;
  }

  #instancesOn(machine: string): Instance[] {
    return [...this.#instances.values()].filter(({ name }) => machineOf(name) === machine);
  }

  /** A roll call needs no Redis, so its time goes on. */
  #nowFor({ role }: Count): number {
    return role === 'instance' ? this.#heardForMs : performance.now();
  }

  #noteShortages(): void {
    const short = this.#counts().filter(({ running, wanted }) => running < wanted);
    this.#shortSince = new Map(short.map((one) => [keyOf(one), this.#shortSince.get(keyOf(one)) ?? this.#nowFor(one)]));
  }

  #counts(): Count[] {
    const names = [...this.#instances.values()].map(({ name }) => machineOf(name));
    return [...new Set([...this.#machines.keys(), ...names])].flatMap((name) => {
      const [instances, machine] = [this.#countInstances(name), this.#machines.get(name)];
      // Without an instance on that machine, nobody knows of its other processes.
      const isOutdated = machine === undefined || (instances.running === 0 && this.#heardForMs > machine.calledMs);
      const others = ROLES.filter((role) => role !== 'instance');
      return [instances, ...(isOutdated ? [] : others.map((role) => countOthers(role, machine)))];
    });
  }

  #countInstances(machine: string): Count {
    const own = this.#instancesOn(machine);
    const running = own.filter((one) => this.#runs(one)).length;
    const gone = own.filter((one) => !this.#runs(one) && one.wasReady).toSorted((a, b) => b.lastMs - a.lastMs);
    const silent = gone.filter(({ mayHaveLeft }) => !mayHaveLeft);
    const wanted = Math.max(this.#machines.get(machine)?.call.wanted.instance ?? 0, running + silent.length);
    const missing = [...new Set([...silent, ...gone])].slice(0, wanted - running).map(({ name }) => name);
    return { role: 'instance', machine, running, wanted, missing, silent };
  }
}

const keyOf = ({ role, machine }: Count): string => nameOnMachine(role, machine);

function countOthers(role: Role, { call, known }: Machine): Count {
  const namesIn = (some: RollCall['found']): string[] =>
    some.filter((one) => one.role === role).map(({ name }) => name);
  const running = namesIn(call.found.filter(({ responds }) => responds));
  const notResponding = namesIn(call.found.filter(({ responds }) => !responds));
  const earlier = namesIn(known).filter((name) => !running.includes(name));
  // One that has never responded may be starting beside the one that it will replace.
  const hung = notResponding.filter((name) => earlier.includes(name));
  const wanted = Math.max(call.wanted[role] ?? 0, running.length + hung.length);
  const missing = [...new Set([...hung, ...notResponding, ...earlier])].slice(0, wanted - running.length);
  return { role, machine: call.machine, running: running.length, wanted, missing, silent: [] };
}

const START = 'Read the log, and start what is missing (with Compose: "./items apply").';
const WITHOUT_ANY: Readonly<Record<Role, string>> = {
  instance: '',
  keeper: ' Without a keeper, a failover can lose acknowledged items, so do not restart a Redis node now.',
  push: ' Without a push worker, events wait and no notice is sent.',
  archiver: ' Without an archiver, new items are only in Redis, which fills up.',
};

const instanceSilent = (name: string): Problem =>
  problem(
    'instance-silent',
    name,
    `${INSTANCES}?figure=state`,
    `The instance ${name} is silent.`,
    `It has ended, hangs, or cannot reach Redis. ${START}`,
  );

function processMissing(count: Count): Problem {
  const { role, machine, running, wanted, missing } = count;
  const where = machine === '' ? '' : ` on ${machine}`;
  const names = missing.length === 0 ? '' : ` Missing: ${missing.slice(0, MAX_NAMES).join(', ')}.`;
  const runs =
    running === 0
      ? `No ${ROLE_NOUNS[role]} runs`
      : `Only ${running} of ${counted(wanted, ROLE_NOUNS[role])} ${running === 1 ? 'runs' : 'run'}`;
  const canScale = running > 0 && role === 'instance';
  return problem(
    'process-missing',
    keyOf(count),
    `${INSTANCES}?figure=processes`,
    `${runs}${where}.${names}${running === 0 && machine === '' ? WITHOUT_ANY[role] : ''}`,
    `${START}${canScale ? ` If you want fewer, run "./items scale ${running}".` : ''}`,
  );
}
