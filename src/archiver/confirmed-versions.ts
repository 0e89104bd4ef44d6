// Keeps the versions that consumers have confirmed in the journal, and gives them back. docs/subscriptions.md#outdated-events is the manual.
import type { FileWriter } from '../features/archive/format/file-writer.ts';
import type { JournalPart } from '../features/archive/format/journal-file.ts';
import { addVersionPage, readVersions, type VersionPage } from '../features/archive/format/version-pages.ts';
import type { PartitionState } from '../features/archive/redis/store/partition-state.ts';
import { newestOf } from '../features/site/site-files.ts';
import { claimsIn, isHandedOver } from '../features/site/site-watch.ts';
import type { Context } from './context.ts';

export type AddedVersions = {
  readonly pages: readonly VersionPage[];
  /** Whether the file is full, so that another one must follow. */
  readonly isCutShort: boolean;
  /** Call it when the file is stored. */
  stored(): void;
};

export class VersionJournal {
  readonly #context: Context;
  /** For each subscription, the score up to which this process has written its versions. So it begins with all of them. */
  #written: ReadonlyMap<string, number> = new Map();

  constructor(context: Context) {
    this.#context = context;
  }

  /** The next files get all versions again, so that the earlier ones can be deleted. */
  beginAnew(): void {
    this.#written = new Map();
  }

  /** Adds the versions that were confirmed since the last file. `state` is that of partition 0, if it is available. */
  async add(writer: FileWriter, state: PartitionState | undefined): Promise<AddedVersions> {
    const { store, limits } = this.#context;
    if (state === undefined) return { pages: [], isCutShort: false, stored() {} };
    const pages: VersionPage[] = [];
    const reached = new Map<string, number>();
    let [count, isCutShort] = [0, false];
    for (const [subscription, { last }] of Object.entries(state.versions)) {
      const written = this.#written.get(subscription) ?? 0;
      // Scores begin lower if the versions were forgotten after a clock went back.
      let after = written > last ? 0 : written;
      while (after < last && !(isCutShort ||= count >= limits.versionsPerFile)) {
        const versions = await store.versionsAfter(state, subscription, after);
        if (versions.length === 0) break;
        const page = addVersionPage(writer, { subscription, after }, versions);
        pages.push(page);
        [after, count] = [page.last, count + versions.length];
      }
      reached.set(subscription, after);
    }
    return { pages, isCutShort, stored: () => void (this.#written = reached) };
  }
}

/**
 * `part` is the newest of partition 0, and `round` that of the catch-up. Returns whether Redis then has all versions up to that
 * part. Without any in the journal, as in that of release 0.5.0, Redis keeps those that it has.
 */
export async function restoreVersions(
  { files, store, observer }: Context,
  state: PartitionState,
  round: number,
  { subscriptions, versions }: JournalPart,
): Promise<boolean> {
  if (versions === undefined) return false;
  for (const name of Object.keys(subscriptions)) {
    const first = Object.hasOwn(versions.kept, name) ? versions.kept[name]?.first : undefined;
    await store.catchUp(state, round, 'forgetVersions', { name, ...(first !== undefined && { first: String(first) }) });
  }
  const lacking = await readVersions(files, versions.kept, (name, some) =>
    store.catchUp(state, round, 'versions', { name, versions: some }),
  );
  for (const name of lacking)
    observer.noticed('warn', `the journal lacks some of the versions that the subscription "${name}" has confirmed`);
  return lacking.length === 0;
}

/**
 * Whether no consumer has confirmed anything after this part: its site had stepped down, and `archive` is the only one that
 * follows it. Any other end of a journal, also an orderly stop of the archiver, leaves instances that can go on.
 */
export function isLastBefore(archive: string, { meta, versions }: JournalPart): boolean {
  if (versions === undefined) return false;
  const notes = Object.keys(meta);
  const claims = claimsIn(notes);
  const own = newestOf(claims.filter((claim) => claim.archive === versions.archive));
  const later = claims.filter(({ key }) => key > (own?.key ?? ''));
  return isHandedOver(versions.archive, notes, []) && later.every((claim) => claim.archive === archive);
}
