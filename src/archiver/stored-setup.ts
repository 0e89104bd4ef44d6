// Keeps the stored sources and subscriptions in the archive, and gives them back. The archiver has no key for their secrets.
import type { StoredFile } from '../lib/object-store/file-store.ts';
import { readNewestParts } from '../features/archive/format/journal-file.ts';
import {
  hasStamp,
  readSetup,
  readSetupFile,
  type SavedSetup,
  storeSetup,
} from '../features/archive/format/setup-file.ts';
import type { PartitionState } from '../features/archive/redis/store/partition-state.ts';
import type { Context } from './context.ts';

/** `round` is that of a catch-up. */
export async function restoreSetup(
  { store, observer, isOfSite }: Context,
  state: PartitionState,
  archived: SavedSetup,
  round?: number,
): Promise<void> {
  const entries = await store.restoreSetup(state, archived, round);
  if (entries === 0) return;
  const restored = `Redis has its stored sources and subscriptions again: ${entries}`;
  const aboutKey =
    'Their secrets need the previous encryption key in SETUP_KEY_FILE; without it, all secrets must be entered again';
  // A takeover has checked the key.
  observer.noticed('info', isOfSite === true ? restored : `${restored}. ${aboutKey}`);
}

export class SetupFiles {
  readonly #context: Context;
  /** The stamp that the archive had at the last look. */
  #stamp: string | null = null;

  constructor(context: Context) {
    this.#context = context;
  }

  /** Afterwards a file has the configuration of these states, which must be those for the journal. */
  async keep(states: readonly PartitionState[]): Promise<void> {
    const { files } = this.#context;
    const [state] = states;
    if (!state?.setup || state.setup.stamp === this.#stamp) return;
    const { stamp } = state.setup;
    if (stamp === '') {
      // Data that release 0.4.0 has rebuilt or moved lacks the configuration.
      const archived = await readSetup(files);
      if (archived !== null) return restoreSetup(this.#context, state, archived);
    } else if ((await readSetup(files, stamp)) === null) await storeSetup(files, state.round, state.setup);
    this.#stamp = stamp;
  }

  /**
   * Replaces damaged files of the present configuration. Returns the files of other ones, with their replaced secrets, which may go
   * after a checkpoint. `listed` must be older than `states`, and a journal file must have these states.
   */
  async tidy(listed: readonly StoredFile[], states: readonly PartitionState[]): Promise<StoredFile[]> {
    const stamp = states[0]?.setup?.stamp;
    if (!stamp) return [];
    this.#stamp = null;
    await this.keep(states);
    const { files } = this.#context;
    // Two archivers can each have written the newest one, and must not delete each other's.
    for (const file of listed.filter((one) => hasStamp(one, stamp)))
      if ((await readSetupFile(files, file)) === null) await files.remove(file.name);
    const others = listed.filter((one) => !hasStamp(one, stamp));
    if (others.length === 0) return [];
    // After a power cut, the newest journal file can have a change that Redis has lost. A catch-up of release 1.3.1 needs its file.
    const { setup = '' } = (await readNewestParts(files)).find(({ partition }) => partition === 0) ?? {};
    return others.filter((file) => !hasStamp(file, setup));
  }
}
