// Has a save also look for the other digest that its content can have in data from before 2.0, see features/old-digests/README.md.
import { type Identity, spareDigestOf } from '../../../model/content.ts';
import { ServiceFailure } from '../../../model/errors.ts';
import { idOf, isAfter, only } from '../../../model/log-id.ts';
import type { Overtaking, SaveCommand, SaveStore, SaveResult } from '../../../model/ports.ts';
import { countsKey } from '../../../redis/data/keys.ts';
import type { Shards } from '../../../redis/data/shards.ts';
import type { ArchivedItems } from '../../archive/redis/archived-items.ts';
import { withoutOriginal } from '../../archive/redis/archived-originals.ts';

export type OldDigestDeps = {
  readonly shards: Shards;
  readonly archive: Pick<ArchivedItems, 'keys'>;
  readonly hasOldDigests: () => boolean;
  /** Only its source shows that an item is an event if its content has expired, or if release 0.3.0 or earlier has saved it. */
  readonly isWebhookSource?: ((source: string) => boolean) | undefined;
  readonly hasWebhookSources?: (() => boolean) | undefined;
};

type Duplicate = Extract<SaveResult, { kind: 'saved' | 'duplicate' }>;

export class OldDigestSaves implements SaveStore {
  readonly #saves: SaveStore;
  readonly #deps: OldDigestDeps;

  constructor(saves: SaveStore, deps: OldDigestDeps) {
    this.#saves = saves;
    this.#deps = deps;
  }

  shardOf(identity: Identity): string {
    return this.#saves.shardOf(identity);
  }

  commit(commands: readonly SaveCommand[], overtaking?: Overtaking): Promise<readonly SaveResult[]> {
    return this.#deps.hasOldDigests()
      ? this.#commit(commands.map(withOtherDigest), overtaking)
      : this.#saves.commit(commands, overtaking);
  }

  async #commit(commands: readonly SaveCommand[], overtaking?: Overtaking): Promise<readonly SaveResult[]> {
    const results = await this.#saves.commit(commands, overtaking);
    const withSources = results.map((result, i) => this.#withSource(commands[i] as SaveCommand, result));
    return this.#checked(commands, withSources);
  }

  /** Repeats the saves that met an item of somebody else, in one commit: all others would wait behind one commit for each. */
  #checked(commands: readonly SaveCommand[], results: readonly SaveResult[]): SaveResult[] {
    const repeated: SaveCommand[] = [];
    const again = Promise.withResolvers<readonly SaveResult[]>();
    const checked = results.map((result, i): SaveResult => {
      const command = commands[i] as SaveCommand;
      if (result.kind !== 'duplicate' || command.other === undefined) return result;
      if (result.later !== undefined) {
        const check = (read: SaveResult | Error) =>
          read instanceof Error ? read : finalAt(0, this.#checked([command], [read]));
        return { ...result, later: result.later.then(check) };
      }
      const retry = this.#retryOf(command, result);
      if (retry === null) return result;
      const at = repeated.push(retry) - 1;
      return { ...result, later: again.promise.then((all) => finalAt(at, all)).catch((error: Error) => error) };
    });
    if (repeated.length > 0) again.resolve(this.#commit(repeated));
    return checked;
  }

  /** Null if the save is a duplicate of this item. */
  #retryOf({ other, ...command }: SaveCommand, { item, source, position }: Duplicate): SaveCommand | null {
    if (other?.kind !== 'spare') return source === '' || source === command.requesters[0]?.source ? null : command;
    if (item?.original === undefined && this.#deps.isWebhookSource?.(source) !== true) return null;
    const besideEvent = idOf(position);
    // Then it has the spare digest, so a client has posted it.
    return besideEvent === other.besideEvent ? null : { ...command, other: { ...other, besideEvent } };
  }

  /** Of an item without a content, only the archive may know the source. */
  #withSource(command: SaveCommand, result: SaveResult): SaveResult {
    const { other } = command;
    if (result.kind !== 'duplicate' || other === undefined || result.item !== null || result.source) return result;
    if (other.kind === 'spare' && this.#deps.hasWebhookSources?.() === false) return result;
    const complete = async (read: SaveResult | Error): Promise<SaveResult | Error> => {
      if (read instanceof Error || read.kind !== 'duplicate' || read.item !== null || read.source) return read;
      try {
        return { ...read, source: await this.#sourceOf(read, other.kind) };
      } catch (error) {
        if (!(error instanceof ServiceFailure)) return withoutOriginal(error as Error);
        // Otherwise an archive that is down would stop all repeated posts, for the few that equal an old event.
        return other.kind === 'spare' ? read : error;
      }
    };
    return { ...result, later: (result.later ?? Promise.resolve(result)).then(complete) };
  }

  /** Empty if nobody knows it. */
  async #sourceOf({ position }: Duplicate, kind: 'shared' | 'spare'): Promise<string> {
    const { shards, archive } = this.#deps;
    const [{ partition }, id] = [position, idOf(position)];
    const redis = shards.shardOf(partition).commands;
    const isWithin = async (...names: string[]): Promise<boolean> => {
      const marks = await redis.hmget(countsKey(shards.keyspace, partition), ...names);
      return marks.some((mark) => mark !== null && !isAfter(id, mark));
    };
    if (!(await isWithin('sealed'))) return '';
    const [key] = await archive.keys(redis, partition, only(id), 1);
    // Until a forgotten item has left the index, it must not turn an event of another source into a duplicate.
    return key?.source ?? (kind === 'shared' && (await isWithin('forgotten', 'unfiled')) ? NO_SENDER : '');
  }
}

/** Names of sources contain no space. */
const NO_SENDER = ' ';

function withOtherDigest(command: SaveCommand): SaveCommand {
  const { identity, item, requesters } = command;
  if (identity.ofContent !== undefined) return { ...command, other: { kind: 'shared', hex: identity.ofContent } };
  if (item.details.dedupKey !== undefined || item.original !== undefined || command.version !== undefined)
    return command;
  return { ...command, other: { kind: 'spare', hex: spareDigestOf(identity.hex, requesters[0]?.source ?? '') } };
}

async function finalAt(index: number, results: readonly SaveResult[]): Promise<SaveResult | Error> {
  const result = results[index] as SaveResult;
  return 'later' in result ? result.later : result;
}
