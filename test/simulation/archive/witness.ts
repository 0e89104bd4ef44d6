// What each task has seen, and what has happened to Redis since. The checks of rules.ts ask it.
import { STATE_FIELDS } from '../../../src/features/archive/redis/store/partition-state.ts';
import type { Actor, Call } from '../actor.ts';
import type { Task } from '../task.ts';
import type { Deployment } from './deployment.ts';
import type { Disk } from './disk.ts';

/** Of one partition in a step. */
export type Args = {
  readonly partition: number;
  readonly round: number;
  readonly buckets: number;
  readonly sealed?: string;
  readonly archive?: string;
  readonly beginsCheckpoint?: boolean;
  readonly last?: string;
  readonly member?: string;
  readonly members?: readonly string[];
  readonly readMs?: number;
  readonly ms?: number;
};

/** One that Redis has run. `status` and `round` are those of a state. */
export type Step = {
  readonly args: Args;
  readonly isAccepted: boolean;
  readonly isOfCatchUp: boolean;
  readonly status?: string;
  readonly round?: number;
};

/** From its inventory on. `doubt` says why it may delete nothing. */
export type Sweep = {
  epochs: ReadonlyMap<number, number>;
  setbacks: number | undefined;
  hasCheckpointBegun: boolean;
  condemned: readonly string[];
  doubt: string | null;
};

class Seen {
  /** Those that it has read. */
  readonly files = new Set<string>();
  /** As they were then. */
  readonly journal: Disk = new Map();
  /** Those that it had read when it last listed the segments. A plan cannot know of later ones. */
  filesOfPlan: readonly string[] = [];
  /** The files that existed then. */
  diskOfPlan: readonly string[] = [];
  lastWritten = '';
  /** Since its last listing. It can write the segments of several partitions at once. */
  readonly justWritten = new Set<string>();
  /** The one that it has last read or written. */
  segment: string | undefined;
  /** These three are from its last state. */
  readonly epochs = new Map<number, number>();
  setbacks: number | undefined;
  knowsOfLoss = false;
  /** Why it may write no segment and no journal file. */
  staleness: string | null = null;
  /** The partitions whose last upload Redis has refused. It writes the segments of several at once. */
  readonly refusedUploads = new Set<number>();
  /** Whether Redis has refused a step of its catch-up since its last state. */
  isOvertaken = false;
  sweep: Sweep | undefined;
}

/** Since Redis last went back or caught up. */
class Partition {
  isCatchingUp = false;
  fenceMs = 0;
  marks: readonly bigint[] = [];
  /** Grows with each later request for a resize. */
  resizeRank = 0;
}

type StateReply = readonly [status: string, readonly [fields: readonly (string | null)[]]];

const ROUND = STATE_FIELDS.indexOf('round');

export const epochOf = (round: number): number => Math.floor(round / 1e9);

export function stepsIn({ kind, name }: Call, outcome: PromiseSettledResult<unknown>): Step[] {
  if (!kind.startsWith('step:') || outcome.status === 'rejected') return [];
  return (JSON.parse(name) as Args[]).flatMap((args, i) => {
    const [kindOfReply, value] = (outcome.value as [string, unknown][])[i] ?? [];
    if (kindOfReply !== 'done') return [];
    const step = {
      args,
      isAccepted: value === 1,
      isOfCatchUp: args.sealed !== undefined && kind !== 'step:restoreSetup',
    };
    if (kind !== 'step:state') return [step];
    const [status, [fields]] = value as StateReply;
    return [{ ...step, status, round: Number(fields[ROUND]) }];
  });
}

export class Witness {
  /** How often Redis has gone back: by a failover, which takes only unconfirmed writes, or by one of the `losses`. */
  setbacks = 0;
  losses = 0;
  readonly #at: Deployment;
  readonly #seen = new WeakMap<Task, Seen>();
  readonly #takingBack = new WeakSet<Call>();
  readonly #partitions = new Map<number, Partition>();
  readonly #catchUps = new Map<number, number>();
  /** By process, partition and round. The last state that was not current has the round `behind`. */
  readonly #states = new Map<string, { readonly setbacks: number; readonly catchUps: number | undefined }>();
  /** By process: the partitions that it has found behind, and the tasks that are about to read the items of an upload. */
  readonly #unguarded = new Map<Actor, Set<number | Task>>();

  constructor(deployment: Deployment) {
    this.#at = deployment;
  }

  redisWentBack(isLoss: boolean): void {
    this.setbacks++;
    this.#at.wentBackMs = this.#at.scheduler.nowMs;
    this.losses += Number(isLoss);
    this.#partitions.clear();
  }

  seenBy({ task }: Call): Seen {
    const seen = this.#seen.get(task) ?? new Seen();
    this.#seen.set(task, seen);
    return seen;
  }

  partition(number: number): Partition {
    const partition = this.#partitions.get(number) ?? new Partition();
    this.#partitions.set(number, partition);
    return partition;
  }

  /** The segment on which the task of this call works. */
  segmentOf(call: Call): string | undefined {
    return /^(read|write|remove):items$/.test(call.kind) ? call.name : this.seenBy(call).segment;
  }

  /** A process takes back a file that it has just written if that has come back changed, or lies beside no label. */
  takesBack(call: Call): boolean {
    const { lastWritten, justWritten } = this.seenBy(call);
    // A slow call is asked twice, and a late write can arrive in between.
    if (call.kind.startsWith('remove:') && (call.name === lastWritten || justWritten.has(call.name)))
      this.#takingBack.add(call);
    return this.#takingBack.has(call);
  }

  /** Whether only a new connection would tell this process that Redis is empty. No round protects it at the moment. */
  needsNewConnection(actor: Actor): boolean {
    return (this.#unguarded.get(actor)?.size ?? 0) > 0;
  }

  /** What has happened since the process read this state. */
  changeSince(actor: Actor, partition: number, round: number | 'behind'): string | null {
    const then = this.#states.get(`${actor.name} ${partition} ${round}`);
    if (then === undefined) return null;
    if (then.setbacks !== this.setbacks) return 'Redis has gone back';
    return then.catchUps === this.#catchUps.get(partition) ? null : 'another catch-up';
  }

  note(call: Call, outcome: PromiseSettledResult<unknown>, steps: readonly Step[]): void {
    const { kind, name, actor, task } = call;
    const seen = this.seenBy(call);
    seen.segment = this.segmentOf(call);
    if (kind.startsWith('read:') && outcome.status === 'fulfilled') seen.files.add(name);
    const file = kind === 'read:journal' ? this.#at.disk.get(name) : undefined;
    if (file !== undefined) seen.journal.set(name, file);
    if (kind === 'list:items') [seen.filesOfPlan, seen.diskOfPlan] = [[...seen.files], [...this.#at.disk.keys()]];
    if (kind === 'stat:items' && outcome.status === 'fulfilled' && outcome.value === false)
      seen.diskOfPlan = seen.diskOfPlan.filter((one) => one !== name);
    if (kind.startsWith('list:')) seen.justWritten.clear();
    if (kind === 'write:items') seen.justWritten.add(name);
    if (kind.startsWith('write:')) {
      seen.lastWritten = name;
      this.#unguardedOf(actor).delete(task);
    }
    if (kind === 'list:unfinished') seen.sweep = undefined;
    // A sweep reads its erasures right after the states of its inventory.
    if (kind === 'redis:srandmember' && seen.sweep?.hasCheckpointBegun !== true) {
      const { epochs, setbacks } = seen;
      const doubt = 'before its checkpoint';
      seen.sweep = { epochs: new Map(epochs), setbacks, hasCheckpointBegun: false, condemned: [], doubt };
    }
    for (const step of steps) this.#noteStep(call, seen, step);
  }

  #noteStep(call: Call, seen: Seen, step: Step): void {
    const { kind, actor, task } = call;
    const { partition, archive, ms = 0 } = step.args;
    // Without the id of the archive, a state only looks.
    if (kind === 'step:state' && archive !== '') this.#noteState(actor, seen, step);
    if (kind === 'step:fence') this.partition(partition).fenceMs = Math.max(ms, this.partition(partition).fenceMs);
    if (kind === 'step:beginUpload') {
      seen.refusedUploads[step.isAccepted ? 'delete' : 'add'](partition);
      if (step.isAccepted) seen.staleness = null;
      if (step.isAccepted) this.#unguardedOf(actor).add(task);
    }
    if (step.isOfCatchUp) this.partition(partition).isCatchingUp = true;
    if (kind !== 'step:finish') return;
    this.#partitions.delete(partition);
    this.#catchUps.set(partition, (this.#catchUps.get(partition) ?? 0) + 1);
  }

  #noteState(actor: Actor, seen: Seen, { args: { partition, beginsCheckpoint }, status, round = 0 }: Step): void {
    const { setbacks } = this;
    const key = `${actor.name} ${partition} ${status === 'current' ? round : 'behind'}`;
    this.#states.set(key, { setbacks, catchUps: this.#catchUps.get(partition) });
    this.#unguardedOf(actor)[status === 'current' ? 'delete' : 'add'](partition);
    if (seen.sweep !== undefined) seen.sweep.hasCheckpointBegun ||= beginsCheckpoint === true;
    if (seen.sweep?.hasCheckpointBegun === false) seen.sweep.setbacks = setbacks;
    seen.epochs.set(partition, epochOf(round));
    const process = this.#at.processes.values().find((one) => one.actor === actor);
    seen.refusedUploads.clear();
    Object.assign(seen, {
      setbacks,
      staleness: null,
      isOvertaken: false,
      knowsOfLoss: (process?.damage?.lost.size ?? 0) > 0,
    });
  }

  #unguardedOf(actor: Actor): Set<number | Task> {
    const own = this.#unguarded.get(actor) ?? new Set();
    this.#unguarded.set(actor, own);
    return own;
  }
}
