// Binds idempotency keys to items before these are saved, because key and item are usually on different masters.
import { readFileSync } from 'node:fs';
import type { Identity } from '../../../../model/content.ts';
import { ServiceFailure } from '../../../../model/errors.ts';
import { keyRecordOf } from '../../../../model/object-digest.ts';
import type { SaveRequest } from '../../../../model/save.ts';
import { retryUntil } from '../../../../model/retry.ts';
import { failureOf, reasonOf, type UnconfirmedReason } from '../../../../redis/connection/faults.ts';
import { type AckObserver, type ScriptResult, ScriptWhenFull } from '../../../../redis/confirm/confirmed-script.ts';
import { keyLine, newRecordsKey, partitionLockKey, partitionOfToken, recordKey } from '../../../../redis/data/keys.ts';
import { IDEMPOTENCY_KEY_TTL_SECONDS } from './save-script.ts';
import type { Shard, Shards } from '../../../../redis/data/shards.ts';

const SOURCE = readFileSync(new URL('reserve-keys.lua', import.meta.url), 'utf8');
const MAX_WAITING = 10_000;
/** Limits how long a script blocks Redis. */
const MAX_BATCH = 500;

/** The request token of an idempotency key, and the item that it is for. */
type KeyReservation = Pick<SaveRequest, 'token' | 'identity' | 'deadlineMs'>;
type Waiting = KeyReservation & {
  readonly resolve: (isOurs: boolean) => void;
  readonly reject: (error: Error) => void;
};

/** Whether an archiver is freeing memory at the master of this partition. */
type IsFreeingMemory = (partition: number) => Promise<boolean>;

export class KeyReservations {
  readonly #shards: Shards;
  readonly #script: ScriptWhenFull;
  readonly #isFreeingMemory: IsFreeingMemory;
  /** The reservations that wait for the next batch. A shard has an entry only while `#sendAll` is due or running. */
  readonly #gathering = new Map<Shard, Waiting[]>();
  #waiting = 0;

  constructor(shards: Shards, observer: AckObserver, isFreeingMemory: IsFreeingMemory = async () => false) {
    this.#shards = shards;
    this.#isFreeingMemory = isFreeingMemory;
    this.#script = new ScriptWhenFull(SOURCE, observer);
  }

  /** See `OpenStore.reserveKey`. */
  async reserve(reservation: KeyReservation): Promise<boolean> {
    if (this.#waiting >= MAX_WAITING) throw new ServiceFailure('overloaded', 'too many idempotency keys wait');
    this.#waiting++;
    try {
      return await retryUntil(reservation.deadlineMs, () => this.#attempt(reservation), isTemporary);
    } finally {
      this.#waiting--;
    }
  }

  /** While memory is being freed, a key waits for it as its item would. */
  #attempt(reservation: KeyReservation): Promise<boolean> {
    return this.#reserveOnce(reservation).catch(async (error: Error) => {
      const mayWait = isFull(error) && (await this.#isFreeingMemory(this.#partitionOf(reservation)));
      throw mayWait ? new ServiceFailure('overloaded', 'Redis is full') : error;
    });
  }

  #reserveOnce(key: KeyReservation): Promise<boolean> {
    return new Promise((resolve, reject) => {
      const reservation = { ...key, resolve, reject };
      let shard: Shard;
      try {
        shard = this.#shards.shardOf(this.#partitionOf(reservation));
      } catch (error) {
        reject(notReserved(reasonOf(error as Error)));
        return;
      }
      const others = this.#gathering.get(shard);
      if (others !== undefined) {
        others.push(reservation);
        return;
      }
      this.#gathering.set(shard, [reservation]);
      setImmediate(() => void this.#sendAll(shard));
    });
  }

  /**
   * Sends one batch at a time, because saves use the same connection. While a replica is silent, each WAIT blocks it until
   * the timeout.
   */
  async #sendAll(shard: Shard): Promise<void> {
    const reservations = this.#gathering.get(shard) ?? [];
    while (reservations.length > 0) await this.#send(shard, reservations.splice(0, MAX_BATCH));
    this.#gathering.delete(shard);
  }

  async #send({ commits }: Shard, reservations: readonly Waiting[]): Promise<void> {
    const byPartition = Map.groupBy(reservations, (reservation) => this.#partitionOf(reservation));
    const records = [...byPartition].map(([partition, group]) =>
      keyLine([
        partitionLockKey(this.#shards.keyspace, partition),
        newRecordsKey(this.#shards.keyspace, partition),
        ...group.map(({ token }) => recordKey(this.#shards.keyspace, token)),
      ]),
    );
    const ordered = [...byPartition.values()].flat();
    const digests = Buffer.concat(ordered.map(({ identity }) => recordedOf(identity)));
    const args = [String(IDEMPOTENCY_KEY_TTL_SECONDS), records.join('\n'), digests];
    answer(ordered, await this.#script.run(commits, { keys: [], args }));
  }

  #partitionOf({ token }: KeyReservation): number {
    return partitionOfToken(this.#shards.keyspace, token);
  }
}

const recordedOf = ({ hex, versionMark }: Identity): Buffer =>
  Buffer.from(versionMark === undefined ? hex : keyRecordOf(hex, versionMark), 'hex');

const isFull = (error: Error): boolean => error instanceof ServiceFailure && error.code === 'storage-full';
const isTemporary = (error: Error): boolean => error instanceof ServiceFailure && !isFull(error);

function answer(reservations: readonly Waiting[], result: ScriptResult): void {
  reservations.forEach(({ resolve, reject }, i) => {
    if (result.kind !== 'confirmed') return reject(notReserved(result.reason));
    const reply = (result.reply as (number | string)[])[i];
    if (typeof reply === 'string') reject(notReserved(reasonOf(new Error(reply))));
    else if (reply === -1) reject(notReserved('oom'));
    else resolve(reply === 1);
  });
}

const notReserved = (reason: UnconfirmedReason): ServiceFailure =>
  new ServiceFailure(failureOf(reason), `the idempotency key is not confirmed: ${reason}`);
