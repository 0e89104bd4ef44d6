// The confirmed versions of subscriptions with `outdated`, in sections of journal files. Each confirmation has a higher score
// than the one before, so a file needs only a range of scores. See features/delivery/redis/versions.lua.
import { unlessLost } from '../../../lib/object-store/errors.ts';
import type { FileStore } from '../../../lib/object-store/file-store.ts';
import { openFile } from './file-reader.ts';
import type { FileWriter } from './file-writer.ts';
import { JOURNAL, listOursBackwards } from './names.ts';

/** `stored` is the value in the hash `versions`. */
export type SavedVersion = readonly [object: string, score: string, stored: string];

/** The lowest and the highest score that Redis has, for each subscription with versions. Lower ones are forgotten. */
export type KeptVersions = Readonly<Record<string, { readonly first: number; readonly last: number }>>;

/** The section has all versions that had a score after `after` up to `last` when it was written. */
export type VersionPage = {
  readonly subscription: string;
  readonly after: number;
  readonly last: number;
  readonly section: string;
};

export function addVersionPage(
  writer: FileWriter,
  { subscription, after }: Pick<VersionPage, 'subscription' | 'after'>,
  versions: readonly SavedVersion[],
): VersionPage {
  const section = `versions ${subscription} ${after}`;
  writer.addSection(section, Buffer.from(JSON.stringify(versions)));
  return { subscription, after, last: Number(versions.at(-1)?.[1] ?? after), section };
}

function covers(pages: readonly VersionPage[], { first, last }: KeptVersions[string]): boolean {
  let reached = -Infinity;
  for (const page of pages.toSorted((a, b) => a.after - b.after))
    if (page.after < first || page.after <= reached) reached = Math.max(reached, page.last);
  return reached >= last;
}

/**
 * Passes on the kept versions, in no order. An object can come several times, and its highest score counts. Returns the
 * subscriptions of which some are in no readable file.
 */
export async function readVersions(
  files: FileStore,
  kept: KeptVersions,
  onPage: (subscription: string, versions: readonly SavedVersion[]) => Promise<unknown>,
): Promise<string[]> {
  const open = new Map(Object.entries(kept).map(([name, range]) => [name, { range, read: [] as VersionPage[] }]));
  for await (const file of open.size === 0 ? [] : listOursBackwards(files, JOURNAL)) {
    const reader = await unlessLost(openFile<{ versionPages?: VersionPage[] }>(files, file, 'parts'));
    for (const page of reader?.table.about.versionPages ?? []) {
      const wanted = open.get(page.subscription);
      if (reader === null || wanted === undefined || page.last < wanted.range.first) continue;
      const bytes = await unlessLost(reader.section(page.section));
      if (bytes === null) continue;
      const versions = JSON.parse(bytes.toString()) as SavedVersion[];
      await onPage(
        page.subscription,
        versions.filter(([, score]) => Number(score) >= wanted.range.first),
      );
      wanted.read.push(page);
    }
    for (const [name, { range, read }] of open) if (covers(read, range)) open.delete(name);
    if (open.size === 0) break;
  }
  return [...open.keys()];
}
