// See `HoldingStore`. All of it is in the first partition.
import { hash, randomUUID } from 'node:crypto';
import type { Redis } from 'ioredis';
import type { ListingTurn } from '../../../lib/object-store/listing-turn.ts';
import type { HoldingStore, Turn } from '../ports.ts';
import { readKeptCounts } from '../../../redis/data/kept-counts.ts';
import { metaKey, partitionLockKey } from '../../../redis/data/keys.ts';
import { listingTurnOf } from '../../../redis/data/listing-turn.ts';
import { addToMeta } from '../../../redis/data/meta-hash.ts';
import type { Shards } from '../../../redis/data/shards.ts';
import { ContentLocks } from '../../items/redis/save/content-locks.ts';

/** How long a killed instance delays the saving of held webhooks. */
const TURN_TTL_MS = 3_000;
/** Beginnings of fields in the meta hash. */
const TAKEN_OVER = 'held for ';
const USED = 'holds in ';

/** The owner of held files for the id of an archive or of data. */
export const ownerOf = (id: string): string => hash('sha256', id).slice(0, 12);

/** `fields` are those of the meta hash. */
export const wasUsedIn = (fields: readonly string[], location: string): boolean => fields.includes(USED + location);

export class RedisHoldingStore implements HoldingStore {
  readonly #shards: Shards;
  /** The metrics of locks are about those of contents. */
  readonly #locks = new ContentLocks({ lockAttempted: () => {} });

  constructor(shards: Shards) {
    this.#shards = shards;
  }

  /** The id of the archive comes first, because only that one is the same after a rebuild. */
  async owners(): Promise<[string, ...string[]]> {
    const [found, [archive = null]] = await Promise.all([
      this.#redis.hgetall(this.#metaKey),
      readKeptCounts(this.#redis, this.#shards.keyspace, 0, 'archive'),
    ]);
    const meta = 'id' in found ? found : await addToMeta(this.#redis, this.#metaKey, { id: randomUUID() });
    const data = ownerOf(String(meta['id']));
    const takenOver = Object.keys(meta).flatMap((field) =>
      field.startsWith(TAKEN_OVER) ? [field.slice(TAKEN_OVER.length)] : [],
    );
    return archive === null ? [data, ...takenOver] : [ownerOf(archive), data, ...takenOver];
  }

  async takeOver(owners: readonly string[]): Promise<void> {
    if (owners.length === 0) return;
    await addToMeta(this.#redis, this.#metaKey, Object.fromEntries(owners.map((owner) => [TAKEN_OVER + owner, '1'])));
  }

  async wasUsed(location: string): Promise<boolean> {
    return wasUsedIn(Object.keys(await this.#redis.hgetall(this.#metaKey)), location);
  }

  async remember(location: string): Promise<void> {
    await addToMeta(this.#redis, this.#metaKey, { [USED + location]: '1' });
  }

  listingTurn(folder: string): ListingTurn {
    return listingTurnOf(this.#shards, folder, 'service');
  }

  async takeTurn(): Promise<Turn | null> {
    // Instances of the previous release take the lock under this name, too.
    const key = `${partitionLockKey(this.#shards.keyspace, 0)}:hand-in`;
    const result = (await this.#locks.acquire(this.#redis, [[key]], TURN_TTL_MS)).get(key);
    if (result?.outcome !== 'acquired') return null;
    let { lock } = result;
    const extending = setInterval(() => {
      lock.extend(TURN_TTL_MS).then(
        (extended) => (lock = extended),
        () => (turn.isLost = true),
      );
    }, TURN_TTL_MS / 3).unref();
    const turn = {
      isLost: false,
      release(): void {
        clearInterval(extending);
        // One that cannot be released expires.
        lock.release().catch(() => {});
      },
    };
    return turn;
  }

  get #redis(): Redis {
    return this.#shards.shardOf(0).commands;
  }

  get #metaKey(): string {
    return metaKey(this.#shards.keyspace, 0);
  }
}
