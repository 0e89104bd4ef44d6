// Completes the results for duplicates whose original has left Redis. The archive is read after the commit, so no other
// save waits for it.
import type { Redis } from 'ioredis';
import { idOf, isAfter, only } from '../../../model/log-id.ts';
import { TooLate } from '../../../lib/object-store/in-time.ts';
import type { Identity } from '../../../model/content.ts';
import { ServiceFailure } from '../../../model/errors.ts';
import type { Overtaking, SaveCommand, SaveStore, SaveResult } from '../../../model/ports.ts';
import { failureOf, reasonOf } from '../../../redis/connection/faults.ts';
import type { Shards } from '../../../redis/data/shards.ts';
import { savedItem } from '../../../redis/data/stream-entry.ts';
import { entryOf } from './archived-entry.ts';
import type { ArchivedItems } from './archived-items.ts';
import { jointWatermarks } from './watermarks.ts';

const ERASED = 'TRYAGAIN the item was erased meanwhile';

type Duplicate = Extract<SaveResult, { kind: 'saved' | 'duplicate' }>;

const lacksOriginal = (result: SaveResult): result is Duplicate => result.kind === 'duplicate' && result.item === null;

/** The commit is repeated. */
export function withoutOriginal(error: Error): SaveResult {
  const reason = reasonOf(error);
  return { kind: 'unknown', failure: failureOf(reason), detail: `the original was not read: ${reason}` };
}

export class ArchivedOriginals implements SaveStore {
  readonly #saves: SaveStore;
  readonly #shards: Shards;
  readonly #archive: ArchivedItems;
  readonly #marksOf: ReturnType<typeof jointWatermarks>;

  constructor(saves: SaveStore, shards: Shards, archive: ArchivedItems) {
    this.#saves = saves;
    this.#shards = shards;
    this.#archive = archive;
    this.#marksOf = jointWatermarks(shards);
  }

  shardOf(identity: Identity): string {
    return this.#saves.shardOf(identity);
  }

  async commit(commands: readonly SaveCommand[], overtaking?: Overtaking): Promise<readonly SaveResult[]> {
    const results = await this.#saves.commit(commands, overtaking);
    if (!results.some(lacksOriginal)) return results;
    const complete = (result: SaveResult, i: number): Promise<SaveResult> =>
      lacksOriginal(result)
        ? this.#complete(commands[i] as SaveCommand, result).catch(withoutOriginal)
        : Promise.resolve(result);
    return Promise.all(results.map(complete));
  }

  /** Waits only for Redis. */
  async #complete(command: SaveCommand, result: Duplicate): Promise<SaveResult> {
    const { partition } = result.position;
    const id = idOf(result.position);
    const redis = this.#shards.shardOf(partition).commands;
    const marks = await this.#marksOf(redis, partition);
    if (!isAfter(id, marks.expired)) return result;
    const later = this.#withOriginal(redis, result, id).catch((error: Error) => withoutArchive(error, command, result));
    return { ...result, later };
  }

  async #withOriginal(redis: Redis, result: Duplicate, id: string): Promise<SaveResult> {
    const { partition } = result.position;
    const item = await this.#archive.item(redis, partition, id);
    if (item !== null) return { ...result, item: savedItem(entryOf(item)[1]), source: item.source, token: item.token };
    // A repair of the archive can have left only its key.
    const [key] = await this.#archive.keys(redis, partition, only(id), 1);
    return key === undefined ? withoutOriginal(new Error(ERASED)) : { ...result, source: key.source };
  }
}

/**
 * The sender of a webhook gets only the id, unless the item may be that of another source. All other responses need the original.
 * A slow archive is asked again: a busy instance also gets repeated requests, and only the original tells them from duplicates.
 */
function withoutArchive(error: Error, { item, other }: SaveCommand, result: Duplicate): SaveResult | Error {
  if (!(error instanceof ServiceFailure)) return withoutOriginal(error);
  if (item.original === undefined || other !== undefined) return error;
  return error.cause instanceof TooLate ? withoutOriginal(error) : result;
}
