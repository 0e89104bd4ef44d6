// Erases items: reads the identity of the item, then runs erase-item.lua, and retries both until the result is confirmed.
import { readFileSync } from 'node:fs';
import type { Redis } from 'ioredis';
import pLimit from 'p-limit';
import { Identity, possibleDigests } from '../../../model/content.ts';
import { ServiceFailure } from '../../../model/errors.ts';
import { formatItemId, idOf, isBefore, type ItemPosition, NO_ID, only } from '../../../model/log-id.ts';
import type { EraseOutcome } from '../../../model/ports.ts';
import { retryUntil } from '../../../model/retry.ts';
import { isMarkedFor, spaceOf } from '../../../model/space.ts';
import { type AckObserver, ConfirmedScript } from '../../../redis/confirm/confirmed-script.ts';
import { failureOf, reasonOf, type UnconfirmedReason } from '../../../redis/connection/faults.ts';
import { withIds } from '../../../redis/data/ids-in-lua.ts';
import { checkBuckets } from '../../../redis/data/kept-counts.ts';
import {
  archiveKeys,
  countsKey,
  historyKeyStart,
  indexKey,
  itemsKey,
  newRecordsKey,
  partitionKeys,
  partitionLockKey,
  placementOf,
  subscriptionsKey,
} from '../../../redis/data/keys.ts';
import type { Shards } from '../../../redis/data/shards.ts';
import {
  readEntry,
  readExpiredOf,
  savedItem,
  sourceIn,
  type StreamEntry,
  tokenIn,
} from '../../../redis/data/stream-entry.ts';
import type { TrimmedKeys } from '../../archive/redis/trimmed-keys.ts';
import { erasedKeyStart, NOTE_TTL_MS } from '../../items/redis/save/erased-note.ts';

const readScript = (name: string): string => readFileSync(new URL(name, import.meta.url), 'utf8');
const ERASE_SCRIPT = withIds(readScript('erase-item.lua'));
const FIND_SCRIPT = readScript('find-expired.lua');
/** Reading them blocks Redis: for 0.3 ms with 30 entries in each bucket, for 3 ms with 500. */
const BUCKETS_PER_READ = 16;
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
  readonly trimmedKeys: TrimmedKeys;
};

/** `foreign`: the item is in another space. */
type Outcome = EraseOutcome | 'foreign';
/** `webhook` is null for an item that is certainly none. Its fields are empty where they are not known. */
type Erasable = {
  readonly identity: Identity;
  readonly webhook: { readonly token: string; readonly source: string } | null;
};
/** For an item that its source's `forgetAfter` erases. These subscriptions want it, in case they have not read it yet. */
type Due = { readonly wantedBy: readonly string[] };
/** What earlier attempts have found. `mayBeErased`: one got no confirmation, but may have erased the item. */
type History = { mayBeErased: boolean; disagreements: number };

export class RedisItemErasure {
  readonly #deps: ItemErasureDeps;
  readonly #script: ConfirmedScript;
  /** One at a time, because commits on the same connection wait for them. */
  readonly #queue = pLimit(1);
  #waiting = 0;

  constructor(deps: ItemErasureDeps) {
    this.#deps = deps;
    this.#script = new ConfirmedScript(ERASE_SCRIPT, deps.observer);
  }

  /** See `ItemErasure`. A foreign item takes as long as an absent one. */
  async erase(position: ItemPosition, ofSpace: string | null = '', due?: Due): Promise<Outcome> {
    if (position.partition >= this.#deps.shards.keyspace.partitions) return 'absent';
    if (this.#waiting >= MAX_WAITING) throw new ServiceFailure('overloaded', 'too many erasures wait');
    const deadlineMs = performance.now() + this.#deps.deadlineMs;
    const history = { mayBeErased: false, disagreements: 0 };
    let lastFailure: Error = notErased('timeout');
    const attempt = (): Promise<Outcome> => {
      // It may have waited for its turn until now.
      if (performance.now() >= deadlineMs) throw lastFailure;
      return this.#attempt(position, ofSpace, history, due);
    };
    const isTemporary = (error: Error): boolean => {
      lastFailure = error;
      return error instanceof ServiceFailure;
    };
    this.#waiting++;
    return retryUntil(deadlineMs, () => this.#queue(attempt), isTemporary).finally(() => this.#waiting--);
  }

  /** Throws `ServiceFailure` if another attempt can succeed. */
  async #attempt(position: ItemPosition, ofSpace: string | null, history: History, due?: Due): Promise<Outcome> {
    const { keyspace } = this.#deps.shards;
    const { partition } = position;
    const { buckets } = keyspace;
    const { at, found, isForeign } = await this.#read(position, ofSpace).catch((error: Error) => {
      throw notErased(reasonOf(error));
    });
    const erasable = isForeign ? null : found;
    const index = indexKey(
      keyspace,
      partition,
      erasable === null ? 0 : placementOf(keyspace, erasable.identity).bucket,
    );
    const keys = [
      itemsKey(keyspace, partition),
      index,
      countsKey(keyspace, partition),
      partitionLockKey(keyspace, partition),
    ];
    const args = [
      isForeign ? NO_ID : idOf(position),
      erasable?.identity.digest ?? '',
      archiveKeys(keyspace, partition).erased,
      historyKeyStart(keyspace, partition),
      erasable?.webhook && due === undefined ? erasedKeyStart(keyspace, partition) + erasable.identity.hex : '',
      `${Date.now()} ${idOf(position)} ${erasable?.webhook?.token} ${erasable?.webhook?.source}`,
      String(NOTE_TTL_MS),
      newRecordsKey(keyspace, partition),
      archiveKeys(keyspace, partition).digests,
      due === undefined ? '' : JSON.stringify({ ...due, subscriptions: subscriptionsKey(keyspace, partition) }),
    ];
    const result = await this.#script.run(at, { keys, args });
    if (result.kind !== 'confirmed') {
      history.mayBeErased ||= result.mayHaveRun && erasable !== null;
      throw notErased(result.reason);
    }
    if (result.reply !== 'erased') {
      await checkBuckets(at.redis, keyspace, partition, buckets).catch((error: Error) => {
        throw notErased(reasonOf(error));
      });
    }
    if (isForeign) return 'foreign';
    if (result.reply !== 'disagree') return history.mayBeErased ? 'erased' : (result.reply as EraseOutcome);
    if (++history.disagreements < MAX_DISAGREEMENTS) throw notErased('other_master');
    throw new Error(`the index does not name the item ${formatItemId(position)} that the log has`);
  }

  /** Reads on the connection of the script, because another one may lead to a former master with another item under this id. */
  async #read(position: ItemPosition, ofSpace: string | null) {
    const { shards } = this.#deps;
    const { partition } = position;
    const at = shards.shardOf(partition).commits;
    const id = idOf(position);
    const entry = await readEntry(at.redis, itemsKey(shards.keyspace, partition), id);
    if (entry === null) {
      const found = await this.#findRemoved(at.redis, position);
      return { at, found, isForeign: found !== null && ofSpace !== null && !isMarkedFor(found.identity.hex, ofSpace) };
    }
    const [, fields] = entry;
    const source = sourceIn(fields);
    const found: Erasable = {
      identity: await this.#identityIn(at.redis, position, entry),
      webhook: savedItem(fields).original === undefined ? null : { token: tokenIn(fields), source },
    };
    return { at, found, isForeign: ofSpace !== null && spaceOf(source) !== ofSpace };
  }

  /** The identity of an item in the index. */
  async #identityIn(redis: Redis, { partition }: ItemPosition, [id, fields]: StreamEntry): Promise<Identity> {
    const { keyspace } = this.#deps.shards;
    const [likely, ...others] = possibleDigests(savedItem(fields), sourceIn(fields));
    const index = indexKey(keyspace, partition, placementOf(keyspace, new Identity(likely)).bucket);
    const ids = await Promise.all(others.map((hex) => redis.hget(index, new Identity(hex).digest)));
    return new Identity(others[ids.indexOf(id)] ?? likely);
  }

  /** An item whose entry has left the log, or null. An erasure also works while the archive is away. */
  async #findRemoved(redis: Redis, position: ItemPosition): Promise<Erasable | null> {
    const { shards, trimmedKeys } = this.#deps;
    const { partition } = position;
    const id = idOf(position);
    try {
      const [key] = await trimmedKeys(redis, partition, only(id), 1);
      if (key !== undefined) return removed(key.digest, key.source);
    } catch (error) {
      if (!(error instanceof ServiceFailure)) throw error;
      return this.#findInIndex(redis, position);
    }
    const hasExpired = !isBefore(await readExpiredOf(redis, shards.keyspace, partition), position);
    return hasExpired ? this.#findInIndex(redis, position) : null;
  }

  /** Reads up to the whole index of the partition. */
  async #findInIndex(redis: Redis, position: ItemPosition): Promise<Erasable | null> {
    const { partition } = position;
    const { keyspace } = this.#deps.shards;
    const [, , index = ''] = partitionKeys(keyspace, partition);
    for (let first = 0; first < keyspace.buckets; first += BUCKETS_PER_READ) {
      const last = Math.min(first + BUCKETS_PER_READ, keyspace.buckets) - 1;
      const digest = await redis.callBuffer('EVAL', FIND_SCRIPT, 1, index, idOf(position), first, last);
      if (digest !== null) return removed((digest as Buffer).toString('hex'), '');
    }
    return null;
  }
}

const removed = (hex: string, source: string): Erasable => ({
  identity: new Identity(hex),
  webhook: { token: '', source },
});

const notErased = (reason: UnconfirmedReason): ServiceFailure =>
  new ServiceFailure(failureOf(reason), `not erased: ${reason}`);
