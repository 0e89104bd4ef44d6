// Completes the verdicts about duplicates whose original has left Redis. The archive is read after the commit, so no other
// save waits for it.
import type { Redis } from 'ioredis';
import { idOf, isAfter, isEmpty, only } from '../../items/log-id.ts';
import type { ItemKey } from '../../archive/line.ts';
import { TooLate } from '../../files/in-time.ts';
import { Identity } from '../../items/content.ts';
import { ServiceFailure } from '../../items/errors.ts';
import type { Overtaking, SaveCommand, SaveStore, Verdict } from '../../items/ports.ts';
import { failureOf, reasonOf } from '../connection/faults.ts';
import { countsKey } from '../data/keys.ts';
import type { Shards } from '../data/shards.ts';
import { savedItem } from '../data/stream-entry.ts';
import { entryOf } from './archived-entry.ts';
import type { ArchivedItems } from './archived-items.ts';
import { divide, readWatermarks } from './watermarks.ts';

const ERASED = 'TRYAGAIN the item was erased meanwhile';

type Duplicate = Extract<Verdict, { kind: 'saved' | 'duplicate' }>;

const lacksOriginal = (verdict: Verdict): verdict is Duplicate => verdict.kind === 'duplicate' && verdict.item === null;

/** The commit is repeated. */
function unknown(error: Error): Verdict {
  const reason = reasonOf(error);
  return { kind: 'unknown', failure: failureOf(reason), detail: `the original was not read: ${reason}` };
}

export class ArchivedOriginals implements SaveStore {
  readonly #saves: SaveStore;
  readonly #shards: Shards;
  readonly #archive: ArchivedItems;
  readonly #hasWebhookSources: () => boolean;

  constructor(saves: SaveStore, shards: Shards, archive: ArchivedItems, hasWebhookSources = () => true) {
    this.#saves = saves;
    this.#shards = shards;
    this.#archive = archive;
    this.#hasWebhookSources = hasWebhookSources;
  }

  shardOf(identity: Identity): string {
    return this.#saves.shardOf(identity);
  }

  async commit(commands: readonly SaveCommand[], overtaking?: Overtaking): Promise<readonly Verdict[]> {
    const verdicts = await this.#saves.commit(commands, overtaking);
    if (!verdicts.some(lacksOriginal)) return verdicts;
    const complete = (verdict: Verdict, i: number): Promise<Verdict> =>
      lacksOriginal(verdict)
        ? this.#complete(commands[i] as SaveCommand, verdict).catch(unknown)
        : Promise.resolve(verdict);
    return Promise.all(verdicts.map(complete));
  }

  /** Waits only for Redis. */
  async #complete(command: SaveCommand, verdict: Duplicate): Promise<Verdict> {
    const { partition } = verdict.position;
    const id = idOf(verdict.position);
    const redis = this.#shards.shardOf(partition).commands;
    const marks = await readWatermarks(redis, this.#shards.keyspace, partition);
    const hasExpired = !isEmpty(divide(only(id), marks).expired);
    // Of an expired item, the archive knows the source. A post needs it only for `LegacyEvents`.
    const { shared, spare } = command.identity;
    const needsSource = !verdict.source && (shared !== undefined || (spare !== undefined && this.#hasWebhookSources()));
    if (hasExpired && (!needsSource || isAfter(id, marks.sealed))) return verdict;
    const later = hasExpired
      ? this.#withKey(redis, command, verdict, id)
      : this.#withOriginal(redis, command, verdict, id);
    // Otherwise an archive that is down would stop all repeated posts, for the few that equal an event of an earlier release.
    const isKnown = (error: Error): boolean => hasExpired && spare !== undefined && error instanceof ServiceFailure;
    const failed = (error: Error) => (isKnown(error) ? verdict : withoutArchive(error, command, verdict));
    return { ...verdict, later: later.catch(failed) };
  }

  async #withOriginal(redis: Redis, command: SaveCommand, verdict: Duplicate, id: string): Promise<Verdict | Error> {
    const item = await this.#archive.item(redis, verdict.position.partition, id);
    if (item === null) return this.#withKey(redis, command, verdict, id, unknown(new Error(ERASED)));
    if (isOfOtherSource(item, command)) return this.#saveAsOwn(command);
    return { ...verdict, item: savedItem(entryOf(item)[1]), source: item.source, token: item.token };
  }

  /** For an item without a content: it has expired, or release 0.4.0 has given up its file. */
  async #withKey(
    redis: Redis,
    command: SaveCommand,
    verdict: Duplicate,
    id: string,
    withoutKey: Verdict = verdict,
  ): Promise<Verdict | Error> {
    const [key] = await this.#archive.keys(redis, verdict.position.partition, only(id), 1);
    if (key === undefined)
      return (await this.#isForgotten(redis, command, verdict)) ? this.#saveAsOwn(command) : withoutKey;
    return isOfOtherSource(key, command) ? this.#saveAsOwn(command) : { ...verdict, source: key.source };
  }

  /** Until a forgotten item has left the index, it must not turn an event of another source into a duplicate. */
  async #isForgotten(redis: Redis, { identity }: SaveCommand, { position }: Duplicate): Promise<boolean> {
    if (identity.shared === undefined) return false;
    const marks = await redis.hmget(countsKey(this.#shards.keyspace, position.partition), 'forgotten', 'unfiled');
    return marks.some((mark) => mark !== null && !isAfter(idOf(position), mark));
  }

  /** See `findShared` in save-items.lua, which cannot see the source of such an entry. */
  async #saveAsOwn(command: SaveCommand): Promise<Verdict | Error> {
    const [verdict] = (await this.commit([{ ...command, identity: new Identity(command.identity.hex) }])) as [Verdict];
    return 'later' in verdict ? verdict.later : verdict;
  }
}

const isOfOtherSource = ({ digest, source }: ItemKey, { identity, claims }: SaveCommand): boolean =>
  digest === identity.shared && source !== '' && source !== claims[0]?.source;

/**
 * The sender of a webhook with a key gets only the id. All other responses need the original. A slow archive is asked again:
 * a busy instance also gets repeated requests, and only the original tells them from duplicates.
 */
function withoutArchive(error: Error, { identity, item }: SaveCommand, verdict: Duplicate): Verdict | Error {
  if (!(error instanceof ServiceFailure)) return unknown(error);
  if (item.original === undefined || identity.shared !== undefined) return error;
  return error.cause instanceof TooLate ? unknown(error) : verdict;
}
