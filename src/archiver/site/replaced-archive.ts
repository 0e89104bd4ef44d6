// Keeps a standby from using an archive that a takeover has replaced, which lacks all that was saved since.
import { readNewestParts } from '../../features/archive/format/journal-file.ts';
import { readLabel } from '../../features/archive/format/label.ts';
import { isReplaced } from '../../features/site/history.ts';
import { type Claim, listSites, newestOf, type SiteListing } from '../../features/site/site-files.ts';
import { claimsIn } from '../../features/site/site-watch.ts';
import type { SiteStores } from './site-stores.ts';

export type Takeovers = { readonly newest: Claim | null; readonly listing: SiteListing };

/** The journal knows the claims, too, in case the holding location was replaced. Throws `FileError`. */
export async function readTakeovers({ holding, own }: SiteStores): Promise<Takeovers> {
  const notes = (await readNewestParts(own)).flatMap(({ meta }) => Object.keys(meta));
  const listing = await listSites(holding);
  return { newest: newestOf([...listing.claims, ...claimsIn(notes)]), listing };
}

/**
 * What is wrong with the settings of a standby, and what to do; else null. It judges the copy, and before there is one, the
 * archive that would be copied. Throws `FileError`.
 */
export async function whyReplaced(stores: SiteStores, { newest, listing }: Takeovers): Promise<string | null> {
  const { site, own, other } = stores;
  if (newest === null) return null;
  const copy = await readLabel(own);
  const archive = copy ?? (other && (await readLabel(other)));
  // An interrupted takeover of this site goes on with its copy.
  const isInterrupted = newest.site === site.name && newest.from === archive;
  if (archive === null || isInterrupted || !isReplaced(archive, newest, listing)) return null;
  const lacks = `has an earlier archive, which lacks all that the site ${newest.site} has saved since its takeover`;
  const current = `the archive that ${newest.site} uses now`;
  if (copy === null) return `${other?.location} ${lacks}: set STANDBY_OF to ${current}`;
  if (newest.site === site.name) return `${own.location} ${lacks}: set ARCHIVE_URL to the archive of that takeover`;
  return `${own.location} ${lacks}: give this site a new, empty ARCHIVE_URL, and set STANDBY_OF to ${current}`;
}
