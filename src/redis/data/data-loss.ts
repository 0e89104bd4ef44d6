// Notices that acknowledged items have vanished: Redis came back empty, from a snapshot, or as a replica that lagged.
import { randomUUID } from 'node:crypto';
import type { Redis } from 'ioredis';
import { isBefore, type ItemPosition, positionOf } from '../../model/log-id.ts';
import type { SaveResult } from '../../model/ports.ts';
import type { Meta } from './data-version.ts';
import { countsKey, type Keyspace, metaKey } from './keys.ts';
import { addToMeta } from './meta-hash.ts';

/** Each loss is a field of the first meta hash, with its time in the name. So all instances report it, also after a restart. */
const LOST = 'lost:';
const REPORT_FOR_MS = 24 * 3_600_000;

const REPLACED = 'Redis came back empty, or with other data';
const OLDER = 'the newest items are missing in Redis';
const CONSEQUENCE = 'Acknowledged items are lost, and their duplicates are saved again';
const REBUILT = 'the archiver has brought back what the archive had';
const REBUILT_CONSEQUENCE = 'Items, erasures and confirmations of the last seconds before the loss can be missing';

const lostField = (): string => `${LOST}${new Date().toISOString().slice(0, 16)}Z`;

/** For the meta hash of a Redis that has lost data under a running archiver. */
export const rebuiltNote = (): Meta => ({ [lostField()]: REBUILT });

/**
 * For the first meta hash: consumers may have confirmed versions that Redis lacks. features/delivery/redis/versions.lua
 * reads it.
 */
export const lostVersionsNote = (): Meta => ({ [`versions lost ${Date.now()}`]: '1' });

type LossObserver = {
  /** This instance has found a loss. */
  noticed(text: string): void;
  /** After each check: the losses of the last day in one sentence, or null. */
  reported(report: string | null): void;
};

/** For one master only, because a Redis Cluster has no common clock. */
export class DataLoss {
  readonly #keyspace: Keyspace;
  readonly #observer: LossObserver;
  /** Data gets a random id once. One that we have seen before is no news: the data was brought back. */
  readonly #dataIds = new Set<string | undefined>();
  /** The newest item that this instance has saved. */
  #newest: ItemPosition | null = null;

  constructor(keyspace: Keyspace, observer: LossObserver) {
    this.#keyspace = keyspace;
    this.#observer = observer;
  }

  acknowledged(results: readonly SaveResult[]): void {
    for (const result of results) {
      if (result.kind !== 'saved') continue;
      if (this.#newest === null || isBefore(this.#newest, result.position)) this.#newest = result.position;
    }
  }

  /** Call it regularly, and before the first save on a connection: a new item would hide that older ones are missing. */
  async check(redis: Redis): Promise<void> {
    // If Redis fails, the next call finds the same.
    await this.#compare(redis).catch(() => {});
  }

  async #compare(redis: Redis): Promise<void> {
    const key = metaKey(this.#keyspace, 0);
    const [hasSeenData, newest] = [this.#dataIds.size > 0, this.#newest];
    const [found, clock] = await Promise.all([redis.hgetall(key), redis.hget(countsKey(this.#keyspace, 0), 'clock')]);
    let loss: string | null = null;
    if (hasSeenData && !this.#dataIds.has(found['id'])) loss = REPLACED;
    else if (newest !== null && isBefore(positionOf(clock ?? '0-0', 0), newest)) loss = OLDER;

    const fields = { id: randomUUID(), ...(loss !== null && { [lostField()]: loss, ...lostVersionsNote() }) };
    // The write fails at a replica, which may only be behind.
    const meta = loss === null && 'id' in found ? found : await addToMeta(redis, key, fields);
    this.#dataIds.add(meta['id']);
    this.#observer.reported(reportOf(meta, key));
    if (loss === null) return;
    if (this.#newest === newest) this.#newest = null;
    this.#observer.noticed(`data has vanished: ${loss}. ${CONSEQUENCE}. See DataLost in docs/runbook.md`);
  }
}

function reportOf(meta: Meta, key: string): string | null {
  const isRecent = (field: string): boolean => Date.now() - Date.parse(field.slice(LOST.length)) < REPORT_FOR_MS;
  const fields = Object.keys(meta).filter((field) => field.startsWith(LOST) && isRecent(field));
  const last = fields.toSorted().at(-1);
  if (last === undefined) return null;
  const end = `This message ends after a day, or with HDEL ${key} ${fields.join(' ')}`;
  const consequence = meta[last] === REBUILT ? REBUILT_CONSEQUENCE : CONSEQUENCE;
  return `data vanished at ${last.slice(LOST.length)}: ${meta[last]}. ${consequence}: follow DataLost in docs/runbook.md. ${end}`;
}
