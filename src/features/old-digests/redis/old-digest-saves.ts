// Has a save also look for the other digest that its content can have in data from before 2.0, see features/old-digests/README.md.
import { type Identity, spareDigestOf } from '../../../model/content.ts';
import { ServiceFailure } from '../../../model/errors.ts';
import { idOf, isAfter, only } from '../../../model/log-id.ts';
import type { Overtaking, SaveCommand, SaveStore, Verdict } from '../../../model/ports.ts';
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

type Duplicate = Extract<Verdict, { kind: 'saved' | 'duplicate' }>;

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

  commit(commands: readonly SaveCommand[], overtaking?: Overtaking): Promise<readonly Verdict[]> {
    return this.#deps.hasOldDigests()
      ? this.#commit(commands.map(withOtherDigest), overtaking)
      : this.#saves.commit(commands, overtaking);
  }

  async #commit(commands: readonly SaveCommand[], overtaking?: Overtaking): Promise<readonly Verdict[]> {
    const verdicts = await this.#saves.commit(commands, overtaking);
    const withSources = verdicts.map((verdict, i) => this.#withSource(commands[i] as SaveCommand, verdict));
    return this.#checked(commands, withSources);
  }

  /** Repeats the saves that met an item of somebody else, in one commit: all others would wait behind one commit for each. */
  #checked(commands: readonly SaveCommand[], verdicts: readonly Verdict[]): Verdict[] {
    const repeated: SaveCommand[] = [];
    const again = Promise.withResolvers<readonly Verdict[]>();
    const checked = verdicts.map((verdict, i): Verdict => {
      const command = commands[i] as SaveCommand;
      if (verdict.kind !== 'duplicate' || command.other === undefined) return verdict;
      if (verdict.later !== undefined) {
        const check = (read: Verdict | Error) =>
          read instanceof Error ? read : finalAt(0, this.#checked([command], [read]));
        return { ...verdict, later: verdict.later.then(check) };
      }
      const retry = this.#retryOf(command, verdict);
      if (retry === null) return verdict;
      const at = repeated.push(retry) - 1;
      return { ...verdict, later: again.promise.then((all) => finalAt(at, all)).catch((error: Error) => error) };
    });
    if (repeated.length > 0) again.resolve(this.#commit(repeated));
    return checked;
  }

  /** Null if the save is a duplicate of this item. */
  #retryOf({ other, ...command }: SaveCommand, { item, source, position }: Duplicate): SaveCommand | null {
    if (other?.kind !== 'spare') return source === '' || source === command.claims[0]?.source ? null : command;
    if (item?.original === undefined && this.#deps.isWebhookSource?.(source) !== true) return null;
    const besideEvent = idOf(position);
    // Then it has the spare digest, so a client has posted it.
    return besideEvent === other.besideEvent ? null : { ...command, other: { ...other, besideEvent } };
  }

  /** Of an item without a content, only the archive may know the source. */
  #withSource(command: SaveCommand, verdict: Verdict): Verdict {
    const { other } = command;
    if (verdict.kind !== 'duplicate' || other === undefined || verdict.item !== null || verdict.source) return verdict;
    if (other.kind === 'spare' && this.#deps.hasWebhookSources?.() === false) return verdict;
    const complete = async (read: Verdict | Error): Promise<Verdict | Error> => {
      if (read instanceof Error || read.kind !== 'duplicate' || read.item !== null || read.source) return read;
      try {
        return { ...read, source: await this.#sourceOf(read, other.kind) };
      } catch (error) {
        if (!(error instanceof ServiceFailure)) return withoutOriginal(error as Error);
        // Otherwise an archive that is down would stop all repeated posts, for the few that equal an old event.
        return other.kind === 'spare' ? read : error;
      }
    };
    return { ...verdict, later: (verdict.later ?? Promise.resolve(verdict)).then(complete) };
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
  const { identity, item, claims } = command;
  if (identity.ofContent !== undefined) return { ...command, other: { kind: 'shared', hex: identity.ofContent } };
  if (item.details.dedupKey !== undefined || item.original !== undefined) return command;
  return { ...command, other: { kind: 'spare', hex: spareDigestOf(identity.hex, claims[0]?.source ?? '') } };
}

async function finalAt(index: number, verdicts: readonly Verdict[]): Promise<Verdict | Error> {
  const verdict = verdicts[index] as Verdict;
  return 'later' in verdict ? verdict.later : verdict;
}
