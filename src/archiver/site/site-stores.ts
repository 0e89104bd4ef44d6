// Opens the locations that the archiver of a site needs besides its own archive.
import type { FileStore } from '../../lib/object-store/file-store.ts';
import type { FileLocation } from '../../lib/object-store/location.ts';
import { type Config, siteOf } from '../../app/config.ts';
import { openFiles } from '../../app/open-archive-files.ts';
import type { Site } from '../../features/site/site-watch.ts';

export type SiteStores = {
  readonly site: Site;
  /** The archive of this site. */
  readonly own: FileStore;
  /** That of the other site, which is only read. Null without STANDBY_OF. */
  readonly other: FileStore | null;
  readonly holding: FileStore;
};

/** Null without SITE. `undo` closes what it opens. */
export async function openSiteStores(
  config: Config,
  own: FileStore,
  undo: AsyncDisposableStack,
  otherLocation: FileLocation | undefined = config.STANDBY_OF,
): Promise<SiteStores | null> {
  const site = siteOf(config);
  if (site === null || config.HOLD_URL === undefined) return null;
  const open = async (location: FileLocation, kind: 'HOLD' | 'STANDBY'): Promise<FileStore> => {
    const files = await openFiles(kind, location, config);
    return undo.adopt(files, () => files.close());
  };
  const other = otherLocation === undefined ? null : await open(otherLocation, 'STANDBY');
  return { site, own, other, holding: await open(config.HOLD_URL, 'HOLD') };
}
