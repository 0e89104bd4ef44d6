// A burst can fill Redis faster than the archiver empties it. New items then wait for room instead of being rejected.
// They are sent again only when they fit, because each attempt takes CPU time that the archiver and Redis need.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Identity } from '../../items/content.ts';
import type { SaveCommand, SaveStore, Verdict } from '../../items/ports.ts';
import { stillFull } from '../../items/still-full.ts';
import { readMemory } from '../connection/node-info.ts';
import { countsKey, partitionOf } from '../data/keys.ts';
import type { Shard, Shards } from '../data/shards.ts';

/** An archiver that has made no progress for so long is down, or cannot trim. Then nobody waits for it. */
const MAX_SILENCE_MS = 10_000;
/** Between two looks at the memory of a master. */
const PAUSE_MS = 100;
/** About what an item takes besides its content. */
const ENTRY_BYTES = 512;
const SEND_AGAIN: Verdict = { kind: 'making_room' };

/** The free memory that no waiting item has taken yet. Null if no archiver makes room. */
type Room = { freeBytes: number } | null;

export class RoomWait implements SaveStore {
  readonly #saves: SaveStore;
  readonly #shards: Shards;
  readonly #watch: RoomWatch;

  constructor(saves: SaveStore, shards: Shards, watch = new RoomWatch(shards)) {
    this.#saves = saves;
    this.#shards = shards;
    this.#watch = watch;
  }

  shardOf(identity: Identity): string {
    return this.#saves.shardOf(identity);
  }

  async commit(commands: readonly SaveCommand[]): Promise<readonly Verdict[]> {
    const verdicts = await this.#saves.commit(commands);
    if (!verdicts.some((verdict, i) => needsRoom(verdict, commands[i] as SaveCommand))) return verdicts;
    return verdicts.map((verdict, i) => {
      const command = commands[i] as SaveCommand;
      return needsRoom(verdict, command)
        ? { kind: 'full', later: this.#afterLook(command, withoutWaiting(verdict)) }
        : verdict;
    });
  }

  async #afterLook(command: SaveCommand, withoutArchiver: Verdict): Promise<Verdict> {
    const room = await this.#watch.next(partitionOf(this.#shards.keyspace, command.identity));
    if (room === null) return withoutArchiver;
    // Before compression, which leaves a share of the room to the other instances.
    const { content } = command.item;
    const bytes = ENTRY_BYTES + (content.bytes ?? content.text).length;
    // After a wait, only a new commit may decide: the item can have been saved or erased meanwhile.
    if (bytes > room.freeBytes) return stillFull(() => this.#afterLook(command, SEND_AGAIN));
    room.freeBytes -= bytes;
    return SEND_AGAIN;
  }
}

/** Looks at the memory of the masters. All who wait for one master share each look. */
export class RoomWatch {
  /** How many looks have found an archiver at work. */
  waits = 0;
  readonly #shards: Shards;
  readonly #looks = new Map<Shard, Promise<Room>>();

  constructor(shards: Shards) {
    this.#shards = shards;
  }

  /** At the master of this partition, after a short pause. Never rejects. */
  async next(partition: number): Promise<Room> {
    try {
      const shard = this.#shards.shardOf(partition);
      const look = this.#looks.get(shard) ?? this.#look(shard).finally(() => this.#looks.delete(shard));
      this.#looks.set(shard, look);
      return await look;
    } catch {
      // Redis may be failing over, so let the save try again.
      return { freeBytes: Infinity };
    }
  }

  async #look(shard: Shard): Promise<Room> {
    if (!(await this.#isMakingRoom(shard))) return null;
    this.waits++;
    await sleep(PAUSE_MS);
    const { usedBytes, limitBytes } = await readMemory(shard.commands);
    return { freeBytes: limitBytes === 0 ? Infinity : limitBytes - usedBytes };
  }

  /** By the clock of this master. */
  async #isMakingRoom(shard: Shard): Promise<boolean> {
    const { keyspace } = this.#shards;
    const relievedAt = (partition: number) => shard.commands.hget(countsKey(keyspace, partition), 'relieved');
    const [[seconds], times] = await Promise.all([
      shard.commands.time(),
      Promise.all(this.#shards.partitionsOf(shard).map(relievedAt)),
    ]);
    return times.some((ms) => Math.abs(Number(seconds) * 1_000 - Number(ms)) < MAX_SILENCE_MS);
  }
}

/** A new item, or a duplicate whose requests all have a new idempotency key, which Redis must remember. */
const needsRoom = (verdict: Verdict, { claims }: SaveCommand): boolean =>
  verdict.kind === 'full' || (verdict.kind === 'duplicate' && verdict.unrecorded.length === claims.length);

/** A duplicate still answers requests that have joined, unless its original would have to be read from the archive. */
const withoutWaiting = (verdict: Verdict): Verdict =>
  'item' in verdict && verdict.item !== null ? verdict : { kind: 'full' };
