// Commits items: locks them, runs save-items.lua on their master, and waits until the replicas confirm. Only this file knows
// the script's arguments and replies.
import { readFileSync } from 'node:fs';
import type { Identity } from '../../items/content.ts';
import type { SaveCommand, SaveStore, Verdict } from '../../items/ports.ts';
import { failureOf, reasonOf, type UnconfirmedReason } from '../connection/faults.ts';
import { ByteWriter } from './byte-writer.ts';
import { ContentLocks, type LockObserver } from './content-locks.ts';
import {
  type AckObserver,
  type ConfirmingConnection,
  type ScriptCall,
  type ScriptResult,
  ScriptWhenFull,
} from '../confirm/confirmed-script.ts';
import {
  commitLockKey,
  countsKey,
  keyLine,
  partitionKeys,
  partitionLockKey,
  partitionOf,
  placeOf,
  recordKeyInSet,
  setLockKey,
} from '../data/keys.ts';
import type { StoredData } from '../data/stored-data.ts';
import {
  detailsText,
  type EntryFields,
  hasExpired,
  kindCode,
  originalText,
  positionOf,
  savedItem,
} from '../data/stream-entry.ts';
import type { Shards } from '../data/shards.ts';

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

const SOURCE = readFileSync(new URL('save-items.lua', import.meta.url), 'utf8');
export const IDEMPOTENCY_KEY_TTL_SECONDS = 24 * 60 * 60;
/** A content of 100 bytes with one claim takes about 190. */
const EXPECTED_BYTES = 256;

/** How long a killed instance blocks an item. Lock and commit arrive together, so a commit needs far less. */
const LOCK_TTL_MS = 1_500;

type Reply =
  | string
  | [
      kind: 'saved' | 'duplicate',
      id: string,
      source: string,
      token: string,
      reused: string[],
      unrecorded?: string[],
      fields?: EntryFields,
    ]
  | ['busy', holder: string]
  | ['key_reused']
  | ['full']
  | ['damaged', id: string]
  | ['moved', error: string];

/** For tests only. */
export type StoreHooks = {
  readonly probe?: Probe | undefined;
  /** Replaces save-items.lua. */
  readonly saveScript?: string | undefined;
};

/** Items that share their locks. `moveLock` stops their saves during a move. */
type Group = { readonly lock: string; readonly moveLock: string; readonly commands: readonly SaveCommand[] };

type SaveStoreDeps = StoreHooks & {
  readonly shards: Shards;
  readonly data: Pick<StoredData, 'isCheckedAt' | 'problemAt'>;
  readonly observer: AckObserver & LockObserver;
};

export class RedisSaveStore implements SaveStore {
  readonly #deps: SaveStoreDeps;
  readonly #locks: ContentLocks;
  readonly #script: ScriptWhenFull;

  constructor(deps: SaveStoreDeps) {
    const { observer, saveScript = SOURCE } = deps;
    this.#deps = deps;
    this.#locks = new ContentLocks(LOCK_TTL_MS, observer);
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

  async commit(commands: readonly SaveCommand[]): Promise<readonly Verdict[]> {
    const { shards, data, probe } = this.#deps;
    const [first] = commands;
    if (first === undefined) return [];
    let at: ConfirmingConnection;
    try {
      const partition = this.#partitionOf(first.identity);
      at = shards.shardOf(partition).commits;
      const problem = data.isCheckedAt(at.redis) ? null : await data.problemAt(at.redis, partition);
      if (problem !== null) return commands.map(() => unknownVerdict(problem));
    } catch (error) {
      const reason = reasonOf(error as Error);
      return commands.map(() => unknownVerdict(reason));
    }
    const groups = this.#groupsOf(commands);
    const ordered = groups.flatMap((group) => group.commands);
    if (probe !== undefined) await probe('before-lock');
    const isLocked = this.#lock(at, groups);
    if (probe !== undefined) await isLocked.then(() => probe('after-lock'));
    const result = await this.#script.run(at, this.#callFor(ordered, groups));
    const verdicts = this.#verdictsIn(result, ordered, isLocked, at);
    if (probe !== undefined && result.kind === 'confirmed') await probe('after-acknowledgement');
    if (groups.length === 1) return verdicts;
    const byCommand = new Map(ordered.map((command, i) => [command, verdicts[i] as Verdict]));
    return commands.map((command) => byCommand.get(command) as Verdict);
  }

  /** In a cluster, each partition has its own locks, because it can be on another master or move there. */
  #groupsOf(commands: readonly SaveCommand[]): readonly Group[] {
    const { space, isCluster } = this.#deps.shards;
    if (!isCluster) return [{ lock: commitLockKey(space, 'set'), moveLock: setLockKey(space), commands }];
    const byPartition = Map.groupBy(commands, ({ identity }) => this.#partitionOf(identity));
    return [...byPartition].map(([partition, group]) => ({
      lock: commitLockKey(space, partition),
      moveLock: partitionLockKey(space, partition),
      commands: group,
    }));
  }

  /** Requests the locks right before the script, which checks them itself. So nothing waits for the result. */
  async #lock({ redis, ackRule }: ConfirmingConnection, groups: readonly Group[]): Promise<boolean> {
    // Without a way to confirm the commit, the script is not sent. Locks would only keep other instances from saving.
    if (typeof ackRule(redis) === 'string') return false;
    return this.#locks.request(
      redis,
      groups.map(({ lock, commands }) => ({ lock, digests: commands.map(({ identity }) => identity.hex) })),
    );
  }

  /** In a cluster, another script has checked the idempotency keys. */
  #callFor(commands: readonly SaveCommand[], groups: readonly Group[]): ScriptCall {
    const { shards } = this.#deps;
    const { space } = shards;
    // The line of each partition in the argument `partitions`.
    const lines = new Map<number, number>();
    const partitions: string[] = [];
    const batch = new ByteWriter(commands.length * EXPECTED_BYTES);
    for (const { identity, item, claims } of commands) {
      const { partition, bucket } = placeOf(space, identity);
      let line = lines.get(partition);
      if (line === undefined) {
        line = lines.size;
        lines.set(partition, line);
        partitions.push(keyLine(partitionKeys(space, partition)));
      }
      batch.byte(line);
      batch.shortText(String(bucket));
      batch.hex(identity.hex);
      batch.byte((identity.shared?.length ?? 0) / 2);
      batch.hex(identity.shared ?? '');
      batch.shortText(kindCode(item.content));
      batch.text(item.content.text);
      batch.text(detailsText(item.details));
      batch.text(originalText(item.original));
      batch.byte(claims.length);
      for (const { token, source, isIdempotencyKey } of claims) {
        batch.shortText(token);
        batch.shortText(source);
        batch.shortText(isIdempotencyKey && !shards.isCluster ? recordKeyInSet(space, token) : '');
      }
    }
    const ttl = String(IDEMPOTENCY_KEY_TTL_SECONDS);
    const locks = groups.map(({ lock, moveLock, commands: { length } }) => keyLine([lock, moveLock, `${length}`]));
    const clock = shards.isCluster ? '' : countsKey(space, 0);
    return { keys: [], args: [ttl, this.#locks.token, partitions.join('\n'), locks.join('\n'), clock, batch.bytes] };
  }

  #verdictsIn(
    result: ScriptResult,
    commands: readonly SaveCommand[],
    wasLocked: Promise<boolean>,
    { shard }: ConfirmingConnection,
  ): Verdict[] {
    if (result.kind !== 'confirmed') return commands.map(() => unknownVerdict(result.reason));
    const { observer } = this.#deps;
    const replies = result.reply as Reply[];
    const isHeld = replies.some((reply) => typeof reply !== 'string' && reply[0] === 'busy' && reply[1] !== '');
    if (isHeld) void wasLocked.then((wasOurs) => wasOurs && observer.lockLost());
    const moved = replies.find((reply) => reply[0] === 'moved');
    if (moved !== undefined) observer.unconfirmed(reasonOf(new Error(moved[1])), shard);
    return commands.map((command, i) => toVerdict(replies[i] as Reply, command, this.#partitionOf(command.identity)));
  }

  #partitionOf(identity: Identity): number {
    return partitionOf(this.#deps.shards.space, identity);
  }
}

const unknownVerdict = (reason: UnconfirmedReason): Verdict => ({
  kind: 'unknown',
  failure: failureOf(reason),
  detail: `not confirmed: ${reason}`,
});

function toVerdict(verdict: Reply, { claims, item }: SaveCommand, partition: number): Verdict {
  if (typeof verdict === 'string') {
    const [first] = claims;
    if (first === undefined) throw new Error('an item was saved without a claim');
    const { source, token } = first;
    return { kind: 'saved', position: positionOf(verdict, partition), item, source, token, reused: [], unrecorded: [] };
  }
  switch (verdict[0]) {
    case 'saved':
    case 'duplicate': {
      const [kind, id, source, token, reused, unrecorded = [], fields] = verdict;
      const saved = fields === undefined ? item : hasExpired(fields) ? null : savedItem(fields);
      return { kind, position: positionOf(id, partition), item: saved, source, token, reused, unrecorded };
    }
    case 'busy':
    case 'key_reused':
    case 'full':
      return { kind: verdict[0] };
    case 'damaged':
      return { kind: 'damaged', position: positionOf(verdict[1], partition) };
    case 'moved':
      return unknownVerdict(reasonOf(new Error(verdict[1])));
  }
}
