// Decides about a repeated or late version by reading those that were saved since. No other save waits for that.
import { type Identity, identityOf } from '../../../../model/content.ts';
import { ServiceFailure } from '../../../../model/errors.ts';
import { arrivalMsOf, type Item } from '../../../../model/item.ts';
import { idOf, isAfter, type ItemPosition, parseItemId } from '../../../../model/log-id.ts';
import { sameContent } from '../../../../model/object-digest.ts';
import type { Contested, Overtaking, SaveCommand, SaveResult, SaveStore } from '../../../../model/ports.ts';
import { itemsBetween } from '../../../../model/request-token.ts';
import { failureOf, reasonOf } from '../../../../redis/connection/faults.ts';
import type { Shards } from '../../../../redis/data/shards.ts';
import { itemOf, tokenIn } from '../../../../redis/data/stream-entry.ts';
import type { Logs } from '../read/read-log.ts';

/** A request whose own version is further back gets the newest as a duplicate. */
const MAX_READ = 100;
/** The same behind later rows of its own upload, because each of those rows would read as many. */
const MAX_OWN_READ = 8;

type Found = { readonly position: ItemPosition; readonly item: Item; readonly token: string };

export class ContestedVersions implements SaveStore {
  readonly #saves: SaveStore;
  readonly #shards: Shards;
  readonly #logs: Logs;

  constructor(saves: SaveStore, shards: Shards, logs: Logs) {
    this.#saves = saves;
    this.#shards = shards;
    this.#logs = logs;
  }

  shardOf(identity: Identity): string {
    return this.#saves.shardOf(identity);
  }

  async commit(commands: readonly SaveCommand[], overtaking?: Overtaking): Promise<readonly SaveResult[]> {
    const results = await this.#saves.commit(commands, overtaking);
    if (!results.some(({ kind }) => kind === 'contested')) return results;
    return results.map((result, i) =>
      result.kind === 'contested'
        ? { ...result, later: this.#decide(commands[i] as SaveCommand, result).catch(unread) }
        : result,
    );
  }

  async #decide({ identity, requesters, version }: SaveCommand, contested: Contested): Promise<SaveResult> {
    const { position, since, isRetry, content } = contested;
    const token = requesters[0]?.token ?? '';
    const newest = await this.#read(position);
    const { own, isComplete } = await this.#findOwn(token, newest, since);
    if (own !== null) {
      const ownMark = identityOf(own.item, own.item.source).versionMark ?? '';
      return sameContent(ownMark, identity.versionMark ?? '') ? duplicateOf(own) : { kind: 'key_reused' };
    }
    const duplicate = duplicateOf(newest ?? { position, item: null, token: '' });
    if (content === 'same') return duplicate;
    const arrivedMs = version?.arrivedMs;
    // Neither the arrival nor the line of a redelivery says anything about the age of its event.
    const isRedelivery = isRetry && version?.tokenKind === 'event';
    const isNewestEarlier = newest !== null && arrivedMs !== undefined && arrivalMsOf(newest.item) <= arrivedMs;
    // A request that has had no response yet is concurrent with the others, so it may come after them.
    const isStillFirst = !isRetry && arrivedMs === undefined && isComplete;
    // Within one request, only the order of its items counts.
    const distance = newest && itemsBetween(newest.token, token);
    const comesAfter = distance === null ? isNewestEarlier || isStillFirst : distance > 0;
    if (content !== 'lower' && !isRedelivery && comesAfter) return { kind: 'postponed', examined: idOf(position) };
    return { ...duplicate, isOutdated: true };
  }

  /** The version that this request has saved after `since`. `isComplete`: it has certainly saved no other. */
  async #findOwn(
    token: string,
    newest: Found | null,
    since: string,
  ): Promise<{ own: Found | null; isComplete: boolean }> {
    let laterRows = 0;
    for (let found = newest, count = 1; found !== null; count++) {
      const distance = itemsBetween(found.token, token);
      if (distance === 0) return { own: found, isComplete: true };
      const previous = parseItemId(found.item.details.previousId ?? '');
      if (previous === null || !isAfter(idOf(previous), since) || (distance ?? 0) > 0)
        return { own: null, isComplete: true };
      if (count === MAX_READ || (distance !== null && ++laterRows === MAX_OWN_READ))
        return { own: null, isComplete: false };
      found = await this.#read(previous);
    }
    // An erased version hides those before it. Saving one twice is better than losing it.
    return { own: null, isComplete: true };
  }

  /** Null if it was erased, or its content has expired. */
  async #read(position: ItemPosition): Promise<Found | null> {
    const { partition } = position;
    const entry = await this.#logs.at(this.#shards.shardOf(partition).pages, { partition, id: idOf(position) });
    return entry && { position, item: itemOf(entry, partition), token: tokenIn(entry[1]) };
  }
}

const duplicateOf = ({ position, item, token }: Omit<Found, 'item'> & { readonly item: Item | null }) =>
  ({ kind: 'duplicate', position, item, source: item?.source ?? '', token, reused: [], unrecorded: [] }) as const;

/** The commit is repeated, unless the archive has failed. */
function unread(error: Error): SaveResult | Error {
  if (error instanceof ServiceFailure) return error;
  const reason = reasonOf(error);
  return { kind: 'unknown', failure: failureOf(reason), detail: `the newer versions were not read: ${reason}` };
}
