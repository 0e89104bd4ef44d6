// Completes the verdicts about duplicates whose original has left Redis. The archive is read after the commit, so no other
// save waits for it.
import type { Redis } from 'ioredis';
import { idOf, isEmpty, only } from '../../../model/log-id.ts';
import { TooLate } from '../../../lib/object-store/in-time.ts';
import type { Identity } from '../../../model/content.ts';
import { ServiceFailure } from '../../../model/errors.ts';
import type { Overtaking, SaveCommand, SaveStore, Verdict } from '../../../model/ports.ts';
import { failureOf, reasonOf } from '../../../redis/connection/faults.ts';
import type { Shards } from '../../../redis/data/shards.ts';
import { savedItem } from '../../../redis/data/stream-entry.ts';
import { entryOf } from './archived-entry.ts';
import type { ArchivedItems } from './archived-items.ts';
import { divide, readWatermarks } from './watermarks.ts';

const ERASED = 'TRYAGAIN the item was erased meanwhile';

type Duplicate = Extract<Verdict, { kind: 'saved' | 'duplicate' }>;

const lacksOriginal = (verdict: Verdict): verdict is Duplicate => verdict.kind === 'duplicate' && verdict.item === null;

/** The commit is repeated. */
export function withoutOriginal(error: Error): Verdict {
  const reason = reasonOf(error);
  return { kind: 'unknown', failure: failureOf(reason), detail: `the original was not read: ${reason}` };
}

export class ArchivedOriginals implements SaveStore {
  readonly #saves: SaveStore;
  readonly #shards: Shards;
  readonly #archive: ArchivedItems;

  constructor(saves: SaveStore, shards: Shards, archive: ArchivedItems) {
    this.#saves = saves;
    this.#shards = shards;
    this.#archive = archive;
  }

  shardOf(identity: Identity): string {
    return this.#saves.shardOf(identity);
  }

  async commit(commands: readonly SaveCommand[], overtaking?: Overtaking): Promise<readonly Verdict[]> {
    const verdicts = await this.#saves.commit(commands, overtaking);
    if (!verdicts.some(lacksOriginal)) return verdicts;
    const complete = (verdict: Verdict, i: number): Promise<Verdict> =>
      lacksOriginal(verdict)
        ? this.#complete(commands[i] as SaveCommand, verdict).catch(withoutOriginal)
        : Promise.resolve(verdict);
    return Promise.all(verdicts.map(complete));
  }

  /** Waits only for Redis. */
  async #complete(command: SaveCommand, verdict: Duplicate): Promise<Verdict> {
    const { partition } = verdict.position;
    const id = idOf(verdict.position);
    const redis = this.#shards.shardOf(partition).commands;
    const marks = await readWatermarks(redis, this.#shards.keyspace, partition);
    if (!isEmpty(divide(only(id), marks).expired)) return verdict;
    const later = this.#withOriginal(redis, verdict, id).catch((error: Error) =>
      withoutArchive(error, command, verdict),
    );
    return { ...verdict, later };
  }

  async #withOriginal(redis: Redis, verdict: Duplicate, id: string): Promise<Verdict> {
    const { partition } = verdict.position;
    const item = await this.#archive.item(redis, partition, id);
    if (item !== null) return { ...verdict, item: savedItem(entryOf(item)[1]), source: item.source, token: item.token };
    // A repair of the archive can have left only its key.
    const [key] = await this.#archive.keys(redis, partition, only(id), 1);
    return key === undefined ? withoutOriginal(new Error(ERASED)) : { ...verdict, source: key.source };
  }
}

/**
 * The sender of a webhook gets only the id, unless the item may be that of another source. All other responses need the original.
 * A slow archive is asked again: a busy instance also gets repeated requests, and only the original tells them from duplicates.
 */
function withoutArchive(error: Error, { item, other }: SaveCommand, verdict: Duplicate): Verdict | Error {
  if (!(error instanceof ServiceFailure)) return withoutOriginal(error);
  if (item.original === undefined || other !== undefined) return error;
  return error.cause instanceof TooLate ? withoutOriginal(error) : verdict;
}
