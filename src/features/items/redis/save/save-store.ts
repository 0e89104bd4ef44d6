// Commits items: takes their locks, runs save-items.lua on their master, waits until the replicas confirm, and releases the locks.
import type { Redis } from 'ioredis';
import type { Identity } from '../../../../model/content.ts';
import type { Overtaking, SaveCommand, SaveStore, SaveResult } from '../../../../model/ports.ts';
import {
  type AckObserver,
  type ConfirmingConnection,
  ScriptWhenFull,
} from '../../../../redis/confirm/confirmed-script.ts';
import { failureOf, reasonOf, type UnconfirmedReason } from '../../../../redis/connection/faults.ts';
import { compressed } from '../../../../redis/data/compression.ts';
import { contentLockKey, partitionOf } from '../../../../redis/data/keys.ts';
import type { Shard, Shards } from '../../../../redis/data/shards.ts';
import type { StoredData } from '../../../../redis/data/stored-data.ts';
import { ContentLocks, type LockObserver, type LockResult, type Locks } from './content-locks.ts';
import {
  decisionIn,
  type LockedCommand,
  type PackedCommand,
  SAVE_SCRIPT,
  saveCall,
  type SaveReply,
} from './save-script.ts';

/** Points of the save path where a test can pause or end the process, in their order. */
export const FAULT_POINTS = [
  'before-lock',
  'after-lock',
  /** The results are known, but responses are not sent yet. */
  'after-acknowledgement',
] as const;

export type FaultPoint = (typeof FAULT_POINTS)[number];

/** Called at each fault point; the save waits until it returns. Must not throw. Only tests use it. */
export type Probe = (point: FaultPoint) => Promise<void> | void;

/** For tests only. */
export type StoreHooks = {
  readonly probe?: Probe | undefined;
  /** Replaces save-items.lua. */
  readonly saveScript?: string | undefined;
};

/** How long a killed instance blocks an item. A lock has to last only until its script runs, after the commit before it. */
const LOCK_TTL_MS = 1_500;
/**
 * While a replica is late, the script waits behind the WAITs of other calls on its connection. Locks then last twice as long
 * as the last commit took, up to this. Otherwise each would expire before its script, and nothing would be saved.
 */
const MAX_LOCK_TTL_MS = 12_000;

export type SaveStoreDeps = StoreHooks & {
  readonly shards: Shards;
  readonly data: Pick<StoredData, 'isCheckedAt' | 'problemAt'>;
  readonly observer: AckObserver & LockObserver;
  /** Does what must come before a save in these partitions. Returns those in which it could not, with the reason. */
  readonly prepare?: (shard: Shard, partitions: readonly number[]) => Promise<ReadonlyMap<number, UnconfirmedReason>>;
};

export class RedisSaveStore implements SaveStore {
  readonly #deps: SaveStoreDeps;
  readonly #locks: ContentLocks;
  readonly #script: ScriptWhenFull;
  /** How long the last confirmed script on each connection took, with its wait for the commit before. */
  readonly #commitMs = new WeakMap<Redis, number>();

  constructor(deps: SaveStoreDeps) {
    const { observer, saveScript = SAVE_SCRIPT } = deps;
    this.#deps = deps;
    this.#locks = new ContentLocks(observer);
    this.#script = new ScriptWhenFull(saveScript, observer);
  }

  /** See `SaveStore`. Empty while the shard is unknown. */
  shardOf(identity: Identity): string {
    try {
      return this.#deps.shards.shardOf(this.#partitionOf(identity)).name;
    } catch {
      return '';
    }
  }

  async commit(commands: readonly SaveCommand[], overtaking?: Overtaking): Promise<readonly SaveResult[]> {
    const [first] = commands;
    if (first === undefined) return [];
    const shard = await this.#checkedShard(first.identity);
    if (typeof shard === 'string') return commands.map(() => unknownResult(shard));
    const partitions = commands.map(({ identity }) => this.#partitionOf(identity));
    const obstacles = await this.#deps.prepare?.(shard, partitions);
    if (obstacles !== undefined && obstacles.size > 0) {
      const reasons = partitions.map((partition) => obstacles.get(partition));
      const others = [
        ...(await this.commit(
          commands.filter((_, i) => reasons[i] === undefined),
          overtaking,
        )),
      ];
      return reasons.map((reason) => (reason === undefined ? (others.shift() as SaveResult) : unknownResult(reason)));
    }
    const at = shard.commits;

    await this.#deps.probe?.('before-lock');
    const locking = this.#lock(shard, commands);
    // While Redis takes the locks.
    const packed = commands.map((command) => this.#pack(command));
    const locks = await locking;
    try {
      await this.#deps.probe?.('after-lock');
      const startedMs = performance.now();
      const withheld = overtaking && (await overtaking);
      // Meanwhile the connection may have gone to another master, whose data nobody has checked yet.
      if (!this.#deps.data.isCheckedAt(at.redis)) return commands.map(() => unknownResult('connection'));
      if (withheld === undefined || withheld.size === 0) return await this.#save(at, packed, locks, startedMs);
      const others = packed.filter(({ command }) => !withheld.has(command.identity.hex));
      const results = others.length === 0 ? [] : await this.#save(at, others, locks, startedMs);
      return commands.map(({ identity }) => withheld.get(identity.hex) ?? (results.shift() as SaveResult));
    } finally {
      this.#locks.release(shard.locks, locks);
    }
  }

  /** The shard of this item, or why nothing can be saved there now. */
  async #checkedShard(identity: Identity): Promise<Shard | UnconfirmedReason> {
    const { shards, data } = this.#deps;
    try {
      const partition = this.#partitionOf(identity);
      const shard = shards.shardOf(partition);
      const { redis } = shard.commits;
      return data.isCheckedAt(redis) ? shard : ((await data.problemAt(redis, partition)) ?? shard);
    } catch (error) {
      return reasonOf(error as Error);
    }
  }

  /** Not on the connection of the commits, where the call would wait behind the WAIT of the commit before. */
  async #lock(shard: Shard, commands: readonly SaveCommand[]): Promise<Locks> {
    const { redis, ackRule } = shard.commits;
    // Without a way to confirm the commit, the script is not sent. Locks would only keep other instances from saving.
    if (typeof ackRule(redis) === 'string') return new Map();
    const { keyspace, isCluster } = this.#deps.shards;
    // In a cluster, the keys of one call must be in one slot.
    const groups = Map.groupBy(commands, ({ identity }) => (isCluster ? this.#partitionOf(identity) : 'all'));
    const keys = [...groups.values()].map((group) => group.map(({ identity }) => contentLockKey(keyspace, identity)));
    const ttlMs = Math.min(MAX_LOCK_TTL_MS, Math.ceil(2 * (this.#commitMs.get(redis) ?? 0)));
    return this.#locks.acquire(shard.locks, keys, Math.max(LOCK_TTL_MS, ttlMs));
  }

  #pack(command: SaveCommand): PackedCommand {
    const { content, details } = command.item;
    // The digest of a deduplication key costs the archiver little.
    const hint = details.dedupKey === undefined && command.version === undefined ? command.identity.hex : undefined;
    return { command, packed: compressed(content, hint) };
  }

  /** Also sends the items whose lock we did not get: if they are duplicates, they need none. */
  async #save(
    at: ConfirmingConnection,
    commands: readonly PackedCommand[],
    locks: Locks,
    startedMs: number,
  ): Promise<SaveResult[]> {
    const { shards, observer, probe } = this.#deps;
    // Redis can refuse one lock for lack of memory and have room for the next, whose item must not overtake.
    let noMemory: LockResult | undefined;
    const locked = commands.map(({ command, packed }): LockedCommand & { lock: LockResult | undefined } => {
      const lockKey = contentLockKey(shards.keyspace, command.identity);
      const lock = noMemory ?? locks.get(lockKey);
      if (lock?.outcome === 'unavailable' && reasonOf(lock.error) === 'oom') noMemory = lock;
      return { command, packed, lockKey, lock, lockValue: lock?.outcome === 'acquired' ? lock.lock.value : '' };
    });
    const result = await this.#script.run(at, saveCall(locked, shards));
    if (result.kind !== 'confirmed') return commands.map(() => unknownResult(result.reason));
    this.#commitMs.set(at.redis, performance.now() - startedMs);
    await probe?.('after-acknowledgement');

    const replies = result.reply as SaveReply[];
    const reasons = new Set<UnconfirmedReason>();
    const results = locked.map(({ command, lock }, i): SaveResult => {
      const decision = decisionIn(replies[i] as SaveReply, command, this.#partitionOf(command.identity));
      if (decision.kind === 'unlocked') return this.#resultWithoutLock(lock);
      if (decision.kind !== 'moved') return decision;
      reasons.add(reasonOf(decision.error));
      return unknownResult(reasonOf(decision.error));
    });
    for (const reason of reasons) observer.unconfirmed(reason, at.shard);
    return results;
  }

  /** A new item that the script did not save, because we do not hold its lock. */
  #resultWithoutLock(result: LockResult | undefined): SaveResult {
    if (result?.outcome === 'busy') return { kind: 'busy' };
    if (result?.outcome === 'acquired') this.#deps.observer.lockLost();
    const why = result?.outcome === 'unavailable' ? reasonOf(result.error) : 'lost';
    // Memory hovers around its limit, so the script may have found room. An unknown result would turn the 507 into a 503.
    if (why === 'oom') return { kind: 'full' };
    return { kind: 'unknown', failure: 'store-unavailable', detail: `not locked: ${why}` };
  }

  #partitionOf(identity: Identity): number {
    return partitionOf(this.#deps.shards.keyspace, identity);
  }
}

const unknownResult = (reason: UnconfirmedReason): SaveResult => ({
  kind: 'unknown',
  failure: failureOf(reason),
  detail: `not confirmed: ${reason}`,
});
