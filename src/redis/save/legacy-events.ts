// Saves a posted item although an event of release 1.1.x or earlier has its digest. See `Identity.spare`.
import type { Identity } from '../../items/content.ts';
import { idOf } from '../../items/log-id.ts';
import type { Overtaking, SaveCommand, SaveStore, Verdict } from '../../items/ports.ts';

export class LegacyEvents implements SaveStore {
  readonly #saves: SaveStore;
  readonly #isWebhookSource: (source: string) => boolean;

  /** Only its source shows that an item is an event if its content has expired, or if 0.3.0 or earlier has saved it. */
  constructor(saves: SaveStore, isWebhookSource: (source: string) => boolean = () => false) {
    this.#saves = saves;
    this.#isWebhookSource = isWebhookSource;
  }

  shardOf(identity: Identity): string {
    return this.#saves.shardOf(identity);
  }

  async commit(commands: readonly SaveCommand[], overtaking?: Overtaking): Promise<readonly Verdict[]> {
    return this.#checked(commands, await this.#saves.commit(commands, overtaking));
  }

  /** Repeats the posts that met an event, in one commit: all other saves would wait behind one commit for each. */
  #checked(commands: readonly SaveCommand[], verdicts: readonly Verdict[]): Verdict[] {
    const repeated: SaveCommand[] = [];
    const again = Promise.withResolvers<readonly Verdict[]>();
    const checked = verdicts.map((verdict, i): Verdict => {
      const command = commands[i] as SaveCommand;
      if (verdict.kind !== 'duplicate' || command.identity.spare === undefined) return verdict;
      if (verdict.later !== undefined) {
        const check = (read: Verdict | Error) =>
          read instanceof Error ? read : finalAt(0, this.#checked([command], [read]));
        return { ...verdict, later: verdict.later.then(check) };
      }
      if (verdict.item?.original === undefined && !this.#isWebhookSource(verdict.source)) return verdict;
      const besideEvent = idOf(verdict.position);
      // Then it has the spare digest, so a client has posted it.
      if (besideEvent === command.besideEvent) return verdict;
      const at = repeated.push({ ...command, besideEvent }) - 1;
      return { ...verdict, later: again.promise.then((all) => finalAt(at, all)).catch((error: Error) => error) };
    });
    if (repeated.length > 0) again.resolve(this.commit(repeated));
    return checked;
  }
}

async function finalAt(index: number, verdicts: readonly Verdict[]): Promise<Verdict | Error> {
  const verdict = verdicts[index] as Verdict;
  return 'later' in verdict ? verdict.later : verdict;
}
