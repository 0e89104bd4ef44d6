// Erases items in steps: each reads the digests of some items, and runs erase-items.lua. Retries until the results are confirmed.
import { readFileSync } from 'node:fs';
import pLimit from 'p-limit';
import { Identity } from '../../../model/content.ts';
import { ServiceFailure } from '../../../model/errors.ts';
import {
  comparePositions,
  formatItemId,
  idOf,
  type ItemPosition,
  type LogPosition,
  NO_ID,
} from '../../../model/log-id.ts';
import type { EraseOutcome } from '../../../model/ports.ts';
import { retryUntil } from '../../../model/retry.ts';
import { isMarkedFor, spaceOf } from '../../../model/space.ts';
import { type AckObserver, ConfirmedScript, type ScriptCall } from '../../../redis/confirm/confirmed-script.ts';
import { failureOf, reasonOf, type UnconfirmedReason } from '../../../redis/connection/faults.ts';
import { withObjects } from '../../../redis/data/ids-in-lua.ts';
import { checkBuckets } from '../../../redis/data/kept-counts.ts';
import {
  archiveKeys,
  historyKeyStart,
  type Keyspace,
  newRecordsKey,
  packedDigests,
  partitionKeys,
  partitionLockKey,
  placementOf,
  subscriptionsKey,
} from '../../../redis/data/keys.ts';
import type { Shard, Shards } from '../../../redis/data/shards.ts';
import type { TrimmedKeysAt } from '../../archive/redis/trimmed-keys.ts';
import { erasedKeyStart, NOTE_TTL_MS } from '../../items/redis/save/erased-note.ts';
import { byPartition, type Erasable, findErasable } from './erasable.ts';

const ERASE_SCRIPT = withObjects(readFileSync(new URL('erase-items.lua', import.meta.url), 'utf8'));
/** Limits how long a script blocks Redis. */
const ITEMS_PER_STEP = 200;
/** Limits how long erasures use the connection of the commits. */
const MAX_WAITING = 200;
/**
 * If the master changes between read and script, the id can belong to another item, and the script reports a disagreement.
 * Repeated ones mean damaged data.
 */
const MAX_DISAGREEMENTS = 3;

type ItemErasureDeps = {
  readonly shards: Shards;
  readonly observer: AckObserver;
  /** How long an erasure is repeated while it cannot be confirmed. */
  readonly deadlineMs: number;
  readonly trimmedKeysAt: TrimmedKeysAt;
};

/** `foreign`: the item is in another space. */
type Outcome = EraseOutcome | 'foreign';
/** `wantedBy` is for an item that its source's `forgetAfter` erases: these subscriptions want it, if they have not read it yet. */
type Scope = { readonly space: string | null; readonly wantedBy?: readonly string[] | undefined };
/** The erasure of one item. `mayBeErased`: an attempt got no confirmation, but may have erased it. */
type Task = LogPosition & {
  readonly position: ItemPosition;
  readonly scope: Scope;
  readonly deadlineMs: number;
  wasInStep: boolean;
  mayBeErased: boolean;
  disagreements: number;
  result?: Outcome | Error;
};
type Found = LogPosition & { readonly task: Task; readonly erasable: Erasable | null; readonly isForeign: boolean };

export class RedisItemErasure {
  readonly #deps: ItemErasureDeps;
  readonly #script: ConfirmedScript;
  /** One step at a time, because commits on the same connection wait for them. */
  readonly #queue = pLimit(1);
  /** The tasks in the queue that an earlier step may take along. */
  readonly #joinable = new Set<Task>();
  #waiting = 0;

  constructor(deps: ItemErasureDeps) {
    this.#deps = deps;
    this.#script = new ConfirmedScript(ERASE_SCRIPT, deps.observer);
  }

  async erase(position: ItemPosition, space: string | null = '', wantedBy?: readonly string[]): Promise<Outcome> {
    return onlyOutcome(await this.eraseAll([position], { space, wantedBy }));
  }

  /** See `ItemErasure`. A foreign item takes as long as an absent one. */
  async eraseAll(positions: readonly ItemPosition[], scope: Scope): Promise<(Outcome | Error)[]> {
    const { partitions } = this.#deps.shards.keyspace;
    if (this.#waiting >= MAX_WAITING) throw new ServiceFailure('overloaded', 'too many erasures wait');
    const deadlineMs = performance.now() + this.#deps.deadlineMs;
    const tasks = positions.map((position): Task => {
      const { partition } = position;
      const progress = { wasInStep: false, mayBeErased: false, disagreements: 0 };
      const task = { partition, id: idOf(position), position, scope, deadlineMs, ...progress };
      return partition < partitions ? task : { ...task, result: 'absent' };
    });
    const sorted = tasks.toSorted(inOrder);
    let failure: Error = notErased('timeout');
    const step = async (some: readonly Task[]): Promise<void> => {
      for (const task of some) this.#joinable.delete(task);
      const open = some.filter(isOpen);
      if (open.length === 0) return;
      // It may have waited for its turn until now.
      if (performance.now() >= deadlineMs) throw failure;
      await this.#step(this.#withJoined(open), scope);
    };
    const attempt = async (): Promise<void> => {
      for (const all of Map.groupBy(sorted.filter(isOpen), (task) => this.#shardOrNull(task)).values()) {
        try {
          for (let open = all; open.length > 0; open = open.filter(isOpen)) {
            const some = open.slice(0, ITEMS_PER_STEP);
            for (const task of some.filter(mayShareStep)) this.#joinable.add(task);
            await this.#queue(step, some);
          }
        } catch (error) {
          if (!(error instanceof ServiceFailure)) throw error;
          // The other masters may work.
          failure = error;
        }
      }
      if (sorted.some(isOpen)) throw failure;
    };
    this.#waiting++;
    await retryUntil(deadlineMs, attempt, (error) => error instanceof ServiceFailure).catch((error: Error) => {
      failure = error;
    });
    this.#waiting--;
    return tasks.map(({ result }) => result ?? failure);
  }

  /** Adds the tasks of other calls for the same master, because a step costs about the same for one item as for ten. */
  #withJoined(own: readonly Task[]): readonly Task[] {
    if (!own.every(mayShareStep)) return own;
    const shard = this.#shardOrNull(own[0] as Task);
    const all = [...own];
    const ids = new Set(own.map(({ position }) => formatItemId(position)));
    for (const task of this.#joinable) {
      if (all.length >= ITEMS_PER_STEP) break;
      const id = formatItemId(task.position);
      if (ids.has(id) || this.#shardOrNull(task) !== shard || performance.now() >= task.deadlineMs) continue;
      this.#joinable.delete(task);
      ids.add(id);
      all.push(task);
    }
    return all.toSorted(inOrder);
  }

  #shardOrNull({ partition }: Task): Shard | null {
    try {
      return this.#deps.shards.shardOf(partition);
    } catch {
      // The step fails with the reason.
      return null;
    }
  }

  /** Ends at least the first task, or throws `ServiceFailure` if another attempt can succeed. */
  async #step(tasks: readonly Task[], { wantedBy }: Scope): Promise<void> {
    for (const task of tasks) task.wasInStep = true;
    const { keyspace } = this.#deps.shards;
    const { buckets } = keyspace;
    const { at, found } = await this.#read(tasks).catch(failed);
    const result = await this.#script.run(at, eraseCall(keyspace, found, wantedBy));
    if (result.kind !== 'confirmed') {
      for (const { task, erasable } of found) task.mayBeErased ||= result.mayHaveRun && erasable !== null;
      throw notErased(result.reason);
    }
    const replies = (result.reply as string).split(' ') as (EraseOutcome | 'disagree')[];
    for (const [i, { task }] of found.entries()) if (replies[i] === 'erased') task.result = 'erased';
    const missed = byPartition(found.filter(({ task }) => isOpen(task)));
    await Promise.all(missed.map(([partition]) => checkBuckets(at.redis, keyspace, partition, buckets))).catch(failed);
    for (const [i, { task, isForeign }] of found.entries()) {
      if (isForeign) task.result = 'foreign';
      else if (replies[i] === 'absent') task.result = task.mayBeErased ? 'erased' : 'absent';
      else if (replies[i] === 'disagree' && ++task.disagreements >= MAX_DISAGREEMENTS)
        task.result = new Error(`the index does not name the item ${formatItemId(task.position)} that the log has`);
    }
    if (found.some(({ task }) => isOpen(task))) throw notErased('other_master');
  }

  /** Reads on the connection of the script, because another one may lead to a former master with another item under an id. */
  async #read(tasks: readonly Task[]) {
    const { shards, trimmedKeysAt } = this.#deps;
    const at = shards.shardOf((tasks[0] as Task).partition).commits;
    const all = await findErasable({ keyspace: shards.keyspace, trimmedKeysAt }, at.redis, tasks);
    const found = all.map((erasable, i): Found => {
      const task = tasks[i] as Task;
      const isForeign = erasable !== null && !isWithin(task.scope, erasable);
      const id = isForeign ? NO_ID : task.id;
      return { partition: task.partition, id, task, erasable: isForeign ? null : erasable, isForeign };
    });
    return { at, found };
  }
}

/** Of an erasure of one item. */
export function onlyOutcome<T extends string>([result]: readonly (T | Error)[]): T {
  if (typeof result !== 'string') throw result as Error;
  return result;
}

const isOpen = ({ result }: Task): boolean => result === undefined;

const inOrder = (a: Task, b: Task): number => a.partition - b.partition || comparePositions(a.position, b.position);

/** Only once, so that an item that fails cannot keep those of other calls from being erased. */
const mayShareStep = ({ wasInStep, scope }: Task): boolean => !wasInStep && scope.wantedBy === undefined;

/** If only the index knows an item, its digest tells its space. */
function isWithin({ space }: Scope, { source, digests }: Erasable): boolean {
  return space === null || (source === null ? isMarkedFor(digests[0], space) : spaceOf(source) === space);
}

function eraseCall(keyspace: Keyspace, found: readonly Found[], wantedBy: Scope['wantedBy']): ScriptCall {
  const nowMs = Date.now();
  const itemOf = ({ id, erasable }: Found): (string | number)[] => {
    if (erasable === null) return [id, 0, 0];
    const { digests, source, webhookToken } = erasable;
    const item = [id, String(placementOf(keyspace, new Identity(digests[0])).bucket), digests.length];
    const leavesNote = webhookToken !== null && wantedBy === undefined;
    return leavesNote ? [...item, `${nowMs} ${id} ${webhookToken} ${source ?? ''}`] : item;
  };
  const partitions = byPartition(found).map(([partition, some]) => {
    const [log, counts, index] = partitionKeys(keyspace, partition);
    const { erased, digests: unlisted } = archiveKeys(keyspace, partition);
    return {
      log,
      index,
      counts,
      lock: partitionLockKey(keyspace, partition),
      erased,
      unlisted,
      newRecords: newRecordsKey(keyspace, partition),
      history: historyKeyStart(keyspace, partition),
      subscriptions: subscriptionsKey(keyspace, partition),
      notes: erasedKeyStart(keyspace, partition),
      items: some.map(itemOf),
    };
  });
  const digests = packedDigests(found.flatMap(({ erasable }) => erasable?.digests ?? []));
  const due = wantedBy === undefined ? '' : JSON.stringify(wantedBy);
  return { keys: [], args: [JSON.stringify(partitions), digests, String(NOTE_TTL_MS), due] };
}

const notErased = (reason: UnconfirmedReason): ServiceFailure =>
  new ServiceFailure(failureOf(reason), `not erased: ${reason}`);

function failed(error: Error): never {
  throw notErased(reasonOf(error));
}
