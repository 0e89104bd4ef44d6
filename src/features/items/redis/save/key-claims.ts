// Binds idempotency keys to items before these are saved, because key and item are usually on different masters.
import { readFileSync } from 'node:fs';
import { ServiceFailure } from '../../../../model/errors.ts';
import type { SaveRequest } from '../../../../model/save.ts';
import { retryUntil } from '../../../../model/retry.ts';
import { failureOf, reasonOf, type UnconfirmedReason } from '../../../../redis/connection/faults.ts';
import { type AckObserver, type ScriptResult, ScriptWhenFull } from '../../../../redis/confirm/confirmed-script.ts';
import { keyLine, newRecordsKey, partitionLockKey, partitionOfToken, recordKey } from '../../../../redis/data/keys.ts';
import { IDEMPOTENCY_KEY_TTL_SECONDS } from './save-script.ts';
import type { Shard, Shards } from '../../../../redis/data/shards.ts';

const SOURCE = readFileSync(new URL('claim-keys.lua', import.meta.url), 'utf8');
const MAX_WAITING = 10_000;
/** Limits how long a script blocks Redis. */
const MAX_BATCH = 500;

/** The request token of an idempotency key, and the item that it is for. */
type KeyClaim = Pick<SaveRequest, 'token' | 'identity' | 'deadlineMs'>;
type Waiting = KeyClaim & {
  readonly resolve: (isOurs: boolean) => void;
  readonly reject: (error: Error) => void;
};

/** Whether an archiver is freeing memory at the master of this partition. */
type IsMakingRoom = (partition: number) => Promise<boolean>;

export class KeyClaims {
  readonly #shards: Shards;
  readonly #script: ScriptWhenFull;
  readonly #isMakingRoom: IsMakingRoom;
  /** The claims that wait for the next batch. A shard has an entry only while `#sendAll` is due or running. */
  readonly #gathering = new Map<Shard, Waiting[]>();
  #waiting = 0;

  constructor(shards: Shards, observer: AckObserver, isMakingRoom: IsMakingRoom = async () => false) {
    this.#shards = shards;
    this.#isMakingRoom = isMakingRoom;
    this.#script = new ScriptWhenFull(SOURCE, observer);
  }

  /** See `OpenStore.claimKey`. */
  async claim(claim: KeyClaim): Promise<boolean> {
    if (this.#waiting >= MAX_WAITING) throw new ServiceFailure('overloaded', 'too many idempotency keys wait');
    this.#waiting++;
    try {
      return await retryUntil(claim.deadlineMs, () => this.#attempt(claim), isTemporary);
    } finally {
      this.#waiting--;
    }
  }

  /** While room is being made, a key waits for it as its item would. */
  #attempt(claim: KeyClaim): Promise<boolean> {
    return this.#claimOnce(claim).catch(async (error: Error) => {
      const mayWait = isFull(error) && (await this.#isMakingRoom(this.#partitionOf(claim)));
      throw mayWait ? new ServiceFailure('overloaded', 'Redis is full') : error;
    });
  }

  #claimOnce(key: KeyClaim): Promise<boolean> {
    return new Promise((resolve, reject) => {
      const claim = { ...key, resolve, reject };
      let shard: Shard;
      try {
        shard = this.#shards.shardOf(this.#partitionOf(claim));
      } catch (error) {
        reject(notClaimed(reasonOf(error as Error)));
        return;
      }
      const others = this.#gathering.get(shard);
      if (others !== undefined) {
        others.push(claim);
        return;
      }
      this.#gathering.set(shard, [claim]);
      setImmediate(() => void this.#sendAll(shard));
    });
  }

  /**
   * Sends one batch at a time, because saves use the same connection. While a replica is silent, each WAIT blocks it until
   * the timeout.
   */
  async #sendAll(shard: Shard): Promise<void> {
    const claims = this.#gathering.get(shard) ?? [];
    while (claims.length > 0) await this.#send(shard, claims.splice(0, MAX_BATCH));
    this.#gathering.delete(shard);
  }

  async #send({ commits }: Shard, claims: readonly Waiting[]): Promise<void> {
    const byPartition = Map.groupBy(claims, (claim) => this.#partitionOf(claim));
    const records = [...byPartition].map(([partition, group]) =>
      keyLine([
        partitionLockKey(this.#shards.keyspace, partition),
        newRecordsKey(this.#shards.keyspace, partition),
        ...group.map(({ token }) => recordKey(this.#shards.keyspace, token)),
      ]),
    );
    const ordered = [...byPartition.values()].flat();
    const digests = Buffer.concat(ordered.map(({ identity }) => identity.digest));
    const args = [String(IDEMPOTENCY_KEY_TTL_SECONDS), records.join('\n'), digests];
    answer(ordered, await this.#script.run(commits, { keys: [], args }));
  }

  #partitionOf({ token }: KeyClaim): number {
    return partitionOfToken(this.#shards.keyspace, token);
  }
}

const isFull = (error: Error): boolean => error instanceof ServiceFailure && error.code === 'storage-full';
const isTemporary = (error: Error): boolean => error instanceof ServiceFailure && !isFull(error);

function answer(claims: readonly Waiting[], result: ScriptResult): void {
  claims.forEach(({ resolve, reject }, i) => {
    if (result.kind !== 'confirmed') return reject(notClaimed(result.reason));
    const reply = (result.reply as (number | string)[])[i];
    if (typeof reply === 'string') reject(notClaimed(reasonOf(new Error(reply))));
    else if (reply === -1) reject(notClaimed('oom'));
    else resolve(reply === 1);
  });
}

const notClaimed = (reason: UnconfirmedReason): ServiceFailure =>
  new ServiceFailure(failureOf(reason), `the idempotency key is not confirmed: ${reason}`);
