// A burst can fill Redis faster than the archiver empties it. New items then wait for room instead of being rejected.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Identity } from '../../items/content.ts';
import type { SaveCommand, SaveStore, Verdict } from '../../items/ports.ts';
import { countsKey, partitionOf } from '../data/keys.ts';
import type { Shards } from '../data/shards.ts';

/** An archiver that has freed nothing for so long is down, or cannot trim. Then nobody waits for it. */
const MAX_SILENCE_MS = 10_000;
/** Each retry sends the contents again, which takes CPU time that the archiver needs. */
const PAUSE_MS = 100;

export class RoomWait implements SaveStore {
  readonly #saves: SaveStore;
  readonly #shards: Shards;

  constructor(saves: SaveStore, shards: Shards) {
    this.#saves = saves;
    this.#shards = shards;
  }

  shardOf(identity: Identity): string {
    return this.#saves.shardOf(identity);
  }

  async commit(commands: readonly SaveCommand[]): Promise<readonly Verdict[]> {
    const verdicts = await this.#saves.commit(commands);
    if (!verdicts.some(isFull)) return verdicts;
    const later = this.#afterPause((commands[0] as SaveCommand).identity);
    return verdicts.map((verdict) => (isFull(verdict) ? { kind: 'full', later } : verdict));
  }

  async #afterPause(identity: Identity): Promise<Verdict> {
    if (!(await this.#isMakingRoom(identity).catch(() => false))) return { kind: 'full' };
    await sleep(PAUSE_MS);
    return { kind: 'making_room' };
  }

  /** On the master of this item, and by its clock. */
  async #isMakingRoom(identity: Identity): Promise<boolean> {
    const { keyspace } = this.#shards;
    const shard = this.#shards.shardOf(partitionOf(keyspace, identity));
    const relievedAt = (partition: number) => shard.commands.hget(countsKey(keyspace, partition), 'relieved');
    const [[seconds], times] = await Promise.all([
      shard.commands.time(),
      Promise.all(this.#shards.partitionsOf(shard).map(relievedAt)),
    ]);
    return times.some((ms) => Math.abs(Number(seconds) * 1_000 - Number(ms)) < MAX_SILENCE_MS);
  }
}

const isFull = ({ kind }: Verdict): boolean => kind === 'full';
