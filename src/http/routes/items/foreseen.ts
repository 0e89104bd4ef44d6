// The dry run of an import: what a save would decide, from lookups.
import { contentDiffersSoon, identityOf, type NewItem } from '../../../model/content.ts';
import { arrivalMsOf } from '../../../model/item.ts';
import { compareMarks } from '../../../model/object-digest.ts';
import type { SaveOutcome, SaveRequest } from '../../../model/save.ts';
import { storedEvent, storedPost } from '../../../features/old-digests/lookups.ts';
import { exportedArrivalMs } from './exported-item.ts';
import type { ItemRouteDeps } from './deps.ts';

/** The outcome that a save would have now. A new item has no id. */
export async function foreseen(
  { item, instead }: Pick<SaveRequest, 'item' | 'instead'>,
  source: string,
  isEvent: boolean,
  deps: ItemRouteDeps,
): Promise<SaveOutcome> {
  if (item.details.versionOf !== undefined) return foreseenVersion(item, item.details.versionOf, source, deps);
  const found = await (isEvent ? storedEvent(item, source, deps.store) : storedPost(item, source, deps));
  if (found === null) return { kind: 'saved', item: { ...item, id: '', source, createdAt: '' } };
  const duplicate = {
    kind: 'duplicate',
    item: found,
    contentDiffers: 'contentExpired' in found ? undefined : await contentDiffersSoon(item, found),
  } as const;
  const other = instead?.(duplicate) ?? null;
  return other === null ? duplicate : foreseen(other, source, isEvent, deps);
}

async function foreseenVersion(
  item: NewItem,
  versionOf: string,
  source: string,
  deps: ItemRouteDeps,
): Promise<SaveOutcome> {
  const newest = await deps.objects.newest(source, versionOf);
  const order = newest && compareMarks(identityOf(item, source).versionMark ?? '', newest.mark);
  if (newest !== null && order === 'unchanged') return { kind: 'duplicate', item: newest.item };
  // With a version of the sender, the time decides only a tie, which a dry run does not foresee.
  const arrivedMs = item.details.version === undefined ? exportedArrivalMs(item) : undefined;
  const isLate =
    newest !== null &&
    arrivedMs !== undefined &&
    ('contentExpired' in newest.item || arrivalMsOf(newest.item) > arrivedMs);
  if (newest !== null && (order === 'outdated' || isLate))
    return { kind: 'duplicate', item: newest.item, contentDiffers: true, isOutdated: true };
  const details = { ...item.details, versionNumber: (newest?.versionNumber ?? 0) + 1 };
  return { kind: 'saved', item: { ...item, details, id: '', source, createdAt: '' } };
}
